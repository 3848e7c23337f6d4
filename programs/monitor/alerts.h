/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Decides when to tell of a problem, and of its end. Pure: the caller says how much time has passed.
 *
 *               it lasts      delivered       it is gone       delivered       time passes
 *   --> PENDING --------> DUE ---------> TOLD ----------> OVER ---------> CLOSED ----------> forgotten
 *                          | ^            |                                 |  ^
 *               it is gone | +-- worse ---+          PENDING <-- it is back-+  |
 *                          v                                                   |
 *                        MISSED ----------------- delivered -------------------+
 *
 * All times are multiples of one delay. A problem that comes back needs ever longer to count as gone,
 * and all that is due goes into one message, at most one per delay. */

#include "lib/model/entity/entity.h"
#include "lib/model/record/monitor.h"

enum {
        ALERTS_PLANNED_DELAYS = 15, /* as long as `fleetctl reboot` waits for a machine */
        ALERTS_ENTRY_DELAYS = 5,    /* the order of a certificate takes less */
        ALERTS_MEMORY_DELAYS = 60,  /* a problem that is back within this time is flapping */
        ALERTS_OF_KIND_MAX = 128,
        ALERT_TEXT_MAX_BYTES = 400,
};

/* The result of one doctor run. */
typedef struct Observation {
        const DoctorOutcome *outcome; /* borrowed */
        uint32_t elapsed_ms;          /* since the previous one */
        bool expects_reboot; /* a machine was just told to reboot, and it may have the store */
} Observation;

/* Advance all alerts. Returns 0 or -ENOMEM, after which some may lack the observation. */
[[nodiscard]] int alerts_observe(MonitorRecord *record, const Observation *observation,
                                 uint32_t delay_ms);

/* Does the alert belong into the next message? */
static inline bool alert_is_news(const Alert *alert) {
        return alert->phase == ALERT_DUE || alert->phase == ALERT_OVER ||
               alert->phase == ALERT_MISSED;
}

/* Is a message to be sent now? */
bool alerts_have_message(const MonitorRecord *record);

/* Note that the message has been delivered. */
void alerts_delivered(MonitorRecord *record, uint32_t delay_ms);

/* Add to `record` what a monitor has told of the store while it could not write `own`, so that the
 * all-clear follows. Returns 1 if `record` has changed, 0 or -ENOMEM. */
[[nodiscard]] int alerts_merge(MonitorRecord *record, const MonitorRecord *own);
