/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: WaitFor=. A start waits until the units that it names are ready somewhere (awaited.h). So
 * does the stop that makes way for a start: the old process runs on meanwhile.
 *
 *   IDLE --such a step--> READING ----------> WAITING --all are ready, or time is up--> PASSED
 *    ^            (the content, and started/)                                             |
 *    +------------------------- the request ends, or another one comes -------------------+
 *
 * Content that started/<unit> lacks waits without limit. For other content, the time counts from the
 * last progress: an awaited unit has reached a stage that it had not had, or is in a limited wait
 * itself, or the store has connected. So a unit does not overtake those that are merely late.
 *
 * systemd starts the units that a unit needs or activates, without asking. So a unit also waits for
 * what these wait for.
 *
 * After a boot without the store the gate is ALONE: it sees only this machine's units, and those that
 * were last known in its spanning networks. It waits for others until the time is up. Content that
 * would wait without limit does not get here (agent/boot/choose.h).
 */

#include "lib/unit/options/wait-for.h"

#include "agent/order/awaited.h"
#include "agent/order/order.h"
#include "lib/base/backoff.h"
#include "lib/base/log.h"
#include "lib/unit/needs.h"

constexpr uint64_t LIMIT_US = WAIT_FOR_LIMIT_S * US_PER_S;
constexpr uint64_t PROGRESS_MAX_US = 5 * LIMIT_US; /* later progress does not extend a wait */
constexpr uint64_t ALONE_POLL_US = 500 * US_PER_MS;
constexpr uint64_t STARTED_RETRY_MIN_US = 200 * US_PER_MS;
constexpr uint64_t STARTED_RETRY_MAX_US = 10 * US_PER_S;

typedef enum GatePhase {
        GATE_IDLE,
        GATE_READING,
        GATE_WAITING,
        GATE_ALONE,
        GATE_PASSED,
} GatePhase;

/* Writes started/<unit>, the list of the unit's versions that have been started. With it, any machine
 * can tell the first start of a version from later ones, even after reboots and moves. */
typedef struct Started {
        AgentUnit *unit; /* back pointer */
        RegistryFollow follow;
        RegistryWrite write;
        LoopTimer retry;
        StrList files;    /* the content hashes in the record, as last read */
        StrList images;   /* its other member, which units/images.c writes */
        int64_t revision; /* of the record; 0 = none */
        unsigned n_failures;
        bool has_unit;              /* the cluster has the unit */
        char file[UNIT_HASH_BYTES]; /* the content hash to add to the record; empty = none */
} Started;

/* One of the names that a unit waits for. */
typedef struct GateItem {
        Awaited *awaited;
        Readiness last; /* the last readiness other than READINESS_UNKNOWN */
        unsigned seen;  /* a bit for each Readiness that it has had */
} GateItem;

/* A unit that waits for the units in WaitFor=, or has waited. */
typedef struct Gate {
        AgentUnit *unit; /* back pointer */
        ListNode node;   /* Gates.waiting */
        GatePhase phase;
        RegistryFollow follow; /* reads the records in GATE_READING */
        StrList names;
        GateItem *items; /* owned array, parallel to `names`; only in GATE_WAITING */
        bool is_limited;
        uint64_t begun_us, progress_us;
        LoopTimer timer;
        Started started;
        char text[WAIT_FOR_TEXT_BYTES]; /* reason to report in the state; empty = none */
        WaitCause cause;                /* of that */
        AgentObject object;
} Gate;

typedef struct Gates {
        AwaitedSet set;
        List waiting;  /* Gate.node */
        size_t n_used; /* number of assignments with WaitFor= */
} Gates;

DEFINE_AGENT_STATE(gates_of, Gates, wait_for_feature)
DEFINE_UNIT_OBJECT(gate, Gate, wait_for_feature)

/* started/<unit> is read, and written if it lacks the content. After a failure it is read again. */

static bool started_is_busy(const Started *started) {
        return *started->file != '\0';
}

