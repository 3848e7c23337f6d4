/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: jobs. A job is a oneshot service that leaves nothing behind when it has succeeded, so it
 * is not run again when its unit moves: it runs once per request of the user. A record says which
 * request ran last, where, and whether it succeeded (job-runs.c). A global job runs once per request on
 * each machine, and again after a boot.
 *
 *   START planned --> ASKING --succeeded-------------------------------------> ENDED
 *                       |  \--under way on another machine--> AWAITING          ^
 *                       |                                        | gone there   |
 *                       v                                        v              |
 *                    CLAIMING (write that it begins here) <------+              |
 *                       v                                                       |
 *                    CLAIMED --start--> (step) --> ENDING (write how it ended) -+
 *                       \--runs, and no step waits for it--> RUNNING --^
 *
 * An assignment that only changes content is not a new request (agent_request()). A failed run leaves a
 * record with the time of its end; an interrupted run leaves a record without an end. Both are repeated
 * on the unit's next machine, unless the content has changed since the request, as in a rollback. In
 * that case a run that was interrupted or has not begun is recorded as failed. A run that exceeded its
 * own time limit is repeated on no machine. If another machine's record has no end, this machine waits
 * as long as that machine reports a state for the unit: that machine is leaving and lets the job
 * finish, or was cut off.
 *
 * An update's run that is lost with its machine is not repeated, since a migration may be half done.
 * The record stays as it is, so every later machine, and the lost one after its boot, decides the same.
 *
 * After a failure, systemd may run the job again, for Restart= or for a unit that pulls it in. Such a
 * later run is claimed like the first, but goes from CLAIMING to RUNNING, and its success ends the
 * request's failure. One claim covers all retries, unless the job has to move between two of them.
 *
 * If the job ended while fleetd was down, the next fleetd finds a record without an end, and the unit
 * "inactive" (after a failure it would be "failed"). That is taken as success only if an earlier fleetd
 * may have started the job, in this boot and after its file was installed; and if neither the guard of
 * Exclusive units nor, as far as the host knows, anything else has stopped it.
 *
 * A job that an earlier fleetd started may have lost its assignment, because its machine was leaving.
 * Before the job is unloaded, its record is read (FINDING): if the record names this machine and has no
 * end, the end is recorded now.
 *
 * fleetd may die after it has recorded that the job begins (the claim), but before systemd has the
 * start request. So the claim is also noted in a local file until the job is seen to start, and the
 * next fleetd starts any job that still has this note. */

#include "agent/units/job-runs.h"
#include "agent/units/units.h"
#include "lib/base/log.h"
#include "lib/host/facts.h"

constexpr uint64_t JOB_RETRY_US = 500 * US_PER_MS; /* when out of memory */

/* A link names the request that has failed here, and since which HostUnit.has_finished counts. */
static const char failure_prefix[] = ".failed+";

typedef enum JobPhase {
        JOB_ASKING,   /* its record is being read */
        JOB_AWAITING, /* another machine may still run it, or the record is unreadable */
        JOB_CLAIMING, /* the record that it begins here is being written */
        JOB_CLAIMED,  /* it may start, or a step is starting it */
        JOB_RUNNING,  /* it runs, and no step waits for its end */
        JOB_ENDING,   /* the record of its end is being written */
        JOB_ENDED,    /* the request is done */
        JOB_FINDING,  /* no assignment says which request it was for: its record is being read */
} JobPhase;

typedef enum JobEnd {
        JOB_END_SUCCEEDED,
        JOB_END_FAILED, /* or interrupted */
        JOB_END_TIMED_OUT,
} JobEnd;

/* A run of a job for one request. It exists until that request is done. */
typedef struct AgentJob {
        AgentUnit *unit; /* back pointer */
        JobRuns runs;
        uint64_t generation; /* of the request that the run is for */
        JobPhase phase;
        JobEnd end;    /* ENDING: how it ended. In a later run, how the request has failed */
        bool is_later; /* systemd has begun the run, after the request had failed */
        AgentObject object;
} AgentJob;

DEFINE_UNIT_OBJECT(job, AgentJob, job_feature)

