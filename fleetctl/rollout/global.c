/* SPDX-License-Identifier: Apache-2.0 */

/* Updates a global unit machine by machine. Its record names the last machine that has the new content
 * (docs/reference/api.md). Each turn advances that limit by `n_parallel` machines:
 *
 *     new -> [taking back other content] -> begun -> advancing <-> ending -> ended
 *                   |            ^                    |     |
 *                   v            |                    |     +--> paused after the canaries
 *                 [completing that]                   v
 *                                                  giving back, from the last machine down
 *
 * The remaining work is always read from the cluster, so an interrupted command can be run again.
 *
 * A machine on which the unit had failed before says nothing about the new content. It is checked last;
 * otherwise it would block every new version on all the others. */

#include "fleetctl/rollout/step.h"

#include <assert.h>
#include <sys/param.h>

#include "fleetctl/alloc/alloc.h"
#include "lib/base/collections/foreach.h"

int global_init(Step *step) {
        const Change *change = step->change;
        const Unit *current = change->current;
        Global *global = &step->global;

        assert(global->phase == GLOBAL_NONE && change->is_by_machine);

        if (current->former && !unit_hash_is_valid(current->former))
                return -EBADMSG;
        global->phase = GLOBAL_NEW;
        memcpy(global->former, current->former ? current->former : change->replaces,
               UNIT_HASH_BYTES);
        memcpy(global->content, change->replaces, UNIT_HASH_BYTES);
        global->stored_upto = current->former ? current->upto : NULL;
        return 0;
}

/* --- machines --- */

static const char *machine_id(const Step *step, size_t i_machine) {
        return step_copy(step, i_machine)->wait.unit.machine_id;
}

static void set_health(Copy *copy, Health health) {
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
        copy->was_deferred = known ? known->was_deferred : health_is_failing(health) && !is_reached;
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
        while (strcmp(machine_id(step, i), machine) < 0)
                i++;
        step_move_last_machine(step, i);
        global->i_turn += i < global->i_turn;
        global->n_kept += i < global->n_kept;
        step_await(step, policy, i, i + 1);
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
                                                     machine_id(step, i));
                Copy *copy = step_copy(step, i);
                Health health;

                if (!state || (copy->stage != STAGE_UNTOUCHED && copy->stage != STAGE_PASSED))
                        continue;
                health = unit_state_health(state, change_expectation(step->change)).health;
                if (!health_is_up(health) && !health_is_failing(health))
                        continue;
                set_health(copy, health);
                /* Where the content being taken back has failed, do await the old content. */
                copy->was_deferred &= step->global.phase != GLOBAL_TAKING_BACK ||
                                      i >= step->global.n_reached;
        }
}

/* --- requests --- */

/* Requests the new content for the first `n_reached` machines. `i_machine` is the machine whose content
 * changes as a result. */
static void request_reach(Step *step, const RolloutPolicy *policy, size_t n_reached,
                          size_t i_machine, Requests *requests) {
        Global *global = &step->global;
        Unit unit = { .name = step->change->name,
                      .replaces = global->content,
                      .former = global->former,
                      .replaces_upto = global->stored_upto,
                      .upto = n_reached > 0 ? machine_id(step, n_reached - 1) : NULL };

        if (i_machine < step_count_machines(step)) {
                const Unit whole = step_request(step, policy, step_copy(step, i_machine)->health);

                unit.starts_once = whole.starts_once;
                unit.has_run = whole.has_run;
                unit.healthy_ms = n_reached > global->n_reached ||
                                                  global->phase == GLOBAL_TAKING_BACK
                                          ? whole.healthy_ms
                                          : 0;
        }
        global->stored_upto = unit.upto;
        global->n_reached = n_reached;
        step_note_requested(step);
        requests_add(requests, step, REQUEST_OTHER, &unit);
}

/* Moves the limit to `n_reached` machines, with one request for each machine that changes. */
static void move_to(Step *step, const RolloutPolicy *policy, size_t n_reached, Requests *requests) {
        const Global *global = &step->global;

        while (global->n_reached < n_reached)
                request_reach(step, policy, global->n_reached + 1, global->n_reached, requests);
        while (global->n_reached > n_reached)
                request_reach(step, policy, global->n_reached - 1, global->n_reached - 1, requests);
}

