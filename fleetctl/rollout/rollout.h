/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The one rollout behind apply, rollback, scale, restart, start, load and submit
 * (docs/guides/updates.md): a state machine without I/O, which run.h drives.
 *
 *     rollout_decide() -> send the requests, answer the steps' questions -> wait for their copies
 *            ^                                                                      |
 *            +-------------- rollout_observe() with fresh states <------------------+
 *
 * Instances of one template are replicas: while some are replaced, the others keep serving. An instance
 * that is not running, or already has the new content, is no loss if it fails. So it goes first, and
 * shows whether the new content works. Repeating a failed rollout thus breaks no further replica. */

#include "fleetctl/client/machines.h"
#include "fleetctl/rollout/users/users.h"
#include "lib/base/buf.h"

/* A launched instance that is not a canary, and so keeps its content for now. It has no step, but while
 * it is down it counts against the number of replicas that may be replaced at once. */
typedef struct Later {
        const Change *change; /* borrowed */
        Service *service;
        bool is_down; /* the unit was down when the states were last read */
} Later;

/* The state of one rollout. A zeroed one is empty. */
typedef struct Rollout {
        const RolloutPolicy *policy; /* borrowed */
        const Changes *changes;      /* borrowed */
        Step *steps;                 /* owned array, in the order of the changes */
        size_t n_steps;
        Service *services; /* owned array */
        size_t n_services;
        Later *later; /* owned array */
        size_t n_later;
        LeftDown *lists; /* owned array of `n_steps`, for Step.left_down */
        HashMap steps_by_name, services_by_name;
        Users users;
        size_t n_begun;         /* number of steps that have begun */
        size_t n_turns;         /* number of decisions in which any step began */
        bool has_further_turns; /* steps were still waiting when the rollout stopped */
        bool is_stopped;        /* nothing more is requested */
} Rollout;

