/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Elders are members whose fleetd is from before Quadlet files. As the leader, one does not see such
 * units: it does not place them, and removes their contents as unused. So none is created while an
 * elder could come to lead, and none is changed while one does. */

#include "api/unit-write.h"

/* The search for one that stands in the way of a request. */
typedef struct Elders {
        const UnitChange *change; /* borrowed: that of a Quadlet unit, if possible a new one */
        RegistryRange range;      /* to read next */
        char *machine;            /* owned: what `range` names */
} Elders;

enum { ELDERS_MORE = 1 /* the search continues */ };

/* Begin for decided changes, with a zeroed or used search. Returns whether to read `range`. */
bool elders_begin(Elders *elders, const UnitChange *changes, size_t n_changes);

/* Take what was read. Returns ELDERS_MORE to read `range` again, 0 if there is no elder, 409 with
 * the message in `diag`, or -ENOMEM. */
int elders_take(Elders *elders, const RegistryPage *page, Diag *diag);
