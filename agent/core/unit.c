/* SPDX-License-Identifier: Apache-2.0 */

#include "agent/core/unit.h"

#include <assert.h>

#include "agent/core/feature.h"
#include "lib/base/backoff.h"
#include "lib/base/collections/pool.h"
#include "lib/base/log.h"
#include "lib/base/text.h"
#include "lib/unit/active-state.h"
#include "lib/unit/needs.h"

constexpr uint64_t STEP_BACKOFF_MIN_US = 100 * US_PER_MS;
constexpr uint64_t STEP_BACKOFF_MAX_US = 30 * US_PER_S;
constexpr uint64_t STEP_CALM_US = 60 * US_PER_S; /* this long without a retry resets the back-off */
constexpr uint64_t REQUEST_RETRY_US = 500 * US_PER_MS;

AgentUnit *agent_find(const Agent *agent, const char *name) {
        return container_of_optional(hash_map_get(&agent->units, name), AgentUnit, node);
}

AgentUnit *agent_find_meant(const Agent *agent, const char *name) {
        return container_of_optional(unit_find_meant(&agent->units, name), AgentUnit, node);
}

static void on_retry(LoopTimer *timer) {
        agent_mark_work(container_of(timer, AgentUnit, retry));
}

AgentUnit *agent_unit(Agent *agent, const char *name) {
        AgentUnit *unit = agent_find(agent, name);

        if (unit)
                return unit;

        unit = pool_allocate(agent->unit_bytes + strlen(name) + 1);
        if (!unit)
                return NULL;

        unit->agent = agent;
        unit->retry.fn = on_retry;
        unit->name = memcpy((char *)unit + agent->unit_bytes, name, strlen(name) + 1);
        if (hash_map_put(&agent->units, &unit->node, unit->name) < 0) {
                pool_release(unit);
                return NULL;
        }
        return unit;
}

void agent_unit_free(AgentUnit *unit) {
        assert(!unit->op);
        assert(unit->report == AGENT_REPORT_IDLE);

        FOREACH_FEATURE (feature, unit->agent, free)
                (*feature)->free(unit);
        timer_clear(&unit->retry);
        list_remove(&unit->work_node);
        list_remove(&unit->state_node);
        hash_map_remove(&unit->agent->units, &unit->node);
        schedule_record_done(&unit->assignment);
        free(unit->why);
        pool_release(unit);
}

void agent_mark_work(AgentUnit *unit) {
        list_append_once(&unit->agent->to_work, &unit->work_node);
}

static void list_prepend(List *list, ListNode *node) {
        ListNode *first = list_first(list);

        if (!first) {
                list_append(list, node);
                return;
        }
        *node = (ListNode){ .prev = first->prev, .next = first };
        node->prev->next = first->prev = node;
}

void agent_mark_state(AgentUnit *unit) {
        Agent *agent = unit->agent;

        agent->is_rest_checked = false;
        if (unit->state_since_us == 0)
                unit->state_since_us = loop_now_us(agent->loop) + 1;
        if (unit->report != AGENT_REPORT_IDLE)
                unit->report = AGENT_REPORT_STALE;
        else if (unit->is_hurried) {
                list_remove(&unit->state_node);
                list_prepend(&agent->states_due, &unit->state_node);
        } else
                list_append_once(&agent->states_due, &unit->state_node);
}

void agent_hurry_state(AgentUnit *unit) {
        unit->is_hurried = true;
        agent_mark_state(unit);
}

void agent_mark(AgentUnit *unit) {
        agent_mark_work(unit);
        agent_mark_state(unit);
}

void agent_mark_all(Agent *agent) {
        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node)
                agent_mark(unit);
}

