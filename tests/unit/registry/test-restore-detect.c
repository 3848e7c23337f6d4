/* SPDX-License-Identifier: Apache-2.0 */

#include <stdio.h>

#include "lib/registry/follow.h"
#include "lib/registry/write.h"
#include "tests/sim/rig.h"
#include "tests/unit/fault.h"

/* The store's history. A store that was emptied or rolled back while the registry was disconnected
 * is not trusted, however far it has advanced since. The right store is trusted, whatever happened
 * there.
 *
 * A watcher of all units records its reports: "+name" (exists), "-name" (deleted), "synced". */

static const char unit_json[] =
        "{\"desired\":\"launched\",\"file\":\"da39a3ee5e6b4b0d3255bfef95601890afd80709\"}";

typedef struct Fixture {
        Rig rig;
        Registry *registry;
        RegistryFollow follow;
        char told[1024];
        size_t n_set_backs;
        int64_t lost; /* as last reported */
        int64_t now;  /* as last reported */
} Fixture;

static void note(RegistryFollow *follow, const char *sign, const char *name) {
        Fixture *f = container_of(follow, Fixture, follow);
        size_t n = strlen(f->told);

        (void)snprintf(f->told + n, sizeof(f->told) - n, "%s%s%s", n > 0 ? " " : "", sign, name);
}

static void on_record(RegistryFollow *follow, const Record *record) {
        note(follow, record->is_deleted ? "-" : "+", record->key.unit);
}

static void on_synced(RegistryFollow *follow) {
        note(follow, "synced", "");
}

static void on_set_back(RegistryFollow *follow, int64_t revision, int64_t lost) {
        Fixture *f = container_of(follow, Fixture, follow);

        f->n_set_backs++;
        f->now = revision;
        f->lost = lost;
}

static const RegistryFollowFns fns = { .on_record = on_record,
                                       .on_synced = on_synced,
                                       .on_set_back = on_set_back };

static void expect(Fixture *f, const char *told) {
        ck_assert_str_eq(f->told, told);
        f->told[0] = '\0';
}

static void set_unit(Fixture *f, const char *name) {
        char key[128];

        (void)snprintf(key, sizeof(key), "unit/%s", name);
        rig_set(&f->rig, key, unit_json);
}

/* The watcher knows one unit, written at revision 3 after an unknown key. */
static void set_up(Fixture *f) {
        *f = (Fixture){ 0 };
        rig_init(&f->rig, 1);
        f->registry = f->rig.registries[rig_connect(&f->rig)];
        set_unit(f, "a");
        set_unit(f, "a.service");
        ck_assert_int_eq(registry_follow_start(
                                 f->registry, &f->follow,
                                 &(RegistryFollowKey){ .key = { .kind = RECORD_UNIT } }, 1, &fns),
                         0);
        rig_run_ms(&f->rig, 1);
        expect(f, "+a.service synced");
}

static void stop(Fixture *f) {
        registry_follow_stop(&f->follow);
        rig_run_ms(&f->rig, 5000);
        rig_done(&f->rig);
}

static void cut(Fixture *f) {
        rig_cut(&f->rig, 0, true);
        rig_run_ms(&f->rig, 1);
}

static void roll_back(Fixture *f, int64_t revision) {
        ck_assert_int_eq(memory_store_roll_back(f->rig.memory, revision), 0);
}

/* Other clients write until the store reaches this revision. */
static void write_up_to(Fixture *f, int64_t revision) {
        while (rig_revision(&f->rig) < revision)
                set_unit(f, "other.service");
}

/* Reconnects. The only report, then and later, is that the store was set back. */
static void expect_disbelief(Fixture *f) {
        rig_cut(&f->rig, 0, false);
        rig_run_ms(&f->rig, 60000);
        ck_assert_uint_gt(f->n_set_backs, 0);
        set_unit(f, "new.service");
        rig_run_ms(&f->rig, 60000);
        expect(f, "");
}

/* Reconnects. In the end the watcher knows these units. */
static void expect_belief(Fixture *f, const char *list) {
        rig_cut(&f->rig, 0, false);
        rig_run_ms(&f->rig, 1000);
        f->told[0] = '\0';
        rig_run_ms(&f->rig, 10000);
        expect(f, list);
        ck_assert_uint_eq(f->n_set_backs, 0);
}

