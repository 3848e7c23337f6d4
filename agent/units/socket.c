/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: sockets. systemd refuses to start a socket while its service runs, unless each connection
 * gets an instance of its own (Accept=yes).
 *
 *   stop the socket --> stop the service --> start the socket --> start the service, if it is to run
 *
 * In this order no connection can start the service in between, and the agent does not either. The
 * service is stopped once: if something else starts it at once, systemd's refusal is reported.
 */

#include "agent/core/step.h"
#include "agent/units/units.h"
#include "lib/unit/activation.h"
#include "lib/unit/unit-name.h"

typedef struct UnitSocket {
        bool has_stopped_service; /* socket: set until its own start has ended */
        bool awaits_socket;       /* service: stopped, and waits until its socket has started */
} UnitSocket;

DEFINE_UNIT_STATE(state_of, UnitSocket, socket_feature)

/* `ret_service` = the service (or template) of this socket or path, or NULL if fleet has none here.
 * Returns 0 or -ENOMEM; any other problem with the file is left to systemd. */
static int find_service(const AgentUnit *unit, AgentUnit **ret_service) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(freep) char *name = NULL;
        int r;

        *ret_service = NULL;
        r = agent_unit_read(unit, &file);
        if (r == 0)
                r = unit_activates(file, unit->name, &name);
        if (name)
                *ret_service = agent_find_meant(unit->agent, name);
        return r == -ENOMEM ? r : 0;
}

AgentUnit *agent_socket_service(const AgentUnit *unit) {
        AgentUnit *service;

        return find_service(unit, &service) == 0 ? service : NULL;
}

/* Has an update or its revert started the service in order to watch it? After a stop, it would pass
 * as having ended cleanly. */
static bool is_tried(const AgentUnit *unit) {
        const ScheduleRecord *assignment = agent_assignment(unit);

        return assignment && assignment->starts_once &&
               (assignment->healthy_ms > 0 || assignment->skips_jobs);
}

/* Was the service stopped for its socket, and must be started again? */
static bool must_return(const AgentUnit *unit) {
        return state_of(unit)->awaits_socket && (agent_unit_is_to_run(unit) || is_tried(unit));
}

/* Restarts the stopped services once all sockets have started, since a service may have several. */
static void release_services(const Agent *agent) {
        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node)
                if (state_of(unit)->has_stopped_service)
                        return;

        FOREACH_IN_MAP (AgentUnit, service, &agent->units, node) {
                if (!state_of(service)->awaits_socket)
                        continue;
                if (must_return(service))
                        service->done_generation = 0;
                state_of(service)->awaits_socket = false;
                agent_mark(service);
        }
}

/* A socket that is no longer to be started releases its service. */
static void socket_planned(AgentUnit *unit, AgentStep step) {
        if (!state_of(unit)->has_stopped_service || step == AGENT_STEP_START)
                return;
        state_of(unit)->has_stopped_service = false;
        release_services(unit->agent);
}

/* Is the service being started, other than in the socket's batch, which systemd puts in order? */
static bool starts_apart(const AgentUnit *service, AgentStep socket_step) {
        return service->op && agent_step_starts(service->op->step) &&
               (socket_step != AGENT_STEP_START || !service->is_gathered ||
                agent_unit_is_running(service));
}

static AgentStep socket_filter(AgentUnit *unit, AgentStep step) {
        AgentUnit *service;

        if (!agent_step_starts(step))
                return step;
        if (state_of(unit)->awaits_socket)
                return AGENT_STEP_NONE;
        if (!agent_unit_has_type(unit, ".socket"))
                return step;

        /* Retry later if the service is being started, since that may start the socket too. */
        if (find_service(unit, &service) < 0 || (service && starts_apart(service, step))) {
                agent_retry_later(unit);
                return AGENT_STEP_NONE;
        }
        if (!service || unit_name_is_template(service->name))
                return step;
        if (step == AGENT_STEP_RESTART)
                return AGENT_STEP_STOP;
        return agent_unit_is_running(service) && !agent_unit_is_running(unit) &&
                               unit->last_step != AGENT_STEP_STOP_SERVICE
                       ? AGENT_STEP_STOP_SERVICE
                       : step;
}

void agent_socket_resume(const AgentUnit *service) {
        FOREACH_IN_MAP (AgentUnit, unit, &service->agent->units, node) {
                if (!agent_unit_is_trigger(unit) || !streq(agent_unit_active(unit), "failed") ||
                    unit->why || !agent_needs_read(unit) ||
                    (agent_socket_service(unit) != service &&
                     !agent_needs_is_trigger(unit, service)))
                        continue;
                unit->done_generation = 0;
                agent_mark(unit);
        }
}

static int socket_begin(AgentOp *op) {
        AgentUnit *unit = op->unit, *service;
        int r;

        if (op->step != AGENT_STEP_STOP_SERVICE)
                return 0;
        r = find_service(unit, &service);
        if (r < 0 || !service)
                return r < 0 ? r : -ENOENT;
        r = host_unit_stop(unit->agent->host, &op->request, service->name, agent_op_on_host);
        if (r < 0)
                return r;

        state_of(unit)->has_stopped_service = state_of(service)->awaits_socket = true;
        agent_mark_state(service);
        return 1;
}

/* Reports the service's request as not done, so that the next fleetd starts it if this one cannot. */
static void socket_report(const AgentUnit *unit, StateRecord *state) {
        if (must_return(unit))
                state->generation = 0;
}

const AgentFeature socket_feature = {
        .phase = AGENT_PHASE_REPLACE,
        .unit_bytes = sizeof(UnitSocket),
        .planned = socket_planned,
        .filter = socket_filter,
        .begin = socket_begin,
        .report = socket_report,
};
