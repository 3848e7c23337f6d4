/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Quadlet units in the host. Entries and operations have the names that systemd knows, web.service.
 * The host's user sees the origin of such a service instead, web.container, with the states of the
 * service and the hash of the Quadlet file. */

#include "lib/host/backend.h"

/* A Quadlet unit, from its first preparation until it is unloaded. */
typedef struct HostOrigin {
        HostUnit unit;                  /* first; in Host.origins; host_origin_show() fills it in */
        char traced[UNIT_HASH_BYTES];   /* hash of the service from which unit.hash was found */
        char prepared[UNIT_HASH_BYTES]; /* hash of the service that was prepared last, or empty */
        bool has_service;               /* the entry of that name, if there is one, is its own */
        uint32_t pull_ms;               /* see host_pull_ms() */
} HostOrigin;

/* Returns the origin of this name, or NULL. */
HostOrigin *host_origin_find(const Host *host, const char *name);

/* The same, but adds a missing one. NULL = out of memory. */
HostOrigin *host_origin_get(Host *host, const char *name);

/* Returns the origin that has this service, or NULL. */
HostOrigin *host_origin_of(const Host *host, const char *service);

/* Returns the unit as it is now. Without a service it is inactive and has no hash. */
const HostUnit *host_origin_show(const Host *host, HostOrigin *origin);

/* Remove and free it. Takes NULL. */
void host_origin_remove(Host *host, HostOrigin *origin);

/* Read the file of any unit as the host's user gave it. Otherwise as HostVtable.read(). */
int host_origin_read(const Host *host, const char *name, char **ret_text, size_t *ret_n_bytes);
