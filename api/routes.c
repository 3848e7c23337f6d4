/* SPDX-License-Identifier: Apache-2.0 */

/* Routes: one table, used below both prefixes (section 4.2 of tests/compatibility.md).
 *
 * The path is decoded first and matched as a whole. So an encoded slash in a name counts as a slash,
 * and no unit name has one. A path that is not in its shortest form is redirected to that form, whether
 * or not that exists. A known path with the wrong method is refused with 405, and a list of its
 * methods in the order of their rows.
 */

#include "api/routes.h"

#include <errno.h>
#include <stdio.h>

#include "api/api-private.h"
#include "api/events/history.h"
#include "api/gate.h"
#include "api/keys/routes.h"
#include "api/maintenance/members.h"
#include "api/maintenance/operation-call.h"
#include "api/secrets/call.h"
#include "api/state/local.h"

static const char *const prefixes[] = { "/fleet/v1", "/v1-alpha" };

static const char verbs[_HTTP_METHOD_MAX][sizeof("a request for")] = {
        [HTTP_GET] = "GET",         [HTTP_HEAD] = "HEAD",           [HTTP_POST] = "POST",
        [HTTP_PUT] = "PUT",         [HTTP_DELETE] = "DELETE",       [HTTP_PATCH] = "PATCH",
        [HTTP_OPTIONS] = "OPTIONS", [HTTP_OTHER] = "a request for",
};

/* A method of a path. The rows of one path have the same class and flags. */
typedef struct ApiRoute {
        const char *path; /* below a prefix; with a '/' at the end a name follows */
        HttpMethod method;
        Role role; /* the least that a client needs */
        const ApiHandler *handler;
        ApiClass class;
        bool is_local;    /* can be answered without a store */
        bool is_for_root; /* on the socket; no role is enough */
} ApiRoute;

