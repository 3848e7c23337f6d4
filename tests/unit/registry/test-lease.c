/* SPDX-License-Identifier: Apache-2.0 */

#include <errno.h>
#include <stdio.h>

#include "lib/registry/lease.h"
#include "lib/store/space.h"
#include "tests/sim/rig.h"
#include "tests/unit/fault.h"

/* The lease that renews itself, in every situation it can meet. */

enum { TTL_S = 15 };

typedef struct Fixture {
        Rig rig;
        Lease lease;
        char events[256]; /* H, K, L, F: the reported events, in order */
        size_t n_events;
        LeaseEvent stop_at; /* stop the lease at this event, if `stops` */
        bool stops;
} Fixture;

static void on_lease(Lease *lease, LeaseEvent event) {
        Fixture *f = container_of(lease, Fixture, lease);

        if (f->n_events < sizeof(f->events) - 1)
                f->events[f->n_events++] = "HKLF"[event];
        if (f->stops && event == f->stop_at)
                lease_stop(lease);
}

static void set_up(Fixture *f) {
        *f = (Fixture){ 0 };
        rig_init(&f->rig, 1);
        (void)rig_connect(&f->rig);
}

static void start(Fixture *f, int64_t adopt) {
        lease_start(&f->lease, f->rig.stores[0], f->rig.loop, TTL_S, adopt, on_lease);
        ck_assert_uint_eq(f->n_events, 0);
}

static void stop(Fixture *f) {
        lease_stop(&f->lease);
        rig_done(&f->rig);
}

static void clear_events(Fixture *f) {
        memset(f->events, 0, sizeof(f->events));
        f->n_events = 0;
}

/* Checks the events reported since the last check, and clears them. */
static void expect_events(Fixture *f, const char *events) {
        ck_assert_str_eq(f->events, events);
        clear_events(f);
}

typedef struct Asked {
        StoreRequest request;
        int status;
        bool is_done;
} Asked;

static void on_asked(StoreRequest *request, int status, const StoreReply *) {
        Asked *asked = container_of(request, Asked, request);

        asked->status = status;
        asked->is_done = true;
}

/* Does the lease exist? Asking renews it. */
static bool is_there(Fixture *f, int64_t lease) {
        Asked asked = { 0 };

        ck_assert_int_eq(
                store_lease_keep_alive(f->rig.stores[0], &asked.request, lease, US_PER_S, on_asked),
                0);
        virtual_env_settle(&f->rig.env, f->rig.loop);
        ck_assert(asked.is_done);
        return asked.status == 0;
}

/* A granted lease exists, and is valid for its full TTL from when it was requested. */
START_TEST(test_registry_lease_grant) {
        Fixture f;

        set_up(&f);
        start(&f, 0);
        rig_run_ms(&f.rig, 1);
        expect_events(&f, "H");
        ck_assert_int_ne(f.lease.id, 0);
        ck_assert(f.lease.is_proven);
        ck_assert_int_eq(f.lease.ttl_s, TTL_S);
        ck_assert_uint_eq(f.lease.valid_until_us, f.rig.env.now_us - US_PER_MS + TTL_S * US_PER_S);
        ck_assert(is_there(&f, f.lease.id));
        stop(&f);
}
END_TEST

/* The daemon may serve the store, so other machines have had to hold their reports back. */
START_TEST(test_a_hang_counts_as_an_outage) {
        Fixture f;

        set_up(&f);
        start(&f, 0);
        rig_run_ms(&f.rig, 60000);
        ck_assert(!store_has_just_resumed(f.rig.stores[0]));
        f.rig.env.now_us += 8 * US_PER_S;
        rig_run_ms(&f.rig, 1);
        ck_assert(store_has_just_resumed(f.rig.stores[0]));
        rig_run_ms(&f.rig, 15000);
        ck_assert(!store_has_just_resumed(f.rig.stores[0]));
        stop(&f);
}
END_TEST

/* The answers take their time: the lease is valid from when it was asked for, not from then. */
START_TEST(test_slow_store) {
        enum { WAY_MS = 400 };
        uint64_t asked_us;
        Fixture f;

        set_up(&f);
        store_memory_set_faults(f.rig.stores[0],
                                &(StoreFaults){ .latency_us = WAY_MS * US_PER_MS });
        asked_us = f.rig.env.now_us;
        start(&f, 0);
        rig_run_ms(&f.rig, 2 * WAY_MS + 1);
        expect_events(&f, "H");
        ck_assert_uint_eq(f.lease.valid_until_us, asked_us + TTL_S * US_PER_S);

        while (f.n_events == 0)
                rig_run_ms(&f.rig, 1);
        expect_events(&f, "K");
        ck_assert_uint_le(f.lease.valid_until_us,
                          f.rig.env.now_us + TTL_S * US_PER_S - 2 * WAY_MS * US_PER_MS);
        stop(&f);
}
END_TEST

