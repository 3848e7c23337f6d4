/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The requests that compare the saved records of data with the store, and correct it. Each result makes
 * the entry due; record-data.c then decides what follows. */

#include "agent/restore/copy-age.h"
#include "agent/restore/saved-data.h"

/* What a comparison waits for. */
typedef enum ComparisonState {
        COMPARISON_READING,       /* the unit's records; or their judgement, once they are listed */
        COMPARISON_AWAITS_SEARCH, /* the record is missing: it may have another name */
        COMPARISON_SEARCHING,
        COMPARISON_WRITING,
        COMPARISON_FAILED,   /* the write has; `retry` reads the records again */
        COMPARISON_WATCHING, /* the store agrees, or found.c is at work */
        COMPARISON_OVER,     /* the entry is of no more use */
} ComparisonState;

/* Compares one saved record with the store. */
typedef struct Comparison {
        struct Records *records; /* back pointers */
        SavedData *saved;
        ListNode node; /* in Records.busy, unless the state is COMPARISON_WATCHING */
        ComparisonState state;
        bool is_assigned; /* the unit was when this began: its records are read only once */
        bool is_listed;   /* the members below are complete, and no change is known */
        RegistryFollow follow;
        DataRecord stored; /* owned; zeroed if the record is missing or damaged */
        int64_t revision;  /* of the record; 0 = there is none */
        StoredHome home;
        CopyHistory history;
        CopyRemedy remedy; /* that is being written */
        RegistryWrite write;
        LoopTimer retry;
} Comparison;

/* Exists from the first unit with local data on. */
typedef struct Records {
        SavedTable table;
        List due;  /* SavedData.due_node */
        List busy; /* Comparison.node */
        size_t n_comparisons, n_busy;
        RegistryFollow search; /* lists all records of data */
        /* Gets each of them, once for each comparison that is COMPARISON_SEARCHING. */
        void (*take_searched)(Comparison *comparison, const Record *record);
        LoopTimer wake, reread;
        int64_t view_revision; /* Agent.view_revision when all entries were last due */
} Records;

/* The number of the agent's current connection to the store, as in SavedData.connection. */
uint64_t comparison_connection(const Agent *agent);

/* Have the entry judged in the next turn. */
void records_mark_due(Records *records, SavedData *saved);

/* List all records of data once for the comparisons that are COMPARISON_AWAITS_SEARCH, unless a list is
 * under way. A failure is retried. */
void records_search(Records *records);

/* Give the entry a comparison, which it must not have yet, and begin to read. Returns 0 or -ENOMEM. */
[[nodiscard]] int comparison_begin(Records *records, SavedData *saved, bool is_assigned);

/* Read no more. */
void comparison_stop(Comparison *comparison);

/* Free the entry's comparison, if it has one. No write may be pending. */
void comparison_free(SavedData *saved);

/* Also keeps Records.busy in step. */
void comparison_set_state(Comparison *comparison, ComparisonState state);

/* Discard what has been read, and read it again: at once; or after the delay for a failed request. */
void comparison_read_again(Comparison *comparison);
void comparison_fail(Comparison *comparison);

/* Write the record that `remedy` calls for, unless the store's has changed. Whatever the result, the
 * records are then read again. */
void comparison_write(Comparison *comparison, CopyRemedy remedy);
