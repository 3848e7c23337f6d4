/* SPDX-License-Identifier: Apache-2.0 */

/* Starting and restarting.
 *
 *   (after.c) ─> (stop a timer) ─> (what is loaded? probe.c) ─> job.c ─┬─> (proof.c) ─> done
 *                                                                      └─> why.c ─> failed
 *
 * The starts of one loop turn form a batch. Each ends the hold that kept its unit from starting
 * (barrier.c). If stopping a held unit has left a job in systemd, the start waits for that job: a
 * second transaction would run the oneshot services that the unit requires once more.
 *
 * If systemd shows a unit as active before its health check has passed (checks.c), the start waits for
 * the check instead of using proof.c.
 *
 * If a load was given up between writing the file and the daemon-reload, or that was refused, systemd
 * may have other content loaded than the file. A start then has systemd reload first, so that it never
 * runs the old content under the new hash. timer.c says why timers need the same. */

#include "lib/host/files/unit-directory.h"
#include "lib/host/systemd/steps.h"
#include "lib/unit/active-state.h"

/* systemd stops a unit with StopWhenUnneeded= as soon as it is active, unless another unit needs it.
 * Its check cannot pass then, but the start has not failed. */
static bool is_unneeded(const SystemdOp *op, const HostUnit *unit) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        return STREQ_ANY(unit->active, "deactivating", "inactive") &&
               unit_directory_parse(&systemd_of_op(op)->directory, unit->name, &file) == 0 &&
               unit_file_is_true(file, "Unit", "StopWhenUnneeded");
}

static void on_check(LoopTimer *timer) {
        SystemdOp *op = container_of(timer, SystemdOp, proof);
        HostSystemd *host = systemd_of_op(op);
        const char *name = host_op_name(&op->base);
        const HostUnit *unit = host_entry_unit(&host->base, name);
        bool may_stop;

        systemd_checks_read(host, name);
        may_stop = unit && is_unneeded(op, unit);
        if (unit &&
            (active_state_is_up(unit->active) || (may_stop && streq(unit->active, "inactive"))))
                host_op_end(&op->base, 0, NULL);
        else if (!unit || !(may_stop || systemd_checks_is_starting(host, name)) ||
                 unit->n_auto_restarts != op->n_auto_restarts)
                systemd_explain(op, "failed");
        else if (loop_now_us(host->base.loop) >= op->proof_until_us)
                systemd_explain_timeout(op);
        else
                timer_set_in(host->base.loop, timer, CHECK_POLL_US);
}

static void on_job(SystemdOp *op, const char *result) {
        HostEntry *entry = host_entry_find(op->base.request->host, host_op_name(&op->base));
        HostUnit *unit = entry ? &entry->unit : NULL;

        if (unit)
                unit->was_stopped = streq(result, "canceled");
        if (!systemd_job_succeeded(result)) {
                systemd_explain(op, result);
                return;
        }

        systemd_checks_read(systemd_of_op(op), host_op_name(&op->base));
        systemd_outcome_finish(systemd_of_op(op), host_op_name(&op->base));
        if (unit && systemd_checks_is_starting(systemd_of_op(op), unit->name)) {
                op->n_auto_restarts = unit->n_auto_restarts;
                systemd_checks_await(op, on_check);
        } else if (systemd_proof_is_needed(op))
                systemd_proof_begin(op);
        else
                host_op_end(&op->base, 0, NULL);
}

static void on_queued(SystemdOp *op) {
        systemd_batch_leave(systemd_of_op(op), op);
        systemd_release(op->base.request->host, host_op_name(&op->base), HOST_RELEASE_START);
        systemd_relations_renew(systemd_of_op(op), host_op_name(&op->base));
}

static void on_held_unit(SystemdOp *op, sd_bus_message *reply) {
        const uint32_t id = systemd_hold_find_job(systemd_of_op(op), host_op_name(&op->base),
                                                  reply);

        if (id == 0) {
                systemd_job_ask(op, on_job);
                return;
        }
        systemd_outcome_begin(systemd_of_op(op), host_op_name(&op->base));
        systemd_job_follow(op, id, on_job);
}

static void start_job(SystemdOp *op) {
        const HostUnit *unit = host_entry_unit(op->base.request->host, host_op_name(&op->base));

        op->on_queued = on_queued;
        if (unit && streq(unit->active, "inactive") &&
            systemd_hold_has_job(systemd_of_op(op), unit->name))
                systemd_op_get(op, systemd_unit_interface, NULL, on_held_unit);
        else
                systemd_job_ask(op, on_job);
}

static void on_reloaded(SystemdOp *op, SystemdStageId id, const sd_bus_error *error) {
        if (error)
                systemd_stage_fail(op, id, error);
        else
                start_job(op);
}

/* The timer cannot fire while its stop is pending. An error is ignored: it means that the timer is not
 * running. */
static void on_timer_stopping(SystemdOp *op, sd_bus_message *) {
        systemd_renew(op, start_job, on_reloaded);
}

/* Starts a timer unit so that it fires at the times in its current file. */
static void start_timer(SystemdOp *op, HostUnit *unit) {
        bool was_kept = systemd_timer_release(systemd_of_op(op), unit->name) || unit->has_old_times;

        unit->has_old_times = false;
        if (was_kept && streq(unit->active, "active"))
                systemd_op_call(op, systemd_job_compose_stop, on_timer_stopping);
        else
                systemd_renew(op, start_job, on_reloaded);
}

static void start(SystemdOp *op) {
        HostEntry *entry = host_entry_find(op->base.request->host, host_op_name(&op->base));
        bool is_running;

        if (!entry) {
                host_op_end(&op->base, HOST_E_NO_UNIT, "the unit is not loaded on this machine");
                return;
        }

        (void)systemd_files_keep(op);
        is_running = op->base.verb == HOST_VERB_START && streq(entry->unit.active, "active");
        systemd_checks_reset(systemd_of_op(op), entry->unit.name,
                             op->base.verb == HOST_VERB_START &&
                                     !systemd_unit_is_down(&entry->unit));
        if (systemd_name_is_timer(entry->unit.name) && !is_running)
                start_timer(op, &entry->unit);
        else if (container_of(entry, SystemdUnit, base)->changed_at > 0 && !is_running)
                systemd_renew(op, start_job, on_reloaded);
        else
                systemd_slices_renew(op, start_job);
}

static void on_ordered(SystemdOp *op, SystemdStageId, const sd_bus_error *) {
        start(op);
}

/* A drop-in (after.c) orders the unit after the health checks of the units in its After=. If it cannot
 * be written or loaded, the unit starts without waiting for them. */
static void on_order(SystemdOp *op, sd_bus_message *reply) {
        if (systemd_after_complete(systemd_of_op(op), host_op_name(&op->base), reply) > 0)
                systemd_stage_add(op, SYSTEMD_STAGE_RELOAD, on_ordered);
        else
                start(op);
}

static void on_batched(SystemdOp *op) {
        if (systemd_op_unit(op) && systemd_checks_any_active_early(systemd_of_op(op)))
                systemd_op_get(op, systemd_unit_interface, "After", on_order);
        else
                start(op);
}

void systemd_start_begin(SystemdOp *op) {
        systemd_batch_add(op, on_batched);
}
