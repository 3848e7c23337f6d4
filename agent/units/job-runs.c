/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: the record of a job's last run.
 *
 * For a job that runs on one machine, this is job/<unit> in the store. It is read once. While the job
 * waits for another machine, the record and that machine's state of the unit are watched. Each write
 * compares the revision that was read, so only one of two machines begins the job, and a delayed
 * duplicate of a write changes nothing. After any failed write the record is read again.
 *
 * The runs of a global job concern no other machine, so they are in a local file (job-file.h). It is
 * read and written synchronously, and the callback follows in the next turn of the loop. If the write
 * fails, the job runs anyway. The file also lists any job that is recorded as begun but not started. */

#include <assert.h>
#include <stdio.h>

#include "agent/copies/wait.h"
#include "agent/units/job-file.h"
#include "agent/units/job-runs.h"
#include "agent/units/units.h"
#include "lib/base/log.h"

/* Reads the record. While the job waits, watches it, and the unit's state on another machine. */
struct JobWatch {
        JobRuns *runs; /* back pointer */
        RegistryFollow follow;
        const char *machine;                /* owned: the other machine's ID, or NULL */
        CopyWatch copy;                     /* follows the unit's state on that machine */
        bool is_lasting;                    /* the records are watched, not only read once */
        char text[64 + MACHINE_NAME_BYTES]; /* what the job waits for */
};

static bool is_global(const JobRuns *runs) {
        return runs->unit->job_kind == AGENT_JOB_GLOBAL;
}

/* The local file */

DEFINE_AGENT_STATE(is_adopted_of, bool, job_feature)

/* Returns the job file. On first use, drops the entries that are newer than this fleetd's first list of
 * the schedule: no earlier fleetd can have run those requests, so they are from another store. */
static JobFile agent_job_file(Agent *agent) {
        const JobFile file = { .path = agent->job_path,
                               .machine = agent->machine,
                               .prefix = registry_prefix(agent->registry) };
        bool *is_adopted = is_adopted_of(agent);

        if (!*is_adopted)
                job_file_adopt(&file,
                               (uint64_t)(registry_base(agent->registry) + agent->first_revision));
        *is_adopted = true;
        return file;
}

static void on_file_read(LoopDeferred *deferred) {
        JobRuns *runs = container_of(deferred, JobRuns, answer);

        runs->changed(runs);
}

static void on_file_written(LoopDeferred *deferred) {
        JobRuns *runs = container_of(deferred, JobRuns, answer);

        runs->written(runs);
}

static int file_ask(JobRuns *runs) {
        Agent *agent = runs->unit->agent;
        const JobFile file = agent_job_file(agent);
        const JobRun run = job_file_read(&file, runs->unit->name);
        const JobRecord record = { .machine = agent->machine,
                                   .boot_id = agent->boot_id,
                                   .generation = run.generation,
                                   .last_us = run.has_failed, /* 1 = failed; no time is kept */
                                   .has_ended = run.has_ended,
                                   .has_timed_out = run.has_timed_out };

        job_runs_leave(runs);
        job_record_done(&runs->record);
        runs->is_bad = false;
        if (run.generation > 0 && job_record_copy(&record, &runs->record) < 0)
                return -ENOMEM;
        runs->answer.fn = on_file_read;
        loop_defer(agent->loop, &runs->answer);
        return 0;
}

static void file_put(JobRuns *runs, const JobRun *run) {
        const AgentUnit *unit = runs->unit;
        const JobFile file = agent_job_file(unit->agent);
        int r = job_file_write(&file, unit->name, run);

        if (r < 0)
                log_unit(
                        LOG_WARNING, unit->name,
                        "Cannot note in %s how far %s is: %s; it may run again when fleet is restarted",
                        file.path, unit->name, strerror(-r));
        runs->is_unstarted = run && run->is_unstarted;
}

