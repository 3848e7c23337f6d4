/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The steps that the operations of the systemd backend share, and the operations (see private.h). */

#include "lib/host/systemd/state.h"

/* stage.c */

/* Include the operation in the next call of this kind. */
void systemd_stage_add(SystemdOp *op, SystemdStageId id, SystemdOnStage then);

/* End the operation because the shared call of the stage `id` has failed. */
void systemd_stage_fail(SystemdOp *op, SystemdStageId id, const sd_bus_error *error);

/* A reload has failed that no operation repeats: try it again every few seconds until one succeeds,
 * also after a lost connection or a new start. */
void systemd_reload_later(HostSystemd *host);

/* Send waiting calls; or drop those in flight. */
void systemd_stages_flush(HostSystemd *host);
void systemd_stages_clear(HostSystemd *host);

/* probe.c */

/* Does something on the machine prevent a load? `file` is the parsed text to load, or NULL if it does
 * not parse. Returns 0, or with a message the status that ends the operation. */
[[nodiscard]] int systemd_probe_admit(SystemdOp *op, const UnitFile *file, Diag *why);

/* Find out whether systemd has the unit loaded, and whose it is. Ends the operation if the machine
 * uses a unit of its own of this name; else sets `was_known` and `needs_reload`, and continues. */
void systemd_probe_begin(SystemdOp *op, SystemdThen then);

/* Continue with `if_current` if systemd has the unit's present file loaded; else have it reload. */
void systemd_renew(SystemdOp *op, SystemdThen if_current, SystemdOnStage on_reloaded);

/* slices.c. A unit can run without a sub-slice, so failures are only logged. */

/* Add or remove the drop-in during a load, after its probe. A NULL file means that the unit is gone. */
void systemd_slices_bind(SystemdOp *op, const UnitFile *file);

/* Add or remove the sub-slice's drop-in before a start. Calls `then` unless the operation ends. */
void systemd_slices_renew(SystemdOp *op, SystemdThen then);

/* Find the instances to which an earlier daemon has given sub-slices. */
void systemd_slices_adopt(HostSystemd *host);

/* job.c */

/* Request the job for the operation's verb: at once, or when another job ends if there are too many. If
 * systemd refuses, the operation ends. */
void systemd_job_ask(SystemdOp *op, SystemdOnJob then);

/* A SystemdCompose that calls StopUnit, for an operation whose own verb is not a stop. */
[[nodiscard]] int systemd_job_compose_stop(SystemdOp *op, sd_bus_message **ret_call);

/* Wait for the job that systemd's reply names, then call SystemdOp.on_job. */
void systemd_job_await(SystemdOp *op, sd_bus_message *reply);

/* Wait for the existing job `id`, then call `then`. */
void systemd_job_follow(SystemdOp *op, uint32_t id, SystemdOnJob then);

/* Stop counting the operation in HostSystemd.n_jobs, and let a waiting one request its job. */
void systemd_job_credit_return(HostSystemd *host, SystemdOp *op);

/* Set HostUnit.has_job, and report the unit if that changes it. */
void systemd_note_job(HostSystemd *host, HostEntry *entry, bool has_job);

/* A job has ended (JobRemoved). */
void systemd_on_job_removed(HostSystemd *host, uint32_t id, const char *unit, const char *result);

/* Returns the verb of the operation's job, for messages: "start". Static. */
const char *systemd_job_verb(const SystemdOp *op);

/* helper.c */

/* Stop the helper that a cancelled operation or an earlier daemon may have left running. If systemd
 * refuses the job, `then` gets its message as the result. */
void systemd_helper_stop(SystemdOp *op, SystemdOnJob then);

/* Run fleet-quadlet: to prepare the unit, to remove it in an unload, or else to explain its failed
 * start. If systemd refuses the job, `then` gets its message as the result. */
void systemd_helper_run(SystemdOp *op, SystemdOnJob then);

