/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The lists of excluded.c, for return.c and conflicts.c. */

#include "agent/feature-table.h"

enum { RETURNS_MAX = 3 /* a return may stop further units, and those may stop the first again */ };

/* Does return.c start the unit again? The numbers are written to a link. */
typedef enum Return {
        RETURN_NONE,
        RETURN_TO_ASK,  /* the host has yet to say whether its conflict lasts */
        RETURN_BLOCKED, /* it lasts */
        RETURN_DUE,     /* once it is down, and nobody keeps a unit down that it needs */
} Return;

/* A unit as a member of a list. */
typedef struct Listed {
        uint32_t by;         /* excluded_mark() of the unit that lists it, or 0 */
        StopCause cause : 3; /* as last seen here */
        Return next : 2;
        unsigned n_returns : 3; /* how many starts in a row have led to its stop */
} Listed;

/* Get or set that; setting also sets AgentUnit.stop_cause, and marks the unit. */
Listed excluded_get(const AgentUnit *unit);
void excluded_set(AgentUnit *unit, uint32_t by, StopCause cause, Return next);

/* A digest of the unit's name, never 0; and the unit that has this one, or NULL. */
uint32_t excluded_mark(const AgentUnit *unit);
AgentUnit *excluded_find_lister(Agent *agent, uint32_t by);

/* Has the unit a list? Without one, FOREACH_LISTED would search all units in vain. */
bool excluded_has_list(const AgentUnit *unit);

/* Call this after a change of the list's members. Takes NULL. */
void excluded_renew_list(AgentUnit *unit);

/* Is its request that of an update, or one that the machine carries out again by itself? */
bool excluded_is_by_update(const AgentUnit *unit);

/* Is it a job that is being started, or runs, for such a request? */
bool excluded_is_run(const AgentUnit *unit);

/* Loop over the units that this one lists. */
#define FOREACH_LISTED(other, unit)                                    \
        FOREACH_IN_MAP (AgentUnit, other, &(unit)->agent->units, node) \
                if (excluded_get(other).by != 0 && excluded_get(other).by == excluded_mark(unit))
