/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: the units that an update stops by Conflicts=, as when a migration needs its service down.
 *
 * systemd names them when it queues the start, whichever units or aliases lie between. They get
 * STOP_CAUSE_JOB, and the state of the started unit lists them (StateRecord.excluded). The update's
 * fleetctl starts them again, since only it knows whether they get another content first. If the
 * listing unit leaves the machine before that, this file starts them.
 *
 * A unit stays in the list until the listing unit's next request, so that it is awaited even if
 * OnSuccess= has started it. The list also has units with STOP_CAUSE_OUTSIDE, of which fleetctl only
 * warns: those that conflict with a service, and those that anything else stops during a job's run. */

#include "agent/core/step.h"
#include "agent/units/units.h"
#include "lib/base/log.h"
#include "lib/base/text.h"
#include "lib/unit/oneshot.h"

enum { EXCLUDED_MAX_BYTES = 64 * 1024 }; /* of a list, which goes into each report of its unit */

/* For the next fleetd, a link has the `by` of each unit with STOP_CAUSE_JOB. */
static const char link_prefix[] = ".excluded=";

/* A unit as a member of a list. */
typedef struct Listed {
        uint32_t by : 28;    /* mark_of() the unit that lists it, or 0 */
        StopCause cause : 3; /* as last seen here */
} Listed;

typedef struct Excluded {
        char *names; /* owned; separated by spaces */
        AgentObject object;
} Excluded;

DEFINE_AGENT_STATE(has_recalled_of, bool, excluded_feature)
DEFINE_UNIT_STATE(listed_of, Listed, excluded_feature)
DEFINE_UNIT_OBJECT(excluded, Excluded, excluded_feature)

static uint32_t mark_of(const AgentUnit *unit) {
        return (uint32_t)(text_digest(0, unit->name, strlen(unit->name)) >> 36) ?: 1;
}

static void excluded_free(AgentUnit *unit) {
        Excluded *excluded = excluded_detach(unit);

        if (excluded)
                free(excluded->names);
        free(excluded);
}

static void renew_list(AgentUnit *unit) {
        _cleanup_(buf_done) Buf names = buf_make(EXCLUDED_MAX_BYTES);
        const uint32_t mark = mark_of(unit);
        Excluded *excluded;

        excluded_free(unit);
        agent_mark_state(unit);
        FOREACH_IN_MAP (const AgentUnit, other, &unit->agent->units, node)
                if (listed_of(other)->by == mark &&
                    buf_printf(&names, "%s%s", names.n_bytes > 0 ? " " : "", other->name) < 0)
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

static void renew_list_by_mark(Agent *agent, uint32_t mark) {
        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node)
                if (mark_of(unit) == mark)
                        renew_list(unit);
}

static void set_listed(AgentUnit *unit, uint32_t by, StopCause cause) {
        if (cause == STOP_CAUSE_JOB || listed_of(unit)->cause == STOP_CAUSE_JOB)
                agent_link_write_generation(unit, link_prefix, cause == STOP_CAUSE_JOB ? by : 0);
        *listed_of(unit) = (Listed){ by, cause };
        unit->stop_cause = cause;
        agent_mark_state(unit);
}

/* Which conflict has stopped them? */

/* Does the unit's own file have Conflicts= on this name, or with NULL on any unit of its machine? */
static bool names_conflict(const AgentUnit *unit, const char *name) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(strlist_done) StrList names = { 0 };

        if (agent_unit_read(unit, &file) == 0)
                (void)unit_read_named(file, DIRECTIVE_EXCLUDES, unit->name, &names);
        strlist_remove(&names, "shutdown.target");
        return name ? unit_is_among(&names, name) : names.n_items > 0;
}

static bool is_job(const AgentUnit *unit) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        return unit && agent_unit_read(unit, &file) == 0 && unit_runs_once(file);
}

/* A service may pull in a job. But if it has a conflict itself, their start would stop it. */
static bool is_by_job(const AgentUnit *unit, const HostTransaction *transaction) {
        const StrList *started = &transaction->started, *stopped = &transaction->stopped;

        if (is_job(unit))
                return true;
        if (names_conflict(unit, NULL))
                return false;
        FOREACH_IN_ARRAY (char *, name, stopped->items, stopped->n_items) {
                const AgentUnit *other = agent_find_meant(unit->agent, *name);

                if (other && names_conflict(other, unit->name))
                        return false;
        }
        FOREACH_IN_ARRAY (char *, name, started->items, started->n_items)
                if (is_job(agent_find_meant(unit->agent, *name)))
                        return true;
        return false;
}

static void on_conflict(HostRequest *request, const HostTransaction *transaction) {
        AgentUnit *unit = container_of(request, AgentOp, request)->unit;
        const StopCause cause = is_by_job(unit, transaction) ? STOP_CAUSE_JOB : STOP_CAUSE_OUTSIDE;

        FOREACH_IN_ARRAY (char *, name, transaction->stopped.items, transaction->stopped.n_items) {
                AgentUnit *other = agent_find_meant(unit->agent, *name);

                /* Somebody else may be stopping it already. */
                if (other && agent_unit_is_to_run(other) && other->stop_cause != STOP_CAUSE_OUTSIDE)
                        set_listed(other, mark_of(unit), cause);
        }
        renew_list(unit);
}

/* Hooks */

static int excluded_begin(AgentOp *op) {
        const ScheduleRecord *assignment = agent_assignment(op->unit);

        if (assignment && (assignment->update > 0 || assignment->awaits_runs))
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
        set_listed(unit, by, cause);
        if (by != former.by)
                renew_list_by_mark(unit->agent, by ?: former.by);
}

static void excluded_on_assignment(AgentUnit *unit, const ScheduleRecord *former) {
        if (!excluded_of(unit) || agent_request(former) == agent_request(&unit->assignment))
                return;
        FOREACH_IN_MAP (AgentUnit, other, &unit->agent->units, node)
                if (listed_of(other)->by == mark_of(unit) && other->stop_cause != STOP_CAUSE_JOB)
                        listed_of(other)->by = 0;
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
                        set_listed(unit, (uint32_t)strtoul(target, NULL, 10), STOP_CAUSE_JOB);
        }
        FOREACH_IN_ARRAY (char *, mark, marks.items, marks.n_items)
                renew_list_by_mark(agent, (uint32_t)strtoul(*mark, NULL, 10));
}

static bool excluded_ended(AgentUnit *unit, AgentStep step, AgentOutcome outcome) {
        (void)outcome;
        if (step != AGENT_STEP_FORGET)
                return false;
        if (unit->stop_cause == STOP_CAUSE_JOB)
                set_listed(unit, 0, STOP_CAUSE_UNKNOWN);
        if (!excluded_of(unit))
                return false;
        FOREACH_IN_MAP (AgentUnit, other, &unit->agent->units, node) {
                if (listed_of(other)->by != mark_of(unit))
                        continue;
                listed_of(other)->by = 0;
                if (other->stop_cause == STOP_CAUSE_JOB && agent_unit_is_to_run(other) &&
                    agent_unit_is_done(other) && !is_job(other)) {
                        other->done_generation = 0;
                        other->skips_jobs = true;
                        agent_mark(other);
                }
        }
        excluded_free(unit);
        return false;
}

static void excluded_report(const AgentUnit *unit, StateRecord *state) {
        state->excluded = excluded_of(unit) ? excluded_of(unit)->names : NULL;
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
