/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/record/updates/release.h"

#include <inttypes.h>
#include <stdio.h>

#include "lib/base/collections/array.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/json/fields.h"

/* --- JSON --- */

static const FieldWord outcomes[_RELEASE_OUTCOME_MAX] = {
        [RELEASE_IN_PROGRESS] = "in progress", [RELEASE_CANARY] = "canary",
        [RELEASE_INTERRUPTED] = "interrupted", [RELEASE_FAILED] = "failed",
        [RELEASE_COMPLETE] = "complete",       [RELEASE_ROLLED_BACK] = "rolled back",
};
static const FieldWords outcome_words = { outcomes, _RELEASE_OUTCOME_MAX,
                                          "is not the outcome of a release" };

const char *release_outcome_to_string(ReleaseOutcome outcome) {
        return outcomes[outcome];
}

static int content_finish(void *value, Diag *diag) {
        return field_check_units("units", &((const ReleaseContent *)value)->units, diag);
}

static const Field content_fields[] = {
        { "desired", MEMBER(ReleaseContent, desired) },
        { "file", MEMBER(ReleaseContent, file) },
        { "files", MEMBER(ReleaseContent, files) },
        { "options", offsetof(ReleaseContent, options) },
        { "units", MEMBER(ReleaseContent, units) },
};
static const Schema content_schema = { SCHEMA(ReleaseContent, content_fields), "a content",
                                       content_finish,
                                       LINKS({ "options", .ops = &unit_options_ops }) };

static const Field contents_fields[] = {
        { "contents", MEMBER_ARRAY(ReleaseRecord, contents, n_contents) },
};
const Schema release_record_schema = { SCHEMA(ReleaseRecord, contents_fields),
                                       LINKS({ "contents", .element = &content_schema }) };

static const Field release_fields[] = {
        { "at", MEMBER(Release, at_s) },
        { "behind", MEMBER(Release, variables.behind) },
        { "by", MEMBER(Release, by) },
        { "commit", MEMBER(Release, commit) },
        { "defaulted", MEMBER(Release, variables.defaulted) },
        { "deployable", MEMBER(Release, variables.deployable) },
        { "number", MEMBER(Release, number) },
        { "outcome", MEMBER_WORD(Release, outcome), FIELD_ALWAYS },
        { "rollback", MEMBER(Release, is_rollback) },
        { "uses", MEMBER(Release, variables.uses) },
        { "variables", MEMBER(Release, variables.values) },
};
static const Schema release_schema = { SCHEMA(Release, release_fields), "a release",
                                       LINKS({ "outcome", .words = &outcome_words }) };

static int releases_finish(void *value, Diag *diag) {
        const ReleasesRecord *record = value;
        uint64_t above = INT64_MAX;

        if (record->n_releases > RELEASES_MAX)
                return diag_set(diag, -EBADMSG, "more than %d releases", RELEASES_MAX);
        for (size_t i = 0; i < record->n_releases; above = record->releases[i++].number)
                if (record->releases[i].number == 0 || record->releases[i].number >= above)
                        return diag_set(diag, -EBADMSG,
                                        "releases must have numbers from 1, the highest first");
        return field_check_units("services", &record->services, diag);
}

static const Field releases_fields[] = {
        { "at", MEMBER(ReleasesRecord, at_s) },
        { "command", MEMBER(ReleasesRecord, command) },
        { "contents", MEMBER_ARRAY(ReleasesRecord, of_one.contents, of_one.n_contents) },
        { "homes", MEMBER(ReleasesRecord, homes) },
        { "kept", MEMBER(ReleasesRecord, kept) },
        { "outcome", MEMBER_WORD(ReleasesRecord, outcome), FIELD_ALWAYS },
        { "releases", MEMBER_ARRAY(ReleasesRecord, releases, n_releases), FIELD_ALWAYS },
        { "serial", MEMBER(ReleasesRecord, serial), FIELD_ALWAYS },
        { "services", MEMBER(ReleasesRecord, services) },
        { "to", MEMBER(ReleasesRecord, to) },
        { "update", MEMBER(ReleasesRecord, update) },
};
const Schema releases_record_schema = { SCHEMA(ReleasesRecord, releases_fields),
                                        .finish = releases_finish,
                                        LINKS({ "contents", .element = &content_schema },
                                              { "outcome", .words = &outcome_words },
                                              { "releases", .element = &release_schema }) };

/* --- the list of releases --- */

