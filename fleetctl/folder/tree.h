/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The relevant files of a folder, as found on disk. folder.c turns them into units. */

#include <sys/stat.h>

#include "fleetctl/folder/drop-ins.h"
#include "fleetctl/folder/folder.h"
#include "lib/base/collections/strlist.h"
#include "lib/model/record/updates/variables.h"
#include "lib/unit/unit-file.h"

enum {
        TREE_MAX_DEPTH = 32,       /* folders within folders */
        TREE_MAX_ENTRIES = 100000, /* files and folders, including ignored ones */
};

/* The kind of a folder's entry, judging by its name. Editors' backups such as "web.service~" need no
 * rule: they no longer end in a unit's suffix, so they are ignored. */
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
        StrList mistyped; /* pairs: the path of an ignored file, and the suffix that it nearly has */
} Tree;

/* Free everything and zero the struct. */
void tree_done(Tree *tree);

/* Read the folder at `path`, with the folders in it. `folder` has the variables, and gets the name of
 * the set, the places of drop-ins and the warnings. What cannot be read is appended to `ret_faults`.
 * Returns 0, or -E2BIG if a limit ended the search, which is one of the faults. The caller calls
 * tree_done(), even after an error. */
[[nodiscard]] int tree_read(const char *path, Folder *folder, Tree *ret_tree, StrList *ret_faults);

/* Does the file have a Quadlet suffix but belong to another program, and so must be ignored? Examples
 * are eth0.network of systemd-networkd, manual.pod and disk.image. */
bool tree_is_namesake(const char *path, const struct stat *status);

/* --- What is wrong with the files taken together. */

/* Sort the files and keep one per name. Duplicate names and links that alias a unit are faults. */
void tree_check_files(Tree *tree, StrList *ret_faults);

/* The file of this name, or NULL. Call tree_check_files() first. */
TreeFile *tree_find(const Tree *tree, const char *name);

/* The file of the template of which this is an instance, or NULL. */
TreeFile *tree_find_template(const Tree *tree, const char *name);

/* It is a fault if a file was ignored only for a slip in its suffix, unless a unit attaches it. */
void tree_check_suffixes(const Tree *tree, StrList *ret_faults);

/* Check the sorted drop-ins. It is a fault if two have the same owner and name, or if one applies to no
 * unit (see drop_ins_claim()). */
void tree_check_drop_ins(const Tree *tree, StrList *ret_faults);

/* --- attachments.c: files in attached directories, which tree_read() leaves out. */

/* Is an attached file, or a directory in its name, named like a unit, drop-ins or fleet.set? */
bool attachment_has_meaning(const char *name);

/* Append the absolute paths of such files in the directories that the tree's units attach, sorted. */
void attachments_find(const Tree *tree, StrList *ret_places);

/* Is the file at `path` one of these, or a directory that has only such files? */
bool attachments_have(const StrList *places, const char *path);

/* Does a unit or drop-in of the tree attach the file at `path`? */
bool tree_attaches(const Tree *tree, const char *path);
