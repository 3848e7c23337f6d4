/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Finds the units of a folder that seem to need another one on their machine, although no option
 * puts them there. Only their author knows what is meant, so these are warnings. Pure. */

#include "fleetctl/folder/folder.h"
#include "fleetctl/rollout/change.h"

/* Append "PATH: warning" for each, with the line to add. The other unit may also be one of `cluster`,
 * unless `changes` prune it; both may be empty. Instances repeat the warnings of their file. */
void apart_find(const Folder *folder, const Snapshot *cluster, const Changes *changes,
                StrList *ret_warnings);
