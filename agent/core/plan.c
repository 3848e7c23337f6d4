/* SPDX-License-Identifier: Apache-2.0 */

/* The agent's decisions. No state, no I/O: each completed step creates a new situation, which is
 * then decided on in turn. */

#include "agent/core/plan.h"

#include "lib/base/macro.h"
#include "lib/unit/active-state.h"

const char *agent_step_to_string(AgentStep step) {
        static const char names[_AGENT_STEP_MAX][20] = {
                [AGENT_STEP_NONE] = "none",       [AGENT_STEP_DONE] = "done",
                [AGENT_STEP_REPAIR] = "repair",   [AGENT_STEP_LOAD] = "load",
                [AGENT_STEP_WAIT] = "wait",       [AGENT_STEP_START] = "start",
                [AGENT_STEP_RESTART] = "restart", [AGENT_STEP_KEEP] = "keep",
                [AGENT_STEP_STOP] = "stop",       [AGENT_STEP_UNLOAD] = "unload",
                [AGENT_STEP_FORGET] = "forget",   [AGENT_STEP_REPLACE] = "replace",
                [AGENT_STEP_PREPARE] = "prepare", [AGENT_STEP_INSTALL] = "install",
                [AGENT_STEP_DEFER] = "defer",     [AGENT_STEP_STOP_SERVICE] = "stop the service of",
        };

        return names[step];
}

bool agent_step_brings_up(AgentStep step) {
        return agent_step_loads(step) || agent_step_starts(step) || step == AGENT_STEP_REPAIR ||
               step == AGENT_STEP_WAIT || step == AGENT_STEP_PREPARE;
}

bool agent_step_starts(AgentStep step) {
        return step == AGENT_STEP_START || step == AGENT_STEP_RESTART;
}

bool agent_step_loads(AgentStep step) {
        return step == AGENT_STEP_LOAD || step == AGENT_STEP_REPLACE || step == AGENT_STEP_INSTALL;
}

/* A restart that concerns only this machine also counts as a request. */
uint64_t agent_request(const ScheduleRecord *assignment) {
        if (assignment->keeps == 0)
                return assignment->generation;
        return assignment->restart > assignment->keeps ? assignment->restart : assignment->keeps;
}

bool agent_assignment_starts(const ScheduleRecord *assignment) {
        return assignment->desired == JOB_STATE_LAUNCHED || assignment->starts_once;
}

bool agent_is_running(const char *active) {
        return *active != '\0' && !streq(active, "inactive") && !streq(active, "failed");
}

unsigned agent_progress(const char *active) {
        if (!agent_is_running(active) || streq(active, "deactivating"))
                return 0;
        return active_state_is_up(active) ? 2 : 1;
}

/* Must the unit be stopped before it counts as down or is unloaded? */
static bool must_stop(const AgentSituation *situation) {
        return situation->must_stop || agent_is_running(situation->active);
}

static AgentStep plan_unwanted(const AgentSituation *situation, bool is_there) {
        /* Even if its file was removed by hand, the unit may run, or systemd may know it. */
        if (!is_there && *situation->active == '\0')
                return AGENT_STEP_FORGET;
        /* A unit that is stopping counts: a stop during ExecStopPost= would cancel a finished run. */
        if (situation->kept != AGENT_KEPT_NO_LONGER &&
            (situation->kept == AGENT_KEPT_RESTARTING || agent_is_running(situation->active)))
                return AGENT_STEP_KEEP;
        return must_stop(situation) ? AGENT_STEP_STOP : AGENT_STEP_UNLOAD;
}

/* Returns the step, or AGENT_STEP_WAIT while the unit may not come to this machine. */
static AgentStep when_free(const AgentSituation *situation, AgentStep step) {
        return situation->must_wait ? AGENT_STEP_WAIT : step;
}

static AgentStep plan_launched(const AgentSituation *situation) {
        if ((situation->is_restart_due || situation->may_run_old) &&
            agent_is_running(situation->active))
                return AGENT_STEP_RESTART;
        /* A program that keeps failing is up now and then, so start it if its last start failed. */
        if (active_state_is_up(situation->active) && situation->result != AGENT_RESULT_FAILED)
                return AGENT_STEP_DONE;
        return when_free(situation, AGENT_STEP_START);
}

