/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Tells a copy that is slow from one that hangs, by the processor time of the programs that this
 * process has started. That also covers the work that moves no data, such as comparing files. */

#include <stdint.h>

enum { STALL_LIMIT_S = 60 }; /* the least time without progress that counts as a hang */

/* What the looks have shown. Times are by env_system_us(). Zeroed is before the first look. */
typedef struct Stall {
        uint64_t begin_us, looked_us, progress_us;
        uint64_t ticks; /* the processor time at the last progress */
        uint64_t news;
} Stall;

/* Look for progress, unless the last look was just now. Any change of `news` is progress, too. */
void stall_look(Stall *stall, uint64_t news, uint64_t now_us);

/* Had there been none for too long at the last look? The limit grows with the time for which the work
 * has gone on, since its last step, the flush to the disk, shows no progress. */
bool stall_is_final(const Stall *stall);
