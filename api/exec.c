/* SPDX-License-Identifier: Apache-2.0 */

/* POST exec and POST run: pass the request, and then the client's connection, to fleet-exec, which
 * systemd starts outside of the daemon's sandbox (lib/model/entity/exec.h).
 *
 * The daemon does not see the command's input and output; it only encrypts them, for a client with TLS.
 * The call lasts as long as the command. If it ends first, as when the client's key is revoked or the
 * daemon dies, the socket to fleet-exec closes, and that ends the command. */

#include <stdio.h>
#include <strings.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "api/api-private.h"
#include "api/scope.h"
#include "lib/base/system/file.h"
#include "lib/model/entity/exec.h"

typedef struct ExecCall {
        ApiCall call;
        ExecOrder order;
        LoopIo helper; /* owns the socket to fleet-exec, once `fn` is set */
} ExecCall;

static void exec_done(ApiCall *call) {
        ExecCall *exec = container_of(call, ExecCall, call);

        if (exec->helper.fn) {
                call->api->n_logs_requests--;
                loop_io_stop(&exec->helper);
                (void)close(exec->helper.fd);
        }
        exec_order_done(&exec->order);
}

static void exec_audit(ApiCall *call) {
        const ExecOrder *order = &container_of(call, ExecCall, call)->order;
        _cleanup_(freep) char *command = strlist_join(&order->request.command, " ");
        char what[LOG_TEXT_BYTES];

        (void)snprintf(what, sizeof(what), "%s -- %s", call->name, command ?: "?");
        api_call_log(call,
                     (LogSubject){ .unit = call->name, .action = order->is_copy ? "run" : "exec" },
                     what);
}

static int send_descriptor(int socket, int fd) {
        alignas(struct cmsghdr) char room[CMSG_SPACE(sizeof(fd))] = { 0 };
        const struct msghdr message = { .msg_iov = &(struct iovec){ (char[]){ 0 }, 1 },
                                        .msg_iovlen = 1,
                                        .msg_control = room,
                                        .msg_controllen = sizeof(room) };
        struct cmsghdr *header = CMSG_FIRSTHDR(&message);

        *header = (struct cmsghdr){ .cmsg_len = CMSG_LEN(sizeof(fd)),
                                    .cmsg_level = SOL_SOCKET,
                                    .cmsg_type = SCM_RIGHTS };
        memcpy(CMSG_DATA(header), &fd, sizeof(fd));
        return sendmsg(socket, &message, MSG_NOSIGNAL) < 0 ? -errno : 0;
}

/* This ends the call, as a disconnect does. */
static void on_helper_end(LoopIo *io) {
        http_exchange_disconnect(container_of(io, ExecCall, helper)->call.exchange);
}

static int hand_over(ExecCall *exec) {
        ApiCall *call = &exec->call;

        call->change = API_CHANGE_MADE;
        api_call_audit(call, true);
        exec->helper.fn = on_helper_end;
        return send_descriptor(exec->helper.fd, http_exchange_lend(call->exchange));
}

static void on_verdict(LoopIo *io) {
        ExecCall *exec = container_of(io, ExecCall, helper);
        _cleanup_(freep) const char *message = NULL;
        char text[8 * sizeof(Diag)];
        const ssize_t n = recv(io->fd, text, sizeof(text), 0);
        int status = 0;

        if (n < 0 && errno == EAGAIN)
                return;
        if (n <= 0 || error_decode(text, (size_t)n, &status, &message) < 0 || status == 0)
                api_call_error(&exec->call, 500,
                               "fleet-exec has failed; see there: journalctl -t fleet-exec");
        else if (status == 403)
                (void)api_call_refuse(&exec->call, status, message ?: "");
        else if (status != EXEC_STATUS_ACCEPTED)
                api_call_error(&exec->call, status, "%s", message ?: "");
        else if (hand_over(exec) < 0)
                on_helper_end(io);
}

