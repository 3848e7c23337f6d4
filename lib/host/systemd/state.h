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

/* Send the next call for the wanted states; or drop all wanted reads and the call in flight. */
void systemd_refresh_flush(HostSystemd *host);
void systemd_refresh_clear(HostSystemd *host);

/* outcome.c */

/* Write or remove the drop-in that the unit's content requires; a NULL file means that the unit is
 * gone. The unit can run without it, so failures are ignored. */
void systemd_outcome_bind(const HostSystemd *host, const char *name, const UnitFile *file);

/* Take over a unit that an earlier run of the daemon has loaded. */
void systemd_outcome_adopt(HostSystemd *host, const char *name);

/* See HostVtable.skip_starts. */
void systemd_outcome_skip(Host *base, const char *name, bool skips);

/* See HostVtable.await_finish. */
void systemd_outcome_await(Host *base, const char *name);

/* Write the marker of an unfinished run before a start; remove it when the start has succeeded. */
void systemd_outcome_begin(HostSystemd *host, const char *name);
void systemd_outcome_finish(const HostSystemd *host, const char *name);

/* Like host_entry_set_states(), but interns the words itself. If a oneshot service with a time limit
 * fails, its states are set only once systemd has reported the cause. */
void systemd_set_states(HostSystemd *host, HostEntry *entry, const char *load, const char *active,
                        const char *sub);

/* files.c */

/* Add every file in the units directory to the host's units, and start watching the directory.
 * Returns 0 or a negative errno. */
[[nodiscard]] int systemd_files_adopt(HostSystemd *host);

/* Compare all files with what the host's units show, and report what others have changed. */
void systemd_files_scan(HostSystemd *host);

/* Read the unit's file into SystemdOp.old_text. If somebody else changes the file during this
 * operation, it can be restored from there. Returns as unit_directory_read(). */
[[nodiscard]] int systemd_files_keep(SystemdOp *op);

/* Call before a reload. Returns false while files that others have changed are being restored; in that
 * case call again in the next flush, which this function schedules. */
bool systemd_files_allow_reload(HostSystemd *host);

/* No reload waits any more: reset the deadline and timer of systemd_files_allow_reload(). */
void systemd_files_clear(HostSystemd *host);

/* timer.c */

/* Is this the name of a timer? */
bool systemd_name_is_timer(const char *name);

/* Call before a reload: makes sure that it does not change when active timers fire. Returns false if
 * that takes an answer from systemd; then call again in the next flush. */
bool systemd_timers_keep(HostSystemd *host);

/* A reload or the connection has ended: drop the call in flight, and reset `is_timer_kept`. */
void systemd_timers_clear(HostSystemd *host);

/* The unit has stopped, or gets another file: remove a timer's drop-in. Returns whether it had one. */
bool systemd_timer_release(HostSystemd *host, const char *name);

/* The stamps of persistent timers; see HostVtable. */
uint64_t systemd_timer_stamp_us(const Host *base, const char *name);
[[nodiscard]] int systemd_timer_set_stamp(Host *base, const char *name, uint64_t wall_us);

/* facts.c */

/* A unit's states as they were before an update. */
typedef struct SystemdBefore {
        const char *active, *sub; /* interned */
        HostPhase phase;
} SystemdBefore;

/* Copy the unit's present states, before they are updated. */
static inline SystemdBefore systemd_before(const HostUnit *unit) {
        return (SystemdBefore){ unit->active, unit->sub, host_unit_phase(unit) };
}

/* Update the facts from a unit's properties, after its states were set from them. `common` has the
 * properties of all units, `own` those of the unit's type; `own` may be `common` or NULL. */
void systemd_facts_read(HostSystemd *host, HostEntry *entry, const SystemdBefore *before,
                        sd_bus_message *common, sd_bus_message *own);

/* A unit's states were set without its other properties. If a run has ended, read its facts later. */
void systemd_facts_miss(HostSystemd *host, HostEntry *entry, HostPhase former);

