/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: reports.
 *
 * States that differ from the store are gathered and written in one transaction, on average at most
 * one per STATE_INTERVAL_US, with a few at once after a pause. A unit with a step in progress is
 * not reported for a while: others wait for the end of the step, and a report from the middle would
 * only delay it. A unit that keeps changing by itself, such as a service that systemd restarts
 * whenever it dies, is reported once a second with its latest state. Answers to requests, and the
 * first and last report of a unit, never wait for that. After a report that the store was slow to
 * answer, all states wait for a while (StorePace).
 *
 * Facts go with the state. If only they differ, as when a crash loop is back in the state that was
 * reported, the report waits a few seconds for a change of state.
 *
 * Each write compares the revision that this machine last wrote or read, so a delayed copy of a
 * report changes nothing. If a report is refused or its outcome is unknown, the states are listed
 * again (with the schedule) and any differences are sent again.
 *
 * A unit's endpoint is written and deleted in the same transaction as its state, which has a digest of
 * it. So all of this holds for endpoints, too, and the list of the states says which of them exist.
 */

#include "agent/core/state.h"

#include <assert.h>
#include <sys/param.h>

#include "agent/core/feature.h"
#include "agent/core/step.h"
#include "lib/base/log.h"
#include "lib/base/text.h"
#include "lib/host/facts.h"
#include "lib/store/load.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/unit-name.h"

enum {
        STATE_OPS_MAX = STORE_TXN_OPS_MAX - 8,
        STATE_TIMEOUT_US = 500 * US_PER_MS,  /* after this time, a unit is reported even in the
                                                middle of a step */
        STATE_INTERVAL_US = 100 * US_PER_MS, /* between reports, on average */
        STATE_BURST = 4,              /* reports that may follow each other at once after a pause */
        STATE_LATE_US = 5 * US_PER_S, /* a report that has waited this long is late */
        STATE_FILES_US = 2 * US_PER_S,    /* how long a report waits while unit files are fetched */
        STATE_RETRY_US = 400 * US_PER_MS, /* delay after the first failed report */
        AGENT_CLOSE_GRACE_US = US_PER_S,  /* how long closing waits for the last report */
        AGENT_REPAIR_US = US_PER_S, /* delay before listing states that someone else has changed */

        /* A start gets one more STATE_TIMEOUT_US for each 40 steps in progress, 6 more at most. */
        STATE_BUSY_UNITS = 40,
        STATE_MORE_MAX = 6,

        /* Limits for unsolicited reports of one unit: their interval, and the burst after a pause.
         * systemd restarts a unit with the units that it needs, which takes three reports. The burst
         * covers several such restarts, so that the next command does not read an old state. */
        STATE_UNIT_INTERVAL_US = US_PER_S,
        STATE_UNIT_BURST = 12,

        STATE_FACTS_US = 4 * US_PER_S, /* how long new facts wait for a change of state */
        DIGEST_FACTS_BITS = 24,        /* the low bits of a state's digest cover its UnitFacts */
};

/* What a unit with AGENT_FAILURE_LACK waits for. */
static const char *lack_text(const AgentUnit *unit) {
        return quadlet_kind(unit->name) == QUADLET_NONE
                       ? "its machine lacks room, memory or descriptors for it"
                       : "waits for its machine to prepare it";
}

/* Reported for a unit that has restarted unexpectedly since its last request, if the cause is not
 * known. It is reported even when the unit is up again. */
static const char restarted_text[] = "it did not keep running: systemd had to start it again";

/* Adds what the unit waits for, if no feature makes it wait. */
static void report_own_wait(const AgentUnit *unit, StateRecord *state) {
        if (state->waits)
                return;
        if (agent_is_refused(unit))
                state->waits =
                        "waits for another machine, because this one has a unit of its own of this name";
        else if (unit->failure == AGENT_FAILURE_LACK) {
                state->waits = lack_text(unit);
                state->wait_cause = WAIT_CAUSE_RESOURCE;
        }
}

