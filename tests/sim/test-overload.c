/* SPDX-License-Identifier: Apache-2.0 */

/* Stories of a store that gets slower with the load on it.
 *
 * A few dozen machines stand for thousands: their store is slower by as much, so that one request from
 * each keeps it busy for about a second. While units are placed, started and reported, it is frozen,
 * restarted or slowed down. The seed decides when, and for how long. Each story is also played without
 * that, to learn how much work it takes.
 *
 * OVERLOAD_SEEDS=N plays more stories than CI does, and prints their figures.
 */

#include <stdio.h>

#include "tests/sim/cluster.h"
#include "tests/unit/fault.h"

enum {
        N_MACHINES = 32,
        N_UNITS = 320,
        N_CONTENTS = 16,
        N_WAVES = 10, /* of units, a second apart; with an odd seed, all at once */
        N_SEEDS = 2,
        LARGE_TTL_S = 60,                 /* the lease time of thousands of machines */
        REQUEST_TIMEOUT_US = 2500 * 1000, /* the default of etcd_request_timeout */
        RECOVERY_S = 60,
        COUNT_S = 60, /* of a foreign client */
        START_MS = 30 * 1000,
        QUEUE_MAX = 8 * N_MACHINES, /* at any time */
        CALM_WAIT_MS = 1000,        /* for an answer, after the recovery */
};

static const MemoryCosts usual = { .request_us = 25 * US_PER_MS,
                                   .key_us = US_PER_MS / 2,
                                   .report_us = 5 * US_PER_MS };

typedef enum Trouble { TROUBLE_FREEZE, TROUBLE_RESTART, TROUBLE_SLOWDOWN } Trouble;

typedef struct Plot {
        const char *name;
        Trouble trouble;
        uint64_t ttl_s;
        unsigned least_s, most_s; /* how long the trouble lasts */
        unsigned slowdown;        /* the factor of all costs */
        unsigned work_percent;    /* the most requests, relative to the story without trouble */
        bool keeps_leader;
} Plot;

typedef struct Overload {
        Sim sim;
        const Plot *plot;
        uint64_t seed;
        LoopTimer wave;
        bool has_standby;
        unsigned n_waves;
        unsigned n_units;
        unsigned start_ms; /* how long each unit takes at least */
        unsigned n_lost;   /* machines */
        unsigned n_joined;
        unsigned n_withdrawn; /* assignments */
        unsigned n_elections;
        unsigned n_reports;
        int64_t report_revision; /* of the last */
} Overload;

static void name_unit(unsigned i, char ret_name[32]) {
        (void)snprintf(ret_name, 32, "u%u.service", i);
}

static void on_wave(LoopTimer *timer) {
        Overload *o = container_of(timer, Overload, wave);
        char name[32], text[96];

        for (unsigned i = o->n_waves; i < o->n_units; i += N_WAVES) {
                name_unit(i, name);
                (void)snprintf(text, sizeof(text),
                               "[Service]\nExecStart=/bin/p\n[X-Fake]\nStartDelayMs=%u\n",
                               o->start_ms + 100 * (i / N_WAVES % N_CONTENTS));
                sim_submit(&o->sim, name, text, JOB_STATE_LAUNCHED);
        }
        if (++o->n_waves < N_WAVES)
                timer_set_in(o->sim.rig.loop, timer, o->seed % 2 == 0 ? US_PER_S : 0);
}

static bool key_begins(const StoreKv *kv, const char *prefix) {
        return kv->key.n_bytes >= strlen(prefix) &&
               memcmp(kv->key.data, prefix, strlen(prefix)) == 0;
}

static void on_change(unsigned, const StoreKv *kv, bool is_deletion, void *userdata) {
        Overload *o = userdata;

        o->n_lost += is_deletion && key_begins(kv, "/fleet/machine/");
        o->n_joined += !is_deletion && key_begins(kv, "/fleet/machine/");
        o->n_withdrawn += is_deletion && key_begins(kv, "/fleet/schedule/");
        o->n_elections += !is_deletion && key_begins(kv, "/fleet/engine/leader") &&
                          kv->version == 1;
        if (key_begins(kv, "/fleet/state/") && kv->mod_revision > o->report_revision) {
                o->report_revision = kv->mod_revision;
                o->n_reports++;
        }
}

