/* SPDX-License-Identifier: Apache-2.0 */

/* Calls: their life cycle, their steps and retries, and every reply of the API.
 *
 * A call is linked in the API from beginning to end. It ends only in api_call_end(): after it was
 * answered, or, if it was cancelled, when the last operation in flight has ended. Failures that a
 * step does not handle itself are turned into an answer here, so that all handlers fail alike.
 */

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>

#include "api/api-private.h"
#include "api/maintenance/members.h"
#include "api/scope.h"
#include "lib/base/text.h"
#include "lib/model/entity/entity.h"
#include "lib/unit/options/secret.h"
#include "lib/unit/unit-name.h"

static const char json_type[] = "application/json";

/* Answers */

/* Counts an answer with this status for the metrics. */
static void count_reply(Api *api, const HttpExchange *exchange, int status) {
        size_t class = (size_t)status / 100 - 2;

        if (class < API_STATUS_CLASSES)
                api->n_replies[http_exchange_tag(exchange)][class]++;
}

void api_reply_bytes(Api *api, HttpExchange *exchange, int status, const char *content_type,
                     const Buf *body) {
        count_reply(api, exchange, status);
        http_reply(exchange, status, content_type, body);
}

void api_call_begin_lines(ApiCall *call) {
        count_reply(call->api, call->exchange, 200);
        http_reply_begin(call->exchange, 200, "application/x-ndjson");
}

static void reply_message(Api *api, HttpExchange *exchange, int status, const char *message) {
        _cleanup_(buf_done) Buf body = buf_make(API_REPLY_MAX_BYTES);

        /* Without memory for the body, the status alone is sent. */
        (void)error_encode(status, message, &body);
        api_reply_bytes(api, exchange, status, json_type, &body);
}

__attribute__((format(printf, 4, 0))) static void reply_formatted(Api *api, HttpExchange *exchange,
                                                                  int status, const char *format,
                                                                  va_list arguments) {
        char message[4096];

        (void)vsnprintf(message, sizeof(message), format, arguments);
        reply_message(api, exchange, status, message);
}

void api_reply_error(Api *api, HttpExchange *exchange, int status, const char *format, ...) {
        va_list arguments;

        va_start(arguments, format);
        reply_formatted(api, exchange, status, format, arguments);
        va_end(arguments);
}

void api_reply_unavailable(Api *api, HttpExchange *exchange) {
        http_exchange_hide_server(exchange);
        reply_message(api, exchange, 503, API_UNAVAILABLE);
}

void api_reply_failure(Api *api, HttpExchange *exchange, int status) {
        switch (status) {
        case REGISTRY_E_UNREACHABLE:
        case REGISTRY_E_UNKNOWN:
        case -ESHUTDOWN:
                api_reply_unavailable(api, exchange);
                return;
        case REGISTRY_E_COMPACTED:
                reply_message(
                        api, exchange, 410,
                        "the list changed too long ago to continue it: begin again without nextPageToken");
                return;
        case REGISTRY_E_CONFLICT:
                reply_message(api, exchange, 503,
                              "the request kept conflicting with concurrent changes: try again");
                return;
        case REGISTRY_E_TOO_LARGE:
        case -E2BIG:
        case -ENOBUFS:
                reply_message(api, exchange, 413,
                              "more than one transaction of the store can hold");
                return;
        default:
                reply_message(api, exchange, 500, registry_outcome_to_string(status));
        }
}

bool api_type_is_json(const char *content_type) {
        size_t n_bytes = strcspn(content_type, ";");

        while (n_bytes > 0 &&
               (content_type[n_bytes - 1] == ' ' || content_type[n_bytes - 1] == '\t'))
                n_bytes--;
        return n_bytes == sizeof(json_type) - 1 &&
               strncasecmp(content_type, json_type, n_bytes) == 0;
}

/* Checks */

bool api_call_check_type(ApiCall *call) {
        unsigned n = http_exchange_count_header(call->exchange, "Content-Type");

        if (n != 1)
                api_call_error(call, 415, "expected 1 Content-Type, got %u", n);
        else if (!api_type_is_json(http_exchange_header(call->exchange, "Content-Type")))
                api_call_error(call, 415, "only acceptable Content-Type is application/json");
        else
                return true;
        return false;
}

