/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: a job runs once for one change, however many units require it.
 *
 * An apply runs a job first, and then starts the units that follow it. Each such start is a
 * separate transaction of systemd's, which would run the job again. So while the agent starts a
 * unit whose request says that it follows a job, systemd skips the jobs whose requests come from the
 * same update: those that it has run, and those that a rollback has only given their content.
 *
 * Requests without an update have only their order. For them, and for units that arrive together after
 * a move or a boot, systemd skips the jobs that have succeeded here while the unit was waiting. Any
 * other job that the unit requires runs as usual.
 *
 * A job that a rollback has given an earlier content here is skipped until its next request. An old
 * migration may refuse the newer schema, and no unit that requires it could start again. */

#include "agent/core/step.h"
#include "agent/feature-table.h"
#include "agent/units/units.h"

/* A job's run for its present request, on this machine. */
typedef enum OnceRun {
        ONCE_NONE,
        ONCE_BEGUN,
        ONCE_PULLED, /* systemd has started it because another unit requires it */
        ONCE_SUCCEEDED,
} OnceRun;

/* The state of one unit. Its "times" are values of the counter Skipping.n_runs. */
typedef struct Once {
        uint32_t requested; /* when its request came, or its start got under way */
        uint32_t since;     /* jobs that succeeded after this time are skipped for its start */
        uint32_t succeeded; /* for a job: when it last succeeded */
        OnceRun run : 3;
        bool is_starting : 1; /* systemd may have yet to start the units that it requires */
        bool is_followed : 1; /* for a job: a unit of its update is starting */
        bool is_returned : 1; /* for a job: it got its content here, and only counts as run */
        bool is_skipped : 1;  /* for a job: systemd skips its starts */
} Once;

typedef struct Skipping {
        uint32_t n_runs; /* successful runs of jobs so far; serves as a clock */
        size_t n_starting;
        uint32_t since;    /* the lowest Once.since among the units that are starting */
        bool has_followed; /* some job may have Once.is_followed */
} Skipping;

DEFINE_UNIT_STATE(once_of, Once, job_once_feature)
DEFINE_AGENT_STATE(skipping_of, Skipping, job_once_feature)

static void set_skipped(const AgentUnit *job, bool is_skipped) {
        if (once_of(job)->is_skipped != is_skipped)
                host_skip_starts(job->agent->host, job->name, is_skipped);
        once_of(job)->is_skipped = is_skipped;
}

static void set_run(const AgentUnit *job, OnceRun run) {
        set_skipped(job, false);
        once_of(job)->is_followed = false;
        once_of(job)->run = run;
}

/* Decides whether systemd must skip a job. A skipped job stays so while it is in systemd's queue:
 * without After=, the unit that requires it can start before the job's turn. */
static void decide_on_job(const AgentUnit *job) {
        const Skipping *skipping = skipping_of(job->agent);
        const HostUnit *host_unit = agent_host_unit(job);
        Once *once = once_of(job);
        const bool is_queued = once->is_skipped && host_unit && host_unit->has_job;
        const bool has_just_run = skipping->n_starting > 0 && once->run == ONCE_SUCCEEDED &&
                                  once->succeeded > skipping->since;

        once->is_followed &= skipping->n_starting > 0;
        set_skipped(job, is_queued || has_just_run || once->is_followed || once->is_returned);
}

static void decide_on_jobs(const Agent *agent) {
        Skipping *skipping = skipping_of(agent);

        if (skipping->n_runs == 0 && !skipping->has_followed)
                return;
        FOREACH_IN_MAP (AgentUnit, job, &agent->units, node)
                if (once_of(job)->run == ONCE_SUCCEEDED || once_of(job)->is_followed)
                        decide_on_job(job);
        skipping->has_followed &= skipping->n_starting > 0;
}

/* Is the unit a job whose request needs no further run? An earlier fleetd may have seen its end. */
static bool is_settled_job(AgentUnit *unit) {
        if (unit->assignment.has_run || unit->assignment.keeps > 0 ||
            once_of(unit)->run == ONCE_SUCCEEDED)
                return true;
        if (!agent_unit_is_done(unit) || unit->why || !streq(agent_unit_active(unit), "inactive"))
                return false;
        if (unit->job_kind == AGENT_JOB_NONE)
                (void)agent_needs_read(unit);
        return unit->job_kind != AGENT_JOB_NONE;
}

