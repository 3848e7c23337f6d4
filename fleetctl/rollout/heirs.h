/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Finds the domains that change hands in an update. Pure. */

#include "fleetctl/rollout/change.h"

/* Add "NEW OLD" to `pairs`, unless it is there, for each unit NEW that gets the requests for a domain
 * of the running unit OLD. Once OLD has its new content, the changes no longer show that. */
void heirs_find(const Changes *changes, StrList *pairs);

/* Add those of an earlier update's pairs whose unit OLD is still without a verdict. */
void heirs_inherit(const Changes *changes, const StrList *earlier, StrList *pairs);