/* Reverts the machines from `begin` on. With none left, the record is as before the update. */
static void move_back(Step *step, const RolloutPolicy *policy, size_t begin, Requests *requests) {
        if (step->global.n_reached == 0)
                request_reach(step, policy, 0, SIZE_MAX, requests);
        else
                move_to(step, policy, begin, requests);
}

static size_t last_turn(const Step *step, size_t n_kept) {
        const size_t n_reached = step->global.n_reached;

        return n_reached - MIN(step->n_parallel, n_reached - n_kept);
}

/* Is the step bringing back the former content, after all machines had the new one? */
static bool is_revert(const Step *step) {
        return step->former;
}

static void begin(Step *step, const RolloutPolicy *policy, Requests *requests) {
        Global *global = &step->global;
        const size_t n_reached = global->n_reached > 0 && !is_revert(step) ? global->n_reached : 1;
        Unit unit = step_request(step, policy, step_copy(step, 0)->health);

        unit.replaces = n_reached == global->n_reached && !is_revert(step) ? step->change->replaces
                                                                           : global->former;
        free(global->upto);
        global->upto = xstrdup(machine_id(step, n_reached - 1));
        memcpy(global->content, is_revert(step) ? step->former_hash : step->change->becomes,
               UNIT_HASH_BYTES);
        unit.options = is_revert(step) ? step->former : unit.options;
        unit.former = global->former;
        unit.upto = global->upto;
        /* Another command may have begun the same update, and be further along by now. */
        unit.replaces_upto = global->stored_upto ?: "none";
        global->stored_upto = global->upto;

        step_set_stage(step, 0, step_count_machines(step), STAGE_UNTOUCHED);
        global->phase = GLOBAL_BEGUN;
        global->n_reached = n_reached;
        global->n_kept = 0;
        step->question = QUESTION_RECORD;
        step_note_requested(step);
        requests_add(requests, step, is_revert(step) ? REQUEST_REVERT : REQUEST_OTHER, &unit);
}

void global_take_record(Step *step, const RolloutPolicy *policy, const Unit *unit) {
        const Change *change = step->change;

        assert(step->question == QUESTION_RECORD);

        step->question = QUESTION_NONE;
        if (!unit->former) {
                /* A 2.0.0 preview daemon ignores `former`, and has updated all machines at once. */
                step->global.phase = GLOBAL_ENDED;
                step_await(step, policy, 0, step_count_machines(step));
        } else if (change->may_move || change->current->former)
                step->question = QUESTION_MACHINES;
}

/* --- failures --- */

static void give_back_turn(Step *step, const RolloutPolicy *policy, size_t first,
                           Requests *requests) {
        step_await_former(step, first, step->global.n_reached,
                          step->change->desired == JOB_STATE_LAUNCHED ? step->healthy_ms : 0);
        move_back(step, policy, first, requests);
}

static void give_back(Step *step, const RolloutPolicy *policy, Requests *requests) {
        step->global.phase = GLOBAL_GIVING_BACK;
        step->state = STEP_REVERTING;
        step_set_stage(step, 0, step_count_machines(step), STAGE_UNTOUCHED);
        give_back_turn(step, policy, step->global.i_turn, requests);
}

void global_revert(Step *step, const RolloutPolicy *policy, Requests *requests) {
        if (step->global.phase != GLOBAL_ADVANCING || step->change->workload == WORKLOAD_JOB)
                return;
        step->revert = REVERT_ALL;
        step->global.n_kept = 0;
        step->global.n_touched = step->global.n_reached;
        give_back(step, policy, requests);
}

static void note_failure(Step *step) {
        const Copy *failed = copies_find(&step->copies, STAGE_FAILED);
        Global *global = &step->global;
        size_t i = 0;

        while (failed && i + 1 < step_count_machines(step) && step_copy(step, i + 1) <= failed)
                i++;
        step->failure = failed ? failed->wait.end : WAIT_END_UNPLACED;
        step->service->has_failed = true;
        step->state = STEP_FAILED;
        global->n_touched = global->n_reached;
        if (global->phase == GLOBAL_TAKING_BACK) {
                global->i_failed = i;
                global->n_failed = failed != NULL;
                return;
        }
        global->i_failed = MIN(i, global->i_turn);
        global->n_failed = i < global->i_turn ? 1 : global->n_reached - global->i_turn;
}

