/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/entity/service.h"

#include <stdio.h>

#include "lib/model/json/fields.h"
#include "lib/unit/active-state.h"

ServiceName service_name(const char *unit) {
        const bool is_instance = unit_name_is_instance(unit);
        ServiceName name;

        (void)snprintf(name.text, sizeof(name.text), "%.*s%s",
                       is_instance ? (int)unit_name_family_bytes(unit) : UNIT_NAME_MAX_BYTES, unit,
                       is_instance ? strrchr(unit, '.') : "");
        return name;
}

void service_count(ServiceCount *count, const char *active, Health health) {
        count->n_running += active && active_state_is_up(active);
        count->n_healthy += health_is_up(health);
}

static const Field version_fields[] = {
        { "copies", MEMBER(ServiceVersion, n_copies), FIELD_ALWAYS },
        { "hash", MEMBER(ServiceVersion, hash), FIELD_REQUIRED },
};
static const Schema version_schema = { SCHEMA(ServiceVersion, version_fields), "a version" };

static const Field entry_fields[] = {
        { "healthy", MEMBER(ServiceEntry, count.n_healthy), FIELD_ALWAYS },
        { "name", MEMBER(ServiceEntry, name), FIELD_REQUIRED },
        { "release", MEMBER(ServiceEntry, release) },
        { "running", MEMBER(ServiceEntry, count.n_running), FIELD_ALWAYS },
        { "set", MEMBER(ServiceEntry, set) },
        { "update", MEMBER(ServiceEntry, update) },
        { "versions", MEMBER_ARRAY(ServiceEntry, versions, n_versions), FIELD_ALWAYS },
        { "wanted", MEMBER(ServiceEntry, n_wanted), FIELD_ALWAYS },
};
const Schema service_entry_schema = { SCHEMA(ServiceEntry, entry_fields), "a service",
                                      LINKS({ "versions", .element = &version_schema }) };

static const Field list_fields[] = {
        { "services", MEMBER_ARRAY(ServiceList, items, n_items), FIELD_ALWAYS },
};
const Schema service_list_schema = { SCHEMA(ServiceList, list_fields),
                                     LINKS({ "services", .element = &service_entry_schema }) };
