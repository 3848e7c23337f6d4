/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A unit whose data is forgotten may be placed on any machine, and starts on the files that it finds
 * there. So the copies that it has left on other machines must be out of the way first. */

#include "fleetctl/client/client.h"
#include "lib/model/record/data/data.h"

/* Have the machines with stale copies of this record of `list` look for them. Prints a message for each
 * that is, or may be, still in its place. Returns the exit code. */
[[nodiscard]] int stale_refuse(Client *client, const DataList *list, const DataRecord *record);
