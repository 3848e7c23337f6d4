/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The witness is a file with the last change that this machine has seen in the store, and survives a
 * reboot. A store that lacks this change has lost records. The first line has the members below,
 * separated by blanks.
 *
 * For the built-in store, a second line may have a later revision and a checksum. Only that line is
 * written in place, so the first one still counts after a torn write. Older versions ignore it.
 *
 * If the whole state directory is put back from an archive, the witness is as old as the store's file.
 * So a daemon with the built-in store also keeps a copy in the lock file of its runtime directory. */

#include <stdint.h>

#include "lib/base/diag.h"

/* The content of the file. Zeroed means that there is no witness. */
typedef struct Witness {
        char machine[33]; /* ID of the machine that wrote it */
        uint64_t cluster; /* digest of key prefix and authority's fingerprint, or etcd's URLs */
        uint64_t epoch;
        int64_t file;     /* identity of the built-in store on this machine; 0 if it has none */
        int64_t base;     /* offset of the store's revisions: see registry_base() */
        int64_t revision; /* the store's revision of the change */
        bool is_deletion;
        char key[1024]; /* the changed key; "-" if `file` is set, since none is needed then */
} Witness;

/* Read the file. Returns 0, -ENOENT, or -EBADMSG if it cannot be used; then the witness is zeroed. */
[[nodiscard]] int witness_read(Witness *ret_witness);

/* Replace the file durably. Returns as state_write(). */
[[nodiscard]] int witness_write(const Witness *witness, Diag *diag);

/* Note the witness's revision in place, without a sync, if the file exists and is about the same
 * built-in store. The revision must be durable in that store. Returns 0, or a negative errno if
 * witness_write() is needed: -ESTALE if machine, cluster, epoch, file or base differ. */
[[nodiscard]] int witness_advance(const Witness *witness);

/* Wait until what witness_advance() has written is on the disk. Returns 0 or a negative errno. */
[[nodiscard]] int witness_sync(void);

/* Write the daemon's copy to its lock file, `lock_fd`. After a failure, only the file counts. */
void witness_publish(int lock_fd, const Witness *witness);

/* For commands: read the copy from the lock file at `lock_path`, if a daemon that still runs has
 * written it for this state directory. Otherwise as witness_read(). */
[[nodiscard]] int witness_read_latest(const char *lock_path, Witness *ret_witness);

/* Remove the file and that copy, so that the store counts as it is. Returns as state_remove(). */
[[nodiscard]] int witness_remove(const char *lock_path, Diag *diag);
