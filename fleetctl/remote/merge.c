/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/remote/journals.h"

#include "fleetctl/alloc/alloc.h"
#include "lib/base/macro.h"

static size_t line_bytes(const char *text) {
        return sizeof(MergeLine) + strlen(text) + 1;
}

static MergeLine *queue_first(const MergeQueue *queue) {
        ListNode *node = list_first(&queue->lines);

        return node ? container_of(node, MergeLine, node) : NULL;
}

void merge_queue_done(MergeQueue *queue) {
        for (ListNode *node; (node = list_pop(&queue->lines));)
                free(container_of(node, MergeLine, node));
        queue->n_bytes = 0;
}

void merge_queue_add(MergeQueue *queue, const char *text, uint64_t written_us, uint64_t due_us) {
        MergeLine *line = xmalloc(line_bytes(text));

        *line = (MergeLine){ .written_us = written_us, .due_us = due_us };
        memcpy(line->text, text, strlen(text) + 1);
        list_append(&queue->lines, &line->node);
        queue->n_bytes += line_bytes(text);
}

void merge_queue_add_reversed(MergeQueue *to, MergeQueue *from) {
        while (!list_is_empty(&from->lines)) {
                ListNode *node = from->lines.head.prev;

                list_remove(node);
                list_append(&to->lines, node);
        }
        to->n_bytes += from->n_bytes;
        from->n_bytes = 0;
}

/* Once any line is due, the earlier ones go first without waiting. Otherwise a busy machine whose
 * clock is behind would hold back all others. */
MergeLine *merge_take(MergeQueue *queues, size_t n_queues, uint64_t now_us) {
        bool is_certain = true, is_due = false;
        MergeLine *earliest = NULL;
        MergeQueue *from = NULL;

        for (size_t i = 0; i < n_queues; i++) {
                MergeLine *line = queue_first(&queues[i]);

                is_certain &= line || !queues[i].is_open;
                is_due |= line && line->due_us <= now_us;
                if (line && (!earliest || line->written_us < earliest->written_us)) {
                        earliest = line;
                        from = &queues[i];
                }
        }
        if (!earliest || !(is_certain || is_due))
                return NULL;

        list_remove(&earliest->node);
        from->n_bytes -= line_bytes(earliest->text);
        return earliest;
}
