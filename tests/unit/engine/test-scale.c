/* SPDX-License-Identifier: Apache-2.0 */

#include <stdio.h>

#include "engine/catch-up.h"
#include "lib/base/log.h"
#include "tests/unit/engine/nodes.h"
#include "tests/unit/fault.h"

/* What only a large cluster shows: slow lists, thousands of missing machines, and of unused files. */

typedef struct Waiter {
        CatchUp catch_up;
        StoreScope scope;
        Term term;
        unsigned n_done;
} Waiter;

static void on_done(CatchUp *catch_up) {
        container_of(catch_up, Waiter, catch_up)->n_done++;
}

static void hear(Waiter *waiter, RecordKind kind, int64_t revision) {
        catch_up_on_record(&waiter->catch_up,
                           &(Record){ .key.kind = kind, .mod_revision = revision });
}

static void waiter_init(Waiter *waiter, Rig *rig) {
        rig_init(rig, 1);
        *waiter = (Waiter){ .term = { rig->registries[rig_connect(rig)], &waiter->scope } };
        catch_up_init(&waiter->catch_up, &waiter->term, on_done);
        rig_set(rig, "machine/m2", "{}");
}

START_TEST(test_a_slow_list_waits_only_for_machines_that_came) {
        Waiter waiter;
        int64_t listed;
        Rig rig;

        waiter_init(&waiter, &rig);
        listed = rig_revision(&rig);
        catch_up_begin(&waiter.catch_up, listed, 3 * US_PER_S);
        rig_run_ms(&rig, 10);
        ck_assert_uint_eq(waiter.n_done, 1);

        rig_set(&rig, "machine/m3", "{}");
        rig_set(&rig, "machine/m1", "{}");
        catch_up_begin(&waiter.catch_up, listed, 3 * US_PER_S);
        hear(&waiter, RECORD_MACHINE, listed + 1);
        hear(&waiter, RECORD_UNIT, listed + 3);
        rig_run_ms(&rig, 1000);
        ck_assert_uint_eq(waiter.n_done, 1);
        hear(&waiter, RECORD_MACHINE, listed + 2);
        rig_run_ms(&rig, 10);
        ck_assert_uint_eq(waiter.n_done, 2);
        hear(&waiter, RECORD_MACHINE, listed + 4);
        rig_run_ms(&rig, 10000);
        ck_assert_uint_eq(waiter.n_done, 2);
        rig_done(&rig);
}
END_TEST

START_TEST(test_catching_up_without_an_answer) {
        Waiter waiter;
        Rig rig;

        waiter_init(&waiter, &rig);
        rig_cut(&rig, 0, true);
        catch_up_begin(&waiter.catch_up, 1, 60 * US_PER_S);
        rig_run_ms(&rig, 4900);
        ck_assert_uint_eq(waiter.n_done, 0);
        rig_run_ms(&rig, 200);
        ck_assert_uint_eq(waiter.n_done, 1);

        catch_up_begin(&waiter.catch_up, 1, 60 * US_PER_S);
        catch_up_stop(&waiter.catch_up);
        rig_run_ms(&rig, 10000);
        ck_assert_uint_eq(waiter.n_done, 1);
        ck_assert_uint_eq(waiter.scope.n_pending, 0);
        rig_done(&rig);
}
END_TEST

START_TEST(test_many_unused_files_go_together) {
        enum { FILES = 1000 };
        static char keys[FILES][64];
        Fixture f;

        set_up(&f, 1, 1);
        for (unsigned i = 0; i < FILES; i++) {
                char text[64], hash[UNIT_HASH_BYTES];

                (void)snprintf(text, sizeof(text), "[Service]\nExecStart=/bin/%u\n", i);
                rig_set_file(&f.rig, text, hash);
                (void)snprintf(keys[i], sizeof(keys[i]), "file/%s", hash);
        }
        rig_run_ms(&f.rig, 130 * 1000);
        for (unsigned i = 0; i < FILES; i++)
                ck_assert(!rig_has(&f.rig, keys[i]));
        ck_assert_uint_le(engine_stats(f.nodes[0].engine).n_commits, FILES / 100);
        tear_down(&f);
}
END_TEST

