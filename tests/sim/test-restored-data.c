/* SPDX-License-Identifier: Apache-2.0 */

/* What becomes of units with local data after a restore of the store. */

#include <stdio.h>

#include "agent/restore/saved-data.h"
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

/* As `data restore --to` does: the unit gets another copy of its data, without a request. */
static uint32_t switch_data(Sim *sim, size_t from, size_t to) {
        const char *member = strstr(rig_get(&sim->rig, "data/a.service"), "\"id\":");
        const uint32_t former = (uint32_t)strtoul(member + strlen("\"id\":"), NULL, 10);
        const uint32_t id = data_id_next(former, (uint64_t)to << 32);
        char json[256];

        (void)snprintf(json, sizeof(json),
                       "{\"id\":%u,\"left\":[{\"id\":%u,\"machine\":\"%s\"}],"
                       "\"machine\":\"%s\",\"switched\":true}",
                       id, former, sim->machines[from].id, sim->machines[to].id);
        rig_set(&sim->rig, "data/a.service", json);
        rig_run_ms(&sim->rig, 60000);
        ck_assert(fake_machine_unit_is_active(sim->machines[to].fake, "a.service"));
        return id;
}

static void set_data(Sim *sim, size_t i, uint32_t id) {
        char json[128];

        (void)snprintf(json, sizeof(json), "{\"id\":%u,\"machine\":\"%s\"}", id,
                       sim->machines[i].id);
        rig_set(&sim->rig, "data/a.service", json);
}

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

/* ---- machines that no longer have the unit */

typedef enum Fate { FATE_UNLOADED, FATE_DESTROYED, FATE_BOOTED, FATE_RENAMED, _FATE_MAX } Fate;

static const char with_folder[] =
        "[Service]\nExecStart=/a\nTimeoutStopSec=1\n[X-Fleet]\nDataPath=/srv/a\n";

static bool record_has(Sim *sim, const char *unit, const char *text) {
        char key[64];

        (void)snprintf(key, sizeof(key), "data/%s", unit);
        return strstr(rig_get(&sim->rig, key) ?: "", text);
}

static bool is_recorded_on(Sim *sim, const char *unit, size_t i) {
        _cleanup_(data_record_done) DataRecord record = { 0 };
        const char *json;
        char key[64];

        (void)snprintf(key, sizeof(key), "data/%s", unit);
        json = rig_get(&sim->rig, key);
        return json && data_record_decode(json, strlen(json), &record, NULL) == 0 &&
               streq(record.machine, sim->machines[i].id);
}

static bool has_saved_record(const Sim *sim, size_t i) {
        const SimDisk *disk = &sim->machines[i].data_disk;

        return disk->has_file && strchr(disk->file.data, '{');
}

/* As the restores do, for a machine that comes later. */
static void mark_with_backup(Scene *scene) {
        char json[512];

        (void)snprintf(json, sizeof(json), "{\"claimed\":%lld,%s", (long long)scene->backup,
                       rig_get(&scene->sim.rig, "data/a.service") + 1);
        rig_set(&scene->sim.rig, "data/a.service", json);
}

static void apply(Scene *scene, const char *unit, const char *text, JobState desired) {
        rig_set_unit(&scene->sim.rig, unit, text, desired,
                     scene->epoch * REGISTRY_EPOCH_REVISIONS +
                             (uint64_t)rig_revision(&scene->sim.rig) + 1);
        rig_run_ms(&scene->sim.rig, 60000);
}

/* Takes a.service from machine 1. Its new name is b.service. */
static void suffer(Scene *scene, Fate fate) {
        Sim *sim = &scene->sim;

        if (fate == FATE_UNLOADED)
                apply(scene, "a.service", with_folder, JOB_STATE_INACTIVE);
        else if (fate == FATE_BOOTED)
                sim_power_off(sim, 1);
        else
                sim_destroy(sim, "a.service");
        rig_run_ms(&sim->rig, 60000);
        if (fate != FATE_RENAMED)
                return;
        apply(scene, "b.service", with_folder, LAUNCHED);
        ck_assert(fake_machine_unit_is_active(sim->machines[1].fake, "b.service"));
        ck_assert(!rig_has(&sim->rig, "data/a.service"));
}

