/* SPDX-License-Identifier: Apache-2.0 */

#include <errno.h>
#include <stdio.h>

#include "lib/registry/write.h"
#include "tests/sim/rig.h"
#include "tests/unit/fault.h"

/* Writes: every comparison can hold and fail, errors while building are kept, and nothing is
 * written in part. */

static const RecordKey leader = { .kind = RECORD_LEADER };

typedef struct Fixture {
        Rig rig;
        Registry *registry;
        RegistryWrite write;
        unsigned n_done;
        int status;
        int64_t revision;
} Fixture;

static void set_up(Fixture *f) {
        *f = (Fixture){ 0 };
        rig_init(&f->rig, 1);
        f->registry = f->rig.registries[rig_connect(&f->rig)];
}

static void tear_down(Fixture *f) {
        registry_write_clear(&f->write);
        rig_done(&f->rig);
}

static void on_written(RegistryWrite *write, int status, int64_t revision) {
        Fixture *f = container_of(write, Fixture, write);

        f->n_done++;
        f->status = status;
        f->revision = revision;
}

static void commit(Fixture *f) {
        unsigned n_done = f->n_done;

        ck_assert_int_eq(registry_write_commit(&f->write, on_written), 0);
        ck_assert(registry_write_is_pending(&f->write));
        ck_assert_uint_eq(f->n_done, n_done);
        rig_run_ms(&f->rig, 4000);
        ck_assert_uint_eq(f->n_done, n_done + 1);
        ck_assert(!registry_write_is_pending(&f->write));
}

static void put_leader(Fixture *f) {
        char machine[] = "m1";

        registry_write_put(&f->write, &(Record){ { RECORD_LEADER },
                                                 .leader = { .machine = machine, .epoch = 7 } });
}

typedef enum Condition { ABSENT, PRESENT, CREATED_AT, MODIFIED_AT } Condition;

static void compare(Fixture *f, Condition comparison, RecordKey key, int64_t revision) {
        switch (comparison) {
        case ABSENT:
                registry_write_if_absent(&f->write, key);
                break;
        case PRESENT:
                registry_write_if_present(&f->write, key);
                break;
        case CREATED_AT:
                registry_write_if_created_at(&f->write, key, revision);
                break;
        case MODIFIED_AT:
                registry_write_if_modified_at(&f->write, key, revision);
                break;
        }
}

/* Each comparison of a single key, for a record created at 2 and changed at 3, one created at 4,
 * and one that does not exist. */
START_TEST(test_write_comparisons) {
        static const struct {
                Condition comparison;
                const char *unit;
                int64_t revision;
                bool holds;
        } rows[] = {
                { ABSENT, "changed.service", 0, false },
                { ABSENT, "none.service", 0, true },
                { PRESENT, "changed.service", 0, true },
                { PRESENT, "none.service", 0, false },
                { CREATED_AT, "changed.service", 2, true },
                { CREATED_AT, "changed.service", 3, false },
                { CREATED_AT, "changed.service", 1, false },
                { CREATED_AT, "new.service", 4, true },
                { CREATED_AT, "none.service", 2, false },
                { MODIFIED_AT, "changed.service", 3, true },
                { MODIFIED_AT, "changed.service", 2, false },
                { MODIFIED_AT, "changed.service", 4, false },
                { MODIFIED_AT, "changed.service", 0, false },
                { MODIFIED_AT, "none.service", 0, true },
                { MODIFIED_AT, "none.service", 3, false },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Fixture f;

                set_up(&f);
                rig_set(&f.rig, "unit/changed.service", "x");
                rig_set(&f.rig, "unit/changed.service", "y");
                rig_set(&f.rig, "unit/new.service", "z");
                ck_assert_int_eq(rig_revision(&f.rig), 4);

                registry_write_begin(&f.write, f.registry);
                compare(&f, rows[i].comparison,
                        (RecordKey){ .kind = RECORD_UNIT, .unit = rows[i].unit }, rows[i].revision);
                put_leader(&f);
                commit(&f);
                ck_assert_msg(f.status == (rows[i].holds ? 0 : REGISTRY_E_CONFLICT), "row %zu: %d",
                              i, f.status);
                ck_assert_int_eq(f.revision, rows[i].holds ? 5 : 0);
                ck_assert_int_eq(rig_has(&f.rig, "engine/leader"), rows[i].holds);
                ck_assert_int_eq(rig_revision(&f.rig), rows[i].holds ? 5 : 4);
                tear_down(&f);
        }
}
END_TEST

