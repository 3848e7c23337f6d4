/* SPDX-License-Identifier: Apache-2.0 */

/* GET backup: the entries of a backup (lib/backup/entry.h), a page at a time. The token of the next
 * page is the revision and, in hexadecimal, the key after which it begins. So all pages show the
 * store at one moment, and the daemon keeps nothing between them. Values are passed on as they are
 * stored, even if they are damaged.
 *
 * With changed=true it only tells which revision a backup needs to have all releases and secrets. */

#include <inttypes.h>
#include <stdio.h>

#include "api/api-private.h"
#include "lib/backup/entry.h"
#include "lib/base/system/keyring.h"

enum {
        PAGE_BYTES = 256 * 1024, /* a page ends with the read that reaches this */
        READ_RECORDS = 250,
        READ_LARGE_RECORDS = 4,
        PAGE_MAX_BYTES = 60 * 1024 * 1024,
};

typedef struct BackupCall {
        ApiCall call;
        RecordKind kind;                       /* the kind of record being read */
        char after[BACKUP_NAME_MAX_BYTES + 1]; /* the last key read, or the kind's prefix */
        Buf page;
        uint64_t origin;
        uint64_t changed; /* for changed=true: the latest revision so far, with `origin` */
} BackupCall;

static BackupCall *backup_of(ApiCall *call) {
        return container_of(call, BackupCall, call);
}

static void backup_done(ApiCall *call) {
        buf_done(&backup_of(call)->page);
}

static int add_fact(BackupCall *backup, const char *name, const char *value) {
        const BackupEntry entry = backup_entry(BACKUP_HEAD, name, value);

        return backup_entry_encode(&entry, &backup->page);
}

static int add_token(BackupCall *backup) {
        char token[24 + 2 * sizeof(backup->after)];
        int n = snprintf(token, sizeof(token), "%" PRId64 "-", backup->call.revision);

        keyring_hex_encode((const uint8_t *)backup->after, strlen(backup->after), token + n);
        return add_fact(backup, "nextPageToken", token);
}

static bool read_token(BackupCall *backup, const char *token) {
        const size_t n_digits = strspn(token, "0123456789");
        const char *key = token + n_digits + 1;

        if (n_digits == 0 || n_digits > 18 || token[n_digits] != '-' || strlen(key) % 2 != 0 ||
            strlen(key) / 2 >= sizeof(backup->after) ||
            !keyring_hex_decode(key, strlen(key) / 2, (uint8_t *)backup->after))
                return false;
        backup->call.revision = strtoll(token, NULL, 10);
        while (backup->kind < _RECORD_KIND_MAX &&
               !begins_with(backup->after, record_format(backup->kind)->word))
                backup->kind++;
        return backup->call.revision > 0 && backup->kind < _RECORD_KIND_MAX;
}

static void begin_kind(BackupCall *backup, RecordKind kind) {
        while (kind < _RECORD_KIND_MAX && (record_format(kind)->flags & RECORD_IS_LOCAL ||
                                           kind == RECORD_STATE || kind == RECORD_ENDPOINT))
                kind++;
        backup->kind = kind;
        if (kind < _RECORD_KIND_MAX)
                (void)snprintf(backup->after, sizeof(backup->after), "%s",
                               record_format(kind)->word);
}

static int add_record(BackupCall *backup, const Record *record) {
        const bool is_member = record->key.kind == RECORD_MACHINE;
        int r = registry_key_name(backup->call.api->registry, &record->key, backup->after,
                                  sizeof(backup->after));

        if (r < 0 || (record->lease != 0 && !is_member))
                return r;
        return backup_entry_encode(&(BackupEntry){ is_member ? BACKUP_MEMBER : BACKUP_RECORD,
                                                   backup->after, strlen(backup->after),
                                                   record->text, record->n_text_bytes },
                                   &backup->page);
}

static int read_next(BackupCall *backup);

static int on_records(ApiCall *call, const RegistryPage *page) {
        BackupCall *backup = backup_of(call);
        int r = 0;

        for (size_t i = 0; r == 0 && i < page->n_records; i++)
                r = add_record(backup, &page->records[i]);
        if (!page->more)
                begin_kind(backup, backup->kind + 1);
        if (r == 0 && backup->kind < _RECORD_KIND_MAX) {
                if (backup->page.n_bytes < PAGE_BYTES)
                        return read_next(backup);
                r = add_token(backup);
        }
        if (r < 0)
                return r;
        if (backup->kind == _RECORD_KIND_MAX && call->api->options.on_backup)
                call->api->options.on_backup(call->api->options.userdata);
        return api_call_reply_as(call, 200, "application/octet-stream", &backup->page);
}

