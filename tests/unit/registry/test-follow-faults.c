/* SPDX-License-Identifier: Apache-2.0 */

/* Watchers of a store that compacts, denies watches, is slow, or is cut off. */

#include <stdio.h>

#include "lib/store/backend.h"
#include "tests/unit/fault.h"
#include "tests/unit/registry/watcher.h"

/* If the position is compacted while the store is unreachable, everything is listed again. */
START_TEST(test_compaction) {
        Fixture f;

        set_up(&f);
        set_unit(&f, "a.service");
        start_units(&f);
        rig_run_ms(&f.rig, 1);
        expect(&f, "reset +a.service synced");

        rig_cut(&f.rig, 0, true);
        rig_run_ms(&f.rig, 1);
        rig_remove(&f.rig, "unit/a.service");
        set_unit(&f, "b.service");
        set_unit(&f, "c.service");
        memory_store_compact(f.rig.memory, rig_revision(&f.rig));
        rig_run_ms(&f.rig, 10000);
        expect(&f, "");
        rig_cut(&f.rig, 0, false);
        store_memory_set_faults(f.rig.stores[0], &(StoreFaults){ .latency_us = 50 * US_PER_MS });
        while (f.n_resets == 1)
                rig_run_ms(&f.rig, 1);
        ck_assert_msg(!registry_follow_is_synced(f.follow), "the new list has only begun");
        rig_run_ms(&f.rig, 1000);
        ck_assert(registry_follow_is_synced(f.follow));
        expect(&f, "reset +b.service +c.service synced");
        store_memory_set_faults(f.rig.stores[0], &(StoreFaults){ 0 });

        set_unit(&f, "d.service");
        rig_run_ms(&f.rig, 1);
        expect(&f, "+d.service");
        stop(&f);
}
END_TEST

/* If the revision of a list is compacted between two pages, the list starts over and is reported as
 * a new one. */
START_TEST(test_compaction_between_pages) {
        Fixture f;

        set_up(&f);
        for (int i = 0; i <= STORE_PAGE_KEYS; i++) {
                char name[64];

                (void)snprintf(name, sizeof(name), "u%05d.service", i);
                set_unit(&f, name);
        }
        store_memory_set_faults(f.rig.stores[0], &(StoreFaults){ .latency_us = 50 * US_PER_MS });
        start_units(&f);
        rig_run_ms(&f.rig, 110);
        ck_assert_uint_eq(f.n_records, STORE_PAGE_KEYS);
        set_unit(&f, "v.service");
        memory_store_compact(f.rig.memory, rig_revision(&f.rig));
        rig_run_ms(&f.rig, 1000);
        ck_assert_uint_eq(f.n_resets, 2);
        ck_assert_uint_eq(f.n_syncs, 1);
        ck_assert_uint_eq(f.n_records, STORE_PAGE_KEYS + STORE_PAGE_KEYS + 2);
        stop(&f);
}
END_TEST

/* An unreachable store is retried until it answers: quickly at first, and never less often than
 * every few seconds. */
START_TEST(test_unreachable_store) {
        uint64_t n_requests;
        Fixture f;

        set_up(&f);
        set_unit(&f, "a.service");
        store_memory_set_faults(f.rig.stores[0], &(StoreFaults){ .unreachable_ppm = 1000000 });
        start_units(&f);
        rig_run_ms(&f.rig, 60000);
        expect(&f, "reset");
        n_requests = store_stats(f.rig.stores[0]).n_requests;
        ck_assert_uint_gt(n_requests, 25);
        ck_assert_uint_lt(n_requests, 80);

        store_memory_set_faults(f.rig.stores[0], &(StoreFaults){ 0 });
        rig_run_ms(&f.rig, 2100);
        expect(&f, "+a.service synced");
        stop(&f);
}
END_TEST

static bool has_asked(void *userdata) {
        const Fixture *f = userdata;

        return f->follow->page;
}

static bool has_given_up(void *userdata) {
        return !has_asked(userdata);
}

static void on_other(RegistryRead *, int status, const RegistryPage *) {
        ck_assert_int_eq(status, 0);
}

/* The store answers other requests, but those for a watched record are lost, one after the other. Each
 * is repeated as soon as the first: a single record cannot be a long list. */
