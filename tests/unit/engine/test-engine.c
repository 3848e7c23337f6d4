/* SPDX-License-Identifier: Apache-2.0 */

/* What the leading engine does over time: it writes its plans, and tidies up. */

#include <errno.h>
#include <stdio.h>

#include "lib/registry/private.h"
#include "tests/unit/engine/nodes.h"
#include "tests/unit/fault.h"

static const JobState L = JOB_STATE_LAUNCHED;

static void set_machine(Fixture *f, const char *id) {
        char key[64];

        (void)snprintf(key, sizeof(key), "machine/%s", id);
        rig_set(&f->rig, key, "{}");
}

static void toggle_machine(Fixture *f) {
        char key[32];

        (void)snprintf(key, sizeof(key), "machine/m%u",
                       (unsigned)env_random_below(&f->rig.env.env, 5));
        if (rig_has(&f->rig, key))
                rig_remove(&f->rig, key);
        else
                rig_set(&f->rig, key, "{}");
}

static void change_unit(Fixture *f, uint64_t generation) {
        char name[32];

        (void)snprintf(name, sizeof(name), "u%u.service",
                       (unsigned)env_random_below(&f->rig.env.env, 8));
        rig_set_unit(&f->rig, name, "[Service]\nExecStart=/bin/true\n", L, generation);
}

/* Deposes the leader while its reaction to a change is on its way; after that the next leader sees
 * a different cluster. */
static void storm_depose(Fixture *f) {
        int leader = leader_of(f);

        if (leader < 0 || leader >= N_NODES)
                return;
        store_memory_set_faults(f->rig.stores[f->nodes[leader].client],
                                &(StoreFaults){ .latency_us = 500 * US_PER_MS });
        toggle_machine(f);
        toggle_machine(f);
        rig_run_ms(&f->rig, 550);
        toggle_machine(f);
        memory_store_expire_lease(f->rig.memory, f->nodes[leader].lease.id);
}

static void storm_step(Fixture *f, uint64_t step) {
        static const StoreFaults lossy = { .latency_jitter_us = 1500 * US_PER_MS,
                                           .lose_request_ppm = 200000,
                                           .lose_reply_ppm = 200000,
                                           .late_apply_ppm = 500000,
                                           .late_apply_us = 5 * US_PER_S };
        Node *node = &f->nodes[env_random_below(&f->rig.env.env, N_NODES)];

        switch (env_random_below(&f->rig.env.env, 6)) {
        case 0:
                memory_store_expire_lease(f->rig.memory, node->lease.id);
                break;
        case 1:
                store_memory_set_faults(f->rig.stores[node->client], &lossy);
                break;
        case 2:
                store_memory_set_faults(f->rig.stores[node->client], &(StoreFaults){ 0 });
                break;
        case 3:
                storm_depose(f);
                break;
        case 4:
                toggle_machine(f);
                break;
        default:
                change_unit(f, step + 1);
        }
}

static unsigned n_rows_of(const Fixture *f, const char *unit) {
        unsigned n = 0;

        for (unsigned i = 0; i < f->n_assignments; i++)
                n += streq(strchr(f->assignments[i], '/') + 1, unit);
        return n;
}

/* Storms: slow and lossy networks, expiring leases, machines that come and go. No unit ever has two
 * rows at any revision, and at the end each has one. */
START_TEST(test_engine_storms) {
        for (uint64_t seed = 0; seed < 40; seed++) {
                Fixture f;

                set_up(&f, seed, N_NODES);
                set_machine(&f, "m1");
                for (uint64_t step = 0; step < 80; step++) {
                        storm_step(&f, step);
                        rig_run_ms(&f.rig, env_random_below(&f.rig.env.env, 3000));
                }
                for (size_t i = 0; i < N_NODES; i++)
                        store_memory_set_faults(f.rig.stores[f.nodes[i].client],
                                                &(StoreFaults){ 0 });
                set_machine(&f, "m9");
                rig_run_ms(&f.rig, 60000);

                ck_assert_msg(!f.was_doubled, "seed %llu", (unsigned long long)seed);
                ck_assert_msg(somebody_leads(&f), "seed %llu", (unsigned long long)seed);
                for (unsigned u = 0; u < 8; u++) {
                        char key[32];

                        (void)snprintf(key, sizeof(key), "unit/u%u.service", u);
                        ck_assert_msg(n_rows_of(&f, key + strlen("unit/")) == rig_has(&f.rig, key),
                                      "seed %llu: %s has %u rows", (unsigned long long)seed, key,
                                      n_rows_of(&f, key + strlen("unit/")));
                }
                tear_down(&f);
        }
}
END_TEST

