/* SPDX-License-Identifier: Apache-2.0 */

/* The etcd backend's calls, leases and connection. The contract suite covers the behaviour of a
 * real etcd; these tests cover what a real etcd cannot be made to do on demand.
 */

#include <errno.h>
#include <stdio.h>

#include "lib/etcd/private.h"
#include "tests/unit/etcd/fixture.h"
#include "tests/unit/fault.h"

/* If the connection is lost after a write was sent, the write is UNKNOWN and is not resent; a read
 * is resent once. */
START_TEST(test_client_connection_lost) {
        Fixture f;
        Request put, range;

        set_up(&f, NULL);
        start_put(&f, &put);
        start_range(&f, &range);
        (void)wait_seen(&f, 2);
        fake_server_drop(f.server);
        turn_until(f.loop, &put.has_ended);
        ck_assert_int_eq(put.status, STORE_E_UNKNOWN);
        ck_assert(!range.has_ended);

        pass_backoff(&f);
        ck_assert_str_eq(wait_seen(&f, 3)->method, "Range");
        fake_server_drop(f.server);
        turn_until(f.loop, &range.has_ended);
        ck_assert_int_eq(range.status, STORE_E_UNREACHABLE);
        ck_assert_uint_eq(f.n_seen, 3);
        tear_down(&f);
}
END_TEST

/* The store's address on the network: for a store reached over the loopback, an address that its
 * members announce, if any. The connection does not depend on it. */