/* Read a file of lib/host/files/generated.h for the operation's unit. Returns as file_read(). */
[[nodiscard]] int systemd_helper_read(SystemdOp *op, const char *file, char **ret_text);

/* Returns the path of a file of lib/host/files/generated.h for the operation's unit, in `room`. */
const char *systemd_helper_path(SystemdOp *op, const char *file, char room[PATH_MAX]);

/* forget.c */

/* Call when a unit is disabled, before its file is removed: make sure that other units do not keep it
 * running. Then continue, unless the operation has ended. */
void systemd_forget(SystemdOp *op, SystemdThen then);

/* proof.c */

/* A unit has become active: note its MainPID from `own`, the signal with its type's properties. */
void systemd_proof_note(HostSystemd *host, const char *name, sd_bus_message *own);

/* The start job has succeeded: can the unit's program still fail to start? */
bool systemd_proof_is_needed(SystemdOp *op);

/* End the operation as soon as it is known whether the unit's program runs. */
void systemd_proof_begin(SystemdOp *op);

/* What is known about the main process of a service. */
typedef enum ProcessProgress {
        PROCESS_UNKNOWN,   /* it has ended, is no child of PID 1, or may be a program of systemd */
        PROCESS_PREPARING, /* it has not executed the service's program yet */
        PROCESS_EXECUTED,  /* it runs that program */
} ProcessProgress;

/* Classify a process by the text of its /proc/PID/stat (proc(5)). Pure. */
ProcessProgress process_progress(const char *stat);

/* why.c */

/* Find out why the job failed, then end the operation. `job_result` is interned or static. */
void systemd_explain(SystemdOp *op, const char *job_result);

/* Fail a start whose health check did not pass in time, although systemd's job has succeeded. */
void systemd_explain_timeout(SystemdOp *op);

/* The operations */

/* Begin an operation with the HostVerb of that name. systemd_start_begin() also handles restarts. */
void systemd_load_begin(SystemdOp *op);
void systemd_unload_begin(SystemdOp *op);
void systemd_start_begin(SystemdOp *op);
void systemd_stop_begin(SystemdOp *op);
void systemd_prepare_begin(SystemdOp *op);
void systemd_reload_unit_begin(SystemdOp *op);

/* systemd reports that the unit is down: complete a stop that uses a restart job, if there is one. */
void systemd_stop_on_down(HostSystemd *host, const char *name);

/* Set HostUnit.is_reload_open for the units whose reload an earlier daemon did not finish. */
void systemd_reload_unit_adopt(HostSystemd *host);

/* Clear HostUnit.is_reload_open: the attached files match the unit's file, or the unit is gone. */
void systemd_reload_unit_close(SystemdOp *op);

/* Find the Quadlet units of an earlier daemon. Returns 0 or a negative errno. */
[[nodiscard]] int systemd_quadlet_adopt(HostSystemd *host);

/* Call before any operation begins. For the load of a Quadlet unit, replaces the text by that of the
 * generated service. Returns false if the operation must not begin, and has been ended. */
bool systemd_quadlet_admit(SystemdOp *op);

/* The unit's file is gone: remove the other remains of a Quadlet unit, and end the unload. */
void systemd_unload_end(SystemdOp *op);

/* See HostVtable. */
void systemd_end_begin(Host *base);
[[nodiscard]] int systemd_set_stop_timeout(Host *base, uint64_t timeout_us);
void systemd_unblock_stops(Host *base);
void systemd_ping(Host *base);
[[nodiscard]] int systemd_reboot(Host *base);

/* The connection has ended: drop the pending calls of the functions above. */
void systemd_manager_drop(HostSystemd *host);

/* Remove the drop-in of systemd_set_stop_timeout(), also that of a run that was killed. If there was
 * one, the next connection reloads systemd. */
void systemd_reset_stop_timeout(HostSystemd *host);

/* signal.c */

/* Handle systemd's signals, subscribing on a message bus. Returns 0 or a negative errno. */
[[nodiscard]] int systemd_signals_start(HostSystemd *host);
