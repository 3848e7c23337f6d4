/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The roles that are limited to sets: what a call of theirs may see and do. routes.h has the flags by
 * which a route admits them. */

#include "api/api-private.h"
#include "lib/model/entity/event.h"

/* scope.c: confines the limited roles to their sets */

/* A step: fill in call->scope, refuse a name outside of it, and run the handler's first step. */
[[nodiscard]] int api_call_enter_scope(ApiCall *call, unsigned route_flags);

/* For streams: does this change of a record add a unit to the scope, or take one out? */
bool api_call_scope_is_outdated(const ApiCall *call, const Record *record);

/* A step: read the sets and their units again, then run `then`. The machines stay. */
[[nodiscard]] int api_call_read_scope(ApiCall *call, ApiStep then);

/* May the client run commands in this unit? An admin may, and a person whose key has `exec` and the
 * unit's set. The route needs ROUTE_BY_UNITS | ROUTE_EXEC. */
bool api_call_may_exec(const ApiCall *call, const char *unit);

/* Answer 403 for a unit or set that the client may not see, log that, and end the call. */
[[nodiscard]] int api_call_refuse_scope(ApiCall *call, const char *name);

/* scope-sees.c: what is within the scope */

/* Free the members. */
void api_scope_done(ApiScope *scope);

/* Does the client have a limited role? */
static inline bool api_call_is_confined(const ApiCall *call) {
        return call->scope.role != ROLE_NONE;
}

/* Are machines hidden from it, too? The role deploy may list them. */
static inline bool api_call_hides_machines(const ApiCall *call) {
        return call->scope.role > ROLE_DEPLOY;
}

/* May the client see this unit, this set, or the name and address of this machine? Each may be NULL. */
bool api_call_sees_unit(const ApiCall *call, const char *unit);
bool api_call_sees_set(const ApiCall *call, const char *set);
bool api_call_sees_machine(const ApiCall *call, const char *machine);

/* Is this an instance of one of the scope's templates? One that `scale` or `start` adds has no set, and
 * follows its template. */
bool api_scope_has_template(const ApiScope *scope, const char *unit);

/* scope-hide.c: keeps other units, and machines, out of the replies to these roles */

/* Encode a reply into the empty `ret_body`, without them. Returns 0 or a negative errno. */
[[nodiscard]] int api_call_encode(const ApiCall *call, const Schema *schema, const void *value,
                                  Buf *ret_body);

/* Replace the names of such units in the owned `*text`, which may be NULL. Returns 0 or -ENOMEM. */
[[nodiscard]] int api_call_hide_in_text(const ApiCall *call, const char **text);

/* What the client may know of the leader's reason for not placing a unit: `why`, or a static text. */
const char *api_call_hide_placement(const ApiCall *call, const char *why);

/* May the client see this event? It must still be encoded with api_call_encode(). */
bool api_call_sees_event(const ApiCall *call, const Event *event);

/* Copy the last key of a page, which ends in the name at `unit`. If the client may not see that, the
 * copy is a key just before its next own unit. The caller frees it. NULL if out of memory. */
char *api_call_hide_key(const ApiCall *call, const char *key, const char *unit);

/* Likewise for "MACHINE" or "MACHINE/UNIT". The route needs ROUTE_BY_MACHINES. */
char *api_call_hide_machine_key(const ApiCall *call, const char *key);
