/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Backups, restores and moves of local data. The client only chooses the machine and the snapshots, and
 * watches: the machines do the work, and finish it without the client.
 *
 * The functions print their results, and return 0 or a negative errno with a message. `unit` is a word
 * of the command line; `to` is one that names a machine, or NULL for any that fits. */

#include "fleetctl/cli.h"
#include "lib/model/record/data/transfer.h"

/* Make a backup now. */
[[nodiscard]] int transfer_backup(const Cli *cli, const char *unit, Diag *diag);

/* List the unit's snapshots, or all if it is NULL. */
[[nodiscard]] int transfer_snapshots(const Cli *cli, const char *unit, const char *to, Diag *diag);

/* Restore the unit, and wait until it runs. `snapshots` has the beginnings of IDs; it may be empty.
 * `from` names another unit whose snapshots to take, or is NULL. */
[[nodiscard]] int transfer_restore(const Cli *cli, const char *unit, const StrList *snapshots,
                                   const char *from, const char *to, Diag *diag);

/* Move the unit with those that belong with it, and wait until they run. */
[[nodiscard]] int transfer_move(const Cli *cli, const char *unit, const char *to, Diag *diag);

/* Move all units with local data off the machine with this ID. One failure does not stop the rest. */
[[nodiscard]] int transfer_move_all(const Cli *cli, const char *machine, Diag *diag);

/* Returns 0 if the part passes TRANSFER_INSPECT on the machine. Its names are as from unit_data_list(),
 * but with podman's names of volumes. */
[[nodiscard]] int transfer_inspect(Client *client, const char *machine, const TransferPart *part,
                                   Diag *diag);