/* The backup lacks the unit, which is on machine 1, and would fit better on the others. */
static Sim *create_after_backup(Scene *scene) {
        Sim *sim = scene_init(scene);

        follow(sim, 1);
        back_up(scene);
        submit_for(sim, 1, "DataPath=/srv/a\n", LAUNCHED);
        apply(scene, "a.service", with_folder, LAUNCHED);
        ck_assert(runs_only_on(sim, 1, "a.service"));
        return sim;
}

/* The unit is on machine 0, and so it is in the backup. */
static Sim *create_before_backup(Scene *scene) {
        Sim *sim = scene_init(scene);

        apply(scene, "a.service", with_folder, LAUNCHED);
        follow(sim, 1);
        back_up(scene);
        return sim;
}

START_TEST(test_a_unit_that_the_backup_lacks_finds_its_data_whatever_became_of_it) {
        for (unsigned i = 0; i < 4 * _FATE_MAX; i++) {
                const char *name = i & 2                   ? "c.service"
                                   : i / 4 == FATE_RENAMED ? "b.service"
                                                           : "a.service";
                Scene scene;
                Sim *sim = create_after_backup(&scene);

                suffer(&scene, i / 4);
                for (uint64_t k = 0; k < 2; k++) {
                        sim_power_off(sim, 1);
                        restore(&scene, i & 1 ? future + k : 0);
                        follow_all(sim, 0);
                }
                apply(&scene, name, with_folder, LAUNCHED);
                ck_assert_msg(runs_only_on(sim, 1, name), "case %u", i);
                ck_assert_uint_eq(sim->machines[0].n_changes + sim->machines[2].n_changes, 0);
                scene_done(&scene);
        }
}
END_TEST

/* Machine 0 may have been cut off during the move, so that it takes its copy for the current one. */
START_TEST(test_a_move_is_remembered_whatever_became_of_the_unit) {
        for (unsigned i = 0; i < 8 * _FATE_MAX; i++) {
                Scene scene;
                Sim *sim = create_before_backup(&scene);

                sim_cut(sim, 0, i & 1);
                switch_data(sim, 0, 1);
                suffer(&scene, i / 8);
                sim_power_off(sim, 1);
                restore(&scene, i & 2 ? future : 0);
                mark_unconfirmed(sim, 0);
                mark_with_backup(&scene);
                follow_all(sim, i >> 2 & 1);
                ck_assert_msg(runs_only_on(sim, 1, "a.service"), "case %u", i);
                ck_assert(is_recorded_on(sim, "a.service", 1));
                ck_assert(is_recorded_on(sim, "b.service", 1) == (i / 8 == FATE_RENAMED));
                scene_done(&scene);
        }
}
END_TEST

/* `data forget` has cleared the list of former copies before the backup. */
START_TEST(test_a_machine_that_was_off_since_before_the_backup_claims_nothing) {
        for (uint64_t epoch = 0; epoch <= future; epoch += future) {
                Scene scene;
                Sim *sim = create_before_backup(&scene);

                sim_power_off(sim, 0);
                rig_run_ms(&sim->rig, 60000);
                set_data(sim, 1, switch_data(sim, 0, 1));
                back_up(&scene);
                restore(&scene, epoch);
                mark_unconfirmed(sim, 1);
                mark_with_backup(&scene);
                follow_all(sim, 1);
                ck_assert(runs_only_on(sim, 1, "a.service"));
                ck_assert_uint_eq(starts(sim, 1, "a.service"), 1);
                ck_assert(!record_has(sim, "a.service", "diverged"));
                ck_assert(!has_saved_record(sim, 0));
                scene_done(&scene);
        }
}
END_TEST

