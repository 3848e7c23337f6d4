/* SPDX-License-Identifier: Apache-2.0 */

/* A quiet cluster has only a few events at a time. So while the last batch is small, new events are
 * added to it, and it is written again. That limits the number of keys, and adds little to the
 * store's own history of revisions. */

#include "engine/history/batches.h"

#include <sys/param.h>

#include "lib/base/collections/array.h"

enum {
        SMALL_BYTES = 4096,
        SMALL_SPAN_MS = 24 * 3600 * 1000, /* limits a batch, which expires with its last entry */
        OVERHEAD_BYTES = 200,             /* two keys, and the other members of the index */
        FILL_BYTES = 900 * 1024,
        DELETIONS_MAX = 1024,
};

int batch_add(Batch *batch, const Event *entry) {
        const uint64_t last_ms = MAX(entry->last_ms, entry->at_ms);
        const size_t n_before = batch->lines.n_bytes;
        HistoryIndexRecord *index = &batch->index;
        int r = event_encode(entry, &batch->lines);

        if (r == 0)
                r = buf_append(&batch->lines, "\n", 1);
        if (r < 0) {
                batch->lines.n_bytes = n_before;
                return r;
        }

        if (n_before == 0 || entry->at_ms < index->first_ms)
                index->first_ms = entry->at_ms;
        index->last_ms = MAX(index->last_ms, last_ms);
        index->has_gap |= entry->kind == EVENT_GAP;
        history_filter_add(&batch->filter, entry);
        return 0;
}

static void batch_delete(uint32_t number, RegistryWrite *write) {
        char name[HISTORY_NUMBER_BYTES];

        history_number_print(number, name);
        registry_write_delete(write, (RecordKey){ RECORD_BATCH, .unit = name });
        registry_write_delete(write, (RecordKey){ RECORD_INDEX, .unit = name });
}

size_t batch_put(const Batch *batch, RegistryWrite *write) {
        char name[HISTORY_NUMBER_BYTES], names[2 * HISTORY_FILTER_BYTES + 1];
        Record index = { { RECORD_INDEX, .unit = name }, .index = batch->index };

        if (batch->lines.n_bytes == 0) {
                batch_delete(batch->number, write);
                return 0;
        }

        history_number_print(batch->number, name);
        history_filter_print(&batch->filter, names);
        index.index.names = names;
        index.index.n_bytes = batch->lines.n_bytes;
        registry_write_put(write, &(Record){ { RECORD_BATCH, .unit = name },
                                             .text = batch->lines.data,
                                             .n_text_bytes = batch->lines.n_bytes });
        registry_write_put(write, &index);
        return batch->lines.n_bytes + strlen(names) + OVERHEAD_BYTES;
}

void batches_done(Batches *batches) {
        for (size_t i = 0; i < batches->n_queued; i++)
                buf_done(&batches->queue[i].lines);
        free(batches->queue);
        free(batches->stored);
        *batches = (Batches){ 0 };
}

static int note_stored(Batches *batches, uint32_t number, uint64_t n_bytes, uint64_t last_ms) {
        if ((batches->n_stored == 0 || batches->stored[batches->n_stored - 1].number != number) &&
            !ARRAY_APPEND(batches->stored, batches->n_stored))
                return -ENOMEM;

        batches->stored[batches->n_stored - 1] = (StoredBatch){
                .number = number,
                .n_bytes = (uint32_t)MIN(n_bytes, RECORD_MAX_BYTES),
                .last_s = (uint32_t)(last_ms / 1000),
        };
        return 0;
}

int batches_note(Batches *batches, const Record *index) {
        const uint32_t number = history_number_parse(index->key.unit);

        if (number == HISTORY_OPEN_BATCH)
                return 0;
        batches->last_number = number;
        return note_stored(batches, number,
                           index->index.n_bytes + strlen(index->index.names ?: "") + OVERHEAD_BYTES,
                           index->index.last_ms);
}

