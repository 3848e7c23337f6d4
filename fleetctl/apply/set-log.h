/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Records in the cluster what the last apply of a set has changed, for `rollback --set` in clusters and
 * clients without releases (release.h).
 *
 * The record is written before the first change, so that an interrupted apply can be rolled back, too.
 * An apply that finishes it, or its canaries, adds to the same record. */

#include "fleetctl/apply/changes.h"
#include "fleetctl/rollout/run.h"
#include "lib/model/record/record.h"

/* A zeroed one has recorded nothing. */
typedef struct SetLog {
        Client *client;  /* borrowed */
        const char *set; /* borrowed; NULL = nothing is recorded */
        SetRecord record;
        SetRecord former; /* what the cluster had before */
        bool has_former;
} SetLog;

/* Read the former record and make the new one, if there is a set and any of its units change. With a member
 * of 2.0.0, nothing is recorded; other errors are warnings. */
void set_log_read(SetLog *log, const Cli *cli, const char *set, const Changes *changes);

/* Write it. `release` is the number of the apply's release, or 0. */
void set_log_begin(SetLog *log, uint64_t release);

/* The apply has ended. If it has changed nothing after all, the previous record is restored. */
void set_log_end(SetLog *log, const RolloutResult *result, bool is_complete);

/* Read the contents that the cluster's units had before the recorded apply. Returns 0, or a negative errno
 * with a message: -ENOENT if one is no longer kept. The caller calls folder_done(), even after an error. */
int set_log_formers(Client *client, const SetRecord *record, const Snapshot *cluster,
                    Folder *ret_formers, Diag *diag);

/* Free everything. */
void set_log_done(SetLog *log);
