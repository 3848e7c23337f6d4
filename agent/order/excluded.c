/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: the units that an update stops by Conflicts=, as when a migration needs its service down.
 *
 * systemd names them when it queues the start, whichever units or aliases lie between. They get
 * STOP_CAUSE_CONFLICT, and the state of the started unit lists them (StateRecord.excluded):
 *
 *   a job lists them       the update's fleetctl starts them, since they may get another content first
 *   a service lists them   return.c starts them once its request has ended
 *
 * A socket lists the units that stop with its service in the same way (units/socket.c).
 *
 * A unit stays in the list until the listing unit's next request, so that it is awaited even if it runs
 * again. The list also has units with STOP_CAUSE_OUTSIDE: those whose conflict lasts, which
 * are reported as STOP_CAUSE_BLOCKED, and those that anything else stops during a job's run. */

#include <inttypes.h>
#include <stdio.h>

#include "agent/core/step.h"
#include "agent/order/excluded.h"
#include "agent/units/units.h"
#include "lib/base/log.h"
#include "lib/base/text.h"

enum { EXCLUDED_MAX_BYTES = 64 * 1024 }; /* of a list, which goes into each report of its unit */

/* For the next fleetd, a link has the `by` and `next` of each unit that a conflict keeps down. */
static const char link_prefix[] = ".excluded=";

/* The list of a unit. */
typedef struct Excluded {
        char *names; /* owned; separated by spaces */
        AgentObject object;
} Excluded;

DEFINE_AGENT_STATE(has_recalled_of, bool, excluded_feature)
DEFINE_UNIT_STATE(listed_of, Listed, excluded_feature)
DEFINE_UNIT_OBJECT(excluded, Excluded, excluded_feature)

Listed excluded_get(const AgentUnit *unit) {
        return *listed_of(unit);
}

uint32_t excluded_mark(const AgentUnit *unit) {
        return (uint32_t)(text_digest(0, unit->name, strlen(unit->name)) >> 32) ?: 1;
}

bool excluded_has_list(const AgentUnit *unit) {
        return excluded_of(unit);
}

AgentUnit *excluded_find_lister(Agent *agent, uint32_t by) {
        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node)
                if (by != 0 && excluded_mark(unit) == by)
                        return unit;
        return NULL;
}

/* Did the unit get its request before the machine booted? Then no command waits for it. */
static bool is_from_boot(const AgentUnit *unit) {
        const Agent *agent = unit->agent;

        return agent->recall ||
               (agent->earlier_lease == 0 && unit->assignment_revision <= agent->first_revision);
}

bool excluded_is_by_update(const AgentUnit *unit) {
        const ScheduleRecord *assignment = agent_assignment(unit);

        return assignment &&
               (assignment->update > 0 || assignment->awaits_runs ||
                listed_of(unit)->n_returns > 0 || is_from_boot(unit) || unit->repeats_run);
}

static void excluded_free(AgentUnit *unit) {
        Excluded *excluded = excluded_detach(unit);

        if (excluded)
                free(excluded->names);
        free(excluded);
}

void excluded_renew_list(AgentUnit *unit) {
        _cleanup_(buf_done) Buf names = buf_make(EXCLUDED_MAX_BYTES);
        Excluded *excluded;

        if (!unit)
                return;
        excluded_free(unit);
        agent_mark_state(unit);
        FOREACH_LISTED (other, unit)
                if (buf_printf(&names, "%s%s", names.n_bytes > 0 ? " " : "", other->name) < 0)
                        log_unit(
                                LOG_WARNING, other->name,
                                "%s has stopped too many units to report them all; run: fleetctl start %s",
                                unit->name, other->name);
        excluded = names.n_bytes > 0 ? malloc(sizeof(*excluded)) : NULL;
        if (!excluded)
                return;
        excluded->names = buf_take_string(&names);
        excluded_attach(unit, excluded);
}

static bool has_link(const Listed *listed) {
        return listed->cause == STOP_CAUSE_CONFLICT || listed->next != RETURN_NONE;
}