/* The store is emptied or loses the last change, and comes back below, at or far above
 * its earlier revision. */
START_TEST(test_rolled_back) {
        for (int is_wiped = 0; is_wiped < 2; is_wiped++)
                for (int64_t n_more = -1; n_more < 100; n_more = n_more * 2 + 2) {
                        int64_t seen;
                        Fixture f;

                        set_up(&f);
                        set_unit(&f, "b.service");
                        rig_run_ms(&f.rig, 1);
                        expect(&f, "+b.service");
                        seen = rig_revision(&f.rig);
                        cut(&f);
                        if (is_wiped)
                                memory_store_wipe(f.rig.memory);
                        else
                                roll_back(&f, seen - 1);
                        write_up_to(&f, seen + n_more);
                        expect_disbelief(&f);
                        ck_assert_int_eq(f.lost, seen);
                        ck_assert_int_eq(f.now, seen + n_more);
                        stop(&f);
                }
}
END_TEST

/* A store was found below a revision it had reported and then passes it while the registry is
 * connected. It is not trusted then, nor after another lost connection. */
START_TEST(test_it_catches_up) {
        Fixture f;

        set_up(&f);
        set_unit(&f, "b.service");
        rig_run_ms(&f.rig, 1);
        expect(&f, "+b.service");
        cut(&f);
        roll_back(&f, 3);
        expect_disbelief(&f);
        write_up_to(&f, 100);
        cut(&f);
        expect_disbelief(&f);
        stop(&f);
}
END_TEST

/* The same if the registry knows only the revision of what was lost. */
START_TEST(test_only_a_number_was_known) {
        Fixture f;

        set_up(&f);
        registry_note_revision(f.registry, 10);
        cut(&f);
        expect_disbelief(&f);
        write_up_to(&f, 100);
        cut(&f);
        expect_disbelief(&f);
        stop(&f);
}
END_TEST

/* If the removal of a unit is rolled back, the unit does not return, whether or not it was
 * created after the snapshot. A history in which the unit never existed is not mistaken for
 * the same one. */
START_TEST(test_removal) {
        for (int64_t back_to = 2; back_to < 5; back_to++) {
                Fixture f;

                set_up(&f);
                set_unit(&f, "b.service");
                rig_remove(&f.rig, "unit/b.service");
                rig_run_ms(&f.rig, 1);
                expect(&f, "+b.service -b.service");
                cut(&f);
                roll_back(&f, back_to);
                write_up_to(&f, 20);
                expect_disbelief(&f);
                stop(&f);
        }
}
END_TEST

/* A write that follows a removal is checked as a write. */
START_TEST(test_write_after_a_removal) {
        Fixture f;

        set_up(&f);
        rig_remove(&f.rig, "unit/a.service");
        rig_run_ms(&f.rig, 1);
        set_unit(&f, "b.service");
        rig_run_ms(&f.rig, 1);
        cut(&f);
        expect_belief(&f, "+b.service synced");
        stop(&f);
}
END_TEST

/* While the answer to a list is on its way, another watcher is told of a newer change. The answer has
 * an older revision, and yet the store has lost nothing. */
START_TEST(test_a_list_is_overtaken) {
        const RegistryFollowKey machines = { .key = { .kind = RECORD_MACHINE } };
        Fixture f, slow = { 0 };

        set_up(&f);
        store_memory_set_faults(f.rig.stores[0], &(StoreFaults){ .latency_us = 50 * US_PER_MS });
        ck_assert_int_eq(registry_follow_start(f.registry, &slow.follow, &machines, 1, &fns), 0);
        rig_run_ms(&f.rig, 60);
        store_memory_set_faults(f.rig.stores[0], &(StoreFaults){ 0 });
        set_unit(&f, "b.service");
        rig_run_ms(&f.rig, 1);
        expect(&f, "+b.service");
        expect(&slow, "");

        rig_run_ms(&f.rig, 100);
        expect(&slow, "synced");
        set_unit(&f, "c.service");
        rig_run_ms(&f.rig, 1);
        expect(&f, "+c.service");
        ck_assert_uint_eq(f.n_set_backs + slow.n_set_backs, 0);
        registry_follow_stop(&slow.follow);
        stop(&f);
}
END_TEST

