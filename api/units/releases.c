/* SPDX-License-Identifier: Apache-2.0 */

/* GET and PUT releases/SET. fleetctl builds the list of releases; this file stores it and the contents.
 *
 *   GET   the list ─> with contents=N, that release ─> its texts
 *   PUT   the list ─> with contents: the feature level ─> the texts, in batches ─> list and release
 *
 * The texts are written first, like attached files, so the leader does not take them for unused. */

#include "api/units/releases.h"

#include "api/list.h"
#include "lib/base/text.h"
#include "lib/unit/options/attached.h"
#include "lib/unit/options/secret.h"

typedef struct ReleasesCall {
        ApiCall call;
        ReleasesRecord record; /* the request, or the answer */
        ReleasesRecord stored; /* for a PUT: the stored list that it replaces */
        int64_t mod_revision;  /* of the stored list; 0 = there is none */
        size_t n_texts;        /* how many texts of the contents have been written so far */
        uint64_t wanted;       /* release number from the parameter contents=, or 0 */
} ReleasesCall;

static ReleasesCall *releases_of(ApiCall *call) {
        return container_of(call, ReleasesCall, call);
}

static void releases_done(ApiCall *call) {
        releases_record_done(&releases_of(call)->record);
        releases_record_done(&releases_of(call)->stored);
}

static RecordKey list_key(const ReleasesCall *self) {
        return (RecordKey){ RECORD_RELEASES, .unit = self->call.name };
}

static RecordKey release_key(const char *set, uint64_t number, char room[SECRET_VERSION_BYTES]) {
        return (RecordKey){ RECORD_RELEASE, set, secret_version_format(number, room) };
}

/* A damaged list reads as empty, so that the next apply replaces it. doctor reports the damage. */
static int take_list(const Record *record, ReleasesRecord *ret_record) {
        releases_record_done(ret_record);
        ret_record->outcome = RELEASE_COMPLETE;
        return !record || record->is_bad ? 0 : releases_record_copy(&record->releases, ret_record);
}

/* --- GET --- */

static int reply(ApiCall *call) {
        return api_call_reply_value(call, &releases_record_schema, &releases_of(call)->record);
}

static void text_range(ApiCall *call, size_t i, RegistryRange *range) {
        range->key = (RecordKey){ RECORD_BLOB,
                                  .unit = releases_of(call)->record.of_one.contents[i].file };
}

static int text_take(ApiCall *call, size_t i, const RegistryPage *page) {
        ReleaseContent *content = &releases_of(call)->record.of_one.contents[i];

        return content->options ? 0 : api_page_parse(page, &content->options);
}

static int on_release(ApiCall *call, const Record *record) {
        ReleaseRecord *release = &releases_of(call)->record.of_one;

        if (record && !record->is_bad && release_record_copy(&record->release, release) < 0)
                return -ENOMEM;
        return api_call_fetch(call, release->n_contents, text_range, text_take, reply);
}

static int on_list(ApiCall *call, const Record *record) {
        ReleasesCall *self = releases_of(call);
        char room[SECRET_VERSION_BYTES];

        if (take_list(record, &self->record) < 0)
                return -ENOMEM;
        releases_settle(&self->record, api_call_wall_s(call));
        if (releases_find(&self->record, self->wanted))
                return api_call_get(call, release_key(call->name, self->wanted, room), on_release);
        return reply(call);
}

static int get_start(ApiCall *call) {
        _cleanup_(freep) char *wanted = list_parameter(call->exchange, "contents");
        ReleasesCall *self = releases_of(call);

        if (!api_call_check_set(call))
                return 0;
        self->wanted = wanted ? number_parse(wanted) : 0;
        if (wanted && self->wanted == 0)
                return api_call_error(call, 400, "contents must be the number of a release");
        return api_call_get(call, list_key(self), on_list);
}

const ApiHandler api_releases_get = { get_start, sizeof(ReleasesCall), .done = releases_done };

/* --- PUT --- */

/* The request's list of releases, without the contents. The result borrows from `self`. */
static ReleasesRecord list_of(const ReleasesCall *self) {
        ReleasesRecord list = self->record;

        list.of_one = (ReleaseRecord){ 0 };
        return list;
}

void releases_write(RegistryWrite *txn, const char *set, const ReleasesRecord *stored,
                    int64_t mod_revision, const ReleasesRecord *next) {
        const RecordKey key = { RECORD_RELEASES, .unit = set };
        char room[SECRET_VERSION_BYTES];

        registry_write_if_modified_at(txn, key, mod_revision);
        if (next->n_releases > 0)
                registry_write_put(txn, &(Record){ key, .releases = *next });
        else
                registry_write_delete(txn, key);
        for (size_t i = 0; i < stored->n_releases; i++)
                if (!releases_find(next, stored->releases[i].number))
                        registry_write_delete(txn,
                                              release_key(set, stored->releases[i].number, room));
}