static void set_down(Sim *sim, bool is_down) {
        for (size_t i = 0; i < sim->n_machines; i++)
                sim_cut(sim, i, is_down);
        memory_store_drop_queue(sim->rig.memory);
        memory_store_set_quorum(sim->rig.memory, !is_down);
}

static void make_trouble(Overload *o, uint64_t for_ms) {
        const uint64_t factor = o->plot->slowdown;
        Rig *rig = &o->sim.rig;

        if (o->plot->trouble == TROUBLE_FREEZE)
                memory_store_freeze(rig->memory, for_ms * US_PER_MS);
        else if (o->plot->trouble == TROUBLE_RESTART)
                set_down(&o->sim, true);
        else
                memory_store_set_costs(rig->memory, (MemoryCosts){ usual.request_us * factor,
                                                                   usual.key_us * factor,
                                                                   usual.report_us * factor });
        rig_run_ms(rig, for_ms);
        if (o->plot->trouble == TROUBLE_RESTART)
                set_down(&o->sim, false);
        memory_store_set_costs(rig->memory, usual);
}

#define PROMISE(o, condition, format, ...)                                                     \
        ck_assert_msg(condition, "%s, seed %u: " format, (o)->plot->name, (unsigned)(o)->seed, \
                      __VA_ARGS__)

static void check_units(Overload *o) {
        for (unsigned i = 0; i < o->n_units; i++) {
                unsigned n_starts = 0, n_reported = 0;
                char name[32];

                name_unit(i, name);
                for (size_t m = 0; m < N_MACHINES; m++) {
                        const FakeMachine *fake = o->sim.machines[m].fake;

                        n_starts += fake_machine_unit_starts(fake, name);
                        n_reported += fake_machine_unit_is_active(fake, name) &&
                                      strstr(sim_state(&o->sim, m, name), "\"active\":\"active\"");
                }
                PROMISE(o, n_starts == 1, "%s was started %u times", name, n_starts);
                PROMISE(o, n_reported == 1, "%u copies of %s run and are reported", n_reported,
                        name);
        }
}

static void check_recovered(Overload *o) {
        const MemoryLoad load = memory_store_load(o->sim.rig.memory);

        PROMISE(o, o->n_lost == 0, "%u machines were lost", o->n_lost);
        PROMISE(o, o->n_withdrawn == 0, "%u units were moved", o->n_withdrawn);
        PROMISE(o, load.n_queued * usual.request_us <= (uint64_t)CALM_WAIT_MS * US_PER_MS,
                "%zu requests still wait", load.n_queued);
        for (size_t m = 0; m < N_MACHINES; m++)
                PROMISE(o, membership_lease(o->sim.machines[m].membership) != 0,
                        "machine %zu is no member", m);
        check_units(o);
}

/* Machines join one after the other, so that their renewals are spread. */
static void set_up(Overload *o) {
        Sim *sim = &o->sim;

        sim_init(sim, o->seed, 0, false);
        sim->keeps_history = true;
        sim->n_standby_units = o->has_standby ? N_UNITS : 0;
        for (size_t i = 0; i < N_MACHINES; i++) {
                SimMachine *machine = &sim->machines[sim_add_machine(sim)];

                machine->ttl_s = o->plot->ttl_s;
                machine->timeout_us = REQUEST_TIMEOUT_US;
                sim_start(sim, i);
                rig_run_ms(&sim->rig, o->plot->ttl_s * 1000 / 3 / N_MACHINES);
        }
        rig_run_ms(&sim->rig, o->plot->ttl_s * 1000);
        memory_store_set_costs(sim->rig.memory, usual);
        memory_store_set_observer(sim->rig.memory, on_change, o);
}

static void tear_down(Overload *o) {
        memory_store_set_observer(o->sim.rig.memory, NULL, NULL);
        memory_store_set_costs(o->sim.rig.memory, (MemoryCosts){ 0 });
        sim_done(&o->sim);
}

