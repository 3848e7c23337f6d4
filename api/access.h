/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The rules of access.conf, and the role that they give a client (docs/guides/access.md). Pure. */

#include "api/keys/table.h"
#include "lib/base/diag.h"
#include "lib/base/macro.h"
#include "lib/http/peer.h"
#include "lib/model/record/access.h"
#include "lib/unit/unit-file.h"

enum {
        ACCESS_FILE_MAX_BYTES = 256 * 1024, /* a larger file counts as invalid */
        ACCESS_USER_BYTES = 128,            /* a client's name in logs and records, and NUL */
};

typedef struct AccessRule AccessRule;

/* Zeroed, it has no rules: it admits root, and keys with a role in the cluster. */
typedef struct Access {
        AccessRule *rules; /* owned; sorted */
        size_t n_rules;
        bool is_open;   /* there is no file: all clients of the sockets are admins */
        bool is_broken; /* the file is unusable: deny all keys, since it may ban one */
} Access;

/* Parse the text of the file at `path`; it is modified, and must have a NUL at text[n_bytes]. Returns
 * 0, -ENOMEM, or -EINVAL with a message that names the line. */
[[nodiscard]] int access_parse(Access *ret_access, const char *path, char *text, size_t n_bytes,
                               Diag *diag);

/* Free the members and zero them. */
void access_done(Access *access);

/* Hash the rules, regardless of their order and of comments. Returns 0 or -ENOMEM. */
[[nodiscard]] int access_hash(const Access *access, char ret_hash[static UNIT_HASH_BYTES]);

/* The highest role among the rules that match the client, or ROLE_NONE if any of them says "none". The
 * role that the cluster has recorded for the client's key counts as one more rule. A client whose key
 * is refused by `keys` has no role. */
Role access_role_with_keys(const Access *access, const KeyTable *keys, const HttpPeer *peer);

/* Write "cert:anna", "user:ben" or "anonymous", and return `ret_text`. */
const char *access_user(const HttpPeer *peer, char ret_text[static ACCESS_USER_BYTES]);
