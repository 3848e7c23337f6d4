/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/record/domains.h"

#include "lib/model/json/fields.h"

static const Field claim_fields[] = {
        { "domain", MEMBER(DomainClaim, domain), FIELD_REQUIRED },
        { "outgoing", MEMBER(DomainClaim, is_outgoing) },
        { "stopDelayMs", MEMBER(DomainClaim, stop_delay_ms) },
        { "target", MEMBER(DomainClaim, target), FIELD_REQUIRED },
        { "unit", MEMBER(DomainClaim, unit), FIELD_REQUIRED },
        { "within", MEMBER(DomainClaim, within) },
};
const Schema domain_claim_schema = { SCHEMA(DomainClaim, claim_fields), "a domain" };

static const Field domains_fields[] = {
        { "digest", MEMBER(DomainsRecord, digest) },
        { "domains", MEMBER_ARRAY(DomainsRecord, claims.items, claims.n_items) },
        { "secrets", MEMBER(DomainsRecord, secrets) },
};
const Schema domains_record_schema = { SCHEMA(DomainsRecord, domains_fields),
                                       LINKS({ "domains", .element = &domain_claim_schema }) };

int domain_claims_add(DomainClaims *claims, const DomainClaim *claim) {
        return schema_add_copy(&domain_claim_schema, claim, &claims->items, &claims->n_items);
}
