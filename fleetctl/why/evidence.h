/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What why.c has read, and the pure functions that put it into the lines of why.h. */

#include "fleetctl/why/why.h"
#include "lib/model/entity/history.h"
#include "lib/model/record/operation.h"

/* Everything is owned; what does not apply or could not be read is zeroed. */
typedef struct Evidence {
        uint64_t now_ms;
        char *name;          /* of the unit; or the ID of the machine */
        char *only;          /* ID of the one machine of a global unit that is asked about */
        HistoryPage history; /* oldest first */
        Diag unread;         /* why there is no history */
        Page machines;       /* those that are named, as far as they are members or keep units */
        Page states;         /* of the unit, of a template's instances, or on the machine */
        bool has_more;       /* `states` are only the first ones */

        /* Of a unit. */
        Unit unit; /* zeroed if it was destroyed; only the name if it is damaged */
        bool is_global, is_exclusive;
        UnitVersions versions;
        ReleasesRecord releases; /* of its set */
        Page instances;          /* of a template: the first ones */
        char *activator;         /* the timer, socket or path that starts it */
        char *activated;       /* the unit that it starts, whose events are in `history`, too... */
        Page activated_states; /* ...and the state of that on the same machine */

        /* Of a machine. */
        ProgressRecord drain;
} Evidence;

/* Free everything and zero the struct. */
void evidence_done(Evidence *evidence);

/* The entry of `machines` with this ID, which may be NULL; or NULL. */
const Machine *evidence_machine(const Evidence *evidence, const char *id);

/* The latest event of one of these kinds (HISTORY_KIND()), and of this unit unless that is NULL; or
 * NULL. */
const Event *evidence_last(const Evidence *evidence, uint32_t kinds, const char *unit);

/* Is it an event of a unit that has failed? */
bool event_is_failure(const Event *event);

/* The kinds of events that are about a machine itself. */
#define WHY_MACHINE_KINDS                                                                      \
        (HISTORY_KIND(EVENT_MEMBER) | HISTORY_KIND(EVENT_LEAVING) | HISTORY_KIND(EVENT_GONE) | \
         HISTORY_KIND(EVENT_EVICTED) | HISTORY_KIND(EVENT_DRAINED) |                           \
         HISTORY_KIND(EVENT_UNDRAINED) | HISTORY_KIND(EVENT_REBOOTING) |                       \
         HISTORY_KIND(EVENT_BACKUP))

/* Fill in a zeroed answer. */
void why_describe_unit(const Evidence *evidence, Why *ret_why);
void why_describe_machine(const Evidence *evidence, Why *ret_why);