static void started_retry(Started *started) {
        Loop *loop = started->unit->agent->loop;

        timer_set_in(loop, &started->retry,
                     backoff_next_us(&started->n_failures, loop_env(loop), STARTED_RETRY_MIN_US,
                                     STARTED_RETRY_MAX_US));
}

static void started_finish(Started *started) {
        *started->file = '\0';
        started->n_failures = 0;
        agent_mark(started->unit);
}

static void on_started_written(RegistryWrite *write, int status, int64_t) {
        Started *started = container_of(write, Started, write);

        if (started->unit->agent->is_closing)
                return;
        if (status == 0 && strlist_has(&started->files, started->file))
                started_finish(started);
        else
                started_retry(started);
}

static int started_write(Started *started) {
        const AgentUnit *unit = started->unit;
        int r = strlist_add(&started->files, started->file);

        if (r < 0)
                return r;
        while (started->files.n_items > VERSIONS_MAX)
                strlist_remove(&started->files, started->files.items[0]);
        agent_begin_swap(unit, &started->write, RECORD_STARTED, started->revision, false);
        registry_write_if_present(&started->write, (RecordKey){ RECORD_UNIT, .unit = unit->name });
        registry_write_put(&started->write,
                           &(Record){ { RECORD_STARTED, .unit = unit->name },
                                      .started = { started->files, started->images } });
        return registry_write_commit(&started->write, on_started_written);
}

static void on_started_reset(RegistryFollow *follow) {
        Started *started = container_of(follow, Started, follow);

        strlist_done(&started->files);
        strlist_done(&started->images);
        started->revision = 0;
        started->has_unit = false;
}

/* A record that cannot be read is overwritten. */
static void on_started_record(RegistryFollow *follow, const Record *record) {
        Started *started = container_of(follow, Started, follow);

        if (record->key.kind == RECORD_UNIT) {
                started->has_unit = true;
                return;
        }
        started->revision = record->mod_revision;
        if (strlist_copy(&record->started.files, &started->files) < 0 ||
            strlist_copy(&record->started.images, &started->images) < 0)
                registry_follow_restart(follow);
}

static void on_started_synced(RegistryFollow *follow) {
        Started *started = container_of(follow, Started, follow);

        registry_follow_stop(follow);
        if (!started->has_unit || strlist_has(&started->files, started->file))
                started_finish(started);
        else if (started_write(started) < 0)
                started_retry(started);
}

static void started_read(LoopTimer *timer) {
        static const RegistryFollowFns fns = { .on_reset = on_started_reset,
                                               .on_record = on_started_record,
                                               .on_synced = on_started_synced };
        Started *started = container_of(timer, Started, retry);
        const AgentUnit *unit = started->unit;
        const RegistryFollowKey keys[] = {
                { .key = { RECORD_UNIT, .unit = unit->name }, .is_list_only = true },
                { .key = { RECORD_STARTED, .unit = unit->name }, .is_list_only = true },
        };

        if (registry_follow_start(unit->agent->registry, &started->follow, keys, ELEMENTSOF(keys),
                                  &fns) < 0)
                started_retry(started);
}

/* Adds the assigned content to started/<unit>, and marks the unit when that is done. */
static void started_note(Started *started, AgentUnit *unit) {
        const bool was_busy = started_is_busy(started);

        started->unit = unit;
        started->retry.fn = started_read;
        memcpy(started->file, unit->assignment.file, sizeof(started->file));
        if (!was_busy)
                started_read(&started->retry);
}

/* The gate */

static void on_timer(LoopTimer *timer) {
        agent_mark_work(container_of(timer, Gate, timer)->unit);
}

static Gate *gate_get(AgentUnit *unit) {
        Gate *gate = gate_of(unit);

        if (!gate && (gate = malloc(sizeof(*gate)))) {
                *gate = (Gate){ .unit = unit, .timer.fn = on_timer };
                gate_attach(unit, gate);
        }
        return gate;
}

static void gate_say(Gate *gate, WaitCause cause, const char *text) {
        gate->cause = cause;
        if (streq(gate->text, text))
                return;
        memcpy(gate->text, text, strlen(text) + 1);
        agent_mark_state(gate->unit);
}

