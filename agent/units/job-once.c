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
 * The start of a revert or rollback (`skips_jobs`) skips every finished job that it would pull in,
 * unless the unit is new on this machine or in this boot.
 *
 * A job that has returned to an earlier content (`has_run`) may be an old migration, which refuses the
 * newer schema, or may prepare each boot. So systemd runs it if it has not yet run in this boot of this
 * machine, and skips it from then on. If that run fails, the starts that failed with it are
 * repeated.
 *
 * Two kinds of units do run their former content for a request: a oneshot with RemainAfterExit=yes,
 * and a global job on a machine that joins. If that run fails, the agent has systemd skip the unit, and
 * starts it again. That start succeeds, and brings back the units that have stopped with it. Any run
 * of former content that exceeds UpdateTimeout= is stopped, and then treated in the same way.
 *
 * With RemainAfterExit=yes, the skipped unit is active in systemd, so only a restart runs it again. */

#include <inttypes.h>
#include <stdio.h>

#include "agent/core/step.h"
#include "agent/feature-table.h"
#include "agent/units/units.h"
#include "lib/base/log.h"
#include "lib/unit/needs.h"
#include "lib/unit/oneshot.h"
#include "lib/unit/options/update.h"
#include "lib/unit/unit-name.h"

/* A link tells the next fleetd in this boot that a job has not run, or for which generation a unit is
 * skipped after its failure. */
static const char link_prefix[] = ".once+";
static const char link_not_run[] = "not run";

/* A job's run for its present request, on this machine. */
typedef enum OnceRun {
        ONCE_NONE,
        ONCE_BEGUN,
        ONCE_PULLED, /* systemd has started it because another unit requires it */
        ONCE_SUCCEEDED,
} OnceRun;

/* Has a job run in this boot of this machine, with any content and any result? */
typedef enum OnceBoot {
        BOOT_UNKNOWN, /* an earlier fleetd has loaded it, and decided whether it is skipped */
        BOOT_NOT_RUN,
        BOOT_RUNNING,
        BOOT_HAS_RUN,
} OnceBoot;

/* The run of a former content. From FORMER_TO_STOP on, systemd skips the unit. */
typedef enum OnceFormer {
        FORMER_NONE,
        FORMER_OTHER_RUN, /* the run in progress began before the request */
        FORMER_RUNNING,
        FORMER_TO_STOP,
        FORMER_TO_START,
        FORMER_SKIPPED,
} OnceFormer;

/* The time limit of FORMER_RUNNING. */
typedef struct RunLimit {
        AgentUnit *unit; /* back pointer */
        LoopTimer timer;
        AgentObject object;
} RunLimit;

/* The state of one unit. Its "times" are values of the counter Skipping.n_runs. */
typedef struct Once {
        uint32_t requested; /* when its request came, or its start got under way */
        uint32_t since;     /* jobs that succeeded after this time are skipped for its start */
        uint32_t succeeded; /* for a job: when it last succeeded */
        OnceRun run : 3;
        OnceBoot boot : 3;
        OnceFormer former : 3;
        bool is_noted_not_run : 1; /* its link says so */
        bool is_excused : 1;       /* for a returned job: its present failure has been handled */
        bool may_retry : 1;   /* a returned job has failed or lacked its file during this start */
        bool is_starting : 1; /* systemd may have yet to start the units that it requires */
        bool is_followed : 1; /* for a job: a unit of its update is starting */
        bool is_new : 1;      /* it was not on this machine before its request */
        bool is_taken_along : 1;  /* scratch of list_pulled() */
        bool is_skipped : 1;      /* for a job: systemd skips its starts */
        bool was_left_active : 1; /* it is active from a skipped start for an earlier request */
        bool is_retried : 1;      /* its request has restarted it from that state */
} Once;

typedef struct Skipping {
        uint32_t n_runs; /* successful runs of jobs so far; serves as a clock */
        size_t n_starting;
        size_t n_returned; /* assignments with `has_run` */
        uint32_t since;    /* the lowest Once.since among the units that are starting */
        bool has_followed; /* some job may have Once.is_followed */
} Skipping;

