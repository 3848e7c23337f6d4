/* SPDX-License-Identifier: Apache-2.0 */

/* The loop that is drawn in rollout.h, and what follows it: the verdicts, pruning, and the summary. */

#include <stdio.h>
#include <sys/param.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/remote/tail.h"
#include "fleetctl/rollout/data.h"
#include "fleetctl/rollout/passed.h"
#include "fleetctl/rollout/run/private.h"
#include "fleetctl/units/expand.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"
#include "lib/model/entity/service.h"
#include "lib/model/level.h"

RolloutPolicy rollout_policy(const Options *options) {
        return (RolloutPolicy){
                .order = ROLLOUT_BY_DEPENDENCIES,
                .on_failure = options->no_revert ? FAILURE_STOPS_SERVICE : FAILURE_REVERTS_SERVICE,
                .runs = RUNS_GATE,
                .is_update = true,
                .no_block = options->no_block,
                .parallel = options->parallel,
                .healthy_for = options->healthy_for,
                .block_attempts = options->block_attempts,
                .by = options->by,
        };
}

int rollout_check_flags(const Options *options, Diag *diag) {
        if (!options->parallel.is_given || options->parallel.value > 0)
                return 0;
        return diag_set(diag, -EINVAL, "--parallel must be at least 1");
}

static void run_done(Run *run) {
        for (size_t i = 0; i < run->n_failures; i++) {
                free(run->failures[i].unit);
                free(run->failures[i].machine_id);
        }
        for (DownGoal goal = 0; goal < _DOWN_GOAL_MAX; goal++)
                lost_watch_done(&run->watches[goal]);
        strlist_done(&run->unstored.dependents);
        strlist_done(&run->unstored.awaited);
        strlist_done(&run->stopped);
        rollout_done(&run->rollout);
}

/* --- the steps' questions --- */

/* Returns the unit's last content that passed, if the one that this command found has not; or NULL. */
static UnitFile *read_former(const Run *run, Step *step) {
        const Change *change = step->change;
        const bool is_bad = change->kind != CHANGE_CONTENT || change_leaves_bad_version(change);
        Client *client = run->cli->client;

        unit_versions_done(&step->versions);
        if ((!is_bad && !change->is_unconfirmed && !change_skips_version(change)) ||
            client_get_versions(client, change->name, &step->versions, &(Diag){ 0 }) < 0)
                return NULL;
        FOREACH_IN_ARRAY (const UnitVersion, version, step->versions.versions,
                          step->versions.n_versions)
                if (!change->is_unconfirmed && change_skips_version(change) &&
                    streq(version->hash, change->held_at))
                        return version->options;
        /* If the command itself returns to a content that has passed, there is no better one. */
        if (!is_bad && (!passed_is_open(&step->versions, change->current) ||
                        passed_find(&step->versions, 0) == step->versions.versions))
                return NULL;
        return passed_content(client, &step->versions, change->current,
                              (change->is_unconfirmed || change->kind == CHANGE_CONTENT) &&
                                      !run->rollout.policy->keeps_secrets);
}

/* Does not blame the content if systemd stopped the copy or cancelled its start. */
static void excuse_if_stopped(const Run *run, Step *step) {
        _cleanup_(strlist_done) StrList names = { 0 };
        _cleanup_(page_done) Page states = { 0 };
        const UnitState *state;

        if (step->failure != WAIT_END_FAILED || step->change->is_global)
                return;
        FOREACH_STEP (other, &run->rollout)
                if (other != step && other->service == step->service &&
                    other->failure != WAIT_END_NONE)
                        return;
        xstrlist_add(&names, step->change->name);
        if (client_list(run->cli->client, LIST_STATES, (ListScope){ .units = &names }, &states,
                        &(Diag){ 0 }) < 0)
                return;
        state = states_find(&states, step->change->name, NULL);
        step->service->is_blameless |= state && state->is_stopped && !state->fell;
}

