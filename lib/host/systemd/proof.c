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

#include <assert.h>
#include <stdio.h>

#include "lib/base/system/file.h"
#include "lib/host/systemd/steps.h"
#include "lib/unit/unit-file.h"

enum {
        MANY_UNITS = 200,
        STAT_MAX_BYTES = 2048,
};
constexpr uint64_t PROOF_US = 50 * US_PER_MS;
/* After this, a process still in setup counts as started. */
constexpr uint64_t PROOF_MAX_US = 10 * US_PER_S;

/* /proc/PID/stat */
enum {
        FIELDS_BEFORE_FLAGS = 5, /* parent, process group, session, terminal, its process group */
        FLAG_EXITING = 0x4,      /* PF_EXITING */
        FLAG_NOT_EXECUTED = 0x40 /* PF_FORKNOEXEC */
};

/* Does systemd end the start job of such a service before its program runs? Settings from outside
 * the unit's own file are not considered; at worst they cause a needless short delay. */
bool systemd_proof_is_needed(SystemdOp *op) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        const char *type;

        if (host_read(op->base.request->host, host_op_name(&op->base), &file) != 0)
                return false;
        type = unit_file_get_last(file, "Service", "Type");
        if (!type)
                return unit_file_get_last(file, "Service", "ExecStart") &&
                       !unit_file_get_last(file, "Service", "BusName");
        return STREQ_ANY(type, "simple", "exec", "forking", "idle");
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

/* Has some process of the unit not executed its program yet? "(sd-pam)" does not count: it is systemd's
 * helper for PAMName=, and keeps that name. One in brackets has ended, unnoticed so far. */
static bool is_preparing(sd_bus_message *reply) {
        const char *command = NULL;
        size_t n_processes = 0;
        int r;

        r = sd_bus_message_enter_container(reply, 'a', "(sus)");
        while (r > 0 && (r = sd_bus_message_read(reply, "(sus)", NULL, NULL, &command)) > 0) {
                /* systemd quotes the words of a command line as a shell needs it. */
                const char *name = command + (command[0] == '"');

                if (name[0] == '[' || (name[0] == '(' && !begins_with(name, "(sd-pam)")))
                        return true;
                n_processes++;
        }
        /* A process named systemd counts only if it is alone; otherwise the service runs it itself. */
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
        /* If it was still preparing last time, the program has only just begun: check once more. */
        if (op->is_late || was_late)
                timer_set_in(loop, &op->proof, PROOF_US);
        else
                host_op_end(&op->base, 0, NULL);
}

static void on_processes(SystemdOp *op, sd_bus_message *reply) {
        /* The signal of a failure may have arrived since the question was sent. */
        if (!explain_failure(op))
                conclude(op, !sd_bus_message_is_method_error(reply, NULL) && is_preparing(reply));
}

void systemd_proof_note(HostSystemd *host, const char *name, sd_bus_message *own) {
        SystemdOp *op = systemd_op_find(host, name);
        uint32_t pid = 0;

        /* Over a message bus, the process IDs may be those of another namespace. */
        if (!op || host->base.units.n_nodes <= MANY_UNITS || host->is_bus || op->proof_until_us > 0)
                return;
        if (systemd_read_properties(own, &(SystemdProperty){ "MainPID", "u", &pid }, 1) >= 0)
                op->main_pid = pid;
}

/* Up to version 254, systemd prepares a service in a fork of itself. Later versions execute
 * systemd-executor, whose name may at first be the number of a descriptor. In both cases the process
 * soon takes the name of the program in parentheses. */
ProcessProgress process_progress(const char *stat) {
        const char *name = strchr(stat, '('), *end = strrchr(stat, ')');
        unsigned long flags;
        char *rest;

        if (!name || !end || end < name || end[1] != ' ' || end[2] == '\0' ||
            !strchr("RSD", end[2]) || strtol(end + 3, &rest, 10) != 1)
                return PROCESS_UNKNOWN;
        for (int i = 1; i < FIELDS_BEFORE_FLAGS; i++)
                (void)strtol(rest, &rest, 10);
        flags = strtoul(rest, &rest, 10);
        if (*rest != ' ' || (flags & FLAG_EXITING))
                return PROCESS_UNKNOWN;

        name++;
        if (name[0] == '(')
                return PROCESS_PREPARING;
        if (begins_with(name, "systemd"))
                return flags & FLAG_NOT_EXECUTED ? PROCESS_PREPARING : PROCESS_UNKNOWN;
        /* A Type=forking daemon also has this flag, and a numeric name may be systemd-executor. */
        if ((flags & FLAG_NOT_EXECUTED) || name + strspn(name, "0123456789") == end)
                return PROCESS_UNKNOWN;
        return PROCESS_EXECUTED;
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
