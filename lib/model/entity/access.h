/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Bodies of the routes for tokens and keys (docs/reference/api.md). Strings are owned, and NULL if
 * absent. Times are seconds since the epoch. */

#include "lib/base/collections/strlist.h"
#include "lib/model/record/access.h"

/* The lifetime of a token. */
enum {
        TOKEN_TTL_DEFAULT_S = 24 * 60 * 60,
        TOKEN_TTL_MAX_S = 365 * TOKEN_TTL_DEFAULT_S,
};

/* The body of PUT tokens/ID. */
typedef struct TokenRequest {
        TokenRecord token; /* only hash, kind, name, role, sets, may_exec, is_for_store */
        uint64_t ttl_s;    /* 0 = TOKEN_TTL_DEFAULT_S */
} TokenRequest;
DECLARE_ENTITY(TokenRequest, token_request)

/* A token as the API shows it. */
typedef struct TokenEntry {
        const char *id;
        TokenRecord token; /* without the hash */
        /* Only in the answer to PUT, from a machine that `fleetd init` or `fleetd join` has set up: */
        const char *pin;     /* pins the authority that signs for machines */
        StrList authorities; /* where that authority listens, each as HOST:PORT */
} TokenEntry;
DECLARE_ENTITY(TokenEntry, token_entry)

/* The answer to GET tokens, sorted by ID. */
typedef struct TokenList {
        TokenEntry *items; /* owned array */
        size_t n_items;
} TokenList;
DECLARE_ENTITY(TokenList, token_list)

/* A key as the API shows it. */
typedef struct KeyEntry {
        const char *fingerprint;
        KeyRecord key;
} KeyEntry;
DECLARE_ENTITY(KeyEntry, key_entry)

/* The answer to GET keys, POST revocations and PUT users/NAME, sorted by fingerprint. */
typedef struct KeyList {
        KeyEntry *items; /* owned array */
        size_t n_items;
        uint64_t n_invitations; /* open invitations that the request revoked or changed */
} KeyList;
DECLARE_ENTITY(KeyList, key_list)

/* Append a copy. Both return 0 or -ENOMEM. */
[[nodiscard]] int token_list_add(TokenList *list, const TokenEntry *entry);
[[nodiscard]] int key_list_add(KeyList *list, const KeyEntry *entry);

/* The body of POST redemptions and POST renewals: may this key get a certificate? */
typedef struct KeyRequest {
        const char *fingerprint;
        HolderKind kind;      /* never HOLDER_UNKNOWN */
        const char *name;     /* the machine's ID; for a renewal also the person's name */
        const char *hostname; /* of a machine; optional */
        const char *hardware; /* the UUID of a machine's hardware; optional */
        const char *token;    /* for a redemption: the token's ID */
        const char *hash;     /* for a redemption: the hash of the token's secret */
        uint64_t lifetime_s;  /* how long the certificate will be valid; 0 = not known */
        bool is_for_store;    /* the machine asks to become a member of the store */
        bool is_new;          /* refuse it if another machine has joined with its ID */
} KeyRequest;
DECLARE_ENTITY(KeyRequest, key_request)

/* The body of POST revocations. Exactly one member is set. */
typedef struct RevocationRequest {
        const char *person;      /* all keys and open invitations of this name */
        const char *machine;     /* all keys of this machine ID */
        const char *fingerprint; /* this key, whoever has issued it */
} RevocationRequest;
DECLARE_ENTITY(RevocationRequest, revocation_request)

/* The body of PUT users/NAME. */
typedef struct RoleRequest {
        Role role;    /* neither ROLE_NONE nor ROLE_DEPLOY */
        StrList sets; /* as in KeyRecord, like the next member */
        bool may_exec;
        bool lifts_limit; /* "force": a role without sets may replace a limited one */
} RoleRequest;
DECLARE_ENTITY(RoleRequest, role_request)

/* The body of POST discard. */
typedef struct DiscardRequest {
        StrList keep; /* join tokens to keep, each as "ID:HASH" */
} DiscardRequest;
DECLARE_ENTITY(DiscardRequest, discard_request)

/* The answer to GET whoami. */
typedef struct Whoami {
        const char *user; /* as in the audit log: "cert:anna", "user:root" */
        Role role;
        const char *fingerprint; /* of the key in the client's certificate, or NULL */
        uint64_t expires_s;      /* when that certificate expires */
        StrList sets;            /* as in KeyRecord, like the next member */
        bool may_exec;
} Whoami;
DECLARE_ENTITY(Whoami, whoami)
