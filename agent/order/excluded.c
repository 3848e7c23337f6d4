/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: the units that an update stops by Conflicts=, as when a migration needs its service down.
 *
 * systemd names them when it queues the start, whichever units or aliases lie between. They get
 * STOP_CAUSE_CONFLICT, and the state of the started unit lists them (StateRecord.excluded):
 *
 *   a job lists them       the update's fleetctl starts them, since they may get another content first.
 *                          If the job leaves the machine before that, this file does.
 *   a service lists them   this file starts them once its request has ended, unless that would stop a
 *                          service in turn. The next update of the listing unit asks again.
 *
 * A unit stays in the list until the listing unit's next request, so that it is awaited even if it runs
 * again. The list also has units with STOP_CAUSE_OUTSIDE, of which fleetctl only warns: those whose
 * conflict lasts, and those that anything else stops during a job's run. */

#include "agent/core/step.h"
#include "agent/units/units.h"
#include "lib/base/log.h"
#include "lib/base/text.h"
#include "lib/unit/oneshot.h"

enum {
        EXCLUDED_MAX_BYTES = 64 * 1024, /* of a list, which goes into each report of its unit */
        RETURNS_MAX = 3, /* a return may stop further units, and those may stop the first again */
};

/* For the next fleetd, a link has the `by` of each unit with STOP_CAUSE_CONFLICT. */
static const char link_prefix[] = ".excluded=";

/* Does this file start the unit again? */
typedef enum Return {
        RETURN_NONE,
        RETURN_TO_ASK,  /* the host has yet to say whether its conflict lasts */
        RETURN_BLOCKED, /* it lasts */
        RETURN_DUE,     /* as soon as it is down */
} Return;

/* A unit as a member of a list. */
typedef struct Listed {
        uint32_t by;         /* mark_of() the unit that lists it, or 0 */
        StopCause cause : 3; /* as last seen here */
        Return next : 2;
        unsigned n_returns : 3; /* how many returns in a row have led to its stop */
} Listed;

/* The list of a unit. */
typedef struct Excluded {
        AgentUnit *unit;
        char *names;             /* owned; separated by spaces; or NULL */
        HostConflictQuery query; /* about a member with RETURN_TO_ASK; its name is owned, or NULL */
        bool is_asking;          /* some member may have RETURN_TO_ASK */
        AgentObject object;
} Excluded;

DEFINE_AGENT_STATE(has_recalled_of, bool, excluded_feature)
DEFINE_UNIT_STATE(listed_of, Listed, excluded_feature)
DEFINE_UNIT_OBJECT(excluded, Excluded, excluded_feature)

static uint32_t mark_of(const AgentUnit *unit) {
        return (uint32_t)(text_digest(0, unit->name, strlen(unit->name)) >> 32) ?: 1;
}

#define FOREACH_LISTED(other, unit)                                    \
        FOREACH_IN_MAP (AgentUnit, other, &(unit)->agent->units, node) \
                if (listed_of(other)->by != 0 && listed_of(other)->by == mark_of(unit))

static bool is_job(const AgentUnit *unit) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        return agent_unit_read(unit, &file) == 0 && unit_runs_once(file);
}

static bool is_by_update(const AgentUnit *unit) {
        const ScheduleRecord *assignment = agent_assignment(unit);

        return assignment && (assignment->update > 0 || assignment->awaits_runs);
}

/* Lists */

static void excluded_free(AgentUnit *unit) {
        Excluded *excluded = excluded_detach(unit);

        if (!excluded)
                return;
        host_cancel_query(unit->agent->host, &excluded->query);
        free((char *)excluded->query.name);
        free(excluded->names);
        free(excluded);
}

static void renew_list(AgentUnit *unit) {
        _cleanup_(buf_done) Buf names = buf_make(EXCLUDED_MAX_BYTES);
        Excluded *excluded;

        agent_mark_state(unit);
        FOREACH_LISTED (other, unit)
                if (buf_printf(&names, "%s%s", names.n_bytes > 0 ? " " : "", other->name) < 0)
                        log_unit(
                                LOG_WARNING, other->name,
                                "%s has stopped too many units to report them all; run: fleetctl start %s",
                                unit->name, other->name);
        if (names.n_bytes == 0) {
                excluded_free(unit);
                return;
        }
        excluded = excluded_of(unit) ?: calloc(1, sizeof(*excluded));
        if (!excluded)
                return;
        if (!excluded->unit)
                excluded_attach(unit, excluded);
        excluded->unit = unit;
        free(excluded->names);
        excluded->names = buf_take_string(&names);
}

