/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* One run of fleet-data, and what its commands have in common. */

#include "lib/host/files/data.h"
#include "programs/data/unit.h"

/* See main.c. */
typedef enum Command { COMMAND_CHECK, COMMAND_PREPARED, COMMAND_STARTED, COMMAND_STOPPED } Command;

/* What the last round has read, and what the rounds have found so far. */
typedef struct Run {
        DataArguments arguments;
        DataExpectation expected;
        DataUnit unit;
        Notes notes;
        bool has_notes; /* their file could be read */
        char notes_path[PATH_MAX];
        Command command;
        uint64_t waited_ms;
        bool was_held;
        bool is_refused; /* this start, or for a check the last one, has not mounted the data */
} Run;

/* Returns 1 if another round is needed, 0 if not, or a negative errno. */
typedef int (*Round)(Run *run);

/* A folder that the unit has yet to create. The power may fail before that is noted, so the folder
 * above it is noted in its place. That shows whether the disk is the same. */
typedef struct NewFolder {
        char note[PATH_MAX]; /* the name under which the folder above it is noted */
        char path[PATH_MAX];
} NewFolder;

/* Read the unit and its notes, run the round, and write the notes. Returns as a Round. */
[[nodiscard]] int run_round(Run *run, Round round);

/* Write a message for fleetd, and for the journal if it is new. */
__attribute__((format(printf, 3, 4))) void run_tell(const Run *run, const char *suffix,
                                                    const char *format, ...);

/* Look at the item's folder. Files that cannot be its data do not count (mounts.h). */
void run_examine(Run *run, DataItem *item);

/* Where the item's folder is, or will be created. */
NewFolder run_new_folder(const Run *run, const DataItem *item);

/* Is the examined item a new folder whose disk is missing? */
bool run_lacks_disk(const Run *run, const DataItem *item);

/* Take the examined item for the unit's data. */
void run_note_item(Run *run, const DataItem *item);

/* End all attempts to mount a disk (mounts.h) as failed. */
void run_fail_attempts(Run *run);

/* "missing", "empty" or "not mounted", for an examined item without its data. */
const char *item_fault(const DataItem *item);

/* check.c: run COMMAND_CHECK. Returns once the unit may start. */
void check_run(Run *run);

/* observe.c: run any other command. Returns a negative errno if the unit cannot be read. */
[[nodiscard]] int observe_run(Run *run);
