/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/record/domains.h"
#include "fleetctl/alloc/alloc.h"
#include "fleetctl/plan/changes.h"
#include "lib/base/collections/foreach.h"

void domains_find_rivals(const Folder *folder, const DomainClaims *cluster, const Changes *changes,
                         StrList *ret_faults) {
        _cleanup_(domain_claims_done) DomainClaims all = { 0 };

        FOREACH_IN_ARRAY (const DomainClaim, claim, cluster->items, cluster->n_items)
                if (!claim->is_outgoing && !changes_get(changes, claim->unit))
                        must(domain_claims_add(&all, claim));
        FOREACH_IN_ARRAY (const FolderUnit, unit, folder->units, folder->n_units) {
                size_t i = all.n_items;

                check_oom(domain_claims_read(unit->file, unit->name, &all, NULL));
                for (; i < all.n_items; i++) {
                        const DomainClaim *rival = domain_find_rival(&all, &all.items[i]);

                        if (rival)
                                faults_add(
                                        ret_faults, unit->path,
                                        "%s already has Domain=%s: remove it there, destroy or prune that unit, or choose another name or path",
                                        rival->unit, rival->domain);
                }
        }
        faults_sort(ret_faults);
}
