/* SPDX-License-Identifier: Apache-2.0 */

/* Daemons and clients before 3.0.0 compare these texts, so they must not change yet. */

#include "lib/model/readiness.h"

#include <stdio.h>

#include "lib/model/health.h"

static const char middle[] = " (WaitFor=), which ", conflict_middle[] = " (Conflicts=), which ";
static const char along_middle[] = " (a restart would end its run), which ";

static const char beginnings[][40] = {
        [WAIT_FOR_UNLIMITED] = "waits for ",
        [WAIT_FOR_LIMITED] = "waits up to 2 minutes for ",
        [WAIT_FOR_EXPIRED] = "started after 2 minutes without ",
};

static const char endings[][64] = {
        [READINESS_UNKNOWN] = "has not been looked up yet",
        [READINESS_MISSING] = "does not exist",
        [READINESS_NO_INSTANCE] = "has no instance that is started",
        [READINESS_STOPPED] = "is stopped",
        [READINESS_FAILED] = "has failed",
        [READINESS_BLOCKED] = "waits for a unit that is missing, stopped or failed",
        [READINESS_ENDED] = "has ended",
        [READINESS_ABSENT] = "no machine reports",
        [READINESS_UNHEALTHY] = "is not healthy",
        [READINESS_UNCONFIRMED] = "is on a machine that has yet to show a sign of life",
        [READINESS_WAITING] = "is waiting itself",
        [READINESS_DELAYED] = "is waiting itself",
        [READINESS_STARTING] = "is starting",
        [READINESS_UNFINISHED] = "has not finished",
        [READINESS_READY] = "is ready",
};

WaitCause wait_for_format(WaitForStage stage, const char *awaited, Readiness readiness,
                          char ret_text[WAIT_FOR_TEXT_BYTES]) {
        (void)snprintf(ret_text, WAIT_FOR_TEXT_BYTES, "%s%s%s%s", beginnings[stage], awaited,
                       middle, stage == WAIT_FOR_EXPIRED ? "was not ready" : endings[readiness]);
        if (stage != WAIT_FOR_UNLIMITED)
                return stage == WAIT_FOR_EXPIRED ? WAIT_CAUSE_EXPIRED : WAIT_CAUSE_LIMITED;
        return readiness >= READINESS_MISSING && readiness <= READINESS_BLOCKED ? WAIT_CAUSE_BLOCKED
                                                                                : WAIT_CAUSE_UNITS;
}

void wait_for_format_conflict(const char *run, bool is_along, char ret_text[WAIT_FOR_TEXT_BYTES]) {
        (void)snprintf(ret_text, WAIT_FOR_TEXT_BYTES, "%s%s%s%s", beginnings[WAIT_FOR_UNLIMITED],
                       run, is_along ? along_middle : conflict_middle,
                       endings[READINESS_UNFINISHED]);
}

/* Judges a copy whose machine has not carried out the last request yet. */
static Readiness judge_pending(const StateRecord *state, bool is_job) {
        if (state->wait_cause == WAIT_CAUSE_BLOCKED)
                return READINESS_BLOCKED;
        if (state->wait_cause == WAIT_CAUSE_LIMITED)
                return READINESS_DELAYED;
        if (state->waits && state->wait_cause != WAIT_CAUSE_EXPIRED)
                return READINESS_WAITING;
        /* A unit that is loaded but not started may still turn out to wait. */
        if (streq(state->active, "inactive"))
                return READINESS_WAITING;
        return is_job ? READINESS_UNFINISHED : READINESS_STARTING;
}

Readiness readiness_of_copy(const UnitRecord *unit, bool is_job, bool is_global,
                            const char *machine, const StateRecord *state) {
        const Health health = health_judge(state, is_job ? EXPECT_FINISH : EXPECT_START).health;
        const bool is_answered = state->generation >= unit_record_generation_on(unit, machine);
        const bool is_current = is_answered &&
                                streq(state->hash, unit_record_file_on(unit, machine));

        if (state->is_stale)
                return READINESS_ABSENT;
        /* A copy that is up but has not carried out the last request is about to be stopped, so it is
         * ready only while that request waits. An exited oneshot service is not ready even then: its
         * work is that of the old version. */
        if (health_is_up(health) && (is_current || (state->waits && !streq(state->sub, "exited") &&
                                                    state->wait_cause != WAIT_CAUSE_EXPIRED)))
                return READINESS_READY;
        if (unit->desired != JOB_STATE_LAUNCHED)
                return READINESS_STOPPED;
        if (!is_answered)
                return judge_pending(state, is_job);
        if (health == HEALTH_FINISHED && is_current && is_global)
                return READINESS_READY;
        if (health == HEALTH_FAILED && !state->waits &&
            STREQ_ANY(state->active, "failed", "inactive"))
                return READINESS_FAILED;
        if (health_is_failing(health))
                return READINESS_UNHEALTHY;
        if (is_job)
                return READINESS_UNFINISHED;
        return health == HEALTH_ENDED ? READINESS_ENDED : READINESS_STARTING;
}
