/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/rollout/heirs.h"

#include "fleetctl/alloc/alloc.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/routes.h"
#include "lib/unit/options/domain.h"

/* Replaces each domain that nobody wants any more by the wider one that gets its requests, if any. */
static void widen_dropped(DomainClaims *held, const Routes *wanted) {
        FOREACH_IN_ARRAY (DomainClaim, claim, held->items, held->n_items) {
                const char *wider = routes_find_wider(wanted, claim->domain);

                if (!wider || hash_map_get(&wanted->domains, claim->domain))
                        continue;
                free_text(claim->domain);
                claim->domain = xstrdup(wider);
        }
}

static void add_heirs(const Change *change, const DomainClaims *wanted, const Routes *routes,
                      StrList *pairs) {
        _cleanup_(domain_claims_done) DomainClaims held = { 0 };
        _cleanup_(strlist_done) StrList found = { 0 };

        check_oom(domain_claims_read(change->current->options, change->name, &held, NULL));
        widen_dropped(&held, routes);
        for (size_t i = 0; held.n_items > 0 && i < wanted->n_items; i++)
                if (domain_find_rival(&held, &wanted->items[i]))
                        xstrlist_addf(&found, "%s %s", wanted->items[i].unit, change->name);
        for (size_t i = 0; i < found.n_items; i++)
                xstrlist_add_once(pairs, found.items[i]);
}

void heirs_find(const Changes *changes, StrList *pairs) {
        _cleanup_(domain_claims_done) DomainClaims wanted = { 0 };
        _cleanup_(routes_done) Routes routes = { 0 };

        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                check_oom(domain_claims_read(change->file, change->name, &wanted, NULL));
        must(routes_add(&routes, &wanted, ROUTE_STORED));
        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                if (change->kind == CHANGE_CONTENT && health_is_up(change->health))
                        add_heirs(change, &wanted, &routes, pairs);
}

void heirs_inherit(const Changes *changes, const StrList *earlier, StrList *pairs) {
        for (size_t i = 0; i < earlier->n_items; i++) {
                const char *blank = strchr(earlier->items[i], ' ');
                const Change *giver = blank ? changes_search(changes, blank + 1) : NULL;

                if (giver && giver->is_unconfirmed)
                        xstrlist_add_once(pairs, earlier->items[i]);
        }
}
