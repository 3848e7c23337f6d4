/* SPDX-License-Identifier: Apache-2.0 */

/* What becomes of the lease and the locks of the ID "old" when its machine is called "new". */

#include <stdio.h>

#include "agent/member/identity-change.h"
#include "tests/sim/rig.h"
#include "tests/unit/fault.h"

enum {
        HOLDS = 33, /* more than one transaction takes */
        TRIP_MS = 20,
        REQUESTS = 7, /* of an undisturbed succession */
        GUARD_MS = 10000,
};

typedef struct Fixture {
        Rig rig;
        IdentityChange identity_change;
        StoreRequest grant;
        EarlierRun run;
} Fixture;

static void on_granted(StoreRequest *request, int status, const StoreReply *reply) {
        ck_assert_int_eq(status, 0);
        container_of(request, Fixture, grant)->run.lease = reply->lease;
}

static void on_written(RegistryWrite *, int status, int64_t) {
        ck_assert_int_eq(status, 0);
}

static void go_on(IdentityChange *identity_change) {
        (void)identity_change_must_wait(identity_change, true);
}

static void set_faults(Fixture *f, StoreFaults faults) {
        faults.latency_us = TRIP_MS / 2 * US_PER_MS;
        store_memory_set_faults(f->rig.stores[0], &faults);
}

static void set_up(Fixture *f, bool is_other_cluster) {
        RegistryWrite write = { 0 };

        *f = (Fixture){ .run = { 0, true, is_other_cluster, "old" } };
        rig_init(&f->rig, 1);
        (void)rig_connect(&f->rig);
        ck_assert_int_eq(store_lease_grant(f->rig.stores[0], &f->grant, 600, US_PER_S, on_granted),
                         0);
        rig_run_ms(&f->rig, 1);
        registry_write_begin(&write, f->rig.registries[0]);
        registry_write_put(
                &write,
                &(Record){ { RECORD_MACHINE, "old" }, .lease = f->run.lease, .machine = { 0 } });
        for (unsigned i = 0; i < HOLDS; i++) {
                char unit[32];

                (void)snprintf(unit, sizeof(unit), "%u.service", i);
                registry_write_put_lock(&write, unit,
                                        &(LockRecord){ .machine = (char *)"old", .stop_s = 7 });
        }
        ck_assert_int_eq(registry_write_commit(&write, on_written), 0);
        rig_run_ms(&f->rig, 1);
        registry_write_clear(&write);
        set_faults(f, (StoreFaults){ 0 });
        identity_change_init(&f->identity_change, f->rig.registries[0], "new", &f->run,
                             f->rig.env.now_us + GUARD_MS * US_PER_MS, go_on);
        ck_assert_int_eq(identity_change_must_wait(&f->identity_change, false), is_other_cluster);
}

static void tear_down(Fixture *f) {
        identity_change_stop(&f->identity_change);
        rig_run_ms(&f->rig, 1);
        ck_assert_uint_eq(store_stats(f->rig.stores[0]).n_pending, 0);
        ck_assert(!timer_is_set(&f->identity_change.retry));
        identity_change_done(&f->identity_change);
        rig_done(&f->rig);
}

static unsigned count_taken(Fixture *f) {
        unsigned n = 0;

        for (unsigned i = 0; i < HOLDS; i++) {
                char key[32];

                (void)snprintf(key, sizeof(key), "hold/%u.service", i);
                n += streq(rig_get(&f->rig, key), "{\"machine\":\"new\",\"stop\":7}");
        }
        return n;
}

/* The owner may ask at any time; that sends nothing twice. */
static void run_asking(Fixture *f, unsigned n_ms) {
        for (unsigned ms = 0; ms < n_ms; ms += 5) {
                go_on(&f->identity_change);
                rig_run_ms(&f->rig, 5);
        }
}

START_TEST(test_succession_whichever_request_fails) {
        static const StoreFaults faults[] = { { .unreachable_ppm = 1000000 },
                                              { .lose_reply_ppm = 1000000 } };

        for (unsigned i = 0; i < 2 * REQUESTS; i++) {
                Fixture f;

                set_up(&f, false);
                run_asking(&f, i < 2 ? 0 : i / 2 * TRIP_MS - 5);
                set_faults(&f, faults[i % 2]);
                run_asking(&f, 400);
                ck_assert(identity_change_must_wait(&f.identity_change, true));
                set_faults(&f, (StoreFaults){ 0 });
                rig_run_ms(&f.rig, STORE_LIST_TIMEOUT_US / US_PER_MS + 5000);
                ck_assert(!identity_change_must_wait(&f.identity_change, true));
                ck_assert_uint_eq(count_taken(&f), HOLDS);
                ck_assert(!rig_has(&f.rig, "machine/old") &&
                          !rig_has(&f.rig, "held/old/9.service"));
                ck_assert_uint_le(store_stats(f.rig.stores[0]).n_requests, 2 + REQUESTS + 3);
                tear_down(&f);
        }
}
END_TEST

START_TEST(test_succession_is_stopped_at_any_time) {
        for (unsigned i = 0; i < REQUESTS; i++) {
                Fixture f;

                set_up(&f, false);
                run_asking(&f, i * TRIP_MS + 5);
                ck_assert(identity_change_must_wait(&f.identity_change, true));
                ck_assert_int_eq(f.identity_change.revision > 0, i >= 3);
                tear_down(&f);
        }
}
END_TEST

/* Holds that were read stay if, before the write, another machine takes the old ID or one of the locks,
 * or the store is closed. */
START_TEST(test_succession_takes_nothing_from_others) {
        static const char *const keys[] = { "machine/old", "hold/0.service", "closed" };

        for (size_t i = 0; i < ELEMENTSOF(keys); i++) {
                Fixture f;

                set_up(&f, false);
                run_asking(&f, 2 * TRIP_MS - 5);
                rig_set(&f.rig, keys[i], "{}");
                rig_run_ms(&f.rig, 2000);
                ck_assert_uint_eq(count_taken(&f), 0);
                tear_down(&f);
        }
}
END_TEST

/* Without the locks, it waits until the guard has stopped the Exclusive units here. */
START_TEST(test_succession_awaits_the_guard) {
        for (int is_other_cluster = 0; is_other_cluster < 2; is_other_cluster++) {
                Fixture f;

                set_up(&f, is_other_cluster);
                if (!is_other_cluster)
                        memory_store_expire_lease(f.rig.memory, f.run.lease);
                go_on(&f.identity_change);
                rig_run_ms(&f.rig, GUARD_MS - 1);
                ck_assert(identity_change_must_wait(&f.identity_change, true));
                rig_run_ms(&f.rig, 3 * TRIP_MS);
                ck_assert(!identity_change_must_wait(&f.identity_change, true));
                ck_assert(count_taken(&f) == 0 && !rig_has(&f.rig, "machine/old"));
                tear_down(&f);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_succession_whichever_request_fails,
                test_succession_is_stopped_at_any_time,
                test_succession_takes_nothing_from_others,
                test_succession_awaits_the_guard,
        };

        return tests_run("agent succession", tests, ELEMENTSOF(tests));
}
