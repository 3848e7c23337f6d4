/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Drives a rollout (rollout.h) against the cluster, and prints what happens. */

#include "fleetctl/cli.h"
#include "fleetctl/rollout/change.h"
#include "fleetctl/rollout/policy.h"

/* The result of a rollout. */
typedef struct RolloutResult {
        bool has_asked;   /* the cluster has accepted a request */
        bool has_changed; /* a unit has other content than before, or was created or pruned */
        bool has_failed;  /* a unit has failed, as opposed to being left out or interrupted */
        bool has_passed;  /* nothing was left undone, apart from copies that were down before... */
        bool has_more;    /* ...and from what follows the canaries */
        bool was_refused; /* the cluster has answered a request with an error */
        StrList unfinished; /* owned: the services that are not as they should be */
} RolloutResult;

/* Free the list. */
static inline void rollout_result_done(RolloutResult *result) {
        strlist_done(&result->unfinished);
}

/* Carry out the changes with cli->client. `snapshot` is what they were examined with. A unit is written
 * only when its turn comes; so what is left undone, for whatever reason, is found by comparing again.
 * `ret_result` may be NULL; else the caller calls rollout_result_done(). Returns the exit code. */
int rollout_run(const Cli *cli, const Changes *changes, const Snapshot *snapshot,
                const RolloutPolicy *policy, RolloutResult *ret_result);

/* --- interrupt.c: gives a rollout a moment between SIGINT, SIGTERM or SIGHUP and its end. */

/* From now on, each of these signals prints `message`, which is copied, and ends the process within
 * two seconds. A signal that is ignored stays ignored. */
void interrupt_catch(const char *message);

/* Has one arrived? */
bool interrupt_is_pending(void);

/* Treat signals as before. If one has arrived, the process ends by it. */
void interrupt_release(void);

/* Run the command, and return its exit code. With --trace, export one trace for all of its rollouts. */
int trace_run(Cli *cli, const Command *command);
