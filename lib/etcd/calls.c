/* SPDX-License-Identifier: Apache-2.0 */

/* Unary calls. A request waits until the link is ready, is sent, and ends:
 *
 *     waiting --link ready--> sent ----answer--> done
 *        ^  \                   |  \--refused, failed--> done (outcome.c)
 *        |   deadline           |
 *        |   = UNREACHABLE      |
 *        +----------------------+   never sent; refused by a learner; a read, once; token
 *                                   refused, until a fresh one is refused too
 *
 * A write that may have been made is never sent again. Each request has one object, which keeps the
 * encoded message for as long as it may be resent and is freed when the request ends.
 */

#include "lib/base/collections/foreach.h"
#include "lib/etcd/outcome.h"
#include "lib/etcd/private.h"

/* The gRPC method behind a request. */
typedef struct EtcdMethod {
        const char *path;
        bool is_write;
} EtcdMethod;

/* Keep-alives are not listed here: they are sent on a stream (leases.c). */
static const EtcdMethod methods[_STORE_KIND_MAX] = {
        [STORE_KIND_RANGE] = { "/etcdserverpb.KV/Range", false },
        [STORE_KIND_TXN] = { "/etcdserverpb.KV/Txn", true },
        [STORE_KIND_LEASE_GRANT] = { "/etcdserverpb.Lease/LeaseGrant", true },
        [STORE_KIND_LEASE_REVOKE] = { "/etcdserverpb.Lease/LeaseRevoke", true },
        [STORE_KIND_LEASE_QUERY] = { "/etcdserverpb.Lease/LeaseTimeToLive", false },
        [STORE_KIND_STATUS] = { "/etcdserverpb.Maintenance/Status", false },
        [STORE_KIND_COMPACT] = { "/etcdserverpb.KV/Compact", true },
};

enum { READ_ATTEMPTS_MAX = 2 };

/* A unary call, waiting or sent. */
typedef struct EtcdCall {
        const EtcdMethod *method;
        EtcdStore *etcd;       /* borrowed */
        StoreRequest *request; /* borrowed */
        GrpcCall grpc;
        uint64_t deadline_us;
        uint64_t sent_us;
        unsigned n_attempts;   /* attempts that may have reached a member */
        unsigned token_number; /* identifies the token that the call was last sent with */
        bool has_new_token;    /* already resent once with a fresh token */
        bool is_waiting;       /* is in etcd->calls.waiting */
} EtcdCall;

/* Unlinks and frees the call's object; the caller still has to finish the request. */
static void call_drop(EtcdCall *call) {
        StoreRequest *request = call->request;

        call->etcd->calls.n_waiting -= call->is_waiting;
        timer_clear(&request->deadline);
        list_remove(&request->node);
        request->backend = NULL;
        grpc_call_done(&call->grpc);
        free(call);
}

static void call_finish(EtcdCall *call, int status) {
        StoreRequest *request = call->request;

        call_drop(call);
        store_request_finish(request, status, NULL);
}

static void call_on_deadline(LoopTimer *timer) {
        StoreRequest *request = container_of(timer, StoreRequest, deadline);

        call_finish(request->backend, STORE_E_UNREACHABLE);
}

/* Sends a waiting call, and returns true. Returns false if the link is not ready, the channel cannot
 * take the call, or the member is late with a lease renewal and so must get no other work. */
static bool call_try_send(EtcdCall *call) {
        EtcdStore *etcd = call->etcd;
        StoreRequest *request = call->request;
        uint64_t now_us = loop_now_us(etcd->store.loop);

        if (!etcd_link_is_ready(etcd) || etcd_leases_hold_calls(etcd) ||
            now_us >= call->deadline_us ||
            grpc_call_start(etcd->link.channel, &call->grpc, call->deadline_us - now_us) < 0)
                return false;

        timer_clear(&request->deadline);
        list_remove(&request->node);
        list_append(&etcd->calls.in_flight, &request->node);
        etcd->calls.n_waiting--;
        call->is_waiting = false;
        call->n_attempts++;
        call->sent_us = now_us;
        call->token_number = etcd->login.token_number;
        etcd_link_on_sent(etcd);
        return true;
}

/* Queues the call until the link is ready. */
static void call_wait(EtcdCall *call) {
        EtcdStore *etcd = call->etcd;
        StoreRequest *request = call->request;

        request->deadline.fn = call_on_deadline;
        timer_set_at(etcd->store.loop, &request->deadline, call->deadline_us);
        list_remove(&request->node);
        list_append(&etcd->calls.waiting, &request->node);
        etcd->calls.n_waiting++;
        call->is_waiting = true;
}