/* Finds the content to revert to. A failed read does not block the revert. */
static void answer_former(const Run *run, Step *step) {
        const Change *change = step->change;
        _cleanup_(unit_done) Unit unit = { 0 };
        UnitFile *former = NULL;
        Diag diag = { 0 };

        excuse_if_stopped(run, step);
        if (change->current && change->predecessors.n_items == 0)
                former = read_former(run, step);
        if (!former && change->kind == CHANGE_CONTENT)
                former = change->current->options;
        if (client_get_unit(run->cli->client, change->name, &unit, &diag) < 0)
                step_take_former(step, former, change->desired);
        else
                step_take_former(step, unit.name ? former : NULL, unit_desired(&unit));
}

/* Returns 1 if a step had a question, 0, or a negative errno with a message. */
static int answer_questions(Run *run, Diag *diag) {
        bool any = false;

        FOREACH_STEP (step, &run->rollout) {
                int r = 0;

                any |= step->question != QUESTION_NONE;
                if (step->question == QUESTION_MACHINES && step->global.phase == GLOBAL_NEW)
                        run_read_left_down(run);
                if (r == 0 && step->question == QUESTION_MACHINES)
                        r = run_locate(run, step, diag);
                if (r == 0 && step->question == QUESTION_FORMER) {
                        answer_former(run, step);
                        run_make_room(run, step);
                }
                if (r < 0)
                        return r;
        }
        return any;
}

/* --- the loop --- */

static void stop(Run *run, const char *error, int r, const Diag *diag, const Request *unsent,
                 size_t n_unsent) {
        (void)fflush(stdout);
        (void)cli_fail_because(error, r, diag);
        if (run->result.error == 0) {
                run->result.error = r;
                run->result.why = *diag;
        }
        rollout_stop(&run->rollout, unsent, n_unsent);
}

/* Prints fleet 1.0's "Triggered" lines, for changes whose outcome is not printed right away. */
static void print_triggered(Run *run) {
        const RolloutPolicy *policy = run->rollout.policy;
        const char *last = "";

        FOREACH_STEP (step, &run->rollout) {
                const Change *change = step->change;

                if (step->report != REPORT_NOTHING || step->state == STEP_WAITING ||
                    step->state == STEP_LEFT)
                        continue;
                step->report = REPORT_START;
                if (!policy->words || !change->is_triggered || streq(change->name, last))
                        continue;
                last = change->name;
                (void)printf("Triggered %sunit %s %s\n", change->is_global ? "global " : "",
                             change->name, policy->words->verb);
        }
        (void)fflush(stdout);
}

/* Sends requests and answers the steps' questions until only waiting is left. Returns a negative errno
 * only if there is no point in waiting. */
static int act(Run *run, Diag *diag) {
        const RolloutWords *words = run->rollout.policy->words;

        for (;;) {
                Requests requests = { 0 };
                const size_t n_turns = run->rollout.n_turns;
                size_t n_sent = 0;
                bool has_acted;
                int r;

                rollout_decide(&run->rollout, &requests);
                has_acted = requests.n_items > 0 || run->rollout.n_turns != n_turns;
                if (run->rollout.n_turns != n_turns && run->tally.n_missed == 0)
                        run->tally = (WaitTally){ 0 };
                r = run_send(run, &requests, &n_sent, diag);
                if (r < 0)
                        stop(run, words ? words->ask_error : "Stopped", r, diag,
                             requests.items ? requests.items + n_sent : NULL,
                             requests.n_items - n_sent);
                free(requests.items);
                if (run->cli->client->owner.is_lost)
                        return 0;

                print_triggered(run);
                run_send_verdicts(run, false);
                r = answer_questions(run, diag);
                if (r < 0 || (r == 0 && !has_acted))
                        return r;
        }
}

/* Errors are ignored here: the main loop's next call of act() runs into them again. */
static void act_meanwhile(void *userdata) {
        (void)act(userdata, &(Diag){ 0 });
}

