/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Decides which claims the entry routes by. Routes follow what runs:
 *
 *   stored and served   is a route
 *   only served         by an old copy; is a route until another service has stored and serves it
 *   dropped             by an update without a verdict; is a route until another service serves it
 *   only stored         is a route, at which requests wait, unless another service has one of the above
 */

#include "lib/base/collections/hash-map.h"
#include "lib/model/record/domains.h"

/* Where a claim was found; flags. */
typedef enum RouteSource {
        ROUTE_STORED = 1 << 0,  /* in a record domains/ */
        ROUTE_SERVED = 1 << 1,  /* in a record endpoint/ */
        ROUTE_DROPPED = 1 << 2, /* what routes_add() makes of a stored claim that is outgoing */
} RouteSource;

/* The claims of a cluster. Zeroed means empty. */
typedef struct Routes {
        HashMap domains;
        size_t n_claims;
} Routes;

/* Free everything; it is empty afterwards. */
void routes_done(Routes *routes);

/* Add copies of the claims. Returns 0 or -ENOMEM. */
[[nodiscard]] int routes_add(Routes *routes, const DomainClaims *claims, RouteSource source);

/* Append the routes, sorted by unit, and otherwise in the order in which they were added. Returns 0 or
 * -ENOMEM. */
[[nodiscard]] int routes_list(const Routes *routes, DomainClaims *list);

/* The domain that would get the requests for `domain` if nobody claimed that: the one with the next
 * shorter path, or else a wildcard. Borrowed; NULL if there is none. */
const char *routes_find_wider(const Routes *routes, const char *domain);

/* Could the list change because an endpoint of `unit` now serves `served`, which is empty if the
 * endpoint is gone? If not, `routes` need not be brought up to date. */
bool routes_may_change(const Routes *routes, const char *unit, const DomainClaims *served);
