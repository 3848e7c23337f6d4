/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What this machine remembers of one copy of a unit's data: a file in the state directory, named by the
 * data's ID, with a line for each folder. So a renamed unit finds the notes, and forgotten data has
 * none. Folders that the unit no longer names stay, for a rollback. */

#include <stddef.h>

#include "lib/unit/data/data.h"
#include "programs/data/folder.h"

enum {
        NOTES_MAX = 4 * DATA_NAMES_MAX, /* beyond that, the oldest note is dropped */
        NOTE_NAME_BYTES = 2 * DATA_NAME_MAX_BYTES,
};

/* Who mounts the file system that a folder is on. */
typedef enum Mounter {
        MOUNTER_OTHER,     /* not the unit */
        MOUNTER_UNKNOWN,   /* not systemd; perhaps ExecStartPre=, if it is not mounted yet */
        MOUNTER_START_PRE, /* the unit's ExecStartPre= commands */
        MOUNTER_START,     /* a later command of the unit, which never runs without the data */
} Mounter;

/* A folder that the unit has run with. */
typedef struct Note {
        char name[NOTE_NAME_BYTES];
        /* FOLDER_FILLED if it was ever seen so. Otherwise FOLDER_EMPTY: the unit may have filled it
         * since, unnoticed. */
        Folder folder;
        uint64_t sample; /* from folder_sample(), if it is not on the root file system; or 0 */
        Mounter mounter;
        /* Starts without that mount (mounts.h): */
        uint64_t attempt_us; /* when the present one has begun, or 0 */
        Period failed;       /* from the first that has failed to the last; zeroed if none has */
} Note;

/* The content of one file. */
typedef struct Notes {
        Note items[NOTES_MAX];
        size_t n_items;
} Notes;

/* Read the notes. Returns 0; or a negative errno, with no notes, if the file is missing or damaged. */
[[nodiscard]] int notes_read(const char *path, Notes *ret_notes);

/* Write the notes durably, unless the file has them. Returns 0 or a negative errno. */
[[nodiscard]] int notes_write(const char *path, const Notes *notes);

/* The other functions are pure. */

/* The folder of this name as it was noted, or NULL. Borrowed. */
const Folder *notes_find(const Notes *notes, const char *name);

/* The note of this name, or NULL. Borrowed until a note is added or removed. */
Note *notes_get(Notes *notes, const char *name);

/* Does the unit mount the disk with this folder itself, or may it, and is that not mounted now? */
bool notes_lack_own_mount(const Notes *notes, const char *name, const Folder *now);

/* Is the folder the one that was noted under this name? */
bool notes_recognize(const Notes *notes, const char *name, const Folder *now);

/* Has there been data under this name that is not there now? */
bool notes_miss(const Notes *notes, const char *name, const Folder *now);

/* Note the folder if it is filled, or is the first of its name. */
void notes_add(Notes *notes, const char *name, const Folder *now);

/* Remove the note of this name, if there is one. */
void notes_remove(Notes *notes, const char *name);
