/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Timers, paths and sockets: units that make systemd start another one. */

#include "lib/unit/options/requirements.h"
#include "lib/unit/unit-file.h"

/* Set `ret_other` to the name of the unit that the unit `name` with this file starts, or to NULL if it
 * starts none. For a socket with Accept=yes this is a template, of which each connection gets an
 * instance. The caller frees it. Returns 0 or -ENOMEM. */
[[nodiscard]] int unit_activates(const UnitFile *file, const char *name, char **ret_other);

/* Does unit_activates() read this option? */
bool activation_reads(const UnitOption *option);

/* The unit `a` activates `b`. Do their [X-Fleet] options allow placing `a` on the machine of `b`? */
bool activator_follows(const char *a, const Requirements *ra, const char *b,
                       const Requirements *rb);
