/* SPDX-License-Identifier: Apache-2.0 */

/* What becomes of running units after `fleetd restore`. */

#include <stdio.h>

#include "tests/sim/scene.h"
#include "tests/unit/fault.h"

static const char job[] = "[Service]\nType=oneshot\nExecStart=/a\n";
static const char exclusive[] = "[Service]\nExecStart=/a\nTimeoutStopSec=1\n"
                                "[X-Fleet]\nExclusive=true\n[X-Fake]\nStopDelayMs=3900\n";

/* The backup has it on machine 0, and it runs on machine 1. It was restarted before the backup. */
static void move_after_backup(Scene *scene) {
        Sim *sim = scene_init(scene);

        sim_submit(sim, "a.service", plain, LAUNCHED);
        sim_wait_copies(sim, "a.service", 1, 1000);
        sim_restart(sim, "a.service", NULL);
        back_up(scene);
        follow(sim, 1);
        sim_power_off(sim, 0);
        rig_run_ms(&sim->rig, 60000);
        ck_assert(runs_only_on(sim, 1, "a.service"));
}

START_TEST(test_a_unit_that_has_moved_keeps_its_process) {
        for (size_t first = 0; first < 2; first++) {
                Scene scene;
                Sim *sim = &scene.sim;

                move_after_backup(&scene);
                restore(&scene, future);
                follow(sim, first);
                rig_run_ms(&sim->rig, 100000);
                follow(sim, 1 - first);
                rig_run_ms(&sim->rig, 100000);
                ck_assert(runs_only_on(sim, 1, "a.service"));
                ck_assert_uint_eq(starts(sim, 1, "a.service"), 1);
                ck_assert(!says(sim, 1, "a.service", "waits"));
                scene_done(&scene);
        }
}
END_TEST

START_TEST(test_a_copy_from_after_the_restore_gives_way) {
        Scene scene;
        Sim *sim = &scene.sim;

        move_after_backup(&scene);
        restore(&scene, past);
        follow(sim, 0);
        follow(sim, 1);
        rig_run_ms(&sim->rig, 2000);
        ck_assert(runs_only_on(sim, 0, "a.service"));
        scene_done(&scene);
}
END_TEST

START_TEST(test_a_stop_since_the_restore_reaches_a_late_follower) {
        Scene scene;
        Sim *sim = &scene.sim;

        move_after_backup(&scene);
        restore(&scene, future);
        follow(sim, 0);
        request(&scene, "a.service", JOB_STATE_INACTIVE);
        follow(sim, 1);
        ck_assert_uint_eq(sim_running(sim, "a.service"), 0);
        scene_done(&scene);
}
END_TEST

/* The backup lacks it, has it as inactive, or as loaded. */
START_TEST(test_a_later_unit_differs_until_its_next_request) {
        for (unsigned i = 0; i < 6; i++) {
                const bool is_kept = i % 2;
                Scene scene;
                Sim *sim = scene_init(&scene);

                sim_submit(sim, "b.service", plain, LAUNCHED);
                if (i >= 2)
                        sim_submit(sim, "a.service", plain,
                                   i >= 4 ? JOB_STATE_LOADED : JOB_STATE_INACTIVE);
                back_up(&scene);
                sim_submit(sim, "a.service", plain, LAUNCHED);
                restore(&scene, future);
                for (size_t k = 0; k < MACHINES; k++)
                        follow(sim, k);
                rig_run_ms(&sim->rig, 100000);
                sim_crash(sim, 0);
                follow(sim, 0);
                rig_run_ms(&sim->rig, 100000);
                ck_assert(runs_only_on(sim, 0, "a.service"));
                ck_assert_msg(says(sim, 0, "a.service", "\"differs\":true"), "case %u", i);
                ck_assert(!says(sim, 0, "b.service", "differs"));

                request(&scene, "a.service", is_kept ? LAUNCHED : JOB_STATE_INACTIVE);
                ck_assert_uint_eq(sim_running(sim, "a.service"), is_kept);
                ck_assert(!is_kept || starts(sim, 0, "a.service") == 1);
                ck_assert_uint_eq(starts(sim, 1, "a.service") + starts(sim, 2, "a.service"), 0);
                ck_assert(!says(sim, 0, "a.service", "differs"));
                scene_done(&scene);
        }
}
END_TEST

