/* SPDX-License-Identifier: Apache-2.0 */

/* Fills in UnitRecord.data_of. A client of 2.4.0 says which unit a new one replaces. For older clients,
 * it follows from the release that they are rolling out: a unit of the set that has the same data, and
 * that the release lacks, is about to be pruned. */

#include "api/units/write.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/options/data.h"

void renames_done(Renames *renames) {
        strlist_done(&renames->released);
        data_list_done(&renames->candidates);
        *renames = (Renames){ 0 };
}

static bool may_be_renamed(const UnitWrite *change) {
        return change->mod_revision == 0 && change->asked.set && *change->asked.set &&
               change->asked.options && change->asked.data_of.n_items == 0 &&
               change->scope != UNIT_SCOPE_GLOBAL && unit_data_is_local(change->asked.options);
}

static bool has_data_of(const UnitWrite *change, const DataRecord *data) {
        return unit_data_overlaps(&change->data_names, &data->names) &&
               unit_data_may_be_renamed(data->unit, change->asked.name);
}

static int proceed(ApiCall *call) {
        return write_of(call)->renames.then(write_of(call));
}

static void set_range(ApiCall *call, size_t i, RegistryRange *range) {
        range->key = (RecordKey){ RECORD_VERSIONS,
                                  .unit = write_of(call)->renames.candidates.items[i].unit };
}

static int set_take(ApiCall *call, size_t i, const RegistryPage *page) {
        const WriteCall *write = write_of(call);
        const DataRecord *data = &write->renames.candidates.items[i];
        const Record *record = api_page_record(page);

        if (!record || !streq_optional(record->versions.set, write->renames.set))
                return 0;
        FOREACH_IN_ARRAY (UnitWrite, change, write->changes, write->n_changes) {
                if (!has_data_of(change, data) || change->record.data_of.n_items == DATA_OF_MAX ||
                    !strlist_has_sorted(&write->renames.released, change->asked.name))
                        continue;
                if (strlist_add(&change->record.data_of, data->unit) < 0)
                        return -ENOMEM;
                strlist_sort(&change->record.data_of);
        }
        return 0;
}

static int read_sets(ApiCall *call) {
        return api_call_fetch(call, write_of(call)->renames.candidates.n_items, set_range, set_take,
                              proceed);
}

static int take_data(ApiCall *call, const Record *record) {
        WriteCall *write = write_of(call);
        DataRecord data = record->data;

        data.unit = record->key.unit;
        if (strlist_has_sorted(&write->renames.released, data.unit))
                return 0;
        FOREACH_IN_ARRAY (const UnitWrite, change, write->changes, write->n_changes)
                if (has_data_of(change, &data))
                        return data_list_add(&write->renames.candidates, &data);
        return 0;
}

static int on_release(ApiCall *call, const Record *record) {
        const RegistryRange range = { .key.kind = RECORD_DATA, .limit = STORE_PAGE_KEYS };
        StrList *released = &write_of(call)->renames.released;

        if (!record)
                return proceed(call);
        FOREACH_IN_ARRAY (const ReleaseContent, content, record->release.contents,
                          record->release.n_contents)
                for (size_t i = 0; i < content->units.n_items; i++)
                        if (strlist_add(released, content->units.items[i]) < 0)
                                return -ENOMEM;
        strlist_sort(released);
        return api_call_scan(call, (ApiScan){ range, take_data, read_sets });
}

static int on_releases(ApiCall *call, const Record *record) {
        Renames *renames = &write_of(call)->renames;

        if (!record || record->releases.to == 0 || !release_is_unfinished(record->releases.outcome))
                return proceed(call);
        return api_call_get(
                call,
                (RecordKey){ RECORD_RELEASE, renames->set,
                             secret_version_format(record->releases.to, renames->number) },
                on_release);
}

int write_find_renames(WriteCall *write, int (*then)(WriteCall *write)) {
        int r = 0;

        renames_done(&write->renames);
        write->renames.then = then;
        FOREACH_IN_ARRAY (UnitWrite, change, write->changes, write->n_changes) {
                strlist_done(&change->data_names);
                if (change->asked.data_of.n_items > 0) {
                        strlist_done(&change->record.data_of);
                        r = strlist_copy(&change->asked.data_of, &change->record.data_of);
                } else if (may_be_renamed(change)) {
                        write->renames.set = change->asked.set;
                        r = unit_data_list(change->asked.options, change->asked.name,
                                           &change->data_names);
                }
                if (r < 0)
                        return r;
        }
        if (!write->renames.set)
                return then(write);
        return api_call_get(&write->call,
                            (RecordKey){ RECORD_RELEASES, .unit = write->renames.set },
                            on_releases);
}
