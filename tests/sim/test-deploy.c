/* SPDX-License-Identifier: Apache-2.0 */

/* Deployments that meet other commands, and the way back of updates that overlap. What follows a failed
 * deployment is in test-after-failure.c, and services that cannot go back are in test-deploy-kept.c.
 * With the argument "trace", it prints what happens. */

#include <check.h>
#include <unistd.h>

#include "lib/base/collections/foreach.h"
#include "lib/model/record/updates/release.h"
#include "lib/model/record/updates/update.h"
#include "tests/sim/deploy.h"
#include "tests/unit/fault.h"

/* The value with which the instance is up, or 0. */
static unsigned secret_of(ShopPart part, unsigned i_instance) {
        unsigned sum = 0;

        for (size_t machine = 1; machine < SITE_MACHINES; machine++)
                sum += shop_secret(&shop, part, i_instance, machine);
        return sum;
}

static void expect_secret(unsigned value) {
        for (ShopPart part = SHOP_WEB; part <= SHOP_WORKER; part++)
                for (unsigned i = 0; i < SHOP_INSTANCES; i++)
                        ck_assert_uint_eq(secret_of(part, i), value);
}

/* The workers may have passed with the new value. */
static void expect_web_with_former_secret(void) {
        for (unsigned i = 0; i < SHOP_INSTANCES; i++) {
                ck_assert_uint_eq(secret_of(SHOP_WEB, i), 1);
                ck_assert_uint_gt(secret_of(SHOP_WORKER, i), 0);
        }
}

/* Runs the command that the last output has advised. */
static void follow_advice(void) {
        const char *advice = strstr(shop.output, "run: fleetctl ");

        ck_assert_msg(advice, "%.3000s", shop.output);
        advice += strlen("run: fleetctl ");
        EXPECT(0, "%.*s", (int)strcspn(advice, "\n"), advice);
}

/* --- the goal --- */

START_TEST(test_a_half_failed_apply_refuses_deployments) {
        set_up();
        append_to("worker@.container", "[Container]\nEnvironment=QUEUES=all\n");
        site_write_file(
                site, "web@.container",
                "[Container]\nImage=builds.example/web:9\n[X-Fake]\nProgram=0\n[X-Fleet]\nInstances=2\n");
        *shop_program(&shop, SHOP_WEB, 9) = crashes;
        EXPECT(1, "apply %s", site->folder);
        EXPECT(1, "deploy --set=shop TAG=2");
        EXPECT_SAID("worker@.container differs from release 1");
        follow_advice();

        append_to("mailer.service", "[Service]\nExecStart=/bin/mailer\nEnvironment=TAG={{TAG}}\n");
        EXPECT(1, "apply %s", site->folder);
        EXPECT(1, "deploy --set=shop TAG=2");
        EXPECT_SAID("mailer.service is not part of release 1");
        ck_assert_uint_eq(shop.schema, 1);
        follow_advice();
        EXPECT(0, "deploy --set=shop TAG=2");
        EXPECT_TAGS("22 22 2");
        site_done(site);
}
END_TEST

START_TEST(test_no_deployment_skips_its_migration) {
        set_up();
        EXPECT(0, "unload migrate.container");
        EXPECT(0, "stop web@2.container");
        EXPECT(0, "deploy --set=shop TAG=2");
        EXPECT_TAGS("2 22 2");
        EXPECT(0, "destroy migrate.container");
        EXPECT(1, "deploy --set=shop TAG=3");
        follow_advice();
        EXPECT(0, "deploy --set=shop TAG=3");
        ck_assert_uint_eq(shop.early_tag, 0);
        site_done(site);
}
END_TEST

/* --- other commands --- */

START_TEST(test_scale_and_secret_set_follow_a_deployment) {
        set_up();
        begin("deploy --set=shop", "TAG=2", SHOP_WEB, 2);
        EXPECT(0, "scale worker@.container=3");
        EXPECT_EARLIER(0);
        EXPECT_TAGS("22 222 2");

        begin("deploy --set=shop", "TAG=3", SHOP_WEB, 3);
        ck_assert_int_eq(shop_set_secret(&shop, 2), 0);
        EXPECT_EARLIER(0);
        EXPECT_TAGS("33 333 3");
        expect_secret(2);
        site_done(site);
}
END_TEST

START_TEST(test_a_deployment_follows_starts_and_stops) {
        set_up();
        begin("deploy --set=shop", "TAG=2", SHOP_MIGRATE, 2);
        EXPECT(0, "stop worker@2.container");
        EXPECT_EARLIER(0);
        EXPECT_TAGS("22 2 2");

        begin("deploy --set=shop", "TAG=3", SHOP_MIGRATE, 3);
        EXPECT(0, "start web@3.container");
        EXPECT_EARLIER(0);
        EXPECT_TAGS("333 3 3");
        ck_assert_uint_eq(shop.n_begun[SHOP_MIGRATE][2] + shop.n_begun[SHOP_MIGRATE][3], 2);
        site_done(site);
}
END_TEST

