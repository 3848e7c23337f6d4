/* SPDX-License-Identifier: Apache-2.0 */

/* PUT units/NAME and POST units: create units, replace their content, set their desired state.
 *
 * A PUT is a batch of one. The records of all units are read at one revision, and each change is
 * decided (write-check.c). The further steps are in spans.c, circles.c, write-versions.c, domains.c and
 * write-commit.c. After a conflict, or if an answer never arrives, the call starts again by reading.
 * The records then show whether the earlier transaction was carried out after all, because each attempt
 * writes its own generations.
 */

#include "api/units/write.h"

#include <stdio.h>

#include "api/api-private.h"
#include "api/scope.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/unit-name.h"

/* How long a batch is retried after conflicts. fleetctl waits for 40 s. */
constexpr uint64_t BATCH_TIMEOUT_US = 20 * US_PER_S;

static void unit_write_done(UnitWrite *change) {
        unit_done(&change->asked);
        unit_record_done(&change->record);
        if (change->sent)
                unit_record_done(&change->sent->record);
        free(change->sent);
        versions_record_done(&change->versions);
        domain_claims_done(&change->domains);
        free(change->origin);
        buf_done(&change->text);
        if (change->outline)
                unit_outline_done(change->outline);
        free(change->outline);
        free_text(change->fault);
        free(change->template);
        free_text(change->former);
        free_text(change->former_set);
}

static void write_done(ApiCall *call) {
        WriteCall *write = write_of(call);

        free(write->conflicts.items);
        circles_done(&write->circles);
        spans_free(write->spans);
        domain_claims_done(&write->contested);
        versions_read_done(&write->versions);
        for (size_t i = 0; i < write->n_changes; i++)
                unit_write_done(&write->changes[i]);
        free(write->changes);
}

/* Reading and deciding */

/* Counts evidence of whether the last transaction was applied. A mere change of set gives none. */
static void write_compare_with_sent(WriteCall *write, const UnitWrite *change,
                                    const Record *record) {
        if (change->is_no_request)
                return;
        if (record && !record->is_bad && change->sent &&
            unit_record_same_request(&record->unit, &change->sent->record))
                write->n_as_sent++;
        else
                write->n_otherwise++;
}

static int unit_take(ApiCall *call, size_t i, const RegistryPage *page) {
        WriteCall *write = write_of(call);
        UnitWrite *change = &write->changes[i];
        const Record *record = api_page_record(page);
        Diag diag = { 0 };
        int refusal;

        write_compare_with_sent(write, change, record);
        refusal = unit_write_decide(
                change, record, registry_base(call->api->registry) + write->call.revision, &diag);
        if (refusal < 0)
                return refusal;
        change->changes_content = !record || !streq(record->unit.file, change->record.file);
        change->record.at_s = write->at_s;
        change->record.is_claimed = !write->is_signed;
        if (refusal == 0 &&
            text_copy(!write->is_signed && change->asked.by ? change->asked.by : write->author,
                      &change->record.by) < 0)
                return -ENOMEM;
        if (!write->is_admin && unit_write_find_template(change) < 0)
                return -ENOMEM;
        /* The earlier transaction may still be applied: send an identical record, so that it does not
         * matter which of the two wins. */
        if (write->maybe_made && change->mod_revision == change->sent->mod_revision)
                change->record.generation = change->sent->record.generation;
        if (refusal != 0 && (write->refusal == 0 || i < write->i_refused)) {
                write->refusal = refusal;
                write->refusal_diag = diag;
                write->i_refused = i;
        }
        return 0;
}

/* Refusals */

static int write_forbid(WriteCall *write) {
        HttpExchange *exchange = TAKE(write->call.exchange);

        if (exchange)
                api_refuse(write->call.api, exchange, ROLE_ADMIN,
                           write->changes[write->i_refused].asked.name,
                           write->refusal_diag.message);
        api_call_end(&write->call);
        return 0;
}

/* An agent would refuse a content with an option that it does not know. */
static LevelNeed write_level_need(const WriteCall *write) {
        LevelNeed need = { FEATURE_NONE, LEVEL_OF_ALL };

        FOREACH_IN_ARRAY (const UnitWrite, change, write->changes, write->n_changes) {
                const UnitFile *content = change->puts_file ? unit_write_content(change) : NULL;
                const Feature feature = content ? feature_of_content(content) : FEATURE_NONE;

                if (feature_level(feature) > feature_level(need.feature)) {
                        need.feature = feature;
                        need.subject = write->is_batch ? change->asked.name : NULL;
                }
        }
        return need;
}

