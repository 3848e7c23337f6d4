/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Shared by the source files of the HTTP API client; private to them. */

#include "fleetctl/client/client.h"
#include "fleetctl/client/http/http.h"
#include "lib/model/level.h"

enum { PATH_MAX_BYTES = 8 * 1024 /* of one request, percent-encoded */ };

/* Append `name` as it is, and `value` percent-encoded, to a buffer from xbuf_make(). */
void api_append_parameter(Buf *path, const char *name, const char *value);

/* What the server says in an error reply. */
typedef struct ApiRefusal {
        int code;
        bool lacks_store;   /* the server cannot reach its store */
        const char *advice; /* to append to the message; static, and mostly empty */
        char message[512];  /* empty if there is none, as in the 404 for an unknown route */
} ApiRefusal;

/* A request for /fleet/v1/<route>[/<name>][<query>]. Set the members above the gap; all pointers are
 * borrowed. */
typedef struct ClientCall {
        const char *method, *route, *name, *query;
        Feature feature; /* if set, a 404 means that the server is too old to support this */
        bool is_slow;    /* see HttpRequest */
        void (*on_reply)(Buf *reply); /* see HttpRequest */
        bool is_change;      /* after a 503, the message says if the change may have been made */
        bool is_owned;       /* send Client.owner, if it is set, in place of `query` */
        bool reads_only_200; /* do not decode a successful reply other than 200 */
        struct {
                const Schema *schema;
                const void *value;
        } sends;          /* the value to encode as the body, if any */
        const char *body; /* the raw body, instead of `sends`; or NULL */
        size_t n_body_bytes;
        struct {
                const Schema *schema;
                void *value;
        } reads;    /* where to decode a successful reply, if anywhere */
        Buf *reply; /* gets the raw reply, instead of `reads`; or NULL */

        long status;      /* HTTP status of the reply; 0 = no reply */
        bool is_in_doubt; /* the change may have been made */
        ApiRefusal refusal;
} ClientCall;

/* Send the request, check the reply and decode it. The call may be run again. Returns as http_run() and
 * api_reply_check(), -EBADMSG with a message, -ENOBUFS if the request is too long, or -EOPNOTSUPP (see
 * `feature`). */
[[nodiscard]] int client_call(Client *client, ClientCall *call, Diag *diag);

/* Decode an error reply. For a successful reply, the message is empty. */
ApiRefusal api_refusal(const HttpRequest *request);

/* From now on, word errors for a person, as if stderr were a terminal: for top and ui. */
void client_speak_plainly(void);

/* Add the request to the message of a decoder's -EBADMSG. Returns `error`. */
[[nodiscard]] int api_not_understood(const HttpRequest *request, int error, Diag *diag);

/* Check a reply. Returns 0 for a success, -EAGAIN for a 503, or else -EREMOTEIO. Errors carry the
 * message of fleet 1.0 (section 2.5 of tests/compatibility.md). */
[[nodiscard]] int api_reply_check(const HttpRequest *request, Diag *diag);

/* For a refusal that the caller does not treat as an error: clear the message, and return `outcome`. */
[[nodiscard]] static inline int api_tolerate(int outcome, Diag *diag) {
        return diag_set(diag, outcome, "%s", "");
}

/* Read events, as client_read_events() describes. */
[[nodiscard]] int api_read_events(Client *client, const EventsQuery *query,
                                  ClientListener *listener, Diag *diag);

/* Append the bytes to `line`. For each complete line, call `on_line` without the newline, and empty
 * `line`. Returns 0, the first non-zero result of `on_line`, or an error of buf_append(). */
[[nodiscard]] int lines_split(Buf *line, const char *bytes, size_t n_bytes,
                              int (*on_line)(Buf *line));

/* client_get_units() for a client that answers from Client.local. */
void local_get_units(const Page *local, const StrList *names, Unit *ret_units);
