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
int data_find_renames(Client *client, Intent *intent, Diag *diag);

/* After the prediction, even one that has failed: have each renamed unit's pruned predecessor stop
 * first. */
void data_order_renames(Changes *changes);

/* Returns -EBUSY with a message if a rename lacks --prune, and the leader has no record by which to
 * make the new unit wait; else 0. */
int data_check_renames(const Intent *intent, Diag *diag);

/* data-notes.c: set the `data_notes` of the changes. Call it after data_find_renames(). */
void data_add_notes(Intent *intent);

/* --- image-volumes.c */

/* Append "PATH: fault" for each change that would leave a volume of ImageVolumes= behind. Pure. */
void data_check_image_volumes(const Intent *intent, StrList *ret_faults);

/* The same for a rollback. Returns 0, or -EBUSY with the first fault as its message. Pure. */
int data_check_earlier_image_volumes(const Intent *intent, Diag *diag);
