/* SPDX-License-Identifier: Apache-2.0 */

/* The client for the HTTP API (docs/api.md, section 4 of tests/compatibility.md): paths, JSON
 * bodies and the messages for refused requests.
 *
 * Reading or destroying many units takes one request per unit, sent in parallel. Changing many units
 * takes a single request, because only that is all or nothing. Waits are in wait.c, lists in
 * lists.c. */

#include "fleetctl/client/api.h"

#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <pwd.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "lib/backup/pages.h"
#include "lib/base/buf.h"
#include "lib/model/record/versions.h"

enum {
        BODY_MAX_BYTES = 4 * 1024 * 1024, /* of one request (docs/api.md) */
        RESUME_FACTOR = 10,               /* a daemon takes longer to restart than to reply */
};

char *author_name(void) {
        char host[VERSION_BY_MAX_BYTES / 2] = "", text[VERSION_BY_MAX_BYTES + 1];
        const char *user = getenv("SUDO_USER");
        const struct passwd *entry = user && *user ? NULL : getpwuid(geteuid());

        if (!user || !*user)
                user = entry ? entry->pw_name : "?";
        if (gethostname(host, sizeof(host) - 1) < 0)
                host[0] = '\0';
        (void)snprintf(text, sizeof(text), "%s@%s", user, host);
        return xstrdup(text);
}

int api_append_parameter(Buf *path, const char *name, const char *value) {
        int r = buf_append_string(path, name);

        return r < 0 ? r : buf_append_encoded(path, value, "-._~"); /* unreserved in RFC 3986 */
}

static int unit_path(const char *route, const char *name, char **ret_path) {
        _cleanup_(buf_done) Buf path = buf_make(PATH_MAX_BYTES);
        int r;

        r = buf_printf(&path, "/fleet/v1/%s", route) ?: api_append_parameter(&path, "/", name);
        if (r < 0)
                return r == -ENOBUFS ? -ENAMETOOLONG : r;

        *ret_path = xbuf_take_string(&path);
        return 0;
}

/* Advice to add to a message of the API. This message is worded as in fleet 1.0, which does not say
 * where to look. */
static const char *advice_on(const char *message) {
        return streq(message, "fleet server unable to communicate with etcd")
                       ? "; see: fleetctl doctor"
                       : "";
}

static const char *reply_text(const HttpRequest *request) {
        return request->reply.data ? request->reply.data : "";
}

int api_reply_check(const HttpRequest *request, Diag *diag) {
        _cleanup_(freep) const char *message = NULL;
        const char *body = reply_text(request);
        int code, error;

        if (request->status >= 200 && request->status < 300)
                return 0;
        error = request->status == HTTP_STATUS_UNAVAILABLE ? -EAGAIN : -EREMOTEIO;

        if (error_decode(body, request->reply.n_bytes, &code, &message) == 0 && message &&
            message[0] != '\0')
                return diag_set(diag, error, "googleapi: Error %d: %s%s", code, message,
                                advice_on(message));
        return diag_set(diag, error, "googleapi: got HTTP response code %ld with body: %s",
                        request->status, body);
}

/* api_reply_check() for changes: after a 503 the change may have been made or not (docs/api.md). */
static int change_check(const HttpRequest *request, Diag *diag) {
        Diag refusal = { 0 };
        int r = api_reply_check(request, &refusal);

        if (r == 0)
                return 0;
        if (r == -EAGAIN && !request->was_turned_away)
                return diag_set(diag, r, "%s; %s", refusal.message, http_in_doubt);
        return diag_set(diag, r, "%s", refusal.message);
}

const char *api_error_message(const HttpRequest *request) {
        _cleanup_(freep) const char *message = NULL;
        int code;

        (void)error_decode(reply_text(request), request->reply.n_bytes, &code, &message);
        return message && *message ? TAKE(message) : NULL;
}

int api_not_understood(const HttpRequest *request, int error, Diag *diag) {
        if (error != -EBADMSG)
                return error;
        return diag_wrap(diag, error, "the reply to %s %s is not what the fleet API sends",
                         request->method, request->path);
}

/* --- one request --- */

