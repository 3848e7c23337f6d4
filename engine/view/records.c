/* SPDX-License-Identifier: Apache-2.0 */

#include "engine/view/records.h"

#include <sys/param.h>

#include "engine/keyed.h"
#include "lib/base/buf.h"
#include "lib/unit/options/exclusive.h"

#define SEPARATOR "/" /* no machine ID has it */

typedef struct SharedText {
        HashNode node;
        HashMap *texts;
        size_t n_refs;
        char text[];
} SharedText;

static SharedText *entry_of(const char *shared) {
        return shared && *shared ? (SharedText *)(shared - offsetof(SharedText, text)) : NULL;
}

int shared_text_get(HashMap *texts, const char *text, const char **ret_shared) {
        SharedText *entry;

        if (!text || !*text) {
                *ret_shared = text ? "" : NULL;
                return 0;
        }

        entry = keyed_find(texts, text) ?: KEYED_ADD(texts, SharedText, text, text);
        if (!entry)
                return -ENOMEM;
        entry->texts = texts;
        entry->n_refs++;
        *ret_shared = entry->text;
        return 0;
}

int shared_text_join(HashMap *texts, const StrList *ids, const char **ret_shared) {
        _cleanup_(buf_done) Buf text = buf_make(SIZE_MAX / 4);

        for (size_t i = 0; i < ids->n_items; i++)
                if (buf_printf(&text, "%s" SEPARATOR, ids->items[i]) < 0)
                        return -ENOMEM;
        return shared_text_get(texts, text.data, ret_shared);
}

int shared_text_split(const char *shared, StrList *ids) {
        while (shared && *shared) {
                const size_t n_bytes = strcspn(shared, SEPARATOR);

                if (strlist_add_bytes(ids, shared, n_bytes) < 0)
                        return -ENOMEM;
                shared += n_bytes + 1;
        }
        return 0;
}

void shared_text_ref(const char *shared) {
        SharedText *entry = entry_of(shared);

        if (entry)
                entry->n_refs++;
}

void shared_text_unref(const char *shared) {
        SharedText *entry = entry_of(shared);

        if (entry && --entry->n_refs == 0)
                keyed_free(entry->texts, entry);
}

/* Numbers are capped to fit. No leader writes larger ones, so a capped one is still repaired. */
int cluster_schedule_from_record(HashMap *texts, const ScheduleRecord *record,
                                 ClusterSchedule *ret_schedule) {
        const char *file = NULL, *after = NULL;
        const int r = shared_text_get(texts, record->file, &file)
                              ?: shared_text_join(texts, &record->after, &after);

        *ret_schedule = (ClusterSchedule){
                .file = file,
                .after = after,
                .generation = record->generation,
                .keeps = record->keeps,
                .restart = record->restart,
                .exclusive_s = (uint32_t)MIN(record->exclusive_s, EXCLUSIVE_STOP_MAX_S + 1),
                .data_id = record->data_id,
                .data_use = record->data_use,
                .healthy_ms = record->healthy_ms,
                .memory_mib = (uint32_t)MIN(record->memory_mib, UINT32_MAX),
                .desired = record->desired,
                .has_secrets = record->has_secrets,
                .has_wait_for = record->has_wait_for,
                .is_leaving = record->is_leaving,
                .is_on_trial = record->is_on_trial,
                .has_trial_group = record->trial_group != 0,
                .checks_domain = record->checks_domain,
                .is_outgoing = record->is_outgoing,
                .is_short = record->is_short,
                .is_unconfirmed = record->is_unconfirmed,
                .starts_once = record->starts_once,
                .follows_job = record->follows_job,
                .skips_jobs = record->skips_jobs,
                .has_returned = record->has_returned,
                .is_proven = record->is_proven,
                .awaits_runs = record->awaits_runs,
                .update = record->update,
                .has_run = record->has_run,
        };
        return r;
}

int cluster_schedule_to_record(const ClusterSchedule *schedule, ScheduleRecord *ret_record) {
        *ret_record = (ScheduleRecord){
                .generation = schedule->generation,
                .keeps = schedule->keeps,
                .restart = schedule->restart,
                .exclusive_s = schedule->exclusive_s,
                .data_id = schedule->data_id,
                .data_use = schedule->data_use,
                .healthy_ms = schedule->healthy_ms,
                .memory_mib = schedule->memory_mib,
                .desired = schedule->desired,
                .has_secrets = schedule->has_secrets,
                .has_wait_for = schedule->has_wait_for,
                .is_leaving = schedule->is_leaving,
                .is_on_trial = schedule->is_on_trial,
                .checks_domain = schedule->checks_domain,
                .is_outgoing = schedule->is_outgoing,
                .is_short = schedule->is_short,
                .is_unconfirmed = schedule->is_unconfirmed,
                .starts_once = schedule->starts_once,
                .follows_job = schedule->follows_job,
                .skips_jobs = schedule->skips_jobs,
                .has_returned = schedule->has_returned,
                .is_proven = schedule->is_proven,
                .awaits_runs = schedule->awaits_runs,
                .update = schedule->update,
                .has_run = schedule->has_run,
        };
        memcpy(ret_record->file, schedule->file, strnlen(schedule->file, UNIT_HASH_BYTES - 1));
        return shared_text_split(schedule->after, &ret_record->after);
}

