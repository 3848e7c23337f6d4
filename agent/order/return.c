/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: starts a unit again that an update has stopped by Conflicts= (excluded.c), where fleetctl
 * does not: if a service has stopped it, if the job that has stopped it leaves the machine or runs
 * again after a boot or a failover, and if a unit that it needs has been stopped, as for a backup.
 *
 *   TO_ASK --its start would stop a service--> BLOCKED --that one is updated, fails or leaves--.
 *     ^  \--it can start now--> started                                                        |
 *     |   \--not yet--> DUE --now it can--.                                                    |
 *     '-----------------------------------'----------------------------------------------------'
 *
 * conflicts.c then lets the run finish that has stopped it. */

#include "agent/order/excluded.h"
#include "agent/units/units.h"
#include "lib/unit/oneshot.h"

/* A unit whose RETURN_TO_ASK is being answered. */
typedef struct Asking {
        AgentUnit *unit;
        HostConflictQuery query;
        AgentObject object;
} Asking;

/* May any unit have STOP_CAUSE_CONFLICT? */
DEFINE_AGENT_STATE(has_stopped_of, bool, return_feature)
DEFINE_UNIT_OBJECT(asking, Asking, return_feature)

static bool is_oneshot(const AgentUnit *unit, bool (*is_of_kind)(const UnitFile *file)) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        return agent_unit_read(unit, &file) == 0 && is_of_kind(file);
}

static bool is_listening(const AgentUnit *unit) {
        return agent_unit_has_type(unit, ".socket") && streq(agent_unit_active(unit), "active");
}

/* Has somebody stopped it, by fleetctl or otherwise? */
static bool is_kept_down(const AgentUnit *unit) {
        if (agent_progress(agent_unit_active(unit)) > 0)
                return false;
        if (agent_unit_is_to_run(unit))
                return unit->stop_cause == STOP_CAUSE_OUTSIDE;
        return unit->was_stopped && !is_oneshot(unit, unit_runs_once) &&
               !agent_needs_find_trigger(unit, is_listening);
}

/* Until the job begins, the unit may still have its stop job, and conflicts.c would take that for a
 * start that has already been queued. */
static bool is_job_queued(const AgentUnit *unit) {
        const AgentUnit *job = excluded_find_lister(unit->agent, excluded_get(unit).by);

        return job && excluded_is_run(job) && !agent_unit_is_running(job);
}

static bool can_start(const AgentUnit *unit) {
        return !agent_unit_is_running(unit) && !unit->op && !is_job_queued(unit) &&
               !agent_find_needed(unit, is_kept_down);
}

static void set_next(AgentUnit *unit, Return next) {
        excluded_set(unit, excluded_get(unit).by,
                     next == RETURN_BLOCKED ? STOP_CAUSE_OUTSIDE : STOP_CAUSE_CONFLICT, next);
}

/* A oneshot may be a migration. */
static void start_again(AgentUnit *unit) {
        set_next(unit, RETURN_NONE);
        if (!agent_unit_is_to_run(unit) || !agent_unit_is_done(unit) ||
            is_oneshot(unit, unit_runs_once) || is_oneshot(unit, unit_is_remaining_oneshot))
                return;
        unit->done_generation = 0;
        unit->skips_jobs = true;
}

/* `service` is the one that its start would stop, or NULL. */
static void take_answer(AgentUnit *unit, const char *service) {
        AgentUnit *other = service ? agent_find_meant(unit->agent, service) : NULL;

        if (other && excluded_get(unit).by == 0) {
                excluded_set(unit, excluded_mark(other), STOP_CAUSE_OUTSIDE, RETURN_BLOCKED);
                excluded_renew_list(other);
        } else if (service || excluded_get(unit).n_returns > RETURNS_MAX)
                set_next(unit, RETURN_BLOCKED);
        else if (can_start(unit))
                start_again(unit);
        else
                set_next(unit, RETURN_DUE);
}

static void asking_free(AgentUnit *unit) {
        Asking *asking = asking_detach(unit);

        if (asking)
                host_cancel_query(unit->agent->host, &asking->query);
        free(asking);
}

static void on_answer(HostConflictQuery *query, const HostConflict *answer) {
        AgentUnit *unit = container_of(query, Asking, query)->unit;

        asking_free(unit);
        if (answer->status < 0)
                agent_retry_later(unit);
        else if (excluded_get(unit).next == RETURN_TO_ASK)
                take_answer(unit, answer->run);
}

