/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The journals of several units or machines as one, in chronological order. */

#include "fleetctl/remote/place.h"
#include "lib/model/entity/logs.h"

/* Print the journals of these units, and any errors; call places_read() first. Units that have no
 * name or no machine are left out. `places->formers` are read, too.
 * A machine that fails does not stop the others. Returns the first
 * exit code that is not 0, or 0. A single unit on a single machine gets no headings. */
int journals_print(Cli *cli, const LogsRequest *logs, const Unit *units, size_t n_units,
                   Places *places);