/* "Unchanged since" covers all keys from the first to the last, both included, and no others. */
START_TEST(test_unchanged_since) {
        static const struct {
                const char *from, *until;
                int64_t revision;
                bool holds;
        } rows[] = {
                { "a.service", "z.service", 4, true },  { "a.service", "z.service", 3, false },
                { "a.service", "b.service", 3, true },  { "a.service", "c.service", 3, false },
                { "c.service", "c.service", 4, true },  { "c.service", "c.service", 3, false },
                { "c.service0", "d.service", 0, true }, { "b.service", "b.service", 2, false },
                { "b.service", "b.service", 3, true },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Fixture f;

                set_up(&f);
                rig_set(&f.rig, "unit/a.service", "x"); /* revision 2 */
                rig_set(&f.rig, "unit/b.service", "x"); /* revision 3 */
                rig_set(&f.rig, "unit/c.service", "x"); /* revision 4 */
                rig_set(&f.rig, "state/b.service", "another kind");

                registry_write_begin(&f.write, f.registry);
                registry_write_if_unchanged_since(&f.write, (RecordKey){ .kind = RECORD_UNIT },
                                                  rows[i].from, rows[i].until, rows[i].revision);
                put_leader(&f);
                commit(&f);
                ck_assert_msg(f.status == (rows[i].holds ? 0 : REGISTRY_E_CONFLICT), "row %zu: %d",
                              i, f.status);
                tear_down(&f);
        }
}
END_TEST

/* A removal is recorded, so that it can be detected for the same unit or for any. */
START_TEST(test_removals) {
        static const struct {
                const char *unit;
                int64_t revision;
                bool holds;
        } rows[] = {
                { "a.service", 2, false }, { "a.service", 3, true }, { "b.service", 2, true },
                { NULL, 2, false },        { NULL, 3, true },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Fixture f;

                set_up(&f);
                rig_set(&f.rig, "unit/a.service", "x"); /* revision 2 */
                registry_write_begin(&f.write, f.registry);
                registry_write_delete_unit(&f.write, "a.service", &(RemovedRecord){ 0 });
                commit(&f); /* revision 3 */
                ck_assert_int_eq(f.status, 0);
                ck_assert(!rig_has(&f.rig, "unit/a.service"));
                ck_assert_str_eq(rig_get(&f.rig, "removed/4015"), "{}");

                registry_write_begin(&f.write, f.registry);
                registry_write_if_not_removed_since(&f.write, rows[i].unit, rows[i].revision);
                put_leader(&f);
                commit(&f);
                ck_assert_msg(f.status == (rows[i].holds ? 0 : REGISTRY_E_CONFLICT), "row %zu: %d",
                              i, f.status);
                tear_down(&f);
        }
}
END_TEST

/* All comparisons must hold, and all operations are carried out in one commit. */
START_TEST(test_all_or_nothing) {
        Fixture f;

        set_up(&f);
        rig_set(&f.rig, "unit/a.service", "x");
        for (int holds = 0; holds < 2; holds++) {
                UnitRecord record = { .desired = JOB_STATE_LAUNCHED, .generation = 3 };

                memcpy(record.file, "da39a3ee5e6b4b0d3255bfef95601890afd80709", UNIT_HASH_BYTES);
                registry_write_begin(&f.write, f.registry);
                registry_write_if_absent(&f.write, leader);
                registry_write_if_modified_at(
                        &f.write, (RecordKey){ .kind = RECORD_UNIT, .unit = "a.service" },
                        holds ? 2 : 1);
                registry_write_put(&f.write, &(Record){ { RECORD_UNIT, .unit = "b.service" },
                                                        .unit = record });
                registry_write_delete(&f.write,
                                      (RecordKey){ .kind = RECORD_UNIT, .unit = "a.service" });
                registry_write_put(&f.write, &(Record){ { RECORD_FILE, .unit = record.file },
                                                        .text = "",
                                                        .n_text_bytes = 0 });
                ck_assert_uint_eq(registry_write_size(&f.write), 3);
                ck_assert(!registry_write_is_empty(&f.write));
                commit(&f);
                ck_assert_int_eq(rig_has(&f.rig, "unit/a.service"), !holds);
                ck_assert_int_eq(rig_has(&f.rig, "unit/b.service"), holds);
                ck_assert_int_eq(rig_revision(&f.rig), holds ? 3 : 2);
        }
        ck_assert_str_eq(rig_get(&f.rig, "unit/b.service"),
                         "{\"desired\":\"launched\",\"file\":"
                         "\"da39a3ee5e6b4b0d3255bfef95601890afd80709\",\"generation\":3}");
        ck_assert_str_eq(rig_get(&f.rig, "file/da39a3ee5e6b4b0d3255bfef95601890afd80709"), "");
        tear_down(&f);
}
END_TEST

