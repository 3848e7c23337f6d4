/* SPDX-License-Identifier: Apache-2.0 */

/* GET machines and PATCH machines (sections 4.3, 4.4, 4.8 of tests/compatibility.md).
 *
 * A page merges a range of machine/ with the same range of metadata/ and order/ at the same revision. A
 * patch is applied machine by machine, in the order in which the machines first appear in it: each gets
 * all its changes in one transaction that compares the revision of its metadata. Applying a patch twice
 * has the same effect as once, so if an answer never arrives, the write is simply repeated.
 */

#include "api/api-private.h"
#include "api/list.h"
#include "api/scope.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/entity.h"
#include "lib/model/machine-name.h"

/* GET machines */

enum { ID_DIGITS = 32 }; /* machine-id(5) */

typedef struct MachinesCall {
        ListCall list;
        StrList hosts;     /* only machines with one of these names or addresses; empty = all */
        Machine *machines; /* owned */
        size_t n_machines;
        char *last; /* owned: last key of the range */
        bool more;
} MachinesCall;

static void machines_done(ApiCall *call) {
        MachinesCall *machines = container_of(call, MachinesCall, list.call);

        for (size_t i = 0; i < machines->n_machines; i++)
                machine_done(&machines->machines[i]);
        free(machines->machines);
        free(machines->last);
        strlist_done(&machines->hosts);
        list_call_done(&machines->list);
}

static int compare_to_id(const void *id, const void *machine) {
        return strcmp(id, ((const Machine *)machine)->id);
}

/* The machine of the page that a record is about, or NULL. */
static Machine *machines_find(const MachinesCall *machines, const Record *record) {
        return bsearch(record->key.machine, machines->machines, machines->n_machines,
                       sizeof(Machine), compare_to_id);
}

static int on_operations(ApiCall *call, const RegistryPage *page) {
        MachinesCall *machines = container_of(call, MachinesCall, list.call);

        for (size_t i = 0; i < page->n_records; i++) {
                Machine *machine = machines_find(machines, &page->records[i]);

                if (machine && operation_key_is_drain(&page->records[i].key))
                        machine->is_drained = true;
        }
        return list_reply(
                &machines->list,
                (Page){ .machines = machines->machines, .n_machines = machines->n_machines },
                machines->more ? machines->last : NULL);
}

static int on_metadata(ApiCall *call, const RegistryPage *page) {
        MachinesCall *machines = container_of(call, MachinesCall, list.call);
        RegistryRange range = list_range(&machines->list, RECORD_OPERATION, NULL);

        FOREACH_IN_ARRAY (const Record, record, page->records, page->n_records) {
                Machine *machine = machines_find(machines, record);
                Metadata merged;
                int r;

                if (record->is_bad || !machine)
                        continue;
                r = metadata_merge(&machine->metadata, &record->metadata, &merged);
                if (r < 0)
                        return r;
                metadata_done(&machine->metadata);
                machine->metadata = merged;
        }
        range.keys_only = true;
        return api_call_read(call, &range, on_operations);
}

static int machines_add(MachinesCall *machines, const Record *record) {
        const MachineRecord *from = &record->machine;
        Machine *machine = &machines->machines[machines->n_machines++];
        Machine borrowed = { .id = record->key.machine,
                             .primary_ip = from->address,
                             .unhealthy = from->unhealthy,
                             .metadata = from->metadata,
                             .is_leaving = from->is_leaving };

        if (machines->list.wants_facts) {
                borrowed.level = from->level;
                borrowed.has_level = true;
                borrowed.api = from->api;
                borrowed.version = from->version;
        }
        if (schema_copy(&machine_schema, &borrowed, machine) < 0)
                return -ENOMEM;
        return machines->list.wants_facts ? machine_record_facts(from, &machine->facts) : 0;
}

static bool machines_want(const MachinesCall *machines, const MachineRecord *record) {
        for (size_t i = 0; i < machines->hosts.n_items; i++)
                if (machine_short_hostnames_equal(record->hostname, machines->hosts.items[i]) ||
                    streq_optional(record->address, machines->hosts.items[i]))
                        return true;
        return machines->hosts.n_items == 0;
}

static int on_machines(ApiCall *call, const RegistryPage *page) {
        MachinesCall *machines = container_of(call, MachinesCall, list.call);
        const size_t n = list_cut(&machines->list, page);
        RegistryRange range;

        machines->more = page->more || n < page->n_records;
        machines->machines = calloc(n, sizeof(Machine));
        machines->last = api_key_text(&page->records[n - 1].key);
        if (!machines->machines || !machines->last)
                return -ENOMEM;

        FOREACH_IN_ARRAY (const Record, record, page->records, n)
                if (!record->is_bad && machines_want(machines, &record->machine) &&
                    machines_add(machines, record) < 0)
                        return -ENOMEM;
        range = list_range(&machines->list, RECORD_METADATA, machines->last);
        return api_call_read(call, &range, on_metadata);
}