/* Returns the work that the story has caused. */
static MemoryLoad play(const Plot *plot, uint64_t seed, bool has_trouble) {
        Overload o = { .plot = plot, .seed = seed, .n_units = N_UNITS, .wave.fn = on_wave };
        Rig *rig = &o.sim.rig;
        uint64_t after_ms, for_ms, n_before;
        MemoryLoad load;

        set_up(&o);
        after_ms = env_random_below(&rig->env.env, (uint64_t)N_WAVES * 1000);
        for_ms = (uint64_t)plot->least_s * 1000 +
                 env_random_below(&rig->env.env, (uint64_t)(plot->most_s - plot->least_s) * 1000);
        n_before = memory_store_load(rig->memory).n_requests;
        on_wave(&o.wave);
        rig_run_ms(rig, after_ms);
        if (has_trouble)
                make_trouble(&o, for_ms);
        else
                rig_run_ms(rig, for_ms);
        rig_run_ms(rig, (uint64_t)RECOVERY_S * 1000);

        load = memory_store_load(rig->memory);
        load.n_requests -= n_before;
        if (getenv("OVERLOAD_SEEDS"))
                (void)printf(
                        "%s, seed %u, %s trouble: %u requests, %u abandoned, up to %zu queued, "
                        "%u reports, %u elections\n",
                        plot->name, (unsigned)seed, has_trouble ? "with" : "without",
                        (unsigned)load.n_requests, (unsigned)load.n_abandoned, load.n_queued_max,
                        o.n_reports, o.n_elections);
        check_recovered(&o);
        PROMISE(&o, load.n_queued_max <= QUEUE_MAX, "%zu requests waited at once",
                load.n_queued_max);
        PROMISE(&o, o.n_elections == 0 || !plot->keeps_leader, "%u leaders were elected",
                o.n_elections);
        /* So many units at once make the store slow without further trouble. */
        PROMISE(&o, o.n_reports <= N_UNITS * 3 / 4 || has_trouble, "%u reports", o.n_reports);

        tear_down(&o);
        return load;
}

static uint64_t count_seeds(void) {
        const char *text = getenv("OVERLOAD_SEEDS");

        if (text)
                return strtoull(text, NULL, 10);
        return N_SEEDS;
}

static void play_seeds(const Plot *plot) {
        for (uint64_t seed = 0; seed < count_seeds(); seed += CASE_STRIDE) {
                const uint64_t n_usual = play(plot, seed, false).n_requests;
                const uint64_t n_requests = play(plot, seed, true).n_requests;

                ck_assert_msg(n_requests * 100 <= n_usual * plot->work_percent,
                              "%s, seed %u: %u requests, but %u without the trouble", plot->name,
                              (unsigned)seed, (unsigned)n_requests, (unsigned)n_usual);
        }
}

START_TEST(test_cluster_recovers_from_a_frozen_store) {
        play_seeds(&(Plot){ "small, frozen", TROUBLE_FREEZE, SIM_TTL_S, 3, 6, 1, 170, false });
        play_seeds(&(Plot){ "large, frozen", TROUBLE_FREEZE, LARGE_TTL_S, 10, 20, 1, 130, true });
}
END_TEST

START_TEST(test_cluster_recovers_from_a_restarted_store) {
        play_seeds(&(Plot){ "small, restarted", TROUBLE_RESTART, SIM_TTL_S, 2, 10, 1, 300, false });
        play_seeds(
                &(Plot){ "large, restarted", TROUBLE_RESTART, LARGE_TTL_S, 2, 20, 1, 300, false });
}
END_TEST

START_TEST(test_cluster_recovers_from_a_slow_store) {
        play_seeds(&(Plot){ "small, slowed", TROUBLE_SLOWDOWN, SIM_TTL_S, 30, 60, 2, 160, false });
        play_seeds(
                &(Plot){ "large, slowed", TROUBLE_SLOWDOWN, LARGE_TTL_S, 60, 120, 8, 160, true });
}
END_TEST

static MemoryCosts refusing(void) {
        return (MemoryCosts){ usual.request_us, usual.key_us, usual.report_us,
                              .write_us = 25 * US_PER_MS, .refuses_renewals = true };
}

