/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The routes of the API, which route-list.h lists. api_handle() finds that of a request. */

/* The flags of a route. */
enum {
        ROUTE_LOCAL = 1 << 0,    /* can be answered without a store */
        ROUTE_FOR_ROOT = 1 << 1, /* on the socket; no role is enough */
};

/* Remove double slashes and dot segments from a path; a trailing slash stays. The caller frees the
 * result; NULL = out of memory. */
char *api_path_clean(const char *path);