/* All machines already have the failed content, so the old content is rolled out like an update. */
static void revert_all(Step *step, const RolloutPolicy *policy, Requests *requests) {
        const Change *change = step->change;

        if (policy->on_failure != FAILURE_REVERTS || change->current->former ||
            step->global.n_reached < step_count_machines(step))
                return;

        for (size_t i = 0; i < step_count_machines(step); i++)
                step_copy(step, i)->was_deferred = step_copy(step, i)->stage == STAGE_FAILED ||
                                                   step_copy(step, i)->stage == STAGE_EXCUSED;
        step->state = STEP_REVERTING;
        step->former = change->current->options;
        memcpy(step->global.former, change->becomes, UNIT_HASH_BYTES);
        begin(step, policy, requests);
}

static void fail(Step *step, const RolloutPolicy *policy, Requests *requests) {
        Global *global = &step->global;

        if (is_revert(step)) {
                step->state = STEP_FAILED;
                return;
        }
        note_failure(step);
        if (step->change->workload == WORKLOAD_JOB || global->phase == GLOBAL_TAKING_BACK)
                return;
        if (global->phase == GLOBAL_ENDED) {
                revert_all(step, policy, requests);
                return;
        }
        if (policy->on_failure == FAILURE_STOPS_SERVICE && step->failure != WAIT_END_SILENT)
                return;

        global->n_kept = policy->on_failure == FAILURE_REVERTS
                                 ? MIN(global->n_kept, global->i_failed)
                                 : global->i_failed;
        give_back(step, policy, requests);
}

static void advance_giving_back(Step *step, const RolloutPolicy *policy, Requests *requests) {
        Copy *failed;

        /* A machine that is lost gets the former content when it returns. */
        while ((failed = copies_find(&step->copies, STAGE_FAILED)) &&
               (failed->wait.end == WAIT_END_UNPLACED || failed->wait.end == WAIT_END_SILENT))
                failed->stage = STAGE_EXCUSED;
        if (!failed && step->global.n_reached > step->global.n_kept) {
                give_back_turn(step, policy, last_turn(step, step->global.n_kept), requests);
                return;
        }

        step->state = failed ? STEP_FAILED : STEP_REVERTED;
        FOREACH_IN_ARRAY (const Copy, copy, step->copies.items, step->copies.n_items)
                if (copy->stage == STAGE_EXCUSED && !copy->was_deferred)
                        step->state = STEP_FAILED;
}

/* --- advancing --- */

static size_t count_wanted(const Step *step, const RolloutPolicy *policy) {
        const size_t n_machines = step_count_machines(step);

        return policy->n_canaries > 0 && !is_revert(step) ? MIN(policy->n_canaries, n_machines)
                                                          : n_machines;
}

/* Updates and awaits the next machines from `first` on, and any later ones already updated. */
static void take_turn(Step *step, const RolloutPolicy *policy, size_t first, Requests *requests) {
        Global *global = &step->global;
        size_t end = MIN(first + step->n_parallel, count_wanted(step, policy));

        if (end > global->n_reached)
                move_to(step, policy, end, requests);
        global->phase = GLOBAL_ADVANCING;
        global->i_turn = first;
        step_await(step, policy, first, global->n_reached);
}

/* Resumes an unfinished update. Awaits its last machines, which may never have been checked. */
static void resume(Step *step, const RolloutPolicy *policy) {
        Global *global = &step->global;

        global->phase = GLOBAL_ADVANCING;
        global->i_turn = last_turn(step, 0);
        global->n_kept = step->change->is_unconfirmed ? 0 : global->n_reached;
        for (size_t i = 0; i < global->i_turn; i++)
                step_await(step, policy, i, i + 1);
        step_set_stage(step, 0, global->i_turn, STAGE_PASSED);
        step_await(step, policy, global->i_turn, global->n_reached);
}

