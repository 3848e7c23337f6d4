/* SPDX-License-Identifier: Apache-2.0 */

/* stop, unload and destroy promise to wait. When they exit with 0, no machine may have a process of the
 * unit left, whatever its kind, and whatever it was doing. An argument such as stop/global prints that
 * run. */

#include <check.h>

#include "lib/base/collections/foreach.h"
#include "tests/sim/site.h"
#include "tests/unit/fault.h"

enum { LIMIT_MS = 300 * 1000, EARLY_MS = 1500, LATE_MS = 7000 /* a successor is up by then */ };
enum { LOST_MS = 30 * 1000 /* a lease has expired by then */ };

#define SLOW        "[X-Fake]\nStartDelayMs=3000\nStopDelayMs=10000\n"
#define SERVICE     SLOW "[Service]\nExecStart=/bin/a\n"
#define CONTAINER   SLOW "[Container]\nImage=example.org/a:1\n"
#define GLOBAL      "[X-Fleet]\nGlobal=true\n"
#define ON(role)    "[X-Fleet]\nMachineMetadata=role=" role "\n"
#define CHANGED     "[Service]\nEnvironment=A=2\n"
#define START_FIRST "[X-Fleet]\nUpdateOrder=start-first\n"
#define TIMER       "[Timer]\nOnCalendar=daily\n"
#define SOCKET      "[Socket]\nListenStream=80\n"

typedef struct Scene {
        const char *name;
        const char *text;
        const char *next;    /* the content that `command` applies, or NULL */
        const char *command; /* under way when the unit is taken down, or NULL */
        const char *activator, *activator_text;
        bool is_late;
} Scene;

static const Scene scenes[] = {
        { "plain", SERVICE },
        { "exclusive", SERVICE "[X-Fleet]\nExclusive=true\n" },
        { "container", CONTAINER },
        { "global", SERVICE GLOBAL },
        { "global-container", CONTAINER GLOBAL },
        { "job", SERVICE "Type=oneshot\n", .command = "restart a" },
        { "global-job", SERVICE "Type=oneshot\n" GLOBAL, .command = "restart a" },
        { "of-timer", SERVICE "Type=oneshot\n", .activator = "a.timer", TIMER },
        { "of-global-timer", SERVICE "Type=oneshot\n" GLOBAL, .activator = "a.timer",
          TIMER GLOBAL },
        { "of-socket", SERVICE, .activator = "a.socket", SOCKET },
        { "stopping", SERVICE, .command = "stop a" },
        { "global-stopping", SERVICE GLOBAL, .command = "stop a" },
        { "unloading", SERVICE, .command = "unload a" },
        { "global-unloading", SERVICE GLOBAL, .command = "unload a" },
        { "draining", SERVICE, .command = "drain host0" },
        { "updating", SERVICE, SERVICE CHANGED, "apply" },
        { "starting-first", SERVICE START_FIRST, SERVICE START_FIRST CHANGED, "apply" },
        { "drained", SERVICE, .command = "drain host0", .is_late = true },
        { "started-first", SERVICE START_FIRST, SERVICE START_FIRST CHANGED, "apply",
          .is_late = true },
        { "global-moved", SERVICE GLOBAL ON("control"), SERVICE GLOBAL ON("worker"),
          "start --replace --no-block" },
        { "moving", SERVICE ON("control"), SERVICE ON("worker"), "apply" },
        { "moving-nowhere", SERVICE, SERVICE ON("none"), "start --replace --no-block" },
        { "global-updating", SERVICE GLOBAL, SERVICE GLOBAL CHANGED, "apply" },
        { "global-moving", SERVICE GLOBAL ON("control"), SERVICE GLOBAL ON("worker"), "apply" },
        { "global-moving-nowhere", SERVICE GLOBAL, SERVICE GLOBAL ON("none"),
          "start --replace --no-block" },
};

static Site site; /* large */
static const char *wanted;

static void begin(const Scene *scene, const char *unit, Ctl *other) {
        char line[256];

        site_write_file(&site, unit, scene->text);
        if (scene->activator)
                site_write_file(&site, scene->activator, scene->activator_text);
        site_run(&site, "apply %s", site.folder);
        for (size_t i = 0; scene->activator && i < SITE_MACHINES; i++)
                (void)fake_machine_trigger(site.sim.machines[i].fake, scene->activator);
        if (scene->next) {
                site_write_file(&site, unit, scene->next);
                (void)snprintf(line, sizeof(line), "%s %s/%s", scene->command, site.folder,
                               streq(scene->command, "apply") ? "" : unit);
        }
        if (scene->command)
                site_start(&site, other, "other:", scene->next ? line : scene->command);
        rig_run_ms(&site.sim.rig, scene->is_late ? LATE_MS : EARLY_MS);
        ck_assert_msg(sim_running(&site.sim, "a.service") > 0, "%s: nothing runs", scene->name);
}

