/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The file in which a run of the daemon leaves its lease to the next run of the same boot, with the
 * identity that the lease belongs to. It is in the runtime directory, which a reboot clears. */

#include <stdint.h>

/* What an earlier run left behind. */
typedef struct EarlierRun {
        int64_t lease;   /* its ID in the store; 0 = there was no earlier run, or it left no
                            lease */
        bool is_foreign; /* it had another machine ID or was in another cluster: do not renew its
                            lease */
        bool is_other_cluster;
        char machine[64];  /* its machine ID; "" if the file does not say */
        bool was_set_back; /* it stayed out of a store that was emptied or restored */
        uint64_t epoch;    /* with that: the epoch that the machine had then */
} EarlierRun;

/* Read the file. An unreadable file counts as missing. `machine` and `prefix` (of the cluster's
 * keys) are the identity of this run. */
EarlierRun lease_file_read(const char *path, const char *machine, const char *prefix);

/* Replace the file by a note that sets `was_set_back` in the next run. On failure, remove it. */
void lease_file_note_set_back(const char *path, uint64_t epoch);

/* Write the file atomically. Returns 0 or a negative errno. */
[[nodiscard]] int lease_file_write(const char *path, int64_t lease, const char *machine,
                                   const char *prefix);
