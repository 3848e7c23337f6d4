/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Keeps the daemon small while it is idle, which on most machines is nearly always. */

#include "lib/loop/loop.h"

/* Detects whether the daemon is idle or busy, by counting loop turns in a window of time. */
typedef struct IdleMemory {
        LoopTimer settled;      /* set until the work of starting is done */
        uint64_t window_us;     /* start of the current window */
        unsigned n_turns;       /* loop turns since window_us */
        unsigned n_tls_clients; /* TLS connections in the previous turn */
        unsigned n_tls_uses;    /* stream_tls_uses(), in the previous turn */
        bool was_busy;          /* in the previous window */
} IdleMemory;

/* Make freed memory return to the kernel early. Call it before the first allocation. */
void memory_save(void);

/* Schedule the release of the memory that start-up needed; or cancel that release. */
void idle_memory_start(IdleMemory *memory, Loop *loop);
void idle_memory_stop(IdleMemory *memory);

/* Call it in each turn of the loop. Releases memory when an idle window follows a busy one, without
 * ever waking the loop. */
void idle_memory_turn(IdleMemory *memory, uint64_t now_us, unsigned n_tls_clients);
