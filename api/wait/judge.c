/* SPDX-License-Identifier: Apache-2.0 */

/* Decides whether a unit has reached what a waiting client asked for (docs/reference/api.md), from what
 * is known of it, without I/O.
 *
 * A state answers the request once its generation has reached the one that the unit had when the
 * wait began. If somebody else makes a request in the meantime, that has a higher generation. If it
 * asks for something else, the client's target will not be reached, and the reply says so. If it asks
 * for the same, the client waits for its answer.
 */

#include "api/wait/wait.h"
#include "lib/unit/active-state.h"

static const char why_lost[] = "its machine was lost during the update";
static const char why_due[] = "waits until fleet has started another unit";
static const char why_stale[] = "waits for systemd on its machine, which does not answer";

bool wait_why_is_silence(const char *why) {
        return why == why_lost || why == health_why_silent;
}

static bool is_global(const WaitUnit *unit) {
        return !unit->placement.machine && unit->kind == WAIT_KIND_GLOBAL;
}

const char *wait_unit_machine(const WaitUnit *unit) {
        return is_global(unit) ? unit->hint : unit->placement.machine;
}

const StateRecord *wait_unit_state(const WaitUnit *unit) {
        const char *machine = wait_unit_machine(unit);

        for (size_t i = 0; machine && i < unit->n_states; i++)
                if (streq(unit->states[i].machine, machine))
                        return &unit->states[i].record;
        return NULL;
}

/* The machines that are assigned a global unit, for a client that wants to wait for each.
 *
 * The engine writes an assignment for each of these machines, with the generation of the request, in
 * one transaction unless there are more than a hundred. So once an assignment has the awaited
 * generation and none has an older one, the assignments say where the unit belongs. Assignments of lost
 * machines stay; nobody can wait for these. If there is no assignment, the placement says why no
 * machine fits.
 *
 * During a rollout only the assignments up to `upto` change, and the engine writes these last. An
 * outgoing assignment does not count: the machine keeps the former content until the rollout ends. */

/* Why the machine in `hint` will not carry out the awaited request during this rollout, or NULL. */
static const char *wait_why_left_out(const WaitUnit *unit) {
        for (size_t i = 0; unit->record.rollout && i < unit->n_assignments; i++) {
                const WaitAssignment *assignment = &unit->assignments[i];

                if (!streq(assignment->machine, unit->hint))
                        continue;
                if (assignment->is_outgoing && assignment->generation < unit->hint_generation)
                        return "the new content does not fit the machine";
                if (unit->wait->target == JOB_STATE_LAUNCHED &&
                    assignment->desired < unit->record.desired &&
                    assignment->generation >= unit_record_generation_on(&unit->record, unit->hint))
                        return "the former content does not fit the machine";
        }
        return NULL;
}

static bool is_current(const WaitUnit *unit, const WaitAssignment *assignment) {
        if (assignment->is_outgoing)
                return unit->record.rollout;
        return assignment->generation >=
               unit_record_generation_on(&unit->record, assignment->machine);
}

/* Has the engine carried out the awaited request: does every machine that the global unit fits have its
 * assignment, or is it known why it fits none? */
static bool wait_assignments_are_complete(const WaitUnit *unit) {
        bool has_assignments = false;

        for (size_t i = 0; i < unit->n_assignments; i++) {
                if (!is_current(unit, &unit->assignments[i]))
                        return false;
                has_assignments |= !unit->assignments[i].is_outgoing;
        }
        return has_assignments ||
               (unit->placement.why && unit->placement.generation >= unit->generation);
}

/* States */

static bool is_overruled(const WaitUnit *unit, const char **ret_why) {
        static const char *const reasons[_JOB_STATE_MAX] = {
                [JOB_STATE_INACTIVE] = "another request set its desired state to inactive",
                [JOB_STATE_LOADED] = "another request set its desired state to loaded",
                [JOB_STATE_LAUNCHED] = "another request set its desired state to launched",
        };

        if (unit->record.generation <= unit->generation ||
            unit->record.desired == unit->wait->target)
                return false;
        /* A request that only records a job as run does not undo its stop. */
        if (unit->record.has_run && unit->wait->target == JOB_STATE_LOADED)
                return false;
        *ret_why = reasons[unit->record.desired];
        return true;
}

/* The generation that a state must have reached. If a later request asks for the same target, it is
 * that request's generation: a state in between may answer a third request, which asked for something
 * else. */
