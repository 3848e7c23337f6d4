/* SPDX-License-Identifier: Apache-2.0 */

/* Reads the batches by their numbers, without a client. */

#include "tests/sim/history.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/base/collections/array.h"

enum { NUMBER_MAX = 3000 /* no test writes more batches */ };

typedef struct Reading {
        SimHistory history;
        HistoryIndexRecord index;
} Reading;

static int on_entry(Event *entry, void *userdata) {
        Reading *reading = userdata;
        const HistoryIndexRecord *index = &reading->index;
        Event *copy = ARRAY_APPEND(reading->history.entries, reading->history.n_entries);

        if (!copy || entry->at_ms < index->first_ms || entry->at_ms > index->last_ms ||
            entry->last_ms > index->last_ms || (entry->kind == EVENT_GAP && !index->has_gap) ||
            (entry->unit && !history_index_may_have(index, entry->unit)) ||
            (entry->machine && !history_index_may_have(index, entry->machine)))
                return -1;
        *copy = *entry;
        *entry = (Event){ 0 };
        return 0;
}

static bool get(Rig *rig, const char *kind, uint32_t number, StoreBytes *ret_value) {
        char key[64];

        (void)snprintf(key, sizeof(key), "/fleet/history/%s/%09u", kind, number);
        return memory_store_read(rig->memory, key, ret_value);
}

static void read_batch(Reading *reading, StoreBytes index, StoreBytes batch) {
        ck_assert(history_index_record_decode((const char *)index.data, index.n_bytes,
                                              &reading->index, NULL) == 0);
        ck_assert_uint_eq(reading->index.n_bytes, batch.n_bytes);
        ck_assert_msg(history_batch_read((const char *)batch.data, batch.n_bytes, NULL, on_entry,
                                         reading) == 0,
                      "an index does not describe its batch");
        history_index_record_done(&reading->index);
        reading->history.n_batches++;
        reading->history.n_bytes += index.n_bytes + batch.n_bytes +
                                    2 * strlen("/fleet/history/batch/000000000");
}

SimHistory sim_history_read(Rig *rig) {
        Reading reading = { 0 };
        StoreBytes index, batch, head;

        for (uint32_t number = 0; number < NUMBER_MAX; number++) {
                const bool has_index = get(rig, "index", number, &index);

                if (has_index != get(rig, "batch", number, &batch))
                        ck_abort_msg("batch %u and its index do not go together", number);
                if (has_index)
                        read_batch(&reading, index, batch);
        }
        if (memory_store_read(rig->memory, "/fleet/history/head", &head))
                ck_assert(history_head_record_decode((const char *)head.data, head.n_bytes,
                                                     &reading.history.head, NULL) == 0);
        if (reading.history.entries)
                qsort(reading.history.entries, reading.history.n_entries, sizeof(Event),
                      history_event_compare);
        return reading.history;
}

void sim_history_done(SimHistory *history) {
        for (size_t i = 0; i < history->n_entries; i++)
                event_done(&history->entries[i]);
        free(history->entries);
        *history = (SimHistory){ 0 };
}

static bool matches(const Event *entry, EventKind kind, const char *unit) {
        return entry->kind == kind && (!unit || streq_optional(entry->unit, unit));
}

size_t sim_history_count(const SimHistory *history, EventKind kind, const char *unit) {
        size_t n = 0;

        for (size_t i = 0; i < history->n_entries; i++)
                n += matches(&history->entries[i], kind, unit);
        return n;
}

const Event *sim_history_last(const SimHistory *history, EventKind kind, const char *unit) {
        for (size_t i = history->n_entries; i > 0; i--)
                if (matches(&history->entries[i - 1], kind, unit))
                        return &history->entries[i - 1];
        ck_abort_msg("the history has no entry of kind %d", (int)kind);
        abort();
}