static unsigned unit_uses(const AgentUnit *unit) {
        unsigned uses = 0;

        FOREACH_FEATURE (feature, unit->agent, uses)
                uses |= (*feature)->uses(unit);
        for (const AgentObject *object = unit->objects; object; object = object->next)
                uses |= object->feature->object_uses;
        return uses;
}

/* Is the daemon ending after it has left the cluster? A running state that ends with the lease tells
 * clients that the leave was cut short (fleetctl/units/lost.c), so the last report must leave none. */
static bool is_last_report(const Agent *agent) {
        return agent->is_closing && agent->stay == AGENT_EMPTIES && !agent->left;
}

/* Does the unit have a state to report? If not, its record is deleted. */
static bool unit_has_state(const AgentUnit *unit) {
        /* The machine is shutting down, and systemd stops this unit after fleetd. */
        if (is_last_report(unit->agent) && agent_unit_is_running(unit))
                return false;
        return agent_assignment(unit) || unit->assignment_state == AGENT_ASSIGNMENT_BAD ||
               (agent_unit_is_present(unit) && !unit_name_is_template(unit->name));
}

static bool unit_endpoint(const AgentUnit *unit, AgentEndpoint *ret_endpoint) {
        FOREACH_FEATURE (feature, unit->agent, endpoint)
                if ((*feature)->endpoint(unit, ret_endpoint))
                        return true;
        return false;
}

/* Is this a new copy that must pass its healthy period before it is announced, while the old copy still
 * serves? Also checked without an assignment, because the move may have been undone. */
static bool is_on_trial(const AgentUnit *unit, const StateRecord *state) {
        if (unit->is_announced || (agent_assignment(unit) && !unit->assignment.is_on_trial))
                return false;
        return state->is_provisional || state->generation < unit->assignment.generation;
}

/* A failing health check, and a missing resolver that the unit needs, are reported as a failed
 * request, because every version of fleet understands that as a failure. */
static const char *unit_why(const AgentUnit *unit) {
        const char *fault = host_resolver_fault(unit->agent->host);
        const HostUnit *host_unit = fault ? agent_host_unit(unit) : NULL;

        if (!unit->why && host_unit && host_unit->needs_resolver &&
            !streq(host_unit->active, "inactive"))
                return fault;
        if (unit->why || !agent_unit_is_running(unit))
                return unit->why;
        return host_check_reason(unit->agent->host, unit->name);
}

/* Why the unit has failed or restarted since its last request, or NULL. A failure is not reported here
 * if `unit->why` already explains it. */
static const char *unit_fell(const AgentUnit *unit, const HostUnit *host_unit) {
        if (host_unit->n_auto_restarts != unit->n_auto_restarts)
                return host_unit_failure(host_unit) ?: restarted_text;
        return streq(host_unit->active, "failed") && !unit->why ? host_unit_failure(host_unit)
                                                                : NULL;
}

/* Does a stored state say that the unit was restarted since its last request? */
static bool state_has_restarts(const StateRecord *state) {
        return state->fell && (!streq(state->active, "failed") || state->facts.n_restarts > 0 ||
                               state->facts.result == UNIT_RESULT_NONE);
}

