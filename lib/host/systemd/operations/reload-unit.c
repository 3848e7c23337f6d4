/* SPDX-License-Identifier: Apache-2.0 */

/* Giving a running service new attached files (ReloadOn=). "Reload" here means `systemctl reload` of
 * the service, not a daemon-reload of systemd.
 *
 *   mark ─> the new files ─> the job ─> is it still up, and ─┬─> as any other load (load.c) ─> unmark
 *                                       does its check pass? └─> the former files ─> (the job again)
 *                                                                ─> unmark ─> failed
 *
 * The unit's file, and with it its hash, changes only once the service has accepted the new files.
 * Until then the old contents stay in the unit's folder, without their file names. The second reload
 * job is for a service that read some of the new files before a command failed or timed out.
 *
 * The mark is the file <link_directory>/<name>.d/fleet-reloading. It survives a cancelled operation and
 * a crash of fleetd. The host shows it as HostUnit.is_reload_open. */

#include "lib/base/collections/foreach.h"
#include "lib/base/text.h"
#include "lib/host/files/attached-files.h"
#include "lib/host/files/drop-in.h"
#include "lib/host/systemd/steps.h"
#include "lib/unit/active-state.h"

/* Delay before the result is read: `ExecReload=kill -HUP` succeeds even if it kills the service. */
constexpr uint64_t SURVIVAL_US = 50 * US_PER_MS;

static const char mark_name[] = "fleet-reloading";

void systemd_reload_unit_adopt(HostSystemd *host) {
        FOREACH_IN_MAP (HostUnit, unit, &host->base.units, node)
                unit->is_reload_open = drop_in_exists(host->link_directory, unit->name, mark_name);
}

void systemd_reload_unit_close(SystemdOp *op) {
        HostSystemd *host = systemd_of_op(op);
        SystemdUnit *unit = systemd_op_unit(op);

        if (!unit || !unit->base.unit.is_reload_open)
                return;
        (void)drop_in_remove(host->link_directory, unit->base.unit.name, mark_name);
        unit->base.unit.is_reload_open = false;
}

static int name_files(SystemdOp *op, const char *text, size_t n_bytes) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        int r = unit_file_parse(text, n_bytes, &file, NULL);

        return r < 0 ? r
                     : attached_files_set(systemd_of_op(op)->files_directory,
                                          host_op_name(&op->base), file);
}

/* Failing. SystemdOp.reload_why has the reason. */

static void end_failed(SystemdOp *op, const char *outcome) {
        host_op_end(&op->base, HOST_E_JOB, "the reload failed: %s; %s; see: fleetctl journal %s",
                    op->reload_why ?: "out of memory", outcome, host_op_user_name(&op->base));
}

static void on_second_job(SystemdOp *op, const char *result) {
        systemd_reload_unit_close(op);
        end_failed(op, systemd_job_succeeded(result)
                               ? "it was reloaded with its former files"
                               : "its former files are back, but their reload failed, too");
}

/* Restores the old files, and fails the operation. Takes ownership of `why`. */
static void fail(SystemdOp *op, char *why) {
        const SystemdUnit *unit = systemd_op_unit(op);

        op->reload_why = why;
        if (name_files(op, op->old_text, op->n_old_bytes) < 0) {
                end_failed(op, "its former files could not be restored");
                return;
        }
        attached_files_tidy(systemd_of_op(op)->files_directory, host_op_name(&op->base));
        if (unit && active_state_is_up(unit->base.unit.active)) {
                systemd_job_ask(op, on_second_job);
                return;
        }
        /* Keep the mark if the service is already starting again: it may have read the new files. */
        if (unit &&
            (systemd_unit_is_down(&unit->base.unit) || host_unit_is_restarting(&unit->base.unit)))
                systemd_reload_unit_close(op);
        end_failed(op, "its former files are back");
}

static void on_commands(SystemdOp *op, sd_bus_message *reply) {
        SystemdCommand failed;

        if (sd_bus_message_enter_container(reply, 'v', systemd_commands_type) > 0 &&
            systemd_read_failed_command(reply, &failed) > 0)
                fail(op, text_format("ExecReload=%.200s %s %d", failed.path,
                                     failed.code == CLD_EXITED ? "exited with status"
                                                               : "was killed by signal",
                                     failed.status));
        else
                fail(op, text_format("its result is %s", op->failure.result));
}

/* The outcome */

static void load(SystemdOp *op) {
        free(TAKE(op->old_text));
        op->base.verb = HOST_VERB_LOAD;
        systemd_load_begin(op);
}

