/* SPDX-License-Identifier: Apache-2.0 */

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "agent/member/lease-file.h"
#include "tests/unit/agent/fixture.h"
#include "tests/unit/fault.h"

/* A machine's identity: other machines with its ID, the same machine after a reboot, and a machine
 * that had another ID or cluster before. Nothing in a record's content identifies a machine: all
 * machines here share one address, and machines made from one image also share the host name. */

static const char plain[] = "[Service]\nExecStart=/bin/true\n";
static const char other_key[] = "machine/11111111111111111111111111111111";
static const JobState LAUNCHED = JOB_STATE_LAUNCHED;

/* Make machine 1 a copy of machine 0, except for /run. */
static void make_clone(Sim *sim) {
        SimMachine *clone = &sim->machines[1];

        sim_power_off(sim, 1);
        rig_run_ms(&sim->rig, 2 * SIM_TTL_S * 1000);
        memcpy(clone->id, sim->machines[0].id, sizeof(clone->id));
        memcpy(clone->hostname, sim->machines[0].hostname, sizeof(clone->hostname));
}

static bool is_member(const Sim *sim, size_t i) {
        return membership_lease(sim->machines[i].membership) != 0;
}

/* An identical clone stays out and runs nothing as long as the first machine exists. */
START_TEST(test_clone) {
        unsigned n_changes;
        Sim sim;

        sim_init(&sim, 1, 2, true);
        make_clone(&sim);
        set_row(&sim, "a.service", plain, LAUNCHED, 1);
        n_changes = sim.machines[0].n_changes;
        sim_start(&sim, 1);
        for (unsigned ms = 0; ms < 60000; ms += 10) {
                rig_run_ms(&sim.rig, 10);
                ck_assert(is_member(&sim, 0));
                ck_assert(!is_member(&sim, 1));
        }
        ck_assert_ptr_nonnull(membership_id_conflict(sim.machines[1].membership));
        ck_assert(membership_is_clone(sim.machines[1].membership));
        ck_assert(!membership_is_clone(sim.machines[0].membership));
        ck_assert_uint_eq(sim.machines[0].n_changes, n_changes);
        ck_assert_uint_eq(sim.machines[1].n_changes, 0);

        sim_power_off(&sim, 0);
        rig_run_ms(&sim.rig, (SIM_TTL_S + 5) * 1000);
        ck_assert(is_member(&sim, 1));
        ck_assert_ptr_null(membership_id_conflict(sim.machines[1].membership));
        sim_done(&sim);
}
END_TEST

/* A machine counts as a clone only if the other has renewed its lease since the refusal. That is not
 * proven by time in which this machine could not see the record. */
START_TEST(test_refused_by_a_lease_that_expires) {
        for (int is_cut = 0; is_cut < 2; is_cut++) {
                Sim sim;

                sim_init(&sim, 1, 2, true);
                make_clone(&sim);
                sim_start(&sim, 1);
                while (!membership_id_conflict(sim.machines[1].membership))
                        rig_run_ms(&sim.rig, 10);
                sim_power_off(&sim, 0);
                sim_cut(&sim, 1, is_cut);
                for (unsigned ms = 0; ms < 120000; ms += 10) {
                        if (ms == 60000)
                                sim_cut(&sim, 1, false);
                        rig_run_ms(&sim.rig, 10);
                        ck_assert(!membership_is_clone(sim.machines[1].membership));
                }
                ck_assert(is_member(&sim, 1));
                sim_done(&sim);
        }
}
END_TEST

/* If clones start at the same time, one becomes a member, whatever records existed before. */
START_TEST(test_clones_at_once) {
        for (uint64_t seed = 0; seed < 20; seed++) {
                Sim sim;

                sim_init(&sim, seed, 2, true);
                make_clone(&sim);
                if (seed % 2)
                        sim_power_off(&sim, 0);
                else
                        sim_stop(&sim, 0);
                sim_start(&sim, seed % 4 < 2);
                sim_start(&sim, seed % 4 >= 2);
                for (unsigned ms = 0; ms < 30000; ms += 10) {
                        rig_run_ms(&sim.rig, 10);
                        ck_assert(!is_member(&sim, 0) || !is_member(&sim, 1));
                }
                ck_assert(is_member(&sim, 0) || is_member(&sim, 1));
                sim_done(&sim);
        }
}
END_TEST

/* A member that reacts late to a claim of its ID gets the ID back. */
START_TEST(test_late_word) {
        Sim sim;

        sim_init(&sim, 1, 2, true);
        make_clone(&sim);
        sim_cut(&sim, 0, true);
        sim_start(&sim, 1);
        rig_run_ms(&sim.rig, 5000);
        ck_assert(is_member(&sim, 1));
        sim_cut(&sim, 0, false);
        rig_run_ms(&sim.rig, 10000);
        ck_assert(is_member(&sim, 0));
        ck_assert(!is_member(&sim, 1));
        rig_run_ms(&sim.rig, 2 * SIM_TTL_S * 1000);
        ck_assert(membership_is_clone(sim.machines[1].membership));
        sim_done(&sim);
}
END_TEST

