/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The value of a secret with type=registry: a file as in containers-auth.json(5). */

#include <stddef.h>

/* What to say of such a file if it lacks a password. */
#define REGISTRY_LOGIN_ADVICE \
        "Docker Desktop keeps it in a credential store. Use the file of 'podman login --authfile=FILE'"

/* Does the file list the registry of `image`, or with NULL any registry, without a password, a token or
 * a helper of its own? False for any other kind of value. */
bool registry_login_lacks_password(const char *json, size_t n_bytes, const char *image);