START_TEST(test_lost_requests) {
        const RegistryFollowKey key = { .key = { .kind = RECORD_MACHINE, .machine = "m1" } };
        const RegistryRange other = { .key = { .kind = RECORD_UNIT } };
        Fixture f;

        set_up(&f);
        rig_set(&f.rig, "machine/m1", "{}");
        start(&f, &key, 1);
        for (unsigned i = 0; i < 4; i++) {
                RegistryRead read = { 0 };

                store_memory_set_faults(f.rig.stores[0],
                                        &(StoreFaults){ .lose_request_ppm = 1000000 });
                rig_wait(&f.rig, 3000, has_asked, &f);
                store_memory_set_faults(f.rig.stores[0], &(StoreFaults){ 0 });
                ck_assert_int_eq(registry_read(f.registry, &read, &other, on_other), 0);
                rig_wait(&f.rig, STORE_CALL_TIMEOUT_US / US_PER_MS + 1, has_given_up, &f);
                ck_assert(!registry_read_is_pending(&read));
        }
        expect(&f, "reset");
        rig_run_ms(&f.rig, 3000);
        expect(&f, "+m1 synced");
        stop(&f);
}
END_TEST

/* After a short cut, the watch resumes: changes made meanwhile are reported once, without
 * a new list. */
START_TEST(test_follow_cut_and_healed) {
        Fixture f;

        set_up(&f);
        start_units(&f);
        rig_run_ms(&f.rig, 1);
        expect(&f, "reset synced");
        rig_cut(&f.rig, 0, true);
        set_unit(&f, "a.service");
        rig_run_ms(&f.rig, 3600 * 1000);
        expect(&f, "");
        rig_cut(&f.rig, 0, false);
        rig_run_ms(&f.rig, 1000);
        expect(&f, "+a.service");
        stop(&f);
}
END_TEST

/* After a denied watch, the watcher lists and watches again, after a back-off each time: a store
 * that allows the list may keep denying the watch. */
START_TEST(test_denied_watch) {
        const StoreWatchReport denial = { .kind = STORE_WATCH_DENIED };
        Fixture f;

        set_up(&f);
        set_unit(&f, "a.service");
        start_units(&f);
        rig_run_ms(&f.rig, 1000);
        expect(&f, "reset +a.service synced");
        for (unsigned i = 0; i < 3; i++) {
                store_watch_report(&f.follow->parts[0].watch, &denial);
                rig_run_ms(&f.rig, 40);
                expect(&f, "");
                rig_run_ms(&f.rig, 1000);
                expect(&f, "reset +a.service synced");
        }
        set_unit(&f, "b.service");
        rig_run_ms(&f.rig, 1);
        expect(&f, "+b.service");
        stop(&f);
}
END_TEST

/* If the store denies every watch, the lists become less and less frequent, until a watch
 * reports an event. */
START_TEST(test_denied_for_long) {
        const StoreWatchReport denial = { .kind = STORE_WATCH_DENIED };
        Fixture f;

        set_up(&f);
        start_units(&f);
        rig_run_ms(&f.rig, 10000);
        expect(&f, "reset synced");
        for (unsigned i = 0; i < 8; i++) {
                store_watch_report(&f.follow->parts[0].watch, &denial);
                rig_run_ms(&f.rig, i < 7 ? 2100 : 900);
                expect(&f, i < 7 ? "reset synced" : "");
        }
        rig_run_ms(&f.rig, 1200);
        expect(&f, "reset synced");

        set_unit(&f, "b.service");
        rig_run_ms(&f.rig, 1);
        expect(&f, "+b.service");
        store_watch_report(&f.follow->parts[0].watch, &denial);
        rig_run_ms(&f.rig, 110);
        expect(&f, "reset +b.service synced");
        stop(&f);
}
END_TEST

/* Some seconds after the store has reconnected, everything is listed again, and the
 * watches continue. This does not happen after the first connection, or while the store
 * is disconnected again. */
START_TEST(test_refresh_after_a_reconnection) {
        Fixture f;

        set_up(&f);
        set_unit(&f, "a.service");
        start_units(&f);
        rig_run_ms(&f.rig, 60000);
        expect(&f, "reset +a.service synced");

        rig_cut(&f.rig, 0, true);
        rig_run_ms(&f.rig, 60000);
        rig_cut(&f.rig, 0, false);
        rig_run_ms(&f.rig, REGISTRY_REFRESH_US / US_PER_MS - 1);
        rig_cut(&f.rig, 0, true);
        rig_run_ms(&f.rig, 60000);
        expect(&f, "");

        rig_cut(&f.rig, 0, false);
        rig_run_ms(&f.rig, (REGISTRY_REFRESH_US + REGISTRY_REFRESH_SPREAD_US) / US_PER_MS + 1);
        expect(&f, "reset +a.service synced");
        rig_run_ms(&f.rig, 60000);
        set_unit(&f, "b.service");
        rig_run_ms(&f.rig, 1);
        expect(&f, "+b.service");
        stop(&f);
}
END_TEST

