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

#include <inttypes.h>
#include <sys/param.h>

#include "lib/base/collections/array.h"
#include "lib/base/text.h"
#include "lib/registry/private.h"

typedef struct Migration {
        const RegistryMigrateOptions *options;
        BlockingStore *from, *to;
        RegistryMigrateReport report;
        int64_t *leases; /* owned: those granted in the target */
        size_t n_leases;
        int64_t base;       /* the revision in the source's record `origin`, or 0 */
        size_t n_history;   /* how many of the copied records belong to the event history */
        size_t n_lasting;   /* recheck of the source: records without a lease, history excluded */
        int64_t last;       /* recheck of the source: revision of the last change among them */
        size_t n_in_target; /* records counted in the target */
} Migration;

/* Selecting records */

static bool key_is(const BlockingStore *store, RecordKind kind, const StoreKv *kv) {
        const size_t n_word_end = store->first.n_bytes + strlen(record_format(kind)->word);

        return record_key_has_word(store->registry, kv->key, kind) &&
               (kv->key.n_bytes == n_word_end ||
                !record_key_is_complete(&(RecordKey){ .kind = kind }));
}

/* The event history is copied too. But it is written some time after the changes that it describes, so
 * a change in it is no reason to copy again. */
static bool is_history(const BlockingStore *store, const StoreKv *kv) {
        return key_is(store, RECORD_BATCH, kv) || key_is(store, RECORD_HEAD, kv) ||
               key_is(store, RECORD_INDEX, kv);
}

/* Does the record concern only this store? Then it is never copied. */
static bool is_local(const BlockingStore *store, const StoreKv *kv) {
        for (RecordKind kind = 0; kind < _RECORD_KIND_MAX; kind++)
                if (record_format(kind)->flags & RECORD_IS_LOCAL && key_is(store, kind, kv))
                        return true;
        return false;
}

/* Preparing the stores */

/* Ignores the event history: any store that has had a leader has one, and may still be a target. */
static int has_records(BlockingStore *store, bool *ret_has, Diag *diag) {
        _cleanup_(buf_done) Buf key = buf_make(REGISTRY_KEY_MAX_BYTES),
                                end = buf_make(REGISTRY_KEY_MAX_BYTES);
        int r = record_word_range(store->registry, HISTORY_WORD, &key, &end);

        if (r == 0)
                r = blocking_has(store, &store->first, &key, ret_has, diag);
        if (r == 0 && !*ret_has)
                r = blocking_has(store, &end, &store->end, ret_has, diag);
        return r;
}

static int refuse_full(const BlockingStore *to, Diag *diag) {
        if (to->closed_at == 0)
                return diag_set(diag, -EEXIST,
                                "%s has records already; --replace removes them first", to->name);
        return diag_set(
                diag, -EEXIST,
                "%s is closed (%s): a copy into it was interrupted, or its records were moved away; --replace removes what is there and starts over",
                to->name, to->why_closed);
}

static int check_target(Migration *copy, Diag *diag) {
        _cleanup_(buf_done) Buf key = buf_make(REGISTRY_KEY_MAX_BYTES),
                                end = buf_make(REGISTRY_KEY_MAX_BYTES);
        BlockingStore *to = copy->to;
        bool has = false;
        int r = blocking_read_closed(to, diag) ?: has_records(to, &has, diag);

        if (r < 0 || !has)
                return r;
        if (!copy->options->replaces)
                return refuse_full(to, diag);
        if (to->closed_at > 0)
                return 0;

        r = record_key_range(to->registry, &(RecordKey){ .kind = RECORD_MACHINE }, &key, &end);
        r = r ?: blocking_has(to, &key, &end, &has, diag);
        if (r < 0 || !has)
                return r;
        return diag_set(
                diag, -EBUSY,
                "machines are members of the cluster whose records are in %s: nothing is removed there while they are",
                to->name);
}

