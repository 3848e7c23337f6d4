/* SPDX-License-Identifier: Apache-2.0 */

/* Who leads, when leading ends, and that only the leader can write. */

#include <errno.h>
#include <stdio.h>

#include "tests/unit/engine/nodes.h"
#include "tests/unit/fault.h"

static const JobState L = JOB_STATE_LAUNCHED;

static void set_machine(Fixture *f, const char *id) {
        char key[64];

        (void)snprintf(key, sizeof(key), "machine/%s", id);
        rig_set(&f->rig, key, "{}");
}

/* One engine leads and the record names it; a unit is scheduled shortly after. */
START_TEST(test_one_leads) {
        Fixture f;
        int leader;

        set_up(&f, 1, 3);
        set_machine(&f, "m1");
        leader = wait_for_leader(&f, 500);
        rig_run_ms(&f.rig, 100);
        ck_assert_ptr_nonnull(strstr(rig_get(&f.rig, "engine/leader"), f.nodes[leader].machine));

        rig_set_unit(&f.rig, "a.service", "[Service]\nExecStart=/bin/true\n", L, 5);
        rig_run_ms(&f.rig, 10);
        ck_assert_ptr_nonnull(strstr(rig_get(&f.rig, "schedule/m1/a.service"), "\"generation\":5"));
        ck_assert_str_eq(rig_get(&f.rig, "placement/a.service"),
                         "{\"generation\":5,\"machine\":\"m1\"}");
        ck_assert_uint_eq(engine_stats(f.nodes[leader].engine).n_commits, 1);
        ck_assert_uint_eq(engine_stats(f.nodes[leader].engine).n_scheduled, 1);
        tear_down(&f);
}
END_TEST

/* When a leader dies, another takes over as soon as the lease has expired, with a higher epoch. */
START_TEST(test_leader_dies) {
        uint64_t since_us;
        Fixture f;
        int leader;

        set_up(&f, 1, 3);
        leader = wait_for_leader(&f, 500);
        rig_run_ms(&f.rig, 60000);
        ck_assert_int_eq(leader_of(&f), leader);
        since_us = f.rig.env.now_us;
        node_kill(&f, (size_t)leader);
        (void)wait_for_leader(&f, TTL_S * 1000 + 1000);
        ck_assert_uint_gt(f.rig.env.now_us - since_us, (TTL_S * 2 / 3 - 1) * US_PER_S);
        tear_down(&f);
}
END_TEST

/* A leader that closes removes its record, so another takes over at once. */
START_TEST(test_close_hands_over) {
        Fixture f;
        int leader;

        set_up(&f, 1, 2);
        leader = wait_for_leader(&f, 500);
        node_stop(&f, (size_t)leader);
        (void)wait_for_leader(&f, 200);
        tear_down(&f);
        set_up(&f, 1, 1);
        (void)wait_for_leader(&f, 500);
        node_stop(&f, 0);
        ck_assert(!rig_has(&f.rig, "engine/leader"));
        tear_down(&f);
}
END_TEST

/* Its removal may arrive when another leads already. That one's record stays. */
START_TEST(test_late_removal_deposes_nobody) {
        const StoreFaults late = { .lose_request_ppm = 1000000,
                                   .late_apply_ppm = 1000000,
                                   .late_apply_us = 60 * US_PER_S };
        int64_t revision;
        Fixture f;
        int leader;

        set_up(&f, 1, 2);
        leader = wait_for_leader(&f, 500);
        rig_run_ms(&f.rig, 100);
        store_memory_set_faults(f.rig.stores[f.nodes[leader].client], &late);
        node_stop(&f, (size_t)leader);
        (void)wait_for_leader(&f, TTL_S * 1000 + 1000);
        rig_run_ms(&f.rig, 1000);
        revision = rig_revision(&f.rig);
        rig_run_ms(&f.rig, 70000);
        ck_assert_int_eq(rig_revision(&f.rig), revision);
        tear_down(&f);
}
END_TEST

