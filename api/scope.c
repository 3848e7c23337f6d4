/* SPDX-License-Identifier: Apache-2.0 */

/* Confines the limited roles to their sets. The record of the client's key lists them, versions/ says
 * which set each unit is in, and schedule/ on which machines. All are read for each request, so the
 * daemon keeps no state for this.
 *
 *   the key --> [the units --> [the machines]] --> the check of the name --> the handler
 *
 * A unit of another set and a unit that does not exist get the same answer. */

#include "api/scope.h"
#include "api/api-private.h"
#include "api/routes.h"
#include "lib/model/entity/service.h"

enum { PAGE_RECORDS = 256 };

bool api_call_may_exec(const ApiCall *call, const char *unit) {
        if (api_call_is_confined(call))
                return call->scope.may_exec && api_call_sees_unit(call, unit);
        return call->exchange && api_role(call->api, call->exchange) == ROLE_ADMIN;
}

/* Refusals */

static Diag describe_refusal(const ApiCall *call, const char *name) {
        Diag why;

        diag_set(&why, 0, "the role %s of %s does not cover %.256s",
                 role_to_string(role_without_sets(call->scope.role)), call->user, name);
        return why;
}

int api_call_refuse_scope(ApiCall *call, const char *name) {
        return api_call_refuse(call, 403, describe_refusal(call, name).message);
}

/* Clients try several names for a word such as "web", so only a unit that exists is logged. */
static int deny_unit(ApiCall *call) {
        if (call->scope.is_foreign)
                api_call_log_refusal(call, describe_refusal(call, call->name).message);
        return api_call_error(call, 404, "unit does not exist");
}

static int start(ApiCall *call) {
        const unsigned flags = call->scope.route_flags;
        Diag why;

        if ((flags & ROUTE_EXEC) && !call->scope.may_exec) {
                diag_set(&why, 0,
                         "%s may not use exec and run: ask an admin for the permission --exec",
                         call->user);
                return api_call_refuse(call, 403, why.message);
        }
        if (call->name && (flags & ROUTE_BY_SET) && !api_call_sees_set(call, call->name))
                return api_call_refuse_scope(call, call->name);
        if (call->name && !(flags & ROUTE_BY_SET) && !api_call_sees_unit(call, call->name))
                return http_exchange_method(call->exchange) == HTTP_GET
                               ? deny_unit(call)
                               : api_call_refuse_scope(call, call->name);
        call->revision = 0;
        return call->handler->start(call);
}

/* Reading. The store returns keys in their order, so the lists are sorted. */

static int take_assignment(ApiCall *call, const Record *record) {
        StrList *machines = &call->scope.machines;

        if (!api_call_sees_unit(call, record->key.unit) ||
            (machines->n_items > 0 &&
             streq(machines->items[machines->n_items - 1], record->key.machine)))
                return 0;
        return strlist_add(machines, record->key.machine);
}

static int on_machines(ApiCall *call) {
        strlist_sort(&call->scope.machines); /* the keys have a slash after the ID */
        return start(call);
}

static int read_machines(ApiCall *call) {
        const RegistryRange all = { { RECORD_SCHEDULE },
                                    .limit = STORE_PAGE_KEYS,
                                    .keys_only = true };

        if (!(call->scope.route_flags & ROUTE_BY_MACHINES) || !api_call_hides_machines(call))
                return start(call);
        return api_call_scan(call, (ApiScan){ all, take_assignment, on_machines });
}

/* Is the unit of this record of versions/ in one of the sets? */
static bool is_own(const ApiCall *call, const Record *record) {
        const char *set = record->versions.set;

        if (record->is_bad)
                return false;
        return set && *set ? api_call_sees_set(call, set)
                           : api_scope_has_template(&call->scope, record->key.unit);
}

static int take_unit(ApiCall *call, const Record *record) {
        const char *unit = record->key.unit;
        ApiScope *scope = &call->scope;

        if (is_own(call, record))
                return strlist_add(&scope->units, unit);
        scope->is_foreign |= streq_optional(unit, call->name);
        /* An instance such as "web@-a.service" comes before its template. */
        if (api_scope_has_template(scope, unit) || strcmp(unit, service_name(unit).text) < 0)
                return strlist_add(&scope->strangers, unit);
        return 0;
}

static int on_key(ApiCall *call, const RegistryPage *page) {
        const RegistryRange all = { { RECORD_VERSIONS }, .limit = PAGE_RECORDS };
        const Record *record = api_page_record(page);
        ApiScope *scope = &call->scope;

        strlist_done(&scope->sets);
        strlist_done(&scope->units);
        strlist_done(&scope->strangers);
        scope->revision = page->revision;
        scope->may_exec = false;
        /* The role is from this machine's table, which may lag: the sets of another do not count. */
        if (record && !record->is_bad && record->public_key.role == scope->role) {
                scope->may_exec = record->public_key.may_exec;
                if (strlist_copy(&record->public_key.sets, &scope->sets) < 0)
                        return -ENOMEM;
        }
        if (scope->route_flags & ROUTE_NO_UNITS)
                return scope->then(call);
        return api_call_scan(call, (ApiScan){ all, take_unit, scope->then });
}

int api_call_read_scope(ApiCall *call, ApiStep then) {
        const char *fingerprint = http_exchange_peer(call->exchange)->fingerprint;

        call->scope.then = then;
        return api_call_read(call, &(RegistryRange){ { RECORD_KEY, .unit = fingerprint } }, on_key);
}

bool api_call_scope_is_outdated(const ApiCall *call, const Record *record) {
        if (!api_call_is_confined(call) || record->is_deleted ||
            record->mod_revision <= call->scope.revision)
                return false;
        if (record->key.kind == RECORD_VERSIONS)
                return is_own(call, record) != api_call_sees_unit(call, record->key.unit);
        /* A new unit may have the name of a destroyed one, and no record of versions. */
        return record->key.kind == RECORD_UNIT && record->create_revision == record->mod_revision &&
               strlist_has_sorted(&call->scope.units, record->key.unit);
}

int api_call_enter_scope(ApiCall *call, unsigned route_flags) {
        const Role role = api_role(call->api, call->exchange);

        if (!role_is_limited(role))
                return call->handler->start(call);
        call->scope.role = role;
        call->scope.route_flags = route_flags;
        return api_call_read_scope(call, read_machines);
}
