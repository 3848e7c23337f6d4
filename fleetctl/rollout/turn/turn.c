/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/rollout/turn/turn.h"

#include <sys/param.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/units/found.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/record/unit.h"

static bool is_in_turn_of(const Dependent *copy, const Step *step) {
        return copy->stage != TURN_NONE && copy->by == step;
}

static void set_stage(Dependent *copy, TurnStage stage) {
        copy->stage = stage;
        copy->all->clock++;
}

/* A request for the copy ends its mark, so its own step has to list it. */
static void set_listed(const Dependent *copy, LeftState state) {
        if (copy->own)
                left_down_set(copy->own, copy->machine, state);
}

/* --- steps that follow --- */

bool turn_follows(const Step *step, bool (*is)(const Step *leader)) {
        FOREACH_IN_ARRAY (const Dependency, dependency, step->dependencies, step->n_dependencies)
                if (dependency->leads && is(dependency->step))
                        return true;
        return false;
}

static bool is_unfinished(const Step *step) {
        return !step_has_ended(step);
}

bool turn_is_led(const Step *step) {
        return turn_follows(step, step->state == STEP_WAITING ? is_unfinished : step_is_under_way);
}

/* Does the step bring its new content, and has it done so on this machine? */
static bool has_reached(const Step *step, const char *machine) {
        return step->state == STEP_UNDER_WAY && !step->service->has_failed &&
               (step->global.phase == GLOBAL_NONE || global_has_reached(step, machine));
}

/* Has the copy's own step a content for it that goes with the turn? */
static bool can_follow(const Dependent *copy, const RolloutPolicy *policy) {
        const Step *own = copy->own, *by = copy->by;

        if (!own || !step_follows(own, by))
                return false;
        /* Both may have the same unfinished update to take back. */
        if (own->state == STEP_WAITING)
                return has_reached(by, copy->machine) ||
                       (own->global.phase != GLOBAL_NONE &&
                        (own->change->is_begun ||
                         (global_is_making_way(by) && own->change->current->former)));
        if (own->global.phase == GLOBAL_NONE)
                return own->state == STEP_DONE && own->service->has_failed &&
                       own->revert == REVERT_NONE && step_can_revert(own, policy);
        return step_is_under_way(own) &&
               global_will_change(own, policy, copy->machine, has_reached(by, copy->machine));
}

bool turn_asks_for(const Step *step, const RolloutPolicy *policy) {
        FOREACH_DEPENDENT (copy, &step->as_dependent)
                if (copy->stage == TURN_ASKED && can_follow(copy, policy))
                        return true;
        return false;
}

/* Units may need each other, so of a step that does not follow, only its copies are awaited. */
static bool is_being_changed(const Dependent *copy, const Step *step) {
        const Step *own = copy->own;

        if (!own || !step_is_under_way(own))
                return false;
        return step_follows(own, step) ? !own->global.is_held
                                       : copies_find(&own->copies, STAGE_AWAITED) != NULL;
}

/* Asks one service to follow: that with the fewest leaders, since the others may need it. */
static bool ask_follower(Step *step, const RolloutPolicy *policy) {
        const Dependent *first = NULL;

        FOREACH_DEPENDENT (copy, &step->dependents)
                if (is_in_turn_of(copy, step) && copy->stage < TURN_ASKED &&
                    can_follow(copy, policy) &&
                    (!first || copy->own->n_leaders < first->own->n_leaders))
                        first = copy;
        FOREACH_DEPENDENT (copy, &step->dependents) {
                if (!first || !is_in_turn_of(copy, step) || copy->stage >= TURN_ASKED ||
                    !dependents_are_alike(copy, first) || !can_follow(copy, policy))
                        continue;
                if (copy->state != DEPENDENT_APART)
                        set_listed(copy, LEFT_AWAITED);
                set_stage(copy, TURN_ASKED);
                copy->started_at = copy->all->clock;
        }
        return first;
}

/* --- the limit --- */

/* The machines of one dependent service: all copies on a machine stop together. */
typedef struct Tally {
        StrList stopped; /* the step would stop running copies there */
        StrList busy;    /* other steps are restarting or replacing copies there */
        StrList down;
        size_t n_copies;
        size_t n_others; /* copies that keep running */
        bool may_return; /* one that is down */
} Tally;

