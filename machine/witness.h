/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The last change that this machine has seen in the store, as it is kept over a boot. A store that
 * lacks it has lost records. The file is one line with the members below, separated by blanks. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/diag.h"

/* Zeroed is none. */
typedef struct Witness {
        char machine[33]; /* ID of the machine that wrote it */
        uint64_t cluster; /* digest of the prefix, and of the pin or else etcd's URLs */
        uint64_t epoch;
        int64_t file;     /* identity of the built-in store on this machine; 0 = it is elsewhere */
        int64_t base;     /* registry_base() */
        int64_t revision; /* of the change */
        bool is_deletion;
        char key[1024]; /* that was changed; "-" with `file`, which needs none */
} Witness;

/* Read the file. Returns 0, -ENOENT, or -EBADMSG if it cannot be used; then the witness is zeroed. */
int witness_read(Witness *ret_witness);

/* Write it, as state_write() does. */
int witness_write(const Witness *witness, Diag *diag);
