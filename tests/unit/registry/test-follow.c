/* SPDX-License-Identifier: Apache-2.0 */

/* Watchers: list, then watch, and list again. */

#include <errno.h>
#include <stdio.h>

#include "tests/unit/fault.h"
#include "tests/unit/registry/watcher.h"

/* Existing records are listed in order, then every change is reported in order. Bad records are
 * reported as such; unknown keys are omitted. */
START_TEST(test_list_then_watch) {
        Fixture f;

        set_up(&f);
        set_unit(&f, "b.service");
        set_unit(&f, "a.service");
        rig_set(&f.rig, "unit/bad.service", "{");
        rig_set(&f.rig, "unit/none", unit_json);
        start_units(&f);
        rig_run_ms(&f.rig, 1);
        expect(&f, "reset +a.service +b.service !bad.service synced");
        ck_assert_int_eq(f.revision, rig_revision(&f.rig));

        set_unit(&f, "c.service");
        rig_remove(&f.rig, "unit/a.service");
        rig_set(&f.rig, "unit/b.service", "{");
        set_unit(&f, "none");
        set_unit(&f, "a.service");
        rig_set(&f.rig, "machine/m1", "{}");
        rig_run_ms(&f.rig, 1);
        expect(&f, "+c.service -a.service !b.service +a.service");
        stop(&f);
}
END_TEST

/* A list longer than a page arrives complete, each record once, at one revision. What is written
 * meanwhile is reported by the watch. */
START_TEST(test_pages) {
        enum { N = 2 * STORE_PAGE_KEYS + 1 };
        Fixture f;

        set_up(&f);
        for (int i = 0; i < N; i++) {
                char name[64];

                (void)snprintf(name, sizeof(name), "u%05d.service", i);
                set_unit(&f, name);
        }
        store_memory_set_faults(f.rig.stores[0], &(StoreFaults){ .latency_us = 50 * US_PER_MS });
        start_units(&f);
        rig_run_ms(&f.rig, 150);
        ck_assert_uint_eq(f.n_records, STORE_PAGE_KEYS);
        set_unit(&f, "u00000.service");
        set_unit(&f, "z.service");
        rig_remove(&f.rig, "unit/u10000.service");
        rig_run_ms(&f.rig, 55); /* the records are small, so the second page has all the rest */
        ck_assert_uint_eq(f.n_syncs, 1);
        ck_assert_uint_eq(f.n_records, N);
        memset(f.told, 0, sizeof(f.told));
        f.n_reported = 0;
        rig_run_ms(&f.rig, 1000);
        expect(&f, "+u00000.service +z.service -u10000.service");
        stop(&f);
}
END_TEST

static StrList words(const char *text) {
        StrList list = { 0 };

        while (*text) {
                const size_t n = strcspn(text, " ");

                ck_assert_int_eq(strlist_add_bytes(&list, text, n), 0);
                text += n + (text[n] == ' ');
        }
        return list;
}

/* A split may be a key, come twice, or have no record on one side. */
START_TEST(test_splits) {
        _cleanup_(strlist_done) StrList splits = words("0 b.service b.service c cc z");
        const RegistryFollowKey key = { { RECORD_UNIT }, .splits = &splits };
        uint64_t n_requests;
        Fixture f;

        set_up(&f);
        set_unit(&f, "a.service");
        set_unit(&f, "b.service");
        set_unit(&f, "d.service");
        n_requests = store_stats(f.rig.stores[0]).n_requests;
        start(&f, &key, 1);
        rig_run_ms(&f.rig, 1);
        expect(&f, "reset +a.service +b.service +d.service synced");
        ck_assert_uint_eq(store_stats(f.rig.stores[0]).n_requests - n_requests, 6);
        set_unit(&f, "zz.service");
        rig_run_ms(&f.rig, 1);
        expect(&f, "+zz.service");
        stop(&f);
}
END_TEST

START_TEST(test_more_than_a_page_between_splits) {
        enum { N = 3 * STORE_PAGE_KEYS };
        _cleanup_(strlist_done) StrList splits = words("u05000.service u11");
        const RegistryFollowKey key = { { RECORD_UNIT }, .splits = &splits };
        Fixture f;

        set_up(&f);
        for (int i = 0; i < N; i++) {
                char name[64];

                (void)snprintf(name, sizeof(name), "u%05d.service", i);
                set_unit(&f, name);
        }
        start(&f, &key, 1);
        rig_run_ms(&f.rig, 1);
        ck_assert_uint_eq(f.n_syncs, 1);
        ck_assert_uint_eq(f.n_records, N);
        stop(&f);
}
END_TEST

/* Several keys are listed at one revision, in the given order. List-only keys are not watched. A
 * single record can be watched alone. */