/* Many rows fit in few transactions. A global unit on more machines than one transaction can hold
 * is scheduled and removed all the same. */
START_TEST(test_large_commits) {
        enum { N_MACHINES = 4500, N_UNITS = 1000 };
        uint64_t n_commits;
        Fixture f;

        set_up(&f, 1, 1);
        for (int i = 0; i < N_MACHINES; i++) {
                char id[16];

                (void)snprintf(id, sizeof(id), "m%04d", i);
                set_machine(&f, id);
        }
        (void)wait_for_leader(&f, 1000);
        for (int i = 0; i < N_UNITS; i++) {
                char name[32];

                (void)snprintf(name, sizeof(name), "u%04d.service", i);
                rig_set_unit(&f.rig, name, "[Service]\nExecStart=/bin/true\n", L, 1);
        }
        rig_run_ms(&f.rig, 1000);
        ck_assert_uint_eq(f.n_row_events, N_UNITS);
        n_commits = engine_stats(f.nodes[0].engine).n_commits;
        ck_assert_uint_le(n_commits, 2 * N_UNITS / 124 + 2);

        rig_set_unit(&f.rig, "g.service", "[X-Fleet]\nGlobal=true\n", L, 1);
        rig_run_ms(&f.rig, 1000);
        ck_assert_uint_eq(f.n_row_events, N_UNITS + N_MACHINES);
        ck_assert_uint_le(engine_stats(f.nodes[0].engine).n_commits - n_commits,
                          N_MACHINES / 120 + 2);
        rig_remove(&f.rig, "unit/g.service");
        rig_run_ms(&f.rig, 1000);
        ck_assert_uint_eq(f.n_row_events, N_UNITS + 2 * N_MACHINES);
        ck_assert_uint_eq(engine_stats(f.nodes[0].engine).n_commits_failed, 0);
        tear_down(&f);
}
END_TEST

/* A new leader takes over its predecessor's decisions without writing anything. Reading everything
 * again every ten minutes writes nothing either. */
START_TEST(test_taking_over_writes_nothing) {
        int64_t revision;
        Fixture f;
        int leader;

        set_up(&f, 1, 2);
        set_machine(&f, "m1");
        set_machine(&f, "m2");
        rig_set_unit(&f.rig, "a.service", "[Service]\nExecStart=/bin/true\n", L, 1);
        rig_set_unit(&f.rig, "b.service", "[X-Fleet]\nGlobal=true\n", L, 1);
        rig_set_unit(&f.rig, "c.service", "[X-Fleet]\nMachineID=none\n", L, 1);
        rig_set_unit(&f.rig, "d.service", "[X-Fleet]\nMachineOf=a.service\n", JOB_STATE_LOADED, 1);
        rig_set_unit(&f.rig, "e.service", "[Service]\n", JOB_STATE_INACTIVE, 1);
        rig_set(&f.rig, "unit/f.service", "{");
        leader = wait_for_leader(&f, 500);
        rig_run_ms(&f.rig, 1000);
        revision = rig_revision(&f.rig);
        rig_run_ms(&f.rig, 3600 * 1000);
        ck_assert_int_eq(rig_revision(&f.rig), revision);

        node_stop(&f, (size_t)leader);
        (void)wait_for_leader(&f, 500);
        rig_run_ms(&f.rig, 60000);
        /* The old leader record was removed, and a new one created. */
        ck_assert_int_eq(rig_revision(&f.rig), revision + 2);
        tear_down(&f);
}
END_TEST

/* A new leader with more to plan than fits in one round continues at once, even if it has nothing
 * to write. */
START_TEST(test_long_plans_go_on) {
        EngineStats stats;
        Fixture f;
        int leader;

        set_up(&f, 1, 2);
        set_machine(&f, "m1");
        for (int i = 0; i < 2000; i++) {
                char name[32];

                (void)snprintf(name, sizeof(name), "u%04d.service", i);
                rig_set_unit(&f.rig, name, "[X-Fleet]\nConflicts=x.service\n", L, 1);
        }
        leader = wait_for_leader(&f, 500);
        rig_run_ms(&f.rig, 10000);
        node_stop(&f, (size_t)leader);
        leader = wait_for_leader(&f, 500);
        rig_run_ms(&f.rig, 200);
        stats = engine_stats(f.nodes[leader].engine);
        ck_assert_uint_ge(stats.n_plans, 7);
        ck_assert_uint_eq(stats.n_commits, 0);
        tear_down(&f);
}
END_TEST

