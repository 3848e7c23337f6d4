/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The layer of the systemd backend that knows the state of units (see private.h). */

#include "lib/host/facts.h"
#include "lib/host/files/check.h"
#include "lib/host/systemd/private.h"

/* refresh.c */

/* Can systemd load a unit of this name? Not a template, nor a type that systemd has dropped. */
bool systemd_name_can_be_loaded(const char *name);

/* Read the states of a unit, or of all. */
void systemd_refresh_unit(HostSystemd *host, SystemdUnit *unit);
void systemd_refresh_all(HostSystemd *host);

/* Send waiting calls; or drop all wanted reads and the one in flight. */
void systemd_refresh_flush(HostSystemd *host);
void systemd_refresh_clear(HostSystemd *host);

/* outcome.c */

/* Write or remove the drop-in that the unit's content requires; a NULL file means that the unit is
 * gone. The unit can run without it, so failures are ignored. */
void systemd_outcome_bind(const HostSystemd *host, const char *name, const UnitFile *file);

/* End a skip of an earlier daemon, and replace the drop-in of fleet 2.2 and earlier. Returns true if
 * systemd must reload for that. */
bool systemd_outcome_adopt(HostSystemd *host, const char *name);

/* See HostVtable.skip_starts. */
void systemd_outcome_skip(Host *base, const char *name, bool skips);

/* systemd is about to be asked to start the unit; or has answered that the start was successful. */
void systemd_outcome_begin(const HostSystemd *host, const char *name);
void systemd_outcome_finish(const HostSystemd *host, const char *name);

/* As host_entry_set_states(), with words that need not be interned. The failure of a run that has a
 * time limit is set only when systemd has reported its cause. */
void systemd_set_states(HostSystemd *host, HostEntry *entry, const char *load, const char *active,
                        const char *sub);

/* files.c */

/* Add every file in the units directory to the host's units, and start watching the directory.
 * Returns 0 or a negative errno. */
int systemd_files_adopt(HostSystemd *host);

/* Compare all files with what the host's units show, and report what others have changed. */
void systemd_files_scan(HostSystemd *host);

/* Read the unit's file into SystemdOp.old_text. If somebody else changes the file during this
 * operation, it can be restored from there. Returns as unit_directory_read(). */
int systemd_files_keep(SystemdOp *op);

/* Call before a reload. Returns false while files that others have changed are being put back; a
 * flush follows, in which to call again. */
bool systemd_files_allow_reload(HostSystemd *host);

/* Forget the wait of a reload. */
void systemd_files_clear(HostSystemd *host);

/* timer.c */

/* Is this the name of a timer? */
bool systemd_name_is_timer(const char *name);

/* Call before a reload: makes sure that it does not change when active timers fire. Returns false if
 * that takes an answer from systemd; then call again in the next flush. */
bool systemd_timers_keep(HostSystemd *host);

/* A reload has ended, or the connection: drop the call in flight, and forget what was done. */
void systemd_timers_clear(HostSystemd *host);

/* The unit has stopped, or gets another file: remove a timer's drop-in. Returns whether it had one. */
bool systemd_timer_release(HostSystemd *host, const char *name);

/* The stamps of persistent timers; see HostVtable. */
uint64_t systemd_timer_stamp_us(const Host *base, const char *name);
int systemd_timer_set_stamp(Host *base, const char *name, uint64_t wall_us);

/* facts.c */

/* A unit before its states are set. */
typedef struct SystemdBefore {
        const char *active, *sub; /* interned */
        HostPhase phase;
} SystemdBefore;

/* Take it from the unit. */
static inline SystemdBefore systemd_before(const HostUnit *unit) {
        return (SystemdBefore){ unit->active, unit->sub, host_unit_phase(unit) };
}

/* Take the facts from a unit's properties, after its states were set from them. `own` has those of the
 * unit's type, and may be `common` or NULL. */
void systemd_facts_read(HostSystemd *host, HostEntry *entry, const SystemdBefore *before,
                        sd_bus_message *common, sd_bus_message *own);

/* The states of a unit were set without its properties: ask for them if that is needed. */
void systemd_facts_miss(HostSystemd *host, HostEntry *entry, HostPhase former);

/* See HostVtable. */
void systemd_facts_check(Host *base);

/* The connection has ended: drop the call in flight. Any unit may change unnoticed from now on. */
void systemd_facts_drop(HostSystemd *host);

/* checks.c. Names are those of services. */

/* How often an operation polls the result that it waits for. */
enum { CHECK_POLL_US = 50 * US_PER_MS };

/* Find the units that an earlier daemon has given a check. Returns 0 or -ENOMEM. */
int systemd_checks_adopt(HostSystemd *host);

/* Returns 0, or HOST_E_LOAD with a message if the check in this text is invalid. */
int systemd_checks_admit(const char *name, const char *text, Diag *why);

/* Write or remove the drop-in that this content requires; NULL means that the unit is gone. Returns
 * 0 or a negative errno. */
int systemd_checks_bind(HostSystemd *host, const char *name, const char *text);

/* Read the unit's result now, without waiting for the kernel to report a change. */
void systemd_checks_read(HostSystemd *host, const char *name);

/* Call this when a start is requested. It ends the unit's back-off, and forgets the last result of
 * its check, unless `has_result` says that the result still applies. */
void systemd_checks_reset(HostSystemd *host, const char *name, bool has_result);

/* How the unit's check has failed last, which the caller frees; NULL if it has not. */
char *systemd_checks_last_failure(const Host *base, const char *name);