static void write_elsewhere(Fixture *f, unsigned n_revisions) {
        for (unsigned i = 0; i < n_revisions; i++)
                rig_set(&f->rig, "elsewhere", "");
}

/* While the client is away, a unit is created among many other changes. */
static void reconnect_after(Fixture *f, unsigned n_revisions, const char *name) {
        rig_cut(&f->rig, 0, true);
        rig_run_ms(&f->rig, 1000);
        set_unit(f, name);
        write_elsewhere(f, n_revisions);
        rig_cut(&f->rig, 0, false);
        rig_run_ms(&f->rig, 1000);
}

START_TEST(test_short_list_resumes_unless_far_behind) {
        Fixture f;

        set_up(&f);
        set_unit(&f, "a.service");
        start_units(&f);
        rig_run_ms(&f.rig, 1);
        expect(&f, "reset +a.service synced");
        reconnect_after(&f, 900, "b.service");
        expect(&f, "+b.service");
        reconnect_after(&f, 900, "c.service");
        expect(&f, "reset +a.service +b.service +c.service synced");
        stop(&f);
}
END_TEST

/* It has become long by the changes that were reported. */
START_TEST(test_long_list_is_not_read_again) {
        Fixture f;

        set_up(&f);
        start_units(&f);
        rig_run_ms(&f.rig, 1);
        for (unsigned i = 0; i <= STORE_PAGE_KEYS; i++) {
                char name[32];

                (void)snprintf(name, sizeof(name), "u%05u.service", i);
                set_unit(&f, name);
        }
        rig_run_ms(&f.rig, 1000);
        reconnect_after(&f, 2000, "v.service");
        ck_assert_uint_eq(f.n_records, STORE_PAGE_KEYS + 2);
        rig_run_ms(&f.rig, 60000);
        set_unit(&f, "w.service");
        rig_run_ms(&f.rig, 1);
        ck_assert_uint_eq(f.n_records, STORE_PAGE_KEYS + 3);
        ck_assert_uint_eq(f.n_resets, 1);
        stop(&f);
}
END_TEST

/* Its short keys are listed, and the watch of the long one resumes. */
START_TEST(test_long_list_far_behind_lists_its_short_keys) {
        const RegistryFollowKey keys[] = { { .key = { .kind = RECORD_MACHINE } },
                                           { .key = { .kind = RECORD_UNIT }, .is_long = true } };
        Fixture f;

        set_up(&f);
        set_unit(&f, "a.service");
        start(&f, keys, ELEMENTSOF(keys));
        rig_run_ms(&f.rig, 1);
        expect(&f, "reset +a.service synced");
        registry_follow_keep(f.follow, true);
        registry_follow_mirror(f.follow, true);
        reconnect_after(&f, 900, "b.service");
        expect(&f, "+b.service");
        reconnect_after(&f, 900, "c.service");
        expect(&f, "reset synced +c.service");
        ck_assert_int_eq(registry_follow_scope(f.follow), FOLLOW_LISTS_SHORT);
        stop(&f);
}
END_TEST

static void on_granted(StoreRequest *, int status, const StoreReply *) {
        ck_assert_int_eq(status, 0);
}

START_TEST(test_long_lease_lists_once_for_each_connection) {
        StoreRequest grant = { 0 };
        Fixture f;

        set_up(&f);
        set_unit(&f, "a.service");
        start_units(&f);
        ck_assert_int_eq(store_lease_grant(f.rig.stores[0], &grant, 60, US_PER_S, on_granted), 0);
        rig_run_ms(&f.rig, 1000);
        reconnect_after(&f, 2000, "b.service");
        ck_assert_uint_eq(f.n_resets, 2);
        rig_run_ms(&f.rig, 130000);
        ck_assert_uint_eq(f.n_resets, 2);

        reconnect_after(&f, 0, "c.service");
        ck_assert_uint_eq(f.n_resets, 2);
        rig_run_ms(&f.rig, 130000);
        ck_assert_uint_eq(f.n_resets, 3);
        stop(&f);
}
END_TEST