void excluded_set(AgentUnit *unit, uint32_t by, StopCause cause, Return next) {
        const Listed listed = { by, cause, next, listed_of(unit)->n_returns };
        char target[NOTE_LINK_BYTES];

        (void)snprintf(target, sizeof(target), "%" PRIu32 " %u", by, (unsigned)next);
        if (has_link(&listed) || has_link(listed_of(unit)))
                agent_link_write(unit, link_prefix, has_link(&listed) ? target : NULL);
        if (listed_of(unit)->next == RETURN_TO_ASK && listed_of(unit)->by != 0) {
                AgentUnit *lister = excluded_find_lister(unit->agent, listed_of(unit)->by);

                if (lister)
                        agent_mark_state(lister);
        }
        *listed_of(unit) = listed;
        unit->stop_cause = cause;
        agent_mark(unit);
}

/* Must the agent start `other` again, since no fleetctl may be waiting for the job? So it is if that
 * runs again after a boot or a failover, or on a machine that has joined. */
static bool is_left_to_agent(const AgentUnit *other, const AgentUnit *job) {
        if (job->job_kind == AGENT_JOB_NONE)
                return false;
        return is_from_boot(job) || job->repeats_run ||
               (job->job_kind == AGENT_JOB_GLOBAL &&
                other->assignment_revision >= job->assignment_revision);
}

static void on_conflict(HostRequest *request, const StrList *stopped) {
        AgentUnit *unit = container_of(request, AgentOp, request)->unit;
        const unsigned n_returns = listed_of(unit)->n_returns;

        FOREACH_IN_ARRAY (char *, name, stopped->items, stopped->n_items) {
                AgentUnit *other = agent_find_meant(unit->agent, *name);

                if (!other)
                        continue;
                /* The host may have yet to report its start, which would pass for its return. */
                other->was_up = agent_progress(agent_unit_active(other)) > 0;
                /* A socket's service does not return, but its next content must be tried. */
                if (!agent_unit_is_to_run(other) && !other->op && agent_unit_is_running(other))
                        excluded_set(other, 0, STOP_CAUSE_CONFLICT, RETURN_NONE);
                if (!agent_unit_is_to_run(other))
                        continue;
                excluded_set(other, excluded_mark(unit), STOP_CAUSE_CONFLICT,
                             is_left_to_agent(other, unit) ? RETURN_DUE : RETURN_NONE);
                listed_of(other)->n_returns = n_returns + (n_returns <= RETURNS_MAX);
        }
        excluded_renew_list(unit);
}

static int excluded_begin(AgentOp *op) {
        const AgentUnit *unit = op->unit;

        if (!excluded_is_by_update(unit))
                return 0;
        op->request.on_conflict = on_conflict;
        op->request.goes_last = unit->job_kind != AGENT_JOB_NONE && agent_step_starts(op->step);
        /* As when it gets a socket. No start follows that would bring the other units back. */
        op->request.reports_stop |= op->step == AGENT_STEP_STOP && unit->assignment.update > 0 &&
                                    !agent_assignment_starts(&unit->assignment) &&
                                    unit->bar == AGENT_BAR_NONE &&
                                    agent_progress(agent_unit_active(unit)) == 2;
        return 0;
}

void agent_excluded_watch_stop(AgentOp *op) {
        op->request.reports_stop = true;
        (void)excluded_begin(op);
}

bool excluded_is_run(const AgentUnit *unit) {
        return unit->job_kind != AGENT_JOB_NONE && unit->op && unit->op->request.on_conflict &&
               agent_step_starts(unit->op->step);
}

static const AgentUnit *find_run(const Agent *agent) {
        FOREACH_IN_MAP (const AgentUnit, unit, &agent->units, node)
                if (excluded_is_run(unit))
                        return unit;
        return NULL;
}

