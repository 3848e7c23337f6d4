/* SPDX-License-Identifier: Apache-2.0 */

/* The requests that list, fetch, set, revert, encrypt again and remove secrets
 * (docs/reference/api.md). */

#include "api/list.h"
#include "api/scope.h"
#include "lib/base/collections/array.h"
#include "lib/base/text.h"
#include "lib/loop/cipher.h"
#include "lib/model/entity/secret.h"
#include "lib/unit/data/backup.h"
#include "lib/unit/options/secret.h"

/* A step that follows a job of the cipher. */
typedef int (*CipherStep)(ApiCall *call, const CipherResult *result);

/* A change of one secret that needs the cipher. Embed it first. */
typedef struct SecretCall {
        ApiCall call;
        CipherCall *cipher; /* owned, or NULL */
        CipherStep then;
} SecretCall;

static RecordKey key_of_current(const ApiCall *call) {
        return (RecordKey){ .kind = RECORD_CURRENT, .unit = call->name };
}

/* The key of one version, or of all versions if `version` is NULL. Borrows from both arguments. */
static RecordKey key_of_version(const ApiCall *call, const char *version) {
        return (RecordKey){ RECORD_SECRET, .machine = call->name, .unit = version };
}

/* Set the action for the log, a static string. If the name is invalid, or the client has come by plain
 * TCP, answers, ends the call and returns false. */
static bool secret_call_admit(ApiCall *call, const char *action) {
        call->logged.action = action;
        if (http_exchange_peer(call->exchange)->kind == HTTP_PEER_ANONYMOUS)
                api_call_error(call, 403,
                               "secrets cannot be changed over plain TCP: use the socket or TLS");
        else if (!secret_name_is_valid(call->name))
                api_call_error(
                        call, 400,
                        "invalid name of a secret: it must have at most %d letters, digits and \"-_.\", and begin with a letter or digit",
                        SECRET_NAME_MAX_BYTES);
        else
                return true;
        return false;
}

static void secret_call_cancel(ApiCall *call) {
        SecretCall *secret = container_of(call, SecretCall, call);

        secret->cipher = cipher_cancel(secret->cipher);
}

static void on_cipher(const CipherResult *result, void *userdata) {
        SecretCall *secret = userdata;

        secret->cipher = NULL;
        api_call_proceed(&secret->call, secret->then(&secret->call, result));
}

/* A step: have the cipher do a job for this secret, then run `then`. */
static int secret_call_cipher(SecretCall *secret, CipherJob job, CipherStep then) {
        job.name = secret->call.name;
        job.userdata = secret;
        secret->then = then;
        return cipher_call(&secret->call.api->cipher, &job, on_cipher, &secret->cipher);
}

/* GET secrets: their names and versions, read at one revision. Not even the ciphertext is sent. */

enum { VERSIONS_PAGE_KEYS = 16 /* each may have CIPHER_DATA_MAX_BYTES */ };

typedef struct SecretsCall {
        ApiCall call;
        SecretList list;
        StrList files; /* for a limited role: the hashes of its units' contents... */
        StrList used;  /* ...and the secrets that these name */
} SecretsCall;

static SecretsCall *secrets_of(ApiCall *call) {
        return container_of(call, SecretsCall, call);
}

static SecretList *list_of(ApiCall *call) {
        return &secrets_of(call)->list;
}

static void secrets_done(ApiCall *call) {
        secret_list_done(list_of(call));
        strlist_done(&secrets_of(call)->files);
        strlist_done(&secrets_of(call)->used);
}

int list_take_secret(SecretList *list, const Record *record) {
        const bool is_current = record->key.kind == RECORD_CURRENT;
        const char *name = is_current ? record->key.unit : record->key.machine;
        SecretEntry *entry = is_current ? NULL : secret_list_find(list, name);

        if (!entry) {
                entry = ARRAY_APPEND(list->items, list->n_items);
                if (!entry || text_copy(name, &entry->name) < 0)
                        return -ENOMEM;
        }
        if (is_current)
                entry->current = record->current;
        if (is_current || record->is_bad)
                return 0;
        if (number_parse(record->key.unit) == entry->current.version) {
                entry->at_s = record->secret.at_s;
                if (text_copy(record->secret.by, &entry->by) < 0)
                        return -ENOMEM;
        }
        if (strlist_add_once(&list->keys, record->secret.key) < 0)
                return -ENOMEM;
        return strlist_add(&entry->versions, record->key.unit);
}

