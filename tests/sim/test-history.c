/* SPDX-License-Identifier: Apache-2.0 */

/* The history that leaders write: what it says, what it outlasts, and its limits. */

#include <stdio.h>

#include "engine/history/entries.h"
#include "tests/sim/cluster.h"
#include "tests/sim/history.h"
#include "tests/unit/fault.h"

#define UNIT(program) \
        "\"options\":[{\"section\":\"Service\",\"name\":\"ExecStart\",\"value\":\"" program "\"}]"
#define HISTORY(name, sim) \
        _cleanup_(sim_history_done) SimHistory name = sim_history_read(&(sim)->rig)

enum { MINUTE_MS = 60 * 1000, HOUR_MS = 60 * MINUTE_MS };

static const char plain[] = "[Service]\nExecStart=/bin/true\n";

static void set_up(Sim *sim, size_t n_machines) {
        sim_init(sim, 1, n_machines, false);
        sim->keeps_history = true;
        for (size_t i = 0; i < n_machines; i++)
                sim_reload(sim, i);
        rig_run_ms(&sim->rig, 5000);
}

static size_t leader_of(const Sim *sim) {
        size_t i = 0;

        while (i < sim->n_machines &&
               !(sim->machines[i].engine && engine_is_leading(sim->machines[i].engine)))
                i++;
        ck_assert_uint_lt(i, sim->n_machines);
        return i;
}

static uint64_t wall_ms(Sim *sim) {
        return env_wall_us(loop_env(sim->rig.loop)) / US_PER_MS;
}

static void on_reply(int status, const Buf *body, void *) {
        ck_assert_msg(status >= 200 && status < 300, "%d %s", status, body->data ?: "");
}

static void ask(Sim *sim, const char *method, const char *path, const char *body) {
        exchange_send(&sim->machines[0].server, method, path, body, on_reply, NULL);
        rig_run_ms(&sim->rig, 5000);
}

static void restart_leader(Sim *sim) {
        const size_t leader = leader_of(sim);

        sim_stop(sim, leader);
        sim_start(sim, leader);
        rig_run_ms(&sim->rig, 30000);
}

static void compact(Sim *sim) {
        memory_store_compact(sim->rig.memory, rig_revision(&sim->rig));
}

/* The state of a machine that has no daemon to correct it. */
static void report(Sim *sim, const char *unit, const char *sub, unsigned n_restarts,
                   unsigned ended) {
        char key[300], value[300];

        (void)snprintf(key, sizeof(key), "state/other/%s", unit);
        (void)snprintf(
                value, sizeof(value),
                "{\"active\":\"active\",\"sub\":\"%s\",\"state\":\"launched\",\"generation\":1,"
                "\"result\":\"exit-code\",\"restarts\":%u,\"ended\":%u,\"since\":%u}",
                sub, n_restarts, ended, ended);
        rig_set(&sim->rig, key, value);
}

static void crash(Sim *sim, const char *unit, unsigned i) {
        report(sim, unit, "auto-restart", i, 1000 + i);
        report(sim, unit, "running", i + 1, 1000 + i);
}

