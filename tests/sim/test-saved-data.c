/* SPDX-License-Identifier: Apache-2.0 */

/* What a restored store learns from machines that no longer have a unit, but have saved its record. */

#include <stdio.h>

#include "agent/queries.h"
#include "agent/restore/saved-data.h"
#include "tests/sim/scene.h"
#include "tests/unit/fault.h"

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
        ck_assert_int_eq(buf_append_string(&disk->file, "b.service current 1 2 3 4 0 {\nc.serv"),
                         0);
        restore(&scene, future);

        (void)snprintf(key, sizeof(key), "awaited/%s", sim->machines[1].id);
        sim_start(sim, 1);
        store_memory_set_faults(sim->rig.stores[sim->machines[1].client],
                                &(StoreFaults){ .latency_us = 10 * US_PER_MS });
        for (unsigned ms = 0; membership_lease(sim->machines[1].membership) == 0; ms++) {
                ck_assert_uint_lt(ms, 100000);
                rig_run_ms(&sim->rig, 1);
        }
        memory_store_set_full(sim->rig.memory, true);
        rig_run_ms(&sim->rig, 10000);
        ck_assert(rig_has(&sim->rig, key) && !rig_has(&sim->rig, "data/a.service"));
        memory_store_set_full(sim->rig.memory, false);
        for (unsigned ms = 0; rig_has(&sim->rig, key); ms++) {
                ck_assert_uint_lt(ms, 100000);
                rig_run_ms(&sim->rig, 1);
        }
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

/* In the snapshot it is unloaded. Later it has begun again on machine 0, and has moved from there. */
START_TEST(test_the_first_request_does_not_start_a_unit_on_data_that_it_has_left) {
        Scene scene;
        Sim *sim = create_before_backup(&scene);

        apply(&scene, "a.service", with_folder, JOB_STATE_INACTIVE);
        back_up(&scene);
        sim_destroy(sim, "a.service");
        rig_run_ms(&sim->rig, 60000);
        rig_remove(&sim->rig, "data/a.service");
        submit_for(sim, 0, "DataPath=/srv/a\n", LAUNCHED);
        submit_for(sim, 1, "DataPath=/srv/a\n", LAUNCHED);
        sim_power_off(sim, 1);
        restore(&scene, 0);
        follow(sim, 0);
        for (unsigned k = 0; k < 200; k++) /* the revision passes the lost ones */
                await_machine(sim, 2, true);
        apply(&scene, "a.service", with_folder, LAUNCHED);
        mark_with_backup(&scene); /* any write will do */
        sim_power_off(sim, 0);
        follow(sim, 0);
        rig_run_ms(&sim->rig, 60000);
        ck_assert_uint_eq(sim_running(sim, "a.service"), 0);
        ck_assert(says(sim, 0, "a.service", "newer data may be on another machine"));
        apply(&scene, "a.service", with_folder, LAUNCHED);
        ck_assert(runs_only_on(sim, 0, "a.service"));
        scene_done(&scene);
}
END_TEST

/* The first restore is of etcd, so the assignment has no mark. The machine only holds it back, and must
 * not confirm it after the second. */
START_TEST(test_a_unit_that_waits_for_its_data_still_does_after_another_restore) {
        for (uint64_t epoch = 0; epoch <= future; epoch += future) {
                Scene scene;
                Sim *sim = create_before_backup(&scene);
                unsigned n_starts;

                submit_for(sim, 1, "DataPath=/srv/a\n", LAUNCHED);
                rig_run_ms(&sim->rig, 60000);
                sim_power_off(sim, 1);
                n_starts = starts(sim, 0, "a.service");
                restore(&scene, 0);
                follow(sim, 0);
                ck_assert(says(sim, 0, "a.service", "newer data may be on another machine"));
                restore(&scene, epoch);
                mark_unconfirmed(sim, 0);
                follow(sim, 0);
                rig_run_ms(&sim->rig, 60000);
                ck_assert(says(sim, 0, "a.service", "newer data may be on another machine"));
                ck_assert_uint_eq(starts(sim, 0, "a.service"), n_starts);
                follow(sim, 1);
                rig_run_ms(&sim->rig, 100000);
                ck_assert(runs_only_on(sim, 1, "a.service"));
                scene_done(&scene);
        }
}
END_TEST

