/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* How much memory this machine and its units use, from the kernel's own files. `root` is the folder
 * that has proc/ and sys/: "/", except in tests. Amounts are rounded up. */

#include <stdint.h>

/* All but what the kernel deems available for new programs; 0 if that is unknown. */
uint64_t memory_use_machine_mib(const char *root);

/* Go through the system's units that have a control group (v2). `place` returns where the amount of
 * one is to be stored, or NULL to skip it. */
void memory_use_units_mib(const char *root, uint64_t *(*place)(const char *name, void *userdata),
                          void *userdata);