START_TEST(test_requests_and_rollouts) {
        static const char *const changes[] = { "created", "updated", "reverted", "stopped" };
        static const char path[] = "/fleet/v1/units/a.service";
        char hash[UNIT_HASH_BYTES], verdict[128];
        size_t n = 0;
        Sim sim;

        set_up(&sim, 1);
        ask(&sim, "PUT", path,
            "{\"desiredState\":\"launched\",\"by\":\"anna\"," UNIT("/bin/a") "}");
        ask(&sim, "PUT", path, "{\"desiredState\":\"launched\"," UNIT("/bin/b") "}");
        (void)snprintf(hash, sizeof(hash), "%s",
                       strstr(rig_get(&sim.rig, "unit/a.service"), "\"file\":\"") + 8);
        ask(&sim, "PUT", path, "{\"desiredState\":\"launched\"," UNIT("/bin/a") "}");
        (void)snprintf(verdict, sizeof(verdict), "{\"hash\":\"%s\",\"failed\":true}", hash);
        ask(&sim, "PUT", "/fleet/v1/versions/a.service", verdict);
        ask(&sim, "PUT", path, "{\"desiredState\":\"loaded\"}");
        ask(&sim, "DELETE", path, "");

        HISTORY(history, &sim);
        ck_assert_uint_eq(sim_history_count(&history, EVENT_REQUESTED, NULL), ELEMENTSOF(changes));
        for (size_t i = 0; i < history.n_entries; i++)
                if (history.entries[i].kind == EVENT_REQUESTED) {
                        ck_assert(history.entries[i].by && !history.entries[i].is_estimated);
                        ck_assert(n > 0 || streq(history.entries[i].by, "anna"));
                        ck_assert_pstr_eq(history.entries[i].change, changes[n]);
                        n++;
                }
        ck_assert_uint_eq(sim_history_count(&history, EVENT_PLACED, NULL), 1);
        ck_assert_uint_eq(sim_history_count(&history, EVENT_VERDICT, NULL), 1);
        ck_assert(sim_history_last(&history, EVENT_VERDICT, "a.service")->has_failed);
        ck_assert_pstr_eq(sim_history_last(&history, EVENT_VERDICT, NULL)->hash, hash);
        ck_assert_ptr_nonnull(sim_history_last(&history, EVENT_DESTROYED, "a.service")->by);
        sim_done(&sim);
}
END_TEST

/* The leader is lost with its unit, and before it has written the last request. */
START_TEST(test_lost_leader) {
        const Event *placed;
        uint64_t lost_ms;
        Sim sim;

        set_up(&sim, 2);
        sim_submit(&sim, "a.service", plain, JOB_STATE_LAUNCHED);
        sim_submit(&sim, "b.service", plain, JOB_STATE_LAUNCHED);
        rig_run_ms(&sim.rig, 5000);
        const SimMachine *lost = &sim.machines[leader_of(&sim)];
        sim_submit(&sim, "c.service", plain, JOB_STATE_INACTIVE);
        lost_ms = wall_ms(&sim);
        sim_power_off(&sim, leader_of(&sim));
        rig_run_ms(&sim.rig, MINUTE_MS);

        HISTORY(history, &sim);
        ck_assert_uint_eq(sim_history_count(&history, EVENT_GAP, NULL), 0);
        ck_assert(sim_history_last(&history, EVENT_REQUESTED, "c.service")->is_estimated);
        ck_assert_pstr_eq(sim_history_last(&history, EVENT_GONE, NULL)->hostname, lost->hostname);
        ck_assert_pstr_eq(sim_history_last(&history, EVENT_GONE, NULL)->change, "lost");
        ck_assert_uint_gt(sim_history_last(&history, EVENT_GONE, NULL)->at_ms, lost_ms);
        placed = sim_history_last(&history, EVENT_PLACED, NULL);
        ck_assert_pstr_eq(placed->from_hostname, lost->hostname);
        ck_assert_pstr_eq(placed->reason,
                          "its machine was lost; fewest units of the machines that fit");
        sim_done(&sim);
}
END_TEST

START_TEST(test_naming_a_standby_is_no_election) {
        Sim sim;

        set_up(&sim, 2);
        sim.n_standby_units = 1;
        for (size_t i = 0; i < sim.n_machines; i++) {
                sim_stop(&sim, i);
                sim_start(&sim, i);
        }
        rig_run_ms(&sim.rig, 30000);
        HISTORY(before, &sim);
        sim_submit(&sim, "a.service", plain, JOB_STATE_LAUNCHED);
        rig_run_ms(&sim.rig, 30000);
        ck_assert(engine_stats(sim.machines[1 - leader_of(&sim)].engine).is_standby);
        HISTORY(after, &sim);
        ck_assert_uint_gt(sim_history_count(&before, EVENT_LEADER, NULL), 0);
        ck_assert_uint_eq(sim_history_count(&after, EVENT_LEADER, NULL),
                          sim_history_count(&before, EVENT_LEADER, NULL));
        sim_done(&sim);
}
END_TEST