static bool has_expired(const Gate *gate) {
        return gate->cause == WAIT_CAUSE_EXPIRED;
}

/* Ends the gate's reads and watches, and enters `phase`. */
static void gate_leave(Gate *gate, GatePhase phase) {
        for (size_t i = 0; gate->items && i < gate->names.n_items; i++)
                awaited_unref(gate->items[i].awaited);
        free(TAKE(gate->items));
        strlist_done(&gate->names);
        registry_follow_stop(&gate->follow);
        timer_clear(&gate->timer);
        list_remove(&gate->node);
        gate->phase = phase;
        if (!has_expired(gate))
                gate_say(gate, WAIT_CAUSE_NONE, "");
}

/* A write in flight is not cancelled here: closing Agent.scope does that. */
static void gate_close(AgentUnit *unit) {
        Gate *gate = gate_of(unit);

        if (!gate)
                return;
        *gate->text = '\0';
        gate->cause = WAIT_CAUSE_NONE;
        gate_leave(gate, GATE_IDLE);
        registry_follow_stop(&gate->started.follow);
        timer_clear(&gate->started.retry);
}

static void gate_free(AgentUnit *unit) {
        if (!gate_of(unit))
                return;
        gate_close(unit);
        registry_write_clear(&gate_of(unit)->started.write);
        strlist_done(&gate_of(unit)->started.files);
        strlist_done(&gate_of(unit)->started.images);
        free(gate_detach(unit));
}

/* The names */

/* Appends the unit's WaitFor= names to `ret_names`, and the local units it needs to `needed`. */
static int read_unit(const AgentUnit *unit, StrList *needed, StrList *ret_names) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(unit_needs_done) UnitNeeds needs = { 0 };
        int r = agent_unit_read(unit, &file);

        if (r < 0)
                return r == -ENOMEM ? r : 0;
        r = wait_for_read(file, unit->name, ret_names);
        if (r == 0)
                r = unit_needs(file, unit->name, &needs);
        for (size_t i = 0; r == 0 && i < needs.to_start.n_items; i++) {
                const AgentUnit *other = agent_find_meant(unit->agent, needs.to_start.items[i]);

                if (other)
                        r = strlist_add_once(needed, other->name);
        }
        return r;
}

/* Collects the WaitFor= names of the unit and of the local units that it needs. Needed units that
 * already run are skipped, unless `and_running`. Returns 0 or -ENOMEM. */
static int read_names(const AgentUnit *unit, bool and_running, StrList *ret_names) {
        _cleanup_(strlist_done) StrList needed = { 0 };
        int r = strlist_add(&needed, unit->name);

        for (size_t i = 0; r == 0 && i < needed.n_items; i++) {
                const AgentUnit *other = agent_find_meant(unit->agent, needed.items[i]);

                if (i == 0 || and_running || !agent_unit_is_running(other))
                        r = read_unit(other, &needed, ret_names);
        }
        return r;
}

/* READING */

static void gate_try_again(Gate *gate) {
        gate_leave(gate, GATE_IDLE);
        agent_retry_later(gate->unit);
}

static void on_record(RegistryFollow *follow, const Record *record) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        Gate *gate = container_of(follow, Gate, follow);
        int r;

        if (record->is_bad)
                return;
        if (record->key.kind == RECORD_STARTED) {
                gate->is_limited = strlist_has(&record->started.files, gate->unit->assignment.file);
                return;
        }
        r = unit_file_parse(record->text, record->n_text_bytes, &file, NULL);
        if (r == 0)
                r = wait_for_read(file, gate->unit->name, &gate->names);
        if (r == -ENOMEM)
                gate_try_again(gate);
}

