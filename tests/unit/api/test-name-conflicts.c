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

START_TEST(test_no_quadlet_unit_is_left_to_an_elder) {
        static const char body[] = "{\"desiredState\":\"launched\"," OPTIONS "}";
        Fixture *fixture = fixture_new(100);
        char key[64];

        /* The elder will be on the second page. */
        for (int i = 0; i < 150; i++) {
                (void)snprintf(key, sizeof(key), "/fleet/machine/new%d", i);
                put(fixture, key, "{\"quadlet\":true}");
        }
        expect(fixture, "PUT", "/fleet/v1/units/a.container", body, 201, NULL);

        put(fixture, "/fleet/machine/old", "{}");
        put(fixture, "/fleet/engine/leader", "{\"epoch\":1,\"machine\":\"new1\"}");
        expect(fixture, "PUT", "/fleet/v1/units/b.container", body, 409, REFUSAL("", "is in"));
        expect(fixture, "PUT", "/fleet/v1/units/a.container", body, 204, NULL);

        put(fixture, "/fleet/engine/leader", "{\"epoch\":2,\"machine\":\"old\"}");
        expect(fixture, "PUT", "/fleet/v1/units/a.container", body, 409, REFUSAL("", "leads"));
        expect(fixture, "POST", "/fleet/v1/units",
               "{\"units\":[{\"desiredState\":\"loaded\",\"name\":\"a.container\"},{\"name\":\"c."
               "service\"," OPTIONS "}]}",
               409, REFUSAL("a.container: ", "leads"));
        expect(fixture, "PUT", "/fleet/v1/units/b.service", body, 201, NULL);
        fixture_free(fixture);
}
END_TEST

START_TEST(test_no_directory_is_left_to_an_older_agent) {
#define FILE_OF(name)                                                                \
        "{\"options\":[{\"section\":\"X-Fleet\",\"name\":\"File\",\"value\":\"" name \
        " 356a192b7913b04c54574d18c28d46e6395428ab\"}]}"
        static const char renamed[] =
                "{\"options\":[{\"section\":\"Pod\",\"name\":\"ServiceName\",\"value\":\"q\"}]}";
        Fixture *f = fixture_new(100);

        expect(f, "PUT", "/fleet/v1/files/356a192b7913b04c54574d18c28d46e6395428ab", "1", 204, "");
        put(f, "/fleet/machine/old", "{\"quadlet\":true}");
        expect(f, "PUT", "/fleet/v1/units/a.service", FILE_OF("a"), 201, NULL);
        expect(f, "PUT", "/fleet/v1/units/b.service", FILE_OF(".a"), 409, NULL);
        expect(f, "PUT", "/fleet/v1/units/b.service", FILE_OF("d/a"), 409,
               "{\"error\":{\"code\":409,\"message\":\"fleetd on machine old is in the "
               "cluster, and is too old for directories or leading dots "
               "in File=: it needs fleet 2.1.0\"}}");
        expect(f, "PUT", "/fleet/v1/units/p.pod", renamed, 409, NULL);
        put(f, "/fleet/machine/old", "{\"level\":2}");
        expect(f, "PUT", "/fleet/v1/units/b.service", FILE_OF("d/a"), 201, NULL);
        expect(f, "PUT", "/fleet/v1/units/p.pod", renamed, 201, NULL);
        fixture_free(f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_second_twin_is_refused,
                                       test_no_directory_is_left_to_an_older_agent,
                                       test_no_quadlet_unit_is_left_to_an_elder };

        return tests_run("api name conflicts", tests, ELEMENTSOF(tests));
}