/* Prints failed units' last journal lines before the revert adds those of the old version. A slow
 * machine must not delay the revert, nor be waited for twice. If the leader runs the update, the
 * failure is only recorded, since the lines may contain secrets and would end up in its log. */
static void show_failures(Run *run) {
        UpdateRecord *update = run->rollout.policy->update;

        while (run->n_failures_shown < run->n_failures) {
                const Failure *failure = &run->failures[run->n_failures_shown++];

                if (update && update->n_tries > 0)
                        xstrlist_addf(&update->failures, "%s %s", failure->unit,
                                      failure->machine_id);
                else if (!tail_print_failure(run->cli, failure->unit, failure->machine_id,
                                             run->began_us, act_meanwhile, run))
                        run->n_failures_shown = RUN_FAILURES_MAX;
        }
}

/* The client of a deployment shows the last lines of its migrations. */
static void note_jobs(const Run *run) {
        const RolloutPolicy *policy = run->rollout.policy;

        if (!policy->update || policy->update->kind != UPDATE_DEPLOY)
                return;
        FOREACH_STEP (step, &run->rollout)
                if (step_is_gate(step, policy) && step->state == STEP_DONE &&
                    !change_has_run(step->change))
                        xstrlist_add_once(&policy->update->ran, step->change->name);
}

static void roll_out(Run *run) {
        const RolloutWords *words = run->rollout.policy->words;
        Diag diag = { 0 };
        int r;

        for (;;) {
                show_failures(run);
                r = client_waits(run->cli->client, &diag) ?: act(run, &diag);
                note_jobs(run);
                if (r < 0 || rollout_is_over(&run->rollout) || run->cli->client->owner.is_lost)
                        break;
                r = run_await(run, &diag);
                if (r == 0 && !run->rollout.is_stopped)
                        r = run_observe(run, &diag);
                if (r < 0)
                        break;
        }
        if (r < 0)
                stop(run, words ? words->wait_error : "Stopped", r, &diag, NULL, 0);
}

/* --- services that went down with others --- */

/* Reads the units again, by the same kind of request as the snapshot. Returns as snapshot_read(). */
static int read_again(const Run *run, const StrList *names, Snapshot *ret_snapshot, Diag *diag) {
        const Changes *changes = run->rollout.changes;
        _cleanup_(strlist_done) StrList prefixes = { 0 };
        Selection selection = { .prefixes = &prefixes };
        int r = SELECTION_E_WHOLE;

        for (size_t i = 0; i < names->n_items; i++)
                name_add_family(names->items[i], &prefixes);
        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                selection.wants_globals |= change->is_global;
        if (run->snapshot->is_part)
                r = client_select(run->cli->client, selection, &ret_snapshot->units,
                                  &ret_snapshot->states, diag);
        ret_snapshot->is_part = r == 0;
        if (r <= 0)
                return r;
        snapshot_done(ret_snapshot);
        return snapshot_read(run->cli->client, &prefixes, ret_snapshot, diag);
}

static bool has_reverted(const Rollout *rollout) {
        FOREACH_STEP (step, rollout)
                if (step->revert != REVERT_NONE)
                        return true;
        return false;
}

/* A deployment's way back may take several rollouts, and recovers the copies after the last. */
static bool recovers_later(const RolloutPolicy *policy) {
        return policy->is_deployment && policy->is_take_back;
}

static void leave_out_tried(Run *run, StrList *names) {
        const StrList *awaited = &run_progress(run)->awaited;

        if (rollout_has_succeeded(&run->rollout, true)) {
                FOREACH_IN_ARRAY (char *, entry, awaited->items, awaited->n_items)
                        if (!recovers_later(run->rollout.policy))
                                strlist_remove(names, dependent_name(*entry).unit);
                return;
        }
        FOREACH_USER (user, &run->rollout.users.copies)
                if (user->was_tried && user_is_left_down(user))
                        strlist_remove(names, user->unit->node.key);
}

