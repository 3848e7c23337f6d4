/* SPDX-License-Identifier: Apache-2.0 */

/* The waits of a rollout.
 *
 * One wait covers all copies with the same goal state. It ends early if another step may begin, or if a
 * unit has failed and must be reverted. Meanwhile the states are polled, because a wait does not watch
 * the copies that have passed already. */

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/client.h"
#include "fleetctl/client/deadline.h"
#include "fleetctl/rollout/run/private.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"
#include "lib/unit/options/update.h"

enum {
        FEW_UNITS = 16,  /* up to this many, fleetd watches each unit separately */
        POLL_SHARE = 10, /* the pause is at least this many times a poll's duration */
        /* How long a wait collects further outcomes before it ends. In a large cluster fleetd watches
 * each unit separately, so starting a new wait is expensive for the store. */
        GATHER_MS = 500,
        POLL_RETRY_MS = 30 * 1000,
        REPORTED_MAX = 5,
        LAST_CHANCE_MS = 500, /* shortest wait, for a copy whose deadline has already passed */
};
constexpr uint64_t POLL_US = US_PER_S;  /* shortest pause between two polls of the states */
constexpr uint64_t SHARE_US = US_PER_S; /* time slice of a wait if other waits are pending */
/* Time for fleetd to notice that a machine has not confirmed a healthy period. */
constexpr uint64_t SILENCE_US = 6 * US_PER_S;

/* Like step_awaited(), but empty for a step that has ended other than as STEP_DONE. */
static const Copies *awaited_copies(const Step *step) {
        static const Copies none;

        return step_has_ended(step) && step->state != STEP_DONE ? &none : step_awaited(step);
}

static uint64_t timeout_ms(const Step *step, const Copy *copy) {
        return copy->dependent ? copy->dependent->pace.timeout_ms : step->timeout_ms;
}

/* Time until the copy's deadline; UINT64_MAX if the step has no timeout. */
static uint64_t left_ms(const Step *step, const Copy *copy, uint64_t at_us) {
        const uint64_t passed_ms = (at_us - copy->since_us) / US_PER_MS;

        if (timeout_ms(step, copy) == 0)
                return UINT64_MAX;
        return passed_ms < timeout_ms(step, copy) ? timeout_ms(step, copy) - passed_ms : 0;
}

void run_note_failure(Run *run, const char *unit, const char *machine_id) {
        for (size_t i = 0; i < run->n_failures; i++)
                if (strncmp(run->failures[i].unit, unit, strcspn(unit, "@") + 1) == 0)
                        return;
        if (machine_id && run->n_failures < RUN_FAILURES_MAX)
                run->failures[run->n_failures++] = (Failure){ xstrdup(unit), xstrdup(machine_id) };
}

/* --- states --- */

static void on_failure(const UnitState *state, const char *why, void *userdata) {
        Run *run = userdata;
        _cleanup_(machine_names_done) MachineNames names = { .client = run->cli->client };
        _cleanup_(buf_done) Buf name = xbuf_make();

        if (state->machine_id)
                machine_names_append(&names, state->machine_id, &name);
        wait_print_failed(&(WaitResult){ .name = state->name,
                                         .machine_id = state->machine_id,
                                         .machine_name = name.data,
                                         .why = why });
        run_note_failure(run, state->name, state->machine_id);
        run->tally = (WaitTally){ .n_units = 1, .n_missed = 1 };
        FOREACH_STEP (step, &run->rollout)
                if (!run->tally.missed || streq(step->change->name, state->name))
                        run->tally.missed = step->change->name;
        run->tally_goal = JOB_STATE_LAUNCHED;
        run->is_tally_final = true;
}

/* The time until the earlier of the update's deadline and systemd's own for a start, or 0.
 * The machine's clock may be off, but the start cannot be older than its request. */
static uint64_t shown_left_s(const Step *step, const Copy *copy, const UnitState *state) {
        const uint64_t now_us = env_system_us(), now_s = env_system_wall_s();
        const uint64_t update_s = timeout_ms(step, copy) > 0 ? left_ms(step, copy, now_us) / 1000
                                                             : 0;
        const UnitFile *file = step->former ?: step->change->file;
        const uint64_t limit_s = file && !copy->dependent ? unit_start_timeout_ms(file) / 1000 : 0;
        uint64_t starting_s = (now_us - copy->since_us) / US_PER_S;

        if (!state || !streq_optional(state->active, "activating"))
                return update_s;
        if (state->facts.since_s <= now_s)
                starting_s = MIN(starting_s, now_s - state->facts.since_s);
        if (starting_s >= limit_s || (update_s > 0 && update_s < limit_s - starting_s))
                return update_s;
        return limit_s - starting_s;
}

