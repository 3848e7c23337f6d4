/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/update/update.h"

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/deadline.h"
#include "fleetctl/print/text.h"
#include "fleetctl/release/report.h"
#include "fleetctl/rollout/heirs.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"
#include "lib/model/entity/service.h"

enum {
        FOLLOW_POLL_MS = 500,
        FOLLOW_RETRY_MS = 60 * 1000,
};

static const char handed_over[] =
        "The cluster continues the update. The same command again joins it, and shows its outcome.";

static bool is_stored(const Update *update) {
        return update->record.number > 0;
}

static bool is_run_by_leader(const Update *update) {
        return update->record.n_tries > 0;
}

int update_save(Update *update, Diag *diag) {
        int r;

        update->written_us = env_system_us();
        r = is_stored(update) ? updates_put(update->cli->client, &update->record, diag) : 0;
        if (r == 0)
                update->record.event = UPDATE_EVENT_NONE;
        return r;
}

int update_tell(Update *update, UpdateEvent event, Diag *diag) {
        update_next(&update->record, event);
        update->record.event = event ?: update->record.event;
        return update_save(update, diag);
}

/* Gives up ownership of the update. Unless the event ends it, the leader takes over at once. */
static int release(Update *update, UpdateEvent event, Diag *diag) {
        free_text(TAKE(update->record.owner));
        return update_tell(update, event, diag);
}

static bool is_heartbeat_due(const Update *update) {
        return env_system_us() - update->written_us >= (uint64_t)UPDATE_HEARTBEAT_S * US_PER_S;
}

/* If the update is lost, the next write finds that out again. */
static int on_reading(void *userdata) {
        Update *update = userdata;

        if (!is_heartbeat_due(update))
                return 0;
        update_beat_while_reading(update, false);
        (void)update_save(update, &(Diag){ 0 });
        update_beat_while_reading(update, true);
        return 0;
}

void update_beat_while_reading(Update *update, bool beats) {
        update->cli->client->on_tick = beats ? on_reading : NULL;
        update->cli->client->on_tick_userdata = beats ? update : NULL;
}

/* --- the beginning --- */

static bool is_in_way_of_any(const UpdateList *list, bool (*counts)(const UpdateRecord *other),
                             const UpdateRecord *own) {
        FOREACH_IN_ARRAY (const UpdateRecord, other, list->items, list->n_items)
                if (counts(other) && update_overlaps(other, own))
                        return true;
        return false;
}

static void warn_of_no_takeover(const Diag *diag) {
        cli_warn("the cluster cannot finish this update without fleetctl: %s", diag->message);
}

/* Returns 0, even if the update must run without being stored; or a negative errno with a message. */
static int store(Update *update, const Intent *intent, const char *secret, Diag *diag) {
        UpdateRecord *record = &update->record;
        Client *client = update->cli->client;
        const bool was_stored = is_stored(update);
        int r;

        free_text(record->by);
        record->by = xstrdup(update->cli->options.by ?: client_author(client));
        r = update_describe(update, intent, secret, diag);
        if (r == -E2BIG)
                warn_of_no_takeover(diag);
        if (r == 0 || r == -E2BIG)
                r = updates_begin(client, record, diag);
        update->written_us = env_system_us();
        update->was_joined |= r == 0 && !was_stored && record->term > 1;
        if (r == 0 || was_stored || is_transient(r) || r == -ESTALE)
                return r;
        if (r != -EPERM)
                warn_of_no_takeover(diag);
        *diag = (Diag){ 0 };
        return 0;
}

