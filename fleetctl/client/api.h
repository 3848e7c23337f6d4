/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Shared by the source files of the HTTP API client; private to them. */

#include "fleetctl/client/client.h"
#include "fleetctl/client/http/http.h"
#include "lib/model/level.h"

enum { PATH_MAX_BYTES = 8 * 1024 /* of one request, percent-encoded */ };

/* Append `name` as it is, and `value` percent-encoded. Errors as buf_append(). */
int api_append_parameter(Buf *path, const char *name, const char *value);

/* A request for /fleet/v1/<route>[/<name>][<query>], and its reply. Strings are borrowed. */
typedef struct ClientCall {
        const char *method, *route, *name, *query;
        Feature feature;     /* if set, a 404 means that the server is too old to support this */
        HttpRequest request; /* the caller may set its body and `is_slow` */
        Buf path;
} ClientCall;

/* Free the path and the reply. */
void client_call_done(ClientCall *call);

/* Send the request; it may be sent again. Returns as http_run(), whatever the status of the reply. */
int client_call_send(Client *client, ClientCall *call, Diag *diag);

/* The same, followed by api_reply_check(). Also returns -EOPNOTSUPP; see `feature`. */
int client_call_run(Client *client, ClientCall *call, Diag *diag);

/* The message in an error reply, which the caller frees. NULL if there is none, as in the 404 of a
 * server that does not know the route. */
const char *api_error_message(const HttpRequest *request);

/* Decode the reply to a request with one of the decoders of lib/model. */
#define API_DECODE(decode, request, ret_value, diag)                                            \
        api_not_understood(                                                                     \
                request,                                                                        \
                decode((request)->reply.data ?: "", (request)->reply.n_bytes, ret_value, diag), \
                diag)

/* Add the request to the message of a decoder's -EBADMSG. Returns `error`. */
int api_not_understood(const HttpRequest *request, int error, Diag *diag);

/* Check a reply. Returns 0 for a success, -EAGAIN for a 503, or else -EREMOTEIO. Errors carry the
 * message of fleet 1.0 (section 2.5 of tests/compatibility.md). */
int api_reply_check(const HttpRequest *request, Diag *diag);

/* The user who runs fleetctl, for the history of units: "anna@laptop". Under sudo(8), the user who
 * ran sudo. At most VERSION_BY_MAX_BYTES bytes. The caller frees it. */
char *author_name(void);

/* Upload the files attached to units (File=), each content once. Files without a source are in the
 * cluster already. Returns 0, or a negative errno with a message. */
int attached_send(Client *client, const Unit *units, size_t n_units, Diag *diag);

/* Read events, as client_read_events() describes. */
int api_read_events(Client *client, const EventsQuery *query, ClientListener *listener, Diag *diag);

/* Gather the bytes in `line`. Whenever it is complete, call `on_line`, without the newline, and empty
 * it. Returns 0, the first other result of `on_line`, or an error of buf_append(). */
int lines_split(Buf *line, const char *bytes, size_t n_bytes, int (*on_line)(Buf *line));

/* client_list(), client_get_states() (`unit` is not NULL) and client_get_units() of a local
 * client. */
void local_list(const Page *local, ListKind kind, const char *unit, Page *ret_page);
void local_get_units(const Page *local, const StrList *names, Unit *ret_units);
