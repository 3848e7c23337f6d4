/* SPDX-License-Identifier: Apache-2.0 */

/* A running unit loses its assignments while its own records are damaged, so that no leader can write
 * them again. It must keep running until a user repairs it or takes it down. */

#include <check.h>

#include "lib/base/collections/foreach.h"
#include "tests/sim/site.h"
#include "tests/unit/fault.h"

enum { LIMIT_MS = 100 * 1000 /* longer than any wait of an agent for the leader */ };

#define SERVICE "[X-Fake]\nStopDelayMs=3000\n\n[Service]\nExecStart=/bin/a\n"
#define LOCAL   "\n[X-Fleet]\nData=local\n"

typedef enum Damage { FILE_JUNK, FILE_MISSING, UNIT_JUNK, _DAMAGE_MAX } Damage;

typedef struct Scene {
        const char *name, *text;
        bool keeps_placement;
        bool has_companion;
} Scene;

static const Scene scenes[] = {
        { "plain", SERVICE },
        { "placed", SERVICE, .keeps_placement = true },
        { "global", SERVICE "\n[X-Fleet]\nGlobal=true\n" },
        { "data", SERVICE "StateDirectory=a\n" LOCAL },
        { "placed data", SERVICE "StateDirectory=a\n" LOCAL, .keeps_placement = true },
        { "followed", SERVICE, .has_companion = true },
};

static Site site; /* large */
static char label[64];
static unsigned n_copies, n_companions;

static bool lacks_copy(void) {
        return sim_copies(&site.sim, "a.service") < n_copies ||
               sim_copies(&site.sim, "b.service") < n_companions;
}

static void expect_no_gap(void) {
        for (unsigned ms = 0; ms < LIMIT_MS && !lacks_copy(); ms += 500)
                rig_run_ms(&site.sim.rig, 500);
        ck_assert_msg(!lacks_copy(), "%s: a copy was stopped", label);
        ck_assert_uint_eq(sim_running(&site.sim, "a.service"), n_copies);
}

static void expect_end(Ctl *ctl, int exit_code, const char *text) {
        ck_assert_msg(ctl_wait(ctl, LIMIT_MS), "%s: the command hangs", label);
        ck_assert_msg(ctl->exit_code == exit_code && strstr(ctl->output.data, text),
                      "%s: exit code %d after: %s", label, ctl->exit_code, ctl->output.data);
        ctl_done(ctl);
}

static void expect(const char *line, int exit_code, const char *text) {
        Ctl ctl = { 0 };

        site_start(&site, &ctl, "*", line);
        expect_end(&ctl, exit_code, text);
}

static void start(const Scene *scene) {
        site_init_some(&site, 3, 0, false);
        /* It leaves a machine free that the leader would prefer. */
        sim_submit(&site.sim, "c.service", "[Service]\nExecStart=/bin/c\n", JOB_STATE_LOADED);
        site_write_file(&site, "a.service", scene->text);
        if (scene->has_companion)
                site_write_file(&site, "b.service", SERVICE "[X-Fleet]\nMachineOf=a.service\n");
        site_run(&site, "apply %s", site.folder);
        sim_destroy(&site.sim, "c.service");
        n_copies = sim_copies(&site.sim, "a.service");
        n_companions = scene->has_companion;
        expect_no_gap();
}

static void unassign(const Scene *scene) {
        char key[128];

        if (!scene->keeps_placement && rig_has(&site.sim.rig, "placement/a.service"))
                rig_remove(&site.sim.rig, "placement/a.service");
        for (size_t i = 0; i < site.sim.n_machines; i++) {
                (void)snprintf(key, sizeof(key), "schedule/%s/a.service", site.sim.machines[i].id);
                if (rig_has(&site.sim.rig, key))
                        rig_remove(&site.sim.rig, key);
        }
        expect_no_gap();
}