/* Each count holds up all writes for `count_ms`. Returns how many leases were lost. */
static unsigned play_counted(uint64_t seed, uint64_t count_ms) {
        Overload o = { .plot = &(Plot){ .name = "counted", .ttl_s = LARGE_TTL_S },
                       .seed = seed,
                       .n_units = 4 * N_UNITS,
                       .wave.fn = on_wave };
        Rig *rig = &o.sim.rig;
        unsigned n_lost;

        set_up(&o);
        /* The units take a while to start, and are all reported at once. */
        o.start_ms = START_MS;
        memory_store_set_costs(rig->memory, (MemoryCosts){ 0 });
        on_wave(&o.wave);
        rig_run_ms(rig, START_MS - 1000);
        memory_store_set_costs(rig->memory, refusing());
        for (uint64_t ms = 0; ms < (uint64_t)COUNT_S * 1000; ms += count_ms + 500) {
                memory_store_freeze(rig->memory, count_ms * US_PER_MS);
                rig_run_ms(rig, count_ms + 500);
        }
        rig_run_ms(rig, (uint64_t)2 * RECOVERY_S * 1000);
        /* Machines that have lost their leases return in turns. */
        if (o.n_lost > 0)
                rig_run_ms(rig, (uint64_t)LARGE_TTL_S * 1000);
        if (getenv("OVERLOAD_SEEDS"))
                (void)printf(
                        "counted for %u ms, seed %u: %u leases lost, %u reports, %u elections\n",
                        (unsigned)count_ms, (unsigned)seed, o.n_lost, o.n_reports, o.n_elections);

        n_lost = o.n_lost;
        o.n_lost = 0;
        check_recovered(&o);
        tear_down(&o);
        return n_lost;
}

/* A foreign client counts all keys twice a second, or as often as it can. Writers leave renewals room while there
 * is any. Beyond that leases are lost, and still no unit moves. */
START_TEST(test_overload_by_a_foreign_client_ends) {
        unsigned n_lost = 0;

        for (uint64_t seed = 0; seed < count_seeds(); seed += CASE_STRIDE) {
                ck_assert_uint_eq(play_counted(seed, 700), 0);
                ck_assert_uint_le(play_counted(seed, 3000), N_MACHINES / 4);
                n_lost += play_counted(seed, 8000);
        }
        ck_assert_uint_gt(n_lost, 0);
}
END_TEST

static void on_ignored(StoreRequest *, int, const StoreReply *) {
}

/* The store refuses renewals until long after all leases have ended, as etcd does while it revokes them. The
 * machines return one by one, leave the lead to the standby, and report afterwards. */
START_TEST(test_machines_return_in_turns_after_all_leases_have_ended) {
        for (uint64_t seed = 0; seed < count_seeds(); seed += CASE_STRIDE) {
                Overload o = { .plot = &(Plot){ .name = "outage", .ttl_s = LARGE_TTL_S },
                               .has_standby = true,
                               .seed = seed,
                               .n_units = 4 * N_UNITS,
                               .wave.fn = on_wave };
                Rig *rig = &o.sim.rig;
                StoreRequest backlog = { 0 }; /* a write that waits */
                unsigned n_reports, n_returning_s = 0, n_first = 0, standby = 0;

                set_up(&o);
                memory_store_set_costs(rig->memory, (MemoryCosts){ 0 });
                on_wave(&o.wave);
                rig_run_ms(rig, START_MS);
                while (!engine_stats(o.sim.machines[standby].engine).is_standby)
                        ck_assert_uint_lt(++standby, N_MACHINES);
                memory_store_set_costs(rig->memory, refusing());
                memory_store_freeze(rig->memory, (uint64_t)2 * LARGE_TTL_S * US_PER_S);
                ck_assert_int_eq(store_lease_grant(rig->stores[o.sim.machines[0].client], &backlog,
                                                   1, STORE_CALL_TIMEOUT_US, on_ignored),
                                 0);
                rig_run_ms(rig, (uint64_t)2 * LARGE_TTL_S * 1000);
                n_reports = o.n_reports;
                for (unsigned s = 0; s < 3 * RECOVERY_S; s++) {
                        rig_run_ms(rig, 1000);
                        n_returning_s += o.n_joined > 0 && o.n_joined < N_MACHINES;
                        if (o.n_reports == n_reports)
                                n_first = o.n_joined;
                }
                if (getenv("OVERLOAD_SEEDS"))
                        (void)printf(
                                "outage, seed %u: returns took %u s, %u before the first report\n",
                                (unsigned)seed, n_returning_s, n_first);
                PROMISE(&o, n_returning_s >= LARGE_TTL_S / 2, "all machines returned within %u s",
                        n_returning_s);
                PROMISE(&o, n_first >= N_MACHINES * 3 / 4,
                        "%u machines were back before the first report", n_first);
                PROMISE(&o, engine_is_leading(o.sim.machines[standby].engine),
                        "the standby, machine %u, does not lead", standby);
                PROMISE(&o, o.n_lost == N_MACHINES, "%u leases were lost", o.n_lost);
                o.n_lost = 0;
                check_recovered(&o);
                tear_down(&o);
        }
}
END_TEST

