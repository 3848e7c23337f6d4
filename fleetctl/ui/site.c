/* SPDX-License-Identifier: Apache-2.0 */

/* The page's files say nothing about the cluster, so they need no token. All data does. The token
 * follows '#' in the URL, a part that browsers never send. page.js puts it in a header, which a page of
 * another origin could send only if this server allowed it (CORS). No request is passed on to the API,
 * so nothing can be changed from here. */

#include "fleetctl/ui/site.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/client.h"
#include "fleetctl/print/text.h"
#include "fleetctl/remote/tail.h"
#include "fleetctl/ui/data.h"
#include "lib/base/address.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/collections/list.h"
#include "lib/http/server.h"
#include "lib/pki/key.h"

enum {
        BODY_MAX_BYTES = 64 * 1024 * 1024,
        JOURNAL_LINES = 100,
        UNIT_EVENTS_MAX = 100,
        LOOK_MS = 15000,  /* a visible page counts as watched for this long after a request */
        SERVE_TURNS = 64, /* loop turns per site_serve(); each accepts, reads, or writes 16 KiB */
};

static const char page_html[] = {
#embed "page.html" suffix(, 0)
};
static const char page_css[] = {
#embed "page.css" suffix(, 0)
};
static const char page_js[] = {
#embed "page.js" suffix(, 0)
};
static const char parts_js[] = {
#embed "parts.js" suffix(, 0)
};
static const char timeline_js[] = {
#embed "timeline.js" suffix(, 0)
};

/* A request for a journal. A dead machine keeps it waiting for long, so others are served meanwhile. */
typedef struct Reading {
        ListNode node;
        HttpExchange *exchange;
        Tail *tail;
} Reading;

struct Site {
        Cli *cli;   /* borrowed */
        Live *live; /* borrowed */
        Loop *loop;
        HttpServer *server;
        List readings;
        char token[33];
        char url[64];
};

/* The body stays empty if the parameter `seen` shows that the page is up to date. */
static int get_overview(Site *site, HttpExchange *exchange, Buf *body, Diag *) {
        _cleanup_(freep) char *match = http_exchange_parameter(exchange, "match", 0);
        _cleanup_(freep) char *seen = http_exchange_parameter(exchange, "seen", 0);
        _cleanup_(freep) char *visibility = http_exchange_parameter(exchange, "visibility", 0);

        if (streq_optional(visibility, "visible"))
                live_look(site->live, LOOK_MS);
        if (seen && strtoull(seen, NULL, 10) == data_edition(site->live))
                return 0;
        return data_append_overview(body, site->live, match ?: "");
}

static int get_unit(Site *site, HttpExchange *exchange, Buf *body, Diag *diag) {
        _cleanup_(freep) char *name = http_exchange_parameter(exchange, "name", 0);
        _cleanup_(unit_versions_done) UnitVersions versions = { 0 };
        int r;

        if (!name || !picture_find(&site->live->picture, PICTURE_UNITS, name, NULL))
                return diag_set(diag, -ENOENT, "The cluster has no such unit.");
        r = client_get_versions(site->cli->client, name, &versions, diag);
        return r < 0 ? r : data_append_unit(body, &versions);
}

/* Fails at once if fleetd is silent: a request would block the page, which must show the outage. */
static int check_current(const Site *site, Diag *diag) {
        return live_is_stale(site->live) ? diag_set(diag, -EHOSTUNREACH, "fleetd does not answer.")
                                         : 0;
}

/* The numeric query parameter `name`; 0 if it is missing or invalid. */
static uint64_t number_of(const HttpExchange *exchange, const char *name) {
        _cleanup_(freep) char *text = http_exchange_parameter(exchange, name, 0);
        int64_t number;

        return text && events_number_parse(text, &number) == 0 ? (uint64_t)number : 0;
}

/* Returns the history of the unit in the parameter `name`, or else the events that match `match`. */
static int get_timeline(Site *site, HttpExchange *exchange, Buf *body, Diag *diag) {
        _cleanup_(freep) char *name = http_exchange_parameter(exchange, "name", 0);
        _cleanup_(freep) char *match = http_exchange_parameter(exchange, "match", 0);
        _cleanup_(strlist_done) StrList units = { 0 }, machines = { 0 };
        _cleanup_(history_page_done) HistoryPage page = { 0 };
        const HistoryQuery query = { .since_ms = number_of(exchange, "sinceMs"),
                                     .until_ms = number_of(exchange, "untilMs"),
                                     .units = &units,
                                     .machines = &machines,
                                     .limit = name ? UNIT_EVENTS_MAX : TIMELINE_EVENTS_MAX };
        int r = check_current(site, diag);

        if (r < 0)
                return r;
        if (name)
                xstrlist_add(&units, name);
        else
                timeline_narrow(&site->live->picture, &site->live->applications, match ?: "",
                                &units, &machines);
        r = client_history(site->cli->client, &query, &page, diag);
        if (r < 0)
                return r;
        return data_append_timeline(body, &page, query.limit, &site->live->applications,
                                    match ?: "");
}