START_TEST(test_a_rollback_of_one_service_ends_the_whole_deployment) {
        set_up();
        *shop_program(&shop, SHOP_WEB, 2) = hangs;
        begin("deploy --set=shop", "TAG=2", SHOP_WEB, 2);
        EXPECT(0, "rollback web@*");
        EXPECT_EARLIER(1);
        EXPECT_TAGS("11 11 1");
        site_done(site);
}
END_TEST

START_TEST(test_a_set_keeps_its_last_update) {
        set_up();
        *shop_program(&shop, SHOP_WEB, 2) = crashes;
        EXPECT(1, "deploy --set=shop TAG=2");
        for (unsigned i = 0; i < UPDATES_KEPT + 4; i++) {
                site_write_folder(site);
                append_to("blog@.service", i % 2 ? "[Service]\nExecStart=/bin/a\n"
                                                 : "[Service]\nExecStart=/bin/b\n");
                EXPECT(0, "apply %s", site->folder);
        }
        EXPECT(0, "history --set=shop");
        EXPECT_SAID("Note: update 2 (fleetctl deploy --set=shop TAG=2");
        ck_assert(!site_update_has(site, 1, "kind") && !site_update_has(site, 3, "kind"));
        site_done(site);
}
END_TEST

/* --- units that move --- */

/* A single service with a slow start, which counts as SHOP_REPORT. Returns the machine that it is
 * leaving, since `delay_ms` ago. Its successor first waits for `base`, if `lines` says so. */
static size_t begin_move(const char *lines, unsigned delay_ms) {
        size_t home;

        set_up();
        append_to("solo.container",
                  "[Container]\nImage=builds.example/solo:{{TAG}}\n[X-Fake]\nProgram=30\n"
                  "[X-Fleet]\nMachineMetadata=role=worker\n");
        append_to("solo.container", lines);
        /* Or a deployment would reach solo only after its move. */
        append_to("web@.container", "Port=\nHealthCheck=\n");
        append_to(
                "base.service",
                "[Service]\nExecStart=/bin/base\n[X-Fake]\nProgram=8\n[X-Fleet]\nMachineMetadata=role=control\n");
        if (!*lines)
                append_to("mate.service",
                          "[Service]\nExecStart=/bin/mate\n[X-Fleet]\nMachineOf=solo.container\n");
        site->programs[8] = (FakeProgram){ FAKE_RUNS, 4000 };
        *shop_program(&shop, SHOP_REPORT, 1) = *shop_program(&shop, SHOP_REPORT,
                                                             3) = (FakeProgram){ FAKE_RUNS, 3000 };
        *shop_program(&shop, SHOP_REPORT, 2) = crashes;
        EXPECT(0, "apply %s", site->folder);
        home = shop_find(&shop, SHOP_REPORT, 1);
        EXPECT(0, "restart --no-block base.service");
        rig_run_ms(&site->sim.rig, 1000);
        EXPECT(0, "drain --parallel=10 %s", site->sim.machines[home].id);
        rig_run_ms(&site->sim.rig, delay_ms);
        return home;
}

/* Runs the command, during which a copy with the tag 1 or 3 must be active at all times. */
static void expect_no_gap(int code, const char *command, const char *argument) {
        char line[256];

        (void)snprintf(line, sizeof(line), "%s %s", command, argument);
        earlier = (Ctl){ 0 };
        site_start(site, &earlier, "*", line);
        for (unsigned n_after = 0; n_after < 300; n_after += ctl_wait(&earlier, 1)) {
                bool is_up = false;

                rig_run_ms(&site->sim.rig, 100);
                for (size_t i = 0; i < SITE_MACHINES; i++)
                        is_up |= shop.running[SHOP_REPORT][0][i] != 2 &&
                                 fake_machine_unit_is_active(site->sim.machines[i].fake,
                                                             "solo.service");
                ck_assert_msg(is_up, "%s: %.3000s", line, earlier.output.data ?: "");
        }
        EXPECT_EARLIER(code);
}

START_TEST(test_an_update_during_a_drain_leaves_no_gap) {
        static const char *const styles[] = { "", "WaitFor=base.service\n",
                                              "UpdateOrder=start-first\n" };

        FOREACH_IN_ARRAY (const char *const, lines, styles, ELEMENTSOF(styles))
                for (unsigned i = 0; i < 3 * 4; i += CASE_STRIDE) {
                        const size_t home = begin_move(*lines, i / 3 * 1200);
                        const unsigned tag = i % 3 == 2 ? 3 : 1;

                        if (i % 3 == 0)
                                expect_no_gap(1, "apply --var=TAG=2", site->folder);
                        else
                                expect_no_gap(tag == 1, "deploy --set=shop",
                                              tag == 1 ? "TAG=2" : "TAG=3");
                        ck_assert_msg(shop_find(&shop, SHOP_REPORT, tag) > 0 &&
                                              shop.running[SHOP_REPORT][0][home] == 0,
                                      "%s %u: %.3000s", *lines, i, shop.output);
                        site_done(site);
                }
}
END_TEST

