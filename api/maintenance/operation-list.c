/* SPDX-License-Identifier: Apache-2.0 */

/* GET drains and GET reboots (docs/api.md): the machines that have such an operation, present or
 * not. */

#include <errno.h>

#include "api/maintenance/operation-call.h"

static int add_machine(Page *list, const char *id, const char *hostname) {
        Machine *machine = &list->machines[list->n_machines++];

        machine->id = strdup(id);
        if (!machine->id)
                return -ENOMEM;
        return machine_record_facts(&(MachineRecord){ .hostname = hostname }, &machine->facts);
}

static void on_operations(ApiCall *call, const RegistryPage *page) {
        _cleanup_(page_done)
                Page list = { .machines = calloc(page->n_records + 1, sizeof(Machine)) };
        int r = list.machines ? 0 : -ENOMEM;

        for (size_t i = 0; r == 0 && i < page->n_records; i++) {
                const Record *record = &page->records[i];

                if (record->key.kind == RECORD_REBOOT)
                        r = add_machine(&list, record->key.machine, record->reboot.hostname);
                else if (operation_key_is_drain(&record->key))
                        r = add_machine(&list, record->key.machine, record->operation.hostname);
        }
        if (r == 0)
                api_call_reply_value(call, &page_schema, &list);
        else
                api_call_fail(call, r);
}

static void read_drains(ApiCall *call) {
        api_call_read(call, &(RegistryRange){ .key.kind = RECORD_OPERATION }, on_operations);
}

const ApiHandler api_drains_list = { read_drains };

static void read_reboots(ApiCall *call) {
        api_call_read(call, &(RegistryRange){ .key.kind = RECORD_REBOOT }, on_operations);
}

const ApiHandler api_reboots_list = { read_reboots };
