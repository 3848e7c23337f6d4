/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: lets a run finish that a start would end because of Conflicts=, such as a backup that has
 * stopped its database.
 *
 * `fleetctl start` and `restart` end such a run, as systemctl does. An update waits for it, and so does
 * any start that the agent repeats by itself. A running unit keeps its process meanwhile, since its
 * stop is the first half of a restart (hold.c). Its new content may add the dependency, so that is read
 * if any run is in progress. The start of a due unit also waits for a service that it would stop.
 *
 *   ASKING --no conflict--> CLEAR, until the step begins
 *     |  \--only other runs--> READING --> ASKING
 *     \--a conflict--> WAITING, and asks again every second: the end of a run may not be reported */

#include "agent/core/step.h"
#include "agent/order/assigned.h"
#include "agent/order/order.h"
#include "lib/base/log.h"
#include "lib/model/readiness.h"

constexpr uint64_t ASK_AGAIN_US = US_PER_S;
constexpr uint64_t ASK_LATER_US = 5 * US_PER_S; /* about a service, which may never end */

typedef enum Stage {
        STAGE_ASKING,
        STAGE_READING,
        STAGE_WAITING,
        STAGE_CLEAR,
} Stage;

/* A unit whose next step is being checked, or has been. */
typedef struct Check {
        AgentUnit *unit;
        Stage stage;
        bool is_run;   /* what it waits for; otherwise that is a service */
        bool was_up;   /* when the check began */
        uint64_t runs; /* digest_runs() when it last asked */
        HostConflictQuery query;
        AssignedFile assigned;
        LoopTimer again;
        char *text; /* owned; the reason to report, or NULL */
        AgentObject object;
} Check;

/* Has the unit's present request been carried out before? */
DEFINE_UNIT_STATE(was_done_of, bool, conflicts_feature)
DEFINE_UNIT_OBJECT(check, Check, conflicts_feature)

static void check_free(AgentUnit *unit) {
        Check *check = check_detach(unit);

        if (!check)
                return;
        host_cancel_query(unit->agent->host, &check->query);
        assigned_file_done(&check->assigned);
        timer_clear(&check->again);
        free(check->text);
        free(check);
}

static void check_end(AgentUnit *unit) {
        if (check_of(unit) && check_of(unit)->stage == STAGE_WAITING)
                agent_mark_state(unit);
        check_free(unit);
}

static void set_stage(Check *check, Stage stage) {
        if (check->stage == STAGE_WAITING || stage == STAGE_WAITING)
                agent_mark_state(check->unit);
        check->stage = stage;
}

static void note_run(Check *check, const char *run) {
        char text[WAIT_FOR_TEXT_BYTES];

        wait_for_format_conflict(run, text);
        if (check->stage == STAGE_WAITING && streq_optional(check->text, text))
                return;
        if (check->is_run)
                log_unit(LOG_INFO, check->unit->name, "%s %s", check->unit->name, text);
        else
                log_unit(LOG_WARNING, check->unit->name,
                         "%s stays down, since its start would stop %s (Conflicts=)",
                         check->unit->name, run);
        free(check->text);
        check->text = strdup(text);
        set_stage(check, STAGE_WAITING);
        agent_mark_work(check->unit);
}

/* Returns 0 or a negative errno. */
static int begin_reading(Check *check) {
        const int r = assigned_file_read(&check->assigned, check->unit);

        if (r == 0)
                set_stage(check, STAGE_READING);
        return r;
}

static void on_answer(HostConflictQuery *query, const HostConflict *answer) {
        Check *check = container_of(query, Check, query);
        int r = answer->status;

        check->is_run = answer->is_run;
        if (answer->run)
                note_run(check, answer->run);
        else if (r == 0 && answer->has_runs && !check->assigned.is_read &&
                 !agent_unit_has_content(check->unit))
                r = begin_reading(check);
        else if (r == 0) {
                set_stage(check, STAGE_CLEAR);
                agent_mark_work(check->unit);
        }
        if (answer->run || r < 0)
                timer_set_in(check->unit->agent->loop, &check->again,
                             answer->run && !answer->is_run ? ASK_LATER_US : ASK_AGAIN_US);
}

bool agent_is_by_update(const AgentUnit *unit) {
        const ScheduleRecord *assignment = agent_assignment(unit);
        const Agent *agent = unit->agent;

        return assignment &&
               (assignment->update > 0 || assignment->awaits_runs || unit->repeats_run ||
                unit->is_due || agent->recall ||
                (agent->earlier_lease == 0 && unit->assignment_revision <= agent->first_revision));
}

/* Stands for the jobs that are running or queued; 0 if there are none. A job in the present batch does
 * not count: it wins the conflict (HostRequest.goes_last). */
static uint64_t digest_runs(const Agent *agent) {
        uint64_t sum = 0;

        FOREACH_IN_MAP (const AgentUnit, unit, &agent->units, node)
                if (unit->op && unit->op->request.goes_last && !unit->is_gathered)
                        sum += agent_hash_mark(unit->name);
        return sum;
}