/* See HostVtable. */
void systemd_facts_check(Host *base);

/* The connection has ended: drop the call in flight. Any unit may change unnoticed from now on. */
void systemd_facts_drop(HostSystemd *host);

/* checks.c. Names are those of services. */

/* How often an operation polls the result that it waits for. */
constexpr uint64_t CHECK_POLL_US = 50 * US_PER_MS;

/* Find the units that an earlier daemon has given a check. Returns 0 or -ENOMEM. */
[[nodiscard]] int systemd_checks_adopt(HostSystemd *host);

/* After that: bind the containers that have a check of their own, but no drop-in for it yet. */
void systemd_checks_adopt_containers(HostSystemd *host);

/* Once connected: have fleet-health take up the containers that got their check while they ran. */
void systemd_checks_connect(HostSystemd *host);

/* Returns 0, or HOST_E_LOAD with a message if the check in this text is invalid. */
[[nodiscard]] int systemd_checks_admit(const char *name, const char *text, Diag *why);

/* Write or remove the drop-in that this content requires; NULL means that the unit is gone. Returns
 * 0 or a negative errno. */
[[nodiscard]] int systemd_checks_bind(HostSystemd *host, const char *name, const char *text);

/* Read the unit's result now, without waiting for the kernel to report a change. */
void systemd_checks_read(HostSystemd *host, const char *name);

/* Call this when a start is requested. It ends the unit's back-off, and forgets the last result of
 * its check, unless `has_result` says that the result still applies. */
void systemd_checks_reset(HostSystemd *host, const char *name, bool has_result);

/* Why the unit's check last failed, or NULL if it has not. The caller frees the text. */
char *systemd_checks_last_failure(const Host *base, const char *name);

/* How many restarts fleet-health has requested for the unit, read afresh; 0 without a check. */
uint32_t systemd_checks_count_restarts(HostSystemd *host, const char *name);

/* The unit now runs another version: reset the result of its check, even a failing one, and have it
 * probed at once. Returns false if the unit has no check. */
bool systemd_checks_forget(HostSystemd *host, const char *name);

/* Set SystemdOp.proof_until_us by the unit's TimeoutStartSec=, then call `poll` with
 * SystemdOp.proof. */
void systemd_checks_await(SystemdOp *op, void (*poll)(LoopTimer *timer));

/* Read the verdict from the unit's result file; CHECK_STARTING if there is none. */
CheckVerdict systemd_checks_verdict(HostSystemd *host, const char *name);

/* See CheckSpec.is_active_early; false for a unit without a check. */
bool systemd_checks_is_active_early(const HostSystemd *host, const char *name);

/* Does any unit have CheckSpec.is_active_early? */
bool systemd_checks_any_active_early(const HostSystemd *host);

/* `active` and `sub` are the states that systemd reports, or NULL. While the unit is active early
 * (CheckSpec.is_active_early) and its check has not passed, replace them by "activating", "start-post".
 */
void systemd_checks_show_states(HostSystemd *host, const HostUnit *unit, const char **active,
                                const char **sub);

/* Is systemd_checks_show_states() showing the unit as starting, although systemd has it active? */
bool systemd_checks_is_starting(const HostSystemd *host, const char *name);

/* See HostVtable. */
void systemd_checks_renew(Host *base, const char *name);
const char *systemd_checks_reason(const Host *base, const char *name);

/* Stop following the results, and free the state of all checks. */
void systemd_checks_clear(HostSystemd *host);

/* data.c. Names are those of services. */

/* Give the check to the units of an older daemon, and follow the messages. Returns 0 or -ENOMEM. */
[[nodiscard]] int systemd_data_adopt(HostSystemd *host);

/* See host_tell_image(). */
[[nodiscard]] int systemd_quadlet_tell(Host *base, const char *name, const char *known);

/* Begin to follow the messages of lib/host/files/data.h, if not done yet. Returns 0 or -ENOMEM. */
[[nodiscard]] int systemd_data_follow(HostSystemd *host);

