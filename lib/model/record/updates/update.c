/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/record/updates/update.h"

#include <inttypes.h>

#include "lib/base/collections/foreach.h"
#include "lib/model/json/fields.h"
#include "lib/model/record/updates/versions.h"

/* --- JSON --- */

static const FieldWord kinds[_UPDATE_KIND_MAX] = {
        [UPDATE_APPLY] = "apply",
        [UPDATE_ROLLBACK] = "rollback",
        [UPDATE_SECRET] = "secret",
        [UPDATE_DEPLOY] = "deploy",
};
static const FieldWords kind_words = { kinds, _UPDATE_KIND_MAX, "is not the kind of an update" };

static const FieldWord states[_UPDATE_STATE_MAX] = {
        [UPDATE_RUNNING] = "running",       [UPDATE_PAUSING] = "pausing",
        [UPDATE_PAUSED] = "paused",         [UPDATE_CANARY] = "canary",
        [UPDATE_COMPLETE] = "complete",     [UPDATE_FAILED] = "failed",
        [UPDATE_SUPERSEDED] = "superseded", [UPDATE_ABANDONED] = "abandoned",
};
static const FieldWords state_words = { states, _UPDATE_STATE_MAX,
                                        "is not the state of an update" };

static const FieldWord events[_UPDATE_EVENT_MAX] = {
        [UPDATE_EVENT_NONE] = "none",         [UPDATE_EVENT_PAUSE] = "pause",
        [UPDATE_EVENT_OVERRULE] = "overrule", [UPDATE_EVENT_REVERT] = "revert",
        [UPDATE_EVENT_PASS] = "pass",         [UPDATE_EVENT_PASS_EXCUSED] = "passDown",
        [UPDATE_EVENT_CANARY] = "canary",     [UPDATE_EVENT_CANARY_EXCUSED] = "canaryDown",
        [UPDATE_EVENT_FAIL] = "fail",         [UPDATE_EVENT_ERROR] = "error",
        [UPDATE_EVENT_HALT] = "halt",         [UPDATE_EVENT_SUPERSEDE] = "supersede",
        [UPDATE_EVENT_ABANDON] = "abandon",   [UPDATE_EVENT_RESTORE] = "restore",
};
static const FieldWords event_words = { events, _UPDATE_EVENT_MAX, "is not an event of an update" };

static int update_finish(void *value, Diag *diag) {
        const UpdateRecord *record = value;

        if (record->set && !unit_set_is_valid(record->set))
                return diag_set(diag, -EBADMSG, "\"set\" is not the name of a set");
        return field_check_units("services", &record->services, diag)
                       ?: field_check_units("unfinished", &record->unfinished, diag);
}

static const Field update_fields[] = {
        { "at", MEMBER(UpdateRecord, at_s) },
        { "awaited", MEMBER(UpdateRecord, progress.awaited) },
        { "base", MEMBER(UpdateRecord, progress.base) },
        { "blameless", MEMBER(UpdateRecord, progress.blameless) },
        { "by", MEMBER(UpdateRecord, by) },
        { "command", MEMBER(UpdateRecord, command) },
        { "covers", MEMBER(UpdateRecord, covers) },
        { "created", MEMBER(UpdateRecord, progress.has_created) },
        { "dependents", MEMBER(UpdateRecord, progress.dependents) },
        { "description", MEMBER(UpdateRecord, description) },
        { "error", MEMBER(UpdateRecord, error) },
        { "event", MEMBER_WORD(UpdateRecord, event) },
        { "failed", MEMBER(UpdateRecord, progress.failed) },
        { "failures", MEMBER(UpdateRecord, failures) },
        { "files", MEMBER(UpdateRecord, files) },
        { "formers", MEMBER(UpdateRecord, progress.formers) },
        { "heirs", MEMBER(UpdateRecord, progress.heirs) },
        { "kind", MEMBER_WORD(UpdateRecord, kind), FIELD_ALWAYS },
        { "lines", MEMBER(UpdateRecord, n_lines) },
        { "log", MEMBER(UpdateRecord, log) },
        { "newer", MEMBER(UpdateRecord, progress.newer) },
        { "nonce", MEMBER(UpdateRecord, nonce) },
        { "number", MEMBER(UpdateRecord, number) },
        { "outdated", MEMBER(UpdateRecord, is_outdated) },
        { "overruled", MEMBER(UpdateRecord, is_overruled) },
        { "owner", MEMBER(UpdateRecord, owner) },
        { "parallel", MEMBER(UpdateRecord, n_parallel) },
        { "pending", MEMBER(UpdateRecord, progress.pending) },
        { "placed", MEMBER(UpdateRecord, progress.placed) },
        { "ran", MEMBER(UpdateRecord, ran) },
        { "release", MEMBER(UpdateRecord, progress.release) },
        { "request", MEMBER(UpdateRecord, request), FIELD_REQUIRED },
        { "retry", MEMBER(UpdateRecord, retry_s) },
        { "reverting", MEMBER(UpdateRecord, progress.is_reverting) },
        { "rollback", MEMBER(UpdateRecord, is_rollback) },
        { "secretBefore", MEMBER(UpdateRecord, progress.secret_before) },
        { "secretFailed", MEMBER(UpdateRecord, progress.secret_failed) },
        { "services", MEMBER(UpdateRecord, services) },
        { "set", MEMBER(UpdateRecord, set) },
        { "state", MEMBER_WORD(UpdateRecord, state), FIELD_ALWAYS },
        { "stoppedOther", MEMBER(UpdateRecord, has_stopped_other) },
        { "swaps", MEMBER(UpdateRecord, progress.swaps) },
        { "taken", MEMBER(UpdateRecord, taken) },
        { "term", MEMBER(UpdateRecord, term) },
        { "tries", MEMBER(UpdateRecord, n_tries) },
        { "unfinished", MEMBER(UpdateRecord, unfinished) },
        { "variables", MEMBER(UpdateRecord, values) },
};
const Schema update_record_schema = { SCHEMA(UpdateRecord, update_fields), "an update",
                                      update_finish,
                                      LINKS({ "event", .words = &event_words },
                                            { "kind", .words = &kind_words },
                                            { "state", .words = &state_words }) };

