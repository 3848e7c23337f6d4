/* SPDX-License-Identifier: Apache-2.0 */

/* DELETE units/NAME (section 4.7 of tests/compatibility.md): removes only the unit's record; the
 * engine and the agents do the rest. With ?replaces=HASH, only if the unit has that content.
 * Clients prune and scale that way.
 *
 * The removal compares the record's revision, so that a copy that arrives late cannot remove a unit
 * created since. It also leaves a marker under removed/, so that a late copy of the unit's creation
 * cannot bring it back. After a conflict, or if an answer never arrives, the record is read again. If
 * it is gone then, that is success, whoever removed it.
 */

#include "api/api-private.h"

typedef struct DeleteCall {
        ApiCall call;
        char *replaces; /* owned: the hash from ?replaces=; NULL = any content */
        char author[ACCESS_USER_BYTES];
} DeleteCall;

static void delete_done(ApiCall *call) {
        free(container_of(call, DeleteCall, call)->replaces);
}

/* Also removes the unit from the index of sets. A leftover entry would only cost readers time. */
static int on_versions(ApiCall *call, const Record *record) {
        const char *set = record ? record->versions.set : NULL;

        if (set && unit_set_is_valid(set))
                registry_write_delete(&call->write,
                                      (RecordKey){ RECORD_IN_SET, set, record->key.unit });
        return api_call_commit(call);
}

static int read_versions(ApiCall *call) {
        if (call->api->has_set_index)
                return api_call_get(call, (RecordKey){ RECORD_VERSIONS, .unit = call->name },
                                    on_versions);
        return api_call_commit(call);
}

static int on_unit(ApiCall *call, const Record *record) {
        DeleteCall *delete = container_of(call, DeleteCall, call);
        RecordKey key = { .kind = RECORD_UNIT, .unit = call->name };

        if (!record && call->n_retries > 0)
                return api_call_reply(call, 204, NULL);
        if (!record)
                return api_call_error(call, 404, "unit does not exist");

        if (delete->replaces && !record->is_bad && !streq(delete->replaces, record->unit.file))
                return api_call_error(call, 409, "its content has changed meanwhile");

        api_call_begin_write(call);
        registry_write_if_modified_at(&call->write, key, record->mod_revision);
        registry_write_delete_unit(&call->write, call->name,
                                   &(RemovedRecord){ .by = call->owner.by ?: delete->author,
                                                     .at_s = api_call_wall_s(call) });
        return read_versions(call);
}

static int delete_read(ApiCall *call) {
        return api_call_get(call, (RecordKey){ RECORD_UNIT, .unit = call->name }, on_unit);
}

static int delete_attempt(ApiCall *call) {
        return api_call_check_owner(call, delete_read);
}

static int delete_start(ApiCall *call) {
        DeleteCall *delete = container_of(call, DeleteCall, call);

        call->logged = (LogSubject){ .action = "destroy", .unit = call->name };
        api_call_author(call, delete->author);
        delete->replaces = http_exchange_parameter(call->exchange, "replaces", 0);
        if (!delete->replaces &&
            http_query_has(http_exchange_query(call->exchange), "replaces", 0, NULL))
                return -ENOMEM;
        if (!api_call_check_unit(call))
                return 0;
        return api_call_attempt(call);
}

const ApiHandler api_unit_delete = { delete_start, sizeof(DeleteCall), .attempt = delete_attempt,
                                     .done = delete_done };