static void tally_done(Tally *tally) {
        strlist_done(&tally->stopped);
        strlist_done(&tally->busy);
        strlist_done(&tally->down);
}

static bool is_in(const Dependent *copy, MachineRange range) {
        return !range.first ||
               (strcmp(copy->machine, range.first) >= 0 && strcmp(copy->machine, range.last) <= 0);
}

static bool is_busy(const Dependent *copy) {
        const Step *own = copy->own;

        return copy->stage != TURN_NONE || (own && own->global.phase == GLOBAL_NONE &&
                                            step_is_under_way(own) && step_is_requested(own));
}

static bool is_running(const Dependent *copy) {
        return copy->state == DEPENDENT_UP && !is_busy(copy);
}

static void count(const Step *step, const Dependent *first, MachineRange range, Tally *tally) {
        /* A step cannot wait for the turn that it is part of. */
        const bool is_led = turn_is_led(step);

        FOREACH_DEPENDENT (copy, &step->dependents)
                if (dependents_are_alike(copy, first) && is_in(copy, range) && is_running(copy))
                        xstrlist_add_once(&tally->stopped, copy->machine);
        FOREACH_DEPENDENT (copy, &first->all->copies) {
                if (!dependents_are_alike(copy, first))
                        continue;
                tally->n_copies++;
                if (is_busy(copy) && !is_led && !is_in_turn_of(copy, step))
                        xstrlist_add_once(&tally->busy, copy->machine);
                else if (dependent_is_left_down(copy)) {
                        xstrlist_add_once(&tally->down, copy->machine);
                        tally->may_return |= copy->state == DEPENDENT_RETURNING;
                } else
                        tally->n_others += copy->state == DEPENDENT_UP &&
                                           !strlist_has(&tally->stopped, copy->machine);
        }
}

static bool is_unvisited(const Dependent *copy) {
        return !copy->by && dependent_is_left_down(copy);
}

/* Only a global unit visits them out of turn. The steps of instances do so first (RANK_UNSTEADY). */
static bool has_unvisited(const Step *step) {
        FOREACH_DEPENDENT (copy, &step->dependents)
                if (is_unvisited(copy))
                        return step->global.phase != GLOBAL_NONE && !turn_is_led(step);
        return false;
}

static TurnRoom find_room_in(Step *step, const Dependent *first, MachineRange range) {
        _cleanup_(tally_done) Tally tally = { 0 };
        size_t n_stopped, n_least, n_allowed = step->n_parallel;

        count(step, first, range, &tally);
        n_stopped = tally.stopped.n_items + tally.busy.n_items;
        n_least = left_down_least_for(tally.down.n_items,
                                      (LeftStop){ .n_stopped = n_stopped,
                                                  .n_running = n_stopped + tally.n_others,
                                                  .n_copies = tally.n_copies });
        /* Only the dependent itself can allow that all its copies stop at once. Nor does a quarter of
         * the step's service say anything about it. */
        if (tally.n_others == 0 || step->change->options.n_parallel == 0)
                n_allowed = MIN(n_allowed,
                                update_count_parallel(first->pace.n_parallel, tally.n_copies));
        if (n_least <= n_allowed && !has_unvisited(step))
                return ROOM_FREE;
        if (tally.busy.n_items > 0)
                return ROOM_BUSY;
        if (!step->spared.is_final)
                step->spared = (Spared){ first, n_least };
        return tally.down.n_items > 0 && !tally.may_return ? ROOM_NONE : ROOM_BUSY;
}

static bool has_room_as_dependent(const Step *step, MachineRange range) {
        const Dependent *own = step->as_dependent.n_items > 0 ? step->as_dependent.items[0] : NULL;
        size_t n_in_turns = 0, n_busy = 0;

        /* Its content may work only where the leading step has been. */
        if (range.first && !streq(range.first, range.last) && turn_is_led(step) &&
            !global_is_making_way(step))
                FOREACH_DEPENDENT (copy, &step->as_dependent)
                        if (is_in(copy, range) && copy->stage != TURN_ASKED)
                                return false;
        if (!own || step->change->is_global || !is_running(own))
                return true;
        FOREACH_DEPENDENT (copy, &own->all->copies) {
                n_in_turns += dependents_are_alike(copy, own) && copy->stage != TURN_NONE;
                n_busy += dependents_are_alike(copy, own) && is_busy(copy);
        }
        return n_in_turns == 0 || n_busy < step->n_parallel;
}

