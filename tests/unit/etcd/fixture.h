/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The etcd backend against a fake member that does what the test says, on a clock that
 * the test controls. */

#include "lib/etcd/client.h"
#include "lib/etcd/etcd.pb-c.h"
#include "lib/store/watch.h"
#include "tests/unit/grpc/fake-server.h"

enum { SEEN_MAX = 32 };

/* A request that the member received. */
typedef struct Seen {
        int32_t stream;
        char method[32];           /* the last part of the path */
        char token[16];            /* of the latest call; empty = none */
        Etcd__WatchRequest *watch; /* owned; for "Watch" */
        int64_t lease;             /* for "LeaseKeepAlive" */
} Seen;

/* A store and its fake member. */
typedef struct Fixture {
        TestEnv env;
        Loop *loop;
        FakeServer *server;
        uint16_t port; /* of the server */
        Store *store;
        bool is_mute;       /* the member does not answer the proof */
        bool is_learner;    /* its status says so */
        bool hides_status;  /* it tells its status only to root */
        bool holds_logins;  /* logins are Seen, for the test to answer */
        bool holds_all;     /* so are proofs and member lists */
        bool denies_user;   /* it refuses the user name and the password */
        char *peer_urls[2]; /* the peer URLs in its member list; NULL = it refuses that call */
        unsigned n_proofs;
        unsigned n_authenticates;
        Seen seen[SEEN_MAX];
        size_t n_seen;
        bool has_seen;
        bool is_closed;
} Fixture;

/* A request and its result. */
typedef struct Request {
        StoreRequest request;
        Store *store; /* to start it again from the callback */
        bool has_ended;
        unsigned n_ends;
        int status;
        StoreReply reply;
} Request;

/* A watch and its reports. */
typedef struct Watch {
        StoreWatch watch;
        bool was_told;
        unsigned n_reports;
        StoreWatchReport last;
        size_t n_events; /* in all reports */
} Watch;

/* Create a store that has not connected yet, with this user (NULL = none). */
void set_up(Fixture *f, const char *username);

/* Close and free everything. Fails the test if the client still counts something, or has left work
 * for the loop. */
void tear_down(Fixture *f);

/* Handles a request to the member; `userdata` is the fixture. */
void on_request(FakeServer *server, int32_t stream, const char *path, const GrpcMessage *message,
                void *userdata);

/* Wait until the member has received `n` requests in all. Returns the last. */
const Seen *wait_seen(Fixture *f, size_t n);

/* Send from the member: a message, the renewal of a lease, the confirmation of a watch, or one
 * event for each of the given revisions (0 ends the list). */
void send_message(Fixture *f, int32_t stream, const ProtobufCMessage *message);
void answer_keep_alive(Fixture *f, int32_t stream, int64_t lease, int64_t ttl_s);
void send_created(Fixture *f, int32_t stream, int64_t id);
void send_events(Fixture *f, int32_t stream, int64_t id, bool is_fragment, const int64_t *revisions,
                 size_t n_value_bytes);

/* Answer a login with the token "tokenN", for the N-th login; or refuse it, if `denies_user`. */
void answer_login(Fixture *f, int32_t stream);

/* Start requests and a watch. Each request ends with on_done(). */
void on_done(StoreRequest *request, int status, const StoreReply *reply);
void start_put(Fixture *f, Request *r);
void start_range(Fixture *f, Request *r);
void start_keep_alive(Fixture *f, Request *r, int64_t lease);
void start_watch(Fixture *f, Watch *w, const char *key, int64_t revision);

/* Let both sides do what they can, advance the clock, and let them do so again. */
void pass_ms(Fixture *f, unsigned n_ms);

/* Advance the clock past the back-off after a failed member. */
void pass_backoff(Fixture *f);
