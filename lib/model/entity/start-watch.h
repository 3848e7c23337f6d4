/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Judges, by repeated looks at its state, whether a unit runs after a restore or move of its data. */

#include "lib/model/entity/entity.h"
#include "lib/model/record/data/transfer.h"

enum {
        START_STEADY_MS = 3000,       /* a service is active before it finds its port taken */
        START_FAILING_MS = 10 * 1000, /* a failure may be from before the new data */
        START_BACK_ATTEMPTS = 3,      /* for each of TransferRecord.fallbacks */
        START_ATTEMPTS_MAX = START_BACK_ATTEMPTS * TRANSFER_FALLBACKS_MAX,
};

/* What the looks have shown of one unit. Zeroed is before the first. */
typedef struct StartWatch {
        uint32_t n_restarts;
        bool has_restarted;
        uint64_t seen_ms;    /* the last look */
        uint64_t steady_ms;  /* how long it has been up without a restart */
        uint64_t failing_ms; /* how long it has been down or restarting, in all */
        uint64_t waiting_ms; /* how long it has not been up, in all */
        bool may_end;        /* set by the caller: to end cleanly is no failure of this unit */
        bool has_failed;     /* set by the caller: it has had its UpdateTimeout= already */
} StartWatch;

/* Returns 0 if the unit is as it should be; or with a message -EAGAIN, or -EIO if it has failed.
 * `state` has its facts. `unit` and `state` may be NULL. */
[[nodiscard]] int start_check(const Unit *unit, const UnitState *state, Diag *diag);

/* Has the service ended cleanly? `state` may be NULL. */
bool start_has_ended(const UnitState *state);

/* Returns as start_check(), but -EAGAIN until that has lasted. A start that takes longer than the
 * unit's UpdateTimeout= has failed. `now_ms` is monotonic, and not 0. */
[[nodiscard]] int start_watch(StartWatch *watch, const Unit *unit, const UnitState *state,
                              uint64_t now_ms, Diag *diag);

/* What to do if the unit has failed after a move from the machine `former`, and could not return. */
Diag start_way_out(const char *unit, const char *former);

/* How many moves may be tried if the units fail after this one. */
static inline size_t start_count_attempts(const TransferRecord *move) {
        return move->fallbacks.n_items * START_BACK_ATTEMPTS;
}

/* The ID of such a move after the move `id`. It is derived, so that the request can be repeated, and
 * the client can find it. `attempt` counts from 0. */
void start_way_back_id(const char *id, unsigned attempt, char ret_id[static TRANSFER_ID_BYTES]);
