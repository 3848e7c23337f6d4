/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the features of this folder offer to others. Each function takes any unit. */

#include "agent/agent.h"
#include "agent/core/feature.h"

/* The features of this folder; agent/feature-table.c says what each does. */
extern const AgentFeature followers_feature, found_feature, held_secrets_feature,
        local_data_feature, record_data_feature, restore_time_feature;

/* found.c */

/* Does the unit keep running here, although the restored store does not have it on this machine? */
bool agent_is_found_differing(const AgentUnit *unit);

/* Has this machine yet to settle with the leader whether its copy of the unit's data is the newest? */
bool agent_may_claim_data(const AgentUnit *unit);

/* Have the list of agent_found() rebuilt in the next turn. */
void agent_found_outdated(Agent *agent);

/* For agent_free(). */
void agent_found_free(Agent *agent);

/* local-data.c */

/* Is the unit's assignment unconfirmed, and did this machine have the unit up to the restore? */
bool agent_confirms_data(const AgentUnit *unit);

/* The last assignment that a unit with local data has had here. */
typedef struct LocalCopy {
        uint32_t id;         /* ScheduleRecord.data_id; 0 = there is no such copy */
        uint64_t generation; /* of the assignment */
        uint64_t written;    /* its revision, plus the store's base */
} LocalCopy;

/* Are all members equal? */
static inline bool local_copy_equals(const LocalCopy *a, const LocalCopy *b) {
        return a->id == b->id && a->generation == b->generation && a->written == b->written;
}

/* If the unit has lost that assignment, and this machine has not seen it being deleted, returns it. */
LocalCopy agent_unassigned_copy(const AgentUnit *unit);

/* That of the unit's present assignment. The ID is 0 if there is none, or it has no local data. */
LocalCopy agent_assigned_copy(const AgentUnit *unit);

/* Make agent_unassigned_copy() return none; or this copy, so that the unit is a found one once it has
 * no assignment. */
void agent_forget_copy(const AgentUnit *unit);
void agent_recall_copy(AgentUnit *unit, const LocalCopy *copy);

/* record-data.c */

/* For agent_new(), which it returns 0 or -ENOMEM to; for the agent's close; and for agent_free(). */
[[nodiscard]] int agent_saved_data_new(Agent *agent, const AgentOptions *options);
void agent_saved_data_close(Agent *agent);
void agent_saved_data_free(Agent *agent);

/* May this machine have local data that it has yet to tell the store of? */
bool agent_is_comparing_data(const Agent *agent);

/* Save this copy unless the unit has a saved one. The disk may have been full when it was assigned. */
void agent_save_found_copy(const AgentUnit *unit, const LocalCopy *copy);

/* What else this machine last knew of a unit with local data. Zeroed if it has saved nothing. */
typedef struct CopyDetails {
        const StrList *names; /* of the data; borrowed */
        uint64_t request_s;   /* the time of the unit's last request */
        uint64_t
                peak; /* LocalCopy.written of the latest assignment that a restore has undone; or 0 */
} CopyDetails;

/* Those of this unit. */
CopyDetails agent_saved_details(const AgentUnit *unit);

typedef enum DataNames {
        DATA_NAMES_UNREAD, /* the unit is marked when they have been read */
        DATA_NAMES_FIT,
        DATA_NAMES_DIFFER, /* since the backup, the unit has left that data, as for other folders */
} DataNames;

/* Has this machine seen the unit's data move, or be renamed or forgotten, and not used it since? */
bool agent_data_has_left(const AgentUnit *unit);

/* May the assignment be older than what this machine has saved, and not fit its data? */
bool agent_has_outdated_assignment(const AgentUnit *unit);

/* For such an assignment, or an unconfirmed one: how do the store's names of the data compare with the
 * saved ones? */
DataNames agent_data_names(const AgentUnit *unit);

/* Decide again whether the store must be told of the unit's data. */
void agent_compare_data(const AgentUnit *unit);

/* restore-time.c */

/* For the agent's close, and for agent_free(). */
void agent_restore_time_close(Agent *agent);
void agent_restore_time_free(Agent *agent);
