/* SPDX-License-Identifier: Apache-2.0 */

/* The link: one connection to one member, and the move to the next member when it fails.
 *
 * Requests are sent only after the member has proven that it is alive and knows a leader: it has
 * answered a status call with `hasleader`. Requests made while a member is dead, hung or cut off
 * therefore wait for the next one instead of being lost, and a write that is still waiting is known not
 * to have happened.
 *
 * A member is *suspect* if it missed a deadline, ended the watch stream, reported itself unavailable,
 * violated the protocol or dropped the connection. The code that notices calls etcd_link_suspect(),
 * which takes effect in the next turn, because a channel must not be torn down from one of its own
 * callbacks. The channel is then aborted, which ends all its calls, and the next endpoint is tried,
 * after a pause if all have failed in a row. A connection counts as a success only after it has worked
 * for ETCD_STEADY_US, so that a member which answers once and then fails cannot make a client spin.
 *
 * A long lease TTL indicates a large cluster, whose clients must not all disconnect and reconnect
 * together. So timeouts and the pause get extra time, the *slack*, which grows with the TTL.
 *
 * If a member is reached over the loopback, its address does not say where the store is on the network
 * (store_address()). The link then asks for the URLs of all members, and becomes ready whether or not
 * that succeeds.
 *
 * With a username, a login follows the status call unless there is a token already (login.c). Code
 * whose token is refused calls etcd_link_reauthenticate(). The watch and keep-alive streams are then
 * restarted, since a stream keeps the token it was started with. */

#include <assert.h>
#include <stdio.h>
#include <sys/param.h>

#include "lib/base/log.h"
#include "lib/base/revoked.h"
#include "lib/etcd/outcome.h"
#include "lib/etcd/private.h"
#include "lib/store/load.h"

void etcd_link_done(EtcdLink *link) {
        timer_clear(&link->retry);
        loop_defer_cancel(&link->teardown);
        grpc_call_done(&link->proof);
        link->lookup = lookup_free(link->lookup);
        link->channel = grpc_channel_free(link->channel);
        link->state = ETCD_LINK_OFF;
}

bool etcd_link_is_ready(const EtcdStore *etcd) {
        return etcd->link.state == ETCD_LINK_READY;
}

bool etcd_link_is_logging_in(const EtcdStore *etcd) {
        return etcd->link.state == ETCD_LINK_LOGGING_IN;
}

/* Reports why the endpoint cannot be used, once per reason. The callback may close the store. */
static void link_report_trouble(EtcdStore *etcd, const char *url, bool is_new) {
        char detail[sizeof etcd->link.reason + 256];

        (void)snprintf(detail, sizeof detail, "%s: %s", url, etcd->link.reason);
        if (etcd->store.is_connected)
                store_set_connected(&etcd->store, false, detail);
        else if (is_new)
                store_report_trouble(&etcd->store, detail);
}

/* Applies a configuration that was set in the meantime. Returns whether there was one. */
static bool link_take_access(EtcdStore *etcd) {
        if (etcd->next.endpoints.n_items == 0)
                return false;

        /* Drop the token unless the connection is kept: the user or the cluster may have changed. */
        if (!etcd->link.channel)
                etcd_login_forget_token(&etcd->login);
        etcd_access_done(&etcd->access);
        etcd->access = etcd->next;
        etcd->next = (EtcdAccess){ 0 };
        return true;
}

static void link_retry_in(EtcdStore *etcd, uint64_t delay_us) {
        EtcdLink *link = &etcd->link;

        log_line(LOG_DEBUG, "etcd: trying %s in %u ms",
                 etcd_endpoints_current(&etcd->access.endpoints)->url,
                 (unsigned)(delay_us / US_PER_MS));
        link->state = ETCD_LINK_BACKOFF;
        timer_set_in(etcd->store.loop, &link->retry, delay_us);
}

uint64_t etcd_link_slack_us(const EtcdStore *etcd) {
        return store_ttl_share_us(MIN(etcd->leases.ttl_s, ETCD_LONG_TTL_S), STORE_SHARE_LINK);
}

/* The extra time for reconnecting: the slack, but at most a third of what is left of a valid lease, so
 * that several attempts fit before it expires. */
