/* SPDX-License-Identifier: Apache-2.0 */

/* The eviction pause by itself, with more machines than a simulated cluster has, and with exact
 * times. */

#include <stdio.h>

#include "engine/failure/eviction-pause.h"
#include "lib/base/log.h"
#include "tests/sim/rig.h"
#include "tests/unit/engine/view.h"
#include "tests/unit/fault.h"

enum { TTL_S = 16, MACHINES_MAX = 600 };

/* A leader m0 that runs nothing but the eviction pause. */
typedef struct Fixture {
        Rig rig;
        Cluster cluster;
        Term term;
        EvictionPause pause;
        LoopHook hook;
        StoreRequest grant;
        int64_t lease; /* granted last */
} Fixture;

static void on_granted(StoreRequest *request, int status, const StoreReply *reply) {
        ck_assert_int_eq(status, 0);
        container_of(request, Fixture, grant)->lease = reply->lease;
}

static int64_t grant(Fixture *f) {
        ck_assert_int_eq(
                store_lease_grant(f->rig.stores[0], &f->grant, TTL_S, US_PER_S, on_granted), 0);
        rig_run_ms(&f->rig, 1);
        return f->lease;
}

static void on_turn(LoopHook *hook) {
        Fixture *f = container_of(hook, Fixture, hook);

        pause_turn(&f->pause, &f->cluster);
}

/* Reports such a record for the machines from `first` to `last`. */
static void tell(Fixture *f, unsigned first, unsigned last, Record record) {
        for (unsigned i = first; i <= last; i++) {
                char id[16];

                (void)snprintf(id, sizeof(id), "m%u", i);
                record.key.machine = id;
                ck_assert_int_eq(pause_on_record(&f->pause, &record), 0);
        }
}

static void join(Fixture *f, unsigned first, unsigned last, int64_t lease) {
        tell(f, first, last, (Record){ .key.kind = RECORD_MACHINE, .lease = lease });
}

static void vanish(Fixture *f, unsigned first, unsigned last) {
        tell(f, first, last, (Record){ .key.kind = RECORD_MACHINE, .is_deleted = true });
}

/* The leases of the machines have ended, unless a test gives them others. */
static void set_up(Fixture *f, unsigned n_machines, unsigned limit) {
        *f = (Fixture){ .hook.prepare = on_turn };
        log_set_max_priority(LOG_CRIT);
        rig_init(&f->rig, 1);
        cluster_init(&f->cluster, 1);
        f->term.registry = f->rig.registries[rig_connect(&f->rig)];
        pause_init(&f->pause, &f->term, "m0", 1);
        pause_set(&f->pause, (EvictRule){ .count = limit }, TTL_S * US_PER_S);
        pause_begin(&f->pause, NULL);
        join(f, 0, n_machines - 1, 4711);
        ck_assert_int_eq(pause_on_synced(&f->pause, &f->cluster), 0);
        loop_hook_add(f->rig.loop, &f->hook);
}

static void tear_down(Fixture *f) {
        loop_hook_remove(&f->hook);
        pause_end(&f->pause);
        ck_assert(!timer_is_set(&f->pause.timer) && !timer_is_set(&f->pause.write_delay));
        rig_run_ms(&f->rig, 1);
        ck_assert(!probe_is_pending(&f->pause.probe));
        ck_assert_uint_eq(pause_n_retained(&f->pause), 0);
        pause_done(&f->pause);
        cluster_done(&f->cluster);
        rig_done(&f->rig);
}

/* For how many whole seconds from now do missing machines keep their units? */
static unsigned seconds_retained(Fixture *f) {
        unsigned n = 0;

        for (rig_run_ms(&f->rig, 100); pause_n_retained(&f->pause) > 0 && n < 100; n++)
                rig_run_ms(&f->rig, 1000);
        return n;
}

/* Takes what the eviction pause has to write. Returns the number of operations. */
static size_t take_news(Fixture *f) {
        bool has_changes = pause_needs_write(&f->pause, &f->cluster);
        RegistryWrite write = { 0 };
        size_t n;

        registry_write_begin(&write, f->rig.registries[0]);
        pause_fill(&f->pause, &f->cluster, &write);
        n = registry_write_size(&write);
        registry_write_clear(&write);
        ck_assert_int_eq(has_changes, n > 0);
        return n;
}

/* Others are overdue if less than half of their lease is left. If they and the missing one are more
 * than the limit, it waits until their leases must have ended. */
START_TEST(test_overdue_machines_are_waited_for) {
        static const struct {
                unsigned age_ms, n_old, wait_s;
        } rows[] = { { 7500, 2, 0 }, { 8500, 1, 0 }, { 8500, 2, 7 + 2 }, { 20000, 2, 2 } };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Fixture f;

                set_up(&f, 6, 2);
                join(&f, 2, 5, grant(&f));
                rig_run_ms(&f.rig, rows[i].age_ms);
                join(&f, 2 + rows[i].n_old, 5, grant(&f));
                vanish(&f, 1, 1);
                ck_assert_uint_eq(seconds_retained(&f), rows[i].wait_s);
                tear_down(&f);
        }
}
END_TEST

