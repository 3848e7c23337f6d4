/* SPDX-License-Identifier: Apache-2.0 */

/* The machines of a global unit, and the health of its copies before their turn. */

#include <assert.h>
#include <sys/param.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/rollout/global/private.h"

int global_init(Step *step, const RolloutPolicy *policy) {
        const Change *change = step->change;
        const Unit *current = change->current;
        Global *global = &step->global;

        assert(global->phase == GLOBAL_NONE && change->is_by_machine);

        if (current->former && !unit_hash_is_valid(current->former))
                return -EBADMSG;
        global->phase = GLOBAL_NEW;
        global->is_way_back = policy->is_take_back ||
                              (policy->update && policy->update->is_rollback);
        memcpy(global->former, current->former ? current->former : change->replaces,
               UNIT_HASH_BYTES);
        memcpy(global->content, change->replaces, UNIT_HASH_BYTES);
        global->stored_upto = current->former ? current->upto : NULL;
        return 0;
}

const char *global_machine_id(const Step *step, size_t i_machine) {
        return step_copy(step, i_machine)->wait.unit.machine_id;
}

void global_set_health(Copy *copy, Health health) {
        copy->health = health;
        copy->was_deferred = health_is_failing(health);
}

static const Copy *find_copy(const Copies *copies, const char *machine) {
        for (size_t i = 0; i < copies->n_items; i++)
                if (streq(copies->items[i].wait.unit.machine_id, machine))
                        return &copies->items[i];
        return NULL;
}

/* `known` is the machine's copy from the previous list of machines, or NULL. */
static void add_machine(Step *step, const char *machine, const Page *states, const Copy *known) {
        const UnitState *state = states_find(states, step->change->name, machine);
        Global *global = &step->global;
        const bool is_reached = global->stored_upto && strcmp(machine, global->stored_upto) <= 0;
        /* A machine that was not in the first list has joined since, or fits only the new content. */
        Health health = global->phase == GLOBAL_NEW ? HEALTH_UP : HEALTH_IDLE;
        Copy *copy;

        if (known)
                health = known->health;
        else if (state && (global->phase == GLOBAL_NEW || !is_reached))
                health = unit_state_health(state, change_expectation(step->change)).health;
        step_add_machine(step, machine, health);

        copy = step_copy(step, step_count_machines(step) - 1);
        copy->was_seen = known ? known->was_seen : state != NULL;
        copy->was_deferred = known ? known->was_deferred
                                   : health_is_failing(health) &&
                                             (!is_reached || global->is_way_back);
        /* A copy that hangs in its start is not failing yet. */
        copy->was_deferred |= global->is_way_back && health == HEALTH_STARTING &&
                              left_down_has(step, machine);
        global->n_reached += is_reached;
}

/* Adds a machine that joined during the update. If its ID sorts before the last updated machine, it
 * already has the new content, and is only awaited. Otherwise it is updated in a later turn. */
static void add_joined(Step *step, const RolloutPolicy *policy, const char *machine,
                       const Page *states) {
        Global *global = &step->global;
        size_t i = 0;

        add_machine(step, machine, states, NULL);
        if (strcmp(machine, global->stored_upto) > 0)
                return;
        while (strcmp(global_machine_id(step, i), machine) < 0)
                i++;
        step_move_last_machine(step, i);
        global->i_turn += i < global->i_turn;
        global->n_kept += i < global->n_kept;
        step_await(step, policy, i, i + 1);
}

static void forget_gone(const Step *step) {
        for (size_t i = step->left_down ? step->left_down->machines.n_items : 0; i-- > 0;) {
                const char *machine = step->left_down->machines.items[i];

                if (!find_copy(&step->copies, machine))
                        left_down_set(step, machine, LEFT_NONE);
        }
}

void global_take_machines(Step *step, const RolloutPolicy *policy, const StrList *machines,
                          const Page *states) {
        _cleanup_(strlist_done) StrList sorted = { 0 };
        _cleanup_(copies_done) Copies known = { 0 };
        const bool is_ending = step->global.phase == GLOBAL_ENDING;

        must(strlist_copy(machines, &sorted));
        strlist_sort(&sorted);
        if (!is_ending) {
                known = step->copies;
                step->copies = (Copies){ 0 };
                step->global.n_reached = step->global.i_turn = 0;
        }
        for (size_t i = 0; i < sorted.n_items; i++) {
                const char *machine = sorted.items[i];

                if (!is_ending)
                        add_machine(step, machine, states, find_copy(&known, machine));
                else if (!find_copy(&step->copies, machine))
                        add_joined(step, policy, machine, states);
        }
        forget_gone(step);

        /* The unit is on no machine, so there is nothing to replace one by one. */
        if (step->global.phase == GLOBAL_NEW && sorted.n_items == 0)
                step->global.phase = GLOBAL_NONE;
}

/* While an earlier, unfinished update is taken back or completed, no machine has our content. */
static size_t first_observed(const Step *step) {
        if (step->global.phase == GLOBAL_TAKING_BACK || step->global.phase == GLOBAL_COMPLETING)
                return 0;
        return step->global.n_reached;
}

bool global_is_observed(const Step *step) {
        return step->state == STEP_UNDER_WAY && step->global.phase > GLOBAL_NEW &&
               step->global.phase < GLOBAL_PAUSED &&
               first_observed(step) < step_count_machines(step);
}

void global_observe(Step *step, const Page *states) {
        for (size_t i = first_observed(step); i < step_count_machines(step); i++) {
                const UnitState *state = states_find(states, step->change->name,
                                                     global_machine_id(step, i));
                Copy *copy = step_copy(step, i);
                Health health;

                if (!state || (copy->stage != STAGE_UNTOUCHED && copy->stage != STAGE_PASSED))
                        continue;
                health = unit_state_health(state, change_expectation(step->change)).health;
                if (!health_is_up(health) && !health_is_failing(health))
                        continue;
                global_set_health(copy, health);
                /* Where the content being taken back has failed, do await the old content. */
                copy->was_deferred &= step->global.phase != GLOBAL_TAKING_BACK ||
                                      i >= step->global.n_reached || step->global.is_way_back;
        }
}

size_t global_last_turn(const Step *step, size_t n_kept) {
        const size_t n_reached = step->global.n_reached;

        return n_reached - MIN(step->n_parallel, n_reached - n_kept);
}

bool global_has_reached(const Step *step, const char *machine) {
        const Global *global = &step->global;
        const bool has_content = global->stored_upto ? strcmp(machine, global->stored_upto) <= 0
                                                     : global->n_reached > 0;

        return streq(has_content ? global->content : global->former, step->change->becomes);
}
