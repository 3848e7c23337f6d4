/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Pairs the folders and volumes in one unit's snapshot with those of another unit. Pure. */

#include "lib/base/collections/strlist.h"

/* The name in `own` that takes the data of `name`, which is one of `theirs`; NULL if that is not
 * clear. Borrowed. Two names pair if both lists have only one. Otherwise each must end with more of the
 * other's words than any rival: volume:shop-uploads pairs with volume:staging-uploads. */
const char *counterpart_find(const char *name, const StrList *theirs, const StrList *own);