/* Loop over the steps. */
#define FOREACH_STEP(step, rollout)                                                  \
        for (Step *step = (rollout)->steps, *step##_end = step + (rollout)->n_steps; \
             step < step##_end; step++)

/* Make a step for each change that needs an action or a health check. Returns 0, or as
 * global_init(). The caller calls rollout_done(), even after an error. */
[[nodiscard]] int rollout_make(const Changes *changes, const RolloutPolicy *policy,
                               Rollout *ret_rollout);

/* The pace of a unit with these options. `has_stakes`: does the rollout put a running unit at risk? */
UpdatePace rollout_pace(const RolloutPolicy *policy, const UpdateOptions *options, bool has_stakes);

/* users/find.c: append the units that may be users of the steps; then fill Rollout.users, given their
 * services. `states` has all units of the steps' machines. Nothing is borrowed from either. */
void rollout_list_needing(Rollout *rollout, const Page *states, StrList *ret_names);
void rollout_find_users(Rollout *rollout, const Page *states, const Snapshot *services);

/* Note the users' states, which have facts. */
void rollout_observe_users(Rollout *rollout, const Page *states, uint64_t now_s);

/* dependencies.c: find the steps that each step waits for, and set Step.is_staged. */
void rollout_find_dependencies(Rollout *rollout);

/* Set Step.awaits_job. */
void rollout_mark_awaiting_jobs(const Rollout *rollout);

/* Does the step wait for itself, through others? */
bool rollout_is_in_cycle(const Rollout *rollout, const Step *step);

/* trial.c: set Service.awaits_trial, given the dependencies; clear it once the trial is over. */
void rollout_plan_trial(Rollout *rollout);
void rollout_review_trial(const Rollout *rollout);

/* The step of the unit that the name means, or NULL. */
Step *rollout_find_step(const Rollout *rollout, const char *name);

/* Free everything and zero the struct. */
void rollout_done(Rollout *rollout);

/* Advance every step as far as possible, and append the requests that must be sent. */
void rollout_decide(Rollout *rollout, Requests *requests);

/* Stop the rollout after an error. `unsent` are the requests that were not carried out, if any. Steps
 * that are under way are still awaited. */
void rollout_stop(Rollout *rollout, const Request *unsent, size_t n_unsent);

/* The result to record in the cluster for the content that a step has deployed or watched. */
typedef enum StepVerdict {
        VERDICT_NONE,
        VERDICT_PASSED,
        VERDICT_FAILED,
} StepVerdict;

/* The verdict on the step's content. It passes only once the rollout is over (`is_final`). If it fails
 * for one instance, it fails for all. */
StepVerdict rollout_verdict(const Rollout *rollout, const Step *step, bool is_final);

/* Have all steps ended? */
bool rollout_is_over(const Rollout *rollout);

/* Have all steps succeeded? With `or_excused`, copies that were down before need not be up. */
bool rollout_has_succeeded(const Rollout *rollout, bool or_excused);

/* --- observe.c: what a rollout learns from the states that the machines report: which replicas are
 * down before their turn, and whether those that have passed still run. */

/* Append the name prefixes of the units whose states the rollout needs now. `and_awaited` adds the
 * units that it is waiting for. */
void rollout_list_observed(const Rollout *rollout, bool and_awaited, StrList *ret_prefixes);

/* Called for a copy that has failed after it had passed. The arguments are borrowed. */
typedef void (*RolloutOnFailure)(const UnitState *state, const char *why, void *userdata);

/* Process a sorted list with the states of these units. Returns whether rollout_decide() has something
 * to do. */
bool rollout_observe(Rollout *rollout, const Page *states, RolloutOnFailure on_failure,
                     void *userdata);

/* The outcome of any copy ends a wait, and the next one begins the healthy periods of the others again,
 * unless it sees their machines time them. So this deducts the time for which they were seen up. */
void rollout_observe_periods(const Rollout *rollout, const Page *states, uint64_t now_us);

/* An instance that cannot work is up for a moment after each start. List the prefixes of the services
 * that may have one; then set Service.unsteady by their states, which have facts. */
void rollout_list_troubled(const Rollout *rollout, StrList *ret_prefixes);
void rollout_find_unsteady(Rollout *rollout, const Page *states, uint64_t now_s);

/* --- unwatched.c: unchanged services that systemd stopped along with changed ones. */

/* After a rollout, append the services that were up before it and that it has not watched. Appends
 * nothing if the rollout has replaced nothing, or has left a unit failed. With `has_pruned`, appends
 * all that were up, since stopping a pruned unit may have stopped any of them. */
void rollout_list_unwatched(const Rollout *rollout, bool has_pruned, StrList *ret_names);

/* Is the copy in the set of this deployment, and was it up in the snapshot? */
bool rollout_ran_in_set(const Rollout *rollout, const Snapshot *snapshot, const UnitState *copy);

/* A deployment has only the units that use its variables. Append the other running units of its set
 * that need one of its steps. */
void rollout_list_users(const Rollout *rollout, const Snapshot *snapshot, StrList *ret_names);

/* A service of the deployment's set that updates have left down with no copy running, or NULL. */
const char *rollout_find_missing_user(const Rollout *rollout, const Snapshot *snapshot);

/* Append the unchanged sockets and paths of services that had failed and are repaired; systemd may have
 * stopped them. They must wait for the end of the rollout: starting a socket stops its service, which
 * would cut the healthy period short. */
void rollout_list_activators(const Rollout *rollout, StrList *ret_names);

/* For each service in `names` that is not up in this later snapshot, make a change that starts it
 * or waits for it. Those among `activators` are started in any case, since a state that has kept
 * changing is reported late. `before` has the states from before the rollout. The changes borrow from
 * it, `names` and `snapshot`. */
void unwatched_find_changes(const StrList *names, const StrList *activators, const Page *before,
                            const Snapshot *snapshot, Changes *ret_changes);

/* --- summary.c: describes which version runs where after a rollout. These append to `out`. */

/* Lines for the units that did not end as they should, and a count of the units that did. */
void summary_of_steps(const Rollout *rollout, bool is_pruned, Buf *out);

/* A line "<prefix> NAME: ..." for each global unit whose new content has failed on a machine, and
 * for each service that its users have stopped. */
void summary_of_globals(const Rollout *rollout, MachineNames *names, const char *prefix, Buf *out);

/* The names of the units that were left alone, without a newline; nothing if there are none. */
void summary_of_left(const Rollout *rollout, MachineNames *names, Buf *out);