static void start_long(Fixture *f) {
        set_up(f);
        lease_start(&f->lease, f->rig.stores[0], f->rig.loop, 60, 0, on_lease);
        while (f->n_events < 2)
                rig_run_ms(&f->rig, 10);
        expect_events(f, "HK");
}

START_TEST(test_late_answer_does_not_shift_a_long_lease) {
        uint64_t renewed_us;
        Fixture f;

        start_long(&f);
        renewed_us = f.lease.sent_us;
        store_memory_set_faults(f.rig.stores[0], &(StoreFaults){ .latency_us = 3 * US_PER_S });
        rig_run_ms(&f.rig, 70000);
        expect_events(&f, "KKK");
        ck_assert_uint_eq(f.lease.sent_us, renewed_us + 60 * US_PER_S);
        stop(&f);
}
END_TEST

/* Thousands of others have failed, too. */
START_TEST(test_long_lease_pauses_after_a_failure) {
        uint64_t failed_us, sent_us;
        Fixture f;

        start_long(&f);
        store_memory_set_faults(f.rig.stores[0], &(StoreFaults){ .lose_request_ppm = 1000000 });
        while (f.n_events == 0)
                rig_run_ms(&f.rig, 10);
        expect_events(&f, "F");
        failed_us = f.rig.env.now_us;
        sent_us = f.lease.sent_us;
        store_memory_set_faults(f.rig.stores[0], &(StoreFaults){ 0 });
        while (f.lease.sent_us == sent_us)
                rig_run_ms(&f.rig, 10);
        ck_assert_uint_ge(f.lease.sent_us, failed_us + 900 * US_PER_MS);
        ck_assert_uint_le(f.lease.sent_us, failed_us + 2 * US_PER_S);

        rig_run_ms(&f.rig, 10000);
        expect_events(&f, "KK");
        ck_assert_uint_eq(f.lease.sent_us, sent_us + 20 * US_PER_S);
        stop(&f);
}
END_TEST

/* A lease stays alive for an hour with one keep-alive every third of its TTL, and this writes
 * nothing to the store. */
START_TEST(test_an_hour) {
        uint64_t n_requests;
        int64_t id, revision;
        Fixture f;

        set_up(&f);
        start(&f, 0);
        rig_run_ms(&f.rig, 1);
        id = f.lease.id;
        revision = rig_revision(&f.rig);
        n_requests = store_stats(f.rig.stores[0]).n_requests;
        rig_run_ms(&f.rig, 3600 * 1000);
        ck_assert_int_eq(f.lease.id, id);
        ck_assert_uint_eq(store_stats(f.rig.stores[0]).n_requests - n_requests, 3600 / (TTL_S / 3));
        ck_assert_int_eq(rig_revision(&f.rig), revision);
        ck_assert(f.events[0] == 'H' && strspn(f.events + 1, "K") == f.n_events - 1);
        stop(&f);
}
END_TEST

/* However long the store was away, a short lease is asked for again within a third of its TTL. */
START_TEST(test_short_lease) {
        enum { SHORT_TTL_S = 3 };

        for (uint64_t i = 0; i < 10; i++) {
                Fixture f;

                set_up(&f);
                store_memory_set_faults(f.rig.stores[0],
                                        &(StoreFaults){ .unreachable_ppm = 1000000 });
                lease_start(&f.lease, f.rig.stores[0], f.rig.loop, SHORT_TTL_S, 0, on_lease);
                rig_run_ms(&f.rig, 60000 + 200 * i);
                ck_assert_int_eq(f.lease.id, 0);
                store_memory_set_faults(f.rig.stores[0], &(StoreFaults){ 0 });
                rig_run_ms(&f.rig, SHORT_TTL_S * 1000 / 3 + 100);
                ck_assert_int_ne(f.lease.id, 0);
                stop(&f);
        }
}
END_TEST

/* A lease of an earlier run that still exists is kept. */
START_TEST(test_adopt_a_live_one) {
        int64_t id;
        Fixture f;

        set_up(&f);
        start(&f, 0);
        rig_run_ms(&f.rig, 7000);
        id = f.lease.id;
        lease_stop(&f.lease);
        rig_run_ms(&f.rig, 5000);

        clear_events(&f);
        f.lease = (Lease){ 0 };
        start(&f, id);
        rig_run_ms(&f.rig, 1);
        expect_events(&f, "H");
        ck_assert_int_eq(f.lease.id, id);
        rig_run_ms(&f.rig, 60000);
        ck_assert(is_there(&f, id));
        stop(&f);
}
END_TEST