void client_call_done(ClientCall *call) {
        buf_done(&call->path);
        buf_done(&call->request.reply);
}

int client_call_send(Client *client, ClientCall *call, Diag *diag) {
        int r;

        assert(call->route[0] != '/');

        client_call_done(call);
        call->path = buf_make(PATH_MAX_BYTES);
        r = buf_printf(&call->path, "/fleet/v1/%s", call->route);
        if (r == 0 && call->name)
                r = api_append_parameter(&call->path, "/", call->name);
        if (r == 0 && call->query)
                r = buf_append_string(&call->path, call->query);
        if (r < 0)
                return r;

        call->request = (HttpRequest){ .method = call->method,
                                       .path = call->path.data,
                                       .body = call->request.body,
                                       .n_body_bytes = call->request.n_body_bytes,
                                       .is_slow = call->request.is_slow };
        return client->vtable->send(client, &call->request, diag);
}

int client_call_run(Client *client, ClientCall *call, Diag *diag) {
        int r = client_call_send(client, call, diag);

        if (r == 0 && call->feature != FEATURE_NONE &&
            call->request.status == HTTP_STATUS_NOT_FOUND)
                return feature_unsupported(call->feature, diag);
        return r < 0 ? r : api_reply_check(&call->request, diag);
}

/* --- a request for each unit --- */

static void requests_free(HttpRequest *requests, size_t n_requests) {
        for (size_t i = 0; requests && i < n_requests; i++) {
                free_text(requests[i].path);
                buf_done(&requests[i].reply);
        }
        free(requests);
}

/* Prepares one request with this method for each unit; does not send them. */
static int requests_new(const char *method, const char *route, const StrList *names,
                        HttpRequest **ret_requests) {
        HttpRequest *requests;

        requests = xcalloc(names->n_items, sizeof(*requests));

        for (size_t i = 0; i < names->n_items; i++) {
                char *path = NULL;
                int r = unit_path(route, names->items[i], &path);

                if (r < 0) {
                        requests_free(requests, i);
                        return r;
                }
                requests[i] = (HttpRequest){ .method = method, .path = path };
        }

        *ret_requests = requests;
        return 0;
}

/* In all versions, only the message distinguishes this from other errors (api/units/read.c). */
static bool reports_damage(const HttpRequest *request) {
        return request->status == HTTP_STATUS_INTERNAL && strstr(reply_text(request), " damaged");
}

static int api_get_units(Client *client, const StrList *names, Unit *ret_units, Diag *diag) {
        const HttpRequest *damaged = NULL;
        HttpRequest *requests;
        int r;

        r = requests_new("GET", "units", names, &requests);
        if (r < 0)
                return r;

        r = http_run(client->http, requests, names->n_items, diag);
        for (size_t i = 0; r == 0 && i < names->n_items; i++)
                if (reports_damage(&requests[i])) {
                        damaged = &requests[i];
                        ret_units[i].name = xstrdup(names->items[i]);
                } else if (requests[i].status != HTTP_STATUS_NOT_FOUND) {
                        r = api_reply_check(&requests[i], diag)
                                    ?: API_DECODE(unit_decode, &requests[i], &ret_units[i], diag);
                }
        if (r == 0 && damaged) {
                (void)api_reply_check(damaged, diag);
                r = -ENODATA;
        }

        requests_free(requests, names->n_items);
        return r;
}

int client_get_units(Client *client, const StrList *names, Unit *ret_units, Diag *diag) {
        if (client_is_local(client)) {
                local_get_units(&client->local, names, ret_units);
                return 0;
        }
        return names->n_items == 0 ? 0 : client->vtable->get_units(client, names, ret_units, diag);
}

int client_get_unit(Client *client, const char *name, Unit *ret_unit, Diag *diag) {
        assert(!ret_unit->name);

        return client_get_units(client, &(StrList){ &(char *){ (char *)name }, 1 }, ret_unit, diag);
}

/* Makes each DELETE conditional on the unit's content. */
static void requests_add_replaces(HttpRequest *requests, const StrList *replaces) {
        for (size_t i = 0; i < replaces->n_items; i++) {
                char *path = xformat("%s?replaces=%s", requests[i].path, replaces->items[i]);

                free_text(requests[i].path);
                requests[i].path = path;
        }
}

