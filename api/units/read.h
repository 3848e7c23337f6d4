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
        UnitRollout *rollout; /* or NULL */
        UnitsFile *file;      /* borrowed */
        const char *machine;  /* of its placement, or NULL */
        /* The machine whose assignment named it, in a list by machine; else NULL. */
        const char *scheduled;
        StrList formers; /* with `then`: other machines on which it may still run */
        const char *why; /* or NULL */
        const char *set; /* or NULL */
        JobState current;
        uint32_t healthy_ms; /* only with wants_sets, like `set` and `has_failed` */
        uint64_t generation; /* only with wants_generations */
        uint32_t update;     /* likewise */
        bool has_failed;
} UnitsItem;

/* GET units, GET units/NAME */
typedef struct UnitsCall {
        ListCall list;
        bool wants_sets, wants_generations;
        UnitsItem *items; /* owned */
        size_t n_items;
        size_t n_shown; /* of these, how many the page has room for */
        bool more;
        char *last;         /* owned: key of the last record of the page, bad ones included */
        HashMap files;      /* UnitsFile.node */
        HashNode **fetched; /* owned array: the files, in the order of the fetch */
        size_t *placed;     /* owned array: indexes of items with a machine */
        size_t n_placed;
        /* For selection.c. */
        ApiStep then;        /* follows units_complete(), instead of states and answer; or NULL */
        size_t n_reads;      /* of the fetches before the present one */
        size_t n_file_bytes; /* read so far */
        bool is_files_only;  /* read no placements */
} UnitsCall;

enum { SELECTION_MAX_BYTES = 16 * 1024 * 1024 /* of unit files, in a call with `then` */ };

/* Free the members of a UnitsCall, for its ApiHandler. */
void units_call_done(ApiCall *call);

/* Fill in an item, which has its name, from its unit's valid record. Returns 0 or -ENOMEM. */
int units_take_record(UnitsCall *units, UnitsItem *item, const Record *record);

/* Fill in a Unit that borrows everything from the item, which has a file. Returns 0 or -ENOMEM. */
int units_item_to_unit(const UnitsCall *units, const UnitsItem *item, Unit *ret_unit);

/* Roughly, the size of the item in an answer. */
size_t units_item_bytes(const UnitsItem *item);

/* A step: read the rest for all items, and answer. Those without a record are left out. */
int units_complete(ApiCall *call);
