/* SPDX-License-Identifier: Apache-2.0 */

/* Logins at a busy member, the renewals meanwhile, and how long a token is kept. */

#include <stdio.h>

#include "lib/etcd/private.h"
#include "tests/unit/etcd/fixture.h"
#include "tests/unit/fault.h"

static void pass_seconds(Fixture *f, unsigned n) {
        turn_until_idle(f->loop);
        while (n-- > 0) {
                f->env.now_us += US_PER_S;
                turn_until_idle(f->loop);
        }
}

/* Waits for the n-th request, checks it and its token (or NULL), and returns its stream. */
static int32_t expect(Fixture *f, size_t n, const char *method, const char *token) {
        const Seen *seen = wait_seen(f, n);

        ck_assert_str_eq(seen->method, method);
        ck_assert_pstr_eq(fake_server_header(f->server, "token"), token);
        return seen->stream;
}

static void reconnect(Fixture *f) {
        fake_server_drop(f->server);
        pass_backoff(f);
}

/* A client with a watch, at a member whose logins the test answers. */
static void set_up_busy(Fixture *f, Watch *w) {
        set_up(f, "u");
        f->holds_logins = true;
        start_watch(f, w, "k", 1);
}

/* The client waits for a slow login and renews its lease meanwhile. A late renewal does not make
 * it leave. */
START_TEST(test_slow_login) {
        Request keep;
        int32_t login;
        Fixture f;
        Watch w;

        set_up_busy(&f, &w);
        login = expect(&f, 1, "Authenticate", NULL);
        start_keep_alive(&f, &keep, 7);
        answer_keep_alive(&f, expect(&f, 2, "LeaseKeepAlive", NULL), 7, 15);
        turn_until(f.loop, &keep.has_ended);
        ck_assert_int_eq(keep.status, 0);

        start_keep_alive(&f, &keep, 7);
        pass_seconds(&f, 25);
        ck_assert_int_eq(keep.status, STORE_E_UNREACHABLE);
        ck_assert_uint_eq(fake_server_n_connections(f.server), 1);
        answer_login(&f, login);
        (void)expect(&f, 4, "Watch", "token1");
        start_keep_alive(&f, &keep, 7);
        ck_assert_int_ne(expect(&f, 5, "LeaseKeepAlive", "token1"), f.seen[1].stream);
        tear_down(&f);
}
END_TEST

/* While another member is left, a login that hangs is given up well within the default TTL. */
START_TEST(test_hanging_login) {
        char url[64];
        StrList urls = { .items = (char *[]){ url, url }, .n_items = 2 };
        const StoreEtcdOptions options = { .endpoints = &urls, .username = "u" };
        Fixture f;
        Watch w;

        set_up(&f, NULL);
        f.holds_logins = true;
        (void)snprintf(url, sizeof url, "http://127.0.0.1:%u", (unsigned)f.port);
        ck_assert_int_eq(store_etcd_configure(f.store, &options, NULL), 0);
        start_watch(&f, &w, "k", 1);
        (void)expect(&f, 1, "Authenticate", NULL);
        pass_seconds(&f, 5);
        (void)expect(&f, 2, "Authenticate", NULL);
        pass_seconds(&f, 25);
        ck_assert_uint_eq(f.n_seen, 2);
        tear_down(&f);
}
END_TEST

/* Renews a lease of 15 s and loses the only member. The dice then pick 3 of the 5 s. */
static void set_up_outage(Fixture *f, Watch *w) {
        Request keep;

        set_up_busy(f, w);
        (void)expect(f, 1, "Authenticate", NULL);
        start_keep_alive(f, &keep, 7);
        answer_keep_alive(f, wait_seen(f, 2)->stream, 7, 15);
        turn_until(f->loop, &keep.has_ended);
        reconnect(f);
        f->env.random = (5 + 3) * US_PER_S;
        turn_until_idle(f->loop);
}

START_TEST(test_logins_spread_after_an_outage) {
        Fixture f;
        Watch w;

        set_up_outage(&f, &w);
        pass_seconds(&f, 2);
        ck_assert_uint_eq(f.n_seen, 2);
        pass_seconds(&f, 1);
        (void)expect(&f, 3, "Authenticate", NULL);
        tear_down(&f);
}
END_TEST

