/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The client of the certificate authority (docs/guides/authority.md). Its calls block. */

#include "lib/pki/message.h"
#include "lib/pki/token.h"

enum { PKI_PORT = 4444 }; /* the port of fleet-authority.socket */

/* Values of a reply's field `code`, which accompanies the field `refused`. */
#define PKI_CODE_REVOKED "revoked"
#define PKI_CODE_SAME_ID "same-id"
#define PKI_CODE_OTHER   "other"

/* A request for a first certificate (with a token) or for a renewal. All pointers are borrowed. */
typedef struct PkiRequest {
        PkiKind kind;
        const StrList *authorities; /* where to ask, in order: HOST, HOST:PORT or [IPV6]:PORT */
        const char *key;            /* private; only its public key is sent */
        const PkiToken *token;      /* NULL to renew */
        const char *certificate;    /* for a renewal: the current certificate */
        const char *machines_ca;    /* for a renewal: its first certificate has the server's key */
        const char *machine_id;     /* only for a machine with a token */
        const char *hostname;     /* as `machine_id`; for the cluster's list of keys; may be NULL */
        const char *hardware;     /* as `hostname`: the UUID of its hardware */
        const char *announces;    /* as `hostname`: its configured address, or "any" */
        const char *metadata;     /* as `hostname`: "KEY=VALUE,.." */
        const StrList *addresses; /* a machine's numeric addresses, as a proposal; may be NULL */
        uint64_t attempt_us;      /* timeout for each address of an authority; 0 = 20 s */
        uint64_t retry_for_us;    /* how long to try again after -EAGAIN; 0 = one round */
        const char *etcd_version; /* set, with a token, to become a store member; else NULL */
        bool is_new; /* with `machine_id`: refuse if another machine has joined with it */
        /* If set, read this backup from `offset` on, instead of renewing a certificate. The grant
         * then has only `reply` and `authorities`. */
        const char *backup;
        uint64_t offset;
} PkiRequest;

/* The authority's reply. It owns the strings. Those without "NULL" below are checked to be present. */
typedef struct PkiGrant {
        const char *certificate; /* for our key, and valid by our clock */
        const char *machines_ca; /* the machines' authority; its first key is the pinned one */
        const char *people_ca;   /* for a machine; else NULL */
        const char *keyring;     /* for a machine with a token: secrets.key; or NULL */
        const char *settings;    /* as `keyring`, but the authority's join.conf; or NULL */
        const char *role;        /* for a person with a token; or NULL */
        PkiCertificate issued;   /* what `certificate` says */
        char *host; /* the host at which to reach the store and the API on the authority's machine.
                       It is the host that was asked, if that machine's certificate names it. IPv6
                       has no brackets */
        StrList authorities; /* where to renew, as HOST:PORT; first the machine that has answered */
        PkiMessage reply;    /* also has the fields about the replicated store */
} PkiGrant;

/* Free what the grant owns, and zero it. */
void pki_grant_done(PkiGrant *grant);

/* Ask for a certificate. Nothing is sent until the server has proved that it has the pinned key. It
 * is safe to repeat with the same key. Returns 0, or with a message (lower case, no full stop):
 * -EINVAL for a bad address, key or certificate; -ENOKEY for a false server; -EKEYREVOKED if the
 * key is revoked; -ENOTUNIQ for `is_new`; -EKEYREJECTED if the authority refuses for another reason;
 * -ETIME if the clocks differ too much; -EAGAIN if no authority could be reached or answer; -EBADMSG;
 * -ENOMEM. */
[[nodiscard]] int pki_request(const PkiRequest *request, PkiGrant *ret_grant, Diag *diag);

/* Split HOST, HOST:PORT, IPV6 or [IPV6]:PORT; the caller frees the host. The default is PKI_PORT;
 * `ret_port` may be NULL. Returns 0, or -ENOMEM or -EINVAL with a message. */
[[nodiscard]] int pki_address_parse(const char *text, char **ret_host, uint16_t *ret_port,
                                    Diag *diag);

/* Append HOST:PORT, with brackets for IPv6, unless the list has it. Returns 0 or -ENOMEM. */
[[nodiscard]] int pki_address_add(StrList *list, const char *host, uint16_t port);
