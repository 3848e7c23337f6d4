/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The one rollout behind apply, rollback, scale, restart, start, load and submit (docs/updates.md): a
 * state machine without I/O, which run.h drives.
 *
 *     rollout_decide() -> send the requests, answer the steps' questions -> wait for their copies
 *            ^                                                                      |
 *            +-------------- rollout_observe() with fresh states <------------------+
 *
 * Instances of one template are replicas: while some are replaced, the others keep serving. One that
 * does not run, or has the new content already, is not a loss if it fails. It goes first, and shows
 * whether the new content works. So a rollout that has failed once breaks no further replica when it is
 * repeated. */

#include "fleetctl/client/machines.h"
#include "fleetctl/rollout/step.h"
#include "lib/base/buf.h"

/* A launched instance that is left for after the canaries. It has no step, but counts while it is
 * down. */
typedef struct Later {
        const Change *change; /* borrowed */
        Service *service;
        bool is_down; /* as in Step */
} Later;

/* A zeroed one is empty. */
typedef struct Rollout {
        const RolloutPolicy *policy; /* borrowed */
        const Changes *changes;      /* borrowed */
        Step *steps;                 /* owned array, in the order of the changes */
        size_t n_steps;
        Service *services; /* owned array */
        size_t n_services;
        Later *later; /* owned array */
        size_t n_later;
        HashMap steps_by_name, services_by_name;
        size_t n_turns;         /* how often steps have begun */
        bool has_further_turns; /* steps were waiting when it stopped */
        bool is_stopped;        /* nothing more is requested */
} Rollout;

/* Loop over the steps. */
#define FOREACH_STEP(step, rollout)                                                  \
        for (Step *step = (rollout)->steps, *step##_end = step + (rollout)->n_steps; \
             step < step##_end; step++)

/* Make a step for each change that needs an action or a health check. Returns 0, or as
 * global_init(). The caller calls rollout_done(), even after an error. */
int rollout_make(const Changes *changes, const RolloutPolicy *policy, Rollout *ret_rollout);

/* dependencies.c: find out what each step waits for, and which steps are staged. */
void rollout_find_dependencies(Rollout *rollout);

/* Does the step wait for itself, through others? */
bool rollout_is_in_cycle(const Rollout *rollout, const Step *step);

/* The step of the unit that the name means, or NULL. */
Step *rollout_find_step(const Rollout *rollout, const char *name);

/* Free everything and zero the struct. */
void rollout_done(Rollout *rollout);

/* Take every step as far as it can go, and append what has to be sent for that. */
void rollout_decide(Rollout *rollout, Requests *requests);

/* These requests were not carried out, or, if there are none, something else has failed. What is under
 * way is still awaited. */
void rollout_stop(Rollout *rollout, const Request *unsent, size_t n_unsent);

/* The result to record in the cluster for the content that a step has deployed or watched. */
typedef enum StepVerdict {
        VERDICT_NONE,
        VERDICT_PASSED,
        VERDICT_FAILED,
} StepVerdict;

/* A content has passed only when the rollout is over (`is_final`), and has failed for all instances if
 * it has for one. */
StepVerdict rollout_verdict(const Rollout *rollout, const Step *step, bool is_final);

/* Have all steps ended? */
bool rollout_is_over(const Rollout *rollout);

/* Have all steps succeeded? With `or_excused`, copies that were down before need not be up. */
bool rollout_has_succeeded(const Rollout *rollout, bool or_excused);

/* --- observe.c: what a rollout learns from the states that the machines report: which replicas are
 * down before their turn, and whether those that have passed still run. */

/* Append the name prefixes of the units whose states matter to the rollout now; with `and_awaited`,
 * also of those that it waits for. */
void rollout_list_observed(const Rollout *rollout, bool and_awaited, StrList *ret_prefixes);

/* Called for a copy that has failed after it had passed. The arguments are borrowed. */
typedef void (*RolloutOnFailure)(const UnitState *state, const char *why, void *userdata);

/* Process a sorted list with the states of these units. Returns whether rollout_decide() has something
 * to do. */
bool rollout_observe(Rollout *rollout, const Page *states, RolloutOnFailure on_failure,
                     void *userdata);

/* --- unwatched.c: services that went down with others. */

/* After a rollout has finished, append the services that were up before it, and that it has not
 * watched. Appends nothing if the rollout has replaced nothing, or has left a unit failed. The stop
 * of a pruned unit may have taken any service along, so with `has_pruned` it appends all. */
void rollout_list_unwatched(const Rollout *rollout, bool has_pruned, StrList *ret_names);

/* For each service in `names` that is not up in this later snapshot, make a change that starts it
 * or waits for it. The changes borrow from both arguments. */
void unwatched_find_changes(const StrList *names, const Snapshot *snapshot, Changes *ret_changes);

/* --- summary.c: describes which version runs where after a rollout. These append to `out`. */

/* A line for the units of each service that did not end as they should, and how many did. */
void summary_of_steps(const Rollout *rollout, bool is_pruned, Buf *out);

/* A line "<prefix> NAME: ..." for each global unit whose new content has failed on a machine. */
void summary_of_globals(const Rollout *rollout, MachineNames *names, const char *prefix, Buf *out);

/* The names of the units that were left alone, without a newline; nothing if there are none. */
void summary_of_left(const Rollout *rollout, MachineNames *names, Buf *out);
