/* SPDX-License-Identifier: Apache-2.0 */

/* Writes the decided changes of a request, and answers it.
 *
 * One transaction writes all records, and compares that nobody else has changed any of them since they
 * were read. It can hold only so many comparisons, so a large request compares whole ranges of names.
 *
 * Contents, both new and replaced ones, go into the same transaction if there is room, otherwise into
 * earlier transactions of their own. In that case the transaction that refers to a content compares
 * that it still exists. */

#include "api/scope.h"
#include "api/units/write.h"
#include "lib/base/collections/foreach.h"

/* The most bytes that a put needs besides its value, for the key and the encoding of the request.
 * The number is large enough to cover a unit's record and its versions, too. */
enum { PUT_OVERHEAD_BYTES = 512 };

enum { RANGES_MAX = STORE_TXN_OPS_MAX / 2 /* most comparisons of units in one transaction */ };

int write_refuse(WriteCall *write, int status, const char *name, const char *message) {
        _cleanup_(freep) const char *shown = strdup(message);

        if (!shown ||
            (api_call_is_confined(&write->call) && api_call_hide_in_text(&write->call, &shown) < 0))
                return -ENOMEM;
        if (write->is_batch)
                return api_call_error(&write->call, status, "%s: %s", name, shown);
        return api_call_error(&write->call, status, "%s", shown);
}

int write_succeed(WriteCall *write) {
        return api_call_reply(&write->call, write->is_batch ? 204 : write->changes[0].sent_status,
                              NULL);
}

RecordKey write_conflict_key(WriteCall *write, size_t i) {
        const NameConflict *conflict = &write->conflicts.items[i];
        const char *name = write->changes[conflict->i_change].asked.name;

        return (RecordKey){ RECORD_UNIT, .unit = quadlet_other_name(name, conflict->number,
                                                                    &write->conflicts.name) };
}

/* Comparisons */

/* A large request compares ranges of `n` names instead of single units. If somebody else creates a unit
 * within a range, that is a conflict as well. */
static void compare_units(RegistryWrite *txn, const UnitWrite *changes, size_t n_changes,
                          int64_t revision) {
        const size_t n = (n_changes + RANGES_MAX - 1) / RANGES_MAX;

        for (size_t i = 0; i < n_changes; i += n) {
                const size_t last = i + n < n_changes ? i + n - 1 : n_changes - 1;
                const RecordKey key = { .kind = RECORD_UNIT, .unit = changes[i].asked.name };

                if (n == 1)
                        registry_write_if_modified_at(txn, key, changes[i].mod_revision);
                else
                        registry_write_if_unchanged_since(txn, (RecordKey){ RECORD_UNIT }, key.unit,
                                                          changes[last].asked.name, revision);
        }
}

/* Compare that no unit to be created was removed since the last read. Otherwise a copy of the
 * creation that arrives late would find a destroyed unit absent, as before, and create it again.
 * After an attempt of unknown outcome, the comparison goes back to the read before that attempt,
 * which may have created what was destroyed since. */
static void compare_removals(RegistryWrite *txn, const UnitWrite *changes, size_t n_changes,
                             int64_t revision) {
        const bool compares_each = n_changes <= STORE_TXN_OPS_MAX / 4;

        FOREACH_IN_ARRAY (const UnitWrite, change, changes, n_changes) {
                if (change->mod_revision > 0)
                        continue;
                registry_write_if_not_removed_since(txn, compares_each ? change->asked.name : NULL,
                                                    revision);
                if (!compares_each)
                        return;
        }
}

/* Write each change of a unit's set into the index of sets (engine/set-index.h). Without `has_index`,
 * compare instead that the index still does not exist. */
static void versions_write_index(RegistryWrite *txn, const UnitWrite *changes, size_t n_changes,
                                 bool has_index) {
        FOREACH_IN_ARRAY (const UnitWrite, change, changes, n_changes) {
                const char *name = change->asked.name, *former = change->former_set;

                if (!change->changes_set)
                        continue;
                if (!has_index) {
                        registry_write_if_absent(txn, (RecordKey){ .kind = RECORD_SET_INDEX });
                        return;
                }
                if (former && unit_set_is_valid(former))
                        registry_write_delete(txn, (RecordKey){ RECORD_IN_SET, former, name });
                if (change->versions.set)
                        registry_write_put(txn,
                                           &(Record){ { RECORD_IN_SET, change->versions.set, name },
                                                      .text = "" });
        }
}