static bool keeps_promise(const Scene *scene, const char *verb) {
        const char *unit = begins_with(scene->text, CONTAINER) ? "a.container" : "a.service";
        Ctl other = { 0 }, ctl = { 0 };
        char name[64], line[64];
        unsigned n_left;
        bool is_right;

        (void)snprintf(name, sizeof(name), "%s/%s", verb, scene->name);
        site_init(&site, 0, streq_optional(wanted, name));
        begin(scene, unit, &other);
        (void)snprintf(line, sizeof(line), "%s %s", verb, unit);
        site_start(&site, &ctl, "*", line);
        (void)ctl_wait(&ctl, LIMIT_MS);
        n_left = sim_running(&site.sim, "a.service");
        ctl_done(&ctl);
        ctl_done(&other);
        site_done(&site);

        /* stop refuses a unit that is meant to be inactive. */
        is_right = streq(name, "stop/unloading") ? ctl.exit_code == 1
                                                 : ctl.exit_code == 0 && n_left == 0;
        if (!is_right)
                (void)printf("%s: exits with %d, and %u copies run\n", name, ctl.exit_code, n_left);
        return is_right;
}

START_TEST(test_no_process_outlasts_the_command) {
        static const char *const verbs[] = { "stop", "unload", "destroy" };
        unsigned n_failed = 0;

        FOREACH_IN_ARRAY (const Scene, scene, scenes, ELEMENTSOF(scenes))
                for (size_t i = 0; i < ELEMENTSOF(verbs); i++)
                        n_failed += !keeps_promise(scene, verbs[i]);
        ck_assert_uint_eq(n_failed, 0);
}
END_TEST

/* Starts the unit in a cluster with a history. Returns a worker that runs it. */
static size_t start_recorded(const char *unit, const char *text) {
        size_t machine = 1;

        site_init(&site, 0, false);
        site.sim.keeps_history = true;
        for (size_t i = 0; i < SITE_MACHINES; i++)
                sim_reload(&site.sim, i);
        rig_run_ms(&site.sim.rig, LATE_MS);
        site_write_file(&site, unit, text);
        site_run(&site, "start %s/%s", site.folder, unit);
        rig_run_ms(&site.sim.rig, LATE_MS);
        while (!*sim_state(&site.sim, machine, unit))
                machine++;
        return machine;
}

static bool stop_ends_with(const char *line, int exit_code, bool warns) {
        Ctl ctl = { 0 };
        bool is_right;

        site_start(&site, &ctl, "*", line);
        is_right = ctl_wait(&ctl, LIMIT_MS) && ctl.exit_code == exit_code &&
                   !!strstr(ctl.output.data, "may still run") == warns;
        if (!is_right)
                (void)printf("%s: exit code %d after: %s", line, ctl.exit_code, ctl.output.data);
        ctl_done(&ctl);
        return is_right;
}

static void expect_stop(const char *line, int exit_code, bool warns) {
        ck_assert(stop_ends_with(line, exit_code, warns));
}

static void kill_while_leaving(const char *text) {
        const size_t machine = start_recorded("a.service", text);

        sim_leave(&site.sim, machine);
        rig_run_ms(&site.sim.rig, EARLY_MS);
        sim_crash(&site.sim, machine);
}

START_TEST(test_stop_fails_after_a_leave_was_cut_short) {
        kill_while_leaving(SERVICE ON("worker"));
        rig_run_ms(&site.sim.rig, LIMIT_MS);
        expect_stop("stop a", 1, true);
        ck_assert_uint_eq(sim_running(&site.sim, "a.service"), 1);
        expect_stop("destroy a", 1, true);
        site_done(&site);
}
END_TEST

START_TEST(test_stop_fails_if_a_leaving_machine_is_lost) {
        static const char *const texts[] = {
                "[X-Fake]\nStartDelayMs=3000\n[Service]\nExecStart=/bin/a\n" ON("worker"),
                SERVICE GLOBAL,
        };

        for (size_t i = 0; i < ELEMENTSOF(texts); i++) {
                kill_while_leaving(texts[i]);
                expect_stop("stop a", 1, true);
                site_done(&site);
        }
}
END_TEST