static uint64_t link_spread_us(const EtcdStore *etcd) {
        uint64_t now_us = loop_now_us(etcd->store.loop), until_us = etcd->leases.valid_until_us;
        uint64_t slack_us = etcd_link_slack_us(etcd);

        return now_us < until_us ? MIN((until_us - now_us) / 3, slack_us) : slack_us;
}

/* Scales up the random part of a back-off, so that the longest one grows by link_spread_us(). */
static uint64_t link_stretch_us(const EtcdStore *etcd, uint64_t delay_us) {
        if (delay_us <= ETCD_BACKOFF_MIN_US)
                return delay_us;
        return delay_us + link_spread_us(etcd) / (ETCD_BACKOFF_MAX_US / US_PER_MS) *
                                  ((delay_us - ETCD_BACKOFF_MIN_US) / US_PER_MS);
}

static void link_note_steadiness(EtcdStore *etcd) {
        const EtcdLink *link = &etcd->link;

        if (link->ready_since_us > 0 &&
            loop_now_us(etcd->store.loop) - link->ready_since_us >= ETCD_STEADY_US)
                etcd_endpoints_succeed(&etcd->access.endpoints);
}

/* Drops the connection and moves on to the next member. */
static void link_on_teardown(LoopDeferred *deferred) {
        EtcdStore *etcd = container_of(deferred, EtcdStore, link.teardown);
        EtcdLink *link = &etcd->link;
        const char *url = etcd_endpoints_current(&etcd->access.endpoints)->url;
        Env *env = loop_env(etcd->store.loop);
        bool is_new_trouble;
        uint64_t delay_us;

        link->state = ETCD_LINK_SUSPECT;
        etcd_login_stop(&etcd->login);
        etcd->store.cause = refusal_is_revocation(link->reason) ? STORE_CAUSE_REVOKED
                                                                : STORE_CAUSE_OTHER;
        if (link->channel) {
                if (grpc_channel_error(link->channel) == -EKEYREVOKED)
                        etcd->store.cause = STORE_CAUSE_REVOKED;
                link->silence_us = grpc_channel_silence_us(link->channel);
                grpc_channel_abort(link->channel, link->reason);
        }
        link->channel = grpc_channel_free(link->channel);
        if (etcd->store.is_closing)
                return;

        link_note_steadiness(etcd);
        link->ready_since_us = 0;
        link->calls_late_since_us = 0;
        is_new_trouble = etcd_endpoints_note_trouble(&etcd->access.endpoints, link->reason);
        delay_us = link_stretch_us(etcd, etcd_endpoints_fail(&etcd->access.endpoints, env));

        log_line(LOG_DEBUG, "etcd: gave up %s: %s", url, link->reason);
        link_report_trouble(etcd, url, is_new_trouble);
        if (etcd->store.is_closing)
                return;
        if (link_take_access(etcd))
                delay_us = 0;
        link_retry_in(etcd, delay_us);
}

void etcd_link_suspect(EtcdStore *etcd, const char *reason) {
        EtcdLink *link = &etcd->link;

        if (link->state == ETCD_LINK_OFF || link->state == ETCD_LINK_SUSPECT ||
            link->state == ETCD_LINK_BACKOFF)
                return;

        link->state = ETCD_LINK_SUSPECT;
        link->lookup = lookup_free(link->lookup);
        if (reason != link->reason)
                (void)snprintf(link->reason, sizeof link->reason, "%s", reason);
        loop_defer(etcd->store.loop, &link->teardown);
}

/* With a single endpoint, a new connection most likely leads to the same member. If that member is
 * merely busy, thousands of clients that reconnect keep it busy, so it is better to wait. But the
 * connection may be dead, so a renewal waits only a third of the TTL, which leaves the lease's last
 * third for a new connection. Other requests can wait longer.
 *
 * With several endpoints, wait only for the slack; etcd_link_on_sent() detects a dead member sooner. */
bool etcd_link_tolerates_delay(const EtcdStore *etcd, uint64_t since_us, uint64_t try_us,
                               bool is_renewal) {
        uint64_t late_us = loop_now_us(etcd->store.loop) + try_us - since_us;
        uint64_t slack_us = etcd_link_slack_us(etcd);

        if (etcd->access.endpoints.n_items > 1)
                return late_us < slack_us;
        return late_us <
               (uint64_t)etcd->leases.ttl_s * US_PER_S / 3 + (is_renewal ? 0 : 2 * slack_us);
}