/* An Exclusive unit is off the host during a restore, so only its link shows that it was there. */
START_TEST(test_a_unit_that_a_request_has_started_on_its_former_data_is_confirmed_there) {
        static const char more[] = "DataPath=/srv/a\nExclusive=true\n";
        Scene scene;
        Sim *sim = scene_init(&scene);

        follow(sim, 1);
        submit_for(sim, 0, more, LAUNCHED);
        back_up(&scene);
        submit_for(sim, 1, more, LAUNCHED);
        rig_run_ms(&sim->rig, 60000);
        sim_power_off(sim, 1);
        restore(&scene, 0);
        await_machine(sim, 1, false);
        await_machine(sim, 2, false);
        follow(sim, 0);
        request_again(&scene, more, LAUNCHED);
        ck_assert(runs_only_on(sim, 0, "a.service"));
        back_up(&scene);
        sim_cut(sim, 0, true);
        rig_run_ms(&sim->rig, 60000);
        restore(&scene, future);
        mark_unconfirmed(sim, 0);
        await_machine(sim, 1, false);
        await_machine(sim, 2, false);
        follow(sim, 0);
        rig_run_ms(&sim->rig, 100000);
        ck_assert(runs_only_on(sim, 0, "a.service"));
        scene_done(&scene);
}
END_TEST

/* The program fails at its end if any allocation is left. */
START_TEST(test_a_daemon_that_exits_while_it_confirms_data_frees_its_list) {
        Scene scene;
        Sim *sim = create_before_backup(&scene);

        restore(&scene, 0);
        mark_unconfirmed(sim, 0);
        sim->machines[0].is_engine_disabled = true; /* so that no leader answers */
        follow(sim, 0);
        ck_assert_uint_eq(agent_found(sim->machines[0].agent)->n_entries, 1);
        scene_done(&scene);
}
END_TEST

START_TEST(test_a_new_unit_in_an_emptied_store_does_not_wait_for_data_that_has_left) {
        Scene scene;
        Sim *sim = scene_init(&scene);

        back_up(&scene);
        for (unsigned k = 0; k < 200; k++)
                await_machine(sim, 2, k % 2 == 0);
        apply(&scene, "a.service", with_folder, LAUNCHED);
        sim_destroy(sim, "a.service");
        rig_run_ms(&sim->rig, 60000);
        rig_remove(&sim->rig, "data/a.service");
        restore(&scene, 0);
        follow(sim, 0);
        apply(&scene, "a.service", with_folder, LAUNCHED);
        ck_assert(runs_only_on(sim, 0, "a.service"));
        scene_done(&scene);
}
END_TEST

static void set_request_time(Sim *sim, unsigned at_s) {
        char json[256];

        (void)snprintf(json, sizeof(json), "{\"at\":%u,%s", at_s,
                       rig_get(&sim->rig, "unit/a.service") + 1);
        rig_set(&sim->rig, "unit/a.service", json);
}

/* The restored etcd gives the request a generation and a revision that machine 1 has seen pass. */
START_TEST(test_a_late_machine_knows_a_later_request_by_its_time) {
        Scene scene;
        Sim *sim = create_before_backup(&scene);
        _cleanup_(freep) char *request = strdup(rig_get(&sim->rig, "unit/a.service"));

        for (unsigned k = 0; k < 200; k++)
                await_machine(sim, 2, k % 2 == 0);
        set_request_time(sim, 100);
        sim_cut(sim, 0, true);
        switch_data(sim, 0, 1);
        rig_run_ms(&sim->rig, 2000);
        sim_power_off(sim, 1);
        restore(&scene, 0);
        ck_assert_str_eq(rig_get(&sim->rig, "unit/a.service"), request);
        set_request_time(sim, 101);
        follow_all(sim, 0);
        ck_assert(runs_only_on(sim, 0, "a.service"));
        ck_assert(record_has(sim, "a.service", "\"diverged\":true"));
        scene_done(&scene);
}
END_TEST

