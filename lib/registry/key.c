/* SPDX-License-Identifier: Apache-2.0 */

/* Keys and values of records.
 *
 * A key consists of the prefix, a word for the kind, and up to three parts without slashes, as
 * record_format() says. Anything may have written to the store: an unknown key or an invalid value
 * is reported once and then ignored, and never prevents other records from being read.
 */

#include <stdio.h>
#include <sys/param.h>

#include "lib/base/text.h"
#include "lib/registry/private.h"
#include "lib/unit/options/endpoint.h"

bool record_key_is_complete(const RecordKey *key) {
        const RecordFormat *format = record_format(key->kind);

        return (!(format->flags & RECORD_HAS_MACHINE) || key->machine) &&
               (!format->is_name || key->unit);
}

static int encode_endpoint(const Registry *registry, const RecordKey *key, Buf *out) {
        const char *word = record_format(key->kind)->word;
        EndpointLabels labels;

        if (!record_key_is_complete(key))
                return buf_printf(out, "%s%s%s%s", registry->prefix, word, key->dns_name ?: "",
                                  key->dns_name ? "/" : "");
        (void)endpoint_labels(key->unit, &labels);
        return buf_printf(out, "%s%s%s/%s/%s", registry->prefix, word, labels.name, key->machine,
                          key->unit);
}

int record_key_encode(const Registry *registry, const RecordKey *key, Buf *out) {
        const RecordFormat *format = record_format(key->kind);
        const char *name = format->is_name && key->unit ? key->unit : "";

        if (format->flags & RECORD_HAS_DNS_NAME)
                return encode_endpoint(registry, key, out);
        if (!(format->flags & RECORD_HAS_MACHINE))
                return buf_printf(out, "%s%s%s", registry->prefix, format->word, name);
        if (!key->machine)
                return buf_printf(out, "%s%s", registry->prefix, format->word);
        return buf_printf(out, "%s%s%s%s%s", registry->prefix, format->word, key->machine,
                          format->is_name ? "/" : "", name);
}

int registry_key_name(const Registry *registry, const RecordKey *key, char *ret_name,
                      size_t n_bytes) {
        const size_t n_prefix = strlen(registry->prefix);
        _cleanup_(buf_done) Buf text = buf_make(n_prefix + n_bytes - 1);
        int r = record_key_encode(registry, key, &text);

        if (r == 0)
                (void)snprintf(ret_name, n_bytes, "%s", text.data + n_prefix);
        return r;
}

/* Appends the first key after all keys that begin with `prefix`. `prefix` ends in a slash, so its last
 * byte can always be incremented. */
static int append_end(const Buf *prefix, Buf *end) {
        const int r = buf_append(end, prefix->data, prefix->n_bytes);

        if (r == 0)
                end->data[end->n_bytes - 1]++;
        return r;
}

int record_key_range(const Registry *registry, const RecordKey *records, Buf *key, Buf *end) {
        const int r = record_key_encode(registry, records, key);

        return r < 0 || record_key_is_complete(records) ? r : append_end(key, end);
}

int record_word_range(const Registry *registry, const char *word, Buf *key, Buf *end) {
        return buf_printf(key, "%s%s", registry->prefix, word) ?: append_end(key, end);
}

int record_key_append_next(Buf *out, StoreBytes key) {
        return buf_append(out, key.data, key.n_bytes) ?: buf_append(out, "", 1);
}

bool record_key_has_word(const Registry *registry, StoreBytes key, RecordKind kind) {
        const size_t n_prefix = strlen(registry->prefix);
        const char *word = record_format(kind)->word;

        return key.n_bytes >= n_prefix + strlen(word) &&
               memcmp((const char *)key.data + n_prefix, word, strlen(word)) == 0;
}

static uint64_t digest_bad(const char *key, int64_t revision) {
        uint64_t digest = (uint64_t)revision * UINT64_C(0x9e3779b97f4a7c15);

        return text_digest(digest, key, strlen(key)) ?: 1;
}

char *record_key_printable(const StoreBytes *key) {
        char *text = strndup(key->data, key->n_bytes);

        if (text)
                text_mask(text);
        return text;
}

/* Reports a bad record, unless that was done before or too many were reported recently. Makes
 * the key printable. */
static void registry_report_bad(Registry *registry, char *key, int64_t revision, const char *why) {
        uint64_t digest = digest_bad(key, revision), now_us = loop_now_us(registry->loop);
        size_t slot = registry->n_reported % REGISTRY_N_REPORTED;

        if (!registry->reported)
                registry->reported = calloc(REGISTRY_N_REPORTED, sizeof(*registry->reported));
        if (!registry->reported)
                return;

        for (size_t i = 0; i < REGISTRY_N_REPORTED; i++)
                if (registry->reported[i].digest == digest)
                        return;

        if (registry->n_reported >= REGISTRY_N_REPORTED &&
            now_us - registry->reported[slot].at_us < REGISTRY_REPORTED_US)
                return;

        registry->reported[slot] = (RegistryReported){ digest, now_us };
        registry->n_reported++;
        text_mask(key);
        if (registry->on_bad)
                registry->on_bad(key, why, registry->on_bad_userdata);
}