static void start_damaged(const Scene *scene, Damage damage) {
        char hash[UNIT_HASH_BYTES], key[64];

        (void)snprintf(label, sizeof(label), "%s, damage %d", scene->name, damage);
        start(scene);
        unit_text_hash(scene->text, strlen(scene->text), hash);
        (void)snprintf(key, sizeof(key), "file/%s", hash);
        ck_assert(rig_has(&site.sim.rig, key));
        if (damage == FILE_MISSING)
                rig_remove(&site.sim.rig, key);
        else
                rig_set(&site.sim.rig, damage == FILE_JUNK ? key : "unit/a.service", "junk");
        unassign(scene);
}

static void repair(const Scene *scene, Damage damage, const char *verb, const char *file) {
        Ctl ctl = { 0 };
        char line[256];

        start_damaged(scene, damage);
        for (size_t i = 0; i < site.sim.n_machines; i++) {
                sim_stop(&site.sim, i);
                sim_start(&site.sim, i);
        }
        expect_no_gap();
        (void)snprintf(line, sizeof(line), "%s %s/%s", verb, site.folder, file);
        site_start(&site, &ctl, "*", line);
        expect_no_gap();
        /* Only the placement has confirmed where the data is. */
        if (streq(scene->name, "data"))
                expect_end(&ctl, 1, "MachineID=");
        else
                expect_end(&ctl, 0, "");
        site_done(&site);
}

START_TEST(test_damaged_unit_is_repaired_without_a_gap) {
        FOREACH_IN_ARRAY (const Scene, scene, scenes, ELEMENTSOF(scenes))
                for (Damage damage = 0; damage < _DAMAGE_MAX; damage++) {
                        repair(scene, damage, "start --replace", "a.service");
                        repair(scene, damage, "apply", "");
                }
}
END_TEST

START_TEST(test_damaged_unit_is_named_and_destroyed) {
        FOREACH_IN_ARRAY (const Scene, scene, scenes, ELEMENTSOF(scenes))
                for (Damage damage = 0; damage < _DAMAGE_MAX; damage++) {
                        start_damaged(scene, damage);
                        expect("doctor", 1,
                               damage == UNIT_JUNK ? "unit/a.service: it does not parse"
                                                   : "a.service: its content");
                        expect("destroy a", 0, "");
                        ck_assert_uint_eq(sim_running(&site.sim, "a.service"), 0);
                        sim_wait_copies(&site.sim, "b.service", 0, LIMIT_MS);
                        site_done(&site);
                }
}
END_TEST

START_TEST(test_unit_without_content_is_stopped) {
        FOREACH_IN_ARRAY (const Scene, scene, scenes, ELEMENTSOF(scenes))
                for (Damage damage = 0; damage < _DAMAGE_MAX; damage++) {
                        const bool is_refused = damage == UNIT_JUNK;

                        start_damaged(scene, damage);
                        expect(damage == FILE_MISSING ? "unload a" : "stop a", is_refused,
                               is_refused ? "destroy it" : "Successfully");
                        n_copies = is_refused ? n_copies : 0;
                        ck_assert_uint_eq(sim_running(&site.sim, "a.service"), n_copies);
                        expect_no_gap();
                        site_done(&site);
                }
}
END_TEST

START_TEST(test_intact_unit_outlasts_placement_and_assignment) {
        FOREACH_IN_ARRAY (const Scene, scene, scenes, ELEMENTSOF(scenes)) {
                /* Only the leader knows whether a global unit still fits on the machine. */
                if (streq(scene->name, "global"))
                        continue;
                (void)snprintf(label, sizeof(label), "%s", scene->name);
                start(scene);
                unassign(scene);
                site_done(&site);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_damaged_unit_is_repaired_without_a_gap,
                                       test_damaged_unit_is_named_and_destroyed,
                                       test_unit_without_content_is_stopped,
                                       test_intact_unit_outlasts_placement_and_assignment };

        return tests_run("sim damage", tests, ELEMENTSOF(tests));
}