/* A look is a sample, which stands for all machines. */
START_TEST(test_sample_of_leases) {
        for (unsigned limit = MACHINES_MAX - 2; limit < MACHINES_MAX; limit++) {
                Fixture f;

                set_up(&f, MACHINES_MAX, limit);
                vanish(&f, 1, 1);
                ck_assert_uint_eq(seconds_retained(&f), limit < MACHINES_MAX - 1 ? 2 : 0);
                ck_assert_uint_eq(store_stats(f.rig.stores[0]).n_requests, PROBE_LEASES_MAX);
                tear_down(&f);
        }
}
END_TEST

/* A record that is deleted during a look gets a look of its own, which finds its lease alive. */
START_TEST(test_machine_vanishes_during_a_look) {
        Fixture f;

        set_up(&f, 4, 3);
        store_memory_set_faults(f.rig.stores[0], &(StoreFaults){ .latency_us = 10 * US_PER_MS });
        (void)grant(&f);
        rig_run_ms(&f.rig, 500);
        vanish(&f, 1, 1);
        rig_run_ms(&f.rig, 5);
        join(&f, 2, 2, f.lease);
        vanish(&f, 2, 2);
        ck_assert_uint_eq(seconds_retained(&f), TTL_S - 1 + 2);

        vanish(&f, 3, 3);
        rig_run_ms(&f.rig, 5);
        ck_assert(probe_is_pending(&f.pause.probe));
        tear_down(&f);
}
END_TEST

/* Machines get time to reconnect after the leader has lost its connection or its lease. Its first
 * lease, or one with another TTL, is no such sign. */
START_TEST(test_signs_that_the_store_was_away) {
        enum { NONE, LEASE, CONNECTION, LONG_AGO, SIGNS };

        for (int sign = 0; sign < SIGNS; sign++) {
                Fixture f;

                set_up(&f, 2, 2);
                pause_set_lease(&f.pause, 1);
                pause_set_lease(&f.pause, sign == LEASE ? 0 : 1);
                pause_set_lease(&f.pause, 2);
                if (sign >= CONNECTION)
                        f.pause.connection.fn(&f.pause.connection, false, "");
                f.pause.connection.fn(&f.pause.connection, true, "");
                rig_run_ms(&f.rig, sign == LONG_AGO ? MISSING_RETURN_US / US_PER_MS : 1000);
                vanish(&f, 1, 1);
                ck_assert_uint_eq(seconds_retained(&f), sign == NONE || sign == LONG_AGO
                                                                ? 0
                                                                : MISSING_RETURN_US / US_PER_S - 1);
                tear_down(&f);
        }
}
END_TEST

/* Machines of a large cluster rest before they return from a common failure. */
START_TEST(test_large_cluster_gets_longer_to_return) {
        for (unsigned was_paused = 0; was_paused < 2; was_paused++) {
                Fixture f;

                set_up(&f, 10, 2);
                ck_assert_int_eq(
                        store_lease_grant(f.rig.stores[0], &f.grant, 60, US_PER_S, on_granted), 0);
                rig_run_ms(&f.rig, 1);
                for (int64_t lease = 1; !was_paused && lease <= 3; lease++)
                        pause_set_lease(&f.pause, lease == 2 ? 0 : lease);
                vanish(&f, 1, was_paused ? 5 : 1);
                rig_run_ms(&f.rig, was_paused ? 100000 : 0);
                join(&f, 2, 5, 1);
                ck_assert_uint_eq(seconds_retained(&f), 45 + MISSING_RETURN_US / US_PER_S);
                tear_down(&f);
        }
}
END_TEST

/* A record that no machine wrote is no machine. One that left is not missed; one that a list lacks is. */
START_TEST(test_which_machines_are_missed) {
        Fixture f;

        set_up(&f, 3, 9);
        tell(&f, 3, 3, (Record){ .key.kind = RECORD_MACHINE, .is_bad = true });
        tell(&f, 4, 4, (Record){ .key.kind = RECORD_MACHINE, .is_bad = true, .lease = 1 });
        tell(&f, 2, 2, (Record){ .key.kind = RECORD_MACHINE, .machine.is_leaving = true });
        vanish(&f, 2, 4);
        vanish(&f, 2, 4);
        ck_assert_uint_eq(f.pause.missing_set.n_missing, 1);
        pause_on_reset(&f.pause);
        join(&f, 0, 0, 1);
        ck_assert_int_eq(pause_on_synced(&f.pause, &f.cluster), 0);
        ck_assert_uint_eq(seconds_retained(&f), 0);
        rig_run_ms(&f.rig, 2 * TTL_S * 1000 - 101);
        ck_assert_uint_eq(f.pause.missing_set.n_missing, 2);
        rig_run_ms(&f.rig, 1);
        ck_assert_uint_eq(f.pause.missing_set.n_missing, 0);
        ck_assert_uint_eq(f.pause.missing_set.n_present, 1);
        tear_down(&f);
}
END_TEST

