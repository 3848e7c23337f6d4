/* SPDX-License-Identifier: Apache-2.0 */

#include "tests/contract/wire/server.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/builtin-store/serving.h"
#include "tests/contract/serve-inside.h"

static void check(int r, const char *what) {
        if (r >= 0)
                return;
        (void)fprintf(stderr, "The server of the story: %s: %s\n", what, strerror(-r));
        abort();
}

static void server_open(Server *server) {
        const StrList nowhere = { 0 };
        const ServeOptions options = { .addresses = &nowhere };
        Diag diag = { 0 };

        check(sqlite_test_file_open(&server->file, &server->builtin, server->loop), "the file");
        check(builtin_client_new(&server->own, server->builtin), "its own client");
        truth_watch(&server->truth, server->own, server->loop);
        check(serve_new(&server->serve, server->loop, server->builtin, &options, &diag),
              diag.message);
}

void server_init(Server *server, VirtualEnv *env) {
        *server = (Server){ .env = env };
        check(sqlite_test_file_make(&server->file), "its directory");
        check(loop_new(&server->loop, &env->env), "the loop");
        virtual_env_add_loop(env, server->loop);
        server_open(server);
}

int server_accept(Server *server, int fd) {
        if (server->serve && !server->is_closing)
                return serve_add_fd(server->serve, fd);
        (void)close(fd);
        return -ECONNREFUSED;
}

static void server_on_own_closed(Store *store, void *userdata) {
        Server *server = userdata;

        server->own = store_free(store);
        server->builtin = builtin_free(server->builtin);
        server->is_closing = false;
        if (server->is_wanted)
                server_open(server);
}

static void server_on_serve_closed(Serve *serve, void *userdata) {
        Server *server = userdata;

        server->serve = serve_free(serve);
        store_watch_stop(&server->truth.watch);
        store_close(server->own, server_on_own_closed, server);
}

void server_stop(Server *server) {
        server->is_wanted = false;
        if (!server->serve || server->is_closing)
                return;
        server->is_closing = true;
        serve_close(server->serve, server_on_serve_closed, server);
}

void server_start(Server *server) {
        server->is_wanted = true;
        if (!server->builtin)
                server_open(server);
}

void server_compact(Server *server, int64_t revision) {
        if (!server->builtin || server->is_closing || !builtin_state(server->builtin).is_open)
                return;
        builtin_compact(server->builtin, revision);
        if (revision > server->compacted)
                server->compacted = revision;
}

void server_done(Server *server) {
        truth_done(&server->truth);
        virtual_env_remove_loop(server->env, server->loop);
        server->loop = loop_free(server->loop);
        sqlite_test_file_done(&server->file);
}
