/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* How much memory and CPU time this machine and its units use, from the kernel's own files. `root` is
 * the folder that has proc/ and sys/: "/", except in tests. Amounts are rounded up. */

#include "lib/model/usage.h"

/* Measure the whole machine. Used memory is MemTotal minus MemAvailable, the kernel's estimate of what
 * new programs can get. */
void memory_use_of_machine(const char *root, Usage *usage);

/* Measure the system's units that have a control group (v2). For each unit, `place` returns the
 * entry to fill in, or NULL to skip the unit. */
void memory_use_of_units(const char *root, Usage *(*place)(const char *name, void *userdata),
                         void *userdata);