static int list_take(ApiCall *call, const Record *record) {
        const char *name = record->key.kind == RECORD_CURRENT ? record->key.unit
                                                              : record->key.machine;

        if (api_call_is_confined(call) && !strlist_has(&secrets_of(call)->used, name))
                return 0;
        return list_take_secret(list_of(call), record);
}

static int list_answer(ApiCall *call) {
        return api_call_reply_value(call, &secret_list_schema, list_of(call));
}

static int list_read_versions(ApiCall *call) {
        const RegistryRange range = { .key.kind = RECORD_SECRET, .limit = VERSIONS_PAGE_KEYS };

        return api_call_scan(call, (ApiScan){ range, list_take, list_answer });
}

static int list_read_current(ApiCall *call) {
        const RegistryRange range = { .key.kind = RECORD_CURRENT, .limit = STORE_PAGE_KEYS };

        return api_call_scan(call, (ApiScan){ range, list_take, list_read_versions });
}

static void list_file_range(ApiCall *call, size_t i, RegistryRange *range) {
        range->key = (RecordKey){ RECORD_FILE, .unit = secrets_of(call)->files.items[i] };
}

static int list_file_take(ApiCall *call, size_t, const RegistryPage *page) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        const int r = api_page_parse(page, &file);

        return file ? secret_names(file, &secrets_of(call)->used) : r;
}

static int list_read_files(ApiCall *call) {
        return api_call_fetch(call, secrets_of(call)->files.n_items, list_file_range,
                              list_file_take, list_read_current);
}

static void list_unit_range(ApiCall *call, size_t i, RegistryRange *range) {
        range->key = (RecordKey){ RECORD_UNIT, .unit = call->scope.units.items[i] };
}

static int list_unit_take(ApiCall *call, size_t, const RegistryPage *page) {
        const Record *record = api_page_record(page);

        if (!record || record->is_bad)
                return 0;
        return strlist_add_once(&secrets_of(call)->files, record->unit.file);
}

/* Only a limited role has units in its scope. It sees the secrets that they use. */
static int list_start(ApiCall *call) {
        return api_call_fetch(call, call->scope.units.n_items, list_unit_range, list_unit_take,
                              list_read_files);
}

const ApiHandler api_secrets_list = { list_start, sizeof(SecretsCall), .done = secrets_done,
                                      .is_consistent = true };

/* GET secrets/NAME: the ciphertext of one version. This reveals no more than a backup does. */

static int get_on_version(ApiCall *call, const Record *record) {
        if (!record || record->is_bad)
                return api_call_error(call, 404,
                                      "the store does not have that version of the secret %s",
                                      call->name);
        return api_call_reply_value(call, &secret_record_schema, &record->secret);
}

static int get_start(ApiCall *call) {
        _cleanup_(freep) char *version = list_parameter(call->exchange, "version");

        if (!version || !secret_record_version_is_valid(version) ||
            !secret_name_is_valid(call->name))
                return api_call_error(
                        call, 400,
                        "expected the name of a secret, and one of its versions in \"version\"");
        return api_call_get(call, (RecordKey){ RECORD_SECRET, call->name, version },
                            get_on_version);
}

const ApiHandler api_secret_get = { get_start };

/* PUT secrets/NAME gives a secret a value; PATCH makes another stored version the current one.
 * PUT new-secrets/NAME never replaces a value.
 *
 * A PUT first has the cipher compare the value with the current one, so that repeating it makes no new
 * version. Only admins learn the result, and they can obtain every secret anyway. Versions are random:
 * a counter would repeat itself after a removal, or after a restore of the store. */

static const uint64_t version_min = 100000000000; /* all have twelve digits */

