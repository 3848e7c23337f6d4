/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A client that shows a cluster of one machine: the one that answers, as it knows itself without the
 * store. */

#include "fleetctl/client/client.h"

/* Might this failure of a call be due to the store, while the machine could still answer for itself? */
bool client_may_lack_store(int error, const Diag *diag);

/* Has client_go_local() succeeded? */
static inline bool client_is_local(const Client *client) {
        return client->local.n_machines > 0;
}

/* Read that machine and its units into Client.local (GET /fleet/v1/local/units). From then on, the calls
 * that read units, states and machines answer from there. Also returns -EOPNOTSUPP if the server is too
 * old. */
int client_go_local(Client *client, Diag *diag);

/* For this folder: client_list(), client_get_states() (`unit` is not NULL) and client_get_units() of
 * such a client. Return 0 or -ENOMEM. */
int local_list(const Page *local, ListKind kind, const char *unit, Page *ret_page);
int local_get_units(const Page *local, const StrList *names, Unit *ret_units);