START_TEST(test_address) {
        static const struct {
                const char *urls[2], *address;
        } rows[] = {
                { { NULL, NULL }, "" },
                { { "http://localhost:2380", "http://127.0.0.1:2380" }, "" },
                { { "http://node1:2380", "https://10.0.0.2:2380" }, "10.0.0.2" },
                { { "http://10.0.0.1:2380", "http://10.0.0.2:2380" }, "10.0.0.1" },
                { { "http://[fd00::1]:2380", "http://10.0.0.2:2380" }, "fd00::1" },
                { { "10.0.0.1", "http://[fd00::1" }, "" },
                { { "http://", "http://1111111111111111111111111111111111111111111111111" }, "" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Fixture f;
                Request range;

                set_up(&f, NULL);
                f.peer_urls[0] = (char *)rows[i].urls[0];
                f.peer_urls[1] = (char *)rows[i].urls[1];
                ck_assert_str_eq(store_address(f.store), "");
                start_range(&f, &range);
                (void)wait_seen(&f, 1);
                ck_assert(store_is_connected(f.store));
                ck_assert_str_eq(store_address(f.store), rows[i].address);
                tear_down(&f);
        }
}
END_TEST

/* Nothing is sent to a member that has not proven itself: a write waits and was
 * certainly not made. */
START_TEST(test_mute_member) {
        Fixture f;
        Request put;

        set_up(&f, NULL);
        f.is_mute = true;
        start_put(&f, &put);
        turn_until_idle(f.loop);
        ck_assert_uint_eq(f.n_proofs, 1);
        f.env.now_us += 1 * US_PER_S; /* past the deadline of the proof */
        pass_backoff(&f);
        turn_until_idle(f.loop);
        ck_assert_uint_eq(f.n_proofs, 2);
        f.env.now_us += 2 * US_PER_S;
        turn_until(f.loop, &put.has_ended);
        ck_assert_int_eq(put.status, STORE_E_UNREACHABLE);
        ck_assert_uint_eq(f.n_seen, 0);
        ck_assert(!store_is_connected(f.store));
        tear_down(&f);
}
END_TEST

/* A write that gets no answer is UNKNOWN at its deadline, and the client leaves the member. */
START_TEST(test_hanging_write) {
        Fixture f;
        Request put;

        set_up(&f, NULL);
        start_put(&f, &put);
        (void)wait_seen(&f, 1);
        ck_assert(store_is_connected(f.store));
        f.env.now_us += STORE_CALL_TIMEOUT_US;
        turn_until(f.loop, &put.has_ended);
        ck_assert_int_eq(put.status, STORE_E_UNKNOWN);
        turn_until_idle(f.loop);
        ck_assert(!store_is_connected(f.store));
        pass_backoff(&f);
        turn_until_idle(f.loop);
        ck_assert(store_is_connected(f.store));
        ck_assert_uint_eq(fake_server_n_connections(f.server), 2);
        tear_down(&f);
}
END_TEST

/* "No leader" means that a write was certainly refused. */
START_TEST(test_no_leader) {
        Fixture f;
        Request put;

        set_up(&f, NULL);
        start_put(&f, &put);
        fake_server_end(f.server, wait_seen(&f, 1)->stream, "14", "etcdserver: no leader");
        turn_until(f.loop, &put.has_ended);
        ck_assert_int_eq(put.status, STORE_E_UNREACHABLE);
        tear_down(&f);
}
END_TEST

/* If its token is refused, a request is resent once with a new token. A second refusal ends it. */
START_TEST(test_reauthentication) {
        Fixture f;
        Request put;

        set_up(&f, "user");
        start_put(&f, &put);
        ck_assert_str_eq(wait_seen(&f, 1)->method, "Txn");
        ck_assert_str_eq(fake_server_header(f.server, "token"), "token1");
        fake_server_end(f.server, f.seen[0].stream, "16", "etcdserver: invalid auth token");
        (void)wait_seen(&f, 2);
        ck_assert_str_eq(fake_server_header(f.server, "token"), "token2");
        ck_assert(!put.has_ended);
        fake_server_end(f.server, f.seen[1].stream, "16", "etcdserver: invalid auth token");
        turn_until(f.loop, &put.has_ended);
        ck_assert_int_eq(put.status, STORE_E_DENIED);
        ck_assert_uint_eq(f.n_authenticates, 2);
        ck_assert_uint_eq(fake_server_n_connections(f.server), 1);
        tear_down(&f);
}
END_TEST

/* Many requests refused for the same token cause only one authentication. */
START_TEST(test_one_reauthentication_for_many) {
        Fixture f;
        Request puts[3];

        set_up(&f, "user");
        for (size_t i = 0; i < 3; i++)
                start_put(&f, &puts[i]);
        (void)wait_seen(&f, 3);
        for (size_t i = 0; i < 3; i++)
                fake_server_end(f.server, f.seen[i].stream, "16", "etcdserver: invalid auth token");
        (void)wait_seen(&f, 6);
        ck_assert_uint_eq(f.n_authenticates, 2);
        tear_down(&f);
}
END_TEST

/* Keep-alives are answered in order, and a late answer to one that timed out is not taken for the
 * answer to the next. */
START_TEST(test_keep_alive_order) {
        Fixture f;
        Request first, second;

        set_up(&f, NULL);
        start_keep_alive(&f, &first, 7);
        (void)wait_seen(&f, 1);
        store_cancel(&first.request);
        start_keep_alive(&f, &second, 7);
        (void)wait_seen(&f, 2);
        ck_assert_int_eq(f.seen[0].stream, f.seen[1].stream);
        answer_keep_alive(&f, f.seen[0].stream, 7, 10);
        turn_until_idle(f.loop);
        ck_assert_int_eq(first.status, -ECANCELED);
        ck_assert(!second.has_ended);
        answer_keep_alive(&f, f.seen[0].stream, 7, 0);
        turn_until(f.loop, &second.has_ended);
        ck_assert_int_eq(second.status, STORE_E_NO_LEASE);
        tear_down(&f);
}
END_TEST

/* A keep-alive is resent if its connection is lost. */
START_TEST(test_keep_alive_resent) {
        Fixture f;
        Request keep;

        set_up(&f, NULL);
        start_keep_alive(&f, &keep, 7);
        (void)wait_seen(&f, 1);
        fake_server_drop(f.server);
        pass_backoff(&f);
        ck_assert_int_eq(wait_seen(&f, 2)->lease, 7);
        answer_keep_alive(&f, f.seen[1].stream, 7, 10);
        turn_until(f.loop, &keep.has_ended);
        ck_assert_int_eq(keep.status, 0);
        ck_assert_int_eq(keep.reply.lease_ttl_s, 10);
        tear_down(&f);
}
END_TEST

/* An answer about another lease renews nothing: the client asks again, on a new connection. */
START_TEST(test_keep_alive_of_another_lease) {
        Fixture f;
        Request keep;

        set_up(&f, NULL);
        start_keep_alive(&f, &keep, 7);
        answer_keep_alive(&f, wait_seen(&f, 1)->stream, 8, 10);
        pass_backoff(&f);
        ck_assert(!keep.has_ended);
        ck_assert_int_eq(wait_seen(&f, 2)->lease, 7);
        ck_assert_uint_eq(fake_server_n_connections(f.server), 2);
        tear_down(&f);
}
END_TEST

/* Starts the keep-alive again each time it is refused, up to five times. */
static void on_refused_again(StoreRequest *request, int status, const StoreReply *reply) {
        Request *r = container_of(request, Request, request);

        on_done(request, status, reply);
        if (status == STORE_E_DENIED && r->n_ends < 5)
                ck_assert_int_eq(store_lease_keep_alive(r->store, request, 7,
                                                        STORE_KEEP_ALIVE_TIMEOUT_US,
                                                        on_refused_again),
                                 0);
}

/* When the stream is refused, the keep-alives sent on it end. Those started by their callbacks do
 * not: they use the next stream. */
START_TEST(test_keep_alive_from_a_refusal) {
        Fixture f;
        Request keep = { 0 };

        set_up(&f, NULL);
        keep.store = f.store;
        ck_assert_int_eq(store_lease_keep_alive(f.store, &keep.request, 7,
                                                STORE_KEEP_ALIVE_TIMEOUT_US, on_refused_again),
                         0);
        fake_server_end(f.server, wait_seen(&f, 1)->stream, "7", "etcdserver: permission denied");
        (void)wait_seen(&f, 2);
        ck_assert_uint_eq(keep.n_ends, 1);
        answer_keep_alive(&f, f.seen[1].stream, 7, 10);
        turn_until_idle(f.loop);
        ck_assert_uint_eq(keep.n_ends, 2);
        ck_assert_int_eq(keep.status, 0);
        tear_down(&f);
}
END_TEST

/* If a keep-alive is not answered in time, the client leaves the member. */
START_TEST(test_keep_alive_unanswered) {
        Fixture f;
        Request keep;

        set_up(&f, NULL);
        start_keep_alive(&f, &keep, 7);
        (void)wait_seen(&f, 1);
        f.env.now_us += STORE_KEEP_ALIVE_TIMEOUT_US;
        turn_until(f.loop, &keep.has_ended);
        ck_assert_int_eq(keep.status, STORE_E_UNREACHABLE);
        pass_backoff(&f);
        turn_until_idle(f.loop);
        ck_assert_uint_eq(fake_server_n_connections(f.server), 2);
        tear_down(&f);
}
END_TEST

/* A refused keep-alive also gets a new token whenever the old one has aged, until its deadline. */
START_TEST(test_refused_keep_alive_has_aged_tokens_replaced) {
        Fixture f;
        Request keep, status = { 0 };

        set_up(&f, "user");
        ck_assert_int_eq(store_status(f.store, &status.request, US_PER_S, on_done), 0);
        turn_until(f.loop, &status.has_ended);
        start_keep_alive(&f, &keep, 7);
        for (unsigned i = 0; i < 3; i++) {
                (void)wait_seen(&f, i + 1);
                ck_assert(!keep.has_ended);
                f.env.now_us += i < 2 ? 600 * US_PER_MS : 0;
                fake_server_end(f.server, f.seen[i].stream, "16", "etcdserver: invalid auth token");
        }
        turn_until(f.loop, &keep.has_ended);
        ck_assert_int_eq(keep.status, STORE_E_DENIED);
        ck_assert_uint_eq(f.n_authenticates, 3);
        tear_down(&f);
}
END_TEST

/* If a message cannot be decoded, the client leaves the member. */
START_TEST(test_client_nonsense) {
        Fixture f;
        Request range;
        Watch w;

        set_up(&f, NULL);
        start_watch(&f, &w, "k", 1);
        fake_server_send(f.server, wait_seen(&f, 1)->stream, "\x5a\x7f", 2);
        pass_backoff(&f);
        (void)wait_seen(&f, 2);
        start_range(&f, &range);
        (void)wait_seen(&f, 3);
        fake_server_send(f.server, f.seen[2].stream, "\x12\x7f", 2);
        fake_server_end(f.server, f.seen[2].stream, "0", NULL);
        turn_until(f.loop, &range.has_ended);
        ck_assert_int_eq(range.status, STORE_E_UNREACHABLE);
        ck_assert(!w.was_told);
        tear_down(&f);
}
END_TEST

/* Closing ends everything pending exactly once, with -ECANCELED. */
START_TEST(test_client_close) {
        Fixture f;
        Request put, range, keep;
        Watch w;

        set_up(&f, NULL);
        start_put(&f, &put);
        (void)wait_seen(&f, 1);
        start_keep_alive(&f, &keep, 7);
        start_watch(&f, &w, "k", 1);
        (void)wait_seen(&f, 3);
        fake_server_drop(f.server);
        turn_until(f.loop, &put.has_ended);
        start_range(&f, &range);
        tear_down(&f);
        ck_assert_int_eq(range.status, -ECANCELED);
        ck_assert_uint_eq(range.n_ends, 1);
        ck_assert_int_eq(keep.status, -ECANCELED);
        ck_assert_uint_eq(put.n_ends, 1);
        ck_assert_ptr_null(w.watch.store);
        ck_assert(!w.was_told);
}
END_TEST

/* Configure the member at these ports (0 ends the list), with this user. */
static int configure(Fixture *f, const uint16_t *ports, const char *username, Diag *diag) {
        StrList endpoints = { 0 };
        int r;

        for (; *ports; ports++) {
                char url[64];

                (void)snprintf(url, sizeof url, "http://127.0.0.1:%u", (unsigned)*ports);
                ck_assert_int_eq(strlist_add(&endpoints, url), 0);
        }
        r = store_etcd_configure(f->store,
                                 &(StoreEtcdOptions){ .endpoints = &endpoints,
                                                      .username = username,
                                                      .password = "secret" },
                                 diag);
        strlist_done(&endpoints);
        return r;
}

/* If the current member is still among the endpoints, the connection and everything on it stay. */
START_TEST(test_configured_with_the_same_member) {
        Fixture f;
        Request put;
        Watch w;

        set_up(&f, NULL);
        start_watch(&f, &w, "k", 1);
        send_created(&f, wait_seen(&f, 1)->stream, 1);
        start_put(&f, &put);
        (void)wait_seen(&f, 2);
        ck_assert_int_eq(configure(&f, (uint16_t[]){ 1, f.port, 2, 0 }, NULL, NULL), 0);
        turn_until_idle(f.loop);
        ck_assert(store_is_connected(f.store));
        ck_assert(!put.has_ended);
        send_events(&f, f.seen[0].stream, 1, false, (int64_t[]){ 8, 0 }, 1);
        turn_until(f.loop, &w.was_told);
        ck_assert_uint_eq(f.n_seen, 2);
        ck_assert_uint_eq(f.n_proofs, 1);
        tear_down(&f);
}
END_TEST

/* After a change of member or user, watches resume there without a gap, and a write that was
 * sent is UNKNOWN. */
START_TEST(test_configured_with_another) {
        for (int is_user = 0; is_user < 2; is_user++) {
                FakeServer *first;
                uint16_t port;
                Request put;
                Fixture f;
                Watch w;

                set_up(&f, NULL);
                first = f.server;
                start_watch(&f, &w, "k", 1);
                send_created(&f, wait_seen(&f, 1)->stream, 1);
                send_events(&f, f.seen[0].stream, 1, false, (int64_t[]){ 8, 0 }, 1);
                turn_until(f.loop, &w.was_told);
                start_put(&f, &put);
                (void)wait_seen(&f, 2);

                port = f.port;
                if (!is_user)
                        f.server = fake_server_listen(f.loop, on_request, &f, &port);
                ck_assert_int_eq(configure(&f, (uint16_t[]){ port, 0 }, is_user ? "u" : NULL, NULL),
                                 0);
                ck_assert(!put.has_ended);
                ck_assert_int_eq(wait_seen(&f, 3)->watch->create->start_revision, 9);
                ck_assert(put.has_ended);
                ck_assert_int_eq(put.status, STORE_E_UNKNOWN);
                ck_assert_uint_eq(f.n_authenticates, is_user);
                if (!is_user)
                        (void)fake_server_free(first);
                tear_down(&f);
        }
}
END_TEST

/* Whatever may no longer be what the connection was made with makes a new one: the user alone, the
 * password alone. The same again keeps it. */
START_TEST(test_configured_with_other_credentials) {
        static const struct {
                const char *username, *password;
                bool is_new;
        } rows[] = {
                { "u", "secret", false },
                { "v", "secret", true },
                { "u", "changed", true },
                { NULL, "secret", true },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                StrList endpoints = { 0 };
                const StoreEtcdOptions options = { .endpoints = &endpoints,
                                                   .username = rows[i].username,
                                                   .password = rows[i].password };
                Request range, put;
                char url[64];
                Fixture f;

                set_up(&f, "u");
                (void)snprintf(url, sizeof url, "http://127.0.0.1:%u", (unsigned)f.port);
                ck_assert_int_eq(strlist_add(&endpoints, url), 0);
                start_range(&f, &range);
                (void)wait_seen(&f, 1);
                ck_assert_uint_eq(f.n_proofs, 1);
                ck_assert_int_eq(store_etcd_configure(f.store, &options, NULL), 0);
                start_put(&f, &put);
                (void)wait_seen(&f, 2);
                ck_assert_uint_eq(f.n_proofs, 1 + rows[i].is_new);
                ck_assert_uint_eq(f.n_authenticates, 1 + (rows[i].is_new && rows[i].username));
                strlist_done(&endpoints);
                tear_down(&f);
        }
}
END_TEST

/* After a reload of the same configuration, the client still knows the address at which the member
 * served, and gets back to it although no name server answers. */
START_TEST(test_configured_before_names_fail) {
        StrList endpoints = { 0 };
        const StoreEtcdOptions options = { .endpoints = &endpoints };
        Request range;
        char url[64];
        Fixture f;

        set_up(&f, NULL);
        (void)snprintf(url, sizeof url, "http://localhost:%u", (unsigned)f.port);
        ck_assert_int_eq(strlist_add(&endpoints, url), 0);
        ck_assert_int_eq(store_etcd_configure(f.store, &options, NULL), 0);
        start_range(&f, &range);
        (void)wait_seen(&f, 1);
        ck_assert_int_eq(store_etcd_configure(f.store, &options, NULL), 0);

        fake_server_drop(f.server);
        pass_backoff(&f);
        ck_assert(!store_is_connected(f.store));
        ck_assert_int_eq(loop_turn(f.loop, 0), 0); /* begins to look up the name */
        f.env.now_us += ETCD_LOOKUP_TIMEOUT_US;
        turn_until_idle(f.loop);
        ck_assert(store_is_connected(f.store));
        strlist_done(&endpoints);
        tear_down(&f);
}
END_TEST

/* An invalid configuration changes nothing. If no member is reachable, new endpoints are
 * tried at once. */
START_TEST(test_configured_while_unreachable) {
        Diag diag = { 0 };
        uint16_t port;
        Request put;
        Fixture f;

        set_up(&f, NULL);
        port = f.port;
        ck_assert_int_eq(configure(&f, (uint16_t[]){ 1, 0 }, NULL, NULL), 0);
        start_put(&f, &put);
        for (int i = 0; i < 3; i++)
                pass_backoff(&f);
        ck_assert(!store_is_connected(f.store));
        ck_assert_int_eq(configure(&f, (uint16_t[]){ 0 }, NULL, &diag), -EINVAL);
        ck_assert_str_eq(diag.message, "no etcd endpoint is given");
        ck_assert_int_eq(configure(&f, (uint16_t[]){ port, 0 }, NULL, NULL), 0);
        ck_assert_str_eq(wait_seen(&f, 1)->method, "Txn");
        tear_down(&f);
}
END_TEST

/* Drop every connection. Returns how many there have been so far. */
static unsigned drop_all(FakeServer *const *members, size_t n_members) {
        unsigned n_connections = 0;

        for (size_t i = 0; i < n_members; i++) {
                n_connections += fake_server_n_connections(members[i]);
                fake_server_drop(members[i]);
        }
        return n_connections;
}

/* If all members fail after a steady connection, the client tries each of the others once and then
 * pauses. It must not take the steady connection as a reason to try again at once each time. */
START_TEST(test_all_members_fail) {
        FakeServer *members[3];
        uint16_t ports[4] = { 0 };
        Request range;
        Fixture f;

        set_up(&f, NULL);
        members[0] = f.server;
        ports[0] = f.port;
        for (size_t i = 1; i < ELEMENTSOF(members); i++)
                members[i] = fake_server_listen(f.loop, on_request, &f, &ports[i]);
        ck_assert_int_eq(configure(&f, ports, NULL, NULL), 0);
        start_range(&f, &range);
        (void)wait_seen(&f, 1);
        f.env.now_us += ETCD_STEADY_US;

        f.is_mute = true;
        ck_assert_uint_eq(drop_all(members, ELEMENTSOF(members)), 1);
        for (int i = 0; i < 10; i++) {
                turn_until_idle(f.loop);
                (void)drop_all(members, ELEMENTSOF(members));
        }
        ck_assert_uint_eq(drop_all(members, ELEMENTSOF(members)), 3);
        pass_backoff(&f);
        turn_until_idle(f.loop);
        ck_assert_uint_eq(drop_all(members, ELEMENTSOF(members)), 4);
        for (size_t i = 1; i < ELEMENTSOF(members); i++)
                (void)fake_server_free(members[i]);
        tear_down(&f);
}
END_TEST

static int reconfigure(void *context) {
        StrList endpoints = { .items = (char *[]){ (char *)"http://a:1", (char *)"http://b:2" },
                              .n_items = 2 };

        return store_etcd_configure(
                ((Fixture *)context)->store,
                &(StoreEtcdOptions){ .endpoints = &endpoints, .username = "u", .password = "p" },
                NULL);
}

/* When out of memory, the configuration stays as it was. */
START_TEST(test_configured_out_of_memory) {
        Fixture f;

        set_up(&f, NULL);
        ck_assert_uint_gt(fault_sweep(reconfigure, &f), 5);
        tear_down(&f);
}
END_TEST

static int make_and_free(void *context) {
        StrList endpoints = { .items = (char *[]){ (char *)"http://a:1", (char *)"http://b:2" },
                              .n_items = 2 };
        Store *store = NULL;
        int r;

        r = store_etcd_new(
                &store, context,
                &(StoreEtcdOptions){ .endpoints = &endpoints, .username = "u", .password = "p" },
                NULL);
        fault_assert(!store == (r < 0));
        store_free(store);
        return r;
}

/* When out of memory, no store is created and nothing leaks. */
START_TEST(test_new_out_of_memory) {
        Fixture f;

        set_up(&f, NULL);
        ck_assert_uint_gt(fault_sweep(make_and_free, f.loop), 5);
        tear_down(&f);
}
END_TEST

/* If too many requests wait for a connection, a further one ends at once; the others keep
 * waiting. */
START_TEST(test_too_many_calls) {
        enum { N = ETCD_WAITING_MAX };
        Request *waiting = calloc(2 * N, sizeof(*waiting)), extra[2];
        Fixture f;

        set_up(&f, NULL);
        f.is_mute = true;
        for (size_t i = 0; i < N; i++) {
                start_range(&f, &waiting[i]);
                start_keep_alive(&f, &waiting[N + i], 1);
        }
        start_range(&f, &extra[0]);
        start_keep_alive(&f, &extra[1], 1);
        for (size_t i = 0; i < ELEMENTSOF(extra); i++) {
                turn_until(f.loop, &extra[i].has_ended);
                ck_assert_int_eq(extra[i].status, STORE_E_UNREACHABLE);
        }
        for (size_t i = 0; i < 2 * N; i++)
                ck_assert(!waiting[i].has_ended);
        tear_down(&f);
        for (size_t i = 0; i < 2 * N; i++)
                ck_assert_uint_eq(waiting[i].n_ends, 1);
        free(waiting);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_client_connection_lost,
                test_too_many_calls,
                test_address,
                test_mute_member,
                test_hanging_write,
                test_no_leader,
                test_reauthentication,
                test_one_reauthentication_for_many,
                test_keep_alive_order,
                test_keep_alive_resent,
                test_keep_alive_of_another_lease,
                test_keep_alive_from_a_refusal,
                test_keep_alive_unanswered,
                test_refused_keep_alive_has_aged_tokens_replaced,
                test_client_nonsense,
                test_configured_with_the_same_member,
                test_configured_with_another,
                test_configured_with_other_credentials,
                test_configured_before_names_fail,
                test_configured_while_unreachable,
                test_all_members_fail,
                test_configured_out_of_memory,
                test_client_close,
                test_new_out_of_memory,
        };

        tests_ignore_leaks();
        return tests_run("store-etcd", tests, ELEMENTSOF(tests));
}
