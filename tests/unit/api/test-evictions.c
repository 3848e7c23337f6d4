/* SPDX-License-Identifier: Apache-2.0 */

/* Evictions over the API (docs/reference/api.md). */

#include <stdio.h>
#include <string.h>

#include "tests/unit/api/fixture.h"
#include "tests/unit/fault.h"

static const char row[] = "/fleet/schedule/m9/a.service";
static const char evict[] = "/fleet/evict/m9";

START_TEST(test_api_evicts_a_machine) {
        Fixture *f = fixture_new(100);

        expect(f, "PUT", "/fleet/v1/evictions/m9", "{}", 404, NULL);
        put(f, row, "{\"desired\":\"launched\",\"generation\":1}");
        expect(f, "PUT", "/fleet/v1/evictions/m9", "{}", 204, "");
        expect(f, "PUT", "/fleet/v1/evictions/m9", "{}", 204, "");
        put(f, "/fleet/machine/m9", "{}");
        expect(f, "PUT", "/fleet/v1/evictions/m9", "{}", 409, NULL);
        fixture_free(f);
}
END_TEST

/* The answer to the write is lost, and by the next look the machine's units have moved. */
START_TEST(test_evict_unseen) {
        static const char text[] = "PUT /fleet/v1/evictions/m9 HTTP/1.1\r\nContent-Type: "
                                   "application/json\r\nContent-Length: 2\r\n\r\n{}";
        Fixture *f = fixture_new(100);
        Client client = client_open(f);

        put(f, row, "{\"desired\":\"launched\",\"generation\":1}");
        store_memory_set_faults(f->store, &(StoreFaults){ .latency_us = 1000 });
        client_send(f, &client, text, strlen(text));
        /* The three reads have been answered, and the write is on its way. */
        fixture_advance(f, &client, 6500);
        store_memory_set_faults(f->store,
                                &(StoreFaults){ .latency_us = 1000, .lose_reply_ppm = 1000000 });
        fixture_advance(f, &client, 1000);
        ck_assert_str_eq(client.text, "");
        put(f, row, NULL);
        put(f, evict, NULL);
        store_memory_set_faults(f->store, &(StoreFaults){ 0 });
        fixture_advance(f, &client, 40 * US_PER_S);
        ck_assert_msg(strncmp(client.text, "HTTP/1.1 204 ", 13) == 0, "%s", client.text);
        client_close(&client);
        fixture_free(f);
}
END_TEST

START_TEST(test_what_a_removal_would_lose) {
        Fixture *f = fixture_new(100);

        put(f, "/fleet/machine/m8", "{\"level\":1}");
        expect(f, "GET", "/fleet/v1/removals/m9", NULL, 200, "{}");
        put(f, "/fleet/machine/m7", "{\"authority\":true,\"level\":2,\"store\":true}");
        expect(f, "GET", "/fleet/v1/removals/m7", NULL, 200,
               "{\"authority\":true,\"builtIn\":true,\"member\":true,\"store\":true}");

        /* More than a page. */
        for (int i = 0; i < 1100; i++) {
                char key[64];

                (void)snprintf(key, sizeof(key), "/fleet/placement/a%d.service", i);
                put(f, key, "{\"generation\":1,\"home\":\"m7\"}");
        }
        put(f, "/fleet/placement/db.service", "{\"generation\":1,\"home\":\"m8\"}");
        expect(f, "GET", "/fleet/v1/removals/m8", NULL, 200,
               "{\"builtIn\":true,\"data\":[\"db.service\"],\"dataCount\":1,\"member\":true}");
        fixture_free(f);
}
END_TEST

START_TEST(test_removal_deletes_the_records_of_a_machine_that_is_gone) {
        Fixture *f = fixture_new(100);

        put(f, "/fleet/machine/m9", "{}");
        put(f, "/fleet/metadata/m9", "{\"rack\":\"7\"}");
        expect(f, "PUT", "/fleet/v1/drains/m9", "", 204, "");
        expect(f, "DELETE", "/fleet/v1/removals/m9", NULL, 409, NULL);
        put(f, "/fleet/machine/m9", NULL);
        expect(f, "DELETE", "/fleet/v1/removals/m9", NULL, 204, "");
        expect(f, "DELETE", "/fleet/v1/removals/m9", NULL, 204, "");
        put(f, "/fleet/machine/m9", "{}");
        expect(f, "GET", "/fleet/v1/machines", NULL, 200, "{\"machines\":[{\"id\":\"m9\"}]}");
        fixture_free(f);
}
END_TEST

START_TEST(test_retained_machines) {
        static const char pause[] =
                "{\"limit\":2,\"machines\":[{\"id\":\"m9\",\"missingSince\":7}],\"since\":7}";
        Fixture *f = fixture_new(100);

        expect(f, "GET", "/fleet/v1/evictions", NULL, 200, "{}");
        put(f, "/fleet/engine/brake", pause);
        expect(f, "GET", "/fleet/v1/evictions", NULL, 200, pause);
        put(f, "/fleet/engine/brake", "[]");
        expect(f, "GET", "/fleet/v1/evictions", NULL, 500, NULL);
        fixture_free(f);
}
END_TEST

/* The machine returns between the look and the write. */
START_TEST(test_machine_returns) {
        static const char text[] = "PUT /fleet/v1/evictions/m9 HTTP/1.1\r\n\r\n";
        Fixture *f = fixture_new(100);
        Client client = client_open(f);

        put(f, row, "{\"desired\":\"launched\",\"generation\":1}");
        store_memory_set_faults(f->store, &(StoreFaults){ .latency_us = 1000 });
        client_send(f, &client, text, strlen(text));
        fixture_advance(f, &client, 2500);
        put(f, "/fleet/machine/m9", "{}");
        fixture_advance(f, &client, US_PER_S);
        ck_assert_msg(strncmp(client.text, "HTTP/1.1 409 ", 13) == 0, "%s", client.text);
        ck_assert_ptr_null(get(f, evict));
        client_close(&client);
        fixture_free(f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_api_evicts_a_machine,
                test_evict_unseen,
                test_what_a_removal_would_lose,
                test_removal_deletes_the_records_of_a_machine_that_is_gone,
                test_retained_machines,
                test_machine_returns,
        };

        return tests_run("api evictions", tests, ELEMENTSOF(tests));
}