/* The machine has the unit with other content than desired. */
static AgentStep plan_change(const AgentSituation *situation) {
        /* INSTALL, not LOAD: after a LOAD, agent/units/job.c would no longer check whether the job has
         * ended while no daemon ran. */
        if (!must_stop(situation) && situation->assignment->keeps > 0)
                return when_free(situation, AGENT_STEP_INSTALL);
        /* A socket may start the service again after each stop, so it is stopped only once for a
         * request. */
        if (!must_stop(situation) || (situation->assignment->starts_once &&
                                      situation->was_stopped && !situation->lacks_lock))
                return when_free(situation, AGENT_STEP_LOAD);
        if (situation->assignment->desired == JOB_STATE_LAUNCHED &&
            active_state_is_up(situation->active) && !situation->must_stop &&
            !situation->must_wait && !situation->must_restart && !situation->is_restart_due)
                return AGENT_STEP_REPLACE;
        return AGENT_STEP_STOP;
}

/* Like plan_change(), for an assignment that only changes content. The guard cannot stop a unit that
 * was not started as Exclusive, so content that needs a new lock waits until the current run ends. A
 * launched unit that is up would never end, so it is restarted. */
static AgentStep plan_install(const AgentSituation *situation) {
        if (!situation->lacks_lock)
                return when_free(situation, AGENT_STEP_INSTALL);
        return situation->assignment->desired == JOB_STATE_LAUNCHED &&
                               active_state_is_up(situation->active)
                       ? AGENT_STEP_STOP
                       : AGENT_STEP_WAIT;
}

/* Has someone removed or changed the desired file? A failed request may never have installed it. */
static bool has_lost_file(const AgentSituation *situation) {
        return situation->file != AGENT_FILE_NEW && *situation->active != '\0' &&
               !streq_optional(situation->hash, situation->assignment->file);
}

static AgentStep plan_prepared(const AgentSituation *situation) {
        const ScheduleRecord *assignment = situation->assignment;
        bool is_there = situation->hash && *situation->hash != '\0', is_same, is_done;

        if (situation->is_barred && (is_there || *situation->active != '\0'))
                return must_stop(situation) ? AGENT_STEP_STOP : AGENT_STEP_UNLOAD;
        if (situation->is_assignment_bad || situation->is_differing)
                return AGENT_STEP_NONE;
        if (!assignment)
                return plan_unwanted(situation, is_there);

        is_same = is_there && situation->result != AGENT_RESULT_LACKING &&
                  !situation->is_reload_open && streq(situation->hash, assignment->file);
        is_done = situation->done_generation == assignment->generation &&
                  (situation->result == AGENT_RESULT_FAILED || !situation->is_reload_open);
        if (is_done && is_same && situation->is_due)
                return when_free(situation, AGENT_STEP_START);
        if (is_done &&
            (is_same || (situation->result == AGENT_RESULT_FAILED && !has_lost_file(situation))))
                return AGENT_STEP_NONE;

        /* The right file was installed, so someone removed or changed it by hand: different desired
         * content would come with a new request. If nothing is left of the unit, it is loaded again
         * from scratch. */
        if (is_done && situation->result != AGENT_RESULT_LACKING && *situation->active != '\0')
                return AGENT_STEP_REPAIR;
        /* Likewise during a start that an earlier fleetd has requested. */
        if (situation->file == AGENT_FILE_BEGUN && has_lost_file(situation) &&
            agent_progress(situation->active) == 1)
                return AGENT_STEP_REPAIR;
        if (is_done && situation->result != AGENT_RESULT_LACKING && !is_there)
                return when_free(situation, AGENT_STEP_LOAD);
        if (!is_same && situation->keeping != AGENT_KEEPS_NOTHING)
                return plan_install(situation);
        if (!is_same)
                return is_there ? plan_change(situation) : when_free(situation, AGENT_STEP_LOAD);
        if (situation->keeping == AGENT_KEEPS_RESULT)
                return AGENT_STEP_DONE;
        if (agent_assignment_starts(assignment))
                return plan_launched(situation);
        /* If Upholds= has started the unit again, do not stop it a second time for one request. */
        if (situation->was_stopped && !situation->must_stop &&
            agent_progress(situation->active) > 0)
                return AGENT_STEP_DONE;
        return must_stop(situation) && situation->keeping != AGENT_KEEPS_RUN ? AGENT_STEP_STOP
                                                                             : AGENT_STEP_DONE;
}

AgentStep agent_plan(const AgentSituation *situation) {
        AgentStep step = plan_prepared(situation);
        bool makes_way = step == AGENT_STEP_STOP && !situation->is_barred &&
                         situation->assignment && agent_assignment_starts(situation->assignment);

        /* Starting a unit that runs already only waits for it, and needs no preparation. */
        if (step == AGENT_STEP_START && agent_is_running(situation->active))
                return step;
        if (situation->must_prepare)
                return makes_way || agent_step_brings_up(step) ? AGENT_STEP_PREPARE : step;
        if (situation->is_outdated && agent_step_starts(step))
                return step == AGENT_STEP_START ? AGENT_STEP_LOAD : AGENT_STEP_STOP;
        return step;
}
