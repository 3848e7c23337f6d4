/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What a rollout says about local data. */

#include "fleetctl/rollout/change.h"
#include "lib/model/record/data/data.h"

/* Does the unit's old or new content make its data local? Never for a global unit or a template. */
bool change_has_local_data(const Change *change);

/* After a rollout: name both machines of each unit that it may have left with two copies of its data.
 * Prints nothing if the cluster cannot be asked. */
void data_report_copies(Client *client, const Changes *changes);
