/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The whole API in one process: a memory store, the registry, the API, an HTTP server on its own
 * socket, and a client in the same loop, on a virtual clock. */

#include <check.h>

#include "api/api.h"
#include "tests/fakes/store-memory.h"
#include "tests/sim/virtual-env.h"

/* Everything. */
typedef struct Fixture {
        VirtualEnv env;
        Loop *loop;
        MemoryStore *memory;
        Store *store;
        Registry *registry;
        Api *api;
        HttpServer *server;
        int client_address_fd; /* a duplicate of the listening socket, for its address */
        bool is_api_closed;
} Fixture;

/* A client's connection, and what it has received. */
typedef struct Client {
        int fd;
        char *text; /* NUL-terminated */
        size_t n_bytes;
        bool is_closed;
} Client;

/* An HTTP reply. */
typedef struct Reply {
        int status;
        char *head;
        char *body;
} Reply;

Fixture *fixture_new(uint16_t token_limit);
Fixture *fixture_new_with(const ApiOptions *options);
void fixture_free(Fixture *fixture);

/* Turn the loop until nothing more happens at this instant, collecting what `client` (may be NULL)
 * receives. */
void fixture_settle(Fixture *fixture, Client *client);
/* Advance the clock, stopping at every timer. */
void fixture_advance(Fixture *fixture, Client *client, uint64_t us);

/* Connect, and send text. */
Client client_open(Fixture *fixture);
void client_send(Fixture *fixture, Client *client, const char *text, size_t n_bytes);
/* Send a request that reads one record and then writes. The write is carried out, but the store's
 * answer to it is lost. Afterwards the client has its reply. */
void client_send_unseen(Fixture *fixture, Client *client, const char *text);
void client_close(Client *client);

/* Send a request on a new connection (`headers`: further lines, each ending in CRLF, or NULL), and
 * turn the loop until the reply is complete. The clock advances only when nothing else happens. */
Reply request(Fixture *fixture, const char *method, const char *path, const char *headers,
              const char *body);
void reply_free(Reply *reply);
/* The same with a JSON body; checks the status and, unless `expected` is NULL, the exact reply
 * body. */
void expect(Fixture *fixture, const char *method, const char *path, const char *body, int status,
            const char *expected);

/* Write a record directly into the store; NULL deletes it. */
void put(Fixture *fixture, const char *key, const char *value);
/* A record's value, owned by the caller; NULL when there is none. */
char *get(Fixture *fixture, const char *key);
/* The same for a unit, without the members before "desired": who has asked, when, and for what change. */
char *get_request(Fixture *fixture, const char *key);