static void job_free(AgentUnit *unit) {
        if (!job_of(unit))
                return;
        job_runs_done(&job_of(unit)->runs);
        free(job_detach(unit));
        unit->repeats_run = false;
        agent_mark_state(unit);
}

/* Frees the run, and has the agent plan the unit's next step again. */
static void job_drop(AgentJob *job) {
        agent_mark_work(job->unit);
        job_free(job->unit);
}

static void job_set_phase(AgentJob *job, JobPhase phase) {
        if (phase != JOB_AWAITING)
                job_runs_leave(&job->runs);
        job->phase = phase;
        agent_mark(job->unit);
}

/* How a job has ended. The state "inactive" does not prove success: a stopped job may exit with 0. */
static JobEnd unit_end(const AgentUnit *unit) {
        const HostUnit *host_unit = agent_host_unit(unit);

        if (!host_unit || host_unit->was_interrupted)
                return JOB_END_FAILED;
        if (host_unit->has_timed_out)
                return JOB_END_TIMED_OUT;
        return streq(host_unit->active, "inactive") ? JOB_END_SUCCEEDED : JOB_END_FAILED;
}

/* Runs after a failure */

static void note_failure(const AgentUnit *unit, uint64_t request) {
        agent_link_write_generation(unit, failure_prefix, request);
}

static bool has_failed_here(const AgentUnit *unit, uint64_t request) {
        return agent_link_has_generation(unit, failure_prefix, request);
}

static bool is_between_runs(const HostUnit *host_unit) {
        return host_unit && (host_unit_is_restarting(host_unit) || host_unit->is_restart_queued);
}

bool agent_job_awaits_retry(const AgentUnit *unit) {
        return unit->job_kind != AGENT_JOB_NONE && is_between_runs(agent_host_unit(unit));
}

/* Is a run in progress, or may another follow by itself? */
static bool is_unfinished(const AgentUnit *unit) {
        const HostUnit *host_unit = agent_host_unit(unit);

        return agent_unit_is_running(unit) || is_between_runs(host_unit) ||
               (host_unit && host_unit->may_restart && streq(host_unit->active, "failed"));
}

static bool has_finished(const AgentUnit *unit) {
        return agent_host_unit(unit) && agent_host_unit(unit)->has_finished && !is_unfinished(unit);
}

/* Is the request still failed? The failure of a returned job is job-former.c's. */
static bool is_failed_request(const AgentUnit *unit, uint64_t request) {
        return unit->why && unit->failure == AGENT_FAILURE_REQUEST && agent_unit_is_to_run(unit) &&
               !unit->assignment.has_run && agent_request(&unit->assignment) == request &&
               unit->done_generation >= request;
}

static bool has_later_run(const AgentUnit *unit) {
        const uint64_t request = agent_request(&unit->assignment);

        return is_failed_request(unit, request) && unit->bar == AGENT_BAR_NONE &&
               (agent_progress(agent_unit_active(unit)) == 1 || has_finished(unit)) &&
               has_failed_here(unit, request);
}

/* The record says that a later run has succeeded. */
static void job_recover(AgentJob *job) {
        AgentUnit *unit = job->unit;
        const HostUnit *host_unit = agent_host_unit(unit);

        note_failure(unit, 0);
        if (is_failed_request(unit, job->generation)) {
                log_unit(LOG_INFO, unit->name, "%s has succeeded in a later run", unit->name);
                if (host_unit)
                        unit->n_auto_restarts = host_unit->n_auto_restarts;
                agent_set_done(unit, unit->done_generation, NULL);
        }
        job_drop(job);
}

/* Reading and writing the job's record */

static void job_written(JobRuns *runs) {
        AgentJob *job = container_of(runs, AgentJob, runs);

        if (job->phase == JOB_CLAIMING)
                job_set_phase(job, job->is_later ? JOB_RUNNING : JOB_CLAIMED);
        else if (job->end == JOB_END_SUCCEEDED && job->is_later)
                job_recover(job);
        else if (job->end == JOB_END_SUCCEEDED)
                job_set_phase(job, JOB_ENDED);
        else
                job_drop(job);
}

