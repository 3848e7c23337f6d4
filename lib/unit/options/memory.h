/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Amounts of memory in unit files. fleet counts in MiB. */

#include <stdint.h>

#include "lib/unit/unit-file.h"

enum {
        MEMORY_MAX_MIB = 1 << 30, /* a PiB */
        MEMORY_TEXT_BYTES = 24,
};

/* Read a size as systemd.resource-control(5) writes it: a number, perhaps with a fraction, of bytes
 * or of K, M, G or T to the base 1024. Rounds up. Returns 0, or -EINVAL for anything else, including
 * percentages and more than MEMORY_MAX_MIB. */
[[nodiscard]] int memory_parse(const char *text, uint32_t *ret_mib);

/* Write an amount exactly: "8G", "1536M". Returns `text`. */
const char *memory_format(uint64_t mib, char text[MEMORY_TEXT_BYTES]);

/* Is it an option that memory_hint_mib() reads? */
bool memory_is_hint(const UnitOption *option);

/* The larger of the unit's MemoryMin= and MemoryLow=; 0 if neither is a size. */
uint32_t memory_hint_mib(const UnitFile *file);

/* Check Memory= in [X-Fleet]. Returns 0, or -EINVAL with a message. */
[[nodiscard]] int memory_check(const UnitFile *file, Diag *diag);