/* Write or remove the drop-in that this content requires; NULL means that the unit is gone. Returns
 * 0 or a negative errno. */
[[nodiscard]] int systemd_data_bind(HostSystemd *host, const char *name, const char *text);

/* The unit may have got data without a start: have its folders noted, if it has a check. */
void systemd_data_note(HostSystemd *host, const char *name);

/* The name of the service that checks the unit's data, in `room`; NULL if it has no check. */
const char *systemd_data_checker(const HostSystemd *host, const char *name, char room[PATH_MAX]);

/* See HostVtable. */
[[nodiscard]] int systemd_data_expect(Host *base, const char *name, DataExpectation expected);
const char *systemd_data_message(const Host *base, const char *name, const char *suffix);

/* Stop following the messages, and free them. */
void systemd_data_clear(HostSystemd *host);

/* names.c */

/* The unit of the resolver. */
static const char systemd_resolver[] = "fleet-dns.service";

/* Returns 0, or HOST_E_LOAD with a message if the file, which may be NULL, requires fleet's DNS names
 * and this machine cannot provide them. */
[[nodiscard]] int systemd_names_admit(const HostSystemd *host, const UnitFile *file, Diag *why);

/* The same for a file with Backup=, if this machine cannot make backups (data.c). */
[[nodiscard]] int systemd_data_admit(const HostSystemd *host, const UnitFile *file, Diag *why);

/* Add or remove the drop-in that gives a unit fleet's names. `file` is the parsed `text`; NULL = the
 * unit is gone. Returns 0 or a negative errno. */
[[nodiscard]] int systemd_names_bind(const HostSystemd *host, const char *name, const char *text,
                                     const UnitFile *file);

/* All states are known: start or stop the service that gives the whole machine the names, and start
 * the resolver if it is needed. Failures are logged. */
void systemd_names_connect(HostSystemd *host);

/* Handle a signal: the resolver's ActiveState (which may be NULL), or the end of any unit's job. */
void systemd_names_on_resolver(HostSystemd *host, const char *active);
void systemd_names_on_job(HostSystemd *host, const char *name, const char *result);

/* See HostVtable. */
[[nodiscard]] int systemd_names_address(const Host *base, const char *name,
                                        char ret_address[INET6_ADDRSTRLEN]);

/* See host_find_inner_listener(). */
HostListening systemd_names_listener(const Host *base, const char *name, uint16_t port);

/* See host_unit_bridge(). Returns 0, or -ENOENT if it is on no such bridge. */
[[nodiscard]] int systemd_names_networks(const Host *base, const char *name, StrList *lines);
[[nodiscard]] int systemd_names_bridge(const Host *base, const char *name, Forwards *ret_forwards);

/* See host_set_domain_check(). */
[[nodiscard]] int systemd_checks_set_domain(Host *base, const char *name, bool is_on);

/* Stop keeping the resolver running. */
void systemd_names_clear(HostSystemd *host);

/* next-files.c */

/* As attached_files_set(), but a run in progress keeps its files. Call it before `file` is written. */
[[nodiscard]] int systemd_next_files_bind(HostSystemd *host, const char *name,
                                          const UnitFile *file);

/* Give the units whose runs have ended the files that they await. */
void systemd_next_files_flush(HostSystemd *host);

/* barrier.c */

/* See HostVtable. */
void systemd_hold(Host *base, const char *name);
bool systemd_is_held(const Host *base, const char *name);
void systemd_release(Host *base, const char *name, HostRelease how);

/* Call this before a held unit is stopped; `properties` is the reply to GetAll for its interface Unit.
 * If the hold has or needs a barrier, notes the units that a start pulls in and returns true: stop the
 * unit with a restart job. Otherwise ends the hold, and returns false. */
bool systemd_hold_confirm(HostSystemd *host, const char *name, sd_bus_message *properties);

