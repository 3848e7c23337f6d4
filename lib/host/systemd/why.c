/* SPDX-License-Identifier: Apache-2.0 */

/* Explains a failed job, as systemctl(1) would, without sending the reader to three more commands.
 *
 * JobRemoved only says "failed". The unit's own Result and, for a service, the exit status of its
 * main process say more. They are read one after the other, since failures are rare. If the unit
 * restarts by itself, it may have reset them by then; that leaves its facts. For a Quadlet unit,
 * fleet-quadlet then looks for podman's error line.
 */

#include <signal.h>
#include <stdio.h>

#include "lib/host/files/generated.h"
#include "lib/host/systemd/steps.h"
#include "lib/unit/quadlet.h"

/* An explanation of one of systemd's result names. */
typedef struct Phrase {
        char word[32];
        char text[96];
} Phrase;

/* Results of jobs (org.freedesktop.systemd1(5), JobRemoved). */
static const Phrase job_phrases[] = {
        { "canceled", "the job was cancelled: another request took its place" },
        { "timeout", "the job took longer than JobTimeoutSec= allows" },
        { "dependency", "a unit that it requires could not be started" },
        { "invalid", "the unit cannot do that" },
        { "assert", "an Assert...= of the unit is not met" },
        { "unsupported", "this machine does not support such units" },
        { "collected", "systemd forgot the unit while the job waited" },
        { "once", "the unit runs only once per boot, and has run" },
};

/* Results of units (systemd.service(5), systemd.exec(5) $SERVICE_RESULT). */
static const Phrase unit_phrases[] = {
        { "timeout", "it did not start in time (TimeoutStartSec=)" },
        { "watchdog", "its watchdog was not fed in time" },
        { "start-limit-hit", "it was started too often in a short time (StartLimitBurst=)" },
        { "resources", "systemd could not set up what it needs" },
        { "oom-kill", "it was killed because memory ran out" },
        { "protocol", "it did not follow the protocol of its Type=" },
        { "exec-condition", "its ExecCondition= is not met" },
        { "unit-condition-failed", "a Condition...= is not met" },
        { "service-start-limit-hit", "its service was started too often in a short time" },
};

/* Exit statuses that systemd itself sets (systemd.exec(5)) and that show what is wrong with the
 * unit file. */
static const struct {
        int status;
        char name[28];
} exit_names[] = {
        { 200, "CHDIR" },
        { 201, "NICE" },
        { 202, "FDS" },
        { 203, "EXEC" },
        { 204, "MEMORY" },
        { 205, "LIMITS" },
        { 206, "OOM_ADJUST" },
        { 208, "STDIN" },
        { 209, "STDOUT" },
        { 210, "CHROOT" },
        { 214, "SETSCHEDULER" },
        { 216, "GROUP" },
        { 217, "USER" },
        { 218, "CAPABILITIES" },
        { 219, "CGROUP" },
        { 222, "STDERR" },
        { 224, "PAM" },
        { 225, "NETWORK" },
        { 226, "NAMESPACE" },
        { 228, "SECCOMP" },
        { 233, "RUNTIME_DIRECTORY" },
        { 238, "STATE_DIRECTORY" },
        { 239, "CACHE_DIRECTORY" },
        { 240, "LOGS_DIRECTORY" },
        { 241, "CONFIGURATION_DIRECTORY" },
        { 243, "CREDENTIALS" },
};

static const char *phrase_find(const Phrase *phrases, size_t n_phrases, const char *word) {
        for (size_t i = 0; i < n_phrases; i++)
                if (streq(phrases[i].word, word))
                        return phrases[i].text;
        return NULL;
}

static const char *exit_name(int status) {
        for (size_t i = 0; i < ELEMENTSOF(exit_names); i++)
                if (exit_names[i].status == status)
                        return exit_names[i].name;
        return NULL;
}

/* Result says how the first failed process ended. The main process may have ended otherwise: after
 * a failed ExecStartPost=, systemd kills it. */
static bool main_process_failed(const SystemdFailure *failure) {
        switch (failure->exec_code) {
        case CLD_EXITED:
                return streq(failure->result, "exit-code") && failure->exec_status != 0;
        case CLD_KILLED:
                return streq(failure->result, "signal");
        case CLD_DUMPED:
                return streq(failure->result, "core-dump");
        default:
                return false;
        }
}

