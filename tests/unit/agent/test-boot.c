/* SPDX-License-Identifier: Apache-2.0 */

/* The agent keeps its schedule on disk, and boots from it. The simulator's stories cover the rest. */

#include <string.h>

#include "agent/boot/copy.h"
#include "lib/model/readiness.h"
#include "tests/unit/agent/fixture.h"
#include "tests/unit/fault.h"

enum { WRITE_MS = 5000, BOOT_MS = (SIM_TTL_S + 1) * 1000, BACK_MS = 60000, HOUR_MS = 3600000 };

static const char text[] = "[Service]\nUser=a\n", other_text[] = "[Service]\nUser=b\n";

static void set_up_with_disk(Sim *sim) {
        set_up(sim);
        sim_stop(sim, 0);
        sim_keep_schedule(sim, 0);
        sim_start(sim, 0);
        set_row(sim, "a.service", text, JOB_STATE_LAUNCHED, 1);
        rig_run_ms(&sim->rig, WRITE_MS);
}

static bool disk_has(const Sim *sim, const char *part) {
        const SimDisk *disk = &sim->machines[0].disk;

        return disk->has_file && memmem(disk->file.data, disk->file.n_bytes, part, strlen(part));
}

static void boot_alone(Sim *sim) {
        sim_power_off(sim, 0);
        sim_start(sim, 0);
        sim_cut(sim, 0, true);
        rig_run_ms(&sim->rig, BOOT_MS);
}

static void reconnect(Sim *sim) {
        sim_cut(sim, 0, false);
        rig_run_ms(&sim->rig, BACK_MS);
}

START_TEST(test_requests_made_meanwhile_follow_a_boot_without_the_store) {
        Sim sim;

        set_up_with_disk(&sim);
        set_row(&sim, "same.service", text, JOB_STATE_LAUNCHED, 1);
        set_row(&sim, "ended.service", text, JOB_STATE_LAUNCHED, 1);
        set_row(&sim, "gone.service", text, JOB_STATE_LAUNCHED, 1);
        rig_run_ms(&sim.rig, WRITE_MS);
        boot_alone(&sim);
        ck_assert(is_active(&sim, "gone.service"));

        fake_machine_unit_exit(sim.machines[0].fake, "ended.service", true);
        set_row_with(&sim, "a.service", text, JOB_STATE_LAUNCHED, 2, "\"restart\":2,");
        sim_remove_row(&sim, 0, "gone.service");
        reconnect(&sim);
        ck_assert_uint_eq(n_starts(&sim, "a.service"), 2);
        ck_assert_uint_eq(n_starts(&sim, "same.service"), 1);
        ck_assert_uint_eq(n_starts(&sim, "ended.service"), 1);
        ck_assert(!is_active(&sim, "gone.service") && !disk_has(&sim, "gone.service"));
        sim_done(&sim);
}
END_TEST

/* It lists the schedule, and grants no lease. */
START_TEST(test_a_full_store_keeps_no_unit_down) {
        Sim sim;

        set_up_with_disk(&sim);
        set_row(&sim, "gone.service", text, JOB_STATE_LAUNCHED, 1);
        rig_run_ms(&sim.rig, WRITE_MS);
        sim_power_off(&sim, 0);
        sim_remove_row(&sim, 0, "gone.service");
        memory_store_set_full(sim.rig.memory, true);
        sim_start(&sim, 0);
        rig_run_ms(&sim.rig, BOOT_MS);
        ck_assert(is_active(&sim, "a.service"));
        ck_assert(!is_active(&sim, "gone.service"));

        memory_store_set_full(sim.rig.memory, false);
        rig_run_ms(&sim.rig, BACK_MS);
        ck_assert_uint_eq(n_starts(&sim, "a.service"), 1);
        ck_assert_ptr_nonnull(strstr(sim_state(&sim, 0, "a.service"), "\"active\":\"active\""));
        sim_done(&sim);
}
END_TEST

START_TEST(test_wait_for_another_machine_ends_without_the_store) {
        Sim sim;

        set_up_with_disk(&sim);
        rig_set_unit(&sim.rig, "far.service", text, JOB_STATE_LAUNCHED, 1);
        set_row(&sim, "b.service", "[X-Fleet]\nWaitFor=far.service\n", JOB_STATE_LAUNCHED, 1);
        set_row_with(&sim, "new.service", "[X-Fleet]\nWaitFor=b.service none.service\n",
                     JOB_STATE_LAUNCHED, 1, "\"waitFor\":true,");
        rig_run_ms(&sim.rig, WRITE_MS);
        ck_assert(is_active(&sim, "b.service"));

        boot_alone(&sim);
        rig_run_ms(&sim.rig, (WAIT_FOR_LIMIT_S - 5) * 1000);
        ck_assert(!is_active(&sim, "b.service"));
        rig_run_ms(&sim.rig, 10000);
        ck_assert(is_active(&sim, "b.service"));
        rig_run_ms(&sim.rig, HOUR_MS);
        ck_assert(!is_active(&sim, "new.service"));
        sim_done(&sim);
}
END_TEST

