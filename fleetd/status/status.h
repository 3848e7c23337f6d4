/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the daemon reports about itself: to the service manager and in dumps (status.c), in metrics
 * (metrics.c), to doctor runs (doctor.c), and on the port for monitors (monitor.c). */

#include "api/api.h"
#include "fleetd/daemon.h"
#include "fleetd/log/output.h"

enum { MONITOR_CONNECTIONS_MAX = 16 /* most clients at metrics_listen */ };

/* What the daemon is doing, as shown by the service manager; the texts are in phase_text(). */
typedef enum DaemonPhase {
        PHASE_NONE,
        PHASE_WAITING,
        PHASE_FROM_DISK,
        PHASE_JOINING,
        PHASE_MEMBER,
        PHASE_LEADER,
        PHASE_CUT_OFF,
        PHASE_OTHER_HARDWARE,
        PHASE_KEPT_OUT, /* a fault in the state on disk keeps it out */
        PHASE_ID_CONFLICT,
        PHASE_CLOSED,
        PHASE_FULL,
        PHASE_LEAVING,
} DaemonPhase;

/* What was reported last, and the means to report. */
typedef struct DaemonStatus {
        LoopHook hook;       /* compares `phase` with the current one */
        DaemonPhase phase;   /* as last reported to the service manager */
        bool is_outdated;    /* the reason in the status text has changed */
        uint64_t n_leaving;  /* units still here, as last reported while leaving */
        uint64_t started_us; /* env_wall_us() */
        Output output;       /* writes dumps of the state to standard output */
        char why_out[512];   /* scratch of daemon_report() and daemon_obstacle() */
} DaemonStatus;

/* Keep the service manager informed of what the daemon is doing. */
void daemon_start_status(Daemon *daemon);

/* What the daemon is doing now. */
DaemonPhase daemon_phase(const Daemon *daemon);

/* Append the daemon's metrics (ApiMetricsFn). */
[[nodiscard]] int daemon_on_metrics(Buf *out, void *userdata);

/* Handler of SIGUSR1: write the state as one line to standard output. */
void daemon_on_dump(void *userdata);

/* Take part in doctor runs of the cluster. Returns 0 or -ENOMEM. */
[[nodiscard]] int daemon_start_doctor(Daemon *daemon);

/* What keeps this machine out of the cluster although it reaches the store (ApiObstacleFn). */
ApiObstacle daemon_obstacle(void *userdata);

/* Describe this machine and its units, and measure their memory (ApiOptions.local and .measure). */
[[nodiscard]] int daemon_read_local(ApiLocal *ret_local, void *userdata);
[[nodiscard]] int daemon_measure(Usages *ret_usages, void *userdata);

/* Report the state of this daemon (ApiReportFn). */
void daemon_report(ReportRecord *ret_report, void *userdata);

/* How many faults the units of the entry report on this machine. */
unsigned daemon_count_entry_faults(void);

/* Serve metrics_listen, if it is set and not served yet; logs a failure. */
void daemon_start_monitor(Daemon *daemon);

/* Why this machine cannot do its work, in words that are safe to publish; NULL if it can. Static. */
const char *daemon_why_unready(const Daemon *daemon);
