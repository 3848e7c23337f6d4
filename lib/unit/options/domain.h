/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Domain= in [X-Fleet]: the public names under which the proxies (units/entry) serve a unit. */

#include "lib/base/collections/strlist.h"
#include "lib/unit/options/endpoint.h"
#include "lib/unit/unit-file.h"

/* One domain that a unit asks for. Strings are owned. */
typedef struct DomainClaim {
        const char *domain; /* "[*.]HOST[/PATH]", with the host in lower case */
        const char *target; /* SRV name of the unit's endpoints, without ".fleet.internal" */
        const char *unit;
        bool is_outgoing;       /* only a former content of the unit has it */
        uint32_t stop_delay_ms; /* the unit's StopDelay=; 0 if it has none */
        const char
                *within; /* in GET domains, if nothing serves it: the next wider domain, or NULL */
} DomainClaim;

/* A list of claims. Zeroed means empty. */
typedef struct DomainClaims {
        DomainClaim *items; /* owned array */
        size_t n_items;
} DomainClaims;

/* Free everything; it is empty afterwards. */
void domain_claims_done(DomainClaims *claims);

/* Does the file have Domain=, valid or not? */
bool domain_is_used(const UnitFile *file);

/* Does a Domain= have a wildcard, or name a port? */
bool domain_has_wildcard_or_port(const UnitFile *file);

/* Does a Domain= lead to a single instance, so that the other instances cannot stand in for it? */
bool domain_is_of_instance(const UnitFile *file);

/* Check Domain= of the unit `name`, and append its claims; a template has none. Returns 0, -ENOMEM, or
 * -EINVAL with the reason in `diag`, which may be NULL. */
[[nodiscard]] int domain_claims_read(const UnitFile *file, const char *name, DomainClaims *claims,
                                     Diag *diag);

/* Like domain_claims_read(), but only checks. With a NULL `name`, skips values with specifiers. */
[[nodiscard]] int domain_check(const UnitFile *file, const char *name, Diag *diag);

/* The first of `claims` in which another service asks for the domain of `claim`; or NULL. */
const DomainClaim *domain_find_rival(const DomainClaims *claims, const DomainClaim *claim);

enum { DOMAIN_HOST_BYTES = 264 /* a host name, with "www" for its wildcard */ };

/* Find a host name under which clients reach `port`, one of the unit's `ports`: the first without a
 * wildcard, or else a wildcard with "www" in its place. It is empty if no domain leads to that port.
 * Returns as domain_claims_read(). */
[[nodiscard]] int domain_find_host(const UnitFile *file, const char *name,
                                   const EndpointPorts *ports, const EndpointPort *port,
                                   char ret_host[DOMAIN_HOST_BYTES]);
