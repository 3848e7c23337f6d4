/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/client/sets.h"

#include <errno.h>

#include "fleetctl/client/api.h"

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
                return feature_unsupported(FEATURE_SET_RECORDS, diag);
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
