/* SPDX-License-Identifier: Apache-2.0 */

/* Copies a cluster's records.
 *
 *    target: closed, emptied   source: closed    target: records, origin   source: checked again
 *    --> (one transaction) --> (only to move) --> (pages, transactions) --> target: counted, opened
 *
 * Every transaction into the target compares that it is still closed by this copy. So one that
 * arrives late, when the target is open and in use, changes nothing; and none is lost, because a
 * transaction with an unknown outcome is repeated.
 *
 * Records with a lease are not copied, unless the cluster is moved: then the records that machines
 * write about themselves are copied, with leases of the same IDs. Records that concern only one
 * store are never copied.
 */

#include "lib/registry/migrate.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "lib/base/array.h"
#include "lib/registry/key.h"
#include "lib/registry/migrate-side.h"

enum {
        PAGE_KEYS = 1000,
        PAGE_MAX_BYTES = 256 * 1024 * 1024,
        CHUNK_OPS = 100,
        CHUNK_BYTES = 1000 * 1000,
};

/* A record being copied. */
typedef struct PageEntry {
        size_t key, n_key_bytes; /* offsets in MigratePage.bytes */
        size_t value, n_value_bytes;
        int64_t lease;
} PageEntry;

typedef struct MigratePage {
        PageEntry entries[PAGE_KEYS];
        size_t n_entries;
        Buf bytes;
        Buf next; /* first key of the next page */
} MigratePage;

/* How a copy treats a record. */
typedef enum Class {
        CLASS_LASTING, /* copied */
        CLASS_MACHINE, /* copied when moving, if it has a lease */
        CLASS_STATE,
        CLASS_ENDPOINT, /* goes with its state */
        CLASS_LOCAL,    /* concerns only this store: never copied */
} Class;

typedef struct Migration {
        const RegistryMigrateOptions *options;
        MigrateSide from, to;
        RegistryMigrateReport report;
        MigratePage *page; /* owned */
        int64_t *leases;   /* owned: those granted in the target */
        size_t n_leases;
        int64_t base;       /* the source's own `origin`, added to its revision */
        size_t n_history;   /* of the records copied, those of the history */
        size_t n_lasting;   /* recheck of the source: the number of lasting records... */
        int64_t last;       /* ...and the revision of their last change */
        size_t n_in_target; /* records counted in the target */
} Migration;

/* Selecting records */

static bool key_is(const MigrateSide *side, RecordKey key, const StoreBytes *bytes) {
        _cleanup_(buf_done) Buf encoded = buf_make(REGISTRY_KEY_MAX_BYTES);

        return record_key_encode(side->registry, &key, &encoded) == 0 &&
               bytes->n_bytes >= encoded.n_bytes &&
               (record_key_is_complete(&key) ? bytes->n_bytes == encoded.n_bytes : true) &&
               memcmp(bytes->data, encoded.data, encoded.n_bytes) == 0;
}

/* It is copied. But it lags behind the other records, so its changes are no reason to copy again. */
static bool is_history(const MigrateSide *side, const StoreKv *kv) {
        return key_is(side, (RecordKey){ .kind = RECORD_BATCH }, &kv->key) ||
               key_is(side, (RecordKey){ .kind = RECORD_HEAD }, &kv->key) ||
               key_is(side, (RecordKey){ .kind = RECORD_INDEX }, &kv->key);
}

static Class classify(const MigrateSide *side, const StoreKv *kv) {
        for (RecordKind kind = 0; kind < _RECORD_KIND_MAX; kind++)
                if (record_format(kind)->flags & RECORD_IS_LOCAL &&
                    key_is(side, (RecordKey){ .kind = kind }, &kv->key))
                        return CLASS_LOCAL;
        if (kv->lease == 0)
                return CLASS_LASTING;
        if (key_is(side, (RecordKey){ .kind = RECORD_MACHINE }, &kv->key))
                return CLASS_MACHINE;
        if (key_is(side, (RecordKey){ .kind = RECORD_ENDPOINT }, &kv->key))
                return CLASS_ENDPOINT;
        if (key_is(side, (RecordKey){ .kind = RECORD_STATE }, &kv->key))
                return CLASS_STATE;
        return CLASS_LOCAL;
}

