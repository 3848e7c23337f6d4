/* SPDX-License-Identifier: Apache-2.0 */

/* The client for the HTTP API (docs/reference/api.md, section 4 of tests/compatibility.md): paths, JSON
 * bodies and the messages for refused requests.
 *
 * Reading or destroying many units takes one request per unit, sent in parallel. Changing many units
 * takes a single request, because only that is all or nothing; their attached files are uploaded
 * first. Waits are in wait.c, lists in lists.c. */

#include "fleetctl/client/api.h"

#include <assert.h>
#include <ctype.h>
#include <inttypes.h>
#include <pwd.h>
#include <stdio.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "lib/backup/file.h"
#include "lib/base/buf.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/model/record/updates/versions.h"
#include "lib/unit/options/attached.h"

enum {
        BODY_MAX_BYTES = 4 * 1024 * 1024, /* of one request (docs/reference/api.md) */
        RESUME_FACTOR = 10, /* times --request-timeout: a restart takes longer than a reply */
};

/* Who runs fleetctl, as the history shows it: "anna@laptop". Under sudo(8), the user who ran sudo. */
static char *author_name(void) {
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

void api_append_parameter(Buf *path, const char *name, const char *value) {
        xbuf_append_string(path, name);
        must(buf_append_encoded(path, value, "-._~")); /* unreserved in RFC 3986 */
}

/* `name` and `query` may be NULL. The caller frees the path. */
static char *path_make(const char *route, const char *name, const char *query) {
        Buf path = xbuf_make();

        xbuf_printf(&path, "/fleet/v1/%s", route);
        if (name)
                api_append_parameter(&path, "/", name);
        xbuf_append_string(&path, query ?: "");
        return path.data;
}

/* Returns `separator` plus "update=N&term=N", which the caller frees; NULL if no update is owned. */
static char *owner_query(const Client *client, const char *separator) {
        const ClientOwner *owner = &client->owner;

        if (owner->update == 0)
                return NULL;
        return xformat("%supdate=%" PRIu32 "&term=%" PRIu64, separator, owner->update, owner->term);
}

/* --- replies --- */

static const char *reply_text(const HttpRequest *request) {
        return request->reply.data ?: "";
}

static bool has_screen;

void client_speak_plainly(void) {
        has_screen = true;
}

/* Scripts match the words of fleet 1.0, which knew only etcd. A person gets plain ones. */
static bool is_read_by_person(void) {
        return has_screen || isatty(STDERR_FILENO);
}

static const char *error_prefix(void) {
        return is_read_by_person() ? "" : "googleapi: ";
}

ApiRefusal api_refusal(const HttpRequest *request) {
        static const char no_store[] = "fleet server unable to communicate with etcd";
        _cleanup_(freep) const char *message = NULL;
        ApiRefusal refusal = { 0 };

        if (request->status / 100 != 2)
                (void)error_decode(reply_text(request), request->reply.n_bytes, &refusal.code,
                                   &message);
        (void)snprintf(refusal.message, sizeof(refusal.message), "%s", message ?: "");
        /* The API has no error code for an unreachable store, only the message of fleet 1.0, which
         * does not say what to do. */
        refusal.lacks_store = streq(refusal.message, no_store);
        if (is_read_by_person() && message && begins_with(message, no_store))
                (void)snprintf(refusal.message, sizeof(refusal.message),
                               "fleetd cannot reach the cluster's store%s",
                               message + strlen(no_store));
        refusal.advice = refusal.lacks_store ? "; see: fleetctl doctor" : "";
        return refusal;
}

static int refusal_report(const ApiRefusal *refusal, int error, Diag *diag) {
        return diag_set(diag, error, "%sError %d: %s%s", error_prefix(), refusal->code,
                        refusal->message, refusal->advice);
}

int api_reply_check(const HttpRequest *request, Diag *diag) {
        const int error = request->status == HTTP_STATUS_UNAVAILABLE ? -EAGAIN : -EREMOTEIO;
        const ApiRefusal refusal = api_refusal(request);

        if (request->status / 100 == 2)
                return 0;
        if (*refusal.message)
                return refusal_report(&refusal, error, diag);
        return diag_set(diag, error, "%sgot HTTP response code %ld with body: %s", error_prefix(),
                        request->status, reply_text(request));
}

/* Does the reply leave it open whether the change was made (docs/reference/api.md)? */
static bool leaves_doubt(const HttpRequest *request) {
        return request->status == HTTP_STATUS_UNAVAILABLE && !request->was_turned_away;
}

static void append_doubt(Diag *diag) {
        const Diag refusal = diag ? *diag : (Diag){ 0 };

        diag_set(diag, 0, "%s; %s", refusal.message, http_in_doubt);
}

int api_not_understood(const HttpRequest *request, int error, Diag *diag) {
        if (error != -EBADMSG)
                return error;
        return diag_wrap(diag, error, "the reply to %s %s is not what the fleet API sends",
                         request->method, request->path);
}

static int reply_decode(const HttpRequest *request, const Schema *schema, void *ret_value,
                        Diag *diag) {
        int r = schema_decode(schema, reply_text(request), request->reply.n_bytes, ret_value, diag);

        return api_not_understood(request, r, diag);
}

/* --- one request --- */

static int call_take_reply(ClientCall *call, HttpRequest *request, Diag *diag) {
        int r = api_reply_check(request, diag);

        call->refusal = api_refusal(request);
        call->is_in_doubt = call->is_change && leaves_doubt(request);
        if (call->is_in_doubt)
                append_doubt(diag);
        if (call->feature != FEATURE_NONE && request->status == HTTP_STATUS_NOT_FOUND)
                return feature_unsupported(call->feature, diag);
        if (r < 0 || (call->reads_only_200 && request->status != HTTP_STATUS_OK))
                return r;

        if (call->reply) {
                buf_done(call->reply);
                *call->reply = request->reply;
                request->reply = (Buf){ 0 };
        }
        return call->reads.schema
                       ? reply_decode(request, call->reads.schema, call->reads.value, diag)
                       : 0;
}

int client_call(Client *client, ClientCall *call, Diag *diag) {
        _cleanup_(freep) char *owner = call->is_owned ? owner_query(client, "?") : NULL;
        _cleanup_(freep) char *path = path_make(call->route, call->name, owner ?: call->query);
        _cleanup_(buf_done) Buf json = buf_make(BODY_MAX_BYTES);
        int r = call->sends.schema ? schema_append(call->sends.schema, call->sends.value, &json)
                                   : 0;
        HttpRequest request = { .method = call->method,
                                .path = path,
                                .body = json.data ?: call->body,
                                .n_body_bytes = json.n_bytes ?: call->n_body_bytes,
                                .is_slow = call->is_slow,
                                .on_reply = call->on_reply,
                                .on_tick = client->on_tick,
                                .userdata = client->on_tick_userdata };

        if (r == 0)
                r = strlen(path) > PATH_MAX_BYTES ? -ENOBUFS
                                                  : client->vtable->send(client, &request, diag);
        call->status = request.status;
        call->refusal = (ApiRefusal){ 0 };
        if (r == 0)
                r = call_take_reply(call, &request, diag);
        if (call->is_owned && call->status == HTTP_STATUS_GONE) {
                client->owner.is_lost = true;
                r = diag_set(diag, -ECANCELED, "%s", call->refusal.message);
        }
        client->lacks_store = call->refusal.lacks_store;
        buf_done(&request.reply);
        return r;
}

/* --- a request for each unit --- */

/* The requests own their paths and bodies. */
typedef struct Requests {
        HttpRequest *items;
        size_t n_items;
} Requests;

static void requests_done(Requests *requests) {
        FOREACH_IN_ARRAY (HttpRequest, request, requests->items, requests->n_items) {
                free_text(request->path);
                free_text(request->body);
                buf_done(&request->reply);
        }
        free(requests->items);
}

static HttpRequest *requests_add(Requests *requests, const char *method, const char *route,
                                 const char *name, const char *query) {
        HttpRequest *request = XARRAY_APPEND(requests->items, requests->n_items);

        *request = (HttpRequest){ .method = method, .path = path_make(route, name, query) };
        return request;
}

static int requests_run(Client *client, Requests *requests, Diag *diag) {
        for (size_t i = 0; i < requests->n_items; i++)
                if (strlen(requests->items[i].path) > PATH_MAX_BYTES)
                        return -ENAMETOOLONG;
        return http_run(client->http, requests->items, requests->n_items, diag);
}

/* Is the unit damaged in the store? In all versions, only the message says so (api/units/read.c). */
static bool reports_damage(const HttpRequest *request) {
        return request->status == HTTP_STATUS_INTERNAL && strstr(reply_text(request), " damaged");
}

static int api_get_units(Client *client, const StrList *names, Unit *ret_units, Diag *diag) {
        _cleanup_(requests_done) Requests requests = { 0 };
        const HttpRequest *damaged = NULL;
        int r;

        for (size_t i = 0; i < names->n_items; i++)
                (void)requests_add(&requests, "GET", "units", names->items[i], NULL);
        r = requests_run(client, &requests, diag);
        for (size_t i = 0; r == 0 && i < requests.n_items; i++) {
                const HttpRequest *request = &requests.items[i];

                if (reports_damage(request)) {
                        damaged = request;
                        ret_units[i].name = xstrdup(names->items[i]);
                } else if (request->status != HTTP_STATUS_NOT_FOUND) {
                        r = api_reply_check(request, diag)
                                    ?: reply_decode(request, &unit_schema, &ret_units[i], diag);
                }
        }
        if (r < 0 || !damaged)
                return r;
        (void)api_reply_check(damaged, diag);
        return -ENODATA;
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

int client_delete_units(Client *client, const StrList *names, const StrList *replaces,
                        Diag *ret_diags, Diag *diag) {
        _cleanup_(requests_done) Requests requests = { 0 };
        _cleanup_(freep) char *owner = owner_query(client, "&") ?: xstrdup("");
        int r;

        assert(!replaces || replaces->n_items == names->n_items);

        for (size_t i = 0; i < names->n_items; i++) {
                _cleanup_(freep) char *query =
                        replaces ? xformat("?replaces=%s%s", replaces->items[i], owner) : NULL;

                (void)requests_add(&requests, "DELETE", "units", names->items[i], query);
        }
        r = requests_run(client, &requests, diag);
        for (size_t i = 0; r == 0 && i < requests.n_items; i++) {
                if (requests.items[i].status != HTTP_STATUS_NOT_FOUND)
                        (void)api_reply_check(&requests.items[i], &ret_diags[i]);
                client->owner.is_lost |= requests.items[i].status == HTTP_STATUS_GONE;
                if (leaves_doubt(&requests.items[i]))
                        append_doubt(&ret_diags[i]);
        }
        return r;
}

int client_put_verdicts(Client *client, const StrList *names, const VersionVerdict *verdicts,
                        Diag *diag) {
        _cleanup_(requests_done) Requests requests = { 0 };
        _cleanup_(freep) char *owner = owner_query(client, "?");
        int r;

        for (size_t i = 0; i < names->n_items; i++) {
                HttpRequest *request = requests_add(&requests, "PUT", "versions", names->items[i],
                                                    owner);
                Buf body = xbuf_make();

                must(version_verdict_encode(&verdicts[i], &body));
                request->body = body.data;
                request->n_body_bytes = body.n_bytes;
        }
        r = requests_run(client, &requests, diag);
        /* If the update has another owner now, the next write of its record reports that. */
        FOREACH_IN_ARRAY (const HttpRequest, request, requests.items, requests.n_items)
                if (r == 0 && request->status != HTTP_STATUS_NOT_FOUND &&
                    request->status != HTTP_STATUS_GONE)
                        r = api_reply_check(request, diag);
        return r;
}

/* --- attached files --- */

static int attached_send(Client *client, const char *source, const char *hash, Diag *diag) {
        ClientCall call = { "PUT", "files", hash };
        _cleanup_(freep) char *text = NULL;
        char found[UNIT_HASH_BYTES];
        int r = file_read(source, ATTACHED_MAX_BYTES, &text, &call.n_body_bytes);

        if (r < 0)
                return diag_set(diag, r, "cannot read %.300s: %s", source, strerror(-r));
        unit_text_hash(text, call.n_body_bytes, found);
        if (!streq(found, hash))
                return diag_set(diag, -ESTALE, "%.300s has just been changed: try again", source);

        call.body = text;
        return client_call(client, &call, diag);
}

int client_put_file(Client *client, const Buf *content, char ret_hash[UNIT_HASH_BYTES],
                    Diag *diag) {
        ClientCall call = { "PUT", "files", ret_hash, .body = content->data,
                            .n_body_bytes = content->n_bytes };
        int r;

        unit_text_hash(content->data, content->n_bytes, ret_hash);
        r = client_call(client, &call, diag);
        return call.status == HTTP_STATUS_FORBIDDEN ? -EPERM : r;
}

int attached_send_all(Client *client, const Unit *units, size_t n_units, Diag *diag) {
        _cleanup_(strlist_done) StrList sent = { 0 };
        int r = 0;

        FOREACH_IN_ARRAY (const Unit, unit, units, n_units)
                for (size_t i = 0; r == 0 && unit->options && i < unit->options->n_options; i++) {
                        const UnitOption *option = &unit->options->options[i];
                        AttachedFile attached;

                        if (!option->source || attached_read(option, &attached, NULL) < 0 ||
                            strlist_has(&sent, attached.hash))
                                continue;
                        r = attached_send(client, option->source, attached.hash, diag);
                        xstrlist_add(&sent, attached.hash);
                }
        return r;
}

int attached_fetch(Client *client, const char *hash, Buf *ret_content, Diag *diag) {
        ClientCall call = { "GET", "files", hash, .reply = ret_content };
        char found[UNIT_HASH_BYTES];
        int r = client_call(client, &call, diag);

        if (r == -EREMOTEIO &&
            (call.status == HTTP_STATUS_FORBIDDEN || call.status == HTTP_STATUS_NOT_FOUND))
                return diag_set(diag, call.status == HTTP_STATUS_FORBIDDEN ? -EPERM : -ENOENT, "%s",
                                *call.refusal.message ? call.refusal.message
                                                      : "the server does not send the file");
        if (r < 0)
                return r;

        unit_text_hash(ret_content->data ?: "", ret_content->n_bytes, found);
        if (!streq(found, hash))
                return diag_set(diag, -EBADMSG, "the server sent another content for the file %s",
                                hash);
        return 0;
}

/* --- other routes --- */

/* The server refuses a request for several units with "NAME: <message>". If the message itself names
 * the unit (section 4.6 of tests/compatibility.md), this drops the prefix and returns true. */
static bool drop_repeated_name(const Unit *units, size_t n_units, char *text) {
        for (size_t i = 0; i < n_units; i++) {
                size_t n = strlen(units[i].name);

                if (strncmp(text, units[i].name, n) == 0 && begins_with(text + n, ": ") &&
                    strstr(text + n + 2, units[i].name)) {
                        memmove(text, text + n + 2, strlen(text + n + 2) + 1);
                        return true;
                }
        }
        return false;
}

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

/* Lists leave out damaged units, so a command may try to create one. The API takes that for a race. */
static void explain_if_damaged(Client *client, const Unit *units, size_t n_units, Diag *diag) {
        _cleanup_(freep) Unit *stored = xcalloc(n_units, sizeof(*stored));
        _cleanup_(strlist_done) StrList names = { 0 };
        Diag damage = { 0 };

        for (size_t i = 0; i < n_units; i++)
                if (streq_optional(units[i].replaces, "none"))
                        xstrlist_add(&names, units[i].name);
        if (names.n_items > 0 && api_get_units(client, &names, stored, &damage) == -ENODATA && diag)
                *diag = damage;
        for (size_t i = 0; i < names.n_items; i++)
                unit_done(&stored[i]);
}

int client_set_units(Client *client, const Unit *units, size_t n_units, Diag *diag) {
        _cleanup_(buf_done) Buf body = buf_make(BODY_MAX_BYTES);
        ClientCall call = { "POST", "units", .is_change = true, .is_owned = true };
        int r;

        if (n_units == 0)
                return 0;
        r = encode_units(client, units, n_units, &body);
        if (r == -ENOBUFS)
                return diag_set(
                        diag, -E2BIG,
                        "the files of the %zu units are more than one request can hold, which is %d MiB: name fewer at a time",
                        n_units, BODY_MAX_BYTES / (1024 * 1024));

        call.body = body.data;
        call.n_body_bytes = body.n_bytes;
        r = r ?: attached_send_all(client, units, n_units, diag) ?: client_call(client, &call, diag);
        if (drop_repeated_name(units, n_units, call.refusal.message)) {
                (void)refusal_report(&call.refusal, r, diag);
                if (call.is_in_doubt)
                        append_doubt(diag);
        }
        if (call.status == HTTP_STATUS_CONFLICT && !call.is_in_doubt)
                explain_if_damaged(client, units, n_units, diag);
        return r;
}

int client_read_events(Client *client, const EventsQuery *query, ClientListener *listener,
                       Diag *diag) {
        return client->vtable->read_events(client, query, listener, diag);
}

int client_get_versions(Client *client, const char *unit, UnitVersions *ret_versions, Diag *diag) {
        ClientCall call = { "GET", "versions", unit,
                            .reads = { &unit_versions_schema, ret_versions } };
        int r = client_call(client, &call, diag);

        if (call.status == HTTP_STATUS_NOT_FOUND && *call.refusal.message)
                return diag_set(diag, -ENOENT, "there is no unit %s", unit);
        return r;
}

int client_retained(Client *client, PauseRecord *ret_retained, Diag *diag) {
        ClientCall call = { "GET", "evictions", .reads = { &pause_record_schema, ret_retained } };
        int r = client_is_local(client) ? 0 : client_call(client, &call, diag);

        return r == -EREMOTEIO && call.status == HTTP_STATUS_NOT_FOUND ? api_tolerate(0, diag) : r;
}

int client_evict(Client *client, const char *machine, Diag *diag) {
        return client_call(client, &(ClientCall){ "PUT", "evictions", machine, .is_change = true },
                           diag);
}

int client_memory(Client *client, Usages *ret_usages, Diag *diag) {
        ClientCall call = { "GET", client_is_local(client) ? "local/memory" : "memory",
                            .is_slow = true, .reads = { &usages_schema, ret_usages } };
        int r = client_call(client, &call, diag);

        usages_sort(ret_usages);
        return r;
}

int client_announced(Client *client, EndpointList *ret_list, Diag *diag) {
        ClientCall call = { "GET", "endpoints", .reads = { &endpoint_list_schema, ret_list } };

        return client_call(client, &call, diag);
}

int client_domains(Client *client, DomainsRecord *ret_list, Diag *diag) {
        ClientCall call = { "GET", "domains", .reads = { &domains_record_schema, ret_list } };

        return client_call(client, &call, diag);
}

static int get_backup_page(const char *query, Buf *page, void *client, Diag *diag) {
        ClientCall call = { "GET", "backup", .query = query, .is_slow = true, .reply = page };
        int r = client_call(client, &call, diag);

        return r < 0 && call.status == HTTP_STATUS_GONE ? -ESTALE : r;
}

int client_backup(Client *client, const char *path, bool replaces, BackupHead *ret_head,
                  Diag *diag) {
        return backup_from_pages(&(BackupSource){ get_backup_page, .userdata = client }, path,
                                 replaces, ret_head, diag);
}

int client_doctor(Client *client, bool is_quick, void (*on_reply)(Buf *reply),
                  DoctorOutcome *ret_outcome, Diag *diag) {
        ClientCall call = { "GET",
                            "doctor",
                            .query = is_quick ? "?quick=true" : "?progress=true",
                            .is_slow = true,
                            .on_reply = on_reply,
                            .reads = { &doctor_outcome_schema, ret_outcome } };
        /* The checks may wait for the store. This probe does not, so it finds a hung daemon sooner. */
        ClientCall probe = { "GET", "openapi" };
        const int r = is_quick ? client_call(client, &probe, diag) : 0;

        return r < 0 && probe.status == 0 ? r : client_call(client, &call, diag);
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

static void add_name_header(Client *client, const char *field, const char *name) {
        _cleanup_(freep) char *header = xformat("%s: %.*s", field, VERSION_BY_MAX_BYTES, name);

        for (char *c = header; *c; c++)
                if (iscntrl((unsigned char)*c))
                        *c = '?';
        http_add_header(client->http, header);
}

/* Sends the user's name with changes, for the history of a cluster that cannot identify clients. */
static void name_author(Client *client) {
        client->author = author_name();
        add_name_header(client, "Fleet-Author", client->author);
}

void client_act_for(Client *client, const char *user) {
        add_name_header(client, "Fleet-For", user);
}

int client_new(const Options *options, HttpTunnel *relay, Client **ret_client, Diag *diag) {
        static const ClientVtable vtable = { api_get_units, api_read_events, api_send };
        _cleanup_(client_freep) Client *client = xcalloc(1, sizeof(*client));
        int r = driver_check(options->driver, diag)
                        ?: http_new(options, relay, &client->http, diag);

        if (r < 0)
                return r;

        name_author(client);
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
