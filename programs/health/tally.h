/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Turns the results of one unit's check into a verdict, and says when to restart the unit. Pure. */

#include "lib/host/files/check.h"

enum { TALLY_HOPELESS = 3 }; /* restarts in a row after which a failing unit is CHECK_HOPELESS */
/* A probe is never cut shorter than this. */
constexpr uint64_t TALLY_TIMEOUT_MIN_US = 500 * US_PER_MS;
constexpr uint64_t TALLY_STABLE_US = 60 * US_PER_S; /* passing for this long resets the back-off */

/* The recent results of one unit. Zeroed means that the unit is starting for the first time. */
typedef struct Tally {
        CheckVerdict verdict;
        unsigned n_failures; /* in a row */
        unsigned n_restarts; /* in a row, whether by systemd or because the check failed */
        uint64_t passed_us;  /* time of the last pass, or of when the wait for a pass (re)started */
        uint64_t since_us;   /* time of the last change of the verdict, or of the last restart */
        bool is_reloading;
} Tally;

/* Is the verdict CHECK_FAILING or CHECK_HOPELESS? */
bool tally_is_failing(const Tally *tally);

/* Return the deadline for a probe of a started unit that begins now. It may be cut short, so that a
 * silent unit counts as failing within interval * n_failures + 1 s of its last pass. */
uint64_t tally_deadline_us(const Tally *tally, const HealthCheck *check, uint64_t now_us);

/* A probe has passed. */
void tally_pass(Tally *tally, uint64_t now_us);

/* Discard the results so far, because they are about an earlier version of the running unit. */
void tally_renew(Tally *tally, uint64_t now_us);

/* Count a failed probe of a started unit. Until the first pass, probes are more frequent than the
 * interval, so the verdict depends on how long they have failed, and not on their number. */
void tally_fail(Tally *tally, const HealthCheck *check, bool has_timed_out, uint64_t now_us);

/* Count the unit as failing, whatever the number of failed probes. */
void tally_give_up(Tally *tally, uint64_t now_us);

/* Note whether the unit is reloading. Failures are ignored during a reload, which TimeoutStartSec=
 * limits. Returns true if a reload has just ended. */
bool tally_set_reloading(Tally *tally, bool is_reloading, uint64_t now_us);

/* Is it time to restart the running unit? */
bool tally_wants_restart(const Tally *tally, const HealthCheck *check, uint64_t now_us);

/* Count a restart of the unit that its failing check has caused. */
void tally_restart(Tally *tally, uint64_t now_us);

/* Note that the unit has ended, and that systemd will restart it. Returns how long to delay that start.
 * If the delay is not 0, the unit counts as failing. */
uint64_t tally_fall(Tally *tally, uint64_t now_us);