static void ask(AgentUnit *unit) {
        Asking *asking;
        int r = -ENOMEM;

        if (excluded_get(unit).next != RETURN_TO_ASK)
                set_next(unit, RETURN_TO_ASK);
        if (asking_of(unit))
                return;
        asking = malloc(sizeof(*asking));
        if (asking) {
                *asking = (Asking){ unit,
                                    { unit->name, .done = on_answer, .finds_service = true } };
                asking_attach(unit, asking);
                r = host_find_conflict(unit->agent->host, &asking->query);
        }
        if (r <= 0)
                asking_free(unit);
        if (r < 0)
                agent_retry_later(unit);
        else if (r == 0)
                take_answer(unit, NULL);
}

/* Hooks */

/* Any unit may be one that they need. */
static void wake_stopped(Agent *agent) {
        if (!*has_stopped_of(agent))
                return;
        *has_stopped_of(agent) = false;
        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node)
                if (unit->stop_cause == STOP_CAUSE_CONFLICT) {
                        *has_stopped_of(agent) = true;
                        agent_mark_work(unit);
                }
}

static void return_request_done(AgentUnit *unit) {
        wake_stopped(unit->agent);
        if (!excluded_has_list(unit) || !excluded_is_by_update(unit) ||
            is_oneshot(unit, unit_runs_once))
                return;
        /* They would pull in its service, which must wait for the revert. */
        if (unit->why && agent_unit_has_type(unit, ".socket"))
                return;
        FOREACH_LISTED (other, unit)
                if (other->stop_cause == STOP_CAUSE_CONFLICT ||
                    excluded_get(other).next == RETURN_BLOCKED)
                        ask(other);
}

static void return_on_host_unit(AgentUnit *unit, const HostUnit *host_unit) {
        wake_stopped(unit->agent);
        /* A new unit is not reverted, so no further request follows its failure. */
        if (!excluded_has_list(unit) || unit->assignment.healthy_ms == 0 ||
            !streq(host_unit->active, "failed"))
                return;
        FOREACH_LISTED (other, unit)
                if (excluded_get(other).next == RETURN_BLOCKED)
                        set_next(other, RETURN_DUE);
}

/* fleetctl leaves such a unit alone. While the job runs, its script may start the other one again. */
static bool is_left_by_update(const AgentUnit *unit) {
        const AgentUnit *lister;

        if (!agent_find_needed(unit, is_kept_down))
                return false;
        lister = excluded_find_lister(unit->agent, excluded_get(unit).by);
        return lister && agent_unit_is_done(lister);
}

static bool return_update(AgentUnit *unit) {
        const Return next = excluded_get(unit).next;

        if (unit->stop_cause != STOP_CAUSE_CONFLICT)
                return true;
        *has_stopped_of(unit->agent) = true;
        if (next == RETURN_NONE && is_left_by_update(unit))
                set_next(unit, RETURN_DUE);
        else if ((next == RETURN_TO_ASK && !timer_is_set(&unit->retry)) ||
                 (next == RETURN_DUE && can_start(unit)))
                ask(unit);
        return true;
}

/* Not one that is getting a new content: that may wait for its service. */
static bool is_excluded_socket(const AgentUnit *unit) {
        return unit->stop_cause == STOP_CAUSE_CONFLICT && agent_unit_has_type(unit, ".socket") &&
               agent_unit_is_to_run(unit) && agent_unit_has_content(unit) && !unit->why &&
               excluded_get(unit).next != RETURN_DUE;
}

static AgentUnit *find_excluded_socket(const AgentUnit *service) {
        AgentUnit *socket = agent_needs_find_trigger(service, is_excluded_socket);

        return socket && agent_socket_service(socket) == service ? socket : NULL;
}

static bool lacks_socket(const AgentUnit *service) {
        return find_excluded_socket(service);
}

/* A service cannot work without its socket, and need not pull it in. So the socket returns first. */
static AgentStep return_filter(AgentUnit *unit, AgentStep step) {
        const AgentUnit *service;
        AgentUnit *socket;

        if (!*has_stopped_of(unit->agent) || !agent_step_starts(step) ||
            agent_unit_has_type(unit, ".socket") || !excluded_is_by_update(unit))
                return step;
        service = lacks_socket(unit) ? unit : agent_find_needed(unit, lacks_socket);
        socket = service ? find_excluded_socket(service) : NULL;
        if (!socket)
                return step;
        if (agent_unit_is_done(socket))
                ask(socket);
        agent_retry_later(unit);
        return AGENT_STEP_DEFER;
}

const AgentFeature return_feature = {
        .agent_bytes = sizeof(bool),
        .object_uses = AGENT_USES_OBJECT,
        .on_host_unit = return_on_host_unit,
        .update = return_update,
        .filter = return_filter,
        .request_done = return_request_done,
        .close = asking_free,
        .free = asking_free,
};
