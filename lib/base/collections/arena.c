/* SPDX-License-Identifier: Apache-2.0 */

/* Small allocations are cut from shared blocks; a large one gets a block of its own. */

#include "lib/base/collections/arena.h"

#include <stdlib.h>
#include <sys/param.h>

enum {
        ARENA_BLOCK_MIN_BYTES = 4 << 10,
        ARENA_BLOCK_MAX_BYTES = 1 << 20,
};

struct ArenaBlock {
        ArenaBlock *next;
        size_t n_bytes; /* size of `bytes` */
        size_t n_used;
        alignas(max_align_t) char bytes[];
};

static ArenaBlock *block_new(Arena *arena, size_t n_bytes, ArenaBlock **list) {
        ArenaBlock *block = NULL;

        if (arena->max_bytes > 0 && arena->n_bytes + n_bytes > arena->max_bytes)
                arena->is_full = true;
        else
                block = malloc(sizeof *block + n_bytes);
        if (!block) {
                arena->has_failed = true;
                return NULL;
        }

        arena->n_bytes += n_bytes;

        block->next = *list;
        block->n_bytes = n_bytes;
        block->n_used = 0;
        *list = block;
        return block;
}

void *arena_allocate(void *allocator_data, size_t n_bytes) {
        Arena *arena = allocator_data;
        ArenaBlock *block = arena->blocks;
        void *bytes;

        if (n_bytes > ARENA_BLOCK_MAX_BYTES / 16) {
                block = block_new(arena, n_bytes, &arena->large);
                return block ? block->bytes : NULL;
        }

        n_bytes = (n_bytes + alignof(max_align_t) - 1) & ~(alignof(max_align_t) - 1);
        if (!block || block->n_bytes - block->n_used < n_bytes) {
                size_t n = block ? 2 * block->n_bytes : ARENA_BLOCK_MIN_BYTES;

                n = MAX(MIN(n, ARENA_BLOCK_MAX_BYTES), n_bytes);
                block = block_new(arena, n, &arena->blocks);
                if (!block)
                        return NULL;
        }

        bytes = block->bytes + block->n_used;
        block->n_used += n_bytes;
        return bytes;
}

void arena_release(void *allocator_data, void *bytes) {
        Arena *arena = allocator_data;

        for (ArenaBlock **at = &arena->large; bytes && *at; at = &(*at)->next)
                if ((*at)->bytes == bytes) {
                        ArenaBlock *block = *at;

                        *at = block->next;
                        arena->n_bytes -= block->n_bytes;
                        free(block);
                        return;
                }
}

static void blocks_free(ArenaBlock *block) {
        while (block) {
                ArenaBlock *next = block->next;

                free(block);
                block = next;
        }
}

void arena_done(Arena *arena) {
        blocks_free(arena->blocks);
        blocks_free(arena->large);
        *arena = (Arena){ 0 };
}