/* Compare that nobody else has changed the versions since `revision`. */
static void compare_versions(const VersionsRead *read, RegistryWrite *txn, int64_t revision) {
        const RecordKey all = { .kind = RECORD_VERSIONS };

        if (read->n_changes == 0)
                return;
        if (read->n_changes > STORE_TXN_OPS_MAX / 4) {
                registry_write_if_unchanged_since(txn, all, read->changes[0]->asked.name,
                                                  read->changes[read->n_changes - 1]->asked.name,
                                                  revision);
                return;
        }
        for (size_t i = 0; i < read->n_changes; i++) {
                const char *name = read->changes[i]->asked.name;

                registry_write_if_unchanged_since(txn, all, name, name, revision);
        }
}

/* The transactions */

/* May the batch be retried beyond API_ATTEMPTS_MAX? A large batch compares whole ranges of names, and
 * every removal, so it conflicts with somebody who is destroying hundreds of other units until they
 * have finished. After an attempt of unknown outcome, a single removal is a permanent conflict, so
 * retrying is pointless. */
static bool write_has_time(const WriteCall *write) {
        return write->n_changes > 1 && !write->maybe_made &&
               loop_now_us(api_call_loop(&write->call)) < write->deadline_us;
}

static int on_units_written(ApiCall *call, int status) {
        WriteCall *write = write_of(call);

        if (status == 0)
                return write_succeed(write);

        write->reads_names |= status == REGISTRY_E_CONFLICT;
        if (status == REGISTRY_E_UNKNOWN && !write->maybe_made) {
                write->maybe_made = true;
                write->unknown_revision = write->call.revision;
        }
        if (status == REGISTRY_E_CONFLICT && write_has_time(write) &&
            call->n_retries == API_ATTEMPTS_MAX - 1)
                call->n_retries--; /* one more attempt */
        return api_call_retry(call, status);
}

static void write_unit(RegistryWrite *txn, UnitWrite *change) {
        if (!change->is_no_request)
                registry_write_put(txn, &(Record){ { RECORD_UNIT, .unit = change->asked.name },
                                                   .unit = change->record });
        if (change->puts_versions)
                registry_write_put(txn, &(Record){ { RECORD_VERSIONS, .unit = change->asked.name },
                                                   .versions = change->versions });
        change->sent->action = unit_write_action(change);
        unit_record_done(&change->sent->record);
        change->sent->record = change->record;
        change->record = (UnitRecord){ 0 };
        change->sent->mod_revision = change->mod_revision;
        change->sent_status = change->status;
}

/* The contents to write: first those of the units, one for each change, then those that are
 * replaced. `data` is NULL where another change has the same content, or there is none. */
typedef struct WriteText {
        RecordKey key;
        const char *data;
        size_t n_bytes;
} WriteText;

static size_t write_n_texts(const WriteCall *write) {
        return write->n_changes + write->versions.n_formers;
}

static WriteText write_text(const WriteCall *write, size_t i) {
        if (i < write->n_changes) {
                const UnitWrite *change = &write->changes[i];

                return (WriteText){ .key = { .kind = RECORD_FILE, .unit = change->hash },
                                    .data = change->carries_file ? change->text.data : NULL,
                                    .n_bytes = change->text.n_bytes };
        }

        const FormerText *former = &write->versions.formers[i - write->n_changes];

        return (WriteText){ .key = { .kind = RECORD_BLOB, .unit = former->hash },
                            .data = former->text,
                            .n_bytes = former->n_bytes };
}

static void write_put_text(RegistryWrite *txn, const WriteText *text) {
        registry_write_put(
                txn, &(Record){ text->key, .text = text->data, .n_text_bytes = text->n_bytes });
}