bool job_runs_was_unstarted(JobRuns *runs) {
        const JobFile file = agent_job_file(runs->unit->agent);
        const JobRun run = job_file_read(&file, runs->unit->name);

        runs->is_unstarted = run.is_unstarted && run.generation == runs->record.generation;
        return runs->is_unstarted;
}

void job_runs_note_start(JobRuns *runs, uint64_t generation) {
        if (runs->is_unstarted)
                file_put(runs, is_global(runs) ? &(JobRun){ .generation = generation } : NULL);
}

/* Reading the record */

static JobRuns *runs_of(RegistryFollow *follow) {
        return container_of(follow, JobWatch, follow)->runs;
}

static void on_reset(RegistryFollow *follow) {
        JobRuns *runs = runs_of(follow);

        job_record_done(&runs->record);
        runs->revision = 0;
        runs->is_bad = false;
        runs->watch->copy.present = 0;
}

static void on_record(RegistryFollow *follow, const Record *record) {
        JobRuns *runs = runs_of(follow);

        if (record->key.kind == RECORD_JOB) {
                job_record_done(&runs->record);
                runs->revision = record->is_deleted ? 0 : record->mod_revision;
                /* Without memory for the copy, the record counts as unreadable, and is read again. */
                runs->is_bad = record->is_bad || (!record->is_deleted &&
                                                  job_record_copy(&record->job, &runs->record) < 0);
        } else
                copy_watch_note(&runs->watch->copy, 0, record);
        if (registry_follow_is_synced(follow))
                runs->changed(runs);
}

static void on_synced(RegistryFollow *follow) {
        JobRuns *runs = runs_of(follow);

        runs->changed(runs);
}

/* Begins to read the record, and with `is_lasting` to watch it. */
static int watch_begin(JobRuns *runs, bool is_lasting) {
        static const RegistryFollowFns fns = { .on_reset = on_reset,
                                               .on_record = on_record,
                                               .on_synced = on_synced };
        const AgentUnit *unit = runs->unit;
        const char *machine = is_lasting ? runs->record.machine : NULL;
        const RegistryFollowKey keys[] = {
                { .key = { .kind = RECORD_JOB, .unit = unit->name }, .is_list_only = !is_lasting },
                { .key = { RECORD_STATE, machine, unit->name } },
        };
        JobWatch *watch = calloc(1, sizeof(*watch));

        job_runs_leave(runs);
        runs->watch = watch;
        if (!watch || text_copy(machine, &watch->machine) < 0)
                return -ENOMEM;
        watch->runs = runs;
        watch->is_lasting = is_lasting;
        return registry_follow_start(unit->agent->registry, &watch->follow, keys, machine ? 2 : 1,
                                     &fns);
}

static void runs_ask(JobRuns *runs, bool is_lasting) {
        int r = is_global(runs) ? file_ask(runs) : watch_begin(runs, is_lasting);

        if (r < 0) {
                job_runs_leave(runs);
                agent_retry_request(runs->unit->agent, &runs->timer);
        }
}

void job_runs_ask(JobRuns *runs) {
        runs_ask(runs, false);
}

JobAway job_runs_watch(JobRuns *runs) {
        Loop *loop = runs->unit->agent->loop;
        JobWatch *watch = runs->watch;

        assert(watch);

        if (!watch->is_lasting || !streq_optional(watch->machine, runs->record.machine)) {
                runs_ask(runs, true);
                return JOB_AWAY_UNKNOWN;
        }

        timer_clear(&runs->timer);
        if (runs->is_bad) {
                (void)snprintf(watch->text, sizeof(watch->text),
                               "waits: the record of its last run cannot be read");
                return JOB_AWAY_THERE;
        }
        (void)snprintf(watch->text, sizeof(watch->text),
                       "waits for machine %s, which may still run it",
                       machine_name_stored(watch->machine, runs->record.name).text);
        return copy_watch_is_gone(&watch->copy, 1, loop, &runs->timer) ? JOB_AWAY_GONE
                                                                       : JOB_AWAY_THERE;
}

