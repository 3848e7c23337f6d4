/* SPDX-License-Identifier: Apache-2.0 */

#include "tests/sim/scene.h"

#include <check.h>
#include <stdio.h>

Sim *scene_init(Scene *scene) {
        Sim *sim = &scene->sim;

        *scene = (Scene){ 0 };
        sim_init(sim, 1, 0, false);
        for (size_t i = 0; i < MACHINES; i++) {
                sim_keep_requests(sim, sim_add_machine(sim));
                sim->machines[i].checks_epoch = true;
        }
        sim_start(sim, 0);
        rig_run_ms(&sim->rig, 1000);
        return sim;
}

void scene_done(Scene *scene) {
        sim_done(&scene->sim);
}

void back_up(Scene *scene) {
        rig_run_ms(&scene->sim.rig, 2000);
        scene->backup = rig_revision(&scene->sim.rig);
}

void set_epoch(Sim *sim, uint64_t epoch) {
        char json[64];

        (void)snprintf(json, sizeof(json), "{\"epoch\":%llu}", (unsigned long long)epoch);
        rig_set(&sim->rig, "cluster", json);
}

void await_machine(Sim *sim, size_t i, bool is_awaited) {
        char key[64], json[64];

        (void)snprintf(key, sizeof(key), "awaited/%s", sim->machines[i].id);
        (void)snprintf(json, sizeof(json), "{\"hostname\":\"host%zu\"}", i);
        if (is_awaited)
                rig_set(&sim->rig, key, json);
        else
                rig_remove(&sim->rig, key);
}

void mark_unconfirmed(Sim *sim, size_t i) {
        char key[80], json[512];

        (void)snprintf(key, sizeof(key), "schedule/%s/a.service", sim->machines[i].id);
        (void)snprintf(json, sizeof(json), "{\"unconfirmed\":true,%s", rig_get(&sim->rig, key) + 1);
        rig_set(&sim->rig, key, json);
}

void restore(Scene *scene, uint64_t epoch) {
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

void follow(Sim *sim, size_t i) {
        sim_start(sim, i);
        rig_run_ms(&sim->rig, 1000);
}

void request(Scene *scene, const char *unit, JobState desired) {
        rig_set_unit(&scene->sim.rig, unit, plain, desired,
                     scene->epoch * REGISTRY_EPOCH_REVISIONS +
                             (uint64_t)rig_revision(&scene->sim.rig) + 1);
        rig_run_ms(&scene->sim.rig, 60000);
}

unsigned starts(const Sim *sim, size_t i, const char *unit) {
        return fake_machine_unit_starts(sim->machines[i].fake, unit);
}

bool runs_only_on(const Sim *sim, size_t i, const char *unit) {
        return fake_machine_unit_is_active(sim->machines[i].fake, unit) &&
               sim_running(sim, unit) == 1;
}

bool says(Sim *sim, size_t i, const char *unit, const char *text) {
        return strstr(sim_state(sim, i, unit), text);
}

const char *text_for(const Sim *sim, size_t i, const char *more) {
        static char text[256];

        (void)snprintf(text, sizeof(text), "%sTimeoutStopSec=1\n[X-Fleet]\nMachineID=%s\n%s", plain,
                       sim->machines[i].id, more);
        return text;
}

void submit_for(Sim *sim, size_t i, const char *more, JobState desired) {
        sim_submit(sim, "a.service", text_for(sim, i, more), desired);
        rig_run_ms(&sim->rig, 10000);
}

Sim *move_data_after_backup(Scene *scene, const char *more) {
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

void request_again(Scene *scene, const char *more, JobState desired) {
        Sim *sim = &scene->sim;

        rig_set_unit(&sim->rig, "a.service", text_for(sim, 0, more), desired,
                     scene->epoch * REGISTRY_EPOCH_REVISIONS + (uint64_t)rig_revision(&sim->rig) +
                             1);
        rig_run_ms(&sim->rig, 60000);
}

void follow_all(Sim *sim, size_t first) {
        for (size_t k = 0; k < MACHINES; k++) {
                follow(sim, (first + k) % MACHINES);
                rig_run_ms(&sim->rig, 10000);
        }
        rig_run_ms(&sim->rig, 100000);
}

uint32_t switch_data(Sim *sim, size_t from, size_t to) {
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

void set_data(Sim *sim, size_t i, uint32_t id) {
        char json[128];

        (void)snprintf(json, sizeof(json), "{\"id\":%u,\"machine\":\"%s\"}", id,
                       sim->machines[i].id);
        rig_set(&sim->rig, "data/a.service", json);
}
