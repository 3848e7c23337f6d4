/* SPDX-License-Identifier: Apache-2.0 */

/* PUT units/NAME and POST units: create units, replace their content, set their desired state.
 *
 * A PUT is a batch of one. The records of all units are read at one revision, and each change is
 * decided (write-check.c). Then one transaction writes all records, and compares that none has changed
 * since: unit by unit if the transaction can hold that many comparisons, else by ranges of names. After
 * a conflict, or if an answer never arrives, it starts again by reading. The records then show whether
 * the earlier transaction was carried out after all, because each attempt writes its own generations.
 *
 * Contents, those that are replaced among them, go into the same transaction if there is room,
 * otherwise into earlier transactions of their own. In that case the transaction that refers to a
 * content compares that it still exists.
 */

#include "api/units/write.h"

#include <errno.h>
#include <stdio.h>

#include "api/api-private.h"
#include "api/gate.h"
#include "api/level-check.h"
#include "api/units/circles.h"
#include "api/units/name-conflicts.h"
#include "api/units/write-versions.h"

enum {
        /* The most that a put needs besides its value: the key, and its part of the request's
         * encoding. The record of a unit and its versions have room in it, too. */
        PUT_OVERHEAD_BYTES = 512,

        /* How long a batch is retried after conflicts. fleetctl waits for 40 s. */
        BATCH_TIMEOUT_US = 20 * US_PER_S,
};

typedef struct WriteCall {
        ApiCall call;
        UnitWrite *changes; /* owned, in byte order of the names */
        size_t n_changes;
        VersionsRead versions;
        NameConflicts conflicts;
        Circles circles;
        bool reads_names; /* comparing them is not enough (name-conflicts.h) */
        bool is_batch;
        bool is_admin;
        char author[ACCESS_USER_BYTES];
        uint32_t at_s;   /* when the request came, since the epoch */
        bool is_signed;  /* the author is known, and not just claimed */
        bool maybe_made; /* the outcome of an earlier transaction is unknown */
        /* The records at the last read that were as that transaction would have written them, and
         * those that were not. */
        size_t n_as_sent, n_otherwise;
        int refusal; /* HTTP status of the first refused unit at the last read, or 0 */
        size_t i_refused;
        Diag refusal_diag;
        int64_t unknown_revision; /* of the read before the first transaction whose outcome is
                                     unknown */
        size_t n_texts_done;      /* contents that have been written */
        bool splits_texts;        /* contents get transactions of their own */
        uint64_t deadline_us;     /* loop_now_us() until which a batch is retried after conflicts */
} WriteCall;

static void write_done(ApiCall *call) {
        WriteCall *write = container_of(call, WriteCall, call);

        free(write->conflicts.items);
        circles_done(&write->circles);
        versions_read_done(&write->versions);
        unit_writes_free(write->changes, write->n_changes);
}

static void write_audit(ApiCall *call) {
        const WriteCall *write = container_of(call, WriteCall, call);

        unit_writes_log(call, write->changes, write->n_changes);
}

static void write_refuse(WriteCall *write, int status, const char *name, const char *message) {
        if (write->is_batch)
                api_call_error(&write->call, status, "%s: %s", name, message);
        else
                api_call_error(&write->call, status, "%s", message);
}

static void write_succeed(WriteCall *write) {
        api_call_reply(&write->call, write->is_batch ? 204 : write->changes[0].sent_status, NULL);
}

/* Writing */

/* May the batch be retried beyond API_ATTEMPTS_MAX? A large batch compares whole ranges of names, and
 * every removal, so it conflicts with somebody who is destroying hundreds of other units until they
 * have finished. After an attempt of unknown outcome, a single removal is a permanent conflict, so
 * retrying is pointless. */
static bool write_has_time(const WriteCall *write) {
        return write->n_changes > 1 && !write->maybe_made &&
               loop_now_us(api_call_loop(&write->call)) < write->deadline_us;
}