static int write_answer_refusal(WriteCall *write) {
        return write_refuse(write, write->refusal, write->changes[write->i_refused].asked.name,
                            write->refusal_diag.message);
}

static int on_spans(ApiCall *call) {
        return write_of(call)->refusal != 0 ? write_answer_refusal(write_of(call))
                                            : write_check_circles(call);
}

static int on_level(ApiCall *call) {
        return write_check_spans(call, on_spans);
}

static int on_checked(ApiCall *call) {
        WriteCall *write = write_of(call);

        if (write->maybe_made && write->n_as_sent > 0 && write->n_otherwise == 0)
                return write_succeed(write);
        if (write->refusal == 403)
                return write_forbid(write);
        if (write->refusal != 0)
                return write_answer_refusal(write);
        return api_call_require_level(call, write_level_need(write), on_level);
}

static int compare_name(const void *name, const void *change) {
        return strcmp(name, ((const UnitWrite *)change)->asked.name);
}

const UnitWrite *write_find_change(const WriteCall *write, const char *name) {
        return bsearch(name, write->changes, write->n_changes, sizeof(UnitWrite), compare_name);
}

static void write_refuse_name(WriteCall *write, size_t i) {
        if (write->refusal != 0)
                return;
        write->i_refused = write->conflicts.items[i].i_change;
        write->refusal = diag_set(
                &write->refusal_diag, 409,
                "%s is the same service: destroy that first, or rename one of them",
                write_conflict_key(write, i).unit);
}

static void name_range(ApiCall *call, size_t i, RegistryRange *range) {
        range->key = write_conflict_key(write_of(call), i);
}

static int name_take(ApiCall *call, size_t i, const RegistryPage *page) {
        if (page->n_records > 0)
                write_refuse_name(write_of(call), i);
        return 0;
}

static int check_names(ApiCall *call) {
        WriteCall *write = write_of(call);
        NameConflicts *conflicts = &write->conflicts;

        /* List the names that would conflict with the units to be created. */
        conflicts->n_items = 0;
        if (!conflicts->items)
                conflicts->items = calloc(write->n_changes * QUADLET_TWINS_MAX,
                                          sizeof(NameConflict));
        if (!conflicts->items)
                return -ENOMEM;
        for (size_t i = 0; i < write->n_changes; i++)
                for (size_t k = 0; write->changes[i].mod_revision == 0 && k < QUADLET_TWINS_MAX;
                     k++)
                        if (quadlet_other_name(write->changes[i].asked.name, k, &conflicts->name))
                                conflicts->items[conflicts->n_items++] = (NameConflict){ i, k };

        for (size_t i = 0; i < write->conflicts.n_items; i++)
                if (write_find_change(write, write_conflict_key(write, i).unit))
                        write_refuse_name(write, i);

        return api_call_fetch(call, write->reads_names ? write->conflicts.n_items : 0, name_range,
                              name_take, on_checked);
}

static void model_range(ApiCall *call, size_t i, RegistryRange *range) {
        const UnitWrite *change = &write_of(call)->changes[i];

        range->key = (RecordKey){ RECORD_UNIT, .unit = change->template ?: change->asked.name };
}

static int model_take(ApiCall *call, size_t i, const RegistryPage *page) {
        WriteCall *write = write_of(call);
        const UnitWrite *change = &write->changes[i];
        const char *what = unit_write_beyond_operate(change, api_page_record(page));

        if (what && (write->refusal != 403 || i < write->i_refused)) {
                write->refusal = diag_set(&write->refusal_diag, 403, "%s %s", what,
                                          change->asked.name);
                write->i_refused = i;
        }
        return 0;
}

/* Compares what clients other than admins send with what is stored (access.c). */
static int on_decided(ApiCall *call) {
        WriteCall *write = write_of(call);

        return api_call_fetch(call, write->is_admin ? 0 : write->n_changes, model_range, model_take,
                              check_names);
}

static void unit_range(ApiCall *call, size_t i, RegistryRange *range) {
        range->key = (RecordKey){ RECORD_UNIT, .unit = write_of(call)->changes[i].asked.name };
}

/* The first read only fixed the revision. Now read all units at that revision. */
static int write_fetch_all(ApiCall *call, const RegistryPage *) {
        return api_call_fetch(call, write_of(call)->n_changes, unit_range, unit_take, on_decided);
}

