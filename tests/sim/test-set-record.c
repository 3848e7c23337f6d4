/* SPDX-License-Identifier: Apache-2.0 */

/* A set that has the stored record set/ in place of releases, or beside them. */

#include "lib/model/record/record.h"
#include "tests/sim/deploy.h"
#include "tests/unit/fault.h"

/* The shop has tag 2. By the record, which gets `members`, the last apply has changed only web. */
static void set_up_record(const char *members, bool has_releases) {
        _cleanup_(unit_record_done) UnitRecord web = { 0 };
        Rig *rig = &site->sim.rig;
        const char *text;
        char record[512];

        set_up();
        text = rig_get(rig, "unit/web@1.container");
        ck_assert_int_eq(unit_record_decode(text, strlen(text), &web, NULL), 0);
        EXPECT(0, "apply --var=TAG=2 %s", site->folder);
        ck_assert(!rig_has(rig, "set/shop"));
        (void)snprintf(record, sizeof(record),
                       "{%s,\"changed\":[{\"former\":\"%s\",\"unit\":\"web@1.container\"},"
                       "{\"former\":\"%s\",\"unit\":\"web@2.container\"}]}",
                       members, web.file, web.file);
        rig_set(rig, "set/shop", record);
        if (!has_releases)
                rig_remove(rig, "releases/shop");
}

static void apply_and_roll_back(void) {
        EXPECT(0, "apply --var=TAG=3 %s", site->folder);
        ck_assert(!rig_has(&site->sim.rig, "set/shop"));
        EXPECT(0, "rollback --set=shop");
}

START_TEST(test_a_rollback_goes_by_the_record) {
        set_up_record("\"at\":1", false);
        EXPECT(0, "rollback --set=shop");
        EXPECT_TAGS("11 22 2");
        site_done(site);
}
END_TEST

START_TEST(test_an_apply_turns_the_record_into_releases) {
        set_up_record("\"at\":1", false);
        apply_and_roll_back();
        EXPECT_TAGS("22 22 2");
        EXPECT(0, "rollback --set=shop --release=1");
        EXPECT_TAGS("11 22 2");
        site_done(site);
}
END_TEST

START_TEST(test_an_unfinished_apply_becomes_no_release) {
        set_up_record("\"at\":1,\"folder\":\"da39a3ee5e6b4b0d3255bfef95601890afd80709\"", false);
        apply_and_roll_back();
        EXPECT_TAGS("11 22 2");
        site_done(site);
}
END_TEST

START_TEST(test_the_later_of_record_and_releases_counts) {
        static const struct {
                const char *members, *tags;
        } rows[] = {
                { "\"at\":1", "11 11 1" },
                { "\"at\":4000000000,\"release\":2", "11 11 1" },
                { "\"at\":4000000000", "11 22 2" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                set_up_record(rows[i].members, true);
                EXPECT(0, "rollback --set=shop");
                EXPECT_TAGS(rows[i].tags);
                site_done(site);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_a_rollback_goes_by_the_record,
                test_an_apply_turns_the_record_into_releases,
                test_an_unfinished_apply_becomes_no_release,
                test_the_later_of_record_and_releases_counts,
        };

        return tests_run("sim set-record", tests, ELEMENTSOF(tests));
}