StateRecord agent_current_state(const AgentUnit *unit) {
        const HostUnit *host_unit = agent_host_unit(unit);
        AgentEndpoint endpoint;
        StateRecord state = {
                .load = "not-found",
                .active = "inactive",
                .sub = "dead",
                .state = unit->reached,
                .generation = unit->done_generation,
                .why = unit_why(unit),
                .is_stuck = unit->is_stuck,
        };

        if (agent_unit_is_present(unit)) {
                state.load = *host_unit->load ? host_unit->load : "loaded";
                state.active = *host_unit->active ? host_unit->active : state.active;
                state.sub = *host_unit->sub ? host_unit->sub : state.sub;
                state.fell = unit_fell(unit, host_unit);
                state.is_stopped = host_unit->was_stopped && agent_unit_is_to_run(unit) &&
                                   agent_unit_is_done(unit);
                /* Until systemd's job has run, this may be a restart, so report the request as open. */
                if (state.is_stopped && host_unit->has_job)
                        state.generation = 0;
                state.facts = host_unit_facts(host_unit);
                state.relations = (UnitRelations){ host_unit_related(host_unit, HOST_NEEDS),
                                                   host_unit_related(host_unit, HOST_AFTER),
                                                   host_unit_related(host_unit, HOST_BEFORE) };
                memcpy(state.hash, host_unit->hash, sizeof(state.hash));
                /* After a restart of the daemon, a unit that is on the host was at least loaded. */
                if (state.state == JOB_STATE_INACTIVE)
                        state.state = agent_is_running(state.active) ? JOB_STATE_LAUNCHED
                                                                     : JOB_STATE_LOADED;
        }
        state.is_observed = state.why && !unit->why;
        state.facts.pull_ms = host_pull_ms(unit->agent->host, unit->name);
        state.facts.is_unprepared = unit->why && unit->is_unprepared;

        FOREACH_FEATURE (feature, unit->agent, report)
                (*feature)->report(unit, &state);
        report_own_wait(unit, &state);
        /* As systemd shows it since version 254. "inactive" would say that the unit has ended. */
        if (agent_unit_is_present(unit) && host_unit->is_restart_queued && !unit->op &&
            !state.waits) {
                state.active = "activating";
                state.sub = "auto-restart-queued";
        }
        if (!is_on_trial(unit, &state) && unit_endpoint(unit, &endpoint))
                state.endpoint = endpoint_record_digest(&endpoint.record);
        return state;
}

static uint64_t digest_string(uint64_t digest, const char *string) {
        return text_digest(digest, string ? string : "", string ? strlen(string) + 1 : 1);
}

/* FNV-1a over the fields; never 0. The text of `fell` is left out: it follows from the facts. */
static uint64_t state_digest(const StateRecord *state) {
        uint64_t digest = UINT64_C(0xcbf29ce484222325);
        UnitFacts facts = state->facts;

        /* The time of a pull is reported with the answer to the request, and never causes a report
         * itself. */
        facts.pull_ms = 0;
        digest = digest_string(digest, state->load);
        digest = digest_string(digest, state->active);
        digest = digest_string(digest, state->sub);
        digest = digest_string(digest, state->hash);
        digest = digest_string(digest, state->waits);
        digest = text_digest(digest, &state->wait_cause, sizeof(state->wait_cause));
        digest = digest_string(digest, state->why);
        digest = text_digest(digest, &state->is_observed, state->is_observed);
        digest = digest_string(digest, state->data_warning);
        digest = digest_string(digest, state->excluded);
        digest = digest_string(digest, state->due.cause);
        digest = text_digest(digest, &state->due.state, sizeof(state->due.state));
        digest = text_digest(digest, &state->due.had_passed, state->due.had_passed);
        digest = digest_string(digest, state->relations.needs);
        digest = digest_string(digest, state->relations.after);
        digest = digest_string(digest, state->relations.before);
        digest = text_digest(digest, &state->is_stuck, state->is_stuck);
        digest = text_digest(digest, &state->is_differing, state->is_differing);
        digest = text_digest(digest, &state->is_stopped, state->is_stopped);
        digest = digest_string(digest, state->is_unready ? "unready" : NULL);
        digest = digest_string(digest, state->has_closed_port ? "closed" : NULL);
        digest = text_digest(digest, &state->stop_cause, sizeof(state->stop_cause));
        digest = text_digest(digest, &state->secrets.at_s, state->secrets.at_s > 0);
        digest = digest_string(digest, state->fell ? "fell" : NULL);
        digest = text_digest(digest, &state->endpoint, sizeof(state->endpoint));
        digest = text_digest(digest, &state->is_stale, sizeof(state->is_stale));
        digest = text_digest(digest, &state->is_provisional, sizeof(state->is_provisional));
        digest = text_digest(digest, &state->state, sizeof(state->state));
        digest = text_digest(digest, &state->generation, sizeof(state->generation));
        digest = digest << DIGEST_FACTS_BITS | (text_digest(digest, &facts, sizeof(facts)) &
                                                ((UINT64_C(1) << DIGEST_FACTS_BITS) - 1));
        return digest ? digest : 1;
}

