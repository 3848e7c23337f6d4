/* SPDX-License-Identifier: Apache-2.0 */

/* Drains, rebalancing and reboots over the API (docs/reference/api.md). */

#include <inttypes.h>
#include <stdio.h>

#include "api/api-private.h"
#include "tests/unit/api/fixture.h"
#include "tests/unit/fault.h"

static const char drain[] = "/fleet/v1/drains/m1", reboot[] = "/fleet/v1/reboots/m1";
static const char asked[] = "{\"stage\":\"asked\"}",
                  due[] = "{\"bootID\":\"b1\",\"stage\":\"due\",\"units\":[\"a\"]}";

static Fixture *with_a_machine(void) {
        Fixture *f = fixture_new(100);

        put(f, "/fleet/machine/m1", "{\"bootID\":\"b1\",\"hostname\":\"one\"}");
        return f;
}

static void expect_part(Fixture *f, const char *path, const char *part) {
        Reply reply = request(f, "GET", path, NULL, NULL);

        ck_assert_msg(strstr(reply.body, part), "%s", reply.body);
        reply_free(&reply);
}

START_TEST(test_progress_answers_one_order) {
        Fixture *f = with_a_machine();
        char progress[64];

        expect(f, "PUT", drain, NULL, 204, "");
        expect(f, "GET", drain, NULL, 202, "");
        (void)snprintf(progress, sizeof(progress), "{\"done\":true,\"order\":%" PRId64 "}",
                       memory_store_revision(f->memory));
        put(f, "/fleet/progress/m1/drain", progress);
        expect(f, "GET", drain, NULL, 200, progress);
        expect(f, "PUT", drain, NULL, 204, "");
        expect(f, "GET", drain, NULL, 202, "");
        expect(f, "DELETE", drain, NULL, 204, "");
        expect(f, "GET", drain, NULL, 204, "");

        put(f, "/fleet/progress/cluster/rebalance", progress);
        expect(f, "GET", "/fleet/v1/rebalance/run", NULL, 200, progress);
        fixture_free(f);
}
END_TEST

START_TEST(test_drained_machines_are_listed) {
        Fixture *f = with_a_machine();

        put(f, "/fleet/machine/m2", "{\"unhealthy\":\"full\"}");
        expect(f, "PUT", "/fleet/v1/rebalance/auto", NULL, 204, "");
        expect(f, "PUT", drain, NULL, 204, "");
        expect(f, "GET", "/fleet/v1/machines", NULL, 200,
               "{\"machines\":[{\"drained\":true,\"id\":\"m1\"},{\"id\":\"m2\",\"unhealthy\":"
               "\"full\"}]}");
        put(f, "/fleet/machine/m1", NULL);
        expect(f, "PUT", drain, NULL, 204, "");
        expect(f, "GET", "/fleet/v1/drains", NULL, 200,
               "{\"machines\":[{\"facts\":{\"hostname\":\"one\"},\"id\":\"m1\"}]}");
        fixture_free(f);
}
END_TEST

START_TEST(test_drain_by_hand_outlasts_a_reboot) {
        static const char *const bodies[] = { "{\"reboot\":true}", "{}" };

        for (size_t i = 0; i < 3; i++) {
                Fixture *f = with_a_machine();

                expect(f, "PUT", drain, bodies[i == 1], 204, "");
                expect(f, "PUT", drain, bodies[i == 2], 204, "");
                expect(f, "DELETE", "/fleet/v1/drains/m1?reboot=true", NULL, 204, "");
                expect(f, "GET", drain, NULL, i == 0 ? 204 : 202, "");
                fixture_free(f);
        }
}
END_TEST

START_TEST(test_an_order_ends_one_boot) {
        Fixture *f = with_a_machine();
        int64_t revision;

        expect(f, "PUT", reboot, due, 409, NULL);
        expect(f, "PUT", reboot, asked, 204, "");
        expect(f, "PUT", reboot, due, 204, "");
        expect_part(f, reboot, "\"bootID\":\"b1\",\"hostname\":\"one\",\"stage\":\"asked\"");
        put(f, "/fleet/reboot/m1", "{\"bootID\":\"b1\",\"stage\":\"ready\"}");
        expect(f, "PUT", reboot, "{\"bootID\":\"b0\",\"stage\":\"due\"}", 409, NULL);
        expect(f, "PUT", reboot, due, 204, "");
        expect(f, "PUT", reboot, asked, 204, "");
        expect(f, "GET", reboot, NULL, 200, due);
        put(f, "/fleet/machine/m1", NULL);
        expect_part(f, reboot, "\"down\"");
        expect_part(f, "/fleet/v1/doctor", "reboot that has not finished");

        put(f, "/fleet/machine/m1", "{\"bootID\":\"b2\"}");
        revision = memory_store_revision(f->memory);
        expect(f, "PUT", reboot, asked, 204, "");
        expect(f, "PUT", reboot, due, 204, "");
        expect_part(f, reboot, "\"back\"");
        ck_assert_int_eq(memory_store_revision(f->memory), revision);
        expect(f, "DELETE", reboot, NULL, 204, "");
        expect(f, "GET", reboot, NULL, 200, "{\"stage\":\"none\"}");
        fixture_free(f);
}
END_TEST

START_TEST(test_bad_orders_are_refused) {
        static char large[OPERATION_BODY_MAX_BYTES + 2];
        Fixture *f = with_a_machine();
        int64_t revision = memory_store_revision(f->memory);

        expect(f, "PUT", reboot, memset(large, ' ', sizeof(large) - 1), 413, NULL);
        expect(f, "PUT", reboot, NULL, 400, NULL);
        expect(f, "PUT", reboot, "{\"stage\":\"ready\"}", 400, NULL);
        expect(f, "PUT", drain, "{\"parallel\":65}", 400, NULL);
        expect(f, "PUT", drain, "[", 400, NULL);
        expect(f, "PUT", "/fleet/v1/drains/cluster", NULL, 409, NULL);
        expect(f, "PUT", "/fleet/v1/reboots/m2", asked, 409, NULL);
        expect(f, "PUT", "/fleet/v1/rebalance/drain", NULL, 404, NULL);
        ck_assert_int_eq(memory_store_revision(f->memory), revision);
        fixture_free(f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_progress_answers_one_order,      test_drained_machines_are_listed,
                test_drain_by_hand_outlasts_a_reboot, test_an_order_ends_one_boot,
                test_bad_orders_are_refused,
        };

        return tests_run("api operations", tests, ELEMENTSOF(tests));
}
