/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What this machine knows of its units without the store. */

#include "api/api-private.h"

/* Handler of GET local/units and GET local/memory. */
extern const ApiHandler api_local;

/* Does the request have local=true? */
bool api_local_is_asked(const HttpExchange *exchange);

/* Find a unit among `names` that fleet has neither scheduled here nor installed; borrowed, NULL = there
 * is none. Returns 0, or an error for api_local_fail(). */
int api_local_find_foreign(const Api *api, const StrList *names, const char **ret_name);

/* Answer such an error, and end the call. */
void api_local_fail(ApiCall *call, int error);
