/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Reads a small part of a list that may be long, with one request. Errors as in client.h; the caller
 * calls page_done(), even after an error. A page has `next_page_token` if there is more. States come
 * with their facts. */

#include "fleetctl/client/client.h"

/* The state of a unit on the machine with this ID, if there is one. */
int client_get_state_on(Client *client, const char *unit, const char *machine, Page *ret_page,
                        Diag *diag);

/* The first states of a unit, or of the instances of a template. */
int client_get_first_states(Client *client, const char *unit, Page *ret_page, Diag *diag);

/* The first instances of a template. */
int client_get_first_instances(Client *client, const char *template, Page *ret_page, Diag *diag);