/* The unit was started again before the machine with its data was back; the backup has it, or not. */
START_TEST(test_a_copy_that_comes_too_late_is_listed_as_diverged) {
        for (unsigned i = 0; i < 4; i++) {
                Scene scene;
                Sim *sim = i & 1 ? create_before_backup(&scene) : create_after_backup(&scene);
                unsigned n_starts;

                if (i & 1)
                        switch_data(sim, 0, 1);
                rig_run_ms(&sim->rig, 2000);
                sim_power_off(sim, 1);
                restore(&scene, i & 2 ? future : 0);
                for (unsigned k = 0; k < 50; k++) /* a restore raises the revision */
                        await_machine(sim, 2, true);
                follow(sim, 0);
                rig_run_ms(&sim->rig, 60000);
                apply(&scene, "a.service", with_folder, LAUNCHED);
                n_starts = starts(sim, 0, "a.service");
                follow(sim, 1);
                rig_run_ms(&sim->rig, 100000);
                ck_assert_msg(runs_only_on(sim, 0, "a.service"), "case %u", i);
                ck_assert_uint_eq(starts(sim, 0, "a.service"), n_starts);
                ck_assert_msg(record_has(sim, "a.service", "\"diverged\":true"), "case %u", i);

                submit_for(sim, 1, "DataPath=/srv/a\n", LAUNCHED);
                rig_run_ms(&sim->rig, 60000);
                ck_assert(runs_only_on(sim, 1, "a.service"));
                ck_assert(!record_has(sim, "a.service", "diverged"));
                scene_done(&scene);
        }
}
END_TEST

/* The machine has told an emptied etcd of the data, with a revision that this one has yet to reach. */
START_TEST(test_a_revision_of_a_lost_history_does_not_make_a_copy_stale) {
        Scene scene;
        Sim *sim = create_before_backup(&scene);
        char json[512];

        (void)snprintf(json, sizeof(json), "{\"claimed\":5000,%s",
                       rig_get(&sim->rig, "data/a.service") + 1);
        rig_set(&sim->rig, "data/a.service", json);
        back_up(&scene);
        switch_data(sim, 0, 1);
        restore(&scene, 0);
        follow_all(sim, 1);
        ck_assert(runs_only_on(sim, 1, "a.service"));
        ck_assert_uint_eq(starts(sim, 1, "a.service"), 1);
        scene_done(&scene);
}
END_TEST

/* It has stayed on machine 0, or has moved to machine 1 with the new folder. */
START_TEST(test_a_unit_that_has_got_another_folder_starts_on_neither_until_it_is_applied) {
        for (size_t i = 0; i < 2; i++) {
                Scene scene;
                Sim *sim = create_before_backup(&scene);

                submit_for(sim, i, "DataPath=/srv/b\n", LAUNCHED);
                restore(&scene, future);
                mark_unconfirmed(sim, 0);
                mark_with_backup(&scene);
                follow_all(sim, 0);
                ck_assert(runs_only_on(sim, i, "a.service"));
                sim_power_off(sim, i);
                follow(sim, i);
                rig_run_ms(&sim->rig, 100000);
                ck_assert_msg(sim_running(sim, "a.service") == 0, "case %zu", i);
                ck_assert(says(sim, 0, "a.service", "newer data may be on another machine"));
                ck_assert(record_has(sim, "a.service", "/srv/b") == (i == 1));

                apply(&scene, "a.service", text_for(sim, i, "DataPath=/srv/b\n"), LAUNCHED);
                ck_assert(runs_only_on(sim, i, "a.service"));
                scene_done(&scene);
        }
}
END_TEST

/* The former name has been given to a unit with the same folder on machine 2, or to none. */
START_TEST(test_a_renamed_unit_keeps_its_data_whatever_becomes_of_its_former_name) {
        for (unsigned i = 0; i < 4; i++) {
                Scene scene;
                Sim *sim = create_before_backup(&scene);

                switch_data(sim, 0, 1);
                suffer(&scene, FATE_RENAMED);
                restore(&scene, future);
                mark_unconfirmed(sim, 0);
                mark_with_backup(&scene);
                follow_all(sim, i / 2);
                if (i & 1)
                        apply(&scene, "a.service", text_for(sim, 2, "DataPath=/srv/c\n"), LAUNCHED);
                else
                        sim_destroy(sim, "a.service");
                apply(&scene, "b.service", with_folder, LAUNCHED);
                ck_assert_msg(runs_only_on(sim, 1, "b.service"), "case %u", i);
                scene_done(&scene);
        }
}
END_TEST

