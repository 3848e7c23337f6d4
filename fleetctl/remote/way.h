/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Gets a journal or status from a machine by the best available transport: its API, a local command if
 * it is this machine, or SSH. */

#include "fleetctl/remote/place.h"
#include "lib/model/entity/logs.h"

enum { EXIT_NO_SSH = 255 }; /* no connection to the machine (tests/compatibility.md 2.3) */

/* Is the machine's API the first transport to try? */
bool way_is_api(const Cli *cli, const Place *place);

/* Print the output for `logs`, and any errors. Returns the exit code. */
int way_read(Cli *cli, const Place *place, const LogsRequest *logs);