typedef struct ValueCall {
        SecretCall secret;
        int64_t mod_revision; /* of current/<name>; 0 = it does not exist */
        CurrentRecord stored; /* zeroed if it is missing or damaged */
        CurrentRecord wanted;
        uint64_t replaces; /* PATCH: the version that must be the current one */
        const char *by;    /* owned, or NULL */
        uint8_t *value;    /* PUT: the clear text; owned */
        size_t n_bytes;
        bool only_creates;
} ValueCall;

static ValueCall *value_of(ApiCall *call) {
        return container_of(call, ValueCall, secret.call);
}

static void value_done(ApiCall *call) {
        ValueCall *set = value_of(call);

        if (set->value)
                explicit_bzero(set->value, set->n_bytes);
        free(set->value);
        free_text(set->by);
}

static void value_take_current(ValueCall *set, const Record *record) {
        set->mod_revision = record ? record->mod_revision : 0;
        set->stored = record ? record->current : (CurrentRecord){ 0 };
}

static int value_read_version(ApiCall *call, uint64_t version, ApiRecordStep then) {
        char room[SECRET_VERSION_BYTES];

        return api_call_get(call, key_of_version(call, secret_version_format(version, room)), then);
}

static void value_begin_write(ApiCall *call) {
        const ValueCall *set = value_of(call);
        RegistryWrite *txn = &call->write;
        const RecordKey key = key_of_current(call);

        api_call_begin_write(call);
        registry_write_if_modified_at(txn, key, set->mod_revision);
        registry_write_put(txn, &(Record){ key, .current = set->wanted });
        if (set->mod_revision > 0)
                registry_write_put(txn, &(Record){ { RECORD_BLOB, .unit = SECRET_NOTICE_HASH },
                                                   .text = SECRET_NOTICE_TEXT,
                                                   .n_text_bytes = strlen(SECRET_NOTICE_TEXT) });
}

static int put_reply(ValueCall *set, CurrentRecord current) {
        const SecretEntry entry = { .name = set->secret.call.name,
                                    .current = current,
                                    .is_unchanged = current.version != set->wanted.version };

        /* Have the request logged even if it has changed nothing. */
        set->secret.call.change = API_CHANGE_SENT;
        return api_call_reply_value(&set->secret.call, &secret_entry_schema, &entry);
}

static int put_on_written(ApiCall *call) {
        return put_reply(value_of(call), value_of(call)->wanted);
}

static int put_on_encrypted(ApiCall *call, const CipherResult *result) {
        ValueCall *set = value_of(call);
        char room[SECRET_VERSION_BYTES];
        const RecordKey key = key_of_version(call,
                                             secret_version_format(set->wanted.version, room));

        if (result->status < 0)
                return api_call_error(call, result->status == -ENOKEY ? 409 : 500,
                                      "cannot encrypt the secret %s: %s", call->name,
                                      result->why.message);
        set->wanted.former = set->stored.version;
        value_begin_write(call);
        registry_write_put(&call->write,
                           &(Record){ key, .secret = { .key = result->key,
                                                       .data = result->data,
                                                       .by = set->by,
                                                       .at_s = api_call_wall_s(call) } });
        return api_call_save(call, put_on_written);
}

static int encrypt_value(ValueCall *set) {
        if (set->only_creates && set->mod_revision > 0)
                return api_call_error(
                        &set->secret.call, 412,
                        "the secret %s exists, and its value differs or cannot be decrypted",
                        set->secret.call.name);
        return secret_call_cipher(&set->secret,
                                  (CipherJob){ CIPHER_ENCRYPT, .version = set->wanted.version,
                                               .input = set->value, .n_input_bytes = set->n_bytes },
                                  put_on_encrypted);
}

/* Runs in the cipher's child process. Takes constant time, so as not to reveal a matching prefix. */
static int compare_value(const void *value, size_t n_bytes, void *userdata, Diag *) {
        const ValueCall *set = userdata;
        volatile uint8_t difference = n_bytes != set->n_bytes;

        for (size_t i = 0; i < n_bytes && i < set->n_bytes; i++)
                difference |= ((const uint8_t *)value)[i] ^ set->value[i];
        return difference ? -ESTALE : 0;
}