/* Has systemd_hold_confirm() chosen a restart job for the unit's present hold? */
bool systemd_hold_has_job(const HostSystemd *host, const char *name);

/* Returns the ID of the held unit's restart job, from a later reply to GetAll. Returns 0 if the job has
 * ended, or if the unit now pulls in other units, and so needs a new transaction. */
uint32_t systemd_hold_find_job(const HostSystemd *host, const char *name,
                               sd_bus_message *properties);

/* Delay the unit's next start until systemd_release_files(). Returns 0 or -ENOMEM. */
[[nodiscard]] int systemd_await_files(HostSystemd *host, const char *name);

/* Is the unit's next start delayed in that way? */
bool systemd_awaits_files(const HostSystemd *host, const char *name);

/* End that delay, if there is one. */
void systemd_release_files(HostSystemd *host, const char *name);

/* Have systemd stop a unit as a dependency, which RefuseManualStop= allows. Nothing awaits the answer:
 * a later call finds the stop job, or that there is none. */
void systemd_stop_by_conflict(HostSystemd *host, const char *name);

/* Call before putting back a file that others have changed; it acts only for a running Exclusive unit.
 * If systemd was reloaded without the file, it has lost the unit's drop-ins, and stopped the guard as
 * unneeded. The next reload would then stop the unit, unless the guard runs again. */
void systemd_keep_guard(HostSystemd *host, const SystemdUnit *unit);

/* Is this the name of a barrier? */
bool systemd_name_is_barrier(const char *name);

/* Ask which units are held. Returns 0 or a negative errno. */
[[nodiscard]] int systemd_holds_adopt(HostSystemd *host);

/* The connection has ended: forget the holds. They stay in force. */
void systemd_holds_clear(HostSystemd *host);

/* Put a start, restart or stop into the next batch. `then` asks for its job, which systemd runs only
 * when all operations have left the batch. */
void systemd_batch_add(SystemdOp *op, SystemdThen then);

/* Begin the operations that systemd_batch_add() has collected. */
void systemd_batch_flush(HostSystemd *host);

/* A job of any unit has ended. If it started a batch's barrier for stops, continue that batch. */
void systemd_batch_on_job(HostSystemd *host, const char *name);

/* Leave the batch, since systemd has the job or will not get it soon. May be called repeatedly. */
void systemd_batch_leave(HostSystemd *host, SystemdOp *op);

/* relations.c. Without memory, a unit keeps the relations that it has. */

/* Have HostUnit.relations read again: of one unit, or of all that are not down. */
void systemd_relations_renew(HostSystemd *host, const char *name);
void systemd_relations_renew_all(HostSystemd *host);

/* Send the next call for relations; or give up reading them, because the connection has ended. */
void systemd_relations_flush(HostSystemd *host);
void systemd_relations_clear(HostSystemd *host);

/* conflicts.c */

/* See HostVtable. */
[[nodiscard]] int systemd_conflicts_find(Host *base, HostConflictQuery *query);
void systemd_conflicts_cancel(Host *base, HostConflictQuery *query);

/* Send the next call for the queries; or end them all, because the connection has ended. */
void systemd_conflicts_flush(HostSystemd *host);
void systemd_conflicts_clear(HostSystemd *host);

/* after.c */

/* Write or remove the drop-in that makes the unit's After= wait for health checks. A NULL file means
 * that the unit is being removed. Returns 1 if the drop-in has changed, 0, or a negative errno. */
[[nodiscard]] int systemd_after_bind(HostSystemd *host, const char *name, const UnitFile *file);

/* Like systemd_after_bind(), with the unit's file on disk. An unreadable file changes nothing. */
[[nodiscard]] int systemd_after_renew(HostSystemd *host, const char *name);

/* Also wait for the checks of units that only systemd's property After names, which is in `reply`.
 * Returns 1 if systemd must reload for that, 0, or a negative errno. */
[[nodiscard]] int systemd_after_complete(HostSystemd *host, const char *name,
                                         sd_bus_message *reply);
