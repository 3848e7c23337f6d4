/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: Exclusive units, which never run twice.
 *
 * Two mechanisms ensure that, and neither relies on another machine's clock:
 *
 *   The lock (records.md). A machine may have an Exclusive unit only while hold/<unit> names
 *   that machine. The agent writes the lock before it loads the unit and deletes it once the unit
 *   is gone from the machine. For a lost machine, the leader deletes it once the unit must have
 *   stopped there (engine/failure/locks.c).
 *
 *   The deadline. The cluster cannot see our lease expire before its TTL has passed since we sent
 *   the last renewal that was answered. A margin before that, the agent stops the Exclusive units
 *   here and unloads them; part of the margin later the host stops them, even if this daemon is
 *   dead or stuck (host_guard_until()). So they begin to stop before anyone can see this machine
 *   go, and the leader waits for as long as the stop may take.
 *
 *        may come here                written          unassigned and unloaded
 *   NONE -----------------> TAKING ---------------> SURE ------------------> GIVING ------> NONE
 *                            ^  |                    |
 *                            |  | another's: WAITING | not a member any more: stop, unload
 *                            +--+                    v
 *                            +---------------- ours, not sure
 *
 * A lock left by an earlier membership is rewritten before anything relies on it, because the
 * leader may be about to delete the revision it knows. Each write compares the revision of the
 * lock, and a write that takes the lock also compares that of the unit's assignment, so a delayed copy
 * changes nothing. If the outcome of a write is unknown, the lock is read again.
 *
 * If this daemon was stopped for a while (SIGSTOP, a suspended machine), it checks the deadline
 * before anything else. A start that was in progress at that time cannot get past the guard, whose
 * time is extended only after each of these units has stopped.
 */

#include <inttypes.h>
#include <stdio.h>

#include "agent/copies/wait.h"
#include "agent/core/step.h"
#include "agent/queries.h"
#include "agent/units/units.h"
#include "lib/base/log.h"
#include "lib/unit/options/requirements.h"

enum {
        /* The agent's deadline is TTL / MARGIN_PART before the lease can expire, but at most
 * MARGIN_MAX_US. This margin covers the longest pause between the time when the agent must
 * act and the time when systemd begins to. */
        MARGIN_PART = 4,
        GUARD_PART = 2, /* the guard acts margin / GUARD_PART before the lease can expire */
};
constexpr uint64_t MARGIN_MAX_US = 3 * US_PER_S;

#define EARLIER_LEASE_TEXT                                                                  \
        "is Exclusive, and waits until it cannot still run under an earlier lease of this " \
        "machine's ID: for about agent_ttl"

typedef enum LockWrite {
        LOCK_IDLE,
        LOCK_TAKING, /* taking the lock, or rewriting it */
        LOCK_GIVING,
} LockWrite;

/* A lock that this machine has or wants. */
typedef struct AgentLock {
        AgentUnit *unit; /* back pointer */
        RegistryWrite write;
        RegistryFollow follow; /* the lock, while its owner is unknown or another machine */
        LoopTimer retry;
        LockWrite writing; /* what is in flight */
        int64_t revision;  /* of our lock in the store, as far as known; 0 = none */
        /* Revision of our last write; any other may come from another machine that had our ID. */
        int64_t own_revision;
        uint64_t stop_s;      /* stop time in the stored lock */
        uint64_t sent_stop_s; /* stop time in the write in flight */
        int64_t sent_member;  /* Agent.member_revision when it was sent */
        bool is_sure;         /* written since this machine became a member, so it is reliable */
        bool is_others;       /* another machine has it */
        bool owes_resume;     /* call agent_socket_resume() once the unit can be started */
        char text[AGENT_WAIT_TEXT_BYTES]; /* what the unit waits for */
        AgentObject object;
} AgentLock;

