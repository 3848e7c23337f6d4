/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Answers a request to the authority: asks fleetd whether the key may have a certificate, and signs. It blocks. */

#include "lib/base/rate-limit.h"
#include "lib/pki/message.h"
#include "programs/admin/pki/authority.h"
#include "programs/admin/pki/source.h"

/* What outlasts a request; zeroed at first. */
typedef struct Signer {
        Authority authority; /* loaded by the caller */
        Guesses guesses;
        RateLimit refusals;       /* in the log */
        Diag outage;              /* why fleetd could not answer... */
        uint64_t outage_until_us; /* ...and until when it is not asked again */
} Signer;

/* Fill the empty `reply` for a client at `from` that has the key of the certificate `peer`. Logs the outcome. */
void signer_answer(Signer *signer, const PkiMessage *request, const char *peer, const Address *from,
                   PkiMessage *reply);
