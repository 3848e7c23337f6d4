/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Shared by the source files of the HTTP API client; private to them. */

#include "fleetctl/client/client.h"
#include "fleetctl/client/http.h"

enum { PATH_MAX_BYTES = 8 * 1024 /* of one request, percent-encoded */ };

/* Append `name` as it is, and `value` percent-encoded. Errors as buf_append(). */
int api_append_parameter(Buf *path, const char *name, const char *value);

/* Add the request to the message of a decoder's -EBADMSG. Returns `error`. */
int api_not_understood(const HttpRequest *request, int error, Diag *diag);

/* Read all pages, as client_list() and client_get_states() describe. */
int api_read_list(Http *http, ListKind kind, const ListScope *scope, Page *ret_page, Diag *diag);
int api_read_states(Http *http, const char *unit, Page *ret_page, Diag *diag);

/* Check a reply. Returns 0 for a success, -EAGAIN for a 503, or else -EREMOTEIO. Errors carry the
 * message of fleet 1.0 (section 2.5 of docs/compatibility.md). */
int api_reply_check(const HttpRequest *request, Diag *diag);

/* Wait as client_wait_units() describes. If the reply breaks off, the request is sent again for the
 * units that are still pending, until that has failed for `resume_ms`. */
int api_read_wait(Http *http, const WaitRequest *request, uint64_t resume_ms, ClientWaiter *waiter,
                  Diag *diag);

/* Read events, as client_read_events() describes. */
int api_read_events(Http *http, const EventsQuery *query, ClientListener *listener, Diag *diag);
