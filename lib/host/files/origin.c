/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/host/files/origin.h"

#include "lib/host/files/generated.h"
#include "lib/unit/quadlet.h"

HostOrigin *host_origin_find(const Host *host, const char *name) {
        HashNode *node = hash_map_get(&host->origins, name);

        return node ? container_of(node, HostOrigin, unit.node) : NULL;
}

HostOrigin *host_origin_get(Host *host, const char *name) {
        HostOrigin *origin = host_origin_find(host, name);
        size_t name_bytes = strlen(name) + 1;

        if (origin)
                return origin;
        origin = calloc(1, sizeof(*origin) + name_bytes);
        if (!origin)
                return NULL;

        origin->unit.name = memcpy(origin->name, name, name_bytes);
        if (hash_map_put(&host->origins, &origin->unit.node, origin->name) < 0)
                free(TAKE(origin));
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

/* A service that was changed by hand shows its own hash, which matches no assignment. */
static void origin_trace(const Host *host, HostOrigin *origin, const HostUnit *service) {
        _cleanup_(freep) char *text = NULL;
        size_t n_bytes;

        if (service->hash[0] == '\0')
                origin->unit.hash[0] = '\0';
        else if (host_origin_read(host, origin->name, &text, &n_bytes) == 0)
                unit_text_hash(text, n_bytes, origin->unit.hash);
        else
                return;
        memcpy(origin->traced, service->hash, sizeof(origin->traced));
}

const HostUnit *host_origin_show(const Host *host, HostOrigin *origin) {
        const HostUnit none = { .load = "not-found", .active = "inactive", .sub = "dead" };
        QuadletName room;
        const HostUnit *service = host_entry_unit(host, quadlet_service(origin->name, &room));
        HostUnit *unit = &origin->unit;

        if (!service || !origin->has_service)
                service = &none;
        if (!streq(origin->traced, service->hash))
                origin_trace(host, origin, service);

        unit->load = service->load;
        unit->active = service->active;
        unit->sub = service->sub;
        unit->was_active = service->was_active;
        unit->was_interrupted = service->was_interrupted;
        unit->has_timed_out = service->has_timed_out;
        unit->check = service->check;
        unit->is_hopeless = service->is_hopeless;
        unit->is_reload_open = service->is_reload_open;
        unit->needs_resolver = service->needs_resolver;
        unit->n_auto_restarts = service->n_auto_restarts;
        unit->awaits_facts = service->awaits_facts;
        unit->since_s = service->since_s;
        unit->facts = service->facts;
        unit->is_outdated = origin->prepared[0] != '\0' && !streq(origin->prepared, service->hash);
        return unit;
}