static void report_copy(const Step *step, const Copy *copy, const Page *states,
                        MachineNames *names) {
        _cleanup_(buf_done) Buf name = xbuf_make();
        const Unit *unit = &copy->wait.unit;
        const UnitState *state = states_find(states, unit->name, unit->machine_id);
        const uint64_t left_s = shown_left_s(step, copy, state);
        const char *what;

        if (copy->wait.voice == WAIT_SAYS_TIMEOUTS)
                what = "to end its run";
        else if (copy->goal != JOB_STATE_LAUNCHED)
                what = copy->goal == JOB_STATE_LOADED ? "to be loaded" : "to stop";
        else if (step->change->workload == WORKLOAD_JOB)
                what = "to finish";
        else
                what = state && health_is_up(unit_state_health(state, EXPECT_START).health)
                               ? "to stay healthy"
                               : "to start";

        if (state && state->machine_id && state->active && state->sub)
                machine_names_append(names, state->machine_id, &name);
        (void)fprintf(stderr, "Waiting for %s %s", unit->name, what);
        if (state && name.n_bytes > 0)
                (void)fprintf(stderr, "; it is %s (%s) on %s", state->active, state->sub,
                              name.data);
        if (left_s > 0)
                (void)fprintf(stderr, "; %" PRIu64 " s left", left_s);
        if (state && unit_state_doubts_data(state))
                (void)fprintf(stderr, ". It %s; to use the data here, run: fleetctl start %s",
                              health_why_data_in_doubt, unit->name);
        (void)fputc('\n', stderr);
}

/* Returns whether any copy has been awaited for long. With `states`, also prints these copies. */
static bool report(const Run *run, const Page *states) {
        _cleanup_(machine_names_done) MachineNames names = { .client = run->cli->client };
        size_t n = 0;

        FOREACH_STEP (step, &run->rollout) {
                const Copies *copies = awaited_copies(step);

                FOREACH_IN_ARRAY (const Copy, copy, copies->items, copies->n_items)
                        if ((copy->stage == STAGE_AWAITED || copy->stage == STAGE_POLLED) &&
                            copy->wait.end == WAIT_END_NONE && copy->since_us > 0 &&
                            env_system_us() - copy->since_us >= RUN_FIRST_REPORT_US &&
                            n++ < REPORTED_MAX && states)
                                report_copy(step, copy, states, &names);
        }
        if (states && n > REPORTED_MAX)
                (void)fprintf(stderr, "Waiting for %zu more\n", n - REPORTED_MAX);
        return n > 0;
}

/* In a large cluster, use a selection: a list with more than a few prefixes scans all states. */
int run_read_states(const Run *run, Selection selection, Page *ret_states, Diag *diag) {
        _cleanup_(page_done) Page units = { 0 };
        int r = SELECTION_E_WHOLE;

        FOREACH_STEP (step, &run->rollout)
                selection.wants_globals |= step->change->is_global ||
                                           (step->change->current &&
                                            change_has_state(step->change) &&
                                            !step->change->current->current_state);

        if (run->snapshot->is_part)
                r = client_select(run->cli->client, selection, &units, ret_states, diag);
        if (r <= 0)
                return r;
        page_done(ret_states);
        return client_list(run->cli->client, LIST_STATES,
                           (ListScope){ .units = selection.prefixes }, ret_states, diag);
}

/* Returns 1 if the rollout must act, 0, or a negative errno with a message. `progress` may be NULL. */
static int poll_states(Run *run, Progress *progress, Diag *diag) {
        const uint64_t begin_us = env_system_us();
        const bool reports = run->rollout.policy->is_update && begin_us >= run->next_report_us &&
                             report(run, NULL);
        _cleanup_(strlist_done) StrList prefixes = { 0 };
        _cleanup_(page_done) Page states = { 0 };
        uint64_t end_us;
        int r = 0;

        if (reports)
                client_want_facts(run->cli->client);
        rollout_list_observed(&run->rollout, reports, &prefixes);
        if (prefixes.n_items > 0)
                r = run_read_states(run, (Selection){ &prefixes }, &states, diag);
        r = r ?: run_read_dependents(run, diag);
        end_us = env_system_us();
        run->next_poll_us = end_us + MAX((end_us - begin_us) * POLL_SHARE, POLL_US);
        if (r < 0 || prefixes.n_items == 0)
                return r;

        if (progress)
                progress_clear(progress);
        if (reports && report(run, &states))
                run->next_report_us = env_system_us() + RUN_REPORT_US;
        rollout_observe_periods(&run->rollout, &states, end_us);
        return rollout_observe(&run->rollout, &states, on_failure, run) || r > 0;
}