static bool call_may_retry(const EtcdCall *call, const GrpcStatus *status, bool blames_member) {
        if (loop_now_us(call->etcd->store.loop) >= call->deadline_us)
                return false;
        if ((status->is_local && !status->may_have_run) || etcd_status_is_unfit_member(status))
                return true;
        return !call->method->is_write && call->n_attempts < READ_ATTEMPTS_MAX && blames_member;
}

/* The call has timed out. Should the client stay with this member all the same? */
static bool call_excuses_delay(const EtcdCall *call, uint64_t elapsed_us) {
        EtcdLink *link = &call->etcd->link;

        if (link->calls_late_since_us == 0)
                link->calls_late_since_us = call->sent_us;
        return etcd_link_tolerates_delay(
                call->etcd, link->calls_late_since_us,
                elapsed_us < STORE_CALL_TIMEOUT_US ? elapsed_us : STORE_CALL_TIMEOUT_US, false);
}

static void call_on_failure(EtcdCall *call, const GrpcStatus *status) {
        EtcdStore *etcd = call->etcd;
        uint64_t elapsed_us = loop_now_us(etcd->store.loop) - call->sent_us;
        bool blames = etcd_status_blames_member(status, call->deadline_us - call->sent_us);
        bool retries;

        /* A tolerated delay also means no retry: the member is still working on this request. */
        if (blames && etcd_status_is_delay(status) && !etcd_link_is_logging_in(etcd) &&
            call_excuses_delay(call, elapsed_us))
                blames = false;
        retries = call_may_retry(call, status, blames);

        /* Keep the member during a login, which has its own deadline and would be wasted. */
        if (blames && !etcd_link_is_logging_in(etcd))
                etcd_link_suspect(etcd, status->message);

        if (etcd_status_wants_token(status) && etcd->access.username &&
            (!call->has_new_token || etcd_login_has_other_token(etcd, call->token_number))) {
                call->has_new_token = true;
                retries = true;
                etcd_link_reauthenticate(etcd, call->token_number);
        }

        if (!retries) {
                int outcome = etcd_outcome(status, call->method->is_write, elapsed_us);

                /* Some etcd versions allow status and compaction only to root; fleet can do without. */
                if (outcome == STORE_E_DENIED && call->request->kind != STORE_KIND_STATUS &&
                    call->request->kind != STORE_KIND_COMPACT)
                        etcd_link_note_denial(etcd, status->message);
                call_finish(call, outcome);
                return;
        }

        call_wait(call);
        if (!status->may_have_run)
                call->n_attempts--;
        (void)call_try_send(call);
}

static void call_on_answer(EtcdCall *call) {
        StoreRequest *request = call->request;
        bool is_write = call->method->is_write;
        EtcdStore *etcd = call->etcd;
        EtcdReply reply;
        int r;

        etcd->link.calls_late_since_us = 0;
        if (is_write || request->kind == STORE_KIND_RANGE)
                etcd_login_on_token_works(&etcd->login); /* other reads may not check the token */

        r = etcd_decode_reply(request->kind, call->grpc.answer, &reply);
        if (r == 0 && request->kind == STORE_KIND_LEASE_GRANT)
                etcd_leases_on_granted(etcd, reply.reply.lease_ttl_s, call->sent_us);
        call_drop(call); /* before the callback, to free a large answer early */
        if (r < 0) {
                etcd_link_suspect(etcd, "it sent an answer that cannot be read");
                store_request_finish(request, is_write ? STORE_E_UNKNOWN : STORE_E_UNREACHABLE,
                                     NULL);
                return;
        }

        if (request->kind == STORE_KIND_LEASE_QUERY && reply.reply.lease_ttl_s == 0)
                store_request_finish(request, STORE_E_NO_LEASE, NULL);
        else
                store_request_finish(request, 0, &reply.reply);
        arena_done(&reply.arena);
}

static void call_on_ended(GrpcCall *grpc, const GrpcStatus *status) {
        EtcdCall *call = container_of(grpc, EtcdCall, grpc);
        EtcdStore *etcd = call->etcd;
        GrpcStatus empty = {
                .code = GRPC_INTERNAL,
                .message = "it sent no answer",
                .is_local = true,
                .may_have_run = true,
        };

        if (status->code == GRPC_OK && grpc->answer)
                call_on_answer(call);
        else
                call_on_failure(call, status->code == GRPC_OK ? &empty : status);

        /* The channel may have room again for calls that it could not take. */
        if (etcd->calls.n_waiting > 0 && etcd_link_is_ready(etcd))
                etcd_calls_on_ready(etcd);
}

