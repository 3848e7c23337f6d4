/* SPDX-License-Identifier: Apache-2.0 */

#include "engine/view/memory.h"

#include "lib/unit/options/memory.h"

enum { PRESSURE_PARTS = 4 };

static uint64_t beyond(uint64_t amount, uint64_t limit) {
        return amount > limit ? amount - limit : 0;
}

uint64_t memory_of_metadata(const Metadata *metadata) {
        const char *value = metadata_get(metadata, "memory");
        unsigned long long mib;
        char *end;

        if (!value)
                return 0;
        mib = strtoull(value, &end, 10);
        return *end || mib > MEMORY_MAX_MIB ? 0 : mib;
}

bool memory_is_granted(const ClusterAssignment *assignment) {
        /* Unchanged content always stays: a leader of the 2.0.0 preview reserved no memory for it. */
        bool is_same_content = !assignment->wanted.is_short &&
                               streq(assignment->wanted.file, assignment->unit->record.file);

        return assignment->is_wanted &&
               (assignment->unit->requirements->memory_mib <= assignment->wanted.memory_mib ||
                is_same_content);
}

uint64_t memory_left_mib(const ClusterMachine *machine, uint64_t freed_mib) {
        return beyond(machine->memory_mib + freed_mib, machine->set_aside_mib);
}

uint64_t memory_excess_mib(const ClusterMachine *machine, uint64_t asked_mib) {
        return machine->memory_mib > 0 ? beyond(asked_mib, machine->memory_mib) : 0;
}

uint64_t memory_pressure(const ClusterMachine *machine, uint64_t asked_mib) {
        uint64_t pressure = 0;

        for (unsigned i = 1; machine->memory_mib > 0 && i < PRESSURE_PARTS; i++)
                pressure += beyond(asked_mib, i * machine->memory_mib / PRESSURE_PARTS);
        return pressure;
}
