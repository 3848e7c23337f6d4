/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What a unit mounts: a path by which the check can tell, before a start, that the disk is missing. */

#include "programs/data/unit.h"

/* Find the source of the examined item's mount: the folder that is bound there, the image of a loop
 * device, or the link in /dev/disk/by-uuid. `ret_source` is left alone if there is none, as for NFS, or
 * if it has appeared after `start_us`: a unit may unlock or attach its disk itself. */
void source_find(const DataItem *item, uint64_t start_us, char ret_source[NOTE_SOURCE_BYTES]);