void agent_retry_later(AgentUnit *unit) {
        Agent *agent = unit->agent;
        uint64_t now_us = loop_now_us(agent->loop), delay_ms;

        if (now_us >= unit->retried_us + STEP_CALM_US)
                unit->n_retries = 0;
        unit->retried_us = now_us;
        delay_ms = backoff_us(unit->n_retries++, STEP_BACKOFF_MIN_US, STEP_BACKOFF_MAX_US) /
                   US_PER_MS;
        delay_ms += env_random_below(loop_env(agent->loop), delay_ms / 4 + 1);
        timer_set_in(agent->loop, &unit->retry, delay_ms * US_PER_MS);
}

void agent_retry_request(const Agent *agent, LoopTimer *timer) {
        timer_set_in(agent->loop, timer, registry_retry_us(agent->registry, REQUEST_RETRY_US));
}

void agent_wake(LoopTimer *) {
}

void agent_set_done(AgentUnit *unit, uint64_t generation, const char *why) {
        _cleanup_(freep) char *former = TAKE(unit->why);

        if (why) {
                unit->why = why == former ? TAKE(former) : strdup(why);
                log_unit(LOG_WARNING, unit->name, "%s: %s", unit->name, why);
        } else
                unit->n_retries = 0;
        unit->done_generation = generation;
        unit->failure = AGENT_FAILURE_REQUEST;
        unit->is_unprepared = false;
        FOREACH_FEATURE (feature, unit->agent, request_done)
                (*feature)->request_done(unit);
        agent_mark_state(unit);
}

bool agent_can_decide(const Agent *agent) {
        const bool may_act = agent->was_member || agent->stay == AGENT_EMPTIES;

        return ((agent->was_synced && may_act) || agent->recall) && host_is_ready(agent->host);
}

bool agent_view_is_current(const Agent *agent) {
        return agent->lease != 0 && agent->view_revision >= agent->member_revision;
}

const ScheduleRecord *agent_assignment(const AgentUnit *unit) {
        return unit->assignment_state == AGENT_ASSIGNMENT_KNOWN &&
                               unit->agent->stay != AGENT_EMPTIES
                       ? &unit->assignment
                       : NULL;
}

bool agent_unit_is_to_run(const AgentUnit *unit) {
        return agent_assignment(unit) && unit->assignment.desired == JOB_STATE_LAUNCHED;
}

bool agent_unit_is_done(const AgentUnit *unit) {
        return unit->done_generation == unit->assignment.generation;
}

bool agent_unit_has_content(const AgentUnit *unit) {
        const HostUnit *host_unit = agent_host_unit(unit);

        return host_unit && streq(host_unit->hash, unit->assignment.file);
}

bool agent_unit_has_type(const AgentUnit *unit, const char *type) {
        return streq_optional(strrchr(unit->name, '.'), type);
}

const HostUnit *agent_host_unit(const AgentUnit *unit) {
        return host_find(unit->agent->host, unit->name);
}

int agent_unit_read(const AgentUnit *unit, UnitFile **ret_file) {
        return host_read(unit->agent->host, unit->name, ret_file);
}

uint32_t agent_hash_mark(const char *hash) {
        return (uint32_t)text_digest(0, hash, strlen(hash)) | 1;
}

const char *agent_unit_active(const AgentUnit *unit) {
        const HostUnit *host_unit = agent_host_unit(unit);

        return host_unit ? host_unit->active : "";
}

bool agent_unit_is_up(const AgentUnit *unit) {
        return agent_progress(agent_unit_active(unit)) > 0;
}

bool agent_is_provisional(const AgentUnit *unit) {
        return unit->owes_period && active_state_is_up(agent_unit_active(unit));
}

bool agent_unit_is_trigger(const AgentUnit *unit) {
        return STREQ_ANY(strrchr(unit->name, '.'), ".path", ".socket", ".timer");
}

bool agent_unit_is_running(const AgentUnit *unit) {
        return agent_is_running(agent_unit_active(unit));
}

