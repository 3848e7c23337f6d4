/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/client/access.h"

#include <errno.h>

#include "fleetctl/client/api.h"
#include "fleetctl/client/deadline.h"

enum { BODY_MAX_BYTES = 64 * 1024, ELECTION_MS = 10000 };

/* A route, with the schemas of its request and its reply; NULL = there is no body. */
typedef struct AccessCall {
        const char *method, *route, *name;
        const Schema *request, *reply;
} AccessCall;

static int call_run(Client *client, AccessCall spec, const void *value, void *ret_reply,
                    Diag *diag) {
        _cleanup_(client_call_done)
                ClientCall call = { spec.method, spec.route, spec.name, .feature = FEATURE_ACCESS };
        _cleanup_(buf_done) Buf body = buf_make(BODY_MAX_BYTES);
        _cleanup_(freep) const char *message = NULL;
        const HttpRequest *request = &call.request;
        int r = spec.request ? schema_append(spec.request, value, &body) : 0;

        if (r < 0)
                return r;
        call.request = (HttpRequest){ .body = body.data, .n_body_bytes = body.n_bytes };
        r = client_call_run(client, &call, diag);
        if (r < 0 && (message = api_error_message(request)))
                return diag_set(diag, request->status == HTTP_STATUS_NOT_FOUND ? -ENOENT : r, "%s",
                                message);
        if (r < 0 || !spec.reply)
                return r;
        r = schema_decode(spec.reply, request->reply.data ?: "", request->reply.n_bytes, ret_reply,
                          diag);
        return api_not_understood(request, r, diag);
}

int client_create_token(Client *client, const char *id, const TokenRequest *request,
                        TokenEntry *ret_entry, Diag *diag) {
        const AccessCall call = { "PUT", "tokens", id, &token_request_schema, &token_entry_schema };
        const Deadline deadline = deadline_begin(ELECTION_MS);
        int r;

        /* A token is needed just after a member was lost. The server accepts the same one again. */
        do
                r = call_run(client, call, request, ret_entry, diag);
        while (r == -EAGAIN && deadline_pause(&deadline));
        return r;
}

int client_list_tokens(Client *client, TokenList *ret_tokens, Diag *diag) {
        return call_run(client, (AccessCall){ "GET", "tokens", .reply = &token_list_schema }, NULL,
                        ret_tokens, diag);
}

int client_revoke_token(Client *client, const char *id, Diag *diag) {
        return call_run(client, (AccessCall){ "DELETE", "tokens", id }, NULL, NULL, diag);
}

int client_list_keys(Client *client, KeyList *ret_keys, Diag *diag) {
        return call_run(client, (AccessCall){ "GET", "keys", .reply = &key_list_schema }, NULL,
                        ret_keys, diag);
}

int client_revoke(Client *client, const RevocationRequest *request, KeyList *ret_keys, Diag *diag) {
        const AccessCall call = { "POST", "revocations", NULL, &revocation_request_schema,
                                  &key_list_schema };

        return call_run(client, call, request, ret_keys, diag);
}

int client_set_role(Client *client, const char *name, Role role, KeyList *ret_keys, Diag *diag) {
        const AccessCall call = { "PUT", "users", name, &role_request_schema, &key_list_schema };

        return call_run(client, call, &(RoleRequest){ role }, ret_keys, diag);
}

int client_whoami(Client *client, Whoami *ret_whoami, Diag *diag) {
        return call_run(client, (AccessCall){ "GET", "whoami", .reply = &whoami_schema }, NULL,
                        ret_whoami, diag);
}

int client_get_removal(Client *client, const char *machine, Removal *ret_removal, Diag *diag) {
        const AccessCall call = { "GET", "removals", machine, .reply = &removal_schema };

        return call_run(client, call, NULL, ret_removal, diag);
}

int client_finish_removal(Client *client, const char *machine, Diag *diag) {
        int r = call_run(client, (AccessCall){ "PUT", "evictions", machine }, NULL, NULL, diag);

        if (r < 0 && r != -ENOENT)
                return r;
        return call_run(client, (AccessCall){ "DELETE", "removals", machine }, NULL, NULL, diag);
}

int client_get_cluster(Client *client, ClusterRecord *ret_cluster, Diag *diag) {
        return call_run(client, (AccessCall){ "GET", "cluster", .reply = &cluster_record_schema },
                        NULL, ret_cluster, diag);
}

int client_take_out(Client *client, const char *machine, Diag *diag) {
        return call_run(client, (AccessCall){ "DELETE", "members", machine }, NULL, NULL, diag);
}
