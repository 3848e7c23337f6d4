/* SPDX-License-Identifier: Apache-2.0 */

/* Exact times of the agent, and turns of events that stories rarely take. */

#include "agent/core/feature.h"
#include "lib/registry/write.h"
#include "tests/unit/agent/fixture.h"
#include "tests/unit/fault.h"

#define PLAIN "[Service]\nExecStart=/bin/a\n"

static const char unit[] = "a.service";
static const JobState LAUNCHED = JOB_STATE_LAUNCHED;

static void set_up_exclusive(Sim *sim) {
        sim_init(sim, 1, 1, false);
        sim_submit(sim, unit, PLAIN "[X-Fleet]\nExclusive=true\n", LAUNCHED);
        rig_run_ms(&sim->rig, 3000);
        ck_assert(is_active(sim, unit));
}

/* The agent stops it a quarter of the TTL before the lease can end, but 3 s at most; the guard would
 * half as long before. */
START_TEST(test_margins_of_an_exclusive_unit) {
        for (uint64_t ttl_s = 8; ttl_s <= 16; ttl_s += 8) {
                uint64_t margin_ms = ttl_s == 8 ? 2000 : 3000, until_us;
                Sim sim;

                set_up_exclusive(&sim);
                membership_stop(sim.machines[0].membership);
                sim_cut(&sim, 0, true);
                until_us = sim.rig.env.now_us + 20 * US_PER_S;
                agent_set_valid_until(sim.machines[0].agent, until_us, ttl_s * US_PER_S);
                ck_assert_uint_eq(host_guarded_until_us(sim.machines[0].host),
                                  until_us - margin_ms * US_PER_MS / 2);
                rig_run_ms(&sim.rig, 20000 - margin_ms - 1);
                ck_assert(is_active(&sim, unit));
                rig_run_ms(&sim.rig, 100);
                ck_assert(!is_active(&sim, unit));
                sim_done(&sim);
        }
}
END_TEST

/* The lease is revoked and no new one is to be had; or a new daemon finds the lock in other hands. */
START_TEST(test_exclusive_unit_ends_before_its_deadline) {
        for (int is_taken = 0; is_taken < 2; is_taken++) {
                Sim sim;

                set_up_exclusive(&sim);
                if (is_taken) {
                        sim_stop(&sim, 0);
                        rig_set(&sim.rig, "hold/a.service", "{\"machine\":\"other\",\"stop\":99}");
                        sim_start(&sim, 0);
                } else {
                        memory_store_expire_lease(sim.rig.memory,
                                                  membership_lease(sim.machines[0].membership));
                        memory_store_set_full(sim.rig.memory, true);
                }
                rig_run_ms(&sim.rig, 3000);
                ck_assert(!is_active(&sim, unit));
                sim_done(&sim);
        }
}
END_TEST

START_TEST(test_new_request_begins_the_back_off_anew) {
        Sim sim;

        set_up(&sim);
        fake_machine_set_full(sim.machines[0].fake, true);
        set_row(&sim, unit, PLAIN, LAUNCHED, 1);
        rig_run_ms(&sim.rig, 60000);
        set_row(&sim, unit, PLAIN, LAUNCHED, 2);
        expect_state(&sim, unit, "\"generation\":2");
        fake_machine_set_full(sim.machines[0].fake, false);
        rig_run_ms(&sim.rig, 2000);
        ck_assert(is_active(&sim, unit));
        sim_done(&sim);
}
END_TEST

/* A change that needs no restart is reported if it cannot be made, and made when it can. */
START_TEST(test_change_in_place_without_room) {
        Sim sim;

        set_up(&sim);
        set_row(&sim, unit, PLAIN, LAUNCHED, 1);
        fake_machine_set_full(sim.machines[0].fake, true);
        set_row(&sim, unit, PLAIN "MemoryMax=1G\n", LAUNCHED, 2);
        expect_state(&sim, unit, "tries again by itself");
        fake_machine_set_full(sim.machines[0].fake, false);
        rig_run_ms(&sim.rig, 5000);
        expect_state(&sim, unit, "\"generation\":2");
        ck_assert(is_active(&sim, unit) && !strstr(sim_state(&sim, 0, unit), "why"));
        sim_done(&sim);
}
END_TEST

