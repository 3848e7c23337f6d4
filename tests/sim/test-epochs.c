/* SPDX-License-Identifier: Apache-2.0 */

/* A store as `fleetd restore` leaves it: older records, a higher epoch, and machines that follow one by
 * one. */

#include <stdio.h>
#include <unistd.h>

#include "tests/sim/cluster.h"
#include "tests/unit/fault.h"

enum { MACHINES = 3 };

/* The agents' notes are files, so the real clock says whether a unit was started before the restore. */
static const uint64_t future = UINT64_C(40000000000), past = 1000;

static const char plain[] = "[Service]\nExecStart=/a\n";
static const char job[] = "[Service]\nType=oneshot\nExecStart=/a\n";
static const char exclusive[] = "[Service]\nExecStart=/a\nTimeoutStopSec=1\n"
                                "[X-Fleet]\nExclusive=true\n[X-Fake]\nStopDelayMs=3900\n";
static const JobState LAUNCHED = JOB_STATE_LAUNCHED;

typedef struct Scene {
        Sim sim;
        char folders[MACHINES][160];
        int64_t backup; /* its revision */
        uint64_t epoch;
} Scene;

/* Only machine 0 runs at first, so that it gets the first units. */
static Sim *scene_init(Scene *scene) {
        Sim *sim = &scene->sim;

        *scene = (Scene){ 0 };
        sim_init(sim, 1, 0, false);
        for (size_t i = 0; i < MACHINES; i++) {
                SimMachine *machine = &sim->machines[sim_add_machine(sim)];

                (void)snprintf(scene->folders[i], sizeof(scene->folders[i]), "%s/notes%zu",
                               sim->directory, i);
                machine->requests_path = scene->folders[i];
                machine->checks_epoch = true;
        }
        sim_start(sim, 0);
        rig_run_ms(&sim->rig, 1000);
        return sim;
}

static void scene_done(Scene *scene) {
        static const char *const units[] = { "a.service", ".a.service", "=a.service",
                                             ".once+a.service", "b.service" };
        char path[200];

        for (size_t i = 0; i < MACHINES; i++) {
                if (scene->sim.machines[i].agent)
                        sim_stop(&scene->sim, i);
                for (size_t k = 0; k < ELEMENTSOF(units); k++) {
                        (void)snprintf(path, sizeof(path), "%s/%s", scene->folders[i], units[k]);
                        (void)unlink(path);
                }
                (void)rmdir(scene->folders[i]);
        }
        sim_done(&scene->sim);
}

static void back_up(Scene *scene) {
        rig_run_ms(&scene->sim.rig, 2000);
        scene->backup = rig_revision(&scene->sim.rig);
}

static void set_epoch(Sim *sim, uint64_t epoch) {
        char json[64];

        (void)snprintf(json, sizeof(json), "{\"epoch\":%llu}", (unsigned long long)epoch);
        rig_set(&sim->rig, "cluster", json);
}

static void await_machine(Sim *sim, size_t i, bool is_awaited) {
        char key[64], json[64];

        (void)snprintf(key, sizeof(key), "awaited/%s", sim->machines[i].id);
        (void)snprintf(json, sizeof(json), "{\"hostname\":\"host%zu\"}", i);
        if (is_awaited)
                rig_set(&sim->rig, key, json);
        else
                rig_remove(&sim->rig, key);
}

/* As `fleetd restore` does for a unit with local data. */
static void mark_unconfirmed(Sim *sim, size_t i) {
        char key[80], json[512];

        (void)snprintf(key, sizeof(key), "schedule/%s/a.service", sim->machines[i].id);
        (void)snprintf(json, sizeof(json), "{\"unconfirmed\":true,%s", rig_get(&sim->rig, key) + 1);
        rig_set(&sim->rig, key, json);
}

/* No daemon runs afterwards, and the store has no lease and no lock. */
static void restore(Scene *scene, uint64_t epoch) {
        Sim *sim = &scene->sim;
        char key[80];

        rig_run_ms(&sim->rig, 2000);
        for (size_t i = 0; i < MACHINES; i++)
                if (sim->machines[i].agent)
                        sim_stop(sim, i);
        ck_assert_int_eq(memory_store_roll_back(sim->rig.memory, scene->backup), 0);
        rig_run_ms(&sim->rig, (SIM_TTL_S + 1) * UINT64_C(1000));
        rig_remove(&sim->rig, "hold/a.service");
        for (size_t i = 0; i < MACHINES; i++) {
                (void)snprintf(key, sizeof(key), "held/%s/a.service", sim->machines[i].id);
                rig_remove(&sim->rig, key);
                await_machine(sim, i, true);
        }
        set_epoch(sim, scene->epoch = epoch);
}

static void follow(Sim *sim, size_t i) {
        sim_start(sim, i);
        rig_run_ms(&sim->rig, 1000);
}