/* Until when Exclusive units may run here. Times are those of env_now_us(). */
typedef struct Deadline {
        uint64_t valid_until_us;   /* the lease cannot expire earlier; 0 = unknown */
        uint64_t stop_us;          /* the deadline: when the Exclusive units here are stopped */
        uint64_t guarded_until_us; /* latest time that this run gave the guard */
        uint64_t alone_us;         /* until then, another machine may have used our ID */
        LoopTimer expiry;          /* fires at `stop_us`; set only while there are locks */
        size_t n_ending;           /* units with AGENT_BAR_STOP */
        bool is_expired;           /* the deadline passed or the lease was lost */
        bool has_lapsed;           /* the guard's time ran out before this run extended it */
        bool is_guard_broken;      /* extending the guard failed, and that was logged */
        Agent *agent;              /* back pointer, for `expiry` */
} Deadline;

DEFINE_AGENT_STATE(deadline_of, Deadline, deadline_feature)
DEFINE_UNIT_OBJECT(lock, AgentLock, lock_feature)

static uint64_t now_us(const Agent *agent) {
        return env_now_us(loop_env(agent->loop));
}

/* Is this machine certain to be a member, so that Exclusive units may run here? Reads the clock
 * rather than the time of the turn, which may be old. */
static bool agent_may_run_exclusive(const Agent *agent) {
        return agent->lease != 0 && now_us(agent) < deadline_of(agent)->stop_us;
}

/* Is it certain that no other machine still believes itself a member under this ID? */
static bool agent_is_alone(const Agent *agent) {
        return now_us(agent) >= deadline_of(agent)->alone_us;
}

/* Until when may another machine that had our ID still run or be stopping the unit? */
static uint64_t lock_free_us(const AgentLock *lock) {
        uint64_t alone_us = deadline_of(lock->unit->agent)->alone_us;
        bool is_ours = lock->revision == 0 || lock->revision == lock->own_revision;

        return alone_us == 0 || is_ours ? alone_us : alone_us + lock->stop_s * US_PER_S;
}

static bool assignment_is_exclusive(const AgentUnit *unit) {
        return agent_assignment(unit) && unit->assignment.exclusive_s > 0;
}

static bool is_there(const AgentUnit *unit) {
        const HostUnit *host_unit = agent_host_unit(unit);

        /* The file may have been removed by hand while the unit still runs. */
        return host_unit && (host_unit->hash[0] != '\0' || host_unit->active[0] != '\0');
}

static bool lock_is_good(const AgentUnit *unit) {
        return lock_of(unit) && lock_of(unit)->is_sure &&
               lock_of(unit)->stop_s == unit->assignment.exclusive_s;
}

/* Might the store still report the request as done, although it must be carried out again? The next run
 * of the daemon would believe that report, and not start the loaded unit. */
static bool is_reported_done(const AgentUnit *unit) {
        bool may_be_reported = !registry_follow_is_synced(&unit->agent->follow) ||
                               (unit->state_revision > 0 &&
                                unit->generation == unit->assignment.generation);

        return may_be_reported && !agent_unit_is_done(unit);
}

static const char *why_no_exclusive(const Agent *agent) {
        const char *why = NULL;

        FOREACH_FEATURE (feature, agent, why_no_exclusive)
                why = why ?: (*feature)->why_no_exclusive(agent);
        return why;
}

/* Is the unit Exclusive and not yet allowed to start? That is so while its lock or this machine's
 * membership is uncertain, or while the store may still report its request as done. */
static bool must_await_lock(const AgentUnit *unit) {
        return assignment_is_exclusive(unit) &&
               (!agent_may_run_exclusive(unit->agent) || !agent_is_alone(unit->agent) ||
                deadline_of(unit->agent)->n_ending > 0 || !lock_is_good(unit) ||
                is_reported_done(unit) || (!is_there(unit) && why_no_exclusive(unit->agent)));
}

/* Is the unit's file on this machine known to be Exclusive? */
static bool file_is_exclusive(const AgentUnit *unit) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        return agent_unit_read(unit, &file) >= 0 &&
               requirements_new(&requirements, file, unit->name) >= 0 && requirements->exclusive;
}

bool agent_is_exclusive_here(const AgentUnit *unit) {
        return is_there(unit) && file_is_exclusive(unit);
}

/* Is the unit on this machine, and bound to the guard? */
static bool is_guarded(const AgentUnit *unit) {
        return (!agent_assignment(unit) || assignment_is_exclusive(unit)) &&
               file_is_exclusive(unit);
}

