/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/host/files/origin.h"

#include "lib/host/files/generated.h"
#include "lib/unit/quadlet.h"

HostOrigin *host_origin_find(const Host *host, const char *name) {
        return container_of_optional(hash_map_get(&host->origins, name), HostOrigin, unit.node);
}

HostOrigin *host_origin_get(Host *host, const char *name) {
        HostOrigin *origin = host_origin_find(host, name)
                                     ?: hash_map_put_new(&host->origins, name, sizeof(HostOrigin));

        if (origin)
                origin->unit.name = (char *)origin->unit.node.key;
        return origin;
}

HostOrigin *host_origin_of(const Host *host, const char *service) {
        const char *name;
        QuadletName room;

        for (size_t i = 0;
             host->origins.n_nodes > 0 && (name = quadlet_other_name(service, i, &room)); i++) {
                HostOrigin *origin = host_origin_find(host, name);

                if (origin && origin->has_service)
                        return origin;
        }
        return NULL;
}

void host_origin_remove(Host *host, HostOrigin *origin) {
        if (origin)
                hash_map_remove(&host->origins, &origin->unit.node);
        free(origin);
}

int host_origin_read(const Host *host, const char *name, char **ret_text, size_t *ret_n_bytes) {
        QuadletName room;
        int r = host->vtable->read(host, quadlet_service(name, &room), ret_text, ret_n_bytes);

        if (r == 0 && generated_is_of(*ret_text, name) && generated_unseal(*ret_text))
                *ret_n_bytes = strlen(*ret_text);
        return r;
}

/* Updates the origin's hash to that of the Quadlet file. A service that was edited by hand shows its
 * own hash instead, which matches no assignment. */
static void origin_trace(const Host *host, HostOrigin *origin, const HostUnit *service) {
        _cleanup_(freep) char *text = NULL;
        size_t n_bytes;

        if (service->hash[0] == '\0')
                origin->unit.hash[0] = '\0';
        else if (host_origin_read(host, origin->unit.name, &text, &n_bytes) == 0)
                unit_text_hash(text, n_bytes, origin->unit.hash);
        else
                return;
        memcpy(origin->traced, service->hash, sizeof(origin->traced));
}

const HostUnit *host_origin_show(const Host *host, HostOrigin *origin) {
        const HostUnit none = { .load = "not-found", .active = "inactive", .sub = "dead" };
        QuadletName room;
        const HostUnit *service = host_entry_unit(host, quadlet_service(origin->unit.name, &room));
        HostUnit shown;

        if (!service || !origin->has_service)
                service = &none;
        if (!streq(origin->traced, service->hash))
                origin_trace(host, origin, service);

        shown = *service;
        shown.node = origin->unit.node;
        shown.name = origin->unit.name;
        memcpy(shown.hash, origin->unit.hash, sizeof(shown.hash));
        shown.is_outdated = origin->prepared[0] != '\0' && !streq(origin->prepared, service->hash);
        origin->unit = shown;
        return &origin->unit;
}
