/* SPDX-License-Identifier: Apache-2.0 */

/* GET evictions reports whether the eviction pause is on, and which machines keep their units. PUT
 * evictions/MACHINE gives up a missing machine, so that its units move (docs/api.md).
 *
 * A present machine is never given up: its units run. The transaction checks that, so a machine
 * that returns at that very moment keeps its units.
 */

#include "api/api-private.h"
#include "api/gate.h"
#include "lib/model/machine-name.h"

/* GET evictions */

static void on_pause(ApiCall *call, const RegistryPage *page) {
        const Record *record = page->n_records > 0 ? page->records : NULL;

        if (!record)
                api_call_reply_json(call, "{}", 2);
        else if (record->is_bad)
                api_call_error(call, 500, "the record engine/brake is damaged: %s",
                               record->why_bad ? record->why_bad : "");
        else
                api_call_reply_json(call, record->text, record->n_text_bytes);
}

void api_evictions_list(Api *api, HttpExchange *exchange, const char *name) {
        const RegistryRange range = { .key = { .kind = RECORD_PAUSE } };
        ApiCall *call = api_call_new(sizeof(*call), api, exchange, NULL);

        (void)name;
        if (call)
                api_call_read(call, &range, on_pause);
}

/* PUT evictions/MACHINE */

typedef struct EvictCall {
        ApiCall call;
        char machine[];
} EvictCall;

static void evict_audit(ApiCall *call) {
        const char *machine = container_of(call, EvictCall, call)->machine;

        api_call_log(call, (LogSubject){ .action = "evict", .machine = machine }, machine);
}

static const ApiCallVtable evict_vtable = { .audit = evict_audit };

static void evict_write(ApiCall *call) {
        const char *machine = container_of(call, EvictCall, call)->machine;
        const EvictRecord record = { .asked_s = api_call_wall_us(call) / US_PER_S };

        api_call_begin_write(call);
        registry_write_if_absent(&call->write, (RecordKey){ RECORD_MACHINE, machine });
        registry_write_if_absent(&call->write, (RecordKey){ RECORD_EVICT, machine });
        registry_write_put(&call->write, &(Record){ { RECORD_EVICT, machine }, .evict = record });
        api_call_commit(call);
}

/* A missing machine without units keeps the eviction pause on like any other. */
static void on_missing(ApiCall *call, const RegistryPage *page) {
        const char *machine = container_of(call, EvictCall, call)->machine;
        const Record *record = page->n_records > 0 && !page->records->is_bad ? page->records : NULL;
        bool is_missing = false;

        for (size_t i = 0; record && i < record->pause.n_machines; i++)
                is_missing |= streq(record->pause.machines[i].id, machine);
        if (is_missing)
                evict_write(call);
        else if (call->n_retries > 0) /* an attempt whose answer was lost has moved the units */
                api_call_reply(call, 204, NULL);
        else
                api_call_error(call, 404, "no unit is scheduled to a machine %s", machine);
}

static void on_assignments(ApiCall *call, const RegistryPage *page) {
        if (page->n_records > 0)
                evict_write(call);
        else
                api_call_read(call, &(RegistryRange){ .key.kind = RECORD_PAUSE }, on_missing);
}

static void on_earlier(ApiCall *call, const RegistryPage *page) {
        EvictCall *evict = container_of(call, EvictCall, call);
        const RegistryRange assignments = {
                .key = { .kind = RECORD_SCHEDULE, .machine = evict->machine },
                .limit = 1,
                .keys_only = true,
        };

        /* Somebody has already asked for it. */
        if (page->n_records > 0)
                api_call_reply(call, 204, NULL);
        else
                api_call_read(call, &assignments, on_assignments);
}

static void on_machine(ApiCall *call, const RegistryPage *page) {
        EvictCall *evict = container_of(call, EvictCall, call);
        const RegistryRange range = {
                .key = { .kind = RECORD_EVICT, .machine = evict->machine },
        };

        if (page->n_records > 0)
                api_call_error(
                        call, 409,
                        "machine %s is in the cluster, and not given up: stop fleet there, "
                        "and its units move",
                        machine_name(evict->machine, page->records->machine.hostname, false).text);
        else
                api_call_read(call, &range, on_earlier);
}

static void evict_read(ApiCall *call) {
        const EvictCall *evict = container_of(call, EvictCall, call);
        const RegistryRange range = {
                .key = { .kind = RECORD_MACHINE, .machine = evict->machine },
        };

        api_call_read(call, &range, on_machine);
}

void api_eviction_put(Api *api, HttpExchange *exchange, const char *name) {
        EvictCall *evict = api_call_new(sizeof(*evict) + strlen(name) + 1, api, exchange,
                                        &evict_vtable);

        if (!evict)
                return;

        memcpy(evict->machine, name, strlen(name) + 1);
        api_call_attempt(&evict->call, evict_read);
}
