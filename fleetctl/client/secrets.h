/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The cluster's secrets. Errors as in client.h. */

#include "fleetctl/client/client.h"
#include "lib/model/entity/secret.h"

enum { SECRET_VALUE_MAX_BYTES = 64 * 1024 /* the server's limit (docs/reference/api.md) */ };

/* Read the list, sorted by name. The caller calls secret_list_done(). */
[[nodiscard]] int secrets_list(Client *client, SecretList *ret_list, Diag *diag);

/* May values be sent to this endpoint, which may be NULL? Returns 0, or -EINVAL with a message. The
 * server refuses plain HTTP, too, but only after a value has crossed the network. */
[[nodiscard]] int secrets_check_endpoint(const char *endpoint, Diag *diag);

/* Give a secret a value. `by` NULL = client_author(). The caller calls secret_entry_done(). */
[[nodiscard]] int secrets_set(Client *client, const char *name, const Buf *value, const char *by,
                              SecretEntry *ret_entry, Diag *diag);

/* As secrets_set(), but returns -EEXIST instead of replacing another value. */
[[nodiscard]] int secrets_create(Client *client, const char *name, const Buf *value,
                                 SecretEntry *ret_entry, Diag *diag);

/* Make the former version the current one again, unless somebody else has set the secret since. */
[[nodiscard]] int secrets_revert(Client *client, const char *name, CurrentRecord current,
                                 Diag *diag);

/* Remove a secret that no unit uses. It need not exist. */
[[nodiscard]] int secrets_remove(Client *client, const char *name, Diag *diag);

/* Encrypt all versions of all secrets with the first key of the machine that answers. */
[[nodiscard]] int secrets_reencrypt(Client *client, Diag *diag);

/* Writes the versions of secrets (pins) into unit files. The list of secrets is read only when a file
 * names one, so that other units cost no request. Set `client`, and zero the rest. */
typedef struct Pins {
        Client *client; /* borrowed */
        SecretList list;
        bool is_read;
} Pins;

/* Free the list. */
void pins_done(Pins *pins);

/* Pin the current versions. A secret that the cluster lacks gets no pin. */
[[nodiscard]] int pins_set(Pins *pins, UnitFile *file, Diag *diag);

/* As pins_set(), but keep the versions that `present` pins. `present` may be NULL. */
[[nodiscard]] int pins_keep(Pins *pins, UnitFile *file, const UnitFile *present, Diag *diag);

/* Keep the pins of versions that the cluster still has, and replace the others as pins_set() does. The
 * names of the secrets with replaced pins are added to `ret_gone`. */
[[nodiscard]] int pins_repair(Pins *pins, UnitFile *file, StrList *ret_gone, Diag *diag);

/* Does the file have a pin for each secret that it needs? Returns 0, -ENOMEM, or -EINVAL with a message
 * that names the missing secrets. */
[[nodiscard]] int pins_check(const UnitFile *file, Diag *diag);

/* If the file has Backup=: does the cluster have the secret that names the repository? Returns 0, or a
 * negative errno with a message. */
[[nodiscard]] int pins_check_repository(Pins *pins, const UnitFile *file, Diag *diag);
