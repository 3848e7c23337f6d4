/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The records that say who may enter the cluster: token/ and key/ (docs/records.md). */

#include <stdint.h>

#include "lib/base/collections/strlist.h"
#include "lib/model/json/schema.h"

enum {
        FINGERPRINT_BYTES = 65,     /* a SHA-256 in hexadecimal, and NUL */
        TOKEN_ID_MAX_BYTES = 32,    /* lower-case letters and digits */
        PERSON_NAME_MAX_BYTES = 64, /* the longest common name of a certificate */
        TOKENS_MAX = 1024,          /* records under token/ */
        KEY_WARNING_S = 30 * 86400, /* before a certificate expires that is never renewed */
        KEYS_MAX = 16384,           /* records under key/, revoked ones included */
};

/* What a client may do. From ROLE_VIEW on, each role includes those before it. */
typedef enum Role {
        ROLE_NONE,
        ROLE_DEPLOY,  /* only what a route explicitly admits, for the sets of its key */
        ROLE_VIEW,    /* reads */
        ROLE_OPERATE, /* starts, stops and restarts stored units; sends no content */
        ROLE_ADMIN,   /* does everything, and so is root on every machine */
        _ROLE_MAX,
} Role;

/* The word for a role; static. */
const char *role_to_string(Role role);

/* The role of a word, or _ROLE_MAX. */
Role role_from_string(const char *word);

/* Whom a token or a key is for. */
typedef enum HolderKind {
        HOLDER_UNKNOWN, /* a key that the cluster has not issued, only revoked */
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
        const char *hash; /* of its secret; no route returns it */
        HolderKind kind;  /* never HOLDER_UNKNOWN */
        Role role;        /* of an invitation */
        StrList sets;     /* of one with ROLE_DEPLOY */
        const char *name; /* of an invitation; else NULL */
        const char *by;   /* who created it, or NULL */
        uint64_t created_s, expires_s;
        const char *used_by; /* fingerprint of the key that redeemed the invitation, or NULL */
        bool is_revoked;
        bool is_for_store; /* a join token that also admits members of the replicated store */
} TokenRecord;
DECLARE_RECORD(TokenRecord, token_record)

/* The name of a person who logged in after the backup that was restored, until the next renewal. */
#define KEY_NAME_UNKNOWN "(unknown)"

/* key/<fingerprint>: a public key that the cluster has issued a certificate for, or has revoked.
 * Written by the API. Strings may be NULL, and times are seconds since the epoch. */
typedef struct KeyRecord {
        HolderKind kind;
        Role role;            /* of a person; it does not count once the key is revoked */
        StrList sets;         /* those of ROLE_DEPLOY */
        const char *name;     /* the person's, or the machine's ID */
        const char *hostname; /* of a machine, when it joined */
        const char *by;       /* who created the token; once revoked, who did that */
        uint64_t issued_s;
        uint64_t expires_s; /* of ROLE_DEPLOY, whose certificate is never renewed; else 0 */
        uint64_t revoked_s; /* 0 = it is not revoked */
} KeyRecord;
DECLARE_RECORD(KeyRecord, key_record)
