/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* HTTP requests to one endpoint: several at a time, or one whose reply is a stream. */

#include "fleetctl/client/http/endpoint.h"
#include "fleetctl/options/options.h"
#include "lib/base/buf.h"
#include "lib/base/diag.h"
#include "lib/base/macro.h"

enum {
        HTTP_PARALLEL_MAX = 32, /* requests in flight, and connections */
        HTTP_RELAYED_MAX = 8,   /* connections of a relay: sshd allows 10 sessions per login by
                                   default (MaxSessions, sshd_config(5)) */
        HTTP_REPLY_MAX_BYTES = 64 * 1024 * 1024, /* larger replies are refused */
        HTTP_CHANGE_S = 40, /* longest silence after asking for a change: more than the daemon's own
                               deadlines, after which it reports the outcome */
        HTTP_SILENCE_S = 45, /* longest silence in a stream: three of its keep-alive intervals
                                (docs/reference/api.md) */
        HTTP_TICK_MS = 100,  /* how often on_tick() is called while a stream is silent */
};

/* The statuses that fleetctl acts on (RFC 9110). */
enum {
        HTTP_STATUS_OK = 200,
        HTTP_STATUS_ACCEPTED = 202,
        HTTP_STATUS_BAD_REQUEST = 400,
        HTTP_STATUS_FORBIDDEN = 403,
        HTTP_STATUS_NOT_FOUND = 404,
        HTTP_STATUS_BAD_METHOD = 405,
        HTTP_STATUS_CONFLICT = 409,
        HTTP_STATUS_GONE = 410,
        HTTP_STATUS_PRECONDITION_FAILED = 412,
        HTTP_STATUS_INTERNAL = 500,
        HTTP_STATUS_UNAVAILABLE = 503,
};

/* Added to the message if a requested change may or may not have been made. */
extern const char http_in_doubt[];

typedef struct Http Http;
typedef struct HttpRequest HttpRequest;
typedef struct HttpTunnel HttpTunnel;

/* Carries connections where libcurl cannot: through a tunnel. Embed it. */
struct HttpTunnel {
        const char *socket_path; /* unix socket that accepts HTTP_RELAYED_MAX connections or more */
        /* Connect the clients waiting at the socket to the endpoint. Returns 0, or a negative errno
         * with a message. */
        int (*serve)(HttpTunnel *relay, const Endpoint *endpoint, Diag *diag);
        /* Write the message for a connection that ended with `cause`. Returns a negative errno:
         * -EHOSTUNREACH if another attempt may succeed. */
        int (*explain)(HttpTunnel *relay, const Endpoint *endpoint, const char *cause, Diag *diag);
};

/* A request and its reply. Zero it, then set the members above the gap. */
struct HttpRequest {
        const char *method; /* static string */
        const char *path;   /* absolute, percent-encoded, with the query; borrowed */
        const char *body;   /* JSON, borrowed; NULL for none */
        size_t n_body_bytes;
        bool is_slow; /* the server works before it replies: allow HTTP_CHANGE_S of silence */
        /* Called once while the server works on the request, to do other work; or NULL. A negative
         * errno ends the request. Only for a request that runs alone. */
        int (*meanwhile)(HttpRequest *request);
        /* Called when `reply` has grown; it may remove the bytes that it has handled. Or NULL. */
        void (*on_reply)(Buf *reply);
        /* If set, the request is a stream: the body of a reply with status 200 goes here as it arrives,
         * and not into `reply`. Only for a request that runs alone. */
        int (*on_bytes)(void *userdata, const char *bytes, size_t n_bytes);
        /* Called at least every HTTP_TICK_MS, only for a request that runs alone; or NULL. */
        int (*on_tick)(void *userdata);
        void *userdata;

        long status;          /* HTTP status of the reply; 0 until there is one */
        bool was_turned_away; /* a 503 with Retry-After: the server did nothing */
        Buf reply;            /* body of the reply, owned; the caller calls buf_done() */
};

/* Prepare to talk to the endpoint in `options`; this does not connect yet. Connections go through
 * `relay`, unless it is NULL. `relay`, `options` and its strings must outlive the Http. Returns 0,
 * -ENOMEM, or -EINVAL with a message for a bad endpoint. */
[[nodiscard]] int http_new(const Options *options, HttpTunnel *relay, Http **ret_http, Diag *diag);

/* Send this line, "Name: value", with every DELETE and every request with a body. */
void http_add_header(Http *http, const char *header);

/* Close all connections. Takes NULL; returns NULL. */
Http *http_free(Http *http);
DEFINE_CLEANUP(Http, http_free)

/* Send further requests to the next endpoint of the list. Returns false if there is only one. */
bool http_next_endpoint(Http *http);

/* Run requests, HTTP_PARALLEL_MAX at a time, and wait for all replies, whatever their status. A
 * request is retried, within --request-timeout, if repeating it is harmless (GET, DELETE) or if the
 * server certainly did not act on it. Returns 0, or, as soon as one request fails for good, a
 * negative errno with a message that names the endpoint, the cause and a remedy; the other requests
 * are then abandoned. -EHOSTUNREACH means that the failure may be temporary: nothing is listening,
 * or the reply broke off. So does -ETIME, for a server that took the request and did not answer.
 * If on_bytes() or on_tick() returns non-zero, the request ends and this returns that value. */
[[nodiscard]] int http_run(Http *http, HttpRequest *requests, size_t n_requests, Diag *diag);

/* Only connect, for another protocol than HTTP; `http` serves no requests afterwards. Returns the
 * descriptor for poll(2), which stays with `http`, or an error as http_run(). */
[[nodiscard]] int http_connect(Http *http, Diag *diag);

/* Use that connection, without blocking. Return how many bytes were moved, which may be 0, or
 * -ECONNRESET once it has ended. Bytes that were not sent must be passed again at the same address. */
[[nodiscard]] int http_send(Http *http, const void *bytes, size_t n_bytes);
[[nodiscard]] int http_receive(Http *http, void *bytes, size_t max_bytes);