void etcd_link_on_sent(EtcdStore *etcd) {
        uint64_t slack_us = etcd_link_slack_us(etcd);
        bool has_choice = etcd->access.endpoints.n_items > 1;

        grpc_channel_set_slack(etcd->link.channel, has_choice ? 0 : slack_us);
        if (has_choice && slack_us > 0)
                grpc_channel_probe(etcd->link.channel);
}

static void link_on_lost(GrpcChannel *, const char *reason, void *userdata) {
        etcd_link_suspect(userdata, reason);
}

static void link_become_ready(EtcdStore *etcd) {
        EtcdEndpoints *endpoints = &etcd->access.endpoints;
        EtcdLink *link = &etcd->link;
        Address peer;

        link->state = ETCD_LINK_READY;
        etcd->store.cause = STORE_CAUSE_OTHER;
        if (link->ready_since_us == 0)
                link->ready_since_us = loop_now_us(etcd->store.loop);
        if (etcd->store.is_closing)
                return;

        etcd_endpoints_forget_trouble(endpoints);
        if (grpc_channel_peer(link->channel, &peer))
                endpoints->items[endpoints->current].served = peer;
        store_set_connected(&etcd->store, true, etcd_endpoints_current(endpoints)->url);
        if (etcd->store.is_closing)
                return;

        etcd_leases_on_ready(etcd);
        etcd_watches_on_ready(etcd);
        etcd_calls_on_ready(etcd);
}

static void link_on_members_ended(GrpcCall *call, const GrpcStatus *status) {
        EtcdStore *etcd = container_of(call, EtcdStore, link.proof);
        _cleanup_(freep) GrpcMessage *answer = TAKE(call->answer);

        grpc_call_done(call);
        if (etcd->link.state != ETCD_LINK_PROVING)
                return;

        if (status->code == GRPC_OK && answer)
                (void)etcd_decode_members(answer, etcd->store.address);
        link_become_ready(etcd);
}

static const GrpcCallVtable members_vtable = { .ended = link_on_members_ended };

int etcd_link_open_stream(EtcdStore *etcd, GrpcCall *stream, const GrpcCallVtable *vtable,
                          const char *path) {
        if (grpc_call_is_running(stream))
                return 0;

        grpc_call_init(stream, vtable, path, false);
        return grpc_call_start(etcd->link.channel, stream, 0);
}

/* Sends a request without fields, Status or MemberList, which the member answers locally. */
static int link_ask(EtcdLink *link, const GrpcCallVtable *vtable, const char *path,
                    uint64_t timeout_us) {
        int r;

        grpc_call_init(&link->proof, vtable, path, true);
        r = etcd_encode_status(&link->proof);
        if (r == 0)
                r = grpc_call_start(link->channel, &link->proof, timeout_us);
        if (r < 0)
                grpc_call_done(&link->proof);
        return r;
}

void etcd_link_on_admitted(EtcdStore *etcd) {
        bool is_known = etcd->link.ready_since_us > 0; /* already known if only the token is new */
        char address[ADDRESS_BYTES];
        Address peer;

        etcd->link.state = ETCD_LINK_PROVING;
        if (!is_known && grpc_channel_peer(etcd->link.channel, &peer) &&
            address_format(&peer.any, address) && address_is_reachable(address)) {
                memcpy(etcd->store.address, address, sizeof address);
                is_known = true;
        }
        if (is_known || link_ask(&etcd->link, &members_vtable, "/etcdserverpb.Cluster/MemberList",
                                 ETCD_PROOF_TIMEOUT_US) < 0)
                link_become_ready(etcd);
}

static bool link_have_all_failed(const EtcdStore *etcd) {
        return etcd->access.endpoints.n_failures >= etcd->access.endpoints.n_items;
}

static void link_log_in(EtcdStore *etcd) {
        const EtcdEndpoints *endpoints = &etcd->access.endpoints;
        bool is_last;

        link_note_steadiness(etcd);
        is_last = endpoints->n_failures + 1 >= endpoints->n_items;
        etcd->link.state = ETCD_LINK_LOGGING_IN;
        etcd_leases_restart(etcd);
        etcd_watches_restart(etcd);
        etcd_login_start(etcd, is_last ? ETCD_LOGIN_LAST_TIMEOUT_US : ETCD_LOGIN_TIMEOUT_US);
        etcd_leases_on_ready(etcd);
}

