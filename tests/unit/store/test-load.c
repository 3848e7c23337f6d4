/* SPDX-License-Identifier: Apache-2.0 */

/* Timeouts and retries that follow the store's load. */

#include "lib/store/load.h"

#include <errno.h>
#include <sys/param.h>

#include "lib/store/backend.h"
#include "tests/sim/virtual-env.h"
#include "tests/unit/fault.h"

enum { TIMEOUT_US = 2500 * US_PER_MS, FIRST_US = 500 * US_PER_MS };

typedef struct Fixture {
        VirtualEnv env;
        Store store;
} Fixture;

static void set_up(Fixture *f) {
        *f = (Fixture){ 0 };
        virtual_env_init(&f->env, 1);
        ck_assert_int_eq(loop_new(&f->store.loop, &f->env.env), 0);
        store_set_connected(&f->store, true, "");
}

/* Lets `n` requests begin together, and end after `ms`. */
static void end(Fixture *f, StoreKind kind, unsigned n, uint64_t ms, int status) {
        const StoreReply reply = { .lease_ttl_s = 15 };
        StoreRequest request = { .kind = kind };

        virtual_env_run_for(&f->env, f->store.loop, US_PER_MS);
        request.started_us = f->env.now_us;
        virtual_env_run_for(&f->env, f->store.loop, ms * US_PER_MS);
        while (n-- > 0)
                store_load_note_end(&f->store, &request, status, status == 0 ? &reply : NULL);
}

static uint64_t timeout_ms(const Fixture *f) {
        return store_timeout_us(&f->store, TIMEOUT_US) / US_PER_MS;
}

static void check_retries(const Fixture *f, uint64_t most_ms) {
        uint64_t least_us = UINT64_MAX, most_us = 0;

        for (unsigned i = 0; i < 100; i++) {
                const uint64_t us = store_retry_us(&f->store, FIRST_US);

                least_us = us < least_us ? us : least_us;
                most_us = us > most_us ? us : most_us;
        }
        ck_assert_uint_ge(least_us, most_ms * US_PER_MS / 2);
        ck_assert_uint_le(most_us, most_ms * US_PER_MS);
        ck_assert_uint_gt(most_us - least_us, most_ms * US_PER_MS / 4);
}

START_TEST(test_timeout_follows_the_answers) {
        Fixture f;

        set_up(&f);
        end(&f, STORE_KIND_TXN, 1, 400, 0);
        end(&f, STORE_KIND_STATUS, 1, 3000, 0);
        end(&f, STORE_KIND_TXN, 1, 3000, -ECANCELED);
        ck_assert_uint_eq(timeout_ms(&f), 2500);
        ck_assert_uint_eq(store_slowness_us(&f.store) + store_spread_us(&f.store), 0);
        end(&f, STORE_KIND_TXN, 1, 2500, STORE_E_UNKNOWN);
        ck_assert_uint_eq(timeout_ms(&f), 7500);
        end(&f, STORE_KIND_TXN, 1, 7000, 0);
        ck_assert_uint_eq(timeout_ms(&f), 10000);
        ck_assert_uint_gt(store_spread_us(&f.store), 0);
        end(&f, STORE_KIND_RANGE, 10, 1, 0);
        ck_assert_uint_eq(timeout_ms(&f), 2500);
        (void)loop_free(f.store.loop);
}
END_TEST

START_TEST(test_timeout_follows_the_lease_time) {
        static const uint64_t rows[][2] = {
                { 3, 2500 }, { 30, 10000 }, { 60, 25000 }, { 9000, 30000 }
        };
        const StoreRequest request = { .kind = STORE_KIND_LEASE_GRANT };
        Fixture f;

        set_up(&f);
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                store_load_note_end(&f.store, &request, 0,
                                    &(StoreReply){ .lease_ttl_s = (int64_t)rows[i][0] });
                ck_assert_uint_eq(timeout_ms(&f), rows[i][1]);
        }
        ck_assert_uint_eq(store_timeout_us(&f.store, 40 * US_PER_S), 40 * US_PER_S);
        store_set_connected(&f.store, false, "");
        ck_assert_uint_eq(timeout_ms(&f), 2500);
        store_set_connected(&f.store, true, "");
        ck_assert_uint_eq(timeout_ms(&f), 30000);
        (void)loop_free(f.store.loop);
}
END_TEST

START_TEST(test_retries_back_off_by_rounds) {
        Fixture f;

        set_up(&f);
        check_retries(&f, 500);
        for (uint64_t most_ms = 500; most_ms <= 16000; most_ms *= 2) {
                end(&f, STORE_KIND_TXN, 30, 1, STORE_E_NO_SPACE);
                end(&f, STORE_KIND_RANGE, 1, 1, 0);
                check_retries(&f, most_ms < 2000 ? most_ms : 2000);
        }
        end(&f, STORE_KIND_TXN, 1, 3000, STORE_E_UNKNOWN);
        check_retries(&f, 8000);
        end(&f, STORE_KIND_TXN, 1, 1, 0);
        check_retries(&f, 500);

        /* A store that is not connected has no work with them. */
        for (unsigned i = 0; i < 6; i++) {
                store_set_connected(&f.store, i < 3, "");
                end(&f, STORE_KIND_TXN, 1, 2500, STORE_E_UNREACHABLE);
        }
        check_retries(&f, 500);
        (void)loop_free(f.store.loop);
}
END_TEST

