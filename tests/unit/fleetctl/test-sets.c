/* SPDX-License-Identifier: Apache-2.0 */

/* What the client makes of the replies of sets/NAME. */

#include "fleetctl/client/client.h"

#include <errno.h>
#include <stdio.h>

#include "tests/unit/fault.h"

#define ERROR(message) "{\"error\":{\"code\":400,\"message\":\"" message "\"}}"

/* A server with one reply. */
typedef struct Server {
        Client client;
        long status;
        const char *reply;
        char request[256]; /* the last one */
} Server;

static int answer(Client *client, HttpRequest *request, Diag *) {
        Server *server = container_of(client, Server, client);

        (void)snprintf(server->request, sizeof(server->request), "%s %s %.*s", request->method,
                       request->path, (int)request->n_body_bytes, request->body ?: "");
        request->status = server->status;
        request->reply = buf_make(1024);
        return buf_append_string(&request->reply, server->reply);
}

static const ClientVtable vtable = { .send = answer };

START_TEST(test_set_requests) {
        Server server = { { &vtable }, 200, "{\"by\":\"anna\",\"created\":[\"a.service\"]}" };
        _cleanup_(set_record_done) SetRecord record = { 0 };

        ck_assert_int_eq(sets_get(&server.client, "shop", &record, NULL), 0);
        ck_assert_str_eq(server.request, "GET /fleet/v1/sets/shop ");
        server = (Server){ { &vtable }, 204, "" };
        ck_assert_int_eq(sets_delete(&server.client, "a/b", NULL), 0);
        ck_assert_str_eq(server.request, "DELETE /fleet/v1/sets/a%2Fb ");
}
END_TEST

START_TEST(test_set_replies_become_errors) {
        static const struct {
                long status;
                const char *reply;
                int error;
                const char *part;
        } rows[] = {
                { 404, ERROR("none is recorded"), -ENOENT, "none is recorded" },
                { 409, ERROR("upgrade web1"), -EREMOTEIO, "upgrade web1" },
                { 403, ERROR("needs the role"), -EREMOTEIO, "needs the role" },
                { 503, ERROR("no store"), -EAGAIN, "no store" },
                { 200, "[]", -EBADMSG, "is not what the fleet API sends" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Server server = { { &vtable }, rows[i].status, rows[i].reply };
                SetRecord record = { 0 };
                Diag diag = { 0 };

                ck_assert_int_eq(sets_get(&server.client, "shop", &record, &diag), rows[i].error);
                ck_assert_msg(strstr(diag.message, rows[i].part), "%s", diag.message);
                if (rows[i].status != 200)
                        ck_assert_int_eq(sets_delete(&server.client, "shop", NULL), rows[i].error);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_set_requests, test_set_replies_become_errors };

        return tests_run("client sets", tests, ELEMENTSOF(tests));
}
