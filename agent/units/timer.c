/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: timers with Persistent=true. systemd keeps the time of the last run in a stamp file, and a
 * timer that starts fires at once if it was due since. fleet moves the stamp with the unit: the record
 * job/<unit> has the stamp of the last completed run, and names the machine that has the timer.
 *
 *   a new assignment --> ASKING --names this machine and boot---------------> OURS <--+
 *                  | | \--it is not to run here--> THEIRS               |      |
 *                  | \--names another machine--> AWAITING    a run has ended   |
 *                  |                                | no state there    v      |
 *                  +--------------------------------+-set the stamp-> WRITING -+
 *
 * The timer starts only when it is OURS. So in a move the old copy stops first
 * (agent/moves/handover.c), and the new copy catches up on a missed run. A timer leaves in this order:
 * it stops, a run of its service ends, that end is recorded, and both units are unloaded. Only then is
 * its state deleted.
 *
 * An interrupted run is never recorded, so it is repeated. So is a run whose end could not be recorded
 * before the machine was lost. A failed run is not repeated, as in systemd.
 *
 * While its Exclusive service may not run here, any timer is PAUSED: it is stopped, and started again
 * when the service is back. It would fail if it fired meanwhile, and only a start reads the stamp.
 * A persistent timer also pauses for an Exclusive unit that its service needs.
 *
 * A timer without Persistent=true is LOCAL: it has no record, and moves like any unit. But it leaves in
 * the same order, so that its service can finish a run. */

#include "agent/units/job-runs.h"
#include "agent/units/units.h"
#include "lib/base/log.h"
#include "lib/unit/activation.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/unit-file.h"

/* Systemd writes the stamp before it reports the run. */
constexpr uint64_t TIMER_SETTLE_US = 100 * US_PER_MS;
constexpr uint64_t TIMER_SKEW_MAX_US = 60 * US_PER_S; /* longest wait for a clock that is behind */

typedef enum TimerPhase {
        TIMER_NEW,
        TIMER_ASKING,   /* its record is being read */
        TIMER_AWAITING, /* another machine still has it, or the record is unreadable */
        TIMER_WRITING,
        TIMER_OURS,   /* it may start, and its runs are recorded */
        TIMER_THEIRS, /* it may not start here, and its runs are not recorded */
        TIMER_LOCAL,  /* it is not persistent */
} TimerPhase;

/* The progress of the run that began at the time in the stamp file. */
typedef enum TimerRun {
        RUN_OVER,
        RUN_UNDER_WAY,
        RUN_SETTLING, /* it seems to have ended */
        RUN_PAUSED,   /* runs are ignored until the timer is started again */
} TimerRun;

typedef struct AgentTimer {
        ListNode node; /* timers_of() */
        JobRuns runs;
        LoopTimer settle;
        char *service;               /* owned: the name of the unit that it starts */
        int64_t assignment_revision; /* unit->assignment_revision at the last read of the record */
        uint64_t stamp_us;           /* as last seen on the host; 0 = none */
        uint64_t ended_us;    /* the stamp of the last run that has ended; 0 = not known yet */
        uint64_t recorded_us; /* the value of `ended_us` that was last read or written */
        uint64_t first_us;    /* the stamp set at the timer's first start, before any run; or 0 */
        TimerPhase phase;
        TimerRun run;
        bool has_just_come; /* this fleetd has loaded it, but not yet written the record */
        bool was_found;     /* an earlier fleetd loaded it; cleared by the first timer_update() */
        bool was_up;        /* it ran at the last timer_update(), and was not told to stop since */
        AgentObject object;
} AgentTimer;

DEFINE_AGENT_STATE(timers_of, List, timer_feature)
DEFINE_UNIT_OBJECT(timer, AgentTimer, timer_feature)

/* The timer and its service on the host */

static const HostUnit *find_running(const AgentTimer *timer, const char *name) {
        const Agent *agent = timer->runs.unit->agent;
        const AgentUnit *unit = agent_find_meant(agent, name);
        const HostUnit *host_unit = host_find(agent->host, unit ? unit->name : name);

        return host_unit && agent_is_running(host_unit->active) ? host_unit : NULL;
}

static bool is_up(const AgentTimer *timer) {
        return find_running(timer, timer->runs.unit->name);
}

