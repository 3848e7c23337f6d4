/* SPDX-License-Identifier: Apache-2.0 */

/* What becomes of units with local data after a restore of the store. */

#include <stdio.h>

#include "tests/sim/scene.h"
#include "tests/unit/fault.h"

START_TEST(test_a_unit_stays_with_the_data_that_has_moved) {
        for (size_t first = 0; first < 2; first++) {
                Scene scene;
                Sim *sim = move_data_after_backup(&scene, "Data=local\n");

                follow(sim, first);
                rig_run_ms(&sim->rig, 100000);
                ck_assert(runs_only_on(sim, 1, "a.service"));
                follow(sim, 1 - first);
                rig_run_ms(&sim->rig, 100000);
                ck_assert_uint_eq(starts(sim, 1, "a.service"), 1);
                ck_assert(says(sim, 1, "a.service", "\"differs\":true"));

                /* Neither a stop and a start, nor the loss of that machine, takes it back. */
                request_again(&scene, "Data=local\n", JOB_STATE_INACTIVE);
                request_again(&scene, "Data=local\n", LAUNCHED);
                ck_assert(runs_only_on(sim, 1, "a.service"));
                sim_power_off(sim, 1);
                rig_run_ms(&sim->rig, 300000);
                ck_assert_uint_eq(sim_running(sim, "a.service"), 0);
                sim_start(sim, 1);
                rig_run_ms(&sim->rig, 100000);
                ck_assert(runs_only_on(sim, 1, "a.service"));

                /* Other content does. */
                request_again(&scene, "Data=local\nHealthyFor=1\n", LAUNCHED);
                ck_assert(runs_only_on(sim, 0, "a.service"));
                scene_done(&scene);
        }
}
END_TEST

/* The machine with the newer data never follows, or the unit is Exclusive and has stopped there. */
START_TEST(test_no_copy_starts_on_older_data_until_it_is_requested) {
        static const char *const options[] = { "Data=local\n", "Data=local\nExclusive=true\n" };

        for (size_t i = 0; i < ELEMENTSOF(options); i++) {
                Scene scene;
                Sim *sim = move_data_after_backup(&scene, options[i]);

                sim_power_off(sim, 1);
                await_machine(sim, 1, false);
                await_machine(sim, 2, false);
                follow(sim, 0);
                rig_run_ms(&sim->rig, 100000);
                sim_power_off(sim, 0);
                follow(sim, 0);
                rig_run_ms(&sim->rig, 100000);
                ck_assert_uint_eq(sim_running(sim, "a.service"), 0);
                ck_assert(says(sim, 0, "a.service", "newer data may be on another machine"));

                request_again(&scene, options[i], LAUNCHED);
                ck_assert(runs_only_on(sim, 0, "a.service"));
                scene_done(&scene);
        }
}
END_TEST

START_TEST(test_an_update_does_not_choose_the_older_data) {
        Scene scene;
        Sim *sim = move_data_after_backup(&scene, "Data=local\n");

        sim_power_off(sim, 1);
        follow(sim, 0);
        rig_set_unit(&sim->rig, "a.service", "[Service]\nExecStart=/b\n[X-Fleet]\nData=local\n",
                     LAUNCHED,
                     future * REGISTRY_EPOCH_REVISIONS + (uint64_t)rig_revision(&sim->rig) + 1);
        rig_run_ms(&sim->rig, 100000);
        ck_assert_uint_eq(sim_running(sim, "a.service"), 0);
        ck_assert(says(sim, 0, "a.service", "newer data may be on another machine"));
        scene_done(&scene);
}
END_TEST

/* An Exclusive unit has left the host by then, because the store was away. */
START_TEST(test_data_that_has_not_moved_is_confirmed_for_good) {
        static const char *const options[] = { "Data=local\n", "Data=local\nExclusive=true\n" };

        for (size_t i = 0; i < ELEMENTSOF(options); i++) {
                Scene scene;
                Sim *sim = scene_init(&scene);

                submit_for(sim, 0, options[i], LAUNCHED);
                back_up(&scene);
                sim_cut(sim, 0, true);
                rig_run_ms(&sim->rig, 60000);
                restore(&scene, future);
                mark_unconfirmed(sim, 0);
                for (size_t k = 0; k < MACHINES; k++)
                        follow(sim, k);
                rig_run_ms(&sim->rig, 60000);
                ck_assert_msg(runs_only_on(sim, 0, "a.service"), "case %zu", i);
                ck_assert_uint_eq(starts(sim, 0, "a.service"), 1);

                sim_power_off(sim, 0);
                follow(sim, 0);
                rig_run_ms(&sim->rig, 400000);
                ck_assert(runs_only_on(sim, 0, "a.service"));
                scene_done(&scene);
        }
}
END_TEST

