/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Packs entries into batches, and keeps the history within its limits. No I/O. */

#include "lib/model/entity/event.h"
#include "lib/registry/write.h"

enum { BATCH_OPEN_MAX_BYTES = 256 * 1024 /* of HISTORY_OPEN_BATCH */ };

/* A batch in memory. Set `lines` and `number` and zero the rest; only `lines` owns memory. */
typedef struct Batch {
        Buf lines;
        HistoryIndexRecord index; /* without `names` and `n_bytes` */
        HistoryFilter filter;
        uint32_t number;
} Batch;

/* Append an entry. Returns as schema_append(); on error the batch is unchanged. */
int batch_add(Batch *batch, const Event *entry);

/* Put the batch and its index; delete both if it is empty. Returns the bytes that they take. */
size_t batch_put(const Batch *batch, RegistryWrite *write);

/* What is remembered of a batch in the store. */
typedef struct StoredBatch {
        uint32_t number;
        uint32_t n_bytes; /* with its index */
        uint32_t last_s;
} StoredBatch;

/* All batches but the open one. Zeroed, there are none. */
typedef struct Batches {
        StoredBatch *stored; /* owned array, oldest first */
        size_t n_stored;
        Batch *queue; /* owned array: to be written. The first may be a small one that is stored */
        size_t n_queued;
        size_t n_unwritten_bytes;
        uint64_t deleted_ms; /* entries up to this time may have been deleted */
        uint32_t last_number;
} Batches;

/* Free everything; zeroed afterwards. */
void batches_done(Batches *batches);

/* Take note of an index in the store. Call it in the order of the keys. Returns 0 or -ENOMEM. */
int batches_note(Batches *batches, const Record *index);

/* Queue an entry. Returns 0 or -ENOMEM. */
int batches_add(Batches *batches, const Event *entry);

/* Put as many queued batches as one transaction holds, and delete those that are too old or for which
 * there is no room. Assumes that the write will succeed. Returns 0 or -ENOMEM. */
int batches_fill(Batches *batches, RegistryWrite *write, uint64_t now_ms);