START_TEST(test_several_keys) {
        const RegistryFollowKey keys[] = {
                { .key = { .kind = RECORD_UNIT } },
                { .key = { .kind = RECORD_SCHEDULE, .machine = "m1" }, .is_list_only = true },
                { .key = { .kind = RECORD_MACHINE, .machine = "m1" } },
        };
        Fixture f;

        set_up(&f);
        rig_set(&f.rig, "machine/m1", "{}");
        rig_set(&f.rig, "machine/m10", "{}");
        rig_set(&f.rig, "schedule/m1/s.service", unit_json);
        rig_set(&f.rig, "schedule/m10/t.service", unit_json);
        set_unit(&f, "u.service");
        start(&f, keys, ELEMENTSOF(keys));
        rig_run_ms(&f.rig, 1);
        expect(&f, "reset +u.service +s.service +m1 synced");

        rig_set(&f.rig, "schedule/m1/s2.service", unit_json);
        rig_set(&f.rig, "machine/m10", "{\"version\":\"2\"}");
        rig_remove(&f.rig, "machine/m1");
        rig_run_ms(&f.rig, 1);
        expect(&f, "-m1");
        stop(&f);
}
END_TEST

/* Any callback may stop and free the watcher: after a reset, a listed record, a watched change or
 * the end of the list. Nothing is reported afterwards. */
