/* SPDX-License-Identifier: Apache-2.0 */

/* Many etcd clients with long leases and a watch each, as in a large cluster: how often and when they
 * connect after the server has stood still, has been restarted, or cannot be heard. The clock is
 * virtual. */

#include <errno.h>

#include "lib/etcd/client.h"
#include "lib/store/watch.h"
#include "tests/contract/serve-inside.h"
#include "tests/contract/wire/server.h"
#include "tests/contract/wire/wire.h"
#include "tests/unit/fault.h"

enum { N_MEMBERS = 40, TTL_S = 60, RENEWAL_S = TTL_S / 3, RENEWAL_TIMEOUT_S = 9 };

typedef struct Member {
        Loop *loop;   /* borrowed */
        Store *store; /* owned */
        StoreRequest request;
        StoreWatch watch;
        LoopTimer timer;
        int64_t lease;
        uint64_t renewed_us;
        uint64_t longest_gap_us; /* between two renewals */
} Member;

typedef struct Crowd {
        VirtualEnv env;
        Loop *loop;
        Wire wire;
        Server server;
        Member members[N_MEMBERS];
        unsigned n_attempts; /* to connect */
} Crowd;

static Crowd crowd;

static int on_accept(Wire *, int fd) {
        crowd.n_attempts++;
        return server_accept(&crowd.server, fd);
}

static void on_fault(Wire *, const char *, unsigned) {
}

static void on_report(StoreWatch *, const StoreWatchReport *report) {
        ck_abort_msg("a watch reports something of kind %d", report->kind);
}

static void on_answer(StoreRequest *request, int status, const StoreReply *reply) {
        Member *member = container_of(request, Member, request);
        uint64_t now_us = loop_now_us(member->loop);

        ck_assert_int_ne(status, STORE_E_NO_LEASE);
        if (status == -ECANCELED)
                return;
        timer_set_in(member->loop, &member->timer, (status == 0 ? RENEWAL_S : 1) * US_PER_S);
        if (status != 0)
                return;
        if (member->lease == 0)
                member->lease = reply->lease;
        else if (now_us - member->renewed_us > member->longest_gap_us)
                member->longest_gap_us = now_us - member->renewed_us;
        member->renewed_us = now_us;
}

static void on_timer(LoopTimer *timer) {
        Member *member = container_of(timer, Member, timer);
        const uint64_t timeout_us = RENEWAL_TIMEOUT_S * US_PER_S;

        ck_assert_int_eq(member->lease == 0
                                 ? store_lease_grant(member->store, &member->request, TTL_S,
                                                     timeout_us, on_answer)
                                 : store_lease_keep_alive(member->store, &member->request,
                                                          member->lease, timeout_us, on_answer),
                         0);
}

static void run_s(unsigned n_s) {
        wire_hold_clock(&crowd.wire);
        virtual_env_run_for(&crowd.env, crowd.loop, (uint64_t)n_s * US_PER_S);
}

static void set_up(size_t n_endpoints) {
        char urls[][24] = { "http://10.0.0.1:2379", "http://10.0.0.2:2379",
                            "http://10.0.0.3:2379" };
        const StrList endpoints = { .items = (char *[]){ urls[0], urls[1], urls[2] },
                                    .n_items = n_endpoints };

        crowd = (Crowd){ 0 };
        virtual_env_init(&crowd.env, 1);
        ck_assert_int_eq(loop_new(&crowd.loop, &crowd.env.env), 0);
        wire_init(&crowd.wire, crowd.loop, on_accept, on_fault);
        server_init(&crowd.server, &crowd.env);
        for (size_t i = 0; i < N_MEMBERS; i++) {
                Member *member = &crowd.members[i];

                *member = (Member){ .loop = crowd.loop, .timer.fn = on_timer };
                ck_assert_int_eq(store_etcd_new(&member->store, crowd.loop,
                                                &(StoreEtcdOptions){ .endpoints = &endpoints },
                                                NULL),
                                 0);
                ck_assert_int_eq(store_watch_start(member->store, &member->watch,
                                                   store_bytes("quiet"), store_bytes(""), 1,
                                                   on_report),
                                 0);
                timer_set_in(crowd.loop, &member->timer, i * RENEWAL_S * US_PER_S / N_MEMBERS);
        }
        run_s(2 * RENEWAL_S);
        ck_assert_uint_eq(crowd.n_attempts, N_MEMBERS);
        crowd.n_attempts = 0;
}

static void on_closed(Store *store, void *) {
        store_free(store);
}

/* All is normal again, and no renewal came later than this after the one before. */
static void tear_down(unsigned gap_max_s) {
        run_s(TTL_S);
        ck_assert_uint_eq(serve_stats(crowd.server.serve).n_watches, N_MEMBERS);
        for (size_t i = 0; i < N_MEMBERS; i++) {
                Member *member = &crowd.members[i];

                ck_assert_uint_le(member->longest_gap_us, gap_max_s * US_PER_S);
                ck_assert_uint_le(loop_now_us(crowd.loop) - member->renewed_us,
                                  (RENEWAL_S + 1) * US_PER_S);
                timer_clear(&member->timer);
                store_close(member->store, on_closed, NULL);
        }
        run_s(1);
        server_stop(&crowd.server);
        run_s(30);
        wire_done(&crowd.wire);
        server_done(&crowd.server);
        crowd.loop = loop_free(crowd.loop);
}

static unsigned count_connected(void) {
        unsigned n = 0;

        for (size_t i = 0; i < N_MEMBERS; i++)
                n += store_is_connected(crowd.members[i].store);
        return n;
}

START_TEST(test_crowd_stays_with_a_frozen_server) {
        set_up(1);
        virtual_env_pause_loop(&crowd.env, crowd.server.loop, true);
        run_s(10);
        virtual_env_pause_loop(&crowd.env, crowd.server.loop, false);
        run_s(TTL_S);
        ck_assert_uint_eq(crowd.n_attempts, 0);
        tear_down(RENEWAL_S + 11);
}
END_TEST

START_TEST(test_crowd_returns_gradually) {
        set_up(1);
        wire_cut_all(&crowd.wire);
        server_stop(&crowd.server);
        run_s(10);
        ck_assert_uint_le(crowd.n_attempts, 5 * N_MEMBERS);
        server_start(&crowd.server);
        run_s(2);
        ck_assert_uint_le(count_connected(), N_MEMBERS / 2);
        run_s(14);
        ck_assert_uint_eq(count_connected(), N_MEMBERS);
        tear_down(RENEWAL_S + 25);
}
END_TEST

START_TEST(test_crowd_leaves_a_silent_member_at_once) {
        set_up(3);
        wire_silence_all(&crowd.wire);
        run_s(14);
        ck_assert_uint_eq(crowd.n_attempts, N_MEMBERS);
        tear_down(RENEWAL_S + 3);
}
END_TEST

START_TEST(test_crowd_replaces_dead_connections_in_time) {
        set_up(1);
        wire_silence_all(&crowd.wire);
        tear_down(2 * RENEWAL_S + 2);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_crowd_stays_with_a_frozen_server,
                test_crowd_returns_gradually,
                test_crowd_leaves_a_silent_member_at_once,
                test_crowd_replaces_dead_connections_in_time,
        };

        return tests_run("wire many clients", tests, ELEMENTSOF(tests));
}