int client_delete_units(Client *client, const StrList *names, const StrList *replaces,
                        Diag *ret_diags, Diag *diag) {
        HttpRequest *requests;
        int r;

        assert(!replaces || replaces->n_items == names->n_items);

        if (names->n_items == 0)
                return 0;
        r = requests_new("DELETE", "units", names, &requests);
        if (r < 0)
                return r;

        if (replaces)
                requests_add_replaces(requests, replaces);
        r = http_run(client->http, requests, names->n_items, diag);
        for (size_t i = 0; r == 0 && i < names->n_items; i++)
                if (requests[i].status != HTTP_STATUS_NOT_FOUND)
                        (void)change_check(&requests[i], &ret_diags[i]);

        requests_free(requests, names->n_items);
        return r;
}

int client_put_verdicts(Client *client, const StrList *names, const VersionVerdict *verdicts,
                        Diag *diag) {
        _cleanup_(freep) Buf *bodies = xcalloc(names->n_items, sizeof(*bodies));
        HttpRequest *requests = NULL;
        int r;

        if (names->n_items == 0)
                return 0;
        r = requests_new("PUT", "versions", names, &requests);
        if (r < 0)
                return r;
        for (size_t i = 0; r == 0 && i < names->n_items; i++) {
                bodies[i] = buf_make(BODY_MAX_BYTES);
                r = version_verdict_encode(&verdicts[i], &bodies[i]);
                requests[i].body = bodies[i].data;
                requests[i].n_body_bytes = bodies[i].n_bytes;
        }
        if (r == 0)
                r = http_run(client->http, requests, names->n_items, diag);
        for (size_t i = 0; i < names->n_items; i++) {
                if (r == 0 && requests[i].status != HTTP_STATUS_NOT_FOUND &&
                    requests[i].status != HTTP_STATUS_BAD_METHOD)
                        r = api_reply_check(&requests[i], diag);
                buf_done(&bodies[i]);
        }
        requests_free(requests, names->n_items);
        return r;
}

/* --- other routes --- */

/* When the server refuses a request for several units, its message is "NAME: <message>". If the
 * message itself names the unit (section 4.6 of tests/compatibility.md), this drops the prefix.
 * `text` starts at the server's message. */
static void drop_repeated_name(const Unit *units, size_t n_units, char *text) {
        for (size_t i = 0; i < n_units; i++) {
                size_t n = strlen(units[i].name);

                if (strncmp(text, units[i].name, n) != 0 || strncmp(text + n, ": ", 2) != 0)
                        continue;
                if (strstr(text + n + 2, units[i].name))
                        memmove(text, text + n + 2, strlen(text + n + 2) + 1);
                return;
        }
}

/* Finds the server's message within "googleapi: Error 400: <message>". */
static char *message_within(Diag *diag) {
        char *mark = strstr(diag->message, ": ");

        mark = mark ? strstr(mark + 2, ": ") : NULL;
        return mark ? mark + 2 : diag->message;
}

/* Writes the body of POST units. New content is sent with the name of its author. */
static int encode_units(const Client *client, const Unit *units, size_t n_units, Buf *body) {
        _cleanup_(freep) Unit *signed_units = xcalloc(n_units, sizeof(*signed_units));
        const Page page = { .units = signed_units, .n_units = n_units };

        for (size_t i = 0; i < n_units; i++) {
                signed_units[i] = units[i];
                if (units[i].options && !units[i].by)
                        signed_units[i].by = client->author;
        }
        return page_encode(&page, body);
}