DEFINE_UNIT_STATE(once_of, Once, job_once_feature)
DEFINE_UNIT_OBJECT(limit, RunLimit, job_once_feature)
DEFINE_AGENT_STATE(skipping_of, Skipping, job_once_feature)

static bool counts_as_run(const AgentUnit *job) {
        return job->assignment.has_run && agent_unit_is_to_run(job);
}

static void set_skipped(const AgentUnit *job, bool is_skipped) {
        if (counts_as_run(job) && once_of(job)->boot == BOOT_UNKNOWN)
                return;
        if (once_of(job)->is_skipped != is_skipped)
                host_skip_starts(job->agent->host, job->name, is_skipped);
        once_of(job)->is_skipped = is_skipped;
}

/* A global job still runs once after a boot, so it is skipped only when its request is done. */
static bool is_returned(const AgentUnit *job) {
        if (once_of(job)->former >= FORMER_TO_STOP)
                return true;
        return counts_as_run(job) && once_of(job)->boot == BOOT_HAS_RUN &&
               once_of(job)->run != ONCE_BEGUN &&
               (job->job_kind == AGENT_JOB_SINGLE || agent_unit_is_done(job));
}

/* Tells the host each time, since it can skip only a job that it has loaded. */
static void skip_if_returned(AgentUnit *job) {
        if ((!job->assignment.has_run && once_of(job)->former < FORMER_TO_STOP) ||
            !agent_unit_has_content(job))
                return;
        if (job->job_kind == AGENT_JOB_NONE)
                (void)agent_needs_read(job);
        if (!is_returned(job))
                return;
        once_of(job)->is_skipped = true;
        host_skip_starts(job->agent->host, job->name, true);
}

static void set_run(const AgentUnit *job, OnceRun run) {
        once_of(job)->is_followed = false;
        once_of(job)->run = run;
        set_skipped(job, is_returned(job));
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
        set_skipped(job, is_queued || has_just_run || once->is_followed || is_returned(job));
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

/* Spares other units agent_needs_read(), which forgets that they are to be started again. */
static bool is_job(AgentUnit *unit) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        if (unit->job_kind == AGENT_JOB_NONE && agent_unit_read(unit, &file) == 0 &&
            unit_runs_once(file))
                (void)agent_needs_read(unit);
        return unit->job_kind != AGENT_JOB_NONE;
}

/* Is the unit a job whose request needs no further run? An earlier fleetd may have seen its end. */
static bool is_settled_job(AgentUnit *unit) {
        if (unit->assignment.has_run || once_of(unit)->run == ONCE_SUCCEEDED)
                return true;
        if (unit->assignment.keeps == 0 &&
            (!agent_unit_is_done(unit) || unit->why || !streq(agent_unit_active(unit), "inactive")))
                return false;
        return is_job(unit);
}

static void skip_for_start(AgentUnit *job) {
        if (job->assignment.desired != JOB_STATE_LAUNCHED || once_of(job)->boot == BOOT_NOT_RUN ||
            !is_settled_job(job))
                return;
        once_of(job)->is_followed = skipping_of(job->agent)->has_followed = true;
        set_skipped(job, true);
}

static void skip_jobs_of_update(const AgentUnit *unit) {
        FOREACH_IN_MAP (AgentUnit, job, &unit->agent->units, node)
                if (job != unit && job->assignment.update == unit->assignment.update)
                        skip_for_start(job);
}

/* Adds the local units that the unit's file pulls in. Returns 0 or -ENOMEM. */
static int add_pulled(const AgentUnit *unit, StrList *pulled) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(strlist_done) StrList names = { 0 };
        int r = agent_unit_read(unit, &file)
                        ?: unit_read_named(file, DIRECTIVE_PULLS, unit->name, &names);

        for (size_t i = 0; r == 0 && i < names.n_items; i++) {
                _cleanup_(freep) char *resolved = host_resolve_alias(unit->agent->host,
                                                                     names.items[i]);
                const AgentUnit *other = agent_find_meant(unit->agent, resolved ?: names.items[i]);

                if (other)
                        r = strlist_add_once(pulled, other->name);
        }
        return r == -ENOMEM ? r : 0;
}

