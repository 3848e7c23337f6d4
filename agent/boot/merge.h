/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Makes the next schedule on disk from the former one and what is new. Pure.
 *
 * The daemon remembers nothing about the file. It hands over its assignments; the merge follows them to
 * all that they need, and says what is missing. The daemon fetches that and tries again. What no
 * assignment needs is left behind. */

#include "agent/boot/copy.h"

enum {
        MERGE_ABSENT = 1,        /* the number of a new entry that the store does not have */
        MERGE_MISSING_MAX = 512, /* keys that one merge asks for */
};

/* `news` has the entries from `machine` to `started/`, and the contents fetched so far. An empty
 * assignment stands for the former one, and so does a missing `extra`. Files are taken from `former`;
 * secrets and unit/ may have changed, and are asked for each time.
 *
 * Appends either keys to `ret_missing`, or the file to `out`. With `is_last` nothing counts as missing:
 * a unit whose new content is incomplete keeps its former assignment. Contents that do not fit into
 * `out` are left out. Returns 0, -ENOMEM or -ENOBUFS. */
int copy_merge(Copy *news, Copy *former, bool is_last, StrList *ret_missing, Buf *out);
