/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

#include "lib/model/json/schema.h"
#include "lib/unit/options/domain.h"

/* The beginning of the names of the secrets in which the entry keeps its certificates. */
#define DOMAINS_SECRET_PREFIX "entry."

/* domains/<unit>: the claims of the unit's content. Written by the API together with the unit, and
 * deleted with it. The answer to GET domains has those of all units, and the other members. */
typedef struct DomainsRecord {
        DomainClaims claims;
        StrList secrets;              /* of the entry, each as "NAME VERSION" */
        char digest[UNIT_HASH_BYTES]; /* of the rest of the answer */
} DomainsRecord;
DECLARE_RECORD(DomainsRecord, domains_record)

/* Append a copy of the claim. Returns 0 or -ENOMEM. */
int domain_claims_add(DomainClaims *claims, const DomainClaim *claim);