/* An unused file is removed after a while. A file in use stays, and so does one that is written
 * again at that very moment. */
START_TEST(test_unused_files) {
        static const char text[] = "[Service]\nExecStart=/bin/true\n",
                          other[] = "[Service]\nExecStart=/bin/false\n";
        char hash[UNIT_HASH_BYTES], other_hash[UNIT_HASH_BYTES], key[64], other_key[64];
        Fixture f;

        set_up(&f, 1, 1);
        set_machine(&f, "m1");
        rig_set_unit(&f.rig, "a.service", text, L, 1);
        rig_set_unit(&f.rig, "b.service", other, JOB_STATE_INACTIVE, 1);
        rig_set_file(&f.rig, text, hash);
        rig_set_file(&f.rig, other, other_hash);
        (void)snprintf(key, sizeof(key), "file/%s", hash);
        (void)snprintf(other_key, sizeof(other_key), "file/%s", other_hash);
        rig_run_ms(&f.rig, 600 * 1000);
        ck_assert(rig_has(&f.rig, key) && rig_has(&f.rig, other_key));

        rig_remove(&f.rig, "unit/b.service");
        rig_run_ms(&f.rig, 45 * 1000);
        ck_assert(rig_has(&f.rig, other_key));
        for (int i = 0; i < 10; i++) {
                rig_set(&f.rig, other_key, other);
                rig_run_ms(&f.rig, 30 * 1000);
                ck_assert(rig_has(&f.rig, other_key));
        }
        rig_run_ms(&f.rig, 200 * 1000);
        ck_assert(!rig_has(&f.rig, other_key));
        ck_assert(rig_has(&f.rig, key));
        ck_assert_uint_eq(engine_stats(f.nodes[0].engine).n_commits_failed, 0);
        tear_down(&f);
}
END_TEST

/* The former content of a unit that is getting a new one stays, even if no machine has the unit. */
START_TEST(test_former_content) {
        char hash[UNIT_HASH_BYTES], former[UNIT_HASH_BYTES], key[64], record[512];
        Fixture f;

        set_up(&f, 1, 1);
        rig_set_file(&f.rig, "[Service]\nExecStart=/bin/true\n[X-Fleet]\nGlobal=true\n", hash);
        rig_set_file(&f.rig, "[Service]\nExecStart=/bin/old\n[X-Fleet]\nGlobal=true\n", former);
        (void)snprintf(
                record, sizeof(record),
                "{\"desired\":\"inactive\",\"file\":\"%s\",\"former\":\"%s\",\"generation\":4,"
                "\"upto\":\"m1\"}",
                hash, former);
        rig_set(&f.rig, "unit/g.service", record);
        (void)snprintf(key, sizeof(key), "file/%s", former);
        rig_run_ms(&f.rig, 600 * 1000);
        ck_assert(rig_has(&f.rig, key));

        (void)snprintf(record, sizeof(record),
                       "{\"desired\":\"inactive\",\"file\":\"%s\",\"generation\":4}", hash);
        rig_set(&f.rig, "unit/g.service", record);
        rig_run_ms(&f.rig, 300 * 1000);
        ck_assert(!rig_has(&f.rig, key));
        tear_down(&f);
}
END_TEST

/* A user submits a unit again while the removal of its old content is on its way to the store: the
 * content stays, and the engine leads on. */
START_TEST(test_file_is_written_while_it_is_removed) {
        static const char text[] = "[Service]\nExecStart=/bin/true\n";
        char hash[UNIT_HASH_BYTES], key[64];
        EngineStats stats;
        Fixture f;

        set_up(&f, 1, 1);
        set_machine(&f, "m1");
        rig_set_file(&f.rig, text, hash);
        (void)snprintf(key, sizeof(key), "file/%s", hash);
        rig_run_ms(&f.rig, 1000);
        store_memory_set_faults(f.rig.stores[f.nodes[0].client],
                                &(StoreFaults){ .latency_us = 100 * US_PER_MS });
        ck_assert_uint_eq(engine_stats(f.nodes[0].engine).n_commits, 0);
        while (engine_stats(f.nodes[0].engine).n_commits == 0) {
                ck_assert(rig_has(&f.rig, key));
                rig_run_ms(&f.rig, 10);
        }

        rig_set(&f.rig, key, text);
        rig_set_unit(&f.rig, "a.service", text, L, 1);
        rig_run_ms(&f.rig, 10000);
        ck_assert(rig_has(&f.rig, key));
        ck_assert(rig_has(&f.rig, "schedule/m1/a.service"));
        stats = engine_stats(f.nodes[0].engine);
        ck_assert_uint_eq(stats.n_commits_failed, 0);
        ck_assert_uint_eq(stats.n_elections, 1);
        tear_down(&f);
}
END_TEST

