/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the API says about secrets (docs/reference/api.md). None of it is derived from a secret's
 * value. */

#include "lib/base/collections/strlist.h"
#include "lib/model/json/schema.h"
#include "lib/model/record/secret.h"

/* One secret. */
typedef struct SecretEntry {
        const char *name;
        CurrentRecord current; /* zeroed if its record is missing or damaged */
        const char *by;        /* who set the current version, or NULL */
        uint64_t at_s;         /* when it was set, in seconds since the epoch; 0 = not known */
        StrList versions;      /* all versions that the store has, as text */
        StrList units;         /* the units that use the secret; only fleetctl fills this in */
        bool is_unchanged;     /* in the reply to a PUT: it had that value already */
} SecretEntry;
DECLARE_ENTITY(SecretEntry, secret_entry)

/* The reply to GET secrets. */
typedef struct SecretList {
        SecretEntry *items; /* owned array */
        size_t n_items;
        StrList keys; /* IDs of the keys that have encrypted the stored versions */
} SecretList;
DECLARE_ENTITY(SecretList, secret_list)

/* The entry with this name, or NULL. */
SecretEntry *secret_list_find(const SecretList *list, const char *name);

/* Append to `names` the secrets of which a copy holds a newer version than `list` has, because that
 * version was set after the restored backup. Secrets that were set again after the restore are left
 * out. Returns 0 or -ENOMEM. */
[[nodiscard]] int secret_list_find_outdated(const SecretList *list, const HeldSecrets *held,
                                            StrList *names);

/* The body of PATCH secrets/NAME: make another stored version the current one. */
typedef struct SecretRevert {
        uint64_t version;
        uint64_t replaces; /* the version that must still be current */
} SecretRevert;
DECLARE_ENTITY(SecretRevert, secret_revert)