static int write_read(ApiCall *call) {
        WriteCall *write = write_of(call);
        const RegistryRange range = { .key = { .kind = RECORD_UNIT,
                                               .unit = write->changes[0].asked.name },
                                      .keys_only = true };

        write->refusal = 0;
        write->n_as_sent = write->n_otherwise = 0;
        if (write->n_changes == 1)
                return api_call_fetch(&write->call, 1, unit_range, unit_take, on_decided);
        return api_call_read(&write->call, &range, write_fetch_all);
}

/* When the leader runs an update, record the user who began the update as the author. */
static int on_owner(ApiCall *call) {
        WriteCall *write = write_of(call);
        const char *by = call->owner.by;

        if (by)
                (void)snprintf(write->author, sizeof(write->author), "%s", by);
        FOREACH_IN_ARRAY (UnitWrite, change, write->changes, write->n_changes) {
                change->asked.update = call->owner.update;
                if (!by)
                        continue;
                free_text(change->asked.by);
                if (text_copy(by, &change->asked.by) < 0)
                        return -ENOMEM;
        }
        return write_read(call);
}

static int write_attempt(ApiCall *call) {
        return api_call_check_owner(call, on_owner);
}

/* The request */

static int compare_names(const void *a, const void *b) {
        return strcmp(((const Unit *)a)->name, ((const Unit *)b)->name);
}

/* Check the names, and sort the units by name. Returns 0 or an HTTP status. */
static int check_batch(Unit *units, size_t n_units, Diag *diag) {
        for (size_t i = 0; i < n_units; i++) {
                const char *name = units[i].name;
                Diag fault = { 0 };

                if (unit_name_check(name ? name : "", &fault) < 0)
                        return diag_set(diag, 400, "%s: %s", name ?: "units", fault.message);
                if (units[i].set && n_units > VERSIONS_BATCH_MAX)
                        return diag_set(diag, 413, "more than %d units with a set in one request",
                                        VERSIONS_BATCH_MAX);
        }
        qsort(units, n_units, sizeof(Unit), compare_names);
        for (size_t i = 1; i < n_units; i++)
                if (compare_names(&units[i - 1], &units[i]) == 0)
                        return diag_set(diag, 400, "%s: given more than once", units[i].name);
        return 0;
}

/* Takes ownership of the request's units, of which there is at least one, and starts the call. */
static int write_accept(ApiCall *call, Unit *units, size_t n_units) {
        WriteCall *write = write_of(call);
        Diag diag = { 0 };
        const int status = check_batch(units, n_units, &diag);

        if (status != 0)
                return api_call_error(call, status, "%s", diag.message);
        for (size_t i = 0; i < n_units; i++)
                if (!api_call_sees_unit(call, units[i].name))
                        return api_call_refuse_scope(call, units[i].name);
        write->changes = calloc(n_units, sizeof(UnitWrite));
        if (!write->changes)
                return -ENOMEM;
        write->n_changes = n_units;
        for (size_t i = 0; i < n_units; i++) {
                write->changes[i].asked = units[i];
                units[i] = (Unit){ 0 };
        }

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
                if (r < 0)
                        return r;
        }
        return api_call_attempt(call);
}

static int start_one(ApiCall *call) {
        _cleanup_(unit_done) Unit unit = { 0 };
        Diag diag = { 0 };

        if (!api_call_decode_json(call, &unit_schema, &unit))
                return 0;
        if (unit.name && !streq(unit.name, call->name))
                return api_call_error(
                        call, 400,
                        "name in URL \"%s\" differs from unit name in request body \"%s\"",
                        call->name, unit.name);
        if (unit_name_check(call->name, &diag) < 0)
                return api_call_error(call, 400, "%s", diag.message);
        if (!unit.name && text_copy(call->name, &unit.name) < 0)
                return -ENOMEM;
        return write_accept(call, &unit, 1);
}

static int start_batch(ApiCall *call) {
        _cleanup_(page_done) Page page = { 0 };

        if (!api_call_decode_json(call, &batch_schema, &page))
                return 0;
        if (page.n_units == 0)
                return api_call_reply(call, 204, NULL);
        if (page.n_units > API_BATCH_MAX)
                return api_call_error(call, 413, "more than %d units in one request",
                                      API_BATCH_MAX);
        return write_accept(call, page.units, page.n_units);
}

static int write_start(ApiCall *call) {
        return call->name ? start_one(call) : start_batch(call);
}

const ApiHandler api_units_write = { write_start,
                                     sizeof(WriteCall),
                                     .attempt = write_attempt,
                                     .done = write_done,
                                     .fail = api_call_retry_if_compacted,
                                     .audit = write_log,
                                     .is_consistent = true };