static void describe_exit(const SystemdFailure *failure, char *text, size_t n_bytes) {
        const char *name = exit_name(failure->exec_status),
                   *signal_name = sigabbrev_np(failure->exec_status);

        if (!main_process_failed(failure))
                (void)snprintf(text, n_bytes,
                               "one of its commands failed (ExecStartPre=, ExecStartPost=...)");
        else if (failure->exec_code == CLD_EXITED)
                (void)snprintf(text, n_bytes, "its main process exited with status %d%s%s",
                               failure->exec_status, name ? "/" : "", name ? name : "");
        else
                (void)snprintf(text, n_bytes, "its main process was killed by signal %d%s%s%s",
                               failure->exec_status, signal_name ? "/" : "",
                               signal_name ? signal_name : "",
                               failure->exec_code == CLD_DUMPED ? " and dumped core" : "");
}

static void describe(const SystemdFailure *failure, char *text, size_t n_bytes) {
        const char *result = failure->result ?: "success";
        const char *phrase = phrase_find(job_phrases, ELEMENTSOF(job_phrases), failure->job_result)
                                     ?: phrase_find(unit_phrases, ELEMENTSOF(unit_phrases), result);

        if (phrase)
                (void)snprintf(text, n_bytes, "%s", phrase);
        else if (STREQ_ANY(result, "exit-code", "signal", "core-dump"))
                describe_exit(failure, text, n_bytes);
        else
                (void)snprintf(text, n_bytes, "%s",
                               streq(result, "success") ? failure->job_result : result);
}

static bool was_never_healthy(const SystemdOp *op) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        return op->base.origin && op->base.verb != HOST_VERB_STOP &&
               streq_optional(op->failure.result, "timeout") &&
               host_read(op->base.request->host, op->base.origin, &file) == 0 &&
               quadlet_awaits_health(file);
}

/* Returns the unit's facts if the run that this operation started has failed; else empty facts. */
static UnitFacts failed_run(SystemdOp *op) {
        const SystemdUnit *unit = systemd_op_unit(op);
        UnitFacts facts = unit && op->base.has_run ? host_unit_facts(&unit->base.unit)
                                                   : (UnitFacts){ 0 };

        facts.n_restarts = 0;
        return unit_result_is_failure(facts.result) ? facts : (UnitFacts){ 0 };
}

/* Did the service exit cleanly while its start waited for the health check? systemd then reports
 * success, or the failure of fleet-await, which we cannot tell from that of the unit's own
 * ExecStartPost=. */
static bool has_ended_before_check(SystemdOp *op) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        const SystemdFailure *failure = &op->failure;
        const SystemdUnit *unit = systemd_op_unit(op);

        if (op->base.verb == HOST_VERB_STOP || !unit || unit->base.unit.check == HOST_CHECK_NONE)
                return false;
        if (streq_optional(failure->result, "success"))
                return systemd_unit_is_down(&unit->base.unit) &&
                       failed_run(op).result == UNIT_RESULT_NONE;
        return streq_optional(failure->result, "exit-code") && failure->exec_code == CLD_EXITED &&
               failure->exec_status == 0 &&
               host_read(op->base.request->host, host_op_name(&op->base), &file) == 0 &&
               !unit_file_get_last(file, "Service", "ExecStartPost");
}

/* Ends the operation if the health check is the cause of the failure, and returns whether it did.
 * Result may be "success", because systemd resets it when it restarts the unit. */
static bool end_by_check(SystemdOp *op) {
        const char *name = host_op_name(&op->base), *result = op->failure.result ?: "";
        _cleanup_(freep) char *last = NULL;

        if (has_ended_before_check(op)) {
                host_op_end(
                        &op->base, HOST_E_JOB,
                        "the %s job failed: its main process ended before its health check passed; see: fleetctl journal %s",
                        systemd_job_verb(op), host_op_user_name(&op->base));
                return true;
        }
        if (op->base.verb != HOST_VERB_STOP && STREQ_ANY(result, "timeout", "success"))
                last = systemd_checks_last_failure(op->base.request->host, name);
        if (last)
                host_op_end(
                        &op->base, HOST_E_JOB,
                        "the %s job failed: its health check did not pass%s: %s; see: fleetctl journal %s",
                        systemd_job_verb(op),
                        streq(result, "timeout") ? " in time (TimeoutStartSec=)" : "", last,
                        host_op_user_name(&op->base));
        return last;
}

