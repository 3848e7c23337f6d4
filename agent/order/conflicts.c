/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: lets a run finish that a start would end because of Conflicts=, such as a backup that has
 * stopped its database; or that systemd would restart along with the unit, such as a migration.
 *
 * `fleetctl start` and `restart` end such a run, as systemctl does. An update waits for it, and so does
 * any start that the agent repeats by itself. A running unit keeps its process meanwhile, since its
 * stop is the first half of a restart (hold.c). Its new content may add the dependency, so that is read
 * if any run is in progress. The start of a due unit also waits for a service that it would stop.
 *
 * A run that needs the unit holds it up only while the unit works: otherwise the run may be waiting for
 * the new content. The units that need it keep their processes, too, so that it is updated first.
 *
 *   ASKING --no conflict--> CLEAR, until the step begins
 *     |  \--only other runs--> READING --> ASKING
 *     \--a conflict--> WAITING, and asks again every second: the end of a run may not be reported */

#include "agent/core/state.h"
#include "agent/core/step.h"
#include "agent/order/assigned.h"
#include "agent/order/order.h"
#include "agent/units/units.h"
#include "lib/base/log.h"
#include "lib/model/health.h"
#include "lib/model/readiness.h"

constexpr uint64_t ASK_AGAIN_US = US_PER_S;
constexpr uint64_t ASK_LATER_US = 5 * US_PER_S; /* about a service, which may never end */

typedef enum Stage {
        STAGE_ASKING,
        STAGE_READING,
        STAGE_WAITING,
        STAGE_CLEAR,
} Stage;

/* What a check waits for. */
typedef enum Obstacle {
        OBSTACLE_SERVICE,
        OBSTACLE_RUN,       /* by Conflicts= */
        OBSTACLE_DEPENDENT, /* a run that needs the unit */
        OBSTACLE_NEEDED,    /* a unit that it needs has OBSTACLE_DEPENDENT */
} Obstacle;

/* A unit whose next step is being checked, or has been. */
typedef struct Check {
        AgentUnit *unit;
        Stage stage;
        Obstacle obstacle;
        bool is_restart; /* the step ends the unit's process for an update */
        bool has_runs;   /* as in the last answer */
        bool was_up;     /* when the check began */
        uint64_t runs;   /* digest_runs() when it last asked */
        HostConflictQuery query;
        AssignedFile assigned;
        LoopTimer again;
        char *text; /* owned; the reason to report, or NULL */
        AgentObject object;
} Check;

/* Has the unit's present request been carried out before? */
DEFINE_UNIT_STATE(was_done_of, bool, conflicts_feature)
DEFINE_UNIT_OBJECT(check, Check, conflicts_feature)

static bool waits_for(const AgentUnit *unit, Obstacle obstacle) {
        const Check *check = check_of(unit);

        return check && check->stage == STAGE_WAITING && check->obstacle == obstacle;
}

static bool waits_for_dependent(const AgentUnit *unit) {
        return waits_for(unit, OBSTACLE_DEPENDENT);
}

static void wake_followers(const AgentUnit *unit) {
        if (!waits_for_dependent(unit))
                return;
        FOREACH_IN_MAP (AgentUnit, other, &unit->agent->units, node)
                if (waits_for(other, OBSTACLE_NEEDED))
                        agent_mark_work(other);
}

static void check_free(AgentUnit *unit) {
        Check *check;

        wake_followers(unit);
        check = check_detach(unit);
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
        wake_followers(check->unit);
        check->stage = stage;
}

static void note_run(Check *check, const char *run, Obstacle obstacle) {
        char text[WAIT_FOR_TEXT_BYTES];

        wait_for_format_conflict(run, obstacle == OBSTACLE_DEPENDENT, text);
        if (waits_for(check->unit, obstacle) && streq_optional(check->text, text))
                return;
        if (obstacle != OBSTACLE_SERVICE)
                log_unit(LOG_INFO, check->unit->name, "%s %s", check->unit->name, text);
        else
                log_unit(LOG_WARNING, check->unit->name,
                         "%s stays down, since its start would stop %s (Conflicts=)",
                         check->unit->name, run);
        free(check->text);
        check->text = strdup(text);
        set_stage(check, STAGE_WAITING);
        check->obstacle = obstacle;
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

        check->has_runs = answer->has_runs;
        if (answer->run && answer->is_along)
                note_run(check, answer->run, OBSTACLE_DEPENDENT);
        else if (answer->run)
                note_run(check, answer->run, answer->is_run ? OBSTACLE_RUN : OBSTACLE_SERVICE);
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

static bool has_lasted(const AgentUnit *unit) {
        const StateRecord state = agent_current_state(unit);
        const uint64_t now_s = env_wall_us(loop_env(unit->agent->loop)) / US_PER_S;
        const uint64_t up_s = now_s > state.facts.since_s ? now_s - state.facts.since_s : 0;

        return health_left_ms(&state, 0, up_s * 1000) == 0;
}

/* Returns false if no answer follows, since there can be no conflict. */
static bool ask(Check *check) {
        Agent *agent = check->unit->agent;
        int r;

        check->runs = digest_runs(agent);
        check->query.finds_service = check->unit->is_due;
        check->query.finds_dependent = check->is_restart && has_lasted(check->unit);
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

static bool restarts_for_update(const AgentUnit *unit, AgentStep step) {
        return (step == AGENT_STEP_STOP || step == AGENT_STEP_RESTART) &&
               (unit->assignment.update > 0 || unit->assignment.awaits_runs);
}

/* systemd keeps the order of two requests only if it gets them together. */
static void follow_needed(Check *check) {
        const AgentUnit *needed;

        if (!check->query.finds_dependent || !check->has_runs ||
            (check->stage != STAGE_CLEAR && !waits_for(check->unit, OBSTACLE_NEEDED)))
                return;
        needed = agent_find_needed(check->unit, waits_for_dependent);
        set_stage(check, needed ? STAGE_WAITING : STAGE_CLEAR);
        check->obstacle = OBSTACLE_NEEDED;
        free(TAKE(check->text));
        if (needed && check_of(needed)->text)
                check->text = strdup(check_of(needed)->text);
}

static AgentStep conflicts_filter(AgentUnit *unit, AgentStep step) {
        const bool is_up = agent_progress(agent_unit_active(unit)) > 0;
        const bool is_restart = restarts_for_update(unit, step);
        Check *check = check_of(unit);

        if (check && (!must_check(unit, step) || is_outdated(check, is_up) ||
                      check->is_restart != is_restart))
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
                *check = (Check){ unit, .is_restart = is_restart, .was_up = is_up,
                                  .query = { unit->name, .done = on_answer },
                                  .again.fn = on_again };
                check_attach(unit, check);
                (void)ask(check);
        } else if (check->stage == STAGE_READING && check->assigned.is_read) {
                set_stage(check, STAGE_ASKING);
                (void)ask(check);
        }
        follow_needed(check);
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
        return waits_for(unit, OBSTACLE_SERVICE) ? DUE_CONFLICT : DUE_RUN;
}

AgentConflict agent_check_step(AgentUnit *unit, AgentStep step) {
        if (conflicts_filter(unit, step) == step)
                return AGENT_CONFLICT_NONE;
        return check_of(unit) && check_of(unit)->stage == STAGE_WAITING ? AGENT_CONFLICT_FOUND
                                                                        : AGENT_CONFLICT_UNKNOWN;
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
            waits_for(unit, OBSTACLE_SERVICE))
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
