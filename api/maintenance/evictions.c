/* SPDX-License-Identifier: Apache-2.0 */

/* GET evictions reports whether the eviction pause is on, and which machines keep their units. PUT
 * evictions/MACHINE gives up a missing machine, so that its units move (docs/api.md).
 *
 * A present machine is never given up: its units run. The transaction checks that, so a machine
 * that returns at that very moment keeps its units.
 */

#include "api/api-private.h"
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

static void read_pause(ApiCall *call) {
        api_call_read(call, &(RegistryRange){ .key.kind = RECORD_PAUSE }, on_pause);
}

const ApiHandler api_evictions_list = { read_pause };

/* PUT evictions/MACHINE */

static void evict_write(ApiCall *call) {
        const char *machine = call->name;
        const EvictRecord record = { .asked_s = api_call_wall_s(call) };

        api_call_begin_write(call);
        registry_write_if_absent(&call->write, (RecordKey){ RECORD_MACHINE, machine });
        registry_write_if_absent(&call->write, (RecordKey){ RECORD_EVICT, machine });
        registry_write_put(&call->write, &(Record){ { RECORD_EVICT, machine }, .evict = record });
        api_call_commit(call);
}

/* A missing machine without units keeps the eviction pause on like any other. */
static void on_missing(ApiCall *call, const RegistryPage *page) {
        const char *machine = call->name;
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
        const RegistryRange assignments = {
                .key = { .kind = RECORD_SCHEDULE, .machine = call->name },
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
        const RegistryRange range = {
                .key = { .kind = RECORD_EVICT, .machine = call->name },
        };

        if (page->n_records > 0)
                api_call_error(
                        call, 409,
                        "machine %s is in the cluster, and not given up: stop fleet there, and its units move",
                        machine_name(call->name, page->records->machine.hostname, false).text);
        else
                api_call_read(call, &range, on_earlier);
}

static void evict_read(ApiCall *call) {
        const RegistryRange range = {
                .key = { .kind = RECORD_MACHINE, .machine = call->name },
        };

        api_call_read(call, &range, on_machine);
}

static void evict_start(ApiCall *call) {
        call->logged = (LogSubject){ .action = "evict", .machine = call->name };
        api_call_attempt(call, evict_read);
}

const ApiHandler api_eviction_put = { evict_start };