static const ApiRoute routes[] = {
        { "/backup", HTTP_GET, ROLE_ADMIN, &api_backup, API_CLASS_OPERATIONS },
        { "/cluster", HTTP_GET, ROLE_VIEW, &api_cluster_get, API_CLASS_OPERATIONS },
        { "/cluster/", HTTP_PUT, ROLE_ADMIN, &api_cluster_put, API_CLASS_OPERATIONS,
          .is_for_root = true },
        { "/discard", HTTP_POST, ROLE_ADMIN, &api_discard, API_CLASS_ACCESS, .is_for_root = true },
        { "/discovery", HTTP_GET, ROLE_VIEW, &api_discovery, API_CLASS_DISCOVERY },
        { "/doctor", HTTP_GET, ROLE_VIEW, &api_doctor, API_CLASS_DOCTOR, .is_local = true },
        { "/drains", HTTP_GET, ROLE_VIEW, &api_drains_list, API_CLASS_OPERATIONS },
        { "/drains/", HTTP_GET, ROLE_VIEW, &api_drain, API_CLASS_OPERATIONS },
        { "/drains/", HTTP_PUT, ROLE_OPERATE, &api_drain, API_CLASS_OPERATIONS },
        { "/drains/", HTTP_DELETE, ROLE_OPERATE, &api_drain, API_CLASS_OPERATIONS },
        { "/endpoints", HTTP_GET, ROLE_VIEW, &api_endpoints, API_CLASS_ENDPOINTS },
        { "/events", HTTP_GET, ROLE_VIEW, &api_events, API_CLASS_EVENTS },
        { "/evictions", HTTP_GET, ROLE_VIEW, &api_evictions_list, API_CLASS_EVICTIONS },
        { "/evictions/", HTTP_PUT, ROLE_ADMIN, &api_eviction_put, API_CLASS_EVICTIONS },
        { "/files/", HTTP_GET, ROLE_ADMIN, &api_file_get, API_CLASS_FILES },
        { "/files/", HTTP_PUT, ROLE_ADMIN, &api_file_put, API_CLASS_FILES },
        { "/history", HTTP_GET, ROLE_VIEW, &api_history, API_CLASS_EVENTS },
        { "/journal", HTTP_GET, ROLE_VIEW, &api_journal, API_CLASS_LOGS },
        { "/keys", HTTP_GET, ROLE_VIEW, &api_keys_list, API_CLASS_ACCESS },
        { "/local/", HTTP_GET, ROLE_VIEW, &api_local, API_CLASS_STATES, .is_local = true },
        { "/machines", HTTP_GET, ROLE_VIEW, &api_machines_list, API_CLASS_MACHINES },
        { "/machines", HTTP_PATCH, ROLE_ADMIN, &api_machines_patch, API_CLASS_MACHINES },
        { "/members", HTTP_GET, ROLE_VIEW, &api_members, API_CLASS_OPERATIONS },
        { "/members/", HTTP_DELETE, ROLE_ADMIN, &api_member_delete, API_CLASS_OPERATIONS },
        { "/memory", HTTP_GET, ROLE_VIEW, &api_memory, API_CLASS_DOCTOR },
        { "/openapi", HTTP_GET, ROLE_VIEW, &api_openapi, API_CLASS_DISCOVERY, .is_local = true },
        { "/rebalance/", HTTP_GET, ROLE_VIEW, &api_rebalance, API_CLASS_OPERATIONS },
        { "/rebalance/", HTTP_PUT, ROLE_OPERATE, &api_rebalance, API_CLASS_OPERATIONS },
        { "/rebalance/", HTTP_DELETE, ROLE_OPERATE, &api_rebalance, API_CLASS_OPERATIONS },
        { "/reboots", HTTP_GET, ROLE_VIEW, &api_reboots_list, API_CLASS_OPERATIONS },
        { "/reboots/", HTTP_GET, ROLE_VIEW, &api_reboot, API_CLASS_OPERATIONS },
        { "/reboots/", HTTP_PUT, ROLE_OPERATE, &api_reboot, API_CLASS_OPERATIONS },
        { "/reboots/", HTTP_DELETE, ROLE_OPERATE, &api_reboot, API_CLASS_OPERATIONS },
        { "/redemptions", HTTP_POST, ROLE_ADMIN, &api_redeem, API_CLASS_ACCESS,
          .is_for_root = true },
        { "/releases/", HTTP_GET, ROLE_VIEW, &api_releases_get, API_CLASS_SETS },
        { "/releases/", HTTP_PUT, ROLE_ADMIN, &api_releases_put, API_CLASS_SETS },
        { "/removals/", HTTP_GET, ROLE_ADMIN, &api_removal, API_CLASS_OPERATIONS },
        { "/removals/", HTTP_DELETE, ROLE_ADMIN, &api_removal, API_CLASS_OPERATIONS },
        { "/renewals", HTTP_POST, ROLE_ADMIN, &api_renew, API_CLASS_ACCESS, .is_for_root = true },
        { "/revocations", HTTP_POST, ROLE_ADMIN, &api_revoke, API_CLASS_ACCESS },
        { "/secrets", HTTP_GET, ROLE_VIEW, &api_secrets_list, API_CLASS_SECRETS },
        { "/secrets/", HTTP_POST, ROLE_ADMIN, &api_secret_reencrypt, API_CLASS_SECRETS },
        { "/secrets/", HTTP_PUT, ROLE_ADMIN, &api_secret_put, API_CLASS_SECRETS },
        { "/secrets/", HTTP_DELETE, ROLE_ADMIN, &api_secret_delete, API_CLASS_SECRETS },
        { "/secrets/", HTTP_PATCH, ROLE_ADMIN, &api_secret_revert, API_CLASS_SECRETS },
        { "/selection", HTTP_GET, ROLE_VIEW, &api_selection, API_CLASS_UNITS },
        { "/services", HTTP_GET, ROLE_VIEW, &api_services, API_CLASS_STATES },
        { "/sets/", HTTP_GET, ROLE_VIEW, &api_set, API_CLASS_SETS },
        { "/sets/", HTTP_PUT, ROLE_ADMIN, &api_set, API_CLASS_SETS },
        { "/sets/", HTTP_DELETE, ROLE_ADMIN, &api_set, API_CLASS_SETS },
        { "/state", HTTP_GET, ROLE_VIEW, &api_states_list, API_CLASS_STATES },
        { "/state/", HTTP_GET, ROLE_VIEW, &api_state_get, API_CLASS_STATE },
        { "/status", HTTP_GET, ROLE_VIEW, &api_status, API_CLASS_LOGS },
        { "/tokens", HTTP_GET, ROLE_ADMIN, &api_tokens_list, API_CLASS_ACCESS },
        { "/tokens/", HTTP_PUT, ROLE_ADMIN, &api_token_put, API_CLASS_ACCESS },
        { "/tokens/", HTTP_DELETE, ROLE_ADMIN, &api_token_delete, API_CLASS_ACCESS },
        { "/units", HTTP_GET, ROLE_VIEW, &api_units_get, API_CLASS_UNITS },
        { "/units", HTTP_POST, ROLE_OPERATE, &api_units_write, API_CLASS_UNITS },
        { "/units/", HTTP_GET, ROLE_VIEW, &api_units_get, API_CLASS_UNIT },
        { "/units/", HTTP_PUT, ROLE_OPERATE, &api_units_write, API_CLASS_UNIT },
        { "/units/", HTTP_DELETE, ROLE_ADMIN, &api_unit_delete, API_CLASS_UNIT },
        { "/users/", HTTP_PUT, ROLE_ADMIN, &api_user_put, API_CLASS_ACCESS },
        { "/versions/", HTTP_GET, ROLE_VIEW, &api_versions_get, API_CLASS_VERSIONS },
        { "/versions/", HTTP_PUT, ROLE_OPERATE, &api_versions_put, API_CLASS_VERSIONS },
        { "/wait", HTTP_POST, ROLE_VIEW, &api_wait, API_CLASS_WAIT },
        { "/whoami", HTTP_GET, ROLE_VIEW, &api_whoami, API_CLASS_ACCESS, .is_local = true },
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
        Buf location = buf_make(64 * 1024);
        const char *query = http_exchange_query(exchange);
        int r;

        /* These may appear in a path (RFC 3986 section 3.3). */
        r = buf_append_encoded(&location, path, "/-._~!$&'()*+,;=:@");
        if (r == 0 && query)
                r = buf_printf(&location, "?%s", query);
        if (r == 0)
                r = http_exchange_add_header(exchange, "Location", location.data);
        if (r == 0)
                api_reply_empty(api, exchange, 301);
        else
                api_reply_failure(api, exchange, r);
        buf_done(&location);
}