/* The unit is on machine 0, and machine 1 is up. */
static Sim *start_with_data(Scene *scene, bool is_exclusive) {
        Sim *sim = scene_init(scene);
        char text[256];

        (void)snprintf(text, sizeof(text), "%sTimeoutStopSec=1\n[X-Fleet]\nData=local\n%s", plain,
                       is_exclusive ? "Exclusive=true\n" : "");
        sim_submit(sim, "a.service", text, LAUNCHED);
        sim_wait_copies(sim, "a.service", 1, 10000);
        follow(sim, 1);
        back_up(scene);
        return sim;
}

/* Machine 0 may have been cut off, so that it takes its copy for the current one. The epoch 0 stands for
 * `fleetd store restore`, which cannot make an Exclusive unit wait for a late machine. */
START_TEST(test_the_newest_data_wins_whatever_the_backup_knows) {
        for (unsigned i = 0; i < 32; i++) {
                const bool is_exclusive = i & 1, is_cut = i & 2, is_backup_later = i & 4;
                const uint64_t epoch = i & 8 ? future : 0;
                Scene scene;
                Sim *sim = start_with_data(&scene, is_exclusive);
                unsigned n_changes;

                sim_cut(sim, 0, is_cut);
                switch_data(sim, 0, 1);
                if (is_backup_later)
                        back_up(&scene);
                restore(&scene, epoch);
                mark_unconfirmed(sim, is_backup_later);
                n_changes = sim->machines[0].n_changes;
                follow_all(sim, i / 16);

                ck_assert_msg(runs_only_on(sim, 1, "a.service"), "case %u", i);
                ck_assert_msg(is_exclusive || starts(sim, 1, "a.service") == 1, "case %u", i);
                ck_assert_msg(sim->machines[0].n_changes - n_changes == (is_cut && !is_exclusive) ||
                                      (is_exclusive && is_cut && epoch == 0),
                              "case %u", i);
                ck_assert_ptr_nonnull(strstr(rig_get(&sim->rig, "data/a.service"), "\"left\""));
                sim_power_off(sim, 1);
                rig_run_ms(&sim->rig, 300000);
                ck_assert_msg(sim_running(sim, "a.service") == 0, "case %u", i);
                scene_done(&scene);
        }
}
END_TEST

/* The list of former copies has a limit, so it alone does not show which copy is newer. */
START_TEST(test_a_copy_that_is_not_listed_is_not_newer_without_a_restore) {
        Scene scene;
        Sim *sim = start_with_data(&scene, false);

        sim_cut(sim, 0, true);
        set_data(sim, 1, switch_data(sim, 0, 1));
        sim_cut(sim, 0, false);
        rig_run_ms(&sim->rig, 100000);
        ck_assert(runs_only_on(sim, 1, "a.service"));
        ck_assert_uint_eq(starts(sim, 1, "a.service"), 1);
        scene_done(&scene);
}
END_TEST

/* To machine 1, the other cluster looks like its own with lower revisions. */
START_TEST(test_a_machine_from_another_cluster_claims_no_unit_of_the_same_name) {
        Scene scene;
        Sim *sim = start_with_data(&scene, false);
        const uint32_t id = switch_data(sim, 0, 1);

        restore(&scene, 0);
        set_data(sim, 0, id ^ (1U << 20));
        follow_all(sim, 0);
        ck_assert(runs_only_on(sim, 0, "a.service"));
        scene_done(&scene);
}
END_TEST

/* Machine 1 was cut off when the unit left it, so two machines have a copy that the backup lacks. */
START_TEST(test_the_last_of_two_moves_wins) {
        for (unsigned i = 0; i < 6; i++) {
                Scene scene;
                Sim *sim = start_with_data(&scene, false);

                follow(sim, 2);
                switch_data(sim, 0, 1);
                sim_cut(sim, 1, true);
                switch_data(sim, 1, 2);
                restore(&scene, i % 2 ? env_wall_us(loop_env(sim->rig.loop)) / US_PER_S : 0);
                mark_unconfirmed(sim, 0);
                follow_all(sim, i / 2);
                ck_assert_msg(runs_only_on(sim, 2, "a.service"), "case %u", i);
                ck_assert_uint_eq(starts(sim, 2, "a.service"), 1);
                scene_done(&scene);
        }
}
END_TEST