int update_begin(Update *update, Intent *intent) {
        UpdateRecord *record = &update->record;
        const Changes *changes = &intent->changes;
        Diag diag = { 0 };
        int r = 0;

        strlist_done(&record->services);
        strlist_done(&record->covers);
        FOREACH_IN_ARRAY (Change, change, changes->items, changes->n_items) {
                const ServiceName service = service_name(change->name);

                xstrlist_add_once(&record->covers, service.text);
                if (change->kind == CHANGE_SET || change_is_due(change))
                        xstrlist_add_once(&record->services, service.text);
        }
        if (!update->was_joined) {
                strlist_done(&record->progress.placed);
                strlist_done(&record->progress.swaps);
                strlist_done(&record->progress.heirs);
                heirs_find(changes, &record->progress.heirs);
                FOREACH_IN_ARRAY (const UpdateRecord, earlier, intent->updates.items,
                                  intent->updates.n_items)
                        heirs_inherit(changes, &earlier->progress.heirs, &record->progress.heirs);
                resume_note_plan(changes, &record->progress);
                record->progress.release = intent->release;
        }
        /* An update that changes nothing is stored only to stop another. */
        if (is_stored(update) || record->services.n_items > 0 ||
            is_in_way_of_any(&intent->updates, update_is_notable, record))
                r = store(update, intent, NULL, &diag);
        if (r < 0)
                return update_fail(update, "Nothing was changed", r, &diag);
        /* An update that has only just ended may have changed units after this command read them. */
        record->has_stopped_other |= is_stored(update) &&
                                     is_in_way_of_any(&intent->updates, update_is_active, record);
        if (record->has_stopped_other && !update->has_stopped_other) {
                update->has_stopped_other = true;
                (void)fprintf(stderr, "%s that is in progress\n",
                              update->was_joined ? "Joining the update" : "Stopping the update");
                return UPDATE_PLANS_AGAIN;
        }
        FOREACH_IN_ARRAY (Change, change, changes->items, changes->n_items)
                if (is_stored(update))
                        change->seen_generation = change->current ? change->current->generation : 1;
                else if (record->kind == UPDATE_APPLY)
                        change_set_has_run(change, false); /* the cluster may be too old for that */
        update_adapt_changes(update, &intent->changes);
        return EXIT_OK;
}

int update_begin_secret(Update *update, const char *name, Diag *diag) {
        update_name_secret(update, name);
        must(strlist_copy(&update->record.services, &update->record.covers));
        return store(update, NULL, name, diag);
}

int update_run(Update *update, int (*once)(Update *update)) {
        int code;

        do
                code = once(update);
        while (code == UPDATE_PLANS_AGAIN);
        return update_end(update, code);
}

/* --- the rollout --- */

static char *name_deployed_version(void *userdata, const char *unit, const UnitFile *file) {
        const Update *update = userdata;

        return report_name_version(update->cli->client, update->record.set, unit, file);
}

RolloutPolicy update_policy(Update *update) {
        RolloutPolicy policy = rollout_policy(&update->cli->options);

        policy.is_deployment = update->record.kind == UPDATE_DEPLOY;
        policy.is_rollback = update->record.kind == UPDATE_ROLLBACK || update->record.is_rollback;
        policy.is_proven = update->record.is_rollback;
        policy.update = is_stored(update) ? &update->record : NULL;
        /* While pausing, allow one canary, so that a global unit reaches no further machines. */
        policy.n_canaries = update->record.state == UPDATE_PAUSING
                                    ? 1
                                    : update->cli->options.canary.value;
        if (update->record.kind == UPDATE_DEPLOY) {
                policy.name_version = name_deployed_version;
                policy.userdata = update;
        }
        return policy;
}

void update_adapt_changes(Update *update, Changes *changes) {
        if (!update->was_joined)
                return;
        resume_adapt_changes(&update->record, changes);
        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                update->is_begun |= change->is_begun;
}

static void on_signal(Update *update) {
        const bool pauses = interrupt_is_by_user() || !update_is_described(&update->record);

        if (update->release && pauses)
                release_log_interrupt(update->release);
        (void)release(update, pauses ? UPDATE_EVENT_PAUSE : UPDATE_EVENT_NONE, &(Diag){ 0 });
        interrupt_release();
}