static void renew_list_by_mark(Agent *agent, uint32_t mark) {
        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node)
                if (mark_of(unit) == mark)
                        renew_list(unit);
}

static void set_listed(AgentUnit *unit, uint32_t by, StopCause cause, Return next) {
        if (cause == STOP_CAUSE_CONFLICT || listed_of(unit)->cause == STOP_CAUSE_CONFLICT)
                agent_link_write_generation(unit, link_prefix,
                                            cause == STOP_CAUSE_CONFLICT ? by : 0);
        *listed_of(unit) = (Listed){ by, cause, next, listed_of(unit)->n_returns };
        unit->stop_cause = cause;
        agent_mark(unit);
}

static void on_conflict(HostRequest *request, const StrList *stopped) {
        AgentUnit *unit = container_of(request, AgentOp, request)->unit;
        const unsigned n_returns = listed_of(unit)->n_returns;

        FOREACH_IN_ARRAY (char *, name, stopped->items, stopped->n_items) {
                AgentUnit *other = agent_find_meant(unit->agent, *name);

                if (!other || !agent_unit_is_to_run(other))
                        continue;
                set_listed(other, mark_of(unit), STOP_CAUSE_CONFLICT, RETURN_NONE);
                listed_of(other)->n_returns = n_returns + (n_returns <= RETURNS_MAX);
        }
        renew_list(unit);
}

static int excluded_begin(AgentOp *op) {
        if (is_by_update(op->unit))
                op->request.on_conflict = on_conflict;
        return 0;
}

static AgentUnit *find_run_of_update(const Agent *agent) {
        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node)
                if (unit->job_kind != AGENT_JOB_NONE && unit->op && unit->op->request.on_conflict &&
                    agent_step_starts(unit->op->step))
                        return unit;
        return NULL;
}

/* Follows the causes that stop-cause.c has found. */
static void excluded_on_host_unit(AgentUnit *unit, const HostUnit *host_unit) {
        const Listed former = *listed_of(unit);
        const StopCause cause = unit->stop_cause;
        const AgentUnit *job;
        uint32_t by = former.by;

        (void)host_unit;
        if (cause == former.cause)
                return;
        job = cause == STOP_CAUSE_OUTSIDE ? find_run_of_update(unit->agent) : NULL;
        if (job || former.cause == STOP_CAUSE_OUTSIDE)
                by = job ? mark_of(job) : 0;
        set_listed(unit, by, cause, RETURN_NONE);
        if (by != former.by)
                renew_list_by_mark(unit->agent, by ?: former.by);
}

static void excluded_on_assignment(AgentUnit *unit, const ScheduleRecord *former) {
        if (agent_request(former) == agent_request(&unit->assignment))
                return;
        listed_of(unit)->n_returns = 0;
        if (!excluded_of(unit))
                return;
        FOREACH_LISTED (other, unit)
                if (other->stop_cause != STOP_CAUSE_CONFLICT &&
                    !(listed_of(other)->next == RETURN_BLOCKED && is_by_update(unit)))
                        set_listed(other, 0, other->stop_cause, RETURN_NONE);
        renew_list(unit);
}

static void excluded_turn(Agent *agent) {
        _cleanup_(strlist_done) StrList marks = { 0 };
        char target[NOTE_LINK_BYTES];

        if (*has_recalled_of(agent) || !agent_can_decide(agent))
                return;
        *has_recalled_of(agent) = true;
        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node) {
                if (!agent_link_read(unit, link_prefix, target))
                        continue;
                if (agent_progress(agent_unit_active(unit)) > 0)
                        agent_link_write(unit, link_prefix, NULL);
                else if (strlist_add_once(&marks, target) >= 0)
                        set_listed(unit, (uint32_t)strtoul(target, NULL, 10), STOP_CAUSE_CONFLICT,
                                   RETURN_NONE);
        }
        FOREACH_IN_ARRAY (char *, mark, marks.items, marks.n_items)
                renew_list_by_mark(agent, (uint32_t)strtoul(*mark, NULL, 10));
}

/* Returns */