static void on_written(RegistryWrite *, int status, int64_t) {
        ck_assert_int_eq(status, 0);
}

/* What is lost is the last change of a record that existed before. The store goes on from there, and
 * still has the record when it reaches that revision again. */
START_TEST(test_an_older_version_is_back) {
        int64_t lost;
        Fixture f;

        set_up(&f);
        set_unit(&f, "a.service");
        rig_run_ms(&f.rig, 1);
        expect(&f, "+a.service");
        lost = rig_revision(&f.rig);
        cut(&f);
        roll_back(&f, lost - 1);
        write_up_to(&f, lost + 5);
        expect_disbelief(&f);
        stop(&f);
}
END_TEST

/* The registry also knows its own writes, even if no watcher covers them. */
START_TEST(test_own_write) {
        const RecordKey absent = { .kind = RECORD_LOCK, .unit = "a.service" };
        const MachineRecord machine = { 0 };
        RegistryWrite write = { 0 };
        Fixture f;

        set_up(&f);
        registry_write_begin(&write, f.registry);
        registry_write_if_absent(&write, absent);
        registry_write_delete(&write, absent);
        registry_write_put(&write, &(Record){ { RECORD_MACHINE, "0c1f" }, .machine = machine });
        ck_assert_int_eq(registry_write_commit(&write, on_written), 0);
        rig_run_ms(&f.rig, 1);
        registry_write_clear(&write);
        cut(&f);
        roll_back(&f, 3);
        write_up_to(&f, 20);
        expect_disbelief(&f);
        stop(&f);
}
END_TEST

/* In the right store, anything may have happened to the last known record meanwhile: it was
 * changed, removed, or left as it was. */