static bool take_along(AgentUnit *unit, AgentUnit *) {
        once_of(unit)->is_taken_along = true;
        return false;
}

/* Lists the unit, those that restart with it, and all that these pull in. Returns 0 or -ENOMEM. */
static int list_pulled(const AgentUnit *unit, StrList *ret_names) {
        int r = strlist_add(ret_names, unit->name);

        (void)agent_needs_visit(unit, take_along, NULL);
        FOREACH_IN_MAP (AgentUnit, other, &unit->agent->units, node) {
                if (r == 0 && once_of(other)->is_taken_along)
                        r = strlist_add_once(ret_names, other->name);
                once_of(other)->is_taken_along = false;
        }
        for (size_t i = 0; r == 0 && i < ret_names->n_items; i++)
                r = add_pulled(agent_find_meant(unit->agent, ret_names->items[i]), ret_names);
        return r;
}

/* Does the job's [Install] section let one of these units pull it in? */
static bool is_installed_into(const AgentUnit *job, const StrList *units) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(strlist_done) StrList users = { 0 };

        if (agent_unit_read(job, &file) == 0)
                (void)unit_read_installed(file, DIRECTIVE_PULLS, job->name, &users);
        for (size_t i = 0; i < units->n_items; i++)
                if (unit_is_among(&users, units->items[i]))
                        return true;
        return false;
}

/* Other jobs are not skipped, since a timer or an unrelated unit may start one just now. Without
 * memory, all are. */
static void skip_pulled_jobs(const AgentUnit *unit) {
        _cleanup_(strlist_done) StrList pulled = { 0 };
        const int r = list_pulled(unit, &pulled);

        FOREACH_IN_MAP (AgentUnit, job, &unit->agent->units, node)
                if (job != unit && !agent_unit_is_running(job) && is_settled_job(job) &&
                    (r < 0 || strlist_has(&pulled, job->name) || is_installed_into(job, &pulled)))
                        skip_for_start(job);
}

static void end_start(AgentUnit *unit) {
        if (!once_of(unit)->is_starting)
                return;
        once_of(unit)->is_starting = unit->skips_jobs = false;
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

        if (once->boot == BOOT_UNKNOWN)
                once->boot = agent_unit_is_present(unit) ? BOOT_HAS_RUN : BOOT_NOT_RUN;
        if (once->former == FORMER_TO_START && agent_step_starts(op->step))
                once->former = FORMER_SKIPPED;
        if (once->was_left_active && op->step == AGENT_STEP_RESTART) {
                /* If it fails again, systemd does not bring back the units that stop with it. */
                once->is_retried = true;
                agent_needs_stop(unit);
        }
        once->was_left_active &= op->step != AGENT_STEP_RESTART && op->step != AGENT_STEP_STOP;
        once->may_retry = false;
        once->is_new |= op->step == AGENT_STEP_LOAD && !agent_unit_is_present(unit);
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
        if (unit->skips_jobs ||
            (unit->assignment.skips_jobs && !once->is_new && once->since != UINT32_MAX))
                skip_pulled_jobs(unit);
        if (skipping->n_returned > 0)
                FOREACH_IN_MAP (AgentUnit, job, &unit->agent->units, node)
                        skip_if_returned(job);
        if (is_earliest) {
                skipping->since = once->since;
                decide_on_jobs(unit->agent);
        }
        return 0;
}

static void allow_retries(const Agent *agent) {
        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node)
                once_of(unit)->may_retry = true;
}

static bool has_failed(const AgentUnit *unit) {
        return agent_unit_has_content(unit) && (streq(agent_unit_active(unit), "failed") ||
                                                host_unit_is_restarting(agent_host_unit(unit)));
}

static void warn_of_excuse(const AgentUnit *unit, const char *what) {
        log_unit(
                LOG_WARNING, unit->name,
                "%s %s, but counts as having succeeded: the units that require it start anyway. To run it again: fleetctl restart %s",
                unit->name, what, unit->name);
}

