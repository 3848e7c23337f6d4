/* SPDX-License-Identifier: Apache-2.0 */

/* Routes: one table, used below both prefixes (section 4.2 of tests/compatibility.md).
 *
 * The path is decoded first and matched as a whole. So an encoded slash in a name counts as a slash,
 * and no unit name has one. A path that is not in its shortest form is redirected to that form, whether
 * or not that exists. A known path with the wrong method is refused with 405, unless its row says
 * otherwise.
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

static const char *const verbs[_HTTP_METHOD_MAX] = {
        [HTTP_GET] = "GET",         [HTTP_HEAD] = "HEAD",           [HTTP_POST] = "POST",
        [HTTP_PUT] = "PUT",         [HTTP_DELETE] = "DELETE",       [HTTP_PATCH] = "PATCH",
        [HTTP_OPTIONS] = "OPTIONS", [HTTP_OTHER] = "a request for",
};

/* A method of a route. */
typedef struct ApiMethod {
        const ApiHandler *handler;
        Role role; /* the least that a client needs; left out = ROLE_ADMIN */
} ApiMethod;

/* A route. Methods without a handler are refused with 405, and a list of the others. */
typedef struct ApiRoute {
        const char *path; /* below a prefix; with a '/' at the end a name follows */
        ApiClass class;
        unsigned n_methods;
        const ApiMethod *methods; /* by HttpMethod */
        const char *refusal;
        int refusal_status; /* with `refusal`, where fleet 1.0 refused differently; else 0 */
        bool is_local;      /* can be answered without a store */
        bool is_for_root;   /* on the socket; no role is enough */
} ApiRoute;

/* The two members for methods. Each array ends with its last handler, since a table with pointers is
 * private memory of every daemon. */
#define METHODS(...)                                                                    \
        sizeof((ApiMethod[]){ __VA_ARGS__ }) / sizeof(ApiMethod), (const ApiMethod[]) { \
                __VA_ARGS__                                                             \
        }

