/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The relevant files of a folder, as found on disk. What it means is decided in folder.c. */

#include <sys/stat.h>

#include "fleetctl/folder/drop-ins.h"
#include "fleetctl/folder/folder.h"
#include "lib/base/collections/strlist.h"
#include "lib/model/record/variables.h"
#include "lib/unit/unit-file.h"

enum {
        TREE_MAX_DEPTH = 32,       /* folders within folders */
        TREE_MAX_ENTRIES = 100000, /* files and folders, including ignored ones */
};

/* What an entry of a folder is, by its name. Editors' backups need no rule: what they append to a name
 * makes it one that is ignored. */
typedef enum EntryKind {
        ENTRY_OTHER,    /* a file that is ignored */
        ENTRY_FOLDER,   /* a folder to read */
        ENTRY_UNIT,     /* a file with the name of a unit, which may be invalid */
        ENTRY_DROP_INS, /* a folder with drop-ins, "web.service.d" */
        ENTRY_LINKS,    /* a folder with dependencies in the form of links, "web.service.wants" */
        ENTRY_SET,      /* "fleet.set" */
        ENTRY_STATES,   /* "fleet.states" */
} EntryKind;

/* Returns what an entry of this name is. */
EntryKind entry_kind(const char *name, bool is_folder);

/* A file with the name of a unit. */
typedef struct TreeFile {
        char *path;       /* owned */
        const char *name; /* last part of `path`; valid */
        UnitFile *file;   /* owned; NULL if there is a fault in it */
} TreeFile;

/* The content of a folder. A zeroed one is empty. */
typedef struct Tree {
        TreeFile *files; /* owned array; several may have one name */
        size_t n_files;
        DropIns drop_ins; /* not sorted */
        char *states;     /* owned; the text of fleet.states, or NULL */
} Tree;

/* Free everything and zero the struct. */
void tree_done(Tree *tree);

/* Read the folder at `path`, with the folders in it. `folder` has the variables, and gets the name of
 * the set, the places of drop-ins and the warnings. What cannot be read is appended to `ret_faults`.
 * Returns 0, or -E2BIG if a limit ended the search, which is one of the faults. The caller calls
 * tree_done(), even after an error. */
int tree_read(const char *path, Folder *folder, Tree *ret_tree, StrList *ret_faults);

/* Is this file ignored in spite of its suffix? Others use podman's, too: eth0.network of
 * systemd-networkd, manual.pod, disk.image. */
bool tree_is_namesake(const char *path, const struct stat *status);

/* --- What is wrong with the files taken together. */

/* Sort the files and keep one of each name. Faults are files of the same name, and links that give
 * a unit a second name. */
void tree_check_files(Tree *tree, StrList *ret_faults);

/* The file of this name, or NULL. Call tree_check_files() first. */
TreeFile *tree_find(const Tree *tree, const char *name);

/* The file of the template of which this is an instance, or NULL. */
TreeFile *tree_find_template(const Tree *tree, const char *name);

/* Check the sorted drop-ins. Faults are those of the same name for the same units, and those that
 * no unit has claimed. */
void tree_check_drop_ins(const Tree *tree, StrList *ret_faults);