/* A unit whose File= names no content is never loaded, so one that needs it does not wait for it. */
START_TEST(test_needed_unit_never_gets_its_file) {
        Sim sim;

        set_up(&sim);
        set_row(&sim, "b.service", PLAIN "[X-Fleet]\nFile=env\n", LAUNCHED, 1);
        expect_state(&sim, "b.service", "\"why\"");
        set_row(&sim, unit, PLAIN "[Unit]\nRequires=b.service\n", LAUNCHED, 1);
        expect_state(&sim, unit, "\"why\"");

        /* The next daemon finds the file on its way, and starts the unit when it is there. */
        sim_stop(&sim, 0);
        sim_set_row(&sim, 0, "b.service", PLAIN, LAUNCHED, 2);
        sim_start(&sim, 0);
        rig_run_ms(&sim.rig, 3000);
        ck_assert(is_active(&sim, unit));
        sim_done(&sim);
}
END_TEST

static void on_moved(RegistryWrite *, int status, int64_t) {
        ck_assert_int_eq(status, 0);
}

/* Moves the record of machine 0 to the lease of machine 1 so many times. */
static void dispute(Sim *sim, unsigned n) {
        const SimMachine *rival = &sim->machines[1];
        RegistryWrite write = { 0 };

        for (unsigned i = 0; i < n; i++) {
                registry_write_begin(&write, sim->rig.registries[rival->client]);
                registry_write_put(&write, &(Record){ { RECORD_MACHINE, sim->machines[0].id },
                                                      .lease = membership_lease(rival->membership),
                                                      .machine = { 0 } });
                ck_assert_int_eq(registry_write_commit(&write, on_moved), 0);
                rig_run_ms(&sim->rig, 20);
        }
        registry_write_clear(&write);
}

/* A member puts its record back eight times between two renewals; then it gives way. */
START_TEST(test_dispute_about_an_id_has_an_end) {
        Sim sim;

        sim_init(&sim, 1, 2, true);
        for (int i = 0; i < 2; i++) {
                rig_run_ms(&sim.rig, 6000);
                dispute(&sim, 8);
                ck_assert_int_ne(membership_lease(sim.machines[0].membership), 0);
        }
        dispute(&sim, 1);
        ck_assert_int_eq(membership_lease(sim.machines[0].membership), 0);
        sim_done(&sim);
}
END_TEST

/* It is active whenever the agent looks, but has not recovered from its failed start. */
START_TEST(test_falls_between_two_looks) {
        Sim sim;

        set_up(&sim);
        set_row(&sim, unit, "[X-Fake]\nFail=yes\n", LAUNCHED, 1);
        for (int i = 0; i < 10; i++) {
                fake_machine_unit_fall(sim.machines[0].fake, unit);
                fake_machine_unit_revive(sim.machines[0].fake, unit);
                rig_run_ms(&sim.rig, 700);
                ck_assert(is_active(&sim, unit));
                expect_state(&sim, unit, "\"why\":");
        }
        rig_run_ms(&sim.rig, 6000);
        ck_assert_ptr_null(strstr(sim_state(&sim, 0, unit), "\"why\":"));
        sim_done(&sim);
}
END_TEST

START_TEST(test_the_layout_has_room_for_any_number_of_features) {
        enum { N = 100 };
        static const AgentFeature feature = { .phase = AGENT_PHASE_OBSERVE, .agent_bytes = 8 };
        const AgentFeature *features[N + 1] = { 0 };
        AgentOffsets offsets[N];
        size_t n_bytes;

        for (size_t i = 0; i < N; i++)
                features[i] = &feature;
        n_bytes = agent_layout(features, false, offsets);
        ck_assert_uint_ge(offsets[0].in_agent, sizeof(Agent) + sizeof(offsets));
        for (size_t i = 0; i < N; i++)
                ck_assert_uint_eq(offsets[i].in_agent, n_bytes - (N - i) * 8);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_the_layout_has_room_for_any_number_of_features,
                test_margins_of_an_exclusive_unit,
                test_exclusive_unit_ends_before_its_deadline,
                test_new_request_begins_the_back_off_anew,
                test_change_in_place_without_room,
                test_needed_unit_never_gets_its_file,
                test_dispute_about_an_id_has_an_end,
                test_falls_between_two_looks,
        };

        return tests_run("agent edges", tests, ELEMENTSOF(tests));
}
