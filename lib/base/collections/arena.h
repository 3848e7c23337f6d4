/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Memory for parsers that allocate every field separately, as protobuf-c and jansson do: taken piece by
 * piece, and freed together. */

#include <stddef.h>

typedef struct ArenaBlock ArenaBlock;

/* A list of blocks, filled one after the other. A zeroed arena is empty. */
typedef struct Arena {
        ArenaBlock *blocks; /* owned; newest first */
        ArenaBlock *large;  /* owned; blocks that hold a single large allocation */
        size_t n_bytes;     /* total size of all blocks */
        size_t max_bytes;   /* limit for `n_bytes`; 0 = none */
        bool has_failed;    /* an allocation failed: out of memory, or over `max_bytes` */
        bool is_full;       /* an allocation failed because of `max_bytes` */
} Arena;

/* Allocate uninitialized memory, aligned for any type. Returns NULL on failure. `allocator_data` is
 * the Arena; this function and the next have the signatures of a ProtobufCAllocator. */
void *arena_allocate(void *allocator_data, size_t n_bytes);

/* Free a large allocation early. A small one stays until arena_done(). */
void arena_release(void *allocator_data, void *bytes);

/* Free the whole arena. */
void arena_done(Arena *arena);