bool agent_adopt_state(AgentUnit *unit, const Record *record) {
        const StateRecord *state = &record->state;

        unit->state_revision = record->mod_revision;
        unit->state_lease = record->lease;
        unit->digest = record->is_bad ? 0 : state_digest(state);
        unit->generation = record->is_bad ? 0 : state->generation;
        unit->is_announced = record->is_bad || state->endpoint != 0;
        agent_mark_state(unit);

        /* Requests that an earlier run completed are not repeated. A run before the machine's last
         * boot had another lease: the units it started are gone, whatever its states say. */
        if (record->is_bad || unit->agent->was_synced || record->lease == 0 ||
            record->lease != unit->agent->earlier_lease)
                return false;

        unit->origin = AGENT_ORIGIN_EARLIER_RUN;
        unit->done_generation = state->generation;
        unit->reached = state->state;
        unit->installed = agent_hash_mark(state->hash);
        /* This run's host counts restarts from 0. UINT32_MAX differs, so `fell` stays reported. */
        unit->n_auto_restarts = state_has_restarts(state) ? UINT32_MAX : 0;
        host_adopt_facts(unit->agent->host, unit->name, &state->facts, state->active);
        if (state->is_stopped)
                host_adopt_stop(unit->agent->host, unit->name);
        free(TAKE(unit->why));
        if (state->why && !state->is_data_missing && !state->is_observed)
                unit->why = strdup(state->why);
        unit->is_unprepared = state->facts.is_unprepared;
        unit->failure = state->wait_cause == WAIT_CAUSE_RESOURCE ? AGENT_FAILURE_LACK
                                                                 : AGENT_FAILURE_REQUEST;
        return true;
}

static void on_repair(LoopTimer *timer) {
        Agent *agent = container_of(timer, Agent, repair);

        if (!agent->is_closing && !store_postpone(registry_store(agent->registry), timer))
                registry_follow_refresh(&agent->follow);
}

void agent_repair_states(Agent *agent) {
        if (timer_is_set(&agent->repair))
                return;

        log_line(LOG_DEBUG, "Someone else changed the states of this machine: listing them again");
        agent->repair.fn = on_repair;
        timer_set_in(agent->loop, &agent->repair, AGENT_REPAIR_US);
}

static void endpoint_add(AgentUnit *unit, bool has_endpoint) {
        Agent *agent = unit->agent;
        const RecordKey key = { RECORD_ENDPOINT, agent->machine, unit->name };
        AgentEndpoint endpoint;

        unit->sent_announced = has_endpoint && unit_endpoint(unit, &endpoint);
        if (unit->sent_announced)
                registry_write_put(&agent->write, &(Record){ key, .lease = agent->lease,
                                                             .endpoint = endpoint.record });
        else if (unit->is_announced)
                registry_write_delete(&agent->write, key);
}

/* Does the store have the state with this digest, on the present lease? */
static bool is_stored(const AgentUnit *unit, uint64_t digest) {
        return unit->state_revision > 0 && unit->state_lease == unit->agent->lease &&
               unit->digest == digest;
}

/* Adds one unit to the report. Returns whether that took an operation. */
static bool state_add(Agent *agent, AgentUnit *unit) {
        RecordKey key = { .kind = RECORD_STATE, .machine = agent->machine, .unit = unit->name };
        StateRecord state;

        if (!unit_has_state(unit) || (unit_uses(unit) & AGENT_USES_NO_STATE)) {
                unit->sent_digest = 0;
                if (unit->state_revision == 0 && !unit->is_announced)
                        return false;
                registry_write_if_modified_at(&agent->write, key, unit->state_revision);
                registry_write_delete(&agent->write, key);
                endpoint_add(unit, false);
                return true;
        }

        state = agent_current_state(unit);
        unit->sent_digest = state_digest(&state);
        unit->sent_generation = state.generation;
        if (is_stored(unit, unit->sent_digest))
                return false;
        registry_write_if_modified_at(&agent->write, key, unit->state_revision);
        /* A delayed copy of a first report has no revision to conflict with. Once the unit is no
         * longer scheduled here, nobody would delete the state it writes, so the assignment must
         * exist. */
        if (unit->state_revision == 0 && unit->assignment_state != AGENT_ASSIGNMENT_NONE)
                registry_write_if_present(
                        &agent->write, (RecordKey){ RECORD_SCHEDULE, agent->machine, unit->name });
        registry_write_put(&agent->write, &(Record){ key, .lease = agent->lease, .state = state });
        endpoint_add(unit, state.endpoint != 0);
        return true;
}