START_TEST(test_restarts_that_start_first_and_fail_leave_no_gap) {
        for (unsigned delay_ms = 1000; delay_ms < 60000; delay_ms += 30000) {
                (void)begin_move("UpdateOrder=start-first\n", delay_ms);
                *shop_program(&shop, SHOP_REPORT, 1) = crashes;
                expect_no_gap(1, "restart", "solo.container");
                expect_no_gap(1, "restart", "solo.container");
                expect_no_gap(1, "apply --var=TAG=1", site->folder);
                expect_no_gap(1, "deploy --set=shop", "TAG=2");
                *shop_program(&shop, SHOP_REPORT, 1) = *shop_program(&shop, SHOP_REPORT, 3);
                expect_no_gap(0, "restart", "solo.container");
                ck_assert_uint_eq(sim_running(&site->sim, "solo.service"), 1);
                site_done(site);
        }
}
END_TEST

/* --- the way back --- */

START_TEST(test_ci_returns_to_the_previous_values) {
        set_up();
        EXPECT(1, "deploy --set=shop --rollback");
        EXPECT_SAID("no earlier release");
        EXPECT(2, "deploy --set=shop --rollback TAG=1");
        EXPECT(2, "deploy --set=shop");
        EXPECT(0, "deploy --set=shop TAG=2");
        EXPECT(0, "deploy --set=shop TAG=3");
        append_to("worker@.container", "[Container]\nEnvironment=QUEUES=all\n");
        EXPECT(0, "apply %s", site->folder);
        for (size_t i = 0; i < 2; i++) {
                EXPECT(0, "deploy --set=shop --rollback");
                EXPECT_TAGS("22 22 2");
        }
        EXPECT(0, "plan --exit-code %s", site->folder);

        begin("deploy --set=shop", "TAG=4", SHOP_WEB, 4);
        EXPECT(0, "deploy --set=shop --rollback");
        EXPECT_EARLIER(1);
        EXPECT_TAGS("22 22 2");
        ck_assert_uint_eq(shop.n_begun[SHOP_MIGRATE][2], 1);
        site_done(site);
}
END_TEST

START_TEST(test_a_failed_deployment_keeps_an_admins_rollback) {
        set_up();
        EXPECT(0, "deploy --set=shop TAG=2");
        EXPECT(0, "rollback worker@*");
        *shop_program(&shop, SHOP_WORKER, 3) = hangs;
        *shop_program(&shop, SHOP_MIGRATE, 4) = crashes;
        begin("deploy --set=shop", "TAG=3", SHOP_WORKER, 3);
        EXPECT(1, "deploy --set=shop TAG=4");
        EXPECT_EARLIER(1);
        EXPECT_TAGS("22 11 2");
        EXPECT(0, "apply %s", site->folder);
        EXPECT(0, "deploy --set=shop TAG=5");
        EXPECT_TAGS("55 55 5");
        site_done(site);
}
END_TEST

START_TEST(test_a_failed_apply_returns_its_job) {
        set_up();
        *shop_program(&shop, SHOP_MIGRATE, 2) = crashes;
        append_to("worker@.container", "Instances=3\n");
        EXPECT(1, "apply --var=TAG=2 %s", site->folder);
        EXPECT(0, "scale worker@.container=4");
        EXPECT_TAGS("11 1111 1");

        *shop_program(&shop, SHOP_WEB, 3) = crashes;
        EXPECT(1, "apply --var=TAG=3 %s", site->folder);
        EXPECT_TAGS("11 3333 3");
        EXPECT(0, "apply --var=TAG=1 %s", site->folder);
        EXPECT_SAID("changed, not run");
        EXPECT_TAGS("11 1111 1");
        ck_assert_uint_eq(shop.n_begun[SHOP_MIGRATE][1], 1);
        site_done(site);
}
END_TEST

/* The later apply fails before it reaches the untried copy, or with it. */
START_TEST(test_a_later_apply_inherits_untried_copies) {
        static const ShopPart failing[] = { SHOP_MIGRATE, SHOP_WEB };

        FOREACH_IN_ARRAY (const ShopPart, part, failing, ELEMENTSOF(failing)) {
                set_up();
                *shop_program(&shop, SHOP_WEB, 2) = hangs;
                *shop_program(&shop, *part, 3) = crashes;
                begin("apply --var=TAG=2", site->folder, SHOP_WEB, 2);
                EXPECT(1, "apply --var=TAG=3 %s", site->folder);
                EXPECT_EARLIER(1);
                ck_assert_msg(begins_with(tags(), "11 "), "%s", tags());
                expect_secret(1);
                site_done(site);
        }
}
END_TEST

