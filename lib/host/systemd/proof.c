/* SPDX-License-Identifier: Apache-2.0 */

/* Makes sure that the program of a started service runs.
 *
 * Unless a service announces itself (Type=notify, dbus) or is done with its start (oneshot),
 * systemd calls the start a success when it has forked a process. A missing program (203/EXEC), an
 * unknown User= (217/USER) or a program that fails at once only shows a moment later. So the
 * start of such a service ends PROOF_US after its job:
 *
 *   it has failed, or systemd is about to start it again   -> the start has failed, and we ask why
 *   it has exited successfully                             -> success
 *   it runs, and so does its program                       -> success
 *   its process has not executed the program yet           -> the same again, PROOF_US later
 *
 * Until then, the process is listed under a name in parentheses, "(sleep)", or on a busy machine still
 * under systemd's own.
 *
 * systemd answers no call until it has run all its jobs and stored the journal's descriptor for each,
 * which takes many seconds for thousands. So on a machine with many units, the kernel is asked about
 * the main process first, and systemd only if that leaves a doubt. */

#include "lib/host/systemd/proof.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>

#include "lib/base/system/file.h"
#include "lib/host/process.h"
#include "lib/unit/unit-file.h"

enum {
        MANY_UNITS = 200,
        STAT_MAX_BYTES = 2048,
        PROOF_US = 50 * US_PER_MS,
        PROOF_MAX_US =
                10 *
                US_PER_S, /* after that, a process that is still setting up counts as started */
};

/* Does systemd end the start job of such a service before its program runs? Settings from outside
 * the unit's own file are not considered; at worst they cause a needless short delay. */
static bool file_needs_proof(const UnitFile *file) {
        static const char *const types[] = { "simple", "exec", "forking", "idle" };
        const char *type = unit_file_get_last(file, "Service", "Type");

        if (!type)
                return unit_file_get(file, "Service", "ExecStart") &&
                       !unit_file_get(file, "Service", "BusName");
        for (size_t i = 0; i < ELEMENTSOF(types); i++)
                if (streq(type, types[i]))
                        return true;
        return false;
}

bool systemd_proof_is_needed(SystemdOp *op) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        return host_read(op->base.request->host, host_op_name(&op->base), &file) == 0 &&
               file_needs_proof(file);
}

static bool is_systemd(const char *command) {
        static const char names[][18] = { "/systemd", "/systemd-executor", "/sbin/init" };
        const char *end = strchrnul(command, ' ');

        for (size_t i = 0; i < ELEMENTSOF(names); i++)
                if ((size_t)(end - command) >= strlen(names[i]) &&
                    begins_with(end - strlen(names[i]), names[i]))
                        return true;
        return false;
}

/* Is a process of the unit still to execute its program? (sd-pam) is a process of systemd's own
 * that stays (PAMName=). */
static bool is_preparing(sd_bus_message *reply) {
        const char *command = NULL;
        size_t n_processes = 0;
        int r;

        r = sd_bus_message_enter_container(reply, 'a', "(sus)");
        while (r > 0 && (r = sd_bus_message_read(reply, "(sus)", NULL, NULL, &command)) > 0) {
                /* systemd quotes the words of a command line as a shell needs it. */
                const char *name = command + (command[0] == '"');

                if (name[0] == '(' && !begins_with(name, "(sd-pam)"))
                        return true;
                n_processes++;
        }
        /* Beside other processes it is the service's own, as in a container. */
        return n_processes == 1 && is_systemd(command);
}

/* Ends the operation if the unit has failed. Returns whether it has. */
static bool explain_failure(SystemdOp *op) {
        const HostUnit *unit = host_entry_unit(&systemd_of_op(op)->base, host_op_name(&op->base));

        if (!unit || !(streq(unit->active, "failed") || host_unit_is_restarting(unit)))
                return false;
        op->failure.is_after_job = true;
        systemd_explain(op, "failed");
        return true;
}

static void conclude(SystemdOp *op, bool is_still_preparing) {
        Loop *loop = systemd_of_op(op)->base.loop;
        const bool was_late = op->is_late;

        op->is_late = is_still_preparing && loop_now_us(loop) < op->proof_until_us;
        /* If it was late, the program has only just begun. */
        if (op->is_late || was_late)
                timer_set_in(loop, &op->proof, PROOF_US);
        else
                host_op_end(&op->base, 0, NULL);
}

static void on_processes(SystemdOp *op, sd_bus_message *reply) {
        /* The signal may have been unread when the question was sent. */
        if (!explain_failure(op))
                conclude(op, !sd_bus_message_is_method_error(reply, NULL) && is_preparing(reply));
}

void systemd_proof_note(HostSystemd *host, const char *name, sd_bus_message *own) {
        HostOp *op = host_op_find(&host->base, name);
        uint32_t pid = 0;
        const SystemdProperty wanted = { "MainPID", "u", &pid };

        /* Over a message bus, the process IDs may be those of another namespace. */
        if (!op || host->base.units.n_nodes <= MANY_UNITS || host->is_bus ||
            container_of(op, SystemdOp, base)->proof_until_us > 0)
                return;
        if (sd_bus_message_rewind(own, true) >= 0 && sd_bus_message_skip(own, "s") >= 0 &&
            systemd_read_properties(own, &wanted, 1) >= 0)
                container_of(op, SystemdOp, base)->main_pid = pid;
}

static void check_process(SystemdOp *op) {
        _cleanup_(freep) char *stat = NULL;
        ProcessProgress progress = PROCESS_UNKNOWN;
        char path[32];

        (void)snprintf(path, sizeof(path), "/proc/%u/stat", op->main_pid);
        if (op->main_pid > 0 && file_read(path, STAT_MAX_BYTES, &stat, NULL) == 0)
                progress = process_progress(stat);
        if (progress == PROCESS_UNKNOWN)
                systemd_op_ask(op, "GetUnitProcesses", on_processes);
        else
                conclude(op, progress == PROCESS_PREPARING);
}

static void on_proof(LoopTimer *timer) {
        SystemdOp *op = container_of(timer, SystemdOp, proof);
        const HostUnit *unit = host_entry_unit(&systemd_of_op(op)->base, host_op_name(&op->base));

        if (explain_failure(op))
                return;
        if (!unit || streq(unit->active, "inactive"))
                host_op_end(&op->base, 0, NULL);
        else
                check_process(op);
}

void systemd_proof_begin(SystemdOp *op) {
        Loop *loop = systemd_of_op(op)->base.loop;

        assert(!timer_is_set(&op->proof));

        systemd_job_credit_return(systemd_of_op(op), op);
        op->proof.fn = on_proof;
        op->proof_until_us = loop_now_us(loop) + PROOF_MAX_US;
        timer_set_in(loop, &op->proof, PROOF_US);
}
