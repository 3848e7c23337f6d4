/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What is wrong with the WaitFor= of a folder's units. Pure. */

#include "fleetctl/folder/folder.h"
#include "fleetctl/rollout/change.h"

/* Append "PATH: fault" if the folder has a circle, alone or with the units of `cluster` that `changes`
 * do not prune; both may be empty.  */
void wait_for_find_circle(const Folder *folder, const Snapshot *cluster, const Changes *changes,
                          StrList *ret_faults);

/* Set `why_waits` of the changes that start a unit which would wait in vain. Append "PATH: warning" for
 * the units that stay as they are, and would do so at their next start. */
void wait_for_find_hints(Changes *changes, const Snapshot *cluster, StrList *ret_warnings);