int client_set_units(Client *client, const Unit *units, size_t n_units, Diag *diag) {
        _cleanup_(buf_done) Buf body = buf_make(BODY_MAX_BYTES);
        _cleanup_(client_call_done) ClientCall call = { "POST", "units" };
        Diag local = { 0 };
        int r;

        if (n_units == 0)
                return 0;
        r = encode_units(client, units, n_units, &body);
        if (r == -ENOBUFS)
                return diag_set(
                        diag, -E2BIG,
                        "the files of the %zu units are more than one request can hold, which is %d MiB: name fewer at a time",
                        n_units, BODY_MAX_BYTES / (1024 * 1024));
        if (r < 0)
                return r;

        r = attached_send(client, units, n_units, diag);
        if (r < 0)
                return r;
        call.request = (HttpRequest){ .body = body.data, .n_body_bytes = body.n_bytes };
        r = client_call_send(client, &call, &local);
        if (r == 0) {
                r = change_check(&call.request, &local);
                if (r < 0)
                        drop_repeated_name(units, n_units, message_within(&local));
        }
        return r < 0 && local.message[0] ? diag_set(diag, r, "%s", local.message) : r;
}

int client_read_events(Client *client, const EventsQuery *query, ClientListener *listener,
                       Diag *diag) {
        return client->vtable->read_events(client, query, listener, diag);
}

int client_get_versions(Client *client, const char *unit, UnitVersions *ret_versions, Diag *diag) {
        _cleanup_(client_call_done)
                ClientCall call = { "GET", "versions", unit, .feature = FEATURE_VERSIONS };
        _cleanup_(freep) const char *message = NULL;
        int r = client_call_run(client, &call, diag);

        if (r == -EOPNOTSUPP && (message = api_error_message(&call.request)))
                return diag_set(diag, -ENOENT, "there is no unit %s", unit);
        return r < 0 ? r : API_DECODE(unit_versions_decode, &call.request, ret_versions, diag);
}

int client_retained(Client *client, PauseRecord *ret_retained, Diag *diag) {
        _cleanup_(client_call_done) ClientCall call = { "GET", "evictions" };
        int r;

        if (client_is_local(client))
                return 0;
        r = client_call_send(client, &call, diag);
        if (r < 0 || call.request.status == HTTP_STATUS_NOT_FOUND)
                return r;
        r = api_reply_check(&call.request, diag);
        return r < 0 ? r : API_DECODE(pause_record_decode, &call.request, ret_retained, diag);
}

int client_evict(Client *client, const char *machine, Diag *diag) {
        _cleanup_(client_call_done) ClientCall call = { "PUT", "evictions", machine };
        int r = client_call_send(client, &call, diag);

        return r < 0 ? r : change_check(&call.request, diag);
}

int client_memory(Client *client, Usages *ret_usages, Diag *diag) {
        _cleanup_(client_call_done)
                ClientCall call = { "GET", client_is_local(client) ? "local/memory" : "memory",
                                    .feature = FEATURE_MEMORY, .request.is_slow = true };
        int r = client_call_run(client, &call, diag);

        if (r == 0)
                r = API_DECODE(usages_decode, &call.request, ret_usages, diag);
        usages_sort(ret_usages);
        return r;
}

typedef struct Reading {
        HttpStream stream;
        HttpRequest request;
        int (*on_tick)(void *userdata);
        void *userdata;
} Reading;

static int reading_on_bytes(HttpStream *stream, const char *bytes, size_t n_bytes) {
        return buf_append(&container_of(stream, Reading, stream)->request.reply, bytes, n_bytes);
}

static int reading_on_tick(HttpStream *stream) {
        const Reading *reading = container_of(stream, Reading, stream);

        return reading->on_tick(reading->userdata);
}

int client_measure(Client *client, int (*on_tick)(void *userdata), void *userdata,
                   Usages *ret_usages, Diag *diag) {
        Reading reading = { { reading_on_bytes, reading_on_tick },
                            { .method = "GET", .path = "/fleet/v1/memory", .is_slow = true },
                            on_tick,
                            userdata };
        int r = http_stream(client->http, &reading.request, &reading.stream, diag);

        if (r == 0)
                r = reading.request.status == HTTP_STATUS_NOT_FOUND
                            ? feature_unsupported(FEATURE_MEMORY, diag)
                            : api_reply_check(&reading.request, diag);
        if (r == 0)
                r = API_DECODE(usages_decode, &reading.request, ret_usages, diag);
        usages_sort(ret_usages);
        buf_done(&reading.request.reply);
        return r;
}