START_TEST(test_a_later_unit_that_is_destroyed_during_a_gap_stops) {
        Scene scene;
        Sim *sim = scene_init(&scene);

        sim_submit(sim, "a.service", plain, JOB_STATE_INACTIVE);
        back_up(&scene);
        sim_submit(sim, "a.service", plain, LAUNCHED);
        restore(&scene, future);
        for (size_t i = 0; i < MACHINES; i++)
                follow(sim, i);
        rig_run_ms(&sim->rig, 100000);
        ck_assert(runs_only_on(sim, 0, "a.service"));

        sim_cut(sim, 0, true);
        sim_destroy(sim, "a.service");
        rig_run_ms(&sim->rig, 60000);
        memory_store_compact(sim->rig.memory, rig_revision(&sim->rig));
        sim_cut(sim, 0, false);
        rig_run_ms(&sim->rig, 100000);
        ck_assert_uint_eq(sim_running(sim, "a.service"), 0);
        scene_done(&scene);
}
END_TEST

START_TEST(test_a_later_unit_that_is_stopped_by_hand_is_unloaded) {
        Scene scene;
        Sim *sim = scene_init(&scene);

        back_up(&scene);
        sim_submit(sim, "a.service", plain, LAUNCHED);
        restore(&scene, future);
        follow(sim, 0);
        sim_wait_state(sim, 0, "a.service", "\"active\":\"active\"", 5000);
        fake_machine_unit_stop(sim->machines[0].fake, "a.service");
        sim_wait_state(sim, 0, "a.service", NULL, 5000);
        scene_done(&scene);
}
END_TEST

START_TEST(test_later_content_differs_in_a_higher_epoch) {
        Scene scene;
        Sim *sim = scene_init(&scene);

        sim_submit(sim, "a.service", plain, LAUNCHED);
        back_up(&scene);
        sim_submit(sim, "a.service", "[Service]\nExecStart=/b\n", LAUNCHED);
        restore(&scene, future);
        follow(sim, 0);
        ck_assert(says(sim, 0, "a.service", "\"differs\":true"));
        ck_assert_uint_eq(starts(sim, 0, "a.service"), 2);
        request(&scene, "a.service", LAUNCHED);
        ck_assert_uint_eq(starts(sim, 0, "a.service"), 3);
        scene_done(&scene);
}
END_TEST

/* The unit comes back to a machine where it runs, so it never has to wait for its other copy. */
START_TEST(test_a_unit_that_was_found_takes_new_content_without_a_stop) {
        Scene scene;
        Sim *sim = move_data_after_backup(&scene, "");
        unsigned n_changes;

        follow_all(sim, 0);
        n_changes = sim->machines[1].n_changes;
        rig_set_unit(&sim->rig, "a.service", text_for(sim, 1, "HealthyFor=1\n"), LAUNCHED,
                     future * REGISTRY_EPOCH_REVISIONS + (uint64_t)rig_revision(&sim->rig) + 1);
        rig_run_ms(&sim->rig, 60000);
        ck_assert(runs_only_on(sim, 1, "a.service"));
        ck_assert_uint_eq(sim->machines[1].n_changes, n_changes);
        scene_done(&scene);
}
END_TEST

START_TEST(test_a_unit_stays_where_the_backup_does_not_allow_it_until_a_request) {
        Scene scene;
        Sim *sim = move_data_after_backup(&scene, "");

        follow(sim, 0);
        follow(sim, 1);
        rig_run_ms(&sim->rig, 100000);
        sim_crash(sim, 0);
        follow(sim, 0);
        rig_run_ms(&sim->rig, 100000);
        ck_assert(runs_only_on(sim, 1, "a.service"));
        ck_assert_uint_eq(starts(sim, 1, "a.service"), 1);

        request_again(&scene, "", LAUNCHED);
        ck_assert(runs_only_on(sim, 0, "a.service"));
        scene_done(&scene);
}
END_TEST

START_TEST(test_a_copy_of_a_global_unit_stays_until_a_request) {
        static const char nowhere[] = "Global=true\nMachineMetadata=role=web\n";
        char text[256];
        Scene scene;
        Sim *sim = scene_init(&scene);

        (void)snprintf(text, sizeof(text), "%s[X-Fleet]\n%s", plain, nowhere);
        sim_submit(sim, "a.service", text, LAUNCHED);
        back_up(&scene);
        sim_submit(sim, "a.service", "[Service]\nExecStart=/a\n[X-Fleet]\nGlobal=true\n", LAUNCHED);
        restore(&scene, future);
        follow(sim, 0);
        rig_run_ms(&sim->rig, 200000);
        ck_assert(runs_only_on(sim, 0, "a.service"));
        ck_assert(says(sim, 0, "a.service", "\"differs\":true"));

        request(&scene, "a.service", JOB_STATE_INACTIVE);
        ck_assert_uint_eq(sim_running(sim, "a.service"), 0);
        scene_done(&scene);
}
END_TEST

