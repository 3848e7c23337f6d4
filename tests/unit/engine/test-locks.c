/* SPDX-License-Identifier: Apache-2.0 */

#include <stdio.h>

#include "engine/failure/locks.h"
#include "lib/registry/follow.h"
#include "tests/sim/rig.h"
#include "tests/unit/fault.h"

/* The locks of Exclusive units whose machine is lost: when they are removed, and what happens if
 * that fails. */

enum { STOP_S = 20 };

/* A leader that does nothing but remove holds. */
typedef struct Fixture {
        Rig rig;
        Cluster cluster;
        MissingSet missing_set;
        Locks locks;
        RegistryFollow follow;
        LoopHook hook;
        StoreScope scope;
        Term term;
} Fixture;

static void on_record(RegistryFollow *follow, const Record *record) {
        Fixture *f = container_of(follow, Fixture, follow);

        ck_assert_int_eq(cluster_apply(&f->cluster, record), 0);
        if (record->key.kind == RECORD_MACHINE && record->is_deleted)
                missing_gone(&f->missing_set, record->key.machine, loop_now_us(f->rig.loop), 0);
        else if (record->key.kind == RECORD_MACHINE)
                ck_assert_int_eq(missing_seen(&f->missing_set, record->key.machine, NULL, 0), 0);
        ck_assert_int_eq(locks_apply(&f->locks, record), 0);
}

static void on_synced(RegistryFollow *follow) {
        locks_synced(&container_of(follow, Fixture, follow)->locks);
}

static void on_reset(RegistryFollow *follow) {
        locks_reset(&container_of(follow, Fixture, follow)->locks);
}

static void on_turn(LoopHook *hook) {
        Fixture *f = container_of(hook, Fixture, hook);

        if (registry_follow_is_synced(&f->follow))
                locks_turn(&f->locks);
}

static void set_hold(Fixture *f, const char *unit, const char *machine) {
        char key[64], text[64];

        (void)snprintf(text, sizeof(text), "{\"machine\":\"%s\",\"stop\":%d}", machine, STOP_S);
        (void)snprintf(key, sizeof(key), "held/%s/%s", machine, unit);
        rig_set(&f->rig, key, text);
        (void)snprintf(key, sizeof(key), "hold/%s", unit);
        rig_set(&f->rig, key, text);
}

/* A leader; the machine m1, and its locks on a.service and b.service. */
static void set_up(Fixture *f) {
        static const RegistryFollowFns fns = { .on_reset = on_reset,
                                               .on_record = on_record,
                                               .on_synced = on_synced };
        const RegistryFollowKey keys[] = { { .key = { .kind = RECORD_MACHINE } },
                                           { .key = { .kind = RECORD_LOCK } } };
        Registry *registry;

        *f = (Fixture){ 0 };
        rig_init(&f->rig, 1);
        registry = f->rig.registries[rig_connect(&f->rig)];
        cluster_init(&f->cluster, 1);
        f->term = (Term){ registry, &f->scope };
        locks_init(&f->locks, &f->term, &f->cluster, &f->missing_set);
        rig_set(&f->rig, "engine/leader", "{}");
        f->term.fence = rig_revision(&f->rig);
        rig_set(&f->rig, "machine/m1", "{}");
        set_hold(f, "a.service", "m1");
        set_hold(f, "b.service", "m1");
        ck_assert_int_eq(registry_follow_start(registry, &f->follow, keys, ELEMENTSOF(keys), &fns),
                         0);
        f->hook.prepare = on_turn;
        loop_hook_add(f->rig.loop, &f->hook);
        rig_run_ms(&f->rig, 60000);
        ck_assert(rig_has(&f->rig, "hold/a.service"));
}

static void tear_down(Fixture *f) {
        ck_assert(!timer_is_set(&f->locks.timer));
        loop_hook_remove(&f->hook);
        registry_follow_stop(&f->follow);
        f->term.fence = 0;
        locks_end(&f->locks);
        rig_run_ms(&f->rig, 10000);
        ck_assert(f->scope.n_pending == 0);
        locks_done(&f->locks);
        missing_done(&f->missing_set);
        cluster_done(&f->cluster);
        rig_done(&f->rig);
}

static unsigned n_locks(Fixture *f) {
        return rig_has(&f->rig, "hold/a.service") + rig_has(&f->rig, "hold/b.service");
}

/* A unit may start elsewhere as soon as it must have ended on the lost machine, and no sooner. */
START_TEST(test_removed_when_the_unit_must_have_ended) {
        uint64_t n_all, n_lost;
        Fixture f;

        set_up(&f);
        rig_remove(&f.rig, "machine/m1");
        rig_run_ms(&f.rig, STOP_S * 1000 - 10);
        locks_count(&f.locks, &n_all, &n_lost);
        ck_assert_uint_eq(n_all, 2);
        ck_assert_uint_eq(n_lost, 2);
        ck_assert_uint_eq(n_locks(&f), 2);
        rig_run_ms(&f.rig, 20);
        ck_assert_uint_eq(n_locks(&f), 0);
        ck_assert(!rig_has(&f.rig, "held/m1/a.service"));
        ck_assert_uint_eq(f.locks.n_removed, 2);
        locks_count(&f.locks, &n_all, &n_lost);
        ck_assert_uint_eq(n_all, 0);
        tear_down(&f);
}
END_TEST

/* A machine that returns in time keeps its units; if it is lost again, its time begins again. So does
 * that of a lock which it has renewed unnoticed. */
