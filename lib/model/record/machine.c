/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/record/machine.h"

#include "lib/base/collections/foreach.h"
#include "lib/model/json/fields.h"

static const Field refusal_fields[] = {
        { "generation", MEMBER(Refusal, generation), FIELD_ALWAYS },
        { "newerData", MEMBER(Refusal, newer_data) },
        { "unit", MEMBER(Refusal, unit), FIELD_REQUIRED },
        { "why", MEMBER(Refusal, why), FIELD_NOT_NULL },
};
static const Schema refusal_schema = { SCHEMA(Refusal, refusal_fields), "a refusal" };

static const Field machine_fields[] = {
        { "address", MEMBER(MachineRecord, address) },
        { "api", MEMBER(MachineRecord, api) },
        { "authority", MEMBER(MachineRecord, has_authority) },
        { "bootID", MEMBER(MachineRecord, boot_id) },
        { "facts", MEMBER(MachineRecord, facts) },
        { "found", MEMBER_ARRAY(MachineRecord, found.entries, found.n_entries),
          .max = REFUSALS_MAX },
        { "hostname", MEMBER(MachineRecord, hostname) },
        { "leaving", MEMBER(MachineRecord, is_leaving) },
        { "level", MEMBER(MachineRecord, level) },
        { "metadata", MEMBER(MachineRecord, metadata) },
        { "noStandby", MEMBER(MachineRecord, declines_standby) },
        { "refused", MEMBER_ARRAY(MachineRecord, refused.entries, refused.n_entries),
          .max = REFUSALS_MAX },
        { "store", MEMBER(MachineRecord, has_store) },
        { "ttl", MEMBER(MachineRecord, ttl_s), .max = 24 * 60 * 60 },
        { "ttlAuto", MEMBER(MachineRecord, has_auto_ttl) },
        { "unhealthy", MEMBER(MachineRecord, unhealthy) },
        { "unstarted", MEMBER_ARRAY(MachineRecord, unstarted.entries, unstarted.n_entries),
          .max = REFUSALS_MAX },
        { "version", MEMBER(MachineRecord, version) },
};
const Schema machine_record_schema = { SCHEMA(MachineRecord, machine_fields),
                                       LINKS({ "found", .element = &refusal_schema },
                                             { "refused", .element = &refusal_schema },
                                             { "unstarted", .element = &refusal_schema }) };

int machine_record_facts(const MachineRecord *record, Metadata *ret_facts) {
        MetadataEntry name = { .key = "hostname", .value = record->hostname };
        const Metadata named = { .entries = &name, .n_entries = record->hostname ? 1 : 0 };

        return metadata_merge(&record->facts, &named, ret_facts);
}

/* Refusals are rare, so they are an unsorted array. A full list never drops an entry for a new one: the
 * dropped unit would be tried here again, and push out the next. */

void refusals_done(Refusals *refusals) {
        for (size_t i = 0; i < refusals->n_entries; i++)
                schema_done(&refusal_schema, &refusals->entries[i]);
        free(refusals->entries);
        *refusals = (Refusals){ 0 };
}

Refusal *refusals_find(const Refusals *refusals, const char *unit) {
        for (size_t i = 0; i < refusals->n_entries; i++)
                if (streq(refusals->entries[i].unit, unit))
                        return &refusals->entries[i];
        return NULL;
}

int refusals_put(Refusals *refusals, const Refusal *refusal) {
        Refusal *former = refusals_find(refusals, refusal->unit), copy;

        if (!former && refusals->n_entries >= REFUSALS_MAX)
                return -ENOSPC;
        if (!former)
                return schema_add_copy(&refusal_schema, refusal, &refusals->entries,
                                       &refusals->n_entries);
        if (schema_copy(&refusal_schema, refusal, &copy) < 0)
                return -ENOMEM;
        schema_done(&refusal_schema, former);
        *former = copy;
        return 0;
}

int refusals_set(Refusals *refusals, const char *unit, uint64_t generation, const char *why) {
        return refusals_put(refusals, &(Refusal){ unit, why, generation });
}

const char *refusals_get(const Refusals *refusals, const char *unit, uint64_t generation) {
        const Refusal *refusal = refusals_find(refusals, unit);

        return refusal && refusal->generation == generation ? refusal->why : NULL;
}

int refusals_copy(const Refusals *refusals, Refusals *ret_copy) {
        Refusals copy = { 0 };

        FOREACH_IN_ARRAY (const Refusal, from, refusals->entries, refusals->n_entries) {
                int r = refusals_put(&copy, from);

                if (r < 0) {
                        refusals_done(&copy);
                        return r;
                }
        }

        *ret_copy = copy;
        return 0;
}
