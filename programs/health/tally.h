/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Turns the results of one unit's check into a verdict, and says when to restart the unit. Pure. */

#include "lib/host/files/check.h"

enum {
        TALLY_TIMEOUT_MIN_US = 500 * US_PER_MS, /* a probe is never cut shorter than this */
        TALLY_STABLE_US = 60 * US_PER_S,        /* of passing, after which the back-off is reset */
        TALLY_HOPELESS = 3,                     /* restarts in a row */
};

/* Zeroed is a unit that is starting for the first time. */
typedef struct Tally {
        CheckVerdict verdict;
        unsigned n_failures; /* in a row */
        unsigned n_restarts; /* in a row, by systemd or for the check */
        uint64_t passed_us;  /* the last pass; or since when results can be expected */
        uint64_t since_us;   /* the last change of the verdict, or the last restart */
        bool is_reloading;
} Tally;

/* Is the verdict CHECK_FAILING or CHECK_HOPELESS? */
bool tally_is_failing(const Tally *tally);

/* When a probe of a started unit that begins now times out. A unit that stops answering is failing at
 * most a second after the interval times the failures, so its last probe may be cut short. */
uint64_t tally_deadline_us(const Tally *tally, const HealthCheck *check, uint64_t now_us);

/* A probe has passed. */
void tally_pass(Tally *tally, uint64_t now_us);

/* What has passed or failed so far is about an earlier version of the started unit. */
void tally_renew(Tally *tally, uint64_t now_us);

/* Count a failed probe of a started unit. Until the first pass, probes come more often than the
 * interval, so the time for which they have failed counts instead of their number. */
void tally_fail(Tally *tally, const HealthCheck *check, bool has_timed_out, uint64_t now_us);

/* Say whether the unit is reloading. TimeoutStartSec= limits that, so failures do not count meanwhile.
 * Returns true if a reload has ended. */
bool tally_set_reloading(Tally *tally, bool is_reloading, uint64_t now_us);

/* Is it time to restart the running unit? */
bool tally_wants_restart(const Tally *tally, const HealthCheck *check, uint64_t now_us);

/* The unit is being restarted for its check. */
void tally_restart(Tally *tally, uint64_t now_us);

/* The unit has ended, and systemd will start it again. Returns the pause before that. A unit that needs
 * one is failing. */
uint64_t tally_fall(Tally *tally, uint64_t now_us);