/* Stores a new version if the value differs, or if the old one cannot be decrypted (a lost key). */
static int put_on_compared(ApiCall *call, const CipherResult *result) {
        ValueCall *set = value_of(call);

        if (result->status == 0)
                return put_reply(set, set->stored);
        return encrypt_value(set);
}

static int put_on_version(ApiCall *call, const Record *record) {
        ValueCall *set = value_of(call);

        if (!record || record->is_bad)
                return encrypt_value(set);
        return secret_call_cipher(
                &set->secret,
                (CipherJob){ CIPHER_DECRYPT, .version = set->stored.version,
                             .key = record->secret.key, .input = record->secret.data,
                             .n_input_bytes = strlen(record->secret.data), .use = compare_value },
                put_on_compared);
}

static int put_on_current(ApiCall *call, const Record *record) {
        ValueCall *set = value_of(call);

        value_take_current(set, record);
        if (set->stored.version == 0)
                return encrypt_value(set);
        return value_read_version(call, set->stored.version, put_on_version);
}

static int put_read(ApiCall *call) {
        return api_call_get(call, key_of_current(call), put_on_current);
}

static int put_start(ApiCall *call) {
        ValueCall *set = value_of(call);
        const char *body = http_exchange_body(call->exchange, &set->n_bytes);

        if (set->n_bytes == 0 || set->n_bytes > CIPHER_VALUE_MAX_BYTES)
                return api_call_error(call, set->n_bytes == 0 ? 400 : 413,
                                      "the value of a secret must have from 1 to %d bytes",
                                      CIPHER_VALUE_MAX_BYTES);
        if (!secret_call_admit(call, "secret-set"))
                return 0;
        set->value = malloc(set->n_bytes);
        if (!set->value)
                return -ENOMEM;
        memcpy(set->value, body, set->n_bytes);
        explicit_bzero((char *)body, set->n_bytes);

        set->wanted.version = version_min +
                              env_random_below(loop_env(api_call_loop(call)), 9 * version_min);
        set->by = http_exchange_parameter(call->exchange, "by", 0);
        if (set->by && strlen(set->by) > VERSION_BY_MAX_BYTES)
                return api_call_error(call, 400, "\"by\" is longer than %d bytes",
                                      VERSION_BY_MAX_BYTES);
        if (api_call_name_author(call, &set->by) < 0)
                return -ENOMEM;
        return api_call_attempt(call);
}

const ApiHandler api_secret_put = { put_start, sizeof(ValueCall), .attempt = put_read,
                                    .cancel = secret_call_cancel, .done = value_done };

static int create_start(ApiCall *call) {
        value_of(call)->only_creates = true;
        return put_start(call);
}

const ApiHandler api_secret_create = { create_start, sizeof(ValueCall), .attempt = put_read,
                                       .cancel = secret_call_cancel, .done = value_done };

static int revert_on_version(ApiCall *call, const Record *record) {
        if (!record || record->is_bad)
                return api_call_error(call, 409,
                                      "the store no longer has that version of the secret %s",
                                      call->name);
        value_begin_write(call);
        registry_write_if_present(&call->write, record->key);
        return api_call_commit(call);
}

static int revert_on_current(ApiCall *call, const Record *record) {
        ValueCall *set = value_of(call);

        value_take_current(set, record);
        if (set->stored.version == 0)
                return api_call_error(call, 404, "the cluster has no secret %s", call->name);
        if (set->stored.version == set->wanted.version)
                return api_call_reply(call, 204, NULL);
        if (set->stored.version != set->replaces)
                return api_call_error(call, 409, "somebody else has set the secret %s meanwhile",
                                      call->name);
        return value_read_version(call, set->wanted.version, revert_on_version);
}

static int revert_read(ApiCall *call) {
        return api_call_get(call, key_of_current(call), revert_on_current);
}