/* Writing a record twice in one transaction makes the store refuse the whole transaction. */
START_TEST(test_no_record_twice) {
        Fixture f;

        set_up(&f);
        registry_write_begin(&f.write, f.registry);
        put_leader(&f);
        registry_write_delete(&f.write, leader);
        commit(&f);
        ck_assert_int_eq(f.status, REGISTRY_E_REFUSED);
        ck_assert(!rig_has(&f.rig, "engine/leader"));
        tear_down(&f);
}
END_TEST

/* The first error while building is kept, returned by the commit, and cleared by the next begin. */
START_TEST(test_error_is_kept_while_building) {
        Fixture f;

        set_up(&f);
        registry_write_begin(&f.write, f.registry);
        put_leader(&f);
        /* A generation that no decoder accepts. */
        registry_write_put(&f.write, &(Record){ { RECORD_UNIT, .unit = "a.service" },
                                                .unit = { .desired = JOB_STATE_LOADED,
                                                          .generation = UINT64_MAX } });
        registry_write_delete(&f.write, (RecordKey){ .kind = RECORD_UNIT, .unit = "b.service" });
        ck_assert_int_eq(registry_write_commit(&f.write, on_written), -ERANGE);
        rig_run_ms(&f.rig, 4000);
        ck_assert_uint_eq(f.n_done, 0);
        ck_assert_int_eq(rig_revision(&f.rig), 1);

        /* The same if there is nothing else to write. */
        registry_write_begin(&f.write, f.registry);
        registry_write_put(&f.write, &(Record){ { RECORD_UNIT, .unit = "a.service" },
                                                .unit = { .desired = JOB_STATE_LOADED,
                                                          .generation = UINT64_MAX } });
        ck_assert(!registry_write_is_empty(&f.write));
        ck_assert_int_eq(registry_write_commit(&f.write, on_written), -ERANGE);

        registry_write_begin(&f.write, f.registry);
        ck_assert(registry_write_is_empty(&f.write));
        ck_assert_uint_eq(registry_write_bytes(&f.write), 0);
        put_leader(&f);
        commit(&f);
        ck_assert_int_eq(f.status, 0);
        tear_down(&f);
}
END_TEST

/* If the transaction has more bytes than a request may have, it is refused and nothing is written.
 * If it has too many comparisons, it is not started. */
START_TEST(test_write_too_large) {
        static char text[STORE_REQUEST_MAX_BYTES / 2 + 1];
        Fixture f;

        set_up(&f);
        memset(text, 'x', sizeof(text));
        registry_write_begin(&f.write, f.registry);
        registry_write_put(
                &f.write,
                &(Record){ { RECORD_FILE, .unit = "da39a3ee5e6b4b0d3255bfef95601890afd80709" },
                           .text = text,
                           .n_text_bytes = sizeof(text) });
        registry_write_put(
                &f.write,
                &(Record){ { RECORD_FILE, .unit = "da39a3ee5e6b4b0d3255bfef95601890afd80700" },
                           .text = text,
                           .n_text_bytes = sizeof(text) });
        ck_assert_uint_gt(registry_write_bytes(&f.write), STORE_REQUEST_MAX_BYTES);
        commit(&f);
        ck_assert_int_eq(f.status, REGISTRY_E_TOO_LARGE);
        ck_assert_int_eq(rig_revision(&f.rig), 1);

        registry_write_begin(&f.write, f.registry);
        for (int i = 0; i <= STORE_TXN_OPS_MAX; i++)
                registry_write_if_absent(&f.write, leader);
        put_leader(&f);
        ck_assert_uint_eq(registry_write_size(&f.write), STORE_TXN_OPS_MAX + 1);
        ck_assert_int_eq(registry_write_commit(&f.write, on_written), -E2BIG);
        tear_down(&f);
}
END_TEST

