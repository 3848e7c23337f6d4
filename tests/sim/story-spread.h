/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Stories in which some units are instances of one template, with Spread=zone. Only story.h includes
 * this. */

#include "tests/sim/mirror.h"

typedef struct Story Story;

/* The seeds of such stories begin here, so that every older seed still tells the same story. */
#define STORY_SPREAD_FROM UINT64_C(2000000000000)

/* Turn some plain units into instances. All promises about plain units hold for them, so none may move
 * without a cause. */
void story_spread_begin(Story *story);

/* Have users unload some instances in calm weather, and start them again. */
void story_spread_in_calm(Story *story);

/* A schedule row is about to be written. In calm weather the leader knows what we know, so no other
 * machine may suit a new instance better. */
void story_check_spread(Story *story, const MirrorKey *key);