static bool has_room(const Batches *batches, const Event *entry) {
        const Batch *last = batches->n_queued > 0 ? &batches->queue[batches->n_queued - 1] : NULL;

        return last && last->lines.n_bytes < HISTORY_BATCH_BYTES &&
               (batches->n_unwritten_bytes > 0 ||
                entry->at_ms < last->index.first_ms + SMALL_SPAN_MS);
}

int batches_add(Batches *batches, const Event *entry) {
        Batch *batch;
        size_t n_before;
        int r;

        if (!has_room(batches, entry)) {
                if (batches->n_unwritten_bytes == 0 && batches->n_queued > 0)
                        buf_done(&batches->queue[--batches->n_queued].lines);
                batch = ARRAY_APPEND(batches->queue, batches->n_queued);
                if (!batch)
                        return -ENOMEM;
                *batch = (Batch){ buf_make(BATCH_OPEN_MAX_BYTES),
                                  .number = ++batches->last_number };
        }

        batch = &batches->queue[batches->n_queued - 1];
        n_before = batch->lines.n_bytes;
        r = batch_add(batch, entry);
        batches->n_unwritten_bytes += batch->lines.n_bytes - n_before;
        /* Skip an entry that is too long or cannot be encoded: no daemon writes such a record. */
        return r == -ENOMEM ? r : 0;
}

/* Deletes the oldest batches, but none of the `n_new` that this transaction puts. */
static void trim(Batches *batches, RegistryWrite *write, size_t n_new, uint64_t now_ms) {
        uint64_t n_bytes = BATCH_OPEN_MAX_BYTES + 2 * HISTORY_FILTER_BYTES + 2 * OVERHEAD_BYTES;
        size_t n = 0;

        for (size_t i = 0; i < batches->n_stored; i++)
                n_bytes += batches->stored[i].n_bytes;
        while (n + n_new < batches->n_stored && n < DELETIONS_MAX &&
               (n_bytes > HISTORY_MAX_BYTES || batches->n_stored - n >= HISTORY_BATCHES_MAX ||
                (uint64_t)batches->stored[n].last_s + HISTORY_MAX_S < now_ms / 1000)) {
                batch_delete(batches->stored[n].number, write);
                if (batches->deleted_ms <= (uint64_t)batches->stored[n].last_s * 1000)
                        batches->deleted_ms = (uint64_t)batches->stored[n].last_s * 1000 + 999;
                n_bytes -= batches->stored[n++].n_bytes;
        }
        batches->n_stored -= n;
        if (n > 0)
                memmove(batches->stored, batches->stored + n,
                        batches->n_stored * sizeof(StoredBatch));
}

/* Drops the first `n` batches, which are written, but keeps a small last one for more entries. */
static void dequeue(Batches *batches, size_t n) {
        const bool is_all = n == batches->n_queued;

        if (is_all && batches->queue[n - 1].lines.n_bytes < SMALL_BYTES)
                n--;
        for (size_t i = 0; i < n; i++)
                buf_done(&batches->queue[i].lines);
        batches->n_queued -= n;
        memmove(batches->queue, batches->queue + n, batches->n_queued * sizeof(Batch));
        batches->n_unwritten_bytes = 0;
        for (size_t i = 0; !is_all && i < batches->n_queued; i++)
                batches->n_unwritten_bytes += batches->queue[i].lines.n_bytes;
}

int batches_fill(Batches *batches, RegistryWrite *write, uint64_t now_ms) {
        size_t n = 0;

        while (batches->n_unwritten_bytes > 0 && n < batches->n_queued &&
               registry_write_bytes(write) < FILL_BYTES) {
                const Batch *batch = &batches->queue[n++];

                if (note_stored(batches, batch->number, batch_put(batch, write),
                                batch->index.last_ms) < 0)
                        return -ENOMEM;
        }
        trim(batches, write, n, now_ms);
        if (n > 0)
                dequeue(batches, n);
        return 0;
}
