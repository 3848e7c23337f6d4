/* SPDX-License-Identifier: Apache-2.0 */

/* Failed deployments with a service whose former version no longer starts. With the argument "trace",
 * it prints what happens. */

#include "lib/model/record/updates/update.h"
#include "tests/sim/deploy.h"
#include "tests/unit/fault.h"

/* The ways in which a deployment meets a service that migrates its data when it starts, as lines
 * for the worker. */
static const char *const upgrades[] = {
        "[Unit]\nAfter=web@1.service web@2.service\n",
        "", /* the first copy of web has passed, and the second is under way */
};

static void set_up_upgrade(size_t i, FakeProgram former) {
        set_up();
        append_to("worker@.container", upgrades[i]);
        EXPECT(0, "apply %s", site->folder);
        *shop_program(&shop, SHOP_WORKER, 2) = crashes;
        *shop_program(&shop, SHOP_WEB, 1) = former;
}

START_TEST(test_a_service_that_cannot_go_back_keeps_its_version) {
        for (size_t i = 0; i < 2 * ELEMENTSOF(upgrades); i++) {
                const char *kept = "22 11 1";

                set_up_upgrade(i / 2, i % 2 ? hangs : crashes);
                EXPECT(1, "deploy --set=shop TAG=2");
                EXPECT_SAID("keeps the version of a failed deployment");
                EXPECT_TAGS(kept);
                EXPECT(1, "deploy --set=shop --rollback");
                EXPECT_SAID("keeps the version of a failed deployment");
                EXPECT(1, "deploy --set=shop TAG=1");
                EXPECT_TAGS(kept);
                *shop_program(&shop, SHOP_WEB, 3) = crashes;
                EXPECT(1, "deploy --set=shop TAG=3");
                EXPECT_TAGS(kept);
                memset(shop.n_begun, 0, sizeof(shop.n_begun));
                EXPECT(0, "apply %s", site->folder);
                ck_assert_uint_eq(shop.n_begun[SHOP_WEB][1], 0);
                EXPECT_TAGS(kept);
                EXPECT(0, "deploy --set=shop TAG=4");
                EXPECT_TAGS("44 44 4");
                site_done(site);
        }
}
END_TEST

START_TEST(test_an_instance_that_was_not_reached_gets_the_kept_version) {
        set_up();
        /* With a check, it begins together with web. */
        append_to("worker@.container", "HealthCheck=exec /bin/true\n");
        EXPECT(0, "apply %s", site->folder);
        *shop_program(&shop, SHOP_WORKER, 2) = *shop_program(&shop, SHOP_WEB, 1) = crashes;
        EXPECT(1, "deploy --set=shop TAG=2");
        EXPECT_SAID("web@2.container were left alone");
        EXPECT_TAGS("22 11 1");
        site_done(site);
}
END_TEST

START_TEST(test_a_kept_version_outlasts_an_outage_of_its_database) {
        FakeProgram works;

        set_up_upgrade(0, crashes);
        works = *shop_program(&shop, SHOP_WEB, 2);
        EXPECT(1, "deploy --set=shop TAG=2");
        *shop_program(&shop, SHOP_WEB, 2) = *shop_program(&shop, SHOP_WEB, 3) = crashes;
        EXPECT(1, "deploy --set=shop TAG=3");
        EXPECT(1, "apply --var=TAG=2 %s", site->folder);
        *shop_program(&shop, SHOP_WEB, 2) = works;
        EXPECT(1, "deploy --set=shop TAG=3");
        ck_assert_msg(begins_with(tags(), "22 "), "%s: %.3000s", tags(), shop.output);
        site_done(site);
}
END_TEST

