/* SPDX-License-Identifier: Apache-2.0 */

/* The values of variables do not change unasked, and a deployment's log names them. Any argument prints what happens. */

#include <check.h>

#include "lib/model/record/updates/release.h"
#include "tests/sim/shop.h"
#include "tests/unit/fault.h"

static Shop shop; /* large */
static bool is_traced;

#define RUN(code, ...) ck_assert_msg(shop_run(&shop, __VA_ARGS__) == (code), "%.2000s", shop.output)
#define SAYS(text)     ck_assert_msg(strstr(shop.output, text), "%.2000s", shop.output)
#define LACKS(text)    ck_assert_msg(!strstr(shop.output, text), "%.2000s", shop.output)
#define FOLDER         shop.site.folder

static void set_up(void) {
        static const ShopStyle style = { "after", "[Unit]\nAfter=migrate.service\n", "", true };

        shop_init(&shop, &style, is_traced);
        site_write_file(&shop.site, "fleet.set", "shop\nTAG=1\nDB=test\nDeploy=TAG\n");
}

static void expect_tag(ShopPart part, unsigned tag) {
        for (unsigned other = 1; other < SHOP_TAGS; other++)
                ck_assert_msg((shop_find(&shop, part, other) > 0) == (other == tag),
                              "%s does not have just tag %u: %.2000s", shop_parts[part], tag,
                              shop.output);
}

START_TEST(test_the_advised_command_has_the_values) {
        char advice[400];

        set_up();
        site_write_file(&shop.site, "live.env", "DB=live\n");
        RUN(0, "apply --canary=1 --var-file=%s/live.env --var TAG=2 %s", FOLDER, FOLDER);
        SAYS("to finish it");
        ck_assert_int_eq(sscanf(strstr(shop.output, "to finish it"),
                                "to finish it: fleetctl %399[^;]", advice),
                         1);
        RUN(0, "%s", advice);
        SAYS("Variables: TAG=2 DB=live\n");
        expect_tag(SHOP_WEB, 2);
        site_done(&shop.site);
}
END_TEST

START_TEST(test_a_return_to_the_default_must_be_asked_for) {
        set_up();
        RUN(0, "apply --var DB=live %s", FOLDER);
        RUN(0, "deploy --set=shop TAG=2");
        RUN(0, "plan --var DB=test %s", FOLDER);
        RUN(1, "plan %s", FOLDER);
        RUN(1, "apply %s", FOLDER);
        SAYS("DB would return to its default \"test\", but release 3 has DB=live");
        SAYS("--reset-var=DB");
        RUN(1, "apply --reset-var=DB --reset-var=BD %s", FOLDER);
        SAYS("no default for BD");
        RUN(1, "apply --reset-var=DB --var DB=live %s", FOLDER);
        RUN(0, "apply --reset-var=DB %s", FOLDER);
        SAYS("Variables: TAG=2 DB=test\n");
        RUN(0, "plan --reset-var=TAG %s", FOLDER);
        SAYS("Variables: TAG=1 DB=test\n");

        /* A failed apply may have left its values with some services. */
        shop_program(&shop, SHOP_MIGRATE, 3)->course = FAKE_EXITS_1;
        RUN(1, "apply --var DB=live --var TAG=3 %s", FOLDER);
        RUN(1, "apply %s", FOLDER);
        RUN(0, "apply --reset-var=DB %s", FOLDER);
        RUN(0, "apply %s", FOLDER);

        site_write_file(&shop.site, "fleet.set", "shop\nTAG=1\nDB=edited\nDeploy=TAG\n");
        RUN(0, "plan %s", FOLDER);
        site_done(&shop.site);
}
END_TEST

START_TEST(test_a_deployed_value_outlasts_the_line_that_allowed_it) {
        set_up();
        site_write_file(&shop.site, "fleet.set", "shop\nTAG=1\nDB=test\n");
        RUN(0, "apply %s", FOLDER);
        site_write_file(&shop.site, "fleet.set", "shop\nTAG=1\nDB=test\nDeploy=TAG\n");
        RUN(0, "apply %s", FOLDER);
        RUN(0, "deploy --set=shop TAG=2");
        site_write_file(&shop.site, "fleet.set", "shop\nTAG=1\nDB=test\n");
        RUN(1, "apply %s", FOLDER);
        SAYS("TAG would return to its default");
        expect_tag(SHOP_WEB, 2);
        site_done(&shop.site);
}
END_TEST