/* An engine that is closed at any moment of its candidacy leaves no record behind. */
START_TEST(test_close_while_standing) {
        for (uint64_t after_ms = 0; after_ms < 400; after_ms += 20) {
                Fixture f;

                set_up(&f, after_ms, 1);
                store_memory_set_faults(f.rig.stores[f.nodes[0].client],
                                        &(StoreFaults){ .latency_us = 40 * US_PER_MS });
                rig_run_ms(&f.rig, after_ms);
                node_stop(&f, 0);
                ck_assert(!rig_has(&f.rig, "engine/leader"));
                tear_down(&f);
        }
}
END_TEST

/* With a leader record that does not parse nobody leads, and the record is removed. */
START_TEST(test_bad_leader_record) {
        Fixture f;

        set_up(&f, 1, 0);
        rig_set(&f.rig, "engine/leader", "{");
        node_start(&f, 0, false, 0);
        node_start(&f, 1, false, 0);
        (void)wait_for_leader(&f, 1000);
        rig_set(&f.rig, "engine/leader", "nonsense");
        rig_run_ms(&f.rig, 2000);
        ck_assert(somebody_leads(&f));
        ck_assert_ptr_nonnull(strstr(rig_get(&f.rig, "engine/leader"), "machine"));
        tear_down(&f);
}
END_TEST

/* If the record cannot be created although none is known, the engine does not keep trying in a
 * tight loop. */
START_TEST(test_refused_for_long) {
        uint64_t n_answers;
        Store *store;
        Fixture f;

        set_up(&f, 1, 0);
        rig_set(&f.rig, "closed", "{\"why\":\"it is moved\"}");
        node_start(&f, 0, false, 0);
        store = f.rig.stores[f.nodes[0].client];
        rig_run_ms(&f.rig, 1000);
        n_answers = store_answers(store);
        rig_run_ms(&f.rig, 30000);
        ck_assert_uint_le(store_answers(store) - n_answers, 120);
        ck_assert(!somebody_leads(&f));
        rig_remove(&f.rig, "closed");
        (void)wait_for_leader(&f, 1000);
        tear_down(&f);
}
END_TEST

/* The answer to the creation may arrive after the watch has reported that somebody removed the
 * record: then nobody leads by it. */
START_TEST(test_leadership_late_answer) {
        for (uint64_t seed = 0; seed < 8; seed++) {
                Store *store;
                Fixture f;

                set_up(&f, seed, 0);
                node_start(&f, 0, false, 0);
                store = f.rig.stores[f.nodes[0].client];
                store_memory_set_faults(store,
                                        &(StoreFaults){ .latency_jitter_us = 1400 * US_PER_MS });
                while (!rig_has(&f.rig, "engine/leader"))
                        rig_run_ms(&f.rig, 1);
                store_memory_set_faults(store, &(StoreFaults){ 0 });
                rig_remove(&f.rig, "engine/leader");
                rig_run_ms(&f.rig, 10000);
                ck_assert(somebody_leads(&f));
                ck_assert(rig_has(&f.rig, "engine/leader"));
                tear_down(&f);
        }
}
END_TEST

/* A daemon that dies and restarts with the same lease removes the record of its earlier run, whose
 * transactions may still be on their way, and stands again. */
START_TEST(test_leadership_restart_with_the_same_lease) {
        for (int disabled = 0; disabled < 2; disabled++) {
                const char *before;
                int64_t lease;
                Fixture f;

                set_up(&f, 1, 1);
                (void)wait_for_leader(&f, 500);
                before = rig_get(&f.rig, "engine/leader");
                lease = f.nodes[0].lease.id;
                node_kill(&f, 0);
                ck_assert(rig_has(&f.rig, "engine/leader"));

                node_start(&f, 0, disabled, lease);
                node_start(&f, 1, false, 0);
                ck_assert_int_eq(disabled, disabled && wait_for_leader(&f, 500) == 1);
                (void)wait_for_leader(&f, 500);
                ck_assert_str_ne(rig_get(&f.rig, "engine/leader"), before);
                ck_assert_int_eq(f.nodes[0].lease.id, lease);
                tear_down(&f);
        }
}
END_TEST