/* Notes where the next page begins. */
static int note_next(Buf *next, const StoreReply *reply) {
        const StoreBytes *last;
        int r;

        /* No valid store reports more keys after an empty page. */
        if (reply->n_kvs == 0)
                return -EBADMSG;

        last = &reply->kvs[reply->n_kvs - 1].key;
        buf_clear(next);
        r = buf_append(next, last->data, last->n_bytes);
        return r < 0 ? r : buf_append(next, "", 1);
}

/* Calls `take` for each page of the keys below the prefix, as of `revision`, and then `then`, if
 * given. Returns 0 or a negative errno with a message. */
static int side_list(MigrateSide *side, int64_t revision, bool keys_only,
                     int (*take)(void *userdata, const StoreReply *reply),
                     int (*then)(Migration *copy, Diag *diag), Migration *copy, Diag *diag) {
        StoreRange range = { .end = migrate_bytes(&side->end),
                             .revision = revision,
                             .limit = PAGE_KEYS,
                             .keys_only = keys_only };
        Buf *next = &copy->page->next;
        bool more = true;
        int r;

        buf_clear(next);
        r = buf_append(next, side->first.data, side->first.n_bytes);
        while (r == 0 && more) {
                range.key = migrate_bytes(next);
                r = migrate_side_range(side, &range, take, copy, &more, diag);
                if (r == 0 && then)
                        r = then(copy, diag);
        }
        return r;
}

/* Preparing the stores */

static int machines_range(const MigrateSide *side, Buf *key, Buf *end) {
        const RecordKey machines = { .kind = RECORD_MACHINE };
        int r = record_key_encode(side->registry, &machines, key);

        return r < 0 ? r : record_key_end(key, end);
}

/* Any store that has had a leader has a history. That alone does not keep it from being a target. */
static int history_range(const MigrateSide *side, Buf *key, Buf *end) {
        int r = buf_printf(key, "%s" HISTORY_WORD, registry_prefix(side->registry));

        return r < 0 ? r : record_key_end(key, end);
}

static int has_records(MigrateSide *side, bool *ret_has, Diag *diag) {
        _cleanup_(buf_done) Buf key = buf_make(REGISTRY_KEY_MAX_BYTES),
                                end = buf_make(REGISTRY_KEY_MAX_BYTES);
        int r = history_range(side, &key, &end);

        if (r == 0)
                r = migrate_side_has(side, migrate_bytes(&side->first), migrate_bytes(&key),
                                     ret_has, diag);
        if (r == 0 && !*ret_has)
                r = migrate_side_has(side, migrate_bytes(&end), migrate_bytes(&side->end), ret_has,
                                     diag);
        return r;
}

static int refuse_full(const MigrateSide *to, Diag *diag) {
        if (to->closed_at == 0)
                return diag_set(diag, -EEXIST,
                                "%s has records already; --replace removes them first", to->name);
        return diag_set(diag, -EEXIST,
                        "%s is closed (%s): a copy into it was interrupted, or its records were "
                        "moved away; "
                        "--replace removes what is there and starts over",
                        to->name, to->why_closed);
}

/* Checks that the target may be written to. */
static int check_target(Migration *copy, Diag *diag) {
        _cleanup_(buf_done) Buf key = buf_make(REGISTRY_KEY_MAX_BYTES),
                                end = buf_make(REGISTRY_KEY_MAX_BYTES);
        MigrateSide *to = &copy->to;
        bool has = false;
        int r;

        r = migrate_side_read_closed(to, diag);
        if (r == 0)
                r = has_records(to, &has, diag);
        if (r == 0 && has && !copy->options->replaces)
                r = refuse_full(to, diag);
        if (r == 0 && has && to->closed_at == 0) {
                r = machines_range(to, &key, &end);
                if (r == 0)
                        r = migrate_side_has(to, migrate_bytes(&key), migrate_bytes(&end), &has,
                                             diag);
                if (r == 0 && has)
                        r = diag_set(diag, -EBUSY,
                                     "machines are members of the cluster whose records are in %s: "
                                     "nothing is removed there while they are",
                                     to->name);
        }
        return r;
}

