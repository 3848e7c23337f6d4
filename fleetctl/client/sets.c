/* SPDX-License-Identifier: Apache-2.0 */

#include <inttypes.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/api.h"
#include "fleetctl/client/deadline.h"

enum { BEGIN_RETRY_MS = 10 * 1000 };
#include "fleetctl/client/client.h"

static int call_run(Client *client, ClientCall *call, Diag *diag) {
        const int r = client_call(client, call, diag);

        if (r != -EREMOTEIO || !*call->refusal.message ||
            (call->status != HTTP_STATUS_NOT_FOUND && call->status != HTTP_STATUS_CONFLICT))
                return r;
        return diag_set(diag, call->status == HTTP_STATUS_NOT_FOUND ? -ENOENT : r, "%s",
                        call->refusal.message);
}

int sets_get(Client *client, const char *set, SetRecord *ret_record, Diag *diag) {
        ClientCall call = { "GET", "sets", set, .reads = { &set_record_schema, ret_record } };

        return call_run(client, &call, diag);
}

int sets_delete(Client *client, const char *set, Diag *diag) {
        return call_run(client, &(ClientCall){ "DELETE", "sets", set }, diag);
}

int releases_get(Client *client, const char *set, uint64_t number, ReleasesRecord *ret_record,
                 Diag *diag) {
        _cleanup_(freep) char *query = number > 0 ? xformat("?contents=%" PRIu64, number) : NULL;
        ClientCall call = { "GET", "releases", set, query,
                            .reads = { &releases_record_schema, ret_record } };
        const int r = call_run(client, &call, diag);

        /* For variables_uses_of(); other clients may store them in any order. */
        for (size_t i = 0; r == 0 && i < ret_record->n_releases; i++)
                strlist_sort(&ret_record->releases[i].variables.uses);
        return r;
}

int releases_put(Client *client, const char *set, const ReleasesRecord *record, Diag *diag) {
        ClientCall call = { "PUT", "releases", set, .is_owned = true,
                            .sends = { &releases_record_schema, record } };
        int r = call_run(client, &call, diag);

        if (r == -ENOBUFS && call.status == 0)
                return diag_set(diag, -E2BIG,
                                "its unit files are more than one request can hold: split the set");
        if (call.status == HTTP_STATUS_FORBIDDEN)
                return -EPERM;
        return call.status == HTTP_STATUS_PRECONDITION_FAILED ? -ESTALE : r;
}

int updates_list(Client *client, UpdateList *ret_list, Diag *diag) {
        ClientCall call = { "GET", "updates", .reads = { &update_list_schema, ret_list } };

        return call_run(client, &call, diag);
}

/* Sends an update's record. It has the owner's term in it, so the call does not set `is_owned`. */
static int update_send(Client *client, ClientCall *call, Diag *diag) {
        const int r = call_run(client, call, diag);

        if (call->status == HTTP_STATUS_FORBIDDEN)
                return -EPERM;
        if (call->status != HTTP_STATUS_GONE)
                return r;
        client->owner.is_lost = true;
        return diag_set(diag, -ECANCELED, "%s", call->refusal.message);
}

int updates_begin(Client *client, UpdateRecord *record, Diag *diag) {
        UpdateRecord stored = { 0 };
        ClientCall call = { "POST", "updates", .sends = { &update_record_schema, record },
                            .reads = { &update_record_schema, &stored } };
        const Deadline deadline = deadline_begin(BEGIN_RETRY_MS);
        int r;

        if (record->kind == UPDATE_DEPLOY) {
                call.route = "deployments";
                call.name = record->set;
                call.sends.schema = &deployment_schema;
        }
        /* Writes of other updates may cause a 503. Retrying is safe: it joins the same update. */
        do
                r = update_send(client, &call, diag);
        while (call.status == HTTP_STATUS_UNAVAILABLE && deadline_pause(&deadline));
        if (r < 0)
                return r;
        update_record_done(record);
        *record = stored;
        client->owner = (ClientOwner){ stored.number, stored.term };
        return 0;
}

int updates_put(Client *client, const UpdateRecord *record, Diag *diag) {
        _cleanup_(freep) char *name = xformat("%" PRIu32, record->number);

        return update_send(
                client,
                &(ClientCall){ "PUT", "updates", name, .sends = { &update_record_schema, record } },
                diag);
}

int client_services(Client *client, ServiceList *ret_list, Diag *diag) {
        ClientCall call = { "GET", "services", .is_slow = true,
                            .reads = { &service_list_schema, ret_list } };

        return client_call(client, &call, diag);
}