static void excluded_request_done(AgentUnit *unit) {
        if (!excluded_of(unit) || !is_by_update(unit) || is_job(unit))
                return;
        FOREACH_LISTED (other, unit)
                if (other->stop_cause == STOP_CAUSE_CONFLICT ||
                    listed_of(other)->next == RETURN_BLOCKED)
                        listed_of(other)->next = RETURN_TO_ASK;
        excluded_of(unit)->is_asking = true;
        agent_mark_work(unit);
}

static void take_answer(AgentUnit *unit, bool lasts) {
        const Listed listed = *listed_of(unit);

        if (lasts || listed.n_returns > RETURNS_MAX)
                set_listed(unit, listed.by, STOP_CAUSE_OUTSIDE, RETURN_BLOCKED);
        else
                set_listed(unit, listed.by, STOP_CAUSE_CONFLICT, RETURN_DUE);
}

static void on_answer(HostConflictQuery *query, const HostConflict *answer) {
        AgentUnit *unit = container_of(query, Excluded, query)->unit;
        AgentUnit *other = agent_find(unit->agent, query->name);

        free((char *)TAKE(query->name));
        if (answer->status < 0)
                agent_retry_later(unit);
        else if (other && listed_of(other)->next == RETURN_TO_ASK)
                take_answer(other, answer->run);
        agent_mark_work(unit);
}

static void ask_next(AgentUnit *unit, Excluded *excluded) {
        FOREACH_LISTED (other, unit) {
                int r;

                if (listed_of(other)->next != RETURN_TO_ASK)
                        continue;
                excluded->query = (HostConflictQuery){ strdup(other->name), .done = on_answer,
                                                       .finds_service = true };
                r = excluded->query.name ? host_find_conflict(unit->agent->host, &excluded->query)
                                         : -ENOMEM;
                if (r > 0)
                        return;
                free((char *)TAKE(excluded->query.name));
                if (r < 0) {
                        agent_retry_later(unit);
                        return;
                }
                take_answer(other, false);
        }
        excluded->is_asking = false;
        agent_mark_state(unit);
}

/* conflicts.c lets the run finish that has stopped the unit. A oneshot may be a migration. */
static void start_again(AgentUnit *unit) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        listed_of(unit)->next = RETURN_NONE;
        if (!agent_unit_is_to_run(unit) || !agent_unit_is_done(unit) ||
            agent_unit_read(unit, &file) < 0 || unit_runs_once(file) ||
            unit_is_remaining_oneshot(file))
                return;
        unit->done_generation = 0;
        unit->skips_jobs = true;
        agent_mark_state(unit);
}

static bool excluded_update(AgentUnit *unit) {
        Excluded *excluded = excluded_of(unit);

        if (excluded && excluded->is_asking && !excluded->query.name && !timer_is_set(&unit->retry))
                ask_next(unit, excluded);
        if (listed_of(unit)->next == RETURN_DUE && !agent_unit_is_running(unit))
                start_again(unit);
        return true;
}

static bool excluded_ended(AgentUnit *unit, AgentStep step, AgentOutcome outcome) {
        (void)outcome;
        if (step != AGENT_STEP_FORGET)
                return false;
        if (unit->stop_cause == STOP_CAUSE_CONFLICT)
                set_listed(unit, 0, STOP_CAUSE_UNKNOWN, RETURN_NONE);
        if (!excluded_of(unit))
                return false;
        FOREACH_LISTED (other, unit)
                set_listed(other, 0, other->stop_cause,
                           other->stop_cause == STOP_CAUSE_CONFLICT ? RETURN_DUE : RETURN_NONE);
        excluded_free(unit);
        return false;
}

/* Until the host has answered, fleetctl could not tell which of the units to await. */
static void excluded_report(const AgentUnit *unit, StateRecord *state) {
        const Excluded *excluded = excluded_of(unit);

        state->excluded = excluded ? excluded->names : NULL;
        if (excluded && excluded->is_asking)
                state->generation = 0;
}

const AgentFeature excluded_feature = {
        .unit_bytes = sizeof(Listed),
        .agent_bytes = sizeof(bool),
        .on_assignment = excluded_on_assignment,
        .on_host_unit = excluded_on_host_unit,
        .turn = excluded_turn,
        .update = excluded_update,
        .begin = excluded_begin,
        .ended = excluded_ended,
        .request_done = excluded_request_done,
        .report = excluded_report,
        .close = excluded_free,
        .free = excluded_free,
};
