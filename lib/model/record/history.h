/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* history/: the stored events (docs/internals/records.md). Written by the leading engine.
 *
 * A batch is lines of JSON, each an Event; the index with the same number says what it holds. A reader
 * lists the indexes, and reads the batches that may concern it at the revision of that list. Events are
 * only roughly in order, within a batch and among batches: sort them by history_event_compare(). */

#include <stdint.h>

#include "lib/model/json/schema.h"

struct Event;

/* How all keys of the history begin, after the cluster's prefix. */
#define HISTORY_WORD "history/"

enum {
        HISTORY_MAX_BYTES = 16 * 1000 * 1000, /* total size of batches and indexes */
        HISTORY_MAX_S = 7 * 24 * 3600,
        HISTORY_BATCHES_MAX = 4096,
        HISTORY_BATCH_BYTES = 32 * 1024, /* a batch ends with the event that reaches this size */
        HISTORY_NUMBER_BYTES = 10,       /* size of a batch's number in a key, with its NUL */
        HISTORY_FILTER_BYTES = 512,
        /* Number of the batch with the events that may still change: failures that may repeat, and a
         * gap that has not ended. It can be larger than the others, and cover any time. */
        HISTORY_OPEN_BATCH = 0,
};

/* history/head: how far the history reaches. Every write to the history is conditional on it. */
typedef struct HistoryHeadRecord {
        uint64_t revision;      /* all changes up to here are recorded; includes registry_base() */
        uint64_t at_ms;         /* time of that revision, since the epoch */
        uint64_t since_ms;      /* the history is complete from this time on, apart from its gaps */
        uint64_t n_machines;    /* in the cluster at that revision */
        uint64_t epoch;         /* as in ClusterRecord */
        bool has_failed_backup; /* ClusterBackup.failure was set */
} HistoryHeadRecord;
DECLARE_RECORD(HistoryHeadRecord, history_head_record)

/* history/index/<number>: describes history/batch/<number>. */
typedef struct HistoryIndexRecord {
        uint64_t first_ms, last_ms; /* the earliest and the latest time in the batch */
        uint64_t n_bytes;           /* size of the batch */
        const char *names;          /* history_filter_print() of its events; NULL = any */
        bool has_gap;               /* the batch has an EVENT_GAP, which every reader needs */
} HistoryIndexRecord;
DECLARE_RECORD(HistoryIndexRecord, history_index_record)

/* Convert between a batch's number and the last part of its keys. */
void history_number_print(uint32_t number, char ret_text[static HISTORY_NUMBER_BYTES]);
uint32_t history_number_parse(const char *valid_text);
bool history_number_is_valid(const char *text);

/* A Bloom filter of the names in events. Zeroed, it is empty. */
typedef struct HistoryFilter {
        uint8_t bits[HISTORY_FILTER_BYTES];
} HistoryFilter;

/* Add the event's unit name, that name up to and including an '@', and the IDs and host names of the
 * event's machines. */
void history_filter_add(HistoryFilter *filter, const struct Event *event);

/* Print the filter in hexadecimal; the fewer names it has, the shorter. */
void history_filter_print(const HistoryFilter *filter,
                          char ret_text[static 2 * HISTORY_FILTER_BYTES + 1]);

/* Might the batch have a gap, or an event for which history_filter_add() has added this name? */
bool history_index_may_have(const HistoryIndexRecord *index, const char *name);

/* Gets an event, and may take ownership by copying and zeroing it. Nonzero stops the reading. */
typedef int (*HistoryEventFn)(struct Event *event, void *userdata);

/* Decode a batch. With `needle`, only gaps and the lines that contain this text are decoded, which
 * is far cheaper; a needle that JSON would escape is ignored. Lines that do not parse and unknown
 * kinds are skipped. Returns 0, -ENOMEM, or the result of `fn`. */
[[nodiscard]] int history_batch_read(const char *text, size_t n_bytes, const char *needle,
                                     HistoryEventFn fn, void *userdata);

/* Order two events by time, then by revision. For qsort(). */
[[nodiscard]] int history_event_compare(const void *a, const void *b);
