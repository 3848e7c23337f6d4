/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the features of this folder offer to others. Each function takes any unit. */

#include "agent/feature-table.h"

/* found.c */

/* Does the unit keep running here, although the restored store does not have it on this machine? */
bool agent_is_found_differing(const AgentUnit *unit);

/* Has this machine yet to settle with the leader whether its copy of the unit's data is the newest? */
bool agent_may_claim_data(const AgentUnit *unit);

/* Have the list of agent_found() rebuilt in the next turn. */
void agent_found_outdated(Agent *agent);

/* local-data.c */

/* Is the unit's assignment unconfirmed, and did this machine have the unit up to the restore? */
bool agent_confirms_data(const AgentUnit *unit);

/* The last assignment that a unit with local data has had here. */
typedef struct LocalCopy {
        uint32_t id;         /* ScheduleRecord.data_id; 0 = there is no such copy */
        uint64_t generation; /* of the assignment */
        uint64_t written;    /* its revision, plus the store's base */
} LocalCopy;

/* If the unit has lost that assignment, and this machine has not seen it being deleted, returns it. */
LocalCopy agent_unassigned_copy(const AgentUnit *unit);

/* Make agent_unassigned_copy() return none. */
void agent_forget_copy(const AgentUnit *unit);

/* record-data.c */

/* Begin to write data/<unit> so that it names this copy, if the record still has this revision (0 =
 * there is none). Does nothing while such a write is pending. A failure marks the unit later. */
void agent_record_data(AgentUnit *unit, const LocalCopy *copy, int64_t revision);