static int machines_start(ApiCall *call) {
        MachinesCall *machines = container_of(call, MachinesCall, list.call);
        char *host;

        if (!list_call_begin(&machines->list))
                return 0;
        for (unsigned i = 0; (host = http_exchange_parameter(call->exchange, "host", i)); i++) {
                const int r = i < LIST_HOSTS_MAX ? strlist_add(&machines->hosts, host) : -E2BIG;

                free(host);
                if (r == -E2BIG)
                        return api_call_error(call, 400, "give host at most %d times",
                                              LIST_HOSTS_MAX);
                if (r < 0)
                        return r;
        }
        /* A limited role knows a whole ID from its units' history, and needs the address for their
         * journals there. */
        if (api_call_hides_machines(call) &&
            strlen(machines->list.machine_prefix ?: "") == ID_DIGITS) {
                if (strlist_add_once(&call->scope.machines, machines->list.machine_prefix) < 0)
                        return -ENOMEM;
                strlist_sort(&call->scope.machines);
        }
        return list_read(&machines->list, RECORD_MACHINE, on_machines);
}

const ApiHandler api_machines_list = { machines_start, sizeof(MachinesCall), .done = machines_done,
                                       .is_consistent = true };

/* PATCH machines */

typedef struct PatchCall {
        ApiCall call;
        MetadataChange *changes; /* owned; `machine` is NULL in changes that are done */
        size_t n_changes;
        size_t i_machine; /* index of the first change for the current machine */
} PatchCall;

static void patch_done(ApiCall *call) {
        PatchCall *patch = container_of(call, PatchCall, call);

        metadata_changes_free(patch->changes, patch->n_changes);
}

static void patch_audit(ApiCall *call) {
        const PatchCall *patch = container_of(call, PatchCall, call);
        const char *machine = patch->changes[patch->i_machine].machine;

        api_call_log(call, (LogSubject){ .action = "metadata", .machine = machine }, machine);
}

static int patch_next(PatchCall *patch);

static int on_patched(ApiCall *call) {
        PatchCall *patch = container_of(call, PatchCall, call);
        const char *machine = patch->changes[patch->i_machine].machine;

        api_call_audit(call, true);
        for (size_t i = patch->n_changes; i-- > patch->i_machine;)
                if (patch->changes[i].machine && streq(patch->changes[i].machine, machine))
                        free_text(TAKE(patch->changes[i].machine));
        return patch_next(patch);
}

static int on_patch_read(ApiCall *call, const Record *record) {
        PatchCall *patch = container_of(call, PatchCall, call);
        const char *machine = patch->changes[patch->i_machine].machine;
        _cleanup_(metadata_done) Metadata metadata = { 0 };
        int r = 0;

        if (record && !record->is_bad)
                r = metadata_copy(&record->metadata, &metadata);
        /* A removed key gets an empty value, which hides the configured one (section 4.8 of
 * tests/compatibility.md). */
        for (size_t i = patch->i_machine; r == 0 && i < patch->n_changes; i++)
                if (streq_optional(patch->changes[i].machine, machine))
                        r = metadata_set(&metadata, patch->changes[i].key,
                                         patch->changes[i].value ?: "");
        if (r < 0)
                return r;

        api_call_begin_write(call);
        registry_write_if_modified_at(&call->write,
                                      (RecordKey){ .kind = RECORD_METADATA, .machine = machine },
                                      record ? record->mod_revision : 0);
        registry_write_put(&call->write,
                           &(Record){ { RECORD_METADATA, machine }, .metadata = metadata });
        return api_call_save(call, on_patched);
}

static int patch_read(ApiCall *call) {
        const PatchCall *patch = container_of(call, PatchCall, call);

        return api_call_get(
                call, (RecordKey){ RECORD_METADATA, patch->changes[patch->i_machine].machine },
                on_patch_read);
}

static int patch_next(PatchCall *patch) {
        while (patch->i_machine < patch->n_changes && !patch->changes[patch->i_machine].machine)
                patch->i_machine++;
        if (patch->i_machine < patch->n_changes)
                return api_call_attempt(&patch->call);
        return api_call_reply_as(&patch->call, 204, "application/json", NULL);
}

static int patch_start(ApiCall *call) {
        PatchCall *patch = container_of(call, PatchCall, call);
        Diag diag = { 0 };
        size_t n_bytes;
        const char *body = http_exchange_body(call->exchange, &n_bytes);
        int r = metadata_changes_decode(body, n_bytes, &patch->changes, &patch->n_changes, &diag);

        if (r == -EBADMSG || r == -E2BIG)
                return api_call_error(call, r == -E2BIG ? 413 : 400, "%s", diag.message);
        if (r < 0)
                return r;
        if (patch->n_changes > API_BATCH_MAX)
                return api_call_error(call, 413, "more than %d changes", API_BATCH_MAX);
        return patch_next(patch);
}

const ApiHandler api_machines_patch = { patch_start, sizeof(PatchCall), .attempt = patch_read,
                                        .done = patch_done, .audit = patch_audit };