/* Is a run in progress? The timer's sub-state reveals a queued run, or one of a non-fleet service. */
static bool is_under_way(const AgentTimer *timer) {
        const HostUnit *service = find_running(timer, timer->service);
        const HostUnit *self = find_running(timer, timer->runs.unit->name);

        return service ? !streq(service->sub, "exited") : self && streq(self->sub, "running");
}

static bool is_leaving(const AgentUnit *unit) {
        return !agent_assignment(unit) || unit->bar != AGENT_BAR_NONE;
}

/* Returns the timer's service, or NULL if that is no unit of fleet on this machine. */
static AgentUnit *service_of(const AgentTimer *timer) {
        return agent_find_meant(timer->runs.unit->agent, timer->service);
}

/* Returns the timer's service if that is leaving this machine, else NULL. */
static AgentUnit *leaving_service(const AgentTimer *timer) {
        AgentUnit *service = service_of(timer);

        return service && is_leaving(service) ? service : NULL;
}

static void wake_service(const AgentTimer *timer) {
        AgentUnit *service = leaving_service(timer);

        if (service)
                agent_mark_work(service);
}

/* Returns the next timer that starts this unit, or the first if `previous` is NULL; or NULL. */
static AgentTimer *next_timer(const AgentUnit *service, const AgentTimer *previous) {
        const List *timers = timers_of(service->agent);
        ListNode *node = previous ? list_next(timers, &previous->node) : list_first(timers);

        while (node && !quadlet_is_same_service(container_of(node, AgentTimer, node)->service,
                                                service->name))
                node = list_next(timers, node);
        return container_of_optional(node, AgentTimer, node);
}

/* The runs */

/* Sets systemd's stamp back to the last completed run, so that any later run is repeated. */
static void stamp_reset(AgentTimer *timer) {
        const AgentUnit *unit = timer->runs.unit;
        int r = host_set_stamp(unit->agent->host, unit->name, timer->ended_us);

        if (r < 0)
                log_unit(
                        LOG_WARNING, unit->name,
                        "Cannot set the stamp of %s: %s; a run may be missed or repeated. fleetd must be able to write to systemd's folder of timers",
                        unit->name, strerror(-r));
        timer->stamp_us = host_stamp_us(unit->agent->host, unit->name);
        if (timer->run != RUN_PAUSED)
                timer->run = RUN_OVER;
}

static void stamp_check(AgentTimer *timer) {
        const AgentUnit *unit = timer->runs.unit;
        const uint64_t stamp_us = host_stamp_us(unit->agent->host, unit->name);

        if (stamp_us == 0 || stamp_us == timer->stamp_us || timer->run == RUN_PAUSED)
                return;
        /* A new stamp means a new run, which systemd begins only after the previous one has ended. */
        if (timer->run != RUN_OVER)
                timer->ended_us = timer->stamp_us;
        timer->stamp_us = stamp_us;
        timer->run = RUN_UNDER_WAY;
}

/* Pauses the timer while its Exclusive service may not run. A run still thought to be under way is not
 * recorded: the guard may already have killed it. */
static void run_pause(AgentTimer *timer) {
        if (timer->run == RUN_PAUSED)
                return;
        if (timer->run == RUN_SETTLING)
                timer->ended_us = timer->stamp_us;
        timer->run = RUN_PAUSED;
        free(TAKE(timer->runs.unit->why));
        if (timer->phase != TIMER_LOCAL)
                stamp_reset(timer);
}

static bool is_barred(const AgentUnit *unit) {
        return unit->bar != AGENT_BAR_NONE;
}

/* Does it need an Exclusive unit that may not run now, or that was stopped before this fleetd began? */
static bool needs_barred(const AgentUnit *service, bool is_adopted) {
        return (service->agent->stats.n_locks > 0 && agent_find_needed(service, is_barred)) ||
               (is_adopted && agent_find_needed(service, agent_has_lapsed));
}