static void note_not_back(Run *first, const Step *step) {
        const Change *change = step->change;
        const char *machine = change->machine ?: change->current->machine_id;

        xstrlist_add_once(&first->result.users, step->service->name);
        if (machine)
                run_add_dependent(first, &(UnitState){ change->name, machine, change->becomes });
}

/* systemd restarts units that need an updated unit, and stops units that need a crashed or pruned one.
 * This awaits the restarted units and starts the stopped ones. Returns whether all of them run. */
static bool bring_back(Run *first, bool has_pruned) {
        const RolloutPolicy policy = { .order = ROLLOUT_BY_DEPENDENCIES,
                                       .on_failure = FAILURE_STOPS_SERVICE,
                                       .runs = RUNS_ARE_LEFT,
                                       .is_take_back = first->rollout.policy->is_take_back,
                                       .is_rollback = first->rollout.policy->is_rollback ||
                                                      has_reverted(&first->rollout),
                                       .healthy_for.is_given = true,
                                       .block_attempts = first->rollout.policy->block_attempts };
        _cleanup_(snapshot_done) Snapshot snapshot = { 0 };
        _cleanup_(changes_done) Changes changes = { 0 };
        _cleanup_(strlist_done) StrList names = { 0 }, activators = { 0 };
        _cleanup_(run_done)
                Run run = { .cli = first->cli, .snapshot = &snapshot, .began_us = first->began_us };
        Diag diag = { 0 };
        int r;

        rollout_list_unwatched(&first->rollout, has_pruned, &names);
        rollout_list_users(&first->rollout, first->snapshot, &names);
        leave_out_tried(first, &names);
        FOREACH_IN_ARRAY (char *, name, first->stopped.items, first->stopped.n_items)
                xstrlist_add_once(&names, *name);
        if (!has_pruned)
                rollout_list_activators(&first->rollout, &activators);
        for (size_t i = 0; i < activators.n_items; i++)
                xstrlist_add_once(&names, activators.items[i]);
        if (names.n_items == 0)
                return true;
        r = read_again(first, &names, &snapshot, &diag);
        if (r < 0) {
                (void)cli_fail_because("Cannot check that the other units still run", r, &diag);
                return false;
        }

        unwatched_find_changes(&names, &activators, &first->snapshot->states, &snapshot, &changes);
        if (rollout_make(&changes, &policy, &run.rollout) == 0) {
                FOREACH_STEP (step, &run.rollout)
                        if (!policy.block_attempts.is_given)
                                step->timeout_ms = step->change->options.timeout_ms;
                roll_out(&run);
        }
        FOREACH_STEP (step, &run.rollout)
                if (step->state == STEP_FAILED)
                        note_not_back(first, step);
        first->has_brought_back = run.result.has_asked;
        return rollout_has_succeeded(&run.rollout, false);
}

static size_t count_done(const Rollout *rollout) {
        size_t n = 0;

        FOREACH_STEP (step, rollout)
                n += step->state == STEP_DONE;
        return n;
}

/* As bring_back(). By Conflicts=, its starts may stop a copy that has passed. That step then fails, and
 * the units that went down with the copy return after its revert. */
static bool bring_back_and_check(Run *run) {
        const bool all_run = bring_back(run, false);
        const size_t n_done = count_done(&run->rollout);
        Diag diag = { 0 };
        int r;

        strlist_done(&run->stopped);
        if (!run->has_brought_back)
                return all_run;
        r = run_observe(run, &diag);
        if (r < 0) {
                (void)cli_fail_because("Cannot check that the other units still run", r, &diag);
                return false;
        }
        roll_out(run);
        return count_done(&run->rollout) == n_done ? all_run : bring_back(run, false);
}

/* --- the end --- */

static int compare_last_first(const void *a, const void *b) {
        return strverscmp(((const Unit *)b)->name, ((const Unit *)a)->name);
}