int client_announced(Client *client, EndpointList *ret_list, Diag *diag) {
        _cleanup_(client_call_done)
                ClientCall call = { "GET", "endpoints", .feature = FEATURE_SERVICES };
        int r = client_call_run(client, &call, diag);

        return r < 0 ? r : API_DECODE(endpoint_list_decode, &call.request, ret_list, diag);
}

static int get_backup_page(const char *query, Buf *page, void *client, Diag *diag) {
        _cleanup_(client_call_done)
                ClientCall call = { "GET", "backup", .query = query, .feature = FEATURE_BACKUPS,
                                    .request.is_slow = true };
        int r = client_call_run(client, &call, diag);

        if (r < 0)
                return call.request.status == HTTP_STATUS_GONE ? -ESTALE : r;
        buf_done(page);
        *page = call.request.reply;
        call.request.reply = (Buf){ 0 };
        return 0;
}

int client_backup(Client *client, const char *path, bool replaces, BackupHead *ret_head,
                  Diag *diag) {
        return backup_from_pages(&(BackupSource){ get_backup_page, .userdata = client }, path,
                                 replaces, ret_head, diag);
}

int client_doctor(Client *client, DoctorOutcome *ret_outcome, Diag *diag) {
        _cleanup_(client_call_done) ClientCall call = { "GET", "doctor", .request.is_slow = true };
        int r = client_call_run(client, &call, diag);

        return r < 0 ? r : API_DECODE(doctor_outcome_decode, &call.request, ret_outcome, diag);
}

/* --- the client --- */

static int api_send(Client *client, HttpRequest *request, Diag *diag) {
        return http_run(client->http, request, 1, diag);
}

Client *client_free(Client *client) {
        if (!client)
                return NULL;
        http_free(client->http);
        free(client->author);
        page_done(&client->local);
        strlist_done(&client->missed);
        free(client);
        return NULL;
}

/* fleet 1.0 also had a driver that talked to etcd directly. Here only fleetd talks to the store. */
static int driver_check(const char *driver, Diag *diag) {
        if (streq(driver, "API"))
                return 0;
        if (streq(driver, "etcd"))
                return diag_set(
                        diag, -EINVAL,
                        "the driver \"etcd\" is gone, only fleetd talks to etcd: leave --driver and FLEETCTL_DRIVER out, and name the API of a machine with --endpoint or FLEETCTL_ENDPOINT");
        return diag_set(diag, -EINVAL, "unrecognized driver \"%s\": the only one is API", driver);
}

/* For the history of a cluster that does not know its clients. */
static void name_author(Client *client) {
        char header[sizeof("Fleet-Author: ") + VERSION_BY_MAX_BYTES];

        client->author = author_name();
        (void)snprintf(header, sizeof(header), "Fleet-Author: %s", client->author);
        for (char *c = header; *c; c++)
                if (iscntrl((unsigned char)*c))
                        *c = '?';
        http_add_header(client->http, header);
}

int client_new(const Options *options, HttpTunnel *relay, Client **ret_client, Diag *diag) {
        static const ClientVtable vtable = { api_get_units, api_read_events, api_send };
        _cleanup_(client_freep) Client *client = xcalloc(1, sizeof(*client));
        int r = driver_check(options->driver, diag);

        if (r == 0)
                r = http_new(options, relay, &client->http, diag);
        if (r == 0)
                name_author(client);
        if (r < 0)
                return r;

        client->vtable = &vtable;
        client->resume_ms = options->request_timeout_ms * RESUME_FACTOR;
        *ret_client = TAKE(client);
        return 0;
}

int lines_split(Buf *line, const char *bytes, size_t n_bytes, int (*on_line)(Buf *line)) {
        const char *end;

        while ((end = memchr(bytes, '\n', n_bytes))) {
                size_t n = (size_t)(end - bytes);
                int r = buf_append(line, bytes, n);

                if (r == 0)
                        r = on_line(line);
                if (r != 0)
                        return r;
                buf_clear(line);
                bytes += n + 1;
                n_bytes -= n + 1;
        }
        return buf_append(line, bytes, n_bytes);
}
