/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* How a folder treats the numbered instances that `fleetctl scale` has left in the cluster. Pure. */

#include "fleetctl/apply/changes.h"
#include "lib/base/buf.h"

/* Add the cluster's instances that have the content of a template that changes, so that they follow it.
 * Where the folder says nothing of a template's instances, also add those of its set, so that they are
 * not pruned. `set` is the folder's, or empty. The instances in `scaled` follow in any case. */
void scaled_adopt(Folder *folder, const Snapshot *cluster, const char *set, const StrList *scaled);

/* Append a line for each template with Instances= that has a different number of instances in the
 * cluster. `source` is what the user calls the folder. */
void scaled_print(const Folder *folder, const Snapshot *cluster, const char *source, Buf *out);