static uint64_t awaited_generation(const WaitUnit *unit) {
        if (is_global(unit))
                return unit->hint_generation;
        return unit->record.desired == unit->wait->target &&
                               unit->record.generation > unit->generation
                       ? unit->record.generation
                       : unit->generation;
}

static Expectation expectation_of(const WaitUnit *unit) {
        if (unit->wait->target == JOB_STATE_LOADED)
                return EXPECT_STABLE;
        if (unit->must_run)
                return EXPECT_RUNNING;
        return unit->healthy_ms > 0 ? EXPECT_STABLE : EXPECT_START;
}

/* Evaluates a unit that its last request has started. The state's `waits` concerns a later request, so
 * it is ignored. */
static WaitOutcome judge_started(const WaitUnit *unit, const StateRecord *state,
                                 const char **ret_why) {
        const StateRecord record = { .active = state->active,
                                     .sub = state->sub,
                                     .fell = state->fell,
                                     .is_stopped = state->is_stopped,
                                     .is_provisional = state->is_provisional };
        const HealthVerdict verdict = health_judge(&record, expectation_of(unit));

        if (verdict.health == HEALTH_FAILED) {
                *ret_why = verdict.why;
                return WAIT_FAILED;
        }
        if (health_is_up(verdict.health))
                return WAIT_UP;
        return verdict.health == HEALTH_ENDED ? WAIT_REACHED : WAIT_PENDING;
}

static WaitOutcome judge_state(const WaitUnit *unit, const StateRecord *state,
                               const char **ret_why) {
        if (state->generation < awaited_generation(unit)) {
                *ret_why = state->is_stale ? why_stale : state->waits;
                return *ret_why ? WAIT_HELD_UP : WAIT_PENDING;
        }
        /* A unit that was taken down for another one is judged when its next start has a result. */
        if (due_is_pending(state->due.state) && !state->is_stale && !state->is_provisional) {
                *ret_why = state->due.state == DUE_REQUEST ? why_due : NULL;
                return *ret_why ? WAIT_HELD_UP : WAIT_PENDING;
        }
        if (state->why) {
                *ret_why = state->why;
                return WAIT_FAILED;
        }
        /* A provisional state has a deadline of its own (await_report()). */
        if (state->is_stale && !state->is_provisional) {
                *ret_why = why_stale;
                return WAIT_HELD_UP;
        }

        if (unit->wait->target == JOB_STATE_LOADED &&
            (unit->record.starts_once || (unit->must_run && unit->healthy_ms > 0)))
                return judge_started(unit, state, ret_why);
        if (unit->wait->target == JOB_STATE_LOADED) {
                bool is_beyond = state->state == JOB_STATE_LAUNCHED &&
                                 unit->record.desired == JOB_STATE_LAUNCHED;

                return state->state == JOB_STATE_LOADED || is_beyond ? WAIT_REACHED : WAIT_PENDING;
        }
        return state->state == JOB_STATE_LAUNCHED ? judge_started(unit, state, ret_why)
                                                  : WAIT_PENDING;
}

/* Ignores a placement for an earlier request: it may name the machine that the unit is leaving. */
bool wait_misses_machine(const WaitUnit *unit) {
        return wait_is_for_arrival(unit->wait) && unit->exists && unit->record.healthy_ms > 0 &&
               wait_unit_machine(unit) && !wait_unit_state(unit) &&
               (is_global(unit) || unit->placement.generation >= unit->record.generation);
}

/* Evaluates a unit for which its machine has reported no state. */
static WaitOutcome judge_absence(const WaitUnit *unit, const char **ret_why) {
        const WaitMachine *machine = wait_machine(unit->wait, wait_unit_machine(unit));

        if (wait_misses_machine(unit) && machine && machine->is_known && !machine->is_present) {
                *ret_why = why_lost;
                return WAIT_FAILED;
        }
        /* A machine that is present, and is assigned the unit, will report a state. */
        if (is_global(unit) && unit->hint && !(unit->is_hint_present && unit->n_assignments > 0)) {
                *ret_why = "the machine reports no state of it";
                return WAIT_UNPLACED;
        }
        if (!unit->placement.machine && unit->kind != WAIT_KIND_PLAIN)
                return WAIT_PENDING;
        /* The unit has no machine, or stays assigned to a lost one; the placement says why. */
        if (unit->placement.why && unit->placement.generation >= unit->generation) {
                *ret_why = unit->placement.why;
                return WAIT_UNPLACED;
        }
        return WAIT_PENDING;
}