/* A member whose place was taken while it was cut off does not count as a clone. */
START_TEST(test_former_member_is_no_clone) {
        Sim sim;

        sim_init(&sim, 1, 2, true);
        make_clone(&sim);
        sim_cut(&sim, 0, true);
        sim_start(&sim, 1);
        rig_run_ms(&sim.rig, 4 * SIM_TTL_S * 1000);
        sim_cut(&sim, 0, false);
        rig_run_ms(&sim.rig, 4 * SIM_TTL_S * 1000);
        ck_assert_ptr_nonnull(membership_id_conflict(sim.machines[0].membership));
        ck_assert(!membership_is_clone(sim.machines[0].membership));
        sim_done(&sim);
}
END_TEST

/* Nor does one that has once given way to a late reaction, and has had the ID to itself since. */
START_TEST(test_giving_way_is_forgotten) {
        Sim sim;

        sim_init(&sim, 1, 2, true);
        make_clone(&sim);
        sim_cut(&sim, 0, true);
        sim_start(&sim, 1);
        rig_run_ms(&sim.rig, 5000);
        sim_cut(&sim, 0, false);
        rig_run_ms(&sim.rig, 10000);
        ck_assert(!is_member(&sim, 1));
        sim_power_off(&sim, 0);
        rig_run_ms(&sim.rig, 2 * SIM_TTL_S * 1000);
        ck_assert(is_member(&sim, 1));

        sim_cut(&sim, 1, true);
        rig_run_ms(&sim.rig, 2 * SIM_TTL_S * 1000);
        sim_start(&sim, 0);
        rig_run_ms(&sim.rig, 5000);
        sim_cut(&sim, 1, false);
        rig_run_ms(&sim.rig, 4 * SIM_TTL_S * 1000);
        ck_assert_ptr_nonnull(membership_id_conflict(sim.machines[1].membership));
        ck_assert(!membership_is_clone(sim.machines[1].membership));
        sim_done(&sim);
}
END_TEST

/* An Exclusive unit that another machine with our ID may still be stopping starts here only after
 * it has stopped there. One that no machine had starts at once. */
START_TEST(test_exclusive_of_a_clone) {
        static const char text[] = "[Service]\nExecStart=/bin/true\nTimeoutStopSec=5\n"
                                   "[X-Fleet]\nExclusive=true\n[X-Fake]\nStopDelayMs=15000\n";
        bool was_running = false;
        Sim sim;

        sim_init(&sim, 1, 3, false);
        make_clone(&sim);
        sim_submit(&sim, "a.service", text, LAUNCHED);
        sim_wait_copies(&sim, "a.service", 1, 5000);
        if (!fake_machine_unit_is_active(sim.machines[0].fake, "a.service")) {
                sim_power_off(&sim, 2);
                sim_wait_copies(&sim, "a.service", 1, 120000);
                ck_assert(fake_machine_unit_is_active(sim.machines[0].fake, "a.service"));
        }

        sim_cut(&sim, 0, true);
        sim_start(&sim, 1);
        for (unsigned ms = 0; ms < 120000; ms += 10) {
                rig_run_ms(&sim.rig, 10);
                ck_assert_uint_le(sim_running(&sim, "a.service"), 1);
                was_running |= fake_machine_unit_is_active(sim.machines[1].fake, "a.service");
        }
        ck_assert(was_running);
        sim_done(&sim);
}
END_TEST

/* A machine that reboots within a TTL keeps its identity even with a new host name and address. */
START_TEST(test_other_name_after_a_boot) {
        Sim sim;

        set_up(&sim);
        set_row(&sim, "a.service", plain, LAUNCHED, 1);
        sim_power_off(&sim, 0);
        (void)snprintf(sim.machines[0].hostname, sizeof(sim.machines[0].hostname), "renamed");
        sim_start(&sim, 0);
        rig_run_ms(&sim.rig, 5000);
        ck_assert(is_active(&sim, "a.service"));
        ck_assert_ptr_nonnull(
                strstr(rig_get(&sim.rig, "machine/00000000000000000000000000000000"), "renamed"));
        sim_done(&sim);
}
END_TEST

/* With a new machine ID, the old one disappears at once. Running units stay where they are, in the
 * new placement. */