static void limit_free(AgentUnit *unit) {
        if (limit_of(unit))
                timer_clear(&limit_of(unit)->timer);
        free(limit_detach(unit));
}

/* `next` is FORMER_TO_STOP or FORMER_TO_START. */
static void skip_former(AgentUnit *unit, OnceFormer next) {
        Once *once = once_of(unit);

        if (once->former < FORMER_TO_STOP)
                warn_of_excuse(unit, next == FORMER_TO_STOP ? "has exceeded its UpdateTimeout="
                                                            : "has failed");
        agent_link_write_generation(unit, link_prefix,
                                    next == FORMER_TO_START ? unit->assignment.generation : 0);
        limit_free(unit);
        once->former = next;
        once->was_left_active = false;
        once->boot = BOOT_HAS_RUN;
        once->is_noted_not_run = false;
        skip_if_returned(unit);
        allow_retries(unit->agent);
        agent_mark(unit);
}

static void on_limit(LoopTimer *timer) {
        AgentUnit *unit = container_of(timer, RunLimit, timer)->unit;

        /* job.c follows this run, so it is a requested one, which an earlier fleetd has started. */
        if (unit->job_kind == AGENT_JOB_SINGLE && agent_has_job(unit))
                return;
        skip_former(unit, FORMER_TO_STOP);
        agent_give_up_start(unit);
}

/* Is the unit a oneshot with a former content? If so, sets `ret_options`. */
static bool is_former_oneshot(AgentUnit *unit, UpdateOptions *ret_options) {
        const bool is_former = unit->assignment.has_run || unit->assignment.skips_jobs ||
                               once_of(unit)->is_retried;
        /* A start by hand must not leave the users of a skipped oneshot down at the next boot. */
        const bool was_former = unit->assignment.has_returned && once_of(unit)->is_new;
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
        once_of(unit)->former = FORMER_RUNNING;
        limit = options.timeout_ms > 0 ? malloc(sizeof(*limit)) : NULL;
        if (!limit)
                return;
        *limit = (RunLimit){ .unit = unit, .timer.fn = on_limit };
        limit_attach(unit, limit);
        timer_set_in(unit->agent->loop, &limit->timer, options.timeout_ms * US_PER_MS);
}

/* A failure counts only after a run was seen: the state "failed" may stem from the newer content. */
static void follow_former(AgentUnit *unit) {
        Once *once = once_of(unit);
        const char *active = agent_unit_active(unit);

        once->was_left_active &= streq(active, "active");
        if (once->former == FORMER_NONE && streq(active, "activating"))
                watch_former(unit);
        if (once->former == FORMER_RUNNING && !counts_as_run(unit) && has_failed(unit))
                skip_former(unit, FORMER_TO_START);
        else if (once->former < FORMER_TO_STOP &&
                 !STREQ_ANY(active, "activating", "deactivating")) {
                once->former = FORMER_NONE;
                limit_free(unit);
        }
}

static AgentStep once_filter(AgentUnit *unit, AgentStep step) {
        const OnceFormer former = once_of(unit)->former;

        if (former == FORMER_TO_STOP)
                return AGENT_STEP_STOP;
        if (former == FORMER_TO_START && step == AGENT_STEP_NONE && agent_unit_is_to_run(unit) &&
            agent_unit_is_done(unit))
                return AGENT_STEP_START;
        /* An update tries it again. A plain start does not, since that would stop its users. */
        if (once_of(unit)->was_left_active && unit->assignment.skips_jobs &&
            unit->assignment.keeps == 0 && agent_unit_is_to_run(unit) &&
            (step == AGENT_STEP_START || step == AGENT_STEP_DONE))
                return AGENT_STEP_RESTART;
        return step;
}

