/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The API of the network between machines. The functions return as client_call(). */

#include "fleetctl/client/client.h"
#include "lib/model/record/network.h"

/* Read the state of the network. With a server that is too old to have one, it is off. */
[[nodiscard]] int client_get_network(Client *client, NetworkView *ret_view, Diag *diag);

/* Change its stage. */
[[nodiscard]] int client_put_network(Client *client, const NetworkRecord *wanted, Diag *diag);

/* Have all machines test their tunnels. */
[[nodiscard]] int client_survey_network(Client *client, NetworkSurvey *ret_survey, Diag *diag);