bool api_call_check_unit(ApiCall *call) {
        if (unit_name_check(call->name, NULL) == 0)
                return true;
        api_call_error(call, 404, "unit does not exist");
        return false;
}

bool api_call_check_machine(ApiCall *call) {
        if (record_machine_id_is_valid(call->name))
                return true;
        api_call_error(call, 400, "this is not the ID of a machine");
        return false;
}

bool api_call_check_set(ApiCall *call) {
        if (unit_set_is_valid(call->name))
                return true;
        api_call_error(call, 400,
                       "invalid name of a set: it must have at most %d letters, digits and \"-_.\"",
                       UNIT_SET_MAX_BYTES);
        return false;
}

bool api_call_decode(ApiCall *call, const Schema *schema, void *ret_value) {
        Diag diag = { 0 };
        size_t n_bytes;
        const char *body = http_exchange_body(call->exchange, &n_bytes);
        int r = schema_decode_body(schema, body, n_bytes, ret_value, &diag);

        http_exchange_drop_body(call->exchange);
        if (r == -EBADMSG)
                api_call_error(call, 400, "unable to decode body: %s", diag.message);
        else if (r == -E2BIG && *diag.message)
                api_call_error(call, 413, "%s", diag.message);
        else if (r < 0)
                api_call_give_up(call, r);
        return r == 0;
}

bool api_call_decode_json(ApiCall *call, const Schema *schema, void *ret_value) {
        return api_call_check_type(call) && api_call_decode(call, schema, ret_value);
}

size_t api_call_body_bytes(const ApiCall *call) {
        size_t n_bytes;

        (void)http_exchange_body(call->exchange, &n_bytes);
        return n_bytes;
}

/* Life cycle */

static void on_client_gone(HttpExchange *, void *userdata) {
        ApiCall *call = userdata;

        call->exchange = NULL;
        api_call_cancel(call);
}

ApiCall *api_call_new(Api *api, HttpExchange *exchange, const ApiHandler *handler,
                      const char *name) {
        const size_t size = handler->size ?: sizeof(ApiCall),
                     n_name_bytes = name ? strlen(name) + 1 : 0;
        ApiCall *call = calloc(1, size + n_name_bytes);

        assert(size >= sizeof(*call));

        if (!call) {
                api_reply_failure(api, exchange, -ENOMEM);
                return NULL;
        }

        call->api = api;
        call->exchange = exchange;
        call->handler = handler;
        call->name = name ? memcpy((char *)call + size, name, n_name_bytes) : NULL;
        call->token_limit = api->options.token_limit;
        (void)access_user(http_exchange_peer(exchange), call->user);
        api_call_note_principal(call);
        memcpy(call->address, http_exchange_peer(exchange)->address, sizeof(call->address));
        list_append(&api->calls, &call->node);
        http_exchange_set_closed(exchange, on_client_gone, call);
        return call;
}

static bool api_call_is_busy(const ApiCall *call) {
        return registry_read_is_pending(&call->read) || registry_write_is_pending(&call->write) ||
               store_request_is_pending(&call->request) || call->fetch.n_pending > 0;
}

void api_call_end(ApiCall *call) {
        assert(!call->exchange);
        assert(!api_call_is_busy(call));

        api_call_audit(call, false);
        list_remove(&call->node);
        for (size_t i = 0; i < ELEMENTSOF(call->api->doctors); i++)
                if (call->api->doctors[i] == call)
                        call->api->doctors[i] = NULL;
        free(call->level_check);
        free_text(call->owner.by);
        api_scope_done(&call->scope);
        strlist_done(&call->machines);
        members_check_free(call->members);
        registry_write_clear(&call->write);
        if (call->handler->done)
                call->handler->done(call);
        free(call);
}

void api_call_ended_one(ApiCall *call) {
        assert(call->is_cancelled);

        if (!api_call_is_busy(call))
                api_call_end(call);
}