static int revert_start(ApiCall *call) {
        ValueCall *set = value_of(call);
        SecretRevert asked = { 0 };

        if (!api_call_decode_json(call, &secret_revert_schema, &asked))
                return 0;
        set->wanted.version = asked.version;
        set->replaces = asked.replaces;
        if (asked.version == 0 || asked.replaces == 0)
                return api_call_error(call, 400, "\"version\" and \"replaces\" must be given");
        if (!secret_call_admit(call, "secret-revert"))
                return 0;
        return api_call_attempt(call);
}

const ApiHandler api_secret_revert = { revert_start, sizeof(ValueCall), .attempt = revert_read };

/* POST secrets/NAME: encrypts each version of a secret with this machine's first key, one after the
 * other. The versions keep their numbers, so no unit changes. */

typedef struct ReencryptCall {
        SecretCall secret;
        char after[SECRET_VERSION_BYTES];   /* the last version that is done; empty = none */
        char version[SECRET_VERSION_BYTES]; /* the version being encrypted again... */
        SecretRecord record;                /* ...its record, owned... */
        int64_t mod_revision;               /* ...and its revision */
} ReencryptCall;

static ReencryptCall *reencrypt_of(ApiCall *call) {
        return container_of(call, ReencryptCall, secret.call);
}

static void reencrypt_done(ApiCall *call) {
        secret_record_done(&reencrypt_of(call)->record);
}

static int reencrypt_next(ApiCall *call) {
        ReencryptCall *self = reencrypt_of(call);

        memcpy(self->after, self->version, sizeof(self->after));
        return api_call_attempt(call);
}

static int reencrypt_on_encrypted(ApiCall *call, const CipherResult *result) {
        ReencryptCall *self = reencrypt_of(call);
        Record record = { key_of_version(call, self->version),
                          .secret = self->record }; /* borrows */

        if (result->status < 0)
                return api_call_error(call, result->status == -ENOKEY ? 409 : 500,
                                      "cannot encrypt version %s of the secret %s again: %s",
                                      self->version, call->name, result->why.message);
        if (streq(result->key, self->record.key))
                return reencrypt_next(call);
        record.secret.key = result->key;
        record.secret.data = result->data;
        api_call_begin_write(call);
        registry_write_if_modified_at(&call->write, record.key, self->mod_revision);
        registry_write_put(&call->write, &record);
        return api_call_save(call, reencrypt_next);
}

static int reencrypt_on_version(ApiCall *call, const RegistryPage *page) {
        ReencryptCall *self = reencrypt_of(call);
        const Record *record = page->records;
        uint64_t version;

        if (page->n_records == 0)
                return api_call_reply(call, 204, NULL);
        version = number_parse(record->key.unit);
        (void)secret_version_format(version, self->version);
        self->mod_revision = record->mod_revision;
        secret_record_done(&self->record);

        if (record->is_bad)
                return reencrypt_next(call);
        if (secret_record_copy(&record->secret, &self->record) < 0)
                return -ENOMEM;
        return secret_call_cipher(&self->secret,
                                  (CipherJob){ CIPHER_REENCRYPT, .version = version,
                                               .key = self->record.key, .input = self->record.data,
                                               .n_input_bytes = strlen(self->record.data) },
                                  reencrypt_on_encrypted);
}

static int reencrypt_read(ApiCall *call) {
        const ReencryptCall *self = reencrypt_of(call);
        const RegistryRange range = { .key = key_of_version(call, NULL),
                                      .after = *self->after ? self->after : NULL,
                                      .limit = 1 };

        return api_call_read(call, &range, reencrypt_on_version);
}

static int reencrypt_start(ApiCall *call) {
        if (!secret_call_admit(call, "secret-reencrypt"))
                return 0;
        return api_call_attempt(call);
}

const ApiHandler api_secret_reencrypt = { reencrypt_start, sizeof(ReencryptCall),
                                          .attempt = reencrypt_read, .cancel = secret_call_cancel,
                                          .done = reencrypt_done };

/* DELETE secrets/NAME: removes all versions of a secret, unless a unit uses (pins) one.
 *
 * It reads the unit files, the units if a file pins the secret, and the versions, all at one revision.
 * Giving a unit a file always rewrites that file, so the removal requires that no file was written
 * since. */