static void take_back_turn(Step *step, const RolloutPolicy *policy, Requests *requests) {
        Global *global = &step->global;

        global->phase = GLOBAL_TAKING_BACK;
        global->i_turn = last_turn(step, 0);
        step_await(step, policy, global->i_turn, global->n_reached);
        move_back(step, policy, global->i_turn, requests);
}

/* Ends the update in the record: all machines get the content that the updated machines have. */
static void request_end(Step *step, const char *set, Requests *requests) {
        Global *global = &step->global;
        const Unit unit = { .name = step->change->name,
                            .replaces = global->content,
                            .replaces_upto = global->stored_upto,
                            .former = global->content,
                            .set = set };

        global->stored_upto = NULL;
        requests_add(requests, step, REQUEST_OTHER, &unit);
}

static void restart_copy(Step *step, const RolloutPolicy *policy, size_t i_machine,
                         Requests *requests) {
        const Unit whole = step_request(step, policy, step_copy(step, i_machine)->health);

        requests_add(requests, step, REQUEST_OTHER,
                     &(Unit){ .name = step->change->name,
                              .machine_id = machine_id(step, i_machine),
                              .restart = true,
                              .starts_once = whole.starts_once,
                              .healthy_ms = whole.healthy_ms });
}

bool global_is_making_way(const Step *step) {
        const Global *global = &step->global;

        return global->phase == GLOBAL_COMPLETING ||
               (global->phase == GLOBAL_TAKING_BACK &&
                !streq(global->former, step->change->becomes));
}

/* Resets the copies. One that failed in the last turn counts as failed before the new content. */
static void forget_turn(Step *step) {
        for (size_t i = 0; i < step_count_machines(step); i++) {
                Copy *copy = step_copy(step, i);

                if (copy->stage == STAGE_FAILED)
                        set_health(copy, HEALTH_FAILED);
                copy->wait.end = WAIT_END_NONE;
        }
        step_set_stage(step, 0, step_count_machines(step), STAGE_UNTOUCHED);
}

static void complete_turn(Step *step, const RolloutPolicy *policy, Requests *requests) {
        Global *global = &step->global;
        const size_t first = global->n_reached;
        const size_t end = MIN(first + step->n_parallel, step_count_machines(step));

        if (first < end) {
                global->phase = GLOBAL_COMPLETING;
                step_await(step, policy, first, end);
                move_to(step, policy, end, requests);
                return;
        }

        /* The earlier update is complete, so its content becomes the former content. */
        global->phase = GLOBAL_TAKING_BACK;
        global->n_reached = 0;
        memcpy(global->former, global->content, UNIT_HASH_BYTES);
        request_end(step, NULL, requests);
}

/* An unfinished update has left two contents in the record, which has no room for a third. First try to
 * take that update back. If its old content fails, our content directly replaces its new content; but
 * if that would stop too many copies at once, the unfinished update is completed first. */
static void make_way(Step *step, const RolloutPolicy *policy, bool has_failed, Requests *requests) {
        const Global *global = &step->global;
        const Copy *failed = copies_find(&step->copies, STAGE_FAILED);
        size_t n_up = 0;

        /* Give up: a silent machine does not show which content is bad, and an update of canaries would
         * not reach the failed copy. */
        if (failed && (failed->wait.end == WAIT_END_SILENT || policy->n_canaries > 0)) {
                step->global.phase = GLOBAL_TAKING_BACK;
                fail(step, policy, requests);
                return;
        }
        forget_turn(step);
        if (global->phase == GLOBAL_COMPLETING) {
                if (has_failed)
                        begin(step, policy, requests);
                else
                        complete_turn(step, policy, requests);
                return;
        }
        if (global->n_reached > 0 && !has_failed) {
                take_back_turn(step, policy, requests);
                return;
        }

        for (size_t i = 0; i < global->n_reached; i++)
                n_up += !health_is_failing(step_copy(step, i)->health);
        if (n_up > step->n_parallel)
                complete_turn(step, policy, requests);
        else
                begin(step, policy, requests);
}