/* A copy that is up but has yet to pass may be the last one that works, if others are down. */
static bool must_be_judged_first(const Dependent *copy) {
        if (copy->state != DEPENDENT_RETURNING || copy->up_us == 0 || is_busy(copy) ||
            !copy->seen || copy->seen->fell)
                return false;
        FOREACH_DEPENDENT (other, &copy->all->copies)
                if (dependents_are_alike(other, copy) && dependent_is_left_down(other) &&
                    other->up_us == 0)
                        return true;
        return false;
}

TurnRoom turn_find_room(Step *step, MachineRange range) {
        const Dependent *last = NULL; /* the copies of a service are adjacent */

        FOREACH_DEPENDENT (copy, &step->dependents) {
                TurnRoom room;

                if (step_restarts(step) && is_in(copy, range) && must_be_judged_first(copy))
                        return ROOM_BUSY;
                if ((last && dependents_are_alike(copy, last)) || !step_restarts(step) ||
                    !is_in(copy, range) || !is_running(copy))
                        continue;
                last = copy;
                room = find_room_in(step, copy, range);
                if (room != ROOM_FREE)
                        return room;
        }
        if (!step->spared.is_final)
                step->spared = (Spared){ 0 };
        return has_room_as_dependent(step, range) ? ROOM_FREE : ROOM_BUSY;
}

bool turn_stops_any(const Step *step, const char *machine) {
        FOREACH_DEPENDENT (copy, &step->dependents)
                if (streq(copy->machine, machine) && is_running(copy))
                        return true;
        return false;
}

bool turn_has_left_down(const Step *step) {
        FOREACH_DEPENDENT (copy, &step->dependents)
                if (copy->stage == TURN_NONE && dependent_is_left_down(copy))
                        return true;
        FOREACH_DEPENDENT (copy, &step->as_dependent)
                if (!step->change->is_global && copy->stage == TURN_NONE &&
                    dependent_is_left_down(copy))
                        return true;
        return false;
}

/* --- the beginning of a turn --- */

/* Until the next read, nothing is known of the copy. */
static void take_in(Step *step, Dependent *copy, TurnStage stage, bool must_return) {
        if (copy->stage == TURN_NONE)
                copy->must_return = must_return;
        if (copy->state == DEPENDENT_UP)
                copy->lost_at = UINT64_MAX;
        if (copy->state != DEPENDENT_APART)
                copy->state = DEPENDENT_RETURNING;
        copy->by = step;
        copy->is_reached = true;
        copy->is_given_up = false;
        copy->away_us = copy->started_at = 0;
        set_stage(copy, stage);
}

void turn_note_request(Step *step, const char *machine) {
        const bool restarts = step_restarts(step) || (step->state == STEP_TO_REVERT &&
                                                      step->change->kind != CHANGE_CONTENT);

        if (step->dependents.n_items > 0)
                copies_done(&step->others);
        FOREACH_DEPENDENT (copy, &step->dependents) {
                /* A step that follows leaves its dependents to the turn that it is part of. */
                Step *by = turn_is_led(step) ? copy->by : step;

                if ((machine && !streq(machine, copy->machine)) ||
                    (by != step && copy->stage == TURN_NONE))
                        continue;
                if (restarts) {
                        take_in(by, copy, TURN_STOPPED, copy->state == DEPENDENT_UP);
                        copy->started_at = copy->all->clock;
                } else if (dependent_is_left_down(copy))
                        take_in(by, copy, TURN_REVISITED, step->change->is_begun);
        }
}

bool turn_revisit(Step *step) {
        bool any = false;

        FOREACH_DEPENDENT (copy, &step->dependents) {
                if (!is_unvisited(copy) || turn_is_led(step))
                        continue;
                /* The former owner of the update may have been waiting for it. */
                take_in(step, copy, TURN_REVISITED,
                        step->change->is_begun && global_has_reached(step, copy->machine));
                any = true;
        }
        return any;
}

