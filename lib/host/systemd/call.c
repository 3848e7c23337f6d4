/* SPDX-License-Identifier: Apache-2.0 */

/* Helpers for all D-Bus calls to systemd, and the calls that a single operation makes.
 *
 * An operation has at most one call in flight, and all operations together at most SYSTEMD_CALLS_MAX.
 * Further calls wait in order. Calls are sent from the loop (the flush), never from the callback of
 * another call. */

#include <assert.h>
#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>

#include "lib/host/systemd/private.h"

/* The error of a reload when /run is nearly full. */
static const char systemd_disk_full[] = "org.freedesktop.systemd1.DiskFull";

int systemd_manager_call(HostSystemd *host, sd_bus_message **ret_call, const char *member,
                         const char *types, ...) {
        int r = sd_bus_message_new_method_call(host->bus, ret_call, systemd_service, systemd_path,
                                               systemd_manager_interface, member);
        va_list args;

        va_start(args, types);
        if (r >= 0)
                r = sd_bus_message_appendv(*ret_call, types, args);
        va_end(args);
        return r;
}

int systemd_property_call(HostSystemd *host, sd_bus_message **ret_call, const char *path,
                          const char *interface, const char *property) {
        int r = sd_bus_message_new_method_call(host->bus, ret_call, systemd_service, path,
                                               "org.freedesktop.DBus.Properties",
                                               property ? "Get" : "GetAll");

        if (r < 0)
                return r;
        return sd_bus_message_append(*ret_call, property ? "ss" : "s", interface, property);
}

int systemd_unit_call(HostSystemd *host, sd_bus_message **ret_call, const char *name,
                      const char *interface, const char *property) {
        _cleanup_(freep) char *path = NULL;
        int r = sd_bus_path_encode(systemd_unit_path, name, &path);

        return r < 0 ? r : systemd_property_call(host, ret_call, path, interface, property);
}

int systemd_append_path(HostSystemd *host, sd_bus_message *call, const char *name) {
        char path[PATH_MAX];
        int r = unit_directory_locate(&host->directory, name, path);

        return r < 0 ? r : sd_bus_message_append_basic(call, 's', path);
}

bool systemd_reply_is_void(HostSystemd *host) {
        return !host->bus || sd_bus_is_open(host->bus) <= 0;
}

void systemd_disconnect(HostSystemd *host) {
        loop_defer(host->base.loop, &host->reconnect);
}

void systemd_call_drop(SystemdCall *call) {
        call->slot = sd_bus_slot_unref(call->slot);
}

static int on_call_reply(sd_bus_message *reply, void *userdata, sd_bus_error *) {
        SystemdCall *call = userdata;

        if (systemd_reply_is_void(call->host))
                return 0;

        systemd_call_drop(call);
        call->on_answer(call->host, reply);
        return 0;
}

int systemd_call_send(HostSystemd *host, SystemdCall *call, sd_bus_message *message,
                      uint64_t timeout_us, SystemdOnAnswer on_answer) {
        call->host = host;
        call->on_answer = on_answer;
        return sd_bus_call_async(host->bus, &call->slot, message, on_call_reply, call, timeout_us);
}

void systemd_op_call(SystemdOp *op, SystemdCompose compose, SystemdOnReply on_reply) {
        HostSystemd *host = systemd_of_op(op);

        assert(!op->slot);

        op->compose = compose;
        op->on_reply = on_reply;
        list_append(&host->calls, &op->node);
        loop_defer(host->base.loop, &host->flush);
}

static int compose_ask(SystemdOp *op, sd_bus_message **ret_call) {
        return systemd_manager_call(systemd_of_op(op), ret_call, op->member, "s",
                                    host_op_name(&op->base));
}

void systemd_op_ask(SystemdOp *op, const char *member, SystemdOnReply on_reply) {
        op->member = member;
        systemd_op_call(op, compose_ask, on_reply);
}

static int compose_get(SystemdOp *op, sd_bus_message **ret_call) {
        const char *name = host_op_name(&op->base), *type = strrchr(name, '.');
        char of_type[64];

        if (!type || type[1] == '\0')
                type = ".unit";
        (void)snprintf(of_type, sizeof(of_type), "%s.%c%s", systemd_service,
                       toupper((unsigned char)type[1]), type + 2);
        return systemd_unit_call(systemd_of_op(op), ret_call, name, op->interface ?: of_type,
                                 op->member);
}