static int send_order(ExecCall *exec) {
        static const struct sockaddr_un address = { AF_UNIX, EXEC_SOCKET };
        _cleanup_(buf_done) Buf text = buf_make(EXEC_ORDER_MAX_BYTES);
        _cleanup_(fd_closep) int fd = -1;
        int r = exec_order_encode(&exec->order, &text);

        if (r < 0)
                return r;
        fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        if (fd < 0 || connect(fd, (const struct sockaddr *)&address, sizeof(address)) < 0 ||
            send(fd, text.data, text.n_bytes, MSG_NOSIGNAL) < 0)
                return api_call_error(&exec->call, 503,
                                      "cannot reach fleet-exec.socket on this machine: %s",
                                      strerror(errno));
        exec->helper = (LoopIo){ on_verdict, .fd = fd };
        exec->call.api->n_logs_requests++;
        fd = -1;
        return loop_io_watch(api_call_loop(&exec->call), &exec->helper, exec->helper.fd, LOOP_READ);
}

/* The unit must be one that fleet has loaded, and not the machine's own of that name. */
static int on_assignment(ApiCall *call, const Record *record) {
        const unsigned n_max = api_share(call->exchange, call->api->options.max_logs_requests);
        const StrList names = { &(char *){ (char *)call->name }, 1 };
        const char *foreign = call->name;
        const int r = record ? api_local_find_foreign(call->api, &names, true, &foreign) : 0;

        if (r < 0)
                return api_local_fail(call, r);
        if (foreign)
                return api_call_error(
                        call, 404,
                        "fleet has not loaded unit %s on this machine; see: fleetctl why %s",
                        foreign, foreign);
        if (call->api->options.has_user_manager)
                return api_call_error(
                        call, 409,
                        "commands need the system's service manager, and this machine has systemd_user=true");
        if (call->api->n_logs_requests >= n_max)
                return api_call_error(
                        call, 503,
                        "this machine serves %u commands and readers of journals at a time: try again",
                        n_max);
        return send_order(container_of(call, ExecCall, call));
}

static int begin(ApiCall *call, bool is_copy) {
        ExecOrder *order = &container_of(call, ExecCall, call)->order;
        _cleanup_(freep) char *machine = http_exchange_parameter(call->exchange, "machineID", 0);
        const char *upgrade = http_exchange_header(call->exchange, "Upgrade");
        const char *here = call->api->options.machine;

        if (!api_call_may_exec(call, call->name))
                return api_call_refuse_scope(call, call->name);
        if (api_call_body_bytes(call) > EXEC_REQUEST_MAX_BYTES)
                return api_call_error(call, 413, "the request is longer than %d bytes",
                                      EXEC_REQUEST_MAX_BYTES);
        if (!api_call_check_unit(call) ||
            !api_call_decode_json(call, &exec_request_schema, &order->request))
                return 0;
        if (!STREQ_ANY(strrchr(call->name, '.'), ".service", ".container"))
                return api_call_error(call, 400, "%s is neither a service nor a container",
                                      call->name);
        if (!upgrade || strcasecmp(upgrade, EXEC_PROTOCOL) != 0)
                return api_call_error(call, 400, "the header Upgrade must be " EXEC_PROTOCOL);
        if (!here || (machine && !streq(machine, here)))
                return api_call_error(call, 421, "another machine answers at this address");

        order->is_copy = is_copy;
        order->is_admin = api_role(call->api, call->exchange) == ROLE_ADMIN;
        return text_copy(call->name, &order->unit)
                       ?: api_call_get(call, (RecordKey){ RECORD_SCHEDULE, here, call->name },
                                       on_assignment);
}

static int exec_start(ApiCall *call) {
        return begin(call, false);
}

static int run_start(ApiCall *call) {
        return begin(call, true);
}

const ApiHandler api_exec = { exec_start, sizeof(ExecCall), .done = exec_done,
                              .audit = exec_audit };
const ApiHandler api_run = { run_start, sizeof(ExecCall), .done = exec_done, .audit = exec_audit };
