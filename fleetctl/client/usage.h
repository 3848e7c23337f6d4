/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* GET memory for a program that has a screen to serve meanwhile. */

#include "fleetctl/client/client.h"

/* As client_memory(), but `on_tick` is called several times a second until the reply is complete. If it
 * returns anything but 0, the request ends with that result. */
int client_measure(Client *client, int (*on_tick)(void *userdata), void *userdata,
                   Usages *ret_usages, Diag *diag);