START_TEST(test_a_kept_version_outlasts_a_second_try_at_its_tag) {
        FakeProgram works;

        set_up_upgrade(1, crashes);
        works = *shop_program(&shop, SHOP_WEB, 2);
        EXPECT(1, "deploy --set=shop TAG=2");
        *shop_program(&shop, SHOP_WEB, 2) = (FakeProgram){ FAKE_EXITS_1, 100, 1500 };
        EXPECT(1, "restart web@1.container");
        EXPECT(1, "deploy --set=shop TAG=2");
        *shop_program(&shop, SHOP_WEB, 2) = works;
        EXPECT(0, "start web@1.container");
        EXPECT_TAGS("22 11 1");
        site_done(site);
}
END_TEST

START_TEST(test_apply_starts_a_kept_version_that_was_down) {
        FakeProgram works;

        set_up_upgrade(0, crashes);
        works = *shop_program(&shop, SHOP_WEB, 3);
        *shop_program(&shop, SHOP_WORKER, 2) = *shop_program(&shop, SHOP_WORKER, 1);
        EXPECT(0, "deploy --set=shop TAG=2");
        *shop_program(&shop, SHOP_WEB, 2) = *shop_program(&shop, SHOP_WORKER, 3) = crashes;
        EXPECT(1, "deploy --set=shop TAG=3");
        *shop_program(&shop, SHOP_WEB, 3) = *shop_program(&shop, SHOP_WEB, 4) = crashes;
        EXPECT(1, "deploy --set=shop TAG=4");
        *shop_program(&shop, SHOP_WEB, 3) = works;
        EXPECT(0, "apply %s", site->folder);
        EXPECT_TAGS("33 22 2");
        append_to("web@.container", "[Container]\nEnvironment=MORE=1\n");
        for (size_t i = 0; i < 2; i++) {
                EXPECT(0, "apply %s", site->folder);
                EXPECT(1, "deploy --set=shop TAG=4");
                EXPECT_TAGS("33 22 2");
        }
        site_done(site);
}
END_TEST

START_TEST(test_a_kept_version_scales_and_outlasts_its_release) {
        set_up_upgrade(0, crashes);
        EXPECT(1, "deploy --set=shop TAG=2");
        EXPECT(0, "scale web@.container=3");
        *shop_program(&shop, SHOP_WEB, 3) = crashes;
        for (size_t i = 0; i <= RELEASES_KEPT; i++)
                EXPECT(1, "deploy --set=shop TAG=3");
        EXPECT(1, "deploy --set=shop --rollback");
        EXPECT_SAID("keeps the version of a failed deployment");
        EXPECT_TAGS("222 11 1");
        site_done(site);
}
END_TEST

START_TEST(test_it_keeps_the_version_of_a_deployment_that_was_replaced) {
        static const char *const arguments[] = { "TAG=3", "--rollback" };

        for (size_t i = 0; i < ELEMENTSOF(arguments); i++) {
                set_up_upgrade(0, crashes);
                *shop_program(&shop, SHOP_WORKER, 2) = hangs;
                *shop_program(&shop, SHOP_WEB, 3) = crashes;
                begin("deploy --set=shop", "TAG=2", SHOP_WORKER, 2);
                EXPECT(1, "deploy --set=shop %s", arguments[i]);
                EXPECT_EARLIER(1);
                EXPECT_TAGS("22 11 1");
                site_done(site);
        }
}
END_TEST

START_TEST(test_a_service_keeps_its_version_whenever_the_owner_is_lost) {
        for (size_t i = 0; i < ELEMENTSOF(upgrades); i++) {
                for (unsigned n = 1; n_writes_left == 0; n += CASE_STRIDE) {
                        set_up_upgrade(i, crashes);
                        fail_without_owner_after(n);
                        ck_assert_msg(streq(tags(), "22 11 1"), "%u: %s: %.3000s", n, tags(),
                                      shop.output);
                        site_done(site);
                }
                n_writes_left = 0;
        }
}
END_TEST

/* --- both versions fail --- */

enum { RETRIES_MS = 5 * UPDATE_RETRY_MAX_S * 1000 };