static bool has_failure_to_handle(const Rollout *rollout) {
        FOREACH_STEP (step, rollout)
                if (!step_has_ended(step) &&
                    (step->service->has_failed || copies_find(&step->copies, STAGE_FAILED)))
                        return true;
        return false;
}

int run_observe(Run *run, Diag *diag) {
        const Deadline deadline = deadline_begin(POLL_RETRY_MS);
        int r;

        /* A revert is urgent and needs no other unit's state, so do not retry a failed poll. But
         * without a wait, nothing else would notice that the cluster is gone. */
        if (run->has_waited && has_failure_to_handle(&run->rollout)) {
                if (poll_states(run, NULL, &(Diag){ 0 }) >= 0)
                        run_read_left_down(run);
                return 0;
        }
        do
                r = poll_states(run, NULL, diag);
        while (deadline_retries(&deadline, r));
        if (r < 0)
                return r;
        run_read_left_down(run);
        return 0;
}

void run_find_unsteady(Run *run) {
        _cleanup_(strlist_done) StrList prefixes = { 0 };
        _cleanup_(page_done) Page states = { 0 };

        rollout_list_troubled(&run->rollout, &prefixes);
        if (prefixes.n_items == 0)
                return;
        client_want_facts(run->cli->client);
        if (client_list(run->cli->client, LIST_STATES, (ListScope){ .units = &prefixes }, &states,
                        &(Diag){ 0 }) == 0)
                rollout_find_unsteady(&run->rollout, &states, env_system_wall_s());
}

/* --- one wait --- */

/* A copy in a wait. */
typedef struct GroupEntry {
        HashNode node; /* in Group.names */
        const Step *step;
        Copy *copy;
} GroupEntry;

/* Copies that are awaited together. */
typedef struct Group {
        Run *run;            /* borrowed */
        GroupEntry *entries; /* owned array */
        WaitItem **items;    /* owned array, in the same order as `entries` */
        HashMap names;
        size_t n_copies;
        uint64_t end_us; /* when to yield to other waits; 0 = there are none */
        bool has_news;
} Group;

static void group_done(Group *group) {
        hash_map_done(&group->names);
        free(group->entries);
        free(group->items);
}

/* Only the copies of global units have a `machine_id`. */
static bool is_awaited(const Copy *copy, JobState goal, bool with_globals) {
        return copy->stage == STAGE_AWAITED && copy->goal == goal &&
               (with_globals || !copy->wait.unit.machine_id);
}

static size_t count_awaited(const Rollout *rollout, JobState goal, bool with_globals) {
        size_t n = 0;

        FOREACH_STEP (step, rollout) {
                const Copies *copies = awaited_copies(step);
                const char *last = NULL;

                FOREACH_IN_ARRAY (const Copy, copy, copies->items, copies->n_items)
                        if (is_awaited(copy, goal, with_globals) && copy->wait.unit.name != last) {
                                last = copy->wait.unit.name;
                                n++;
                        }
        }
        return n;
}

static void group_add(Group *group, const Step *step, Copy *copy) {
        GroupEntry *entry = &group->entries[group->n_copies];

        *entry = (GroupEntry){ .step = step, .copy = copy };
        /* A wait names each unit once. */
        if (xhash_map_add(&group->names, &entry->node, copy->wait.unit.name))
                group->items[group->n_copies++] = &copy->wait;
}

static void group_gather(Group *group, JobState goal) {
        const Rollout *rollout = &group->run->rollout;
        const size_t n_plain = count_awaited(rollout, goal, false);
        const size_t n_all = count_awaited(rollout, goal, true);
        /* In a wait for many units, a copy of a global unit counts as missing until its machine reports
         * it. So include these copies only if the wait has few units, or only global ones. */
        const bool has_copies = n_plain == 0 || n_all <= FEW_UNITS;

        group->entries = xcalloc(n_all + 1, sizeof(GroupEntry));
        group->items = xcalloc(n_all, sizeof(WaitItem *));

        FOREACH_STEP (step, rollout) {
                const Copies *copies = awaited_copies(step);

                FOREACH_IN_ARRAY (Copy, copy, copies->items, copies->n_items)
                        if (group->n_copies < WAIT_MAX_UNITS && is_awaited(copy, goal, has_copies))
                                group_add(group, step, copy);
        }
}

