/* SPDX-License-Identifier: Apache-2.0 */

/* DELETE units/NAME (section 4.7 of tests/compatibility.md): removes only the unit's record; the
 * engine and the agents do the rest. With ?replaces=HASH, only if the unit has that content.
 *
 * The removal compares the record's revision, so that a copy that arrives late cannot remove a unit
 * created since. It also leaves a marker under removed/, so that a late copy of the unit's creation
 * cannot bring it back. After a conflict, or if an answer never arrives, the record is read again. If
 * it is gone then, that is success, whoever removed it.
 */

#include <errno.h>

#include "api/api-private.h"
#include "api/gate.h"
#include "lib/unit/unit-name.h"

typedef struct DeleteCall {
        ApiCall call;
        char *name;     /* owned */
        char *replaces; /* owned; or NULL: whatever its content is */
        char author[ACCESS_USER_BYTES];
} DeleteCall;

static void delete_done(ApiCall *call) {
        DeleteCall *delete = container_of(call, DeleteCall, call);

        free(delete->name);
        free(delete->replaces);
}

static void delete_audit(ApiCall *call) {
        const char *name = container_of(call, DeleteCall, call)->name;

        api_call_log(call, (LogSubject){ .action = "destroy", .unit = name }, name);
}

static const ApiCallVtable delete_vtable = { .done = delete_done, .audit = delete_audit };

/* An entry that is left behind in the index of sets only costs its readers some time. */
static void on_versions(ApiCall *call, const RegistryPage *page) {
        const char *set = page->n_records > 0 ? page->records->versions.set : NULL;

        if (set && unit_set_is_valid(set))
                registry_write_delete(&call->write,
                                      (RecordKey){ RECORD_IN_SET, set, page->records->key.unit });
        api_call_commit(call);
}

static void on_unit(ApiCall *call, const RegistryPage *page) {
        DeleteCall *delete = container_of(call, DeleteCall, call);
        RecordKey key = { .kind = RECORD_UNIT, .unit = delete->name };

        if (page->n_records == 0) {
                if (call->n_retries > 0)
                        api_call_reply(call, 204, NULL);
                else
                        api_call_error(call, 404, "unit does not exist");
                return;
        }

        if (delete->replaces && !page->records->is_bad &&
            !streq(delete->replaces, page->records->unit.file)) {
                api_call_error(call, 409, "its content has changed meanwhile");
                return;
        }

        api_call_begin_write(call);
        registry_write_if_modified_at(&call->write, key, page->records->mod_revision);
        registry_write_delete_unit(&call->write, delete->name,
                                   &(RemovedRecord){ .by = delete->author,
                                                     .at_s = api_call_wall_us(call) / US_PER_S });
        if (call->api->has_set_index)
                api_call_read(call, &(RegistryRange){ { RECORD_VERSIONS, .unit = delete->name } },
                              on_versions);
        else
                api_call_commit(call);
}

static void delete_read(ApiCall *call) {
        const DeleteCall *delete = container_of(call, DeleteCall, call);
        const RegistryRange range = { .key = { .kind = RECORD_UNIT, .unit = delete->name } };

        api_call_read(call, &range, on_unit);
}

void api_unit_delete(Api *api, HttpExchange *exchange, const char *name) {
        DeleteCall *delete;

        if (unit_name_check(name, NULL) < 0) {
                api_reply_error(api, exchange, 404, "unit does not exist");
                return;
        }

        delete = api_call_new(sizeof(*delete), api, exchange, &delete_vtable);
        if (!delete)
                return;

        delete->replaces = http_exchange_parameter(exchange, "replaces", 0);
        api_call_author(&delete->call, delete->author);
        delete->name = strdup(name);
        if (delete->name && (delete->replaces ||
                             !http_query_has(http_exchange_query(exchange), "replaces", 0, NULL)))
                api_call_attempt(&delete->call, delete_read);
        else
                api_call_fail(&delete->call, -ENOMEM);
}