static int prune(Run *run) {
        const Changes *changes = run->rollout.changes;
        _cleanup_(freep) Unit *units = xcalloc(changes->n_items + 1, sizeof(*units));
        size_t n_units = 0, n_at_once = run->rollout.policy->n_pruned_at_once;
        uint64_t timeout_ms = 0;
        int code = EXIT_OK;

        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items) {
                if (change->kind != CHANGE_PRUNE)
                        continue;
                units[n_units++] = (Unit){ .name = change->name,
                                           .machine_id = change->current->machine_id,
                                           .replaces = change->replaces };
                timeout_ms = MAX(timeout_ms, change->options.timeout_ms);
        }
        if (n_at_once > 0)
                ARRAY_SORT(units, n_units, compare_last_first);

        for (size_t i = 0, n; code == EXIT_OK && i < n_units; i += n) {
                n = n_at_once > 0 && n_at_once < n_units - i ? n_at_once : n_units - i;
                code = remove_units(run->cli, units + i, n, timeout_ms);
        }
        return code;
}

/* A machine that is lost or lacking says nothing about the content. */
static bool has_failed_for_good(const Step *step) {
        const Copy *failed = copies_find(&step->copies, STAGE_FAILED);

        return step->state == STEP_FAILED && !step->service->is_blameless && failed &&
               (failed->wait.end == WAIT_END_FAILED || failed->wait.end == WAIT_END_TIMEOUT);
}

static void make_result(Run *run, bool is_pruned) {
        const Changes *changes = run->rollout.changes;
        RolloutResult *result = &run->result;

        result->has_passed = is_pruned && rollout_has_succeeded(&run->rollout, true);
        FOREACH_STEP (step, &run->rollout) {
                const bool is_paused = step->global.phase == GLOBAL_PAUSED;

                result->has_failed |= step->service->has_failed;
                result->has_more |= is_paused;
                if (is_paused || step->state != STEP_DONE)
                        xstrlist_add_once(&result->unfinished, step->service->name);
                if (has_failed_for_good(step))
                        xstrlist_add_once(&result->down, step->service->name);
        }
        FOREACH_USER (user, &run->rollout.users.copies) {
                if (!user_is_left_down(user))
                        continue;
                xstrlist_add_once(&result->users, user->unit->service->node.key);
                /* Its own step would only have tried the same content. */
                if (user->was_tried && user->own && user->own->state == STEP_LEFT &&
                    user->own->change->kind == CHANGE_STATE)
                        xstrlist_add_once(&result->down, user->own->service->name);
        }
        FOREACH_IN_ARRAY (const Change, item, changes->items, changes->n_items) {
                result->has_more |= item->kind == CHANGE_LATER;
                if (item->kind == CHANGE_LATER || (item->kind == CHANGE_PRUNE && !is_pruned))
                        xstrlist_add_once(&result->unfinished, service_name(item->name).text);
        }
}

/* The closing messages of start, load and restart, worded as in fleet 1.0. */
static void print_failure(const Run *run) {
        _cleanup_(machine_names_done) MachineNames names = { .client = run->cli->client };
        _cleanup_(buf_done) Buf text = xbuf_make();
        const Rollout *rollout = &run->rollout;
        const RolloutWords *words = rollout->policy->words;
        Diag diag = { 0 };

        summary_of_globals(rollout, &names,
                           rollout->policy->order == ROLLOUT_BY_COMMAND_LINE
                                   ? "Error restarting unit"
                                   : "Error replacing unit",
                           &text);
        if (text.n_bytes > 0)
                (void)fwrite(text.data, 1, text.n_bytes, stderr);
        else if (!rollout->is_stopped &&
                 wait_tally_summarise(&run->tally, job_state_to_string(run->tally_goal), &diag) !=
                         0)
                (void)cli_fail("%s: %s", words->wait_error, diag.message);

        /* If the only request has failed, its message is enough. */
        buf_clear(&text);
        if (run->result.has_asked || rollout->has_further_turns) {
                summary_of_left(rollout, &names, &text);
                if (text.n_bytes > 0)
                        (void)cli_fail("Not %s, because of that: %s", words->undone, text.data);
        }
}