/* Why a machine runs a copy of a unit that is not placed on it. */
typedef enum Origin { BY_LEAVE, BY_DRAIN, BY_CUT, BY_MISFIT, _ORIGIN_MAX } Origin;

/* Returns the machine with the old copy. */
static size_t make_old_copy(Origin origin) {
        const size_t machine = start_recorded(
                "a.service", origin == BY_MISFIT ? SERVICE GLOBAL : SERVICE ON("worker"));

        for (size_t i = 0; origin != BY_DRAIN && i < SITE_MACHINES; i++)
                fake_machine_fail_starts(site.sim.machines[i].fake, i != machine);
        if (origin == BY_LEAVE) {
                sim_leave(&site.sim, machine);
                do
                        rig_run_ms(&site.sim.rig, EARLY_MS);
                while (strstr(rig_get(&site.sim.rig, "placement/a.service"), "\"from\""));
        } else if (origin == BY_DRAIN) {
                Ctl ctl = { 0 };
                char line[32];

                (void)snprintf(line, sizeof(line), "drain host%zu", machine);
                site_start(&site, &ctl, "other:", line);
                (void)ctl_wait(&ctl, EARLY_MS);
                ctl_done(&ctl);
        } else if (origin == BY_CUT) {
                site_cut(&site, machine, true);
                rig_run_ms(&site.sim.rig, LIMIT_MS);
                site_cut(&site, machine, false);
                rig_run_ms(&site.sim.rig, LIMIT_MS);
        } else {
                site_write_file(&site, "a.service", SERVICE GLOBAL ON("none"));
                site_run(&site, "start --replace --no-block %s/a.service", site.folder);
        }
        rig_run_ms(&site.sim.rig, EARLY_MS);
        ck_assert_msg(fake_machine_unit_is_running(site.sim.machines[machine].fake, "a.service"),
                      "origin %d: nothing runs", origin);
        return machine;
}

START_TEST(test_no_old_copy_outlasts_the_command) {
        static const char *const lines[] = { "stop a", "unload a", "destroy a" };
        unsigned n_failed = 0;

        for (Origin origin = 0; origin < _ORIGIN_MAX; origin++)
                for (size_t i = 0; i < ELEMENTSOF(lines); i++) {
                        (void)make_old_copy(origin);
                        expect_stop(lines[i], 0, false);
                        if (sim_running(&site.sim, "a.service") > 0) {
                                (void)printf("%s, origin %d: a copy runs\n", lines[i], origin);
                                n_failed++;
                        }
                        site_done(&site);
                }
        ck_assert_uint_eq(n_failed, 0);
}
END_TEST

START_TEST(test_stop_fails_if_an_old_copy_is_lost) {
        unsigned n_failed = 0;

        for (Origin origin = 0; origin < _ORIGIN_MAX; origin++) {
                sim_crash(&site.sim, make_old_copy(origin));
                if (!stop_ends_with("stop a", 1, true)) {
                        (void)printf("That was origin %d\n", origin);
                        n_failed++;
                }
                rig_run_ms(&site.sim.rig, LOST_MS);
                expect_stop("stop a", 1, true);
                site_done(&site);
        }
        ck_assert_uint_eq(n_failed, 0);
}
END_TEST

/* The loss is in the history before the command looks for old copies. */
START_TEST(test_stop_notices_a_loss_while_another_unit_stops) {
        const size_t machine = make_old_copy(BY_CUT);

        fake_machine_fail_starts(site.sim.machines[0].fake, false);
        site_write_file(&site, "b.service",
                        "[X-Fake]\nStopDelayMs=60000\n[Service]\nExecStart=/bin/b\n" ON("control"));
        site_run(&site, "start %s/b.service", site.folder);
        sim_crash(&site.sim, machine);
        expect_stop("stop a b", 1, true);
        site_done(&site);
}
END_TEST

START_TEST(test_stop_fails_for_a_lost_copy_that_may_be_exclusive) {
        static const char text[] =
                "[Service]\nExecStart=/bin/a\n\n[X-Fleet]\nExclusive=true\nMachineMetadata=role=worker\n";
        const size_t machine = start_recorded("a.service", text);
        char hash[UNIT_HASH_BYTES], key[64];

        unit_text_hash(text, strlen(text), hash);
        (void)snprintf(key, sizeof(key), "file/%s", hash);
        ck_assert(rig_has(&site.sim.rig, key));
        rig_set(&site.sim.rig, key, "junk");
        site_cut(&site, machine, true);
        rig_run_ms(&site.sim.rig, LOST_MS);
        ck_assert(rig_has(&site.sim.rig, "hold/a.service"));
        expect_stop("stop a", 1, true);
        expect_stop("destroy a", 1, true);
        site_done(&site);
}
END_TEST

