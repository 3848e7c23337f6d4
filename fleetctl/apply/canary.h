/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Limits an apply to its canaries. Pure. */

#include "fleetctl/apply/changes.h"

/* Of each template whose instances get other content, leave all but `n_canaries` (at least 1) for later, those that have
 * the content already included. Templates stay as they are, and nothing is pruned. Global units are limited by the
 * rollout. Returns 0 or -ENOMEM. */
int canaries_choose(Changes *changes, size_t n_canaries);
