/* SPDX-License-Identifier: Apache-2.0 */

/* What is within the scope that scope.c has read. Pure. */

#include "api/api-private.h"
#include "api/scope.h"
#include "lib/model/entity/service.h"
#include "lib/unit/unit-name.h"

void api_scope_done(ApiScope *scope) {
        strlist_done(&scope->sets);
        strlist_done(&scope->units);
        strlist_done(&scope->strangers);
        strlist_done(&scope->machines);
}

bool api_scope_has_template(const ApiScope *scope, const char *unit) {
        return unit_name_is_instance(unit) &&
               strlist_has_sorted(&scope->units, service_name(unit).text);
}

bool api_call_sees_unit(const ApiCall *call, const char *unit) {
        const ApiScope *scope = &call->scope;

        if (!api_call_is_confined(call))
                return true;
        if (!unit || unit_name_check(unit, NULL) < 0)
                return false;
        return strlist_has_sorted(&scope->units, unit) ||
               (api_scope_has_template(scope, unit) &&
                !strlist_has_sorted(&scope->strangers, unit));
}

bool api_call_sees_set(const ApiCall *call, const char *set) {
        return !api_call_is_confined(call) || (set && strlist_has(&call->scope.sets, set));
}

bool api_call_sees_machine(const ApiCall *call, const char *machine) {
        return !api_call_hides_machines(call) ||
               (machine && strlist_has_sorted(&call->scope.machines, machine));
}