START_TEST(test_after_does_not_wait_for_a_job_without_the_store) {
        Sim sim;

        set_up_with_disk(&sim);
        set_row(&sim, "job.service", "[Service]\nType=oneshot\n", JOB_STATE_LAUNCHED, 1);
        set_row(&sim, "web.service", "[Unit]\nAfter=job.service\n", JOB_STATE_LAUNCHED, 1);
        rig_run_ms(&sim.rig, WRITE_MS);
        boot_alone(&sim);
        ck_assert(is_active(&sim, "web.service"));
        sim_done(&sim);
}
END_TEST

START_TEST(test_a_unit_stays_on_disk_until_it_is_handed_over) {
        Sim sim;

        set_up_with_disk(&sim);
        rig_set(&sim.rig, "placement/a.service", "{\"generation\":1,\"machine\":\"other\"}");
        sim_remove_row(&sim, 0, "a.service");
        rig_run_ms(&sim.rig, WRITE_MS);
        ck_assert(is_active(&sim, "a.service") && disk_has(&sim, "a.service"));

        rig_remove(&sim.rig, "placement/a.service");
        rig_run_ms(&sim.rig, BACK_MS);
        ck_assert(!disk_has(&sim, "a.service") && !disk_has(&sim, text));
        sim_done(&sim);
}
END_TEST

/* systemd has stopped the units before the leader answers. */
START_TEST(test_a_shutdown_keeps_what_the_leader_has_not_moved) {
        Sim sim;

        set_up_with_disk(&sim);
        set_row(&sim, "moved.service", other_text, JOB_STATE_LAUNCHED, 1);
        rig_run_ms(&sim.rig, WRITE_MS);
        fake_machine_unit_stop(sim.machines[0].fake, "a.service");
        fake_machine_unit_stop(sim.machines[0].fake, "moved.service");
        agent_expect_shutdown(sim.machines[0].agent);
        sim_leave(&sim, 0);
        rig_run_ms(&sim.rig, STEP_MS);
        ck_assert(!sim.machines[0].has_left);

        sim_remove_row(&sim, 0, "moved.service");
        put_row(&sim, "a.service", text, JOB_STATE_LAUNCHED, 1, "\"leaving\":true,");
        rig_run_ms(&sim.rig, 20);
        ck_assert(sim.machines[0].has_left);
        sim_stop(&sim, 0);
        boot_alone(&sim);
        ck_assert(is_active(&sim, "a.service") && !is_active(&sim, "moved.service"));
        sim_done(&sim);
}
END_TEST

START_TEST(test_a_removed_machine_starts_nothing_from_its_disk) {
        Sim sim;

        set_up_with_disk(&sim);
        sim_power_off(&sim, 0);
        sim_start(&sim, 0);
        sim_cut(&sim, 0, true);
        agent_delete_copy(sim.machines[0].agent);
        rig_run_ms(&sim.rig, BOOT_MS);
        ck_assert(!is_active(&sim, "a.service") && !sim.machines[0].disk.has_file);
        sim_done(&sim);
}
END_TEST

START_TEST(test_the_contact_with_the_store_is_noted_hourly) {
        const int64_t age_us = (int64_t)(SIM_MAX_AGE_S - 1800) * (int64_t)US_PER_S;
        Sim sim;

        set_up_with_disk(&sim);
        sim.machines[0].disk.has_file = false;
        rig_run_ms(&sim.rig, HOUR_MS - BACK_MS);
        ck_assert(!sim.machines[0].disk.has_file);
        rig_run_ms(&sim.rig, 2 * BACK_MS);
        sim.rig.env.wall_offset_us += age_us;
        boot_alone(&sim);
        ck_assert(is_active(&sim, "a.service"));

        /* A run without the store is no contact. */
        rig_run_ms(&sim.rig, HOUR_MS);
        boot_alone(&sim);
        ck_assert(!is_active(&sim, "a.service"));
        sim_done(&sim);
}
END_TEST

START_TEST(test_an_idle_machine_rewrites_its_schedule_every_six_hours) {
        _cleanup_(buf_done) Buf before = buf_make(COPY_MAX_BYTES);
        Sim sim;
        const Buf *file = &sim.machines[0].disk.file;

        set_up_with_disk(&sim);
        ck_assert_int_eq(buf_append(&before, file->data, file->n_bytes), 0);
        sim.rig.env.wall_offset_us += 5LL * HOUR_MS * US_PER_MS;
        rig_run_ms(&sim.rig, BACK_MS);
        ck_assert_mem_eq(file->data, before.data, before.n_bytes);
        sim.rig.env.wall_offset_us += 1LL * HOUR_MS * US_PER_MS;
        rig_run_ms(&sim.rig, BACK_MS);
        ck_assert_mem_ne(file->data, before.data, before.n_bytes);
        sim_done(&sim);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_requests_made_meanwhile_follow_a_boot_without_the_store,
                test_a_full_store_keeps_no_unit_down,
                test_wait_for_another_machine_ends_without_the_store,
                test_after_does_not_wait_for_a_job_without_the_store,
                test_a_unit_stays_on_disk_until_it_is_handed_over,
                test_a_shutdown_keeps_what_the_leader_has_not_moved,
                test_a_removed_machine_starts_nothing_from_its_disk,
                test_the_contact_with_the_store_is_noted_hourly,
                test_an_idle_machine_rewrites_its_schedule_every_six_hours,
        };

        return tests_run("agent boot", tests, ELEMENTSOF(tests));
}