/* Returns false if no answer follows, since there can be no conflict. */
static bool ask(Check *check) {
        Agent *agent = check->unit->agent;
        int r;

        check->runs = digest_runs(agent);
        check->query.finds_service = check->unit->is_due;
        check->query.file = check->assigned.file;
        r = host_find_conflict(agent->host, &check->query);
        if (r == 0)
                set_stage(check, STAGE_CLEAR);
        else if (r < 0)
                timer_set_in(agent->loop, &check->again, ASK_AGAIN_US);
        return r != 0;
}

static void on_again(LoopTimer *timer) {
        Check *check = container_of(timer, Check, again);

        if (!ask(check))
                agent_mark_work(check->unit);
}

/* A stop is part of a start only the first time that a request is carried out. */
static bool must_check(const AgentUnit *unit, AgentStep step) {
        const ScheduleRecord *assignment = agent_assignment(unit);

        if (unit->is_due)
                return agent_step_starts(step);
        if (!assignment || !agent_assignment_starts(assignment) || unit->bar != AGENT_BAR_NONE)
                return false;
        if (*was_done_of(unit))
                return agent_step_starts(step);
        if (assignment->update > 0 || assignment->awaits_runs)
                return agent_step_starts(step) || step == AGENT_STEP_STOP;
        /* A boot has many oneshots and many starts, so only the jobs of fleet count then. */
        return agent_step_starts(step) && agent_is_by_update(unit) && digest_runs(unit->agent) != 0;
}

/* A run may have begun while another feature deferred the step. One that is not fleet's shows only in
 * that it has stopped the unit. */
static bool is_outdated(const Check *check, bool is_up) {
        if (check->assigned.error < 0)
                return true;
        return check->stage == STAGE_CLEAR &&
               ((check->was_up && !is_up) || check->runs != digest_runs(check->unit->agent));
}

static AgentStep conflicts_filter(AgentUnit *unit, AgentStep step) {
        const bool is_up = agent_progress(agent_unit_active(unit)) > 0;
        Check *check = check_of(unit);

        if (check && (!must_check(unit, step) || is_outdated(check, is_up)))
                check_end(unit);
        if (!must_check(unit, step))
                return step;

        check = check_of(unit);
        if (!check) {
                check = malloc(sizeof(*check));
                if (!check) {
                        agent_retry_later(unit);
                        return AGENT_STEP_DEFER;
                }
                *check = (Check){ unit, .was_up = is_up, .query = { unit->name, .done = on_answer },
                                  .again.fn = on_again };
                check_attach(unit, check);
                (void)ask(check);
        } else if (check->stage == STAGE_READING && check->assigned.is_read) {
                set_stage(check, STAGE_ASKING);
                (void)ask(check);
        }
        return check->stage == STAGE_CLEAR ? step : AGENT_STEP_DEFER;
}

AgentConflict agent_conflict_of_start(const AgentUnit *unit) {
        const Check *check = check_of(unit);

        if (unit->op || !must_check(unit, AGENT_STEP_START))
                return AGENT_CONFLICT_NONE;
        if (!check || check->stage < STAGE_WAITING || is_outdated(check, false))
                return AGENT_CONFLICT_UNKNOWN;
        return check->stage == STAGE_CLEAR ? AGENT_CONFLICT_NONE : AGENT_CONFLICT_FOUND;
}

DueState agent_conflict_state(const AgentUnit *unit) {
        if (!check_of(unit) || check_of(unit)->stage != STAGE_WAITING)
                return DUE_NONE;
        return check_of(unit)->is_run ? DUE_RUN : DUE_CONFLICT;
}

AgentConflict agent_check_start(AgentUnit *unit) {
        (void)conflicts_filter(unit, AGENT_STEP_START);
        return agent_conflict_of_start(unit);
}

static void conflicts_on_assignment(AgentUnit *unit, const ScheduleRecord *former) {
        const bool is_new = agent_request(former) != agent_request(&unit->assignment);

        *was_done_of(unit) &= !is_new;
        if (is_new || !streq(former->file, unit->assignment.file))
                check_end(unit);
}

static void note_done(AgentUnit *unit) {
        *was_done_of(unit) = agent_unit_is_done(unit);
}

static int conflicts_begin(AgentOp *op) {
        check_free(op->unit);
        op->request.goes_last = op->unit->job_kind != AGENT_JOB_NONE &&
                                agent_step_starts(op->step) && agent_is_by_update(op->unit);
        return 0;
}

static void conflicts_report(const AgentUnit *unit, StateRecord *state) {
        if (state->waits || !check_of(unit) || check_of(unit)->stage != STAGE_WAITING ||
            !check_of(unit)->is_run)
                return;
        state->waits = check_of(unit)->text;
        state->wait_cause = state->waits ? WAIT_CAUSE_CONFLICT : WAIT_CAUSE_NONE;
}

static unsigned conflicts_uses(const AgentUnit *unit) {
        return check_of(unit) && check_of(unit)->stage < STAGE_WAITING ? AGENT_USES_TIME : 0;
}

const AgentFeature conflicts_feature = {
        .phase = AGENT_PHASE_RECHECK,
        .unit_bytes = sizeof(bool),
        .on_assignment = conflicts_on_assignment,
        .adopt = note_done,
        .filter = conflicts_filter,
        .begin = conflicts_begin,
        .request_done = note_done,
        .report = conflicts_report,
        .uses = conflicts_uses,
        .close = check_free,
        .free = check_free,
};
