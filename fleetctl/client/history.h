/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Reads the events that last (GET /fleet/v1/history). */

#include "fleetctl/client/client.h"
#include "lib/model/entity/history.h"

/* Read all events that match, as of one revision, and sort them by `at_ms`, oldest first. The query's
 * lists may have any length. The caller calls history_page_done(), even after an error. Errors as in
 * client.h, and -EOPNOTSUPP with a message if the server is too old. */
int client_history(Client *client, const HistoryQuery *query, HistoryPage *ret_page, Diag *diag);

/* For text: replace the host names in the events by those of machine_name(). A name is shared if another
 * machine has it in these events or in `known`. */
void history_name_machines(HistoryPage *page, const Page *known);
