/* SPDX-License-Identifier: Apache-2.0 */

#include "api/keys/table.h"

#include <stdio.h>

#include "lib/base/collections/array.h"
#include "lib/base/macro.h"
#include "lib/base/text.h"
#include "lib/unit/unit-file.h"

static const char revoked_word[] = "revoked";

void key_table_done(KeyTable *table) {
        free(table->items);
        *table = (KeyTable){ 0 };
}

static bool is_before(const void *item, const void *fingerprint) {
        return strcmp(((const KnownKey *)item)->fingerprint, fingerprint) < 0;
}

static size_t position_of(const KeyTable *table, const char *fingerprint) {
        return sorted_position(fingerprint, table->items, table->n_items, sizeof(KnownKey),
                               is_before);
}

static KnownKey *find(const KeyTable *table, const char *fingerprint) {
        size_t i = position_of(table, fingerprint);

        return i < table->n_items && streq(table->items[i].fingerprint, fingerprint)
                       ? &table->items[i]
                       : NULL;
}

const KnownKey *key_table_find(const KeyTable *table, const char *fingerprint) {
        return find(table, fingerprint);
}

const char *key_table_refusal(const KeyTable *table, const char *fingerprint) {
        const KnownKey *key = find(table, fingerprint);

        if (key && key->is_revoked)
                return "the key has been revoked";
        if (table->is_incomplete)
                return "the server does not know which keys are revoked until it has read the store";
        return NULL;
}

/* Returns whether anything has changed. */
static bool key_set(KnownKey *key, Role role, bool is_revoked, uint64_t now_us) {
        const bool is_changed = !key->is_revoked && (is_revoked || role != key->role);

        key->is_stored = is_revoked || !key->is_revoked;
        if (!is_changed)
                return false;

        if (is_revoked || role < key->role || role_is_limited(key->role))
                key->lowered_us = now_us;
        key->is_revoked = is_revoked;
        key->role = is_revoked ? ROLE_NONE : role;
        return true;
}

/* Streams keep the sets with which they began, so other limits must close the key's connections.
 * Returns whether they differ. */
static bool key_set_limits(KnownKey *key, const KeyRecord *record, uint64_t now_us) {
        const uint64_t before = key->limits;

        if (!record || record->sets.n_items == 0)
                return false;
        key->limits = 1 + record->may_exec;
        for (size_t i = 0; i < record->sets.n_items; i++)
                key->limits = text_digest(key->limits, record->sets.items[i],
                                          strlen(record->sets.items[i]) + 1);
        if (before == 0 || before == key->limits)
                return false;
        key->lowered_us = now_us;
        return true;
}

int key_table_apply(KeyTable *table, const char *fingerprint, const KeyRecord *record,
                    uint64_t now_us) {
        const Role role = record && record->kind == HOLDER_PERSON ? record->role : ROLE_NONE;
        const bool is_revoked = record && record->revoked_s > 0;
        KnownKey *key = find(table, fingerprint);
        bool is_changed;

        if (!key && !is_revoked && role == ROLE_NONE)
                return 0;
        if (!key && table->n_items == KEY_TABLE_MAX)
                return -ENOBUFS;
        if (!key) {
                key = ARRAY_INSERT(table->items, table->n_items, position_of(table, fingerprint));
                if (!key)
                        return -ENOMEM;
                (void)snprintf(key->fingerprint, sizeof(key->fingerprint), "%s", fingerprint);
        }
        is_changed = key_set_limits(key, record, now_us);
        return key_set(key, role, is_revoked, now_us) || is_changed;
}

void key_table_begin_list(KeyTable *table) {
        for (size_t i = 0; i < table->n_items; i++)
                table->items[i].is_stored = false;
}

bool key_table_end_list(KeyTable *table, uint64_t now_us) {
        bool is_changed = false;

        for (size_t i = 0; i < table->n_items; i++)
                if (!table->items[i].is_stored)
                        is_changed |= key_set(&table->items[i], ROLE_NONE, false, now_us);
        return is_changed;
}

void key_table_settle(KeyTable *table) {
        size_t n = 0;

        for (size_t i = 0; i < table->n_items; i++) {
                table->items[i].lowered_us = 0;
                if (table->items[i].is_revoked || table->items[i].role != ROLE_NONE)
                        table->items[n++] = table->items[i];
        }
        table->n_items = n;
}

const KnownKey *key_table_unstored(const KeyTable *table) {
        for (size_t i = 0; i < table->n_items; i++)
                if (table->items[i].is_revoked && !table->items[i].is_stored)
                        return &table->items[i];
        return NULL;
}

/* The copy on disk */

int key_table_format(const KeyTable *table, Buf *out) {
        const size_t start = out->n_bytes;
        char sum[UNIT_HASH_BYTES];
        int r = 0;

        for (size_t i = 0; r == 0 && i < table->n_items; i++) {
                const KnownKey *key = &table->items[i];

                if (key->is_revoked || key->role != ROLE_NONE)
                        r = buf_printf(out, "%s %s\n", key->fingerprint,
                                       key->is_revoked ? revoked_word : role_to_string(key->role));
        }
        if (r < 0)
                return r;
        unit_text_hash(out->data ? out->data + start : "", out->n_bytes - start, sum);
        return buf_printf(out, "%s\n", sum);
}

static bool has_its_checksum(const char *text, size_t n_bytes) {
        char sum[UNIT_HASH_BYTES];

        if (n_bytes < sizeof(sum))
                return false;
        unit_text_hash(text, n_bytes - sizeof(sum), sum);
        sum[sizeof(sum) - 1] = '\n';
        return memcmp(text + n_bytes - sizeof(sum), sum, sizeof(sum)) == 0;
}

static bool parse_line(KeyTable *table, const char *text, size_t n_bytes) {
        char line[FINGERPRINT_BYTES + sizeof("set-operate")] = "";
        const char *word = line + FINGERPRINT_BYTES;
        KeyRecord record = { .kind = HOLDER_PERSON };

        if (n_bytes >= sizeof(line))
                return false;
        memcpy(line, text, n_bytes);
        line[FINGERPRINT_BYTES - 1] = '\0';
        if (streq(word, revoked_word))
                record.revoked_s = 1;
        else
                record.role = role_from_string(word);
        return fingerprint_is_valid(line) && record.role != _ROLE_MAX &&
               key_table_apply(table, line, &record, 0) >= 0;
}

void key_table_parse(KeyTable *table, const char *text, size_t n_bytes) {
        bool is_whole = has_its_checksum(text, n_bytes);
        const size_t end = n_bytes - (is_whole ? UNIT_HASH_BYTES : 0);

        for (size_t at = 0; at < end;) {
                const char *newline = memchr(text + at, '\n', end - at);
                const size_t n_line = newline ? (size_t)(newline - text) - at : end - at;

                is_whole &= parse_line(table, text + at, n_line);
                at += n_line + 1;
        }

        key_table_begin_list(table);
        table->is_incomplete = !is_whole;
        if (!is_whole)
                (void)key_table_end_list(table, 0);
}