/* Returns the wait's timeout in ms: the time until the earliest deadline, or 0 if there is none. */
static uint64_t group_set_deadlines(const Group *group) {
        const uint64_t at_us = env_system_us();
        uint64_t first_ms = UINT64_MAX;

        FOREACH_IN_ARRAY (const GroupEntry, entry, group->entries, group->n_copies) {
                entry->copy->since_us = entry->copy->since_us ?: at_us;
                first_ms = MIN(first_ms, left_ms(entry->step, entry->copy, at_us));
        }
        first_ms = MAX(first_ms, LAST_CHANCE_MS);
        FOREACH_IN_ARRAY (const GroupEntry, entry, group->entries, group->n_copies)
                entry->copy->wait.outlasts_wait = left_ms(entry->step, entry->copy, at_us) >
                                                  first_ms;
        return first_ms == UINT64_MAX ? 0 : first_ms;
}

/* The wait's time slice. It must cover the healthy periods, since a new wait may restart them. */
static uint64_t group_share_us(const Group *group) {
        uint64_t healthy_us = 0;

        for (size_t i = 0; i < group->n_copies; i++)
                healthy_us = MAX(healthy_us,
                                 (uint64_t)group->items[i]->unit.healthy_ms * US_PER_MS);
        return healthy_us > 0 ? healthy_us + SILENCE_US : SHARE_US + WAIT_UNPLACED_MS * US_PER_MS;
}

static bool on_tick(Progress *progress, void *userdata) {
        Group *group = userdata;
        Diag diag = { 0 };

        /* Ignore a failed poll: the wait itself will run into the problem and report it. */
        if (env_system_us() >= group->run->next_poll_us &&
            poll_states(group->run, progress, &diag) > 0)
                group->has_news = true;
        return group->has_news || (group->end_us > 0 && env_system_us() >= group->end_us);
}

static void on_failed(const char *unit, const char *machine_id, void *userdata) {
        run_note_failure(((Group *)userdata)->run, unit, machine_id);
}

static WaitSpec wait_spec(const Run *run, JobState goal) {
        const RolloutPolicy *policy = run->rollout.policy;
        const char *state = job_state_to_string(goal);
        WaitSpec spec = { .state = state,
                          .done = policy->words && policy->words->done ? policy->words->done
                                                                       : state,
                          .block_attempts.is_given = policy->block_attempts.is_given };

        FOREACH_STEP (step, &run->rollout) {
                spec.n_before += step_has_ended(step);
                spec.n_after += step->state == STEP_WAITING;
        }
        if (spec.n_after > 0)
                spec.until = WAIT_UNTIL_ANY;
        else if (policy->order == ROLLOUT_BY_DEPENDENCIES)
                spec.until = WAIT_UNTIL_MISSED;
        FOREACH_STEP (step, &run->rollout) {
                /* These steps must act as soon as one of their copies has an outcome. */
                if (step->state == STEP_PREPARING || step->state == STEP_REVERTING ||
                    (step->state == STEP_UNDER_WAY &&
                     (step->global.phase != GLOBAL_NONE || step->dependents.n_items > 0)))
                        spec.until = WAIT_UNTIL_ANY;
                /* End at the first failure, to revert the unit before the leader moves it. */
                if (spec.until == WAIT_UNTIL_ALL && step->state == STEP_UNDER_WAY &&
                    step->change->kind == CHANGE_CONTENT && step->healthy_ms > 0)
                        spec.until = WAIT_UNTIL_MISSED;
        }
        return spec;
}

static void group_conclude(const Group *group, JobState goal) {
        Run *run = group->run;

        FOREACH_IN_ARRAY (const GroupEntry, entry, group->entries, group->n_copies) {
                const WaitItem *item = &entry->copy->wait;

                /* Skip repeated and provisional outcomes, so that each copy is counted once. */
                if (item->end != WAIT_END_NONE &&
                    (item->voice == WAIT_SAYS_ALL || item->end != WAIT_END_REACHED) &&
                    !(item->ends_unplaced && item->end == WAIT_END_UNPLACED) &&
                    entry->step->state == STEP_UNDER_WAY && !run->is_tally_final) {
                        wait_tally_add(&run->tally, item);
                        run->tally_goal = item->end != WAIT_END_REACHED ? goal : run->tally_goal;
                }
                /* Restart the deadline of a copy that timed out only because of WaitFor=. */
                if (item->has_more_time)
                        entry->copy->since_us = 0;
                copy_conclude(entry->copy);
        }
}