/* Losing the lease ends leading; with a new lease the engine leads again. */
START_TEST(test_lease_is_replaced) {
        uint64_t n_elections;
        Fixture f;

        set_up(&f, 1, 1);
        (void)wait_for_leader(&f, 500);
        n_elections = engine_stats(f.nodes[0].engine).n_elections;
        memory_store_expire_lease(f.rig.memory, f.nodes[0].lease.id);
        rig_run_ms(&f.rig, 1000);
        ck_assert(!engine_stats(f.nodes[0].engine).is_leader ||
                  engine_stats(f.nodes[0].engine).n_elections > n_elections ||
                  !rig_has(&f.rig, "engine/leader"));
        rig_run_ms(&f.rig, 6000);
        (void)wait_for_leader(&f, 1000);
        ck_assert_uint_gt(engine_stats(f.nodes[0].engine).n_elections, n_elections);
        ck_assert(rig_has(&f.rig, "engine/leader"));
        tear_down(&f);
}
END_TEST

/* If the revisions that a watcher needs are compacted away, nobody is deposed and nobody stands
 * again: the record is unchanged. */
START_TEST(test_compaction_deposes_nobody) {
        Fixture f;

        set_up(&f, 1, 2);
        (void)wait_for_leader(&f, 500);
        rig_run_ms(&f.rig, 1000);
        for (int round = 0; round < 3; round++) {
                const char *before = rig_get(&f.rig, "engine/leader");
                uint64_t n_requests;
                int leader = leader_of(&f);

                for (size_t i = 0; i < 2; i++)
                        rig_cut(&f.rig, f.nodes[i].client, true);
                rig_run_ms(&f.rig, 1);
                for (int i = 0; i < 5; i++)
                        rig_set(&f.rig, "unit/x.service", "{");
                memory_store_compact(f.rig.memory, rig_revision(&f.rig));
                rig_run_ms(&f.rig, 1000);
                for (size_t i = 0; i < 2; i++)
                        rig_cut(&f.rig, f.nodes[i].client, false);
                rig_run_ms(&f.rig, 5000);
                ck_assert_int_eq(leader_of(&f), leader);
                ck_assert_str_eq(rig_get(&f.rig, "engine/leader"), before);

                /* Nor does anybody keep sending requests. */
                n_requests = store_stats(f.rig.stores[f.nodes[1 - leader].client]).n_requests;
                rig_run_ms(&f.rig, 10000);
                ck_assert_uint_le(store_stats(f.rig.stores[f.nodes[1 - leader].client]).n_requests -
                                          n_requests,
                                  3);
        }
        tear_down(&f);
}
END_TEST

/* If a leader is deposed while its transaction is on its way, the transaction is refused as a
 * whole. */
START_TEST(test_two_engines_can_never_both_write) {
        int64_t revision;
        Fixture f;
        Node *old;

        set_up(&f, 1, 1);
        (void)wait_for_leader(&f, 500);
        node_start(&f, 1, false, 0);
        set_machine(&f, "m5");
        rig_run_ms(&f.rig, 1000);
        old = &f.nodes[0];

        /* The old leader learns of the unit and decides for m5; its transaction takes two seconds
         * to arrive. */
        rig_set_unit(&f.rig, "a.service", "[Service]\nExecStart=/bin/true\n", L, 1);
        virtual_env_settle(&f.rig.env, f.rig.loop);
        ck_assert_uint_eq(engine_stats(old->engine).n_commits, 1);
        ck_assert(rig_has(&f.rig, "schedule/m5/a.service"));
        store_memory_set_faults(f.rig.stores[old->client],
                                &(StoreFaults){ .latency_us = 1000 * US_PER_MS });
        rig_set_unit(&f.rig, "b.service", "[Service]\nExecStart=/bin/true\n", L, 1);
        rig_run_ms(&f.rig, 1001);
        ck_assert_uint_eq(engine_stats(old->engine).n_commits, 2);
        ck_assert(!rig_has(&f.rig, "schedule/m5/b.service"));

        /* Meanwhile it is deposed, and the new leader chooses another machine. */
        set_machine(&f, "m1");
        memory_store_expire_lease(f.rig.memory, old->lease.id);
        rig_run_ms(&f.rig, 200);
        ck_assert(engine_stats(f.nodes[1].engine).is_leader);
        ck_assert(rig_has(&f.rig, "schedule/m1/b.service"));
        ck_assert_str_eq(rig_get(&f.rig, "placement/b.service"),
                         "{\"generation\":1,\"machine\":\"m1\"}");
        revision = rig_revision(&f.rig);

        rig_run_ms(&f.rig, 3000);
        ck_assert_uint_eq(engine_stats(old->engine).n_commits, 2);
        ck_assert(!rig_has(&f.rig, "schedule/m5/b.service"));
        ck_assert_str_eq(rig_get(&f.rig, "placement/b.service"),
                         "{\"generation\":1,\"machine\":\"m1\"}");
        ck_assert_int_eq(rig_revision(&f.rig), revision);
        ck_assert(!f.was_doubled);
        tear_down(&f);
}
END_TEST