static void job_write(AgentJob *job, JobPhase phase) {
        const bool is_claim = phase == JOB_CLAIMING;
        JobRecord run = { .generation = job->generation,
                          .has_ended = !is_claim && job->end == JOB_END_SUCCEEDED,
                          .has_timed_out = !is_claim && job->end == JOB_END_TIMED_OUT };

        if (!is_claim && !run.has_ended)
                run.last_us = env_wall_us(loop_env(job->unit->agent->loop));
        job_runs_leave(&job->runs);
        job->phase = phase;
        job->unit->knows_runs = true;
        if (is_claim && !job->is_later) {
                note_failure(job->unit, 0);
                host_await_finish(job->unit->agent->host, job->unit->name);
        }
        job_runs_write(&job->runs, &run, is_claim);
        if (job->is_later)
                job_runs_note_start(&job->runs, job->generation);
}

static void job_end(AgentJob *job, JobEnd end) {
        if (end != JOB_END_SUCCEEDED)
                note_failure(job->unit, job->generation);
        job_runs_note_start(&job->runs, job->generation);
        job->end = end;
        job_write(job, JOB_ENDING);
}

/* What the job's record says about the run for a given request. */
typedef enum JobPast {
        PAST_NONE,      /* it has not begun, as far as anybody knows */
        PAST_HERE,      /* it began here, and nobody has seen its end */
        PAST_ELSEWHERE, /* it began on another machine, and nobody has seen its end */
        PAST_ENDED,     /* it succeeded */
        PAST_FAILED,
        PAST_TIMED_OUT,
} JobPast;

static JobPast job_past(const JobRecord *record, const char *machine, uint64_t generation) {
        if (!record->machine || record->generation != generation)
                return PAST_NONE;
        if (record->has_ended)
                return PAST_ENDED;
        if (record->has_timed_out)
                return PAST_TIMED_OUT;
        if (record->last_us > 0)
                return PAST_FAILED;
        return streq(record->machine, machine) ? PAST_HERE : PAST_ELSEWHERE;
}

/* Has the request succeeded in a later run, while no fleetd ran or knew of its failure? */
static bool job_has_made_up(const AgentJob *job, JobPast past) {
        return (past == PAST_FAILED || past == PAST_TIMED_OUT) && has_finished(job->unit) &&
               has_failed_here(job->unit, job->generation);
}

/* For a run that is recorded as begun here: may an earlier fleetd process really have started it? */
static bool job_may_have_run(AgentJob *job) {
        const AgentUnit *unit = job->unit;

        return !unit->knows_runs && !agent_exclusive_has_lapsed(unit) && job->runs.record.boot_id &&
               streq_optional(job->runs.record.boot_id, unit->agent->boot_id) &&
               (!job_runs_was_unstarted(&job->runs) || !streq(agent_unit_active(unit), "inactive"));
}

static void job_stay_failed(AgentJob *job, const char *why) {
        AgentUnit *unit = job->unit;

        if (!has_failed_here(unit, job->generation)) {
                host_await_finish(unit->agent->host, unit->name);
                note_failure(unit, job->generation);
        }
        job_free(unit);
        unit->reached = JOB_STATE_LAUNCHED;
        agent_set_done(unit, agent_request(&unit->assignment), why);
        agent_mark_work(unit);
}

static bool job_is_of_update(const AgentJob *job) {
        return job->unit->assignment.update > 0 && job->unit->job_kind == AGENT_JOB_SINGLE;
}

static void job_stay_lost(AgentJob *job) {
        job_stay_failed(
                job,
                "its run for an update was lost with its machine, and may be half done, so it is not repeated; to run it, repeat the update");
}

/* For a run that is recorded as begun here: has the machine booted since, or lost the job's lock? In a
 * container the boot ID may stay, but a boot also takes the former lease and the unit's file. */
static bool job_was_cut_short(const AgentJob *job) {
        const AgentUnit *unit = job->unit;
        const Agent *agent = unit->agent;
        const char *boot_id = job->runs.record.boot_id;

        return (job->phase == JOB_ASKING && agent_exclusive_has_lapsed(unit)) ||
               (boot_id && !streq_optional(boot_id, agent->boot_id)) ||
               (agent->earlier_lease == 0 && unit->knows_runs &&
                job->runs.revision <= agent->first_revision);
}