START_TEST(test_a_mistake_in_a_file_is_refused) {
        static const char *const mistakes[][2] = {
                { "[X-Fleet]\nDatapath=/srv\n", "did you mean DataPath?" },
                { "[X-Fleet]\nEXCLUSIVE=true\n", "did you mean Exclusive?" },
                { "[X-Fleet]\nMachineMetadata=a:b\n", "it is not KEY=VALUE" },
                { "[x-fleet]\nExclusive=true\n", "did you mean [X-Fleet]?" },
                { "Environment=DB=db.fleet.internal\n", "add Names=true" },
                { "Exclusive=true\n", "move it to [X-Fleet]" },
                { "[X-Fleet]\nDataPath=/srv\nBackup=daily\n", "secret set backup-repository" },
        };
        static const char *const commands[] = { "submit", "load", "start", "start --replace" };
        char text[200];

        set_up();
        for (size_t i = 0; i < ELEMENTSOF(mistakes); i++) {
                (void)snprintf(text, sizeof(text), "[Service]\nExecStart=/bin/a\n%s",
                               mistakes[i][0]);
                site_write_file(&shop.site, "a.service", text);
                RUN(1, "plan %s", FOLDER);
                RUN(1, "apply %s", FOLDER);
                SAYS(mistakes[i][1]);
                for (size_t k = 0; k < ELEMENTSOF(commands); k++) {
                        RUN(1, "%s %s/a.service", commands[k], FOLDER);
                        SAYS(mistakes[i][1]);
                }
                RUN(1, "cat a.service");
        }
        site_write_file(&shop.site, "a.service",
                        "[Service]\nExecStart=/bin/a\n[X-Fleet]\nOwner=anna\n");
        RUN(0, "plan %s", FOLDER);
        SAYS("unrecognized requirement");
        site_done(&shop.site);
}
END_TEST

START_TEST(test_rolled_back_units_keep_their_values) {
        static const char *const units[] = {
                "web@*",
                "web@1.container",
                "web@3.container",
                "migrate.container",
                "web@* worker@*",
                "web@* worker@* report.container",
                "web@* migrate.container",
        };
        static const unsigned none[_SHOP_PART_MAX][SHOP_TAGS];

        for (size_t i = 0; i < ELEMENTSOF(units); i++) {
                set_up();
                RUN(0, "scale web@.container=3");
                RUN(0, "deploy --set=shop TAG=2");
                RUN(0, "rollback %s", units[i]);
                memset(shop.n_begun, 0, sizeof(shop.n_begun));
                /* Until the release with the first tag has been dropped. */
                for (unsigned k = 0; k < RELEASES_MAX + 1; k++) {
                        RUN(0, "apply --var DB=%u %s", k, FOLDER);
                        ck_assert_msg(memcmp(shop.n_begun, none, sizeof(none)) == 0, "%s: %.2000s",
                                      units[i], shop.output);
                        SAYS(".container keeps TAG=1");
                }
                RUN(0, "deploy --set=shop TAG=3");
                expect_tag(SHOP_WEB, 3);
                expect_tag(SHOP_WORKER, 3);
                ck_assert_uint_eq(shop.early_tag, 0);
                site_done(&shop.site);
        }
}
END_TEST

START_TEST(test_a_named_value_reaches_all_units) {
        set_up();
        RUN(0, "deploy --set=shop TAG=2");
        RUN(0, "rollback web@*");
        RUN(0, "apply --var TAG=2 %s", FOLDER);
        expect_tag(SHOP_WEB, 2);
        ck_assert_uint_eq(shop.n_begun[SHOP_MIGRATE][2], 1);

        /* Instances that an update has not reached were not rolled back. */
        RUN(0, "apply --canary=1 --var TAG=3 %s", FOLDER);
        RUN(0, "apply %s", FOLDER);
        expect_tag(SHOP_WEB, 3);
        site_done(&shop.site);
}
END_TEST

START_TEST(test_the_log_of_a_deployment) {
        set_up();
        RUN(0, "deploy --set=shop TAG=2");
        LACKS("pushed again");
        RUN(0, "deploy --set=shop TAG=2");
        SAYS("pushed again");
        ck_assert_pstr_eq(strstr(shop.output, "Now in"),
                          "Now in shop:\n"
                          "  report.container: 1 idle with TAG=2\n"
                          "  web@.container: 2 running with TAG=2\n"
                          "  worker@.container: 2 running with TAG=2\n");

        shop_program(&shop, SHOP_WEB, 3)->course = FAKE_NEVER_READY;
        RUN(1, "deploy --set=shop TAG=3");
        SAYS("failed with the new version TAG=3, and runs in the former version TAG=2 again");
        SAYS("web@.container: 2 running with TAG=2");
        site_done(&shop.site);
}
END_TEST

START_TEST(test_the_time_left_is_the_shorter_one) {
        set_up();
        site_write_file(
                &shop.site, "slow.service",
                "[Service]\nExecStart=/bin/slow\nTimeoutStartSec=30\n[X-Fake]\nStartDelayMs=20000\n");
        RUN(0, "apply %s", FOLDER);
        SAYS("; 20 s left");
        site_done(&shop.site);
}
END_TEST

int main(int argc, char **) {
        const TTest *const tests[] = {
                test_the_advised_command_has_the_values,
                test_a_return_to_the_default_must_be_asked_for,
                test_a_deployed_value_outlasts_the_line_that_allowed_it,
                test_a_mistake_in_a_file_is_refused,
                test_rolled_back_units_keep_their_values,
                test_a_named_value_reaches_all_units,
                test_the_log_of_a_deployment,
                test_the_time_left_is_the_shorter_one,
        };

        is_traced = argc > 1;
        return tests_run("sim values", tests, ELEMENTSOF(tests));
}
