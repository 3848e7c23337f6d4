/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The state that a folder or a saved plan asks for, and the changes needed to reach it. Shared by plan
 * and apply. */

#include "fleetctl/apply/changes.h"
#include "fleetctl/cli.h"

/* A zeroed one is empty. */
typedef struct Intent {
        const char *name;   /* borrowed; the folder or file, as typed */
        const char *set;    /* borrowed; NULL = units keep their sets, empty = none */
        const char *commit; /* owned: as in Release */
        Folder folder;
        Page saved;   /* the units of a saved plan */
        StrList gone; /* those that it destroys */
        StrList lost; /* of a rollback: the units of its release that the cluster no longer has */
        uint64_t release;   /* of a rollback: the one that it returns to, or 0 */
        bool needs_exact;   /* of such a one: only --exact would reach all of that release */
        UpdateList updates; /* the stored ones, as they were before `cluster` was read */
        uint64_t kept_from; /* the release that has given deployable variables other values, or 0 */
        bool is_partial;    /* of a deployment: `folder` lacks the units that it leaves alone */
        bool is_cluster_old; /* it stores none */
        Snapshot cluster;
        Changes changes;
} Intent;

/* The rows of --set, --take-from and --prune. */
#define SET_FLAG                                                                               \
        {                                                                                      \
                .name = "set", .metavar = "NAME",                                              \
                .help = "The set that the folder's units belong to; by default what its file " \
                        "fleet.set says",                                                      \
                FLAG_SETS(set)                                                                 \
        }
#define TAKE_FROM_FLAG                                                                        \
        {                                                                                     \
                .name = "take-from", .metavar = "SET",                                        \
                .help = "Take over units that belong to this other set", FLAG_SETS(take_from) \
        }
#define PRUNE_FLAG                                                                     \
        {                                                                              \
                .name = "prune",                                                       \
                .help = "Destroy the units of the set that the folder does not have; " \
                        "--prune=all even if that is more than half of them",          \
                .offset = offsetof(Options, prune), .kind = FLAG_OPTIONAL              \
        }

/* Those of --var and --var-file. */
#define VARIABLE_FLAGS                                                             \
        { .name = "var",                                                           \
          .metavar = "NAME=VALUE",                                                 \
          .help = "Give a variable of fleet.set this value; may be repeated",      \
          FLAG_SETS(vars) },                                                       \
        {                                                                          \
                .name = "var-file", .metavar = "FILE",                             \
                .help = "Read such values from a .env file; --var overrides them", \
                FLAG_SETS(var_files)                                               \
        }

/* Free everything and zero the struct. */
void intent_done(Intent *intent);

/* Fill in `updates` and `is_cluster_old`. An error leaves the list empty. */
void intent_read_updates(Client *client, Intent *intent);

/* Read the folder or, if `may_be_saved`, the saved plan that the command's argument names, and the
 * cluster, and compare them. Returns 0, or a negative errno after printing the error. The caller
 * calls intent_done(), even after an error. */
int intent_read(Cli *cli, bool may_be_saved, Intent *ret_intent);

/* Compare a folder that a command has made up, and sorted, with the cluster. Returns 0, or -EINVAL
 * with the first fault as its message. */
int intent_find_changes(Intent *intent, ChangesOptions options, Diag *diag);

/* Print the changes as text. */
void intent_print(const Cli *cli, const Intent *intent);

/* Read the units that the plan for a folder depends on. In a small cluster, that is all units. In a
 * large one, it is only these (Snapshot.is_part): the units of the folder, of `gone`, and of `set`,
 * which may be NULL or empty; the instances of the folder's templates; all units that these name,
 * directly or indirectly; and the units on their machines that activate them or have joined their
 * pods. Returns as snapshot_read(). */
int scope_read(Client *client, const Folder *folder, const StrList *gone, const char *set,
               Snapshot *ret_snapshot, Diag *diag);

/* Predict where placement will fail (fleetctl/predict), and set `why_unplaced` and `predecessors`
 * in the changes. `cluster` is from scope_read(). If the prediction fails, this only warns, since
 * the engine decides in any case. */
void forecast_placement(Client *client, Changes *changes, const Snapshot *cluster);

/* --- deployment.c */

/* Fill in the intent, with its changes, that gives the set's deployable variables these values.
 * Returns 0, or a negative errno with a message. */
int deployment_find(Client *client, const char *set, const StrList *values, Intent *intent,
                    Diag *diag);

/* --- linked.c */

/* Append a warning for each unit that is a link under another name, as in a folder for staging, and
 * still uses something of another set. */
void linked_find_shared(const Intent *intent, StrList *ret_warnings);

/* --- plan-file.c: plans that are saved in a file until they are applied. */

/* Write the changes to the file at `path`, which only its owner can read afterwards. Returns 0, or a
 * negative errno with a message. */
int plan_file_write(const Intent *intent, const char *path, Diag *diag);

/* Read the file `intent->name`, and fill in the folder, the set and the units to destroy.
 * Returns 0, or a negative errno, with a message unless the errno says enough. */
int plan_file_read(Intent *intent, Diag *diag);

/* Check that each unit still has the content and set that the plan replaces, or the new ones. The
 * intent has been compared with the cluster. Also finds their attached files, if those have moved.
 * Returns 0, or -ESTALE after printing what is wrong. */
int plan_file_check(Intent *intent);