static void on_synced(RegistryFollow *follow) {
        Gate *gate = container_of(follow, Gate, follow);
        Gates *gates = gates_of(gate->unit->agent);
        bool is_ok;

        registry_follow_stop(follow);
        gate->items = calloc(gate->names.n_items + 1, sizeof(GateItem));
        is_ok = gate->items;
        for (size_t i = 0; is_ok && i < gate->names.n_items; i++) {
                gate->items[i].awaited = awaited_ref(&gates->set, gate->names.items[i],
                                                     gate->unit->assignment_revision);
                is_ok = gate->items[i].awaited;
        }
        if (!is_ok) {
                gate_try_again(gate);
                return;
        }

        gate->phase = GATE_WAITING;
        gate->begun_us = gate->progress_us = loop_now_us(gate->unit->agent->loop);
        list_append(&gates->waiting, &gate->node);
        agent_mark_work(gate->unit);
}

/* Returns 0, whether or not there is something to wait for; or a negative errno. */
static int gate_begin(AgentUnit *unit) {
        static const RegistryFollowFns fns = { .on_record = on_record, .on_synced = on_synced };
        const RegistryFollowKey keys[] = {
                { .key = { RECORD_STARTED, .unit = unit->name }, .is_list_only = true },
                { .key = { RECORD_FILE, .unit = unit->assignment.file }, .is_list_only = true },
        };
        const bool is_installed = agent_unit_has_content(unit);
        _cleanup_(strlist_done) StrList names = { 0 };
        int r = is_installed ? read_names(unit, false, &names) : 0;
        Gate *gate;

        if (r < 0 || (is_installed && names.n_items == 0))
                return r;
        gate = gate_get(unit);
        if (!gate)
                return -ENOMEM;
        r = registry_follow_start(unit->agent->registry, &gate->follow, keys, is_installed ? 1 : 2,
                                  &fns);
        if (r < 0)
                return r;

        gate->phase = GATE_READING;
        gate->is_limited = false;
        gate->names = names;
        names = (StrList){ 0 };
        return 0;
}

/* WAITING */

/* Content that has had its job does not wait for a version of it that has failed, or is late. */
static Readiness item_readiness(const Gate *gate, const GateItem *item) {
        if ((gate->is_limited || gate->unit->assignment.is_proven) &&
            awaited_is_rejected_job(item->awaited))
                return READINESS_READY;
        return awaited_readiness(item->awaited);
}

static void item_observe(Gate *gate, GateItem *item, Readiness readiness) {
        const uint64_t now_us = loop_now_us(gate->unit->agent->loop);
        const bool is_new = readiness != READINESS_UNKNOWN && !(item->seen & 1U << readiness);

        if ((is_new || item->last == READINESS_DELAYED) &&
            now_us < gate->begun_us + PROGRESS_MAX_US)
                gate->progress_us = now_us;
        item->seen |= 1U << readiness;
        if (readiness != READINESS_UNKNOWN)
                item->last = readiness;
}

/* Returns the index of the name that is furthest from being ready, or the number of names if all are
 * ready. */
static size_t gate_observe(Gate *gate) {
        size_t worst = gate->names.n_items;

        for (size_t i = 0; i < gate->names.n_items; i++) {
                const Readiness readiness = item_readiness(gate, &gate->items[i]);

                item_observe(gate, &gate->items[i], readiness);
                if (readiness != READINESS_READY &&
                    (worst == gate->names.n_items || gate->items[i].last < gate->items[worst].last))
                        worst = i;
        }
        return worst;
}

/* Has the wait timed out? If not, sets the timer. The time restarts when the store reconnects. */
static bool gate_is_overdue(Gate *gate) {
        const Agent *agent = gate->unit->agent;
        const uint64_t contact_us = gates_of(agent)->set.contact_us;
        const uint64_t since_us = contact_us > gate->progress_us ? contact_us : gate->progress_us;

        timer_clear(&gate->timer);
        if (!gate->is_limited || contact_us == 0)
                return false;
        if (loop_now_us(agent->loop) >= since_us + LIMIT_US)
                return true;
        timer_set_at(agent->loop, &gate->timer, since_us + LIMIT_US);
        return false;
}

