/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Exclusive=true in a unit file. systemd must be able to stop all of the unit, within a time that
 * follows from the file alone: after a machine is lost, another one waits that long before it
 * starts the unit. */

#include <stdint.h>

#include "lib/base/diag.h"
#include "lib/base/timespan.h"
#include "lib/unit/unit-file.h"

enum {
        EXCLUSIVE_STOP_MAX_S = 24 * 3600, /* longest time to stop that is accepted */

        /* systemd's default stop timeout (systemd-system.conf(5), DefaultTimeoutStopSec=). If an
         * Exclusive unit sets none, fleetd sets this one, so that it also holds on a machine with
         * another default. */
        EXCLUSIVE_STOP_DEFAULT_S = 90,
};

/* How long systemd may take to stop a unit with this file, in seconds, rounded up, at least 1. By
 * systemd.service(5), TimeoutStopSec= applies separately to each ExecStop= command, to the unit's
 * processes after SIGTERM and again after SIGKILL, to each ExecStopPost= command, and to any
 * processes left after the signals that follow. A SIGABRT in between (TimeoutStopFailureMode=,
 * WatchdogSec=) has TimeoutAbortSec=. Sockets likewise (systemd.socket(5)). Returns 0, or -EINVAL
 * with the reason why the file gives no such time, or none that is accepted. */
[[nodiscard]] int exclusive_stop_time(const UnitFile *file, uint32_t *ret_s, Diag *diag);