/* The requested content is the record's former one. At the end, restart it where it had failed. */
static void advance_taking_back(Step *step, const RolloutPolicy *policy, Requests *requests) {
        const Change *change = step->change;

        if (step->global.n_reached > 0) {
                take_back_turn(step, policy, requests);
                return;
        }

        step->global.phase = GLOBAL_ENDED;
        for (size_t i = 0; i < step_count_machines(step); i++) {
                Copy *copy = step_copy(step, i);

                if (!copy->was_deferred || copy->goal != JOB_STATE_LAUNCHED)
                        continue;
                step_await(step, policy, i, i + 1);
                copy_await(copy, copy->healthy_ms, false);
                restart_copy(step, policy, i, requests);
        }
        if (change->changes_set)
                requests_add(requests, step, REQUEST_OTHER,
                             &(Unit){ .name = change->name, .set = policy->set });
}

static void end(Step *step, const RolloutPolicy *policy, Requests *requests) {
        Global *global = &step->global;
        const bool is_paused = policy->n_canaries > 0 && !is_revert(step);
        const bool has_set = step->change->changes_set && step->change->current->former;
        Copy *copy;

        /* List the machines again, or the last request would restart a newly joined one unwatched. */
        if (!is_paused && global->phase != GLOBAL_ENDING && global->stored_upto) {
                global->phase = GLOBAL_ENDING;
                step->question = QUESTION_MACHINES;
                return;
        }

        while ((copy = copies_find(&step->copies, STAGE_DEFERRED)))
                copy_await(copy, copy->healthy_ms, false);
        global->phase = is_paused ? GLOBAL_PAUSED : GLOBAL_ENDED;
        step_note_requested(step);
        if (!is_paused)
                request_end(step, has_set ? policy->set : NULL, requests);
}

/* Restarts the copies that an earlier, failed update to this content has left down. */
static void restart_failed(Step *step, const RolloutPolicy *policy, Requests *requests) {
        for (size_t i = step->global.i_turn; i < step->global.n_reached; i++) {
                const Copy *copy = step_copy(step, i);

                if (step->change->is_marked && copy->goal == JOB_STATE_LAUNCHED &&
                    (health_is_failing(copy->health) || copy->health == HEALTH_ENDED))
                        restart_copy(step, policy, i, requests);
        }
}

/* A copy in a crash loop is up now and then. */
static bool is_down_at(const Step *step, size_t i_machine, bool or_recovered) {
        const Health health = i_machine < step_count_machines(step)
                                      ? step_copy(step, i_machine)->health
                                      : HEALTH_UP;

        if (health == HEALTH_ENDED)
                return !file_has_other_condition(step->change->file, NULL);
        return health_is_failing(health) || health == HEALTH_STARTING ||
               health == HEALTH_STOPPING || (or_recovered && health == HEALTH_RECOVERED);
}

/* An earlier try has left copies down at the limit. If they were checked last, each try would take
 * another machine down. So they are a turn of their own, in which no running copy is touched. `phase`
 * gives the direction. Returns false if there are none. */
static bool retry_turn(Step *step, const RolloutPolicy *policy, GlobalPhase phase,
                       Requests *requests) {
        Global *global = &step->global;
        const size_t limit = global->n_reached;
        size_t first = limit, end = limit;

        while (first > 0 && is_down_at(step, first - 1, false))
                first--;
        while (is_down_at(step, end, false))
                end++;
        if (first == end) {
                first -= first > 0 && is_down_at(step, first - 1, true);
                end += is_down_at(step, end, true);
        }
        /* begin() has already given the first machine the content. */
        if (!step->change->was_left_down || first == end ||
            (global->phase == GLOBAL_BEGUN && first > 0))
                return false;

        for (size_t i = first; i < end; i++) {
                Copy *copy = step_copy(step, i);
                const bool has_content = (i < limit) == (phase == GLOBAL_ADVANCING);

                copy->was_deferred = true;
                step_await(step, policy, i, i + 1);
                copy_await(copy, copy->healthy_ms, false);
                if (has_content && global->phase == GLOBAL_NEW)
                        restart_copy(step, policy, i, requests);
        }
        global->phase = phase;
        global->i_turn = first;
        global->needs_pass = true;
        if (phase == GLOBAL_ADVANCING)
                move_to(step, policy, end, requests);
        else
                move_back(step, policy, first, requests);
        return true;
}

