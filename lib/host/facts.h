/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The facts of the host's units (lib/model/facts.h). They follow from the changes that the service
 * manager reports anyway. Only a unit that has ended by itself, and a timer, have memory for them. */

#include "lib/host/host.h"
#include "lib/model/facts.h"

/* The facts of a unit, without `pull_ms`. */
UnitFacts host_unit_facts(const HostUnit *unit);

/* Its last failure and its restarts, as a reason: "it exited with status 3, restarted once"; NULL if
 * there was neither, or the cause is not known. Borrowed until the next change is reported. */
const char *host_unit_failure(const HostUnit *unit);

/* The total time that host_prepare() has taken for the unit since host_reset_pull(); 0 if it was
 * not called. */
uint32_t host_pull_ms(const Host *host, const char *name);
void host_reset_pull(Host *host, const char *name);

/* Take over the facts that an earlier run of the daemon has reported, with that ActiveState. */
void host_adopt_facts(Host *host, const char *name, const UnitFacts *facts, const char *active);

/* Find out what has happened to the units with HostUnit.awaits_facts, which is cleared for one after
 * the other. Call it after host_adopt_facts(), as often as is convenient. */
void host_check_facts(Host *host);

/* For backends */

typedef struct HostEntry HostEntry;

/* What a unit does, as far as its facts are concerned. */
typedef enum HostPhase {
        HOST_PHASE_UNKNOWN,
        HOST_PHASE_DOWN,
        HOST_PHASE_FAILED,
        HOST_PHASE_RUNNING,    /* includes starting and stopping */
        HOST_PHASE_RESTARTING, /* between two runs */
} HostPhase;

/* The unit's phase. */
HostPhase host_unit_phase(const HostUnit *unit);

/* The unit's ActiveState or SubState has changed just now. */
void host_facts_follow(Host *host, HostEntry *entry, HostPhase former);

/* Has a run ended, or failed to begin, since the unit was in that phase? */
bool host_run_has_ended(const HostUnit *unit, HostPhase former);

/* Record the end of a run, from the members `result`, `exit_status`, `signal`, `ended_s` and
 * `run_ms` of `end`. A run that was stopped on request is ignored, unless it timed out. If memory
 * runs out, this function and the following ones record nothing. */
void host_facts_set_end(Host *host, HostEntry *entry, const UnitFacts *end);

/* The unit is restarted because its health check fails; `n` times, if some were missed. */
void host_facts_add_check_restarts(Host *host, HostEntry *entry, uint32_t n);

/* The unit has been restarted at least this often. If some were missed, their cause is unknown. */
void host_facts_raise_restarts(Host *host, HostEntry *entry, uint32_t n);

/* The runs of a timer. */
void host_facts_set_runs(Host *host, HostEntry *entry, uint32_t next_run_s, uint32_t last_run_s);

/* A host_prepare() that began then (loop_now_us()) has ended. */
void host_facts_add_pull(Host *host, const char *name, uint64_t began_us);

/* Free a unit's facts. */
void host_facts_done(HostUnit *unit);
