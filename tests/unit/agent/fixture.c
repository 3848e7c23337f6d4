/* SPDX-License-Identifier: Apache-2.0 */

#include "tests/unit/agent/fixture.h"

#include <check.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

void set_up(Sim *sim) {
        sim_init(sim, 1, 1, true);
        rig_run_ms(&sim->rig, STEP_MS);
}

void set_row(Sim *sim, const char *unit, const char *text, JobState desired, uint64_t generation) {
        sim_set_row(sim, 0, unit, text, desired, generation);
        rig_run_ms(&sim->rig, STEP_MS);
}

void put_row(Sim *sim, const char *unit, const char *text, JobState desired, uint64_t generation,
             const char *members) {
        char key[300], value[300], hash[UNIT_HASH_BYTES];

        rig_set_file(&sim->rig, text, hash);
        (void)snprintf(key, sizeof(key), "schedule/%s/%s", sim->machines[0].id, unit);
        (void)snprintf(value, sizeof(value),
                       "{%s\"desired\":\"%s\",\"file\":\"%s\",\"generation\":%" PRIu64 "}", members,
                       job_state_to_string(desired), hash, generation);
        rig_set(&sim->rig, key, value);
}

void set_row_with(Sim *sim, const char *unit, const char *text, JobState desired,
                  uint64_t generation, const char *members) {
        put_row(sim, unit, text, desired, generation, members);
        rig_run_ms(&sim->rig, STEP_MS);
}

void expect_no_state(Sim *sim, const char *unit, const char *text) {
        ck_assert_msg(!strstr(sim_state(sim, 0, unit), text), "%s: %s in %s", unit, text,
                      sim_state(sim, 0, unit));
}

bool is_active(const Sim *sim, const char *unit) {
        return fake_machine_unit_is_active(sim->machines[0].fake, unit);
}

unsigned n_starts(const Sim *sim, const char *unit) {
        return fake_machine_unit_starts(sim->machines[0].fake, unit);
}

void expect_state(Sim *sim, const char *unit, const char *text) {
        ck_assert_msg(strstr(sim_state(sim, 0, unit), text), "%s: no %s in %s", unit, text,
                      sim_state(sim, 0, unit));
}

void set_up_lasting(Sim *sim) {
        set_up(sim);
        sim_stop(sim, 0);
        sim_keep_requests(sim, 0);
        sim_start(sim, 0);
        rig_run_ms(&sim->rig, STEP_MS);
}
