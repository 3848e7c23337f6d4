/* SPDX-License-Identifier: Apache-2.0 */

/* Creates and closes the API. Closing it cancels every call, then waits turn by turn until the last one
 * has ended, because a request to the registry ends only in its callback.
 */

#include "api/api.h"

#include <assert.h>

#include "api/api-private.h"
#include "api/state/service-metrics.h"
#include "lib/base/collections/foreach.h"

static void api_on_closing(LoopDeferred *deferred) {
        Api *api = container_of(deferred, Api, closing);
        void (*closed)(void *userdata) = api->closed;
        void *userdata = api->closed_userdata;

        if (!list_is_empty(&api->calls)) {
                loop_defer(registry_loop(api->registry), deferred);
                return;
        }

        service_metrics_free(api);
        free(api->why_closed);
        free(api);
        closed(userdata);
}

int api_new(Api **ret_api, Registry *registry, const ApiOptions *options) {
        static const Access open = { .is_open = true };
        static const KeyTable no_keys;
        Api *api = calloc(1, sizeof(*api));

        assert(options->token_limit > 0);

        if (!api)
                return -ENOMEM;

        *api = (Api){ .registry = registry, .options = *options, .closing.fn = api_on_closing };
        api->cipher = (Cipher){ .loop = registry_loop(registry),
                                .directory = options->state_directory,
                                .engine = options->cipher };
        if (!options->access)
                api->options.access = &open;
        if (!options->keys)
                api->options.keys = &no_keys;
        *ret_api = api;
        return 0;
}

void api_set_available(Api *api, bool is_available) {
        api->is_available = is_available;
}

void api_set_closed(Api *api, const char *why) {
        free(api->why_closed);
        /* Without memory for the reason, the 503 has the usual text. */
        api->why_closed = why ? strdup(why) : NULL;
}

void api_set_token_limit(Api *api, uint16_t token_limit) {
        assert(token_limit > 0);

        api->options.token_limit = token_limit;
}

ApiObstacle api_obstacle(const Api *api) {
        return api->options.obstacle ? api->options.obstacle(api->options.userdata)
                                     : (ApiObstacle){ 0 };
}

bool api_is_followed(const Api *api) {
        return api->n_waits > 0 || api->n_event_streams > 0;
}

void api_close(Api *api, void (*closed)(void *userdata), void *userdata) {
        assert(closed);
        assert(!api->is_closing);

        api->is_closing = true;
        api->closed = closed;
        api->closed_userdata = userdata;
        FOREACH_IN_LIST_SAFE (ApiCall, call, &api->calls, node)
                api_call_cancel(call);
        loop_defer(registry_loop(api->registry), &api->closing);
}