/* Closes the target and removes its records. */
static int close_target(Migration *copy, Diag *diag) {
        MigrateSide *to = &copy->to;
        _cleanup_(freep) char *why = NULL;
        _cleanup_(buf_done) Buf behind = buf_make(REGISTRY_KEY_MAX_BYTES),
                                history = buf_make(REGISTRY_KEY_MAX_BYTES),
                                history_end = buf_make(REGISTRY_KEY_MAX_BYTES);
        StoreCompare compares[2];
        StoreOp ops[3];
        StoreTxn txn = { .compares = compares };
        int r;

        if (asprintf(&why, "records are being copied here from %s, by %s", copy->from.name,
                     copy->options->copier) < 0)
                return -ENOMEM;
        r = buf_append(&behind, to->closed.data, to->closed.n_bytes);
        if (r == 0)
                r = buf_append(&behind, "", 1);
        if (r == 0)
                r = history_range(to, &history, &history_end);
        if (r < 0)
                return r;

        if (copy->options->replaces) {
                compares[0] = migrate_still_closed(to);
                ops[1] = (StoreOp){ .kind = STORE_OP_DELETE,
                                    .key = migrate_bytes(&to->first),
                                    .end = migrate_bytes(&to->closed) };
                ops[2] = (StoreOp){ .kind = STORE_OP_DELETE,
                                    .key = migrate_bytes(&behind),
                                    .end = migrate_bytes(&to->end) };
        } else {
                compares[0] = (StoreCompare){ .key = migrate_bytes(&to->first),
                                              .end = migrate_bytes(&history) };
                compares[1] = (StoreCompare){ .key = migrate_bytes(&history_end),
                                              .end = migrate_bytes(&to->end) };
                ops[1] = (StoreOp){ .kind = STORE_OP_DELETE,
                                    .key = migrate_bytes(&history),
                                    .end = migrate_bytes(&history_end) };
        }
        txn.n_compares = copy->options->replaces ? 1 : 2;
        txn.n_ops = copy->options->replaces ? 3 : 2;
        r = migrate_side_close(to, &txn, ops, why, diag);
        if (r == -EAGAIN)
                r = diag_set(diag, -EBUSY, "somebody else is changing the records in %s", to->name);
        return r;
}

/* Closes the source and removes its leader's record, which ends the leader's right to write. */
static int close_source(Migration *copy, Diag *diag) {
        const RecordKey leader = { .kind = RECORD_LEADER };
        MigrateSide *from = &copy->from;
        _cleanup_(freep) char *why = NULL;
        _cleanup_(buf_done) Buf key = buf_make(REGISTRY_KEY_MAX_BYTES);
        const StoreCompare compare = migrate_still_closed(from);
        StoreOp ops[2];
        StoreTxn txn = { .compares = &compare, .n_compares = 1, .n_ops = ELEMENTSOF(ops) };
        int r;

        if (asprintf(&why, "its records are in %s now, or on their way there, copied by %s",
                     copy->to.name, copy->options->copier) < 0)
                return -ENOMEM;
        r = record_key_encode(from->registry, &leader, &key);
        if (r == 0) {
                ops[1] = (StoreOp){ .kind = STORE_OP_DELETE, .key = migrate_bytes(&key) };
                r = migrate_side_close(from, &txn, ops, why, diag);
        }
        if (r == -EAGAIN)
                r = diag_set(diag, -EBUSY, "somebody else is opening or closing %s", from->name);
        return r;
}

/* Copying */

static int take_base(void *userdata, const StoreReply *reply) {
        _cleanup_(freep) char *strings = NULL;
        Migration *copy = userdata;
        Record record;
        int r;

        copy->report.revision = reply->revision;
        if (reply->n_kvs == 0)
                return 0;

        r = record_decode(copy->from.registry, reply->kvs, false, false, &record, &strings);
        if (r == 0 && record.is_bad)
                r = -EBADMSG;
        if (r == 0)
                copy->base = (int64_t)record.origin.revision;
        return r;
}