static int get_why(Site *site, HttpExchange *exchange, Buf *body, Diag *diag) {
        _cleanup_(freep) char *name = http_exchange_parameter(exchange, "name", 0);
        _cleanup_(freep) char *machine = http_exchange_parameter(exchange, "machine", 0);
        _cleanup_(why_done) Why why = { 0 };
        int r = check_current(site, diag);

        if (r == 0)
                r = why_unit(site->cli, name ?: "", machine && *machine ? machine : NULL, &why,
                             diag);
        return r < 0 ? r : data_append_why(body, &why);
}

/* Allows only the journals of fleet's units: over SSH, any unit's journal could be read. */
static bool may_have_journal(const Picture *picture, const char *unit, const char *machine) {
        return picture_find(picture, PICTURE_STATES, unit, machine) ||
               (picture_find(picture, PICTURE_UNITS, unit, NULL) &&
                picture_has_machine(picture, machine));
}

static void reading_free(Reading *reading) {
        list_remove(&reading->node);
        tail_free(reading->tail);
        free(reading);
}

static void on_closed(HttpExchange *, void *reading) {
        reading_free(reading);
}

static int get_journal(Site *site, HttpExchange *exchange, Buf *, Diag *diag) {
        _cleanup_(freep) char *name = http_exchange_parameter(exchange, "name", 0);
        _cleanup_(freep) char *machine = http_exchange_parameter(exchange, "machine", 0);
        Reading *reading;
        Tail *tail = NULL;
        int r;

        if (!name || !machine || !may_have_journal(&site->live->picture, name, machine))
                return diag_set(
                        diag, -ENOENT,
                        "No machine in the cluster has this unit now, so there is no journal to read.");
        r = check_current(site, diag)
                    ?: tail_begin(&tail, site->cli, name, machine, JOURNAL_LINES, diag);
        if (r < 0)
                return r;
        reading = xcalloc(1, sizeof(*reading));
        *reading = (Reading){ .exchange = exchange, .tail = tail };
        list_append(&site->readings, &reading->node);
        http_exchange_set_closed(exchange, on_closed, reading);
        return -EINPROGRESS;
}

static const char text_type[] = "text/plain; charset=utf-8";

typedef struct Route {
        const char *path, *type;
        const char *file; /* static content, or NULL if `get` produces the reply */
        /* Returns -EINPROGRESS if the reply follows later. */
        int (*get)(Site *site, HttpExchange *exchange, Buf *body, Diag *diag);
} Route;

static const Route routes[] = {
        { "/", "text/html; charset=utf-8", page_html },
        { "/page.css", "text/css; charset=utf-8", page_css },
        { "/page.js", "text/javascript; charset=utf-8", page_js },
        { "/parts.js", "text/javascript; charset=utf-8", parts_js },
        { "/timeline.js", "text/javascript; charset=utf-8", timeline_js },
        { "/timeline", "application/json", .get = get_timeline },
        { "/why", "application/json", .get = get_why },
        { "/overview", "application/json", .get = get_overview },
        { "/unit", "application/json", .get = get_unit },
        { "/journal", text_type, .get = get_journal },
};

static const Route *route_find(const char *path) {
        for (size_t i = 0; i < ELEMENTSOF(routes); i++)
                if (streq(routes[i].path, path))
                        return &routes[i];
        return NULL;
}

static void reply(HttpExchange *exchange, int status, const char *type, const Buf *body) {
        static const char *const headers[][2] = {
                { "Content-Security-Policy",
                  "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'" },
                { "Cross-Origin-Opener-Policy", "same-origin" },
                { "Cross-Origin-Resource-Policy", "same-origin" },
                { "X-Content-Type-Options", "nosniff" },
                { "Cache-Control", "no-store" },
        };

        for (size_t i = 0; i < ELEMENTSOF(headers); i++)
                if (http_exchange_add_header(exchange, headers[i][0], headers[i][1]) < 0) {
                        http_reply(exchange, 500, NULL, NULL);
                        return;
                }
        http_reply(exchange, status, type, body);
}

static void refuse(HttpExchange *exchange, int status, const char *why) {
        _cleanup_(buf_done) Buf body = xbuf_make();

        text_append(&body, why, strlen(why), "\n");
        reply(exchange, status, text_type, &body);
}