START_TEST(test_a_secret_returns_to_the_value_that_passed) {
        Ctl first = { 0 };
        char line[512];

        set_up();
        site_write_file(site, "second", "2");
        site_write_file(site, "third", "3");
        (void)snprintf(line, sizeof(line), "secret set --healthy-for=60 key %s", path_of("second"));
        site_start(site, &first, "first:", line);
        ck_assert(!ctl_wait(&first, 20 * 1000ULL));
        ctl_done(&first);

        *shop_program(&shop, SHOP_WEB, 1) = crashes;
        begin("secret set key", path_of("third"), SHOP_WEB, 1);
        while (shop.running[SHOP_WEB][0][shop_find(&shop, SHOP_WEB, 1)] > 0)
                ck_assert(!ctl_wait(&earlier, 1));
        shop_repair(&shop);
        EXPECT_EARLIER(1);
        expect_secret(1);
        ck_assert_int_eq(shop_set_secret(&shop, 1), 0);
        EXPECT_SAID("has this value already");
        site_done(site);
}
END_TEST

START_TEST(test_a_retry_undoes_no_stop_by_hand) {
        set_up();
        *shop_program(&shop, SHOP_WEB, 1) = *shop_program(&shop, SHOP_WEB, 2) = crashes;
        EXPECT(1, "deploy --set=shop TAG=2");
        EXPECT_SAID("the leader keeps trying");
        shop_repair(&shop);
        EXPECT(0, "apply %s", site->folder);
        for (size_t i = 1; i < SITE_MACHINES; i++)
                if (fake_machine_unit_is_active(site->sim.machines[i].fake, "web@1.service"))
                        fake_machine_unit_stop(site->sim.machines[i].fake, "web@1.service");
        rig_run_ms(&site->sim.rig, 2ULL * UPDATE_RETRY_MAX_S * 1000);
        ck_assert_uint_eq(sim_running(&site->sim, "web@1.service"), 0);
        site_done(site);
}
END_TEST

static void await_output(const char *text) {
        while (!earlier.output.data || !strstr(earlier.output.data, text))
                ck_assert_msg(!ctl_wait(&earlier, 1), "%.3000s", earlier.output.data);
}

/* The worker fails with the new value after web has passed, and web's former value is revoked. */
START_TEST(test_a_service_keeps_a_secret_whose_former_value_fails) {
        set_up();
        append_to("worker@.container", "[Unit]\nAfter=web@1.service web@2.service\n");
        EXPECT(0, "apply %s", site->folder);
        site_write_file(site, "second", "2");
        *shop_program(&shop, SHOP_WORKER, 1) = crashes;
        begin("secret set key", path_of("second"), SHOP_WORKER, 1);
        await_output("gets its former content back");
        shop_repair(&shop);
        *shop_program(&shop, SHOP_WEB, 1) = crashes;
        await_output("so it gets the new one again");
        shop_repair(&shop);
        EXPECT_EARLIER(1);
        EXPECT_SAID("web@.container keeps the new value");
        for (unsigned i = 0; i < SHOP_INSTANCES; i++) {
                ck_assert_uint_eq(secret_of(SHOP_WEB, i), 2);
                ck_assert_uint_eq(secret_of(SHOP_WORKER, i), 1);
        }
        ck_assert_int_eq(shop_set_secret(&shop, 2), 0);
        expect_secret(2);
        site_done(site);
}
END_TEST

START_TEST(test_a_failed_apply_takes_back_the_copies_with_an_untried_secret) {
        static const ShopPart failing[] = { SHOP_MIGRATE, SHOP_WEB };

        FOREACH_IN_ARRAY (const ShopPart, part, failing, ELEMENTSOF(failing)) {
                set_up();
                site_write_file(site, "second", "2");
                begin("secret set --healthy-for=60 key", path_of("second"), SHOP_WEB, 1);
                ck_assert_int_eq(unlink(path_of("second")), 0);
                *shop_program(&shop, *part, 2) = crashes;
                EXPECT(1, "apply --var=TAG=2 %s", site->folder);
                EXPECT_EARLIER(1);
                expect_web_with_former_secret();
                /* The value has not failed, so the next update tries it. */
                EXPECT(0, "apply --var=TAG=3 %s", site->folder);
                expect_secret(2);
                site_done(site);
        }
}
END_TEST

START_TEST(test_scale_starts_no_new_service_without_its_migration) {
        static const char *const orders[] = { "[Unit]\nAfter=migrate.service\n",
                                              "WaitFor=migrate.service\n" };

        for (size_t i = 0; i < ELEMENTSOF(orders); i++) {
                set_up();
                append_to("mailer@.service",
                          "[Service]\nExecStart=/bin/mailer\n[X-Fleet]\nInstances=1\n");
                append_to("mailer@.service", orders[i]);
                *shop_program(&shop, SHOP_MIGRATE, 2) = crashes;
                EXPECT(1, "apply --var=TAG=2 %s", site->folder);
                EXPECT(1, "scale mailer@=2");
                EXPECT_SAID("job migrate.container that has not succeeded");
                ck_assert_uint_eq(sim_running(&site->sim, "mailer@1.service"), 0);

                *shop_program(&shop, SHOP_WEB, 3) = crashes;
                EXPECT(1, "apply --var=TAG=3 %s", site->folder);
                EXPECT(0, "scale mailer@=2");
                site_done(site);
        }
}
END_TEST

