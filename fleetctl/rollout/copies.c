/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/rollout/step.h"
#include "lib/unit/oneshot.h"

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/rollout/left-down.h"

void copies_done(Copies *copies) {
        for (size_t i = 0; i < copies->n_items; i++) {
                free_text(copies->items[i].wait.unit.machine_id);
                free(copies->items[i].wait.printed);
        }
        free(copies->items);
        *copies = (Copies){ 0 };
}

Copy *copies_add(Copies *copies, const char *name, const char *machine, JobState goal) {
        Copy *copy = XARRAY_APPEND(copies->items, copies->n_items);

        *copy = (Copy){ .wait.unit = { .name = name, .machine_id = xstrdup_optional(machine) },
                        .goal = goal };
        return copy;
}

Copy *copies_find(const Copies *copies, CopyStage stage) {
        for (size_t i = 0; i < copies->n_items; i++)
                if (copies->items[i].stage == stage)
                        return &copies->items[i];
        return NULL;
}

const Copies *step_awaited(const Step *step) {
        const bool awaits_dependent = step->dependents.n_items > 0 && step->others.n_items > 0 &&
                                      !copies_find(&step->copies, STAGE_AWAITED) &&
                                      !copies_find(&step->copies, STAGE_FAILED);

        return step->state == STEP_PREPARING || step->state == STEP_RESTORING || awaits_dependent
                       ? &step->others
                       : &step->copies;
}

/* --- outcomes --- */

void copy_await(Copy *copy, uint32_t healthy_ms, bool is_quiet) {
        copy->stage = STAGE_AWAITED;
        copy->since_us = copy->up_us = 0;
        copy->wait.unit.healthy_ms = healthy_ms;
        copy->wait.end = WAIT_END_NONE;
        copy->wait.voice = is_quiet ? WAIT_SAYS_FAILURES : WAIT_SAYS_ALL;
}

void copy_conclude(Copy *copy) {
        const WaitEnd end = copy->wait.end;

        if (end == WAIT_END_NONE)
                return;
        if (end == WAIT_END_SILENT && copy->is_proven)
                copy->stage = STAGE_EXCUSED;
        else if (end != WAIT_END_REACHED)
                copy->stage = copy->was_deferred && copy->wait.unit.machine_id ? STAGE_EXCUSED
                                                                               : STAGE_FAILED;
        else if (copy->wait.unit.healthy_ms == 0 && copy->healthy_ms > 0)
                copy->stage = STAGE_ARRIVED;
        else
                copy->stage = STAGE_PASSED;
}

/* A wait names each unit once, so the copies of a global unit are awaited one after the other. They
 * came up together, so only the first has to wait out the whole healthy period. */
static bool await_periods(Copies *copies) {
        const char *last = NULL;
        Copy *copy;

        while ((copy = copies_find(copies, STAGE_ARRIVED))) {
                copy_await(copy, copy->wait.unit.name != last ? copy->healthy_ms : 1, true);
                last = copy->wait.unit.name;
        }
        return last;
}

/* If that first copy has failed, its period has ended early. */
static void restore_periods(const Copies *copies) {
        const char *failed = NULL;

        for (Copy *copy = copies->items; copy && copy < copies->items + copies->n_items; copy++)
                if (copy->stage == STAGE_EXCUSED || copy->stage == STAGE_PASSED)
                        failed = copy->stage == STAGE_EXCUSED ? copy->wait.unit.name : NULL;
                else if (copy->stage == STAGE_AWAITED && copy->wait.unit.name == failed) {
                        if (copy->wait.unit.healthy_ms == 1)
                                copy->wait.unit.healthy_ms = copy->healthy_ms;
                        failed = NULL;
                }
}

CopiesOutcome copies_advance(Copies *copies) {
        restore_periods(copies);
        if (copies_find(copies, STAGE_AWAITED) || copies_find(copies, STAGE_POLLED))
                return COPIES_OPEN;
        if (copies_find(copies, STAGE_FAILED))
                return COPIES_FAILED;
        if (await_periods(copies))
                return COPIES_OPEN;

        for (Copy *container; (container = copies_find(copies, STAGE_QUEUED));)
                copy_await(container, container->healthy_ms, true);
        return copies_find(copies, STAGE_AWAITED) ? COPIES_OPEN : COPIES_PASSED;
}