static void pause_check(AgentTimer *timer) {
        AgentUnit *unit = timer->runs.unit;
        const AgentUnit *service = service_of(timer);

        if (service && (service->bar != AGENT_BAR_NONE ||
                        (timer->was_found && agent_exclusive_has_lapsed(service)) ||
                        (timer->phase != TIMER_LOCAL && needs_barred(service, timer->was_found))))
                run_pause(timer);
        timer->was_found = false;
        /* Mark the start as not done, so that this fleetd or the next starts the timer again. */
        if (timer->run == RUN_PAUSED && agent_unit_is_to_run(unit) && !unit->why &&
            unit->done_generation > 0) {
                unit->done_generation = 0;
                agent_mark_state(unit);
        }
}

/* Did a shutdown cut short the run that has just ended? Its exit status does not show that. If the
 * timer was stopped for a move, fleetd may not know of the shutdown yet, so ask the host too. */
static bool was_interrupted(const AgentTimer *timer) {
        const AgentUnit *unit = timer->runs.unit, *service = leaving_service(timer);
        const HostUnit *host_unit = service ? agent_host_unit(service) : NULL;

        return unit->agent->is_shutdown || (host_unit && host_unit->was_interrupted);
}

static void run_check(AgentTimer *timer) {
        const AgentUnit *unit = timer->runs.unit;
        /* Stopped by a shutdown or the guard of Exclusive units; both also stop its service. */
        const bool was_stopped = timer->was_up && !is_up(timer);
        /* The timer is leaving this machine, but its service stays and may still be running. */
        const bool is_left_behind = is_leaving(unit) && !is_up(timer) && !leaving_service(timer);
        const bool continues = is_under_way(timer) && !is_left_behind;

        timer->was_up = is_up(timer);
        stamp_check(timer);
        if (timer->run == RUN_OVER || timer->run == RUN_PAUSED)
                return;

        if (was_stopped || (!continues && was_interrupted(timer)))
                stamp_reset(timer);
        else if (continues)
                timer->run = RUN_UNDER_WAY;
        else if (timer->run == RUN_UNDER_WAY) {
                timer->run = RUN_SETTLING;
                timer_set_in(unit->agent->loop, &timer->settle, TIMER_SETTLE_US);
        } else if (!timer_is_set(&timer->settle)) {
                timer->run = RUN_OVER;
                timer->ended_us = timer->stamp_us;
        }
}

static void on_settled(LoopTimer *settle) {
        agent_mark_work(container_of(settle, AgentTimer, settle)->runs.unit);
}

/* The record */

static void set_phase(AgentTimer *timer, TimerPhase phase) {
        if (phase != TIMER_AWAITING)
                job_runs_leave(&timer->runs);
        timer->phase = phase;
        agent_mark(timer->runs.unit);
}

static void record_write(AgentTimer *timer, bool is_claim) {
        set_phase(timer, TIMER_WRITING);
        timer->recorded_us = timer->ended_us;
        job_runs_write(&timer->runs,
                       &(JobRecord){ .last_us = timer->ended_us,
                                     .is_unfired = timer->first_us > 0 &&
                                                   timer->ended_us == timer->first_us },
                       is_claim);
}

static void on_written(JobRuns *runs) {
        set_phase(container_of(runs, AgentTimer, runs), TIMER_OURS);
}

/* Takes the timer over. The stamp is set first, since a record that names this machine makes fleetd
 * trust the stamp. A running timer (after a partition or an upgrade) keeps its own stamp. */
static void record_claim(AgentTimer *timer) {
        const uint64_t last_us = timer->runs.record.last_us;

        if (!is_up(timer) || timer->ended_us == 0)
                timer->ended_us = last_us ?: env_wall_us(loop_env(timer->runs.unit->agent->loop));
        if (!is_up(timer) && last_us == 0)
                timer->first_us = timer->ended_us;
        if (!is_up(timer))
                stamp_reset(timer);
        timer->has_just_come = false;
        record_write(timer, true);
}

static void record_resume(AgentTimer *timer) {
        const AgentUnit *unit = timer->runs.unit;

        timer->recorded_us = timer->runs.record.last_us;
        if (timer->ended_us == 0)
                timer->ended_us = timer->recorded_us;
        if (host_stamp_us(unit->agent->host, unit->name) == 0)
                stamp_reset(timer);
        set_phase(timer, TIMER_OURS);
}

/* Has the machine had the timer ever since the record was written? The boot ID is not enough:
 * in a container it may be the host's. */
static bool knows_stamp(const AgentTimer *timer) {
        return !timer->has_just_come &&
               streq_optional(timer->runs.record.boot_id, timer->runs.unit->agent->boot_id);
}