START_TEST(test_new_id) {
        unsigned n_changes;
        Sim sim;

        sim_init(&sim, 1, 2, false);
        sim_stop(&sim, 0);
        rig_run_ms(&sim.rig, 2 * SIM_TTL_S * 1000);
        sim_submit(&sim, "a.service", plain, LAUNCHED);
        sim_wait_copies(&sim, "a.service", 1, 5000);
        rig_run_ms(&sim.rig, STEP_MS);
        n_changes = sim.machines[1].n_changes;

        sim_stop(&sim, 1);
        memset(sim.machines[1].id, 'a', 32);
        sim_start(&sim, 1);
        rig_run_ms(&sim.rig, STEP_MS);
        ck_assert(!rig_has(&sim.rig, other_key));
        ck_assert(is_member(&sim, 1));
        rig_run_ms(&sim.rig, 60000);
        ck_assert_uint_eq(sim_copies(&sim, "a.service"), 1);
        ck_assert_uint_eq(sim.machines[1].n_changes, n_changes);
        sim_done(&sim);
}
END_TEST

/* The same after so long a time that the old lease has ended. */
START_TEST(test_new_id_after_a_long_time) {
        Sim sim;

        sim_init(&sim, 1, 2, false);
        rig_run_ms(&sim.rig, STEP_MS);
        sim_stop(&sim, 1);
        rig_run_ms(&sim.rig, 3 * SIM_TTL_S * 1000);
        ck_assert(!rig_has(&sim.rig, other_key));
        memset(sim.machines[1].id, 'a', 32);
        sim_start(&sim, 1);
        rig_run_ms(&sim.rig, STEP_MS);
        ck_assert(is_member(&sim, 1));
        sim_done(&sim);
}
END_TEST

/* Exclusive units move to the new ID without waiting for their stop timeout under the old one, and
 * none runs twice. */
START_TEST(test_new_id_with_exclusive_units) {
        static const char text[] = "[Service]\nExecStart=/bin/true\n[X-Fleet]\nExclusive=true\n";
        char name[32];
        Sim sim;

        sim_init(&sim, 1, 3, false);
        for (unsigned i = 0; i < 50; i++) {
                (void)snprintf(name, sizeof(name), "x%u.service", i);
                sim_submit(&sim, name, text, LAUNCHED);
        }
        rig_run_ms(&sim.rig, 20000);
        sim_stop(&sim, 1);
        memset(sim.machines[1].id, 'a', 32);
        sim_start(&sim, 1);
        for (unsigned ms = 0; ms < 20000; ms += 10) {
                rig_run_ms(&sim.rig, 10);
                for (unsigned i = 0; i < 50; i++) {
                        (void)snprintf(name, sizeof(name), "x%u.service", i);
                        ck_assert_uint_le(sim_running(&sim, name), 1);
                        ck_assert(ms < 10000 || sim_copies(&sim, name) == 1);
                }
        }
        sim_done(&sim);
}
END_TEST

/* The lease file of an earlier run is valid only for the same machine in the same cluster. A file
 * with only the lease ID comes from an earlier version. */
START_TEST(test_lease_file) {
        static const struct {
                const char *text;
                int64_t lease;
                bool is_foreign;
        } rows[] = {
                { "5a\nm\n/fleet/\n", 0x5a, false },
                { "5a\n", 0x5a, false },
                { "5a", 0x5a, false },
                { "5a\nother\n/fleet/\n", 0x5a, true },
                { "5a\nm\n/staging/\n", 0x5a, true },
                { "5a\nm\n", 0x5a, true },
                { "", 0, false },
                { "nonsense\nm\n/fleet/\n", 0, false },
                { "0\nm\n/fleet/\n", 0, false },
                { "-5a\nm\n/fleet/\n", 0, false },
        };
        char path[] = "/tmp/fleet-lease-XXXXXX";
        int fd = mkstemp(path);
        EarlierRun run;

        ck_assert_int_ge(fd, 0);
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                ck_assert_int_eq(ftruncate(fd, 0), 0);
                ck_assert_int_eq(pwrite(fd, rows[i].text, strlen(rows[i].text), 0),
                                 (ssize_t)strlen(rows[i].text));
                run = lease_file_read(path, "m", "/fleet/");
                ck_assert_int_eq(run.lease, rows[i].lease);
                ck_assert_int_eq(run.is_foreign, rows[i].is_foreign);
        }
        (void)close(fd);

        ck_assert_int_eq(lease_file_write(path, INT64_MAX, "m", "/fleet/"), 0);
        run = lease_file_read(path, "m", "/fleet/");
        ck_assert_int_eq(run.lease, INT64_MAX);
        ck_assert(!run.is_foreign);
        ck_assert_int_eq(unlink(path), 0);
        ck_assert_int_eq(lease_file_read(path, "m", "/fleet/").lease, 0);
        ck_assert_int_eq(lease_file_write("/nonexistent/lease", 1, "m", "/"), -ENOENT);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_clone,
                test_refused_by_a_lease_that_expires,
                test_clones_at_once,
                test_late_word,
                test_former_member_is_no_clone,
                test_giving_way_is_forgotten,
                test_exclusive_of_a_clone,
                test_new_id,
                test_new_id_after_a_long_time,
                test_new_id_with_exclusive_units,
                test_lease_file,
                test_other_name_after_a_boot,
        };

        return tests_run("identity", tests, ELEMENTSOF(tests));
}
