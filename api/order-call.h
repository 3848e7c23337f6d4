/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the routes of drains, rebalancing and reboots share: a call about one order.
 *
 *   read the machine's record --> read the order --> decide --> write, if the order is unchanged
 *        ^---------------------------- conflict, or no answer ----'
 */

#include "api/api-private.h"

enum { ORDER_BODY_MAX_BYTES = 256 * 1024 /* longest body of a request */ };

typedef struct OrderCall OrderCall;

/* The step that decides. `order` is borrowed; NULL if there is none. */
typedef void (*OrderStep)(OrderCall *call, const Record *order);

/* The call. */
struct OrderCall {
        ApiCall call;
        RecordKey key; /* of the order */
        OrderStep decide;
        const char *action;   /* for the log, static; NULL = not worth a line */
        OrderRecord order;    /* owned: the body of the request... */
        RebootRecord reboot;  /* ...or this */
        MachineRecord member; /* owned; zeroed unless is_member */
        bool is_member;
        int64_t revision; /* at which both were read */
        unsigned n_attempts;
        int64_t order_revision; /* for steps after the deciding one; 0 = there is no order */
        char machine[];         /* of the key */
};

/* As api_call_new(). The key's machine is copied, its last part must be static. Also answers and returns
 * NULL if the body is too long. */
OrderCall *order_call_new(Api *api, HttpExchange *exchange, RecordKey key);

/* A step: read, then decide. */
void order_call_run(OrderCall *call, OrderStep decide);

/* The same after the body was decoded with this result; if that is an error, answer it instead. */
void order_call_run_decoded(OrderCall *call, OrderStep decide, int result, const Diag *diag);

/* Begin the transaction for a decision about this order. Borrowed. */
RegistryWrite *order_call_begin(OrderCall *call, const Record *order);

/* A step: commit it and answer 204, or decide again. */
void order_call_commit(OrderCall *call);

/* A step: answer 200 with this JSON. */
void order_call_reply(OrderCall *call, const char *json, size_t n_bytes);

/* For a new order: who asks (borrowed; NULL without access.conf), and when. */
const char *order_call_user(const OrderCall *call);
uint64_t order_call_now_s(const OrderCall *call);

/* Is it the key of an order to drain? */
bool order_key_is_drain(const RecordKey *key);

/* Handlers, in orders.c, order-list.c and reboots.c */
void api_drain(Api *api, HttpExchange *exchange, const char *name);
void api_drains_list(Api *api, HttpExchange *exchange, const char *name);
void api_rebalance(Api *api, HttpExchange *exchange, const char *name);
void api_reboot(Api *api, HttpExchange *exchange, const char *name);
void api_reboots_list(Api *api, HttpExchange *exchange, const char *name);
