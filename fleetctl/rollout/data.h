/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What a rollout says about local data. */

#include "fleetctl/rollout/change.h"
#include "lib/model/record/data/data.h"

/* Does the unit's old or new content make its data local? Never for a global unit or a template. */
bool change_has_local_data(const Change *change);

/* The record of the data that a new unit goes to: its own, or that of a removed unit with the same
 * names. NULL if there is none. Borrowed. */
const DataRecord *data_find_left(const DataList *list, const Change *change);

/* The record of a unit that this new one may be meant to replace, although it does not take that data
 * over: it still exists, or neither names its data. NULL if there is none. Borrowed. */
const DataRecord *data_find_similar(const DataList *list, const Changes *changes,
                                    const Change *change);

/* After a rollout: name both machines of each unit that it may have left with two copies of its data,
 * and say what has become of each new unit for which data_find_similar() finds one.
 * Prints nothing if the cluster cannot be asked. */
void data_report_copies(Client *client, const Changes *changes);
