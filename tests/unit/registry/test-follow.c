/* SPDX-License-Identifier: Apache-2.0 */

#include <errno.h>
#include <stdio.h>

#include "lib/registry/follow.h"
#include "lib/store/backend.h"
#include "tests/sim/rig.h"
#include "tests/unit/fault.h"

/* Watchers: list, then watch, and list again. Each watcher's reports are recorded as a line of
 * text: "reset", "+name" (exists), "!name" (bad), "-name" (deleted), "synced". */

static const char unit_json[] =
        "{\"desired\":\"launched\",\"file\":\"da39a3ee5e6b4b0d3255bfef95601890afd80709\"}";

typedef struct Fixture {
        Rig rig;
        Registry *registry;
        RegistryFollow *follow; /* allocated separately, so that it can be freed */
        char told[4096];
        size_t n_reported;
        size_t n_records;
        size_t n_resets;
        size_t n_syncs;
        int64_t revision;
        const char *stop_at; /* the report at which the watcher is stopped and freed, or NULL */
        const char *restart_at;
} Fixture;

static Fixture *fixture; /* of the running test, because a freed watcher cannot point to it */

static void note(const char *what, const char *name) {
        char word[256];

        (void)snprintf(word, sizeof(word), "%s%s", what, name);
        if (fixture->n_reported + strlen(word) + 2 < sizeof(fixture->told))
                fixture->n_reported += (size_t)snprintf(fixture->told + fixture->n_reported,
                                                        sizeof(fixture->told) - fixture->n_reported,
                                                        "%s%s", fixture->n_reported ? " " : "",
                                                        word);

        if (fixture->restart_at && streq(fixture->restart_at, word)) {
                fixture->restart_at = NULL;
                registry_follow_restart(fixture->follow);
        }
        if (fixture->stop_at && streq(fixture->stop_at, word)) {
                registry_follow_stop(fixture->follow);
                free(TAKE(fixture->follow));
        }
}

static void on_reset(RegistryFollow *follow) {
        fault_assert(follow == fixture->follow);
        fixture->n_resets++;
        note("reset", "");
}

static void on_record(RegistryFollow *follow, const Record *record) {
        fault_assert(follow == fixture->follow);
        fixture->n_records++;
        note(record->is_deleted ? "-"
             : record->is_bad   ? "!"
                                : "+",
             record->key.unit      ? record->key.unit
             : record->key.machine ? record->key.machine
                                   : "leader");
}

static void on_synced(RegistryFollow *follow) {
        fault_assert(follow == fixture->follow);
        fixture->revision = follow->revision;
        fixture->n_syncs++;
        note("synced", "");
}

static const RegistryFollowFns fns = { .on_reset = on_reset,
                                       .on_record = on_record,
                                       .on_synced = on_synced };

static void set_up(Fixture *f) {
        *f = (Fixture){ 0 };
        fixture = f;
        rig_init(&f->rig, 1);
        f->registry = f->rig.registries[rig_connect(&f->rig)];
        f->follow = calloc(1, sizeof(*f->follow));
        ck_assert_ptr_nonnull(f->follow);
}

static void start(Fixture *f, const RegistryFollowKey *keys, size_t n_keys) {
        ck_assert_int_eq(registry_follow_start(f->registry, f->follow, keys, n_keys, &fns), 0);
        ck_assert_uint_eq(f->n_reported, 0);
}

static void start_units(Fixture *f) {
        start(f, &(RegistryFollowKey){ .key = { .kind = RECORD_UNIT } }, 1);
}

static void stop(Fixture *f) {
        if (f->follow) {
                registry_follow_stop(f->follow);
                free(f->follow);
        }
        rig_run_ms(&f->rig, 5000);
        rig_done(&f->rig);
}

static void expect(Fixture *f, const char *told) {
        ck_assert_str_eq(f->told, told);
        memset(f->told, 0, sizeof(f->told));
        f->n_reported = 0;
}

static void set_unit(Fixture *f, const char *name) {
        char key[128];

        (void)snprintf(key, sizeof(key), "unit/%s", name);
        rig_set(&f->rig, key, unit_json);
}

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
        ck_assert_msg(!f.follow->is_synced, "the new list has only begun");
        rig_run_ms(&f.rig, 1000);
        ck_assert(f.follow->is_synced);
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

static void on_other(RegistryRead *read, int status, const RegistryPage *page) {
        (void)read;
        (void)page;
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

static void on_granted(StoreRequest *request, int status, const StoreReply *reply) {
        (void)request;
        (void)reply;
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

static void on_refused(StoreRequest *request, int status, const StoreReply *reply) {
        (void)request;
        (void)reply;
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

static void on_other_answer(StoreRequest *request, int status, const StoreReply *reply) {
        (void)request;
        (void)reply;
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
                test_compaction,
                test_compaction_between_pages,
                test_unreachable_store,
                test_lost_requests,
                test_follow_cut_and_healed,
                test_stop_and_free_inside,
                test_stop_from_outside,
                test_denied_watch,
                test_denied_for_long,
                test_refresh_after_a_reconnection,
                test_short_list_resumes_unless_far_behind,
                test_long_list_is_not_read_again,
                test_long_lease_lists_once_for_each_connection,
                test_watcher_rests_after_a_failed_renewal,
                test_long_list_far_behind_lists_its_short_keys,
                test_polling,
                test_restart_while_listing,
                test_short_list_that_was_held_up_is_repeated_once,
                test_refresh_leaves_the_watches_on,
                test_follow_out_of_memory,
                test_long_list_gets_more_time,
                test_empty_list,
        };

        return tests_run("registry follow", tests, ELEMENTSOF(tests));
}