START_TEST(test_stop_and_free_inside) {
        static const struct {
                const char *stop_at;
                const char *told;
        } rows[] = {
                { "reset", "reset" },
                { "+a.service", "reset +a.service" },
                { "+b.service", "reset +a.service +b.service" },
                { "synced", "reset +a.service +b.service synced" },
                { "+c.service", "reset +a.service +b.service synced +c.service" },
                { "-a.service", "reset +a.service +b.service synced +c.service -a.service" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Fixture f;

                set_up(&f);
                set_unit(&f, "a.service");
                set_unit(&f, "b.service");
                f.stop_at = rows[i].stop_at;
                start_units(&f);
                rig_run_ms(&f.rig, 1);
                set_unit(&f, "c.service");
                rig_remove(&f.rig, "unit/a.service");
                set_unit(&f, "d.service");
                rig_run_ms(&f.rig, 1000);
                ck_assert_ptr_null(f.follow);
                expect(&f, rows[i].told);
                stop(&f);
        }
}
END_TEST

/* A watcher may be stopped and freed at any time: before or during its list, while it waits or
 * while it watches. */
START_TEST(test_stop_from_outside) {
        static const uint64_t after_ms[] = { 0, 30, 80, 130, 250 };

        for (size_t i = 0; i < ELEMENTSOF(after_ms); i++)
                for (int reachable = 0; reachable < 2; reachable++) {
                        StoreFaults faults = { .latency_us = 50 * US_PER_MS,
                                               .unreachable_ppm = reachable ? 0 : 1000000 };
                        Fixture f;

                        set_up(&f);
                        set_unit(&f, "a.service");
                        store_memory_set_faults(f.rig.stores[0], &faults);
                        start_units(&f);
                        if (after_ms[i] > 0)
                                rig_run_ms(&f.rig, after_ms[i]);
                        registry_follow_stop(f.follow);
                        registry_follow_stop(f.follow);
                        free(TAKE(f.follow));
                        f.n_reported = 0;
                        set_unit(&f, "b.service");
                        rig_run_ms(&f.rig, 10000);
                        ck_assert_uint_eq(f.n_reported, 0);
                        stop(&f);
                }
}
END_TEST

/* Without watches, changes are reported only by the next list; with watches, at once. */
START_TEST(test_polling) {
        Fixture f;

        set_up(&f);
        registry_set_polling(f.registry, 2 * US_PER_S);
        set_unit(&f, "a.service");
        start_units(&f);
        rig_run_ms(&f.rig, 1000);
        expect(&f, "reset +a.service synced");
        ck_assert_uint_eq(store_stats(f.rig.stores[0]).n_watches, 0);
        set_unit(&f, "b.service");
        rig_run_ms(&f.rig, 400);
        expect(&f, "");
        rig_run_ms(&f.rig, 610);
        expect(&f, "reset +a.service +b.service synced");
        rig_run_ms(&f.rig, 60000);
        ck_assert_uint_ge(f.n_syncs, 2 + 60 / 2);
        ck_assert_uint_le(f.n_syncs, 2 + 60 * 10 / 15);
        expect(&f, f.told);

        registry_set_polling(f.registry, 0);
        rig_run_ms(&f.rig, 1);
        expect(&f, "reset +a.service +b.service synced");
        set_unit(&f, "c.service");
        rig_run_ms(&f.rig, 1);
        expect(&f, "+c.service");
        rig_run_ms(&f.rig, 60000);
        expect(&f, "");
        stop(&f);
}
END_TEST

/* If a watcher is restarted while it lists, from outside or from a callback, it lists from the
 * start and ends with one complete list. */
START_TEST(test_restart_while_listing) {
        Fixture f;

        set_up(&f);
        set_unit(&f, "a.service");
        set_unit(&f, "b.service");
        f.restart_at = "+a.service";
        start_units(&f);
        rig_run_ms(&f.rig, 1);
        expect(&f, "reset +a.service +b.service reset +a.service +b.service synced");

        store_memory_set_faults(f.rig.stores[0], &(StoreFaults){ .latency_us = 50 * US_PER_MS });
        registry_follow_restart(f.follow);
        registry_follow_restart(f.follow);
        rig_run_ms(&f.rig, 60);
        expect(&f, "reset");
        registry_follow_restart(f.follow);
        rig_run_ms(&f.rig, 60);
        expect(&f, "reset");
        rig_run_ms(&f.rig, 1000);
        expect(&f, "+a.service +b.service synced");
        stop(&f);
}
END_TEST

/* Whenever a record is written during a refresh, it is reported once: in the list or after it. The watch
 * begins again only if it has reported a change that the list lacks. */
START_TEST(test_refresh_leaves_the_watches_on) {
        const RegistryFollowKey keys[] = { { .key = { .kind = RECORD_UNIT } },
                                           { .key = { .kind = RECORD_MACHINE } },
                                           { .key = { .kind = RECORD_FILE } } };
        unsigned n_listed = 0, n_restarted = 0, n_later = 0;

        for (unsigned i = 0; i < 2 * 40; i++) {
                const bool lags = i % 2;
                uint64_t n_watches;
                Fixture f;

                set_up(&f);
                start(&f, keys, ELEMENTSOF(keys));
                rig_run_ms(&f.rig, 1);
                expect(&f, "reset synced");
                n_watches = memory_store_load(f.rig.memory)
                                    .n_requests; /* without costs, only these count */
                store_memory_set_faults(f.rig.stores[0],
                                        &(StoreFaults){ .latency_us = 50 * US_PER_MS,
                                                        .lagging = lags ? "/" : NULL });
                registry_follow_refresh(f.follow);
                rig_run_ms(&f.rig, 1 + 10 * (i / 2));
                set_unit(&f, "a.service");
                rig_run_ms(&f.rig, 3000);
                n_watches = memory_store_load(f.rig.memory).n_requests - n_watches;

                if (streq(f.told, "reset +a.service synced")) {
                        n_listed++;
                        ck_assert_uint_eq(n_watches, 0);
                } else {
                        ck_assert_str_eq(f.told, "reset synced +a.service");
                        ck_assert_uint_le(n_watches, !lags);
                        n_restarted += n_watches;
                        n_later += n_watches == 0;
                }
                stop(&f);
        }
        ck_assert_uint_gt(n_listed, 0);
        ck_assert_uint_gt(n_restarted, 0);
        ck_assert_uint_gt(n_later, 0);
}
END_TEST

/* Whichever allocation fails, the watcher ends up with the complete list and all later changes. */
START_TEST(test_follow_out_of_memory) {
        bool has_failed = true;

        for (size_t n = 0; has_failed; n++) {
                Fixture f;
                int r;

                set_up(&f);
                set_unit(&f, "a.service");
                set_unit(&f, "b.service");
                fault_arm(n);
                r = registry_follow_start(f.registry, f.follow,
                                          &(RegistryFollowKey){ .key = { .kind = RECORD_UNIT } }, 1,
                                          &fns);
                if (r == 0)
                        virtual_env_run_for(&f.rig.env, f.rig.loop, 10 * (uint64_t)US_PER_S);
                has_failed = fault_disarm();
                ck_assert(r == 0 || (r == -ENOMEM && has_failed));
                if (r == 0) {
                        ck_assert_uint_gt(f.n_syncs, 0);
                        ck_assert_str_eq(f.told + strlen(f.told) -
                                                 strlen("+a.service +b.service synced"),
                                         "+a.service +b.service synced");
                }
                stop(&f);
        }
}
END_TEST

/* Whether the list was empty does not depend on what earlier lists and watches have reported. */
START_TEST(test_empty_list) {
        Fixture f;

        set_up(&f);
        set_unit(&f, "a.service");
        start(&f, &(RegistryFollowKey){ .key = { RECORD_UNIT, .unit = "a.service" } }, 1);
        rig_run_ms(&f.rig, 1);
        expect(&f, "reset +a.service synced");
        ck_assert(!registry_follow_is_empty(f.follow));

        registry_follow_restart(f.follow);
        rig_remove(&f.rig, "unit/a.service");
        rig_run_ms(&f.rig, 1);
        ck_assert_uint_eq(f.n_syncs, 2);
        ck_assert(registry_follow_is_empty(f.follow));
        stop(&f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_list_then_watch,
                test_pages,
                test_splits,
                test_more_than_a_page_between_splits,
                test_several_keys,
                test_stop_and_free_inside,
                test_stop_from_outside,
                test_polling,
                test_restart_while_listing,
                test_refresh_leaves_the_watches_on,
                test_follow_out_of_memory,
                test_empty_list,
        };

        return tests_run("registry follow", tests, ELEMENTSOF(tests));
}