/* Evaluates a unit whose target is "loaded" or "launched". */
static WaitOutcome judge_arrival(const WaitUnit *unit, const char **ret_why) {
        const StateRecord *state = wait_unit_state(unit);
        WaitOutcome outcome = WAIT_PENDING;

        if (!unit->exists)
                return WAIT_UNKNOWN_UNIT;
        if (unit->is_bad) {
                *ret_why = "its record is damaged: submit the unit again";
                return WAIT_FAILED;
        }
        if (is_global(unit) && !unit->hint && !unit->wait->wants_machines)
                return WAIT_REACHED;
        if (is_global(unit) && !unit->hint && wait_assignments_are_complete(unit)) {
                /* The placement says why the list of machines is empty. */
                *ret_why = unit->n_assignments == 0 || unit->record.rollout ? unit->placement.why
                                                                            : NULL;
                return WAIT_REACHED;
        }
        if (is_global(unit) && unit->hint && wait_why_left_out(unit)) {
                *ret_why = wait_why_left_out(unit);
                return WAIT_UNPLACED;
        }
        if (state)
                outcome = judge_state(unit, state, ret_why);
        if (outcome != WAIT_PENDING && outcome != WAIT_HELD_UP)
                return outcome;
        if (is_overruled(unit, ret_why))
                return WAIT_FAILED;
        if (state && unit->record.starts_first && unit->placement.why &&
            unit->placement.generation >= unit->generation) {
                *ret_why = unit->placement.why;
                return WAIT_HELD_UP;
        }
        return state ? outcome : judge_absence(unit, ret_why);
}

static const StateRecord *find_stuck(const WaitUnit *unit) {
        for (size_t i = 0; i < unit->n_states; i++)
                if (unit->states[i].record.is_stuck)
                        return &unit->states[i].record;
        return NULL;
}

/* Evaluates a unit whose target is "inactive" or "gone". */
static WaitOutcome judge_departure(const WaitUnit *unit, const char **ret_why) {
        const StateRecord *state = wait_unit_state(unit), *stuck = find_stuck(unit);

        if (!unit->placement.machine && unit->n_states == 0 &&
            (!unit->wait->wants_gone || !unit->exists))
                return WAIT_REACHED;
        if (stuck && !unit->placement.machine) {
                *ret_why = stuck->why;
                return WAIT_FAILED;
        }
        if (unit->wait->wants_gone || !unit->exists || unit->is_bad)
                return WAIT_PENDING;
        if (is_overruled(unit, ret_why))
                return WAIT_FAILED;
        if (state && state->why && state->generation >= unit->generation &&
            unit->record.desired == JOB_STATE_INACTIVE) {
                *ret_why = state->why;
                return WAIT_FAILED;
        }
        return WAIT_PENDING;
}

/* The healthy period of units that are up. Many programs fail only after systemd counts their start
 * as a success, when they read their configuration or open their port. Within the period,
 * judge_started() notices if a unit fails or restarts unexpectedly; after it, the unit has reached
 * the client's target.
 *
 * A silent machine does not prove that a unit is healthy. If the unit's machine also times the
 * period, it marks the state as provisional, and the wait lasts until the machine reports again. */

/* How long the unit's machine keeps the state provisional; 0 if that is not known. A move by a drain or
 * rebalancing has a period of its own, which the leader times. */
static uint32_t machine_period_ms(const WaitUnit *unit) {
        return unit->placement.from && !unit->placement.former ? 0 : unit->record.healthy_ms;
}

/* Has the unit been up for `ms`? If not, a timer evaluates it again when that time has passed. */
static bool has_lasted(WaitUnit *unit, uint64_t ms) {
        const uint64_t now_us = loop_now_us(wait_loop(unit->wait));

        if (unit->up_since_us == 0)
                unit->up_since_us = now_us;
        if (now_us - unit->up_since_us >= ms * US_PER_MS)
                return true;
        wait_mark_at(unit->wait, unit->up_since_us + ms * US_PER_MS);
        return false;
}

static WaitOutcome await_report(WaitUnit *unit, const char **ret_why) {
        const uint32_t period_ms = machine_period_ms(unit);

        if (period_ms == 0) {
                unit->up_since_us = 0;
                return WAIT_PENDING;
        }
        /* The deadline counts from the first provisional state. */
        if (unit->machine_timed_ms == 0)
                unit->up_since_us = 0;
        unit->machine_timed_ms = period_ms;
        if (!has_lasted(unit, (uint64_t)period_ms + HEALTH_OVERDUE_MS))
                return WAIT_PENDING;
        *ret_why = health_why_silent;
        return WAIT_FAILED;
}