START_TEST(test_compaction_is_a_gap_only_if_something_is_missing) {
        Sim sim;

        set_up(&sim, 2);
        sim_submit(&sim, "a.service", plain, JOB_STATE_LAUNCHED);
        rig_run_ms(&sim.rig, 5000);
        for (int i = 0; i < 3; i++)
                ck_assert(memory_store_write(sim.rig.memory, "/other", store_bytes("x")) == 0);
        compact(&sim);
        restart_leader(&sim);
        HISTORY(whole, &sim);
        ck_assert_uint_eq(sim_history_count(&whole, EVENT_GAP, NULL), 0);
        ck_assert_uint_eq(sim_history_count(&whole, EVENT_PLACED, "a.service"), 1);
        ck_assert_uint_ge(sim_history_count(&whole, EVENT_LEADER, NULL), 2);

        /* As under a leader of an earlier release. */
        for (int i = 0; i < 2; i++) {
                sim.keeps_history = i == 1;
                sim_reload(&sim, leader_of(&sim));
                sim_submit(&sim, i == 0 ? "b.service" : "c.service", plain, JOB_STATE_LAUNCHED);
                rig_run_ms(&sim.rig, MINUTE_MS);
                compact(&sim);
        }
        HISTORY(broken, &sim);
        ck_assert_uint_eq(sim_history_count(&broken, EVENT_GAP, NULL), 1);
        ck_assert_uint_eq(sim_history_count(&broken, EVENT_REQUESTED, "b.service"), 0);
        ck_assert_uint_eq(sim_history_count(&broken, EVENT_REQUESTED, "c.service"), 1);
        sim_done(&sim);
}
END_TEST

/* A leader begins to keep the history again, this many revisions later. */
static size_t count_gaps_after(unsigned n_revisions, uint64_t latency_ms) {
        size_t n_gaps;
        Sim sim;

        set_up(&sim, 1);
        sim.machines[0].ttl_s = 60;
        restart_leader(&sim);
        sim.keeps_history = false;
        sim_reload(&sim, 0);
        for (unsigned i = 0; i < n_revisions; i++)
                rig_set(&sim.rig, "other", "");
        sim_submit(&sim, "a.service", plain, JOB_STATE_LAUNCHED);
        rig_run_ms(&sim.rig, 5000);
        store_memory_set_faults(sim.rig.stores[sim.machines[0].client],
                                &(StoreFaults){ .latency_us = latency_ms * US_PER_MS });
        sim.keeps_history = true;
        sim_reload(&sim, 0);
        rig_run_ms(&sim.rig, MINUTE_MS);
        sim_submit(&sim, "b.service", plain, JOB_STATE_LAUNCHED);
        rig_run_ms(&sim.rig, MINUTE_MS);

        HISTORY(history, &sim);
        n_gaps = sim_history_count(&history, EVENT_GAP, NULL);
        ck_assert_uint_eq(sim_history_count(&history, EVENT_REQUESTED, "a.service"), n_gaps == 0);
        ck_assert_uint_eq(sim_history_count(&history, EVENT_REQUESTED, "b.service"), 1);
        ck_assert_uint_eq(history.head.n_machines, 1);
        store_memory_set_faults(sim.rig.stores[sim.machines[0].client], &(StoreFaults){ 0 });
        sim_done(&sim);
        return n_gaps;
}

START_TEST(test_large_cluster_skips_what_is_far_behind_and_slow) {
        ck_assert_uint_eq(count_gaps_after(3000, 2000), 1);
        ck_assert_uint_eq(count_gaps_after(3000, 100), 0);
        ck_assert_uint_eq(count_gaps_after(1500, 2000), 0);
}
END_TEST

START_TEST(test_copied_store_has_a_gap) {
        Sim sim;

        set_up(&sim, 1);
        sim_stop(&sim, 0);
        rig_set(&sim.rig, "origin", "{\"revision\":5000}");
        sim_start(&sim, 0);
        rig_run_ms(&sim.rig, MINUTE_MS);
        restart_leader(&sim);
        HISTORY(history, &sim);
        ck_assert_uint_eq(sim_history_count(&history, EVENT_GAP, NULL), 1);
        ck_assert_uint_gt(history.head.revision, 5000);
        sim_done(&sim);
}
END_TEST