START_TEST(test_an_idle_service_keeps_its_later_content) {
        Scene scene;
        Sim *sim = scene_init(&scene);

        sim_submit(sim, "a.service", plain, JOB_STATE_LOADED);
        back_up(&scene);
        sim_submit(sim, "a.service", job, JOB_STATE_LOADED);
        restore(&scene, future);
        follow(sim, 0);
        rig_run_ms(&sim->rig, 60000);
        ck_assert(says(sim, 0, "a.service", "\"differs\":true"));
        request(&scene, "a.service", JOB_STATE_LOADED);
        ck_assert(!says(sim, 0, "a.service", "differs"));
        scene_done(&scene);
}
END_TEST

/* The backup has the request, but not the run. */
START_TEST(test_a_job_that_ran_after_the_backup_is_not_repeated) {
        Scene scene;
        Sim *sim = scene_init(&scene);

        sim_submit(sim, "a.service", job, LAUNCHED);
        scene.backup = rig_revision(&sim->rig);
        restore(&scene, future);
        ck_assert_uint_eq(starts(sim, 0, "a.service"), 1);
        follow(sim, 0);
        rig_run_ms(&sim->rig, 60000);
        ck_assert_uint_eq(starts(sim, 0, "a.service"), 1);
        ck_assert_ptr_nonnull(strstr(rig_get(&sim->rig, "job/a.service") ?: "", "\"ended\":true"));
        scene_done(&scene);
}
END_TEST

START_TEST(test_exclusive_units_wait_for_every_machine) {
        Scene scene;
        Sim *sim = scene_init(&scene);

        sim_submit(sim, "a.service", exclusive, LAUNCHED);
        back_up(&scene);
        restore(&scene, future);
        follow(sim, 0);
        rig_run_ms(&sim->rig, 60000);
        ck_assert(says(sim, 0, "a.service", "waits for host1, host2 to follow"));
        follow(sim, 1);
        rig_run_ms(&sim->rig, 60000);
        ck_assert(says(sim, 0, "a.service", "waits for host2 to follow"));
        ck_assert_uint_eq(sim_running(sim, "a.service"), 0);
        await_machine(sim, 2, false);
        sim_wait_copies(sim, "a.service", 1, 2000);

        /* A restart of the daemon, which must ask again, stops nothing. */
        rig_run_ms(&sim->rig, 2000);
        sim_crash(sim, 0);
        follow(sim, 0);
        ck_assert(runs_only_on(sim, 0, "a.service"));
        scene_done(&scene);
}
END_TEST

/* The former store has answered up to the moment in which the machine follows. */
START_TEST(test_a_machine_has_followed_once_its_exclusive_units_have_stopped) {
        Scene scene;
        Sim *sim = scene_init(&scene);
        char key[64];

        sim_submit(sim, "a.service", exclusive, LAUNCHED);
        rig_run_ms(&sim->rig, 2000);
        sim_stop(sim, 0);
        set_epoch(sim, future);
        await_machine(sim, 0, true);
        (void)snprintf(key, sizeof(key), "awaited/%s", sim->machines[0].id);
        follow(sim, 0);
        ck_assert_uint_eq(sim_running(sim, "a.service"), 1);
        ck_assert_uint_eq(sim_copies(sim, "a.service"), 0);
        ck_assert(rig_has(&sim->rig, key));
        rig_run_ms(&sim->rig, 10000);
        ck_assert(!rig_has(&sim->rig, key));
        ck_assert(runs_only_on(sim, 0, "a.service"));
        scene_done(&scene);
}
END_TEST

START_TEST(test_a_store_of_a_lower_epoch_is_not_believed) {
        Scene scene;
        Sim *sim = scene_init(&scene);
        SimMachine *machine = &sim->machines[0];

        sim_submit(sim, "a.service", plain, LAUNCHED);
        rig_run_ms(&sim->rig, 2000);
        sim_stop(sim, 0);
        sim_destroy(sim, "a.service");
        sim_remove_row(sim, 0, "a.service");
        set_epoch(sim, past - 1);
        machine->known_epoch = past;
        follow(sim, 0);
        rig_run_ms(&sim->rig, 100000);
        ck_assert(membership_is_set_back(machine->membership));
        ck_assert_int_eq(membership_lease(machine->membership), 0);
        ck_assert(runs_only_on(sim, 0, "a.service"));

        set_epoch(sim, past);
        rig_run_ms(&sim->rig, 10000);
        ck_assert_int_ne(membership_lease(machine->membership), 0);
        scene_done(&scene);
}
END_TEST

START_TEST(test_a_running_daemon_does_not_change_its_epoch) {
        Scene scene;
        Sim *sim = scene_init(&scene);
        const Registry *registry = sim->rig.registries[sim->machines[0].client];

        sim_cut(sim, 0, true);
        rig_run_ms(&sim->rig, 1000);
        set_epoch(sim, past);
        sim_cut(sim, 0, false);
        rig_run_ms(&sim->rig, 10000);
        ck_assert(membership_is_set_back(sim->machines[0].membership));
        ck_assert_uint_eq(registry_epoch(registry), 0);
        ck_assert_uint_eq(registry_store_epoch(registry), past);
        scene_done(&scene);
}
END_TEST