/* Returns `outcome` unless that is WAIT_UP. For a unit that is up, returns WAIT_REACHED if its
 * healthy period is over, WAIT_PENDING if not, or another outcome with a reason in `ret_why`. */
static WaitOutcome time_health(WaitUnit *unit, WaitOutcome outcome, const char **ret_why) {
        const StateRecord *state = wait_unit_state(unit);

        if (outcome != WAIT_UP || state->generation != unit->up_generation)
                unit->up_since_us = unit->machine_timed_ms = 0;
        if (outcome != WAIT_UP)
                return outcome;

        unit->up_generation = state->generation;
        /* A machine that says what it waits for is not silent. */
        if (state->is_provisional && state->waits && !state->is_stale) {
                unit->up_since_us = 0;
                unit->machine_timed_ms = machine_period_ms(unit);
                *ret_why = state->waits;
                return WAIT_HELD_UP;
        }
        /* Its healthy period has not begun. */
        if (state->is_provisional && state->is_unready && !state->is_stale) {
                unit->up_since_us = 0;
                return WAIT_PENDING;
        }
        if (state->is_provisional)
                return await_report(unit, ret_why);
        return unit->machine_timed_ms >= unit->healthy_ms || has_lasted(unit, unit->healthy_ms)
                       ? WAIT_REACHED
                       : WAIT_PENDING;
}

/* A unit that fits on no machine has not stopped while its last machine still reports it. An
 * Exclusive unit may run on a lost machine until the leader removes its lock. */
static WaitOutcome judge_unplaced_stop(const WaitUnit *unit, const char **ret_why) {
        const StateRecord *stuck = find_stuck(unit);

        if (unit->is_locked && unit->n_states == 0) {
                *ret_why = "waits until it has certainly stopped on the machine that has its lock";
                return WAIT_HELD_UP;
        }
        if (is_global(unit) || unit->placement.machine || unit->n_states == 0)
                return WAIT_UNPLACED;
        *ret_why = stuck ? stuck->why : NULL;
        return stuck ? WAIT_FAILED : WAIT_PENDING;
}

/* The placement names the old machine only during a planned move. The client may know of another. */
static bool is_old_machine(const WaitUnit *unit, const char *machine) {
        return streq_optional(machine, unit->placement.from) ||
               (streq_optional(machine, unit->hint) &&
                !streq_optional(machine, wait_unit_machine(unit)));
}

/* A stopped unit has not ended while an old machine reports it as running. */
static WaitOutcome judge_old_copy(const WaitUnit *unit, const char **ret_why) {
        for (size_t i = 0; i < unit->n_states; i++) {
                const StateRecord *state = &unit->states[i].record;

                if (!is_old_machine(unit, unit->states[i].machine) || !state->active ||
                    active_state_is_down(state->active))
                        continue;
                if (state->is_stuck) {
                        *ret_why = state->why;
                        return WAIT_FAILED;
                }
                *ret_why =
                        state->is_differing
                                ? "waits for a copy that has outlasted a restore; fleetctl doctor says how to stop it"
                                : "waits for its old copy to stop";
                return WAIT_HELD_UP;
        }
        return WAIT_REACHED;
}

WaitOutcome wait_judge(WaitUnit *unit, const char **ret_why) {
        const JobState target = unit->wait->target;
        WaitOutcome outcome;

        *ret_why = NULL;
        outcome = wait_is_for_arrival(unit->wait) ? judge_arrival(unit, ret_why)
                                                  : judge_departure(unit, ret_why);
        outcome = time_health(unit, outcome, ret_why);
        if (outcome == WAIT_UNPLACED && target == JOB_STATE_LOADED)
                return judge_unplaced_stop(unit, ret_why);
        if (outcome == WAIT_REACHED && target == JOB_STATE_LOADED && !is_global(unit) &&
            unit_record_is_stopped(&unit->record))
                return judge_old_copy(unit, ret_why);
        /* Wait until the old copy has stopped: the next instance may need its machine. */
        if (outcome == WAIT_REACHED && target == JOB_STATE_LAUNCHED && unit->placement.former) {
                *ret_why = "runs, and waits for its old copy to stop";
                return WAIT_HELD_UP;
        }
        return outcome;
}