static FakeProgram web_works;

/* The database of web goes down as the way back begins. */
static void fail_with_both(size_t i_upgrade) {
        set_up_upgrade(i_upgrade, crashes);
        web_works = *shop_program(&shop, SHOP_WEB, 2);
        begin("deploy --set=shop", "TAG=2", SHOP_WEB, 1);
        *shop_program(&shop, SHOP_WEB, 2) = *shop_program(&shop, SHOP_WEB, 3) = crashes;
        *shop_program(&shop, SHOP_MIGRATE, 4) = crashes;
        EXPECT_EARLIER(1);
        EXPECT_SAID("the leader keeps trying");
}

static bool has_retries(void) {
        for (uint32_t number = 1; number < 2 * UPDATES_KEPT; number++)
                if (site_update_has(site, number, "\"retry\""))
                        return true;
        return false;
}

/* The database returns, and only this version works with it. */
static void expect_recovery(unsigned tag, const char *context) {
        memset(shop.n_begun, 0, sizeof(shop.n_begun));
        *shop_program(&shop, SHOP_WEB, tag) = web_works;
        rig_run_ms(&site->sim.rig, RETRIES_MS);
        ck_assert_msg(streq(tags(), tag == 1 ? "11 11 1" : "22 11 1"), "%s, %u: %s: %.3000s",
                      context, tag, tags(), shop.output);
        ck_assert_msg(!has_retries(), "%s, %u", context, tag);
        for (unsigned each = 1; each < SHOP_TAGS; each++)
                ck_assert_uint_eq(
                        shop.n_begun[SHOP_WORKER][each] + shop.n_begun[SHOP_MIGRATE][each], 0);
        ck_assert_uint_eq(shop.n_begun[SHOP_WEB][3], 0);
}

START_TEST(test_a_service_that_fails_with_both_versions_gets_the_one_that_works_later) {
        for (size_t i = 0; i < 2 * ELEMENTSOF(upgrades); i += CASE_STRIDE) {
                const unsigned tag = 1 + i % 2;

                fail_with_both(i / 2);
                rig_run_ms(&site->sim.rig, 2ULL * RETRIES_MS);
                ck_assert_uint_gt(sim_running(&site->sim, "web@1.service") +
                                          sim_running(&site->sim, "web@2.service"),
                                  0);
                expect_recovery(tag, upgrades[i / 2]);
                EXPECT(tag == 2, "deploy --set=shop --rollback");
                EXPECT(0, "apply %s", site->folder);
                EXPECT(0, "restart web@2.container");
                EXPECT(0, "scale web@.container=3");
                EXPECT_TAGS(tag == 1 ? "111 11 1" : "222 11 1");
                EXPECT(0, "deploy --set=shop TAG=5");
                EXPECT_TAGS("555 55 5");
                site_done(site);
        }
}
END_TEST

static void await_newer_start(void) {
        shop.n_begun[SHOP_WEB][2] = 0;
        for (unsigned ms = 0; shop.n_begun[SHOP_WEB][2] == 0; ms += 100) {
                ck_assert_uint_lt(ms, RETRIES_MS);
                rig_run_ms(&site->sim.rig, 100);
        }
}

/* Each command comes between two retries, and in the middle of one. */
START_TEST(test_commands_during_the_outage_do_not_end_the_retries) {
        static const char *const commands[] = {
                "deploy --set=shop TAG=1",
                "deploy --set=shop TAG=2",
                "deploy --set=shop TAG=3",
                "deploy --set=shop TAG=4",
                "deploy --set=shop --rollback",
                "rollback --set=shop",
                "restart web@1.container",
                "apply",
                "secret",
        };
        const size_t n_variants = 4 * ELEMENTSOF(upgrades);

        for (size_t row = 0; row < ELEMENTSOF(commands) * n_variants; row += CASE_STRIDE) {
                const char *command = commands[row / n_variants];
                const size_t i = row % n_variants;
                char context[128];

                (void)snprintf(context, sizeof(context), "%s (%zu)", command, i);
                fail_with_both(i / 4);
                if (i & 2)
                        await_newer_start();
                if (streq(command, "secret"))
                        ck_assert_int_eq(shop_set_secret(&shop, 2), 1);
                else
                        EXPECT(1, "%s %s", command, streq(command, "apply") ? site->folder : "");
                expect_recovery(1 + i % 2, context);
                site_done(site);
        }
}
END_TEST

