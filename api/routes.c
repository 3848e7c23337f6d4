/* SPDX-License-Identifier: Apache-2.0 */

/* Routes: one table, used below both prefixes (section 4.2 of tests/compatibility.md).
 *
 * The path is decoded first and matched as a whole. So an encoded slash in a name counts as a slash,
 * and no unit name has one. A path that is not in its shortest form is redirected to that form, whether
 * or not that exists. A known path with the wrong method is refused with 405, and a list of its
 * methods in the order of their rows.
 */

#include "api/routes.h"

#include <stdio.h>

#include "api/api-private.h"
#include "api/scope.h"

static const char *const prefixes[] = { "/fleet/v1", "/v1-alpha" };

static const char verbs[_HTTP_METHOD_MAX][sizeof("a request for")] = {
        [HTTP_GET] = "GET",         [HTTP_HEAD] = "HEAD",           [HTTP_POST] = "POST",
        [HTTP_PUT] = "PUT",         [HTTP_DELETE] = "DELETE",       [HTTP_PATCH] = "PATCH",
        [HTTP_OPTIONS] = "OPTIONS", [HTTP_OTHER] = "a request for",
};

/* A row of route-list.h. */
typedef struct ApiRoute {
        const char *path;
        HttpMethod method;
        Role role;
        const ApiHandler *handler;
        ApiClass class;
        unsigned flags;
} ApiRoute;

#define ROUTE(path, name, method, role, handler, ...) extern const ApiHandler handler;
#include "api/route-list.h"
#undef ROUTE

static const ApiRoute routes[] = {
#define ROUTE(path, name, method, role, handler, class, flags, ...) \
        { path, method, role, &(handler), class, flags },
#include "api/route-list.h"
#undef ROUTE
};

char *api_path_clean(const char *path) {
        char *clean = malloc(strlen(path) + 2);
        size_t n = 0;

        if (!clean)
                return NULL;

        clean[n++] = '/';
        while (*path) {
                size_t n_segment = strcspn(path, "/");
                bool has_slash = path[n_segment] == '/';

                if (n_segment == 2 && strncmp(path, "..", 2) == 0) {
                        while (n > 1 && clean[--n - 1] != '/')
                                ;
                } else if (n_segment > 0 && !(n_segment == 1 && *path == '.')) {
                        memcpy(clean + n, path, n_segment);
                        n += n_segment;
                        if (has_slash)
                                clean[n++] = '/';
                }
                path += n_segment + has_slash;
        }

        clean[n] = '\0';
        return clean;
}

static void redirect(Api *api, HttpExchange *exchange, const char *path) {
        _cleanup_(buf_done) Buf location = buf_make(64 * 1024);
        const char *query = http_exchange_query(exchange);
        int r;

        /* These characters need no escaping in a path (RFC 3986 section 3.3). */
        r = buf_append_encoded(&location, path, "/-._~!$&'()*+,;=:@");
        if (r == 0 && query)
                r = buf_printf(&location, "?%s", query);
        if (r == 0)
                r = http_exchange_add_header(exchange, "Location", location.data);
        if (r == 0)
                api_reply_bytes(api, exchange, 301, NULL, NULL);
        else
                api_reply_failure(api, exchange, r);
}

/* The row with this path and method; failing that, a row with this path and another method; or NULL. */
static const ApiRoute *route_find(const char *rest, HttpMethod method, const char **ret_name) {
        const ApiRoute *found = NULL;

        for (const ApiRoute *route = routes; route < routes + ELEMENTSOF(routes); route++) {
                const size_t n_bytes = strlen(route->path);
                const bool takes_name = route->path[n_bytes - 1] == '/';

                if (takes_name ? !begins_with(rest, route->path) || !rest[n_bytes] ||
                                         strchr(rest + n_bytes, '/')
                               : !streq(rest, route->path))
                        continue;
                *ret_name = takes_name ? rest + n_bytes : NULL;
                if (route->method == method)
                        return route;
                found = route;
        }
        return found;
}

/* The path without its prefix, or NULL if it has none. */
static const char *path_rest(const char *path) {
        for (size_t i = 0; i < ELEMENTSOF(prefixes); i++) {
                size_t n_bytes = strlen(prefixes[i]);

                if (strncmp(path, prefixes[i], n_bytes) == 0 &&
                    (path[n_bytes] == '/' || !path[n_bytes]))
                        return path + n_bytes;
        }
        return NULL;
}

static void refuse_method(Api *api, HttpExchange *exchange, const char *path) {
        char others[64] = "";
        const char *last = NULL;
        size_t n = 0;

        for (size_t i = 0; i < ELEMENTSOF(routes); i++) {
                if (!streq(routes[i].path, path) || last == verbs[routes[i].method])
                        continue;
                if (last)
                        n += (size_t)snprintf(others + n, sizeof(others) - n, "%s%s",
                                              n > 0 ? ", " : "", last);
                last = verbs[routes[i].method];
        }

        /* For these two paths, keep the exact status and message of fleet 1.0. */
        if (streq(path, "/discovery"))
                api_reply_error(api, exchange, 400,
                                "only HTTP GET supported against this resource");
        else if (streq(path, "/units"))
                api_reply_error(api, exchange, 405, "only GET supported against this resource");
        else
                api_reply_error(api, exchange, 405, "only %s%s%s supported against this resource",
                                others, n > 0 ? " and " : "", last ?: "");
}

