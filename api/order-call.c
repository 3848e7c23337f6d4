/* SPDX-License-Identifier: Apache-2.0 */

#include "api/order-call.h"

#include <errno.h>

#include "api/gate.h"

static OrderCall *call_of(ApiCall *base) {
        return container_of(base, OrderCall, call);
}

static void call_free(ApiCall *base) {
        OrderCall *call = call_of(base);

        order_record_done(&call->order);
        reboot_record_done(&call->reboot);
        machine_record_done(&call->member);
        free(call);
}

static void call_audit(ApiCall *base) {
        const OrderCall *call = call_of(base);
        const char *machine = streq(call->key.machine, ORDER_CLUSTER) ? NULL : call->key.machine;

        if (call->action)
                api_call_log(base, (LogSubject){ .action = call->action, .machine = machine },
                             call->key.machine);
}

OrderCall *order_call_new(Api *api, HttpExchange *exchange, RecordKey key) {
        static const ApiCallVtable vtable = { .free = call_free, .audit = call_audit };
        OrderCall *call;
        size_t n_bytes;

        (void)http_exchange_body(exchange, &n_bytes);
        if (n_bytes > ORDER_BODY_MAX_BYTES) {
                api_reply_error(api, exchange, 413, "an order may have %d bytes at most",
                                ORDER_BODY_MAX_BYTES);
                return NULL;
        }
        call = api_call_new(sizeof(*call) + strlen(key.machine) + 1, api, exchange, &vtable);
        if (!call)
                return NULL;

        call->key = key;
        call->key.machine = memcpy(call->machine, key.machine, strlen(key.machine) + 1);
        return call;
}

static void on_order(ApiCall *base, const RegistryPage *page) {
        call_of(base)->decide(call_of(base), page->n_records > 0 ? page->records : NULL);
}

static void on_machine(ApiCall *base, const RegistryPage *page) {
        OrderCall *call = call_of(base);
        const RegistryRange range = { .key = call->key, .revision = page->revision };

        machine_record_done(&call->member);
        call->revision = page->revision;
        call->is_member = page->n_records > 0 && !page->records->is_bad;
        if (call->is_member && machine_record_copy(&page->records->machine, &call->member) < 0)
                api_call_fail(base, -ENOMEM);
        else
                api_call_read(base, &range, on_order);
}

void order_call_run(OrderCall *call, OrderStep decide) {
        const RegistryRange range = { .key = { RECORD_MACHINE, call->key.machine } };

        call->decide = decide;
        api_call_read(&call->call, &range, on_machine);
}

void order_call_run_decoded(OrderCall *call, OrderStep decide, int result, const Diag *diag) {
        if (result == -EBADMSG)
                api_call_error(&call->call, 400, "unable to decode body: %s", diag->message);
        else if (result < 0)
                api_call_fail(&call->call, result);
        else
                order_call_run(call, decide);
}

RegistryWrite *order_call_begin(OrderCall *call, const Record *order) {
        RegistryWrite *write = &call->call.write;

        registry_write_begin(write, call->call.api->registry);
        registry_write_if_open(write);
        registry_write_if_modified_at(write, call->key, order ? order->mod_revision : 0);
        return write;
}

static void on_written(ApiCall *base, int status) {
        OrderCall *call = call_of(base);

        if (status == 0)
                api_call_reply(base, 204, NULL);
        else if (++call->n_attempts < API_ATTEMPTS_MAX)
                order_call_run(call, call->decide);
        else
                api_call_fail(base, status);
}

void order_call_commit(OrderCall *call) {
        api_call_write(&call->call, on_written);
}

void order_call_reply(OrderCall *call, const char *json, size_t n_bytes) {
        _cleanup_(buf_done) Buf body = buf_make(API_REPLY_MAX_BYTES);
        int r = buf_append(&body, json, n_bytes);

        if (r < 0)
                api_call_fail(&call->call, r);
        else
                api_call_reply(&call->call, 200, &body);
}

const char *order_call_user(const OrderCall *call) {
        return call->call.api->options.access->is_open ? NULL : call->call.user;
}

uint64_t order_call_now_s(const OrderCall *call) {
        return env_wall_us(loop_env(registry_loop(call->call.api->registry))) / US_PER_S;
}

bool order_key_is_drain(const RecordKey *key) {
        return key->kind == RECORD_ORDER && order_verb_from_string(key->unit) == ORDER_DRAIN;
}