/* How many restarts its check has asked for, by a fresh read of the result; 0 if it has none. */
uint32_t systemd_checks_count_restarts(HostSystemd *host, const char *name);

/* The unit now runs another version: reset the result of its check, even a failing one, and have it
 * probed at once. Returns false if the unit has no check. */
bool systemd_checks_forget(HostSystemd *host, const char *name);

/* Set SystemdOp.proof_until_us by the unit's TimeoutStartSec=, then call `poll` with
 * SystemdOp.proof. */
void systemd_checks_await(SystemdOp *op, void (*poll)(LoopTimer *timer));

/* What the probes since then amount to. */
CheckVerdict systemd_checks_verdict(HostSystemd *host, const char *name);

/* See CheckSpec.is_active_early; false for a unit without a check. */
bool systemd_checks_is_active_early(const HostSystemd *host, const char *name);

/* Is any unit active early? */
bool systemd_checks_any_active_early(const HostSystemd *host);

/* systemd reports these states, or NULL, of the unit. While it is active early and its check has yet to
 * pass, replace them by the ones that it would have in fleet-await. */
void systemd_checks_show_states(HostSystemd *host, const HostUnit *unit, const char **active,
                                const char **sub);

/* Are its states replaced in that way? */
bool systemd_checks_is_starting(const HostSystemd *host, const char *name);

/* See HostVtable. */
void systemd_checks_renew(Host *base, const char *name);
const char *systemd_checks_reason(const Host *base, const char *name);

/* Stop following the results, and free all. */
void systemd_checks_clear(HostSystemd *host);

/* names.c */

/* The unit of the resolver. */
static const char systemd_resolver[] = "fleet-dns.service";

/* Returns 0, or HOST_E_LOAD with a message if the file, which may be NULL, requires the names and this
 * machine cannot give them. */
int systemd_names_admit(const HostSystemd *host, const UnitFile *file, Diag *why);

/* Add or remove the unit's drop-in. `text` is that of `file`; NULL = the unit is gone. Returns 0 or a
 * negative errno. */
int systemd_names_bind(const HostSystemd *host, const char *name, const char *text,
                       const UnitFile *file);

/* All states are known: start or stop the service that gives the whole machine the names, and start
 * the resolver if it is needed. Failures are logged. */
void systemd_names_connect(HostSystemd *host);

/* systemd reports the ActiveState of the resolver, which may be NULL; or the end of any unit's job. */
void systemd_names_on_resolver(HostSystemd *host, const char *active);
void systemd_names_on_job(HostSystemd *host, const char *name, const char *result);

/* See HostVtable. */
int systemd_names_address(const Host *base, const char *name, char ret_address[INET6_ADDRSTRLEN]);

/* Stop keeping the resolver running. */
void systemd_names_clear(HostSystemd *host);

/* barrier.c */

/* See HostVtable. */
void systemd_hold(Host *base, const char *name);
bool systemd_is_held(const Host *base, const char *name);
void systemd_release(Host *base, const char *name, HostRelease how);

/* Call this before a held unit is stopped. `properties` is the reply to GetAll for its interface
 * Unit. Returns true if the unit is to get a restart job, and notes the units that this job pulls
 * in. Otherwise ends the hold, and returns false. */
bool systemd_hold_confirm(HostSystemd *host, const char *name, sd_bus_message *properties);

/* Was that done for the unit's present hold? */
bool systemd_hold_has_job(const HostSystemd *host, const char *name);

/* Returns the ID of that job, by a later answer. Returns 0 if it has ended, or if the unit now pulls in
 * other units, so that it needs a new transaction. */
uint32_t systemd_hold_find_job(const HostSystemd *host, const char *name,
                               sd_bus_message *properties);

/* Ask which units are held. Returns 0 or a negative errno. */
int systemd_holds_adopt(HostSystemd *host);

/* The connection has ended: forget the holds. They stay in force. */
void systemd_holds_clear(HostSystemd *host);

/* Put a start, restart or stop into the next batch. `then` asks for its job, which systemd runs only
 * when all operations have left the batch. */
void systemd_batch_add(SystemdOp *op, SystemdThen then);

/* Begin that batch. */
void systemd_batch_flush(HostSystemd *host);

/* A job of any unit has ended. */
void systemd_batch_on_job(HostSystemd *host, const char *name);

/* systemd has the operation's job, or will not get it soon. May be called repeatedly. */
void systemd_batch_leave(HostSystemd *host, SystemdOp *op);

/* relations.c. Without memory, a unit keeps the relations that it has. */

/* Have HostUnit.relations read again: of one unit, or of all that are not down. */
void systemd_relations_renew(HostSystemd *host, const char *name);
void systemd_relations_renew_all(HostSystemd *host);

/* Continue reading; or give it up, because the connection has ended. */
void systemd_relations_flush(HostSystemd *host);
void systemd_relations_clear(HostSystemd *host);

/* after.c */

/* Write or remove the drop-in of the unit with this file; NULL = it is being removed. Returns 1 if the
 * drop-in has changed, 0, or a negative errno. */
int systemd_after_bind(HostSystemd *host, const char *name, const UnitFile *file);

/* The same for a unit that is in place. A file that cannot be read changes nothing. */
int systemd_after_renew(HostSystemd *host, const char *name);

/* Add what the unit's file does not show. `reply` has its property After. Returns 1 if systemd must
 * reload for that, 0, or a negative errno. */
int systemd_after_complete(HostSystemd *host, const char *name, sd_bus_message *reply);