/* One copy is enough, since another may have been failing all along. */
static CopiesOutcome end_retry_turn(Step *step, CopiesOutcome outcome) {
        Copy *excused = copies_find(&step->copies, STAGE_EXCUSED);

        step->global.needs_pass = false;
        FOREACH_IN_ARRAY (Copy, copy, step->copies.items, step->copies.n_items)
                copy->was_deferred &= copy->stage != STAGE_PASSED;
        if (!excused || copies_find(&step->copies, STAGE_PASSED))
                return outcome;
        excused->stage = STAGE_FAILED;
        return COPIES_FAILED;
}

/* The new content failed before this process took the update over. Continues the revert, which either
 * moves the limit back or rolls the old content out (revert_all()). */
static void continue_revert(Step *step, const RolloutPolicy *policy, Requests *requests) {
        if (streq(step->global.former, step->change->becomes)) {
                step->state = STEP_REVERTING;
                step->former = step->change->current->options;
                memcpy(step->former_hash, step->global.content, UNIT_HASH_BYTES);
                resume(step, policy);
                return;
        }
        resume(step, policy);
        fail(step, policy, requests);
}

static void advance_new(Step *step, const RolloutPolicy *policy, Requests *requests) {
        const bool is_other = !streq(step->global.content, step->change->becomes);

        if (step->service->had_failed && step->change->current->former) {
                continue_revert(step, policy, requests);
        } else if (!step->change->current->former ||
                   /* Taking an unfinished update of a job back would run the old version. */
                   (is_other && step->change->workload == WORKLOAD_JOB)) {
                begin(step, policy, requests);
        } else if (is_other) {
                if (!streq(step->global.former, step->change->becomes) ||
                    !retry_turn(step, policy, GLOBAL_TAKING_BACK, requests))
                        take_back_turn(step, policy, requests);
        } else if (!retry_turn(step, policy, GLOBAL_ADVANCING, requests)) {
                resume(step, policy);
                restart_failed(step, policy, requests);
        }
}

static StepState final_state(Step *step) {
        if (is_revert(step))
                return STEP_REVERTED;
        return copies_find(&step->copies, STAGE_EXCUSED) ? STEP_EXCUSED : STEP_DONE;
}

/* Takes one decision. */
static void advance(Step *step, const RolloutPolicy *policy, CopiesOutcome outcome,
                    Requests *requests) {
        const Global *global = &step->global;

        if (global->phase == GLOBAL_GIVING_BACK)
                advance_giving_back(step, policy, requests);
        else if (global_is_making_way(step))
                make_way(step, policy, outcome == COPIES_FAILED, requests);
        else if (outcome == COPIES_FAILED || step->copies.n_items == 0)
                fail(step, policy, requests);
        else if (global->phase == GLOBAL_NEW)
                advance_new(step, policy, requests);
        else if (global->phase == GLOBAL_TAKING_BACK)
                advance_taking_back(step, policy, requests);
        else if (global->phase == GLOBAL_BEGUN) {
                if (!retry_turn(step, policy, GLOBAL_ADVANCING, requests))
                        take_turn(step, policy, 0, requests);
        } else if (global->phase != GLOBAL_ADVANCING && global->phase != GLOBAL_ENDING)
                step->state = final_state(step);
        else if (global->n_reached < count_wanted(step, policy))
                take_turn(step, policy, global->n_reached, requests);
        else
                end(step, policy, requests);
}

void global_advance(Step *step, const RolloutPolicy *policy, Requests *requests) {
        const size_t n_requests = requests->n_items;

        assert(step->global.phase != GLOBAL_NONE);

        /* A copy that had passed has since failed, or must be awaited again. */
        if (step->state == STEP_DONE && copies_advance(&step->copies) != COPIES_PASSED)
                step->state = STEP_UNDER_WAY;

        /* Requests borrow the step's hashes, so they are sent before the next decision. */
        while (step->question == QUESTION_NONE && requests->n_items == n_requests &&
               (step->state == STEP_UNDER_WAY || step->state == STEP_REVERTING)) {
                CopiesOutcome outcome = copies_advance(&step->copies);

                if (outcome == COPIES_OPEN)
                        break;
                if (step->global.needs_pass)
                        outcome = end_retry_turn(step, outcome);
                advance(step, policy, outcome, requests);
        }
}