CopiesOutcome copies_excuse(Copies *copies) {
        for (Copy *copy; (copy = copies_find(copies, STAGE_FAILED));)
                copy->stage = STAGE_EXCUSED;
        return copies_advance(copies);
}

/* --- machines --- */

static size_t copies_per_machine(const Step *step) {
        return 1 + step->change->containers.n_items;
}

size_t step_count_machines(const Step *step) {
        return step->copies.n_items / copies_per_machine(step);
}

Copy *step_copy(const Step *step, size_t i_machine) {
        return &step->copies.items[i_machine * copies_per_machine(step)];
}

Copy *step_find_copy(const Step *step, const char *machine) {
        for (size_t i = 0; step && i < step_count_machines(step); i++)
                if (streq(step_copy(step, i)->wait.unit.machine_id ?: machine, machine))
                        return step_copy(step, i);
        return NULL;
}

bool step_fail_copy(const Step *step, const char *machine) {
        Copy *copy = step_find_copy(step, machine);

        if (copy) {
                copy->stage = STAGE_FAILED;
                copy->wait.end = WAIT_END_FAILED;
        }
        return copy;
}

void step_add_machine(Step *step, const char *machine, Health health) {
        const Change *change = step->change;

        for (size_t i = 0; i < copies_per_machine(step); i++) {
                Copy *copy = copies_add(&step->copies,
                                        i == 0 ? change->name : change->containers.items[i - 1],
                                        machine, i == 0 ? change->desired : JOB_STATE_LAUNCHED);

                copy->health = health;
        }
}

void step_move_last_machine(Step *step, size_t i_machine) {
        Copy *first = step_copy(step, i_machine),
             *last = &step->copies.items[step->copies.n_items - 1];

        for (size_t i = 0; i < copies_per_machine(step); i++) {
                const Copy moved = *last;

                memmove(first + 1, first, (size_t)(last - first) * sizeof(*first));
                *first = moved;
        }
}

void step_set_stage(Step *step, size_t begin, size_t end, CopyStage stage) {
        for (size_t i = begin * copies_per_machine(step); i < end * copies_per_machine(step); i++)
                step->copies.items[i].stage = stage;
}

/* --- what is expected of a copy --- */

static bool is_condition(const UnitFile *file, const UnitOption *option) {
        return (begins_with(option->name, "Condition") || streq(option->name, "ExecCondition")) &&
               unit_option_is_in_force(file, option);
}

bool file_has_other_condition(const UnitFile *file, const UnitFile *other) {
        for (size_t i = 0; file && i < file->n_options; i++) {
                const UnitOption *option = &file->options[i];
                bool is_shared = false;

                if (!is_condition(file, option))
                        continue;
                for (size_t k = 0; other && k < other->n_options; k++)
                        is_shared |= streq(other->options[k].name, option->name) &&
                                     streq(other->options[k].value, option->value) &&
                                     is_condition(other, &other->options[k]);
                if (!is_shared)
                        return true;
        }
        return false;
}

bool change_is_skipped_oneshot(const Change *change) {
        if (!change->file || !streq(change->replaces, change->becomes))
                return false;
        /* It is not reported as skipped once systemd has stopped it, as with a unit that it needs. */
        return change->is_skipped || (change->health == HEALTH_ENDED && change->is_marked &&
                                      unit_is_remaining_oneshot(change->file) &&
                                      !file_has_other_condition(change->file, NULL));
}

/* Does a clean exit count as a failure? Note that a unit skipped by a condition looks the same. */
static bool must_run(const Step *step, const Copy *copy) {
        const Change *change = step->change;
        const Service *service = step->service;

        if (change->workload != WORKLOAD_SERVICE || change->desired != JOB_STATE_LAUNCHED)
                return false;
        /* A new condition is one way to take a global unit off some machines. */
        if (health_is_up(copy->health))
                return !change->is_global ||
                       !file_has_other_condition(change->file,
                                                 change->current ? change->current->options : NULL);
        if (change_is_skipped_oneshot(change))
                return true;
        if (file_has_other_condition(change->file, NULL))
                return false;
        /* A copy that was not up must run, too, if running replicas will get the same content, or if it
         * has exited in an earlier update. */
        return (service->is_replaced && service->had_replicas) ||
               (copy->health == HEALTH_ENDED && (change->is_marked || change->is_unconfirmed));
}