void api_call_cancel(ApiCall *call) {
        if (call->is_cancelled)
                return;

        call->is_cancelled = true;
        if (call->handler->cancel)
                call->handler->cancel(call);
        registry_read_cancel(&call->read);
        registry_write_cancel(&call->write);
        store_cancel(&call->request);
        api_fetch_cancel(&call->fetch);
        api_call_ended_one(call);
}

int api_call_reply_as(ApiCall *call, int status, const char *content_type, const Buf *body) {
        HttpExchange *exchange;

        api_call_audit(call, true);
        exchange = TAKE(call->exchange);
        if (exchange)
                api_reply_bytes(call->api, exchange, status, content_type, body);
        api_call_end(call);
        return 0;
}

int api_call_reply(ApiCall *call, int status, const Buf *body) {
        return api_call_reply_as(call, status, body ? json_type : NULL, body);
}

int api_call_reply_json(ApiCall *call, const char *json, size_t n_bytes) {
        /* The cast is safe: the buffer is only borrowed and read. */
        return api_call_reply(call, 200, &(Buf){ .data = (char *)json, .n_bytes = n_bytes });
}

int api_call_reply_value(ApiCall *call, const Schema *schema, const void *value) {
        _cleanup_(buf_done) Buf body = buf_make(API_REPLY_MAX_BYTES);
        int r = api_call_encode(call, schema, value, &body);

        if (r != 0)
                return r;
        return api_call_reply(call, 200, &body);
}

int api_call_error(ApiCall *call, int status, const char *format, ...) {
        HttpExchange *exchange = TAKE(call->exchange);
        va_list arguments;

        if (exchange) {
                va_start(arguments, format);
                reply_formatted(call->api, exchange, status, format, arguments);
                va_end(arguments);
        }
        api_call_end(call);
        return 0;
}

int api_call_give_up(ApiCall *call, int status) {
        HttpExchange *exchange = TAKE(call->exchange);

        if (exchange)
                api_reply_failure(call->api, exchange, status);
        api_call_end(call);
        return 0;
}

void api_call_proceed(ApiCall *call, int status) {
        while (status != 0)
                status = (call->handler->fail ?: api_call_give_up)(call, status);
}

/* Steps */

void api_call_note_page(ApiCall *call, const RegistryPage *page) {
        if (page && call->handler->is_consistent && call->revision == 0)
                call->revision = page->revision;
}

static void on_read(RegistryRead *read, int status, const RegistryPage *page) {
        ApiCall *call = container_of(read, ApiCall, read);

        api_call_note_page(call, page);
        if (call->is_cancelled)
                api_call_ended_one(call);
        else
                api_call_proceed(call, status ?: call->read_then(call, page));
}

int api_call_read(ApiCall *call, const RegistryRange *range, ApiReadStep then) {
        RegistryRange pinned = *range;

        assert(!registry_read_is_pending(&call->read));

        pinned.revision = range->revision ?: call->revision;
        call->read_then = then;
        call->read.is_awaited = !call->handler->is_slow;
        return registry_read(call->api->registry, &call->read, &pinned, on_read);
}

static int on_record(ApiCall *call, const RegistryPage *page) {
        return call->get_then(call, api_page_record(page));
}

int api_call_get(ApiCall *call, RecordKey key, ApiRecordStep then) {
        call->get_then = then;
        return api_call_read(call, &(RegistryRange){ key }, on_record);
}

int api_page_parse(const RegistryPage *page, UnitFile **file) {
        const Record *record = page->records;
        int r;

        if (page->n_records == 0 || record->is_bad)
                return 0;
        r = unit_file_parse(record->text, record->n_text_bytes, file, NULL);
        return r == -ENOMEM ? r : 0;
}

char *api_key_text(const RecordKey *key) {
        assert(key->machine || key->unit);

        if (key->dns_name)
                return text_format("%s/%s/%s", key->dns_name, key->machine, key->unit);
        if (key->machine && key->unit)
                return text_format("%s/%s", key->machine, key->unit);
        return strdup(key->machine ? key->machine : key->unit);
}