static void skip_jobs_of_update(const AgentUnit *unit) {
        FOREACH_IN_MAP (AgentUnit, job, &unit->agent->units, node) {
                if (job == unit || job->assignment.update != unit->assignment.update ||
                    job->assignment.desired != JOB_STATE_LAUNCHED || !is_settled_job(job))
                        continue;
                once_of(job)->is_followed = skipping_of(unit->agent)->has_followed = true;
                set_skipped(job, true);
        }
}

static void end_start(AgentUnit *unit) {
        if (!once_of(unit)->is_starting)
                return;
        once_of(unit)->is_starting = false;
        once_of(unit)->requested = skipping_of(unit->agent)->n_runs;
        if (--skipping_of(unit->agent)->n_starting == 0)
                decide_on_jobs(unit->agent);
}

/* Also handles the stop for an update, which pulls in units as a start does (agent/order/hold.c). */
static int once_begin(AgentOp *op) {
        AgentUnit *unit = op->unit;
        Skipping *skipping = skipping_of(unit->agent);
        Once *once = once_of(unit);
        const bool is_earliest = skipping->n_starting == 0 || once->since < skipping->since;

        if (!agent_unit_is_to_run(unit) ||
            (!agent_step_starts(op->step) && op->step != AGENT_STEP_STOP))
                return 0;

        set_run(unit, agent_step_starts(op->step) && unit->job_kind != AGENT_JOB_NONE ? ONCE_BEGUN
                                                                                      : ONCE_NONE);
        skipping->n_starting += !once->is_starting;
        once->is_starting = true;
        if (unit->assignment.follows_job && unit->assignment.update > 0 &&
            once->since != UINT32_MAX)
                skip_jobs_of_update(unit);
        if (is_earliest) {
                skipping->since = once->since;
                decide_on_jobs(unit->agent);
        }
        return 0;
}

static void note_success(const AgentUnit *job) {
        once_of(job)->run = ONCE_SUCCEEDED;
        once_of(job)->succeeded = ++skipping_of(job->agent)->n_runs;
        decide_on_job(job);
}

/* Once the request is done, later starts of the unit without a new request skip no jobs. */
static void once_request_done(AgentUnit *unit) {
        end_start(unit);
        if (agent_unit_is_done(unit))
                once_of(unit)->since = UINT32_MAX;
        if (once_of(unit)->run == ONCE_BEGUN && !unit->why)
                note_success(unit);
        else if (once_of(unit)->is_returned)
                decide_on_job(unit);
}

/* Notes the run of a job that another unit has pulled in, as after a move or a boot. The job is then
 * skipped for the other units that have arrived here. */
static void once_on_host_unit(AgentUnit *unit, const HostUnit *host_unit) {
        const OnceRun run = once_of(unit)->run;

        if (streq(host_unit->active, "activating")) {
                end_start(unit);
                if (unit->job_kind != AGENT_JOB_NONE && agent_unit_is_to_run(unit) &&
                    run != ONCE_BEGUN)
                        set_run(unit, ONCE_PULLED);
        } else if (run == ONCE_PULLED && !agent_unit_is_running(unit)) {
                if (streq(host_unit->active, "inactive") && !host_unit->was_interrupted)
                        note_success(unit);
                else
                        set_run(unit, ONCE_NONE);
        } else if (once_of(unit)->is_skipped)
                decide_on_job(unit);
}

static void once_clear(AgentUnit *unit) {
        once_of(unit)->is_returned = false;
        set_run(unit, ONCE_NONE);
        end_start(unit);
}

/* On a new request, sets Once.since. Even a new unit has a previous request, because an apply loads it
 * before running the job. */
static void once_on_assignment(AgentUnit *unit, const ScheduleRecord *former) {
        const uint32_t now = skipping_of(unit->agent)->n_runs;
        Once *once = once_of(unit);
        const bool is_untested = once->is_returned || (former->generation > 0 &&
                                                       !streq(former->file, unit->assignment.file));

        if (former->generation == unit->assignment.generation)
                return;
        once_clear(unit);
        once->is_returned = is_untested && unit->assignment.has_run;
        once->since = unit->assignment.follows_job && unit->assignment.update == 0 ? once->requested
                                                                                   : now;
        once->requested = now;
}

const AgentFeature job_once_feature = {
        .unit_bytes = sizeof(Once),
        .agent_bytes = sizeof(Skipping),
        .on_assignment = once_on_assignment,
        .on_host_unit = once_on_host_unit,
        .begin = once_begin,
        .request_done = once_request_done,
        .close = once_clear,
        .free = once_clear,
};