/* --- copies that their machine does not start --- */

/* A copy whose own request has failed is not due, so only a command whose goal has it can start it. One
 * that is due may have minutes until its next try. A deployment leaves it at that, since a request
 * would end the tries. */
static bool needs_restart(const Dependent *copy, const RolloutPolicy *policy) {
        if (copy->stage >= TURN_ASKED || copy->state != DEPENDENT_DOWN || !copy->change ||
            !copy->seen || copy->desired != JOB_STATE_LAUNCHED)
                return false;
        return !copy->is_due || (copy->stage == TURN_REVISITED && !policy->is_deployment);
}

/* One at a time, since each request names the unit's last one. */
static bool restart_one(Step *step, const RolloutPolicy *policy, Requests *requests) {
        FOREACH_DEPENDENT (copy, &step->dependents) {
                Unit *record = copy->record;
                const char *machine;
                Copy *awaited;

                if (!is_in_turn_of(copy, step) || !needs_restart(copy, policy))
                        continue;
                machine = found_is_global(record) ? copy->machine : NULL;
                if (record->left_down.n_items < LEFT_DOWN_MAX)
                        xstrlist_add_once(&record->left_down, copy->machine);
                requests_add(requests, step, REQUEST_DEPENDENT,
                             &(Unit){ .name = copy->name,
                                      .machine_id = machine,
                                      .restart = true,
                                      .skips_jobs = true,
                                      .awaits_runs = true,
                                      .keeps_update = true,
                                      .healthy_ms = record->healthy_ms,
                                      .replaces_generation = record->generation,
                                      .left_down = record->left_down });
                awaited = copies_add(&step->others, copy->name, machine, JOB_STATE_LAUNCHED);
                awaited->dependent = copy;
                awaited->wait.unit.must_run = true;
                copy_await(awaited, copy->pace.healthy_ms, true);
                set_stage(copy, TURN_TRIED);
                copy->started_at = copy->all->clock;
                return true;
        }
        return false;
}

/* --- the end of a turn --- */

/* Fails the step beside which the copy has failed, and the copy's new content with it. */
static void blame(Dependent *copy) {
        Step *step = copy->by;
        const Copy *own = step_find_copy(copy->own, copy->machine);

        copy->must_return = false;
        copy->all->clock++;
        /* While it makes way, the step's own content is yet to come. */
        if ((step->state != STEP_UNDER_WAY && step->state != STEP_DONE) ||
            !step_fail_copy(step, copy->machine) || global_is_making_way(step))
                return;
        step->lost_dependent = copy->name;
        step->service->has_lost_dependent = true;
        if (copy->stage == TURN_TRIED && own && own->stage == STAGE_EXCUSED &&
            copy->own->state == STEP_UNDER_WAY)
                (void)step_fail_copy(copy->own, copy->machine);
}

static void take_end(Dependent *copy, WaitEnd end) {
        if (end == WAIT_END_NONE)
                return;
        /* These say nothing about the step. */
        if (end == WAIT_END_SILENT || end == WAIT_END_WAITING)
                copy->must_return = false;
        copy->has_passed = end == WAIT_END_REACHED;
        copy->is_given_up = !copy->has_passed;
        if (copy->has_passed || copy->state != DEPENDENT_APART)
                copy->state = copy->has_passed ? DEPENDENT_UP : DEPENDENT_DOWN;
}

/* Takes the outcomes of the requests for dependents. Returns false while one is open. */
static bool take_ends(Step *step, const RolloutPolicy *policy) {
        bool is_open = false;

        if (copies_excuse(&step->others) == COPIES_OPEN)
                return false;
        FOREACH_IN_ARRAY (const Copy, awaited, step->others.items, step->others.n_items)
                take_end(awaited->dependent, awaited->wait.end);
        copies_done(&step->others);

        FOREACH_DEPENDENT (copy, &step->dependents) {
                const Copy *own;

                if (!is_in_turn_of(copy, step))
                        continue;
                if (is_being_changed(copy, step) ||
                    (copy->stage == TURN_ASKED && can_follow(copy, policy)))
                        is_open = true;
                else if (copy->stage == TURN_ASKED) {
                        own = step_find_copy(copy->own, copy->machine);
                        set_stage(copy, TURN_TRIED);
                        if (own && own->stage >= STAGE_PASSED)
                                take_end(copy, own->wait.end);
                }
        }
        return !is_open;
}