START_TEST(test_a_late_job_of_a_failed_apply_does_not_hold_up_scale) {
        set_up();
        *shop_program(&shop, SHOP_MIGRATE, 2) = hangs;
        EXPECT(1, "apply --var=TAG=2 %s", site->folder);
        EXPECT(0, "scale worker@.container=3");
        EXPECT_TAGS("11 111 1");
        ck_assert_uint_gt(shop_find(&shop, SHOP_MIGRATE, 2), 0);
        site_done(site);
}
END_TEST

START_TEST(test_a_late_job_holds_up_only_its_own_release) {
        static const ShopStyle waiting = { "wait-for", "[X-Fleet]\nWaitFor=migrate.service\n", "" };
        size_t lost = 1;

        shop_init(&shop, &waiting, is_traced);
        *shop_program(&shop, SHOP_MIGRATE, 2) = hangs;
        append_to("mailer.service",
                  "[Service]\nExecStart=/bin/mailer\n[X-Fleet]\nWaitFor=migrate.service\n");
        EXPECT(1, "apply --var=TAG=2 %s", site->folder);
        EXPECT(0, "start --no-block mailer.service");
        EXPECT(0, "scale worker@.container=4");
        ck_assert_int_eq(shop_set_secret(&shop, 2), 0);
        EXPECT_TAGS("11 1111 1");

        lost += shop_find(&shop, SHOP_MIGRATE, 2) == lost;
        memset(shop.n_begun, 0, sizeof(shop.n_begun));
        site_cut(site, lost, true);
        rig_run_ms(&site->sim.rig, 60 * 1000ULL);
        ck_assert_uint_eq(shop.n_begun[SHOP_WORKER][1], 1);
        ck_assert_uint_gt(shop_find(&shop, SHOP_MIGRATE, 2), 0);
        ck_assert_uint_eq(sim_running(&site->sim, "mailer.service"), 0);
        site_done(site);
}
END_TEST

START_TEST(test_a_copy_in_its_stop_delay_starts_no_rejected_build) {
        set_up();
        append_to("worker@.container",
                  "Port=jobs:909%i\nStopDelay=30s\n[Container]\nNetwork=host\n");
        EXPECT(0, "apply %s", site->folder);
        *shop_program(&shop, SHOP_WEB, 2) = crashes;
        EXPECT(1, "deploy --set=shop TAG=2");
        ck_assert_uint_eq(shop.n_begun[SHOP_WORKER][2], 0);
        EXPECT_TAGS("11 11 1");
        EXPECT(0, "deploy --set=shop TAG=3");
        EXPECT(0, "rollback worker@*");
        EXPECT_TAGS("33 11 3");
        site_done(site);
}
END_TEST

START_TEST(test_a_rejected_build_reaches_no_further_machine) {
        set_up();
        site_write_file(site, "agent.container",
                        "[Container]\nImage=builds.example/agent:{{TAG}}\n"
                        "[X-Fake]\nProgram=30\n" /* counts as SHOP_REPORT */
                        "[Unit]\nAfter=migrate.service\n[X-Fleet]\nGlobal=true\nHealthyFor=30s\n");
        for (unsigned tag = 1; tag <= 2; tag++)
                *shop_program(&shop, SHOP_REPORT, tag) = (FakeProgram){ FAKE_RUNS, 100 };
        EXPECT(0, "apply %s", site->folder);
        *shop_program(&shop, SHOP_WEB, 2) = (FakeProgram){ FAKE_EXITS_1, 100, 15000 };
        EXPECT(1, "deploy --set=shop TAG=2");
        ck_assert_uint_eq(shop.n_begun[SHOP_REPORT][2], 1);
        for (size_t i = 0; i < SITE_MACHINES; i++)
                ck_assert_uint_eq(shop.running[SHOP_REPORT][0][i], 1);
        site_done(site);
}
END_TEST

START_TEST(test_a_former_version_that_fails_too_is_no_success) {
        FakeProgram works;

        set_up();
        works = *shop_program(&shop, SHOP_WEB, 1);
        *shop_program(&shop, SHOP_WEB, 1) = *shop_program(&shop, SHOP_WEB, 2) = crashes;
        EXPECT(1, "deploy --set=shop TAG=2");
        EXPECT_SAID("fails with its former version, too");
        for (size_t i = 0; i < 2; i++) {
                EXPECT(1, "deploy --set=shop --rollback");
                EXPECT_SAID("fails with its former version, too");
        }
        *shop_program(&shop, SHOP_WEB, 1) = works;
        EXPECT(0, "deploy --set=shop TAG=1");
        EXPECT_TAGS("11 11 1");
        site_done(site);
}
END_TEST