static bool has_left(void *machine) {
        return ((SimMachine *)machine)->has_left;
}

/* In a shutdown, systemd stops a socket only after fleetd has ended. */
START_TEST(test_stop_trusts_a_completed_leave) {
        for (int is_shutdown = 0; is_shutdown <= 1; is_shutdown++) {
                const size_t machine = start_recorded("a.socket",
                                                      SLOW SOCKET "Accept=yes\n" GLOBAL);

                if (is_shutdown)
                        agent_expect_shutdown(site.sim.machines[machine].agent);
                sim_leave(&site.sim, machine);
                rig_wait(&site.sim.rig, LIMIT_MS, has_left, &site.sim.machines[machine]);
                sim_stop(&site.sim, machine);
                expect_stop("stop a.socket", 0, false);
                site_done(&site);
        }
}
END_TEST

static void expect_apply(const char *flags, int exit_code, bool warns) {
        char line[256];

        (void)snprintf(line, sizeof(line), "apply --set=s %s%s", flags, site.folder);
        expect_stop(line, exit_code, warns);
}

START_TEST(test_each_way_down_fails_beside_a_lost_copy) {
        const size_t machine = start_recorded("b.service", SERVICE ON("worker"));
        char path[128];

        site_write_file(&site, "a.service", SERVICE);
        expect_apply("", 0, false);
        site_cut(&site, machine, true);
        rig_run_ms(&site.sim.rig, LIMIT_MS);
        expect_apply("--prune ", 0, false);

        site_write_file(&site, "fleet.states", "b.service loaded\n");
        expect_apply("", 1, true);
        expect_apply("", 1, true);
        site_write_file(&site, "fleet.states", "b.service inactive\n");
        expect_apply("", 1, true);
        site_write_file(&site, "fleet.states", "");
        expect_apply("", 0, false);
        (void)snprintf(path, sizeof(path), "load %s/b.service", site.folder);
        expect_stop(path, 1, true);

        (void)snprintf(path, sizeof(path), "%s/b.service", site.folder);
        ck_assert_int_eq(remove(path), 0);
        expect_apply("--prune ", 1, true);
        expect_apply("--prune ", 1, true);
        expect_apply("", 0, false);
        expect_stop("destroy b", 1, true);
        expect_stop("destroy b*", 1, true);
        expect_stop("destroy c", 0, false);

        site_cut(&site, machine, false);
        rig_run_ms(&site.sim.rig, LIMIT_MS);
        expect_apply("--prune ", 0, false);
        expect_stop("destroy b", 0, false);
        site_done(&site);
}
END_TEST

START_TEST(test_scale_and_rollback_fail_beside_a_lost_instance) {
        size_t machine = 1;

        (void)start_recorded("b.service", SERVICE ON("worker"));
        expect_apply("", 0, false);
        site_write_file(&site, "a@.service", SERVICE ON("worker") "Instances=2\n");
        expect_apply("", 0, false);
        while (!*sim_state(&site.sim, machine, "a@2.service"))
                machine++;
        site_cut(&site, machine, true);
        rig_run_ms(&site.sim.rig, LIMIT_MS);
        expect_stop("scale a@.service=2", 0, false);
        expect_stop("scale a@.service=1", 1, true);
        expect_stop("scale a@.service=1", 1, true);
        expect_stop("rollback --set=s --exact", 1, true);
        site_done(&site);
}
END_TEST

int main(int argc, char **argv) {
        const TTest *const tests[] = { test_no_process_outlasts_the_command,
                                       test_stop_fails_after_a_leave_was_cut_short,
                                       test_stop_fails_if_a_leaving_machine_is_lost,
                                       test_no_old_copy_outlasts_the_command,
                                       test_stop_fails_if_an_old_copy_is_lost,
                                       test_stop_notices_a_loss_while_another_unit_stops,
                                       test_stop_fails_for_a_lost_copy_that_may_be_exclusive,
                                       test_stop_trusts_a_completed_leave,
                                       test_each_way_down_fails_beside_a_lost_copy,
                                       test_scale_and_rollback_fail_beside_a_lost_instance };

        setlinebuf(stdout);
        wanted = argc > 1 ? argv[1] : NULL;
        return tests_run("sim take-down", tests, ELEMENTSOF(tests));
}