/* A request in the restored store. */
static void request(Scene *scene, const char *unit, JobState desired) {
        rig_set_unit(&scene->sim.rig, unit, plain, desired,
                     scene->epoch * REGISTRY_EPOCH_REVISIONS +
                             (uint64_t)rig_revision(&scene->sim.rig) + 1);
        rig_run_ms(&scene->sim.rig, 60000);
}

static unsigned starts(const Sim *sim, size_t i, const char *unit) {
        return fake_machine_unit_starts(sim->machines[i].fake, unit);
}

static bool runs_only_on(const Sim *sim, size_t i, const char *unit) {
        return fake_machine_unit_is_active(sim->machines[i].fake, unit) &&
               sim_running(sim, unit) == 1;
}

static bool says(Sim *sim, size_t i, const char *unit, const char *text) {
        return strstr(sim_state(sim, i, unit), text);
}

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

/* The content of a unit for one machine, with more lines in [X-Fleet]. Valid until the next call. */
static const char *text_for(const Sim *sim, size_t i, const char *more) {
        static char text[256];

        (void)snprintf(text, sizeof(text), "%sTimeoutStopSec=1\n[X-Fleet]\nMachineID=%s\n%s", plain,
                       sim->machines[i].id, more);
        return text;
}

static void submit_for(Sim *sim, size_t i, const char *more, JobState desired) {
        sim_submit(sim, "a.service", text_for(sim, i, more), desired);
        rig_run_ms(&sim->rig, 10000);
}

/* The backup has it on machine 0, and it has moved to machine 1. Unless `more` is empty, it has data. */
static Sim *move_data_after_backup(Scene *scene, const char *more) {
        Sim *sim = scene_init(scene);

        follow(sim, 1);
        submit_for(sim, 0, more, LAUNCHED);
        back_up(scene);
        submit_for(sim, 1, more, LAUNCHED);
        ck_assert(runs_only_on(sim, 1, "a.service"));
        restore(scene, future);
        if (*more)
                mark_unconfirmed(sim, 0);
        return sim;
}

/* A request in the restored store, with content for machine 0. */
static void request_again(Scene *scene, const char *more, JobState desired) {
        Sim *sim = &scene->sim;

        rig_set_unit(&sim->rig, "a.service", text_for(sim, 0, more), desired,
                     scene->epoch * REGISTRY_EPOCH_REVISIONS + (uint64_t)rig_revision(&sim->rig) +
                             1);
        rig_run_ms(&sim->rig, 60000);
}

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

static void follow_all(Sim *sim, size_t first) {
        for (size_t k = 0; k < MACHINES; k++) {
                follow(sim, (first + k) % MACHINES);
                rig_run_ms(&sim->rig, 10000);
        }
        rig_run_ms(&sim->rig, 100000);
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

int main(void) {
        const TTest *const tests[] = {
                test_a_unit_that_has_moved_keeps_its_process,
                test_a_copy_from_after_the_restore_gives_way,
                test_a_stop_since_the_restore_reaches_a_late_follower,
                test_a_later_unit_differs_until_its_next_request,
                test_a_later_unit_that_is_destroyed_during_a_gap_stops,
                test_a_later_unit_that_is_stopped_by_hand_is_unloaded,
                test_later_content_differs_in_a_higher_epoch,
                test_a_unit_stays_with_the_data_that_has_moved,
                test_no_copy_starts_on_older_data_until_it_is_requested,
                test_data_that_has_not_moved_is_confirmed_for_good,
                test_the_newest_data_wins_whatever_the_backup_knows,
                test_a_copy_that_is_not_listed_is_not_newer_without_a_restore,
                test_a_machine_from_another_cluster_claims_no_unit_of_the_same_name,
                test_an_update_does_not_choose_the_older_data,
                test_a_unit_that_the_backup_lacks_returns_to_its_data,
                test_a_unit_that_the_backup_lacks_does_not_lose_its_data_unnoticed,
                test_the_newest_copy_is_recorded_after_each_restore,
                test_an_idle_unit_with_data_does_not_hold_up_exclusive_units,
                test_a_unit_that_was_found_takes_new_content_without_a_stop,
                test_the_last_of_two_moves_wins,
                test_a_newer_copy_keeps_running_if_the_older_one_has_had_a_request,
                test_newer_content_outlasts_two_restores_of_either_kind,
                test_a_late_machine_does_not_undo_a_later_choice_of_data,
                test_data_of_a_unit_that_the_backup_has_as_inactive_stays,
                test_a_unit_stays_where_the_backup_does_not_allow_it_until_a_request,
                test_a_copy_of_a_global_unit_stays_until_a_request,
                test_an_idle_service_keeps_its_later_content,
                test_a_job_that_ran_after_the_backup_is_not_repeated,
                test_exclusive_units_wait_for_every_machine,
                test_a_machine_has_followed_once_its_exclusive_units_have_stopped,
                test_a_store_of_a_lower_epoch_is_not_believed,
                test_a_running_daemon_does_not_change_its_epoch,
        };

        return tests_run("sim epochs", tests, ELEMENTSOF(tests));
}
