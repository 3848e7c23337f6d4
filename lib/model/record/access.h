/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The records that say who may enter the cluster: token/ and key/ (docs/internals/records.md). */

#include <stdint.h>

#include "lib/base/collections/strlist.h"
#include "lib/model/json/schema.h"

enum {
        FINGERPRINT_BYTES = 65,     /* a SHA-256 in hexadecimal, and NUL */
        TOKEN_ID_MAX_BYTES = 32,    /* lower-case letters and digits */
        PERSON_NAME_MAX_BYTES = 64, /* the longest common name of a certificate */
        TOKENS_MAX = 1024,          /* records under token/ */
        KEY_WARNING_S = 30 * 86400, /* warn this long before a deploy certificate expires */
        KEYS_MAX = 16384,           /* records under key/, revoked ones included */
};

/* What a client may do. From ROLE_VIEW on, each role includes those before it. */
typedef enum Role {
        ROLE_NONE,
        ROLE_DEPLOY, /* only the routes that explicitly allow it, for the sets of its key */
        /* view and operate, limited to the sets of the key. They are roles of their own, so that
         * whatever does not know them, or has lost the sets, grants nothing. */
        ROLE_VIEW_SETS,
        ROLE_OPERATE_SETS,
        ROLE_VIEW,    /* may read */
        ROLE_OPERATE, /* starts, stops and restarts stored units; sends no content */
        ROLE_ADMIN,   /* does everything, and so is root on every machine */
        _ROLE_MAX,
} Role;

/* The word for a role; static. */
const char *role_to_string(Role role);

/* The role of a word, or _ROLE_MAX. */
Role role_from_string(const char *word);

/* Is the role valid only for the sets of its key? */
static inline bool role_is_limited(Role role) {
        return role > ROLE_NONE && role < ROLE_VIEW;
}

/* Convert between view or operate and its limited form. Both return other roles unchanged. */
Role role_with_sets(Role role);
Role role_without_sets(Role role);

/* May a person get this role with these sets, and with `exec`? Returns 0, or -EBADMSG. */
[[nodiscard]] int role_check_limits(Role role, const StrList *sets, bool may_exec, Diag *diag);

/* Whom a token or a key is for. */
typedef enum HolderKind {
        HOLDER_UNKNOWN, /* a revoked key that the cluster did not issue */
        HOLDER_MACHINE,
        HOLDER_PERSON,
        _HOLDER_KIND_MAX,
} HolderKind;

/* Is it 64 lower-case hexadecimal digits? The hash of a token has the same form. */
bool fingerprint_is_valid(const char *text);

/* Can this be the ID of a token? */
bool token_id_is_valid(const char *text);

/* Can a person be invited under this name? It begins with a letter or digit, and may also have
 * "-_.@". */
bool person_name_is_valid(const char *text);

/* token/<id>: a join token, or the invitation of a person. Written by the API. Times are seconds since
 * the epoch. */
typedef struct TokenRecord {
        const char *hash; /* hash of the token's secret; no route returns it */
        HolderKind kind;  /* never HOLDER_UNKNOWN */
        Role role;        /* the role that an invitation grants */
        StrList sets;     /* the sets of a limited role */
        bool may_exec;    /* as in KeyRecord */
        const char *name; /* the invited person; NULL for a join token */
        const char *by;   /* who created it, or NULL */
        uint64_t created_s, expires_s;
        const char *used_by; /* fingerprint of the key that redeemed the invitation, or NULL */
        bool is_revoked;
        bool is_for_store; /* a join token that also admits members of the replicated store */
} TokenRecord;
DECLARE_RECORD(TokenRecord, token_record)

/* Stands for the name of a person who logged in after the restored backup, until the next renewal. */
#define KEY_NAME_UNKNOWN "(unknown)"

/* key/<fingerprint>: a public key that the cluster has issued a certificate for, or has revoked.
 * Written by the API. Strings may be NULL, and times are seconds since the epoch. */
typedef struct KeyRecord {
        HolderKind kind;
        Role role;            /* a person's role; ignored once the key is revoked */
        StrList sets;         /* the sets of a limited role */
        bool may_exec;        /* the person may run commands in the units of these sets */
        const char *name;     /* the person's name, or the machine's ID */
        const char *hostname; /* a machine's host name when it joined */
        const char *hardware; /* the UUID of a machine's hardware when it joined */
        const char *by;       /* who created the token or, if the key is revoked, who revoked it */
        uint64_t issued_s;
        uint64_t expires_s; /* only with ROLE_DEPLOY, whose certificate is never renewed */
        uint64_t revoked_s; /* 0 = it is not revoked */
} KeyRecord;
DECLARE_RECORD(KeyRecord, key_record)
