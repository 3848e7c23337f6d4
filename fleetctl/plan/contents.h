/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The contents of a set: in a release, in the cluster, or after an apply. A sorted Folder whose
 * files pin no secrets. A release's units have `is_state_given` unless an older version of fleet has
 * recorded it.
 *
 * Functions that can fail return 0, or a negative errno with a message. The caller calls folder_done(),
 * even after an error. */

#include "fleetctl/plan/intent.h"

/* Append a unit with a copy of `file`. `desired` is NULL if it is not known. */
void contents_add(Folder *contents, const char *name, const UnitFile *file, const char *desired);

/* Read the contents of a release. Also returns -ENOENT if the cluster has lost any of its files. */
[[nodiscard]] int contents_read(Client *client, const char *set, uint64_t number,
                                Folder *ret_contents, Diag *diag);

/* List the set's units with the contents that they have in the cluster now. */
void contents_of_cluster(const Snapshot *cluster, const char *set, Folder *ret_contents);

/* List the set's units with the contents and desired states that they will have after the apply.
 * Includes the instances that `scale` has added. */
void contents_after(const Intent *intent, Folder *ret_contents);

/* List the instances that `scale` has made, and that an unfinished update has left with the content
 * of another release. Such instances belong to no set, and follow their template unless they were
 * given their own content. */
[[nodiscard]] int contents_find_scaled(Client *client, const char *set, const Snapshot *cluster,
                                       StrList *ret_names, Diag *diag);

/* The release's content for a unit, or else for its template. Borrowed; NULL if it has neither. */
const UnitFile *contents_get(const Folder *release, const char *name);

/* Does each of `units` have the content that the release has for it? A unit that the release lacks is a
 * mismatch only if `is_strict`. */
bool contents_match(const Folder *release, const Folder *units, bool is_strict);

/* After a failed update, set JOB_RUN_WAIVED for the jobs that the intent returns to the last complete
 * release. They have succeeded there, and may refuse a schema that is newer now. */
[[nodiscard]] int contents_spare_jobs(Client *client, Intent *intent, Diag *diag);

/* The release's content for the unit if that is a launched job there, or else NULL. Borrowed. */
const UnitFile *contents_get_job(const Folder *release, const char *name);
