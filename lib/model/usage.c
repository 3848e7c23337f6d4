/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/usage.h"

#include "lib/base/collections/array.h"
#include "lib/model/json/fields.h"

static const Field usage_fields[] = {
        { "cpuMs", MEMBER(Usage, cpu_ms) },
        { "cpus", MEMBER(Usage, n_cpus) },
        { "machineID", MEMBER(Usage, machine), FIELD_REQUIRED },
        { "name", MEMBER(Usage, unit) },
        { "reserved", MEMBER(Usage, reserved_mib), FIELD_ALWAYS },
        { "total", MEMBER(Usage, total_mib) },
        { "uptimeMs", MEMBER(Usage, uptime_ms) },
        { "used", MEMBER(Usage, used_mib), FIELD_ALWAYS },
};
const Schema usage_schema = { SCHEMA(Usage, usage_fields), "an entry" };

static const Field usages_fields[] = {
        { "memory", MEMBER_ARRAY(Usages, items, n_items) },
};
const Schema usages_schema = { SCHEMA(Usages, usages_fields),
                               LINKS({ "memory", .element = &usage_schema }) };

int usages_add(Usages *usages, Usage usage) {
        return schema_add_copy(&usage_schema, &usage, &usages->items, &usages->n_items);
}

/* Orders by unit, then by machine. A key without a machine equals all entries of its unit. */
static int compare(const void *key, const void *entry) {
        const Usage *a = key, *b = entry;
        int order = strcmp(a->unit ? a->unit : "", b->unit ? b->unit : "");

        return order != 0 || !a->machine ? order : strcmp(a->machine, b->machine);
}

void usages_sort(Usages *usages) {
        ARRAY_SORT(usages->items, usages->n_items, compare);
}

static bool is_before(const void *entry, const void *key) {
        return compare(key, entry) > 0;
}

Usages usages_find(const Usages *usages, const char *unit, const char *machine) {
        const Usage key = { .machine = machine, .unit = unit };
        const size_t first = sorted_position(&key, usages->items, usages->n_items, sizeof(key),
                                             is_before);
        size_t end = first;

        while (end < usages->n_items && compare(&key, &usages->items[end]) == 0)
                end++;
        return (Usages){ end > first ? &usages->items[first] : NULL, end - first };
}