static int write_units(WriteCall *write) {
        RegistryWrite *txn = &write->call.write;

        api_call_begin_write(&write->call);
        compare_units(txn, write->changes, write->n_changes, write->call.revision);
        compare_removals(txn, write->changes, write->n_changes,
                         write->unknown_revision ?: write->call.revision);
        for (size_t i = 0;
             write->n_changes <= NAME_CONFLICTS_COMPARED_MAX && i < write->conflicts.n_items; i++)
                registry_write_if_modified_at(txn, write_conflict_key(write, i), 0);
        versions_write_index(txn, write->changes, write->n_changes, write->call.api->has_set_index);
        compare_versions(&write->versions, txn, write->call.revision);
        write_put_domains(write, txn);
        write_put_spans(write, txn);
        /* As far as the transaction has room, compare that the pinned secrets still exist. */
        for (size_t i = 0; i < write->versions.n_secrets && txn->n_compares < STORE_TXN_OPS_MAX;
             i++)
                registry_write_if_present(txn, needed_secret_key(&write->versions.secrets[i]));
        for (size_t i = 0; i < write->n_changes; i++)
                write_unit(txn, &write->changes[i]);
        for (size_t i = 0; i < write_n_texts(write); i++) {
                const WriteText text = write_text(write, i);

                if (!text.data)
                        continue;
                if (!write->splits_texts)
                        write_put_text(txn, &text);
                else if (txn->n_compares < STORE_TXN_OPS_MAX)
                        registry_write_if_present(txn, text.key);
        }
        circles_compare(&write->circles, txn, write->call.revision);
        if (registry_write_is_empty(txn))
                return write_succeed(write);
        return api_call_write(&write->call, on_units_written);
}

/* Commit the next contents that fit in one transaction; if none are left, write the units. */
static int write_texts(ApiCall *call) {
        WriteCall *write = write_of(call);
        RegistryWrite *txn = &write->call.write;

        registry_write_begin(txn, write->call.api->registry);
        for (; write->n_texts_done < write_n_texts(write); write->n_texts_done++) {
                const WriteText text = write_text(write, write->n_texts_done);

                if (!text.data)
                        continue;
                if (registry_write_size(txn) == STORE_TXN_OPS_MAX ||
                    (!registry_write_is_empty(txn) &&
                     registry_write_bytes(txn) + text.n_bytes + PUT_OVERHEAD_BYTES >
                             STORE_REQUEST_MAX_BYTES))
                        break;
                write_put_text(txn, &text);
        }

        if (registry_write_is_empty(txn))
                return write_units(write);
        return api_call_save(call, write_texts);
}

/* If several changes have the same content, choose the one that writes it. Returns 0 or -ENOMEM. */
static int write_share_files(WriteCall *write) {
        HashMap files = { 0 };
        int r = 0;

        for (size_t i = 0; i < write->n_changes && r != -ENOMEM; i++) {
                UnitWrite *change = &write->changes[i];

                change->node = (HashNode){ 0 };
                r = change->puts_file ? hash_map_put(&files, &change->node, change->hash) : -EEXIST;
                change->carries_file = r == 0;
        }
        hash_map_done(&files);
        return r == -ENOMEM ? r : 0;
}

static int write_begin(WriteCall *write) {
        size_t n_ops = write_count_spans(write), n_bytes = n_ops * PUT_OVERHEAD_BYTES;
        int r = write_share_files(write);

        if (r < 0)
                return r;
        FOREACH_IN_ARRAY (const UnitWrite, change, write->changes, write->n_changes) {
                const bool is_indexed = change->changes_set && write->call.api->has_set_index;

                n_ops += 1 + change->puts_versions +
                         (write->has_claims || change->record.has_domains) + (is_indexed ? 2 : 0);
                n_bytes += PUT_OVERHEAD_BYTES + ACCESS_USER_BYTES +
                           (is_indexed ? PUT_OVERHEAD_BYTES : 0) +
                           change->domains.n_items * PUT_OVERHEAD_BYTES;
        }
        for (size_t i = 0; i < write_n_texts(write); i++) {
                const WriteText text = write_text(write, i);

                n_ops += text.data != NULL;
                n_bytes += text.data ? text.n_bytes + PUT_OVERHEAD_BYTES : 0;
        }

        write->n_texts_done = 0;
        write->splits_texts = n_bytes > STORE_REQUEST_MAX_BYTES || n_ops > API_BATCH_MAX;
        if (write->splits_texts)
                return write_texts(&write->call);
        return write_units(write);
}

static int on_index(ApiCall *call, const Record *record) {
        call->api->has_set_index = record;
        return write_begin(write_of(call));
}

/* On a retry, look for the index of sets: its creation may be why the last attempt failed. */
int write_commit(WriteCall *write) {
        bool changes_sets = false;

        FOREACH_IN_ARRAY (UnitWrite, change, write->changes, write->n_changes) {
                changes_sets |= change->changes_set;
                /* Only now, so that a refused batch does not pay for it. */
                if (!change->sent)
                        change->sent = calloc(1, sizeof(*change->sent));
                if (!change->sent)
                        return -ENOMEM;
        }
        if (changes_sets && write->call.n_retries > 0)
                return api_call_get(&write->call, (RecordKey){ RECORD_SET_INDEX }, on_index);
        return write_begin(write);
}