/* Machine 0 was off when its data was forgotten, and so tells of it again. */
START_TEST(test_a_rename_takes_its_data_along_even_if_a_machine_has_told_of_the_new_name) {
        Scene scene;
        Sim *sim = create_before_backup(&scene);
        char json[256];

        sim_power_off(sim, 0);
        sim_destroy(sim, "a.service");
        rig_run_ms(&sim->rig, 60000);
        rig_remove(&sim->rig, "data/a.service");
        apply(&scene, "b.service", with_folder, LAUNCHED);
        follow(sim, 0);
        rig_run_ms(&sim->rig, 60000);
        ck_assert(is_recorded_on(sim, "a.service", 0));

        (void)snprintf(json, sizeof(json), "{\"dataOf\":[\"b.service\"],%s",
                       rig_get(&sim->rig, "unit/b.service") + 1);
        sim_destroy(sim, "b.service");
        rig_set(&sim->rig, "unit/a.service", json);
        rig_run_ms(&sim->rig, 60000);
        ck_assert(runs_only_on(sim, 1, "a.service"));
        scene_done(&scene);
}
END_TEST

/* There are more units than a machine watches. */
START_TEST(test_data_that_is_forgotten_stays_so) {
        for (uint64_t poll_us = 0; poll_us <= US_PER_S; poll_us += US_PER_S) {
                Scene scene;
                Sim *sim = scene_init(&scene);
                char name[32];

                sim_stop(sim, 0);
                sim->machines[0].poll_us = poll_us;
                follow(sim, 0);
                for (unsigned step = 0; step < 3; step++) {
                        for (unsigned k = 0; k < 70; k++) {
                                (void)snprintf(name, sizeof(name), "data/a@%u.service", k);
                                if (step == 0)
                                        sim_submit(sim, name + strlen("data/"), with_folder,
                                                   LAUNCHED);
                                else if (step == 1)
                                        sim_destroy(sim, name + strlen("data/"));
                                else
                                        rig_remove(&sim->rig, name);
                        }
                        rig_run_ms(&sim->rig, step < 2 ? 60000 : 310000);
                        ck_assert(has_saved_record(sim, 0) == (step < 2));
                }
                sim_stop(sim, 0);
                follow(sim, 0);
                rig_run_ms(&sim->rig, 60000);
                ck_assert(!rig_has(&sim->rig, name));
                scene_done(&scene);
        }
}
END_TEST

START_TEST(test_a_machine_that_has_missed_a_rename_does_not_bring_the_former_name_back) {
        Scene scene;
        Sim *sim = create_before_backup(&scene);

        sim_power_off(sim, 0);
        rig_run_ms(&sim->rig, 60000);
        switch_data(sim, 0, 1);
        suffer(&scene, FATE_RENAMED);
        follow(sim, 0);
        rig_run_ms(&sim->rig, 100000);
        ck_assert(!rig_has(&sim->rig, "data/a.service"));
        ck_assert(is_recorded_on(sim, "b.service", 1));
        ck_assert(!record_has(sim, "b.service", "diverged"));
        ck_assert(!has_saved_record(sim, 0));
        scene_done(&scene);
}
END_TEST

/* The disk is full at first; then the file has a damaged line; then the store refuses writes. */
START_TEST(test_a_machine_has_followed_once_it_has_told_of_its_data) {
        Scene scene;
        Sim *sim = scene_init(&scene);
        SimDisk *disk = &sim->machines[1].data_disk;
        char key[64];

        follow(sim, 1);
        back_up(&scene);
        disk->full_until_us = loop_now_us(sim->rig.loop) + 30 * (uint64_t)US_PER_S;
        submit_for(sim, 1, "DataPath=/srv/a\n", LAUNCHED);
        ck_assert(!disk->has_file);
        rig_run_ms(&sim->rig, 60000);
        sim_power_off(sim, 1);
        ck_assert_int_eq(buf_append_string(&disk->file, "b.service current 1 2 3 {\nc.serv"), 0);
        restore(&scene, future);

        (void)snprintf(key, sizeof(key), "awaited/%s", sim->machines[1].id);
        sim_start(sim, 1);
        store_memory_set_faults(sim->rig.stores[sim->machines[1].client],
                                &(StoreFaults){ .latency_us = 10 * US_PER_MS });
        while (membership_lease(sim->machines[1].membership) == 0)
                rig_run_ms(&sim->rig, 1);
        memory_store_set_full(sim->rig.memory, true);
        rig_run_ms(&sim->rig, 10000);
        ck_assert(rig_has(&sim->rig, key) && !rig_has(&sim->rig, "data/a.service"));
        memory_store_set_full(sim->rig.memory, false);
        while (rig_has(&sim->rig, key))
                rig_run_ms(&sim->rig, 1);
        ck_assert(is_recorded_on(sim, "a.service", 1));
        ck_assert(record_has(sim, "a.service", "/srv/a"));
        ck_assert_ptr_null(strstr(disk->file.data, "c.serv"));
        scene_done(&scene);
}
END_TEST