/* The same, while the leader builds a new view, as it does when it begins to poll: it keeps planning. */
START_TEST(test_list_while_a_file_is_removed) {
        static const char text[] = "[Service]\nExecStart=/bin/true\n";
        char hash[UNIT_HASH_BYTES], key[64];
        Registry *registry;
        Store *store;
        Fixture f;

        set_up(&f, 1, 1);
        store = f.rig.stores[f.nodes[0].client];
        registry = f.rig.registries[f.nodes[0].client];
        set_machine(&f, "m1");
        rig_set_file(&f.rig, text, hash);
        (void)snprintf(key, sizeof(key), "file/%s", hash);
        rig_run_ms(&f.rig, 1000);
        store_memory_set_faults(store, &(StoreFaults){ .latency_us = 500 * US_PER_MS });
        while (engine_stats(f.nodes[0].engine).n_commits == 0)
                rig_run_ms(&f.rig, 10);

        /* The list is quicker than the removal. */
        store_memory_set_faults(store, &(StoreFaults){ 0 });
        rig_set(&f.rig, key, text);
        rig_set_unit(&f.rig, "a.service", text, L, 1);
        registry_set_polling(registry, 600 * US_PER_S);
        rig_run_ms(&f.rig, 5000);
        ck_assert(rig_has(&f.rig, "schedule/m1/a.service"));
        tear_down(&f);
}
END_TEST

/* The list of a new view overtakes a commit. The leader must not place the unit a second time. */
START_TEST(test_list_overtakes_a_commit) {
        Store *store;
        Fixture f;

        set_up(&f, 1, 1);
        store = f.rig.stores[f.nodes[0].client];
        set_machine(&f, "m2");
        rig_run_ms(&f.rig, 1000);
        store_memory_set_faults(store, &(StoreFaults){ .latency_us = 500 * US_PER_MS });
        rig_set_unit(&f.rig, "a.service", "[Service]\nExecStart=/bin/true\n", L, 1);
        while (engine_stats(f.nodes[0].engine).n_commits == 0)
                rig_run_ms(&f.rig, 10);

        /* The list has a better machine, and lacks the assignment. */
        store_memory_set_faults(store, &(StoreFaults){ 0 });
        set_machine(&f, "m1");
        registry_set_polling(f.rig.registries[f.nodes[0].client], 600 * US_PER_S);
        rig_run_ms(&f.rig, 5000);
        ck_assert(rig_has(&f.rig, "schedule/m2/a.service"));
        ck_assert(!f.was_doubled);
        tear_down(&f);
}
END_TEST

/* A list begins while the leader still catches up after a slow one. It must not take the new list for
 * complete: the machines that are yet to be listed would count as missing. */
START_TEST(test_list_begins_while_catching_up) {
        Fixture f;

        set_up(&f, 1, 1);
        set_machine(&f, "m1");
        rig_run_ms(&f.rig, 1000);
        store_memory_set_faults(f.rig.stores[f.nodes[0].client],
                                &(StoreFaults){ .latency_us = 400 * US_PER_MS });
        /* A list takes about 6 s, and catching up 0.8 s. */
        for (int period_ms = 4000; period_ms < 8000; period_ms += 200) {
                registry_restart_follows(f.rig.registries[f.nodes[0].client]);
                for (int ms = 0; ms < period_ms; ms += 50) {
                        rig_run_ms(&f.rig, 50);
                        ck_assert_uint_eq(engine_stats(f.nodes[0].engine).n_missing, 0);
                }
        }
        ck_assert(somebody_leads(&f));
        tear_down(&f);
}
END_TEST

/* A unit record that does not parse may refer to any file, so no file is removed, not even by a
 * leader that never saw the record intact. */