static void print_summary(const Run *run, bool is_pruned) {
        _cleanup_(machine_names_done) MachineNames names = { .client = run->cli->client };
        _cleanup_(buf_done) Buf text = xbuf_make();
        const Rollout *rollout = &run->rollout;

        (void)fflush(stdout);
        summary_of_globals(rollout, &names, "Unit", &text);
        summary_of_steps(rollout, is_pruned, &text);
        (void)fwrite(text.data, 1, text.n_bytes,
                     rollout_has_succeeded(rollout, false) ? stdout : stderr);
}

static bool check_users(const Run *run) {
        const char *missing = rollout_find_missing_user(&run->rollout, run->snapshot);

        if (missing)
                (void)cli_fail(
                        "Unit %s runs nowhere since an update has restarted it; see: fleetctl why %s",
                        missing, missing);
        return !missing;
}

/* Has an unchanged unit of the command failed a try, and is it still down? */
static bool has_failed_user(const Rollout *rollout) {
        FOREACH_USER (user, &rollout->users.copies)
                if (user->was_tried && !user->own && !health_is_up(user->health) &&
                    (user->is_excused || user_is_left_down(user)) &&
                    changes_search(rollout->changes, user->unit->node.key))
                        return true;
        return false;
}

static bool has_lacked_need(const Step *step) {
        FOREACH_IN_ARRAY (const Dependency, dependency, step->dependencies, step->n_dependencies)
                if (dependency->must_succeed && dependency->step->state != STEP_DONE)
                        return true;
        return false;
}

/* A stopped service that was only to be started may have failed with a version that is reverted now. */
static void await_unstarted(Run *run) {
        FOREACH_STEP (step, &run->rollout) {
                size_t n_states;
                const UnitState *states = states_of_unit(&run->snapshot->states, step->change->name,
                                                         &n_states);

                if (step->change->kind != CHANGE_STATE || step->state == STEP_DONE ||
                    !has_lacked_need(step))
                        continue;
                FOREACH_IN_ARRAY (const UnitState, state, states, n_states)
                        if (state->is_stopped)
                                run_await_copy(run, state);
        }
}

/* A deployment only lists the copies, since its way back restarts them again. */
static void recover_after_failure(Run *run) {
        Diag diag = { 0 };

        if (rollout_has_succeeded(&run->rollout, true) || run->rollout.is_stopped)
                return;
        (void)run_find_excluded(run, &(Diag){ 0 });
        (void)run_find_late_dependents(run, &(Diag){ 0 });
        if (run->rollout.policy->is_deployment)
                return;
        run_forget_settled(run);
        if (has_reverted(&run->rollout))
                await_unstarted(run);
        if (run_recover(run, RECOVER_AWAITED, &diag) == RECOVERY_E_DOWN)
                (void)cli_fail("Unit %s", diag.message);
}

/* After a rollout that has succeeded, awaits the copies that it has restarted. Returns false if one
 * is down, or if that is not known. */
static bool recover_dependents(Run *run) {
        _cleanup_(strlist_done) StrList awaited = { 0 };
        Diag diag = { 0 };
        int r;

        if (!rollout_has_succeeded(&run->rollout, true))
                return true;
        r = run_find_excluded(run, &diag) ?: run_find_late_dependents(run, &diag);
        must(strlist_copy(&run_progress(run)->awaited, &awaited));
        run_forget_settled(run);
        if (recovers_later(run->rollout.policy) ||
            (r == 0 && run_progress(run)->dependents.n_items == 0))
                return true;
        r = r ?: run_recover(run, RECOVER_MISSING, &diag);
        if (r < 0)
                stop(run, "Cannot check that the other units still run", r, &diag, NULL, 0);
        else if (r > 0) {
                (void)cli_fail("Unit %s", diag.message);
                run->result.why = diag;
        }
        /* This has taken time, in which a copy may have failed. Its revert restarts them again. */
        if (r >= 0 && run_observe(run, &(Diag){ 0 }) == 0)
                roll_out(run);
        if (!rollout_has_succeeded(&run->rollout, true))
                FOREACH_IN_ARRAY (char *, entry, awaited.items, awaited.n_items)
                        run_await_dependent(run, *entry);
        return r == 0;
}