START_TEST(test_crash_loop_is_one_entry) {
        enum { N_CRASHES = 3600 };
        int64_t revision;
        Sim sim;

        set_up(&sim, 2);
        revision = rig_revision(&sim.rig);
        for (unsigned i = 0; i < N_CRASHES; i++) {
                crash(&sim, "a.service", i);
                rig_run_ms(&sim.rig, 1000);
                if (i == N_CRASHES / 2) {
                        compact(&sim);
                        restart_leader(&sim);
                }
        }
        ck_assert_int_lt(rig_revision(&sim.rig) - revision - 2L * N_CRASHES, 100);

        /* It stays one entry when it ends, and that takes no write of its own. */
        rig_run_ms(&sim.rig, 2UL * MINUTE_MS);
        revision = rig_revision(&sim.rig);
        rig_run_ms(&sim.rig, HOUR_MS);
        ck_assert_int_eq(rig_revision(&sim.rig), revision);
        sim_submit(&sim, "b.service", plain, JOB_STATE_INACTIVE);
        rig_run_ms(&sim.rig, 5000);
        ck_assert(!rig_has(&sim.rig, "history/batch/000000000"));

        HISTORY(history, &sim);
        ck_assert_uint_eq(sim_history_count(&history, EVENT_GAP, NULL), 0);
        ck_assert_uint_eq(sim_history_count(&history, EVENT_STATE, NULL), 2);
        ck_assert_pstr_eq(sim_history_last(&history, EVENT_STATE, NULL)->sub, "running");
        for (size_t i = 0; i < history.n_entries; i++)
                if (streq_optional(history.entries[i].sub, "auto-restart"))
                        ck_assert_uint_eq(history.entries[i].count, N_CRASHES);
        sim_done(&sim);
}
END_TEST

static void report_end(Sim *sim, const char *active, const char *sub, const char *result,
                       unsigned n_restarts, unsigned ended) {
        char value[300];

        (void)snprintf(value, sizeof(value),
                       "{\"active\":\"%s\",\"sub\":\"%s\",\"state\":\"launched\",\"generation\":1,"
                       "\"result\":\"%s\",\"restarts\":%u,\"ended\":%u,\"since\":%u}",
                       active, sub, result, n_restarts, ended, ended);
        rig_set(&sim->rig, "state/other/a.service", value);
        rig_run_ms(&sim->rig, 1000);
}

/* One death by a signal, then clean exits, of whose steps each combination is reported. */
START_TEST(test_each_end_counts_once) {
        enum { N_EXITS = 8 };
        unsigned n_killed = 0, n_exits = 0;
        Sim sim;

        set_up(&sim, 1);
        report_end(&sim, "activating", "auto-restart", "signal", 0, 1000);
        report_end(&sim, "active", "running", "signal", 1, 1000);
        for (unsigned i = 1; i <= N_EXITS; i++) {
                if (i & 1)
                        report_end(&sim, "inactive", "dead", "success", i, 1000 + i);
                if (i & 2)
                        report_end(&sim, "activating", "auto-restart", "success", i, 1000 + i);
                if (i & 4)
                        report_end(&sim, "inactive", "dead", "success", i + 1, 1000 + i);
                report_end(&sim, "active", "running", "success", i + 1, 1000 + i);
        }
        rig_run_ms(&sim.rig, 2UL * MINUTE_MS);

        HISTORY(history, &sim);
        for (size_t i = 0; i < history.n_entries; i++) {
                const Event *entry = &history.entries[i];

                if (entry->facts.result == UNIT_RESULT_SIGNAL && streq(entry->sub, "auto-restart"))
                        n_killed += entry->count ?: 1;
                else
                        n_exits += entry->count;
        }
        ck_assert_uint_eq(n_killed, 1);
        ck_assert_uint_eq(n_exits, N_EXITS);
        sim_done(&sim);
}
END_TEST

