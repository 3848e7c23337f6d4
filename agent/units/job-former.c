/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: a oneshot whose former content fails is skipped, so that the units that need it can run.
 * It may be an old migration, which refuses the newer schema.
 *
 * A returned job (`has_run`) runs only if another unit pulls it in (job-once.c). If that run fails, the
 * starts that have failed with it are repeated.
 *
 * Two kinds of units run their former content for a request: a oneshot with RemainAfterExit=yes, and a
 * global job on a machine that joins. If that run fails, the agent has systemd skip the unit, and
 * starts it again. That start succeeds, and brings back the units that have stopped with it. Any run of
 * former content that exceeds UpdateTimeout= is stopped, and then treated in the same way.
 *
 * With RemainAfterExit=yes, the skipped unit is active in systemd, so only a restart runs it again. */

#include "agent/core/step.h"
#include "agent/units/job-once.h"
#include "agent/units/units.h"
#include "lib/base/log.h"
#include "lib/unit/oneshot.h"
#include "lib/unit/options/update.h"

/* The run of a former content. */
typedef enum FormerRun {
        FORMER_NONE,
        FORMER_OTHER_RUN, /* the run in progress began before the request */
        FORMER_RUNNING,
        FORMER_FAILED,  /* a returned job, until job.c has made systemd forget the failure */
        FORMER_TO_STOP, /* from here on, systemd skips the unit for the rest of its request */
        FORMER_TO_START,
        FORMER_SKIPPED,
} FormerRun;

/* The time limit of FORMER_RUNNING. */
typedef struct RunLimit {
        AgentUnit *unit; /* back pointer */
        LoopTimer timer;
        AgentObject object;
} RunLimit;

/* The state of one unit. */
typedef struct Former {
        uint8_t run : 3;    /* a FormerRun */
        bool may_retry : 1; /* a former content has failed or lacked its file during this start */
        bool was_left_active : 1; /* it is active from a skipped start for an earlier request */
        bool is_retried : 1;      /* its request has restarted it from that state */
} Former;

DEFINE_UNIT_STATE(former_of, Former, job_former_feature)
DEFINE_UNIT_OBJECT(limit, RunLimit, job_former_feature)

bool former_is_skipped(const AgentUnit *unit) {
        return former_of(unit)->run >= FORMER_TO_STOP;
}

static void allow_retries(const Agent *agent) {
        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node)
                former_of(unit)->may_retry = true;
}

static bool has_failed(const AgentUnit *unit) {
        return agent_unit_has_content(unit) && (streq(agent_unit_active(unit), "failed") ||
                                                host_unit_is_restarting(agent_host_unit(unit)));
}

static void limit_free(AgentUnit *unit) {
        if (limit_of(unit))
                timer_clear(&limit_of(unit)->timer);
        free(limit_detach(unit));
}

/* Keeps the failure from holding up other units. `next` is FORMER_FAILED, _TO_STOP or _TO_START. */
static void excuse(AgentUnit *unit, FormerRun next) {
        const bool was_skipped = former_is_skipped(unit);
        bool is_first;

        limit_free(unit);
        former_of(unit)->run = next;
        former_of(unit)->was_left_active = false;
        is_first = once_note_failed_run(unit);
        if (next == FORMER_FAILED ? is_first : !was_skipped)
                log_unit(
                        LOG_WARNING, unit->name,
                        "%s has %s, but counts as having succeeded: the units that require it start anyway. To run it again: fleetctl restart %s",
                        unit->name,
                        next == FORMER_TO_STOP ? "exceeded its UpdateTimeout=" : "failed",
                        unit->name);
        if (next == FORMER_TO_START)
                agent_link_write_generation(unit, once_link_prefix, unit->assignment.generation);
        /* Reopen the request, so that job.c makes systemd forget the failure. */
        if (next == FORMER_FAILED && unit->job_kind == AGENT_JOB_SINGLE && agent_unit_is_done(unit))
                unit->done_generation = 0;
        allow_retries(unit->agent);
        agent_mark(unit);
}

static void on_limit(LoopTimer *timer) {
        AgentUnit *unit = container_of(timer, RunLimit, timer)->unit;

        /* job.c follows this run, so it is a requested one, which an earlier fleetd has started. */
        if (unit->job_kind == AGENT_JOB_SINGLE && agent_has_job(unit))
                return;
        excuse(unit, FORMER_TO_STOP);
        agent_give_up_start(unit);
}