static void set_machine(Fixture *f, unsigned number, bool is_there) {
        char key[64], value[512];

        (void)snprintf(key, sizeof(key), "machine/%032x", number);
        (void)snprintf(value, sizeof(value),
                       "{\"address\":\"192.0.2.1\",\"metadata\":{\"a\":\"%0300d\"}}", 0);
        if (is_there)
                rig_set(&f->rig, key, value);
        else
                rig_remove(&f->rig, key);
}

static size_t count_retained(Fixture *f) {
        _cleanup_(pause_record_done) PauseRecord record = { 0 };
        const char *text = rig_get(&f->rig, "engine/brake");

        ck_assert_ptr_nonnull(text);
        ck_assert_int_eq(pause_record_decode(text, strlen(text), &record, NULL), 0);
        ck_assert_str_eq(record.machines[0].primary_ip, "192.0.2.1");
        return record.n_machines;
}

/* They are all named, and do not cause a write each when they return. */
START_TEST(test_five_thousand_missing_machines) {
        enum { MACHINES = 5000, BACK = 50 };
        uint64_t n_commits;
        Fixture f;

        set_up(&f, 1, 1);
        log_set_max_priority(LOG_CRIT);
        engine_set_evictions(f.nodes[0].engine, (EvictRule){ .percent = 30 }, TTL_S * US_PER_S);
        for (unsigned i = 0; i < MACHINES; i++)
                set_machine(&f, i, true);
        rig_run_ms(&f.rig, 10000);
        for (unsigned i = 0; i < MACHINES; i++)
                set_machine(&f, i, false);
        rig_run_ms(&f.rig, 60000);
        ck_assert_uint_eq(count_retained(&f), MACHINES);

        n_commits = engine_stats(f.nodes[0].engine).n_commits;
        for (unsigned i = 0; i < BACK; i++) {
                set_machine(&f, i, true);
                rig_run_ms(&f.rig, 100);
        }
        rig_run_ms(&f.rig, 10000);
        ck_assert_uint_eq(count_retained(&f), MACHINES - BACK);
        ck_assert_uint_eq(engine_stats(f.nodes[0].engine).n_commits, n_commits + 2);
        tear_down(&f);
}
END_TEST

static void on_stored(StoreRequest *, int status, const StoreReply *) {
        ck_assert_int_eq(status, 0);
}

/* Adds machines that share a lease, and never renew it. */
static void add_silent_machines(Fixture *f, int64_t lease, unsigned n_machines) {
        Store *store = f->rig.stores[f->observer];
        StoreRequest request = { 0 };
        char key[64];

        ck_assert_int_eq(store_lease_grant_as(store, &request, lease, 60, US_PER_S, on_stored), 0);
        rig_run_ms(&f->rig, 10);
        for (unsigned i = 0; i < n_machines; i++) {
                StoreOp put = { .value = store_bytes("{}"), .lease = lease };

                (void)snprintf(key, sizeof(key), "/fleet/machine/lease%u-%u", (unsigned)lease, i);
                put.key = store_bytes(key);
                ck_assert_int_eq(store_txn(store, &request, &(StoreTxn){ .ops = &put, .n_ops = 1 },
                                           US_PER_S, on_stored),
                                 0);
                rig_run_ms(&f->rig, 10);
        }
}

