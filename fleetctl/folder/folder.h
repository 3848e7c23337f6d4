/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A folder of unit files that says what a cluster is to run. Its rules are in docs/guides/folder.md. */

#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"
#include "lib/model/job-state.h"
#include "lib/model/record/updates/variables.h"
#include "lib/unit/unit-file.h"

enum {
        _FOLDER_E_OK,
        FOLDER_E_FAULTS, /* something in the folder is wrong */

        FOLDER_MAX_UNITS =
                4096, /* as many as one request can create together (docs/reference/api.md) */
};

/* One unit that the folder describes. */
typedef struct FolderUnit {
        char *name; /* owned; of a plain unit, a template or an instance; valid and unique */
        /* Owned; its file (the template's, for an instance without one), beginning with the folder's
         * path as given. */
        char *path;
        UnitFile *file; /* owned; with drop-ins, without Instances= */
        /* Launched; loaded if another unit of the folder activates it; inactive for a template, and a
         * network, volume or image without [X-Fleet]. */
        JobState desired;
        bool is_state_given; /* `desired` comes from fleet.states */
        bool keeps_set;      /* it is updated with the folder, but does not join the folder's set */
        bool is_scaled;      /* an instance that `scale` has made, with a copy of its template */
} FolderUnit;

/* The folder's content. A zeroed one is empty. */
typedef struct Folder {
        char *set;              /* owned; name from the file fleet.set, or NULL without that file */
        FolderUnit *units;      /* owned array, in byte order of the names */
        size_t n_units;         /* may be 0 */
        StrList drop_in_places; /* the folders that contain folders with drop-ins */
        StrList counted;        /* the templates that have Instances= */
        StrList warnings;       /* problems that do not block the folder, each as "PATH: ..." */
        Variables variables;
        StrList given; /* "NAME=VALUE" for each variable set by --var or --var-file */
} Folder;

/* Read the folder at `path`. Returns 0, or FOLDER_E_FAULTS with everything that is wrong
 * appended to `ret_faults`, each as "PATH: what is wrong", sorted. With faults, the folder has only the
 * faultless units: they can be checked further, but the folder must not be applied. The caller calls
 * folder_done(), even after an error. */
[[nodiscard]] int folder_read(const char *path, Folder *ret_folder, StrList *ret_faults);

/* As folder_read(), with --var-file and --var. After either function, call variables_finish(). */
[[nodiscard]] int folder_read_with(const char *path, const StrList *files,
                                   const StrList *assignments, Folder *ret_folder,
                                   StrList *ret_faults);

/* Free everything and zero the struct. */
void folder_done(Folder *folder);

/* The unit of this name, or NULL. */
FolderUnit *folder_find(const Folder *folder, const char *name);

/* Append a unit with a copy of this content; pointers to units become invalid. Call folder_sort()
 * after the last one. */
void folder_add(Folder *folder, const char *name, const char *path, const UnitFile *file,
                JobState desired);

/* If the unit `name`, with the content `file`, activates a unit of the folder, set that unit's desired
 * state to loaded. The folder must be sorted. */
void folder_load_activated(Folder *folder, const char *name, const UnitFile *file);

/* Sort the units by name. */
void folder_sort(Folder *folder);

/* --- The file fleet.states overrides the desired states that the folder's rules give its units. Each
 * line is "UNIT STATE", or a comment that begins with '#'. */

enum { STATES_MAX_BYTES = 2 * 1024 * 1024 }; /* room for a line for every unit of a folder */

/* Set the desired states in a sorted folder as `text`, from the file at `path`, says. What is wrong
 * with a line is appended to `ret_faults`. */
void states_apply(const char *text, const char *path, Folder *folder, StrList *ret_faults);

/* --- variables.c: {{NAME}} in the values of units. Functions with a Diag return 0, or a negative
 * errno with a message. */

/* Read the declarations in the fleet.set at `path` (may be NULL), then --var-file, then --var. */
[[nodiscard]] int variables_read(const char *path, const StrList *files, const StrList *assignments,
                                 Folder *folder, Diag *diag);

/* Assign these "NAME=VALUE" entries, but only to deployable variables that are not in `except`. */
void variables_take(Variables *variables, const StrList *values, const StrList *except);

/* Find the next {{NAME}} in the text, declared or not. Returns a pointer to NAME, or NULL. */
const char *variables_next_use(const char *text);

/* Replace each {{NAME}} that is in `values` but not in `except`. The caller frees the result. */
char *variables_expand(const char *text, const StrList *values, const StrList *except);

/* Substitute all but the deployable variables in a file that has just been parsed. Fails if a
 * deployable variable is used where it is not allowed, or if the file would become too large. */
[[nodiscard]] int variables_substitute(const Variables *variables, UnitFile *file, Diag *diag);

/* The uses of the unit's service, as a view that is not to be freed. Variables.uses must be sorted,
 * as it is everywhere in fleetctl. */
StrList variables_uses_of(const Variables *variables, const char *unit);

/* Check and substitute the deployable variables, and note their uses. */
void variables_finish(Folder *folder, StrList *ret_faults);

/* Substitute them in one unit ahead of that. The "NAME=VALUE" entries of `own` take precedence. */
void variables_finish_unit(Variables *variables, const StrList *own, FolderUnit *unit);

/* --- faults.c: collects everything that is wrong with a folder, so that it can be fixed in one go. */

/* Append "PATH: what is wrong". Control characters are escaped: file names are untrusted. */
void faults_add(StrList *faults, const char *path, const char *format, ...)
        __attribute__((format(printf, 3, 4)));

/* Sort the faults, and drop repeated ones. */
void faults_sort(StrList *faults);

/* --- set.c: the name of the set to which a folder's units belong. Pure. */

/* Check the name of a set. Returns 0, or -EINVAL with a message that says what it may be. */
[[nodiscard]] int set_name_check(const char *name, Diag *diag);

/* Read the name from the text of a file fleet.set, in which lines that begin with '#' are comments,
 * and those with '=' are variables. The caller frees it. Returns 0, or -EINVAL with a message. */
[[nodiscard]] int set_name_read(const char *text, char **ret_name, Diag *diag);
