/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Finds the handler of a request. */

#include "api/api.h"

/* Does the client have the role that the request's route needs? If not, answers and returns false. */
bool api_route_admit(Api *api, HttpExchange *exchange);

/* Answer the request, now or later (section 4.2 of tests/compatibility.md). */
void api_route(Api *api, HttpExchange *exchange);

/* Can the request be answered without a store? */
bool api_route_is_local(const HttpExchange *exchange);

/* A method of a route, for the description of the API. The strings are constant. */
typedef struct ApiRouteInfo {
        const char *verb;
        const char *path; /* below a prefix; with a '/' at the end a name follows */
        Role role;
        bool is_for_root;
} ApiRouteInfo;

/* Get one of the methods of all routes, counted from 0. Returns false after the last. */
bool api_route_info(size_t index, ApiRouteInfo *ret_info);

/* Remove double slashes and dot segments from a path; a trailing slash stays. The caller frees the
 * result; NULL = out of memory. */
char *api_path_clean(const char *path);
