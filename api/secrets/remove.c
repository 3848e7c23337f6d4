/* SPDX-License-Identifier: Apache-2.0 */

/* DELETE secrets/NAME: removes all versions of a secret, unless a unit pins one.
 *
 * It reads the contents, the units if a content pins the secret, and the versions, all at one revision.
 * Whoever gives a unit a content writes that again, so the removal compares that none was written
 * since. */

#include <errno.h>

#include "api/secrets/call.h"

enum {
        FILES_PAGE_KEYS = 16,
        REMOVALS_MAX = 64, /* versions that one transaction removes */
};

typedef struct RemoveCall {
        SecretCall secret;
        char *user;    /* owned: a unit that has one of `files`, or NULL */
        StrList files; /* hashes of the contents that pin it */
        bool has_more; /* versions remain after the present transaction */
} RemoveCall;

static RemoveCall *remove_of(ApiCall *call) {
        return container_of(call, RemoveCall, secret.call);
}

static void remove_done(ApiCall *call) {
        free(remove_of(call)->user);
        strlist_done(&remove_of(call)->files);
}

static void on_written(ApiCall *call, int status) {
        if (status != 0)
                api_call_retry(call, status);
        else if (remove_of(call)->has_more)
                api_call_attempt(call, call->attempt);
        else
                api_call_reply(call, 204, NULL);
}

static void on_versions(ApiCall *call, const RegistryPage *page) {
        RemoveCall *self = remove_of(call);
        RegistryWrite *txn = &call->write;

        api_call_begin_write(call);
        registry_write_if_unchanged_since(txn, (RecordKey){ .kind = RECORD_FILE }, "0", "g",
                                          page->revision);
        registry_write_if_unchanged_since(txn, (RecordKey){ .kind = RECORD_CURRENT }, call->name,
                                          call->name, page->revision);
        registry_write_delete(txn, secret_call_current(&self->secret));
        for (size_t i = 0; i < page->n_records; i++)
                registry_write_delete(txn, page->records[i].key);
        self->has_more = page->more;
        api_call_write(call, on_written);
}

static void read_versions(ApiCall *call) {
        const RemoveCall *self = remove_of(call);
        const RegistryRange range = { .key = secret_call_version(&self->secret, NULL),
                                      .limit = REMOVALS_MAX,
                                      .keys_only = true };

        if (self->user)
                api_call_error(call, 409, "%s uses the secret %s: change or destroy the unit first",
                               self->user, call->name);
        else
                api_call_read(call, &range, on_versions);
}

static int take_unit(ApiCall *call, const Record *record) {
        RemoveCall *self = remove_of(call);
        const UnitRecord *unit = &record->unit;

        if (!strlist_has(&self->files, unit->file) &&
            !(unit->rollout && strlist_has(&self->files, unit->rollout->former)))
                return 0;
        call->scan.is_stopped = true;
        self->user = strdup(record->key.unit);
        return self->user ? 0 : -ENOMEM;
}

static int take_file(ApiCall *call, const Record *record) {
        RemoveCall *self = remove_of(call);
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        int r;

        if (record->is_bad || record->n_text_bytes == 0)
                return 0;
        r = unit_file_parse(record->text, record->n_text_bytes, &file, NULL);
        if (r < 0)
                return r == -ENOMEM ? r : 0;
        return secret_pinned(file, call->name) > 0 ? strlist_add(&self->files, record->key.unit)
                                                   : 0;
}

static void read_units(ApiCall *call) {
        const RegistryRange range = { .key.kind = RECORD_UNIT, .limit = STORE_PAGE_KEYS };

        if (remove_of(call)->files.n_items == 0)
                read_versions(call);
        else
                api_call_scan(call, (ApiScan){ range, take_unit, read_versions });
}

static void remove_read(ApiCall *call) {
        const RegistryRange range = { .key.kind = RECORD_FILE, .limit = FILES_PAGE_KEYS };

        strlist_done(&remove_of(call)->files);
        api_call_scan(call, (ApiScan){ range, take_file, read_units });
}

static void remove_start(ApiCall *call) {
        if (secret_call_admit(call, "secret-remove"))
                api_call_attempt(call, remove_read);
}

const ApiHandler api_secret_delete = { remove_start, sizeof(RemoveCall), .done = remove_done,
                                       .fail = api_call_retry_if_compacted, .is_consistent = true };
