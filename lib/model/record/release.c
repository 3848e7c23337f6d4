/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/record/release.h"

#include <inttypes.h>
#include <stdio.h>

#include "lib/model/json/fields.h"
#include "lib/unit/unit-name.h"

/* --- JSON --- */

const char *release_outcome_to_string(ReleaseOutcome outcome) {
        static const char words[_RELEASE_OUTCOME_MAX][sizeof("interrupted")] = {
                [RELEASE_IN_PROGRESS] = "in progress", [RELEASE_CANARY] = "canary",
                [RELEASE_INTERRUPTED] = "interrupted", [RELEASE_FAILED] = "failed",
                [RELEASE_COMPLETE] = "complete",       [RELEASE_ROLLED_BACK] = "rolled back",
        };

        return words[outcome];
}

static int outcome_read(const json_t *object, const char *key, void *value, Diag *diag) {
        _cleanup_(freep) const char *word = NULL;
        ReleaseOutcome *outcome = value;
        int r = json_in_require_string(object, key, &word, diag);

        for (*outcome = 0; r == 0 && *outcome < _RELEASE_OUTCOME_MAX; (*outcome)++)
                if (streq(word, release_outcome_to_string(*outcome)))
                        return 0;
        return r ?: diag_set(diag, -EBADMSG, "\"outcome\" is not the outcome of a release");
}

static void outcome_write(JsonOut *out, const char *key, const void *outcome) {
        json_out_string(out, key, release_outcome_to_string(*(const ReleaseOutcome *)outcome));
}

static const FieldOps outcome_ops = { outcome_read, outcome_write, .equals = field_enum_equals };

static int check_names(const char *key, const StrList *names, Diag *diag) {
        for (size_t i = 0; i < names->n_items; i++)
                if (unit_name_check(names->items[i], NULL) < 0)
                        return diag_set(diag, -EBADMSG, "\"%s\" has an invalid unit name", key);
        return 0;
}

static int content_finish(void *value, Diag *diag) {
        return check_names("units", &((const ReleaseContent *)value)->units, diag);
}

static const Field content_fields[] = {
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
        { "at", MEMBER(Release, at_s) },           { "by", MEMBER(Release, by) },
        { "commit", MEMBER(Release, commit) },     { "number", MEMBER(Release, number) },
        { "outcome", offsetof(Release, outcome) },
};
static const Schema release_schema = { SCHEMA(Release, release_fields), "a release",
                                       LINKS({ "outcome", .ops = &outcome_ops }) };

static int releases_finish(void *value, Diag *diag) {
        const ReleasesRecord *record = value;
        uint64_t above = INT64_MAX;

        if (record->n_releases > RELEASES_MAX)
                return diag_set(diag, -EBADMSG, "more than %d releases", RELEASES_MAX);
        for (size_t i = 0; i < record->n_releases; above = record->releases[i++].number)
                if (record->releases[i].number == 0 || record->releases[i].number >= above)
                        return diag_set(diag, -EBADMSG,
                                        "releases must have numbers from 1, the highest first");
        return check_names("services", &record->services, diag);
}

static const Field releases_fields[] = {
        { "at", MEMBER(ReleasesRecord, at_s) },
        { "command", MEMBER(ReleasesRecord, command) },
        { "contents", MEMBER_ARRAY(ReleasesRecord, of_one.contents, of_one.n_contents) },
        { "outcome", offsetof(ReleasesRecord, outcome) },
        { "releases", MEMBER_ARRAY(ReleasesRecord, releases, n_releases), FIELD_ALWAYS },
        { "serial", MEMBER(ReleasesRecord, serial), FIELD_ALWAYS },
        { "services", MEMBER(ReleasesRecord, services) },
        { "to", MEMBER(ReleasesRecord, to) },
};
const Schema releases_record_schema = { SCHEMA(ReleasesRecord, releases_fields),
                                        .finish = releases_finish,
                                        LINKS({ "contents", .element = &content_schema },
                                              { "outcome", .ops = &outcome_ops },
                                              { "releases", .element = &release_schema }) };