/* Newer releases want a token for a renewal: the login goes at once, the renewal right after it. */
START_TEST(test_renewal_needs_a_token) {
        Request keep;
        Fixture f;
        Watch w;

        set_up_outage(&f, &w);
        start_keep_alive(&f, &keep, 7);
        fake_server_end(f.server, expect(&f, 3, "LeaseKeepAlive", NULL), "3",
                        "etcdserver: user name is empty");
        answer_login(&f, expect(&f, 4, "Authenticate", NULL));
        answer_keep_alive(&f, expect(&f, 5, "LeaseKeepAlive", "token1"), 7, 15);
        turn_until(f.loop, &keep.has_ended);
        ck_assert_int_eq(keep.status, 0);
        tear_down(&f);
}
END_TEST

/* A call from before the login that gets no answer does not end the login. */
START_TEST(test_late_call_during_login) {
        Request refused, late;
        Fixture f;

        set_up(&f, "u");
        start_put(&f, &refused);
        start_put(&f, &late);
        (void)wait_seen(&f, 2);
        f.holds_logins = true;
        fake_server_end(f.server, f.seen[0].stream, "16", "etcdserver: invalid auth token");
        (void)expect(&f, 3, "Authenticate", NULL);
        pass_seconds(&f, 8);
        ck_assert_int_eq(late.status, STORE_E_UNKNOWN);
        ck_assert_uint_eq(fake_server_n_connections(f.server), 1);
        tear_down(&f);
}
END_TEST

/* A client whose password is refused lets its lease expire. */
START_TEST(test_no_renewal_when_locked_out) {
        Request keep;
        Fixture f;
        Watch w;

        set_up(&f, "u");
        f.denies_user = true;
        start_watch(&f, &w, "k", 1);
        turn_until(f.loop, &w.was_told);
        start_keep_alive(&f, &keep, 7);
        pass_backoff(&f);
        turn_until(f.loop, &keep.has_ended);
        ck_assert_int_eq(keep.status, STORE_E_DENIED);
        ck_assert_uint_eq(f.n_seen, 0);
        tear_down(&f);
}
END_TEST

START_TEST(test_token_outlives_connections) {
        Request range;
        Fixture f;

        set_up(&f, "u");
        for (size_t n = 1; n <= ETCD_TOKEN_TRIES_MAX + 2; n++) {
                int32_t stream;

                start_range(&f, &range);
                stream = expect(&f, n, "Range", "token1");
                fake_server_send(f.server, stream, "", 0);
                fake_server_end(f.server, stream, "0", NULL);
                turn_until(f.loop, &range.has_ended);
                reconnect(&f);
        }
        tear_down(&f);
}
END_TEST

/* A restored etcd may neither accept nor refuse a token. */
START_TEST(test_useless_token_is_dropped) {
        Fixture f;
        Watch w;

        set_up(&f, "u");
        start_watch(&f, &w, "k", 1);
        for (size_t n = 1; n <= ETCD_TOKEN_TRIES_MAX + 1; n++) {
                (void)expect(&f, n, "Watch", "token1");
                f.env.now_us += ETCD_CREATED_TIMEOUT_US;
                pass_backoff(&f);
        }
        (void)expect(&f, ETCD_TOKEN_TRIES_MAX + 2, "Watch", "token2");
        tear_down(&f);
}
END_TEST

/* If a token expires before and another during an outage, the watch still goes on. */
START_TEST(test_watch_refused_on_two_connections) {
        Etcd__WatchResponse refusal = ETCD__WATCH_RESPONSE__INIT;
        Fixture f;
        Watch w;

        refusal.watch_id = -1;
        refusal.created = refusal.canceled = true;
        set_up(&f, "u");
        start_watch(&f, &w, "k", 1);
        send_message(&f, expect(&f, 1, "Watch", "token1"), &refusal.base);
        (void)expect(&f, 2, "Watch", "token2");
        reconnect(&f);
        f.env.now_us += 60 * US_PER_S;
        send_message(&f, expect(&f, 3, "Watch", "token2"), &refusal.base);
        (void)expect(&f, 4, "Watch", "token3");
        tear_down(&f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_slow_login,
                test_hanging_login,
                test_logins_spread_after_an_outage,
                test_renewal_needs_a_token,
                test_late_call_during_login,
                test_no_renewal_when_locked_out,
                test_token_outlives_connections,
                test_useless_token_is_dropped,
                test_watch_refused_on_two_connections,
        };

        return tests_run("etcd login", tests, ELEMENTSOF(tests));
}
