/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What a folder makes of the numbered instances that `fleetctl scale` has left in the cluster. Pure. */

#include "fleetctl/apply/changes.h"
#include "lib/base/buf.h"

/* Where the folder has a template and says nothing of its instances, add the cluster's to it, so
 * that they get its content and are not pruned. `set` is the folder's, or empty. Returns 0 or
 * -ENOMEM. */
int scaled_adopt(Folder *folder, const Snapshot *cluster, const char *set);

/* Append a line for each template with Instances= of which the cluster has another number. `source`
 * is what the user calls the folder. Errors as buf_append(). */
int scaled_print(const Folder *folder, const Snapshot *cluster, const char *source, Buf *out);
