/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Decides the next step for one unit: a pure function of the schedule, the host and what was
 * done. */

#include <stdint.h>

#include "lib/model/record/record.h"

/* The next step. */
typedef enum AgentStep {
        AGENT_STEP_NONE,    /* the unit is as desired, or nothing may be done */
        AGENT_STEP_DONE,    /* the request is fulfilled: report it */
        AGENT_STEP_PREPARE, /* get its secrets; generate a Quadlet unit's service, pull its image */
        AGENT_STEP_LOAD,    /* install the desired unit file */
        AGENT_STEP_REPLACE, /* install it while the unit runs; reload the unit if ReloadOn= covers
                               the change */
        AGENT_STEP_INSTALL, /* install it, whatever runs */
        AGENT_STEP_REPAIR,  /* restore the unit file, without touching the unit */
        AGENT_STEP_WAIT,    /* wait: the unit may not be loaded or started here yet */
        AGENT_STEP_START,
        AGENT_STEP_RESTART, /* restart the running unit */
        AGENT_STEP_KEEP,    /* keep it running until another machine runs it */
        AGENT_STEP_STOP,
        AGENT_STEP_STOP_SERVICE, /* stop a socket's service first (agent/units/socket.c) */
        AGENT_STEP_UNLOAD,       /* unload the stopped unit */
        AGENT_STEP_FORGET,       /* drop the unit: it is neither scheduled nor on the host */
        AGENT_STEP_DEFER,        /* never planned: a feature postpones the step (feature.h) */
        _AGENT_STEP_MAX,
} AgentStep;

/* The step's name for the log: "load", "start"... */
const char *agent_step_to_string(AgentStep step);

/* Does the step load, restore or start the unit, or wait to do so? */
bool agent_step_brings_up(AgentStep step);

/* Is it START or RESTART? */
bool agent_step_starts(AgentStep step);

/* Is it LOAD, REPLACE or INSTALL? */
bool agent_step_loads(AgentStep step);

/* The generation of the last request that changed more than content. A job runs once for each. */
uint64_t agent_request(const ScheduleRecord *assignment);

/* Does the assignment's request start the unit? */
bool agent_assignment_starts(const ScheduleRecord *assignment);

/* How the last completed request has ended. */
typedef enum AgentResult {
        AGENT_RESULT_GOOD,    /* also if there is none */
        AGENT_RESULT_FAILED,  /* for good */
        AGENT_RESULT_LACKING, /* for lack of a resource: the unit file must still be installed */
} AgentResult;

/* How far agent_request() has got, if the assignment only changes content. */
typedef enum AgentKeeping {
        AGENT_KEEPS_NOTHING, /* the request is still to be carried out */
        AGENT_KEEPS_RUN,     /* it is not done yet, but its job is running */
        AGENT_KEEPS_RESULT,  /* it is done */
} AgentKeeping;

/* What fleetd has done with the desired file. */
typedef enum AgentInstalled {
        AGENT_FILE_NEW,       /* nothing, or it has installed another one since */
        AGENT_FILE_INSTALLED, /* it has installed it */
        AGENT_FILE_BEGUN,     /* and it was there for agent_request() */
} AgentInstalled;

/* How long a unit without an assignment stays. If features differ, the last value counts. */
typedef enum AgentKept {
        AGENT_KEPT_RUNNING,    /* while it runs, until another machine does */
        AGENT_KEPT_RESTARTING, /* likewise, although `active` may say down */
        AGENT_KEPT_NO_LONGER,  /* stop it without waiting for another machine */
} AgentKept;

/* The input of a decision. */
typedef struct AgentSituation {
        const ScheduleRecord *assignment; /* what is desired; NULL = not scheduled here */
        bool is_assignment_bad;   /* the assignment cannot be parsed: leave the unit alone */
        const char *hash;         /* of the unit file on the host; NULL or empty = none */
        const char *active;       /* systemd's ActiveState; "" = unknown */
        uint64_t done_generation; /* last request that was completed, successfully or not */
        AgentResult result;       /* of that request */
        AgentKeeping keeping;
        AgentInstalled file;
        AgentKept kept;
        bool is_restart_due; /* a requested restart is outstanding: restart the unit if it runs, even
                                while it is still starting */
        bool is_due;         /* it is down, and is to start although its request is done */
        bool must_prepare;   /* it has secrets or is a Quadlet unit, and is not prepared yet */
        bool is_outdated;    /* its file now generates a service other than the loaded one */
        bool is_reload_open; /* a reload was interrupted, so `hash` does not say what runs */
        bool must_wait;      /* do not load or start it yet */
        bool must_restart;   /* what runs cannot take over the new file without a restart */
        bool is_barred;      /* it must leave the host, whatever the assignment says */
        /* Stop it even if `active` says that it is down, unless the assignment starts it. */
        bool must_stop;
        bool lacks_lock;   /* the assignment is Exclusive, but it runs without that lock */
        bool is_differing; /* it runs later content than a restored store has: leave it alone */
        bool was_stopped;  /* the agent has already stopped it for this request */
        bool may_run_old;  /* what runs may have been started before the file was installed */
} AgentSituation;

/* Does this ActiveState mean that the unit may have processes, so that it must be stopped before it
 * is unloaded? */
bool agent_is_running(const char *active);

/* Rank an ActiveState, to compare two copies of a unit: 0 = not running or stopping; 1 = starting;
 * 2 = up. */
unsigned agent_progress(const char *active);

/* Decide on the next step. A running unit that is no longer scheduled here keeps running until
 * `kept` ends that. Each request, identified by its generation, is carried out once: a later change of
 * the unit is not undone (rule 7.2 of tests/compatibility.md), unless it has made the unit due.
 * For changed content the order is: prepare it, stop the old copy, load it, start the new copy. If an
 * assignment only changes content, the file is installed without stopping the unit. */
AgentStep agent_plan(const AgentSituation *situation);
