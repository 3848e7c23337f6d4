/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Merges queues of lines by the time at which they were written. Each queue keeps its own order,
 * whatever its clock does. Pure: the time is an input. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/collections/list.h"

/* A line in a queue. */
typedef struct MergeLine {
        ListNode node;
        uint64_t written_us; /* on its machine's clock */
        uint64_t due_us;     /* on ours: until then it waits for earlier lines of other queues */
        char text[];
} MergeLine;

/* The lines of one source. Zeroed is empty; it must not be moved while it has lines. */
typedef struct MergeQueue {
        List lines;
        size_t n_bytes; /* their memory */
        bool is_open;   /* more may come; set by the owner */
} MergeQueue;

/* Free the lines. */
void merge_queue_done(MergeQueue *queue);

/* Append a copy of `text`. */
void merge_queue_add(MergeQueue *queue, const char *text, uint64_t written_us, uint64_t due_us);

/* Move all lines of `from` to the end of `to`, the last one first. */
void merge_queue_add_reversed(MergeQueue *to, MergeQueue *from);

/* Take the earliest line, if no earlier one can still arrive or if any is due. Otherwise returns NULL.
 * The caller frees it. */
MergeLine *merge_take(MergeQueue *queues, size_t n_queues, uint64_t now_us);