START_TEST(test_same_history) {
        static const struct {
                bool was_removed, is_changed, is_removed, is_compacted;
                const char *list;
        } rows[] = {
                { 0, 0, 0, 0, "+a.service +b.service synced" },
                { 0, 1, 0, 0, "+a.service +b.service synced" },
                { 0, 0, 1, 0, "+a.service synced" },
                { 0, 0, 0, 1, "+a.service +b.service synced" },
                { 0, 1, 0, 1, "+a.service +b.service synced" },
                { 0, 0, 1, 1, "+a.service synced" },
                { 1, 0, 0, 0, "+a.service synced" },
                { 1, 1, 0, 0, "+a.service +b.service synced" },
                { 1, 0, 0, 1, "+a.service synced" },
                { 1, 1, 0, 1, "+a.service +b.service synced" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Fixture f;

                set_up(&f);
                set_unit(&f, "b.service");
                if (rows[i].was_removed)
                        rig_remove(&f.rig, "unit/b.service");
                rig_run_ms(&f.rig, 1);
                cut(&f);
                if (rows[i].is_changed)
                        set_unit(&f, "b.service");
                if (rows[i].is_removed)
                        rig_remove(&f.rig, "unit/b.service");
                for (int n = 0; n < 5; n++)
                        rig_set(&f.rig, "machine/m1", "{}");
                if (rows[i].is_compacted)
                        memory_store_compact(f.rig.memory, rig_revision(&f.rig));
                expect_belief(&f, rows[i].list);
                stop(&f);
        }
}
END_TEST

/* A removal at exactly the revision to which the store was compacted. */
START_TEST(test_compacted_to_the_removal) {
        Fixture f;

        set_up(&f);
        set_unit(&f, "b.service");
        rig_remove(&f.rig, "unit/b.service");
        rig_run_ms(&f.rig, 1);
        cut(&f);
        memory_store_compact(f.rig.memory, rig_revision(&f.rig));
        expect_belief(&f, "+a.service synced");
        stop(&f);
}
END_TEST

/* Clients were connected to an empty store for a while. They resume when the right one is back, and
 * trust it like any other from then on: also after an hour that leaves nothing to check. */
START_TEST(test_the_right_store_comes_back) {
        Fixture f;

        set_up(&f);
        cut(&f);
        memory_store_wipe(f.rig.memory);
        expect_disbelief(&f);

        cut(&f);
        memory_store_wipe(f.rig.memory);
        set_unit(&f, "a");
        set_unit(&f, "a.service");
        set_unit(&f, "b.service");
        f.n_set_backs = 0;
        expect_belief(&f, "+a.service +b.service synced");

        cut(&f);
        rig_set(&f.rig, "machine/m1", "{}");
        memory_store_compact(f.rig.memory, rig_revision(&f.rig));
        expect_belief(&f, "+a.service +b.service synced");
        stop(&f);
}
END_TEST

/* If the check fails repeatedly or memory is short, nothing is reported until it succeeds, and
 * then everything is. */
START_TEST(test_the_question_is_lost) {
        const StoreFaults deaf = { .unreachable_ppm = 1000000 };

        for (int is_rolled_back = 0; is_rolled_back < 2; is_rolled_back++) {
                Fixture f;

                set_up(&f);
                cut(&f);
                if (is_rolled_back)
                        roll_back(&f, 2);
                write_up_to(&f, 10);
                store_memory_set_faults(f.rig.stores[0], &deaf);
                rig_run_ms(&f.rig, 60000);
                expect(&f, "");
                ck_assert_uint_eq(f.n_set_backs, 0);
                rig_cut(&f.rig, 0, false);
                rig_run_ms(&f.rig, 3000);
                expect(&f, is_rolled_back ? "" : "+a.service +other.service synced");
                ck_assert_uint_eq(f.n_set_backs > 0, is_rolled_back);
                stop(&f);
        }
}
END_TEST

START_TEST(test_history_out_of_memory) {
        bool has_failed = true;

        for (size_t n = 0; has_failed; n++) {
                Fixture f;

                set_up(&f);
                set_unit(&f, "b.service");
                rig_run_ms(&f.rig, 1);
                cut(&f);
                roll_back(&f, 3);
                write_up_to(&f, 10);
                f.told[0] = '\0';
                rig_cut(&f.rig, 0, false);
                fault_arm(n);
                rig_run_ms(&f.rig, 10000);
                has_failed = fault_disarm();
                expect(&f, "");
                ck_assert_uint_gt(f.n_set_backs, 0);
                stop(&f);
        }
}
END_TEST

/* A failed check is not repeated once that of a new connection has succeeded. */
START_TEST(test_reconnection_ends_the_retry) {
        uint64_t n_requests;
        Fixture f;

        set_up(&f);
        registry_follow_stop(&f.follow);
        cut(&f);
        store_memory_set_faults(f.rig.stores[0], &(StoreFaults){ .unreachable_ppm = 1000000 });
        rig_run_ms(&f.rig, 10);
        cut(&f);
        rig_cut(&f.rig, 0, false);
        rig_run_ms(&f.rig, 10);
        n_requests = store_stats(f.rig.stores[0]).n_requests;
        rig_run_ms(&f.rig, 5000);
        ck_assert_uint_eq(store_stats(f.rig.stores[0]).n_requests, n_requests);
        rig_done(&f.rig);
}
END_TEST

START_TEST(test_the_next_epoch_is_later_on_any_clock) {
        const uint64_t base = 500 * (uint64_t)REGISTRY_EPOCH_REVISIONS;

        ck_assert_uint_eq(registry_next_epoch(0, 7, 900), 900);
        ck_assert_uint_eq(registry_next_epoch(500, base + 7, 900), 900);
        /* A second restore in the same second, and a clock that is behind. */
        ck_assert_uint_eq(registry_next_epoch(500, 7, 500), 501);
        ck_assert_uint_eq(registry_next_epoch(500, 7, 100), 501);
        /* The backup's revisions may have run past the next epochs. */
        ck_assert_uint_eq(registry_next_epoch(498, base, 499), 501);
        ck_assert_uint_eq(registry_next_epoch(498, base - 1, 499), 500);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_rolled_back,
                test_it_catches_up,
                test_only_a_number_was_known,
                test_removal,
                test_write_after_a_removal,
                test_a_list_is_overtaken,
                test_an_older_version_is_back,
                test_own_write,
                test_same_history,
                test_compacted_to_the_removal,
                test_the_right_store_comes_back,
                test_the_question_is_lost,
                test_history_out_of_memory,
                test_reconnection_ends_the_retry,
                test_the_next_epoch_is_later_on_any_clock,
        };

        return tests_run("registry restore-detect", tests, ELEMENTSOF(tests));
}