static int on_scanned(ApiCall *call, const RegistryPage *page) {
        _cleanup_(freep) char *after = NULL;
        ApiScan *scan = &call->scan;
        RegistryRange next;
        RecordKey last;
        int r = 0;

        for (size_t i = 0; r == 0 && !scan->is_stopped && i < page->n_records; i++)
                r = scan->take(call, &page->records[i]);
        if (r != 0)
                return r;
        if (scan->is_stopped || !page->more || page->n_records == 0)
                return scan->then(call);

        next = scan->range;
        last = page->records[page->n_records - 1].key;
        last.dns_name = next.key.dns_name ? NULL : last.dns_name;
        next.after = after = api_key_text(&last);
        if (!after)
                return -ENOMEM;
        return api_call_read(call, &next, on_scanned);
}

int api_call_scan(ApiCall *call, ApiScan scan) {
        assert(!scan.range.key.machine);

        call->scan = scan;
        return api_call_read(call, &scan.range, on_scanned);
}

static int take_machine(ApiCall *call, const Record *record) {
        return strlist_add(&call->machines, record->key.machine);
}

int api_call_read_machines(ApiCall *call, ApiStep then) {
        const RegistryRange range = { .key.kind = RECORD_MACHINE, .keys_only = true };

        return api_call_scan(call, (ApiScan){ range, take_machine, then });
}

static void on_write(RegistryWrite *write, int status, int64_t revision) {
        ApiCall *call = container_of(write, ApiCall, write);

        call->written = revision;
        if (call->is_cancelled)
                api_call_ended_one(call);
        else if (status == 0 || status == REGISTRY_E_CONFLICT || status == REGISTRY_E_UNKNOWN)
                api_call_proceed(call, call->write_then(call, status));
        else
                api_call_proceed(call, status);
}

int api_call_write(ApiCall *call, ApiWriteStep then) {
        assert(!registry_write_is_pending(&call->write));

        call->write_then = then;
        call->write.is_awaited = !call->handler->is_slow;
        call->change = API_CHANGE_SENT;
        return registry_write_commit(&call->write, on_write);
}

void api_call_on_request(StoreRequest *request, int status, const StoreReply *reply) {
        ApiCall *call = container_of(request, ApiCall, request);

        if (call->is_cancelled)
                api_call_ended_one(call);
        else
                api_call_proceed(call, call->request_then(call, status, reply));
}

/* Attempts */

int api_call_attempt(ApiCall *call) {
        call->n_retries = 0;
        call->revision = 0;
        return call->handler->attempt(call);
}

void api_call_begin_write(ApiCall *call) {
        char room[SECRET_VERSION_BYTES];
        const RecordKey update = { RECORD_UPDATE,
                                   .unit = secret_version_format(call->owner.update, room) };

        registry_write_begin(&call->write, call->api->registry);
        registry_write_if_open(&call->write);
        if (call->owner.update > 0)
                registry_write_if_modified_at(&call->write, update, call->owner.revision);
}

static int on_saved(ApiCall *call, int status) {
        if (status == 0)
                return call->save_then(call);
        return api_call_retry(call, status);
}

int api_call_save(ApiCall *call, ApiStep then) {
        call->save_then = then;
        return api_call_write(call, on_saved);
}

static int on_committed(ApiCall *call) {
        return api_call_reply(call, 204, NULL);
}

int api_call_commit(ApiCall *call) {
        if (registry_write_is_empty(&call->write))
                return on_committed(call);
        return api_call_save(call, on_committed);
}

int api_call_retry(ApiCall *call, int status) {
        assert(call->handler->attempt && status != 0);

        call->revision = 0;
        if (++call->n_retries < API_ATTEMPTS_MAX)
                return call->handler->attempt(call);
        return api_call_give_up(call, status);
}

int api_call_retry_if_compacted(ApiCall *call, int status) {
        if (status == REGISTRY_E_COMPACTED)
                return api_call_retry(call, REGISTRY_E_UNREACHABLE);
        return api_call_give_up(call, status);
}