/* Returns whether the step is a start of former content that has failed, and is to be repeated. */
static bool former_ended(AgentUnit *unit, AgentStep step, AgentOutcome outcome) {
        const Once *once = once_of(unit);

        if (once->former == FORMER_TO_STOP && step == AGENT_STEP_STOP && outcome != AGENT_UNSETTLED)
                skip_former(unit, FORMER_TO_START);
        if (!agent_step_starts(step) || outcome != AGENT_FAILED || counts_as_run(unit))
                return false;
        if (once->former == FORMER_NONE && has_failed(unit))
                watch_former(unit);
        if (once->former == FORMER_RUNNING)
                skip_former(unit, FORMER_TO_START);
        return once->former == FORMER_TO_START;
}

static void note_not_run(const AgentUnit *unit, bool is_not_run) {
        if (once_of(unit)->is_noted_not_run != is_not_run)
                agent_link_write(unit, link_prefix, is_not_run ? link_not_run : NULL);
        once_of(unit)->is_noted_not_run = is_not_run;
}

static void recall_link(const AgentUnit *unit) {
        Once *once = once_of(unit);
        char target[NOTE_LINK_BYTES];

        if (!agent_link_read(unit, link_prefix, target))
                return;
        if (streq(target, link_not_run)) {
                once->is_noted_not_run = true;
                if (once->boot == BOOT_UNKNOWN)
                        once->boot = BOOT_NOT_RUN;
        } else if (strtoull(target, NULL, 10) == unit->assignment.generation)
                once->former = FORMER_SKIPPED;
        else
                agent_link_write(unit, link_prefix, NULL);
}

static bool is_active_without_run(const AgentUnit *unit) {
        return (once_of(unit)->former >= FORMER_TO_START || once_of(unit)->was_left_active) &&
               streq(agent_unit_active(unit), "active");
}

/* Clients must not take the skipped start for a success of the unit's commands. */
static void once_report(const AgentUnit *unit, StateRecord *state) {
        if (!is_active_without_run(unit))
                return;
        state->active = "inactive";
        state->sub = ONESHOT_SUB_SKIPPED;
        /* A plain start has not run it either. */
        if (once_of(unit)->former >= FORMER_TO_START && !unit->assignment.skips_jobs &&
            unit->assignment.keeps == 0)
                state->why = state->why ?: "it has failed, and is skipped; a restart runs it again";
}

/* A new request ends the skipping of a former content. */
static void reset_former(AgentUnit *unit, bool is_first_request) {
        Once *once = once_of(unit);

        once->is_retried = false;
        once->was_left_active = is_active_without_run(unit);
        if (once->former >= FORMER_TO_START)
                agent_link_write(unit, link_prefix, NULL);
        limit_free(unit);
        once->former = FORMER_NONE;
        if (is_first_request)
                recall_link(unit);
        else if (streq(agent_unit_active(unit), "activating"))
                once->former = FORMER_OTHER_RUN;
}

/* Keeps the failure of a returned job from holding up other units. */
static void excuse_failure(AgentUnit *job) {
        Once *once = once_of(job);
        const bool was_excused = once->is_excused;

        once->is_excused = counts_as_run(job) && once->former < FORMER_TO_STOP && has_failed(job);
        if (!once->is_excused || was_excused)
                return;
        if (once->boot != BOOT_HAS_RUN)
                warn_of_excuse(job, "has failed");
        once->boot = BOOT_HAS_RUN;
        once->run = ONCE_NONE;
        skip_if_returned(job);
        allow_retries(job->agent);
        /* Reopen the request, so that job.c makes systemd forget the failure. */
        if (job->job_kind == AGENT_JOB_SINGLE && agent_unit_is_done(job)) {
                job->done_generation = 0;
                agent_mark(job);
        }
}

/* Has a former content been started, but not yet been seen to run? systemd may report the failures of
 * its users first. */
static bool is_former_starting(AgentUnit *unit) {
        return once_of(unit)->former == FORMER_NONE && unit->op &&
               agent_step_starts(unit->op->step) && is_former_oneshot(unit, &(UpdateOptions){ 0 });
}