static const Field list_fields[] = {
        { "updates", MEMBER_ARRAY(UpdateList, items, n_items), FIELD_ALWAYS },
};
const Schema update_list_schema = { SCHEMA(UpdateList, list_fields),
                                    LINKS({ "updates", .element = &update_record_schema }) };

static const Field description_fields[] = {
        { "behind", MEMBER(UpdateDescription, variables.behind) },
        { "commit", MEMBER(UpdateDescription, commit) },
        { "defaulted", MEMBER(UpdateDescription, variables.defaulted) },
        { "deployable", MEMBER(UpdateDescription, variables.deployable) },
        { "flags", MEMBER(UpdateDescription, flags) },
        { "secret", MEMBER(UpdateDescription, secret) },
        { "source", MEMBER(UpdateDescription, source) },
        { "units", MEMBER_ARRAY(UpdateDescription, units, n_units) },
        { "uses", MEMBER(UpdateDescription, variables.uses) },
        { "variables", MEMBER(UpdateDescription, variables.values) },
};
const Schema update_description_schema = { SCHEMA(UpdateDescription, description_fields),
                                           LINKS({ "units", .element = &unit_schema }) };

static const Field deployment_fields[] = {
        { "by", MEMBER(UpdateRecord, by) },
        { "parallel", MEMBER(UpdateRecord, n_parallel) },
        { "rollback", MEMBER(UpdateRecord, is_rollback) },
        { "variables", MEMBER(UpdateRecord, values) },
};
const Schema deployment_schema = { SCHEMA(UpdateRecord, deployment_fields) };

/* --- states --- */

static const struct {
        UpdateState state;
        UpdateState if_overruled;
        ReleaseOutcome outcome;
} transitions[_UPDATE_EVENT_MAX] = {
        [UPDATE_EVENT_PAUSE] = { UPDATE_PAUSING, UPDATE_PAUSING, RELEASE_INTERRUPTED },
        [UPDATE_EVENT_OVERRULE] = { UPDATE_PAUSING, UPDATE_PAUSING, RELEASE_INTERRUPTED },
        [UPDATE_EVENT_REVERT] = { UPDATE_RUNNING, UPDATE_PAUSING, RELEASE_IN_PROGRESS },
        [UPDATE_EVENT_PASS] = { UPDATE_COMPLETE, UPDATE_SUPERSEDED, RELEASE_COMPLETE },
        [UPDATE_EVENT_PASS_EXCUSED] = { UPDATE_FAILED, UPDATE_SUPERSEDED, RELEASE_COMPLETE },
        [UPDATE_EVENT_CANARY] = { UPDATE_CANARY, UPDATE_SUPERSEDED, RELEASE_CANARY },
        [UPDATE_EVENT_CANARY_EXCUSED] = { UPDATE_FAILED, UPDATE_SUPERSEDED, RELEASE_CANARY },
        [UPDATE_EVENT_FAIL] = { UPDATE_FAILED, UPDATE_FAILED, RELEASE_FAILED },
        [UPDATE_EVENT_ERROR] = { UPDATE_FAILED, UPDATE_SUPERSEDED, RELEASE_INTERRUPTED },
        [UPDATE_EVENT_HALT] = { UPDATE_PAUSED, UPDATE_SUPERSEDED, RELEASE_INTERRUPTED },
        [UPDATE_EVENT_SUPERSEDE] = { UPDATE_SUPERSEDED, UPDATE_SUPERSEDED, RELEASE_INTERRUPTED },
        [UPDATE_EVENT_ABANDON] = { UPDATE_ABANDONED, UPDATE_ABANDONED, RELEASE_INTERRUPTED },
        [UPDATE_EVENT_RESTORE] = { UPDATE_PAUSED, UPDATE_PAUSED, RELEASE_INTERRUPTED },
};