START_TEST(test_retries_leave_stopped_and_other_services_alone) {
        fail_with_both(1);
        EXPECT(0, "stop web@1.container web@2.container");
        EXPECT(0, "scale worker@.container=3");
        EXPECT(0, "scale worker@.container=2");
        memset(shop.n_begun, 0, sizeof(shop.n_begun));
        rig_run_ms(&site->sim.rig, RETRIES_MS);
        ck_assert_uint_eq(shop.n_begun[SHOP_WEB][1] + shop.n_begun[SHOP_WEB][2], 0);
        EXPECT(0, "start --no-block web@1.container web@2.container");
        expect_recovery(2, "stopped");
        site_done(site);
}
END_TEST

START_TEST(test_a_good_release_ends_the_retries) {
        for (size_t i = 0; i < 4; i++) {
                fail_with_both(1);
                if (i & 2)
                        await_newer_start();
                if (i & 1)
                        EXPECT(0, "apply --var=TAG=5 %s", site->folder);
                else
                        EXPECT(0, "deploy --set=shop TAG=5");
                rig_run_ms(&site->sim.rig, RETRIES_MS);
                EXPECT_TAGS("55 55 5");
                ck_assert(!has_retries());
                EXPECT(0, "list-services");
                ck_assert_msg(!strstr(shop.output, "failed"), "%s", shop.output);
                site_done(site);
        }
}
END_TEST

/* The second copy fails, and the first keeps running the new version until the former one starts. */
START_TEST(test_a_version_that_has_failed_by_itself_is_not_retried) {
        set_up();
        web_works = *shop_program(&shop, SHOP_WEB, 1);
        begin("deploy --set=shop", "TAG=2", SHOP_WEB, 2);
        *shop_program(&shop, SHOP_WEB, 1) = *shop_program(&shop, SHOP_WEB, 2) = crashes;
        EXPECT_EARLIER(1);
        *shop_program(&shop, SHOP_WEB, 2) = web_works;
        rig_run_ms(&site->sim.rig, RETRIES_MS);
        ck_assert_uint_eq(shop.n_begun[SHOP_WEB][2], 2);
        EXPECT_TAGS("2 11 1");
        expect_recovery(1, "only the former");
        site_done(site);
}
END_TEST

START_TEST(test_it_keeps_the_version_of_a_deployment_that_was_replaced_on_its_way_back) {
        for (size_t i = 0; i < ELEMENTSOF(upgrades); i++) {
                set_up_upgrade(i, crashes);
                *shop_program(&shop, SHOP_MIGRATE, 3) = crashes;
                begin("deploy --set=shop", "TAG=2", SHOP_WEB, 1);
                EXPECT(1, "deploy --set=shop TAG=3");
                EXPECT_EARLIER(1);
                EXPECT_TAGS("22 11 1");
                site_done(site);
        }
}
END_TEST

START_TEST(test_a_retry_loses_its_owner_after_each_write) {
        n_writes_left = 0;
        for (unsigned n = 1; n_writes_left == 0; n += CASE_STRIDE) {
                fail_with_both(1);
                site->on_child = count_writes;
                n_writes_left = n;
                *shop_program(&shop, SHOP_WEB, 2) = web_works;
                for (unsigned ms = 0; !victim && has_retries() && ms < RETRIES_MS; ms++)
                        rig_run_ms(&site->sim.rig, 1);
                if (victim)
                        ctl_kill(TAKE(victim));
                expect_recovery(2, "killed");
                EXPECT(0, "apply %s", site->folder);
                site_done(site);
        }
}
END_TEST

