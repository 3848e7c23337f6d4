/* SPDX-License-Identifier: Apache-2.0 */

/* The record of a set's last apply, and the machines' feature levels. */

#include <inttypes.h>
#include <stdio.h>

#include "lib/model/record/record.h"
#include "tests/unit/api/fixture.h"
#include "tests/unit/fault.h"

#define SET  "/fleet/v1/sets/shop"
#define HASH "da39a3ee5e6b4b0d3255bfef95601890afd80709"
#define MEMBERS                                                                      \
        "\"by\":\"anna\",\"changed\":[{\"former\":\"" HASH                           \
        "\",\"unit\":\"a.service\"}],\"created\":[\"b.service\"],\"folder\":\"" HASH \
        "\",\"pruned\":[\"c.timer\"]"

START_TEST(test_life_of_a_set) {
        Fixture *f = fixture_new(100);
        char expected[512];

        expect(f, "GET", SET, NULL, 404,
               "{\"error\":{\"code\":404,\"message\":\"no apply of set shop is recorded\"}}");
        expect(f, "PUT", SET, "{\"created\":[\"x.service\"]}", 204, "");
        expect(f, "PUT", SET, "{\"at\":1," MEMBERS "}", 204, "");
        (void)snprintf(expected, sizeof(expected), "{\"at\":%" PRIu64 "," MEMBERS "}",
                       env_wall_us(&f->env.env) / US_PER_S);
        expect(f, "GET", SET, NULL, 200, expected);

        expect(f, "DELETE", SET, NULL, 204, "");
        expect(f, "DELETE", SET, NULL, 204, "");
        ck_assert_ptr_null(get(f, "/fleet/set/shop"));
        fixture_free(f);
}
END_TEST

START_TEST(test_set_refusals) {
        _cleanup_(freep) char *large = calloc(SET_RECORD_MAX_BYTES + 2, 1);
        Fixture *f = fixture_new(100);

        expect(f, "PUT", "/fleet/v1/sets/.a", "{}", 400, NULL);
        expect(f, "GET", "/fleet/v1/sets/a%20b", NULL, 400, NULL);
        expect(f, "PUT", SET, "{\"created\":[\"a\"]}", 400, NULL);
        expect(f, "PUT", SET, "", 400, NULL);
        memset(large, ' ', SET_RECORD_MAX_BYTES + 1);
        expect(f, "PUT", SET, large, 413, NULL);
        ck_assert_ptr_null(get(f, "/fleet/set/shop"));

        put(f, "/fleet/set/shop", "{");
        expect(f, "GET", SET, NULL, 500, NULL);
        expect(f, "PUT", SET, "{}", 204, "");
        expect(f, "GET", SET, NULL, 200, NULL);
        fixture_free(f);
}
END_TEST

#define REVISED                                                                         \
        "{\"options\":[{\"name\":\"Image\",\"section\":\"Container\",\"value\":\"a\"}," \
        "{\"name\":\"ImageRevision\",\"section\":\"X-Fleet\",\"value\":\"2\"}]}"
#define REFUSAL(machines)                                            \
        "{\"error\":{\"code\":409,\"message\":\"fleetd on " machines \
        " is in the cluster, and is too old for ImageRevision=: it needs fleet 3.0.0\"}}"

START_TEST(test_a_new_feature_is_refused_with_the_machines_to_upgrade) {
        static const char unit[] = "/fleet/v1/units/a.container";
        Fixture *f = fixture_new(100);
        char key[64], value[128];
        Reply reply;

        put(f, "/fleet/machine/0123456789", "{\"hostname\":\"web1\",\"level\":5}");
        expect(f, "PUT", unit, REVISED, 409, REFUSAL("machine web1 (01234567)"));
        for (int i = 100; i < 350; i++) {
                (void)snprintf(key, sizeof(key), "/fleet/machine/m%d", i);
                put(f, key, i % 40 == 0 ? "{\"level\":5}" : "{\"level\":6}");
        }
        expect(f, "PUT", unit, REVISED, 409,
               REFUSAL("machines web1 (01234567), m120, m160, m200, m240 and 2 more"));
        ck_assert_ptr_null(get(f, "/fleet/unit/a.container"));

        /* With long host names, fewer are named. */
        for (int i = 0; i < 5; i++) {
                (void)snprintf(key, sizeof(key), "/fleet/machine/00000000%d", i);
                (void)snprintf(value, sizeof(value), "{\"hostname\":\"%064d\",\"level\":5}", i);
                put(f, key, value);
        }
        reply = request(f, "PUT", unit, "Content-Type: application/json\r\n", REVISED);
        ck_assert_msg(strstr(reply.body, "2 (00000000), web1 (01234567), m120 and 7 more is in"),
                      "%s", reply.body);
        reply_free(&reply);
        fixture_free(f);
}
END_TEST

START_TEST(test_machines_have_levels) {
        Fixture *f = fixture_new(100);

        put(f, "/fleet/machine/a", "{}");
        put(f, "/fleet/machine/b", "{\"level\":5}");
        put(f, "/fleet/machine/c", "{\"level\":6}");
        expect(f, "GET", "/fleet/v1/machines?facts=true", NULL, 200,
               "{\"machines\":[{\"id\":\"a\",\"level\":0},{\"id\":\"b\",\"level\":5},{\"id\":\"c\","
               "\"level\":6}]}");
        expect(f, "GET", "/fleet/v1/machines", NULL, 200,
               "{\"machines\":[{\"id\":\"a\"},{\"id\":\"b\"},{\"id\":\"c\"}]}");
        fixture_free(f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_life_of_a_set, test_set_refusals,
                                       test_a_new_feature_is_refused_with_the_machines_to_upgrade,
                                       test_machines_have_levels };

        return tests_run("api sets", tests, ELEMENTSOF(tests));
}