bool agent_lacks_lock(const AgentUnit *unit) {
        if (!assignment_is_exclusive(unit) || !agent_unit_is_running(unit) ||
            agent_unit_has_content(unit))
                return false;
        if (!lock_of(unit) || lock_of(unit)->stop_s != unit->assignment.exclusive_s)
                return true;
        return !file_is_exclusive(unit);
}

static const char *earlier_lease_text(const AgentUnit *unit) {
        AgentLock *lock = lock_of(unit);

        if (!lock)
                return EARLIER_LEASE_TEXT;
        (void)snprintf(lock->text, sizeof(lock->text),
                       EARLIER_LEASE_TEXT ", plus its stop time of %" PRIu64 " s if it ran here",
                       unit->assignment.exclusive_s);
        return lock->text;
}

static const char *lock_text(const AgentUnit *unit) {
        if (unit->assignment.keeps > 0 && !unit->op && agent_lacks_lock(unit))
                return "waits for its run to end, because the new content needs another lock (Exclusive=)";
        if (!assignment_is_exclusive(unit) || is_there(unit))
                return NULL;
        if (!agent_may_run_exclusive(unit->agent))
                return "is Exclusive, and waits until this machine has renewed its lease";
        if (why_no_exclusive(unit->agent))
                return why_no_exclusive(unit->agent);
        if (lock_of(unit) && lock_of(unit)->is_others)
                return lock_of(unit)->text;
        if (!agent_is_alone(unit->agent) ||
            (lock_of(unit) && now_us(unit->agent) < lock_free_us(lock_of(unit))))
                return earlier_lease_text(unit);
        return deadline_of(unit->agent)->n_ending > 0
                       ? "is Exclusive, and waits until the Exclusive units that must leave this machine have stopped"
                       : NULL;
}

/* The lock's object */

static void lock_close(AgentUnit *unit) {
        if (!lock_of(unit))
                return;
        registry_follow_stop(&lock_of(unit)->follow);
        timer_clear(&lock_of(unit)->retry);
}

static void lock_free(AgentUnit *unit) {
        if (!lock_of(unit))
                return;
        lock_close(unit);
        registry_write_clear(&lock_of(unit)->write);
        unit->agent->stats.n_locks--;
        free(lock_detach(unit));
        agent_mark_state(unit);
}

static void on_retry(LoopTimer *timer) {
        agent_mark_work(container_of(timer, AgentLock, retry)->unit);
}

/* Ending */

void agent_bar(AgentUnit *unit) {
        if (lock_of(unit))
                lock_of(unit)->is_sure = false;
        unit->done_generation = 0;
        free(TAKE(unit->why));
        agent_give_up_start(unit);
        /* While the host is not ready, assume that the unit is on this machine. */
        if (unit->bar == AGENT_BAR_NONE &&
            (unit->op || is_there(unit) || !host_is_ready(unit->agent->host))) {
                unit->bar = AGENT_BAR_STOP;
                deadline_of(unit->agent)->n_ending++;
                timer_clear(&unit->retry);
                unit->n_retries = 0;
        }
        agent_mark(unit);
}

static void agent_mark_locks(Agent *agent) {
        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node)
                if (lock_of(unit))
                        agent_mark_work(unit);
}

/* The unit is stopped, and no earlier request can start it: the guard may be extended again. */
static void unit_has_stopped(AgentUnit *unit) {
        Agent *agent = unit->agent;

        if (unit->bar != AGENT_BAR_STOP)
                return;

        unit->bar = AGENT_BAR_UNLOAD;
        if (--deadline_of(agent)->n_ending == 0)
                agent_mark_locks(agent);
}

static void agent_expire(Agent *agent, const char *why) {
        Deadline *deadline = deadline_of(agent);
        size_t n = 0;

        if (deadline->is_expired)
                return;

        deadline->is_expired = true;
        agent->stats.n_expired += agent->stats.n_locks > 0;
        timer_clear(&deadline->expiry);
        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node) {
                if (!lock_of(unit))
                        continue;
                agent_bar(unit);
                n += unit->bar != AGENT_BAR_NONE;
        }

        if (n > 0)
                log_line(
                        LOG_WARNING,
                        "%s: the %zu Exclusive unit%s here %s stopped, since other machines may start %s soon",
                        why, n, n == 1 ? "" : "s", n == 1 ? "is" : "are", n == 1 ? "it" : "them");
}