/* The row of this path and method, or else another one of the path, or NULL. */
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
                if (!streq(routes[i].path, path))
                        continue;
                if (last)
                        n += (size_t)snprintf(others + n, sizeof(others) - n, "%s%s",
                                              n > 0 ? ", " : "", last);
                last = verbs[routes[i].method];
        }

        /* These two are refused as fleet 1.0 did. */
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

        if (streq(path, "/metrics")) {
                http_exchange_set_tag(exchange, API_CLASS_METRICS);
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
        else if (route->is_for_root && http_exchange_peer(exchange)->kind != HTTP_PEER_OWNER)
                api_refuse_all_but_root(api, exchange, path);
        else if (route->method == method)
                api_call_start(api, exchange, route->handler, name);
        else
                refuse_method(api, exchange, route->path);
}

/* What has no handler in the table changes nothing: metrics, redirections and errors. */
static Role role_needed(const ApiRoute *route, HttpMethod method) {
        return route && route->method == method ? route->role : ROLE_VIEW;
}

bool api_route_info(size_t index, ApiRouteInfo *ret_info) {
        const ApiRoute *route = index < ELEMENTSOF(routes) ? &routes[index] : NULL;

        if (route)
                *ret_info = (ApiRouteInfo){ verbs[route->method], route->path, route->role,
                                            route->is_for_root };
        return route;
}

bool api_route_admit(Api *api, HttpExchange *exchange) {
        const char *raw = http_exchange_path(exchange), *name = NULL;
        _cleanup_(freep) char *path = http_path_decode(raw, strlen(raw));
        const char *rest = path ? path_rest(path) : NULL;
        HttpMethod method = http_exchange_method(exchange);
        const ApiRoute *route = rest ? route_find(rest, method, &name) : NULL;
        /* Decoding also fails for lack of memory, and might then succeed in api_route(). */
        Role needed = path ? role_needed(route, method) : ROLE_ADMIN;
        char what[400];

        if (api_role(api, exchange) >= needed)
                return true;

        (void)snprintf(what, sizeof(what), "%s %s", verbs[method], path ? path : raw);
        api_refuse(api, exchange, needed, name, what);
        return false;
}

bool api_route_is_local(const HttpExchange *exchange) {
        const char *rest = path_rest(http_exchange_path(exchange)), *name;
        const ApiRoute *route = rest ? route_find(rest, http_exchange_method(exchange), &name)
                                     : NULL;

        return route && (route->is_local ||
                         (route->class == API_CLASS_LOGS && api_local_is_asked(exchange)));
}

/* No handler sees a malformed parameter: taken for a missing one, it would switch a guard off. */
static int query_check(const char *query, Diag *diag) {
        static const char booleans[][12] = { "current",  "facts",  "follow", "generations",
                                             "globals",  "health", "list",   "local",
                                             "previous", "reboot", "sets",   "states",
                                             "terse" };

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

void api_route(Api *api, HttpExchange *exchange) {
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