START_TEST(test_files_of_bad_units) {
        char hash[UNIT_HASH_BYTES], key[64];
        Fixture f;

        set_up(&f, 1, 1);
        rig_set_file(&f.rig, "[Service]\nExecStart=/bin/true\n", hash);
        rig_set(&f.rig, "unit/a.service", "{");
        (void)snprintf(key, sizeof(key), "file/%s", hash);
        rig_run_ms(&f.rig, 600 * 1000);
        ck_assert(rig_has(&f.rig, key));
        rig_remove(&f.rig, "unit/a.service");
        rig_run_ms(&f.rig, 300 * 1000);
        ck_assert(!rig_has(&f.rig, key));
        tear_down(&f);
}
END_TEST

/* If somebody removes, changes, damages or invents rows and placements, the leader repairs them
 * within seconds. Its own commits do not make it read everything again. */
START_TEST(test_damage_by_hand) {
        static const char row[] = "schedule/m1/a.service", placement[] = "placement/a.service";
        static const struct {
                const char *key, *value;
        } damages[] = {
                { row, NULL },
                { row, "{" },
                { row, "{\"desired\":\"loaded\",\"file\":"
                       "\"0123456789012345678901234567890123456789\",\"generation\":9}" },
                { placement, NULL },
                { placement, "{" },
                { placement, "{\"generation\":1,\"machine\":\"m7\"}" },
                { "schedule/m7/a.service", "{" },
                { "schedule/m1/nobody.service", "{" },
                { "placement/nobody.service", "{}" },
        };
        const char *right, *placed;
        uint64_t n_ranges;
        Fixture f;

        set_up(&f, 1, 1);
        set_machine(&f, "m1");
        rig_run_ms(&f.rig, 10000);
        n_ranges = store_stats(f.rig.stores[f.nodes[0].client]).n_started[STORE_KIND_RANGE];
        rig_set_unit(&f.rig, "a.service", "[Service]\nExecStart=/bin/true\n", L, 1);
        rig_run_ms(&f.rig, 10000);
        ck_assert_uint_eq(store_stats(f.rig.stores[f.nodes[0].client]).n_started[STORE_KIND_RANGE],
                          n_ranges);
        right = rig_get(&f.rig, row);
        placed = rig_get(&f.rig, placement);
        ck_assert_ptr_nonnull(right);

        for (size_t i = 0; i < ELEMENTSOF(damages); i++) {
                if (damages[i].value)
                        rig_set(&f.rig, damages[i].key, damages[i].value);
                else
                        rig_remove(&f.rig, damages[i].key);
                rig_run_ms(&f.rig, 3000);
                ck_assert_str_eq(rig_get(&f.rig, row), right);
                ck_assert_str_eq(rig_get(&f.rig, placement), placed);
                ck_assert(!rig_has(&f.rig, "schedule/m1/nobody.service"));
                ck_assert(!rig_has(&f.rig, "placement/nobody.service"));
        }
        ck_assert(!rig_has(&f.rig, "schedule/m7/a.service"));
        tear_down(&f);
}
END_TEST

/* If somebody writes a row for a unit on another machine, it is removed and the unit stays where it
 * is, whether the row is unreadable or a copy of the right one. Nor does a unit move if its row was
 * removed while there was no leader. */
START_TEST(test_damage_moves_nothing) {
        static const char row[] = "schedule/m1/a.service", other[] = "schedule/m0/a.service";
        const char *right, *placed;
        Fixture f;

        set_up(&f, 1, 1);
        set_machine(&f, "m1");
        rig_run_ms(&f.rig, 10000);
        rig_set_unit(&f.rig, "a.service", "[Service]\nExecStart=/bin/true\n", L, 1);
        rig_run_ms(&f.rig, 10000);
        set_machine(&f, "m0");
        right = rig_get(&f.rig, row);
        placed = rig_get(&f.rig, "placement/a.service");
        ck_assert_ptr_nonnull(right);

        for (unsigned i = 0; i < 6; i++) {
                bool is_led = i % 2 == 0;

                if (!is_led)
                        node_stop(&f, 0);
                if (i < 4)
                        rig_set(&f.rig, other, i < 2 ? "{" : right);
                else
                        rig_remove(&f.rig, row);
                if (!is_led)
                        node_start(&f, 0, false, 0);
                rig_run_ms(&f.rig, 10000);
                ck_assert_str_eq(rig_get(&f.rig, row), right);
                ck_assert_str_eq(rig_get(&f.rig, "placement/a.service"), placed);
                ck_assert(!rig_has(&f.rig, other));
        }
        tear_down(&f);
}
END_TEST

/* While somebody keeps changing placements in a slow store, the leader starts to read everything
 * again before it trusts what it has just read. It must not plan with half of the new list. */
