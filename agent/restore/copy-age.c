/* SPDX-License-Identifier: Apache-2.0 */

#include "agent/restore/copy-age.h"

#include "lib/base/collections/foreach.h"
#include "lib/unit/data/data.h"

void stored_home_take(StoredHome *home, const Record *record, const LocalCopy *copy,
                      CopyDetails details, const char *machine, int64_t base) {
        if (record->is_deleted || record->is_bad)
                return;
        if (record->key.kind == RECORD_UNIT) {
                home->generation = record->unit.generation;
                home->requested = (uint64_t)(base + record->mod_revision);
                home->request_s = record->unit.at_s;
                home->has_new_request = details.request_s > 0 &&
                                        home->request_s > details.request_s;
                return;
        }
        if (record->key.kind == RECORD_PLACEMENT) {
                home->moved_s = streq_optional(record->placement.home, machine)
                                        ? 0
                                        : record->placement.moved_s;
                return;
        }
        home->written = (uint64_t)(base + record->mod_revision);
        home->to_exceed = record->data.claimed;
        /* Only a restored etcd counts from a lower revision again. */
        home->claimed = record->data.claimed <= home->written ? record->data.claimed : 0;
        home->has_other_names = details.names &&
                                unit_data_differs(details.names, &record->data.names);
        home->is_below_peak = (home->claimed ?: home->written) < details.peak;
        home->id = record->data.id;
        home->is_unused = record->data.use == DATA_UNUSED && record->data.n_left == 0;
        home->is_here = streq(record->data.machine, machine);
        home->has_left = home->is_diverged = false;
        FOREACH_IN_ARRAY (const DataCopy, left, record->data.left, record->data.n_left)
                if (left->id == copy->id && streq(left->machine, machine)) {
                        home->has_left = true;
                        home->is_diverged = left->is_diverged;
                }
}

/* A restored store uses the lost generations again, so a lower one does not rule that out. */
static bool has_later_request(const LocalCopy *copy, const StoredHome *home, uint64_t epoch_base) {
        if (home->generation > copy->generation || home->has_new_request)
                return true;
        return copy->written < epoch_base ? home->request_s >= epoch_base / REGISTRY_EPOCH_REVISIONS
                                          : home->requested > copy->written;
}

/* Was the unit created again after a `fleetd restore`, on another machine, before this one could tell
 * of its data? */
static bool has_begun_again(const LocalCopy *copy, const StoredHome *home, uint64_t epoch_base) {
        return copy->id != 0 && copy->written < epoch_base && home->generation >= epoch_base &&
               home->id != 0 && !home->is_here && !data_ids_are_related(copy->id, home->id);
}

bool copy_is_unrecorded(const LocalCopy *copy, const StoredHome *home, uint64_t epoch_base) {
        if (home->generation == 0 && home->claimed > 0)
                return !home->is_here && copy->written > home->claimed;
        return (copy->id != 0 && home->id == 0) ||
               (home->is_unused && has_begun_again(copy, home, epoch_base));
}

static CopyAge age_by_assignment(const LocalCopy *copy, const StoredHome *home,
                                 uint64_t epoch_base) {
        /* `fleetd restore` raises all revisions; the other restores keep those of the records. */
        const bool predates_epoch = copy->written < epoch_base;
        const bool has_gone_back = predates_epoch || home->written < copy->written;
        const CopyAge newer = has_later_request(copy, home, epoch_base) || home->has_other_names
                                      ? COPY_FORKED
                                      : COPY_NEWER;

        if (home->is_diverged)
                return COPY_FORKED;
        if (has_begun_again(copy, home, epoch_base))
                return home->is_unused ? COPY_UNKNOWN : COPY_FORKED;
        /* The unit's data was forgotten after the backup, and it has begun again here. */
        if (home->generation > 0 && home->claimed > 0 && copy->written > home->claimed &&
            !home->is_here && !home->has_left && !data_ids_are_related(copy->id, home->id))
                return COPY_FORKED;
        /* Another cluster may have lower revisions, too, and a unit of the same name. */
        if (home->generation == 0 || home->is_here || !data_ids_are_related(copy->id, home->id))
                return home->has_left && !home->is_here ? COPY_STALE : COPY_UNKNOWN;
        if (home->claimed > 0)
                return copy->written > home->claimed ? newer : COPY_STALE;
        /* The restored store cannot list the copy, but an admin has chosen another one since. */
        if (predates_epoch && home->moved_s >= epoch_base / REGISTRY_EPOCH_REVISIONS)
                return COPY_STALE;
        /* A move by MachineID= that was undone later returns to a copy that is listed. */
        if (home->has_left && copy->generation <= home->generation)
                return COPY_STALE;
        /* The list may be incomplete, so a copy that it lacks is newer only after a restore. */
        return has_gone_back ? newer : COPY_UNKNOWN;
}

