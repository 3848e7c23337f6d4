/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/rollout/left-down.h"

#include <sys/param.h>

#include "fleetctl/alloc/alloc.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/record/unit.h"
#include "lib/unit/oneshot.h"
#include "lib/unit/unit-name.h"

bool left_down_applies(const Change *change) {
        /* Its users run without a oneshot that fails, and a retry might repeat a migration. */
        if (change->file && unit_is_remaining_oneshot(change->file))
                return false;
        return change->workload == WORKLOAD_ON_DEMAND ||
               (change->workload == WORKLOAD_SERVICE && change->desired == JOB_STATE_LAUNCHED);
}

bool change_has_left_down(const Change *change) {
        return change->left_down.n_items > 0 && change->is_global && left_down_applies(change);
}

static void append(LeftDown *list, const char *machine, LeftState state) {
        size_t n_states = list->machines.n_items;

        *XARRAY_APPEND(list->states, n_states) = state;
        xstrlist_add(&list->machines, machine);
        xstrlist_add_once(&list->known, machine);
}

static LeftState *find(const LeftDown *list, const char *machine) {
        for (size_t i = 0; list && i < list->machines.n_items; i++)
                if (streq_optional(list->machines.items[i], machine))
                        return &list->states[i];
        return NULL;
}

void left_down_init(LeftDown *list, const StrList *stored) {
        FOREACH_IN_ARRAY (char *, machine, stored->items, stored->n_items)
                append(list, *machine, LEFT_UNTRIED);
}

void left_down_adopt(LeftDown *list, const StrList *stored) {
        FOREACH_IN_ARRAY (char *, machine, stored->items, stored->n_items)
                if (!strlist_has(&list->known, *machine))
                        append(list, *machine, LEFT_UNTRIED);
        strlist_done(&list->known);
        must(strlist_copy(&list->machines, &list->known));
        FOREACH_IN_ARRAY (char *, machine, stored->items, stored->n_items)
                xstrlist_add_once(&list->known, *machine);
}

void left_down_done(LeftDown *list) {
        strlist_done(&list->unproven);
        strlist_done(&list->known);
        strlist_done(&list->machines);
        free(list->states);
        *list = (LeftDown){ 0 };
}

LeftState left_down_get(const Step *step, const char *machine) {
        const LeftState *state = find(step->left_down, machine);

        return state ? *state : LEFT_NONE;
}

static void remove_at(LeftDown *list, size_t i) {
        size_t n_states = list->machines.n_items;

        free(list->machines.items[i]);
        ARRAY_REMOVE(list->machines.items, list->machines.n_items, i);
        ARRAY_REMOVE(list->states, n_states, i);
}

void left_down_set(const Step *step, const char *machine, LeftState state) {
        LeftDown *list = step->left_down;
        LeftState *known = find(list, machine);

        if (known && state == LEFT_NONE)
                remove_at(list, (size_t)(known - list->states));
        else if (known)
                *known = state;
        else if (list && machine && state != LEFT_NONE)
                append(list, machine, state);
}

bool left_down_has(const Step *step, const char *machine) {
        return left_down_get(step, machine) > LEFT_REPLACED;
}

size_t left_down_count(const Step *step) {
        const LeftDown *list = step->left_down;
        size_t n = 0;

        for (size_t i = 0; list && i < list->machines.n_items; i++)
                n += list->states[i] > LEFT_REPLACED;
        return n;
}

bool left_down_can_rely_on(const Step *step, const char *machine) {
        return !step->left_down || !strlist_has(&step->left_down->unproven, machine);
}

void left_down_note_request(const Step *step, const Copy *copy) {
        const char *machine = copy->wait.unit.machine_id;

        if (left_down_has(step, machine))
                left_down_set(step, machine, LEFT_TRIED);
        else if (health_is_up(copy->health))
                left_down_set(step, machine, LEFT_REPLACED);
}

/* A pod has passed only together with its containers. */
static bool has_passed(const Step *step, const Copy *own) {
        FOREACH_IN_ARRAY (const Copy, copy, own, 1 + step->change->containers.n_items)
                if (copy->stage != STAGE_PASSED || copy->wait.end != WAIT_END_REACHED)
                        return false;
        return true;
}

/* Returns whether a start by this command has passed. */
static bool note_outcome(const Step *step, Copy *copy) {
        const char *machine = copy->wait.unit.machine_id;
        const LeftState state = left_down_get(step, machine);

        if (copy->stage == STAGE_UNTOUCHED || state == LEFT_NONE)
                return false;
        if (has_passed(step, copy)) {
                copy->was_deferred = false;
                copy->health = copy->is_started ? HEALTH_UP : copy->health;
                left_down_set(step, machine, LEFT_NONE);
                return copy->is_started && (state == LEFT_REPLACED || state == LEFT_TRIED);
        }
        if (copy->wait.end == WAIT_END_SILENT || copy->wait.end == WAIT_END_UNPLACED)
                left_down_set(step, machine, LEFT_NONE);
        else if (state == LEFT_REPLACED)
                left_down_set(step, machine, LEFT_TRIED);
        return false;
}

void left_down_note_outcomes(const Step *step) {
        LeftDown *list = step->left_down;
        bool can_start = false;

        for (size_t i = 0; list && i < step_count_machines(step); i++)
                can_start |= note_outcome(step, step_copy(step, i));
        /* The database may have gone down between two starts of one turn. */
        if (!can_start || copies_find(&step->copies, STAGE_FAILED) ||
            (step->change->machine && step->service->has_failed))
                return;
        for (size_t i = list->machines.n_items; i-- > 0;)
                if (list->states[i] != LEFT_REPLACED)
                        remove_at(list, i);
}

size_t left_down_least_parallel(const Step *step, LeftStop stop) {
        return left_down_least_for(left_down_count(step), stop);
}

size_t left_down_least_for(size_t n_down, LeftStop stop) {
        if (n_down == 0 || stop.n_stopped == 0)
                return stop.n_stopped;
        /* A full list may have left some out. */
        if (n_down >= LEFT_DOWN_MAX)
                n_down = stop.n_copies - stop.n_running;
        return n_down + stop.n_stopped - (stop.n_stopped < stop.n_running);
}

static StrList cut(const StrList *machines) {
        return (StrList){ machines->items, MIN(machines->n_items, LEFT_DOWN_MAX) };
}

/* An instance is listed for the updates of the units that it needs. Any other is listed in a revert,
 * so that the next update begins with it unless it has passed. */
static bool lists_instance(const Step *step) {
        const Change *change = step->change;

        if (!unit_name_is_instance(change->name) || change->is_global || !change->current ||
            !change->current->machine_id || !step_restarts(step) || step->healthy_ms == 0 ||
            step->copies.n_items == 0)
                return false;
        return change->has_needs ? health_is_up(change->health)
                                 : step->former && left_down_applies(change);
}

StrList left_down_to_store(const Step *step) {
        const Change *change = step->change;

        if (step->left_down)
                return cut(&step->left_down->machines);
        if (lists_instance(step))
                return (StrList){ (char **)&change->current->machine_id, 1 };
        return cut(&change->left_down);
}

bool left_down_is_over(const Step *step) {
        if (step->left_down)
                return step->left_down->machines.n_items == 0;
        return (step->state == STEP_DONE ||
                (step->state == STEP_REVERTED && !step->change->is_global)) &&
               left_down_to_store(step).n_items > 0;
}