/* Is the unit a oneshot with a former content? If so, sets `ret_options`. */
static bool is_former_oneshot(AgentUnit *unit, UpdateOptions *ret_options) {
        const bool is_former = unit->assignment.has_run || unit->assignment.skips_jobs ||
                               former_of(unit)->is_retried;
        /* A start by hand must not leave the users of a skipped oneshot down at the next boot. */
        const bool was_former = unit->assignment.has_returned && once_is_new(unit);
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        if ((!is_former && !was_former) || unit->agent->is_closing || !agent_unit_is_to_run(unit) ||
            !agent_unit_has_content(unit) || agent_unit_read(unit, &file) != 0)
                return false;
        if (unit->job_kind == AGENT_JOB_NONE && unit_runs_once(file))
                (void)agent_needs_read(unit);
        if (!unit->assignment.has_run && !(is_former && unit->job_kind == AGENT_JOB_GLOBAL) &&
            !unit_is_remaining_oneshot(file))
                return false;
        (void)update_options_read(file, ret_options, NULL);
        return true;
}

/* The unit has begun to run: enters FORMER_RUNNING if it is a oneshot with a former content. */
static void watch_former(AgentUnit *unit) {
        UpdateOptions options;
        RunLimit *limit;

        if (!is_former_oneshot(unit, &options))
                return;
        former_of(unit)->run = FORMER_RUNNING;
        limit = options.timeout_ms > 0 ? malloc(sizeof(*limit)) : NULL;
        if (!limit)
                return;
        *limit = (RunLimit){ .unit = unit, .timer.fn = on_limit };
        limit_attach(unit, limit);
        timer_set_in(unit->agent->loop, &limit->timer, options.timeout_ms * US_PER_MS);
}

static void follow_returned(AgentUnit *job) {
        Former *former = former_of(job);
        const bool is_failed = job_counts_as_run(job) && has_failed(job);

        if (is_failed && former->run < FORMER_FAILED)
                excuse(job, FORMER_FAILED);
        else if (!is_failed && former->run == FORMER_FAILED)
                former->run = FORMER_NONE;
}

/* A failure of the unit's own start counts only after a run was seen: the state "failed" may stem from
 * the newer content. */
static bool former_update(AgentUnit *unit) {
        Former *former = former_of(unit);
        const char *active = agent_unit_active(unit);

        follow_returned(unit);
        former->was_left_active &= streq(active, "active");
        if (former->run == FORMER_NONE && streq(active, "activating"))
                watch_former(unit);
        if (former->run == FORMER_RUNNING && has_failed(unit))
                excuse(unit, FORMER_TO_START);
        else if (former->run < FORMER_FAILED && !STREQ_ANY(active, "activating", "deactivating")) {
                former->run = FORMER_NONE;
                limit_free(unit);
        }
        return true;
}

static void former_on_host_unit(AgentUnit *unit, const HostUnit *) {
        (void)former_update(unit);
}

static AgentStep former_filter(AgentUnit *unit, AgentStep step) {
        const FormerRun run = former_of(unit)->run;

        if (run == FORMER_TO_STOP)
                return AGENT_STEP_STOP;
        if (run == FORMER_TO_START && step == AGENT_STEP_NONE && agent_unit_is_to_run(unit) &&
            agent_unit_is_done(unit))
                return AGENT_STEP_START;
        /* An update tries it again. A plain start does not, since that would stop its users. */
        if (former_of(unit)->was_left_active && unit->assignment.skips_jobs &&
            unit->assignment.keeps == 0 && agent_unit_is_to_run(unit) &&
            (step == AGENT_STEP_START || step == AGENT_STEP_DONE))
                return AGENT_STEP_RESTART;
        return step;
}

static int former_begin(AgentOp *op) {
        Former *former = former_of(op->unit);

        if (former->run == FORMER_TO_START && agent_step_starts(op->step))
                former->run = FORMER_SKIPPED;
        former->is_retried |= former->was_left_active && op->step == AGENT_STEP_RESTART;
        former->was_left_active &= op->step != AGENT_STEP_RESTART && op->step != AGENT_STEP_STOP;
        former->may_retry = false;
        return 0;
}

