/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* After a restore, the machines may have newer contents, secrets and data than the store. This keeps
 * commands from replacing them unnoticed. */

#include "fleetctl/rollout/change.h"
#include "lib/model/entity/secret.h"

/* Check the changes of a command against what the machines report, and warn of contents and data that
 * the store lacks.
 * If `snapshot` is empty, the states that matter are read. Returns 0; -ESTALE with a
 * message if a unit would get an older secret than a machine holds, or if a unit needs the
 * user to choose which machine's data to use; or as snapshot_read(). */
[[nodiscard]] int newer_check(Client *client, const Changes *changes, const Snapshot *snapshot,
                              Diag *diag);

/* Before the units are stopped, unloaded or destroyed: warn of each that waits because its data may
 * have moved, since the request ends that wait. */
void newer_warn_of_doubt(Client *client, const Unit *units, size_t n_units);

/* Does the change replace the content of a unit that has local data? */
bool newer_has_data(const Change *change);

/* Does the change replace the content of a unit with local data, and does MachineID= in `file` rule
 * out `machine`, which has that data? `machine` is NULL if there is none. */
bool newer_leaves_data(const Change *change, const UnitFile *file, const char *machine);

/* Does the copy run `file`, apart from any difference in the versions of its secrets? */
bool newer_only_in_secrets(const UnitState *state, const UnitFile *file);

/* Append the name of each secret for which some copy holds a newer value than `secrets` has. */
void newer_list_secrets(const Snapshot *snapshot, const SecretList *secrets, StrList *ret_names);
