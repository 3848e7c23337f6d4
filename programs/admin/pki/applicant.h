/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Reads a request to the authority, and decides what the certificate may say. Pure. */

#include "lib/pki/message.h"
#include "lib/pki/token.h"
#include "programs/admin/pki/authority.h"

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

/* Read a request from a client that has the key of the certificate `peer`. Returns 0, -ENOMEM, or -EKEYREJECTED
 * with a message for the client. Call applicant_done() in any case. */
int applicant_read(Applicant *ret_applicant, const PkiMessage *request, const char *peer,
                   const Issuer *issuer, Diag *diag);

/* Free the members. */
void applicant_done(Applicant *applicant);