/* The epoch tells `fleetd restore`, whose machines are all awaited, from a restore of etcd. */
START_TEST(test_a_restarted_daemon_knows_whether_the_store_was_restored_in_place) {
        for (unsigned i = 0; i < 4; i++) {
                const uint64_t before = i & 1 ? past : 0, after = i & 2 ? future : before;
                Scene scene;
                Sim *sim = scene_init(&scene);
                const SimMachine *machine = &sim->machines[0];

                sim_stop(sim, 0);
                set_epoch(sim, before);
                follow(sim, 0);
                back_up(&scene);
                sim_submit(sim, "a.service", plain, LAUNCHED);
                rig_run_ms(&sim->rig, 20000);
                sim_cut(sim, 0, true);
                rig_run_ms(&sim->rig, 1000);
                ck_assert_int_eq(memory_store_roll_back(sim->rig.memory, scene.backup), 0);
                set_epoch(sim, after);
                sim_cut(sim, 0, false);
                rig_run_ms(&sim->rig, 20000);
                sim_stop(sim, 0);
                follow(sim, 0);
                ck_assert_msg(membership_was_set_back(machine->membership), "case %u", i);
                ck_assert_int_eq(membership_was_restored_in_place(machine->membership),
                                 before == after);
                scene_done(&scene);
        }
}
END_TEST

static uint64_t restored_s(Sim *sim) {
        _cleanup_(cluster_record_done) ClusterRecord record = { 0 };
        const char *json = rig_get(&sim->rig, "cluster");

        ck_assert_int_eq(cluster_record_decode(json, strlen(json), &record, NULL), 0);
        return record.restored_s;
}

/* The snapshot may hold an earlier restore, and the store may refuse the write for a while. */
START_TEST(test_the_time_of_a_restore_is_noted_unless_it_is_known) {
        static const struct {
                unsigned epoch_age_s, restore_age_s; /* 0 = there was none */
                bool is_known;
        } rows[] = {
                { 0, 0, false },  { 0, 60, true },  { 0, 5 * 86400, false },
                { 60, 0, false }, { 90, 60, true }, { 60, 90, false },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Scene scene;
                Sim *sim = scene_init(&scene);
                const uint64_t now_s = env_wall_us(loop_env(sim->machines[0].loop)) / US_PER_S;
                const uint64_t epoch = rows[i].epoch_age_s ? now_s - rows[i].epoch_age_s : 0,
                               before_s = rows[i].restore_age_s ? now_s - rows[i].restore_age_s : 0;
                char json[96];

                sim_stop(sim, 0);
                (void)snprintf(json, sizeof(json), "{\"epoch\":%llu,\"restored\":%llu}",
                               (unsigned long long)epoch, (unsigned long long)before_s);
                rig_set(&sim->rig, "cluster", json);
                follow(sim, 0);
                memory_store_set_full(sim->rig.memory, true);
                ck_assert_int_eq(agent_note_restore(sim->machines[0].agent), 0);
                rig_run_ms(&sim->rig, 5000);
                ck_assert_uint_eq(restored_s(sim), before_s);
                memory_store_set_full(sim->rig.memory, false);
                rig_run_ms(&sim->rig, 60000);
                ck_assert_msg(rows[i].is_known ? restored_s(sim) == before_s
                                               : restored_s(sim) > now_s,
                              "row %zu", i);
                scene_done(&scene);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_a_unit_that_has_moved_keeps_its_process,
                test_a_copy_from_after_the_restore_gives_way,
                test_a_stop_since_the_restore_reaches_a_late_follower,
                test_a_later_unit_differs_until_its_next_request,
                test_a_later_unit_that_is_destroyed_during_a_gap_stops,
                test_a_later_unit_that_is_stopped_by_hand_is_unloaded,
                test_later_content_differs_in_a_higher_epoch,
                test_a_unit_that_was_found_takes_new_content_without_a_stop,
                test_a_unit_stays_where_the_backup_does_not_allow_it_until_a_request,
                test_a_copy_of_a_global_unit_stays_until_a_request,
                test_an_idle_service_keeps_its_later_content,
                test_a_job_that_ran_after_the_backup_is_not_repeated,
                test_exclusive_units_wait_for_every_machine,
                test_a_machine_has_followed_once_its_exclusive_units_have_stopped,
                test_a_store_of_a_lower_epoch_is_not_believed,
                test_a_running_daemon_does_not_change_its_epoch,
                test_a_restarted_daemon_knows_whether_the_store_was_restored_in_place,
                test_the_time_of_a_restore_is_noted_unless_it_is_known,
        };

        return tests_run("sim epochs", tests, ELEMENTSOF(tests));
}