/* How long the machine rests from now on. */
static uint64_t rest_ms(Fixture *f) {
        return (MAX(store_pace_until_us(&(StorePace){ 0 }, &f->store), f->env.now_us) -
                f->env.now_us) /
               US_PER_MS;
}

static void on_nothing(LoopTimer *) {
}

static void grant(Fixture *f, int64_t ttl_s) {
        store_load_note_end(&f->store, &(StoreRequest){ .kind = STORE_KIND_LEASE_GRANT }, 0,
                            &(StoreReply){ .lease_ttl_s = ttl_s });
}

START_TEST(test_rest_follows_failed_renewals) {
        /* The lease time, how long renewals fail, and the longest rest meanwhile and afterwards; in seconds. */
        static const uint64_t rows[][4] = {
                { 15, 100, 0, 0 }, { 60, 1, 15, 2 }, { 60, 10, 15, 20 }, { 60, 100, 15, 45 }
        };
        LoopTimer timer = { .fn = on_nothing };
        Fixture f;

        set_up(&f);
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                uint64_t least_ms = UINT64_MAX, most_ms = 0;

                grant(&f, (int64_t)rows[i][0]);
                for (unsigned n = 0; n < 100; n++) {
                        for (uint64_t s = 0; s < rows[i][1]; s++)
                                end(&f, STORE_KIND_LEASE_KEEP_ALIVE, 1, 998, STORE_E_UNREACHABLE);
                        ck_assert_uint_eq(rest_ms(&f), rows[i][2] * 1000);
                        store_load_note_end(&f.store,
                                            &(StoreRequest){ .kind = STORE_KIND_LEASE_KEEP_ALIVE,
                                                             .started_us = f.env.now_us },
                                            0, &(StoreReply){ .lease_ttl_s = (int64_t)rows[i][0] });
                        least_ms = MIN(least_ms, rest_ms(&f));
                        most_ms = MAX(most_ms, rest_ms(&f));
                }
                ck_assert_uint_le(most_ms, rows[i][3] * 1000);
                ck_assert_uint_ge(most_ms - least_ms, rows[i][3] * 900);
        }

        /* One machine that was cut off returns at once. */
        end(&f, STORE_KIND_LEASE_KEEP_ALIVE, 1, 20000, STORE_E_UNREACHABLE);
        store_set_connected(&f.store, false, "");
        end(&f, STORE_KIND_LEASE_KEEP_ALIVE, 1, 60000, STORE_E_UNREACHABLE);
        store_set_connected(&f.store, true, "");
        end(&f, STORE_KIND_LEASE_KEEP_ALIVE, 1, 1, STORE_E_NO_LEASE);
        ck_assert_uint_eq(rest_ms(&f), 0);

        /* If all have lost their leases, each returns before the first one reports. */
        end(&f, STORE_KIND_LEASE_KEEP_ALIVE, 1, 60000, STORE_E_UNREACHABLE);
        end(&f, STORE_KIND_LEASE_KEEP_ALIVE, 1, 1, STORE_E_NO_LEASE);
        ck_assert(store_postpone(&f.store, &timer));
        timer_clear(&timer);
        virtual_env_run_for(&f.env, f.store.loop, store_rest_max_us(&f.store));
        ck_assert(!store_postpone(&f.store, &timer));
        ck_assert_uint_gt(rest_ms(&f), 0);
        (void)loop_free(f.store.loop);
}
END_TEST

START_TEST(test_large_cluster_paces_long_reports) {
        for (int64_t ttl_s = 15; ttl_s <= 60; ttl_s += 45) {
                const bool is_large = ttl_s > 15;
                StorePace pace = { 0 };
                Fixture f;

                set_up(&f);
                grant(&f, ttl_s);
                ck_assert_uint_eq(store_pace_ops(&pace, &f.store, 8, 120), is_large ? 8 : 120);
                ck_assert_uint_eq(store_pace_ops(&pace, &f.store, 9, 120), is_large ? 1 : 120);
                store_pace_note(&pace, &f.store, 250 * US_PER_MS, false);
                ck_assert_uint_eq(pace.until_us, 0);
                store_pace_note(&pace, &f.store, 250 * US_PER_MS, true);
                ck_assert_int_eq(pace.until_us >= f.env.now_us + 2 * US_PER_S, is_large);
                ck_assert_uint_le(pace.until_us, f.env.now_us + 6 * US_PER_S);
                ck_assert_uint_eq(store_pace_ops(&pace, &f.store, 100, 120), is_large ? 16 : 120);
                (void)loop_free(f.store.loop);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_timeout_follows_the_answers,
                                       test_timeout_follows_the_lease_time,
                                       test_retries_back_off_by_rounds,
                                       test_rest_follows_failed_renewals,
                                       test_large_cluster_paces_long_reports };

        return tests_run("store load", tests, ELEMENTSOF(tests));
}