static void conclude(HttpExchange *exchange, int r, const char *type, const Buf *body, Diag *diag) {
        if (r < 0)
                refuse(exchange, r == -ENOENT ? 404 : 502, diag_cause(diag, r));
        else
                reply(exchange, 200, type, body);
}

static void answer(Site *site, HttpExchange *exchange, const Route *route) {
        _cleanup_(buf_done) Buf body = xbuf_make();
        Diag diag = { 0 };
        int r = 0;

        if (route->file)
                xbuf_append_string(&body, route->file);
        else
                r = route->get(site, exchange, &body, &diag);
        if (r != -EINPROGRESS)
                conclude(exchange, r, route->type, &body, &diag);
}

static void reading_poll(Reading *reading) {
        _cleanup_(buf_done) Buf lines = xbuf_make(), body = xbuf_make();
        HttpExchange *exchange = reading->exchange;
        Diag diag = { 0 };
        const int r = tail_poll(reading->tail, &lines, &diag);

        if (r == -EINPROGRESS)
                return;
        reading_free(reading);
        text_append(&body, lines.data, lines.n_bytes, "\t\n");
        conclude(exchange, r, text_type, &body, &diag);
}

static void on_request(HttpExchange *exchange, void *userdata) {
        const Route *route = route_find(http_exchange_path(exchange));
        Site *site = userdata;

        if (!gate_is_own_origin(http_exchange_header(exchange, "Host"),
                                http_exchange_header(exchange, "Origin")))
                refuse(exchange, 403,
                       "Only fleetctl's own page at 127.0.0.1 or localhost is served.");
        else if (http_exchange_method(exchange) != HTTP_GET)
                refuse(exchange, 405, "This page only reads.");
        else if (!route)
                refuse(exchange, 404, "There is no such page.");
        else if (route->get &&
                 !pki_secret_equals(http_exchange_header(exchange, "Fleet-Token") ?: "",
                                    site->token))
                refuse(exchange, 403,
                       "Open the whole address that fleetctl ui has printed, with the part after #.");
        else
                answer(site, exchange, route);
}

static int site_listen(Site *site, uint16_t port) {
        Address address = { .v4 = { AF_INET, htons(port), { htonl(INADDR_LOOPBACK) } } };
        int fd = address_listen(&address, false), r;
        socklen_t n_bytes = address_size(&address);

        if (fd < 0)
                return fd;
        if (getsockname(fd, &address.any, &n_bytes) < 0) {
                r = -errno;
                (void)close(fd);
                return r;
        }
        (void)snprintf(site->url, sizeof(site->url), "http://127.0.0.1:%u/#%s",
                       ntohs(address.v4.sin_port), site->token);
        return http_server_listen(site->server, fd);
}

DEFINE_CLEANUP(Site, site_free)

int site_new(Site **ret_site, Cli *cli, Live *live, uint16_t port, Diag *diag) {
        static const HttpLimits limits = { .max_header_bytes = 64 * 1024,
                                           .max_body_bytes = 1024,
                                           .max_connections = 64,
                                           .max_output_bytes = BODY_MAX_BYTES,
                                           .max_input_bytes = 1024 * 1024,
                                           .idle_timeout_s = 60,
                                           .request_timeout_s = 60,
                                           .reply_timeout_s = 60 };
        _cleanup_(site_freep) Site *site = xcalloc(1, sizeof(*site));
        uint64_t secret[2];
        int r;

        if (loop_new(&site->loop, env_system()) < 0 ||
            http_server_new(&site->server, site->loop, "fleetctl", &limits, on_request, site) < 0)
                return -ENOMEM;
        site->cli = cli;
        site->live = live;
        env_random_bytes(env_system(), secret, sizeof(secret));
        (void)snprintf(site->token, sizeof(site->token), "%016" PRIx64 "%016" PRIx64, secret[0],
                       secret[1]);

        r = site_listen(site, port);
        if (r < 0)
                return diag_set(diag, r,
                                "unable to listen at 127.0.0.1:%u: %s; choose another --port", port,
                                strerror(-r));
        *ret_site = TAKE(site);
        return 0;
}

Site *site_free(Site *site) {
        if (!site)
                return NULL;
        http_server_free(site->server);
        loop_free(site->loop);
        free(site);
        return NULL;
}

const char *site_url(const Site *site) {
        return site->url;
}

int site_serve(Site *site) {
        int r;

        FOREACH_IN_LIST_SAFE (Reading, reading, &site->readings, node)
                reading_poll(reading);
        r = loop_turn(site->loop, 0);
        for (int i = 1; r == 0 && i < SERVE_TURNS && http_server_connections(site->server) > 0; i++)
                r = loop_turn(site->loop, 0);
        return r;
}