ClusterSchedule cluster_schedule_copy(const ClusterSchedule *schedule) {
        shared_text_ref(schedule->file);
        shared_text_ref(schedule->after);
        return *schedule;
}

bool cluster_schedule_equals(const ClusterSchedule *a, const ClusterSchedule *b) {
        return streq(a->file, b->file) && a->after == b->after && a->generation == b->generation &&
               a->keeps == b->keeps && a->restart == b->restart && a->data_id == b->data_id &&
               a->data_use == b->data_use && a->exclusive_s == b->exclusive_s &&
               a->healthy_ms == b->healthy_ms && a->memory_mib == b->memory_mib &&
               a->desired == b->desired && a->has_secrets == b->has_secrets &&
               a->has_wait_for == b->has_wait_for && a->is_leaving == b->is_leaving &&
               a->is_outgoing == b->is_outgoing && a->is_short == b->is_short &&
               a->is_unconfirmed == b->is_unconfirmed && a->starts_once == b->starts_once &&
               a->follows_job == b->follows_job && a->has_run == b->has_run &&
               a->skips_jobs == b->skips_jobs && a->has_returned == b->has_returned &&
               a->is_proven == b->is_proven && a->awaits_runs == b->awaits_runs &&
               a->update == b->update && a->is_on_trial == b->is_on_trial &&
               a->has_trial_group == b->has_trial_group && a->checks_domain == b->checks_domain;
}

void cluster_schedule_done(ClusterSchedule *schedule) {
        shared_text_unref(schedule->file);
        shared_text_unref(schedule->after);
        *schedule = (ClusterSchedule){ .file = "" };
}

int cluster_placement_from_record(HashMap *texts, const PlacementRecord *record,
                                  ClusterPlacement *ret_placement) {
        *ret_placement = (ClusterPlacement){ .generation = record->generation,
                                             .moved_s = record->moved_s & ((UINT64_C(1) << 33) - 1),
                                             .found = record->found & ((1U << 28) - 1),
                                             .is_restart_due = record->is_restart_due,
                                             .awaits_update = record->awaits_update,
                                             .is_return = record->is_return };
        if (shared_text_get(texts, record->machine, &ret_placement->machine) < 0 ||
            shared_text_get(texts, record->why, &ret_placement->why) < 0 ||
            shared_text_get(texts, record->home, &ret_placement->home) < 0 ||
            shared_text_get(texts, record->from, &ret_placement->from) < 0)
                return -ENOMEM;
        if (record->from)
                return shared_text_get(texts, record->former, &ret_placement->former);
        return shared_text_join(texts, &record->left, &ret_placement->left);
}

int cluster_placement_to_record(const ClusterPlacement *placement, PlacementRecord *ret_record) {
        *ret_record = (PlacementRecord){ .machine = placement->machine,
                                         .why = placement->why,
                                         .home = placement->home,
                                         .found = placement->found,
                                         .from = placement->from,
                                         .former = cluster_placement_former(placement),
                                         .generation = placement->generation,
                                         .moved_s = placement->moved_s,
                                         .is_restart_due = placement->is_restart_due,
                                         .awaits_update = placement->awaits_update,
                                         .is_return = placement->is_return };
        return placement->from ? 0 : shared_text_split(placement->left, &ret_record->left);
}

ClusterPlacement cluster_placement_copy(const ClusterPlacement *placement) {
        shared_text_ref(placement->machine);
        shared_text_ref(placement->why);
        shared_text_ref(placement->home);
        shared_text_ref(placement->from);
        shared_text_ref(placement->left);
        return *placement;
}

bool cluster_placement_equals(const ClusterPlacement *a, const ClusterPlacement *b) {
        return a->machine == b->machine && a->why == b->why && a->home == b->home &&
               a->found == b->found && a->from == b->from && a->left == b->left &&
               a->generation == b->generation && a->moved_s == b->moved_s &&
               a->is_return == b->is_return && a->is_restart_due == b->is_restart_due &&
               a->awaits_update == b->awaits_update;
}

void cluster_placement_done(ClusterPlacement *placement) {
        shared_text_unref(placement->machine);
        shared_text_unref(placement->why);
        shared_text_unref(placement->home);
        shared_text_unref(placement->from);
        shared_text_unref(placement->left);
        *placement = (ClusterPlacement){ 0 };
}
