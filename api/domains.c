/* SPDX-License-Identifier: Apache-2.0 */

/* GET domains (docs/reference/api.md): the domains for the entry proxies. As long as the answer's
 * digest equals the parameter `after`, the call waits, and lists the records again whenever one
 * changes. */

#include <inttypes.h>

#include "api/list.h"
#include "api/scope.h"
#include "lib/model/routes.h"
#include "lib/registry/follow.h"

constexpr uint64_t LIST_TIMEOUT_US = 20 * US_PER_S;
constexpr uint64_t HOLD_US = 60 * US_PER_S; /* the longest wait for a change */

typedef struct DomainsCall {
        ApiCall call;
        RegistryFollow follow;
        LoopTimer deadline;
        Routes routes;
        DomainsRecord list;
        char *after; /* owned, or NULL */
        int error;   /* the first error while building `list`, or 0 */
} DomainsCall;

static void domains_done(ApiCall *call) {
        DomainsCall *domains = container_of(call, DomainsCall, call);

        registry_follow_stop(&domains->follow);
        timer_clear(&domains->deadline);
        domains_record_done(&domains->list);
        routes_done(&domains->routes);
        free(domains->after);
        call->api->n_domain_waits--;
}

static void on_reset(RegistryFollow *follow) {
        DomainsCall *domains = container_of(follow, DomainsCall, follow);

        domains_record_done(&domains->list);
        routes_done(&domains->routes);
}

static int take_record(DomainsCall *domains, const Record *record) {
        if (record->is_bad)
                return 0;
        if (record->key.kind == RECORD_DOMAINS)
                return routes_add(&domains->routes, &record->domains.claims, ROUTE_STORED);
        if (record->key.kind == RECORD_ENDPOINT)
                return routes_add(&domains->routes, &record->endpoint.routes, ROUTE_SERVED);
        return strlist_addf(&domains->list.secrets, "%s %" PRIu64, record->key.unit,
                            record->current.version);
}

static void on_record(RegistryFollow *follow, const Record *record) {
        DomainsCall *domains = container_of(follow, DomainsCall, follow);

        if (!api_call_sees_unit(&domains->call,
                                record->key.kind == RECORD_CURRENT ? NULL : record->key.unit))
                return;
        if (record->key.kind == RECORD_CURRENT &&
            !begins_with(record->key.unit, DOMAINS_SECRET_PREFIX))
                return;
        if (!registry_follow_is_synced(follow))
                domains->error = domains->error ?: take_record(domains, record);
        else if (record->key.kind != RECORD_ENDPOINT ||
                 routes_may_change(&domains->routes, record->key.unit, &record->endpoint.routes))
                registry_follow_restart(follow);
}

static void on_synced(RegistryFollow *follow) {
        DomainsCall *domains = container_of(follow, DomainsCall, follow);
        _cleanup_(buf_done) Buf json = buf_make(API_REPLY_MAX_BYTES);
        int r = domains->error ?: routes_list(&domains->routes, &domains->list.claims) ?: schema_append(&domains_record_schema, &domains->list, &json);

        if (r == 0)
                unit_text_hash(json.data, json.n_bytes, domains->list.digest);
        if (r == 0 && streq_optional(domains->after, domains->list.digest)) {
                domains_record_done(&domains->list);
                return;
        }
        if (r == 0)
                r = api_call_reply_value(&domains->call, &domains_record_schema, &domains->list);
        api_call_proceed(&domains->call, r);
}

static void on_deadline(LoopTimer *timer) {
        DomainsCall *domains = container_of(timer, DomainsCall, deadline);

        if (registry_follow_is_synced(&domains->follow))
                api_call_reply(&domains->call, 204, NULL);
        else
                api_call_error(&domains->call, 503, API_UNAVAILABLE);
}

static int domains_start(ApiCall *call) {
        static const RegistryFollowFns fns = { .on_reset = on_reset,
                                               .on_record = on_record,
                                               .on_synced = on_synced };
        DomainsCall *domains = container_of(call, DomainsCall, call);
        RegistryFollowKey keys[] = { { .key.kind = RECORD_DOMAINS },
                                     { .key.kind = RECORD_CURRENT },
                                     { .key.kind = RECORD_ENDPOINT } };

        if (call->api->n_domain_waits++ >= api_share(call->exchange, API_WAITS_MAX))
                return api_call_error(call, 503, "too many clients wait here: ask another machine");
        domains->after = list_parameter(call->exchange, "after");
        for (size_t i = 0; i < ELEMENTSOF(keys); i++)
                keys[i].is_list_only = !domains->after;
        domains->deadline.fn = on_deadline;
        timer_set_in(api_call_loop(call), &domains->deadline,
                     domains->after ? HOLD_US : LIST_TIMEOUT_US);
        return registry_follow_start(call->api->registry, &domains->follow, keys, ELEMENTSOF(keys),
                                     &fns);
}

const ApiHandler api_domains = { domains_start, sizeof(DomainsCall), .done = domains_done };
