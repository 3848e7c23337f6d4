/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/client/orders.h"

#include <errno.h>

#include "fleetctl/client/api.h"
#include "fleetctl/client/patience.h"

enum { STATUS_ACCEPTED = 202 };

/* A request for /fleet/v1/<route>[/<name>][<query>], and its reply. */
typedef struct Call {
        const char *method, *route, *name, *query;
        char *body; /* owned, or NULL */
        Buf path;
        HttpRequest request;
} Call;

static void call_done(Call *call) {
        free(call->body);
        buf_done(&call->path);
        buf_done(&call->request.reply);
}

static int call_once(Client *client, Call *call, Diag *diag) {
        int r;

        buf_done(&call->request.reply);
        call->request = (HttpRequest){ .method = call->method,
                                       .path = call->path.data,
                                       .body = call->body,
                                       .n_body_bytes = call->body ? strlen(call->body) : 0 };
        r = client->vtable->send(client, &call->request, diag);
        if (r < 0)
                return r;
        if (call->request.status == HTTP_STATUS_NOT_FOUND)
                return diag_set(
                        diag, -EOPNOTSUPP,
                        "fleetd there is of an earlier version, which cannot do this: upgrade it");
        return api_reply_check(&call->request, diag);
}

static int call_run(const Orders *orders, Call *call, Diag *diag) {
        const Patience patience = patience_begin(orders->patience_ms);
        int r;

        call->path = buf_make(PATH_MAX_BYTES);
        r = buf_printf(&call->path, "/fleet/v1/%s", call->route);
        if (r == 0 && call->name)
                r = api_append_parameter(&call->path, "/", call->name);
        if (r == 0 && call->query)
                r = buf_append_string(&call->path, call->query);
        if (r < 0)
                return r;

        do
                r = call_once(orders->client, call, diag);
        while (patience_retries(&patience, r));
        return r;
}

static Call call_about(const char *method, const Order *order) {
        if (order->verb == ORDER_DRAIN)
                return (Call){ method, "drains", order->machine };
        return (Call){ method, "rebalance",
                       order->verb == ORDER_REBALANCE ? "run" : order_verb_to_string(order->verb) };
}

int orders_give(const Orders *orders, const Order *order, Diag *diag) {
        const OrderRecord record = { .n_parallel = order->n_parallel,
                                     .is_for_reboot = order->is_for_reboot };
        _cleanup_(call_done) Call call = call_about("PUT", order);
        int r = order_record_encode(&record, &call.body);

        return r < 0 ? r : call_run(orders, &call, diag);
}

int orders_withdraw(const Orders *orders, const Order *order, Diag *diag) {
        _cleanup_(call_done) Call call = call_about("DELETE", order);

        call.query = order->is_for_reboot ? "?reboot=true" : NULL;
        return call_run(orders, &call, diag);
}

int orders_progress(const Orders *orders, const Order *order, ProgressRecord *ret_progress,
                    Diag *diag) {
        _cleanup_(call_done) Call call = call_about("GET", order);
        const Buf *reply = &call.request.reply;
        int r = call_run(orders, &call, diag);

        if (r < 0)
                return r;
        if (call.request.status != HTTP_STATUS_OK)
                return call.request.status == STATUS_ACCEPTED ? ORDERS_E_UNANSWERED : ORDERS_E_NONE;
        r = progress_record_decode(reply->data ?: "", reply->n_bytes, ret_progress, diag);
        return api_not_understood(&call.request, r, diag);
}

int orders_list(const Orders *orders, const char *route, Page *ret_machines, Diag *diag) {
        _cleanup_(call_done) Call call = { "GET", route };
        const Buf *reply = &call.request.reply;
        int r = call_run(orders, &call, diag);

        if (r < 0)
                return r;
        r = page_decode(reply->data ?: "", reply->n_bytes, ret_machines, diag);
        return api_not_understood(&call.request, r, diag);
}

int orders_get_reboot(const Orders *orders, const char *machine, RebootRecord *record, Diag *diag) {
        _cleanup_(call_done) Call call = { "GET", "reboots", machine };
        const Buf *reply = &call.request.reply;
        int r = call_run(orders, &call, diag);

        if (r < 0)
                return r;
        reboot_record_done(record);
        r = reboot_record_decode(reply->data ?: "", reply->n_bytes, record, diag);
        return api_not_understood(&call.request, r, diag);
}

int orders_put_reboot(const Orders *orders, const char *machine, const RebootRecord *record,
                      Diag *diag) {
        _cleanup_(call_done) Call call = { "PUT", "reboots", machine };
        int r = reboot_record_encode(record, &call.body);

        return r < 0 ? r : call_run(orders, &call, diag);
}

int orders_delete_reboot(const Orders *orders, const char *machine, Diag *diag) {
        _cleanup_(call_done) Call call = { "DELETE", "reboots", machine };

        return call_run(orders, &call, diag);
}