static void link_on_proof_ended(GrpcCall *call, const GrpcStatus *status) {
        EtcdStore *etcd = container_of(call, EtcdStore, link.proof);
        _cleanup_(freep) GrpcMessage *answer = TAKE(call->answer);

        grpc_call_done(call);
        if (etcd->link.state != ETCD_LINK_PROVING)
                return;

        if (etcd->access.username && link_have_all_failed(etcd))
                etcd_login_on_outage_over(etcd);

        /* An error that is not the member's fault, such as a denial, also proves it alive. */
        if (etcd_status_blames_member(status, ETCD_PROOF_TIMEOUT_US))
                etcd_link_suspect(etcd, status->message);
        else if (answer && etcd_decode_is_learner(answer))
                etcd_link_suspect(etcd,
                                  "it is a learner, which serves no clients until it is promoted");
        else if (!etcd->access.username || etcd_login_reuse_token(etcd))
                etcd_link_on_admitted(etcd);
        else
                link_log_in(etcd);
}

static const GrpcCallVtable proof_vtable = { .ended = link_on_proof_ended };

static void link_connect(EtcdStore *etcd, const AddressList *addresses) {
        EtcdLink *link = &etcd->link;
        const EtcdEndpoint *endpoint = etcd_endpoints_current(&etcd->access.endpoints);
        const GrpcTarget target = {
                .host = endpoint->host,
                .port = endpoint->port,
                .addresses = *addresses,
                .tls = endpoint->is_tls ? &etcd->access.tls : NULL,
                .silence_us = link->silence_us,
        };
        /* Allow more time after an outage: an abandoned handshake costs a busy member just as much. */
        uint64_t extra_us = link_have_all_failed(etcd)
                                    ? link_spread_us(etcd) / 4 / etcd->access.endpoints.n_items
                                    : 0;
        int r;

        assert(!link->channel);

        link->state = ETCD_LINK_PROVING;
        r = grpc_channel_connect(&link->channel, etcd->store.loop, &target,
                                 ETCD_CONNECT_TIMEOUT_US + extra_us, link_on_lost, etcd);
        if (r == 0)
                r = grpc_channel_set_metadata(link->channel, "hasleader", "true");
        if (r == 0)
                r = link_ask(link, &proof_vtable, "/etcdserverpb.Maintenance/Status",
                             ETCD_PROOF_TIMEOUT_US * (link_have_all_failed(etcd) ? 2 : 1) +
                                     extra_us);
        if (r < 0)
                etcd_link_suspect(etcd, strerror(-r));
}

/* Falls back to the address that last served when the name cannot be resolved: a DNS outage must
 * not become an outage of the store. Returns false if no address is known. */
static bool link_recall_address(EtcdStore *etcd, AddressList *ret_addresses) {
        const EtcdEndpoint *endpoint = etcd_endpoints_current(&etcd->access.endpoints);

        if (endpoint->served.any.sa_family == AF_UNSPEC)
                return false;

        if (etcd_endpoints_note_trouble(&etcd->access.endpoints, etcd->link.reason))
                log_line(LOG_WARNING, "etcd: %s: %s; trying the address that worked last",
                         endpoint->url, etcd->link.reason);
        *ret_addresses = (AddressList){ .n_items = 1, .items = { endpoint->served } };
        return true;
}

static void link_on_looked_up(const LookupResult *result, void *userdata) {
        EtcdStore *etcd = userdata;
        EtcdLink *link = &etcd->link;
        AddressList addresses = result->addresses;
        int error = result->error;

        (void)snprintf(link->reason, sizeof link->reason, "%s", result->words);
        link->lookup = lookup_free(link->lookup);
        if (error == 0)
                etcd_endpoints_arrange(&etcd->access.endpoints, &addresses);
        if (error == 0 || (error == -EAGAIN && link_recall_address(etcd, &addresses)))
                link_connect(etcd, &addresses);
        else
                etcd_link_suspect(etcd, link->reason);
}