static void gate_explain(Gate *gate, size_t i, WaitForStage stage) {
        const Readiness readiness = gate->items[i].last;
        const char *name = gate->unit->name;
        char text[WAIT_FOR_TEXT_BYTES];
        WaitCause cause;

        if (stage != WAIT_FOR_EXPIRED &&
            (readiness == READINESS_UNKNOWN || readiness == READINESS_READY))
                return;
        cause = wait_for_format(stage, gate->names.items[i], readiness, text);
        if (stage == WAIT_FOR_EXPIRED || !*gate->text || has_expired(gate))
                log_unit(stage == WAIT_FOR_EXPIRED ? LOG_WARNING : LOG_INFO, name, "%s %s", name,
                         text);
        gate_say(gate, cause, text);
}

/* An update starts a global unit everywhere before it stops those that wait for it. A machine that was
 * away gets both requests at once, and keeps that order, although a copy elsewhere is ready. */
static bool awaits_own_copy(const Gate *gate) {
        const AgentUnit *unit = gate->unit;

        if (!agent_unit_is_running(unit) ||
            loop_now_us(unit->agent->loop) >= gate->begun_us + LIMIT_US)
                return false;
        for (size_t i = 0; i < gate->names.n_items; i++) {
                const AgentUnit *other = agent_find_meant(unit->agent, gate->names.items[i]);

                if (other && agent_unit_is_to_run(other) && !agent_unit_is_done(other) &&
                    agent_knows_down(unit->agent, other->name) &&
                    awaited_readiness(gate->items[i].awaited) == READINESS_READY)
                        return true;
        }
        return false;
}

static void gate_check(Gate *gate) {
        const size_t i = gate_observe(gate);

        if (i == gate->names.n_items && awaits_own_copy(gate))
                timer_set_in(gate->unit->agent->loop, &gate->timer, ALONE_POLL_US);
        else if (i == gate->names.n_items) {
                gate_say(gate, WAIT_CAUSE_NONE, "");
                gate_leave(gate, GATE_PASSED);
        } else if (gate_is_overdue(gate)) {
                gate_explain(gate, i, WAIT_FOR_EXPIRED);
                gate_leave(gate, GATE_PASSED);
        } else
                gate_explain(gate, i, gate->is_limited ? WAIT_FOR_LIMITED : WAIT_FOR_UNLIMITED);
}

static void on_awaited(AwaitedSet *set) {
        FOREACH_IN_LIST (Gate, gate, &container_of(set, Gates, set)->waiting, node)
                agent_mark_work(gate->unit);
}

static bool is_waiting(const AgentUnit *unit) {
        return gate_of(unit) && gate_of(unit)->phase != GATE_IDLE &&
               gate_of(unit)->phase != GATE_PASSED;
}

/* A unit that another feature defers does not count: it may be waiting for the one that asks. */
const char *agent_wait_for_reason(const AgentUnit *unit) {
        const Gate *gate;

        if (!unit->assignment.has_wait_for || !agent_unit_is_to_run(unit) ||
            agent_unit_is_done(unit) || agent_unit_is_running(unit))
                return NULL;
        gate = gate_of(unit);
        if (is_waiting(unit))
                return has_expired(gate) ? "" : gate->text;
        if (gate && gate->phase == GATE_PASSED)
                return NULL;
        return unit->op || list_node_is_linked(&unit->work_node) ? "" : NULL;
}

WaitCause agent_wait_for_cause(const AgentUnit *unit) {
        return gate_of(unit) ? gate_of(unit)->cause : WAIT_CAUSE_NONE;
}

bool agent_wait_for_holds_any(const Agent *agent) {
        if (gates_of(agent)->n_used > 0)
                FOREACH_IN_MAP (const AgentUnit, unit, &agent->units, node)
                        if (agent_wait_for_reason(unit))
                                return true;
        return false;
}

/* ALONE */

static int alone_begin(AgentUnit *unit) {
        Gate *gate = gate_get(unit);

        if (!gate)
                return -ENOMEM;
        if (read_names(unit, false, &gate->names) < 0) {
                gate_leave(gate, GATE_IDLE);
                return -ENOMEM;
        }
        gate->phase = GATE_ALONE;
        gate->begun_us = gate->progress_us = loop_now_us(unit->agent->loop);
        return 0;
}