/* If it has expired, that is not reported, and a new one is granted. */
START_TEST(test_adopt_a_dead_one) {
        Fixture f;

        set_up(&f);
        start(&f, 4711);
        rig_run_ms(&f.rig, 1);
        expect_events(&f, "H");
        ck_assert_int_ne(f.lease.id, 4711);
        ck_assert_int_ne(f.lease.id, 0);
        stop(&f);
}
END_TEST

/* If it was granted with a different TTL, it is left to expire: the daemon's
 * configuration has changed. */
START_TEST(test_adopt_one_of_another_time) {
        int64_t id;
        Fixture f;

        set_up(&f);
        start(&f, 0);
        rig_run_ms(&f.rig, 1000);
        id = f.lease.id;
        lease_stop(&f.lease);

        clear_events(&f);
        f.lease = (Lease){ 0 };
        lease_start(&f.lease, f.rig.stores[0], f.rig.loop, TTL_S / 2, id, on_lease);
        rig_run_ms(&f.rig, 200);
        expect_events(&f, "H");
        ck_assert_int_ne(f.lease.id, id);
        ck_assert_int_eq(f.lease.ttl_s, TTL_S / 2);
        rig_run_ms(&f.rig, 60000);
        ck_assert(is_there(&f, f.lease.id));
        ck_assert(!is_there(&f, id));
        stop(&f);
}
END_TEST

/* An adopted lease is not held until the store has confirmed it. */
START_TEST(test_adopt_without_the_store) {
        Fixture f;

        set_up(&f);
        rig_cut(&f.rig, 0, true);
        start(&f, 4711);
        rig_run_ms(&f.rig, 10000);
        ck_assert_uint_gt(f.n_events, 0);
        ck_assert_uint_eq(strspn(f.events, "F"), f.n_events);
        ck_assert(!f.lease.is_proven);

        clear_events(&f);
        rig_cut(&f.rig, 0, false);
        rig_run_ms(&f.rig, 5000);
        ck_assert(f.lease.is_proven);
        ck_assert_ptr_nonnull(strchr(f.events, 'H'));
        ck_assert_ptr_null(strchr(f.events, 'L'));
        stop(&f);
}
END_TEST

/* If the store has ended the lease, that is reported once, and a new one is held at once. */
START_TEST(test_lost) {
        int64_t id;
        Fixture f;

        set_up(&f);
        start(&f, 0);
        rig_run_ms(&f.rig, 1);
        id = f.lease.id;
        memory_store_expire_lease(f.rig.memory, id);
        clear_events(&f);
        rig_run_ms(&f.rig, 5000);
        expect_events(&f, "LH");
        ck_assert_int_ne(f.lease.id, id);
        stop(&f);
}
END_TEST

/* After a change of the TTL, a lease with the new TTL replaces the old one, which is
 * kept until then. */
START_TEST(test_set_ttl) {
        int64_t old;
        Fixture f;

        set_up(&f);
        start(&f, 0);
        rig_run_ms(&f.rig, 1);
        expect_events(&f, "H");
        old = f.lease.id;
        lease_set_ttl(&f.lease, TTL_S);
        rig_run_ms(&f.rig, 1);
        expect_events(&f, "");

        lease_set_ttl(&f.lease, 60);
        ck_assert_int_eq(f.lease.id, old);
        lease_set_ttl(&f.lease, 40);
        rig_run_ms(&f.rig, 1);
        expect_events(&f, "H");
        ck_assert_int_ne(f.lease.id, old);
        ck_assert_int_eq(f.lease.ttl_s, 40);
        rig_run_ms(&f.rig, 40000);
        expect_events(&f, "KKK");
        ck_assert(!is_there(&f, old));
        stop(&f);
}
END_TEST

/* The TTL changes while a request is pending: a grant, a renewal or the adoption of an earlier
 * lease. The result is a lease with the latest TTL. */
