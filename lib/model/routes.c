/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/routes.h"

#include <limits.h>
#include <stdio.h>
#include <sys/param.h>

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
        bool is_served;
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
                route->sources |= claim->is_outgoing ? ROUTE_DROPPED : source;
                find_domain(routes, claim)->is_served |= source == ROUTE_SERVED;
                route->claim.stop_delay_ms = MAX(route->claim.stop_delay_ms, claim->stop_delay_ms);
                route->claim.is_outgoing = !(route->sources & ROUTE_STORED);
        }
        return 0;
}

/* The higher one wins; see the table in routes.h. */
static int precedence(const Route *route) {
        if (route->sources & ROUTE_SERVED)
                return route->sources & ROUTE_STORED ? 3 : 2;
        return route->sources & ROUTE_DROPPED ? 1 : 0;
}

static bool is_displaced(const Domain *domain, const Route *route) {
        for (size_t i = 0; domain->is_contested && i < domain->n_routes; i++)
                if (precedence(&domain->routes[i]) > precedence(route) &&
                    are_rivals(domain->routes[i].claim, &route->claim))
                        return true;
        return false;
}

/* Looks for `text`, and then for it with ever shorter paths, but not for `except`. */
static const char *find_prefix(const Routes *routes, char *text, const char *except) {
        for (char *end = text + strlen(text); end; end = strrchr(text, '/')) {
                const Domain *domain;

                *end = '\0';
                domain = find_domain(routes, &(DomainClaim){ text });
                if (domain && domain->n_routes > 0 && !streq(text, except))
                        return domain->routes[0].claim.domain;
        }
        return NULL;
}

const char *routes_find_wider(const Routes *routes, const char *domain) {
        char exact[PATH_MAX], wildcard[PATH_MAX];

        (void)snprintf(exact, sizeof(exact), "%s", domain);
        (void)snprintf(wildcard, sizeof(wildcard), "*%s", domain + strcspn(domain, "./"));
        return find_prefix(routes, exact, domain) ?: find_prefix(routes, wildcard, domain);
}

/* DomainClaim.within of a claim that has been added. */
static const char *find_within(const Routes *routes, const DomainClaim *claim) {
        return find_domain(routes, claim)->is_served ? NULL
                                                     : routes_find_wider(routes, claim->domain);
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
        for (size_t i = 0; i < n; i++) {
                sorted[i].claim.within = find_within(routes, &sorted[i].claim);
                if (domain_claims_add(list, &sorted[i].claim) < 0)
                        return -ENOMEM;
        }
        return 0;
}

bool routes_may_change(const Routes *routes, const char *unit, const DomainClaims *served) {
        FOREACH_IN_ARRAY (const DomainClaim, claim, served->items, served->n_items)
                if (!find_route(find_domain(routes, claim), claim) || find_within(routes, claim))
                        return true;
        FOREACH_IN_MAP (const Domain, domain, &routes->domains, node)
                FOREACH_IN_ARRAY (const Route, route, domain->routes, domain->n_routes)
                        if ((domain->is_contested || route->claim.is_outgoing) &&
                            streq(route->claim.unit, unit))
                                return true;
        return false;
}
