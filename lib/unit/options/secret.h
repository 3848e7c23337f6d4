/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Secret= in a unit file, in [X-Fleet] or [Container]. Both have podman's syntax:
 *
 *   Secret=db-password                                a credential; a file in the container
 *   Secret=db-password,type=env,target=DB_PASSWORD    an environment variable
 *
 * The stored unit file also pins each secret's version: `SecretVersion=db-password 7` in [X-Fleet]. So
 * a new value changes the unit file. A secret in [Container] that has no pin is one of podman's own. */

#include <stdint.h>

#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"
#include "lib/unit/unit-file.h"

/* The limits of the option. */
enum {
        SECRET_NAME_MAX_BYTES = 128,
        SECRET_TARGET_MAX_BYTES = 255,
        SECRET_USES_MAX = 64,      /* in one unit */
        SECRET_VERSION_BYTES = 20, /* a version as text, with its NUL */
};

/* How a unit gets a secret. */
typedef enum SecretForm {
        SECRET_CREDENTIAL,
        SECRET_VARIABLE,
        SECRET_CONTAINER_FILE,
        SECRET_CONTAINER_VARIABLE,
        SECRET_LOGIN, /* the file with podman's logins to registries */
} SecretForm;

/* One use of a secret of the cluster. */
typedef struct SecretUse {
        char name[SECRET_NAME_MAX_BYTES + 1];
        /* The name of the credential or variable, or the file's path, which may be relative. */
        char target[SECRET_TARGET_MAX_BYTES + 1];
        SecretForm form;
        uint32_t uid, gid, mode; /* only for SECRET_CONTAINER_FILE */
        uint64_t version;        /* 0 = not pinned */
} SecretUse;

/* All uses of secrets in a unit. Zeroed means empty. */
typedef struct SecretUses {
        SecretUse *items; /* owned array */
        size_t n_items;
} SecretUses;

/* One SecretVersion=: the version of a secret that a unit file uses. */
typedef struct SecretPin {
        char name[SECRET_NAME_MAX_BYTES + 1];
        uint64_t version;
} SecretPin;

/* Letters, digits and "-_.", the first a letter or digit, at most SECRET_NAME_MAX_BYTES. */
bool secret_name_is_valid(const char *name);

/* Returns the version as text, in `room`. */
const char *secret_version_format(uint64_t version, char room[SECRET_VERSION_BYTES]);

/* Is this option a Secret= or SecretVersion= of [X-Fleet]? */
bool secret_is_option(const UnitOption *option);

/* Is this option a SecretVersion= of [X-Fleet]? */
bool secret_is_pin(const UnitOption *option);

/* Parse the value of a SecretVersion=. False if it is malformed. */
bool secret_pin_parse(const char *value, SecretPin *ret_pin);

/* Read a SecretVersion=. False for other options, and for a malformed one. */
bool secret_pin_read(const UnitOption *option, SecretPin *ret_pin);

/* The version that the file pins for this name, or 0. */
uint64_t secret_pinned(const UnitFile *file, const char *name);

/* Does the file have a Secret= or SecretVersion= in [X-Fleet]? */
bool secret_is_used(const UnitFile *file);

/* Does the file use a secret as registry login (SECRET_LOGIN)? */
bool secret_has_login(const UnitFile *file);

/* Is this option the pin of a secret that the file uses only as SECRET_LOGIN? */
bool secret_pins_login(const UnitFile *file, const UnitOption *option);

/* Returns the version to pin for a name, or 0 if the cluster has no such secret. */
typedef uint64_t (*SecretLookup)(const char *name, void *userdata);

/* Replace the file's pins by those that `lookup` gives for the names in its Secret=. A file that gets
 * no pin keeps its hash. Returns 0 or -ENOMEM. */
[[nodiscard]] int secret_pin(UnitFile *file, SecretLookup lookup, void *userdata);

/* Remove the pins. */
void secret_unpin(UnitFile *file);

/* Are the files equal except for SecretVersion=? Returns false if memory runs out. */
bool secret_equals_unpinned(const UnitFile *a, const UnitFile *b);

/* Is there a secret of which the files pin different versions? */
bool secret_pins_differ(const UnitFile *a, const UnitFile *b);

/* Append the valid names in the file's Secret=, pinned or not, unless the list has them. Returns 0 or
 * -ENOMEM. */
[[nodiscard]] int secret_names(const UnitFile *file, StrList *ret_names);

/* Read the uses of [X-Fleet], and those of [Container] that are pinned. Returns 0, -ENOMEM, or -EINVAL
 * with the reason. Call secret_uses_done() in any case. */
[[nodiscard]] int secret_uses_read(const UnitFile *file, SecretUses *ret_uses, Diag *diag);

/* Free and zero. */
void secret_uses_done(SecretUses *uses);

/* Check the options, whether they are pinned or not. Returns as secret_uses_read(). */
[[nodiscard]] int secret_check(const UnitFile *file, Diag *diag);

/* Like secret_check(), for a file to be stored or run: each Secret= of [X-Fleet] must be pinned. */
[[nodiscard]] int secret_check_pinned(const UnitFile *file, Diag *diag);

/* Take the pinned secrets out of the Secret= of [Container], so that podman's own remain. Returns 0 or
 * -ENOMEM. */
[[nodiscard]] int secret_leave_podmans(UnitFile *file);