/* A failed heartbeat does not stop the update: the wait itself will find out what is wrong. */
static int on_wait(void *userdata, Diag *diag) {
        Update *update = userdata;
        Diag why = { 0 };

        if (interrupt_is_pending())
                on_signal(update);
        if (!is_heartbeat_due(update))
                return 0;
        if (update_save(update, &why) == -ECANCELED)
                return diag_set(diag, -ECANCELED, "%s", why.message);
        return 0;
}

static void catch_signals(const Update *update, const char *advice) {
        _cleanup_(freep) char *paused = xformat(
                "%s\nThe cluster still watches the copies that were being replaced.", advice);

        if (update_is_described(&update->record))
                interrupt_catch(paused, handed_over);
        else
                interrupt_catch(advice, advice);
}

void update_watch(Update *update, const char *advice) {
        update->is_under_way = true;
        catch_signals(update, advice);
        client_set_on_wait(update->cli->client, on_wait, update);
}

int update_fail(Update *update, const char *context, int error, const Diag *diag) {
        update->result.error = error;
        update->result.why = *diag;
        return cli_fail_because(context, error, diag);
}

bool update_is_handed_over(const Update *update) {
        return is_stored(update) &&
               (update->cli->client->owner.is_lost || is_transient(update->result.error));
}

/* --- the end --- */

void update_print_status(FILE *stream, const char *prefix, const UpdateRecord *record) {
        _cleanup_(buf_done) Buf text = xbuf_make();

        must(update_append_status(record, &text));
        (void)fflush(stdout);
        text_print_line(stream, "%s%s", prefix, text.data);
}

/* Replaces the record by the stored one. */
static int read_again(Update *update, Diag *diag) {
        _cleanup_(update_list_done) UpdateList list = { 0 };
        const Deadline deadline = deadline_begin(FOLLOW_RETRY_MS);
        int r;

        do
                r = updates_list(update->cli->client, &list, diag);
        while (deadline_retries(&deadline, r));
        FOREACH_IN_ARRAY (UpdateRecord, record, list.items, list.n_items)
                if (record->number == update->record.number) {
                        update_record_done(&update->record);
                        must(update_record_copy(record, &update->record));
                        return 0;
                }
        return r ?: diag_set(diag, -ENOENT, "the cluster no longer has it");
}

int update_await(Update *update, Diag *diag) {
        const UpdateRecord *record = &update->record;
        uint64_t n_printed = 0;
        int r = 0;

        for (;;) {
                for (size_t i = 0; i < record->log.n_items; i++)
                        if (record->n_lines - record->log.n_items + i >= n_printed)
                                text_print_line(stdout, "%s", record->log.items[i]);
                n_printed = record->n_lines;
                (void)fflush(stdout);
                if (r < 0 || !update_is_active(record) || record->is_overruled)
                        return r;
                if (interrupt_is_by_user())
                        (void)release(update, UPDATE_EVENT_PAUSE, diag);
                if (interrupt_is_pending())
                        interrupt_release();
                sleep_ms(FOLLOW_POLL_MS);
                r = read_again(update, diag);
        }
}

int update_report(const Update *update) {
        const UpdateRecord *record = &update->record;
        const bool is_done = record->state == UPDATE_COMPLETE || record->state == UPDATE_CANARY;

        update_print_status(is_done ? stdout : stderr, "The ", record);
        return is_done ? EXIT_OK : EXIT_FAILED;
}

/* Waits for the outcome after another owner has taken over: the leader, which took this client for
 * dead, or another run of the same command. */
static int follow(Update *update) {
        const UpdateRecord *record = &update->record;
        Diag diag = { 0 };
        int r = read_again(update, &diag);

        if (r == 0 && record->is_overruled)
                return EXIT_FAILED;
        if (r == 0 && update_is_active(record))
                (void)fputs("Waiting for the outcome of the update\n", stderr);
        catch_signals(update, "The update is interrupted; the same command finishes it");
        r = r ?: update_await(update, &diag);
        return r < 0 ? cli_fail_because("Cannot tell how the update has ended", r, &diag)
                     : update_report(update);
}