static void job_resume(AgentJob *job) {
        AgentUnit *unit = job->unit;
        const JobEnd end = unit_end(unit);
        const HostUnit *host_unit = agent_host_unit(unit);
        bool stays_failed = false;

        /* An update gets the result of one run, since a migration may have failed halfway. A run that
         * was stopped starts over, and only the host's facts tell the two apart. */
        if (end == JOB_END_FAILED && unit->assignment.update > 0 && unit->assignment.keeps == 0 &&
            host_unit && streq(host_unit->active, "failed")) {
                if (host_unit->awaits_facts) {
                        job_free(unit);
                        agent_retry_later(unit);
                        return;
                }
                stays_failed = host_unit_facts(host_unit).result == UNIT_RESULT_EXIT_CODE;
        }
        /* If this run was never started, a "failed" state stems from the previous request. */
        if (!job_may_have_run(job) || (end == JOB_END_FAILED && !stays_failed) ||
            job->runs.is_unstarted) {
                job_set_phase(job, JOB_CLAIMED);
                return;
        }
        if (stays_failed) {
                unit->reached = JOB_STATE_LAUNCHED;
                agent_set_done(unit, job->generation, "its run has failed while fleetd was down");
        }
        log_unit(LOG_INFO, unit->name, "%s ended while no fleetd ran here", unit->name);
        job_end(job, end);
}

/* Waits while another machine may still run the job, or while the record cannot be read. */
static void job_await(AgentJob *job) {
        const JobAway away = job_runs_watch(&job->runs);

        if (away == JOB_AWAY_THERE)
                job_set_phase(job, JOB_AWAITING);
        else if (away == JOB_AWAY_GONE && !job->runs.is_bad && job_is_of_update(job))
                job_stay_lost(job);
        else if (away == JOB_AWAY_GONE)
                job_write(job, JOB_CLAIMING);
}

/* Writing the run's result has failed. Tries again, unless the record has changed since, as when
 * another machine has written it. */
static void job_end_again(AgentJob *job, JobPast past) {
        if (past == PAST_HERE || job_has_made_up(job, past))
                job_write(job, JOB_ENDING);
        else
                job_drop(job);
}

/* The record was read because the unit is about to be stopped or unloaded. If an earlier fleetd may
 * have started the job here without recording its end, tracks that run so that its end is recorded. */
static void job_found(AgentJob *job) {
        const char *machine = job->unit->agent->machine;
        bool may_have_run = job_may_have_run(job);

        job->unit->knows_runs = true;
        job->generation = job->runs.record.generation;
        if (may_have_run && job_past(&job->runs.record, machine, job->generation) == PAST_HERE)
                job_set_phase(job, JOB_RUNNING);
        else
                job_drop(job);
}

/* Has the unit got new content since the request that this run is for? */
static bool job_has_other_content(const AgentJob *job) {
        return job->unit->assignment.keeps > 0 &&
               agent_request(&job->unit->assignment) == job->generation;
}

/* After a restore of the store: has this request from the backup already run here? For a global job,
 * the local record is not restored, so it names a later request. For other jobs, the restored record
 * lacks the success that this machine has seen since. */
static bool job_is_superseded(const AgentJob *job, JobPast past) {
        const AgentUnit *unit = job->unit;

        if (!agent_is_superseded(unit))
                return false;
        if (unit->job_kind == AGENT_JOB_GLOBAL)
                return past == PAST_NONE;
        return job->generation < (uint64_t)registry_epoch_base(unit->agent->registry) &&
               past != PAST_ENDED;
}

/* Has a rollback marked the request as already run? A global job still runs after a boot. */
static bool job_counts_as_run(const AgentJob *job, JobPast past) {
        const AgentUnit *unit = job->unit;

        return unit->assignment.has_run && past == PAST_NONE &&
               (unit->job_kind == AGENT_JOB_SINGLE ||
                unit->assignment_revision > unit->agent->first_revision);
}

