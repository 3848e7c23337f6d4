/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/client/sets.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "fleetctl/client/api.h"

enum { BODY_MAX_BYTES = 4 * 1024 * 1024 }; /* of one request (docs/api.md) */

/* A server that does not know the route answers 404 without a message. */
static int call_run(Client *client, ClientCall *call, Diag *diag) {
        _cleanup_(freep) const char *message = NULL;
        const HttpRequest *request = &call->request;
        int r = client_call_send(client, call, diag);

        if (r < 0)
                return r;
        if (request->status != HTTP_STATUS_NOT_FOUND && request->status != HTTP_STATUS_CONFLICT)
                return api_reply_check(request, diag);
        message = api_error_message(request);
        if (!message)
                return feature_unsupported(call->feature ?: FEATURE_SET_RECORDS, diag);
        return diag_set(diag, request->status == HTTP_STATUS_CONFLICT ? -EOPNOTSUPP : -ENOENT, "%s",
                        message);
}

int sets_get(Client *client, const char *set, SetRecord *ret_record, Diag *diag) {
        _cleanup_(client_call_done) ClientCall call = { "GET", "sets", set };
        int r = call_run(client, &call, diag);

        return r < 0 ? r : API_DECODE(set_record_decode, &call.request, ret_record, diag);
}

int sets_put(Client *client, const char *set, const SetRecord *record, Diag *diag) {
        _cleanup_(client_call_done) ClientCall call = { "PUT", "sets", set };
        _cleanup_(freep) char *author = record->by ? NULL : author_name(), *body = NULL;
        SetRecord sent = *record; /* borrows */
        int r;

        sent.by = record->by ?: author;
        r = set_record_encode(&sent, &body);
        if (r < 0)
                return diag_set(diag, r, "cannot encode the record of set %s: %s", set,
                                strerror(-r));
        call.request.body = body;
        call.request.n_body_bytes = strlen(body);
        return call_run(client, &call, diag);
}

int sets_delete(Client *client, const char *set, Diag *diag) {
        _cleanup_(client_call_done) ClientCall call = { "DELETE", "sets", set };

        return call_run(client, &call, diag);
}

int releases_get(Client *client, const char *set, uint64_t number, ReleasesRecord *ret_record,
                 Diag *diag) {
        _cleanup_(client_call_done)
                ClientCall call = { "GET", "releases", set, .feature = FEATURE_RELEASES };
        char query[32];

        (void)snprintf(query, sizeof(query), "?contents=%" PRIu64, number);
        call.query = number > 0 ? query : NULL;
        return call_run(client, &call, diag)
                       ?: API_DECODE(releases_record_decode, &call.request, ret_record, diag);
}

int releases_put(Client *client, const char *set, const ReleasesRecord *record, Diag *diag) {
        _cleanup_(client_call_done)
                ClientCall call = { "PUT", "releases", set, .feature = FEATURE_RELEASES };
        _cleanup_(buf_done) Buf body = buf_make(BODY_MAX_BYTES);
        int r = schema_append(&releases_record_schema, record, &body);

        if (r == -ENOBUFS)
                return diag_set(diag, -E2BIG,
                                "its unit files are more than one request can hold: split the set");
        call.request = (HttpRequest){ .body = body.data, .n_body_bytes = body.n_bytes };
        r = r ?: call_run(client, &call, diag);
        if (call.request.status == HTTP_STATUS_FORBIDDEN)
                return -EPERM;
        return call.request.status == HTTP_STATUS_PRECONDITION_FAILED ? -ESTALE : r;
}

int client_services(Client *client, ServiceList *ret_list, Diag *diag) {
        _cleanup_(client_call_done)
                ClientCall call = { "GET", "services", .feature = FEATURE_SERVICE_LIST,
                                    .request.is_slow = true };

        return client_call_run(client, &call, diag)
                       ?: API_DECODE(service_list_decode, &call.request, ret_list, diag);
}