bool agent_unit_is_let_go(const AgentUnit *unit) {
        return unit->agent->stay == AGENT_EMPTIES ||
               (!agent_assignment(unit) && unit->move == AGENT_MOVE_OVER);
}

bool agent_unit_is_present(const AgentUnit *unit) {
        const HostUnit *host_unit = agent_host_unit(unit);

        return host_unit && (host_unit->hash[0] != '\0' || agent_is_running(host_unit->active));
}

void agent_begin_swap(const AgentUnit *unit, RegistryWrite *write, RecordKind kind,
                      int64_t revision, bool is_claim) {
        Agent *agent = unit->agent;

        store_scope_bind(&agent->scope, &write->request);
        registry_write_begin(write, agent->registry);
        registry_write_if_open(write);
        registry_write_if_modified_at(write, (RecordKey){ kind, NULL, unit->name }, revision);
        if (is_claim)
                registry_write_if_modified_at(
                        write, (RecordKey){ RECORD_SCHEDULE, agent->machine, unit->name },
                        unit->assignment_revision);
}

/* The features (feature.h) */

/* A type's size is a multiple of its alignment, so the size gives a safe alignment (8 at most). */
static size_t alignment_of(size_t n_bytes) {
        return n_bytes % 8 == 0 ? 8 : n_bytes & -n_bytes;
}

size_t agent_layout(const AgentFeature *const *features, bool is_unit, AgentOffsets *offsets) {
        size_t n_bytes = is_unit ? sizeof(AgentUnit) : sizeof(Agent);

        for (size_t i = 0; !is_unit && features[i]; i++)
                n_bytes += sizeof(AgentOffsets);
        n_bytes += (8 - n_bytes % 8) % 8;
        for (size_t alignment = 8; alignment > 0; alignment /= 2)
                for (size_t i = 0; features[i]; i++) {
                        const uint16_t n = is_unit ? features[i]->unit_bytes
                                                   : features[i]->agent_bytes;

                        if (alignment_of(n) != alignment)
                                continue;
                        if (offsets && is_unit)
                                offsets[i].in_unit = n_bytes;
                        else if (offsets)
                                offsets[i].in_agent = n_bytes;
                        n_bytes += n;
                }
        return n_bytes;
}

static const AgentOffsets *find_offsets(const Agent *agent, const AgentFeature *feature,
                                        uint16_t *index) {
        for (; agent->features[*index] != feature; (*index)++)
                assert(agent->features[*index]);
        return &agent->offsets[*index];
}

AgentObject *agent_object_find(const AgentUnit *unit, const AgentFeature *feature) {
        AgentObject *object = unit->objects;

        while (object && object->feature != feature)
                object = object->next;
        return object;
}

void agent_object_attach(AgentUnit *unit, const AgentFeature *feature, AgentObject *object) {
        assert(!agent_object_find(unit, feature));

        *object = (AgentObject){ .next = unit->objects, .feature = feature };
        unit->objects = object;
}

AgentObject *agent_object_detach(AgentUnit *unit, const AgentFeature *feature) {
        for (AgentObject **link = &unit->objects; *link; link = &(*link)->next) {
                AgentObject *object = *link;

                if (object->feature == feature) {
                        *link = object->next;
                        return object;
                }
        }
        return NULL;
}

void *agent_unit_state(const AgentUnit *unit, const AgentFeature *feature, uint16_t *index) {
        assert(feature->unit_bytes > 0);

        return (char *)unit + find_offsets(unit->agent, feature, index)->in_unit;
}

void *agent_state(const Agent *agent, const AgentFeature *feature, uint16_t *index) {
        assert(feature->agent_bytes > 0);

        return (char *)agent + find_offsets(agent, feature, index)->in_agent;
}

bool agent_features_ended(AgentUnit *unit, AgentStep step, AgentOutcome outcome) {
        FOREACH_FEATURE (feature, unit->agent, ended)
                if ((*feature)->ended(unit, step, outcome))
                        return true;
        return false;
}
