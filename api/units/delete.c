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

typedef struct DeleteCall {
        ApiCall call;
        char *replaces; /* owned; or NULL: whatever its content is */
        char author[ACCESS_USER_BYTES];
} DeleteCall;

static void delete_done(ApiCall *call) {
        free(container_of(call, DeleteCall, call)->replaces);
}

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
        RecordKey key = { .kind = RECORD_UNIT, .unit = call->name };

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
        registry_write_delete_unit(
                &call->write, call->name,
                &(RemovedRecord){ .by = delete->author, .at_s = api_call_wall_s(call) });
        if (call->api->has_set_index)
                api_call_read(call, &(RegistryRange){ { RECORD_VERSIONS, .unit = call->name } },
                              on_versions);
        else
                api_call_commit(call);
}

static void delete_read(ApiCall *call) {
        const RegistryRange range = { .key = { .kind = RECORD_UNIT, .unit = call->name } };

        api_call_read(call, &range, on_unit);
}

static void delete_start(ApiCall *call) {
        DeleteCall *delete = container_of(call, DeleteCall, call);

        call->logged = (LogSubject){ .action = "destroy", .unit = call->name };
        api_call_author(call, delete->author);
        delete->replaces = http_exchange_parameter(call->exchange, "replaces", 0);
        if (!delete->replaces &&
            http_query_has(http_exchange_query(call->exchange), "replaces", 0, NULL))
                api_call_fail(call, -ENOMEM);
        else if (api_call_check_unit(call))
                api_call_attempt(call, delete_read);
}

const ApiHandler api_unit_delete = { delete_start, sizeof(DeleteCall), .done = delete_done };
