/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The server of a story: the built-in store in a file, served as fleetd does, on a loop of its own.
 * It can be restarted with the same file. */

#include "lib/store-server/serve.h"
#include "tests/contract/wire/truth.h"
#include "tests/sim/virtual-env.h"
#include "tests/unit/builtin/sqlite-file.h"

/* The server. */
typedef struct Server {
        VirtualEnv *env; /* borrowed */
        Loop *loop;      /* owned */
        SqliteTestFile file;
        Builtin *builtin; /* owned; NULL while it is down, like the next two */
        Serve *serve;     /* owned */
        Store *own;       /* owned; its client in the same process */
        Truth truth;
        int64_t compacted; /* the highest revision to which it was ever compacted */
        bool is_closing;
        bool is_wanted; /* start again once it is down */
} Server;

/* Create an empty store and start the server. */
void server_init(Server *server, VirtualEnv *env);

/* Serve a connection; takes the descriptor. Returns a negative errno while the server is down. */
int server_accept(Server *server, int fd);

/* Stop it, as for a restart. It tells its clients, and is down some time later. */
void server_stop(Server *server);

/* Start it if it is down, or as soon as it is. */
void server_start(Server *server);

/* Drop the history below this revision. Does nothing while the server is down. */
void server_compact(Server *server, int64_t revision);

/* Free a server that is down, and remove its file. */
void server_done(Server *server);