/* Closes the target and removes its records. */
static int close_target(Migration *copy, Diag *diag) {
        BlockingStore *to = copy->to;
        _cleanup_(freep) char *why = text_format("records are being copied here from %s, by %s",
                                                 copy->from->name, copy->options->copier);
        _cleanup_(buf_done) Buf behind = buf_make(REGISTRY_KEY_MAX_BYTES),
                                history = buf_make(REGISTRY_KEY_MAX_BYTES),
                                history_end = buf_make(REGISTRY_KEY_MAX_BYTES);
        StoreCompare compares[2];
        StoreOp ops[3];
        StoreTxn txn = { .compares = compares };
        int r = why ? record_key_append_next(&behind, store_bytes_of(&to->closed)) : -ENOMEM;

        r = r ?: record_word_range(to->registry, HISTORY_WORD, &history, &history_end);
        if (r < 0)
                return r;

        if (copy->options->replaces) {
                compares[0] = blocking_still_closed(to);
                ops[1] = (StoreOp){ .kind = STORE_OP_DELETE,
                                    .key = store_bytes_of(&to->first),
                                    .end = store_bytes_of(&to->closed) };
                ops[2] = (StoreOp){ .kind = STORE_OP_DELETE,
                                    .key = store_bytes_of(&behind),
                                    .end = store_bytes_of(&to->end) };
        } else {
                compares[0] = (StoreCompare){ .key = store_bytes_of(&to->first),
                                              .end = store_bytes_of(&history) };
                compares[1] = (StoreCompare){ .key = store_bytes_of(&history_end),
                                              .end = store_bytes_of(&to->end) };
                ops[1] = (StoreOp){ .kind = STORE_OP_DELETE,
                                    .key = store_bytes_of(&history),
                                    .end = store_bytes_of(&history_end) };
        }
        txn.n_compares = copy->options->replaces ? 1 : 2;
        txn.n_ops = copy->options->replaces ? 3 : 2;
        r = blocking_close_with(to, &txn, ops, why, diag);
        if (r == -EAGAIN)
                r = diag_set(diag, -EBUSY, "somebody else is changing the records in %s", to->name);
        return r;
}

/* Copying */

static int take_base(const Record *record, void *userdata) {
        Migration *copy = userdata;

        copy->base = (int64_t)record->origin.revision;
        return record->is_bad ? -EBADMSG : 0;
}

/* Determines the revision to copy, and the source's own `origin`. */
static int read_source_revision(Migration *copy, Diag *diag) {
        int r = blocking_read(copy->from, RECORD_ORIGIN, take_base, copy, diag);

        /* Copy a closed source as it was when it was closed: it may have changed unnoticed since. */
        copy->report.revision = copy->options->moves ? copy->from->closed_at : copy->from->revision;
        return r;
}

/* Queues a record if it is to be copied. */
static int take_key(const StoreKv *kv, void *userdata) {
        Migration *copy = userdata;

        if (is_local(copy->from, kv) || (kv->lease != 0 && !copy->options->moves))
                return 0;
        if (kv->lease == 0) {
                copy->report.n_records++;
                copy->n_history += is_history(copy->from, kv);
        } else if (key_is(copy->from, RECORD_MACHINE, kv))
                copy->report.n_machines++;
        else if (key_is(copy->from, RECORD_STATE, kv))
                copy->report.n_states++;
        else if (key_is(copy->from, RECORD_ENDPOINT, kv))
                copy->report.n_endpoints++;
        else
                return 0;
        return blocking_queue(copy->to, kv->key, kv->value, kv->lease);
}

static int need_lease(Migration *copy, int64_t lease, Diag *diag) {
        int r;

        for (size_t i = copy->n_leases; i > 0; i--)
                if (copy->leases[i - 1] == lease)
                        return 0;

        if (ARRAY_RESERVE(copy->leases, copy->n_leases + 1) < 0)
                return -ENOMEM;
        r = blocking_grant(copy->to, lease, REGISTRY_MIGRATE_LEASE_S, diag);
        if (r == 0)
                copy->leases[copy->n_leases++] = lease;
        return r;
}

/* Writes the records of the current page. */
static int write_page(void *userdata, Diag *diag) {
        Migration *copy = userdata;
        int r = 0;

        for (size_t i = 0; r == 0 && i < copy->to->n_queued; i++)
                if (copy->to->queue[i].lease != 0)
                        r = need_lease(copy, copy->to->queue[i].lease, diag);
        return r ?: blocking_flush(copy->to, diag);
}

static int write_origin(Migration *copy, Diag *diag) {
        const OriginRecord origin = { .revision = (uint64_t)(copy->base + copy->report.revision) };
        int r = blocking_queue_record(copy->to, RECORD_ORIGIN, "", &origin);

        return r ?: blocking_flush(copy->to, diag);
}

/* Finishing */

static int take_count(const StoreKv *, void *userdata) {
        ((Migration *)userdata)->n_in_target++;
        return 0;
}

