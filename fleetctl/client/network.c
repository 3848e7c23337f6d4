/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/client/network.h"

#include "fleetctl/client/api.h"

int client_get_network(Client *client, NetworkView *ret_view, Diag *diag) {
        ClientCall call = { "GET", "network", .feature = FEATURE_NETWORK,
                            .reads = { &network_view_schema, ret_view } };
        const int r = client_call(client, &call, diag);

        if (r != -EOPNOTSUPP)
                return r;
        *ret_view = (NetworkView){ 0 };
        return api_tolerate(0, diag);
}

int client_put_network(Client *client, const NetworkRecord *wanted, Diag *diag) {
        ClientCall call = { "PUT", "network", .feature = FEATURE_NETWORK, .is_change = true,
                            .sends = { &network_record_schema, wanted } };
        const int r = client_call(client, &call, diag);

        /* No script of fleet 1.0 looks for the code in these refusals. */
        return r < 0 && call.refusal.code == 409 ? diag_set(diag, r, "%s", call.refusal.message)
                                                 : r;
}

int client_survey_network(Client *client, NetworkSurvey *ret_survey, Diag *diag) {
        ClientCall call = { "POST", "network", .reads = { &network_survey_schema, ret_survey } };

        return client_call(client, &call, diag);
}