static const ApiRoute routes[] = {
        { "/backup", API_CLASS_OPERATIONS, METHODS([HTTP_GET] = { &api_backup, ROLE_ADMIN }) },
        { "/cluster", API_CLASS_OPERATIONS, METHODS([HTTP_GET] = { &api_cluster_get, ROLE_VIEW }) },
        { "/cluster/", API_CLASS_OPERATIONS, METHODS([HTTP_PUT] = { &api_cluster_put }),
          .is_for_root = true },
        { "/discard", API_CLASS_ACCESS, METHODS([HTTP_POST] = { &api_discard }),
          .is_for_root = true },
        { "/discovery", API_CLASS_DISCOVERY, METHODS([HTTP_GET] = { &api_discovery, ROLE_VIEW }),
          "only HTTP GET supported against this resource", 400 },
        { "/doctor", API_CLASS_DOCTOR, METHODS([HTTP_GET] = { &api_doctor, ROLE_VIEW }),
          .is_local = true },
        { "/drains", API_CLASS_OPERATIONS, METHODS([HTTP_GET] = { &api_drains_list, ROLE_VIEW }) },
        { "/drains/", API_CLASS_OPERATIONS,
          METHODS([HTTP_GET] = { &api_drain, ROLE_VIEW }, [HTTP_PUT] = { &api_drain, ROLE_OPERATE },
                  [HTTP_DELETE] = { &api_drain, ROLE_OPERATE }) },
        { "/endpoints", API_CLASS_ENDPOINTS, METHODS([HTTP_GET] = { &api_endpoints, ROLE_VIEW }) },
        { "/events", API_CLASS_EVENTS, METHODS([HTTP_GET] = { &api_events, ROLE_VIEW }) },
        { "/evictions", API_CLASS_EVICTIONS,
          METHODS([HTTP_GET] = { &api_evictions_list, ROLE_VIEW }) },
        { "/evictions/", API_CLASS_EVICTIONS,
          METHODS([HTTP_PUT] = { &api_eviction_put, ROLE_ADMIN }) },
        { "/files/", API_CLASS_FILES,
          METHODS([HTTP_GET] = { &api_file_get, ROLE_ADMIN }, [HTTP_PUT] = { &api_file_put,
                                                                             ROLE_ADMIN }) },
        { "/history", API_CLASS_EVENTS, METHODS([HTTP_GET] = { &api_history, ROLE_VIEW }) },
        { "/journal", API_CLASS_LOGS, METHODS([HTTP_GET] = { &api_journal, ROLE_VIEW }) },
        { "/keys", API_CLASS_ACCESS, METHODS([HTTP_GET] = { &api_keys_list, ROLE_VIEW }) },
        { "/local/", API_CLASS_STATES, METHODS([HTTP_GET] = { &api_local, ROLE_VIEW }),
          .is_local = true },
        { "/machines", API_CLASS_MACHINES,
          METHODS([HTTP_GET] = { &api_machines_list, ROLE_VIEW },
                  [HTTP_PATCH] = { &api_machines_patch, ROLE_ADMIN }) },
        { "/members/", API_CLASS_OPERATIONS,
          METHODS([HTTP_DELETE] = { &api_member_delete, ROLE_ADMIN }) },
        { "/memory", API_CLASS_DOCTOR, METHODS([HTTP_GET] = { &api_memory, ROLE_VIEW }) },
        { "/openapi", API_CLASS_DISCOVERY, METHODS([HTTP_GET] = { &api_openapi, ROLE_VIEW }),
          .is_local = true },
        { "/rebalance/", API_CLASS_OPERATIONS,
          METHODS([HTTP_GET] = { &api_rebalance, ROLE_VIEW },
                  [HTTP_PUT] = { &api_rebalance, ROLE_OPERATE },
                  [HTTP_DELETE] = { &api_rebalance, ROLE_OPERATE }) },
        { "/members", API_CLASS_OPERATIONS, METHODS([HTTP_GET] = { &api_members, ROLE_VIEW }) },
        { "/reboots", API_CLASS_OPERATIONS,
          METHODS([HTTP_GET] = { &api_reboots_list, ROLE_VIEW }) },
        { "/reboots/", API_CLASS_OPERATIONS,
          METHODS([HTTP_GET] = { &api_reboot, ROLE_VIEW },
                  [HTTP_PUT] = { &api_reboot, ROLE_OPERATE },
                  [HTTP_DELETE] = { &api_reboot, ROLE_OPERATE }) },
        { "/releases/", API_CLASS_SETS,
          METHODS([HTTP_GET] = { &api_releases_get, ROLE_VIEW }, [HTTP_PUT] = { &api_releases_put,
                                                                                ROLE_ADMIN }) },
        { "/removals/", API_CLASS_OPERATIONS,
          METHODS([HTTP_GET] = { &api_removal, ROLE_ADMIN }, [HTTP_DELETE] = { &api_removal,
                                                                               ROLE_ADMIN }) },
        { "/redemptions", API_CLASS_ACCESS, METHODS([HTTP_POST] = { &api_redeem }),
          .is_for_root = true },
        { "/renewals", API_CLASS_ACCESS, METHODS([HTTP_POST] = { &api_renew }),
          .is_for_root = true },
        { "/revocations", API_CLASS_ACCESS, METHODS([HTTP_POST] = { &api_revoke, ROLE_ADMIN }) },
        { "/secrets", API_CLASS_SECRETS, METHODS([HTTP_GET] = { &api_secrets_list, ROLE_VIEW }) },
        { "/secrets/", API_CLASS_SECRETS,
          METHODS([HTTP_POST] = { &api_secret_reencrypt, ROLE_ADMIN },
                  [HTTP_PUT] = { &api_secret_put, ROLE_ADMIN },
                  [HTTP_DELETE] = { &api_secret_delete, ROLE_ADMIN },
                  [HTTP_PATCH] = { &api_secret_revert, ROLE_ADMIN }) },
        { "/selection", API_CLASS_UNITS, METHODS([HTTP_GET] = { &api_selection, ROLE_VIEW }) },
        { "/services", API_CLASS_STATES, METHODS([HTTP_GET] = { &api_services, ROLE_VIEW }) },
        { "/sets/", API_CLASS_SETS,
          METHODS([HTTP_GET] = { &api_set, ROLE_VIEW }, [HTTP_PUT] = { &api_set, ROLE_ADMIN },
                  [HTTP_DELETE] = { &api_set, ROLE_ADMIN }) },
        { "/units", API_CLASS_UNITS,
          METHODS([HTTP_GET] = { &api_units_get, ROLE_VIEW }, [HTTP_POST] = { &api_units_write,
                                                                              ROLE_OPERATE }),
          "only GET supported against this resource", 405 },
        { "/units/", API_CLASS_UNIT,
          METHODS([HTTP_GET] = { &api_units_get, ROLE_VIEW },
                  [HTTP_PUT] = { &api_units_write, ROLE_OPERATE },
                  [HTTP_DELETE] = { &api_unit_delete, ROLE_ADMIN }) },
        { "/state", API_CLASS_STATES, METHODS([HTTP_GET] = { &api_states_list, ROLE_VIEW }) },
        { "/state/", API_CLASS_STATE, METHODS([HTTP_GET] = { &api_state_get, ROLE_VIEW }) },
        { "/status", API_CLASS_LOGS, METHODS([HTTP_GET] = { &api_status, ROLE_VIEW }) },
        { "/tokens", API_CLASS_ACCESS, METHODS([HTTP_GET] = { &api_tokens_list, ROLE_ADMIN }) },
        { "/tokens/", API_CLASS_ACCESS,
          METHODS([HTTP_PUT] = { &api_token_put, ROLE_ADMIN }, [HTTP_DELETE] = { &api_token_delete,
                                                                                 ROLE_ADMIN }) },
        { "/users/", API_CLASS_ACCESS, METHODS([HTTP_PUT] = { &api_user_put, ROLE_ADMIN }) },
        { "/versions/", API_CLASS_VERSIONS,
          METHODS([HTTP_GET] = { &api_versions_get, ROLE_VIEW }, [HTTP_PUT] = { &api_versions_put,
                                                                                ROLE_OPERATE }) },
        { "/wait", API_CLASS_WAIT, METHODS([HTTP_POST] = { &api_wait, ROLE_VIEW }) },
        { "/whoami", API_CLASS_ACCESS, METHODS([HTTP_GET] = { &api_whoami, ROLE_VIEW }),
          .is_local = true },
};

