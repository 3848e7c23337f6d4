/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The work for which the daemon runs fleet-admin or fleetctl, in a section for each file. */

#include "api/api.h"
#include "fleetd/daemon.h"
#include "lib/builtin-store/builtin.h"
#include "machine/state/judge.h"

/* ---- jobs/check.c */

/* Check the state on disk. Call daemon_make_state() before the store is made, daemon_start_state() once
 * the registry knows the epoch (both return 0 or -ENOMEM), and stop before closing the store. */
[[nodiscard]] int daemon_make_state(Daemon *daemon, bool has_builtin);
[[nodiscard]] int daemon_start_state(Daemon *daemon);
void daemon_stop_state(Daemon *daemon);

/* Check the state again if a file has changed or `is_urgent`. Also keeps the witness file current. */
void daemon_check_state(Daemon *daemon, bool is_urgent);

/* Implements BuiltinOptions.check: may the built-in store's file be used? */
[[nodiscard]] int daemon_check_builtin(BuiltinPosition position, void *userdata, Diag *diag);

/* Implements BuiltinOptions.committed: notes the position in the witness file. */
void daemon_note_builtin(BuiltinPosition position, void *userdata);

/* The latest verdict on the state on disk. */
StateJudgement daemon_judge(const Daemon *daemon);

/* Returns the cause and remedy of the latest judgement, borrowed until the next call. Both are NULL
 * if nothing is wrong; with `only_obstacles`, also if the fault does not keep the machine out of
 * the cluster. */
ApiObstacle daemon_explain(const Daemon *daemon, bool only_obstacles);

/* May the machine join the cluster? Not while it is, or may be, a clone of another machine. */
bool daemon_may_join(const Daemon *daemon);

/* ---- jobs/locate.c */

/* Start, or stop, asking the authority whether an unreachable store has moved, or this machine was
 * removed. Both may be called repeatedly. */
void daemon_start_search(Daemon *daemon);
void daemon_stop_search(Daemon *daemon);

/* ---- jobs/backups.c */

/* Schedule a run of `fleet-admin backups`, if this machine makes or keeps backups; or stop the runs. */
void daemon_check_backups(Daemon *daemon);
void daemon_stop_backups(Daemon *daemon);

/* Schedule a run because a key of the cluster has changed; or because a client has fetched a backup,
 * which may be a new generation (ApiOptions.on_backup). */
void daemon_note_backup_keys(Daemon *daemon);
void daemon_on_backup(void *userdata);

/* Add the state of the backups to the daemon's report. */
void daemon_report_backups(const Daemon *daemon, ReportRecord *report);

/* Delete the backups of a machine that has left the cluster. Blocks: call it after the loop ends. */
void daemon_delete_backups(const Daemon *daemon);

/* ---- jobs/succession.c */

/* Replace the built-in store's file by the one that `fleetd restore` has prepared, if there is one.
 * Returns 0 or a negative errno; logs errors. */
[[nodiscard]] int daemon_take_restored_store(void);

/* On a machine that has joined by token, reject a store whose epoch (raised by each restore) is lower
 * than the last one known. Returns 0 or -ENOMEM. */
[[nodiscard]] int daemon_start_epoch(Daemon *daemon);

/* Find out, when due, whether this machine's store was restored elsewhere (cheap); or stop that. */
void daemon_check_succession(Daemon *daemon);
void daemon_stop_succession(Daemon *daemon);

/* ---- jobs/updates.c */

/* EngineOptions.on_takeover, with the daemon as its userdata. */
void daemon_on_takeover(uint32_t number, uint64_t term, void *userdata);

/* End the runs of fleetctl. The next leader takes their updates over. */
void daemon_stop_updates(Daemon *daemon);
