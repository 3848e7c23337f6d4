/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Quadlet units in the host. Entries and operations have the names that systemd knows, web.service.
 * The host's user sees the origin of such a service instead, web.container, with the states of the
 * service and the hash of the Quadlet file. */

#include "lib/host/backend.h"

/* A Quadlet unit, from its first preparation until it is unloaded. */
typedef struct HostOrigin {
        HostUnit unit;                  /* first; in Host.origins; host_origin_show() fills it in */
        char traced[UNIT_HASH_BYTES];   /* the service's hash when `unit.hash` was last computed */
        char prepared[UNIT_HASH_BYTES]; /* hash of the service that was prepared last, or empty */
        bool has_service; /* the HostEntry with the service's name, if any, belongs to this unit */
        uint32_t pull_ms; /* see host_pull_ms() */
} HostOrigin;

/* Returns the origin of this name, or NULL. */
HostOrigin *host_origin_find(const Host *host, const char *name);

/* Like host_origin_find(), but adds the origin if it is missing. Returns NULL when out of memory. */
HostOrigin *host_origin_get(Host *host, const char *name);

/* Returns the origin that has this service, or NULL. */
HostOrigin *host_origin_of(const Host *host, const char *service);

/* Update and return `origin->unit`. Without a service, the unit is inactive and has no hash. */
const HostUnit *host_origin_show(const Host *host, HostOrigin *origin);

/* Remove the origin from the host, and free it. Takes NULL. */
void host_origin_remove(Host *host, HostOrigin *origin);

/* Like HostVtable.read(), but for a Quadlet unit returns the Quadlet file instead of its service. */
[[nodiscard]] int host_origin_read(const Host *host, const char *name, char **ret_text,
                                   size_t *ret_n_bytes);