/* Follows the causes that stop-cause.c has found. */
static void excluded_on_host_unit(AgentUnit *unit, const HostUnit *) {
        const Listed former = *listed_of(unit);
        const StopCause cause = unit->stop_cause;
        const AgentUnit *job;
        uint32_t by = former.by;

        if (cause == former.cause)
                return;
        job = cause == STOP_CAUSE_OUTSIDE ? find_run(unit->agent) : NULL;
        if (job || former.cause == STOP_CAUSE_OUTSIDE)
                by = job ? excluded_mark(job) : 0;
        excluded_set(unit, by, cause, RETURN_NONE);
        if (by != former.by)
                excluded_renew_list(excluded_find_lister(unit->agent, by ?: former.by));
}

static void excluded_on_assignment(AgentUnit *unit, const ScheduleRecord *former) {
        if (agent_request(former) == agent_request(&unit->assignment))
                return;
        listed_of(unit)->n_returns = 0;
        if (has_link(listed_of(unit)) && agent_assignment(unit) && !agent_unit_is_to_run(unit))
                excluded_set(unit, 0, STOP_CAUSE_UNKNOWN, RETURN_NONE);
        if (!excluded_of(unit))
                return;
        FOREACH_LISTED (other, unit)
                if (!has_link(listed_of(other)))
                        listed_of(other)->by = 0;
        excluded_renew_list(unit);
}

static void recall(AgentUnit *unit) {
        char target[NOTE_LINK_BYTES], *rest;
        uint32_t by;
        Return next;

        if (!agent_link_read(unit, link_prefix, target))
                return;
        by = (uint32_t)strtoul(target, &rest, 10);
        next = (Return)(strtoul(rest, NULL, 10) % (RETURN_DUE + 1));
        if (agent_progress(agent_unit_active(unit)) > 0)
                agent_link_write(unit, link_prefix, NULL);
        else
                excluded_set(unit, by,
                             next == RETURN_BLOCKED ? STOP_CAUSE_OUTSIDE : STOP_CAUSE_CONFLICT,
                             next);
}

static void excluded_turn(Agent *agent) {
        if (*has_recalled_of(agent) || !agent_can_decide(agent))
                return;
        *has_recalled_of(agent) = true;
        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node)
                recall(unit);
        FOREACH_IN_MAP (const AgentUnit, unit, &agent->units, node) {
                AgentUnit *lister = listed_of(unit)->by
                                            ? excluded_find_lister(agent, listed_of(unit)->by)
                                            : NULL;

                if (lister && !excluded_of(lister))
                        excluded_renew_list(lister);
        }
}

static bool excluded_ended(AgentUnit *unit, AgentStep step, AgentOutcome) {
        if (step != AGENT_STEP_FORGET)
                return false;
        if (has_link(listed_of(unit)))
                excluded_set(unit, 0, STOP_CAUSE_UNKNOWN, RETURN_NONE);
        if (!excluded_of(unit))
                return false;
        FOREACH_LISTED (other, unit) {
                listed_of(other)->by = 0;
                if (has_link(listed_of(other)))
                        excluded_set(other, 0, STOP_CAUSE_CONFLICT, RETURN_DUE);
        }
        excluded_free(unit);
        return false;
}

static void excluded_report(const AgentUnit *unit, StateRecord *state) {
        if (listed_of(unit)->next == RETURN_BLOCKED)
                state->stop_cause = STOP_CAUSE_BLOCKED;
        if (!excluded_of(unit))
                return;
        state->excluded = excluded_of(unit)->names;
        /* Until the host has answered, fleetctl could not tell which of the units to await. */
        FOREACH_LISTED (other, unit)
                if (listed_of(other)->next == RETURN_TO_ASK)
                        state->generation = 0;
}

const AgentFeature excluded_feature = {
        .unit_bytes = sizeof(Listed),
        .agent_bytes = sizeof(bool),
        .on_assignment = excluded_on_assignment,
        .on_host_unit = excluded_on_host_unit,
        .turn = excluded_turn,
        .begin = excluded_begin,
        .ended = excluded_ended,
        .report = excluded_report,
        .free = excluded_free,
};
