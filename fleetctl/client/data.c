/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/client/data.h"

#include "fleetctl/client/api.h"

int client_list_data(Client *client, DataList *ret_list, Diag *diag) {
        ClientCall call = { "GET", "data", .reads = { &data_list_schema, ret_list } };
        const int r = client_call(client, &call, diag);

        for (size_t i = 0; r == 0 && i < ret_list->n_items; i++)
                if (!ret_list->items[i].unit) {
                        data_list_done(ret_list);
                        return diag_set(diag, -EBADMSG,
                                        "the server has listed data without its unit");
                }
        return r;
}

int client_forget_data(Client *client, const char *unit, Diag *diag) {
        return client_call(client, &(ClientCall){ "DELETE", "data", unit, .is_change = true },
                           diag);
}

int client_dismiss_diverged(Client *client, const char *unit, Diag *diag) {
        ClientCall call = { "DELETE", "data", unit, .query = "?diverged=true", .is_change = true };

        return client_call(client, &call, diag);
}
