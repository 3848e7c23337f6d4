/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/routes.h"

#include "lib/base/collections/array.h"
#include "lib/base/collections/foreach.h"

typedef struct Route {
        DomainClaim claim; /* borrows the strings of Domain.claims */
        unsigned sources;  /* RouteSource */
        size_t position;
} Route;

/* The claims to one domain. */
typedef struct Domain {
        HashNode node;
        DomainClaims claims;
        Route *routes; /* owned array */
        size_t n_routes;
        bool is_contested; /* by several services */
} Domain;

void routes_done(Routes *routes) {
        FOREACH_IN_MAP (Domain, domain, &routes->domains, node) {
                domain_claims_done(&domain->claims);
                free(domain->routes);
        }
        hash_map_free_all(&routes->domains);
        *routes = (Routes){ 0 };
}

static Domain *find_domain(const Routes *routes, const DomainClaim *claim) {
        return container_of_optional(hash_map_get(&routes->domains, claim->domain), Domain, node);
}

static Route *find_route(const Domain *domain, const DomainClaim *claim) {
        for (size_t i = 0; domain && i < domain->n_routes; i++)
                if (streq(domain->routes[i].claim.unit, claim->unit) &&
                    streq(domain->routes[i].claim.target, claim->target))
                        return &domain->routes[i];
        return NULL;
}

static bool are_rivals(DomainClaim a, const DomainClaim *b) {
        return domain_find_rival(&(DomainClaims){ &a, 1 }, b);
}

static Route *add_route(Routes *routes, const DomainClaim *claim) {
        Domain *domain = find_domain(routes, claim)
                                 ?: hash_map_put_new(&routes->domains, claim->domain,
                                                     sizeof(Domain));
        Route *route = find_route(domain, claim);

        if (!domain || route)
                return route;
        if (domain_claims_add(&domain->claims, claim) < 0)
                return NULL;
        route = ARRAY_APPEND(domain->routes, domain->n_routes);
        if (route)
                *route = (Route){ domain->claims.items[domain->claims.n_items - 1],
                                  .position = routes->n_claims++ };
        domain->is_contested |= are_rivals(domain->claims.items[0], claim);
        return route;
}

int routes_add(Routes *routes, const DomainClaims *claims, RouteSource source) {
        FOREACH_IN_ARRAY (const DomainClaim, claim, claims->items, claims->n_items) {
                Route *route = add_route(routes, claim);

                if (!route)
                        return -ENOMEM;
                route->sources |= source;
                route->claim.is_outgoing = route->sources == ROUTE_SERVED;
        }
        return 0;
}

/* The values of `sources` are in the order of their precedence. */
static bool is_displaced(const Domain *domain, const Route *route) {
        for (size_t i = 0; domain->is_contested && i < domain->n_routes; i++)
                if (domain->routes[i].sources > route->sources &&
                    are_rivals(domain->routes[i].claim, &route->claim))
                        return true;
        return false;
}

static int compare_routes(const void *left, const void *right) {
        const Route *a = left, *b = right;

        return strcmp(a->claim.unit, b->claim.unit)
                       ?: (a->position > b->position) - (a->position < b->position);
}

int routes_list(const Routes *routes, DomainClaims *list) {
        _cleanup_(freep) Route *sorted = calloc(routes->n_claims + 1, sizeof(Route));
        size_t n = 0;

        if (!sorted)
                return -ENOMEM;
        FOREACH_IN_MAP (const Domain, domain, &routes->domains, node)
                FOREACH_IN_ARRAY (const Route, route, domain->routes, domain->n_routes)
                        if (!is_displaced(domain, route))
                                sorted[n++] = *route;
        ARRAY_SORT(sorted, n, compare_routes);
        for (size_t i = 0; i < n; i++)
                if (domain_claims_add(list, &sorted[i].claim) < 0)
                        return -ENOMEM;
        return 0;
}

bool routes_may_change(const Routes *routes, const char *unit, const DomainClaims *served) {
        FOREACH_IN_ARRAY (const DomainClaim, claim, served->items, served->n_items)
                if (!find_route(find_domain(routes, claim), claim))
                        return true;
        FOREACH_IN_MAP (const Domain, domain, &routes->domains, node)
                FOREACH_IN_ARRAY (const Route, route, domain->routes, domain->n_routes)
                        if ((domain->is_contested || route->claim.is_outgoing) &&
                            streq(route->claim.unit, unit))
                                return true;
        return false;
}