/* --- the list --- */

ReleaseOutcome releases_outcome(const ReleasesRecord *record, uint64_t now_s) {
        const bool is_silent = now_s > record->at_s + UINT64_C(3) * RELEASES_HEARTBEAT_S;

        return record->outcome == RELEASE_IN_PROGRESS && is_silent ? RELEASE_INTERRUPTED
                                                                   : record->outcome;
}

void releases_settle(ReleasesRecord *record, uint64_t now_s) {
        record->outcome = releases_outcome(record, now_s);
        for (size_t i = 0; i < record->n_releases; i++) {
                Release *release = &record->releases[i];

                if (release->outcome == RELEASE_IN_PROGRESS &&
                    (release->number != record->to || record->outcome != RELEASE_IN_PROGRESS))
                        release->outcome = RELEASE_INTERRUPTED;
        }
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

int releases_add(ReleasesRecord *record, const Release *release) {
        Release *releases = calloc(record->n_releases + 1, sizeof(Release));

        if (!releases || schema_copy(&release_schema, release, releases) < 0) {
                free(releases);
                return -ENOMEM;
        }
        for (size_t i = 0; i < record->n_releases; i++)
                releases[i + 1] = record->releases[i];
        releases->number = record->n_releases > 0 ? releases[1].number + 1 : 1;
        free(record->releases);
        record->releases = releases;
        record->n_releases++;
        return 0;
}

void releases_remove(ReleasesRecord *record, Release *release) {
        schema_done(&release_schema, release);
        record->n_releases--;
        memmove(release, release + 1,
                (size_t)(record->releases + record->n_releases - release) * sizeof(*release));
}

void releases_trim(ReleasesRecord *record, size_t first) {
        const Release *kept = releases_complete(record, first);

        for (size_t i = record->n_releases; i-- > RELEASES_KEPT;)
                if (&record->releases[i] != kept)
                        releases_remove(record, &record->releases[i]);
}

/* --- words --- */

int release_append_commit(const Release *release, Buf *out) {
        const char *commit = release->commit ?: "";
        const size_t n_digits = strcspn(commit, "-");

        return buf_printf(out, "%.*s%s",
                          n_digits < UNIT_HASH_SHORT ? (int)n_digits : UNIT_HASH_SHORT, commit,
                          commit + n_digits);
}

bool releases_advise(const ReleasesRecord *record, const char *set, UpdateAdvice *ret_advice) {
        const Release *before = releases_complete(record, 0);
        char rollback[UNIT_SET_MAX_BYTES + 64], to[32] = "", back[32] = "";
        const bool has_way_back = before && before->number != record->to;

        if (record->services.n_items == 0 ||
            (record->outcome != RELEASE_CANARY && record->outcome != RELEASE_INTERRUPTED))
                return false;
        (void)snprintf(ret_advice->what, sizeof(ret_advice->what),
                       "%srelease %" PRIu64 " of the set %s %s",
                       record->command ? "" : "the rollback to ", record->to, set,
                       record->outcome == RELEASE_CANARY ? "is waiting as a canary"
                                                         : "was interrupted");

        (void)snprintf(rollback, sizeof(rollback), "fleetctl rollback --set=%s", set);
        if (!record->command)
                (void)snprintf(to, sizeof(to), " --release=%" PRIu64, record->to);
        if (has_way_back && before != releases_complete(record, 1))
                (void)snprintf(back, sizeof(back), " --release=%" PRIu64, before->number);
        (void)snprintf(ret_advice->how, sizeof(ret_advice->how), "to finish it: %.600s%s%s%s%s",
                       record->command ?: rollback, to, has_way_back ? "; to take it back: " : "",
                       has_way_back ? rollback : "", back);
        return true;
}
