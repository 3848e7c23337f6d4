/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Drives a rollout (rollout.h) against the cluster, and prints what happens. */

#include "fleetctl/cli.h"
#include "fleetctl/rollout/change.h"
#include "fleetctl/rollout/policy.h"

/* The result of a rollout. */
typedef struct RolloutResult {
        bool has_asked;     /* the cluster has accepted a request */
        bool has_failed;    /* a unit has failed, as opposed to being left out or interrupted */
        bool has_passed;    /* all succeeded, except copies that were down before and `has_more` */
        bool has_more;      /* only canaries were updated, and other copies remain */
        int error;          /* the first client error that stopped the rollout, or 0 */
        Diag why;           /* the message for `error` */
        StrList unfinished; /* owned: the services that are not as they should be */
        StrList down; /* owned: those with a copy that has failed by itself, and was left so */
} RolloutResult;

/* Free the lists. */
static inline void rollout_result_done(RolloutResult *result) {
        strlist_done(&result->unfinished);
        strlist_done(&result->down);
}

/* Carry out the changes with cli->client. `snapshot` is the one given to changes_examine(). A unit is
 * written only when its turn comes, so a new comparison with the cluster finds any unfinished work.
 * `ret_result` may be NULL; else the caller calls rollout_result_done(). Returns the exit code. */
[[nodiscard]] int rollout_run(const Cli *cli, const Changes *changes, const Snapshot *snapshot,
                              const RolloutPolicy *policy, RolloutResult *ret_result);

/* For a command that has nothing to change: fail if units are down because of its units, as
 * rollout_run() would at its end. Prints nothing else. Returns likewise. */
[[nodiscard]] int rollout_check(const Cli *cli, const Changes *changes, const Snapshot *snapshot,
                                const RolloutPolicy *policy, RolloutResult *ret_result);

/* --- resume.c: continues a stored update that another process has begun. Pure. */

/* Record in a new update's progress which units get a machine, and which replace pruned units. */
void resume_note_plan(const Changes *changes, UpdateProgress *progress);

/* Give the changes the `predecessors` that resume_note_plan() has recorded. */
void resume_restore_swaps(const UpdateProgress *progress, Changes *changes);

/* Adapt changes that were found by comparing with the cluster as it is now, so that nothing is tried
 * twice. If the update is pausing, those that have not begun are left for later. */
void resume_adapt_changes(const UpdateRecord *update, Changes *changes);

/* --- interrupt.c: gives a rollout time to clean up after SIGINT, SIGTERM or SIGHUP. */

/* From now on, each of these signals ends the process within two seconds. Ctrl-C at a terminal prints
 * `by_user`, and the others print `otherwise`; both are copied. A signal that is ignored stays
 * ignored. */
void interrupt_catch(const char *by_user, const char *otherwise);

/* Has one of these signals arrived? */
bool interrupt_is_pending(void);

/* Was the signal Ctrl-C at a terminal? CI services also cancel with SIGINT, but have no terminal. */
bool interrupt_is_by_user(void);

/* Restore the previous handlers. If a signal has arrived, raise it again to end the process. */
void interrupt_release(void);

/* Run the command, and return its exit code. With --trace, export one trace for all of its rollouts. */
[[nodiscard]] int trace_run(Cli *cli, const Command *command);
