/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Gives units that were listed with states=false their current states and reasons, as the server
 * would have (docs/api.md). */

#include "lib/model/entity.h"

/* Does a unit lack its current state? None does if the server is of an earlier version. */
bool current_is_missing(const Page *units);

/* Complete those units from `states`, a list made with current=true, whose strings it takes. It sorts
 * the units, of which there must be some. Returns 0, -ENOMEM, or -EPROTO with a message if a state lacks what was asked for. */
int current_fill_in(Page *units, Page *states, Diag *diag);
