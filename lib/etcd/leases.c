/* SPDX-License-Identifier: Apache-2.0 */

/* Keep-alives: one LeaseKeepAlive stream renews all leases. It is opened for the first keep-alive.
 *
 * etcd answers a stream's requests in order, so the k-th answer belongs to the k-th request. The entry
 * of a cancelled or timed-out request therefore stays in the queue until its answer arrives. (Matching
 * by lease alone could take a late answer to an earlier request for the answer to a later one, and the
 * lease would be believed alive for too long.) If the stream is lost, unanswered keep-alives are resent
 * on the next one; sending one twice does no harm.
 *
 * An answer is late after STORE_KEEP_ALIVE_TIMEOUT_US, even if its request has a later deadline. A late
 * answer makes the client leave the member (etcd_link_suspect()), because the watches on this
 * connection rely on renewals as proof that the member reaches the leader. During a login there are no
 * watches, and leaving a busy member would waste the login, so the login's own deadline decides. As
 * long as the client stays with a late member, it sends no calls (calls.c).
 *
 * etcd's leader ends the stream if it is a second behind with applying its log. Any other member would
 * ask the same leader, so the client stays; the keep-alives fail, and calls pause. */

#include "lib/base/collections/foreach.h"
#include "lib/etcd/outcome.h"
#include "lib/etcd/private.h"

/* A keep-alive, waiting or sent. */
typedef struct EtcdKeepAlive {
        ListNode node;         /* in EtcdLeases.waiting or .sent */
        EtcdStore *etcd;       /* borrowed */
        StoreRequest *request; /* borrowed; NULL once cancelled or timed out */
        int64_t lease;
        unsigned token_number; /* identifies the token that it was last sent with */
        uint64_t sent_us;
        bool is_sent;
        bool has_new_token; /* already resent once with a fresh token */
} EtcdKeepAlive;

static EtcdKeepAlive *entry_of(ListNode *node) {
        return container_of(node, EtcdKeepAlive, node);
}

static bool leases_are_late(const EtcdStore *etcd) {
        ListNode *oldest = list_first(&etcd->leases.sent);

        return oldest && loop_now_us(etcd->store.loop) - entry_of(oldest)->sent_us >=
                                 STORE_KEEP_ALIVE_TIMEOUT_US;
}

bool etcd_leases_hold_calls(const EtcdStore *etcd) {
        return leases_are_late(etcd) || timer_is_set(&etcd->leases.backlog);
}

/* A keep-alive is late. Gives up the member, unless it may be given another `try_us` to answer. */
static void leases_judge_delay(EtcdStore *etcd, uint64_t try_us) {
        uint64_t since_us = entry_of(list_first(&etcd->leases.sent))->sent_us;

        if (!etcd_link_tolerates_delay(etcd, since_us, try_us, true) &&
            !etcd_link_is_logging_in(etcd))
                etcd_link_suspect(etcd, "it did not answer a keep-alive in time");
}

static void leases_on_late(LoopTimer *timer) {
        EtcdStore *etcd = container_of(timer, EtcdStore, leases.late);
        uint64_t from_us = entry_of(list_first(&etcd->leases.sent))->sent_us;

        if (leases_are_late(etcd)) {
                from_us = loop_now_us(etcd->store.loop);
                leases_judge_delay(etcd, STORE_KEEP_ALIVE_TIMEOUT_US);
        }
        timer_set_at(etcd->store.loop, timer, from_us + STORE_KEEP_ALIVE_TIMEOUT_US);
}

void etcd_leases_on_granted(EtcdStore *etcd, int64_t ttl_s, uint64_t sent_us) {
        if (ttl_s <= 0 || ttl_s > STORE_LEASE_TTL_MAX_S)
                return;
        etcd->leases.ttl_s = ttl_s;
        etcd->leases.valid_until_us = sent_us + (uint64_t)ttl_s * US_PER_S;
}

static void entry_unlink(EtcdKeepAlive *entry) {
        list_remove(&entry->node);
        entry->is_sent = false;
        if (list_is_empty(&entry->etcd->leases.sent))
                timer_clear(&entry->etcd->leases.late);
}

static void entry_free(EtcdKeepAlive *entry) {
        entry_unlink(entry);
        entry->etcd->leases.n_entries--;
        free(entry);
}

