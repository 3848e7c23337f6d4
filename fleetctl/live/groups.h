/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The groups of an overview; private to overview.c.  */

#include "fleetctl/live/overview.h"

/* Make a group for each template and each other unit, from all rows. This reorders the rows. */
void groups_make(Overview *overview, const Picture *picture);

/* Give each group its rows, once those are selected and sorted. Drop the groups without any, and sort the
 * others. */
void groups_select(Overview *overview);