/* Connects to the current member, after resolving its host unless that is a numeric address. */
static void link_begin(EtcdStore *etcd) {
        EtcdLink *link = &etcd->link;
        const EtcdEndpoint *endpoint = etcd_endpoints_current(&etcd->access.endpoints);
        AddressList addresses = etcd_access_addresses(&etcd->access, endpoint);
        bool has_just_served = endpoint->served.any.sa_family != AF_UNSPEC &&
                               etcd_endpoints_count_rounds(&etcd->access.endpoints) == 0;
        int r;

        if (addresses.n_items > 0) {
                link_connect(etcd, &addresses);
                return;
        }

        link->state = ETCD_LINK_RESOLVING;
        r = lookup_new(&link->lookup, etcd->store.loop, endpoint->host, endpoint->port,
                       has_just_served ? ETCD_LOOKUP_AGAIN_TIMEOUT_US : ETCD_LOOKUP_TIMEOUT_US,
                       link_on_looked_up, etcd);
        if (r < 0)
                etcd_link_suspect(etcd, strerror(-r));
}

static void link_on_retry(LoopTimer *timer) {
        link_begin(container_of(timer, EtcdStore, link.retry));
}

void etcd_link_init(EtcdLink *link) {
        link->retry.fn = link_on_retry;
        link->teardown.fn = link_on_teardown;
}

void etcd_link_use(EtcdStore *etcd) {
        if (etcd->link.state == ETCD_LINK_OFF)
                link_begin(etcd);
}

void etcd_link_note_denial(EtcdStore *etcd, const char *message) {
        EtcdLink *link = &etcd->link;
        char why[sizeof link->reason], detail[sizeof link->reason + 256];
        const char *user = etcd->access.username;

        (void)snprintf(why, sizeof why, "it denies %s%s%s access: %s", user ? "user \"" : "us",
                       user ? user : "", user ? "\"" : "", message);
        if (!etcd_endpoints_note_trouble(&etcd->access.endpoints, why))
                return;

        (void)snprintf(detail, sizeof detail, "%s: %s",
                       etcd_endpoints_current(&etcd->access.endpoints)->url, why);
        store_report_trouble(&etcd->store, detail);
}

void etcd_link_reauthenticate(EtcdStore *etcd, unsigned token_number) {
        assert(etcd->access.username);

        if (etcd_link_is_ready(etcd) && token_number == etcd->login.token_number)
                link_log_in(etcd);
}

static bool is_same_tls(const StreamTls *a, const StreamTls *b) {
        return streq_optional(a->module, b->module) && streq_optional(a->ca_path, b->ca_path) &&
               streq_optional(a->cert_path, b->cert_path) &&
               streq_optional(a->key_path, b->key_path);
}

/* Can the connection be kept with `next`? If so, `ret_i` is the index of its endpoint in `next`. */
static bool link_serves(const EtcdAccess *access, const EtcdAccess *next, size_t *ret_i) {
        const char *url = etcd_endpoints_current(&access->endpoints)->url;

        if (!streq_optional(access->username, next->username) ||
            !streq_optional(access->password, next->password) ||
            (etcd_endpoints_current(&access->endpoints)->is_tls &&
             !is_same_tls(&access->tls, &next->tls)))
                return false;

        for (size_t i = 0; i < next->endpoints.n_items; i++)
                if (streq(next->endpoints.items[i].url, url)) {
                        *ret_i = i;
                        return true;
                }
        return false;
}

void etcd_link_change(EtcdStore *etcd) {
        EtcdEndpoints *next = &etcd->next.endpoints;
        const EtcdLinkState state = etcd->link.state;

        if (state == ETCD_LINK_SUSPECT)
                return; /* link_on_teardown() applies the new configuration */
        if (state != ETCD_LINK_OFF && state != ETCD_LINK_BACKOFF) {
                if (!link_serves(&etcd->access, &etcd->next, &next->current)) {
                        etcd_link_suspect(etcd, "its configuration has changed");
                        return;
                }
                next->items[next->current].served =
                        etcd_endpoints_current(&etcd->access.endpoints)->served;
        }

        (void)link_take_access(etcd);
        if (state == ETCD_LINK_BACKOFF)
                link_retry_in(etcd, 0);
}