/* Stops the Exclusive units here if the deadline has passed. */
static void deadline_check(Agent *agent) {
        if (agent->stats.n_locks > 0 && deadline_of(agent)->stop_us > 0 &&
            now_us(agent) >= deadline_of(agent)->stop_us)
                agent_expire(agent, "This machine could not renew its lease in time");
}

static void on_expiry(LoopTimer *timer) {
        deadline_check(container_of(timer, Deadline, expiry)->agent);
}

void agent_exclusive_lost(Agent *agent) {
        deadline_of(agent)->stop_us = deadline_of(agent)->valid_until_us = 0;
        agent_expire(agent, "This machine is not a member of the cluster any more");
}

/* The deadline */

static void agent_watch_deadline(Agent *agent) {
        Deadline *deadline = deadline_of(agent);

        deadline->agent = agent;
        deadline->expiry.fn = on_expiry;
        if (agent->stats.n_locks == 0 || deadline->is_expired)
                timer_clear(&deadline->expiry);
        else
                timer_set_at(agent->loop, &deadline->expiry, deadline->stop_us);
}

void agent_exclusive_close(Agent *agent) {
        timer_clear(&deadline_of(agent)->expiry);
}

void agent_set_alone_from(Agent *agent, uint64_t until_us) {
        deadline_of(agent)->alone_us = until_us;
}

/* Sets `has_lapsed` if the time that an earlier run gave the guard ran out before we extended it. */
static void agent_note_lapse(Agent *agent) {
        if (deadline_of(agent)->guarded_until_us == 0 &&
            host_guarded_until_us(agent->host) <= now_us(agent))
                deadline_of(agent)->has_lapsed = true;
}

/* Extends the guard's time to match the deadline. Returns 0 or a negative errno. */
static int agent_extend_guard(Agent *agent) {
        Deadline *deadline = deadline_of(agent);
        uint64_t until_us = deadline->stop_us +
                            (deadline->valid_until_us - deadline->stop_us) / GUARD_PART;
        int r;

        if (deadline->is_expired || deadline->n_ending > 0 ||
            until_us <= deadline->guarded_until_us)
                return 0;

        agent_note_lapse(agent);
        r = host_guard_until(agent->host, until_us);
        /* Exclusive timer units wait for the guard's time (agent_exclusive_is_ready()). */
        if (r == 0 && deadline->guarded_until_us <= now_us(agent))
                agent_mark_locks(agent);
        if (r == 0)
                deadline->guarded_until_us = until_us;
        if (r < 0 && !deadline->is_guard_broken)
                log_line(
                        LOG_ERR,
                        "Cannot tell the guard of Exclusive units how long they may run, so it will stop them: %s",
                        strerror(-r));
        deadline->is_guard_broken = r < 0;
        return r;
}

/* After the guard's time ran out: have the units that it stopped been unloaded (deadline_adopt())? And
 * does this machine hold the lock of each Exclusive unit that is still loaded, which systemd may start
 * at any time? */
static bool agent_has_recovered(const Agent *agent) {
        if (!agent->was_synced || !host_is_ready(agent->host))
                return false;

        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node) {
                if (unit->origin == AGENT_ORIGIN_EARLIER_RUN || unit->bar != AGENT_BAR_NONE ||
                    (!(lock_of(unit) && lock_of(unit)->is_sure) && is_guarded(unit)))
                        return false;
        }
        return true;
}

/* Extends the guard's time, for units that run or that a timer, socket or path may start. If the time
 * had run out, waits for agent_has_recovered(), so that after a crash the next run sees the lapse. */
static void agent_keep_guard(Agent *agent) {
        agent_note_lapse(agent);
        if (!deadline_of(agent)->has_lapsed || deadline_of(agent)->guarded_until_us > 0 ||
            agent_has_recovered(agent))
                (void)agent_extend_guard(agent);
}

bool agent_exclusive_has_lapsed(const AgentUnit *unit) {
        agent_note_lapse(unit->agent);
        if (assignment_is_exclusive(unit) && !is_there(unit))
                return true;
        return deadline_of(unit->agent)->has_lapsed && is_guarded(unit);
}

