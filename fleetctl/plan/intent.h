/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What a folder or a saved plan asks for, and the changes needed to get there. For plan and apply. */

#include "fleetctl/cli.h"
#include "fleetctl/plan/changes.h"
#include "lib/model/record/data/data.h"

/* A change that would start a unit without its data. */
typedef struct DataLoss {
        const char *unit;
        char *why;     /* owned; a sentence without its subject */
        char *machine; /* owned; nothing is lost if `names` are filled there. NULL if that is no help */
        StrList names;
        StrList former; /* the data there that they must be a current copy of */
} DataLoss;

/* A zeroed Intent is empty. */
typedef struct Intent {
        const char *name;   /* borrowed; the folder or file, as typed */
        const char *set;    /* borrowed; NULL = units keep their sets, empty = none */
        const char *commit; /* owned; the folder's git commit, as in Release */
        Folder folder;
        StrList resets;   /* the variables of --reset-var */
        Page saved;       /* the units of a saved plan */
        StrList gone;     /* names of the units to destroy */
        StrList lost;     /* rollback: units of the target release that the cluster no longer has */
        uint64_t release; /* rollback: the number of the target release, or 0 */
        bool needs_exact; /* rollback: only --exact would restore all of that release */
        UpdateList updates;    /* the stored updates, read before `cluster` */
        uint64_t kept_from;    /* the release whose deployed values override the folder's, or 0 */
        bool is_partial;       /* deployment: `folder` lacks the units that do not change */
        StrList kept_by_units; /* "UNIT keeps NAME=VALUE", where that is not the set's value */
        Snapshot cluster;
        bool has_old_states; /* client_await_reports() has failed before `cluster` was read */
        DataList data;       /* the records of data, if the changes can concern them */
        bool lacks_data;     /* they could not be read */
        DataLoss *losses;    /* owned array */
        size_t n_losses;
        Changes changes;
} Intent;

/* Flag table entries for --set, --take-from and --prune. */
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

/* Flag table entry for the commands that bring other contents. */
#define LEAVE_DATA_FLAG                                                                                \
        {                                                                                              \
                .name = "leave-data", .metavar = "UNIT",                                               \
                .help = "Let this unit start without its data, which is not deleted; may be repeated", \
                FLAG_SETS(leave_data)                                                                  \
        }

/* Flag table entries for --var and --var-file. */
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

/* Append a fault for each unit that the changes would let take port 80 or 443 from an entry on any
 * machine, and a warning for each other unit with such a port (entry-ports.c). */
void entry_ports_check(Client *client, const Intent *intent, StrList *ret_faults,
                       StrList *ret_warnings);

/* Append a fault if the folder has an entry that would send requests across the internet unencrypted
 * (entry-links.c). */
void entry_links_check(Client *client, const Intent *intent, StrList *ret_faults);

/* Would the cluster's entry do so without the network between machines? Returns 0 if not, -EBUSY with a
 * message, or an error of the client. */
[[nodiscard]] int entry_links_check_off(Client *client, Diag *diag);

/* Fill in `updates`. An error leaves the list empty. */
void intent_read_updates(Client *client, Intent *intent);

/* Read the folder or, if `may_be_saved`, the saved plan that the command's argument names, and the
 * cluster, and compare them. Returns 0, or a negative errno after printing the error. The caller
 * calls intent_done(), even after an error. */
[[nodiscard]] int intent_read(Cli *cli, bool may_be_saved, Intent *ret_intent);

/* Compare `intent->folder`, which the caller has built and sorted, with the cluster. Returns 0, or
 * -EINVAL with the first fault as its message. */
[[nodiscard]] int intent_find_changes(Intent *intent, ChangesOptions options, Diag *diag);

/* Call canaries_choose() for --canary. A second call with the same `cluster` makes the same choice. */
void intent_choose_canaries(const Cli *cli, Intent *intent);

/* Print the changes as text. */
void intent_print(const Cli *cli, const Intent *intent);

/* Read the units that the plan for a folder depends on. In a small cluster, that is all units. In a
 * large one, it is only these (Snapshot.is_part): the units of the folder, of `gone`, and of `set`,
 * which may be NULL or empty; the instances of the folder's templates; all units that these name,
 * directly or indirectly; and the units on their machines that activate them or have joined their
 * pods. Returns as snapshot_read(). */
[[nodiscard]] int scope_read(Client *client, const Folder *folder, const StrList *gone,
                             const char *set, Snapshot *ret_snapshot, Diag *diag);

/* Predict where placement will fail (fleetctl/predict) and what happens to local data (data.h), and
 * note that in the changes. If the prediction fails, this only warns, since the engine decides in any
 * case. */
void forecast_placement(Client *client, Intent *intent);

/* Returns -EBUSY with a message if a change would stop a unit for content that is known to fit on no
 * machine; else 0. */
[[nodiscard]] int forecast_check_stops(const Changes *changes, Diag *diag);

/* --- imported.c: for a folder that `fleetctl import` has written. */

/* Add to `gone` the surplus copies of the services that the folder still has, and the networks that
 * all containers leave. As under Compose, another number of replicas needs no --prune. */
void imported_find_replaced(Intent *intent);

/* Append a line if running containers lose each other during the changes. */
void imported_print_interruption(const Intent *intent, Buf *out);

/* --- linked.c */

/* Append a fault for each new content whose file is a symlink under another name, as in a folder for
 * staging, but which still uses a secret, a unit or a DNS name of another set. */
void linked_find_shared(const Intent *intent, StrList *ret_faults);

/* Append a fault if the changes replace an admin's local.cfg of the entry by one without rules, and no
 * flag names LOCAL (entry-rules.c). */
void entry_rules_check(Client *client, const Intent *intent, StrList *ret_faults);

/* Append a fault for each change of a network or volume that podman would ignore (resources.c). */
void resources_check(Client *client, const Intent *intent, StrList *ret_faults);

/* Append a fault for each unit that would lose a network with Span=true, if these units are destroyed,
 * or these changes are made. resources_check() includes the latter. */
void resources_check_destroyed(Client *client, const Unit *units, size_t n_units,
                               StrList *ret_faults);
void resources_check_pruned(Client *client, const Changes *changes, StrList *ret_faults);

/* --- plan-file.c: plans that are saved in a file until they are applied. */

/* Write the changes to the file at `path`, which only its owner can read afterwards. Returns 0, or a
 * negative errno with a message. */
[[nodiscard]] int plan_file_write(const Intent *intent, const char *path, Diag *diag);

/* Read the file `intent->name`, and fill in the folder, the set and the units to destroy.
 * Returns 0, or a negative errno, with a message unless the errno says enough. */
[[nodiscard]] int plan_file_read(Intent *intent, Diag *diag);

/* Check that each unit still has the content and set that the plan replaces, or already the new ones.
 * Call it after comparing the intent with the cluster. Also finds attached files that have moved.
 * Returns 0, or -ESTALE after printing what is wrong. */
[[nodiscard]] int plan_file_check(Intent *intent);

/* An intent without changes rests on the reported states, which freeze while the store accepts no
 * writes. In that case, and with `has_old_states`, print why and return EXIT_FAILED; otherwise EXIT_OK.
 */
[[nodiscard]] int intent_confirm_states(const Cli *cli, const Intent *intent);
