/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What a plan means for local data. The leader keeps each unit with its data, but only the folder shows
 * that a new unit replaces one that still exists. */

#include "fleetctl/plan/intent.h"

/* Fill an empty list with the names of the data that a content has before the changes, or after them.
 * A volume is called as podman calls it. `file` may be NULL. */
void data_names_before(const Intent *intent, const UnitFile *file, const char *unit,
                       StrList *ret_names);
void data_names_after(const Intent *intent, const UnitFile *file, const char *unit,
                      StrList *ret_names);

/* Read `intent->data`, if the changes can concern it, and set their `data_of`. An old server has no
 * records. Returns 0, or a negative errno with a message; `data_of` is set in either case. */
[[nodiscard]] int data_find_renames(Client *client, Intent *intent, Diag *diag);

/* After the prediction, even one that has failed: have each renamed unit's pruned predecessor stop
 * first. */
void data_order_renames(Changes *changes);

/* Is the unit pruned, or would --prune destroy it? */
bool data_is_outgoing(const Intent *intent, const Unit *unit);

/* Does the old or the new content of the change name data, or make it local? */
bool data_is_concerned(const Change *change);

/* --- data-notes.c. Pure. */

/* Set the `data_notes` of the changes, and `intent->losses`. Call it after data_find_renames(). */
void data_add_notes(Intent *intent);

/* How to get rid of the old unit of a rename. Static. */
const char *data_advise_removal(const Unit *old);

/* --- data-rivals.c */

/* Append "PATH: fault" for each new content that names the data of another unit without saying whether
 * they share it, has Data=shared without Exclusive=, or data that cannot be checked. Call it after
 * data_find_renames(). Returns as snapshot_read(). */
[[nodiscard]] int data_find_rivals(Client *client, const Intent *intent, StrList *ret_faults,
                                   Diag *diag);

/* The same for a folder alone, whose units all count as new. Pure. */
void data_verify(const Folder *folder, StrList *ret_faults);

/* --- data-refusals.c. Both print the reasons, and return the exit code. */

/* Refuse a rename whose old unit stays, and each of `intent->losses` unless --leave-data names its unit
 * or its machine finds the new folders filled. */
[[nodiscard]] int data_refuse_folder(const Cli *cli, const Intent *intent);

/* Refuse those, and what data_find_rivals() and resources_check() find, in submitted files. */
[[nodiscard]] int data_refuse_files(const Cli *cli, const Changes *changes);

/* --- image-volumes.c */

/* Add the names of the volumes that the unit has from its image, and keeps with this content. */
void data_add_image_volumes(const Intent *intent, const UnitFile *file, const char *unit,
                            StrList *names);

/* Does the unit of the record keep such a volume at this path after the change? */
bool data_keeps_image_volume(const DataRecord *record, const Change *change, const char *path);

/* Append "PATH: fault" for each rename that would leave such a volume behind. */
void data_check_image_volumes(Client *client, const Intent *intent, StrList *ret_faults);