/* Fails the operation. `line` is added to the reason: podman's error, the resolver's fault, or "". */
static void end_with_line(SystemdOp *op, const char *line) {
        const char *name = host_op_user_name(&op->base), *colon = *line ? ": " : "";
        char text[256] = "it did not become healthy in time (TimeoutStartSec=)";
        const UnitFacts run = failed_run(op);
        char words[UNIT_FACTS_TEXT_BYTES];

        if (run.result != UNIT_RESULT_NONE && streq_optional(op->failure.result, "success"))
                (void)snprintf(text, sizeof(text), "it %s", unit_facts_describe(&run, words));
        else if (!was_never_healthy(op))
                describe(&op->failure, text, sizeof(text));
        if (op->failure.is_after_job)
                host_op_end(&op->base, HOST_E_JOB,
                            "it failed right after its start: %s%s%s; see: fleetctl journal %s",
                            text, colon, line, name);
        else
                host_op_end(&op->base, HOST_E_JOB,
                            "the %s job failed: %s%s%s; see: fleetctl journal %s",
                            systemd_job_verb(op), text, colon, line, name);
}

static void on_explained(SystemdOp *op, const char *result) {
        _cleanup_(freep) char *line = NULL;

        if (streq(result, "done"))
                (void)systemd_helper_read(op, generated_error, &line);
        end_with_line(op, line ?: "");
}

/* Returns the resolver's fault if it is the likely cause of this failed start, or "". */
static const char *resolver_fault(SystemdOp *op) {
        const SystemdUnit *unit = systemd_op_unit(op);

        if (!unit || !unit->base.unit.needs_resolver || op->base.verb == HOST_VERB_STOP)
                return "";
        return systemd_of_op(op)->base.resolver_fault ?: "";
}

static void explain_end(SystemdOp *op) {
        if (*resolver_fault(op)) {
                end_with_line(op, resolver_fault(op));
                return;
        }
        if (end_by_check(op))
                return;
        if (op->base.origin && op->base.verb != HOST_VERB_STOP &&
            STREQ_ANY(op->failure.job_result, "failed", "dependency") &&
            !streq_optional(op->failure.result, "timeout"))
                systemd_helper_run(op, on_explained);
        else
                end_with_line(op, "");
}

/* Reading the properties, each after the reply to the one before */

static void on_exec_status(SystemdOp *op, sd_bus_message *reply) {
        (void)systemd_read_value(reply, "i", &op->failure.exec_status);
        explain_end(op);
}

static void on_exec_code(SystemdOp *op, sd_bus_message *reply) {
        (void)systemd_read_value(reply, "i", &op->failure.exec_code);
        systemd_op_get(op, NULL, "ExecMainStatus", on_exec_status);
}

static void on_result(SystemdOp *op, sd_bus_message *reply) {
        HostSystemd *host = systemd_of_op(op);
        const char *result;

        if (systemd_read_value(reply, "s", &result))
                op->failure.result = intern_word(&host->intern, result);

        if (op->failure.is_after_job && streq_optional(op->failure.result, "success") &&
            failed_run(op).result == UNIT_RESULT_NONE) {
                host_op_end(&op->base, 0, NULL);
                return;
        }
        if (op->failure.result && streq_optional(strrchr(host_op_name(&op->base), '.'), ".service"))
                systemd_op_get(op, NULL, "ExecMainCode", on_exec_code);
        else
                explain_end(op);
}

void systemd_explain(SystemdOp *op, const char *job_result) {
        op->failure.job_result = job_result;
        if (streq(job_result, "failed"))
                systemd_op_get(op, NULL, "Result", on_result);
        else
                explain_end(op);
}

void systemd_explain_timeout(SystemdOp *op) {
        op->failure.job_result = "failed";
        op->failure.result = "timeout";
        explain_end(op);
}
