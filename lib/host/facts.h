/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The facts of the host's units (lib/model/facts.h), derived from the changes that the service manager
 * reports anyway. Memory for them is allocated only for timers and units that ended by themselves. */

#include "lib/host/host.h"
#include "lib/model/facts.h"

/* The facts of a unit, without `pull_ms`. */
UnitFacts host_unit_facts(const HostUnit *unit);

/* The unit's last failure and its restarts in words: "it exited with status 3, restarted once". NULL if
 * there was neither, or the cause is not known. Borrowed until the next change is reported. */
const char *host_unit_failure(const HostUnit *unit);

/* The total time that host_prepare() has taken for the unit since host_reset_pull(); 0 if it was
 * not called. */
uint32_t host_pull_ms(const Host *host, const char *name);
void host_reset_pull(Host *host, const char *name);

/* Restore the facts and the ActiveState that an earlier run of the daemon reported for the unit. */
void host_adopt_facts(Host *host, const char *name, const UnitFacts *facts, const char *active);

/* Ask the service manager what has happened to each unit that has HostUnit.awaits_facts, and clear that
 * flag. Call it after host_adopt_facts(), as often as is convenient. */
void host_check_facts(Host *host);

/* For backends */

typedef struct HostEntry HostEntry;

/* A unit's state, reduced to the cases that matter for its facts. */
typedef enum HostPhase {
        HOST_PHASE_UNKNOWN,
        HOST_PHASE_DOWN,
        HOST_PHASE_FAILED,
        HOST_PHASE_RUNNING,    /* includes starting and stopping */
        HOST_PHASE_RESTARTING, /* waiting for an automatic restart (Restart=) */
} HostPhase;

/* The unit's phase. */
HostPhase host_unit_phase(const HostUnit *unit);

/* Update the facts right after ActiveState or SubState has changed. `former` is the phase before. */
void host_facts_follow(Host *host, HostEntry *entry, HostPhase former);

/* Has a run ended, or failed to begin, in the change from the phase `former` to the present one? */
bool host_run_has_ended(const HostUnit *unit, HostPhase former);

/* Record the end of a run, from the members `result`, `exit_status`, `signal`, `ended_s` and
 * `run_ms` of `end`. A run that was stopped on request is ignored, unless it timed out. If memory
 * runs out, this function and the following ones record nothing. */
void host_facts_set_end(Host *host, HostEntry *entry, const UnitFacts *end);

/* Record `n` restarts for a failing health check. `n` is above 1 if some were not seen one by one. */
void host_facts_add_check_restarts(Host *host, HostEntry *entry, uint32_t n);

/* Raise the unit's number of restarts to at least `n`. The cause of those added is unknown. */
void host_facts_raise_restarts(Host *host, HostEntry *entry, uint32_t n);

/* Record when a timer fires next, and when it fired last. */
void host_facts_set_runs(Host *host, HostEntry *entry, uint32_t next_run_s, uint32_t last_run_s);

/* Add the duration of a host_prepare() that began at `began_us` and has just ended to the pull time. */
void host_facts_add_pull(Host *host, const char *name, uint64_t began_us);

/* Free a unit's facts. */
void host_facts_done(HostUnit *unit);
