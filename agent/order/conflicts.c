/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: lets a run finish that a start would end because of Conflicts=, such as a backup that has
 * stopped its database.
 *
 * `fleetctl start` and `restart` end such a run, as systemctl does. An update waits for it, and so does
 * any start that the agent repeats by itself. A running unit keeps its process meanwhile, since its
 * stop is the first half of a restart (hold.c).
 *
 *   ASKING --no run--> CLEAR, until the step begins
 *      \--a run--> WAITING, and asks again every second --no run--> CLEAR
 *
 * The end of a run that is not fleet's is not reported, hence the repetition. */

#include "agent/core/step.h"
#include "agent/feature-table.h"
#include "lib/base/log.h"
#include "lib/model/readiness.h"

enum { ASK_AGAIN_US = US_PER_S };

typedef enum Stage {
        STAGE_ASKING,
        STAGE_WAITING,
        STAGE_CLEAR,
} Stage;

/* A unit whose next step is being checked, or has been. */
typedef struct Check {
        AgentUnit *unit;
        Stage stage;
        bool was_up; /* when the check began */
        HostConflictQuery query;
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
        timer_clear(&check->again);
        free(check->text);
        free(check);
}

static void check_end(AgentUnit *unit) {
        if (check_of(unit) && check_of(unit)->stage == STAGE_WAITING)
                agent_mark_state(unit);
        check_free(unit);
}

static void note_run(Check *check, const char *run) {
        char text[WAIT_FOR_TEXT_BYTES];

        wait_for_format_conflict(run, text);
        if (streq_optional(check->text, text))
                return;
        log_unit(LOG_INFO, check->unit->name, "%s %s", check->unit->name, text);
        free(check->text);
        check->text = strdup(text);
        check->stage = STAGE_WAITING;
        agent_mark_state(check->unit);
}

static void on_answer(HostConflictQuery *query, int status, const char *run) {
        Check *check = container_of(query, Check, query);

        if (run)
                note_run(check, run);
        if (run || status < 0) {
                timer_set_in(check->unit->agent->loop, &check->again, ASK_AGAIN_US);
                return;
        }
        if (check->stage == STAGE_WAITING)
                agent_mark_state(check->unit);
        check->stage = STAGE_CLEAR;
        agent_mark_work(check->unit);
}

static void ask(LoopTimer *timer) {
        Check *check = container_of(timer, Check, again);
        const int r = host_find_conflict(check->unit->agent->host, &check->query);

        if (r == 0)
                check->stage = STAGE_CLEAR;
        else if (r < 0)
                on_answer(&check->query, r, NULL);
}

static bool may_start(const AgentUnit *unit, AgentStep step) {
        return (agent_step_starts(step) || step == AGENT_STEP_STOP) && agent_assignment(unit) &&
               agent_assignment_starts(&unit->assignment) && unit->bar == AGENT_BAR_NONE;
}

/* A unit that is down and has a job only waits for its hold to end, and the run might wait for it. */
static bool must_check(const AgentUnit *unit, AgentStep step) {
        const HostUnit *host_unit = agent_host_unit(unit);

        return may_start(unit, step) &&
               (unit->assignment.update > 0 || unit->assignment.awaits_runs ||
                *was_done_of(unit)) &&
               !(host_unit && host_unit->has_job && !agent_unit_is_running(unit));
}

static AgentStep conflicts_filter(AgentUnit *unit, AgentStep step) {
        const bool is_up = agent_progress(agent_unit_active(unit)) > 0;
        Check *check = check_of(unit);

        if (!must_check(unit, step)) {
                check_end(unit);
                return step;
        }
        /* A run may have begun, and stopped the unit, while another feature deferred the step. */
        if (check && check->stage == STAGE_CLEAR && check->was_up && !is_up)
                check_free(unit);
        check = check_of(unit);
        if (!check) {
                check = malloc(sizeof(*check));
                if (!check) {
                        agent_retry_later(unit);
                        return AGENT_STEP_DEFER;
                }
                *check = (Check){ unit, .was_up = is_up, .query = { unit->name, on_answer },
                                  .again.fn = ask };
                check_attach(unit, check);
                ask(&check->again);
        }
        return check->stage == STAGE_CLEAR ? step : AGENT_STEP_DEFER;
}

static void conflicts_on_assignment(AgentUnit *unit, const ScheduleRecord *former) {
        if (agent_request(former) == agent_request(&unit->assignment))
                return;
        *was_done_of(unit) = false;
        check_end(unit);
}

static void note_done(AgentUnit *unit) {
        *was_done_of(unit) = agent_unit_is_done(unit);
}

static void conflicts_planned(AgentUnit *unit, AgentStep step) {
        if (!may_start(unit, step))
                check_end(unit);
}

static int conflicts_begin(AgentOp *op) {
        check_free(op->unit);
        return 0;
}

static void conflicts_report(const AgentUnit *unit, StateRecord *state) {
        if (!state->waits && check_of(unit) && check_of(unit)->stage == STAGE_WAITING)
                state->waits = check_of(unit)->text;
}

static unsigned conflicts_uses(const AgentUnit *unit) {
        return check_of(unit) && check_of(unit)->stage == STAGE_ASKING ? AGENT_USES_TIME : 0;
}

const AgentFeature conflicts_feature = {
        .unit_bytes = sizeof(bool),
        .on_assignment = conflicts_on_assignment,
        .adopt = note_done,
        .planned = conflicts_planned,
        .filter = conflicts_filter,
        .begin = conflicts_begin,
        .request_done = note_done,
        .report = conflicts_report,
        .uses = conflicts_uses,
        .close = check_free,
        .free = check_free,
};