START_TEST(test_set_ttl_in_flight) {
        for (int i = 0; i < 3; i++) {
                int64_t adopt = 0;
                Fixture f;

                set_up(&f);
                if (i == 2) {
                        start(&f, 0);
                        rig_run_ms(&f.rig, 1);
                        adopt = f.lease.id;
                        lease_stop(&f.lease);
                        clear_events(&f);
                }
                store_memory_set_faults(f.rig.stores[0],
                                        &(StoreFaults){ .latency_us = 50 * US_PER_MS });
                start(&f, adopt);
                rig_run_ms(&f.rig, i == 1 ? TTL_S * 1000 / 3 + 150 : 50);
                lease_set_ttl(&f.lease, 60);
                rig_run_ms(&f.rig, 1000);
                ck_assert_int_eq(f.lease.ttl_s, 60);
                ck_assert_int_ne(f.lease.id, adopt);
                store_memory_set_faults(f.rig.stores[0], &(StoreFaults){ 0 });
                ck_assert(is_there(&f, f.lease.id));
                stop(&f);
        }
}
END_TEST

/* If the store refuses new leases, the old one is kept for as long as necessary. */
START_TEST(test_set_ttl_refused) {
        int64_t old;
        Fixture f;

        set_up(&f);
        start(&f, 0);
        rig_run_ms(&f.rig, 1);
        old = f.lease.id;
        memory_store_set_full(f.rig.memory, true);
        lease_set_ttl(&f.lease, 60);
        clear_events(&f);
        rig_run_ms(&f.rig, 100000);
        ck_assert_int_eq(f.lease.id, old);
        ck_assert(is_there(&f, old));
        ck_assert_uint_ge(f.n_events, 20);
        ck_assert_uint_le(f.n_events, 60);
        ck_assert_ptr_null(strchr(f.events, 'L'));

        memory_store_set_full(f.rig.memory, false);
        rig_run_ms(&f.rig, 10000);
        ck_assert_int_ne(f.lease.id, old);
        ck_assert_int_eq(f.lease.ttl_s, 60);
        stop(&f);
}
END_TEST

/* A renounced lease is left to expire and a new one is held, even if an answer about the first
 * is still pending. */
START_TEST(test_renounce) {
        for (int in_flight = 0; in_flight < 2; in_flight++) {
                int64_t id;
                Fixture f;

                set_up(&f);
                start(&f, 0);
                rig_run_ms(&f.rig, 1);
                id = f.lease.id;
                if (in_flight) {
                        store_memory_set_faults(f.rig.stores[0],
                                                &(StoreFaults){ .latency_us = 200 * US_PER_MS });
                        rig_run_ms(&f.rig, 5100);
                        ck_assert(store_request_is_pending(&f.lease.request));
                }
                clear_events(&f);
                lease_renounce(&f.lease);
                ck_assert_int_eq(f.lease.id, 0);
                ck_assert_uint_eq(f.lease.valid_until_us, 0);
                rig_run_ms(&f.rig, 1500);
                expect_events(&f, "H");
                ck_assert_int_ne(f.lease.id, id);
                ck_assert_int_ne(f.lease.id, 0);
                stop(&f);
        }
}
END_TEST

/* If a lease is renounced while it is being granted, the result is a single lease that
 * is kept alive. */
START_TEST(test_renounce_while_granting) {
        int64_t id;
        Fixture f;

        set_up(&f);
        store_memory_set_faults(f.rig.stores[0], &(StoreFaults){ .latency_us = 200 * US_PER_MS });
        start(&f, 0);
        rig_run_ms(&f.rig, 100);
        lease_renounce(&f.lease);
        rig_run_ms(&f.rig, 1000);
        ck_assert(f.lease.is_proven);
        id = f.lease.id;
        rig_run_ms(&f.rig, 60000);
        ck_assert_int_eq(f.lease.id, id);
        ck_assert_ptr_null(strchr(f.events, 'L'));
        stop(&f);
}
END_TEST

/* A cut that ends before the lease has expired has no effect. After a longer one the lease is lost,
 * which is reported on reconnection. */
START_TEST(test_lease_cut_and_healed) {
        static const struct {
                uint64_t cut_ms;
                bool is_lost;
        } rows[] = { { 6000, false }, { 9000, false }, { 16000, true }, { 3600000, true } };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                int64_t id;
                Fixture f;

                set_up(&f);
                start(&f, 0);
                rig_run_ms(&f.rig, 5001);
                id = f.lease.id;
                clear_events(&f);
                rig_cut(&f.rig, 0, true);
                rig_run_ms(&f.rig, rows[i].cut_ms);
                ck_assert_uint_eq(strspn(f.events, "F"), f.n_events);
                ck_assert_int_eq(f.lease.id, id);
                /* Our estimate is never longer than what the store grants. */
                ck_assert_int_eq(f.lease.valid_until_us < f.rig.env.now_us, rows[i].is_lost);

                clear_events(&f);
                rig_cut(&f.rig, 0, false);
                rig_run_ms(&f.rig, 5000);
                ck_assert_int_eq(strchr(f.events, 'L') != NULL, rows[i].is_lost);
                ck_assert_int_eq(f.lease.id != id, rows[i].is_lost);
                ck_assert(f.lease.is_proven);
                ck_assert(is_there(&f, f.lease.id));
                stop(&f);
        }
}
END_TEST