static void job_follow_later(AgentJob *job, JobPast past) {
        job->end = past == PAST_TIMED_OUT ? JOB_END_TIMED_OUT : JOB_END_FAILED;
        if (past == PAST_ENDED)
                job_recover(job);
        else if (job->runs.is_bad || past == PAST_NONE || past == PAST_ELSEWHERE) {
                note_failure(job->unit, 0);
                job_drop(job);
        } else if (has_finished(job->unit))
                job_end(job, JOB_END_SUCCEEDED);
        else if (past == PAST_HERE)
                job_set_phase(job, JOB_RUNNING);
        else
                job_write(job, JOB_CLAIMING);
}

static void job_on_record(JobRuns *runs) {
        AgentJob *job = container_of(runs, AgentJob, runs);
        JobPast past = job_past(&job->runs.record, job->unit->agent->machine, job->generation);

        job->unit->repeats_run |= past == PAST_FAILED || past == PAST_ELSEWHERE;
        if (job->phase == JOB_FINDING)
                job_found(job);
        else if (job->is_later && job->phase != JOB_ENDING)
                job_follow_later(job, past);
        else if (job->runs.is_bad || (past == PAST_ELSEWHERE && job->phase != JOB_ENDING))
                job_await(job);
        else if (job->phase == JOB_ENDING)
                job_end_again(job, past);
        else if (job_has_made_up(job, past))
                job_end(job, JOB_END_SUCCEEDED);
        else if (past == PAST_TIMED_OUT)
                job_stay_failed(
                        job,
                        "its last run took longer than TimeoutStartSec= allows, and is not repeated; to run it: fleetctl start");
        else if (past == PAST_FAILED && job_has_other_content(job))
                job_stay_failed(
                        job,
                        "its last run has failed or was missed, and new content alone does not start it; to run it: fleetctl start");
        else if (job_is_superseded(job, past) || job_counts_as_run(job, past))
                job_end(job, JOB_END_SUCCEEDED);
        else if (past == PAST_NONE || past == PAST_FAILED)
                job_write(job, JOB_CLAIMING);
        else if (past == PAST_HERE && job_is_of_update(job) && job_was_cut_short(job))
                job_stay_lost(job);
        else if (past == PAST_HERE)
                job_resume(job);
        else {
                log_unit(LOG_INFO, job->unit->name, "%s has run and is not run again",
                         job->unit->name);
                job_set_phase(job, JOB_ENDED);
        }
}

/* Deciding on the unit's steps */

static bool job_is_wanted(const AgentJob *job) {
        const AgentUnit *unit = job->unit;

        if (job->is_later)
                return is_failed_request(unit, job->generation);
        return agent_unit_is_to_run(unit) && agent_request(&unit->assignment) == job->generation &&
               unit->done_generation != job->generation && !agent_unit_is_done(unit);
}

bool agent_has_job(const AgentUnit *unit) {
        return job_of(unit);
}

bool agent_job_is_under_way(const AgentUnit *unit) {
        const AgentJob *job = job_of(unit);

        return job && job->phase == JOB_CLAIMED && unit->op && !job->runs.is_unstarted;
}

/* Reports whether the job is still running for a request after which only its content has changed. */
static void job_describe(const AgentUnit *unit, AgentSituation *situation) {
        const AgentJob *job = job_of(unit);

        if (!unit->is_kept && job && job->phase == JOB_RUNNING && unit->assignment.keeps > 0 &&
            job->generation == agent_request(&unit->assignment))
                situation->keeping = AGENT_KEEPS_RUN;
}

static void job_on_host_unit(AgentUnit *unit, const HostUnit *host_unit) {
        AgentJob *job = job_of(unit);

        if (job && (job->phase == JOB_CLAIMED || job->phase == JOB_RUNNING) && host_unit &&
            agent_is_running(host_unit->active))
                job_runs_note_start(&job->runs, job->generation);
}

/* Reads the job's record for the request `generation`; with 0, for whichever request it names. */
static void job_begin(AgentJob *job, uint64_t generation) {
        job->generation = generation;
        job->is_later = false;
        job->unit->repeats_run = false;
        job->phase = generation == 0 ? JOB_FINDING : JOB_ASKING;
        job_runs_ask(&job->runs);
}