/* Determines the revision to copy, and the source's own `origin`. */
static int read_source_revision(Migration *copy, Diag *diag) {
        const RecordKey origin = { .kind = RECORD_ORIGIN };
        MigrateSide *from = &copy->from;
        _cleanup_(buf_done) Buf key = buf_make(REGISTRY_KEY_MAX_BYTES);
        StoreRange range = { 0 };
        int r;

        r = record_key_encode(from->registry, &origin, &key);
        if (r == 0) {
                range.key = migrate_bytes(&key);
                r = migrate_side_range(from, &range, take_base, copy, NULL, diag);
        }
        /* A closed store may still change without anyone noticing, so copy it as it
         * was when closed. */
        if (r == 0 && copy->options->moves)
                copy->report.revision = from->closed_at;
        return r;
}

static int page_add(MigratePage *page, const StoreKv *kv) {
        PageEntry entry = { .key = page->bytes.n_bytes,
                            .n_key_bytes = kv->key.n_bytes,
                            .n_value_bytes = kv->value.n_bytes,
                            .lease = kv->lease };
        int r;

        assert(page->n_entries < PAGE_KEYS);

        r = buf_append(&page->bytes, kv->key.data, kv->key.n_bytes);
        entry.value = page->bytes.n_bytes;
        if (r == 0)
                r = buf_append(&page->bytes, kv->value.data, kv->value.n_bytes);
        if (r == 0)
                page->entries[page->n_entries++] = entry;
        return r;
}

/* Keeps the records of a page that are to be copied. */
static int take_page(void *userdata, const StoreReply *reply) {
        Migration *copy = userdata;
        MigratePage *page = copy->page;
        int r = 0;

        page->n_entries = 0;
        buf_clear(&page->bytes);
        for (size_t i = 0; r == 0 && i < reply->n_kvs; i++) {
                Class class = classify(&copy->from, &reply->kvs[i]);

                if (class == CLASS_LOCAL || (class != CLASS_LASTING && !copy->options->moves))
                        continue;
                copy->report.n_records += class == CLASS_LASTING;
                copy->n_history += class == CLASS_LASTING &&
                                   is_history(&copy->from, &reply->kvs[i]);
                copy->report.n_machines += class == CLASS_MACHINE;
                copy->report.n_states += class == CLASS_STATE;
                copy->report.n_endpoints += class == CLASS_ENDPOINT;
                r = page_add(page, &reply->kvs[i]);
        }
        if (r == 0 && reply->more)
                r = note_next(&page->next, reply);
        return r;
}

static int need_lease(Migration *copy, int64_t lease, Diag *diag) {
        int r;

        for (size_t i = copy->n_leases; i > 0; i--)
                if (copy->leases[i - 1] == lease)
                        return 0;

        if (ARRAY_RESERVE(copy->leases, copy->n_leases + 1) < 0)
                return -ENOMEM;
        r = migrate_side_grant(&copy->to, lease, REGISTRY_MIGRATE_LEASE_S, diag);
        if (r == 0)
                copy->leases[copy->n_leases++] = lease;
        return r;
}

/* Writes a transaction into the target, and retries until it is known to be written. */
static int write_target(Migration *copy, const StoreOp *ops, size_t n_ops, Diag *diag) {
        const StoreCompare compare = migrate_still_closed(&copy->to);
        const StoreTxn txn = { .compares = &compare, .n_compares = 1, .ops = ops, .n_ops = n_ops };
        bool is_made = false;
        int r = migrate_side_write(&copy->to, &txn, &is_made, diag);

        if (r < 0)
                return r;
        return is_made ? 0
                       : diag_set(diag, -EBUSY, "somebody else opened %s, or is copying into it",
                                  copy->to.name);
}

