/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The order in which units start, as a graph in which circles can be found. A unit follows those of
 * its WaitFor=, those of After=, and those that it needs (needs.h). A circle counts only if WaitFor= is
 * part of it: systemd deals with the others. Pure. */

#include "lib/base/collections/hash-map.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"
#include "lib/unit/unit-file.h"

/* A zeroed one is empty. */
typedef struct StartOrder {
        HashMap nodes;
        StrList named;     /* the units that those added follow, each once; it only grows */
        bool has_wait_for; /* one of those added has the option */
} StartOrder;

/* Free everything and zero the struct. */
void start_order_done(StartOrder *order);

/* Add a unit, unless it was added before. `file` may be NULL. Circles are reported only if they have a
 * unit with `is_new`. Returns 0 or -ENOMEM. */
int start_order_add(StartOrder *order, const char *name, const UnitFile *file, bool is_new);

/* Was the unit added, by this name or another of its service? */
bool start_order_has(const StartOrder *order, const char *name);

/* Returns 0 if there is no circle; -ENOMEM; or -ELOOP with a message that spells it out, and a new unit
 * of it in `ret_name`, which is borrowed from the graph. */
int start_order_check(const StartOrder *order, const char **ret_name, Diag *diag);