START_TEST(test_slow_lists_follow_each_other) {
        const char *placed;
        uint64_t n_commits;
        Fixture f;

        set_up(&f, 1, 1);
        set_machine(&f, "m1");
        rig_set_unit(&f.rig, "a.service", "[Service]\nExecStart=/bin/true\n", L, 1);
        rig_run_ms(&f.rig, 10000);
        placed = rig_get(&f.rig, "placement/a.service");
        ck_assert_ptr_nonnull(placed);
        n_commits = engine_stats(f.nodes[0].engine).n_commits;
        f.n_row_events = 0;

        store_memory_set_faults(f.rig.stores[f.nodes[0].client],
                                &(StoreFaults){ .latency_us = 20 * US_PER_MS,
                                                .latency_jitter_us = 900 * US_PER_MS });
        for (int i = 0; i < 2000; i++) {
                rig_set(&f.rig, "placement/a.service", placed);
                rig_run_ms(&f.rig, 500);
        }
        store_memory_set_faults(f.rig.stores[f.nodes[0].client], &(StoreFaults){ 0 });
        rig_run_ms(&f.rig, 30000);
        ck_assert(somebody_leads(&f));
        ck_assert_uint_eq(f.n_row_events, 0);
        ck_assert_uint_eq(engine_stats(f.nodes[0].engine).n_commits, n_commits);
        tear_down(&f);
}
END_TEST

/* A unit is stopped before its machine has reported it. Started elsewhere, it still waits for that
 * machine, which may be running it. */
START_TEST(test_stopped_before_it_was_reported) {
        static const char on_m1[] = "[X-Fleet]\nMachineID=m1\n",
                          on_m2[] = "[X-Fleet]\nMachineID=m2\n";
        Fixture f;

        set_up(&f, 1, 1);
        set_machine(&f, "m1");
        set_machine(&f, "m2");
        rig_run_ms(&f.rig, 10000);
        rig_set_unit(&f.rig, "a.service", on_m1, L, 1);
        rig_run_ms(&f.rig, 100);
        ck_assert(rig_has(&f.rig, "schedule/m1/a.service"));

        rig_set_unit(&f.rig, "a.service", on_m1, JOB_STATE_INACTIVE, 2);
        rig_run_ms(&f.rig, 500);
        ck_assert(!rig_has(&f.rig, "schedule/m1/a.service"));
        rig_set(&f.rig, "state/m1/a.service", "{}");
        rig_run_ms(&f.rig, 5000);
        rig_set_unit(&f.rig, "a.service", on_m2, L, 3);
        rig_run_ms(&f.rig, 100);
        ck_assert_ptr_nonnull(strstr(rig_get(&f.rig, "schedule/m2/a.service"), "m1"));
        tear_down(&f);
}
END_TEST

START_TEST(test_leader_removes_former_secrets) {
        static const char *const keys[] = { "secret/pw/1", "secret/pw/2", "secret/pw/3" };
        Fixture f;

        set_up(&f, 1, 1);
        for (size_t i = 0; i < ELEMENTSOF(keys); i++)
                rig_set(&f.rig, keys[i], "{\"key\":\"k\",\"data\":\"00\"}");
        rig_set(&f.rig, "current/pw", "{\"version\":3}");
        rig_set(&f.rig, "kept/" SECRET_NOTICE_HASH, SECRET_NOTICE_TEXT);
        rig_set_unit(&f.rig, "a.service", "[X-Fleet]\nSecret=pw\nSecretVersion=pw 2\n",
                     JOB_STATE_INACTIVE, 1);
        rig_run_ms(&f.rig, 150 * 60 * 1000);
        for (size_t i = 0; i < ELEMENTSOF(keys); i++)
                ck_assert_int_eq(rig_has(&f.rig, keys[i]), i > 0);
        tear_down(&f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_engine_storms,
                test_large_commits,
                test_taking_over_writes_nothing,
                test_long_plans_go_on,
                test_unused_files,
                test_leader_removes_former_secrets,
                test_former_content,
                test_file_is_written_while_it_is_removed,
                test_list_while_a_file_is_removed,
                test_list_overtakes_a_commit,
                test_list_begins_while_catching_up,
                test_files_of_bad_units,
                test_damage_by_hand,
                test_damage_moves_nothing,
                test_slow_lists_follow_each_other,
                test_stopped_before_it_was_reported,
        };

        return tests_run("engine", tests, ELEMENTSOF(tests));
}
