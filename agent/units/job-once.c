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
 * machine, and skips it from then on. If that run fails, see job-former.c. */

#include "agent/units/job-once.h"
#include "agent/core/step.h"
#include "agent/units/units.h"
#include "lib/unit/needs.h"
#include "lib/unit/oneshot.h"
#include "lib/unit/unit-name.h"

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

/* The state of one unit. Its "times" are values of the counter Skipping.n_runs. */
typedef struct Once {
        uint32_t requested; /* when its request came, or its start got under way */
        uint32_t since;     /* jobs that succeeded after this time are skipped for its start */
        uint32_t succeeded; /* for a job: when it last succeeded */
        OnceRun run : 3;
        OnceBoot boot : 3;
        bool is_noted_not_run : 1; /* its link says so */
        bool is_starting : 1;      /* systemd may have yet to start the units that it requires */
        bool is_followed : 1;      /* for a job: a unit of its update is starting */
        bool is_new : 1;           /* it was not on this machine before its request */
        bool is_taken_along : 1;   /* scratch of list_pulled() */
        bool is_skipped : 1;       /* for a job: systemd skips its starts */
} Once;

typedef struct Skipping {
        uint32_t n_runs; /* successful runs of jobs so far; serves as a clock */
        size_t n_starting;
        size_t n_returned; /* assignments with `has_run` */
        uint32_t since;    /* the lowest Once.since among the units that are starting */
        bool has_followed; /* some job may have Once.is_followed */
} Skipping;

DEFINE_UNIT_STATE(once_of, Once, job_once_feature)
DEFINE_AGENT_STATE(skipping_of, Skipping, job_once_feature)

bool once_is_new(const AgentUnit *unit) {
        return once_of(unit)->is_new;
}

bool once_is_starting(const AgentUnit *unit) {
        return once_of(unit)->is_starting;
}

static void set_skipped(const AgentUnit *job, bool is_skipped) {
        if (job_counts_as_run(job) && once_of(job)->boot == BOOT_UNKNOWN)
                return;
        if (once_of(job)->is_skipped != is_skipped)
                host_skip_starts(job->agent->host, job->name, is_skipped);
        once_of(job)->is_skipped = is_skipped;
}

/* A global job still runs once after a boot, so it is skipped only when its request is done. */
static bool is_returned(const AgentUnit *job) {
        if (former_is_skipped(job))
                return true;
        return job_counts_as_run(job) && once_of(job)->boot == BOOT_HAS_RUN &&
               once_of(job)->run != ONCE_BEGUN &&
               (job->job_kind == AGENT_JOB_SINGLE || agent_unit_is_done(job));
}

/* Tells the host each time, since it can skip only a job that it has loaded. */
static void skip_if_returned(AgentUnit *job) {
        if ((!job->assignment.has_run && !former_is_skipped(job)) || !agent_unit_has_content(job))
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

static void note_not_run(const AgentUnit *unit, bool is_not_run) {
        if (once_of(unit)->is_noted_not_run != is_not_run)
                agent_link_write(unit, once_link_prefix, is_not_run ? once_link_not_run : NULL);
        once_of(unit)->is_noted_not_run = is_not_run;
}

bool once_note_failed_run(AgentUnit *unit) {
        const bool is_first = once_of(unit)->boot != BOOT_HAS_RUN;

        note_not_run(unit, false);
        once_of(unit)->boot = BOOT_HAS_RUN;
        once_of(unit)->run = ONCE_NONE;
        skip_if_returned(unit);
        return is_first;
}

static void recall_link(const AgentUnit *unit) {
        Once *once = once_of(unit);
        char target[NOTE_LINK_BYTES];

        if (!agent_link_read(unit, once_link_prefix, target) || !streq(target, once_link_not_run))
                return;
        once->is_noted_not_run = true;
        if (once->boot == BOOT_UNKNOWN)
                once->boot = BOOT_NOT_RUN;
}

static bool once_ended(AgentUnit *unit, AgentStep step, AgentOutcome) {
        if (step == AGENT_STEP_FORGET)
                note_not_run(unit, false);
        return false;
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
        note_not_run(unit, agent_assignment(unit) && !unit_name_is_template(unit->name) &&
                                   once_of(unit)->boot == BOOT_NOT_RUN);
        skip_if_returned(unit);
}

static bool once_update(AgentUnit *unit) {
        if (once_of(unit)->boot == BOOT_HAS_RUN)
                note_not_run(unit, false);
        skip_if_returned(unit);
        return true;
}

/* Notes the run of a job that another unit has pulled in, as after a move or a boot. The job is then
 * skipped for the other units that have arrived here. */
static void once_on_host_unit(AgentUnit *unit, const HostUnit *host_unit) {
        const OnceRun run = once_of(unit)->run;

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
        if (former->generation == 0)
                recall_link(unit);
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
        .phase = AGENT_PHASE_FINISH,
        .unit_bytes = sizeof(Once),
        .agent_bytes = sizeof(Skipping),
        .on_assignment = once_on_assignment,
        .on_host_unit = once_on_host_unit,
        .update = once_update,
        .begin = once_begin,
        .ended = once_ended,
        .request_done = once_request_done,
        .close = once_clear,
        .free = once_clear,
};