/* Writes the records of the current page. */
static int write_page(Migration *copy, Diag *diag) {
        const MigratePage *page = copy->page;
        StoreOp ops[CHUNK_OPS];
        size_t n_ops = 0, n_bytes = 0;
        int r = 0;

        for (size_t i = 0; i < page->n_entries; i++) {
                const PageEntry *entry = &page->entries[i];

                if (entry->lease != 0)
                        r = need_lease(copy, entry->lease, diag);
                if (r == 0 && n_ops > 0 &&
                    (n_ops == CHUNK_OPS || n_bytes + entry->n_value_bytes > CHUNK_BYTES)) {
                        r = write_target(copy, ops, n_ops, diag);
                        n_ops = n_bytes = 0;
                }
                if (r < 0)
                        return r;
                ops[n_ops++] = (StoreOp){
                        .key = { page->bytes.data + entry->key, entry->n_key_bytes },
                        .value = { page->bytes.data + entry->value, entry->n_value_bytes },
                        .lease = entry->lease,
                };
                n_bytes += entry->n_key_bytes + entry->n_value_bytes;
        }
        return n_ops > 0 ? write_target(copy, ops, n_ops, diag) : 0;
}

static int write_origin(Migration *copy, Diag *diag) {
        const OriginRecord origin = { .revision = (uint64_t)(copy->base + copy->report.revision) };
        const RecordKey key = { .kind = RECORD_ORIGIN };
        _cleanup_(buf_done) Buf encoded = buf_make(REGISTRY_KEY_MAX_BYTES);
        _cleanup_(freep) char *json = NULL;
        StoreOp op = { 0 };
        int r;

        r = record_key_encode(copy->to.registry, &key, &encoded);
        if (r == 0)
                r = origin_record_encode(&origin, &json);
        if (r == 0) {
                op.key = migrate_bytes(&encoded);
                op.value = store_bytes(json);
                r = write_target(copy, &op, 1, diag);
        }
        return r;
}

/* Finishing */

static int take_count(void *userdata, const StoreReply *reply) {
        Migration *copy = userdata;

        copy->n_in_target += reply->n_kvs;
        return reply->more ? note_next(&copy->page->next, reply) : 0;
}

/* Checks that the target has exactly the copied records, plus `closed` and `origin`. */
static int count_target(Migration *copy, Diag *diag) {
        const RegistryMigrateReport *report = &copy->report;
        size_t expected = report->n_records + report->n_machines + report->n_states +
                          report->n_endpoints + 2;
        int r;

        r = side_list(&copy->to, 0, true, take_count, NULL, copy, diag);
        if (r < 0)
                return r;
        return copy->n_in_target == expected
                       ? 0
                       : diag_set(diag, -EIO, "%s has %zu records now, instead of %zu",
                                  copy->to.name, copy->n_in_target, expected);
}

static int take_changes(void *userdata, const StoreReply *reply) {
        Migration *copy = userdata;

        for (size_t i = 0; i < reply->n_kvs; i++) {
                if (classify(&copy->from, &reply->kvs[i]) != CLASS_LASTING ||
                    is_history(&copy->from, &reply->kvs[i]))
                        continue;
                copy->n_lasting++;
                if (copy->last < reply->kvs[i].mod_revision)
                        copy->last = reply->kvs[i].mod_revision;
        }
        return reply->more ? note_next(&copy->page->next, reply) : 0;
}

/* Checks whether the source has changed since the copy. Returns 0, REGISTRY_MIGRATE_E_CHANGED or
 * a negative errno. */
static int recheck_source(Migration *copy, Diag *diag) {
        int r;

        copy->n_lasting = 0;
        copy->last = 0;
        /* With values, because classify() needs the leases. */
        r = side_list(&copy->from, 0, false, take_changes, NULL, copy, diag);
        if (r < 0)
                return r;
        if (copy->n_lasting + copy->n_history == copy->report.n_records &&
            copy->last <= copy->report.revision)
                return 0;
        diag_set(diag, 0,
                 "the records in %s have changed since revision %" PRId64
                 ", which was copied; the changes are not in %s",
                 copy->from.name, copy->report.revision, copy->to.name);
        return REGISTRY_MIGRATE_E_CHANGED;
}

