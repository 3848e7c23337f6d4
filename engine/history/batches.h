/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Packs entries into batches, and keeps the history within its limits. No I/O. */

#include "lib/model/entity/event.h"
#include "lib/registry/write.h"

enum { BATCH_OPEN_MAX_BYTES = 256 * 1024 /* size limit of the batch HISTORY_OPEN_BATCH */ };

/* A batch in memory. Set `lines` and `number` and zero the rest; only `lines` owns memory. */
typedef struct Batch {
        Buf lines;
        HistoryIndexRecord index; /* batch_put() fills in `names` and `n_bytes` */
        HistoryFilter filter;
        uint32_t number;
} Batch;

/* Append an entry. Returns as schema_append(); on error the batch is unchanged. */
[[nodiscard]] int batch_add(Batch *batch, const Event *entry);

/* Add the batch and its index to `write`, or their deletion if it is empty. Returns their size. */
size_t batch_put(const Batch *batch, RegistryWrite *write);

/* What is remembered of a batch in the store. */
typedef struct StoredBatch {
        uint32_t number;
        uint32_t n_bytes; /* with its index */
        uint32_t last_s;
} StoredBatch;

/* All batches except HISTORY_OPEN_BATCH. A zeroed struct is empty. */
typedef struct Batches {
        StoredBatch *stored; /* owned array, oldest first */
        size_t n_stored;
        /* Owned array, to be written; the first may be stored already, but still small. */
        Batch *queue;
        size_t n_queued;
        size_t n_unwritten_bytes;
        uint64_t deleted_ms; /* entries up to this time may have been deleted */
        uint32_t last_number;
} Batches;

/* Free everything; zeroed afterwards. */
void batches_done(Batches *batches);

/* Note a batch's index record from the store. Call it in key order. Returns 0 or -ENOMEM. */
[[nodiscard]] int batches_note(Batches *batches, const Record *index);

/* Queue an entry. Returns 0 or -ENOMEM. */
[[nodiscard]] int batches_add(Batches *batches, const Event *entry);

/* Add as many queued batches to `write` as fit, and delete stored batches that are too old or exceed
 * the history's size limits. Assumes that the write will succeed. Returns 0 or -ENOMEM. */
[[nodiscard]] int batches_fill(Batches *batches, RegistryWrite *write, uint64_t now_ms);
