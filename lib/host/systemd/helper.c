/* SPDX-License-Identifier: Apache-2.0 */

/* Runs fleet-quadlet for an operation, as a transient unit: podman cannot run in fleetd's sandbox,
 * and the start of the container itself has a time limit that a pull may exceed. */

#include <assert.h>
#include <stdio.h>

#include "lib/base/system/file.h"
#include "lib/host/systemd/steps.h"
#include "lib/unit/quadlet.h"

enum { HELPER_STOP_S = 2 };

/* What the helper is run for. */
typedef struct Purpose {
        char command[8];
        char description[48];
        unsigned timeout_s;
} Purpose;

static const Purpose *purpose_of(const SystemdOp *op) {
        /* An hour is for a large image on a slow line. */
        static const Purpose prepare = { "prepare", "fleet: prepares a Quadlet unit", 3600 };
        static const Purpose explain = { "explain", "fleet: finds out why a Quadlet unit failed",
                                         5 };
        static const Purpose tidy = { "remove", "fleet: tidies up after a Quadlet unit", 30 };

        if (op->base.verb == HOST_VERB_PREPARE)
                return &prepare;
        return op->base.verb == HOST_VERB_UNLOAD ? &tidy : &explain;
}

static void on_reply(SystemdOp *op, sd_bus_message *reply) {
        const sd_bus_error *error = sd_bus_message_get_error(reply);

        if (error)
                op->on_job(op, error->message ? error->message : error->name);
        else
                systemd_job_await(op, reply);
}

/* Creates a StartTransientUnit or StopUnit call; both begin with the unit and the job mode. A start
 * uses the mode "fail", so that it never cancels the jobs of a shutdown. */
static int call_new(SystemdOp *op, const char *method, const char *mode,
                    sd_bus_message **ret_call) {
        char name[sizeof(systemd_helper_prefix) + sizeof(QuadletName)];

        op->is_job_asked = true;
        (void)snprintf(name, sizeof(name), "%s%s", systemd_helper_prefix, host_op_name(&op->base));
        return systemd_manager_call(systemd_of_op(op), ret_call, method, "ss", name, mode);
}

static int compose_stop(SystemdOp *op, sd_bus_message **ret_call) {
        return call_new(op, "StopUnit", "replace", ret_call);
}

static int append_properties(SystemdOp *op, sd_bus_message *call) {
        const HostSystemd *host = systemd_of_op(op);
        const Purpose *purpose = purpose_of(op);
        const uint64_t timeout_s = purpose->timeout_s;
        const char *const texts[][2] = {
                { "Description", purpose->description },
                { "Type", "oneshot" },
                { "CollectMode", "inactive-or-failed" },
        };
        int r = sd_bus_message_append(call, "(sv)(sv)", "TimeoutStartUSec", "t",
                                      timeout_s * US_PER_S, "TimeoutStopUSec", "t",
                                      (uint64_t)HELPER_STOP_S * US_PER_S);

        for (size_t i = 0; r >= 0 && i < ELEMENTSOF(texts); i++)
                r = sd_bus_message_append(call, "(sv)", texts[i][0], "s", texts[i][1]);
        if (r < 0)
                return r;

        /* One command of eight words (programs/quadlet/main.c), whose failure is not ignored. */
        return sd_bus_message_append(call, "(sv)", "ExecStart", "a(sasb)", 1, FLEET_QUADLET, 8,
                                     FLEET_QUADLET, purpose->command, op->base.origin,
                                     host->use_user_manager ? "--user" : "--system",
                                     host->quadlet_directory, host->directory.path,
                                     host->link_directory, host->files_directory, false);
}

static int compose_run(SystemdOp *op, sd_bus_message **ret_call) {
        int r = call_new(op, "StartTransientUnit", "fail", ret_call);

        if (r >= 0)
                r = sd_bus_message_open_container(*ret_call, 'a', "(sv)");
        if (r >= 0)
                r = append_properties(op, *ret_call);
        if (r >= 0)
                r = sd_bus_message_close_container(*ret_call);
        return r < 0 ? r : sd_bus_message_append(*ret_call, "a(sa(sv))", 0);
}

void systemd_helper_stop(SystemdOp *op, SystemdOnJob then) {
        op->on_job = then;
        systemd_op_call(op, compose_stop, on_reply);
}

void systemd_helper_run(SystemdOp *op, SystemdOnJob then) {
        assert(op->base.origin);

        op->on_job = then;
        systemd_op_call(op, compose_run, on_reply);
}

const char *systemd_helper_path(SystemdOp *op, const char *file, char room[PATH_MAX]) {
        (void)snprintf(room, PATH_MAX, "%s/%s/%s", systemd_of_op(op)->quadlet_directory,
                       op->base.origin, file);
        return room;
}

int systemd_helper_read(SystemdOp *op, const char *file, char **ret_text) {
        char path[PATH_MAX];

        return file_read(systemd_helper_path(op, file, path), UNIT_FILE_MAX_BYTES, ret_text, NULL);
}
