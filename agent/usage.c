/* SPDX-License-Identifier: Apache-2.0 */

#include "agent/core/unit.h"
#include "agent/queries.h"
#include "lib/host/memory-use.h"

typedef struct Measuring {
        const Agent *agent;
        const Usages *usages;
} Measuring;

static Usage *place_of(const char *name, void *userdata) {
        const Measuring *measuring = userdata;
        const AgentUnit *unit = agent_find_meant(measuring->agent, name);
        Usages found = { 0 };

        if (unit)
                found = usages_find(measuring->usages, unit->name, NULL);
        return found.n_items > 0 ? found.items : NULL;
}

int agent_usages(const Agent *agent, const char *root, bool is_user, Usages *ret_usages) {
        Usage whole = { .machine = agent->machine };
        int r = 0;

        memory_use_of_machine(root, &whole);
        FOREACH_IN_MAP (const AgentUnit, unit, &agent->units, node) {
                const Usage usage = { .machine = agent->machine,
                                      .unit = unit->name,
                                      .reserved_mib = unit->assignment.memory_mib };

                whole.reserved_mib += usage.reserved_mib;
                if (r == 0 && ret_usages->n_items < AGENT_USAGES_MAX)
                        r = usages_add(ret_usages, usage);
        }
        if (r == 0)
                r = usages_add(ret_usages, whole);
        if (r < 0)
                return r;

        usages_sort(ret_usages);
        if (!is_user)
                memory_use_of_units(root, place_of, &(Measuring){ agent, ret_usages });
        return 0;
}