/* The machine stays off until the update has ended, or boots at once. */
START_TEST(test_a_job_whose_machine_is_lost_fails_the_update) {
        for (unsigned i = 0; i < 4; i++) {
                Ctl ctl = { 0 };
                char line[256];
                size_t machine;

                set_up();
                shop_program(&shop, SHOP_MIGRATE, 2)->after_ms = 20000;
                (void)snprintf(line, sizeof(line),
                               i & 1 ? "apply --var=TAG=2 %s" : "deploy --set=shop TAG=2",
                               site->folder);
                site_start(site, &ctl, "", line);
                rig_run_ms(&site->sim.rig, 10000);
                machine = shop_find(&shop, SHOP_MIGRATE, 2);
                ck_assert_uint_gt(machine, 0);
                sim_power_off(&site->sim, machine);
                if (i & 2)
                        sim_start(&site->sim, machine);
                ck_assert_msg(shop_finish(&shop, &ctl) == 1, "%.3000s", shop.output);
                EXPECT_SAID("was lost with its machine");
                if (!(i & 2))
                        sim_start(&site->sim, machine);
                rig_run_ms(&site->sim.rig, 120000);
                ck_assert_uint_eq(shop.n_begun[SHOP_MIGRATE][2], 1);
                EXPECT_TAGS("11 11 1");

                EXPECT(0, "%s", line);
                ck_assert_uint_eq(shop.n_begun[SHOP_MIGRATE][2], 2);
                EXPECT_TAGS("22 22 2");
                site_done(site);
        }
}
END_TEST

START_TEST(test_stop_names_copies_on_lost_machines) {
        static const char *const units[] = { "worker@*", "agent.service" };

        for (size_t i = 0; i < ELEMENTSOF(units); i++) {
                size_t machine;

                set_up();
                site->sim.keeps_history = true;
                for (size_t j = 0; j < SITE_MACHINES; j++)
                        sim_reload(&site->sim, j);
                append_to("agent.service", "[Service]\nExecStart=/bin/a\n[X-Fleet]\nGlobal=true\n");
                rig_run_ms(&site->sim.rig, 5000);
                EXPECT(0, "apply --var=TAG=2 %s", site->folder);
                machine = shop_find(&shop, SHOP_WORKER, 2);
                site_cut(site, machine, true);
                EXPECT(1, "stop %s", units[i]);
                EXPECT_SAID("may still run on the lost machine");
                rig_run_ms(&site->sim.rig, i * 3700 * 1000);
                EXPECT(1, "stop %s", units[1 - i]);
                EXPECT_SAID("may still run on the lost machine");
                EXPECT(1, "%s %s", i == 0 ? "unload" : "destroy", units[1 - i]);
                EXPECT_SAID("may still run on the lost machine");
                ck_assert_uint_eq(shop_find(&shop, SHOP_WORKER, 2), machine);

                if (i == 1) {
                        follow_advice();
                        EXPECT(0, "stop %s", units[i]);
                        ck_assert_ptr_null(strstr(shop.output, "may still run"));
                }
                site_cut(site, machine, false);
                rig_run_ms(&site->sim.rig, 60 * 1000ULL);
                EXPECT(0, "stop %s", units[i]);
                ck_assert_ptr_null(strstr(shop.output, "may still run"));
                ck_assert_uint_eq(shop_find(&shop, SHOP_WORKER, 2), 0);
                site_done(site);
        }
}
END_TEST

START_TEST(test_stop_notices_a_loss_without_a_history) {
        set_up();
        site_cut(site, shop_find(&shop, SHOP_WORKER, 1), true);
        EXPECT(1, "stop worker@*");
        EXPECT(0, "stop worker@*");
        site_done(site);
}
END_TEST

/* The unit cannot move, so no other machine waits for its lock. */
static void cut_off_an_exclusive_unit(bool keeps_history) {
        char text[256];

        set_up();
        site->sim.keeps_history = keeps_history;
        for (size_t i = 0; keeps_history && i < SITE_MACHINES; i++)
                sim_reload(&site->sim, i);
        (void)snprintf(text, sizeof(text),
                       "[Service]\nExecStart=/bin/a\n[X-Fleet]\nExclusive=true\nMachineID=%s\n",
                       site->sim.machines[1].id);
        append_to("single.service", text);
        rig_run_ms(&site->sim.rig, 5000);
        EXPECT(0, "apply %s", site->folder);
        site_cut(site, 1, true);
}

START_TEST(test_unload_and_destroy_fail_if_the_machine_of_an_exclusive_unit_is_lost_meanwhile) {
        for (unsigned i = 0; i < 4; i++) {
                cut_off_an_exclusive_unit(i & 1);
                EXPECT(1, "%s single.service", i & 2 ? "destroy" : "unload");
                EXPECT_SAID("may still run on the lost machine");
                site_done(site);
        }
}
END_TEST

