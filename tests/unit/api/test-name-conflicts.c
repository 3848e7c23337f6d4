/* SPDX-License-Identifier: Apache-2.0 */

/* Quadlet units that are refused. */

#include <stdio.h>

#include "api/units/write.h"
#include "tests/unit/api/fixture.h"
#include "tests/unit/fault.h"

#define OPTIONS "\"options\":[{\"name\":\"Image\",\"section\":\"Container\",\"value\":\"x\"}]"

#define REFUSAL(unit, verb)                                                          \
        "{\"error\":{\"code\":409,\"message\":\"" unit "fleetd on machine old " verb \
        " the cluster, and is too old for Quadlet files: it needs fleet 2.0.0 "      \
        "(final)\"}}"

/* Creates the unit together with 0.service, 1.service... */
static void create(Fixture *fixture, const char *name, int n_others, int status) {
        _cleanup_(buf_done) Buf body = buf_make(UNIT_FILE_MAX_BYTES);
        Reply reply;

        ck_assert_int_eq(buf_append_string(&body, "{\"units\":["), 0);
        for (int i = 0; i < n_others; i++)
                ck_assert_int_eq(buf_printf(&body, "{\"name\":\"%d.service\"," OPTIONS "},", i), 0);
        ck_assert_int_eq(buf_printf(&body, "{\"name\":\"%s\"," OPTIONS "}]}", name), 0);
        reply = request(fixture, "POST", "/fleet/v1/units", "Content-Type: application/json\r\n",
                        body.data);
        ck_assert_int_eq(reply.status, status);
        ck_assert(status != 409 || strstr(reply.body, "is the same service"));
        reply_free(&reply);
}

START_TEST(test_second_twin_is_refused) {
        Fixture *fixture = fixture_new(100);

        create(fixture, "0.container", 1, 409);
        create(fixture, "a.container", 0, 204);
        for (int n_others = 0; n_others <= NAME_CONFLICTS_COMPARED_MAX; n_others++)
                create(fixture, "a.service", n_others, 409);

        expect(fixture, "DELETE", "/fleet/v1/units/a.container", NULL, 204, NULL);
        create(fixture, "a.service", NAME_CONFLICTS_COMPARED_MAX, 204);
        create(fixture, "a.container", 0, 409);
        fixture_free(fixture);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_second_twin_is_refused,
        };

        return tests_run("api name conflicts", tests, ELEMENTSOF(tests));
}