/* Leaves the request open if the unit may have failed only because of a returned job. */
static bool once_ended(AgentUnit *unit, AgentStep step, AgentOutcome outcome) {
        Once *once = once_of(unit);

        if (step == AGENT_STEP_FORGET)
                note_not_run(unit, false);
        if (former_ended(unit, step, outcome))
                return true;
        if (counts_as_run(unit) && (step == AGENT_STEP_UNLOAD || step == AGENT_STEP_LOAD))
                allow_retries(unit->agent);
        if (!agent_step_starts(step) || outcome != AGENT_FAILED || !once->is_starting ||
            unit->assignment.has_run || has_failed(unit))
                return false;
        FOREACH_IN_MAP (AgentUnit, job, &unit->agent->units, node) {
                excuse_failure(job);
                once->may_retry |= (counts_as_run(job) && job->op) ||
                                   (once_of(job)->former >= FORMER_RUNNING &&
                                    once_of(job)->former < FORMER_SKIPPED) ||
                                   (job != unit && is_former_starting(job));
        }
        if (once->may_retry)
                agent_retry_later(unit);
        return once->may_retry;
}

static void note_first_run(const AgentUnit *unit, const HostUnit *host_unit) {
        Once *once = once_of(unit);

        if (once->boot != BOOT_HAS_RUN && agent_is_running(host_unit->active))
                once->boot = BOOT_RUNNING;
        else if (once->boot == BOOT_RUNNING)
                once->boot = host_unit->was_interrupted ? BOOT_NOT_RUN : BOOT_HAS_RUN;
}

static void note_success(const AgentUnit *job) {
        once_of(job)->boot = BOOT_HAS_RUN;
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
        if (once_of(unit)->was_left_active && agent_unit_is_to_run(unit) &&
            agent_unit_is_done(unit))
                skip_former(unit, FORMER_TO_START);
        note_not_run(unit, agent_assignment(unit) && !unit_name_is_template(unit->name) &&
                                   once_of(unit)->boot == BOOT_NOT_RUN);
        skip_if_returned(unit);
}

static bool once_update(AgentUnit *unit) {
        if (once_of(unit)->boot == BOOT_HAS_RUN)
                note_not_run(unit, false);
        follow_former(unit);
        excuse_failure(unit);
        skip_if_returned(unit);
        return true;
}

/* Notes the run of a job that another unit has pulled in, as after a move or a boot. The job is then
 * skipped for the other units that have arrived here. */
static void once_on_host_unit(AgentUnit *unit, const HostUnit *host_unit) {
        const OnceRun run = once_of(unit)->run;

        follow_former(unit);
        excuse_failure(unit);
        note_first_run(unit, host_unit);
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
        limit_free(unit);
        set_run(unit, ONCE_NONE);
        end_start(unit);
}

/* On a new request, sets Once.since. Even a new unit has a previous request, because an apply loads it
 * before running the job. */
static void once_on_assignment(AgentUnit *unit, const ScheduleRecord *former) {
        const uint32_t now = skipping_of(unit->agent)->n_runs;
        Once *once = once_of(unit);

        skipping_of(unit->agent)->n_returned += unit->assignment.has_run;
        skipping_of(unit->agent)->n_returned -= former->has_run;
        if (former->generation == unit->assignment.generation)
                return;
        reset_former(unit, former->generation == 0);
        if (once->boot == BOOT_UNKNOWN && former->generation > 0 && !former->has_run &&
            agent_unit_is_present(unit))
                once->boot = BOOT_HAS_RUN;
        /* An earlier fleetd may have left it skipped. A returned job stays so without a gap. */
        once->is_skipped |= former->generation == 0 && !unit->agent->was_synced;
        if (former->generation > 0 || !unit->assignment.has_run)
                once_clear(unit);
        once->is_new = false;
        once->since = unit->assignment.follows_job && unit->assignment.update == 0 ? once->requested
                                                                                   : now;
        once->requested = now;
}

const AgentFeature job_once_feature = {
        .unit_bytes = sizeof(Once),
        .agent_bytes = sizeof(Skipping),
        .on_assignment = once_on_assignment,
        .on_host_unit = once_on_host_unit,
        .update = once_update,
        .filter = once_filter,
        .begin = once_begin,
        .ended = once_ended,
        .request_done = once_request_done,
        .report = once_report,
        .close = once_clear,
        .free = once_clear,
};