START_TEST(test_stop_awaits_an_exclusive_unit_on_a_lost_machine) {
        for (uint64_t before_ms = 0; before_ms <= 30000; before_ms += 30000) {
                uint64_t cut_us;

                cut_off_an_exclusive_unit(false);
                cut_us = site->sim.rig.env.now_us;
                rig_run_ms(&site->sim.rig, before_ms);
                if (before_ms > 0)
                        EXPECT(1, "stop --block-attempts=5 single.service");
                EXPECT(0, "stop single.service");
                ck_assert_uint_gt(site->sim.rig.env.now_us - cut_us, 180ULL * US_PER_S);
                EXPECT(0, "stop --block-attempts=5 single.service");
                site_done(site);
        }
}
END_TEST

/* --- the owner --- */

static unsigned n_children;

/* Until its first change, each read of the child takes almost as long as a request may. */
static void on_slow_request(Ctl *ctl, const char *method, const char *target, const char *) {
        if (!streq(method, "GET") && !strstr(target, "/updates"))
                ctl->latency_us = US_PER_MS;
}

static void slow_down(Site *, SiteChild *child, bool has_ended) {
        n_children += !has_ended;
        child->ctl.latency_us = (uint64_t)1000 * US_PER_MS;
        child->ctl.on_request = on_slow_request;
}

START_TEST(test_a_slow_plan_keeps_its_deployment) {
        set_up();
        site->on_child = slow_down;
        EXPECT(0, "deploy --set=shop TAG=2");
        ck_assert_uint_eq(n_children, 1);
        site_done(site);
}
END_TEST

static void fill_store_at_stop(Ctl *, const char *method, const char *target, const char *) {
        memory_store_set_full(site->sim.rig.memory,
                              streq(method, "PUT") && strstr(target, "/updates"));
}

START_TEST(test_scale_fails_if_it_cannot_stop_an_update) {
        Ctl scale = { .on_request = fill_store_at_stop };

        set_up();
        *shop_program(&shop, SHOP_WEB, 2) = hangs;
        begin("apply --var=TAG=2", site->folder, SHOP_WEB, 2);
        site_start(site, &scale, "*", "scale worker@.container=3");
        ck_assert_int_eq(shop_finish(&shop, &scale), 1);
        EXPECT_SAID("Nothing was changed: cannot stop the update");
        memory_store_set_full(site->sim.rig.memory, false);
        ctl_done(&earlier);
        site_done(site);
}
END_TEST

START_TEST(test_a_failing_deployment_loses_its_owner_after_each_write) {
        for (unsigned n = 1; n_writes_left == 0; n += CASE_STRIDE) {
                set_up();
                *shop_program(&shop, SHOP_WEB, 2) = crashes;
                fail_without_owner_after(n);
                EXPECT_TAGS("11 11 1");
                ck_assert_uint_eq(shop.n_begun[SHOP_WEB][2], 1);
                ck_assert_uint_eq(shop.n_begun[SHOP_MIGRATE][1] + shop.n_begun[SHOP_MIGRATE][2], 2);
                EXPECT(0, "history --set=shop -o json");
                ck_assert_msg(strstr(shop.output, "\"failed\"") &&
                                      !strstr(shop.output, "interrupted"),
                              "%u: %.3000s", n, shop.output);
                site_done(site);
        }
}
END_TEST

START_TEST(test_an_apply_that_inherits_a_secret_loses_its_owner_after_each_write) {
        n_writes_left = 0;
        /* The first two writes store the update. */
        for (unsigned n = 3; n_writes_left == 0; n += CASE_STRIDE) {
                Ctl apply = { .on_request = count_write };
                char line[256];

                set_up();
                site_write_file(site, "second", "2");
                begin("secret set --healthy-for=60 key", path_of("second"), SHOP_WEB, 1);
                ck_assert_int_eq(unlink(path_of("second")), 0);
                *shop_program(&shop, SHOP_WEB, 2) = crashes;
                n_writes_left = n;
                (void)snprintf(line, sizeof(line), "apply --var=TAG=2 %s", site->folder);
                site_start(site, &apply, "*", line);
                while (!victim && !ctl_wait(&apply, 1))
                        continue;
                if (victim)
                        ctl_kill(TAKE(victim));
                ctl_done(&apply);
                EXPECT_EARLIER(1);
                ck_assert(site_await_updates(site));
                expect_web_with_former_secret();
                ck_assert_int_eq(shop_set_secret(&shop, 1), 0);
                expect_secret(1);
                site_done(site);
        }
}
END_TEST