/* Returns whether the step is a start of former content that has failed, and is to be repeated. */
static bool is_repeated(AgentUnit *unit, AgentStep step, AgentOutcome outcome) {
        const Former *former = former_of(unit);

        if (former->run == FORMER_TO_STOP && step == AGENT_STEP_STOP && outcome != AGENT_UNSETTLED)
                excuse(unit, FORMER_TO_START);
        if (!agent_step_starts(step) || outcome != AGENT_FAILED || job_counts_as_run(unit))
                return false;
        if (former->run == FORMER_NONE && has_failed(unit))
                watch_former(unit);
        if (former->run == FORMER_RUNNING)
                excuse(unit, FORMER_TO_START);
        return former->run == FORMER_TO_START;
}

/* Has a former content been started, but not yet been seen to run? systemd may report the failures of
 * its users first. */
static bool is_former_starting(AgentUnit *unit) {
        return former_of(unit)->run == FORMER_NONE && unit->op &&
               agent_step_starts(unit->op->step) && is_former_oneshot(unit, &(UpdateOptions){ 0 });
}

/* Leaves the request open if the unit may have failed only because of a former content. */
static bool former_ended(AgentUnit *unit, AgentStep step, AgentOutcome outcome) {
        Former *former = former_of(unit);

        if (is_repeated(unit, step, outcome))
                return true;
        if (job_counts_as_run(unit) && (step == AGENT_STEP_UNLOAD || step == AGENT_STEP_LOAD))
                allow_retries(unit->agent);
        if (!agent_step_starts(step) || outcome != AGENT_FAILED || !once_is_starting(unit) ||
            unit->assignment.has_run || has_failed(unit))
                return false;
        FOREACH_IN_MAP (AgentUnit, job, &unit->agent->units, node) {
                follow_returned(job);
                former->may_retry |= (job_counts_as_run(job) && job->op) ||
                                     former_of(job)->run == FORMER_RUNNING ||
                                     (former_is_skipped(job) &&
                                      former_of(job)->run != FORMER_SKIPPED) ||
                                     (job != unit && is_former_starting(job));
        }
        if (former->may_retry)
                agent_retry_later(unit);
        return former->may_retry;
}

static void former_request_done(AgentUnit *unit) {
        if (former_of(unit)->was_left_active && agent_unit_is_to_run(unit) &&
            agent_unit_is_done(unit))
                excuse(unit, FORMER_TO_START);
}

static bool is_active_without_run(const AgentUnit *unit) {
        return (former_of(unit)->run >= FORMER_TO_START || former_of(unit)->was_left_active) &&
               streq(agent_unit_active(unit), "active");
}

/* Clients must not take the skipped start for a success of the unit's commands. */
static void former_report(const AgentUnit *unit, StateRecord *state) {
        if (!is_active_without_run(unit))
                return;
        state->active = "inactive";
        state->sub = ONESHOT_SUB_SKIPPED;
        /* A plain start has not run it either. */
        if (former_of(unit)->run >= FORMER_TO_START && !unit->assignment.skips_jobs &&
            unit->assignment.keeps == 0)
                state->why = state->why ?: "it has failed, and is skipped; a restart runs it again";
}

static void recall_link(const AgentUnit *unit) {
        char target[NOTE_LINK_BYTES];

        if (!agent_link_read(unit, once_link_prefix, target) || streq(target, once_link_not_run))
                return;
        if (strtoull(target, NULL, 10) == unit->assignment.generation)
                former_of(unit)->run = FORMER_SKIPPED;
        else
                agent_link_write(unit, once_link_prefix, NULL);
}

/* A new request ends the skipping. */
static void former_on_assignment(AgentUnit *unit, const ScheduleRecord *before) {
        Former *former = former_of(unit);

        if (before->generation == unit->assignment.generation)
                return;
        former->is_retried = false;
        former->was_left_active = is_active_without_run(unit);
        if (former->run >= FORMER_TO_START)
                agent_link_write(unit, once_link_prefix, NULL);
        limit_free(unit);
        former->run = FORMER_NONE;
        if (before->generation == 0)
                recall_link(unit);
        else if (streq(agent_unit_active(unit), "activating"))
                former->run = FORMER_OTHER_RUN;
}

const AgentFeature job_former_feature = {
        .phase = AGENT_PHASE_FINISH,
        .unit_bytes = sizeof(Former),
        .on_assignment = former_on_assignment,
        .on_host_unit = former_on_host_unit,
        .update = former_update,
        .filter = former_filter,
        .begin = former_begin,
        .ended = former_ended,
        .request_done = former_request_done,
        .report = former_report,
        .close = limit_free,
        .free = limit_free,
};
