/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Follows the units that others on this machine wait for (WaitFor=), wherever they run. */

#include "agent/core/unit.h"
#include "lib/model/readiness.h"

/* A name from WaitFor=. All units here that wait for it share one. */
typedef struct Awaited Awaited;

typedef struct AwaitedSet AwaitedSet;

/* All awaited names of one machine. Embed it, zero it, and set the first two members. */
struct AwaitedSet {
        Agent *agent; /* borrowed */
        void (*changed)(
                AwaitedSet *set); /* a readiness may have changed; must not call awaited_unref() */
        List all;
        uint64_t contact_us; /* since when the store has been connected; 0 = it is not */
};

/* Call it every turn: notes when the store connects. */
void awaited_set_turn(AwaitedSet *set);

/* Follow this name, using records of `revision` or later. Returns NULL if out of memory. */
Awaited *awaited_ref(AwaitedSet *set, const char *name, int64_t revision);

/* Drop a reference; the last one ends all watches and requests. Takes NULL. */
void awaited_unref(Awaited *awaited);

/* How close the awaited unit is to being ready. */
Readiness awaited_readiness(const Awaited *awaited);

/* Is it a job whose last request comes from an update that has failed at it? */
bool awaited_is_rejected_job(const Awaited *awaited);
