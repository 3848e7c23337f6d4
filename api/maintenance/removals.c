/* SPDX-License-Identifier: Apache-2.0 */

/* GET removals/MACHINE says what the cluster would lose with a machine. DELETE removes what operators
 * have recorded about one that is gone, so that it would return as a new machine (docs/api.md).
 *
 * Its locks and assignments are left to the leader: an Exclusive unit waits as for any lost machine. */

#include <errno.h>

#include "api/gate.h"
#include "api/maintenance/operation-call.h"
#include "lib/model/entity/removal.h"
#include "lib/model/machine-name.h"

enum { PAGE_RECORDS = 1000 };

typedef struct RemovalCall {
        ApiCall call;
        Removal removal;
        MachineName name; /* if it is a member */
        bool is_too_old;  /* its record would not say that it has the store */
        char *after;      /* owned: the last part of the last key that was read */
        char machine[];
} RemovalCall;

static void removal_call_done(ApiCall *call) {
        RemovalCall *self = container_of(call, RemovalCall, call);

        removal_done(&self->removal);
        free(self->after);
}

/* GET */

static void read_page(RemovalCall *self, RecordKind kind, const char *after, ApiReadStep then) {
        free(self->after);
        self->after = after ? strdup(after) : NULL;
        if (after && !self->after)
                api_call_fail(&self->call, -ENOMEM);
        else
                api_call_read(&self->call,
                              &(RegistryRange){ .key = { .kind = kind },
                                                .after = self->after,
                                                .limit = PAGE_RECORDS },
                              then);
}

static void on_placements(ApiCall *call, const RegistryPage *page) {
        RemovalCall *self = container_of(call, RemovalCall, call);
        Removal *removal = &self->removal;

        for (size_t i = 0; i < page->n_records; i++) {
                const Record *record = &page->records[i];

                if (record->is_bad || !streq_optional(record->placement.home, self->machine))
                        continue;
                if (removal->n_data++ < REMOVAL_UNITS_MAX &&
                    strlist_add(&removal->data, record->key.unit) < 0) {
                        api_call_fail(call, -ENOMEM);
                        return;
                }
        }
        if (page->more && page->n_records > 0)
                read_page(self, RECORD_PLACEMENT, page->records[page->n_records - 1].key.unit,
                          on_placements);
        else
                api_call_reply_value(call, &removal_schema, removal);
}

static void on_machines(ApiCall *call, const RegistryPage *page) {
        RemovalCall *self = container_of(call, RemovalCall, call);
        Removal *removal = &self->removal;

        for (size_t i = 0; i < page->n_records; i++) {
                const MachineRecord *machine = page->records[i].is_bad ? &(MachineRecord){ 0 }
                                                                       : &page->records[i].machine;

                removal->is_store_built_in |= machine->has_store;
                if (!streq(page->records[i].key.machine, self->machine))
                        continue;
                removal->is_member = true;
                self->name = machine_name(self->machine, machine->hostname, false);
                removal->has_store = machine->has_store;
                removal->has_authority = machine->has_authority;
                self->is_too_old = machine->level < feature_level(FEATURE_ACCESS);
        }
        if (page->more && page->n_records > 0)
                read_page(self, RECORD_MACHINE, page->records[page->n_records - 1].key.machine,
                          on_machines);
        else if (self->is_too_old && !removal->is_store_built_in && !removal->is_store_replicated)
                api_call_error(call, 409,
                               "the fleetd of machine %s is too old to say whether it has the "
                               "store: upgrade it, or drain it and stop fleet there",
                               self->name.text);
        else
                read_page(self, RECORD_PLACEMENT, NULL, on_placements);
}

static void on_cluster(ApiCall *call, const RegistryPage *page) {
        RemovalCall *self = container_of(call, RemovalCall, call);

        self->removal.is_store_replicated = page->n_records > 0 &&
                                            page->records->cluster.n_members > 0;
        read_page(self, RECORD_MACHINE, NULL, on_machines);
}

/* DELETE */

static void removal_audit(ApiCall *call) {
        const char *machine = container_of(call, RemovalCall, call)->machine;

        api_call_log(call, (LogSubject){ .action = "remove", .machine = machine }, machine);
}

static void on_member(ApiCall *call, const RegistryPage *page) {
        const char *machine = container_of(call, RemovalCall, call)->machine;
        const char *drain = operation_verb_to_string(OPERATION_DRAIN);
        RegistryWrite *write = &call->write;

        if (page->n_records > 0) {
                api_call_error(call, 409, "machine %s is in the cluster: stop fleet there first",
                               machine_name(machine, page->records->machine.hostname, false).text);
                return;
        }
        api_call_begin_write(call);
        registry_write_if_absent(write, (RecordKey){ RECORD_MACHINE, machine });
        registry_write_delete(write, (RecordKey){ RECORD_AWAITED, machine });
        registry_write_delete(write, (RecordKey){ RECORD_METADATA, machine });
        registry_write_delete(write, (RecordKey){ RECORD_OPERATION, machine, drain });
        registry_write_delete(write, (RecordKey){ RECORD_PROGRESS, machine, drain });
        registry_write_delete(write, (RecordKey){ RECORD_REBOOT, machine });
        api_call_commit(call);
}

static void read_member(ApiCall *call) {
        const char *machine = container_of(call, RemovalCall, call)->machine;

        api_call_read(call, &(RegistryRange){ .key = { RECORD_MACHINE, machine } }, on_member);
}

void api_removal(Api *api, HttpExchange *exchange, const char *name) {
        static const ApiCallVtable reads = { .done = removal_call_done },
                                   deletes = { .done = removal_call_done, .audit = removal_audit };
        bool is_read = http_exchange_method(exchange) == HTTP_GET;
        RemovalCall *self;

        if (!record_machine_id_is_valid(name)) {
                api_reply_error(api, exchange, 400, "%s", "this is not the ID of a machine");
                return;
        }
        self = api_call_new(sizeof(*self) + strlen(name) + 1, api, exchange,
                            is_read ? &reads : &deletes);
        if (!self)
                return;

        memcpy(self->machine, name, strlen(name) + 1);
        self->removal.is_server = streq_optional(api->options.machine, name);
        if (is_read)
                api_call_read(&self->call, &(RegistryRange){ .key = { RECORD_CLUSTER } },
                              on_cluster);
        else
                api_call_attempt(&self->call, read_member);
}