/* Frees a unit that is neither scheduled nor on the host and has no state in the store. */
static void unit_collect(AgentUnit *unit) {
        if (!unit->op && unit->report == AGENT_REPORT_IDLE && unit->state_revision == 0 &&
            !unit_has_state(unit) && !list_node_is_linked(&unit->work_node) &&
            !(unit_uses(unit) & AGENT_USES_OBJECT))
                agent_unit_free(unit);
}

/* Would a report only say that the unit changed by itself? */
static bool report_is_unsolicited(const AgentUnit *unit) {
        return unit->state_revision > 0 && unit->state_lease == unit->agent->lease &&
               unit->done_generation == unit->generation && unit_has_state(unit);
}

/* Would a report only update the facts of a timer, or of a unit that has ended? */
static bool report_has_only_facts(const AgentUnit *unit, const HostUnit *host_unit) {
        StateRecord state;
        uint64_t difference;

        if (!host_unit || !host_unit->facts || (unit_uses(unit) & AGENT_USES_NO_STATE))
                return false;
        state = agent_current_state(unit);
        difference = state_digest(&state) ^ unit->digest;
        return difference != 0 && difference >> DIGEST_FACTS_BITS == 0;
}

/* Has systemd stopped the unit since its last report? The next apply must know, to start it again. */
static bool report_has_stop(const AgentUnit *unit, const HostUnit *host_unit) {
        StateRecord state;

        if (!host_unit || !host_unit->was_stopped || host_unit->has_job ||
            agent_unit_is_running(unit))
                return false;
        state = agent_current_state(unit);
        return state.is_stopped && (state_digest(&state) ^ unit->digest) >> DIGEST_FACTS_BITS != 0;
}

/* The earliest time at which the unit may be reported if it has only changed by itself. */
static uint64_t unit_paced_us(const AgentUnit *unit, const HostUnit *host_unit) {
        const uint64_t facts_us = unit->state_since_us + STATE_FACTS_US;

        if (!report_is_unsolicited(unit) || unit->agent->is_closing ||
            report_has_stop(unit, host_unit))
                return 0;
        return facts_us > unit->pace.due_us && report_has_only_facts(unit, host_unit)
                       ? facts_us
                       : unit->pace.due_us;
}

/* How long a report waits for the end of the step. systemd takes seconds for hundreds of starts, and
 * progress reports would slow it down, so the wait grows with their number. A first report gets no
 * extra time: if the unit moves, its next machine relies on seeing that report. */
static uint64_t unit_timeout_us(const AgentUnit *unit) {
        const uint64_t n_more = unit->agent->stats.n_busy / STATE_BUSY_UNITS;

        if (!unit->op || unit->op->step != AGENT_STEP_START || unit->state_revision == 0)
                return STATE_TIMEOUT_US;
        return STATE_TIMEOUT_US * (1 + (n_more < STATE_MORE_MAX ? n_more : STATE_MORE_MAX));
}

/* Might systemd still restart the unit? Until it has told, "failed" or "inactive" must not be reported:
 * an update does not wait for such a unit. A closing daemon still answers a request, which the next one
 * would otherwise repeat. */
static bool awaits_restart_decision(const AgentUnit *unit, const HostUnit *host_unit) {
        return host_unit && host_unit->may_restart &&
               (!unit->agent->is_closing || report_is_unsolicited(unit));
}