static void route_clean(Api *api, HttpExchange *exchange, const char *path) {
        const char *rest = path_rest(path), *name = NULL;
        HttpMethod method = http_exchange_method(exchange);
        const ApiRoute *route;
        ApiCall *call = NULL;

        if (streq(path, "/metrics")) {
                api_metrics(api, exchange);
                return;
        }
        if (streq(path, "/") || (rest && !*rest)) {
                api_reply_error(api, exchange, 405, "%s", "");
                return;
        }

        route = rest ? route_find(rest, method, &name) : NULL;
        if (route)
                http_exchange_set_tag(exchange, route->class);
        if (!route)
                api_reply_error(api, exchange, 404, "%s", "");
        else if ((route->flags & ROUTE_FOR_ROOT) &&
                 http_exchange_peer(exchange)->kind != HTTP_PEER_OWNER)
                api_refuse_all_but_root(api, exchange, path);
        else if (route->method != method)
                refuse_method(api, exchange, route->path);
        else
                call = api_call_new(api, exchange, route->handler, name);
        if (call)
                api_call_proceed(call, api_call_enter_scope(call, route->flags));
}

/* Does the route admit this limited role? scope.c then keeps the client within its sets. */
static bool admits_limited(const ApiRoute *route, Role role) {
        if (!role_is_limited(role) || !(route->flags & ROUTE_LIMITS))
                return false;
        if (role == ROLE_DEPLOY)
                return route->flags & ROUTE_DEPLOY;
        return role_without_sets(role) >= route->role || (route->flags & ROUTE_EXEC);
}

/* Does the client have the role that the request's route needs? If not, answers and returns false. */
static bool api_route_admit(Api *api, HttpExchange *exchange) {
        const char *raw = http_exchange_path(exchange), *name = NULL;
        _cleanup_(freep) char *path = http_path_decode(raw, strlen(raw));
        const char *rest = path ? path_rest(path) : NULL;
        HttpMethod method = http_exchange_method(exchange);
        const ApiRoute *route = rest ? route_find(rest, method, &name) : NULL;
        /* Requests without a handler (metrics, redirects, errors) change nothing: view is enough. */
        const Role listed = route && route->method == method ? route->role : ROLE_VIEW;
        /* An undecodable path needs admin: if memory was the cause, api_route() may yet decode it. */
        const Role needed = path ? listed : ROLE_ADMIN;
        const Role role = api_role(api, exchange);
        char what[400];

        if (role >= needed || (route && route->method == method && admits_limited(route, role)))
                return true;

        (void)snprintf(what, sizeof(what), "%s %s", verbs[method], path ? path : raw);
        api_refuse(api, exchange, needed, name, what);
        return false;
}

/* Can the request be answered without a store? */
static bool api_route_is_local(const HttpExchange *exchange) {
        const char *rest = path_rest(http_exchange_path(exchange)), *name;
        const ApiRoute *route = rest ? route_find(rest, http_exchange_method(exchange), &name)
                                     : NULL;

        return route && ((route->flags & ROUTE_LOCAL) ||
                         (route->class == API_CLASS_LOGS && api_local_is_asked(exchange)));
}

/* Rejects malformed parameters: a handler would treat one as absent, and might skip a safeguard. */
static int query_check(const char *query, Diag *diag) {
        static const char booleans[][12] = { "alerts",      "current",  "facts",    "follow",
                                             "generations", "globals",  "health",   "list",
                                             "local",       "previous", "progress", "quick",
                                             "reboot",      "sets",     "states",   "terse",
                                             "writable" };

        if (!http_query_is_valid(query))
                return diag_set(
                        diag, -EINVAL,
                        "malformed query: %% must be followed by two hexadecimal digits, other than 00");
        for (size_t i = 0; i < ELEMENTSOF(booleans); i++)
                if (http_query_has(query, booleans[i], 0, NULL) &&
                    !http_query_has(query, booleans[i], 0, "true") &&
                    !http_query_has(query, booleans[i], 0, "false"))
                        return diag_set(diag, -EINVAL, "%s must be true or false", booleans[i]);
        return 0;
}

/* Answer the request, now or later (section 4.2 of tests/compatibility.md). */
static void api_route(Api *api, HttpExchange *exchange) {
        const char *raw = http_exchange_path(exchange);
        _cleanup_(freep) char *path = http_path_decode(raw, strlen(raw));
        _cleanup_(freep) char *clean = NULL;
        Diag diag = { 0 };

        if (!path) {
                api_reply_error(api, exchange, 400, "malformed path");
                return;
        }

        clean = api_path_clean(path);
        if (!clean)
                api_reply_failure(api, exchange, -ENOMEM);
        else if (!streq(clean, path))
                redirect(api, exchange, clean);
        else if (query_check(http_exchange_query(exchange), &diag) < 0)
                api_reply_error(api, exchange, 400, "%s", diag.message);
        else
                route_clean(api, exchange, path);
}

void api_handle(HttpExchange *exchange, void *userdata) {
        Api *api = userdata;

        if (!api_route_admit(api, exchange))
                return;
        if ((!api->is_available && !api_route_is_local(exchange)) || api->is_closing) {
                const ApiObstacle obstacle = api_obstacle(api);

                /* Retry-After tells the client that nothing was done. A 503 without it may follow a
                 * write. */
                (void)http_exchange_add_header(exchange, "Retry-After", "1");
                if (obstacle.why)
                        api_reply_error(api, exchange, 503,
                                        API_UNAVAILABLE
                                        ": this machine is not in the cluster: %s; %s",
                                        obstacle.why, obstacle.remedy);
                else if (api->why_closed)
                        api_reply_error(api, exchange, 503, "the store is closed: %s",
                                        api->why_closed);
                else
                        api_reply_unavailable(api, exchange);
                return;
        }
        api_route(api, exchange);
}
