/* SPDX-License-Identifier: Apache-2.0 */

/* GET memory. The test answers for the daemons. */

#include <stdio.h>

#include "tests/unit/api/fixture.h"
#include "tests/unit/fault.h"

static const char ask[] = "GET /fleet/v1/memory HTTP/1.1\r\nHost: x\r\n\r\n";

static void report(Fixture *fixture, unsigned machine) {
        char key[64], value[64];

        (void)snprintf(key, sizeof(key), "/fleet/machine/m%u", machine);
        put(fixture, key, "{}");
        (void)snprintf(key, sizeof(key), "/fleet/report/m%u/1", machine);
        (void)snprintf(value, sizeof(value), "{\"memory\":[{\"machineID\":\"m%u\",\"used\":7}]}",
                       machine);
        put(fixture, key, value);
}

START_TEST(test_memory_of_those_who_answer) {
        Fixture *fixture = fixture_new(100);
        Client client = client_open(fixture);

        for (unsigned i = 0; i < 10; i++)
                report(fixture, i);
        client_send(fixture, &client, ask, strlen(ask));
        fixture_advance(fixture, &client, US_PER_S);
        expect(fixture, "GET", "/fleet/v1/memory", NULL, 503, NULL);
        for (unsigned i = 2; i < 10; i++)
                report(fixture, i);
        put(fixture, "/fleet/report/m1/1", "{\"memory\":[1]}");
        fixture_advance(fixture, &client, 2 * US_PER_S);
        ck_assert(strstr(client.text,
                         "{\"memory\":[{\"machineID\":\"m2\",\"reserved\":0,\"used\":7},"));
        ck_assert(strstr(client.text, "\"m9\""));

        /* A client that goes away makes room for the next. */
        client_send(fixture, &client, ask, strlen(ask));
        fixture_advance(fixture, &client, US_PER_S);
        client_close(&client);
        fixture_advance(fixture, NULL, 2 * US_PER_S);
        expect(fixture, "GET", "/fleet/v1/memory", NULL, 200, "{}");
        fixture_free(fixture);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_memory_of_those_who_answer };

        return tests_run("api memory", tests, ELEMENTSOF(tests));
}
