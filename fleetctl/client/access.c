/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/client/access.h"

#include "fleetctl/client/api.h"
#include "fleetctl/client/deadline.h"

enum { ELECTION_MS = 10000, CATCH_UP_MS = 5000, LARGE_CATCH_UP_MS = 120000 };

static int call_run(Client *client, ClientCall *call, Diag *diag) {
        const int r = client_call(client, call, diag);

        if (!*call->refusal.message)
                return r;
        return diag_set(diag, call->status == HTTP_STATUS_NOT_FOUND ? -ENOENT : r, "%s",
                        call->refusal.message);
}

static int get(Client *client, const char *route, const char *name, const Schema *schema,
               void *ret_value, Diag *diag) {
        return call_run(client, &(ClientCall){ "GET", route, name, .reads = { schema, ret_value } },
                        diag);
}

int client_create_token(Client *client, const char *id, const TokenRequest *request,
                        TokenEntry *ret_entry, Diag *diag) {
        ClientCall call = { "PUT", "tokens", id, .sends = { &token_request_schema, request },
                            .reads = { &token_entry_schema, ret_entry } };
        const Deadline deadline = deadline_begin(ELECTION_MS);
        int r;

        /* Retry during an election, as after the loss of a member. Repeating this PUT is safe. */
        do
                r = call_run(client, &call, diag);
        while (r == -EAGAIN && deadline_pause(&deadline));
        return r;
}

int client_list_tokens(Client *client, TokenList *ret_tokens, Diag *diag) {
        return get(client, "tokens", NULL, &token_list_schema, ret_tokens, diag);
}

int client_revoke_token(Client *client, const char *id, Diag *diag) {
        return call_run(client, &(ClientCall){ "DELETE", "tokens", id }, diag);
}

int client_list_keys(Client *client, KeyList *ret_keys, Diag *diag) {
        return get(client, "keys", NULL, &key_list_schema, ret_keys, diag);
}

int client_revoke(Client *client, const RevocationRequest *request, KeyList *ret_keys, Diag *diag) {
        ClientCall call = { "POST", "revocations", .sends = { &revocation_request_schema, request },
                            .reads = { &key_list_schema, ret_keys } };

        return call_run(client, &call, diag);
}

int client_set_role(Client *client, const char *name, const RoleRequest *request, KeyList *ret_keys,
                    Diag *diag) {
        ClientCall call = { "PUT", "users", name, .sends = { &role_request_schema, request },
                            .reads = { &key_list_schema, ret_keys } };

        return call_run(client, &call, diag);
}

int client_whoami(Client *client, Whoami *ret_whoami, Diag *diag) {
        return get(client, "whoami", NULL, &whoami_schema, ret_whoami, diag);
}

int client_get_removal(Client *client, const char *machine, Removal *ret_removal, Diag *diag) {
        return get(client, "removals", machine, &removal_schema, ret_removal, diag);
}

int client_finish_removal(Client *client, const char *machine, Diag *diag) {
        int r = call_run(client, &(ClientCall){ "PUT", "evictions", machine }, diag);

        if (r < 0 && r != -ENOENT)
                return r;
        return call_run(client, &(ClientCall){ "DELETE", "removals", machine }, diag);
}

int client_get_cluster(Client *client, ClusterRecord *ret_cluster, Diag *diag) {
        return get(client, "cluster", NULL, &cluster_record_schema, ret_cluster, diag);
}

int client_check_writable(Client *client, Diag *diag) {
        ClientCall call = { "GET", "cluster", .query = "?writable=true" };

        (void)call_run(client, &call, &(Diag){ 0 });
        return call.status == HTTP_STATUS_PRECONDITION_FAILED
                       ? diag_set(diag, -ENOSPC, "%s", call.refusal.message)
                       : 0;
}

/* Returns the status of the last answer. */
static long ask_until_current(Client *client, unsigned timeout_ms) {
        const Deadline deadline = deadline_begin(timeout_ms);
        ClientCall call;

        do {
                call = (ClientCall){ "GET", "cluster", .query = "?current=true" };
                (void)call_run(client, &call, &(Diag){ 0 });
        } while (call.status == HTTP_STATUS_CONFLICT && deadline_pause(&deadline));
        return call.status;
}

bool client_await_reports(Client *client) {
        long status = ask_until_current(client, CATCH_UP_MS);

        /* Machines take longer after a stall, or in a large cluster. What they have held back has
         * arrived by the end of this wait, even if a busy store stalls again and again. */
        if (status == HTTP_STATUS_CONFLICT && client_check_writable(client, &(Diag){ 0 }) == 0)
                status = ask_until_current(client, LARGE_CATCH_UP_MS);
        if (status == HTTP_STATUS_CONFLICT)
                return client_check_writable(client, &(Diag){ 0 }) == 0;
        /* Without an answer, the store may be back just in time for the next request. A damaged record
         * `cluster`, which gets 500, says nothing about the states. */
        return status != HTTP_STATUS_PRECONDITION_FAILED && status != 0 &&
               status <= HTTP_STATUS_INTERNAL;
}

int client_list_awaited(Client *client, ClusterRecord *ret_cluster, Diag *diag) {
        const Deadline deadline = deadline_begin(LARGE_CATCH_UP_MS);
        ClientCall call;
        int r;

        do {
                call = (ClientCall){ "GET", "cluster", .query = "?awaited=true",
                                     .reads = { &cluster_record_schema, ret_cluster } };
                *diag = (Diag){ 0 };
                r = call_run(client, &call, diag);
        } while (call.status == HTTP_STATUS_CONFLICT && deadline_pause(&deadline));
        return r;
}

bool client_may_be_restored(Client *client) {
        _cleanup_(cluster_record_done) ClusterRecord cluster = { 0 };
        const int r = client_get_cluster(client, &cluster, &(Diag){ 0 });

        return r < 0 || cluster.epoch > 0;
}

int client_take_out(Client *client, const char *machine, Diag *diag) {
        return call_run(client, &(ClientCall){ "DELETE", "members", machine }, diag);
}