START_TEST(test_the_leader_gives_up_retries_that_never_end) {
        fail_with_both(1);
        site->on_child = count_writes;
        for (unsigned ms = 0; has_retries(); ms++) {
                ck_assert_uint_lt(ms, RETRIES_MS);
                n_writes_left = 1;
                rig_run_ms(&site->sim.rig, 1);
                if (victim)
                        ctl_kill(TAKE(victim));
        }
        n_writes_left = 0;
        EXPECT(0, "deploy --set=shop TAG=5");
        EXPECT_TAGS("55 55 5");
        site_done(site);
}
END_TEST

START_TEST(test_a_restore_of_the_store_ends_the_retries) {
        _cleanup_(update_record_done) UpdateRecord record = { .kind = UPDATE_DEPLOY,
                                                              .state = UPDATE_FAILED,
                                                              .retry_s = UPDATE_RETRY_FIRST_S };

        ck_assert(update_has_work(&record));
        ck_assert_int_eq(update_pause_restored(&record), 0);
        ck_assert(!update_has_work(&record) && record.state == UPDATE_FAILED);
}
END_TEST

/* A global unit, which counts as SHOP_REPORT. The worker follows it, and fails. */
static void set_up_global(FakeProgram works) {
        set_up();
        site_write_file(site, "agent.container",
                        "[Container]\nImage=builds.example/agent:{{TAG}}\n[X-Fake]\nProgram=30\n"
                        "[Unit]\nAfter=migrate.service\n[X-Fleet]\nGlobal=true\n");
        append_to("worker@.container", "[Unit]\nAfter=agent.service\n");
        *shop_program(&shop, SHOP_REPORT, 1) = *shop_program(&shop, SHOP_REPORT, 2) = works;
        EXPECT(0, "apply %s", site->folder);
        *shop_program(&shop, SHOP_WORKER, 2) = crashes;
        memset(shop.n_begun, 0, sizeof(shop.n_begun));
}

static unsigned count_global(unsigned tag) {
        unsigned n = 0;

        for (size_t i = 0; i < SITE_MACHINES; i++)
                n += shop.running[SHOP_REPORT][0][i] == tag;
        return n;
}

/* The database goes down after each number of starts, on the way forth and on the way back. */
START_TEST(test_retries_take_no_further_copy_of_a_global_unit_down) {
        const FakeProgram works = { FAKE_RUNS, 100 };

        for (unsigned i = 0; i < 3 * SITE_MACHINES; i += CASE_STRIDE) {
                const unsigned tag = i < 2 * SITE_MACHINES ? 1 : 2;
                const unsigned n_starts = tag == 1 ? i : i - SITE_MACHINES;

                set_up_global(works);
                begin("deploy --set=shop", "TAG=2", SHOP_MIGRATE, 2);
                while (shop.n_begun[SHOP_REPORT][1] + shop.n_begun[SHOP_REPORT][2] < n_starts)
                        ck_assert(!ctl_wait(&earlier, 100));
                *shop_program(&shop, SHOP_REPORT, 1) = *shop_program(&shop, SHOP_REPORT,
                                                                     2) = crashes;
                EXPECT_EARLIER(1);
                rig_run_ms(&site->sim.rig, RETRIES_MS);
                ck_assert_msg(count_global(0) <= 1, "%u: %.3000s", i, shop.output);

                *shop_program(&shop, SHOP_REPORT, tag) = works;
                rig_run_ms(&site->sim.rig, RETRIES_MS);
                ck_assert_msg(count_global(tag) == SITE_MACHINES && !has_retries(),
                              "%u: %u: %.3000s", i, count_global(tag), shop.output);
                site_done(site);
        }
}
END_TEST

