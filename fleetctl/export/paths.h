/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* File= from the cluster's names and hashes back to paths: the reverse of fleetctl/folder/attached.h.
 * Pure. */

#include "lib/unit/options/attached.h"

/* Where an attached file goes, relative to its unit's file. The caller frees it; NULL = no memory. */
char *paths_place(const AttachedFile *file);

/* Copy a content, with paths in File= that attach the same files in the same order, if each is at
 * paths_place(). Returns 0, or -EINVAL with the reason. */
int paths_restore(const UnitFile *stored, UnitFile **ret_file, Diag *diag);
