/* SPDX-License-Identifier: Apache-2.0 */

/* etcd is restored from a snapshot that is a few changes old, and other clients keep writing. A
 * machine that missed this finds a store with a higher revision than it has ever seen. Until its
 * daemon is restarted, its units keep running, ended ones stay ended, and it makes no decisions. */

#include <stdio.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "tests/sim/cluster.h"
#include "tests/unit/fault.h"

static const char on_0[] = "[X-Fleet]\nMachineID=00000000000000000000000000000000\n";
static const char on_1[] = "[X-Fleet]\nMachineID=11111111111111111111111111111111\n";
static const JobState LAUNCHED = JOB_STATE_LAUNCHED;

static unsigned n_says; /* log lines which say that etcd was restored */

static void sink(int, const LogSubject *, const char *text) {
        n_says += strstr(text, "etcd was emptied or restored") != NULL;
}

/* Makes two machines, each with a unit. */
static void set_up(Sim *sim) {
        sim_init(sim, 1, 2, false);
        rig_run_ms(&sim->rig, 1000);
        sim_submit(sim, "a0.service", on_0, LAUNCHED);
        sim_submit(sim, "a1.service", on_1, LAUNCHED);
        sim_wait_copies(sim, "a0.service", 1, 1000);
        sim_wait_copies(sim, "a1.service", 1, 1000);
        rig_run_ms(&sim->rig, 1000);
        n_says = 0;
        log_set_sink(sink);
        log_set_max_priority(LOG_ERR);
}

static void tear_down(Sim *sim) {
        log_set_max_priority(LOG_CRIT);
        log_set_sink(NULL);
        sim_done(sim);
}

/* Restores etcd to `revision`. The daemon of machine 1 is restarted, and other clients write until
 * every revision that was ever seen has been used again. */
static void restore(Sim *sim, int64_t revision) {
        int64_t seen = rig_revision(&sim->rig);

        for (size_t i = 0; i < sim->n_machines; i++)
                sim_cut(sim, i, true);
        rig_run_ms(&sim->rig, 1);
        ck_assert_int_eq(memory_store_roll_back(sim->rig.memory, revision), 0);
        sim_stop(sim, 1);
        sim_start(sim, 1);
        while (rig_revision(&sim->rig) <= seen + 10)
                sim_submit(sim, "other.service", on_1, JOB_STATE_INACTIVE);
}

static bool runs_on_0(const Sim *sim, const char *unit) {
        return fake_machine_unit_is_active(sim->machines[0].fake, unit);
}

/* A unit from after the snapshot keeps running if no daemon has decided otherwise, at once or long
 * after its machine's lease has expired. */
START_TEST(test_a_later_unit_runs_on) {
        for (unsigned away_ms = 1000; away_ms <= 100000; away_ms *= 10) {
                int64_t snapshot;
                Sim sim;

                set_up(&sim);
                snapshot = rig_revision(&sim.rig);
                sim_submit(&sim, "later.service", on_0, LAUNCHED);
                sim_wait_copies(&sim, "later.service", 1, 1000);
                rig_run_ms(&sim.rig, 1000);
                restore(&sim, snapshot);
                rig_run_ms(&sim.rig, away_ms);
                ck_assert_uint_eq(n_says, 0);

                sim_cut(&sim, 0, false);
                rig_run_ms(&sim.rig, 600000);
                ck_assert(runs_on_0(&sim, "later.service"));
                ck_assert(runs_on_0(&sim, "a0.service"));
                ck_assert_uint_eq(sim_copies(&sim, "a1.service"), 1);
                ck_assert_uint_eq(n_says, 1);

                sim_stop(&sim, 0);
                sim_start(&sim, 0);
                rig_run_ms(&sim.rig, 60000);
                ck_assert(!runs_on_0(&sim, "later.service"));
                ck_assert(runs_on_0(&sim, "a0.service"));
                ck_assert_uint_eq(fake_machine_unit_starts(sim.machines[0].fake, "a0.service"), 1);
                tear_down(&sim);
        }
}
END_TEST