bool agent_has_lapsed(const AgentUnit *unit) {
        return agent_assignment(unit) && (agent_unit_is_to_run(unit) || agent_unit_is_done(unit)) &&
               agent_exclusive_has_lapsed(unit);
}

bool agent_exclusive_is_ready(const AgentUnit *unit) {
        return !assignment_is_exclusive(unit) ||
               (!must_await_lock(unit) &&
                now_us(unit->agent) < deadline_of(unit->agent)->guarded_until_us);
}

void agent_set_valid_until(Agent *agent, uint64_t until_us, uint64_t ttl_us) {
        Deadline *deadline = deadline_of(agent);
        uint64_t margin_us = ttl_us / MARGIN_PART < MARGIN_MAX_US ? ttl_us / MARGIN_PART
                                                                  : MARGIN_MAX_US;

        /* A late renewal does not save units that should already have stopped. */
        deadline_check(agent);
        deadline->valid_until_us = until_us;
        deadline->stop_us = until_us > margin_us ? until_us - margin_us : 0;
        if (!agent_may_run_exclusive(agent)) {
                deadline_check(agent);
                return;
        }

        if (deadline->is_expired)
                FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node)
                        if (assignment_is_exclusive(unit))
                                agent_mark_work(unit);
        deadline->is_expired = false;
        agent_watch_deadline(agent);
        if (agent->stats.n_locks > 0)
                agent_keep_guard(agent);
}

/* If the guard or an earlier run of the daemon interrupted the unit, stops it fully and starts it
 * again. */
static void deadline_adopt(AgentUnit *unit) {
        bool is_ending = streq(agent_unit_active(unit), "deactivating");

        agent_note_lapse(unit->agent);
        if ((deadline_of(unit->agent)->has_lapsed || is_ending) && assignment_is_exclusive(unit) &&
            unit->assignment.desired == JOB_STATE_LAUNCHED)
                agent_bar(unit);
}

static int deadline_begin(AgentOp *op) {
        return op->step == AGENT_STEP_START && lock_of(op->unit)
                       ? agent_extend_guard(op->unit->agent)
                       : 0;
}

static bool deadline_ended(AgentUnit *unit, AgentStep step, AgentOutcome outcome) {
        if (step == AGENT_STEP_STOP && outcome == AGENT_SUCCEEDED)
                unit_has_stopped(unit);
        return false;
}

const AgentFeature deadline_feature = {
        .phase = AGENT_PHASE_GATE,
        .agent_bytes = sizeof(Deadline),
        .turn = deadline_check,
        .adopt = deadline_adopt,
        .begin = deadline_begin,
        .ended = deadline_ended,
};

/* Who has the lock */

static void lock_explain(AgentLock *lock, const Record *record) {
        if (record->is_bad)
                (void)snprintf(
                        lock->text, sizeof(lock->text),
                        "is Exclusive, and the record of which machine may run it cannot be read: %.80s",
                        record->why_bad);
        else
                (void)snprintf(
                        lock->text, sizeof(lock->text),
                        "waits for machine %s, which may still run it: until it has ended there, or %" PRIu64
                        " s after that machine is lost",
                        machine_name_stored(record->lock.machine, record->lock.name).text,
                        record->lock.stop_s);
        agent_mark_state(lock->unit);
}

/* Another machine has the lock, so the unit must not be here. */
static void lock_is_others(AgentLock *lock, const Record *record) {
        bool was_others = lock->is_others;

        lock->is_others = true;
        lock->revision = 0;
        lock_explain(lock, record);
        if (!was_others)
                log_unit(LOG_DEBUG, lock->unit->name, "%s %s", lock->unit->name, lock->text);
        if (is_there(lock->unit) || lock->unit->op) {
                log_unit(LOG_WARNING, lock->unit->name,
                         "%s is stopped here, since another machine may run it", lock->unit->name);
                agent_bar(lock->unit);
        }
}

static void lock_take_note(AgentLock *lock, const Record *record) {
        if (record->is_deleted) {
                lock->is_others = false;
                lock->revision = 0;
        } else if (!record->is_bad && streq(record->lock.machine, lock->unit->agent->machine)) {
                lock->is_others = false;
                lock->revision = record->mod_revision;
                lock->stop_s = record->lock.stop_s;
        } else
                lock_is_others(lock, record);
}