static void unit_begin_job(AgentUnit *unit, uint64_t generation) {
        AgentJob *job = calloc(1, sizeof(*job));

        if (!job) {
                timer_set_in(unit->agent->loop, &unit->retry, JOB_RETRY_US);
                return;
        }
        job_attach(unit, job);
        job->unit = unit;
        job_runs_init(&job->runs, unit, job_on_record, job_written);
        job_begin(job, generation);
}

static void unit_begin_later(AgentUnit *unit) {
        if (unit->job_kind == AGENT_JOB_NONE)
                (void)agent_needs_read(unit);
        if (unit->job_kind != AGENT_JOB_NONE)
                unit_begin_job(unit, agent_request(&unit->assignment));
        if (job_of(unit))
                job_of(unit)->is_later = true;
}

/* A later run that was stopped or skipped leaves the request's failure as it was. */
static JobEnd job_later_end(const AgentJob *job) {
        if (has_finished(job->unit))
                return JOB_END_SUCCEEDED;
        return unit_end(job->unit) == JOB_END_TIMED_OUT ? JOB_END_TIMED_OUT : job->end;
}

static void job_follow_run(AgentJob *job) {
        const AgentUnit *unit = job->unit;

        if (!is_unfinished(unit))
                job_end(job, job->is_later ? job_later_end(job) : unit_end(unit));
        else if (!agent_job_awaits_retry(unit))
                return;
        /* The retries may never end, so neither a request nor the next machine waits for them all. */
        else if (!job->is_later && job_is_wanted(job))
                job->phase = JOB_CLAIMED;
        else if (!job->is_later || !agent_assignment(unit))
                job_end(job, job->is_later ? job->end : JOB_END_FAILED);
}

/* Follows systemd's state of the job: notes that it runs, records its end, or drops an unwanted run. */
static bool job_update(AgentUnit *unit) {
        AgentJob *job = job_of(unit);

        if (!job && has_later_run(unit))
                unit_begin_later(unit);
        if (!job || job->phase == JOB_ENDING || job->phase == JOB_FINDING ||
            job_runs_is_busy(&job->runs))
                return true;

        job_on_host_unit(unit, agent_host_unit(unit));
        if (job->phase == JOB_CLAIMED && agent_unit_is_running(unit) &&
            !agent_job_awaits_retry(unit))
                job->phase = JOB_RUNNING;
        if (unit->bar != AGENT_BAR_NONE || (job->phase != JOB_RUNNING && !job_is_wanted(job)))
                job_free(unit);
        else if (job->phase == JOB_RUNNING)
                job_follow_run(job);
        return true;
}

/* Must the stop or unload wait until the end of the job is recorded? Other machines wait until this one
 * reports no state for the unit, and by then the record must be right. */
static bool unit_must_stay(AgentUnit *unit) {
        if (job_of(unit))
                return job_of(unit)->phase == JOB_ENDING || job_of(unit)->phase == JOB_FINDING;
        if (unit->knows_runs || unit->bar != AGENT_BAR_NONE)
                return false;
        if (!agent_needs_read(unit))
                return true;

        unit->knows_runs = unit->job_kind == AGENT_JOB_NONE;
        if (!unit->knows_runs)
                unit_begin_job(unit, 0);
        return !unit->knows_runs;
}

/* Returns the step to take in place of `step`, which is a start or restart of the job. */
static AgentStep job_step(AgentJob *job, AgentStep step) {
        bool is_started = job->phase == JOB_RUNNING && step == AGENT_STEP_START && !job->is_later;
        bool is_busy = job->phase == JOB_ENDING || job_runs_is_busy(&job->runs);

        if (is_busy || is_started)
                return AGENT_STEP_NONE;
        if (job->generation != agent_request(&job->unit->assignment) || job->is_later) {
                job_begin(job, agent_request(&job->unit->assignment));
                return AGENT_STEP_NONE;
        }
        /* Unload the unit: only then does systemd forget that the previous run has failed. */
        if (job->phase == JOB_ENDED && job->unit->assignment.has_run &&
            streq(agent_unit_active(job->unit), "failed"))
                return AGENT_STEP_UNLOAD;
        if (job->phase == JOB_ENDED) {
                job_free(job->unit);
                return AGENT_STEP_DONE;
        }
        /* New content alone must not start a job, so record the run as failed. A global job is exempt:
         * it runs with the current content on each machine that boots or joins. */
        if (job->phase == JOB_CLAIMED && job->unit->job_kind == AGENT_JOB_SINGLE &&
            job_has_other_content(job)) {
                job_end(job, JOB_END_FAILED);
                return AGENT_STEP_NONE;
        }
        return job->phase == JOB_CLAIMED || job->phase == JOB_RUNNING ? step : AGENT_STEP_NONE;
}

