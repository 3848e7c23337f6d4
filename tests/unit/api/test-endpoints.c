/* SPDX-License-Identifier: Apache-2.0 */

/* GET endpoints, and requests for units with Port= (docs/reference/api.md). */

#include <stdio.h>

#include "tests/unit/api/fixture.h"
#include "tests/unit/fault.h"

#define ROUTE "/fleet/v1/endpoints"
#define WEB                                                                                        \
        "{\"address\":\"2001:db8::1\",\"hostname\":\"one\",\"machineID\":\"m1\",\"name\":\"web\"," \
        "\"ports\":[{\"name\":\"http\",\"port\":80},{\"port\":81},{\"port\":53,\"udp\":true}],"    \
        "\"unit\":\"web@1.service\"}"
#define WITH_PORT(port) \
        "{\"options\":[{\"name\":\"Port\",\"section\":\"X-Fleet\",\"value\":\"" port "\"}]}"

static const char plain[] = "{\"address\":\"10.0.0.2\",\"ports\":[{\"port\":9}]}";

static size_t count(Fixture *f, const char *path, const char *text) {
        Reply reply = request(f, "GET", path, NULL, NULL);
        size_t n = 0;

        ck_assert_int_eq(reply.status, 200);
        for (const char *c = reply.body; (c = strstr(c, text)); c++)
                n++;
        reply_free(&reply);
        return n;
}

START_TEST(test_endpoints_in_both_formats) {
        Fixture *f = fixture_new(100);

        expect(f, "GET", ROUTE, NULL, 200, "{}");
        expect(f, "GET", ROUTE "?format=prometheus", NULL, 200, "[]");
        put(f, "/fleet/endpoint/web/m1/web@1.service",
            "{\"address\":\"2001:db8::1\",\"hostname\":\"one\",\"ports\":[{\"name\":\"http\","
            "\"port\":80},{\"port\":81},{\"port\":53,\"udp\":true}]}");
        put(f, "/fleet/endpoint/web/m1/web@2.service", "{\"address\":\"here\"}");
        put(f, "/fleet/endpoint/web/m1/db.service", plain);
        expect(f, "GET", ROUTE, NULL, 200, "{\"endpoints\":[" WEB "]}");

        put(f, "/fleet/endpoint/web2/m2/web2.service", plain);
        expect(f, "GET", ROUTE "?name=Web", NULL, 200, "{\"endpoints\":[" WEB "]}");
        expect(f, "GET", ROUTE "?port=http", NULL, 200, "{\"endpoints\":[" WEB "]}");
        expect(f, "GET", ROUTE "?format=prometheus&port=http", NULL, 200,
               "[{\"labels\":{\"__meta_fleet_hostname\":\"one\",\"__meta_fleet_machine_id\":\"m1\","
               "\"__meta_fleet_name\":\"web\",\"__meta_fleet_port_name\":\"http\","
               "\"__meta_fleet_unit\":\"web@1.service\"},\"targets\":[\"[2001:db8::1]:80\"]}]");
        ck_assert_uint_eq(count(f, ROUTE "?format=prometheus", "targets"), 3);
        expect(f, "GET", ROUTE "?format=xml", NULL, 400, NULL);
        expect(f, "GET", ROUTE "?name=web.fleet.internal", NULL, 400, NULL);
        fixture_free(f);
}
END_TEST

START_TEST(test_more_endpoints_than_one_read_brings) {
        Fixture *f = fixture_new(100);

        for (unsigned i = 0; i <= STORE_PAGE_KEYS; i++) {
                char key[64];

                (void)snprintf(key, sizeof(key), "/fleet/endpoint/a/m%u/a@%u.service", i % 3, i);
                put(f, key, plain);
        }
        put(f, "/fleet/endpoint/b/m0/b.service", plain);
        ck_assert_uint_eq(count(f, ROUTE, "\"unit\""), STORE_PAGE_KEYS + 2);
        ck_assert_uint_eq(count(f, ROUTE "?name=a", "\"unit\""), STORE_PAGE_KEYS + 1);
        fixture_free(f);
}
END_TEST

START_TEST(test_a_port_needs_a_valid_name) {
        Fixture *f = fixture_new(100);

        put(f, "/fleet/machine/m1", "{\"level\":2}");
        expect(f, "PUT", "/fleet/v1/units/a@.service", WITH_PORT("80%i"), 201, NULL);
        expect(f, "PUT", "/fleet/v1/units/a@x.service", WITH_PORT("80%i"), 400, NULL);
        expect(f, "PUT", "/fleet/v1/units/machine.service", WITH_PORT("80"), 400, NULL);
        fixture_free(f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_endpoints_in_both_formats,
                                       test_more_endpoints_than_one_read_brings,
                                       test_a_port_needs_a_valid_name };

        return tests_run("api endpoints", tests, ELEMENTSOF(tests));
}