/* The request gets a generation that the copy on machine 1 has had, too. */
START_TEST(test_a_newer_copy_keeps_running_if_the_older_one_has_had_a_request) {
        /* The time of a request has 32 bits. */
        for (uint64_t epoch = 0; epoch <= UINT32_MAX; epoch += UINT32_MAX) {
                Scene scene;
                Sim *sim = start_with_data(&scene, false);
                char json[256];
                int64_t lost;

                (void)snprintf(json, sizeof(json), "{\"at\":%u,%s", UINT32_MAX,
                               rig_get(&sim->rig, "unit/a.service") + 1);
                sim_cut(sim, 0, true); /* or it would know that its copy was left */
                switch_data(sim, 0, 1);
                lost = rig_revision(&sim->rig);
                restore(&scene, epoch);
                while (rig_revision(&sim->rig) <= lost)
                        rig_set(&sim->rig, "unit/a.service", json);
                rig_set(&sim->rig, "unit/a.service", json);
                follow_all(sim, 0);
                ck_assert_uint_eq(sim_running(sim, "a.service"), 2);
                ck_assert(says(sim, 1, "a.service", "\"differs\":true"));

                submit_for(sim, 1, "Data=local\n", LAUNCHED);
                rig_run_ms(&sim->rig, 100000);
                ck_assert(runs_only_on(sim, 1, "a.service"));
                scene_done(&scene);
        }
}
END_TEST

START_TEST(test_newer_content_outlasts_two_restores_of_either_kind) {
        for (uint64_t epoch = 0; epoch <= future; epoch += future) {
                Scene scene;
                Sim *sim = start_with_data(&scene, false);

                submit_for(sim, 1, "Data=local\n", LAUNCHED);
                for (uint64_t k = 0; k < 2; k++) {
                        restore(&scene, epoch ? epoch + k : 0);
                        mark_unconfirmed(sim, 0);
                        follow_all(sim, 0);
                        ck_assert(runs_only_on(sim, 1, "a.service"));
                        ck_assert(says(sim, 1, "a.service", "content differs"));
                }
                scene_done(&scene);
        }
}
END_TEST

START_TEST(test_a_unit_that_the_backup_lacks_returns_to_its_data) {
        static const char text[] =
                "[Service]\nExecStart=/a\nTimeoutStopSec=1\n[X-Fleet]\nData=local\nExclusive=true\n";

        for (uint64_t epoch = 0; epoch <= future; epoch += future) {
                Scene scene;
                Sim *sim = scene_init(&scene);

                follow(sim, 1);
                back_up(&scene);
                submit_for(sim, 1, "Data=local\nExclusive=true\n", LAUNCHED);
                restore(&scene, epoch);
                follow_all(sim, 0);
                ck_assert_uint_eq(sim_running(sim, "a.service"), 0);

                for (JobState desired = JOB_STATE_INACTIVE; desired <= LAUNCHED; desired++) {
                        rig_set_unit(&sim->rig, "a.service", text, desired,
                                     epoch * REGISTRY_EPOCH_REVISIONS +
                                             (uint64_t)rig_revision(&sim->rig) + 1);
                        rig_run_ms(&sim->rig, 60000);
                }
                ck_assert(runs_only_on(sim, 1, "a.service"));
                scene_done(&scene);
        }
}
END_TEST

/* An idle unit stays found for as long as another found unit runs. */
START_TEST(test_an_idle_unit_with_data_does_not_hold_up_exclusive_units) {
        Scene scene;
        Sim *sim = scene_init(&scene);
        char key[64];

        back_up(&scene);
        submit_for(sim, 0, "Data=local\n", JOB_STATE_LOADED);
        sim_submit(sim, "b.service", plain, LAUNCHED);
        restore(&scene, future);
        follow_all(sim, 0);
        ck_assert(runs_only_on(sim, 0, "b.service"));
        (void)snprintf(key, sizeof(key), "awaited/%s", sim->machines[0].id);
        ck_assert(!rig_has(&sim->rig, key));
        scene_done(&scene);
}
END_TEST

/* Machine 1 was cut off with an older copy, and follows first. */
START_TEST(test_the_newest_copy_is_recorded_after_each_restore) {
        Scene scene;
        Sim *sim = scene_init(&scene);

        follow(sim, 1);
        follow(sim, 2);
        back_up(&scene);
        submit_for(sim, 1, "Data=local\nExclusive=true\n", LAUNCHED);
        sim_cut(sim, 1, true);
        submit_for(sim, 2, "Data=local\n", JOB_STATE_LOADED);
        rig_run_ms(&sim->rig, 60000);
        for (uint64_t k = 0; k < 2; k++) {
                restore(&scene, future + k);
                follow_all(sim, 0);
                ck_assert_ptr_nonnull(
                        strstr(rig_get(&sim->rig, "data/a.service") ?: "", sim->machines[2].id));
        }
        scene_done(&scene);
}
END_TEST