/* Detaches the request from its entry. The entry is freed, unless it still awaits etcd's answer. */
static StoreRequest *entry_detach(EtcdKeepAlive *entry) {
        StoreRequest *request = TAKE(entry->request);

        timer_clear(&request->deadline);
        request->backend = NULL;
        if (!entry->is_sent)
                entry_free(entry);
        return request;
}

/* No answer is due any more: frees the entry, and finishes its request if it still has one. */
static void entry_finish(EtcdKeepAlive *entry, int status, const StoreReply *reply) {
        entry_unlink(entry);
        if (entry->request)
                store_request_finish(entry_detach(entry), status, reply);
        else
                entry_free(entry);
}

static void leases_on_deadline(LoopTimer *timer) {
        StoreRequest *request = container_of(timer, StoreRequest, deadline);
        EtcdKeepAlive *entry = request->backend;
        EtcdStore *etcd = entry->etcd;
        uint64_t elapsed_us = loop_now_us(etcd->store.loop) - entry->sent_us;

        /* With a short lease, the request times out before leases_on_late() runs, so judge here. */
        if (entry->is_sent && elapsed_us >= ETCD_TIMEOUT_US && !leases_are_late(etcd))
                leases_judge_delay(etcd, elapsed_us);
        store_request_finish(entry_detach(entry), STORE_E_UNREACHABLE, NULL);
}

/* Moves sent keep-alives back to the front of the waiting ones, in order, and frees entries
 * without a request. */
static void leases_requeue(EtcdLeases *leases) {
        List later = { 0 };

        list_splice(&later, &leases->waiting);
        FOREACH_IN_LIST_SAFE (EtcdKeepAlive, entry, &leases->sent, node) {
                entry_unlink(entry);
                if (entry->request)
                        list_append(&leases->waiting, &entry->node);
                else
                        entry_free(entry);
        }
        list_splice(&leases->waiting, &later);
}

/* Finishes the entries that are in the list now, but none that the callbacks add. */
static void entries_finish(List *entries, int status) {
        List ended = { 0 };
        ListNode *node;

        list_splice(&ended, entries);
        while ((node = list_first(&ended)))
                entry_finish(entry_of(node), status, NULL);
}

static int leases_answer(EtcdLeases *leases, const GrpcMessage *message) {
        EtcdReply reply;
        EtcdKeepAlive *entry;
        int r;

        r = etcd_decode_reply(STORE_KIND_LEASE_KEEP_ALIVE, message, &reply);
        if (r < 0)
                return r;
        if (list_is_empty(&leases->sent))
                return -EBADMSG;

        entry = entry_of(list_first(&leases->sent));
        if (entry->lease != reply.reply.lease)
                return -EBADMSG;

        etcd_leases_on_granted(entry->etcd, reply.reply.lease_ttl_s, entry->sent_us);
        entry_unlink(entry);
        timer_clear(&leases->backlog);
        etcd_calls_on_ready(entry->etcd);
        if (reply.reply.lease_ttl_s > 0)
                entry_finish(entry, 0, &reply.reply);
        else
                entry_finish(entry, STORE_E_NO_LEASE, NULL);
        return 0;
}

static void leases_on_message(GrpcCall *call, GrpcMessage *message) {
        EtcdStore *etcd = container_of(call, EtcdStore, leases.stream);

        if (leases_answer(&etcd->leases, message) < 0)
                etcd_link_suspect(etcd, "it answered a keep-alive with something else");
        free(message);
}

/* Marks the sent keep-alives that may be retried with a fresh token: those not yet retried, and those
 * whose token has been replaced or may have expired. Returns whether there are any. */
static bool leases_may_reauthenticate(EtcdStore *etcd, unsigned *ret_token_number) {
        bool may = false;

        FOREACH_IN_LIST (EtcdKeepAlive, entry, &etcd->leases.sent, node) {
                if (entry->request && (!entry->has_new_token ||
                                       etcd_login_has_other_token(etcd, entry->token_number))) {
                        entry->has_new_token = may = true;
                        *ret_token_number = entry->token_number;
                }
        }
        return may;
}

static void leases_on_backlog_over(LoopTimer *timer) {
        etcd_calls_on_ready(container_of(timer, EtcdStore, leases.backlog));
}