static void on_record(RegistryFollow *follow, const Record *record) {
        AgentLock *lock = container_of(follow, AgentLock, follow);

        lock_take_note(lock, record);
        if (registry_follow_is_synced(follow))
                agent_mark_work(lock->unit);
}

static void on_synced(RegistryFollow *follow) {
        AgentLock *lock = container_of(follow, AgentLock, follow);

        if (registry_follow_is_empty(follow))
                lock_take_note(lock, &(Record){ .is_deleted = true });
        agent_mark_work(lock->unit);
}

static void lock_reread(AgentLock *lock) {
        static const RegistryFollowFns fns = { .on_record = on_record, .on_synced = on_synced };
        const RegistryFollowKey key = { .key = { .kind = RECORD_LOCK, .unit = lock->unit->name } };

        lock->is_sure = false;
        if (lock->follow.registry)
                registry_follow_restart(&lock->follow);
        else if (registry_follow_start(lock->unit->agent->registry, &lock->follow, &key, 1, &fns) <
                 0)
                agent_retry_request(lock->unit->agent, &lock->retry);
}

/* Writing */

static void lock_written(AgentLock *lock, LockWrite what, int64_t revision) {
        AgentUnit *unit = lock->unit;

        registry_follow_stop(&lock->follow);
        lock->is_others = false;
        if (what == LOCK_GIVING) {
                lock->revision = 0;
                log_unit(LOG_DEBUG, unit->name, "%s: others may run it now", unit->name);
                return;
        }

        lock->revision = lock->own_revision = revision;
        lock->stop_s = lock->sent_stop_s;
        lock->owes_resume = true;
        /* Not reliable if the machine lost its membership during the write, even if it has
         * rejoined. */
        lock->is_sure = lock->sent_member == unit->agent->member_revision &&
                        !deadline_of(unit->agent)->is_expired && unit->bar == AGENT_BAR_NONE &&
                        agent_may_run_exclusive(unit->agent);
}

static void on_written(RegistryWrite *write, int status, int64_t revision) {
        AgentLock *lock = container_of(write, AgentLock, write);
        LockWrite what = lock->writing;

        lock->writing = LOCK_IDLE;
        if (lock->unit->agent->is_closing)
                return;

        if (status == REGISTRY_E_CONFLICT || status == REGISTRY_E_UNKNOWN)
                lock_reread(lock);
        /* Pause before the retry, or a changed assignment not yet seen would cause a busy loop. */
        if (status != 0)
                agent_retry_request(lock->unit->agent, &lock->retry);
        else
                lock_written(lock, what, revision);
        agent_mark(lock->unit);
}

static void lock_write(AgentLock *lock, LockWrite what) {
        AgentUnit *unit = lock->unit;
        Agent *agent = unit->agent;
        MachineName name;
        LockRecord record = { .machine = agent->machine,
                              .name = agent_own_name(unit, &name),
                              .stop_s = unit->assignment.exclusive_s };

        if (now_us(agent) < lock_free_us(lock)) {
                timer_set_at(agent->loop, &lock->retry, lock_free_us(lock));
                return;
        }
        agent_begin_swap(unit, &lock->write, RECORD_LOCK, lock->revision, what == LOCK_TAKING);
        if (what == LOCK_TAKING)
                registry_write_put_lock(&lock->write, unit->name, &record);
        else
                registry_write_delete_lock(&lock->write, unit->name, agent->machine);
        if (registry_write_commit(&lock->write, on_written) < 0) {
                agent_retry_request(agent, &lock->retry);
                return;
        }

        lock->sent_stop_s = record.stop_s;
        lock->sent_member = agent->member_revision;
        lock->writing = what;
}

/* Deciding */

static bool lock_can_write(const AgentLock *lock) {
        return lock->writing == LOCK_IDLE && !timer_is_set(&lock->retry) &&
               (!lock->follow.registry || registry_follow_is_synced(&lock->follow));
}