/* Copies into the closed target, checks the result and opens the target. */
static int copy_records(Migration *copy, Diag *diag) {
        bool is_changed;
        int r;

        r = read_source_revision(copy, diag);
        if (r == 0)
                r = side_list(&copy->from, copy->report.revision, false, take_page, write_page,
                              copy, diag);
        if (r == 0)
                r = write_origin(copy, diag);
        if (r == 0)
                r = count_target(copy, diag);
        if (r < 0)
                return r;

        r = recheck_source(copy, diag);
        is_changed = r == REGISTRY_MIGRATE_E_CHANGED;
        if (is_changed && copy->options->moves)
                return diag_wrap(diag, -EIO, "somebody is writing although the store is closed");
        if (r < 0)
                return r;
        r = migrate_side_open(&copy->to, diag);
        return r == 0 && is_changed ? REGISTRY_MIGRATE_E_CHANGED : r;
}

static int copy_moving(Migration *copy, Diag *diag) {
        Diag trouble = { 0 };
        int r;

        r = close_source(copy, diag);
        if (r < 0)
                return r;
        r = copy_records(copy, diag);
        if (r == 0)
                return 0;
        if (migrate_side_open(&copy->from, &trouble) < 0)
                diag_wrap(diag, r, "%s stays closed (%s)", copy->from.name, trouble.message);
        return r;
}

static int check_source(Migration *copy, Diag *diag) {
        MigrateSide *from = &copy->from;
        int r = migrate_side_read_closed(from, diag);

        if (r == 0 && from->closed_at > 0 && !copy->options->replaces)
                r = diag_set(
                        diag, -EBUSY,
                        "%s is closed: %s. If a copy was interrupted, repeat it with --replace",
                        from->name, from->why_closed);
        return r;
}

static int copy_all(Migration *copy, Diag *diag) {
        int r = check_source(copy, diag);

        if (r == 0)
                r = check_target(copy, diag);
        if (r == 0)
                r = close_target(copy, diag);
        if (r < 0)
                return r;
        return copy->options->moves ? copy_moving(copy, diag) : copy_records(copy, diag);
}

static void copy_done(Migration *copy) {
        migrate_side_done(&copy->from);
        migrate_side_done(&copy->to);
        free(copy->leases);
        if (copy->page) {
                buf_done(&copy->page->bytes);
                buf_done(&copy->page->next);
        }
        free(copy->page);
}

/* Adds a message to an error that has none. */
static int explain(int r, Diag *diag) {
        if (r < 0 && diag && !diag->message[0])
                diag_set(diag, r, "%s", store_outcome_to_string(r));
        return r;
}

int registry_migrate(Loop *loop, Store *from, Store *to, const RegistryMigrateOptions *options,
                     RegistryMigrateReport *ret_report, Diag *diag) {
        Migration copy = { .options = options };
        int r;

        r = migrate_side_init(&copy.from, loop, from, options->from_name, options->prefix);
        if (r == 0)
                r = migrate_side_init(&copy.to, loop, to, options->to_name, options->prefix);
        copy.page = calloc(1, sizeof(*copy.page));
        if (!copy.page)
                r = -ENOMEM;
        if (r == 0) {
                copy.page->bytes = buf_make(PAGE_MAX_BYTES);
                copy.page->next = buf_make(REGISTRY_KEY_MAX_BYTES);
                r = copy_all(&copy, diag);
        }
        if (r >= 0)
                *ret_report = copy.report;
        copy_done(&copy);
        return explain(r, diag);
}

int registry_open_store(Loop *loop, Store *store, const char *prefix, const char *name,
                        Diag *diag) {
        MigrateSide side;
        int r;

        r = migrate_side_init(&side, loop, store, name, prefix);
        if (r == 0)
                r = migrate_side_read_closed(&side, diag);
        if (r == 0)
                r = side.closed_at > 0 ? migrate_side_open(&side, diag)
                                       : diag_set(diag, -ENOENT, "%s is open", name);
        migrate_side_done(&side);
        return explain(r, diag);
}