/* A machine that knows that a unit was destroyed after the snapshot does not start it again. */
START_TEST(test_a_destroyed_unit_stays_away) {
        int64_t snapshot;
        Sim sim;

        set_up(&sim);
        sim_submit(&sim, "gone.service", on_0, LAUNCHED);
        sim_wait_copies(&sim, "gone.service", 1, 1000);
        rig_run_ms(&sim.rig, 1000);
        snapshot = rig_revision(&sim.rig);
        sim_destroy(&sim, "gone.service");
        sim_wait_copies(&sim, "gone.service", 0, 1000);
        rig_run_ms(&sim.rig, 1000);
        restore(&sim, snapshot);

        sim_cut(&sim, 0, false);
        rig_run_ms(&sim.rig, 600000);
        ck_assert_uint_eq(sim_copies(&sim, "gone.service"), 0);
        ck_assert_uint_eq(n_says, 1);
        tear_down(&sim);
}
END_TEST

static unsigned watched, n_written; /* by this client */

static void count(unsigned from, const StoreKv *, bool, void *) {
        n_written += from == watched;
}

/* The leader was elected before the snapshot: its record exists, on a living lease, so the store
 * would accept its writes. It writes nothing, and lets the lease end, so that the restarted machine leads. */
START_TEST(test_the_leader_writes_nothing) {
        int64_t snapshot;
        Sim sim;

        set_up(&sim);
        if (!engine_stats(sim.machines[0].engine).is_leader) {
                sim_stop(&sim, 1);
                rig_run_ms(&sim.rig, 60000);
                sim_start(&sim, 1);
                rig_run_ms(&sim.rig, 10000);
        }
        ck_assert(engine_stats(sim.machines[0].engine).is_leader);
        snapshot = rig_revision(&sim.rig);
        sim_submit(&sim, "later.service", on_0, LAUNCHED);
        sim_wait_copies(&sim, "later.service", 1, 1000);
        rig_run_ms(&sim.rig, 1000);
        restore(&sim, snapshot);

        watched = store_memory_number(sim.rig.stores[sim.machines[0].client]);
        n_written = 0;
        memory_store_set_observer(sim.rig.memory, count, NULL);
        sim_submit(&sim, "new.service", on_1, LAUNCHED);
        sim_cut(&sim, 0, false);
        rig_run_ms(&sim.rig, 60000);
        ck_assert_uint_eq(n_written, 0);
        ck_assert_uint_eq(n_says, 1);
        ck_assert(!engine_stats(sim.machines[0].engine).is_leader);
        ck_assert(runs_on_0(&sim, "later.service"));
        ck_assert(engine_stats(sim.machines[1].engine).is_leader);
        ck_assert_uint_eq(sim_copies(&sim, "new.service"), 1);

        memory_store_set_observer(sim.rig.memory, NULL, NULL);
        sim_stop(&sim, 0);
        sim_start(&sim, 0);
        sim_wait_copies(&sim, "new.service", 1, 60000);
        tear_down(&sim);
}
END_TEST

static const char *const units[] = { "a.service", "b.service", "c.service" };

static size_t count_copies(Sim *sim) {
        return sim_copies(sim, units[0]) + sim_copies(sim, units[1]) + sim_copies(sim, units[2]);
}

/* All machines stay out for long, and their leases end. Those that are restarted within a ttl keep their
 * units to themselves; one that is left out is lost, and its units get a second copy until it is back. */