void update_next(UpdateRecord *record, UpdateEvent event) {
        if (event == UPDATE_EVENT_ABANDON || event == UPDATE_EVENT_RESTORE)
                record->retry_s = 0;
        if (event == UPDATE_EVENT_NONE || !update_is_active(record))
                return;
        record->is_overruled |= event == UPDATE_EVENT_OVERRULE || event == UPDATE_EVENT_SUPERSEDE;
        record->progress.is_reverting |= event == UPDATE_EVENT_REVERT;
        record->state = record->is_overruled ? transitions[event].if_overruled
                                             : transitions[event].state;
}

ReleaseOutcome update_event_outcome(UpdateEvent event) {
        return event == UPDATE_EVENT_NONE ? RELEASE_IN_PROGRESS : transitions[event].outcome;
}

int update_note_in_releases(const UpdateRecord *update, ReleasesRecord *releases) {
        /* Only an owner knows which services are unfinished. */
        const bool knows_services = !update_is_active(update) &&
                                    update->event != UPDATE_EVENT_SUPERSEDE;
        const ReleaseNews news = { .number = update->progress.release,
                                   .is_rollback = update->kind == UPDATE_ROLLBACK,
                                   .is_reverting = update->progress.is_reverting,
                                   .outcome = update_event_outcome(update->event),
                                   .unfinished = knows_services ? &update->unfinished : NULL };

        /* A later update may continue this release. */
        if (releases->update == 0 ||
            (releases->update > update->number && releases->to == news.number))
                return 0;
        if (update->event == UPDATE_EVENT_NONE && update->state != UPDATE_RUNNING)
                return 0;
        return releases_note(releases, &news);
}

/* --- the way back of a deployment --- */

bool update_blames(const UpdateRecord *record, const char *service) {
        return strlist_has(&record->progress.failed, service) &&
               !strlist_has(&record->progress.blameless, service);
}

static bool is_released(const ReleasesRecord *releases, const char *entry) {
        const char *space = strchr(entry, ' ');

        FOREACH_IN_ARRAY (const Release, release, releases->releases, releases->n_releases)
                if (space && strlist_has(&release->variables.values, space + 1))
                        return true;
        return false;
}

/* Values of releases that are gone are left out, so that a series of deployments which replace each
 * other cannot grow the list. */
static int inherit_unfinished(StrList *newer, const UpdateRecord *last,
                              const ReleasesRecord *releases) {
        _cleanup_(strlist_done) StrList all = { 0 };
        int r = strlist_copy(&last->progress.newer, &all);

        FOREACH_IN_ARRAY (char *, service, last->services.items, last->services.n_items)
                FOREACH_IN_ARRAY (char *, value, last->values.items, last->values.n_items)
                        if (r == 0 && !update_blames(last, *service))
                                r = strlist_addf(&all, "%s %s", *service, *value);
        FOREACH_IN_ARRAY (char *, entry, all.items, all.n_items)
                if (r == 0 && is_released(releases, *entry))
                        r = strlist_add_once(newer, *entry);
        return r;
}

int update_inherit(UpdateRecord *record, const UpdateRecord *last, const ReleasesRecord *releases) {
        const bool has_failed = last->progress.is_reverting || last->progress.failed.n_items > 0;
        const StrList *pending = has_failed ? &last->services : &last->progress.pending;
        UpdateProgress *progress = &record->progress;

        strlist_done(&progress->formers);
        strlist_done(&progress->newer);
        strlist_done(&progress->pending);
        strlist_done(&progress->dependents);
        strlist_done(&progress->awaited);
        if (release_is_unfinished(releases->outcome)) {
                int r = strlist_copy(&last->progress.formers, &progress->formers);

                r = r ?: strlist_copy(pending, &progress->pending);
                return r ?: inherit_unfinished(&progress->newer, last, releases);
        }
        if (!update_has_work(last))
                return 0;
        return strlist_copy(&last->progress.pending, &progress->pending)
                       ?: strlist_copy(&last->progress.newer, &progress->newer);
}

