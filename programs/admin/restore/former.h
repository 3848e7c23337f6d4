/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Looks for a store of the cluster that still answers, before a restore. Errors as in setup.h. */

#include "programs/admin/join/setup.h"
#include "programs/admin/restore/contents.h"
#include "programs/store/place.h"

/* What was found. Zeroed is nothing. */
typedef struct Former {
        StorePlace place;   /* open if the store of another machine answers */
        char directory[32]; /* with a certificate for that, if this machine has none; or "" */
        bool answers;
        uint64_t epoch; /* the highest that anybody knows of */
} Former;

/* Look, and refuse unless forced. The members of a store that answers are added to `contents`. `pin` is
 * that of the cluster's authority, or ""; `own_pin` of the one that this machine trusts. */
int former_find(Former *former, const Setup *setup, Contents *contents, const char *pin,
                const char *own_pin, Diag *diag);

/* Does this machine's fleetd use a store that has records? */
bool former_answers_here(const Setup *setup);

/* Close the store of another machine that has answered, in favour of this machine. */
int former_close(Former *former, Setup *setup, Diag *diag);

/* Free the members. */
void former_done(Former *former);

/* Read the epoch of a store, and whether it is closed. `*ret_epoch` is 0 if it has none. */
int former_read(BlockingStore *store, uint64_t *ret_epoch, Diag *diag);

/* Close a store that was read, for good, because the one at `host` has taken its place. */
int former_replace(BlockingStore *store, const char *host, Diag *diag);