START_TEST(test_changes_of_a_member) {
        static const char *const rows[][4] = { { "a", "1", "10.0.0.1", "joined" },
                                               { "b", "1", "10.0.0.1", "renamed" },
                                               { "b", "2", "10.0.0.1", "rebooted" },
                                               { "b", "2", "10.0.0.2", "changed" } };
        char value[200];
        Sim sim;

        set_up(&sim, 1);
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                (void)snprintf(value, sizeof(value),
                               "{\"hostname\":\"%s\",\"bootID\":\"%s\",\"address\":\"%s\"}",
                               rows[i][0], rows[i][1], rows[i][2]);
                rig_set(&sim.rig, "machine/other", value);
                rig_run_ms(&sim.rig, 5000);

                HISTORY(history, &sim);
                const Event *entry = sim_history_last(&history, EVENT_MEMBER, NULL);
                ck_assert_pstr_eq(entry->change, rows[i][3]);
                ck_assert_pstr_eq(entry->from_hostname, i == 1 ? "a" : NULL);
        }
        sim_done(&sim);
}
END_TEST

START_TEST(test_many_crash_loops) {
        enum { N_UNITS = 2 * REPEATS_OPEN_MAX };
        char unit[32];
        Sim sim;

        set_up(&sim, 1);
        for (unsigned i = 0; i < 20 * N_UNITS; i++) {
                (void)snprintf(unit, sizeof(unit), "u%u.service", i % N_UNITS);
                crash(&sim, unit, i / N_UNITS);
                rig_run_ms(&sim.rig, 10);
        }
        rig_run_ms(&sim.rig, 2UL * MINUTE_MS);
        HISTORY(history, &sim);
        ck_assert_uint_eq(sim_history_count(&history, EVENT_STATE, NULL), 2UL * N_UNITS);
        sim_done(&sim);
}
END_TEST

START_TEST(test_pause_near_the_quota) {
        int64_t revision;
        Sim sim;

        set_up(&sim, 1);
        memory_store_set_size(sim.rig.memory, 80);
        sim_submit(&sim, "a.service", plain, JOB_STATE_INACTIVE);
        rig_run_ms(&sim.rig, MINUTE_MS);
        restart_leader(&sim);
        sim_submit(&sim, "b.service", plain, JOB_STATE_INACTIVE);
        revision = rig_revision(&sim.rig);
        rig_run_ms(&sim.rig, MINUTE_MS);
        ck_assert_int_eq(rig_revision(&sim.rig), revision);
        HISTORY(paused, &sim);
        ck_assert_uint_eq(sim_history_last(&paused, EVENT_GAP, NULL)->last_ms, 0);

        memory_store_set_size(sim.rig.memory, 79);
        rig_run_ms(&sim.rig, MINUTE_MS);
        sim_submit(&sim, "c.service", plain, JOB_STATE_INACTIVE);
        rig_run_ms(&sim.rig, 5000);
        HISTORY(history, &sim);
        ck_assert_uint_eq(sim_history_count(&history, EVENT_GAP, NULL), 1);
        ck_assert_uint_ge(sim_history_last(&history, EVENT_GAP, NULL)->last_revision, revision);
        ck_assert_uint_eq(sim_history_count(&history, EVENT_REQUESTED, "b.service"), 0);
        ck_assert_uint_eq(sim_history_count(&history, EVENT_REQUESTED, "c.service"), 1);
        sim_done(&sim);
}
END_TEST

/* Writes a long entry, so that few are needed. */
static void explain(Sim *sim, unsigned i, int n_bytes) {
        static char value[9000];
        char key[64];

        (void)snprintf(key, sizeof(key), "state/other/u%u.service", i % 500);
        (void)snprintf(value, sizeof(value),
                       "{\"active\":\"active\",\"state\":\"launched\",\"waits\":\"%0*u\"}", n_bytes,
                       i);
        rig_set(&sim->rig, key, value);
}