/* The apply only continues the global unit's way back, and so adds no release. */
START_TEST(test_an_apply_during_the_outage_of_a_global_unit) {
        const FakeProgram works = { FAKE_RUNS, 100 };

        for (unsigned i = 0; i < 2 * (SITE_MACHINES - 1); i += CASE_STRIDE) {
                const unsigned tag = 1 + i % 2;

                set_up_global(works);
                begin("deploy --set=shop", "TAG=2", SHOP_WORKER, 2);
                while (shop.n_begun[SHOP_REPORT][1] < i / 2)
                        ck_assert(!ctl_wait(&earlier, 100));
                *shop_program(&shop, SHOP_REPORT, 1) = *shop_program(&shop, SHOP_REPORT,
                                                                     2) = crashes;
                *shop_program(&shop, SHOP_MIGRATE, 3) = crashes;
                EXPECT_EARLIER(1);
                EXPECT(1, "deploy --set=shop --rollback");
                ck_assert_msg(count_global(0) <= 1, "%u: %.3000s", i, shop.output);
                EXPECT(1, "apply %s", site->folder);
                EXPECT(1, "deploy --set=shop TAG=3");

                *shop_program(&shop, SHOP_REPORT, tag) = *shop_program(&shop, SHOP_REPORT,
                                                                       4) = works;
                rig_run_ms(&site->sim.rig, RETRIES_MS);
                ck_assert_msg(count_global(tag) == SITE_MACHINES, "%u: %.3000s", i, shop.output);
                EXPECT(0, "deploy --set=shop TAG=4");
                site_done(site);
        }
}
END_TEST

START_TEST(test_a_global_unit_that_fails_everywhere_fails_the_deployment) {
        set_up_global((FakeProgram){ FAKE_RUNS, 100 });
        *shop_program(&shop, SHOP_REPORT, 3) = crashes;
        for (size_t i = 0; i < SITE_MACHINES; i++)
                fake_machine_unit_exit(site->sim.machines[i].fake, "agent.service", false);
        rig_run_ms(&site->sim.rig, 2000);
        EXPECT(1, "deploy --set=shop TAG=3");
        ck_assert_msg(count_global(1) == SITE_MACHINES, "%.3000s", shop.output);
        site_done(site);
}
END_TEST

int main(int argc, char **argv) {
        const TTest *const tests[] = {
                test_a_service_that_cannot_go_back_keeps_its_version,
                test_an_instance_that_was_not_reached_gets_the_kept_version,
                test_a_kept_version_outlasts_an_outage_of_its_database,
                test_a_kept_version_outlasts_a_second_try_at_its_tag,
                test_apply_starts_a_kept_version_that_was_down,
                test_a_kept_version_scales_and_outlasts_its_release,
                test_it_keeps_the_version_of_a_deployment_that_was_replaced,
                test_a_service_keeps_its_version_whenever_the_owner_is_lost,
                test_a_service_that_fails_with_both_versions_gets_the_one_that_works_later,
                test_commands_during_the_outage_do_not_end_the_retries,
                test_retries_leave_stopped_and_other_services_alone,
                test_a_good_release_ends_the_retries,
                test_a_version_that_has_failed_by_itself_is_not_retried,
                test_it_keeps_the_version_of_a_deployment_that_was_replaced_on_its_way_back,
                test_a_retry_loses_its_owner_after_each_write,
                test_the_leader_gives_up_retries_that_never_end,
                test_a_restore_of_the_store_ends_the_retries,
                test_retries_take_no_further_copy_of_a_global_unit_down,
                test_an_apply_during_the_outage_of_a_global_unit,
                test_a_global_unit_that_fails_everywhere_fails_the_deployment,
        };

        is_traced = argc > 1 && streq(argv[1], "trace");
        return tests_run("sim deploy-kept", tests, ELEMENTSOF(tests));
}