START_TEST(test_a_unit_whose_data_was_forgotten_starts_after_a_restart_of_fleetd) {
        Scene scene;
        Sim *sim = create_before_backup(&scene);
        char json[512];

        apply(&scene, "a.service", with_folder, JOB_STATE_INACTIVE);
        (void)snprintf(json, sizeof(json), "{\"forgotten\":true,%s",
                       rig_get(&sim->rig, "data/a.service") + 1);
        rig_set(&sim->rig, "data/a.service", json);
        rig_run_ms(&sim->rig, 10000);
        ck_assert(!has_saved_record(sim, 0));
        sim_stop(sim, 0);
        follow(sim, 0);
        submit_for(sim, 0, "DataPath=/srv/a\n", LAUNCHED);
        ck_assert(runs_only_on(sim, 0, "a.service"));
        scene_done(&scene);
}
END_TEST

/* The unit has moved to machine 1 and back. The first snapshot is from before that, and the second, whose
 * records this test puts back by hand, from between the moves. */
START_TEST(test_a_later_snapshot_does_not_make_the_latest_data_stale) {
        Scene scene;
        Sim *sim = create_before_backup(&scene);
        char between[512];

        switch_data(sim, 0, 1);
        (void)snprintf(between, sizeof(between), "{\"switched\":true,%s",
                       rig_get(&sim->rig, "data/a.service") + 1);
        for (unsigned k = 0; k < 200; k++)
                await_machine(sim, 2, k % 2 == 0);
        switch_data(sim, 1, 0);
        restore(&scene, 0);
        follow_all(sim, 0);
        sim_stop(sim, 0);
        sim_stop(sim, 1);
        rig_set(&sim->rig, "data/a.service", between);
        follow(sim, 1);
        rig_run_ms(&sim->rig, 10000);
        follow(sim, 0);
        rig_run_ms(&sim->rig, 100000);
        ck_assert(runs_only_on(sim, 0, "a.service"));
        ck_assert(record_has(sim, "a.service", "\"diverged\":true"));
        scene_done(&scene);
}
END_TEST

/* Machine 1 has saved the data of a.service, or of its new name. Allocation `n` fails while it tells the
 * restored store. Returns whether it got that far. */
static bool tell_without_memory(bool is_renamed, size_t n) {
        const char *name = is_renamed ? "b.service" : "a.service";
        Scene scene;
        Sim *sim = create_after_backup(&scene);
        bool has_failed;

        if (is_renamed)
                back_up(&scene);
        suffer(&scene, is_renamed ? FATE_RENAMED : FATE_DESTROYED);
        sim_power_off(sim, 1);
        restore(&scene, future);
        follow(sim, 0);
        sim_start(sim, 1);
        fault_arm(n);
        rig_run_ms(&sim->rig, 1000);
        has_failed = fault_disarm();
        rig_run_ms(&sim->rig, 100000);
        ck_assert_msg(is_recorded_on(sim, name, 1), "%s, allocation %zu", name, n);
        ck_assert_msg(sim->machines[0].n_changes == 0, "%s, allocation %zu", name, n);
        scene_done(&scene);
        return has_failed;
}

START_TEST(test_a_machine_tells_of_its_data_whichever_allocation_fails) {
        for (unsigned is_renamed = 0; is_renamed < 2; is_renamed++) {
                size_t n = 0;

                while (tell_without_memory(is_renamed, n))
                        n++;
                ck_assert_uint_gt(n, 10);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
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
                test_the_first_request_does_not_start_a_unit_on_data_that_it_has_left,
                test_a_unit_that_waits_for_its_data_still_does_after_another_restore,
                test_a_unit_that_a_request_has_started_on_its_former_data_is_confirmed_there,
                test_a_daemon_that_exits_while_it_confirms_data_frees_its_list,
                test_a_new_unit_in_an_emptied_store_does_not_wait_for_data_that_has_left,
                test_a_late_machine_knows_a_later_request_by_its_time,
                test_a_unit_whose_data_was_forgotten_starts_after_a_restart_of_fleetd,
                test_a_later_snapshot_does_not_make_the_latest_data_stale,
                test_a_machine_tells_of_its_data_whichever_allocation_fails,
        };

        return tests_run("sim saved data", tests, ELEMENTSOF(tests));
}