enum {
        FILES_PAGE_KEYS = 16,
        REMOVALS_MAX = 64, /* versions that one transaction removes */
};

typedef struct RemoveCall {
        ApiCall call;
        const char *user; /* owned: a unit that has one of `files`, or NULL */
        StrList files;    /* hashes of the unit files that need the secret */
        bool has_more;    /* versions remain after the present transaction */
} RemoveCall;

static RemoveCall *remove_of(ApiCall *call) {
        return container_of(call, RemoveCall, call);
}

static void remove_done(ApiCall *call) {
        free_text(remove_of(call)->user);
        strlist_done(&remove_of(call)->files);
}

static int remove_on_written(ApiCall *call) {
        if (remove_of(call)->has_more)
                return api_call_attempt(call);
        return api_call_reply(call, 204, NULL);
}

static int remove_on_versions(ApiCall *call, const RegistryPage *page) {
        RemoveCall *self = remove_of(call);
        RegistryWrite *txn = &call->write;

        api_call_begin_write(call);
        registry_write_if_unchanged_since(txn, (RecordKey){ .kind = RECORD_FILE }, "0", "g",
                                          page->revision);
        registry_write_if_unchanged_since(txn, (RecordKey){ .kind = RECORD_CURRENT }, call->name,
                                          call->name, page->revision);
        registry_write_delete(txn, key_of_current(call));
        for (size_t i = 0; i < page->n_records; i++)
                registry_write_delete(txn, page->records[i].key);
        self->has_more = page->more;
        return api_call_save(call, remove_on_written);
}

static int remove_read_versions(ApiCall *call) {
        const RemoveCall *self = remove_of(call);
        const RegistryRange range = { .key = key_of_version(call, NULL),
                                      .limit = REMOVALS_MAX,
                                      .keys_only = true };

        if (self->user)
                return api_call_error(call, 409,
                                      "%s uses the secret %s: change or destroy the unit first",
                                      self->user, call->name);
        return api_call_read(call, &range, remove_on_versions);
}

static int remove_take_unit(ApiCall *call, const Record *record) {
        RemoveCall *self = remove_of(call);
        const UnitRecord *unit = &record->unit;

        if (!strlist_has(&self->files, unit->file) &&
            !(unit->rollout && strlist_has(&self->files, unit->rollout->former)))
                return 0;
        call->scan.is_stopped = true;
        return text_copy(record->key.unit, &self->user);
}

static int remove_take_file(ApiCall *call, const Record *record) {
        RemoveCall *self = remove_of(call);
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        int r;

        if (record->is_bad || record->n_text_bytes == 0)
                return 0;
        r = unit_file_parse(record->text, record->n_text_bytes, &file, NULL);
        if (r < 0)
                return r == -ENOMEM ? r : 0;
        if (secret_pinned(file, call->name) > 0 ||
            (streq(call->name, TRANSFER_SECRET) && backup_calendar(file)))
                return strlist_add(&self->files, record->key.unit);
        return 0;
}

static int remove_read_units(ApiCall *call) {
        const RegistryRange range = { .key.kind = RECORD_UNIT, .limit = STORE_PAGE_KEYS };

        if (remove_of(call)->files.n_items == 0)
                return remove_read_versions(call);
        return api_call_scan(call, (ApiScan){ range, remove_take_unit, remove_read_versions });
}

static int remove_read(ApiCall *call) {
        const RegistryRange range = { .key.kind = RECORD_FILE, .limit = FILES_PAGE_KEYS };

        strlist_done(&remove_of(call)->files);
        return api_call_scan(call, (ApiScan){ range, remove_take_file, remove_read_units });
}

static int remove_start(ApiCall *call) {
        if (!secret_call_admit(call, "secret-remove"))
                return 0;
        return api_call_attempt(call);
}

const ApiHandler api_secret_delete = { remove_start,
                                       sizeof(RemoveCall),
                                       .attempt = remove_read,
                                       .done = remove_done,
                                       .fail = api_call_retry_if_compacted,
                                       .is_consistent = true };
