/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

#include "lib/model/json/schema.h"
#include "lib/unit/options/domain.h"

/* Prefix of the names of the secrets in which the entry (the proxies) keeps its certificates. */
#define DOMAINS_SECRET_PREFIX "entry."

/* domains/<unit>: the domains that the unit asks for with Domain=. The API writes and deletes it with
 * the unit. GET domains answers with the claims of all units, and with `secrets` and `digest`. */
typedef struct DomainsRecord {
        DomainClaims claims;
        StrList secrets;              /* the entry's secrets, each as "NAME VERSION" */
        char digest[UNIT_HASH_BYTES]; /* hash of the rest of the answer */
} DomainsRecord;
DECLARE_RECORD(DomainsRecord, domains_record)

/* Append a copy of the claim. Returns 0 or -ENOMEM. */
[[nodiscard]] int domain_claims_add(DomainClaims *claims, const DomainClaim *claim);