ReleaseOutcome releases_outcome(const ReleasesRecord *record, uint64_t now_s) {
        const bool is_silent = now_s > record->at_s + UINT64_C(3) * RELEASES_HEARTBEAT_S;

        return record->outcome == RELEASE_IN_PROGRESS && is_silent ? RELEASE_INTERRUPTED
                                                                   : record->outcome;
}

void releases_settle(ReleasesRecord *record, uint64_t now_s) {
        record->outcome = releases_outcome(record, now_s);
        FOREACH_IN_ARRAY (Release, release, record->releases, record->n_releases)
                if (release->outcome == RELEASE_IN_PROGRESS &&
                    (release->number != record->to || record->outcome != RELEASE_IN_PROGRESS))
                        release->outcome = RELEASE_INTERRUPTED;
}

Release *releases_find(const ReleasesRecord *record, uint64_t number) {
        for (size_t i = 0; i < record->n_releases; i++)
                if (record->releases[i].number == number)
                        return &record->releases[i];
        return NULL;
}

const Release *releases_complete(const ReleasesRecord *record, size_t first) {
        for (size_t i = first; i < record->n_releases; i++)
                if (record->releases[i].outcome == RELEASE_COMPLETE)
                        return &record->releases[i];
        return NULL;
}

const Release *releases_present(const ReleasesRecord *record) {
        const Release *latest = releases_find(record, record->to);

        return latest && latest->outcome != RELEASE_FAILED ? latest : releases_complete(record, 0);
}

/* Has `other` another value for a variable that is deployable in `release`? */
static bool has_other_values(const Release *other, const Release *release) {
        const StrList *values = &other->variables.values;

        FOREACH_IN_ARRAY (char *, value, values->items, values->n_items)
                if (variables_find(&release->variables.deployable, *value) &&
                    !strlist_has(&release->variables.values, *value))
                        return true;
        return false;
}

const Release *releases_previous(const ReleasesRecord *record) {
        const Release *complete = releases_complete(record, 0);

        if (!complete)
                return NULL;
        for (const Release *later = record->releases; later < complete; later++)
                if (!later->is_rollback && has_other_values(later, complete))
                        return complete;
        FOREACH_IN_ARRAY (const Release, release, record->releases, record->n_releases) {
                if (release->outcome != RELEASE_COMPLETE)
                        continue;
                if (has_other_values(release, complete))
                        return release;
                if (release->is_rollback)
                        return complete;
        }
        return NULL;
}

bool releases_is_deployed(const ReleasesRecord *record) {
        return record->command && begins_with(record->command, DEPLOYMENT_COMMAND);
}

int releases_add(ReleasesRecord *record, const Release *release) {
        Release copy;

        if (schema_copy(&release_schema, release, &copy) < 0)
                return -ENOMEM;
        copy.number = record->n_releases > 0 ? record->releases->number + 1 : 1;
        if (!ARRAY_INSERT(record->releases, record->n_releases, 0)) {
                schema_done(&release_schema, &copy);
                return -ENOMEM;
        }
        record->releases[0] = copy;
        return 0;
}

void releases_remove(ReleasesRecord *record, Release *release) {
        schema_done(&release_schema, release);
        ARRAY_REMOVE(record->releases, record->n_releases, (size_t)(release - record->releases));
}

void releases_trim(ReleasesRecord *record, size_t first) {
        const Release *kept = releases_complete(record, first);

        for (size_t i = record->n_releases; i-- > RELEASES_KEPT;)
                if (&record->releases[i] != kept)
                        releases_remove(record, &record->releases[i]);
}

/* --- outcomes --- */

bool releases_is_latest(const ReleasesRecord *record, uint64_t number, bool is_rollback) {
        return record->to == number && !record->command == is_rollback &&
               release_is_unfinished(record->outcome);
}

void releases_arrive(ReleasesRecord *record, uint64_t number) {
        FOREACH_IN_ARRAY (Release, release, record->releases, record->n_releases)
                if (release->number == number)
                        release->outcome = RELEASE_COMPLETE;
                else if (release->number > number && release->outcome != RELEASE_FAILED)
                        release->outcome = RELEASE_ROLLED_BACK;
        record->to = number;
        record->outcome = RELEASE_COMPLETE;
        strlist_done(&record->services);
        free_text(TAKE(record->command));
}

