/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The routes for tokens and keys (docs/reference/api.md), and what their files share. */

#include "api/api-private.h"
#include "lib/model/entity/access.h"

enum { API_KEYS_WRITE_MAX = 32 /* records that one transaction changes */ };

/* Is this the token's hash? Takes the same time wherever they differ. `hash` must be valid. */
bool token_has_hash(const TokenRecord *token, const char *hash);

/* Can the token still admit a new key? */
bool token_is_open(const TokenRecord *token, uint64_t now_s);

/* A step: run `then` if all machines know the role. */
[[nodiscard]] int api_call_require_role(ApiCall *call, Role role, ApiStep then);

/* A role with its limits, for the audit log: "set-operate with exec for a,b". */
typedef struct RoleText {
        char text[256];
} RoleText;
RoleText api_role_text(Role role, const StrList *sets, bool may_exec);
