/* SPDX-License-Identifier: Apache-2.0 */

/* Replacing a template does not change its instances, because each has its own content. Most users
 * want them to follow, so this finds the instances whose content equals what the template had
 * before. Instances that were given different content are left out. */

#include <errno.h>
#include <stdlib.h>

#include "fleetctl/units/plan.h"
#include "lib/unit/unit-name.h"

static int list_instances_of_replaced(Plan *plan, Client *client, Diag *diag) {
        _cleanup_(strlist_done) StrList prefixes = { 0 };
        int r = 0;

        for (size_t i = 0; r == 0 && i < plan->n_entries; i++) {
                const PlanEntry *entry = &plan->entries[i];

                if (entry->is_template && entry->action == PLAN_REPLACE)
                        r = strlist_add_bytes(&prefixes, entry->name,
                                              strcspn(entry->name, "@") + 1);
        }
        if (r < 0 || prefixes.n_items == 0)
                return r;
        return client_list(client, LIST_UNITS, (ListScope){ .units = &prefixes }, &plan->listed,
                           diag);
}

/* Finds the plan's entry for the template of `unit`, if the plan replaces that template. */
static int find_template(const Plan *plan, const Unit *unit, const PlanEntry **ret_template) {
        _cleanup_(freep) char *name = NULL;
        HashNode *node;
        int r;

        *ret_template = NULL;
        if (!unit->name || !unit_name_is_instance(unit->name))
                return 0;

        r = unit_name_template(unit->name, &name);
        if (r < 0)
                return r;
        node = hash_map_get(&plan->by_name, name);
        if (node && container_of(node, PlanEntry, node)->action == PLAN_REPLACE)
                *ret_template = container_of(node, PlanEntry, node);
        return 0;
}

static int consider(Plan *plan, const Unit *unit) {
        const PlanEntry *template;
        int r;

        r = find_template(plan, unit, &template);
        if (r < 0 || !template || hash_map_get(&plan->by_name, unit->name))
                return r;
        if (unit->options && template->current.options &&
            unit_file_equals(unit->options, template->current.options))
                plan->instances[plan->n_instances++] = (PlanInstance){ unit, template };
        return 0;
}

int plan_find_instances(Plan *plan, Client *client, Diag *diag) {
        int r;

        r = list_instances_of_replaced(plan, client, diag);
        if (r < 0 || plan->listed.n_units == 0)
                return r;

        plan->instances = calloc(plan->listed.n_units, sizeof(*plan->instances));
        if (!plan->instances)
                return -ENOMEM;
        for (size_t i = 0; r == 0 && i < plan->listed.n_units; i++)
                r = consider(plan, &plan->listed.units[i]);
        return r;
}
