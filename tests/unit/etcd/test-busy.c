/* SPDX-License-Identifier: Apache-2.0 */

/* A member that answers late: how long the client keeps its connection. */

#include <stdio.h>

#include "tests/unit/etcd/fixture.h"
#include "tests/unit/fault.h"

enum { LEASE = 7 };

/* The member answers a renewal, after those `n_owed` that it has left unanswered. */
static void renew(Fixture *f, int64_t ttl_s, unsigned n_owed) {
        Request renewal;
        int32_t stream;

        start_keep_alive(f, &renewal, LEASE);
        stream = wait_seen(f, f->n_seen + 1)->stream;
        for (unsigned i = 0; i <= n_owed; i++)
                answer_keep_alive(f, stream, LEASE, ttl_s);
        turn_until(f->loop, &renewal.has_ended);
        ck_assert_int_eq(renewal.status, 0);
}

static bool stays_after(Fixture *f, Request *request, uint64_t timeout_us) {
        (void)wait_seen(f, f->n_seen + 1);
        f->env.now_us += timeout_us;
        turn_until(f->loop, &request->has_ended);
        turn_until_idle(f->loop);
        return store_is_connected(f->store) && f->n_proofs == 1;
}

static bool stays_after_late_renewal(Fixture *f) {
        Request renewal;

        start_keep_alive(f, &renewal, LEASE);
        return stays_after(f, &renewal, STORE_KEEP_ALIVE_TIMEOUT_US);
}

static bool stays_after_late_read(Fixture *f) {
        Request range;

        start_range(f, &range);
        return stays_after(f, &range, STORE_CALL_TIMEOUT_US);
}

START_TEST(test_only_member_has_a_third_of_the_lease) {
        static const struct {
                int64_t ttl_s;
                unsigned n_borne;
        } rows[] = { { .ttl_s = 10 },
                     { .ttl_s = 15, .n_borne = 1 },
                     { .ttl_s = 27, .n_borne = 3 } };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Fixture f;

                set_up(&f, NULL);
                renew(&f, rows[i].ttl_s, 0);
                for (unsigned n = 0; n < rows[i].n_borne; n++)
                        ck_assert(stays_after_late_renewal(&f));
                ck_assert(!stays_after_late_renewal(&f));
                tear_down(&f);
        }
}
END_TEST

START_TEST(test_answer_in_time_forgives_delays) {
        const Etcd__RangeResponse nothing = { .base = PROTOBUF_C_MESSAGE_INIT(
                                                      &etcd__range_response__descriptor),
                                              .header = &(Etcd__Header)ETCD__HEADER__INIT };
        Fixture f;

        set_up(&f, NULL);
        renew(&f, 21, 0);
        for (unsigned i = 0; i < 3; i++) {
                Request range;
                int32_t stream;

                ck_assert(stays_after_late_renewal(&f));
                ck_assert(stays_after_late_read(&f));
                renew(&f, 21, 1);
                start_range(&f, &range);
                stream = wait_seen(&f, f.n_seen + 1)->stream;
                send_message(&f, stream, &nothing.base);
                fake_server_end(f.server, stream, "0", "");
                turn_until(f.loop, &range.has_ended);
        }
        tear_down(&f);
}
END_TEST

/* Behind a proxy, another connection may lead to a member that reads, too. */
START_TEST(test_renewals_do_not_excuse_late_reads) {
        Fixture f;

        set_up(&f, NULL);
        renew(&f, 21, 0);
        ck_assert(stays_after_late_read(&f));
        renew(&f, 21, 0);
        ck_assert(!stays_after_late_read(&f));
        tear_down(&f);
}
END_TEST

START_TEST(test_late_member_is_left_for_another) {
        char url[64];
        const StrList endpoints = { .items = (char *[]){ url, url }, .n_items = 2 };
        Fixture f;

        set_up(&f, NULL);
        (void)snprintf(url, sizeof url, "http://127.0.0.1:%u", (unsigned)f.port);
        ck_assert_int_eq(
                store_etcd_configure(f.store, &(StoreEtcdOptions){ .endpoints = &endpoints }, NULL),
                0);
        renew(&f, 60, 0);
        ck_assert(!stays_after_late_renewal(&f));
        tear_down(&f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_only_member_has_a_third_of_the_lease,
                test_answer_in_time_forgives_delays,
                test_renewals_do_not_excuse_late_reads,
                test_late_member_is_left_for_another,
        };

        return tests_run("etcd busy", tests, ELEMENTSOF(tests));
}
