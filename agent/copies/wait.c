/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: waiting for other machines. This is what await-predecessor.c (before a unit starts here)
 * and handover.c (before it stops here) share: a few watched records, and a text in the unit's state
 * that says what it waits for. Jobs and timers use CopyWatch, too. */

#include "agent/copies/wait.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>

/* Longer than an agent takes to report a unit it works on. */
constexpr uint64_t COPY_ABSENT_US = US_PER_S;

DEFINE_UNIT_OBJECT(wait, AgentWait, wait_feature)

void copy_watch_note(CopyWatch *watch, size_t machine, const Record *record) {
        assert(machine < SCHEDULE_AFTER_MAX);
        assert(record->key.kind == RECORD_STATE);

        watch->seen |= 1U << machine;
        if (record->is_deleted)
                watch->present &= ~(1U << machine);
        else
                watch->present |= 1U << machine;
}

bool copy_watch_is_gone(CopyWatch *watch, size_t n_machines, Loop *loop, LoopTimer *timer) {
        if (watch->first_us == 0)
                watch->first_us = loop_now_us(loop);

        timer_clear(timer);
        if (watch->present != 0)
                return false;
        if (watch->seen == (1U << n_machines) - 1 ||
            loop_now_us(loop) >= watch->first_us + COPY_ABSENT_US)
                return true;
        timer_set_at(loop, timer, watch->first_us + COPY_ABSENT_US);
        return false;
}

AgentWait *agent_wait(const AgentUnit *unit) {
        return wait_of(unit);
}

bool agent_must_wait(const AgentUnit *unit) {
        return unit->assignment_state == AGENT_ASSIGNMENT_KNOWN &&
               unit->assignment.after.n_items > 0 && unit->move != AGENT_MOVE_OVER;
}

void agent_wait_begin(AgentWait *wait) {
        assert(!agent_wait(wait->unit));

        wait_attach(wait->unit, wait);
}

void agent_wait_say(AgentWait *wait, const char *format, ...) {
        char text[sizeof(wait->text)];
        va_list arguments;

        va_start(arguments, format);
        (void)vsnprintf(text, sizeof(text), format, arguments);
        va_end(arguments);
        if (streq(text, wait->text))
                return;

        memcpy(wait->text, text, sizeof(text));
        agent_mark_state(wait->unit);
}

void agent_wait_end(AgentUnit *unit) {
        AgentWait *wait = wait_detach(unit);

        if (!wait)
                return;

        registry_follow_stop(&wait->follow);
        timer_clear(&wait->timer);
        if (wait->ended)
                wait->ended(unit);
        strlist_done(&wait->group.used);
        free(wait->machine);
        free(wait);
        agent_mark_state(unit);
}

void agent_wait_is_over(AgentUnit *unit) {
        unit->move = AGENT_MOVE_OVER;
        agent_wait_end(unit);
        agent_mark_work(unit);
}

static void wait_on_assignment(AgentUnit *unit, const ScheduleRecord *former) {
        bool has_other_origins = !strlist_equals(&former->after, &unit->assignment.after);

        if (has_other_origins)
                agent_wait_end(unit);
        if (has_other_origins || unit->assignment_state == AGENT_ASSIGNMENT_NONE)
                unit->move = AGENT_MOVE_OPEN;
}

/* If an earlier run has handled the unit here, its previous machines had already stopped it. */
static void wait_adopt(AgentUnit *unit) {
        if (unit->done_generation > 0)
                unit->move = AGENT_MOVE_OVER;
}

/* No move has deferred the step, so end any such wait. A remaining WAIT is for the unit's lock. */
static AgentStep wait_filter(AgentUnit *unit, AgentStep step) {
        agent_wait_end(unit);
        return step == AGENT_STEP_WAIT ? AGENT_STEP_DEFER : step;
}

static void wait_report(const AgentUnit *unit, StateRecord *state) {
        if (state->waits || !agent_wait(unit))
                return;
        state->waits = agent_wait(unit)->text;
        state->wait_cause = agent_assignment(unit) ? WAIT_CAUSE_NONE : WAIT_CAUSE_SUCCESSOR;
}

const AgentFeature wait_feature = {
        .phase = AGENT_PHASE_DEFER,
        .object_uses = AGENT_USES_TIME,
        .on_assignment = wait_on_assignment,
        .adopt = wait_adopt,
        .filter = wait_filter,
        .report = wait_report,
        .close = agent_wait_end,
        .free = agent_wait_end,
};