/* The earliest time at which the unit may be reported. */
static uint64_t unit_due_us(const AgentUnit *unit) {
        const HostUnit *host_unit = agent_host_unit(unit);
        bool is_in_progress = unit->op || (unit_uses(unit) & AGENT_USES_TIME) ||
                              (host_unit && host_unit->awaits_facts && !unit->agent->is_closing);
        uint64_t middle_us = is_in_progress ? unit->state_since_us + unit_timeout_us(unit) : 0;
        uint64_t pace_us = unit_paced_us(unit, host_unit);

        if (is_last_report(unit->agent) || unit->is_hurried)
                return 0;
        if (awaits_restart_decision(unit, host_unit))
                return loop_now_us(unit->agent->loop) + STATE_TIMEOUT_US;
        /* Withdraw an endpoint at once, because clients are still sent to it. The pace limits how often
         * it is announced again. */
        if (unit->is_announced && !unit->op && agent_current_state(unit).endpoint == 0)
                return 0;
        /* The unit's first content is still being fetched, so there is nothing to report yet. */
        if (agent_awaits_first_content(unit))
                return loop_now_us(unit->agent->loop) + STATE_TIMEOUT_US;
        /* Report at once that a container's request is open again: a rollout waits for a pod and then
         * for its containers, and must not see their old results. */
        if (unit->generation > 0 && unit->generation == unit->assignment.generation &&
            quadlet_kind(unit->name) == QUADLET_CONTAINER &&
            agent_current_state(unit).generation == 0)
                return 0;
        return middle_us > pace_us ? middle_us : pace_us;
}

/* How many operations the next report may have. */
static size_t states_count_room(const Agent *agent) {
        size_t n_waiting = 0;

        if (agent->is_closing)
                return STATE_OPS_MAX;
        for (const ListNode *node = list_first(&agent->states_due);
             node && n_waiting < STATE_OPS_MAX; node = list_next(&agent->states_due, node))
                n_waiting++;
        return store_pace_ops(&agent->store_pace, registry_store(agent->registry), n_waiting,
                              STATE_OPS_MAX);
}

/* An endpoint with all its routes takes up to 100 kB. */
static bool report_is_full(const Agent *agent, size_t n_ops_max) {
        return registry_write_size(&agent->write) >= n_ops_max ||
               registry_write_bytes(&agent->write) >= STORE_REQUEST_MAX_BYTES / 2;
}

/* Adds the marked units that are due to the transaction. Returns the earliest time at which one of the
 * remaining units is due. */
static uint64_t states_fill(Agent *agent) {
        uint64_t now_us = loop_now_us(agent->loop), next_us = UINT64_MAX;
        const size_t n_ops_max = states_count_room(agent);
        List later = { 0 };
        ListNode *node;

        while (!report_is_full(agent, n_ops_max) && (node = list_pop(&agent->states_due))) {
                AgentUnit *unit = container_of(node, AgentUnit, state_node);
                uint64_t due_us = unit_due_us(unit);

                if (due_us > now_us) {
                        list_append(&later, node);
                        next_us = due_us < next_us ? due_us : next_us;
                        continue;
                }

                unit->sent_since_us = unit->state_since_us;
                unit->state_since_us = 0;
                if (state_add(agent, unit)) {
                        unit->report = AGENT_REPORT_SENT;
                        pace_take(&unit->pace, now_us, STATE_UNIT_INTERVAL_US, STATE_UNIT_BURST);
                        list_append(&agent->states_sent, node);
                } else {
                        unit->is_hurried = false;
                        unit_collect(unit);
                }
        }

        agent->is_report_full = report_is_full(agent, n_ops_max);
        list_splice(&agent->states_due, &later);
        return next_us;
}