static Readiness readiness_here(const Agent *agent, const char *name) {
        Readiness readiness = READINESS_ABSENT;

        if (agent->is_elsewhere && agent->is_elsewhere(name, agent->userdata))
                return READINESS_READY;
        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node) {
                if (unit->origin != AGENT_ORIGIN_DISK || !wait_for_means(name, unit->name))
                        continue;
                if (unit->done_generation > 0 && !agent_knows_down(agent, unit->name))
                        return READINESS_READY;
                if (is_waiting(unit) || (unit->op && !unit->why))
                        readiness = READINESS_STARTING;
        }
        return readiness;
}

static void alone_check(Gate *gate) {
        const Agent *agent = gate->unit->agent;
        const uint64_t now_us = loop_now_us(agent->loop);
        Readiness worst = READINESS_READY;
        char text[WAIT_FOR_TEXT_BYTES] = "";
        WaitCause cause = WAIT_CAUSE_NONE;
        const char *name = NULL;
        bool is_overdue;

        for (size_t i = 0; i < gate->names.n_items; i++) {
                const Readiness readiness = readiness_here(agent, gate->names.items[i]);

                if (readiness == READINESS_STARTING && now_us < gate->begun_us + PROGRESS_MAX_US)
                        gate->progress_us = now_us;
                if (readiness < worst) {
                        worst = readiness;
                        name = gate->names.items[i];
                }
        }
        is_overdue = now_us >= gate->progress_us + LIMIT_US;
        if (name)
                cause = wait_for_format(is_overdue ? WAIT_FOR_EXPIRED : WAIT_FOR_LIMITED, name,
                                        worst, text);
        if (name && (is_overdue || !*gate->text))
                log_unit(is_overdue ? LOG_WARNING : LOG_INFO, gate->unit->name, "%s %s",
                         gate->unit->name, text);
        gate_say(gate, cause, text);
        if (!name || is_overdue)
                gate_leave(gate, GATE_PASSED);
        else
                timer_set_in(agent->loop, &gate->timer, ALONE_POLL_US);
}

/* Hooks */

/* Must the step wait, because it starts the unit or stops it for a start? Not the start of a running
 * unit. Nor that of a unit which only inherits WaitFor= and was stopped: it must not stay down. */
static bool must_wait(const AgentUnit *unit, AgentStep step) {
        const ScheduleRecord *assignment = agent_assignment(unit);
        const bool runs = agent_progress(agent_unit_active(unit)) > 0;

        if (gates_of(unit->agent)->n_used == 0 || !assignment ||
            !agent_assignment_starts(assignment) || unit->bar != AGENT_BAR_NONE)
                return false;
        if (step == AGENT_STEP_START)
                return !runs && (assignment->has_wait_for || !unit->was_stopped);
        return assignment->has_wait_for &&
               (step == AGENT_STEP_RESTART || (step == AGENT_STEP_STOP && runs));
}

static AgentStep gate_pass(AgentUnit *unit, AgentStep step) {
        if (!must_wait(unit, step))
                return step;
        if (gate_of(unit) && gate_of(unit)->phase == GATE_ALONE && !unit->agent->recall)
                gate_leave(gate_of(unit), GATE_IDLE);
        if ((!gate_of(unit) || gate_of(unit)->phase == GATE_IDLE) &&
            (unit->agent->recall ? alone_begin(unit) : gate_begin(unit)) < 0) {
                agent_retry_later(unit);
                return AGENT_STEP_DEFER;
        }
        if (gate_of(unit) && gate_of(unit)->phase == GATE_WAITING)
                gate_check(gate_of(unit));
        else if (gate_of(unit) && gate_of(unit)->phase == GATE_ALONE)
                alone_check(gate_of(unit));
        return is_waiting(unit) ? AGENT_STEP_DEFER : step;
}

