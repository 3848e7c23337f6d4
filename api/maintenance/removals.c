/* SPDX-License-Identifier: Apache-2.0 */

/* GET removals/MACHINE says what the cluster would lose with a machine. DELETE removes what operators
 * have recorded about one that is gone, so that it would return as a new machine
 * (docs/reference/api.md).
 *
 * Its locks and assignments are left to the leader: an Exclusive unit waits as for any lost machine. */

#include "api/api-private.h"
#include "api/network/network.h"
#include "lib/model/entity/entity.h"
#include "lib/model/machine-name.h"

enum { PAGE_RECORDS = 1000 };

typedef struct RemovalCall {
        ApiCall call;
        Removal removal;
        MachineName name; /* set only if the machine is in the cluster */
} RemovalCall;

static void removal_call_done(ApiCall *call) {
        removal_done(&container_of(call, RemovalCall, call)->removal);
}

/* GET */

static int reply(ApiCall *call) {
        return api_call_reply_value(call, &removal_schema,
                                    &container_of(call, RemovalCall, call)->removal);
}

static int take_awaited(ApiCall *call, const Record *record) {
        RemovalCall *self = container_of(call, RemovalCall, call);

        self->removal.n_awaited += !streq(record->key.machine, call->name);
        return 0;
}

static int read_awaited(ApiCall *call) {
        const RegistryRange range = { .key.kind = RECORD_AWAITED, .limit = PAGE_RECORDS };

        return api_call_scan(call, (ApiScan){ range, take_awaited, reply });
}

static int take_placement(ApiCall *call, const Record *record) {
        RemovalCall *self = container_of(call, RemovalCall, call);

        if (record->is_bad || !streq_optional(record->placement.home, call->name) ||
            self->removal.n_data++ >= REMOVAL_UNITS_MAX)
                return 0;
        return strlist_add(&self->removal.data, record->key.unit);
}

static int read_placements(ApiCall *call) {
        const RegistryRange range = { .key.kind = RECORD_PLACEMENT, .limit = PAGE_RECORDS };

        return api_call_scan(call, (ApiScan){ range, take_placement, read_awaited });
}

static int take_machine(ApiCall *call, const Record *record) {
        const MachineRecord *machine = record->is_bad ? &(MachineRecord){ 0 } : &record->machine;
        RemovalCall *self = container_of(call, RemovalCall, call);
        Removal *removal = &self->removal;

        removal->is_store_built_in |= machine->has_store;
        if (!streq(record->key.machine, call->name))
                return 0;
        removal->is_member = true;
        self->name = machine_name(call->name, machine->hostname, false);
        removal->has_store = machine->has_store;
        removal->has_authority = machine->has_authority;
        return 0;
}

static int on_cluster(ApiCall *call, const Record *record) {
        const RegistryRange range = { .key.kind = RECORD_MACHINE, .limit = PAGE_RECORDS };
        RemovalCall *self = container_of(call, RemovalCall, call);

        self->removal.is_store_replicated = record && record->cluster.n_members > 0;
        return api_call_scan(call, (ApiScan){ range, take_machine, read_placements });
}

/* DELETE */

static int take_peer(ApiCall *call, const Record *record) {
        return api_network_remove_peer(call, record, call->name);
}

static int on_member(ApiCall *call, const Record *record) {
        const RegistryRange peers = { .key.kind = RECORD_PEER };
        const char *machine = call->name;
        const char *drain = operation_verb_to_string(OPERATION_DRAIN);
        RegistryWrite *write = &call->write;

        if (record)
                return api_call_error(call, 409,
                                      "machine %s is in the cluster: stop fleet there first",
                                      machine_name(machine, record->machine.hostname, false).text);
        api_call_begin_write(call);
        registry_write_if_absent(write, (RecordKey){ RECORD_MACHINE, machine });
        registry_write_delete(write, (RecordKey){ RECORD_AWAITED, machine });
        registry_write_delete(write, (RecordKey){ RECORD_METADATA, machine });
        registry_write_delete(write, (RecordKey){ RECORD_OPERATION, machine, drain });
        registry_write_delete(write, (RecordKey){ RECORD_PROGRESS, machine, drain });
        registry_write_delete(write, (RecordKey){ RECORD_REBOOT, machine });
        /* Even if it has no units: this tells the history that nobody expects it back. */
        registry_write_put(write, &(Record){ { RECORD_EVICT, machine },
                                             .evict.asked_s = api_call_wall_s(call) });
        return api_call_scan(call, (ApiScan){ peers, take_peer, api_call_commit });
}

static int read_member(ApiCall *call) {
        return api_call_get(call, (RecordKey){ RECORD_MACHINE, call->name }, on_member);
}

static int removal_start(ApiCall *call) {
        Removal *removal = &container_of(call, RemovalCall, call)->removal;

        if (!api_call_check_machine(call))
                return 0;

        call->logged = (LogSubject){ .action = "remove", .machine = call->name };
        removal->is_server = streq_optional(call->api->options.machine, call->name);
        if (http_exchange_method(call->exchange) == HTTP_GET)
                return api_call_get(call, (RecordKey){ RECORD_CLUSTER }, on_cluster);
        return api_call_attempt(call);
}

const ApiHandler api_removal = { removal_start, sizeof(RemovalCall), .attempt = read_member,
                                 .done = removal_call_done };