/* A global oneshot whose former content is skipped on one machine must still return on the others. */
static bool may_be_skipped(const Change *change, const RolloutPolicy *policy) {
        return policy->is_take_back && change->is_global && change->file &&
               unit_is_remaining_oneshot(change->file);
}

/* Is the copy started, so that it has a healthy period? */
static bool is_started(const Step *step, const Copy *copy) {
        if (step->change->workload == WORKLOAD_ON_DEMAND)
                return step->change->kind == CHANGE_AWAIT ||
                       step_request(step, &(RolloutPolicy){ 0 }, copy->health).starts_once;
        return step->change->desired == JOB_STATE_LAUNCHED;
}

/* A copy that an update has left down is awaited in its turn, although its failure is excused. So is
 * the service of a socket: only a wait for the last request watches its start. */
static bool is_checked_last(const Step *step, const Copy *copy) {
        return copy->was_deferred && step->change->workload != WORKLOAD_ON_DEMAND &&
               !left_down_has(step, copy->wait.unit.machine_id);
}

static void queue_containers(const Step *step, Copy *pod, bool must_keep_running) {
        for (Copy *copy = pod + 1; copy < pod + copies_per_machine(step); copy++) {
                copy->stage = pod->stage == STAGE_AWAITED && pod->goal == JOB_STATE_LAUNCHED &&
                                              !is_checked_last(step, pod)
                                      ? STAGE_QUEUED
                                      : STAGE_UNTOUCHED;
                copy->healthy_ms = pod->healthy_ms;
                copy->is_proven = pod->is_proven;
                copy->was_deferred = pod->was_deferred;
                copy->wait.unit.must_run = must_keep_running;
        }
}

void step_await(Step *step, const RolloutPolicy *policy, size_t begin, size_t end) {
        for (size_t i = begin; i < end; i++) {
                Copy *copy = step_copy(step, i);

                copy->is_started = is_started(step, copy);
                copy->is_proven = policy->is_proven;
                copy->healthy_ms = copy->is_started ? step->healthy_ms : 0;
                copy->wait.unit.must_run = policy->is_update && must_run(step, copy) &&
                                           !may_be_skipped(step->change, policy);
                if (is_checked_last(step, copy))
                        copy->stage = STAGE_DEFERRED;
                else
                        copy_await(copy, end - begin > 1 ? 0 : copy->healthy_ms, false);
                queue_containers(step, copy, copy->wait.unit.must_run);
        }
}

/* Should a revert wait for the old content on this machine? If that content had failed there, only if
 * the new copy may be running. Not if it never ran there, since it may not even fit. */
static bool awaits_former(const Step *step, const Copy *copy) {
        if (left_down_has(step, copy->wait.unit.machine_id))
                return true;
        if (copy->was_deferred)
                return copy->wait.end == WAIT_END_NONE || copy->wait.end == WAIT_END_REACHED;
        return copy->health != HEALTH_IDLE && copy->health != HEALTH_WAITING;
}

void step_await_former(Step *step, size_t begin, size_t end, uint32_t healthy_ms) {
        for (size_t i = begin; i < end; i++) {
                Copy *copy = step_copy(step, i);
                const bool is_global = step->global.phase != GLOBAL_NONE;

                copy->is_proven = false;
                copy->healthy_ms = !is_global || is_started(step, copy) ? healthy_ms : 0;
                copy->wait.unit.must_run &= health_is_up(copy->health);
                if (is_global && !awaits_former(step, copy))
                        copy->stage = STAGE_UNTOUCHED;
                else
                        copy_await(copy, copy->healthy_ms, is_global);
                queue_containers(step, copy, copy->wait.unit.must_run);
        }
}