START_TEST(test_machines_that_stay_out_are_lost) {
        for (size_t n_restarted = 3; n_restarted >= 2; n_restarted--) {
                int64_t snapshot;
                Sim sim;

                sim_init(&sim, 1, 3, false);
                rig_run_ms(&sim.rig, 1000);
                for (size_t u = 0; u < 3; u++) {
                        sim_submit(&sim, units[u], "[Service]\nExecStart=/a\n", LAUNCHED);
                        sim_wait_copies(&sim, units[u], 1, 1000);
                }
                rig_run_ms(&sim.rig, 1000);
                snapshot = rig_revision(&sim.rig);
                sim_submit(&sim, "other.service", on_1, JOB_STATE_INACTIVE);
                rig_run_ms(&sim.rig, SIM_TTL_S * 1000);
                for (size_t i = 0; i < 3; i++)
                        sim_cut(&sim, i, true);
                rig_run_ms(&sim.rig, 1);
                ck_assert_int_eq(memory_store_roll_back(sim.rig.memory, snapshot), 0);
                for (size_t i = 0; i < 3; i++)
                        sim_cut(&sim, i, false);
                rig_run_ms(&sim.rig, 600000);

                for (size_t i = 0; i < n_restarted; i++) {
                        ck_assert_uint_eq(count_copies(&sim), 3);
                        sim_stop(&sim, i);
                        sim_start(&sim, i);
                        rig_run_ms(&sim.rig, i == 0 ? 100 : SIM_TTL_S * 1000 - 200);
                }
                rig_run_ms(&sim.rig, 600000);
                ck_assert_uint_eq(count_copies(&sim), 3 + (3 - n_restarted));
                sim_done(&sim);
        }
}
END_TEST

/* Gives the row of a unit on machine 0, and waits for it to take effect. */
static void set_content(Sim *sim, const char *text, uint64_t generation) {
        sim_set_row(sim, 0, "web.service", text, LAUNCHED, generation);
        rig_run_ms(&sim->rig, 5000);
}

static void restart_daemon(Sim *sim) {
        sim_stop(sim, 0);
        sim_start(sim, 0);
        rig_run_ms(&sim->rig, 5000);
}

/* A row that goes back replaces nothing, however often the daemon is restarted. The next request does,
 * even with a generation that the lost history had passed. */
START_TEST(test_later_content_runs_until_the_next_request) {
        static const char old[] = "[Service]\nExecStart=/old\n",
                          new[] = "[Service]\nExecStart=/new\n";
        char folder[160], link[192];
        int64_t snapshot;
        Sim sim;

        sim_init(&sim, 1, 1, true);
        (void)snprintf(folder, sizeof(folder), "%s/requests", sim.directory);
        (void)snprintf(link, sizeof(link), "%s/web.service", folder);
        sim.machines[0].requests_path = folder;
        restart_daemon(&sim);
        /* In a cluster that has a past, revisions are far ahead of a unit's generations. */
        while (rig_revision(&sim.rig) < 100)
                sim_submit(&sim, "other.service", on_1, JOB_STATE_INACTIVE);
        set_content(&sim, old, 10);
        snapshot = rig_revision(&sim.rig);
        set_content(&sim, new, 20);

        sim_stop(&sim, 0);
        ck_assert_int_eq(memory_store_roll_back(sim.rig.memory, snapshot), 0);
        sim_start(&sim, 0);
        for (int i = 0; i < 2; i++) {
                rig_run_ms(&sim.rig, 5000);
                ck_assert_ptr_nonnull(strstr(sim_state(&sim, 0, "web.service"), "content differs"));
                ck_assert_uint_eq(fake_machine_unit_starts(sim.machines[0].fake, "web.service"), 2);
                restart_daemon(&sim);
        }

        set_content(&sim, old, 11);
        ck_assert_ptr_null(strstr(sim_state(&sim, 0, "web.service"), "content differs"));
        ck_assert_uint_eq(fake_machine_unit_starts(sim.machines[0].fake, "web.service"), 3);

        /* An earlier generation in a row that was written later is no restore. */
        set_content(&sim, old, 2);
        set_content(&sim, new, 1);
        ck_assert_uint_eq(fake_machine_unit_starts(sim.machines[0].fake, "web.service"), 4);

        sim_remove_row(&sim, 0, "web.service");
        rig_run_ms(&sim.rig, 60000);
        ck_assert_int_eq(unlink(link), -1);
        ck_assert_int_eq(rmdir(folder), 0);
        sim_done(&sim);
}
END_TEST