static void leases_on_ended(GrpcCall *call, const GrpcStatus *status) {
        EtcdStore *etcd = container_of(call, EtcdStore, leases.stream);
        EtcdLeases *leases = &etcd->leases;
        unsigned token_number;

        grpc_call_done(call);

        if (etcd_status_is_backlog(status)) {
                leases->backlog.fn = leases_on_backlog_over;
                timer_set_in(etcd->store.loop, &leases->backlog, etcd_link_slack_us(etcd));
                entries_finish(&leases->sent, STORE_E_UNREACHABLE);
        } else if (status->code == GRPC_OK || etcd_status_blames_member(status, UINT64_MAX)) {
                etcd_link_suspect(etcd, status->code == GRPC_OK ? "it ended the keep-alives"
                                                                : status->message);
                leases_requeue(leases);
        } else if (etcd_link_is_logging_in(etcd)) {
                leases_requeue(leases);
                etcd_login_on_renewal_refused(etcd);
        } else if (etcd->access.username && etcd_status_wants_token(status) &&
                   leases_may_reauthenticate(etcd, &token_number)) {
                leases_requeue(leases);
                etcd_login_on_renewal_refused(etcd);
                etcd_link_reauthenticate(etcd, token_number);
        } else {
                entries_finish(&leases->sent, etcd_outcome(status, false, 0));
        }
        etcd_leases_on_ready(etcd);
        etcd_calls_on_ready(etcd);
}

static const GrpcCallVtable leases_vtable = {
        .message = leases_on_message,
        .ended = leases_on_ended,
};

void etcd_leases_on_ready(EtcdStore *etcd) {
        EtcdLeases *leases = &etcd->leases;
        bool may_send = etcd_link_is_ready(etcd) ||
                        (etcd_link_is_logging_in(etcd) && !etcd->login.holds_renewals);
        ListNode *node;

        if (list_is_empty(&leases->waiting) || !may_send ||
            etcd_link_open_stream(etcd, &leases->stream, &leases_vtable,
                                  "/etcdserverpb.Lease/LeaseKeepAlive") < 0)
                return;

        while ((node = list_first(&leases->waiting))) {
                EtcdKeepAlive *entry = entry_of(node);

                if (etcd_encode_lease(&leases->stream, entry->lease) < 0)
                        break; /* the unsent requests will time out */
                entry->token_number = etcd->login.token_number;
                entry->sent_us = loop_now_us(etcd->store.loop);
                entry->is_sent = true;
                list_remove(node);
                list_append(&leases->sent, node);
                leases->late.fn = leases_on_late;
                if (!timer_is_set(&leases->late))
                        timer_set_in(etcd->store.loop, &leases->late, STORE_KEEP_ALIVE_TIMEOUT_US);
        }
        grpc_call_send(&leases->stream);
        etcd_link_on_sent(etcd);
}

int etcd_leases_keep_alive(Store *store, StoreRequest *request, int64_t lease,
                           uint64_t timeout_us) {
        EtcdStore *etcd = etcd_of(store);
        EtcdKeepAlive *entry;

        if (etcd->leases.n_entries >= ETCD_WAITING_MAX) {
                etcd_finish_later(request, STORE_E_UNREACHABLE);
                return 0;
        }

        entry = calloc(1, sizeof *entry);
        if (!entry)
                return -ENOMEM;

        request->deadline.fn = leases_on_deadline;
        timer_set_in(store->loop, &request->deadline, timeout_us);

        entry->etcd = etcd;
        entry->request = request;
        entry->lease = lease;
        request->backend = entry;
        list_append(&etcd->leases.waiting, &entry->node);
        etcd->leases.n_entries++;
        etcd_link_use(etcd);
        etcd_leases_on_ready(etcd);
        return 0;
}

void etcd_leases_cancel(StoreRequest *request) {
        etcd_finish_later(entry_detach(request->backend), -ECANCELED);
}

void etcd_leases_on_denied(EtcdStore *etcd) {
        leases_requeue(&etcd->leases);
        entries_finish(&etcd->leases.waiting, STORE_E_DENIED);
}

void etcd_leases_restart(EtcdStore *etcd) {
        grpc_call_done(&etcd->leases.stream);
        leases_requeue(&etcd->leases);
}

void etcd_leases_close(EtcdStore *etcd) {
        ListNode *node;

        etcd_leases_restart(etcd);
        timer_clear(&etcd->leases.backlog);
        while ((node = list_first(&etcd->leases.waiting)))
                etcd_leases_cancel(entry_of(node)->request);
}