/* Checks that the target has exactly the copied records, plus `closed` and `origin`. */
static int count_target(Migration *copy, Diag *diag) {
        const RegistryMigrateReport *report = &copy->report;
        size_t expected = report->n_records + report->n_machines + report->n_states +
                          report->n_endpoints + 2;
        int r = blocking_list(copy->to, 0, true, take_count, NULL, copy, diag);

        if (r < 0 || copy->n_in_target == expected)
                return r;
        return diag_set(diag, -EIO, "%s has %zu records now, instead of %zu", copy->to->name,
                        copy->n_in_target, expected);
}

static int take_changes(const StoreKv *kv, void *userdata) {
        Migration *copy = userdata;

        if (kv->lease != 0 || is_local(copy->from, kv) || is_history(copy->from, kv))
                return 0;
        copy->n_lasting++;
        copy->last = MAX(copy->last, kv->mod_revision);
        return 0;
}

/* Checks whether the source has changed since the copy. Returns 0, REGISTRY_MIGRATE_E_CHANGED or
 * a negative errno. */
static int recheck_source(Migration *copy, Diag *diag) {
        /* List with values, not keys only, because take_changes() needs the leases. */
        int r = blocking_list(copy->from, 0, false, take_changes, NULL, copy, diag);

        if (r < 0)
                return r;
        if (copy->n_lasting + copy->n_history == copy->report.n_records &&
            copy->last <= copy->report.revision)
                return 0;
        diag_set(diag, 0,
                 "the records in %s have changed since revision %" PRId64
                 ", which was copied; the changes are not in %s",
                 copy->from->name, copy->report.revision, copy->to->name);
        return REGISTRY_MIGRATE_E_CHANGED;
}

/* Copies into the closed target, checks the result and opens the target. */
static int copy_records(Migration *copy, Diag *diag) {
        int r = read_source_revision(copy, diag);

        if (r == 0)
                r = blocking_list(copy->from, copy->report.revision, false, take_key, write_page,
                                  copy, diag);
        r = r ?: write_origin(copy, diag);
        r = r ?: count_target(copy, diag);
        r = r ?: recheck_source(copy, diag);
        if (r == REGISTRY_MIGRATE_E_CHANGED && copy->options->moves)
                return diag_wrap(diag, -EIO, "somebody is writing although the store is closed");
        if (r < 0)
                return r;
        return blocking_reopen(copy->to, diag) ?: r;
}

static int copy_moving(Migration *copy, Diag *diag) {
        _cleanup_(freep) char *why = text_format(
                "its records are in %s now, or on their way there, copied by %s", copy->to->name,
                copy->options->copier);
        Diag trouble = { 0 };
        int r = why ? blocking_close(copy->from, why, diag) : -ENOMEM;

        if (r < 0)
                return r;
        r = copy_records(copy, diag);
        if (r != 0 && blocking_reopen(copy->from, &trouble) < 0)
                diag_wrap(diag, r, "%s stays closed (%s)", copy->from->name, trouble.message);
        return r;
}

static int check_source(Migration *copy, Diag *diag) {
        BlockingStore *from = copy->from;
        int r = blocking_read_closed(from, diag);

        if (r == 0 && from->closed_at > 0 && !copy->options->replaces)
                r = diag_set(
                        diag, -EBUSY,
                        "%s is closed: %s. If a copy was interrupted, repeat it with --replace",
                        from->name, from->why_closed);
        return r;
}

/* Adds a message to an error that has none. */
static int explain(int r, Diag *diag) {
        if (r < 0 && diag && !diag->message[0])
                diag_set(diag, r, "%s", store_outcome_to_string(r));
        return r;
}

int registry_migrate(BlockingStore *from, BlockingStore *to, const RegistryMigrateOptions *options,
                     RegistryMigrateReport *ret_report, Diag *diag) {
        Migration copy = { .options = options, .from = from, .to = to };
        int r = check_source(&copy, diag);

        r = r ?: check_target(&copy, diag);
        r = r ?: close_target(&copy, diag);
        if (r == 0)
                r = options->moves ? copy_moving(&copy, diag) : copy_records(&copy, diag);
        if (r >= 0)
                *ret_report = copy.report;
        free(copy.leases);
        return explain(r, diag);
}

int registry_open_store(BlockingStore *store, Diag *diag) {
        int r = blocking_read_closed(store, diag);

        if (r == 0)
                r = store->closed_at > 0 ? blocking_reopen(store, diag)
                                         : diag_set(diag, -ENOENT, "%s is open", store->name);
        return explain(r, diag);
}
