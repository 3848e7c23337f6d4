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
#include "fleetctl/rollout/turn/turn.h"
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
        Dependents dependents;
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

/* dependents.c: find the copies that the steps restart, and the steps that follow others. `states` has
 * all units of the steps' machines, and nothing is borrowed from it. */
void rollout_find_dependents(Rollout *rollout, const Page *states);

/* Find a copy among them, or add it. */
Dependent *rollout_add_dependent(Rollout *rollout, const char *name, const char *machine);

/* Take over a read of their services, with facts. Returns whether a wait for one has an outcome. */
bool rollout_observe_dependents(Rollout *rollout, Snapshot *services);

/* dependencies.c: find the steps that each step waits for, and set Step.is_staged. */
void rollout_find_dependencies(Rollout *rollout);

/* Let `step` follow `leader`, unless the order of the steps rules that out. */
void rollout_link_follower(const Rollout *rollout, Step *leader, Step *step);

/* Does the step wait for `goal`, directly or through others? */
bool rollout_leads_to(const Rollout *rollout, Step *step, const Step *goal);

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

/* --- summary.c: describes which version runs where after a rollout. These append to `out`. */

/* Lines for the units that did not end as they should, and a count of the units that did. */
void summary_of_steps(const Rollout *rollout, bool is_pruned, Buf *out);

/* A line "<prefix> NAME: ..." for each global unit whose new content has failed on a machine, and
 * for each service that its dependents have stopped. */
void summary_of_globals(const Rollout *rollout, MachineNames *names, const char *prefix, Buf *out);

/* The names of the units that were left alone, without a newline; nothing if there are none. */
void summary_of_left(const Rollout *rollout, MachineNames *names, Buf *out);