static bool route_has(const ApiRoute *route, HttpMethod method) {
        return (unsigned)method < route->n_methods && route->methods[method].handler;
}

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

static const ApiRoute *route_find(const char *rest, const char **ret_name) {
        for (size_t i = 0; i < ELEMENTSOF(routes); i++) {
                size_t n_bytes = strlen(routes[i].path);
                bool takes_name = routes[i].path[n_bytes - 1] == '/';

                if (!takes_name && streq(rest, routes[i].path)) {
                        *ret_name = NULL;
                        return &routes[i];
                }
                if (takes_name && strncmp(rest, routes[i].path, n_bytes) == 0 && rest[n_bytes] &&
                    !strchr(rest + n_bytes, '/')) {
                        *ret_name = rest + n_bytes;
                        return &routes[i];
                }
        }
        return NULL;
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

static void refuse_method(Api *api, HttpExchange *exchange, const ApiRoute *route) {
        char others[64] = "";
        const char *last = NULL;
        size_t n = 0;

        for (HttpMethod method = 0; method < _HTTP_METHOD_MAX; method++) {
                if (!route_has(route, method))
                        continue;
                if (last)
                        n += (size_t)snprintf(others + n, sizeof(others) - n, "%s%s",
                                              n > 0 ? ", " : "", last);
                last = verbs[method];
        }
        api_reply_error(api, exchange, 405, "only %s%s%s supported against this resource", others,
                        n > 0 ? " and " : "", last ?: "");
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

        route = rest ? route_find(rest, &name) : NULL;
        if (route)
                http_exchange_set_tag(exchange, route->class);
        if (!route)
                api_reply_error(api, exchange, 404, "%s", "");
        else if (route->is_for_root && http_exchange_peer(exchange)->kind != HTTP_PEER_OWNER)
                api_refuse_all_but_root(api, exchange, path);
        else if (route_has(route, method))
                api_call_start(api, exchange, route->methods[method].handler, name);
        else if (route->refusal)
                api_reply_error(api, exchange, route->refusal_status, "%s", route->refusal);
        else
                refuse_method(api, exchange, route);
}

/* What has no handler in the table changes nothing: metrics, redirections and errors. */
static Role role_needed(const ApiRoute *route, HttpMethod method) {
        if (!route || !route_has(route, method))
                return ROLE_VIEW;
        return route->methods[method].role == ROLE_NONE ? ROLE_ADMIN : route->methods[method].role;
}

bool api_route_info(size_t index, ApiRouteInfo *ret_info) {
        for (const ApiRoute *route = routes; route < routes + ELEMENTSOF(routes); route++)
                for (HttpMethod method = 0; method < _HTTP_METHOD_MAX; method++)
                        if (route_has(route, method) && index-- == 0) {
                                *ret_info = (ApiRouteInfo){ verbs[method], route->path,
                                                            role_needed(route, method),
                                                            route->is_for_root };
                                return true;
                        }
        return false;
}

bool api_route_admit(Api *api, HttpExchange *exchange) {
        const char *raw = http_exchange_path(exchange), *name = NULL;
        _cleanup_(freep) char *path = http_path_decode(raw, strlen(raw));
        const char *rest = path ? path_rest(path) : NULL;
        const ApiRoute *route = rest ? route_find(rest, &name) : NULL;
        HttpMethod method = http_exchange_method(exchange);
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
        const ApiRoute *route = rest ? route_find(rest, &name) : NULL;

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
                return diag_set(diag, -EINVAL,
                                "malformed query: %% must be followed by two hexadecimal digits, "
                                "other than 00");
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
