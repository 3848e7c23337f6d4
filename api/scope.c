/* SPDX-License-Identifier: Apache-2.0 */

/* Confines the role deploy to its sets. The record of the client's key lists them, and versions/ says
 * which set each unit is in. Both are read for each request, so the daemon keeps no state for this. */

#include "api/api-private.h"
#include "api/routes.h"
#include "lib/model/entity/service.h"

enum { PAGE_RECORDS = 256 };

bool api_call_sees_unit(const ApiCall *call, const char *unit) {
        return !api_call_is_confined(call) || strlist_has(&call->scope.units, unit);
}

bool api_call_sees_set(const ApiCall *call, const char *set) {
        return !api_call_is_confined(call) || (set && strlist_has(&call->scope.sets, set));
}

int api_call_refuse_scope(ApiCall *call, const char *name) {
        Diag why;

        (void)diag_set(&why, 0, "the role deploy of %s does not cover %.256s", call->user, name);
        return api_call_refuse(call, 403, why.message);
}

static int start(ApiCall *call) {
        const bool names_set = call->scope.route_flags & ROUTE_DEPLOY_SET;

        if (call->name && !(names_set ? api_call_sees_set : api_call_sees_unit)(call, call->name))
                return api_call_refuse_scope(call, call->name);
        call->revision = 0;
        return call->handler->start(call);
}

/* An instance that `scale` has added has no set. It follows its template, which is scanned first. */
static int take_unit(ApiCall *call, const Record *record) {
        const char *set = record->is_bad ? NULL : record->versions.set;
        const bool is_seen = set && *set ? api_call_sees_set(call, set)
                                         : api_call_sees_unit(call,
                                                              service_name(record->key.unit).text);

        return is_seen ? strlist_add(&call->scope.units, record->key.unit) : 0;
}

static int on_key(ApiCall *call, const Record *record) {
        const RegistryRange all = { { RECORD_VERSIONS }, .limit = PAGE_RECORDS };

        if (record && !record->is_bad &&
            strlist_copy(&record->public_key.sets, &call->scope.sets) < 0)
                return -ENOMEM;
        if (call->scope.route_flags & ROUTE_DEPLOY_UNITS)
                return api_call_scan(call, (ApiScan){ all, take_unit, start });
        return start(call);
}

int api_call_enter_scope(ApiCall *call, unsigned route_flags) {
        const char *fingerprint = http_exchange_peer(call->exchange)->fingerprint;

        if (api_role(call->api, call->exchange) != ROLE_DEPLOY)
                return call->handler->start(call);
        call->scope.route_flags = route_flags;
        return api_call_get(call, (RecordKey){ RECORD_KEY, .unit = fingerprint }, on_key);
}
