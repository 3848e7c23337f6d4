/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* How the authority (serve.c) answers its clients. This header has a section for each source file. */

#include "lib/base/address.h"
#include "lib/base/log.h"
#include "lib/pki/token.h"
#include "programs/admin/pki/authority.h"

/* ---- applicant.c: reads a request, and decides what the certificate may say. Pure. */

enum { APPLICANT_REQUEST_MAX_BYTES = 4096 }; /* small, because the client is not yet trusted */

/* The client that asks for a certificate, as far as its request shows without the store's records. */
typedef struct Applicant {
        PkiKind kind;
        bool has_token; /* false for a renewal */
        bool is_new;    /* as in PkiRequest */
        PkiToken token;
        char name[PKI_NAME_BYTES]; /* "" for a person with a token: the invitation has the name */
        char hostname[PKI_NAME_BYTES]; /* "" if the request has no valid one */
        char hardware[PKI_NAME_BYTES]; /* likewise */
        char fingerprint[PKI_DIGEST_BYTES];
        uint64_t least_expiry_s; /* as in PkiSubject */
        StrList addresses;       /* owned: the addresses for a machine's certificate */
        char etcd_version[PEER_VERSION_BYTES]; /* "" unless the machine asks to run the store too */
} Applicant;

/* What the authority knows about itself. All pointers are borrowed. */
typedef struct Issuer {
        const char *certificates[_PKI_KIND_MAX]; /* of the authorities */
        const char *machine_id;                  /* the ID of the authority's own machine */
        const StrList *hosts;                    /* the names and addresses of the store */
        uint64_t now_s;
} Issuer;

/* Read a request from a client that has proved that it holds the key of the certificate `peer`. Returns
 * 0, -ENOMEM, or -EKEYREJECTED with a message for the client. Always call applicant_done(). */
[[nodiscard]] int applicant_read(Applicant *ret_applicant, const PkiMessage *request,
                                 const char *peer, const Issuer *issuer, Diag *diag);

/* Free the members. */
void applicant_done(Applicant *applicant);

/* ---- source.c: keeps one client from shutting out the others, or guessing tokens. Pure. */

enum {
        GUESSES_MAX = 10,           /* wrong tokens that one source may send per period */
        GUESSES_PERIOD_S = 60,      /* the length of that period */
        GUESSES_SOURCES_MAX = 1024, /* when full, the source with the oldest period is forgotten */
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

/* The number of recent wrong tokens from each source. Zero it to begin. */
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

/* ---- entry-links.c: asks fleetd whether a joining machine would expose requests. It blocks. */

/* `seen` is the address from which the request has come. Returns 0, -EKEYREJECTED with a message if the
 * entry would then send requests across the internet unencrypted, or the machine is too old for a
 * network that is on; or another negative errno. */
[[nodiscard]] int entry_links_admit(const Applicant *applicant, const PkiMessage *request,
                                    const char *seen, Diag *diag);

/* ---- signer.c: asks fleetd whether the key may have a certificate, and signs. It blocks. */

/* The state that is kept from one request to the next. Zero it to begin. */
typedef struct Signer {
        Authority authority; /* loaded by the caller */
        Guesses guesses;
        RateLimit refusals;       /* limits how many refusals are logged */
        Diag outage;              /* why the last call to fleetd failed */
        uint64_t outage_until_us; /* fleetd is not called again before this time */
} Signer;

/* Fill the empty `reply` for a client at `from` that has the key of the certificate `peer`. Logs
 * the outcome. */
void signer_answer(Signer *signer, const PkiMessage *request, const char *peer, const Address *from,
                   PkiMessage *reply);
