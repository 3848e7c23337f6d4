/* SPDX-License-Identifier: Apache-2.0 */

/* Keeps the records domains/ in step with the units, and refuses a domain that another service has.
 *
 * Units of one set may share a domain, because an apply that moves the domain from one service to
 * another changes them one after the other. fleetctl has checked that only one keeps it in the end.
 *
 * An update may fail, or hand a domain to a service that comes later. So a domain that it drops stays
 * in the record as an outgoing claim, until the verdict or a request that awaits none. */

#include "api/units/write.h"
#include "lib/base/collections/foreach.h"

/* --- dropped domains --- */

static bool drops_claims(const UnitWrite *change) {
        return change->changes_content && change->record.has_domains &&
               change->record.healthy_ms > 0;
}

static bool ends_outgoing_claims(const UnitWrite *change) {
        return !change->changes_content && !change->is_no_request && change->record.has_domains &&
               change->was_unconfirmed && change->record.healthy_ms == 0;
}

static bool has_domain(const DomainClaims *claims, const char *domain) {
        FOREACH_IN_ARRAY (const DomainClaim, claim, claims->items, claims->n_items)
                if (streq(claim->domain, domain))
                        return true;
        return false;
}

static int keep_claim(UnitWrite *change, DomainClaim claim) {
        if (ends_outgoing_claims(change) && !claim.is_outgoing)
                return domain_claims_add(&change->domains, &claim);
        /* A content without a verdict, as in a revert, leaves behind only what it has dropped. */
        if (!drops_claims(change) || claim.is_outgoing != change->was_unconfirmed ||
            has_domain(&change->domains, claim.domain))
                return 0;
        claim.is_outgoing = true;
        return domain_claims_add(&change->domains, &claim);
}

static void former_range(ApiCall *call, size_t i, RegistryRange *range) {
        range->key = (RecordKey){ RECORD_DOMAINS, .unit = write_of(call)->changes[i].asked.name };
}

static int former_take(ApiCall *call, size_t i, const RegistryPage *page) {
        const Record *record = api_page_record(page);

        if (!record || record->is_bad)
                return 0;
        FOREACH_IN_ARRAY (const DomainClaim, claim, record->domains.claims.items,
                          record->domains.claims.n_items)
                if (keep_claim(&write_of(call)->changes[i], *claim) < 0)
                        return -ENOMEM;
        return 0;
}

static int on_former_claims(ApiCall *call) {
        return write_commit(write_of(call));
}

static int read_former_claims(WriteCall *write) {
        bool must_read = false;

        FOREACH_IN_ARRAY (const UnitWrite, change, write->changes, write->n_changes)
                must_read |= drops_claims(change) || ends_outgoing_claims(change);
        return api_call_fetch(&write->call, must_read ? write->n_changes : 0, former_range,
                              former_take, on_former_claims);
}

/* --- conflicts with other units --- */

/* The first change whose domain competes with `claim`, or NULL. Skips units in `set`, if given. */
static const UnitWrite *find_rival(const WriteCall *write, const DomainClaim *claim,
                                   const char *set) {
        FOREACH_IN_ARRAY (const UnitWrite, change, write->changes, write->n_changes)
                if (domain_find_rival(&change->domains, claim) &&
                    !(set && streq_optional(set, change->versions.set)))
                        return change;
        return NULL;
}

static int refuse(WriteCall *write, const UnitWrite *change, const DomainClaim *claim) {
        Diag diag = { 0 };

        diag_set(&diag, 0,
                 "%s already has Domain=%s: remove it there first, or choose another name or path",
                 claim->unit, claim->domain);
        return write_refuse(write, 409, change->asked.name, diag.message);
}

static void set_range(ApiCall *call, size_t i, RegistryRange *range) {
        range->key = (RecordKey){ RECORD_VERSIONS,
                                  .unit = write_of(call)->contested.items[i].unit };
}

static int set_take(ApiCall *call, size_t i, const RegistryPage *page) {
        WriteCall *write = write_of(call);
        const DomainClaim *claim = &write->contested.items[i];
        const Record *record = api_page_record(page);

        if (find_rival(write, claim, record ? record->versions.set : NULL))
                write->taken = claim;
        return 0;
}

