/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* How the authority (serve.c) answers its clients, in a section for each file. */

#include "lib/base/address.h"
#include "lib/base/log.h"
#include "lib/pki/token.h"
#include "programs/admin/pki/authority.h"

/* ---- applicant.c: reads a request, and decides what the certificate may say. Pure. */

enum { APPLICANT_REQUEST_MAX_BYTES = 4096 }; /* before anything is known of the client */

/* Who asks, as far as the authority can tell without the cluster's records. */
typedef struct Applicant {
        PkiKind kind;
        bool has_token; /* else it renews */
        PkiToken token;
        char name[PKI_NAME_BYTES];     /* "" for a person with a token, whose invitation has it */
        char hostname[PKI_NAME_BYTES]; /* or "" */
        char fingerprint[PKI_DIGEST_BYTES];
        uint64_t least_expiry_s; /* as in PkiSubject */
        StrList addresses;       /* owned: those that a machine's certificate is to name */
        char etcd_version[PEER_VERSION_BYTES]; /* "" unless it is to become a member of the store */
} Applicant;

/* What the authority knows. Borrowed. */
typedef struct Issuer {
        const char *certificates[_PKI_KIND_MAX]; /* of the authorities */
        const char *machine_id;                  /* of its own machine... */
        const StrList *hosts;                    /* ...and the names and addresses of the store */
        uint64_t now_s;
} Issuer;

/* Read a request from a client that has the key of the certificate `peer`. Returns 0, -ENOMEM, or
 * -EKEYREJECTED with a message for the client. Call applicant_done() in any case. */
int applicant_read(Applicant *ret_applicant, const PkiMessage *request, const char *peer,
                   const Issuer *issuer, Diag *diag);

/* Free the members. */
void applicant_done(Applicant *applicant);

/* ---- source.c: keeps one client from shutting out the others, or guessing tokens. Pure. */

enum {
        GUESSES_MAX = 10,           /* wrong tokens from one source... */
        GUESSES_PERIOD_S = 60,      /* ...in this time */
        GUESSES_SOURCES_MAX = 1024, /* beyond these, the one that began first is forgotten */
};

/* Where a client connects from: an IPv4 address, or an IPv6 /64 network, since one host may use all
 * addresses of that network. */
typedef struct Source {
        uint8_t bytes[16];
} Source;

/* The source of a peer's address. */
Source source_of(const Address *address);

/* Choose which of `n` connections to close for a new one. `sources` has their sources, oldest
 * connection first. Returns the index of the oldest connection from the source that has the most. */
size_t source_choose_victim(const Source *sources, size_t n);

/* Recent wrong tokens; zeroed is none. */
typedef struct Guesses {
        struct Guesser {
                Source source;
                uint64_t until_us;
                unsigned n_wrong;
        } items[GUESSES_SOURCES_MAX];
} Guesses;

/* May this source try a token now? */
bool guesses_allow(const Guesses *guesses, const Source *source, uint64_t now_us);

/* Count a wrong token. */
void guesses_count(Guesses *guesses, const Source *source, uint64_t now_us);

/* ---- signer.c: asks fleetd whether the key may have a certificate, and signs. It blocks. */

/* What outlasts a request; zeroed at first. */
typedef struct Signer {
        Authority authority; /* loaded by the caller */
        Guesses guesses;
        RateLimit refusals;       /* in the log */
        Diag outage;              /* why fleetd could not answer... */
        uint64_t outage_until_us; /* ...and until when it is not asked again */
} Signer;

/* Fill the empty `reply` for a client at `from` that has the key of the certificate `peer`. Logs
 * the outcome. */
void signer_answer(Signer *signer, const PkiMessage *request, const char *peer, const Address *from,
                   PkiMessage *reply);