void removed_slot(const char *unit, char ret_slot[REMOVED_SLOT_BYTES]) {
        char hash[UNIT_HASH_BYTES];

        unit_text_hash(unit, strlen(unit), hash);
        memcpy(ret_slot, hash, REMOVED_SLOT_BYTES - 1);
        ret_slot[REMOVED_SLOT_BYTES - 1] = '\0';
}

static bool has_own_dns_name(const RecordKey *key) {
        EndpointLabels labels;

        return endpoint_labels(key->unit, &labels) && streq(labels.name, key->dns_name);
}

/* Splits "name/machine/unit", "machine/unit" or a single part, in place. Returns whether the parts are
 * valid for the kind. */
static bool record_key_split(const RecordFormat *format, char *parts, RecordKey *key) {
        if (format->flags & RECORD_HAS_DNS_NAME)
                key->dns_name = strsep(&parts, "/");
        if (format->flags & RECORD_HAS_MACHINE)
                key->machine = format->is_name ? strsep(&parts, "/") : parts;
        if (key->machine && !record_machine_id_is_valid(key->machine))
                return false;
        if (!format->is_name)
                return key->machine || *parts == '\0';

        key->unit = parts;
        return parts && format->is_name(parts) && (!key->dns_name || has_own_dns_name(key));
}

static int record_key_decode(const Registry *registry, char *text, RecordKey *ret_key) {
        size_t n_prefix = strlen(registry->prefix);

        if (strncmp(text, registry->prefix, n_prefix) != 0)
                return -EBADMSG;
        text += n_prefix;

        for (RecordKind kind = 0; kind < _RECORD_KIND_MAX; kind++) {
                const RecordFormat *format = record_format(kind);
                RecordKey key = { .kind = kind };

                if (*text != *format->word || !begins_with(text, format->word))
                        continue;
                if (!record_key_split(format, text + strlen(format->word), &key))
                        return -EBADMSG;
                *ret_key = key;
                return 0;
        }

        return -EBADMSG;
}

static int value_decode(Record *record, Diag *diag) {
        const RecordFormat *format = record_format(record->key.kind);
        char hash[UNIT_HASH_BYTES];

        if (format->schema)
                return schema_decode(format->schema, record->text, record->n_text_bytes,
                                     record->value, diag);
        if (!(format->flags & RECORD_IS_FILE))
                return 0;

        unit_text_hash(record->text, record->n_text_bytes, hash);
        if (!streq(hash, record->key.unit))
                return diag_set(diag, -EBADMSG, "the content has the hash %s", hash);
        return 0;
}

int record_decode(Registry *registry, const StoreKv *kv, bool is_deleted, bool keys_only,
                  Record *ret_record) {
        _cleanup_(freep) char *strings = NULL;
        Record record = {
                .is_deleted = is_deleted,
                .create_revision = kv->create_revision,
                .mod_revision = kv->mod_revision,
                .lease = kv->lease,
                .text = kv->value.data,
                .n_text_bytes = kv->value.n_bytes,
        };
        /* A key that is too long to be one of fleet's is truncated. */
        const size_t n_key_bytes = MIN(kv->key.n_bytes, REGISTRY_KEY_MAX_BYTES - 1);
        char key[REGISTRY_KEY_MAX_BYTES];
        Diag diag;
        int r;

        *diag.message = '\0'; /* zeroing all of `diag` slows a list of 450,000 records */
        memcpy(key, kv->key.data, n_key_bytes);
        key[n_key_bytes] = '\0';
        strings = strdup(key);
        if (!strings)
                return -ENOMEM;

        if (strlen(key) != kv->key.n_bytes ||
            record_key_decode(registry, strings, &record.key) < 0) {
                registry_report_bad(registry, key, kv->mod_revision, "not one of fleet's keys");
                return -EBADMSG;
        }

        r = is_deleted || keys_only ? 0 : value_decode(&record, &diag);
        if (r == -ENOMEM)
                return r;
        if (r < 0) {
                /* Put the reason after the key in one new allocation, and split the key again. */
                free(strings);
                strings = text_format("%s%c%s", key, '\0', diag.message);
                if (!strings)
                        return -ENOMEM;
                (void)record_key_decode(registry, strings, &record.key);
                record.is_bad = true;
                record.why_bad = strings + n_key_bytes + 1;
                registry_report_bad(registry, key, kv->mod_revision, diag.message);
        }

        record.strings = TAKE(strings);
        *ret_record = record;
        return 0;
}

void record_done(Record *record) {
        const Schema *schema = record_format(record->key.kind)->schema;

        if (schema)
                schema_done(schema, record->value);
        free(TAKE(record->strings));
}