START_TEST(test_size) {
        enum { N_ENTRIES = 2500 };
        Sim sim;

        set_up(&sim, 1);
        for (unsigned i = 0; i < N_ENTRIES; i++) {
                explain(&sim, i, 8000);
                if (i % 500 == 499)
                        rig_run_ms(&sim.rig, 5000);
                if (i == N_ENTRIES / 2)
                        restart_leader(&sim);
        }
        HISTORY(history, &sim);
        ck_assert_uint_le(history.n_bytes, HISTORY_MAX_BYTES);
        ck_assert_uint_gt(history.n_bytes, HISTORY_MAX_BYTES / 20UL * 19);
        ck_assert_uint_eq(strtoul(sim_history_last(&history, EVENT_STATE, NULL)->waits, NULL, 10),
                          N_ENTRIES - 1);
        sim_done(&sim);
}
END_TEST

/* Returns whether the leader stopped its watch. It is restarted while most of the entries wait. */
static bool burst(unsigned n_entries) {
        uint64_t n_watches;
        bool has_stopped = false;
        Store *store;
        Sim sim;

        set_up(&sim, 1);
        store = sim.rig.stores[sim.machines[0].client];
        n_watches = store_stats(store).n_watches;
        store_memory_set_faults(store, &(StoreFaults){ .latency_us = 100 * US_PER_MS });
        for (unsigned i = 0; i < n_entries; i++)
                explain(&sim, i, 8000);
        for (unsigned i = 0; i < 60; i++) {
                rig_run_ms(&sim.rig, 10);
                has_stopped |= store_stats(store).n_watches < n_watches;
        }
        HISTORY(part, &sim);
        ck_assert_uint_gt(sim_history_count(&part, EVENT_STATE, NULL), 0);
        ck_assert_uint_lt(sim_history_count(&part, EVENT_STATE, NULL), n_entries);

        restart_leader(&sim);
        HISTORY(history, &sim);
        ck_assert_uint_eq(sim_history_count(&history, EVENT_STATE, NULL), n_entries);
        sim_done(&sim);
        return has_stopped;
}

START_TEST(test_bursts_are_recorded_once) {
        ck_assert(!burst(500));
        ck_assert(burst(1500));
}
END_TEST

START_TEST(test_few_batches_for_seven_days) {
        uint64_t began_ms;
        Sim sim;

        set_up(&sim, 1);
        began_ms = wall_ms(&sim);
        for (unsigned i = 0; i < 10 * 24; i++) {
                sim.rig.env.wall_offset_us += (uint64_t)HOUR_MS * US_PER_MS;
                explain(&sim, i, 1);
                rig_run_ms(&sim.rig, 2000);
        }
        HISTORY(history, &sim);
        ck_assert_uint_le(history.n_batches, 12);
        ck_assert_uint_ge(history.n_entries, 7UL * 24 - 1);
        ck_assert_uint_le(history.n_entries, 8UL * 24);
        ck_assert_uint_gt(history.head.since_ms, began_ms + 24UL * HOUR_MS);
        ck_assert_uint_le(history.head.since_ms, history.entries[0].at_ms);
        sim_done(&sim);
}
END_TEST

START_TEST(test_failed_backup) {
        Sim sim;

        set_up(&sim, 1);
        rig_set(&sim.rig, "cluster", "{\"backup\":{\"machine\":\"a\",\"failure\":\"no room\"}}");
        restart_leader(&sim);
        rig_set(&sim.rig, "cluster", "{\"backup\":{\"machine\":\"b\",\"failure\":\"no room\"}}");
        rig_run_ms(&sim.rig, 5000);
        HISTORY(history, &sim);
        ck_assert_uint_eq(sim_history_count(&history, EVENT_BACKUP, NULL), 1);
        ck_assert_pstr_eq(sim_history_last(&history, EVENT_BACKUP, NULL)->why, "no room");
        sim_done(&sim);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_requests_and_rollouts,
                test_lost_leader,
                test_naming_a_standby_is_no_election,
                test_compaction_is_a_gap_only_if_something_is_missing,
                test_large_cluster_skips_what_is_far_behind_and_slow,
                test_copied_store_has_a_gap,
                test_crash_loop_is_one_entry,
                test_each_end_counts_once,
                test_changes_of_a_member,
                test_many_crash_loops,
                test_pause_near_the_quota,
                test_size,
                test_bursts_are_recorded_once,
                test_few_batches_for_seven_days,
                test_failed_backup,
        };

        return tests_run("history", tests, ELEMENTSOF(tests));
}