/* Together they exceed the limit of a description. */
static void write_large_units(void) {
        for (unsigned i = 0; i < 6; i++) {
                char name[32];
                FILE *file;

                (void)snprintf(name, sizeof(name), "large%u.service", i);
                file = site_open_file(site, name);
                (void)fputs("[Service]\nExecStart=/bin/large\n", file);
                for (unsigned line = 0; line < 200; line++)
                        (void)fprintf(file, "Environment=P%u=%01000u\n", line, i);
                ck_assert_int_eq(fclose(file), 0);
        }
}

START_TEST(test_an_update_without_a_description_pauses_and_gives_way) {
        set_up();
        write_large_units();
        *shop_program(&shop, SHOP_WEB, 2) = *shop_program(&shop, SHOP_WEB, 3) = hangs;
        begin("apply --var=TAG=2", site->folder, SHOP_WEB, 2);
        ctl_done(&earlier);
        ck_assert(site_await_updates(site));
        EXPECT(0, "history --set=shop");
        EXPECT_SAID("interrupted");
        ck_assert(site_update_has(site, 2, "paused") && site_update_has(site, 2, "too large"));

        begin("apply --var=TAG=3", site->folder, SHOP_WEB, 3);
        EXPECT(0, "rollback --set=shop");
        EXPECT_EARLIER(1);
        ck_assert(site_update_has(site, 3, "another command has taken over"));
        EXPECT_TAGS("11 11 1");
        site_done(site);
}
END_TEST

START_TEST(test_a_superseded_update_ends_its_release_at_once) {
        Ctl later = { 0 };
        char line[256];

        set_up();
        *shop_program(&shop, SHOP_WEB, 2) = hangs;
        begin("apply --var=TAG=2", site->folder, SHOP_WEB, 2);
        ctl_done(&earlier);
        (void)snprintf(line, sizeof(line), "apply --var=TAG=3 %s", site->folder);
        site_start(site, &later, "*", line);
        while (!site_update_has(site, 2, "superseded"))
                ck_assert(!ctl_wait(&later, 1));
        ctl_done(&later);
        EXPECT(0, "history --set=shop -o json");
        EXPECT_SAID("\"interrupted\"");
        site_done(site);
}
END_TEST

START_TEST(test_a_return_that_fails_is_announced_once) {
        static const char heading[] = "Returning to the versions";

        set_up();
        begin("deploy --set=shop", "TAG=2", SHOP_WEB, 2);
        *shop_program(&shop, SHOP_WEB, 1) = *shop_program(&shop, SHOP_WEB, 2) = crashes;
        EXPECT_EARLIER(1);
        EXPECT_SAID("Trying again");
        ck_assert_ptr_null(strstr(strstr(shop.output, heading) + 1, heading));
        site_done(site);
}
END_TEST

int main(int argc, char **argv) {
        const TTest *const tests[] = {
                test_a_half_failed_apply_refuses_deployments,
                test_no_deployment_skips_its_migration,
                test_scale_and_secret_set_follow_a_deployment,
                test_a_deployment_follows_starts_and_stops,
                test_a_rollback_of_one_service_ends_the_whole_deployment,
                test_a_set_keeps_its_last_update,
                test_an_update_during_a_drain_leaves_no_gap,
                test_restarts_that_start_first_and_fail_leave_no_gap,
                test_ci_returns_to_the_previous_values,
                test_a_failed_deployment_keeps_an_admins_rollback,
                test_a_failed_apply_returns_its_job,
                test_a_later_apply_inherits_untried_copies,
                test_a_secret_returns_to_the_value_that_passed,
                test_a_retry_undoes_no_stop_by_hand,
                test_a_service_keeps_a_secret_whose_former_value_fails,
                test_a_failed_apply_takes_back_the_copies_with_an_untried_secret,
                test_scale_starts_no_new_service_without_its_migration,
                test_a_late_job_of_a_failed_apply_does_not_hold_up_scale,
                test_a_late_job_holds_up_only_its_own_release,
                test_a_copy_in_its_stop_delay_starts_no_rejected_build,
                test_a_rejected_build_reaches_no_further_machine,
                test_a_former_version_that_fails_too_is_no_success,
                test_a_job_whose_machine_is_lost_fails_the_update,
                test_stop_names_copies_on_lost_machines,
                test_stop_notices_a_loss_without_a_history,
                test_unload_and_destroy_fail_if_the_machine_of_an_exclusive_unit_is_lost_meanwhile,
                test_stop_awaits_an_exclusive_unit_on_a_lost_machine,
                test_a_slow_plan_keeps_its_deployment,
                test_scale_fails_if_it_cannot_stop_an_update,
                test_a_failing_deployment_loses_its_owner_after_each_write,
                test_an_apply_that_inherits_a_secret_loses_its_owner_after_each_write,
                test_an_update_without_a_description_pauses_and_gives_way,
                test_a_superseded_update_ends_its_release_at_once,
                test_a_return_that_fails_is_announced_once,
        };

        is_traced = argc > 1 && streq(argv[1], "trace");
        return tests_run("sim deploy", tests, ELEMENTSOF(tests));
}