static bool starts_job(const AgentUnit *unit, AgentStep step) {
        return step == AGENT_STEP_START && unit->job_kind != AGENT_JOB_NONE;
}

static AgentStep wait_for_filter(AgentUnit *unit, AgentStep step) {
        return starts_job(unit, step) ? step : gate_pass(unit, step);
}

static AgentStep job_wait_for_filter(AgentUnit *unit, AgentStep step) {
        return starts_job(unit, step) ? gate_pass(unit, step) : step;
}

static void wait_for_planned(AgentUnit *unit, AgentStep step) {
        Gate *gate = gate_of(unit);

        if (is_waiting(unit) && !must_wait(unit, step))
                gate_leave(gate, GATE_IDLE);
        if (gate && gate->phase == GATE_IDLE && !*gate->text && !started_is_busy(&gate->started))
                gate_free(unit);
}

static void wait_for_on_assignment(AgentUnit *unit, const ScheduleRecord *former) {
        const ScheduleRecord *assignment = &unit->assignment;
        Gates *gates = gates_of(unit->agent);

        gates->n_used = gates->n_used + assignment->has_wait_for - former->has_wait_for;
        if (gate_of(unit) &&
            (assignment->generation != former->generation ||
             assignment->restart != former->restart || !streq(assignment->file, former->file))) {
                gate_say(gate_of(unit), WAIT_CAUSE_NONE, "");
                gate_leave(gate_of(unit), GATE_IDLE);
        }
}

static void wait_for_turn(Agent *agent) {
        AwaitedSet *set = &gates_of(agent)->set;

        set->agent = agent;
        set->changed = on_awaited;
        awaited_set_turn(set);
}

/* Once the request is done, records the content in started/<unit> if it has or inherits WaitFor=. */
static void note_start(AgentUnit *unit) {
        _cleanup_(strlist_done) StrList names = { 0 };

        if (gates_of(unit->agent)->n_used == 0 || unit->agent->is_closing ||
            !agent_assignment(unit) || !agent_assignment_starts(&unit->assignment) ||
            !agent_unit_is_done(unit) || !agent_unit_has_content(unit))
                return;
        if ((unit->assignment.has_wait_for ||
             (read_names(unit, true, &names) == 0 && names.n_items > 0)) &&
            gate_get(unit))
                started_note(&gate_of(unit)->started, unit);
}

static void wait_for_request_done(AgentUnit *unit) {
        if (gate_of(unit))
                gate_leave(gate_of(unit), GATE_IDLE);
        note_start(unit);
}

/* A unit that was started after its wait expired reports that only while it is up. Later the text would
 * suggest that it still waits. */
static void wait_for_report(const AgentUnit *unit, StateRecord *state) {
        const Gate *gate = gate_of(unit);

        if (!state->waits && gate && *gate->text &&
            (!has_expired(gate) || gate->phase == GATE_PASSED ||
             agent_progress(agent_unit_active(unit)) == 2)) {
                state->waits = gate->text;
                state->wait_cause = gate->cause;
        }
}

/* Most waits end with the first read of the records, so delay the report until then. */
static unsigned wait_for_uses(const AgentUnit *unit) {
        const Gate *gate = gate_of(unit);

        return (gate && started_is_busy(&gate->started) ? AGENT_USES_OBJECT : 0) |
               (is_waiting(unit) && !*gate->text ? AGENT_USES_TIME : 0);
}

const AgentFeature wait_for_feature = {
        .phase = AGENT_PHASE_DEFER,
        .agent_bytes = sizeof(Gates),
        .on_assignment = wait_for_on_assignment,
        .turn = wait_for_turn,
        .adopt = note_start,
        .planned = wait_for_planned,
        .filter = wait_for_filter,
        .request_done = wait_for_request_done,
        .report = wait_for_report,
        .uses = wait_for_uses,
        .close = gate_close,
        .free = gate_free,
};

const AgentFeature job_wait_for_feature = { .phase = AGENT_PHASE_REPLACE,
                                            .filter = job_wait_for_filter };