START_TEST(test_time_begins_again) {
        for (int is_back = 0; is_back < 2; is_back++) {
                Fixture f;

                set_up(&f);
                rig_remove(&f.rig, "machine/m1");
                rig_run_ms(&f.rig, STOP_S * 1000 - 1000);
                if (is_back) {
                        rig_set(&f.rig, "machine/m1", "{}");
                        rig_run_ms(&f.rig, 60000);
                        ck_assert_uint_eq(n_locks(&f), 2);
                        ck_assert(!timer_is_set(&f.locks.timer));
                        rig_remove(&f.rig, "machine/m1");
                } else {
                        set_hold(&f, "a.service", "m1");
                        set_hold(&f, "b.service", "m1");
                }
                rig_run_ms(&f.rig, STOP_S * 1000 - 10);
                ck_assert_uint_eq(n_locks(&f), 2);
                rig_run_ms(&f.rig, 20);
                ck_assert_uint_eq(n_locks(&f), 0);
                tear_down(&f);
        }
}
END_TEST

/* If a lock cannot be removed, for want of a connection or because the answer is lost, that is tried
 * again, until the units may start elsewhere. */
START_TEST(test_a_failed_removal_is_tried_again) {
        static const StoreFaults faults[] = { { .unreachable_ppm = 1000000 },
                                              { .lose_request_ppm = 1000000 } };

        for (size_t i = 0; i < ELEMENTSOF(faults); i++) {
                uint64_t n_requests;
                Fixture f;

                set_up(&f);
                rig_remove(&f.rig, "machine/m1");
                rig_run_ms(&f.rig, STOP_S * 1000 - 10);
                store_memory_set_faults(f.rig.stores[0], &faults[i]);
                n_requests = store_stats(f.rig.stores[0]).n_requests;
                rig_run_ms(&f.rig, 20000);
                n_requests = store_stats(f.rig.stores[0]).n_requests - n_requests;
                ck_assert_uint_ge(n_requests, 3);
                ck_assert_uint_le(n_requests, 2 * 20 + 2);
                ck_assert_uint_eq(n_locks(&f), 2);

                store_memory_set_faults(f.rig.stores[0], &(StoreFaults){ 0 });
                rig_run_ms(&f.rig, 25000);
                ck_assert_uint_eq(n_locks(&f), 0);
                tear_down(&f);
        }
}
END_TEST

/* Another leads by now, or the machine has just returned: its lock stays. */
START_TEST(test_a_late_removal_is_refused) {
        for (int is_deposed = 0; is_deposed < 2; is_deposed++) {
                Fixture f;

                set_up(&f);
                rig_remove(&f.rig, "machine/m1");
                rig_run_ms(&f.rig, STOP_S * 1000 - 100);
                store_memory_set_faults(f.rig.stores[0],
                                        &(StoreFaults){ .latency_us = 300 * US_PER_MS });
                if (is_deposed) {
                        rig_remove(&f.rig, "engine/leader");
                        rig_set(&f.rig, "engine/leader", "{}");
                } else
                        rig_set(&f.rig, "machine/m1", "{}");
                rig_run_ms(&f.rig, 10000);
                ck_assert_uint_eq(n_locks(&f), 2);
                rig_set(&f.rig, "machine/m1", "{}");
                rig_run_ms(&f.rig, 2000);
                tear_down(&f);
        }
}
END_TEST

/* A new list does not restart the time of a lock, and one that it lacks is forgotten. */
START_TEST(test_holds_through_a_new_list) {
        uint64_t n_all, n_lost;
        Fixture f;

        set_up(&f);
        rig_remove(&f.rig, "machine/m1");
        rig_run_ms(&f.rig, 5000);
        set_hold(&f, "later.service", "m1");
        registry_follow_restart(&f.follow);
        rig_remove(&f.rig, "hold/b.service");
        rig_run_ms(&f.rig, 5000);
        locks_count(&f.locks, &n_all, &n_lost);
        ck_assert_uint_eq(n_all, 2);
        rig_run_ms(&f.rig, STOP_S * 1000 - 10000 + 10);
        ck_assert(n_locks(&f) == 0 && rig_has(&f.rig, "hold/later.service"));
        rig_run_ms(&f.rig, STOP_S * 1000);
        tear_down(&f);
}
END_TEST

/* Both holds are written again while one is being removed and the other is next. */
START_TEST(test_holds_that_are_renewed_when_due) {
        Fixture f;

        set_up(&f);
        rig_remove(&f.rig, "machine/m1");
        rig_run_ms(&f.rig, STOP_S * 1000 - 100);
        store_memory_set_faults(f.rig.stores[0], &(StoreFaults){ .latency_us = 300 * US_PER_MS });
        set_hold(&f, "a.service", "m1");
        set_hold(&f, "b.service", "m1");
        rig_run_ms(&f.rig, STOP_S * 1000);
        ck_assert_uint_eq(n_locks(&f), 2);
        rig_run_ms(&f.rig, 3000);
        ck_assert_uint_eq(n_locks(&f), 0);
        tear_down(&f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_removed_when_the_unit_must_have_ended,
                test_time_begins_again,
                test_a_failed_removal_is_tried_again,
                test_a_late_removal_is_refused,
                test_holds_through_a_new_list,
                test_holds_that_are_renewed_when_due,
        };

        return tests_run("engine locks", tests, ELEMENTSOF(tests));
}