/* The machine remembers only the job's later run. The next request runs it again. */
START_TEST(test_a_global_job_is_not_run_in_its_old_version) {
        static const char
                old[] = "[Service]\nType=oneshot\nExecStart=/old\n[X-Fleet]\nGlobal=true\n",
                new[] = "[Service]\nType=oneshot\nExecStart=/new\n[X-Fleet]\nGlobal=true\n";
        char folder[160];
        int64_t snapshot;
        Sim sim;

        sim_init(&sim, 1, 1, true);
        (void)snprintf(folder, sizeof(folder), "%s/requests", sim.directory);
        sim.machines[0].requests_path = folder;
        restart_daemon(&sim);
        set_content(&sim, old, 1);
        /* So that the backup has no state to adopt. */
        sim_stop(&sim, 0);
        rig_run_ms(&sim.rig, 60000);
        snapshot = rig_revision(&sim.rig);
        sim_start(&sim, 0);
        set_content(&sim, new, 3);
        ck_assert_uint_eq(fake_machine_unit_starts(sim.machines[0].fake, "web.service"), 2);

        sim_stop(&sim, 0);
        ck_assert_int_eq(memory_store_roll_back(sim.rig.memory, snapshot), 0);
        sim_start(&sim, 0);
        rig_run_ms(&sim.rig, 10000);
        ck_assert_ptr_nonnull(strstr(sim_state(&sim, 0, "web.service"), "\"generation\":1,"));
        ck_assert_uint_eq(fake_machine_unit_starts(sim.machines[0].fake, "web.service"), 2);
        set_content(&sim, old, 2);
        ck_assert_uint_eq(fake_machine_unit_starts(sim.machines[0].fake, "web.service"), 3);

        sim_remove_row(&sim, 0, "web.service");
        rig_run_ms(&sim.rig, 60000);
        ck_assert_int_eq(rmdir(folder), 0);
        sim_done(&sim);
}
END_TEST

/* The states end with the lease. A loaded service that systemd has started runs on all the same, whether that was
 * before the daemon ended or after. A request that came meanwhile stops it. */
START_TEST(test_an_activated_service_outlives_the_states) {
        for (int i = 0; i < 3; i++) {
                const bool starts_later = i == 1, is_stopped = i == 2;
                char folder[160];
                Sim sim;

                sim_init(&sim, 1, 1, false);
                (void)snprintf(folder, sizeof(folder), "%s/requests", sim.directory);
                sim.machines[0].requests_path = folder;
                restart_daemon(&sim);
                sim_submit(&sim, "web.service", on_0, JOB_STATE_LOADED);
                rig_run_ms(&sim.rig, 2000);
                if (starts_later)
                        sim_crash(&sim, 0);
                fake_machine_unit_revive(sim.machines[0].fake, "web.service");
                rig_run_ms(&sim.rig, 2000);
                if (!starts_later)
                        sim_crash(&sim, 0);
                rig_run_ms(&sim.rig, 60000);
                if (is_stopped)
                        sim_submit(&sim, "web.service", on_0, JOB_STATE_LOADED);

                sim_start(&sim, 0);
                rig_run_ms(&sim.rig, 10000);
                ck_assert_msg(runs_on_0(&sim, "web.service") == !is_stopped, "case %d", i);
                sim_submit(&sim, "web.service", on_0, JOB_STATE_INACTIVE);
                rig_run_ms(&sim.rig, 60000);
                ck_assert_int_eq(rmdir(folder), 0);
                sim_done(&sim);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_a_later_unit_runs_on,
                test_a_destroyed_unit_stays_away,
                test_the_leader_writes_nothing,
                test_machines_that_stay_out_are_lost,
                test_later_content_runs_until_the_next_request,
                test_a_global_job_is_not_run_in_its_old_version,
                test_an_activated_service_outlives_the_states,
        };

        return tests_run("sim restored", tests, ELEMENTSOF(tests));
}