static const GrpcCallVtable call_vtable = { .ended = call_on_ended };

static EtcdCall *call_new(Store *store, StoreRequest *request, uint64_t timeout_us) {
        EtcdCall *call = calloc(1, sizeof *call);

        if (!call)
                return NULL;

        call->method = &methods[request->kind];
        call->etcd = etcd_of(store);
        call->request = request;
        call->deadline_us = loop_now_us(store->loop) + timeout_us;
        grpc_call_init(&call->grpc, &call_vtable, call->method->path, true);
        return call;
}

/* Queues or sends a new call. `r` is the result of encoding its message. */
static int call_begin(EtcdCall *call, int r) {
        EtcdStore *etcd = call->etcd;
        StoreRequest *request = call->request;
        bool is_full = etcd->calls.n_waiting >= ETCD_WAITING_MAX;

        request->backend = call;
        if (r < 0 || is_full) {
                call_drop(call);
                if (r < 0 && r != -EMSGSIZE && r != -ENOBUFS)
                        return r;
                etcd_finish_later(request, r < 0 ? STORE_E_TOO_LARGE : STORE_E_UNREACHABLE);
                return 0;
        }

        call_wait(call);
        etcd_link_use(etcd);
        (void)call_try_send(call);
        return 0;
}

int etcd_calls_range(Store *store, StoreRequest *request, const StoreRange *range,
                     uint64_t timeout_us) {
        EtcdCall *call = call_new(store, request, timeout_us);

        return call ? call_begin(call, etcd_encode_range(&call->grpc, range)) : -ENOMEM;
}

int etcd_calls_txn(Store *store, StoreRequest *request, const StoreTxn *txn, uint64_t timeout_us) {
        EtcdCall *call = call_new(store, request, timeout_us);

        return call ? call_begin(call, etcd_encode_txn(&call->grpc, txn)) : -ENOMEM;
}

int etcd_calls_lease(Store *store, StoreRequest *request, int64_t lease, int64_t ttl_s,
                     uint64_t timeout_us) {
        EtcdCall *call;

        if (request->kind == STORE_KIND_LEASE_KEEP_ALIVE)
                return etcd_leases_keep_alive(store, request, lease, timeout_us);
        call = call_new(store, request, timeout_us);
        if (!call)
                return -ENOMEM;
        if (request->kind == STORE_KIND_LEASE_GRANT)
                return call_begin(call, etcd_encode_lease_grant(&call->grpc, lease, ttl_s));
        return call_begin(call, etcd_encode_lease(&call->grpc, lease));
}

int etcd_calls_status(Store *store, StoreRequest *request, uint64_t timeout_us) {
        EtcdCall *call = call_new(store, request, timeout_us);

        return call ? call_begin(call, etcd_encode_status(&call->grpc)) : -ENOMEM;
}

int etcd_calls_compact(Store *store, StoreRequest *request, int64_t revision, uint64_t timeout_us) {
        EtcdCall *call = call_new(store, request, timeout_us);

        return call ? call_begin(call, etcd_encode_compact(&call->grpc, revision)) : -ENOMEM;
}

void etcd_calls_cancel(StoreRequest *request) {
        call_drop(request->backend);
        etcd_finish_later(request, -ECANCELED);
}

void etcd_calls_on_ready(EtcdStore *etcd) {
        FOREACH_IN_LIST_SAFE (StoreRequest, request, &etcd->calls.waiting, node) {
                EtcdCall *call = request->backend;

                if (loop_now_us(etcd->store.loop) + ETCD_LAST_SEND_US < call->deadline_us &&
                    !call_try_send(call))
                        return;
        }
}

void etcd_calls_on_denied(EtcdStore *etcd) {
        List denied = { 0 };
        ListNode *node;

        list_splice(&denied, &etcd->calls.waiting);
        while ((node = list_first(&denied)))
                call_finish(container_of(node, StoreRequest, node)->backend, STORE_E_DENIED);
}

void etcd_calls_close(EtcdStore *etcd) {
        ListNode *node;

        while ((node = list_first(&etcd->calls.waiting)) ||
               (node = list_first(&etcd->calls.in_flight)))
                etcd_calls_cancel(container_of(node, StoreRequest, node));
}