static int on_sets(ApiCall *call) {
        WriteCall *write = write_of(call);

        if (write->taken)
                return refuse(write, find_rival(write, write->taken, NULL), write->taken);
        return read_former_claims(write);
}

static int read_sets(ApiCall *call) {
        return api_call_fetch(call, write_of(call)->contested.n_items, set_range, set_take,
                              on_sets);
}

static int take_claims(ApiCall *call, const Record *record) {
        WriteCall *write = write_of(call);
        const DomainClaims *claims = &record->domains.claims;
        const UnitWrite *own = write_find_change(write, record->key.unit);

        if (own && own->changes_content)
                return 0;
        FOREACH_IN_ARRAY (const DomainClaim, claim, claims->items, claims->n_items)
                if (!claim->is_outgoing && find_rival(write, claim, NULL) &&
                    domain_claims_add(&write->contested, claim) < 0)
                        return -ENOMEM;
        return 0;
}

static int check_claims(WriteCall *write) {
        const RegistryRange range = { .key.kind = RECORD_DOMAINS, .limit = STORE_PAGE_KEYS };

        if (!write->has_claims)
                return read_former_claims(write);

        FOREACH_IN_ARRAY (const UnitWrite, change, write->changes, write->n_changes)
                FOREACH_IN_ARRAY (const DomainClaim, claim, change->domains.items,
                                  change->domains.n_items) {
                        const UnitWrite *rival = find_rival(write, claim, change->versions.set);

                        if (rival)
                                return refuse(write, rival, claim);
                }
        return api_call_scan(&write->call, (ApiScan){ range, take_claims, read_sets });
}

static int read_claims(WriteCall *write, const UnitFile *file) {
        UnitWrite *change = &write->changes[write->n_claims_read++];

        domain_claims_done(&change->domains);
        if (domain_claims_read(file, change->asked.name, &change->domains, NULL) == -ENOMEM)
                return -ENOMEM;
        write->has_claims |= change->domains.n_items > 0;
        return 0;
}

static int read_all_claims(WriteCall *write);

static int on_content(ApiCall *call, const RegistryPage *page) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        int r = api_page_parse(page, &file) ?: read_claims(write_of(call), file);

        return r ?: read_all_claims(write_of(call));
}

static int read_all_claims(WriteCall *write) {
        while (write->n_claims_read < write->n_changes) {
                const UnitWrite *change = &write->changes[write->n_claims_read];
                const RegistryRange range = { { RECORD_FILE, .unit = change->record.file } };

                /* A request that undoes a global unit's rollout has no content: read the stored one. */
                if (change->changes_content && !unit_write_content(change))
                        return api_call_read(&write->call, &range, on_content);
                if (read_claims(write,
                                change->changes_content ? unit_write_content(change) : NULL) < 0)
                        return -ENOMEM;
        }
        return check_claims(write);
}

static int on_checks_decided(ApiCall *call) {
        return read_all_claims(write_of(call));
}

int write_check_domains(WriteCall *write) {
        domain_claims_done(&write->contested);
        write->taken = NULL;
        write->has_claims = false;
        write->n_claims_read = 0;
        return write_decide_domain_checks(write, on_checks_decided);
}

void write_put_domains(WriteCall *write, RegistryWrite *txn) {
        if (write->has_claims)
                registry_write_if_unchanged_since(txn, (RecordKey){ RECORD_DOMAINS }, "", "\xff",
                                                  write->call.revision);
        FOREACH_IN_ARRAY (UnitWrite, change, write->changes, write->n_changes) {
                const RecordKey key = { RECORD_DOMAINS, .unit = change->asked.name };

                if (!change->changes_content && !ends_outgoing_claims(change))
                        continue;
                if (change->domains.n_items > 0)
                        registry_write_put(txn,
                                           &(Record){ key, .domains.claims = change->domains });
                else if (change->record.has_domains)
                        registry_write_delete(txn, key);
                change->record.has_domains = change->domains.n_items > 0;
        }
}
