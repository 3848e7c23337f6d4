/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The work for which the daemon runs fleet-admin or fleetctl, in a section for each file. */

#include "api/api.h"
#include "fleetd/daemon.h"
#include "lib/builtin/builtin.h"
#include "machine/judge.h"

/* ---- jobs/check.c */

/* Begin to judge the state on disk: before the store is made, and once the registry knows
 * the epoch. Both return 0 or -ENOMEM. Stop, before the store is closed. */
int daemon_make_state(Daemon *daemon);
int daemon_start_state(Daemon *daemon);
void daemon_stop_state(Daemon *daemon);

/* Judge it again if a file has changed, or at once; and keep the witness current. */
void daemon_check_state(Daemon *daemon, bool is_urgent);

/* BuiltinOptions.check. */
int daemon_check_builtin(BuiltinPosition position, void *userdata, Diag *diag);

/* The latest judgement. */
StateJudgement daemon_judge(const Daemon *daemon);

/* Returns the cause and remedy of the latest judgement, borrowed until the next call. Both are NULL
 * if nothing is wrong; with `only_obstacles`, also if the fault does not keep the machine out of
 * the cluster. */
ApiObstacle daemon_explain(const Daemon *daemon, bool only_obstacles);

/* May the machine join the cluster? Not while it is, or may be, a clone of another machine. */
bool daemon_may_join(const Daemon *daemon);

/* ---- jobs/locate.c */

/* While the store is away, ask the authority soon whether it has moved or this machine was removed;
 * and stop asking. Both may be repeated. */
void daemon_start_search(Daemon *daemon);
void daemon_stop_search(Daemon *daemon);

/* ---- jobs/backups.c */

/* Have the automatic backups looked after soon, if this machine has a part in them; and
 * stop that. */
void daemon_check_backups(Daemon *daemon);
void daemon_stop_backups(Daemon *daemon);

/* Tell them that a key of the cluster has changed; and that a client has
 * fetched a backup, which may be a new generation (ApiOptions.on_backup). */
void daemon_note_backup_keys(Daemon *daemon);
void daemon_on_backup(void *userdata);

/* Add them to the daemon's report. */
void daemon_report_backups(const Daemon *daemon, ReportRecord *report);

/* Delete the copies on a machine that has left. It blocks: only after the loop has ended. */
void daemon_delete_backups(const Daemon *daemon);

/* ---- jobs/succession.c */

/* Replace the built-in store's file by the one that `fleetd restore` has prepared, if there is one.
 * Returns 0 or a negative errno; logs errors. */
int daemon_take_restored_store(void);

/* On a machine that has joined by token, believe only stores of its epoch or a higher one. Returns 0 or
 * -ENOMEM. */
int daemon_start_epoch(Daemon *daemon);

/* Ask whether this machine's store was restored elsewhere, if that is due. Cheap. Stop asking. */
void daemon_check_succession(Daemon *daemon);
void daemon_stop_succession(Daemon *daemon);

/* ---- jobs/updates.c */

/* EngineOptions.on_takeover, with the daemon as its userdata. */
void daemon_on_takeover(uint32_t number, uint64_t term, void *userdata);

/* End the runs of fleetctl. The next leader takes their updates over. */
void daemon_stop_updates(Daemon *daemon);