/* A late copy of a commit whose outcome was unknown arrives after the leader has planned again: it
 * is refused. */
START_TEST(test_late_copies_are_refused) {
        int64_t revision;
        Fixture f;

        set_up(&f, 1, 1);
        (void)wait_for_leader(&f, 500);
        set_machine(&f, "m5");
        rig_run_ms(&f.rig, 1000);
        store_memory_set_faults(f.rig.stores[f.nodes[0].client],
                                &(StoreFaults){ .lose_request_ppm = 1000000,
                                                .late_apply_ppm = 1000000,
                                                .late_apply_us = 10 * US_PER_S });
        rig_set_unit(&f.rig, "a.service", "[Service]\nExecStart=/bin/true\n", L, 1);
        rig_run_ms(&f.rig, 10);
        ck_assert_uint_eq(engine_stats(f.nodes[0].engine).n_commits, 1);
        store_memory_set_faults(f.rig.stores[f.nodes[0].client], &(StoreFaults){ 0 });
        set_machine(&f, "m1");

        rig_run_ms(&f.rig, 4000);
        ck_assert_uint_eq(engine_stats(f.nodes[0].engine).n_commits_failed, 1);
        ck_assert_uint_eq(engine_stats(f.nodes[0].engine).n_elections, 2);
        ck_assert(rig_has(&f.rig, "schedule/m1/a.service"));
        revision = rig_revision(&f.rig);
        rig_run_ms(&f.rig, 10000);
        ck_assert(!rig_has(&f.rig, "schedule/m5/a.service"));
        ck_assert_int_eq(rig_revision(&f.rig), revision);
        tear_down(&f);
}
END_TEST

/* In case a watch has missed an event, the leader reads everything again every ten minutes. */
START_TEST(test_leader_lists_again_and_again) {
        const Store *store;
        Fixture f;

        set_up(&f, 1, 1);
        store = f.rig.stores[f.nodes[wait_for_leader(&f, 5000)].client];
        rig_run_ms(&f.rig, 1000);
        for (int i = 0; i < 3; i++) {
                uint64_t n_requests;

                rig_run_ms(&f.rig, 598000);
                n_requests = store_stats(store).n_requests;
                rig_run_ms(&f.rig, 2000);
                ck_assert_uint_gt(store_stats(store).n_requests - n_requests, 2);
        }
        tear_down(&f);
}
END_TEST

/* No event tells that the leader has gone: its record is just missing from the new list. */
START_TEST(test_leader_goes_during_a_compaction) {
        Fixture f;
        int leader;

        set_up(&f, 1, 2);
        leader = wait_for_leader(&f, 500);
        rig_run_ms(&f.rig, 1000);
        rig_cut(&f.rig, f.nodes[1 - leader].client, true);
        node_stop(&f, (size_t)leader);
        set_machine(&f, "m1");
        memory_store_compact(f.rig.memory, rig_revision(&f.rig));
        rig_cut(&f.rig, f.nodes[1 - leader].client, false);
        ck_assert_int_eq(wait_for_leader(&f, 5000), 1 - leader);
        tear_down(&f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_one_leads,
                test_leader_dies,
                test_close_hands_over,
                test_late_removal_deposes_nobody,
                test_close_while_standing,
                test_bad_leader_record,
                test_refused_for_long,
                test_leadership_late_answer,
                test_leadership_restart_with_the_same_lease,
                test_lease_is_replaced,
                test_compaction_deposes_nobody,
                test_two_engines_can_never_both_write,
                test_late_copies_are_refused,
                test_leader_lists_again_and_again,
                test_leader_goes_during_a_compaction,
        };

        return tests_run("engine leadership", tests, ELEMENTSOF(tests));
}
