/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Walks over a folder, or looks at a single file, without following links. rsync and restic copy; this
 * finds out what they cannot know: which files have changed unnoticed, and who the owners are. */

#include <jansson.h>

#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"
#include "lib/base/macro.h"

#include <stdint.h>

/* fleet's own entries at the top of a mount point begin like this. */
#define TREE_OWN_PREFIX ".fleet-"

/* A set of numbers. Zeroed is empty. */
typedef struct Numbers {
        uint64_t *items; /* owned array, sorted */
        size_t n_items;
} Numbers;

/* What a walk has found. */
typedef struct Tree {
        uint64_t bytes;      /* on the disk */
        uint64_t hole_bytes; /* in the holes of sparse files */
        uint64_t digest;     /* changes with any entry */
        /* The latest ctime of an entry; and its latest mtime, where that is not in the future. */
        uint64_t changed_ns, written_ns;
        Numbers users, groups;
        Numbers settled; /* a digest for each entry that any later write will change */
        Numbers changed; /* digests of the paths of the files that may differ from the earlier walk */
        bool has_changed_holes; /* one of these files is sparse */
        Numbers copied; /* from tree_scan_copy(): a digest for each entry of the first copy */
        StrList links;  /* from tree_scan_first(): as from tree_list_links() */
        /* Only if the earlier walk has `copied`: */
        StrList paths; /* all that rsync must look at to update that copy, as ./PATH */
        Numbers names; /* digests of the paths of all entries; tree_trim() sorts them */
} Tree;

/* Free the members, and zero it. */
void tree_done(Tree *tree);

/* Is this entry at the top of a folder no part of the data? */
bool tree_is_foreign(const char *name);

/* Walk before the first copy, and fill in a zeroed tree with `settled`. Syncs the file system. */
[[nodiscard]] int tree_scan_first(const char *path, Tree *ret_tree, Diag *diag);

/* Walk over a copy that was made since tree_scan_first(), so that the next walk can list `paths`. */
[[nodiscard]] int tree_scan_copy(const char *copy, Tree *first, Diag *diag);

/* Walk, and fill in a zeroed tree; with `changed`, unless `first` is NULL. */
[[nodiscard]] int tree_scan(const char *path, const Tree *first, Tree *ret_tree, Diag *diag);

/* Append the paths of the symbolic links below the top, each with a slash in front. */
[[nodiscard]] int tree_list_links(const char *path, StrList *links, Diag *diag);

/* Make the next `rsync --inplace` into this copy take the changed files, whatever their size and
 * time. */
[[nodiscard]] int tree_invalidate(const char *copy, const Numbers *changed, Diag *diag);

/* The same without a walk, for a tree that has `paths`. */
[[nodiscard]] int tree_invalidate_paths(const char *copy, const Tree *last, Diag *diag);

/* After rsync has copied the `paths`, remove from the copy what the tree lacks. Fails if the copy lacks
 * anything. */
[[nodiscard]] int tree_trim(const char *copy, Tree *last, Diag *diag);

/* Turn the zeroes in the copy's large files into holes. */
[[nodiscard]] int tree_dig_holes(const char *copy, Diag *diag);

/* The names of the tree's owners, as {"users":{"101":"postgres"},"groups":{}}. A new reference. */
json_t *tree_name_owners(const Tree *tree);

/* Give the copy's files to the users and groups that have those names here. Fails if one is unknown. If
 * `copy` is NULL, only check that. `owners` may be NULL. */
[[nodiscard]] int tree_map_owners(const char *copy, const json_t *owners, Diag *diag);
