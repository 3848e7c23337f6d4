/* SPDX-License-Identifier: Apache-2.0 */

/* Members that differ by release or configuration: learners, a hidden status, limits on PINGs. */

#include "tests/unit/etcd/fixture.h"
#include "tests/unit/fault.h"

/* How a member refuses when it serves no clients: from etcd 3.6 on, and before. */
static const struct {
        const char *code, *text;
} refusals[] = {
        { "9", "etcdserver: rpc not supported for learner" },
        { "9", "etcdserver: not capable" },
        { "14", "etcdserver: rpc not supported for learner" },
        { "14", "etcdserver: not capable" },
};

/* Refuses the first request, and expects it again on another connection. */
static void refuse_and_expect_again(Fixture *f, size_t i, const char *method) {
        fake_server_end(f->server, wait_seen(f, 1)->stream, refusals[i].code, refusals[i].text);
        pass_backoff(f);
        ck_assert_str_eq(wait_seen(f, 2)->method, method);
        ck_assert_uint_eq(fake_server_n_connections(f->server), 2);
}

/* Nothing is sent to a member whose status says that it is a learner, until it is promoted. */
START_TEST(test_learner_is_passed_over) {
        Request put;
        Fixture f;

        set_up(&f, NULL);
        f.is_learner = true;
        start_put(&f, &put);
        pass_backoff(&f);
        ck_assert_uint_eq(f.n_proofs, 1);
        ck_assert_uint_eq(f.n_seen, 0);
        ck_assert(!store_is_connected(f.store));
        f.is_learner = false;
        ck_assert_str_eq(wait_seen(&f, 1)->method, "Txn");
        tear_down(&f);
}
END_TEST

/* If the status is hidden, only a refusal shows a learner. Even a write goes to the next member. */
START_TEST(test_learner_refuses_a_write) {
        for (size_t i = 0; i < ELEMENTSOF(refusals); i++) {
                Request put;
                Fixture f;

                set_up(&f, NULL);
                f.hides_status = true;
                start_put(&f, &put);
                refuse_and_expect_again(&f, i, "Txn");
                tear_down(&f);
        }
}
END_TEST

START_TEST(test_learner_refuses_a_renewal) {
        for (size_t i = 0; i < ELEMENTSOF(refusals); i++) {
                Request keep;
                Fixture f;

                set_up(&f, NULL);
                start_keep_alive(&f, &keep, 7);
                refuse_and_expect_again(&f, i, "LeaseKeepAlive");
                tear_down(&f);
        }
}
END_TEST

/* A learner refuses a login with the code that otherwise means "authentication is off". */
START_TEST(test_learner_refuses_a_login) {
        for (size_t i = 0; i < ELEMENTSOF(refusals); i++) {
                Request put;
                Fixture f;

                set_up(&f, "u");
                f.holds_logins = true;
                start_put(&f, &put);
                refuse_and_expect_again(&f, i, "Authenticate");
                fake_server_end(f.server, f.seen[1].stream, "9",
                                "etcdserver: authentication is not enabled");
                ck_assert_str_eq(wait_seen(&f, 3)->method, "Txn");
                tear_down(&f);
        }
}
END_TEST

static void on_trouble(StoreListener *, const char *why) {
        ck_abort_msg("%s", why);
}

static void on_connection(StoreListener *, bool is_connected, const char *detail) {
        ck_assert_msg(is_connected, "%s", detail);
}

/* A status that only root may see is no trouble for the log. */
START_TEST(test_hidden_status) {
        StoreListener listener = { .on_trouble = on_trouble };
        Request status = { 0 };
        Fixture f;

        set_up(&f, "u");
        f.hides_status = true;
        store_listen(f.store, &listener, on_connection);
        ck_assert_int_eq(store_status(f.store, &status.request, US_PER_S, on_done), 0);
        turn_until(f.loop, &status.has_ended);
        ck_assert_int_eq(status.status, STORE_E_DENIED);
        store_unlisten(&listener);
        tear_down(&f);
}
END_TEST

static unsigned seconds_until_ping(Fixture *f) {
        unsigned n_pings = fake_server_n_pings(f->server), s = 0;

        turn_until_idle(f->loop);
        for (; fake_server_n_pings(f->server) == n_pings && s < 100; s++) {
                f->env.now_us += US_PER_S;
                turn_until_idle(f->loop);
        }
        return s;
}

/* Each complaint about PINGs doubles the silence before one; other complaints change nothing. */
START_TEST(test_fewer_pings) {
        static const struct {
                unsigned silence_s;
                const char *complaint;
        } rows[] = { { 10, "too_many_pings" }, { 20, "too_many_pings" }, { 40, "" }, { 40, "" } };
        Fixture f;
        Watch w;

        set_up(&f, NULL);
        start_watch(&f, &w, "k", 1);
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                send_created(&f, wait_seen(&f, i + 1)->stream, 1);
                ck_assert_uint_eq(seconds_until_ping(&f), rows[i].silence_s);
                fake_server_calm_down(f.server, rows[i].complaint);
                pass_backoff(&f);
        }
        ck_assert(!w.was_told);
        tear_down(&f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_learner_is_passed_over,
                test_learner_refuses_a_write,
                test_learner_refuses_a_renewal,
                test_learner_refuses_a_login,
                test_hidden_status,
                test_fewer_pings,
        };

        return tests_run("etcd members", tests, ELEMENTSOF(tests));
}