static void on_record(JobRuns *runs) {
        AgentTimer *timer = container_of(runs, AgentTimer, runs);
        const AgentUnit *unit = runs->unit;
        const bool is_here = streq_optional(runs->record.machine, unit->agent->machine);
        JobAway away = JOB_AWAY_GONE;

        timer->first_us = runs->record.is_unfired ? runs->record.last_us : 0;
        if (is_here && knows_stamp(timer)) {
                record_resume(timer);
                return;
        }
        if (!agent_unit_is_to_run(unit)) {
                set_phase(timer, TIMER_THEIRS);
                return;
        }

        if (runs->is_bad || (runs->record.machine && !is_here))
                away = job_runs_watch(runs);
        if (away == JOB_AWAY_GONE)
                record_claim(timer);
        else if (away == JOB_AWAY_THERE)
                set_phase(timer, TIMER_AWAITING);
}

/* Must the record be read? After a new assignment, yes: the timer may have been elsewhere meanwhile. */
static bool must_ask(const AgentTimer *timer) {
        return timer->phase == TIMER_NEW ||
               timer->assignment_revision != timer->runs.unit->assignment_revision;
}

static void record_check(AgentTimer *timer) {
        if (job_runs_is_busy(&timer->runs))
                return;

        if (must_ask(timer)) {
                timer->assignment_revision = timer->runs.unit->assignment_revision;
                timer->phase = TIMER_ASKING;
                job_runs_ask(&timer->runs);
        } else if (timer->phase == TIMER_OURS && timer->ended_us != timer->recorded_us)
                record_write(timer, false);
}

/* The unit */

static void timer_forget(AgentUnit *unit) {
        AgentTimer *timer = timer_detach(unit);

        if (!timer)
                return;
        wake_service(timer);
        list_remove(&timer->node);
        timer_clear(&timer->settle);
        job_runs_done(&timer->runs);
        free(timer->service);
        free(timer);
}

/* If the unit is a timer and not global, sets `ret_service` to the name of the unit that it starts;
 * otherwise leaves it NULL. Returns 0 or a negative errno. */
static int unit_read_service(const AgentUnit *unit, char **ret_service, bool *ret_is_persistent) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        int r;

        if (!agent_unit_has_type(unit, ".timer"))
                return 0;
        r = agent_unit_read(unit, &file);
        if (r < 0)
                return r;
        *ret_is_persistent = unit_is_persistent_timer(file);
        r = requirements_new(&requirements, file, NULL);
        return r < 0 || requirements->global ? r : unit_activates(file, unit->name, ret_service);
}

/* Makes the unit's AgentTimer agree with the unit's file. Returns 0 or -ENOMEM. */
static int unit_read_timer(AgentUnit *unit) {
        _cleanup_(freep) char *service = NULL;
        bool is_persistent = false;
        AgentTimer *timer;

        if (unit_read_service(unit, &service, &is_persistent) == -ENOMEM)
                return -ENOMEM;
        if (timer_of(unit) && (!service || is_persistent != agent_timer_is_persistent(unit))) {
                if (job_runs_is_busy(&timer_of(unit)->runs))
                        return 0;
                timer_forget(unit);
        }
        if (!service)
                return 0;

        timer = timer_of(unit);
        if (!timer) {
                timer = calloc(1, sizeof(*timer));
                if (!timer)
                        return -ENOMEM;
                timer->phase = is_persistent ? TIMER_NEW : TIMER_LOCAL;
                timer->settle.fn = on_settled;
                timer->has_just_come = unit->last_step == AGENT_STEP_LOAD;
                timer->was_found = !unit->knows_runs && !unit->op;
                timer->runs.is_timer = true;
                job_runs_init(&timer->runs, unit, on_record, on_written);
                list_append(timers_of(unit->agent), &timer->node);
                timer_attach(unit, timer);
        }
        free(timer->service);
        timer->service = TAKE(service);
        return 0;
}

/* Called for every unit, since it may be a timer or the service that a timer starts. */
static void timer_on_host_unit(AgentUnit *unit, const HostUnit *) {
        /* Find the timer before its service's step is chosen. On failure, timer_update() retries. */
        if (!timer_of(unit))
                (void)unit_read_timer(unit);
        for (AgentTimer *timer = NULL; (timer = next_timer(unit, timer));)
                agent_mark_work(timer->runs.unit);
}