static int read_next(BackupCall *backup) {
        const RecordFormat *format = record_format(backup->kind);
        const char *rest = backup->after + strlen(format->word);
        const bool is_large = format->flags & RECORD_IS_FILE || backup->kind == RECORD_SECRET ||
                              backup->kind == RECORD_SET || backup->kind == RECORD_RELEASE ||
                              backup->kind == RECORD_BATCH;

        return api_call_read(
                &backup->call,
                &(RegistryRange){ .key.kind = backup->kind,
                                  .after = *rest ? rest : NULL,
                                  .limit = is_large ? READ_LARGE_RECORDS : READ_RECORDS },
                on_records);
}

static uint64_t origin_of(const ApiCall *call, const RegistryPage *page) {
        return page->n_records > 0 && !page->records->is_bad
                       ? page->records->origin.revision
                       : (uint64_t)registry_base(call->api->registry);
}

static int on_origin(ApiCall *call, const RegistryPage *page) {
        const uint64_t origin = origin_of(call, page);
        BackupCall *backup = backup_of(call);
        char revision[24], at[24];
        int r;

        (void)snprintf(revision, sizeof(revision), "%" PRIu64, origin + (uint64_t)page->revision);
        (void)snprintf(at, sizeof(at), "%" PRIu64, api_call_wall_s(call));
        r = add_fact(backup, "at", at);
        r = r ?: add_fact(backup, "revision", revision);
        r = r ?: add_fact(backup, "prefix", registry_prefix(call->api->registry));
        if (r < 0)
                return r;

        /* Log the backup like a change, since it hands out everything that the cluster has. */
        call->change = API_CHANGE_MADE;
        api_call_log(call, (LogSubject){ .action = "backup" }, "of all records");
        call->change = API_CHANGE_NONE;
        begin_kind(backup, 0);
        return read_next(backup);
}

/* ---- changed=true. Each release writes its set's list, and each secret its current version. */

static int read_changes(BackupCall *backup, const char *after);

static int on_changes(ApiCall *call, const RegistryPage *page) {
        BackupCall *backup = backup_of(call);
        char revision[24];

        for (size_t i = 0; i < page->n_records; i++) {
                const Record *record = &page->records[i];
                const int r = registry_key_name(call->api->registry, &record->key, backup->after,
                                                sizeof(backup->after));

                if (r < 0)
                        return r;
                if (backup->origin + (uint64_t)record->mod_revision > backup->changed)
                        backup->changed = backup->origin + (uint64_t)record->mod_revision;
        }
        if (page->more)
                return read_changes(backup,
                                    backup->after + strlen(record_format(backup->kind)->word));
        if (backup->kind == RECORD_CURRENT) {
                backup->kind = RECORD_RELEASES;
                return read_changes(backup, NULL);
        }
        (void)snprintf(revision, sizeof(revision), "%" PRIu64, backup->changed);
        return add_fact(backup, "revision", revision)
                       ?: api_call_reply_as(call, 200, "application/octet-stream", &backup->page);
}

static int read_changes(BackupCall *backup, const char *after) {
        return api_call_read(&backup->call,
                             &(RegistryRange){ .key.kind = backup->kind,
                                               .after = after,
                                               .limit = READ_RECORDS,
                                               .keys_only = true },
                             on_changes);
}

static int on_origin_of_changes(ApiCall *call, const RegistryPage *page) {
        BackupCall *backup = backup_of(call);

        backup->origin = origin_of(call, page);
        backup->kind = RECORD_CURRENT;
        return read_changes(backup, NULL);
}

static int backup_start(ApiCall *call) {
        _cleanup_(freep) char *token = http_exchange_parameter(call->exchange, "nextPageToken", 0);
        BackupCall *backup = backup_of(call);

        backup->page = buf_make(PAGE_MAX_BYTES);
        if (!token && !http_exchange_query(call->exchange))
                return api_call_read(call, &(RegistryRange){ .key.kind = RECORD_ORIGIN },
                                     on_origin);
        if (streq_optional(http_exchange_query(call->exchange), "changed=true"))
                return api_call_read(call, &(RegistryRange){ .key.kind = RECORD_ORIGIN },
                                     on_origin_of_changes);
        if (token && read_token(backup, token))
                return read_next(backup);
        return api_call_error(call, 400,
                              "give either changed=true, or nextPageToken as the last page has it");
}

const ApiHandler api_backup = { backup_start, sizeof(BackupCall), .done = backup_done,
                                .is_consistent = true };
