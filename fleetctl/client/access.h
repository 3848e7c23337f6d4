/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The API's routes for tokens, keys and removals (docs/reference/api.md). Errors are as in client.h,
 * except that a refusal carries only the server's message. Calls also return -ENOENT if the named
 * object does not exist. The caller frees the members of a result. */

#include "fleetctl/client/client.h"
#include "lib/model/entity/access.h"
#include "lib/model/entity/entity.h"
#include "lib/model/record/cluster.h"

/* Create a token, list those that have not expired, or revoke one. */
[[nodiscard]] int client_create_token(Client *client, const char *id, const TokenRequest *request,
                                      TokenEntry *ret_entry, Diag *diag);
[[nodiscard]] int client_list_tokens(Client *client, TokenList *ret_tokens, Diag *diag);
[[nodiscard]] int client_revoke_token(Client *client, const char *id, Diag *diag);

/* List the keys of people and machines, revoked ones included. */
[[nodiscard]] int client_list_keys(Client *client, KeyList *ret_keys, Diag *diag);

/* Revoke keys, or change the role of a person. `ret_keys` gets the affected keys. */
[[nodiscard]] int client_revoke(Client *client, const RevocationRequest *request, KeyList *ret_keys,
                                Diag *diag);
[[nodiscard]] int client_set_role(Client *client, const char *name, const RoleRequest *request,
                                  KeyList *ret_keys, Diag *diag);

/* Ask the server as which user it sees this client. */
[[nodiscard]] int client_whoami(Client *client, Whoami *ret_whoami, Diag *diag);

/* Ask what the cluster would lose if the machine with this ID were removed. */
[[nodiscard]] int client_get_removal(Client *client, const char *machine, Removal *ret_removal,
                                     Diag *diag);

/* Evict a machine that is gone, if it has units, and delete its drain, reboot request and metadata. */
[[nodiscard]] int client_finish_removal(Client *client, const char *machine, Diag *diag);

/* Read the record `cluster`. */
[[nodiscard]] int client_get_cluster(Client *client, ClusterRecord *ret_cluster, Diag *diag);

/* The same, with the machines that are not back since a restore. This may
 * wait for a lease time. */
[[nodiscard]] int client_list_awaited(Client *client, ClusterRecord *ret_cluster, Diag *diag);

/* Returns -ENOSPC with a message if the store accepts no writes, so that no machine can report a state.
 * Otherwise 0, also if that cannot be found out. */
[[nodiscard]] int client_check_writable(Client *client, Diag *diag);

/* Call this before states are read for a plan. If the store has just refused writes or been away, it
 * waits for the machines to repeat their reports. Returns false if these may still be missing. */
bool client_await_reports(Client *client);

/* Returns false only if the store is known never to have been restored, so true after an error. */
bool client_may_be_restored(Client *client);

/* Ask the replicated store to drop this machine as a member, if it is one. */
[[nodiscard]] int client_take_out(Client *client, const char *machine, Diag *diag);