/* Takes note of the timer's runs, and records those that have ended. */
static bool timer_update(AgentUnit *unit) {
        if (unit_read_timer(unit) < 0) {
                agent_retry_later(unit);
                return false;
        }
        if (!timer_of(unit))
                return true;
        pause_check(timer_of(unit));
        if (agent_timer_is_persistent(unit)) {
                run_check(timer_of(unit));
                record_check(timer_of(unit));
        }
        wake_service(timer_of(unit));
        return true;
}

/* Is it Exclusive, and yet to come back? Until then, a start that pulls it in would fail. */
static bool is_pending(const AgentUnit *unit) {
        return is_barred(unit) ||
               (agent_assignment(unit) && unit->assignment.exclusive_s > 0 && !unit->why &&
                (!agent_unit_is_done(unit) || !agent_exclusive_is_ready(unit)));
}

static bool service_is_back(const AgentTimer *timer) {
        const AgentUnit *service = service_of(timer);

        return !service || (service->bar == AGENT_BAR_NONE && agent_exclusive_is_ready(service) &&
                            (!agent_assignment(service) || service->done_generation > 0) &&
                            !agent_find_needed(service, is_pending));
}

/* Prepares the stamp for a start. Returns false if the start must wait. */
static bool prepare_start(AgentTimer *timer) {
        AgentUnit *unit = timer->runs.unit;
        const uint64_t wall_us = env_wall_us(loop_env(unit->agent->loop));

        if (timer->phase != TIMER_OURS && timer->phase != TIMER_LOCAL)
                return false;
        if (timer->run == RUN_PAUSED) {
                if (!service_is_back(timer))
                        return false;
                timer->run = RUN_OVER;
                if (timer->phase == TIMER_OURS)
                        stamp_reset(timer);
        }
        if (timer->stamp_us <= wall_us)
                return true;
        if (timer->stamp_us - wall_us > TIMER_SKEW_MAX_US) {
                log_unit(
                        LOG_WARNING, unit->name,
                        "The last run of %s is dated in the future, so the timer counts from now; check the clocks of the machines",
                        unit->name);
                timer->ended_us = wall_us;
                stamp_reset(timer);
                return true;
        }
        /* Wait until the clock reaches the stamp: systemd ignores a stamp that is in the future. */
        timer_set_in(unit->agent->loop, &unit->retry, timer->stamp_us - wall_us);
        return false;
}

static bool may_unload(const AgentTimer *timer) {
        if (timer->runs.unit->bar != AGENT_BAR_NONE || timer->phase == TIMER_THEIRS ||
            timer->phase == TIMER_AWAITING)
                return true;
        /* Stay until a leaving service ends its run: only the timer makes fleet wait for that. */
        if (timer->phase == TIMER_LOCAL)
                return !leaving_service(timer) || !is_under_way(timer);
        return timer->phase == TIMER_OURS && (timer->run == RUN_OVER || timer->run == RUN_PAUSED);
}

/* Holds back the stop or unload of a leaving service, so that none of its timers fires without it. */
static AgentStep service_step(const AgentUnit *service, AgentStep step) {
        for (AgentTimer *timer = NULL; (timer = next_timer(service, timer));)
                if (service->bar == AGENT_BAR_NONE && is_leaving(timer->runs.unit) &&
                    (step == AGENT_STEP_UNLOAD || is_up(timer)))
                        return AGENT_STEP_NONE;

        for (AgentTimer *timer = NULL; (timer = next_timer(service, timer));) {
                if (service->bar != AGENT_BAR_NONE)
                        run_pause(timer);
                if (timer->phase != TIMER_LOCAL)
                        stamp_check(timer);
                /* This step interrupts the run. Reset the stamp, so that the next fleetd knows too. */
                if (timer->run == RUN_UNDER_WAY && is_under_way(timer))
                        stamp_reset(timer);
                agent_mark_work(timer->runs.unit);
        }
        return step;
}

/* Is the service running because its timer has started it? The agent would stop a service that is only
 * to be loaded when it first sees the assignment: after a move, or when its states are lost. */