/* Returns 1 if there was something to wait for, 0, or a negative errno with a message. */
static int await_goal(Run *run, JobState goal, bool is_alone, Diag *diag) {
        _cleanup_(group_done) Group group = { .run = run };
        WaitSpec spec = wait_spec(run, goal);
        int r;

        group_gather(&group, goal);
        if (group.n_copies == 0)
                return 0;

        spec.timeout_ms = group_set_deadlines(&group);
        spec.gather_ms = run->snapshot->is_part ? GATHER_MS : 0;
        spec.on_tick = on_tick;
        spec.on_failed = on_failed;
        spec.userdata = &group;
        group.end_us = is_alone ? 0 : env_system_us() + group_share_us(&group);
        r = wait_for_items(run->cli->client, &spec, group.items, group.n_copies, diag);
        group_conclude(&group, goal);
        return r < 0 ? r : 1;
}

/* --- all waits --- */

/* Times out the steps that wait too long for a run to end. Returns whether any step waits for one. */
static bool check_polled(Run *run) {
        bool any = false;

        FOREACH_STEP (step, &run->rollout) {
                Copy *copy = copies_find(awaited_copies(step), STAGE_POLLED);

                if (!copy)
                        continue;
                any = true;
                copy->since_us = copy->since_us ?: env_system_us();
                if (left_ms(step, copy, env_system_us()) > 0)
                        continue;
                (void)cli_fail(
                        "Error waiting for units: timed out waiting for the run of %s to end",
                        step->change->name);
                copy->wait.end = WAIT_END_TIMEOUT;
                copy_conclude(copy);
        }
        return any;
}

/* Is a step ready to send its revert, or its change now that pruned units have made room? These
 * requests come before further waits. */
static bool has_request_due(const Rollout *rollout) {
        FOREACH_STEP (step, rollout) {
                const bool has_failed = (step->state == STEP_UNDER_WAY ||
                                         step->state == STEP_DONE) &&
                                        copies_find(&step->copies, STAGE_FAILED);
                const bool has_room = step->state == STEP_PREPARING &&
                                      step->change->predecessors.n_items > 0;

                if ((has_failed || has_room) && !copies_find(step_awaited(step), STAGE_AWAITED))
                        return !rollout->is_stopped;
        }
        return false;
}

int run_await(Run *run, Diag *diag) {
        static const JobState goals[] = { JOB_STATE_INACTIVE, JOB_STATE_LOADED,
                                          JOB_STATE_LAUNCHED };
        size_t n_kinds = check_polled(run);

        run->has_waited = false;
        for (size_t i = 0; i < ELEMENTSOF(goals); i++)
                n_kinds += count_awaited(&run->rollout, goals[i], true) > 0;
        run->next_poll_us = env_system_us() + POLL_US;
        for (size_t i = 0; i < ELEMENTSOF(goals); i++) {
                int r = await_goal(run, goals[i], n_kinds == 1, diag);

                if (r < 0)
                        return r;
                run->has_waited |= r > 0;
                if (r > 0 && has_request_due(&run->rollout))
                        break;
        }
        if (!run->has_waited)
                sleep_ms(SHARE_US / US_PER_MS / 4);
        return 0;
}

/* Reads the states again, because the snapshot is older than this unit's update on some machines. */
static int take_machines_as_they_are(Run *run, Step *step, const StrList *machines, Diag *diag) {
        const Deadline deadline = deadline_begin(POLL_RETRY_MS);
        const StrList names = { &(char *){ (char *)step->change->name }, 1 };
        _cleanup_(page_done) Page states = { 0 };
        int r;

        do
                r = client_list(run->cli->client, LIST_STATES, (ListScope){ .units = &names },
                                &states, diag);
        while (deadline_retries(&deadline, r));
        if (r == 0)
                step_take_machines(step, run->rollout.policy, machines, &states);
        return r;
}

int run_locate(Run *run, Step *step, Diag *diag) {
        const JobState goal = step->change->desired;
        _cleanup_(strlist_done) StrList machines = { 0 };
        WaitSpec spec = wait_spec(run, goal);
        int r;

        spec.timeout_ms = step->timeout_ms;
        spec.until = WAIT_UNTIL_ALL;
        r = wait_find_machines(run->cli->client, &spec, step->change->name, &machines, diag);
        if (r < 0)
                return r;
        if (r == WAIT_E_UNITS) {
                run->tally =
                        (WaitTally){ .n_units = 1, .n_missed = 1, .missed = step->change->name };
                run->tally_goal = goal;
                run->is_tally_final = true;
        }
        if (r == 0 && step->global.phase != GLOBAL_NONE)
                return take_machines_as_they_are(run, step, &machines, diag);
        step_take_machines(step, run->rollout.policy, r == 0 ? &machines : NULL,
                           &run->snapshot->states);
        return 0;
}