static AgentLock *lock_get(AgentUnit *unit) {
        Agent *agent = unit->agent;
        AgentLock *lock = lock_of(unit);

        if (lock)
                return lock;

        lock = calloc(1, sizeof(*lock));
        if (!lock)
                return NULL;
        lock->unit = unit;
        lock->retry.fn = on_retry;
        lock_attach(unit, lock);
        agent->stats.n_locks++;
        agent_watch_deadline(agent);
        if (agent_may_run_exclusive(agent))
                agent_keep_guard(agent);
        return lock;
}

static void unit_take(AgentUnit *unit) {
        AgentLock *lock = lock_get(unit);

        if (lock && agent_may_run_exclusive(unit->agent) && unit->bar == AGENT_BAR_NONE &&
            !lock->is_others && lock_can_write(lock))
                lock_write(lock, LOCK_TAKING);
}

static void unit_give(AgentUnit *unit) {
        AgentLock *lock = lock_of(unit);

        lock->is_sure = false;
        /* While we are not a member, the lock may belong to another machine with our ID. */
        if (!lock_can_write(lock) || unit->agent->lease == 0)
                return;
        if (lock->revision == 0)
                lock_free(unit);
        else
                lock_write(lock, LOCK_GIVING);
}

/* Takes, rewrites or releases the unit's lock, as its assignment and the host require. */
static bool lock_update(AgentUnit *unit) {
        bool is_host_there = is_there(unit);
        bool is_wanted = assignment_is_exclusive(unit) ||
                         unit->assignment_state == AGENT_ASSIGNMENT_BAD;

        if (unit->bar != AGENT_BAR_NONE && !is_host_there) {
                unit_has_stopped(unit);
                unit->bar = AGENT_BAR_NONE;
        }
        if (lock_is_good(unit) && agent_may_run_exclusive(unit->agent))
                agent_keep_guard(unit->agent);
        if (lock_is_good(unit) && lock_of(unit)->owes_resume && is_host_there &&
            agent_exclusive_is_ready(unit)) {
                lock_of(unit)->owes_resume = false;
                agent_socket_resume(unit);
        }

        /* A lock with a different stop time is rewritten only while no unit runs here that may take
         * longer to stop. */
        if (!agent_must_wait(unit) && assignment_is_exclusive(unit) && !lock_is_good(unit) &&
            (!lock_of(unit) || !lock_of(unit)->is_sure || !agent_unit_is_running(unit)))
                unit_take(unit);
        else if (lock_of(unit) && !is_wanted &&
                 (!is_host_there || (agent_assignment(unit) && agent_unit_has_content(unit))))
                unit_give(unit);
        return true;
}

void agent_adopt_lock(AgentUnit *unit, const Record *record) {
        const Agent *agent = unit->agent;
        AgentLock *lock;

        /* If this run has been a member all along, but neither found this lock at startup nor wrote
         * it, another machine with our ID did, and took our place unnoticed. */
        if (record->is_bad || (agent->was_synced && agent->lease != 0 && !lock_of(unit) &&
                               record->mod_revision > agent->member_revision))
                return;

        lock = lock_get(unit);
        if (!lock || lock->writing != LOCK_IDLE || lock->follow.registry ||
            lock->revision >= record->mod_revision)
                return;

        lock->revision = record->mod_revision;
        lock->stop_s = record->lock.stop_s;
        lock->is_sure = false;
        agent_mark_work(unit);
}

bool agent_has_lock(const AgentUnit *unit) {
        return lock_of(unit);
}

static void lock_describe(const AgentUnit *unit, AgentSituation *situation) {
        situation->must_wait |= must_await_lock(unit);
        /* Stop at once if this machine has the lock: the unit's next machine is waiting for it. */
        if (agent_has_lock(unit))
                situation->kept = AGENT_KEPT_NO_LONGER;
        situation->lacks_lock = agent_lacks_lock(unit);
}

/* A refusal or a lack of resources explains the wait better than the lock does. */
static void lock_report(const AgentUnit *unit, StateRecord *state) {
        if (!state->waits && unit->failure != AGENT_FAILURE_LACK && !agent_is_refused(unit))
                state->waits = lock_text(unit);
}

const AgentFeature lock_feature = {
        .phase = AGENT_PHASE_FINISH,
        .object_uses = AGENT_USES_OBJECT,
        .update = lock_update,
        .describe = lock_describe,
        .report = lock_report,
        .close = lock_close,
        .free = lock_free,
};
