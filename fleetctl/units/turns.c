/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/units/turns.h"

#include <assert.h>
#include <errno.h>

#include "lib/base/macro.h"
#include "lib/unit/unit-name.h"

void turns_done(Turns *turns) {
        hash_map_done(&turns->by_name);
        for (size_t i = 0; i < turns->n_services; i++)
                free(turns->services[i].name);
        free(turns->services);
        *turns = (Turns){ 0 };
}

int turns_make(size_t n_units, size_t n_parallel, Turns *ret_turns) {
        assert(n_parallel > 0);

        *ret_turns = (Turns){ .services = calloc(n_units + 1, sizeof(Service)),
                              .n_parallel = n_parallel };
        return ret_turns->services ? 0 : -ENOMEM;
}

int turns_service_name(const char *unit, char **ret_name) {
        if (unit_name_is_instance(unit))
                return unit_name_template(unit, ret_name);
        *ret_name = strdup(unit);
        return *ret_name ? 0 : -ENOMEM;
}

int turns_find_service(Turns *turns, const char *unit, Service **ret_service) {
        _cleanup_(freep) char *name = NULL;
        HashNode *node;
        Service *service;
        int r;

        r = turns_service_name(unit, &name);
        if (r < 0)
                return r;
        node = hash_map_get(&turns->by_name, name);
        if (node) {
                *ret_service = container_of(node, Service, node);
                return 0;
        }
        service = &turns->services[turns->n_services++];
        service->name = TAKE(name);
        *ret_service = service;
        return hash_map_put(&turns->by_name, &service->node, service->name);
}

bool turns_is_due(const Turns *turns, const Service *service, Rank rank) {
        for (Rank earlier = RANK_FIRST; earlier < rank; earlier++)
                if (service->n_open[earlier] > 0)
                        return false;
        return rank != RANK_AT_STAKE || service->n_under_way < turns->n_parallel;
}