static void on_refused(StoreRequest *, int status, const StoreReply *) {
        ck_assert_int_ne(status, 0);
}

/* How far behind it is counts when its rest ends, not when it connected. */
START_TEST(test_watcher_rests_after_a_failed_renewal) {
        StoreRequest request = { 0 };
        Fixture f;

        set_up(&f);
        set_unit(&f, "a.service");
        start_units(&f);
        ck_assert_int_eq(store_lease_grant(f.rig.stores[0], &request, 60, US_PER_S, on_granted), 0);
        rig_run_ms(&f.rig, 1000);
        expect(&f, "reset +a.service synced");
        rig_cut(&f.rig, 0, true);
        rig_run_ms(&f.rig, 1000);
        store_memory_set_faults(f.rig.stores[0], &(StoreFaults){ .latency_us = 100 * US_PER_MS });
        ck_assert_int_eq(
                store_lease_keep_alive(f.rig.stores[0], &request, 1, 10 * US_PER_MS, on_refused),
                0);
        rig_run_ms(&f.rig, 1000);
        set_unit(&f, "b.service");
        write_elsewhere(&f, 2000);
        rig_run_ms(&f.rig, 13000);
        expect(&f, "");
        rig_run_ms(&f.rig, 2000);
        expect(&f, "reset +a.service +b.service synced");
        stop(&f);
}
END_TEST

/* Each page takes 12 s, in which the store makes 1,200 changes. */
START_TEST(test_short_list_that_was_held_up_is_repeated_once) {
        const RegistryFollowKey keys[] = { { .key = { .kind = RECORD_UNIT } },
                                           { .key = { .kind = RECORD_MACHINE } } };
        StoreRequest grant = { 0 };

        for (unsigned is_busy = 0; is_busy < 2; is_busy++) {
                Fixture f;

                set_up(&f);
                ck_assert_int_eq(
                        store_lease_grant(f.rig.stores[0], &grant, 60, US_PER_S, on_granted), 0);
                rig_run_ms(&f.rig, 1);
                store_memory_set_faults(f.rig.stores[0],
                                        &(StoreFaults){ .latency_us = 6 * US_PER_S });
                start(&f, keys, ELEMENTSOF(keys));
                for (unsigned i = 0; i < 6000; i++) {
                        if (is_busy)
                                rig_set(&f.rig, "other", "");
                        rig_run_ms(&f.rig, 10);
                }
                expect(&f, is_busy ? "reset reset synced" : "reset synced");
                stop(&f);
        }
}
END_TEST

static void on_other_answer(StoreRequest *, int status, const StoreReply *) {
        ck_assert_int_eq(status, 0);
}

/* A list takes longer than a call may, while the store answers others: it gets more time. */
START_TEST(test_long_list_gets_more_time) {
        const StoreFaults slow = { .latency_us = 2 * US_PER_S };
        StoreRequest other = { 0 };
        Fixture f;

        set_up(&f);
        store_memory_set_faults(f.rig.stores[0], &slow);
        ck_assert_int_eq(
                store_status(f.rig.stores[0], &other, STORE_LIST_TIMEOUT_US, on_other_answer), 0);
        rig_run_ms(&f.rig, 2000);
        start_units(&f);
        /* The slow answer extends the deadline, too (store_timeout_us()), but a fast one would not. */
        rig_run_ms(&f.rig, STORE_CALL_TIMEOUT_US / US_PER_MS + 1);
        ck_assert_uint_eq(f.follow->timeout_us, 2 * STORE_CALL_TIMEOUT_US);
        rig_run_ms(&f.rig, 5000);
        expect(&f, "reset synced");
        stop(&f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_compaction,
                test_compaction_between_pages,
                test_unreachable_store,
                test_lost_requests,
                test_follow_cut_and_healed,
                test_denied_watch,
                test_denied_for_long,
                test_refresh_after_a_reconnection,
                test_short_list_resumes_unless_far_behind,
                test_long_list_is_not_read_again,
                test_long_list_far_behind_lists_its_short_keys,
                test_long_lease_lists_once_for_each_connection,
                test_watcher_rests_after_a_failed_renewal,
                test_short_list_that_was_held_up_is_repeated_once,
                test_long_list_gets_more_time,
        };

        return tests_run("registry follow faults", tests, ELEMENTSOF(tests));
}