/* The unit is applied while its machine is away: after it has followed, or before. */
START_TEST(test_a_unit_that_the_backup_lacks_does_not_lose_its_data_unnoticed) {
        for (unsigned i = 0; i < 4; i++) {
                const bool is_exclusive = i & 1, has_followed = i & 2;
                const char *more = is_exclusive ? "Data=local\nExclusive=true\n" : "Data=local\n";
                Scene scene;
                Sim *sim = scene_init(&scene);
                char text[256];

                follow(sim, 1);
                back_up(&scene);
                submit_for(sim, 1, more, LAUNCHED);
                restore(&scene, future);
                follow(sim, 0);
                follow(sim, 2);
                if (has_followed) {
                        follow(sim, 1);
                        rig_run_ms(&sim->rig, 10000);
                        sim_stop(sim, 1);
                        rig_run_ms(&sim->rig, 60000);
                }
                (void)snprintf(text, sizeof(text), "%sTimeoutStopSec=1\n[X-Fleet]\n%s", plain,
                               more);
                rig_set_unit(&sim->rig, "a.service", text, LAUNCHED,
                             future * REGISTRY_EPOCH_REVISIONS + (uint64_t)rig_revision(&sim->rig) +
                                     1);
                rig_run_ms(&sim->rig, 60000);
                follow(sim, 1);
                rig_run_ms(&sim->rig, 100000);

                if (i == 0) /* nothing could keep it from starting elsewhere */
                        ck_assert(says(sim, 1, "a.service", "\"differs\":true"));
                else {
                        ck_assert_msg(runs_only_on(sim, 1, "a.service"), "case %u", i);
                        ck_assert_uint_eq(sim->machines[0].n_changes + sim->machines[2].n_changes,
                                          0);
                }
                scene_done(&scene);
        }
}
END_TEST

START_TEST(test_a_late_machine_does_not_undo_a_later_choice_of_data) {
        Scene scene;
        Sim *sim = start_with_data(&scene, false);

        switch_data(sim, 0, 1);
        restore(&scene, env_wall_us(loop_env(sim->rig.loop)) / US_PER_S);
        mark_unconfirmed(sim, 0);
        follow(sim, 0);
        follow(sim, 2);
        switch_data(sim, 0, 2);
        follow(sim, 1);
        rig_run_ms(&sim->rig, 100000);
        ck_assert(runs_only_on(sim, 2, "a.service"));
        ck_assert_ptr_nonnull(strstr(rig_get(&sim->rig, "data/a.service"), "\"diverged\":true"));
        scene_done(&scene);
}
END_TEST

START_TEST(test_data_of_a_unit_that_the_backup_has_as_inactive_stays) {
        Scene scene;
        Sim *sim = scene_init(&scene);

        follow(sim, 1);
        submit_for(sim, 0, "Data=local\n", LAUNCHED);
        submit_for(sim, 0, "Data=local\n", JOB_STATE_INACTIVE);
        back_up(&scene);
        submit_for(sim, 1, "Data=local\n", LAUNCHED);
        restore(&scene, future);
        follow(sim, 0);
        follow(sim, 1);
        rig_run_ms(&sim->rig, 60000);
        request_again(&scene, "Data=local\n", LAUNCHED);
        ck_assert(runs_only_on(sim, 1, "a.service"));
        scene_done(&scene);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_a_unit_stays_with_the_data_that_has_moved,
                test_no_copy_starts_on_older_data_until_it_is_requested,
                test_an_update_does_not_choose_the_older_data,
                test_data_that_has_not_moved_is_confirmed_for_good,
                test_the_newest_data_wins_whatever_the_backup_knows,
                test_a_copy_that_is_not_listed_is_not_newer_without_a_restore,
                test_a_machine_from_another_cluster_claims_no_unit_of_the_same_name,
                test_the_last_of_two_moves_wins,
                test_a_newer_copy_keeps_running_if_the_older_one_has_had_a_request,
                test_newer_content_outlasts_two_restores_of_either_kind,
                test_a_unit_that_the_backup_lacks_returns_to_its_data,
                test_an_idle_unit_with_data_does_not_hold_up_exclusive_units,
                test_the_newest_copy_is_recorded_after_each_restore,
                test_a_unit_that_the_backup_lacks_does_not_lose_its_data_unnoticed,
                test_a_late_machine_does_not_undo_a_later_choice_of_data,
                test_data_of_a_unit_that_the_backup_has_as_inactive_stays,
        };

        return tests_run("sim restored data", tests, ELEMENTSOF(tests));
}