void systemd_op_get(SystemdOp *op, const char *interface, const char *property,
                    SystemdOnReply on_reply) {
        op->interface = interface;
        op->member = property;
        systemd_op_call(op, compose_get, on_reply);
}

static void op_drop_call(SystemdOp *op) {
        HostSystemd *host = systemd_of_op(op);

        if (!op->slot)
                return;

        op->slot = sd_bus_slot_unref(op->slot);
        host->n_calls--;
        if (!list_is_empty(&host->calls))
                loop_defer(host->base.loop, &host->flush);
}

static int on_op_reply(sd_bus_message *reply, void *userdata, sd_bus_error *) {
        SystemdOp *op = userdata;

        if (systemd_reply_is_void(systemd_of_op(op)))
                return 0;

        op_drop_call(op);
        op->on_reply(op, reply);
        return 0;
}

void systemd_calls_flush(HostSystemd *host) {
        ListNode *node;

        while (host->n_calls < SYSTEMD_CALLS_MAX && (node = list_pop(&host->calls))) {
                SystemdOp *op = container_of(node, SystemdOp, node);
                _cleanup_(sd_bus_message_unrefp) sd_bus_message *call = NULL;
                int r = op->compose(op, &call);

                if (r >= 0)
                        r = sd_bus_call_async(host->bus, &op->slot, call, on_op_reply, op,
                                              SYSTEMD_CALL_TIMEOUT_US);
                if (r >= 0)
                        host->n_calls++;
                else
                        systemd_op_end_by_errno(op, r);
        }
}

void systemd_op_stop_probing(SystemdOp *op) {
        HostSystemd *host = systemd_of_op(op);

        if (!op->is_probing)
                return;
        op->is_probing = false;
        host->n_probing--;
        loop_defer(host->base.loop, &host->flush);
}

void systemd_op_abandon(SystemdOp *op) {
        op_drop_call(op);
        timer_clear(&op->proof);
        list_remove(&op->node);
        systemd_op_stop_probing(op);
        if (op->job_key[0] != '\0')
                hash_map_remove(&systemd_of_op(op)->jobs, &op->job);
        op->job_key[0] = '\0';
}

bool systemd_error_is_timeout(const sd_bus_error *error) {
        return error && STREQ_ANY(error->name, SD_BUS_ERROR_NO_REPLY, SD_BUS_ERROR_TIMEOUT);
}

bool systemd_errno_is_lack(int error) {
        static const int lacks[] = { ENOSPC, EDQUOT, EMFILE, ENFILE, ENOMEM, ENOBUFS, EROFS, EIO };

        for (size_t i = 0; i < ELEMENTSOF(lacks); i++)
                if (error == -lacks[i])
                        return true;
        return false;
}

bool systemd_error_is_lack(const sd_bus_error *error) {
        int r = -sd_bus_error_get_errno(error);

        /* libsystemd maps errors that it does not know to EIO. */
        if (r == -EIO)
                return STREQ_ANY(error->name, systemd_disk_full, SD_BUS_ERROR_IO_ERROR,
                                 "System.Error.EIO");
        return systemd_errno_is_lack(r);
}

void systemd_op_end_by_errno(SystemdOp *op, int error) {
        /* systemd hung up, and the loop has not noticed yet. */
        if (error == -ECONNRESET || error == -EPIPE)
                error = -ENOTCONN;

        systemd_op_abandon(op);
        host_op_end(&op->base, error, "cannot ask systemd: %s", strerror(-error));
}

void systemd_op_end_by_error(SystemdOp *op, int status, const char *what,
                             const sd_bus_error *error) {
        systemd_op_abandon(op);
        if (systemd_error_is_timeout(error))
                host_op_end(&op->base, -ETIMEDOUT, "%s: systemd does not answer", what);
        else if (sd_bus_error_has_name(error, systemd_disk_full))
                /* Do not quote systemd: its message has the free space, so the reason would change with
                 * every try. */
                host_op_end(&op->base, status, "%s with less than 16 MB free in /run", what);
        else
                host_op_end(&op->base, status, "%s: %s", what,
                            error->message && *error->message ? error->message : error->name);
}