/* Nothing marks the assignment in a snapshot of etcd. The unit has moved, or got another folder. */
START_TEST(test_an_outdated_assignment_starts_nothing_until_a_request) {
        for (unsigned i = 0; i < 4; i++) {
                Scene scene;
                Sim *sim = create_before_backup(&scene);

                if (i & 1)
                        switch_data(sim, 0, 1);
                for (unsigned k = 0; k < 3 && !(i & 1); k++)
                        submit_for(sim, 0, "DataPath=/srv/b\n", LAUNCHED);
                rig_run_ms(&sim->rig, 2000);
                sim_power_off(sim, 1);
                restore(&scene, 0);
                for (unsigned k = 0; k < 1 + i / 2; k++) {
                        sim_power_off(sim, 0);
                        follow(sim, 0);
                        rig_run_ms(&sim->rig, 100000);
                        ck_assert_msg(starts(sim, 0, "a.service") == 0, "case %u", i);
                        ck_assert(
                                says(sim, 0, "a.service", "newer data may be on another machine"));
                }
                apply(&scene, "a.service", with_folder, LAUNCHED);
                sim_power_off(sim, 0);
                follow(sim, 0);
                rig_run_ms(&sim->rig, 100000);
                ck_assert_msg(runs_only_on(sim, 0, "a.service"), "case %u", i);
                scene_done(&scene);
        }
}
END_TEST

START_TEST(test_an_outdated_assignment_for_the_same_folder_starts_the_unit) {
        Scene scene;
        Sim *sim = create_before_backup(&scene);

        submit_for(sim, 0, "DataPath=/srv/a\n", LAUNCHED);
        restore(&scene, 0);
        sim_power_off(sim, 0);
        follow_all(sim, 0);
        ck_assert(runs_only_on(sim, 0, "a.service"));
        scene_done(&scene);
}
END_TEST

START_TEST(test_a_machine_remembers_only_the_latest_data_that_has_left) {
        Scene scene;
        Sim *sim = scene_init(&scene);
        unsigned n_left = 0;
        char name[32];

        for (unsigned k = 0; k <= SAVED_LEFT_MAX; k++) {
                (void)snprintf(name, sizeof(name), "data/a@%u.service", k);
                sim_submit(sim, name + strlen("data/"), with_folder, LAUNCHED);
                rig_run_ms(&sim->rig, 2000);
                sim_destroy(sim, name + strlen("data/"));
                rig_run_ms(&sim->rig, 10000);
                rig_remove(&sim->rig, name);
        }
        rig_run_ms(&sim->rig, 10000);
        for (const char *at = sim->machines[0].data_disk.file.data; (at = strstr(at, " left "));
             at++)
                n_left++;
        ck_assert_uint_eq(n_left, SAVED_LEFT_MAX);
        ck_assert_ptr_null(strstr(sim->machines[0].data_disk.file.data, "a@0.service"));
        scene_done(&scene);
}
END_TEST