/* Has a later request stopped the rollout, after this update had changed something? */
static bool is_overruled_now(const Update *update) {
        const int error = update->result.error;

        return (error == -EREMOTEIO || error == -ESTALE || error == -ECANCELED) &&
               (update->result.has_asked || update->is_begun);
}

UpdateEvent update_final_event(const Update *update, int code) {
        const RolloutResult *result = &update->result;
        const UpdateRecord *record = &update->record;

        /* A retry changes nothing about the outcome. */
        if (!update_is_active(record))
                return UPDATE_EVENT_NONE;
        /* If this command joined an update but failed before the rollout began, the update keeps the
         * state that it had. */
        if (!update->is_under_way && update->was_joined && !is_run_by_leader(update))
                return UPDATE_EVENT_NONE;
        if (is_stored(update) && record->state == UPDATE_RUNNING && record->kind != UPDATE_DEPLOY &&
            is_overruled_now(update))
                return UPDATE_EVENT_OVERRULE;
        if (result->has_failed)
                return UPDATE_EVENT_FAIL;
        if (code != EXIT_OK && !result->has_passed)
                return result->error < 0 ? UPDATE_EVENT_ERROR : UPDATE_EVENT_HALT;
        if (!result->has_more)
                return code == EXIT_OK ? UPDATE_EVENT_PASS : UPDATE_EVENT_PASS_EXCUSED;
        /* A pause has left the remaining units out, not a limit of canaries, so this is no success. */
        if (record->state == UPDATE_PAUSING)
                return UPDATE_EVENT_HALT;
        return code == EXIT_OK ? UPDATE_EVENT_CANARY : UPDATE_EVENT_CANARY_EXCUSED;
}

static void note_error(Update *update, UpdateEvent event) {
        const StrList *failed = &update->record.progress.failed;
        Diag why = update->result.why;

        if (event == UPDATE_EVENT_FAIL && failed->n_items > 0)
                diag_set(&why, 0, "%s has failed; see: fleetctl why %s", failed->items[0],
                         failed->items[0]);
        if (*why.message || (!update->record.is_overruled &&
                             (event == UPDATE_EVENT_PASS || event == UPDATE_EVENT_CANARY)))
                must(update_set_error(&update->record, *why.message ? why.message : NULL));
}

/* If the cluster does not answer, a fleetctl run by the leader just exits; the leader retries. */
static int end_stored(Update *update, int code) {
        const UpdateEvent event = update_final_event(update, code);
        Diag *why = &update->result.why;

        if (!update_is_handed_over(update)) {
                must(strlist_copy(&update->result.unfinished, &update->record.unfinished));
                note_error(update, event);
                /* A later request may have taken over since the last heartbeat. */
                if (release(update, event, why) != -ECANCELED || code != EXIT_OK)
                        return code;
                (void)cli_fail("Stopped: %s", why->message);
        }
        if (is_run_by_leader(update))
                return cli_fail("%s", why->message);
        if (update->cli->client->owner.is_lost)
                return follow(update);
        (void)release(update, UPDATE_EVENT_NONE, why);
        return cli_fail("%s", update_is_described(&update->record)
                                      ? handed_over
                                      : "The same command again finishes the update.");
}

int update_end(Update *update, int code) {
        if (is_stored(update))
                code = end_stored(update, code);
        if (update->cli->client) {
                client_set_on_wait(update->cli->client, NULL, NULL);
                update->cli->client->owner = (ClientOwner){ 0 };
        }
        interrupt_release();
        update_record_done(&update->record);
        update_description_done(&update->description);
        rollout_result_done(&update->result);
        return code;
}
