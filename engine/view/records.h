/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Compact forms of the records that the leader holds for every unit, with only what planning needs
 * or compares. The members have the same meaning as in lib/model/record/. Strings are references to
 * shared texts. */

#include "lib/base/collections/hash-map.h"
#include "lib/model/record/record.h"

/* Shared texts are strings that many units have in common, such as machine IDs, hashes and reasons.
 * A map holds each once, with a reference count, so two texts of one map can be compared by their
 * pointers. NULL and "" are used as they are, without a count. hash_map_free_all() frees all texts of
 * a map, even those that are still referenced. */

/* Get a reference to the map's copy of `text`. Returns 0 or -ENOMEM. */
[[nodiscard]] int shared_text_get(HashMap *texts, const char *text, const char **ret_shared);

/* As shared_text_get(), for a list of machine IDs joined into one string; NULL if it is empty. */
[[nodiscard]] int shared_text_join(HashMap *texts, const StrList *ids, const char **ret_shared);

/* Append the IDs in a string from shared_text_join() to a list. Returns 0 or -ENOMEM. */
[[nodiscard]] int shared_text_split(const char *shared, StrList *ids);

/* Take another reference, or give one up. */
void shared_text_ref(const char *shared);
void shared_text_unref(const char *shared);

/* For _cleanup_(). */
static inline void shared_text_unrefp(const char **shared) {
        shared_text_unref(*shared);
}

/* Drops the padding at the end of a struct, so that its container can use those four bytes. */
#define _unpadded_ __attribute__((packed, aligned(4)))

/* The compact form of a UnitRecord. */
typedef struct ClusterRequest {
        const char *file; /* borrowed from the unit's ClusterFile; "" without one */
        uint64_t generation;
        uint64_t keeps;
        uint64_t restart;
        uint32_t healthy_ms;
        uint32_t update;
        JobState desired;
        bool starts_once : 1;
        bool starts_first : 1;
        bool is_taken_back : 1;
        bool checks_domain : 1;
        bool follows_job : 1;
        bool skips_jobs : 1;
        bool has_returned : 1;
        bool is_proven : 1;
        bool awaits_runs : 1;
        bool has_run : 1;
} _unpadded_ ClusterRequest;

/* The compact form of a ScheduleRecord. */
typedef struct ClusterSchedule {
        const char *file;  /* "" if the record is damaged */
        const char *after; /* machine IDs, from shared_text_join() */
        uint64_t generation;
        uint64_t keeps;
        uint64_t restart;
        uint32_t memory_mib;
        uint32_t data_id;
        uint64_t healthy_ms : 27;
        uint64_t exclusive_s : 17;
        unsigned desired : 2; /* a valid JobState */
        DataUse data_use : 2;
        bool checks_domain : 1;
        bool has_secrets : 1;
        bool has_wait_for : 1;
        bool is_leaving : 1;
        bool is_on_trial : 1;
        bool has_trial_group : 1; /* its number is in ClusterUnitExtra */
        bool is_outgoing : 1;
        bool is_short : 1;
        bool is_unconfirmed : 1;
        bool starts_once : 1;
        bool follows_job : 1;
        bool skips_jobs : 1;
        bool has_returned : 1;
        bool is_proven : 1;
        bool awaits_runs : 1;
        bool has_run : 1;
        uint32_t update;
} _unpadded_ ClusterSchedule;

/* The compact form of a PlacementRecord, without the members that never cause a rewrite. */
typedef struct ClusterPlacement {
        const char *machine;
        const char *why;
        const char *home;
        const char *from;
        /* A unit that moves has a machine, and so no `left`. The two share their storage, because this
         * struct exists for every unit of the cluster. */
        union {
                const char *left;   /* if `from` is NULL: IDs from shared_text_join() */
                const char *former; /* if `from` is set; see cluster_placement_former() */
        };
        uint64_t generation;
        uint64_t moved_s : 33; /* until the year 2242 */
        uint64_t found : 28;
        bool is_return : 1;
        bool is_restart_due : 1;
        bool awaits_update : 1;
} ClusterPlacement;

/* PlacementRecord.former, or NULL. */
static inline const char *cluster_placement_former(const ClusterPlacement *placement) {
        return placement->from ? placement->former : NULL;
}

/* Convert a record to its compact form, and back. A resulting record owns its lists, and borrows
 * its other strings. These return 0 or -ENOMEM; free the result in either case. */
[[nodiscard]] int cluster_schedule_from_record(HashMap *texts, const ScheduleRecord *record,
                                               ClusterSchedule *ret_schedule);
[[nodiscard]] int cluster_schedule_to_record(const ClusterSchedule *schedule,
                                             ScheduleRecord *ret_record);
[[nodiscard]] int cluster_placement_from_record(HashMap *texts, const PlacementRecord *record,
                                                ClusterPlacement *ret_placement);
[[nodiscard]] int cluster_placement_to_record(const ClusterPlacement *placement,
                                              PlacementRecord *ret_record);

/* Return a copy with references of its own. */
ClusterSchedule cluster_schedule_copy(const ClusterSchedule *schedule);
ClusterPlacement cluster_placement_copy(const ClusterPlacement *placement);

/* Compare two records. Their shared texts must come from the same map. */
bool cluster_schedule_equals(const ClusterSchedule *a, const ClusterSchedule *b);
bool cluster_placement_equals(const ClusterPlacement *a, const ClusterPlacement *b);

/* Release the shared texts; the struct is empty afterwards. */
void cluster_schedule_done(ClusterSchedule *schedule);
void cluster_placement_done(ClusterPlacement *placement);