static void state_ended(AgentUnit *unit, int status, int64_t revision) {
        Agent *agent = unit->agent;
        bool is_again = unit->report == AGENT_REPORT_STALE || status != 0;

        unit->report = AGENT_REPORT_IDLE;
        unit->is_hurried &= is_again;
        if (status == 0) {
                unit->state_revision = unit->sent_digest ? revision : 0;
                unit->state_lease = agent->sent_lease;
                unit->digest = unit->sent_digest;
                unit->is_announced = unit->sent_announced;
                unit->generation = unit->sent_generation;
                /* The unit may have waited for this report (agent/units/exclusive.c). */
                if (unit->assignment.exclusive_s > 0)
                        agent_mark_work(unit);
        } else
                unit->state_since_us = unit->sent_since_us;

        if (is_again)
                agent_mark_state(unit);
        else
                unit_collect(unit);
}

static void flush_end(LoopTimer *grace) {
        Agent *agent = container_of(grace, Agent, grace);

        timer_clear(&agent->grace);
        timer_clear(&agent->state_timer);
        timer_clear(&agent->repair);
        agent->flushed(agent);
}

/* When the pause in reporting ends. Reports pause after a slow write, and while unit files arrive one
 * by one, which would otherwise cause a report each. */
static uint64_t states_rest_until_us(const Agent *agent) {
        const AgentUnit *first = FOREACH_FIRST(list, AgentUnit, &agent->states_due, state_node);
        const uint64_t files_us = first && agent_reads_content_in_turns(agent)
                                          ? first->state_since_us + STATE_FILES_US
                                          : 0;

        return MAX(files_us,
                   store_pace_until_us(&agent->store_pace, registry_store(agent->registry)));
}

/* The earliest time of the next report. The pause is skipped if a unit lost its assignment before its
 * first report: its next machine would take the missing state to mean that it has stopped
 * (copies/wait.h). */
static uint64_t states_due_us(Agent *agent) {
        const uint64_t rest_until_us = states_rest_until_us(agent);

        if (rest_until_us <= agent->pace.due_us || rest_until_us <= loop_now_us(agent->loop))
                return agent->pace.due_us;
        if (agent->is_rest_checked)
                return rest_until_us;
        FOREACH_IN_LIST (const AgentUnit, unit, &agent->states_due, state_node)
                if (unit->state_revision == 0 && !agent_assignment(unit) && unit_has_state(unit))
                        return agent->pace.due_us;
        agent->is_rest_checked = true;
        return rest_until_us;
}

static void on_states_written(RegistryWrite *write, int status, int64_t revision) {
        Agent *agent = container_of(write, Agent, write);
        const uint64_t took_us = loop_now_us(agent->loop) - write->request.started_us;
        const Store *store = registry_store(agent->registry);
        const bool has_more = agent->is_report_full && !list_is_empty(&agent->states_due);
        uint64_t retry_us;
        ListNode *node;

        if (own_writes_ended(&agent->own, revision) && !agent->is_closing)
                agent_repair_states(agent);
        while ((node = list_pop(&agent->states_sent)))
                state_ended(container_of(node, AgentUnit, state_node), status, revision);
        registry_write_clear(write);

        if (agent->is_closing) {
                /* Also send what was marked meanwhile, if there is time. */
                if (status == 0 && timer_is_set(&agent->grace))
                        agent_write_states(agent);
                if (timer_is_set(&agent->grace) && !registry_write_is_pending(&agent->write))
                        flush_end(&agent->grace);
                return;
        }

        if (status == 0 || store_allowance_us(store) > 0)
                store_pace_note(&agent->store_pace, store, took_us, has_more);
        if (status == 0)
                return;
        log_line(LOG_DEBUG, "Cannot report states: %s", registry_outcome_to_string(status));
        retry_us = loop_now_us(agent->loop) + registry_retry_us(agent->registry, STATE_RETRY_US);
        agent->pace.due_us = retry_us + STATE_INTERVAL_US;
        if (status == REGISTRY_E_CONFLICT)
                registry_follow_refresh(&agent->follow);
        /* The store may be overloaded, so wait before listing the states again. */
        if (status == REGISTRY_E_UNKNOWN) {
                agent->repair.fn = on_repair;
                timer_set_at(agent->loop, &agent->repair, retry_us);
        }
}