/* A network that loses one request in ten does not cost the lease: a failed attempt is
 * repeated in time. */
START_TEST(test_one_request_in_ten_is_lost) {
        int64_t id;
        Fixture f;

        set_up(&f);
        start(&f, 0);
        rig_run_ms(&f.rig, 1);
        id = f.lease.id;
        store_memory_set_faults(f.rig.stores[0], &(StoreFaults){ .lose_request_ppm = 100000 });
        rig_run_ms(&f.rig, 3600 * 1000);
        ck_assert_int_eq(f.lease.id, id);
        stop(&f);
}
END_TEST

START_TEST(test_renew_early) {
        Fixture f;

        set_up(&f);
        start(&f, 0);
        rig_run_ms(&f.rig, 3000);
        expect_events(&f, "H");
        lease_renew_early(&f.lease);
        rig_run_ms(&f.rig, 1);
        expect_events(&f, "K");
        ck_assert_uint_eq(f.lease.valid_until_us, f.rig.env.now_us - US_PER_MS + TTL_S * US_PER_S);

        lease_stop(&f.lease);
        lease_renew_early(&f.lease);
        rig_run_ms(&f.rig, 1);
        expect_events(&f, "");
        stop(&f);
}
END_TEST

/* A stopped lease reports nothing more and expires by itself. Its own callback may stop it. */
START_TEST(test_lease_stop) {
        for (int late = 0; late < 3; late++) {
                int64_t id;
                Fixture f;

                set_up(&f);
                f.stops = late > 0;
                f.stop_at = late == 1 ? LEASE_HELD : LEASE_LOST;
                start(&f, 0);
                rig_run_ms(&f.rig, 1);
                id = f.lease.id;
                if (late == 0)
                        lease_stop(&f.lease);
                if (late == 2) {
                        memory_store_expire_lease(f.rig.memory, id);
                        rig_run_ms(&f.rig, 5001);
                }
                clear_events(&f);
                rig_run_ms(&f.rig, 16000);
                ck_assert_uint_eq(f.n_events, 0);
                ck_assert(!is_there(&f, id));
                stop(&f);
        }
}
END_TEST

/* The store refuses renewals until the lease has ended. */
START_TEST(test_long_lease_is_replaced_after_a_rest) {
        for (int64_t ttl_s = TTL_S; ttl_s <= 60; ttl_s += 60 - TTL_S) {
                unsigned n_rest_s = 0;
                Fixture f;

                set_up(&f);
                lease_start(&f.lease, f.rig.stores[0], f.rig.loop, ttl_s, 0, on_lease);
                rig_run_ms(&f.rig, 1);
                store_memory_set_faults(f.rig.stores[0],
                                        &(StoreFaults){ .unreachable_ppm = 1000000 });
                rig_run_ms(&f.rig, 70000);
                store_memory_set_faults(f.rig.stores[0], &(StoreFaults){ 0 });
                clear_events(&f);
                for (unsigned s = 0; s < 60; s++) {
                        rig_run_ms(&f.rig, 1000);
                        n_rest_s += f.lease.id == 0;
                }
                ck_assert_ptr_nonnull(strstr(f.events, "LH"));
                ck_assert_int_eq(n_rest_s > 0, ttl_s > TTL_S);
                stop(&f);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_registry_lease_grant,
                test_slow_store,
                test_late_answer_does_not_shift_a_long_lease,
                test_long_lease_pauses_after_a_failure,
                test_short_lease,
                test_an_hour,
                test_adopt_a_live_one,
                test_adopt_a_dead_one,
                test_adopt_one_of_another_time,
                test_adopt_without_the_store,
                test_lost,
                test_long_lease_is_replaced_after_a_rest,
                test_set_ttl,
                test_set_ttl_in_flight,
                test_set_ttl_refused,
                test_renounce,
                test_renounce_while_granting,
                test_lease_cut_and_healed,
                test_one_request_in_ten_is_lost,
                test_renew_early,
                test_a_hang_counts_as_an_outage,
                test_lease_stop,
        };

        return tests_run("registry lease", tests, ELEMENTSOF(tests));
}
