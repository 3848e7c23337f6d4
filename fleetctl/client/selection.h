/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Reads some units of a large cluster (GET /fleet/v1/selection), or a small part of a list. Errors as in client.h. */

#include "fleetctl/client/client.h"

/* Documented outcomes. */
enum {
        _SELECTION_E_OK,
        SELECTION_E_WHOLE, /* a small cluster, older daemons, or too much: list all units instead */
};

/* What to read. Borrowed; each member may be NULL. */
typedef struct Selection {
        const StrList *prefixes; /* of unit names */
        const char *set;         /* also its members */
        bool wants_globals;      /* also the states of global units: a read for each machine */
        /* Instead: what is assigned to the machines with these IDs. Of states there are only the names
         * and machines, for global units. */
        const StrList *machines;
} Selection;

/* Add the units and their states to two sorted lists, which keep the entries that they have. Also returns
 * SELECTION_E_WHOLE. */
int client_select(Client *client, Selection selection, Page *units, Page *states, Diag *diag);

/* The following make one request. The caller calls page_done(), even after an error. A page has `next_page_token` if there is
 * more. States come with their facts. */

/* The state of a unit on the machine with this ID, if there is one. */
int client_get_state_on(Client *client, const char *unit, const char *machine, Page *ret_page,
                        Diag *diag);

/* The first states of a unit, or of the instances of a template. */
int client_get_first_states(Client *client, const char *unit, Page *ret_page, Diag *diag);

/* The first instances of a template. */
int client_get_first_instances(Client *client, const char *template, Page *ret_page, Diag *diag);
