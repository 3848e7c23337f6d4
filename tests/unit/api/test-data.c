/* SPDX-License-Identifier: Apache-2.0 */

/* What the API writes about local data. tests/sim/test-data.c has what the leader makes of it. */

#include "tests/unit/api/fixture.h"
#include "tests/unit/fault.h"

#define UNITS   "/fleet/v1/units/"
#define OPTIONS "\"options\":[{\"name\":\"DataPath\",\"section\":\"X-Fleet\",\"value\":\"/srv\"}]"
#define DATA    "{\"id\":7,\"machine\":\"m1\",\"names\":[\"/srv\"]}"
#define FOUR    "\"a.service\",\"b.service\",\"c.service\",\"d.service\","

static void expect_stored_part(Fixture *f, const char *key, const char *part) {
        _cleanup_(freep) char *value = get(f, key);

        ck_assert_msg(value && strstr(value, part), "%s", value);
}

START_TEST(test_data_is_listed_and_forgotten) {
        Fixture *f = fixture_new(100);

        expect(f, "GET", "/fleet/v1/data", NULL, 200, "{\"data\":[]}");
        expect(f, "DELETE", "/fleet/v1/data/a.service", NULL, 404, NULL);
        expect(f, "PUT", UNITS "a.service", "{" OPTIONS "}", 201, "");
        put(f, "/fleet/data/a.service", DATA);
        put(f, "/fleet/data/gone.service", DATA);
        put(f, "/fleet/data/damaged.service", "{");
        expect(f, "DELETE", "/fleet/v1/data/a.service", NULL, 204, "");
        expect(f, "DELETE", "/fleet/v1/data/gone.service", NULL, 204, "");
        expect(f, "GET", "/fleet/v1/data", NULL, 200,
               "{\"data\":[{\"forgotten\":true,\"hasUnit\":true,\"id\":7,\"machine\":\"m1\",\"names\":[\"/srv\"],\"unit\":\"a.service\"}]}");
        fixture_free(f);
}
END_TEST

START_TEST(test_a_request_names_whose_data_a_unit_takes) {
        Fixture *f = fixture_new(100);

        expect(f, "PUT", UNITS "z.service", "{\"dataOf\":[\"a/b\"]," OPTIONS "}", 400, NULL);
        expect(f, "PUT", UNITS "z.service",
               "{\"dataOf\":[" FOUR FOUR FOUR FOUR "\"e.service\"]," OPTIONS "}", 400, NULL);
        expect(f, "PUT", UNITS "z.service", "{\"dataOf\":[\"a.service\"]," OPTIONS "}", 201, "");
        expect_stored_part(f, "/fleet/unit/z.service", "\"dataOf\":[\"a.service\"]");
        fixture_free(f);
}
END_TEST

START_TEST(test_the_oldest_stale_copy_is_dropped) {
        _cleanup_(data_record_done) DataRecord record = { 0 };

        for (uint32_t id = 1; id <= DATA_LEFT_MAX + 1; id++)
                ck_assert_int_eq(data_record_add_left(&record, &(DataCopy){ "m1", .id = id }), 0);
        ck_assert(record.n_left == DATA_LEFT_MAX && record.left[0].id == 2);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_data_is_listed_and_forgotten,
                test_a_request_names_whose_data_a_unit_takes,
                test_the_oldest_stale_copy_is_dropped,
        };

        return tests_run("api data", tests, ELEMENTSOF(tests));
}
