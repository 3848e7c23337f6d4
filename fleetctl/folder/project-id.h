/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Tells apart two imported projects whose sets have one name. Pure. */

#include "fleetctl/folder/folder.h"
#include "lib/model/entity/entity.h"
#include "lib/unit/quadlet.h"

/* The ID in a folder's units, borrowed; NULL if it was not imported. */
const char *project_id_of_folder(const Folder *folder);

/* Does the set have a unit with this ID among the cluster's `units`? */
bool project_id_is_in(const char *id, const char *set, const Page *units);

/* Append a fault if the cluster's `units` show that the set belongs to another project than that with
 * this ID. The value of --take-from, which may be NULL, overrides that by naming the set. */
void project_id_check(const char *id, const char *set, const char *take_from, const Page *units,
                      StrList *ret_faults);