/* --- owners --- */

static int replace_text(const char **text, const char *other) {
        const char *copy = NULL;

        if (text_copy(other, &copy) < 0)
                return -ENOMEM;
        free_text(*text);
        *text = copy;
        return 0;
}

int update_set_owner(UpdateRecord *record, const char *owner) {
        record->term++;
        return replace_text(&record->owner, owner);
}

int update_set_error(UpdateRecord *record, const char *error) {
        return replace_text(&record->error, error);
}

int update_pause_restored(UpdateRecord *record) {
        update_next(record, UPDATE_EVENT_RESTORE);
        return update_set_owner(record, NULL)
                       ?: update_set_error(record, "the store was restored from a backup");
}

bool update_overlaps(const UpdateRecord *record, const UpdateRecord *later) {
        for (size_t i = 0; i < record->services.n_items; i++)
                if (strlist_has(&later->covers, record->services.items[i]))
                        return true;
        return record->set && streq_optional(record->set, later->set);
}

int update_blame(UpdateRecord *record, const UpdateRecord *later) {
        Diag why;

        diag_set(&why, 0, "another command has taken over: %.300s, by %s",
                 later->command ?: kinds[later->kind], later->by ?: "an unknown user");
        return update_set_error(record, why.message);
}

static int note_taken(UpdateRecord *record, const UpdateRecord *later) {
        for (size_t i = 0; i < record->services.n_items; i++)
                if (strlist_has(&later->covers, record->services.items[i]) &&
                    strlist_add_once(&record->taken, record->services.items[i]) < 0)
                        return -ENOMEM;
        return 0;
}

int update_overrule(UpdateRecord *record, const UpdateRecord *later) {
        /* The fleetctl of 2.3.0 sets no base, and cannot take a deployment back. */
        const bool can_revert = record->progress.base > 0;

        /* The leader's next takeover does not follow a failed try. */
        if (record->kind == UPDATE_DEPLOY && record->n_tries > 1)
                record->n_tries = 1;
        /* The next retry waits for an admin's update, and finds out whether it has helped. */
        if (update_is_retried(record)) {
                record->is_outdated = true;
                record->retry_s = later->kind == UPDATE_DEPLOY ? 0 : UPDATE_RETRY_FIRST_S;
                return update_set_owner(record, NULL);
        }
        if (record->kind == UPDATE_DEPLOY && later->kind == UPDATE_SECRET)
                return update_set_owner(record, NULL);
        /* Only an update of the set can finish a deployment's service: another records no release. */
        if ((!can_revert || streq_optional(record->set, later->set)) &&
            note_taken(record, later) < 0)
                return -ENOMEM;
        if (record->taken.n_items >= record->services.n_items)
                update_next(record, UPDATE_EVENT_SUPERSEDE);
        else
                update_next(record, can_revert ? UPDATE_EVENT_REVERT : UPDATE_EVENT_OVERRULE);
        return update_set_owner(record, NULL) ?: update_blame(record, later);
}

/* --- messages --- */

bool update_is_notable(const UpdateRecord *record) {
        if (update_has_work(record))
                return true;
        return !record->is_outdated && record->n_tries > 0 &&
               (record->state == UPDATE_FAILED || record->state == UPDATE_ABANDONED);
}

static const char *activity_of(const UpdateRecord *record) {
        if (record->progress.is_reverting)
                return "taken back";
        return record->state == UPDATE_RUNNING ? "run" : "paused";
}

static int append_state(const UpdateRecord *record, Buf *out) {
        if (record->state == UPDATE_ABANDONED)
                return buf_printf(out, "was given up by the leader after %" PRIu32 " tries",
                                  record->n_tries);
        if (record->state == UPDATE_FAILED)
                return buf_append_string(out, "has failed");
        if (record->state == UPDATE_CANARY)
                return buf_append_string(out, "has stopped after its canaries");
        if (!update_is_active(record))
                return buf_printf(out, "is %s", states[record->state]);
        if (!record->owner)
                return buf_append_string(out, "waits for the leader to take over");
        return buf_printf(out, "is being %s by %s", activity_of(record), record->owner);
}

int update_append_status(const UpdateRecord *record, Buf *out) {
        int r = buf_printf(out, "update %" PRIu32 " (%s, by %s) ", record->number,
                           record->command ?: kinds[record->kind], record->by ?: "an unknown user");

        r = r ?: append_state(record, out);
        if (r == 0 && update_is_retried(record))
                r = buf_append_string(
                        out, ", and the leader keeps trying to start what it has left down");
        return r == 0 && record->error ? buf_printf(out, "; last error: %s", record->error) : r;
}
