/* SPDX-License-Identifier: Apache-2.0 */

/* The records of machines are keyed by ID, so a host name is found by reading all of them once. After
 * that only the machine with that name is followed. One search serves all names that need it. It is
 * repeated while a name has no machine, after a pause that grows with the cluster: no query can make a
 * machine read more than a fixed number of records a second. */

#include <stdio.h>

#include "fleetd/answers/private.h"
#include "lib/base/address.h"

/* The pause between searches: FIRST_* for a name that has no answer yet, else PAUSE_*. */
constexpr uint64_t FIRST_PAUSE_US = 100 * US_PER_MS;
constexpr uint64_t FIRST_PAUSE_PER_MACHINE_US = US_PER_MS;
constexpr uint64_t PAUSE_US = 700 * US_PER_MS;
constexpr uint64_t PAUSE_PER_MACHINE_US = 10 * US_PER_MS;

bool hosts_key(const MachineRecord *record, char ret_key[static ANSWER_KEY_BYTES]) {
        char label[ENDPOINT_LABEL_BYTES];

        if (!record->hostname || !record->address ||
            address_list_parse(record->address, 1).n_items == 0 ||
            !endpoint_label(record->hostname, strcspn(record->hostname, "."), label))
                return false;
        (void)snprintf(ret_key, ANSWER_KEY_BYTES, "%s" ANSWER_HOST_SUFFIX, label);
        return true;
}

/* A host name needs a search if none of its machines is present: another one may have the name now. */
static bool needs_search(const Name *name) {
        for (size_t i = 0; i < name->n_entries; i++)
                if (name->entries[i].state != ENTRY_MISSING)
                        return false;
        return answer_key_is_host(name->key) && !name_is_of_all_machines(name);
}

static void on_record(RegistryFollow *follow, const Record *record) {
        Answers *answers = container_of(follow, Answers, scan.follow);
        char key[ANSWER_KEY_BYTES];
        Name *name;

        answers->scan.n_machines++;
        if (record->is_bad || !hosts_key(&record->machine, key))
                return;
        name = container_of_optional(hash_map_get(&answers->names, key), Name, node);
        if (!name || !name->is_sought)
                return;

        /* name_follow() restarts the watch, with this machine among its keys. */
        registry_follow_stop(&name->follow);
        name_on_record(name, record);
}

static void on_synced(RegistryFollow *follow) {
        Answers *answers = container_of(follow, Answers, scan.follow);

        registry_follow_stop(follow);
        answers->scan.ended_us = loop_now_us(answers->loop);
        FOREACH_IN_MAP (Name, name, &answers->names, node) {
                name->is_known |= name->is_sought;
                name->is_sought = false;
        }
        answers_work_at(answers, 0);
}

static uint64_t due_us(const HostScan *scan, const Name *name) {
        if (scan->ended_us == 0)
                return 0;
        if (name->is_known)
                return scan->ended_us + PAUSE_US + scan->n_machines * PAUSE_PER_MACHINE_US;
        return scan->ended_us + FIRST_PAUSE_US + scan->n_machines * FIRST_PAUSE_PER_MACHINE_US;
}

void hosts_work(Answers *answers) {
        static const RegistryFollowFns fns = { .on_record = on_record, .on_synced = on_synced };
        const RegistryFollowKey all = { { RECORD_MACHINE }, .is_list_only = true };
        HostScan *scan = &answers->scan;
        uint64_t at_us = UINT64_MAX;

        if (scan->follow.registry)
                return;
        FOREACH_IN_MAP (Name, name, &answers->names, node)
                if (needs_search(name) && due_us(scan, name) < at_us)
                        at_us = due_us(scan, name);
        if (at_us > loop_now_us(answers->loop)) {
                answers_work_at(answers, at_us);
                return;
        }

        if (registry_follow_start(answers->options.registry, &scan->follow, &all, 1, &fns) < 0) {
                answers_retry(answers);
                return;
        }
        scan->n_machines = 0;
        FOREACH_IN_MAP (Name, name, &answers->names, node)
                name->is_sought = needs_search(name);
}
