/* SPDX-License-Identifier: Apache-2.0 */

/* Fills in UnitRecord.data_of. A client of 2.4.0 says which unit a new one replaces. For older clients,
 * it follows from their stored update, or else from the release that they are rolling out: a unit of
 * the set that has the same data, and that is not wanted there, is the old name. */

#include "api/units/write.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/data/data.h"

void renames_done(Renames *renames) {
        strlist_done(&renames->wanted);
        data_list_done(&renames->candidates);
        *renames = (Renames){ 0 };
}

static bool may_be_renamed(const UnitWrite *change) {
        return change->mod_revision == 0 && change->asked.set && *change->asked.set &&
               unit_write_content(change) && change->asked.data_of.n_items == 0 &&
               change->scope != UNIT_SCOPE_GLOBAL && unit_data_is_local(unit_write_content(change));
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
                    !strlist_has_sorted(&write->renames.wanted, change->asked.name))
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
        if (strlist_has_sorted(&write->renames.wanted, data.unit))
                return 0;
        FOREACH_IN_ARRAY (const UnitWrite, change, write->changes, write->n_changes)
                if (has_data_of(change, &data))
                        return data_list_add(&write->renames.candidates, &data);
        return 0;
}

static int read_data(ApiCall *call) {
        const RegistryRange range = { .key.kind = RECORD_DATA, .limit = STORE_PAGE_KEYS };

        strlist_sort(&write_of(call)->renames.wanted);
        return api_call_scan(call, (ApiScan){ range, take_data, read_sets });
}

static int on_release(ApiCall *call, const Record *record) {
        StrList *wanted = &write_of(call)->renames.wanted;

        if (!record)
                return proceed(call);
        FOREACH_IN_ARRAY (const ReleaseContent, content, record->release.contents,
                          record->release.n_contents)
                for (size_t i = 0; i < content->units.n_items; i++)
                        if (strlist_add(wanted, content->units.items[i]) < 0)
                                return -ENOMEM;
        return read_data(call);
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

static int read_releases(ApiCall *call) {
        return api_call_get(call,
                            (RecordKey){ RECORD_RELEASES, .unit = write_of(call)->renames.set },
                            on_releases);
}

/* Unlike the release, the description also lacks the units that stay only for want of --prune. */
static int on_description(ApiCall *call, const Record *record) {
        _cleanup_(update_description_done) UpdateDescription description = { 0 };
        const int r = record && !record->is_bad
                              ? update_description_decode(record->text, record->n_text_bytes,
                                                          &description, NULL)
                              : -ENOENT;

        if (r < 0)
                return r == -ENOMEM ? r : read_releases(call);
        if (description.has_renames)
                return proceed(call);
        FOREACH_IN_ARRAY (const Unit, unit, description.units, description.n_units)
                if (unit->name && unit->desired_state &&
                    strlist_add(&write_of(call)->renames.wanted, unit->name) < 0)
                        return -ENOMEM;
        return read_data(call);
}

static int on_update(ApiCall *call, const Record *record) {
        if (!record || !*record->update.description)
                return read_releases(call);
        return api_call_get(call, (RecordKey){ RECORD_BLOB, .unit = record->update.description },
                            on_description);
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
                        r = unit_data_list(unit_write_content(change), change->asked.name,
                                           &change->data_names);
                }
                if (r < 0)
                        return r;
        }
        if (!write->renames.set)
                return then(write);
        if (write->call.owner.update == 0)
                return read_releases(&write->call);
        (void)secret_version_format(write->call.owner.update, write->renames.number);
        return api_call_get(&write->call,
                            (RecordKey){ RECORD_UPDATE, .unit = write->renames.number }, on_update);
}