/* The backup has it as unloaded. It has got another folder, and has moved to machine 1. */
START_TEST(test_a_copy_that_runs_keeps_running_while_it_is_listed_as_diverged) {
        Scene scene;
        Sim *sim = create_before_backup(&scene);

        apply(&scene, "a.service", with_folder, JOB_STATE_INACTIVE);
        back_up(&scene);
        submit_for(sim, 1, "DataPath=/srv/b\n", LAUNCHED);
        for (uint64_t k = 0; k < 2; k++) {
                restore(&scene, future + k);
                mark_with_backup(&scene);
                follow_all(sim, 0);
                ck_assert(runs_only_on(sim, 1, "a.service"));
                ck_assert(record_has(sim, "a.service", "\"diverged\":true"));
        }
        apply(&scene, "a.service", text_for(sim, 1, "DataPath=/srv/b\n"), LAUNCHED);
        ck_assert(runs_only_on(sim, 1, "a.service"));
        ck_assert_uint_eq(starts(sim, 1, "a.service"), 1);
        ck_assert(!record_has(sim, "a.service", "diverged"));
        scene_done(&scene);
}
END_TEST

START_TEST(test_a_diverged_copy_is_listed_after_each_restore_until_it_is_dismissed) {
        Scene scene;
        Sim *sim = create_before_backup(&scene);
        _cleanup_(freep) char *record = strdup(rig_get(&sim->rig, "data/a.service"));

        switch_data(sim, 0, 1);
        rig_run_ms(&sim->rig, 2000);
        sim_power_off(sim, 1);
        for (uint64_t k = 0; k < 3; k++) {
                restore(&scene, future + k);
                mark_unconfirmed(sim, 0);
                mark_with_backup(&scene);
                follow(sim, 0);
                if (k == 0)
                        apply(&scene, "a.service", with_folder, LAUNCHED);
                follow(sim, 1);
                rig_run_ms(&sim->rig, 100000);
                ck_assert_msg(runs_only_on(sim, 0, "a.service"), "restore %u", (unsigned)k);
                ck_assert(record_has(sim, "a.service", "\"diverged\":true") == (k < 2));
                if (k == 1)
                        rig_set(&sim->rig, "data/a.service", record);
        }
        scene_done(&scene);
}
END_TEST

START_TEST(test_a_unit_that_has_begun_again_elsewhere_keeps_running) {
        Scene scene;
        Sim *sim = create_before_backup(&scene);

        sim_destroy(sim, "a.service");
        rig_run_ms(&sim->rig, 60000);
        rig_remove(&sim->rig, "data/a.service");
        submit_for(sim, 1, "DataPath=/srv/a\n", LAUNCHED);
        restore(&scene, 0);
        mark_unconfirmed(sim, 0);
        mark_with_backup(&scene);
        follow_all(sim, 0);
        ck_assert(runs_only_on(sim, 1, "a.service"));
        ck_assert(record_has(sim, "a.service", "\"diverged\":true"));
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
                test_a_unit_that_the_backup_lacks_finds_its_data_whatever_became_of_it,
                test_a_move_is_remembered_whatever_became_of_the_unit,
                test_a_machine_that_was_off_since_before_the_backup_claims_nothing,
                test_a_copy_that_comes_too_late_is_listed_as_diverged,
                test_a_revision_of_a_lost_history_does_not_make_a_copy_stale,
                test_a_unit_that_has_got_another_folder_starts_on_neither_until_it_is_applied,
                test_a_renamed_unit_keeps_its_data_whatever_becomes_of_its_former_name,
                test_a_rename_takes_its_data_along_even_if_a_machine_has_told_of_the_new_name,
                test_data_that_is_forgotten_stays_so,
                test_a_machine_that_has_missed_a_rename_does_not_bring_the_former_name_back,
                test_a_machine_has_followed_once_it_has_told_of_its_data,
                test_an_outdated_assignment_starts_nothing_until_a_request,
                test_an_outdated_assignment_for_the_same_folder_starts_the_unit,
                test_a_machine_remembers_only_the_latest_data_that_has_left,
                test_a_copy_that_runs_keeps_running_while_it_is_listed_as_diverged,
                test_a_diverged_copy_is_listed_after_each_restore_until_it_is_dismissed,
                test_a_unit_that_has_begun_again_elsewhere_keeps_running,
        };

        return tests_run("sim restored data", tests, ELEMENTSOF(tests));
}