/* Its own step may have seen it fail only because the leading step had yet to go back. */
static void note_return(const Dependent *copy) {
        Step *own = copy->own;
        Copy *awaited = step_find_copy(own, copy->machine);

        if (own && own->state == STEP_FAILED && own->former && own->global.phase == GLOBAL_NONE)
                own->state = STEP_REVERTED;
        else if (awaited && awaited->stage == STAGE_EXCUSED && own->global.is_held) {
                awaited->stage = STAGE_PASSED;
                awaited->was_deferred = false;
        }
}

static void let_go(Dependent *copy) {
        const LeftState left = copy->stage == TURN_TRIED ? LEFT_TRIED : LEFT_UNTRIED;

        set_listed(copy, dependent_is_left_down(copy) ? left : LEFT_NONE);
        set_stage(copy, TURN_NONE);
        copy->lost_at = MIN(copy->lost_at, copy->all->clock);
        copy->must_return &= copy->state == DEPENDENT_UP && !global_is_making_way(copy->by);
        if (copy->state == DEPENDENT_UP)
                note_return(copy);
}

/* A start that has passed shows that the copies that were lost before it are down because of their
 * machines. */
static void excuse_earlier(const Dependent *passed) {
        FOREACH_DEPENDENT (copy, &passed->all->copies)
                if (dependent_is_left_down(copy) && copy->lost_at < passed->started_at &&
                    dependents_are_alike(copy, passed)) {
                        copy->is_excused = true;
                        set_listed(copy, LEFT_NONE);
                }
}

static bool is_awaited(const Step *step) {
        FOREACH_DEPENDENT (copy, &step->dependents)
                if (is_in_turn_of(copy, step) && copy->state == DEPENDENT_RETURNING)
                        return true;
        return false;
}

CopiesOutcome turn_advance(Step *step, const RolloutPolicy *policy, Requests *requests) {
        if (step->dependents.n_items == 0 || turn_is_led(step))
                return COPIES_PASSED;
        if (!take_ends(step, policy) || ask_follower(step, policy) ||
            restart_one(step, policy, requests) || is_awaited(step))
                return COPIES_OPEN;

        FOREACH_DEPENDENT (copy, &step->dependents)
                if (is_in_turn_of(copy, step) && copy->state == DEPENDENT_UP)
                        excuse_earlier(copy);
        FOREACH_DEPENDENT (copy, &step->dependents) {
                if (!is_in_turn_of(copy, step))
                        continue;
                /* A way back has no other content to turn to. */
                copy->must_return &= step->state == STEP_UNDER_WAY && !policy->is_take_back;
                if (copy->must_return && copy->state == DEPENDENT_DOWN)
                        blame(copy);
                let_go(copy);
        }
        return copies_find(&step->copies, STAGE_FAILED) ? COPIES_FAILED : COPIES_PASSED;
}

/* Once its own step has begun, that one watches the copy. */
static bool has_failed(const Dependent *copy) {
        const Step *own = copy->own;

        if (own && own->state != STEP_WAITING)
                return step_follows(own, copy->by) && own->failure != WAIT_END_NONE &&
                       own->service->has_failed;
        return copy->stage == TURN_NONE && copy->state == DEPENDENT_DOWN && !copy->is_due;
}

void turn_settle(Dependents *dependents, const RolloutPolicy *policy) {
        FOREACH_DEPENDENT (copy, &dependents->copies) {
                if (copy->stage != TURN_NONE &&
                    (step_has_ended(copy->by) || turn_is_led(copy->by))) {
                        copies_done(&copy->by->others);
                        let_go(copy);
                } else if (copy->must_return && !policy->is_take_back && has_failed(copy))
                        blame(copy);
        }
}