/* After the restore of an early backup, this machine has an early assignment for its latest data. A
 * later backup may then call that stale. */
CopyAge copy_age(const LocalCopy *copy, const StoredHome *home, uint64_t epoch_base) {
        const CopyAge age = age_by_assignment(copy, home, epoch_base);

        return age == COPY_STALE && home->is_below_peak ? COPY_FORKED : age;
}

CopyRemedy copy_remedy(const LocalCopy *copy, const StoredHome *home, const CopyHistory *history,
                       uint64_t epoch_base) {
        const CopyAge age = copy_age(copy, home, epoch_base);
        const bool is_accounted_for = home->has_left ||
                                      (!history->has_diverged && copy->written <= home->claimed &&
                                       data_ids_are_related(copy->id, home->id));

        if (home->id == 0)
                return history->was_missing ? COPY_RECORD : COPY_SEARCH;
        if (age != COPY_STALE && (copy_is_unrecorded(copy, home, epoch_base) ||
                                  (history->was_missing && home->is_unused)))
                return COPY_RECORD;
        if (is_accounted_for && age != COPY_NEWER && age != COPY_FORKED)
                return COPY_DROP;
        if (history->is_found && age != COPY_FORKED)
                return COPY_WAIT;
        return age == COPY_NEWER && !history->was_claimed && !history->has_diverged
                       ? COPY_CLAIM
                       : COPY_LIST_AS_DIVERGED;
}

CopyName copy_name(const char *unit, const LocalCopy *copy, const DataRecord *saved,
                   const Record *other) {
        const bool is_source = streq_optional(saved->from, other->key.unit);
        const bool is_heir = streq_optional(other->data.from, unit);
        bool has_left = false;

        if (!data_ids_are_related(copy->id, other->data.id) || streq(unit, other->key.unit) ||
            unit_data_differs(&saved->names, &other->data.names) ||
            !(is_source || is_heir || unit_data_may_be_renamed(other->key.unit, unit)))
                return COPY_NAME_FOREIGN;
        FOREACH_IN_ARRAY (const DataCopy, left, other->data.left, other->data.n_left)
                has_left |= left->id == copy->id;
        return is_heir || (has_left && !is_source) ? COPY_NAME_LATER : COPY_NAME_EARLIER;
}

/* Puts `first` before the other copies that were left, in place of any on its machine. The last one
 * stays the last, since a move may have to return to it. */
static int copy_with_left(DataRecord record, const DataCopy *first, DataRecord *ret_record) {
        DataCopy left[DATA_LEFT_MAX + 1];
        size_t n_left = 1, i_first = 0;

        FOREACH_IN_ARRAY (const DataCopy, other, record.left, record.n_left)
                if (!streq(other->machine, first->machine))
                        left[n_left++] = *other;
        if (n_left > DATA_LEFT_MAX)
                i_first = 1;
        left[i_first] = *first;
        record.left = left + i_first;
        record.n_left = n_left - i_first;
        return data_record_copy(&record, ret_record);
}

int copy_make_record(CopyRemedy remedy, const LocalCopy *copy, const DataRecord *saved,
                     const char *machine, const DataRecord *stored, DataRecord *ret_record) {
        DataRecord own = saved->machine ? *saved : (DataRecord){ machine, .use = DATA_USED };

        own.id = copy->id;
        if (remedy == COPY_LIST_AS_DIVERGED)
                return copy_with_left(*stored,
                                      &(DataCopy){ machine, own.hostname, own.names, own.id,
                                                   own.use, .is_diverged = true },
                                      ret_record);

        own.claimed = copy->written;
        own.is_switched = data_record_is_certain(&own);
        if (!stored->machine || stored->use == DATA_UNUSED)
                return data_record_copy(&own, ret_record);
        return copy_with_left(
                own,
                &(DataCopy){ stored->machine, stored->hostname, stored->names, stored->id,
                             stored->use,
                             .is_diverged = !data_ids_are_related(own.id, stored->id) },
                ret_record);
}
