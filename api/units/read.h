/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Reading units, for GET units and GET selection. */

#include "api/list.h"
#include "lib/base/collections/hash-map.h"

/* A file that units of the page use. */
typedef struct UnitsFile {
        HashNode node;  /* key: its hash */
        UnitFile *file; /* owned; NULL if the record is missing or bad */
} UnitsFile;

/* A unit of the page. Strings owned. */
typedef struct UnitsItem {
        char *name;
        int64_t create_revision;
        char hash[UNIT_HASH_BYTES]; /* hash of its file */
        JobState desired;
        UnitRollout *rollout; /* NULL unless a global unit is being rolled out */
        UnitsFile *file;      /* borrowed */
        const char *machine;  /* the machine that its placement names, or NULL */
        /* In a list by machine: the machine whose assignment named this unit. Otherwise NULL. */
        const char *scheduled;
        StrList formers; /* only in a selection: other machines where it may still run */
        const char *why; /* reason from its placement or its state, or NULL */
        const char *set; /* name of the set that it belongs to, or NULL */
        JobState current;
        uint32_t healthy_ms; /* only with wants_sets, like `set` and `has_failed` */
        uint32_t stopped_s;  /* likewise */
        uint64_t generation; /* only with wants_generations */
        uint32_t update;     /* only with wants_generations */
        bool has_failed;
        bool has_run;      /* only with wants_sets */
        bool is_on_demand; /* likewise */
        bool is_moving;    /* likewise */
        StrList left_down; /* likewise */
} UnitsItem;

/* GET units, GET units/NAME */
typedef struct UnitsCall {
        ListCall list;
        bool wants_sets, wants_generations;
        UnitsItem *items; /* owned */
        size_t n_items;
        size_t n_shown; /* how many of `items` the page has room for */
        bool more;
        char *last;         /* owned: key of the last record of the page, bad ones included */
        HashMap files;      /* UnitsFile.node */
        HashNode **fetched; /* owned array: the files, in the order of the fetch */
        size_t *placed;     /* owned array: indexes of items with a machine */
        size_t n_placed;
        /* For selection.c. */
        ApiStep then;        /* if set, runs after units_complete() instead of states and reply */
        size_t n_reads;      /* reads of earlier fetches: the index offset of this one */
        size_t n_file_bytes; /* total size of the unit files read so far */
        bool is_files_only;  /* read no placements */
} UnitsCall;

enum { SELECTION_MAX_BYTES = 16 * 1024 * 1024 /* most bytes of unit files in a selection */ };

/* Free the members of a UnitsCall, for its ApiHandler. */
void units_call_done(ApiCall *call);

/* Fill in an item from its unit's valid record; the name is already set. Returns 0 or -ENOMEM. */
[[nodiscard]] int units_take_record(UnitsCall *units, UnitsItem *item, const Record *record);

/* Fill in a Unit that borrows from the item, whose file must have been read. Returns 0 or -ENOMEM. */
[[nodiscard]] int units_item_to_unit(const UnitsCall *units, const UnitsItem *item, Unit *ret_unit);

/* Roughly, the size of the item in an answer. */
size_t units_item_bytes(const UnitsItem *item);

/* A step: read the items' files, placements and states, and answer. Skips items without a record. */
[[nodiscard]] int units_complete(ApiCall *call);