/* Marks the releases whose values `deploy --rollback` has left, so that no rollback returns to them. */
static void mark_left(ReleasesRecord *record, const Release *rollback) {
        FOREACH_IN_ARRAY (Release, release, record->releases, record->n_releases) {
                if (release <= rollback || release->outcome != RELEASE_COMPLETE)
                        continue;
                if (!has_other_values(release, rollback))
                        return;
                release->outcome = RELEASE_ROLLED_BACK;
        }
}

int releases_note(ReleasesRecord *record, const ReleaseNews *news) {
        const bool is_latest = releases_is_latest(record, news->number, news->is_rollback);
        const ReleaseOutcome outcome = news->is_reverting ? RELEASE_FAILED : news->outcome;
        Release *own = news->is_rollback ? NULL : releases_find(record, news->number);
        const bool sets_own = own && release_is_unfinished(own->outcome) &&
                              (is_latest || outcome != RELEASE_IN_PROGRESS);

        if (sets_own)
                own->outcome = outcome;
        if (!is_latest)
                return sets_own;
        record->outcome = news->outcome;
        if (!news->unfinished)
                return 1;

        strlist_done(&record->services);
        if (outcome == RELEASE_COMPLETE)
                releases_arrive(record, news->number);
        else if (strlist_copy(news->unfinished, &record->services) < 0)
                return -ENOMEM;
        if (outcome == RELEASE_COMPLETE && own && own->is_rollback)
                mark_left(record, own);
        releases_trim(record, 1);
        return 1;
}

/* --- local data --- */

static const char *find_home_entry(const ReleasesRecord *record, const char *unit) {
        for (size_t i = 0; i < record->homes.n_items; i++)
                if (begins_with(record->homes.items[i], unit) &&
                    record->homes.items[i][strlen(unit)] == ' ')
                        return record->homes.items[i];
        return NULL;
}

const char *releases_home(const ReleasesRecord *record, const char *unit) {
        const char *entry = find_home_entry(record, unit);

        return entry ? entry + strlen(unit) + 1 : NULL;
}

int releases_note_home(ReleasesRecord *record, const char *unit, const char *machine) {
        const char *old = find_home_entry(record, unit);

        if (!old && record->homes.n_items >= RELEASES_HOMES_MAX)
                old = record->homes.items[0];
        if (old)
                strlist_remove(&record->homes, old);
        return strlist_addf(&record->homes, "%s %s", unit, machine);
}

/* --- messages --- */

int release_append_commit(const Release *release, Buf *out) {
        const char *commit = release->commit ?: "";
        const size_t n_digits = strcspn(commit, "-");

        return buf_printf(out, "%.*s%s",
                          n_digits < UNIT_HASH_SHORT ? (int)n_digits : UNIT_HASH_SHORT, commit,
                          commit + n_digits);
}

const char *advice_command(const char *command) {
        return strlen(command) <= ADVICE_COMMAND_MAX_BYTES
                       ? command
                       : "repeat the apply with all its flags but --canary";
}

bool releases_advise(const ReleasesRecord *record, const char *set, UpdateAdvice *ret_advice) {
        const Release *before = releases_complete(record, 0);
        char rollback[UNIT_SET_MAX_BYTES + 192], to[32] = "", back[32] = "";
        const char *program = record->command ?: "fleetctl";
        const bool has_way_back = before && before->number != record->to;

        if (record->services.n_items == 0 ||
            (record->outcome != RELEASE_CANARY && record->outcome != RELEASE_INTERRUPTED))
                return false;
        (void)snprintf(ret_advice->what, sizeof(ret_advice->what),
                       "%srelease %" PRIu64 " of the set %s %s",
                       record->command ? "" : "the rollback to ", record->to, set,
                       record->outcome == RELEASE_CANARY ? "is waiting as a canary"
                                                         : "was interrupted");

        /* The way back must lead to the same cluster. */
        if (!begins_with(program, "fleetctl --cluster=") || !strstr(program, " apply"))
                program = "fleetctl apply";
        (void)snprintf(rollback, sizeof(rollback), "%.*s rollback --set=%s",
                       (int)(strstr(program, " apply") - program), program, set);
        if (!record->command)
                (void)snprintf(to, sizeof(to), " --release=%" PRIu64, record->to);
        if (has_way_back && before != releases_complete(record, 1))
                (void)snprintf(back, sizeof(back), " --release=%" PRIu64, before->number);
        (void)snprintf(ret_advice->how, sizeof(ret_advice->how), "to finish it: %.600s%s%s%s%s",
                       advice_command(record->command ?: rollback), to,
                       has_way_back ? "; to take it back: " : "", has_way_back ? rollback : "",
                       back);
        return true;
}
