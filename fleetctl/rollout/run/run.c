/* SPDX-License-Identifier: Apache-2.0 */

/* The loop that is drawn in rollout.h, and what follows it: the verdicts, pruning, and the summary. */

#include <stdio.h>
#include <sys/param.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/remote/tail.h"
#include "fleetctl/rollout/data.h"
#include "fleetctl/rollout/passed.h"
#include "fleetctl/rollout/run/private.h"

#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"
#include "lib/model/entity/service.h"
#include "lib/model/level.h"

enum { POLL_MS = 250 };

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

/* Meanwhile, a copy that has passed may fail, and its revert restarts the dependents again. */
static int await_dependents(Run *run, Diag *diag) {
        int r = run_find_due(run, diag);

        while (r == 0 && run->rollout.dependents.copies.n_items > 0) {
                r = client_waits(run->cli->client, diag) ?: run_observe(run, diag);
                if (r == 0)
                        roll_out(run);
                if (r < 0 || run->rollout.is_stopped)
                        break;
                if (run_fail_conflicting(run)) {
                        roll_out(run);
                        run_await_unloads(run);
                } else if (!run_awaits_dependents(run))
                        break;
                sleep_ms(POLL_MS);
        }
        return r;
}

/* An update that is taken back as a whole leaves the dependents to its way back. */
static Debt check(Run *run) {
        const RolloutPolicy *policy = run->rollout.policy;
        Diag diag = { 0 };
        Debt debt;
        int r;

        if (!policy->is_update || policy->no_block || run->rollout.is_stopped ||
            (policy->on_failure == FAILURE_REVERTS_ALL &&
             !rollout_has_succeeded(&run->rollout, true)))
                return DEBT_NONE;
        r = await_dependents(run, &diag);
        if (r < 0)
                stop(run, "Cannot check that the other units still run", r, &diag, NULL, 0);
        if (run->rollout.is_stopped)
                return DEBT_NONE;
        debt = run_report_dependents(run);
        show_failures(run);
        return debt != DEBT_NONE && policy->is_deployment ? DEBT_OWN : debt;
}

static int prune_and_check(Run *run) {
        Diag diag = { 0 };
        int r, code = prune(run);

        if (changes_count(run->rollout.changes, CHANGE_PRUNE) == 0 || run->rollout.policy->no_block)
                return code;
        r = run_start_parts(run, &diag);
        if (r != 0)
                code = cli_fail("Error starting units: %s", diag_cause(&diag, r));
        /* Pruning takes time, in which a copy may have failed. */
        if (run_observe(run, &(Diag){ 0 }) == 0)
                roll_out(run);
        return code;
}

/* A unit of another set fails an admin's command, but does not keep its update from being complete. */
static int conclude(Run *run) {
        const Rollout *rollout = &run->rollout;
        const Debt debt = check(run);
        const bool prunes = debt != DEBT_OWN && rollout_has_succeeded(rollout, true);
        int code = prunes ? prune_and_check(run) : EXIT_OK;
        bool is_ok;

        run_send_verdicts(run, true);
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
        return is_ok && debt == DEBT_NONE ? code : EXIT_FAILED;
}

static void find_dependents(Run *run) {
        const RolloutWords *words = run->rollout.policy->words;
        Diag diag = { 0 };
        const int r = run_find_dependents(run, &diag);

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
                find_dependents(&run);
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

int rollout_check(const Cli *cli, const Changes *changes, const Snapshot *snapshot,
                  const RolloutPolicy *policy, RolloutResult *ret_result) {
        _cleanup_(run_done)
                Run run = { cli, snapshot, { policy, changes }, .began_us = env_system_us() };
        Debt debt;

        find_dependents(&run);
        debt = check(&run);
        run.result.has_passed = debt != DEBT_OWN && !run.rollout.is_stopped;
        *ret_result = run.result;
        return debt == DEBT_NONE && run.result.has_passed ? EXIT_OK : EXIT_FAILED;
}