const char *job_runs_text(const JobRuns *runs) {
        return runs->watch ? runs->watch->text : NULL;
}

void job_runs_leave(JobRuns *runs) {
        JobWatch *watch = TAKE(runs->watch);

        timer_clear(&runs->timer);
        if (!watch)
                return;
        registry_follow_stop(&watch->follow);
        free_text(watch->machine);
        free(watch);
}

static void on_timer(LoopTimer *timer) {
        JobRuns *runs = container_of(timer, JobRuns, timer);

        if (!runs->watch)
                runs_ask(runs, false);
        else if (registry_follow_is_synced(&runs->watch->follow))
                runs->changed(runs);
}

/* Writing the record */

static void on_written(RegistryWrite *write, int status, int64_t revision) {
        JobRuns *runs = container_of(write, JobRuns, write);

        registry_write_clear(write);
        if (runs->unit->agent->is_closing)
                return;

        if (status != 0) {
                agent_retry_request(runs->unit->agent, &runs->timer);
                return;
        }
        runs->revision = revision;
        runs->written(runs);
}

/* Writes `record` to the store, after filling in this machine's ID, name and boot ID. */
static void record_write(JobRuns *runs, JobRecord record, bool is_claim) {
        const AgentUnit *unit = runs->unit;
        Agent *agent = unit->agent;
        MachineName name;

        record.machine = agent->machine;
        record.name = agent_own_name(unit, &name);
        /* No boot ID for a failed run: that marks a run whose end was not seen. */
        record.boot_id = record.generation > 0 && record.last_us > 0 ? NULL : agent->boot_id;

        agent_begin_swap(unit, &runs->write, RECORD_JOB, runs->revision, is_claim);
        /* Write only if the unit still exists: its assignment outlives a destroyed unit for a moment,
         * and nobody would remove the timer's record. */
        if (runs->is_timer)
                registry_write_if_present(&runs->write,
                                          (RecordKey){ RECORD_UNIT, .unit = unit->name });
        registry_write_put(&runs->write,
                           &(Record){ { RECORD_JOB, .unit = unit->name }, .job = record });
        if (registry_write_commit(&runs->write, on_written) < 0)
                agent_retry_request(agent, &runs->timer);
}

void job_runs_write(JobRuns *runs, const JobRecord *run, bool is_claim) {
        /* A timer needs no note in the file, since systemd starts its service by itself. */
        const bool is_unstarted = is_claim && !runs->is_timer;

        assert(!registry_write_is_pending(&runs->write));

        if (is_global(runs) || is_unstarted)
                file_put(runs, &(JobRun){ .generation = run->generation,
                                          .is_unstarted = is_unstarted,
                                          .has_ended = run->has_ended,
                                          .has_failed = run->last_us > 0,
                                          .has_timed_out = run->has_timed_out });
        if (is_global(runs)) {
                runs->answer.fn = on_file_written;
                loop_defer(runs->unit->agent->loop, &runs->answer);
        } else
                record_write(runs, *run, is_claim);
}

bool job_runs_is_busy(const JobRuns *runs) {
        return registry_write_is_pending(&runs->write) || list_node_is_linked(&runs->answer.node);
}

/* Life cycle */

void job_runs_init(JobRuns *runs, AgentUnit *unit, void (*changed)(JobRuns *runs),
                   void (*written)(JobRuns *runs)) {
        runs->unit = unit;
        runs->changed = changed;
        runs->written = written;
        runs->timer.fn = on_timer;
}

void job_runs_close(JobRuns *runs) {
        job_runs_leave(runs);
        loop_defer_cancel(&runs->answer);
}

void job_runs_done(JobRuns *runs) {
        job_runs_close(runs);
        registry_write_clear(&runs->write);
        job_record_done(&runs->record);
}
