/* SPDX-License-Identifier: Apache-2.0 */

/* GET evictions reports whether the eviction pause is on, and which machines keep their units. PUT
 * evictions/MACHINE gives up a missing machine, so that its units move (docs/reference/api.md).
 *
 * A present machine is never given up: its units run. The transaction checks that, so a machine
 * that returns at that very moment keeps its units.
 */

#include "api/api-private.h"
#include "api/scope.h"
#include "lib/model/machine-name.h"

/* GET evictions */

static int on_pause(ApiCall *call, const Record *record) {
        if (!record)
                return api_call_reply_json(call, "{}", 2);
        if (record->is_bad)
                return api_call_error(call, 500, "the record engine/brake is damaged: %s",
                                      record->why_bad ? record->why_bad : "");
        if (api_call_is_confined(call))
                return api_call_reply_value(call, &pause_record_schema, &record->pause);
        return api_call_reply_json(call, record->text, record->n_text_bytes);
}

static int read_pause(ApiCall *call) {
        return api_call_get(call, (RecordKey){ RECORD_PAUSE }, on_pause);
}

const ApiHandler api_evictions_list = { read_pause };

/* PUT evictions/MACHINE */

static int evict_write(ApiCall *call) {
        const char *machine = call->name;
        const EvictRecord record = { .asked_s = api_call_wall_s(call) };

        api_call_begin_write(call);
        registry_write_if_absent(&call->write, (RecordKey){ RECORD_MACHINE, machine });
        registry_write_if_absent(&call->write, (RecordKey){ RECORD_EVICT, machine });
        registry_write_put(&call->write, &(Record){ { RECORD_EVICT, machine }, .evict = record });
        return api_call_commit(call);
}

/* A missing machine without units can be evicted too, since it also keeps the eviction pause on. */
static int on_missing(ApiCall *call, const Record *record) {
        const char *machine = call->name;
        bool is_missing = false;

        for (size_t i = 0; record && i < record->pause.n_machines; i++)
                is_missing |= streq(record->pause.machines[i].id, machine);
        if (is_missing)
                return evict_write(call);
        if (call->n_retries > 0) /* an earlier attempt succeeded, but its answer was lost */
                return api_call_reply(call, 204, NULL);
        return api_call_error(call, 404, "no unit is scheduled to a machine %s", machine);
}

static int on_assignments(ApiCall *call, const RegistryPage *page) {
        if (page->n_records > 0)
                return evict_write(call);
        return api_call_get(call, (RecordKey){ RECORD_PAUSE }, on_missing);
}

static int on_earlier(ApiCall *call, const Record *record) {
        const RegistryRange assignments = {
                .key = { .kind = RECORD_SCHEDULE, .machine = call->name },
                .limit = 1,
                .keys_only = true,
        };

        /* The eviction has already been requested. */
        if (record)
                return api_call_reply(call, 204, NULL);
        return api_call_read(call, &assignments, on_assignments);
}

static int on_machine(ApiCall *call, const Record *record) {
        if (record)
                return api_call_error(
                        call, 409,
                        "machine %s is in the cluster, and not given up: stop fleet there, and its units move. A machine that is down drops out after agent_ttl; after a lost quorum, run 'fleetctl remove' instead",
                        machine_name(call->name, record->machine.hostname, false).text);
        return api_call_get(call, (RecordKey){ RECORD_EVICT, call->name }, on_earlier);
}

static int evict_read(ApiCall *call) {
        return api_call_get(call, (RecordKey){ RECORD_MACHINE, call->name }, on_machine);
}

static int evict_start(ApiCall *call) {
        call->logged = (LogSubject){ .action = "evict", .machine = call->name };
        return api_call_attempt(call);
}

const ApiHandler api_eviction_put = { evict_start, .attempt = evict_read };
