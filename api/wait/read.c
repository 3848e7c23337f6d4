/* SPDX-License-Identifier: Apache-2.0 */

/* What a wait reads in addition to its watches: the records of machines, and the files of units that
 * may be global. A read that fails is repeated by wait.c. */

#include "api/wait/wait.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/options/requirements.h"

constexpr uint64_t MACHINE_POLL_US = US_PER_S;

/* Machines */

void wait_want_machine(WaitCall *wait, const char *id) {
        WaitMachine *machine;

        if (hash_map_get(&wait->machines, id))
                return;

        machine = hash_map_put_new(&wait->machines, id, sizeof(*machine));
        if (!machine) {
                wait_abort(wait, -ENOMEM);
                return;
        }
        list_append(&wait->unread, &machine->unread);
        loop_defer(wait_loop(wait), &wait->evaluate);
}

void wait_reread_machine(WaitCall *wait, const char *id) {
        WaitMachine *machine = wait_machine(wait, id);

        if (!machine || !machine->is_known)
                return;
        machine->is_known = false;
        list_append(&wait->unread, &machine->unread);
        loop_defer(wait_loop(wait), &wait->evaluate);
}

/* When a machine is lost, the watches report that its states vanish. So polling is needed only while
 * the machine has no state, and is cheaper than a watch for each machine. */
void wait_poll_machine(WaitCall *wait, const char *id) {
        const WaitMachine *machine = wait_machine(wait, id);

        if (!machine)
                wait_want_machine(wait, id);
        else if (loop_now_us(wait_loop(wait)) - machine->read_us >= MACHINE_POLL_US)
                wait_reread_machine(wait, id);
        else
                wait_mark_at(wait, machine->read_us + MACHINE_POLL_US);
}

static int on_machine(ApiCall *call, const Record *record) {
        WaitCall *wait = container_of(call, WaitCall, call);
        WaitMachine *machine = container_of(list_pop(&wait->unread), WaitMachine, unread);

        machine->is_known = true;
        machine->is_present = record != NULL;
        machine->read_us = loop_now_us(wait_loop(wait));
        if (record && !record->is_bad && record->machine.address) {
                free(machine->address);
                machine->address = strdup(record->machine.address);
                if (!machine->address)
                        wait_abort(wait, -ENOMEM);
        }
        if (record && !record->is_bad && record->machine.hostname) {
                free(machine->hostname);
                machine->hostname = strdup(record->machine.hostname); /* optional in the reply */
        }
        wait_mark_all(wait);
        loop_defer(wait_loop(wait), &wait->evaluate);
        return 0;
}

static int read_machine(WaitCall *wait) {
        ListNode *first = list_first(&wait->unread);
        RecordKey key = { RECORD_MACHINE };

        if (!first || registry_read_is_pending(&wait->call.read) || timer_is_set(&wait->retry))
                return 0;
        key.machine = container_of(first, WaitMachine, unread)->node.key;
        return api_call_get(&wait->call, key, on_machine);
}

WaitMachine *wait_machine(const WaitCall *wait, const char *id) {
        HashNode *node = id ? hash_map_get(&wait->machines, id) : NULL;

        return container_of_optional(node, WaitMachine, node);
}

/* Which units are global */

static void kind_range(ApiCall *call, size_t i, RegistryRange *range) {
        WaitCall *wait = container_of(call, WaitCall, call);

        range->key = (RecordKey){ .kind = RECORD_FILE, .unit = wait->kinds[i]->record.file };
}

static int kind_take(ApiCall *call, size_t i, const RegistryPage *page) {
        WaitUnit *unit = container_of(call, WaitCall, call)->kinds[i];
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        int r;

        /* The record has changed meanwhile: its new file will be read. */
        if (unit->kind != WAIT_KIND_READING)
                return 0;

        unit->kind = WAIT_KIND_PLAIN;
        r = api_page_parse(page, &file);
        if (file)
                r = requirements_new(&requirements, file, unit->name);
        if (file && r == 0 && requirements->global)
                unit->kind = WAIT_KIND_GLOBAL;
        wait_mark(unit);
        return r == -ENOMEM ? r : 0;
}

static int on_kinds(ApiCall *call) {
        WaitCall *wait = container_of(call, WaitCall, call);

        wait->n_kinds = 0;
        loop_defer(wait_loop(wait), &wait->evaluate);
        return 0;
}

static int read_kinds(WaitCall *wait) {
        if (!wait->needs_kinds || wait->call.fetch.n_pending > 0 || timer_is_set(&wait->retry))
                return 0;

        wait->needs_kinds = false;
        wait->n_kinds = 0;
        FOREACH_IN_ARRAY (WaitUnit, unit, wait->units, wait->n_units) {
                if (unit->is_done || !unit->exists || unit->is_bad || unit->placement.machine ||
                    unit->kind != WAIT_KIND_UNKNOWN)
                        continue;
                unit->kind = WAIT_KIND_READING;
                wait->kinds[wait->n_kinds++] = unit;
        }
        if (wait->n_kinds == 0)
                return 0;
        return api_call_fetch(&wait->call, wait->n_kinds, kind_range, kind_take, on_kinds);
}

void wait_read(WaitCall *wait) {
        api_call_proceed(&wait->call, read_kinds(wait));
        api_call_proceed(&wait->call, read_machine(wait));
}