/* The first to vanish are within the limit, but more than one look at leases has room for. */
START_TEST(test_large_first_wave_of_a_cut_keeps_its_units) {
        enum { FIRST_WAVE = 1, LATER_WAVE };
        Fixture f;

        set_up(&f, 1, 1);
        log_set_max_priority(LOG_CRIT);
        engine_set_evictions(f.nodes[0].engine, (EvictRule){ .percent = 30 }, 60 * US_PER_S);
        add_silent_machines(&f, FIRST_WAVE, 150);
        add_silent_machines(&f, LATER_WAVE, 600);
        rig_run_ms(&f.rig, 35000);
        memory_store_expire_lease(f.rig.memory, FIRST_WAVE);
        rig_run_ms(&f.rig, 5000);
        ck_assert_uint_eq(engine_stats(f.nodes[0].engine).n_retained, 150);
        tear_down(&f);
}
END_TEST

/* Starts a unit, and returns the lease of the machine that gets it. */
static unsigned lease_that_gets(Fixture *f, const char *unit) {
        char key[64];

        rig_set_unit(&f->rig, unit, "[Service]\nExecStart=/bin/true\n", JOB_STATE_LAUNCHED, 1);
        rig_run_ms(&f->rig, 100);
        (void)snprintf(key, sizeof(key), "placement/%s", unit);
        return (unsigned)strstr(rig_get(&f->rig, key), "lease")[strlen("lease")] - '0';
}

static void renew(Fixture *f, int64_t lease) {
        StoreRequest request = { 0 };

        ck_assert_int_eq(store_lease_keep_alive(f->rig.stores[f->observer], &request, lease,
                                                US_PER_S, on_stored),
                         0);
        rig_run_ms(&f->rig, 10);
}

/* Among equals, the lowest ID wins, which begins with the lease. */
START_TEST(test_overdue_machines_get_no_units_for_a_while) {
        enum { OVERDUE = 1, LOST, WELL };
        Fixture f;

        set_up(&f, 1, 1);
        engine_set_evictions(f.nodes[0].engine, (EvictRule){ .percent = 100 }, 60 * US_PER_S);
        add_silent_machines(&f, OVERDUE, 200);
        add_silent_machines(&f, LOST, 2);
        rig_run_ms(&f.rig, 35000);
        add_silent_machines(&f, WELL, 2);
        ck_assert_uint_eq(lease_that_gets(&f, "a.service"), OVERDUE);

        memory_store_expire_lease(f.rig.memory, LOST);
        rig_run_ms(&f.rig, 1000);
        ck_assert_uint_eq(lease_that_gets(&f, "b.service"), WELL);

        renew(&f, OVERDUE);
        rig_run_ms(&f.rig, 30000);
        ck_assert_uint_eq(lease_that_gets(&f, "c.service"), OVERDUE);
        tear_down(&f);
}
END_TEST

START_TEST(test_missing_machines_without_room_are_counted) {
        static Machine machines[30000];
        PauseRecord all = { .machines = machines, .n_machines = ELEMENTSOF(machines) };
        _cleanup_(pause_record_done) PauseRecord read = { 0 };
        _cleanup_(freep) char *json = NULL;

        for (size_t i = 0; i < ELEMENTSOF(machines); i++)
                machines[i].id = "0123456789abcdef0123456789abcdef";
        ck_assert_int_eq(pause_record_shorten(&all), 0);
        ck_assert_int_eq(pause_record_encode(&all, &json), 0);
        ck_assert_uint_le(strlen(json), PAUSE_RECORD_MAX_BYTES);
        ck_assert_int_eq(pause_record_decode(json, strlen(json), &read, NULL), 0);
        ck_assert_uint_gt(read.n_machines, 5000);
        ck_assert_uint_eq(read.n_machines + read.n_more, ELEMENTSOF(machines));
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_a_slow_list_waits_only_for_machines_that_came,
                test_catching_up_without_an_answer,
                test_many_unused_files_go_together,
                test_five_thousand_missing_machines,
                test_overdue_machines_get_no_units_for_a_while,
                test_large_first_wave_of_a_cut_keeps_its_units,
                test_missing_machines_without_room_are_counted,
        };

        return tests_run("engine scale", tests, ELEMENTSOF(tests));
}