static int write_list(ApiCall *call) {
        const ReleasesCall *self = releases_of(call);
        const ReleasesRecord list = list_of(self);
        char room[SECRET_VERSION_BYTES];

        api_call_begin_write(call);
        releases_write(&call->write, call->name, &self->stored, self->mod_revision, &list);
        if (self->record.of_one.n_contents > 0)
                registry_write_put(&call->write,
                                   &(Record){ release_key(call->name, list.releases->number, room),
                                              .release = self->record.of_one });
        return api_call_commit(call);
}

/* Adds the next content's text to the transaction. `first` is the transaction's first content.
 * Returns 0; 1 if the text must go into the next transaction; or a negative errno. */
static int add_text(RegistryWrite *txn, ReleaseContent *first) {
        ReleaseContent *content = first + txn->n_ops;
        _cleanup_(buf_done) Buf text = buf_make(RECORD_MAX_BYTES);
        const UnitFile *file = content->options;
        AttachedFile attached;
        int r = unit_file_print(file, &text);

        if (r < 0 ||
            (txn->n_ops > 0 && registry_write_bytes(txn) + text.n_bytes > ATTACHED_MAX_BYTES))
                return r ?: 1;
        unit_text_hash(text.data, text.n_bytes, content->file);
        /* A transaction may write a key only once. */
        for (const ReleaseContent *earlier = first; earlier < content; earlier++)
                if (streq(earlier->file, content->file))
                        return 1;
        strlist_done(&content->files);
        FOREACH_OPTION (option, file, "X-Fleet", "File")
                if (r == 0 && attached_read(option, &attached, NULL) == 0)
                        r = strlist_add(&content->files, attached.hash);
        registry_write_put(txn, &(Record){ { RECORD_BLOB, .unit = content->file },
                                           .text = text.data,
                                           .n_text_bytes = text.n_bytes });
        return r;
}

static int write_texts(ApiCall *call);

static int on_texts(ApiCall *call) {
        ReleasesCall *self = releases_of(call);

        for (size_t n = call->write.n_ops; n > 0; n--, self->n_texts++)
                unit_file_free(TAKE(self->record.of_one.contents[self->n_texts].options));
        return write_texts(call);
}

static int write_texts(ApiCall *call) {
        ReleasesCall *self = releases_of(call);
        ReleaseRecord *release = &self->record.of_one;
        int r = 0;

        api_call_begin_write(call);
        for (size_t i = self->n_texts;
             r == 0 && i < release->n_contents && call->write.n_ops < STORE_TXN_OPS_MAX; i++)
                r = add_text(&call->write, &release->contents[self->n_texts]);
        if (r < 0)
                return r;
        if (self->n_texts < release->n_contents)
                return api_call_save(call, on_texts);
        return write_list(call);
}

static int on_stored(ApiCall *call, const Record *record) {
        ReleasesCall *self = releases_of(call);
        const ReleasesRecord list = list_of(self);

        self->mod_revision = record ? record->mod_revision : 0;
        if (take_list(record, &self->stored) < 0)
                return -ENOMEM;
        if (releases_record_equals(&list, &self->stored) ||
            list.n_releases + self->stored.n_releases == 0)
                return api_call_reply(call, 204, NULL); /* stored already, e.g. by a lost write */
        if (list.serial != self->stored.serial + 1)
                return api_call_error(call, 412,
                                      "the releases of set %s have changed: read them again",
                                      self->call.name);
        if (self->record.of_one.n_contents == 0)
                return write_list(call);
        return write_texts(call);
}

static int read_stored(ApiCall *call) {
        return api_call_get(call, list_key(releases_of(call)), on_stored);
}

static int put_attempt(ApiCall *call) {
        return api_call_check_owner(call, read_stored);
}

static bool has_whole_contents(const ReleasesRecord *record) {
        for (size_t i = 0; i < record->of_one.n_contents; i++)
                if (!record->of_one.contents[i].options || record->n_releases == 0)
                        return false;
        return true;
}

static int put_start(ApiCall *call) {
        ReleasesCall *self = releases_of(call);
        Release *newest;

        if (!api_call_decode_json(call, &releases_record_schema, &self->record) ||
            !api_call_check_set(call))
                return 0;

        /* Log only a new release: a PUT without contents just records an update's progress. */
        if (self->record.of_one.n_contents > 0)
                call->logged.action = "release";

        self->record.at_s = api_call_wall_s(call);
        newest = self->record.n_releases > 0 && self->record.releases->at_s == 0
                         ? self->record.releases
                         : NULL;
        if (newest)
                newest->at_s = self->record.at_s;
        if (!has_whole_contents(&self->record))
                return api_call_error(call, 400, "contents need options, and a release");
        if (newest && api_call_name_author(call, &newest->by) < 0)
                return -ENOMEM;
        return api_call_attempt(call);
}

const ApiHandler api_releases_put = { put_start, sizeof(ReleasesCall), .attempt = put_attempt,
                                      .done = releases_done };
