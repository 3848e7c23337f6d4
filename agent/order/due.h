/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The mark of a due unit: mark.c makes it, and due.c acts on it. */

#include "agent/order/due-plan.h"
#include "agent/order/order.h"

/* What has last happened to a unit that is to run. The letters are written to a link. */
typedef enum Course
    : char { COURSE_UNKNOWN,       /* nothing, for its present request */
             COURSE_UP,            /* it was started */
             COURSE_ENDED = 'e',   /* by itself */
             COURSE_STOPPED = 's', /* on somebody's request, also if it is only loaded */
             /* It is due, and went down: */
             COURSE_TAKEN = 'b',      /* with a unit that it needs */
             COURSE_UNASSIGNED = 'u', /* likewise, and that has lost its assignment */
             COURSE_EXCLUDED = 'x',   /* by Conflicts= */
    } Course;

/* What has been seen of the unit since it was marked, or has last failed. */
typedef enum DueStage {
        DUE_STAGE_TAKEN, /* it is still up */
        DUE_STAGE_DOWN,
        DUE_STAGE_TRIED, /* the agent has asked for its start */
        DUE_STAGE_BACK,
} DueStage;

/* A due unit. */
typedef struct Due {
        ListNode node; /* agent_due_units() */
        AgentUnit *unit;
        DueRecord record; /* owns `cause` */
        DueStage stage;
        unsigned n_failures;
        uint32_t n_auto_restarts; /* as last seen */
        uint32_t cause_request;   /* with COURSE_UNASSIGNED: the cause's last request */
        uint64_t up_since_us;     /* 0 while it is not healthy */
        LoopTimer timer;          /* ends the pause or the healthy period */
        bool yields;              /* it has an open request, whose first step ends the mark */
        AgentObject object;
} Due;

/* The unit's mark, or NULL; and the list of all marks. */
Due *agent_due(const AgentUnit *unit);
List *agent_due_units(const Agent *agent);

/* The unit's course. */
Course agent_course(const AgentUnit *unit);

/* End the mark, if there is one. */
void agent_end_due(AgentUnit *unit, Course course);

/* Is it launched and no job, or the service of a socket that listens or will again? Reads its file. */
bool agent_keeps_running(const AgentUnit *unit);

/* Is it down, or about to be restarted, without having been stopped? */
bool agent_has_crashed(const AgentUnit *unit);

/* Has the end or the lost lock of a needed unit taken this one down, and no stop? */
bool agent_falls_with_need(const AgentUnit *unit);

/* awaited-update.c: is the update that has started `job` going to change `unit`? Returns DUE_UPDATE if
 * so, DUE_REQUEST if that is not known yet, and else DUE_NONE. Changes wake the due units. */
DueState agent_update_holds(AgentUnit *job, const AgentUnit *unit);

/* Have all due units decide again. */
void agent_wake_due(const Agent *agent);