/* An expired lease, an unreachable store and cancelling each end the write once, with
 * their own status. */
START_TEST(test_write_ends) {
        Fixture f;

        set_up(&f);
        registry_write_begin(&f.write, f.registry);
        registry_write_put(&f.write,
                           &(Record){ { RECORD_MACHINE, "m1" }, .lease = 4711, .machine = { 0 } });
        commit(&f);
        ck_assert_int_eq(f.status, REGISTRY_E_NO_LEASE);

        store_memory_set_faults(f.rig.stores[0], &(StoreFaults){ .unreachable_ppm = 1000000 });
        commit(&f);
        ck_assert_int_eq(f.status, REGISTRY_E_UNREACHABLE);

        rig_cut(&f.rig, 0, true);
        commit(&f);
        ck_assert_int_eq(f.status, REGISTRY_E_UNKNOWN);
        rig_cut(&f.rig, 0, false);
        ck_assert_int_eq(rig_revision(&f.rig), 1);

        registry_write_begin(&f.write, f.registry);
        put_leader(&f);
        ck_assert_int_eq(registry_write_commit(&f.write, on_written), 0);
        registry_write_cancel(&f.write);
        ck_assert_uint_eq(f.n_done, 3);
        rig_run_ms(&f.rig, 1);
        ck_assert_uint_eq(f.n_done, 4);
        ck_assert_int_eq(f.status, -ECANCELED);
        tear_down(&f);
}
END_TEST

/* After an unknown outcome, a delayed copy of the write changes nothing if the record has been
 * written by another client since. */
START_TEST(test_late_copy_is_refused) {
        Fixture f;

        set_up(&f);
        store_memory_set_faults(f.rig.stores[0], &(StoreFaults){ .lose_request_ppm = 1000000,
                                                                 .late_apply_ppm = 1000000,
                                                                 .late_apply_us = 10 * US_PER_S });
        registry_write_begin(&f.write, f.registry);
        registry_write_if_modified_at(&f.write, leader, 0);
        put_leader(&f);
        commit(&f);
        ck_assert_int_eq(f.status, REGISTRY_E_UNKNOWN);

        rig_set(&f.rig, "engine/leader", "another's");
        rig_run_ms(&f.rig, 20000);
        ck_assert_str_eq(rig_get(&f.rig, "engine/leader"), "another's");
        tear_down(&f);
}
END_TEST

static int write_for_sweep(void *context) {
        Fixture *f = context;
        char load[] = "loaded", active[] = "active", sub[] = "running";
        int r;

        registry_write_begin(&f->write, f->registry);
        registry_write_if_absent(&f->write, leader);
        registry_write_put(&f->write,
                           &(Record){ { RECORD_STATE, "m1", "a.service" },
                                      .state = { .load = load, .active = active, .sub = sub } });
        registry_write_delete(&f->write, leader);
        r = registry_write_commit(&f->write, on_written);
        if (r == 0) {
                virtual_env_run_for(&f->rig.env, f->rig.loop, 4 * (uint64_t)US_PER_S);
                r = f->status;
        }
        fault_assert(!registry_write_is_pending(&f->write));
        registry_write_clear(&f->write);
        return r;
}

/* Whichever allocation fails, the commit or the write's status reports it. */
START_TEST(test_write_out_of_memory) {
        Fixture f;

        set_up(&f);
        /* The registry remembers its newest change, but does not depend on it. */
        ck_assert_int_eq(write_for_sweep(&f), 0);
        ck_assert_uint_gt(fault_sweep(write_for_sweep, &f), 4);
        rig_done(&f.rig);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_write_comparisons,   test_unchanged_since, test_removals,
                test_all_or_nothing,      test_no_record_twice, test_error_is_kept_while_building,
                test_write_too_large,     test_write_ends,      test_late_copy_is_refused,
                test_write_out_of_memory,
        };

        return tests_run("registry write", tests, ELEMENTSOF(tests));
}
