/* SPDX-License-Identifier: Apache-2.0 */

/* The pool is a list of mapped blocks, each divided into slots. An object takes the first free slot
 * that is large enough, in the oldest block that has one. Adjacent free slots are joined during that
 * search. A block is unmapped when its last object is freed; only pages that were used cost memory. */

#include "lib/base/collections/pool.h"

#include <assert.h>
#include <stdint.h>
#include <sys/mman.h>
#include <unistd.h>

#include "lib/base/collections/list.h"
#include "lib/base/macro.h"

enum { BLOCK_BYTES = 16 * 1024 /* or a page, if that is more */ };

/* The header of a block; the slots follow it in memory. */
typedef struct Block {
        ListNode node;
        uint32_t n_objects;
        uint32_t largest_bytes; /* upper bound for the size of the largest free slot */
} Block;

/* The header of a slot; the object follows it in memory. */
typedef struct Slot {
        uint32_t n_bytes; /* size of the slot, including this header */
        uint32_t offset;  /* from the start of the block; 0 = it is free */
} Slot;

static List blocks;
static uint32_t block_bytes; /* 0 = pool_enable() has not been called */

void pool_enable(void) {
        const long page_bytes = sysconf(_SC_PAGESIZE);

        block_bytes = page_bytes > BLOCK_BYTES ? (uint32_t)page_bytes : BLOCK_BYTES;
}

static Slot *slot_at(Block *block, uint32_t offset) {
        return (Slot *)((char *)block + offset);
}

/* Returns the zeroed object in a slot of `n_bytes`, or NULL if there is no room for one. */
static void *block_allocate(Block *block, uint32_t n_bytes) {
        if (n_bytes > block->largest_bytes)
                return NULL;

        for (uint32_t at = sizeof(Block); at < block_bytes; at += slot_at(block, at)->n_bytes) {
                Slot *slot = slot_at(block, at);

                if (slot->offset != 0)
                        continue;
                while (at + slot->n_bytes < block_bytes &&
                       slot_at(block, at + slot->n_bytes)->offset == 0)
                        slot->n_bytes += slot_at(block, at + slot->n_bytes)->n_bytes;
                if (slot->n_bytes < n_bytes)
                        continue;

                if (slot->n_bytes > n_bytes)
                        *slot_at(block, at + n_bytes) = (Slot){ slot->n_bytes - n_bytes, 0 };
                *slot = (Slot){ n_bytes, at };
                block->n_objects++;
                return memset(slot + 1, 0, n_bytes - sizeof(Slot));
        }
        block->largest_bytes = n_bytes - 1;
        return NULL;
}

static Block *block_new(void) {
        Block *block = mmap(NULL, block_bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS,
                            -1, 0);

        if (block == MAP_FAILED)
                return NULL;
        block->largest_bytes = block_bytes;
        slot_at(block, sizeof(Block))->n_bytes = block_bytes - sizeof(Block);
        list_append(&blocks, &block->node);
        return block;
}

void *pool_allocate(size_t n_bytes) {
        const uint32_t slot_bytes = (n_bytes + 2 * sizeof(Slot) - 1) / sizeof(Slot) * sizeof(Slot);
        Block *block;

        if (n_bytes > POOL_OBJECT_MAX_BYTES)
                return NULL;
        if (block_bytes == 0)
                return calloc(1, n_bytes);

        for (ListNode *node = list_first(&blocks); node; node = list_next(&blocks, node)) {
                void *object = block_allocate(container_of(node, Block, node), slot_bytes);

                if (object)
                        return object;
        }
        block = block_new();
        return block ? block_allocate(block, slot_bytes) : NULL;
}

void pool_release(void *object) {
        Slot *slot;
        Block *block;

        if (block_bytes == 0) {
                free(object);
                return;
        }

        slot = (Slot *)object - 1;
        assert(slot->offset != 0);
        block = (Block *)((char *)slot - slot->offset);
        slot->offset = 0;
        block->largest_bytes = block_bytes;
        if (--block->n_objects > 0)
                return;
        list_remove(&block->node);
        (void)munmap(block, block_bytes);
}