static bool is_found_running(const AgentUnit *service) {
        return !is_leaving(service) && service->done_generation == 0 && !service->may_start &&
               !agent_has_job(service) && agent_timer_keeps(service);
}

/* The step to take in place of a stop, for a service for which is_found_running() is true. */
static AgentStep found_running_step(AgentUnit *service) {
        if (agent_unit_has_content(service))
                return AGENT_STEP_DONE;
        if (service->assignment.keeps == 0)
                return AGENT_STEP_STOP;
        service->done_generation = agent_request(&service->assignment);
        timer_set_in(service->agent->loop, &service->retry, 0);
        return AGENT_STEP_NONE;
}

static void wake_paused_timers(const Agent *agent) {
        FOREACH_IN_LIST (AgentTimer, timer, timers_of(agent), node)
                if (timer->run == RUN_PAUSED)
                        agent_mark_work(timer->runs.unit);
}

/* Was this timer (global or not) started outside fleet, so that it counts from an earlier start? */
static bool has_old_times(const AgentUnit *unit) {
        const HostUnit *host_unit = agent_host_unit(unit);

        return host_unit && host_unit->has_old_times && streq(host_unit->active, "active") &&
               agent_unit_is_to_run(unit) && !unit->why && unit->agent->stay == AGENT_STAYS;
}

/* Returns AGENT_STEP_NONE if a timer or its service must wait; the unit is marked when the wait may be
 * over. Turns a stop into AGENT_STEP_DONE to let a run of the service finish. */
static AgentStep timer_filter(AgentUnit *unit, AgentStep step) {
        AgentTimer *timer = timer_of(unit);

        if (step == AGENT_STEP_NONE && has_old_times(unit))
                step = AGENT_STEP_RESTART;
        if (!timer && (!is_leaving(unit) || step == AGENT_STEP_FORGET))
                wake_paused_timers(unit->agent);
        if (!timer && step == AGENT_STEP_STOP && is_found_running(unit))
                return found_running_step(unit);
        if (!timer)
                return is_leaving(unit) && (step == AGENT_STEP_STOP || step == AGENT_STEP_UNLOAD)
                               ? service_step(unit, step)
                               : step;
        if (timer->run == RUN_PAUSED && is_up(timer) &&
            (step == AGENT_STEP_DONE || agent_step_starts(step)))
                step = AGENT_STEP_STOP;
        if (step == AGENT_STEP_STOP)
                timer->was_up = false;
        if (step == AGENT_STEP_START && !prepare_start(timer))
                return AGENT_STEP_NONE;
        return step == AGENT_STEP_UNLOAD && !may_unload(timer) ? AGENT_STEP_NONE : step;
}

bool agent_timer_is_persistent(const AgentUnit *unit) {
        return timer_of(unit) && timer_of(unit)->phase != TIMER_LOCAL;
}

bool agent_timer_keeps(const AgentUnit *unit) {
        const AgentTimer *timer = timer_of(unit) ? timer_of(unit) : next_timer(unit, NULL);

        if (!timer || !is_under_way(timer))
                return false;
        /* The timer itself stays only while nothing else would show the end of the run. */
        return !timer_of(unit) || !find_running(timer, timer->service);
}

static void timer_report(const AgentUnit *unit, StateRecord *state) {
        AgentTimer *timer = timer_of(unit);

        if (!timer)
                return;
        if (!state->waits && timer->phase == TIMER_AWAITING)
                state->waits = job_runs_text(&timer->runs);
        /* systemd reports even our initial stamp as a run, so hide that one. Comparing the time is not
         * enough, since a real run may begin within the same second. */
        if (state->facts.last_run_s == timer->first_us / US_PER_S && timer->run == RUN_OVER &&
            timer->ended_us == timer->first_us)
                state->facts.last_run_s = 0;
}

static void timer_close(AgentUnit *unit) {
        if (timer_of(unit))
                job_runs_close(&timer_of(unit)->runs);
}

const AgentFeature timer_feature = {
        .phase = AGENT_PHASE_REPLACE,
        .agent_bytes = sizeof(List),
        .object_uses = AGENT_USES_OBJECT,
        .on_host_unit = timer_on_host_unit,
        .update = timer_update,
        .filter = timer_filter,
        .report = timer_report,
        .close = timer_close,
        .free = timer_forget,
};
