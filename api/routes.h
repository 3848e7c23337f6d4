/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The routes of the API, which route-list.h lists. api_handle() finds the route of a request. */

/* The flags of a route. */
enum {
        ROUTE_LOCAL = 1 << 0,    /* can be answered without a store */
        ROUTE_FOR_ROOT = 1 << 1, /* only for root on the socket; no role is enough */

        /* The role deploy is admitted... */
        ROUTE_DEPLOY = 1 << 2,       /* ...and the handler shows it only what it may see */
        ROUTE_DEPLOY_SET = 1 << 3,   /* ...if the name is one of its sets */
        ROUTE_DEPLOY_UNITS = 1 << 4, /* ...for the units of its sets */
        ROUTE_DEPLOY_ANY = ROUTE_DEPLOY | ROUTE_DEPLOY_SET | ROUTE_DEPLOY_UNITS,
};

/* Remove double slashes and dot segments from a path; a trailing slash stays. The caller frees the
 * result; NULL = out of memory. */
char *api_path_clean(const char *path);