/* AGENT_STEP_NONE while the record of the job's runs is read or written; AGENT_STEP_DONE if the request
 * was carried out before. */
static AgentStep job_filter(AgentUnit *unit, AgentStep step) {
        AgentJob *job = job_of(unit);

        switch (step) {
        case AGENT_STEP_RESTART:
                /* Read the file to learn whether this is a job (a start has just done so): a new fleetd
                 * may find a job running. A job never reaches progress 2, "up". */
                if (unit->job_kind == AGENT_JOB_NONE &&
                    agent_progress(agent_unit_active(unit)) < 2 && !agent_needs_read(unit))
                        return AGENT_STEP_NONE;
                [[fallthrough]];
        case AGENT_STEP_START:
                if (unit->job_kind == AGENT_JOB_NONE || unit->assignment.starts_once)
                        return step;
                if (job)
                        return job_step(job, step);
                unit_begin_job(unit, agent_request(&unit->assignment));
                return AGENT_STEP_NONE;
        case AGENT_STEP_STOP:
                /* If only the content has changed, an earlier fleetd may have started the job: record
                 * its end first. */
                if (unit->assignment.keeps > 0 && unit_must_stay(unit))
                        return AGENT_STEP_NONE;
                /* Our own stop interrupts the run, so its outcome is known. */
                unit->knows_runs = true;
                if (job && !job->is_later && job->phase != JOB_ENDING &&
                    !job_runs_is_busy(&job->runs))
                        job_free(unit);
                return step;
        case AGENT_STEP_UNLOAD:
                /* A run whose end systemd has yet to confirm is recorded first. */
                return (job && job->phase == JOB_RUNNING) || unit_must_stay(unit) ? AGENT_STEP_NONE
                                                                                  : step;
        default:
                return step;
        }
}

/* After a start step, records how the job has ended. Returns true after a success, since the request is
 * done only once that is recorded. A start refused by the guard of Exclusive units is no run. */
static bool job_ended(AgentUnit *unit, AgentStep step, AgentOutcome outcome) {
        AgentJob *job = job_of(unit);

        if (step == AGENT_STEP_FORGET)
                note_failure(unit, 0);
        if (!agent_step_starts(step) || unit->job_kind == AGENT_JOB_NONE || !job ||
            (job->phase != JOB_CLAIMED && job->phase != JOB_RUNNING))
                return false;
        if (outcome == AGENT_SUCCEEDED)
                job_end(job, JOB_END_SUCCEEDED);
        else if (outcome == AGENT_FAILED && unit->bar == AGENT_BAR_NONE)
                job_end(job,
                        unit_end(unit) == JOB_END_TIMED_OUT ? JOB_END_TIMED_OUT : JOB_END_FAILED);
        return outcome == AGENT_SUCCEEDED;
}

static void job_report(const AgentUnit *unit, StateRecord *state) {
        if (!state->waits && job_of(unit) && job_of(unit)->phase == JOB_AWAITING)
                state->waits = job_runs_text(&job_of(unit)->runs);
}

static void job_close(AgentUnit *unit) {
        if (job_of(unit))
                job_runs_close(&job_of(unit)->runs);
}

const AgentFeature job_feature = {
        .phase = AGENT_PHASE_REPLACE,
        .agent_bytes = sizeof(bool), /* job-runs.c: job_file_adopt() was called */
        .object_uses = AGENT_USES_OBJECT | AGENT_USES_TIME,
        .on_host_unit = job_on_host_unit,
        .update = job_update,
        .describe = job_describe,
        .filter = job_filter,
        .ended = job_ended,
        .report = job_report,
        .close = job_close,
        .free = job_free,
};
