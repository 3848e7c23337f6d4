/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The releases of a set, as apply and rollback record them (lib/model/record/updates/release.h).
 *
 *     in progress ─┬─> complete ──> rolled back
 *          ^       ├─> failed
 *          └───────┴── canary, interrupted: an apply of the same contents continues these */

#include "fleetctl/plan/contents.h"
#include "fleetctl/rollout/run.h"
#include "lib/model/record/record.h"

/* --- log.c. A failure to record something is only a warning, and the update continues.
 *
 * The API records the heartbeats and the outcome of a stored update in that update's transactions.
 * These functions record the outcome only for other updates. */

/* Records one update in the releases of its set. Set the members above the gap, and zero the rest. */
typedef struct ReleaseLog {
        const Cli *cli;       /* borrowed */
        const char *set;      /* borrowed; NULL or empty = the units have no set */
        const Intent *intent; /* borrowed */
        const char *command;  /* borrowed; as in ReleasesRecord */
        uint64_t continues;   /* the release that an earlier owner of the update began, or 0 */
        const UpdateRecord *update; /* borrowed; NULL unless the update is stored */
        bool is_alone;              /* any other update of the set is known to have stopped */

        uint64_t number;       /* the release that the update leads to; 0 = not recorded */
        bool is_new;           /* this update has added that release */
        ReleasesRecord before; /* the record as it was before this update */
} ReleaseLog;

/* Record the beginning of an apply: a new release if it changes content, or else the continuation
 * of the last release. */
void release_log_apply(ReleaseLog *log);

/* Record contents_before() as a complete release, with the time and author of `undone`, unless they are
 * the latest one or are no longer kept. Returns false after a warning. */
bool release_log_inherit(ReleaseLog *log, const SetRecord *undone);

/* Do the changes need a new release? New versions of secrets, or starting a unit again, do not. */
bool release_is_needed(const Changes *changes);

/* As release_log_apply(), for a rollback to release `number`. A rollback adds no release. */
void release_log_rollback(ReleaseLog *log, uint64_t number);

/* Record that the update was interrupted. */
void release_log_interrupt(ReleaseLog *log);

/* Returns `heading`, followed by advice on how to finish or undo the update. The caller frees it. */
char *release_log_advise(const ReleaseLog *log, const char *heading);

/* Record how the update has ended. An apply that the cluster has refused leaves no release, and
 * `number` is 0 afterwards. */
void release_log_end(ReleaseLog *log, const RolloutResult *result, ReleaseOutcome outcome);

/* Free the members. */
void release_log_done(ReleaseLog *log);

/* Update the record after a change that has no release of its own, such as a rollback of named units,
 * or after an apply with nothing to change. If the set's units now match a release, it becomes the
 * current one. Otherwise, services that are back at the last complete release are no longer listed as
 * unfinished. */
void release_log_review(ReleaseLog *log);

/* Replace ReleasesRecord.kept. */
void release_log_set_kept(const Cli *cli, const char *set, const StrList *kept);

/* If the latest update was interrupted, or waits as a canary, say so on stderr, with what to do. */
void release_note_unfinished(const ReleasesRecord *record, const char *set);

/* --- set-log.c. Reads the stored record set/, which says what the last apply of a set has changed. A
 * set that fleet 2.1.0 has applied has that in place of releases. */

/* Does the record tell of a later apply than the releases do? */
bool set_log_is_latest(const SetRecord *record, const ReleasesRecord *releases);

/* List the set's units with their contents before this apply, and without the changes in `undone`.
 * Includes the units that this apply takes into the set. Returns 0, or a negative errno with a
 * message: -ENOENT if a content is no longer kept. The caller calls folder_done(). */
[[nodiscard]] int contents_before(Client *client, const char *set, const Intent *intent,
                                  const SetRecord *undone, Folder *ret_contents, Diag *diag);

/* Before an apply that needs a release: if the record is the latest, record the contents before its
 * apply and after it as releases. Then delete it. Errors are only warnings. */
void set_log_migrate(ReleaseLog *log);

/* --- pruned.c */

/* Wait until the units that earlier commands have pruned from the set have stopped. `set` may be NULL
 * or empty. Prints what happens. Returns the exit code. */
[[nodiscard]] int release_await_pruned(const Cli *cli, const char *set, const Intent *intent);

/* Name those of them that may still run on a lost machine. Returns the exit code. */
[[nodiscard]] int release_confirm_pruned(const Cli *cli, const char *set, const Intent *intent);