static void on_units_written(ApiCall *call, int status) {
        WriteCall *write = container_of(call, WriteCall, call);

        if (status == 0) {
                write_succeed(write);
                return;
        }

        write->reads_names |= status == REGISTRY_E_CONFLICT;
        if (status == REGISTRY_E_UNKNOWN && !write->maybe_made) {
                write->maybe_made = true;
                write->unknown_revision = write->call.revision;
        }
        if (status == REGISTRY_E_CONFLICT && write_has_time(write) &&
            call->n_retries == API_ATTEMPTS_MAX - 1)
                call->n_retries--; /* one more attempt */
        api_call_retry(call, status);
}

static void write_unit(RegistryWrite *txn, UnitWrite *change) {
        if (!change->is_no_request)
                registry_write_put(txn, &(Record){ { RECORD_UNIT, .unit = change->asked.name },
                                                   .unit = change->record });
        if (change->puts_versions)
                registry_write_put(txn, &(Record){ { RECORD_VERSIONS, .unit = change->asked.name },
                                                   .versions = change->versions });
        change->sent_action = unit_write_action(change);
        unit_record_done(&change->sent);
        change->sent = change->record;
        change->record = (UnitRecord){ 0 };
        change->sent_mod_revision = change->mod_revision;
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

static void write_units(WriteCall *write) {
        RegistryWrite *txn = &write->call.write;

        api_call_begin_write(&write->call);
        unit_writes_compare(txn, write->changes, write->n_changes, write->call.revision,
                            write->unknown_revision);
        for (size_t i = 0;
             write->n_changes <= NAME_CONFLICTS_COMPARED_MAX && i < write->conflicts.n_items; i++)
                registry_write_if_modified_at(
                        txn, name_conflicts_key(&write->conflicts, write->changes, i), 0);
        versions_write_index(txn, write->changes, write->n_changes, write->call.api->has_set_index);
        versions_compare(&write->versions, txn, write->call.revision);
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
                write_succeed(write);
        else
                api_call_write(&write->call, on_units_written);
}

static void write_texts(WriteCall *write);

static void on_texts_written(ApiCall *call, int status) {
        WriteCall *write = container_of(call, WriteCall, call);

        if (status == 0)
                write_texts(write);
        else
                api_call_retry(call, status);
}

/* Commit the next contents that fit in one transaction; if none are left, write the units. */
static void write_texts(WriteCall *write) {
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
                write_units(write);
        else
                api_call_write(&write->call, on_texts_written);
}

/* Decide which change writes a content that several have. Returns 0 or -ENOMEM. */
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

static void write_begin(WriteCall *write) {
        size_t n_bytes = 0, n_ops = 0;
        int r = write_share_files(write);

        if (r < 0) {
                api_call_fail(&write->call, r);
                return;
        }
        for (size_t i = 0; i < write->n_changes; i++) {
                const bool is_indexed = write->changes[i].changes_set &&
                                        write->call.api->has_set_index;

                n_ops += 1 + write->changes[i].puts_versions + (is_indexed ? 2 : 0);
                n_bytes += PUT_OVERHEAD_BYTES + ACCESS_USER_BYTES +
                           (is_indexed ? PUT_OVERHEAD_BYTES : 0);
        }
        for (size_t i = 0; i < write_n_texts(write); i++) {
                const WriteText text = write_text(write, i);

                n_ops += text.data != NULL;
                n_bytes += text.data ? text.n_bytes + PUT_OVERHEAD_BYTES : 0;
        }

        write->n_texts_done = 0;
        write->splits_texts = n_bytes > STORE_REQUEST_MAX_BYTES || n_ops > API_BATCH_MAX;
        if (write->splits_texts)
                write_texts(write);
        else
                write_units(write);
}

/* Reading and deciding */

/* Was the last transaction carried out? A unit of which only the set changed gives no evidence. */
static void write_compare_with_sent(WriteCall *write, const UnitWrite *change,
                                    const Record *record) {
        if (change->is_no_request)
                return;
        if (record && !record->is_bad && unit_record_same_request(&record->unit, &change->sent))
                write->n_as_sent++;
        else
                write->n_otherwise++;
}

static int unit_take(ApiCall *call, size_t i, const RegistryPage *page) {
        WriteCall *write = container_of(call, WriteCall, call);
        UnitWrite *change = &write->changes[i];
        const Record *record = page->n_records > 0 ? page->records : NULL;
        Diag diag = { 0 };
        int refusal;

        write_compare_with_sent(write, change, record);
        refusal = unit_write_decide(
                change, record, registry_base(call->api->registry) + write->call.revision, &diag);
        if (refusal < 0)
                return refusal;
        change->record.at_s = write->at_s;
        change->record.is_claimed = !write->is_signed;
        change->record.by = strdup(!write->is_signed && change->asked.by ? change->asked.by
                                                                         : write->author);
        if (!change->record.by)
                return -ENOMEM;
        if (!write->is_admin && unit_write_find_template(change) < 0)
                return -ENOMEM;
        /* An earlier copy may still be carried out: send an identical record, so that it does not
         * matter which of the two is. */
        if (write->maybe_made && change->mod_revision == change->sent_mod_revision)
                change->record.generation = change->sent.generation;
        if (refusal != 0 && (write->refusal == 0 || i < write->i_refused)) {
                write->refusal = refusal;
                write->refusal_diag = diag;
                write->i_refused = i;
        }
        return 0;
}

static void on_index(ApiCall *call, const RegistryPage *page) {
        call->api->has_set_index = page->n_records > 0;
        write_begin(container_of(call, WriteCall, call));
}

/* The last attempt may have failed because the sets have got an index. */
static void write_check_index(WriteCall *write) {
        const RegistryRange range = { .key = { .kind = RECORD_SET_INDEX } };
        bool changes_sets = false;

        for (size_t i = 0; i < write->n_changes; i++)
                changes_sets |= write->changes[i].changes_set;
        if (changes_sets && write->call.n_retries > 0)
                api_call_read(&write->call, &range, on_index);
        else
                write_begin(write);
}

static void on_versions(ApiCall *call) {
        WriteCall *write = container_of(call, WriteCall, call);
        const NeededFile *missing = write->versions.missing;
        const NeededSecret *secret = write->versions.missing_secret;
        char why[256];
        int r;

        if (secret) {
                (void)snprintf(
                        why, sizeof(why),
                        "the cluster does not have version %s of the secret %s; see: fleetctl secret list",
                        secret->version, secret->pin.name);
                write_refuse(write, 409, secret->change->asked.name, why);
                return;
        }
        if (missing) {
                (void)snprintf(
                        why, sizeof(why),
                        "File=%.*s: the store does not have its content; submit the unit with fleetctl",
                        (int)missing->file.n_name_bytes, missing->file.name);
                write_refuse(write, 409, missing->change->asked.name, why);
                return;
        }

        r = versions_decide(write->changes, write->n_changes, api_call_wall_s(call));

        if (r < 0)
                api_call_fail(call, r);
        else
                write_check_index(write);
}

static void versions_range(ApiCall *call, size_t i, RegistryRange *range) {
        versions_read_range(&container_of(call, WriteCall, call)->versions, i, range);
}

static int versions_take(ApiCall *call, size_t i, const RegistryPage *page) {
        return versions_read_take(&container_of(call, WriteCall, call)->versions, i, page);
}

static void write_read_versions(ApiCall *call) {
        WriteCall *write = container_of(call, WriteCall, call);
        int r = versions_read_plan(&write->versions, write->changes, write->n_changes);
        const UnitWrite *unrecorded;

        if (r < 0) {
                api_call_fail(&write->call, r);
                return;
        }
        unrecorded = versions_find_unrecorded(&write->versions, write->n_changes);
        if (unrecorded) {
                api_call_error(
                        call, 413,
                        "%s: it has File=, so the request may have at most %d units: send fewer at a time, or use fleetctl apply",
                        unrecorded->asked.name, VERSIONS_BATCH_MAX);
                return;
        }
        api_call_fetch(&write->call, versions_read_size(&write->versions), versions_range,
                       versions_take, on_versions);
}

/* Circles */

static void find_circle(ApiCall *call);

static void circle_file_range(ApiCall *call, size_t i, RegistryRange *range) {
        circles_file_range(&container_of(call, WriteCall, call)->circles, i, range);
}

static int circle_file_take(ApiCall *call, size_t i, const RegistryPage *page) {
        return circles_take_file(&container_of(call, WriteCall, call)->circles, i, page);
}

static void read_circle_files(ApiCall *call) {
        api_call_fetch(call, container_of(call, WriteCall, call)->circles.n_units,
                       circle_file_range, circle_file_take, find_circle);
}

static void circle_unit_range(ApiCall *call, size_t i, RegistryRange *range) {
        circles_unit_range(&container_of(call, WriteCall, call)->circles, i, range);
}

static int circle_unit_take(ApiCall *call, size_t i, const RegistryPage *page) {
        (void)i;
        return circles_take_units(&container_of(call, WriteCall, call)->circles, page);
}

static void find_circle(ApiCall *call) {
        WriteCall *write = container_of(call, WriteCall, call);
        const char *name = NULL;
        Diag diag = { 0 };
        size_t n_reads;
        int r = circles_plan(&write->circles, &n_reads);

        if (r == 0 && n_reads > 0) {
                api_call_fetch(call, n_reads, circle_unit_range, circle_unit_take,
                               read_circle_files);
                return;
        }
        if (r == 0)
                r = start_order_check(&write->circles.order, &name, &diag);
        if (r == -ELOOP)
                write_refuse(write, 400, name, diag.message);
        else if (r < 0)
                api_call_fail(call, r);
        else
                write_read_versions(call);
}

static void check_circles(ApiCall *call) {
        WriteCall *write = container_of(call, WriteCall, call);
        int r = circles_begin(&write->circles, write->changes, write->n_changes);

        if (r < 0)
                api_call_fail(call, r);
        else
                find_circle(call);
}

/* Refusals */

static void write_forbid(WriteCall *write) {
        HttpExchange *exchange = TAKE(write->call.exchange);

        if (exchange)
                api_refuse(write->call.api, exchange, ROLE_ADMIN,
                           write->changes[write->i_refused].asked.name,
                           write->refusal_diag.message);
        api_call_end(&write->call);
}

/* A leader below a unit's level does not see the unit: it does not place it, and removes its content as
 * unused. So none is created while such a machine could become the leader, and none is changed while
 * one does. */
static LevelNeed write_level_need(const WriteCall *write) {
        LevelNeed need = { FEATURE_NONE };

        for (size_t i = 0; i < write->n_changes; i++) {
                const UnitWrite *change = &write->changes[i];
                const char *subject = write->is_batch ? change->asked.name : NULL;
                Feature feature = change->puts_file && change->asked.options
                                          ? feature_of_content(change->asked.options)
                                          : FEATURE_NONE;

                /* An agent of 2.0.0 would refuse to load it. */
                if (feature != FEATURE_NONE)
                        return (LevelNeed){ feature, LEVEL_OF_ALL, subject };
                feature = feature_of_name(change->asked.name);
                if (feature_level(feature) > feature_level(need.feature) ||
                    (feature == need.feature && need.scope != LEVEL_OF_ALL))
                        need = (LevelNeed){ feature,
                                            change->mod_revision == 0 ? LEVEL_OF_ALL
                                                                      : LEVEL_OF_LEADER,
                                            subject };
        }
        return need;
}

static void on_checked(ApiCall *call) {
        WriteCall *write = container_of(call, WriteCall, call);

        if (write->maybe_made && write->n_as_sent > 0 && write->n_otherwise == 0)
                write_succeed(write);
        else if (write->refusal == 403)
                write_forbid(write);
        else if (write->refusal != 0)
                write_refuse(write, write->refusal, write->changes[write->i_refused].asked.name,
                             write->refusal_diag.message);
        else
                api_call_require_level(call, write_level_need(write), check_circles);
}

static void write_refuse_name(WriteCall *write, size_t i) {
        if (write->refusal != 0)
                return;
        write->i_refused = write->conflicts.items[i].i_change;
        write->refusal = diag_set(
                &write->refusal_diag, 409,
                "%s is the same service: destroy that first, or rename one of them",
                name_conflicts_key(&write->conflicts, write->changes, i).unit);
}

static void name_range(ApiCall *call, size_t i, RegistryRange *range) {
        WriteCall *write = container_of(call, WriteCall, call);

        range->key = name_conflicts_key(&write->conflicts, write->changes, i);
}

static int name_take(ApiCall *call, size_t i, const RegistryPage *page) {
        if (page->n_records > 0)
                write_refuse_name(container_of(call, WriteCall, call), i);
        return 0;
}

static void check_names(ApiCall *call) {
        WriteCall *write = container_of(call, WriteCall, call);
        int r = name_conflicts_find(&write->conflicts, write->changes, write->n_changes);

        if (r < 0) {
                api_call_fail(call, r);
                return;
        }
        for (size_t i = 0; i < write->conflicts.n_items; i++)
                if (unit_writes_have(write->changes, write->n_changes,
                                     name_conflicts_key(&write->conflicts, write->changes, i).unit))
                        write_refuse_name(write, i);

        api_call_fetch(call, write->reads_names ? write->conflicts.n_items : 0, name_range,
                       name_take, on_checked);
}

static void model_range(ApiCall *call, size_t i, RegistryRange *range) {
        WriteCall *write = container_of(call, WriteCall, call);
        const UnitWrite *change = &write->changes[i];

        range->key = (RecordKey){ .kind = RECORD_UNIT,
                                  .unit = change->template ? change->template
                                                           : change->asked.name };
}

static int model_take(ApiCall *call, size_t i, const RegistryPage *page) {
        WriteCall *write = container_of(call, WriteCall, call);
        const UnitWrite *change = &write->changes[i];
        const char *what = unit_write_beyond_operate(change,
                                                     page->n_records > 0 ? page->records : NULL);

        if (what && (write->refusal != 403 || i < write->i_refused)) {
                write->refusal = diag_set(&write->refusal_diag, 403, "%s %s", what,
                                          change->asked.name);
                write->i_refused = i;
        }
        return 0;
}

/* Compares what clients other than admins send with what is stored (access.c). */
static void on_decided(ApiCall *call) {
        WriteCall *write = container_of(call, WriteCall, call);

        api_call_fetch(call, write->is_admin ? 0 : write->n_changes, model_range, model_take,
                       check_names);
}

static void unit_range(ApiCall *call, size_t i, RegistryRange *range) {
        WriteCall *write = container_of(call, WriteCall, call);

        range->key = (RecordKey){ .kind = RECORD_UNIT, .unit = write->changes[i].asked.name };
}

/* The page has only fixed the revision. */
static void write_fetch_all(ApiCall *call, const RegistryPage *page) {
        (void)page;
        api_call_fetch(call, container_of(call, WriteCall, call)->n_changes, unit_range, unit_take,
                       on_decided);
}

static void write_read(ApiCall *call) {
        WriteCall *write = container_of(call, WriteCall, call);
        const RegistryRange range = { .key = { .kind = RECORD_UNIT,
                                               .unit = write->changes[0].asked.name },
                                      .keys_only = true };

        write->refusal = 0;
        write->n_as_sent = write->n_otherwise = 0;
        if (write->n_changes == 1)
                api_call_fetch(&write->call, 1, unit_range, unit_take, on_decided);
        else
                api_call_read(&write->call, &range, write_fetch_all);
}

static void write_start(ApiCall *call) {
        WriteCall *write = container_of(call, WriteCall, call);

        if (!unit_writes_decode(call, &write->changes, &write->n_changes))
                return;

        write->reads_names = write->n_changes > NAME_CONFLICTS_COMPARED_MAX;
        write->is_batch = !call->name;
        write->is_admin = api_role(call->api, call->exchange) == ROLE_ADMIN;
        write->is_signed = api_names_author(call->api, call->exchange);
        api_call_author(call, write->author);
        write->at_s = (uint32_t)api_call_wall_s(call);
        write->deadline_us = loop_now_us(api_call_loop(call)) + BATCH_TIMEOUT_US;
        for (size_t i = 0; i < write->n_changes; i++) {
                int r = unit_write_prepare(&write->changes[i]);

                if (r == 0)
                        r = api_call_name_author(call, &write->changes[i].asked.by);
                if (r < 0) {
                        api_call_fail(call, r);
                        return;
                }
        }
        api_call_attempt(call, write_read);
}

const ApiHandler api_units_write = { write_start,          sizeof(WriteCall),
                                     .done = write_done,   .fail = api_call_retry_if_compacted,
                                     .audit = write_audit, .is_consistent = true };
