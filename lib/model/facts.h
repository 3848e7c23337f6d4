/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What a machine knows of a unit besides its state: since when it is in that state, how its last run
 * ended, how often it was restarted, and when a timer fires (docs/internals/records.md). Pure. */

#include <stdint.h>

/* How a run ended: the values of systemd's Result (systemd.exec(5), $SERVICE_RESULT), and one more. */
typedef enum UnitResult {
        UNIT_RESULT_NONE, /* no run is known to have ended */
        UNIT_RESULT_SUCCESS,
        UNIT_RESULT_EXIT_CODE,
        UNIT_RESULT_SIGNAL,
        UNIT_RESULT_CORE_DUMP,
        UNIT_RESULT_OOM_KILL,
        UNIT_RESULT_WATCHDOG,
        UNIT_RESULT_TIMEOUT,
        UNIT_RESULT_START_LIMIT_HIT,
        UNIT_RESULT_RESOURCES,
        UNIT_RESULT_PROTOCOL,
        UNIT_RESULT_HEALTH_CHECK, /* the run was ended because its HealthCheck= failed */
        UNIT_RESULT_OTHER,        /* a failure whose Result this version does not know */
        _UNIT_RESULT_MAX,
} UnitResult;

/* The facts of one unit. Zero means none, or not known. Times are seconds
 * since the epoch, by the clock of the unit's machine. Owns nothing. */
typedef struct UnitFacts {
        uint32_t since_s; /* "since": when the unit's state last changed */

        uint32_t n_restarts; /* "restarts": automatic restarts since a request started the unit */
        uint32_t restarts_since_s; /* "restartsSince": end of the run before the first restart */

        /* The last run since that request that ended by itself, even if the unit runs again now: */
        UnitResult result;    /* "result" */
        uint32_t exit_status; /* "exitStatus" of the main process, if it exited */
        uint32_t signal;      /* "signal": number of the signal that killed the main process */
        uint32_t ended_s;     /* "ended": when the run ended */
        uint32_t run_ms;      /* "runMs": how long the run took */

        /* Timers only. The result and duration of a run are facts of the activated unit. */
        uint32_t next_run_s; /* "nextRun" */
        uint32_t last_run_s; /* "lastRun" */

        /* "pullMs": time spent on generating a Quadlet unit's service and pulling its images for the
         * last request, over all attempts. At least 1 if that was done. */
        uint32_t pull_ms;
        /* "unprepared": the request failed before it reached systemd, while the machine pulled the
         * image or got the secrets. Not a bool: memcmp() compares facts, so no padding is allowed. */
        uint32_t is_unprepared;
} UnitFacts;

/* Room for the texts below, with the NUL. */
enum {
        UNIT_FACTS_TEXT_BYTES = 128,
        SPAN_TEXT_BYTES = 24,
};

/* The word of a result, such as "oom-kill"; empty for UNIT_RESULT_NONE. */
const char *unit_result_to_string(UnitResult result);

/* The reverse: UNIT_RESULT_NONE for NULL or an empty word, UNIT_RESULT_OTHER for an unknown one. */
UnitResult unit_result_from_string(const char *word);

/* Does this result mean that the run failed? */
static inline bool unit_result_is_failure(UnitResult result) {
        return result > UNIT_RESULT_SUCCESS;
}

/* Describe the last failure and the restarts, in words that can follow "it" or the unit's name: "exited
 * with status 3, restarted 14 times in 2 min". Returns `text`, which is empty if there was neither. For
 * the cause alone, pass a copy with `n_restarts` set to 0. */
const char *unit_facts_describe(const UnitFacts *facts, char text[static UNIT_FACTS_TEXT_BYTES]);

/* Format a duration, rounded down, in the largest unit that gives at least 2 (or 1 for seconds): "350
 * ms", "90 s", "2 min", "5 h", "3 days". Returns `text`. */
const char *span_format(uint64_t span_ms, char text[static SPAN_TEXT_BYTES]);
