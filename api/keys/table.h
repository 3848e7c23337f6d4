/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A machine's copy of the key/ records: the roles of people's keys, and the revoked keys. Roles follow
 * the store, but a revocation is never forgotten, whatever the store says later. Pure. */

#include "lib/base/buf.h"
#include "lib/model/record/access.h"

enum {
        KEY_TABLE_MAX = 2 * KEYS_MAX, /* leaves room for revoking keys that others have issued */
        KEY_TABLE_TEXT_MAX_BYTES = (KEY_TABLE_MAX + 1) * 80, /* for key_table_format() */
};

/* A key that has a role, is revoked, or has just lost its role. */
typedef struct KnownKey {
        char fingerprint[FINGERPRINT_BYTES];
        bool is_revoked;
        bool is_stored; /* the store is known to agree with this entry */
        Role role;
        uint64_t limits; /* a digest of its sets and of `exec`; 0 until the store has named sets */
        uint64_t lowered_us; /* when it was revoked or demoted; 0 after key_table_settle() */
} KnownKey;

/* Zeroed, it is empty. */
typedef struct KeyTable {
        KnownKey *items; /* owned; sorted */
        size_t n_items;
        bool is_incomplete; /* revocations may be missing, so every key is refused */
} KeyTable;

/* Free the members and zero them. */
void key_table_done(KeyTable *table);

/* The entry of a key, or NULL. Borrowed until the table changes. */
const KnownKey *key_table_find(const KeyTable *table, const char *fingerprint);

/* Why this key is refused regardless of its role, as a static message for its holder; NULL if it is not
 * refused. Used by the API, and by the server of the built-in store. */
const char *key_table_refusal(const KeyTable *table, const char *fingerprint);

/* Apply the store's record of a key; `record` is NULL if it is missing or unreadable. Returns 1 if a
 * role, limit or revocation has changed, 0 if not, -ENOMEM, or -ENOBUFS if the table is full. */
[[nodiscard]] int key_table_apply(KeyTable *table, const char *fingerprint, const KeyRecord *record,
                                  uint64_t now_us);

/* Call before and after applying a full list from the store. Keys that were not applied in between lose
 * their role; key_table_end_list() returns whether there were any. */
void key_table_begin_list(KeyTable *table);
bool key_table_end_list(KeyTable *table, uint64_t now_us);

/* Clear `lowered_us` in all keys. Call once the connections of revoked and demoted keys are closed. */
void key_table_settle(KeyTable *table);

/* A revoked key whose revocation the store lacks, or NULL. */
const KnownKey *key_table_unstored(const KeyTable *table);

/* Append the text of the copy on disk: a line for each key, then a checksum. Returns as buf_printf().
 */
[[nodiscard]] int key_table_format(const KeyTable *table, Buf *out);

/* Parse the output of key_table_format() into an empty table. If it is damaged or memory runs out, the
 * table is incomplete, and has the revocations that could be read but no roles. */
void key_table_parse(KeyTable *table, const char *text, size_t n_bytes);