/* A unit of another set does not keep an admin's update from being complete. */
static bool lacks_own_dependent(Run *run) {
        const StrList *awaited = &run_progress(run)->awaited;

        FOREACH_IN_ARRAY (char *, entry, awaited->items, awaited->n_items)
                if (changes_search(run->rollout.changes, dependent_name(*entry).unit))
                        return true;
        return run->rollout.policy->is_deployment;
}

static int conclude(Run *run) {
        const Rollout *rollout = &run->rollout;
        const bool has_recovered = recover_dependents(run);
        bool others_run = bring_back_and_check(run) &&
                          (has_recovered || !lacks_own_dependent(run)) && check_users(run);
        const bool prunes = others_run && rollout_has_succeeded(rollout, true);
        int code = prunes ? prune(run) : EXIT_OK;
        bool is_ok;

        if (prunes && changes_count(rollout->changes, CHANGE_PRUNE) > 0) {
                others_run = bring_back(run, true);
                /* Pruning takes time, in which a copy may have failed. */
                if (run_observe(run, &(Diag){ 0 }) == 0)
                        roll_out(run);
        }
        run_send_verdicts(run, true);
        recover_after_failure(run);
        make_result(run, prunes && code == EXIT_OK);

        run_warn_of_data(run);
        run_warn_of_old_copies(run);
        is_ok = rollout_has_succeeded(rollout, false);
        if (rollout->policy->words && !is_ok)
                print_failure(run);
        else if (!rollout->policy->words && (rollout->n_steps > 0 || rollout->policy->source))
                print_summary(run, prunes);
        data_report_copies(run->cli->client, rollout->changes);
        if (run->result.has_passed)
                code = run_confirm_taken_down(run);
        return is_ok && others_run && has_recovered && !has_failed_user(rollout) ? code
                                                                                 : EXIT_FAILED;
}

static void find_users(Run *run) {
        const RolloutWords *words = run->rollout.policy->words;
        Diag diag = { 0 };
        const int r = run_find_users(run, &diag);

        if (r < 0)
                stop(run, words ? words->ask_error : "Stopped", r, &diag, NULL, 0);
}

static void await_serving(Run *run) {
        Diag diag = { 0 };
        const int r = run->cli->client->owner.is_lost ? 0 : run_await_serving(run, &diag);

        if (r < 0)
                stop(run, "Stopped", r, &diag, NULL, 0);
        show_failures(run);
}

int rollout_run(const Cli *cli, const Changes *changes, const Snapshot *snapshot,
                const RolloutPolicy *policy, RolloutResult *ret_result) {
        Run run = { .cli = cli, .snapshot = snapshot, .began_us = env_system_us() };
        int r = rollout_make(changes, policy, &run.rollout), code;

        trace_begin(cli);
        if (r == 0) {
                run_mark_bad_versions(&run);
                run_find_unsteady(&run);
                find_users(&run);
                run_watch_taken_down(&run);
                roll_out(&run);
                await_serving(&run);
                code = cli->client->owner.is_lost ? EXIT_FAILED : conclude(&run);
        } else
                code = cli_fail_because("Nothing was changed", r, NULL);
        trace_add(cli, &run.rollout);
        if (ret_result)
                *ret_result = run.result;
        else
                rollout_result_done(&run.result);
        run_done(&run);
        return code;
}

int rollout_recover(const Cli *cli, const RolloutPolicy *policy, RecoveryScope scope, Diag *diag) {
        _cleanup_(run_done) Run run = { .cli = cli, .rollout.policy = policy };

        return run_find_excluded(&run, diag) ?: run_recover(&run, scope, diag);
}