/* Fails the operation if the service has not kept running, and returns whether it did so. */
static bool fail_if_down(SystemdOp *op) {
        const uint32_t n_check_restarts = systemd_checks_count_restarts(systemd_of_op(op),
                                                                        host_op_name(&op->base));
        const SystemdUnit *unit = systemd_op_unit(op);

        if (n_check_restarts > op->n_check_restarts)
                fail(op, strdup("the service was restarted, because its health check failed"));
        else if (unit && unit->base.unit.n_auto_restarts != op->n_auto_restarts)
                fail(op, strdup("the service ended, and systemd restarts it"));
        else if (!unit || !active_state_is_up(unit->base.unit.active))
                fail(op, strdup("the service ended"));
        else
                return false;
        return true;
}

static void on_check(LoopTimer *timer) {
        SystemdOp *op = container_of(timer, SystemdOp, proof);
        HostSystemd *host = systemd_of_op(op);
        const CheckVerdict verdict = systemd_checks_verdict(host, host_op_name(&op->base));
        const bool is_late = loop_now_us(host->base.loop) >= op->proof_until_us;
        _cleanup_(freep) char *last = NULL;

        if (verdict >= CHECK_FAILING || (verdict == CHECK_STARTING && is_late)) {
                last = systemd_checks_last_failure(&host->base, host_op_name(&op->base));
                fail(op, text_format("its health check did not pass%s: %s",
                                     verdict == CHECK_STARTING ? " in time (TimeoutStartSec=)" : "",
                                     last ?: "there is no result; see fleet-health.service"));
        } else if (fail_if_down(op))
                return;
        else if (verdict == CHECK_PASSING)
                load(op);
        else
                timer_set_in(host->base.loop, timer, CHECK_POLL_US);
}

/* systemd signals changes of the unit's state before it sends this reply, so the state is current. */
static void on_result(SystemdOp *op, sd_bus_message *reply) {
        const char *job_result = op->failure.job_result, *result = "unknown";

        (void)systemd_read_value(reply, "s", &result);
        op->failure.result = intern_word(&systemd_of_op(op)->intern, result);

        if (fail_if_down(op))
                return;
        if (systemd_job_succeeded(job_result) &&
            systemd_checks_forget(systemd_of_op(op), host_op_name(&op->base)))
                systemd_checks_await(op, on_check);
        else if (systemd_job_succeeded(job_result))
                load(op);
        else if (!streq(job_result, "failed"))
                fail(op, text_format("the result of its job is %s", job_result));
        else if (streq(result, "timeout"))
                fail(op, strdup("it did not finish in time (TimeoutStartSec=)"));
        else
                systemd_op_get(op, NULL, "ExecReload", on_commands);
}

static void on_moment(LoopTimer *timer) {
        systemd_op_get(container_of(timer, SystemdOp, proof), NULL, "ReloadResult", on_result);
}

static void on_job(SystemdOp *op, const char *result) {
        HostSystemd *host = systemd_of_op(op);

        systemd_job_credit_return(host, op);
        /* systemd has refused the job, and `result` is its error message. */
        if (op->is_job_asked) {
                fail(op, text_format("systemd says \"%s\"", result));
                return;
        }
        op->failure.job_result = result;
        op->proof.fn = on_moment;
        timer_set_in(host->base.loop, &op->proof, systemd_job_succeeded(result) ? SURVIVAL_US : 0);
}

void systemd_reload_unit_begin(SystemdOp *op) {
        const char *directory = systemd_of_op(op)->link_directory;
        SystemdUnit *unit = systemd_op_unit(op);
        int r;

        (void)systemd_files_keep(op);
        if (!unit || !op->old_text || !active_state_is_up(unit->base.unit.active)) {
                host_op_end(&op->base, -EAGAIN, "it is no longer up, or its file is gone");
                return;
        }

        r = directory ? drop_in_write(directory, unit->base.unit.name, mark_name, "") : 0;
        if (r >= 0) {
                unit->base.unit.is_reload_open = true;
                r = name_files(op, op->base.text, op->base.n_bytes);
        }
        if (r < 0) {
                (void)name_files(op, op->old_text, op->n_old_bytes);
                host_op_end(&op->base, systemd_errno_is_lack(r) ? HOST_E_LACK : HOST_E_LOAD,
                            "cannot replace its attached files: %s", strerror(-r));
                return;
        }
        op->n_check_restarts = systemd_checks_count_restarts(systemd_of_op(op),
                                                             host_op_name(&op->base));
        op->n_auto_restarts = unit->base.unit.n_auto_restarts;
        systemd_job_ask(op, on_job);
}
