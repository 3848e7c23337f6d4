/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The routes of the API, which route-list.h lists. api_handle() finds the route of a request. */

/* The flags of a route. */
enum {
        ROUTE_LOCAL = 1 << 0,    /* can be answered without a store */
        ROUTE_FOR_ROOT = 1 << 1, /* only for root on the socket; no role is enough */

        /* How the route is limited to the sets of a client (scope.c). Without any of these, it refuses
         * all limited roles. The reply must also have a row in scope-hide.c. */
        ROUTE_NO_UNITS = 1 << 2, /* the reply is about no unit */
        ROUTE_BY_SET = 1 << 3,   /* the name must be one of the sets */
        ROUTE_BY_UNITS =
                1 << 4, /* a name must be a unit of theirs; the handler checks all others */
        ROUTE_BY_MACHINES = 1 << 5, /* likewise, and it may show the machines of these units */
        ROUTE_LIMITS = ROUTE_NO_UNITS | ROUTE_BY_SET | ROUTE_BY_UNITS | ROUTE_BY_MACHINES,

        /* Who else is admitted to a limited route, whatever its role. */
        ROUTE_DEPLOY = 1 << 6, /* the role deploy */
        ROUTE_EXEC =
                1 << 7, /* view and operate, if their key has `exec`; see api_call_may_exec() */
};

/* Remove double slashes and dot segments from a path; a trailing slash stays. The caller frees the
 * result; NULL = out of memory. */
char *api_path_clean(const char *path);