/* The record follows each change, but while 500 machines are missing, only once a second. */
START_TEST(test_when_the_brake_is_written) {
        Fixture f;

        set_up(&f, MACHINES_MAX, 2);
        vanish(&f, 1, 500);
        rig_run_ms(&f.rig, 3000);
        ck_assert_uint_eq(take_news(&f), 1);
        join(&f, 1, 1, 1);
        rig_run_ms(&f.rig, 999);
        ck_assert_uint_eq(take_news(&f), 0);
        rig_run_ms(&f.rig, 1);
        for (int i = 0; i < 5; i++) {
                ck_assert_uint_eq(take_news(&f), 1);
                ck_assert_uint_eq(take_news(&f), 0);
                if (i == 0)
                        pause_set(&f.pause, (EvictRule){ .count = 3 }, TTL_S * US_PER_S);
                else if (i == 1)
                        tell(&f, 2, 2,
                             (Record){ .key.kind = RECORD_MACHINE, .machine.is_leaving = true });
                else if (i == 2)
                        vanish(&f, 1, 1);
                else if (i == 3)
                        join(&f, 2, 500, 1);
                else
                        pause_unwritten(&f.pause);
                rig_run_ms(&f.rig, 1);
        }
        ck_assert_uint_eq(take_news(&f), 1);
        ck_assert_uint_eq(seconds_retained(&f), MISSING_RETURN_US / US_PER_S);
        vanish(&f, 1, 500);
        rig_run_ms(&f.rig, 3000);
        ck_assert_uint_eq(take_news(&f), 1);
        tear_down(&f);
}
END_TEST

/* An eviction counts once, can be taken back, and its record stays while the pause lasts or the machine has rows.
 * Machines that were given up begin no further pause. */
START_TEST(test_records_of_evictions) {
        const Record evict = { .key.kind = RECORD_EVICT };
        Fixture f;

        set_up(&f, 200, 2);
        view_row(&f.cluster, "m7", "a", "", 1);
        vanish(&f, 1, 150);
        rig_run_ms(&f.rig, 3000);
        ck_assert_uint_eq(take_news(&f), 1);
        tell(&f, 1, 120, evict);
        tell(&f, 5, 6, evict);
        rig_run_ms(&f.rig, 1);
        ck_assert_uint_eq(pause_n_retained(&f.pause), 30);
        tell(&f, 5, 5, (Record){ .key.kind = RECORD_EVICT, .is_deleted = true });
        rig_run_ms(&f.rig, 1);
        ck_assert_uint_eq(pause_n_retained(&f.pause), 31);
        ck_assert_uint_eq(take_news(&f), 0);
        pause_on_reset(&f.pause);
        join(&f, 0, 0, 1);
        rig_run_ms(&f.rig, 1);
        ck_assert_uint_eq(pause_n_retained(&f.pause), 150);

        tell(&f, 1, 150, evict);
        rig_run_ms(&f.rig, 1);
        ck_assert_uint_eq(take_news(&f), 1 + 100);
        ck_assert_uint_eq(take_news(&f), 49);
        rig_run_ms(&f.rig, 2 * MISSING_RETURN_US / US_PER_MS);
        ck_assert_uint_eq(take_news(&f), 0);
        ck_assert_uint_eq(pause_n_retained(&f.pause), 0);
        tear_down(&f);
}
END_TEST

START_TEST(test_higher_limit_releases_the_brake_at_once) {
        Fixture f;

        set_up(&f, 9, 2);
        vanish(&f, 1, 4);
        ck_assert_uint_eq(seconds_retained(&f), 100);
        pause_set(&f.pause, (EvictRule){ .count = 5 }, TTL_S * US_PER_S);
        ck_assert_uint_eq(seconds_retained(&f), MISSING_RETURN_US / US_PER_S);
        tear_down(&f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_overdue_machines_are_waited_for,
                test_sample_of_leases,
                test_machine_vanishes_during_a_look,
                test_signs_that_the_store_was_away,
                test_large_cluster_gets_longer_to_return,
                test_which_machines_are_missed,
                test_when_the_brake_is_written,
                test_records_of_evictions,
                test_higher_limit_releases_the_brake_at_once,
        };

        return tests_run("engine eviction-pause", tests, ELEMENTSOF(tests));
}
