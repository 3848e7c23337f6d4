/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The file fleet.states: the units of a folder whose desired state is not the one that the folder's
 * rules give them. Each line is "UNIT STATE"; those that begin with '#' are comments. Pure. */

#include "fleetctl/folder/folder.h"

enum { STATES_MAX_BYTES = 2 * 1024 * 1024 }; /* room for a line for every unit of a folder */

/* Set the desired states in a sorted folder as `text`, from the file at `path`, says. What is wrong
 * with a line is appended to `ret_faults`. */
void states_apply(const char *text, const char *path, Folder *folder, StrList *ret_faults);