/* The leader cannot tell whether the store has refused the machine's renewals, or it has sent none. */
START_TEST(test_overload_delays_a_failover_for_a_while) {
        for (unsigned is_slow = 0; is_slow < 2; is_slow++) {
                Overload o = { .plot = &(Plot){ .name = "failover", .ttl_s = LARGE_TTL_S },
                               .n_units = N_UNITS,
                               .wave.fn = on_wave };
                Rig *rig = &o.sim.rig;

                set_up(&o);
                memory_store_set_costs(rig->memory, (MemoryCosts){ 0 });
                on_wave(&o.wave);
                rig_run_ms(rig, (uint64_t)RECOVERY_S * 1000);
                store_memory_set_faults(
                        rig->stores[o.sim.machines[0].client],
                        &(StoreFaults){ .latency_us = (uint64_t)is_slow * 600 * US_PER_MS });
                sim_power_off(&o.sim, 1);
                rig_run_ms(rig, (uint64_t)(LARGE_TTL_S + 20) * 1000);
                ck_assert_uint_eq(o.n_lost, 1);
                ck_assert_uint_eq(o.n_withdrawn, is_slow ? 0 : N_UNITS / N_MACHINES);
                rig_run_ms(rig, (uint64_t)3 * LARGE_TTL_S * 1000);
                ck_assert_uint_eq(o.n_withdrawn, N_UNITS / N_MACHINES);
                tear_down(&o);
        }
}
END_TEST

static uint64_t count_transactions(const Sim *sim) {
        uint64_t n = 0;

        for (size_t m = 0; m < N_MACHINES; m++)
                n += store_stats(sim->rig.stores[sim->machines[m].client])
                             .n_started[STORE_KIND_TXN];
        return n;
}

/* Most candidates of a large cluster hear of the winner before their turn comes. */
START_TEST(test_few_of_many_candidates_write) {
        Overload o = { .plot = &(Plot){ .name = "election", .ttl_s = LARGE_TTL_S } };
        uint64_t n_before;

        set_up(&o);
        memory_store_set_costs(o.sim.rig.memory, (MemoryCosts){ 0 });
        for (size_t m = 0; m < N_MACHINES; m++)
                store_memory_set_faults(o.sim.rig.stores[o.sim.machines[m].client],
                                        &(StoreFaults){ .latency_us = 50 * US_PER_MS });
        n_before = count_transactions(&o.sim);
        rig_remove(&o.sim.rig, "engine/leader");
        rig_run_ms(&o.sim.rig, 5000);
        ck_assert_uint_eq(o.n_elections, 1);
        ck_assert_uint_le(count_transactions(&o.sim) - n_before, N_MACHINES / 2);
        tear_down(&o);
}
END_TEST

/* sim_stop() fails after 10 s. The store freezes under a leader, or while all stand for election. */
START_TEST(test_daemon_ends_in_time_while_the_store_is_frozen) {
        for (unsigned has_leader = 0; has_leader < 2; has_leader++) {
                Overload o = { .plot = &(Plot){ .name = "end", .ttl_s = LARGE_TTL_S } };

                set_up(&o);
                if (!has_leader)
                        rig_remove(&o.sim.rig, "engine/leader");
                memory_store_freeze(o.sim.rig.memory, (uint64_t)RECOVERY_S * US_PER_S);
                rig_run_ms(&o.sim.rig, 2000);
                ck_assert_int_eq(engine_is_leading(o.sim.machines[0].engine), has_leader);
                sim_stop(&o.sim, 0);
                rig_run_ms(&o.sim.rig, (uint64_t)RECOVERY_S * 1000);
                tear_down(&o);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_cluster_recovers_from_a_frozen_store,
                                       test_cluster_recovers_from_a_restarted_store,
                                       test_cluster_recovers_from_a_slow_store,
                                       test_overload_by_a_foreign_client_ends,
                                       test_machines_return_in_turns_after_all_leases_have_ended,
                                       test_overload_delays_a_failover_for_a_while,
                                       test_few_of_many_candidates_write,
                                       test_daemon_ends_in_time_while_the_store_is_frozen };

        return tests_run("overload", tests, ELEMENTSOF(tests));
}