/* Returns when the next of the remaining units is due. */
static uint64_t states_send(Agent *agent) {
        uint64_t next_us;
        int r;

        registry_write_begin(&agent->write, agent->registry);
        next_us = states_fill(agent);
        if (list_is_empty(&agent->states_sent))
                return next_us;

        /* Allow a few at once after a pause, so that a user's successive changes do not wait, while
         * a storm of changes does. */
        pace_take(&agent->pace, loop_now_us(agent->loop), STATE_INTERVAL_US, STATE_BURST);
        agent->sent_lease = agent->lease;
        agent->stats.n_reports++;
        r = registry_write_commit(&agent->write, on_states_written);
        if (r < 0)
                on_states_written(&agent->write, r, 0);
        return next_us;
}

void agent_write_states(Agent *agent) {
        uint64_t next_us = 0, due_us;

        if (agent->was_synced && !agent->is_closing)
                host_check_facts(agent->host);
        if (agent->lease == 0 || !agent->was_synced || !registry_follow_is_synced(&agent->follow) ||
            list_is_empty(&agent->states_due) || registry_write_is_pending(&agent->write) ||
            !host_is_ready(agent->host))
                return;

        if (loop_now_us(agent->loop) >= states_due_us(agent) || agent->is_closing)
                next_us = states_send(agent);

        /* If the transaction was full, the remaining units are due as soon as the pace allows. */
        due_us = states_due_us(agent);
        if (next_us < due_us || next_us == UINT64_MAX)
                next_us = due_us;
        agent->state_timer.fn = agent_wake;
        if (list_is_empty(&agent->states_due) || agent->is_closing)
                timer_clear(&agent->state_timer);
        else
                timer_set_at(agent->loop, &agent->state_timer, next_us);
}

void agent_flush_states(Agent *agent, void (*flushed)(Agent *agent)) {
        assert(agent->is_closing);

        if (is_last_report(agent))
                FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node)
                        agent_mark_state(unit);
        agent->flushed = flushed;
        agent->grace.fn = flush_end;
        timer_clear(&agent->state_timer);
        agent_write_states(agent);
        if (registry_write_is_pending(&agent->write))
                timer_set_in(agent->loop, &agent->grace, AGENT_CLOSE_GRACE_US);
        else
                flush_end(&agent->grace);
}

uint64_t agent_count_late(const Agent *agent) {
        uint64_t now_us = loop_now_us(agent->loop), n = 0;

        FOREACH_IN_LIST (const AgentUnit, unit, &agent->states_due, state_node)
                n += unit->state_since_us > 0 && now_us >= unit->state_since_us &&
                     now_us - unit->state_since_us >= STATE_LATE_US;
        return n;
}

static DumpUnit unit_dump(const AgentUnit *unit) {
        const HostUnit *host_unit = agent_host_unit(unit);
        DumpUnit dump = {
                .name = unit->name,
                .target = unit->assignment_state == AGENT_ASSIGNMENT_KNOWN
                                  ? job_state_to_string(unit->assignment.desired)
                                  : NULL,
                .has_state = unit_has_state(unit),
                .is_published = unit->state_revision > 0,
                .is_subscribed = host_unit,
        };

        if (dump.has_state)
                dump.state = agent_current_state(unit);
        dump.is_to_publish = dump.has_state ? !is_stored(unit, state_digest(&dump.state))
                                            : dump.is_published;
        return dump;
}

static int compare_names(const void *a, const void *b) {
        return strcmp(((const DumpUnit *)a)->name, ((const DumpUnit *)b)->name);
}

int agent_dump(const Agent *agent, DumpUnit **ret_units, size_t *ret_n_units) {
        DumpUnit *units = calloc(agent->units.n_nodes + 1, sizeof(*units));
        size_t n = 0;

        if (!units)
                return -ENOMEM;

        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node)
                units[n++] = unit_dump(unit);
        qsort(units, n, sizeof(*units), compare_names);
        *ret_units = units;
        *ret_n_units = n;
        return 0;
}
