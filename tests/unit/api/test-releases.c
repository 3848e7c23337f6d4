/* SPDX-License-Identifier: Apache-2.0 */

/* The releases of a set, and the list of services. tests/sim/simulate-releases has what fleetctl makes of them. */

#include <stdio.h>

#include "lib/model/entity/service.h"
#include "tests/unit/api/fixture.h"
#include "tests/unit/fault.h"

#define SHOP  "/fleet/v1/releases/shop"
#define EMPTY "da39a3ee5e6b4b0d3255bfef95601890afd80709"
#define OTHER "1111111111111111111111111111111111111111"
#define OPTION(section, name, value)                                                               \
        "\"options\":[{\"name\":\"" name "\",\"section\":\"" section "\",\"value\":\"" value "\"}" \
        "]"
#define UNITS         "/fleet/v1/units/"
#define LAUNCHED(...) "{\"desiredState\":\"launched\"," OPTION(__VA_ARGS__) "}"
#define CONTENTS \
        "\"contents\":[{" OPTION("X-Fleet", "File", "a " EMPTY) ",\"units\":[\"web@.service\"]}],"
#define RELEASE(number, outcome) "{\"number\":" #number ",\"outcome\":\"" outcome "\"}"
#define LIST(serial, more, releases)                                                           \
        "{" more                                                                               \
        "\"command\":\"fleetctl apply x\",\"outcome\":\"in progress\",\"releases\":[" releases \
        "],\"serial\":" #serial ",\"services\":[\"web@.service\"],\"to\":1}"
#define FIRST LIST(1, CONTENTS, RELEASE(1, "in progress"))
#define STATE(active, hash, more)                                                                \
        "{\"active\":\"" active "\",\"generation\":1,\"hash\":\"" hash "\",\"load\":\"loaded\"," \
        "\"state\":\"launched\",\"sub\":\"x\"" more "}"

static void expect_part(Fixture *f, const char *path, const char *part) {
        Reply reply = request(f, "GET", path, NULL, NULL);

        ck_assert_msg(reply.status == 200 && strstr(reply.body, part), "%s", reply.body);
        reply_free(&reply);
}

START_TEST(test_releases_are_stored_with_their_contents) {
        Fixture *f = fixture_new(100);

        expect(f, "GET", SHOP, NULL, 200,
               "{\"outcome\":\"complete\",\"releases\":[],\"serial\":0}");
        expect(f, "PUT", SHOP, FIRST, 204, "");
        expect_part(f, SHOP "?contents=1",
                    "\"files\":[\"" EMPTY "\"]," OPTION("X-Fleet", "File", "a " EMPTY));

        expect(f, "PUT", SHOP, LIST(1, "", RELEASE(1, "failed")), 412, NULL);
        expect(f, "PUT", SHOP, LIST(2, CONTENTS, RELEASE(2, "complete")), 204, "");
        ck_assert_ptr_null(get(f, "/fleet/release/shop/1"));
        expect(f, "PUT", SHOP, LIST(3, "", ""), 204, "");
        ck_assert_ptr_null(get(f, "/fleet/release/shop/2"));
        ck_assert_ptr_null(get(f, "/fleet/releases/shop"));
        fixture_free(f);
}
END_TEST

START_TEST(test_a_release_has_more_contents_than_a_transaction) {
        enum { N = 3 * STORE_TXN_OPS_MAX };
        _cleanup_(releases_record_done) ReleasesRecord record = { 0 };
        _cleanup_(buf_done) Buf body = buf_make(RECORD_MAX_BYTES);
        Fixture *f = fixture_new(100);
        Reply reply;

        (void)buf_append_string(&body, "{\"contents\":[");
        for (int i = 0; i < N; i++)
                (void)buf_printf(&body,
                                 "%s{" OPTION("A", "B", "%d") ",\"units\":[\"u%d.service\"]}",
                                 i > 0 ? "," : "", i, i);
        (void)buf_printf(&body, "],%s", &LIST(1, "", RELEASE(1, "canary"))[1]);
        expect(f, "PUT", SHOP, body.data, 204, "");

        reply = request(f, "GET", SHOP "?contents=1", NULL, NULL);
        ck_assert_int_eq(releases_record_decode(reply.body, strlen(reply.body), &record, NULL), 0);
        ck_assert_uint_eq(record.of_one.n_contents, N);
        for (int i = 0; i < N; i++)
                ck_assert_int_eq(
                        strtol(record.of_one.contents[i].options->options->value, NULL, 10), i);
        reply_free(&reply);
        fixture_free(f);
}
END_TEST

START_TEST(test_releases_are_refused) {
        Fixture *f = fixture_new(100);

        expect(f, "GET", SHOP "?contents=x", NULL, 400, NULL);
        expect(f, "GET", "/fleet/v1/releases/.x", NULL, 400, NULL);
        expect(f, "PUT", SHOP, LIST(1, "", RELEASE(1, "fine")), 400, NULL);
        expect(f, "PUT", SHOP, LIST(1, "", RELEASE(1, "failed") "," RELEASE(2, "failed")), 400,
               NULL);
        expect(f, "PUT", SHOP, LIST(1, CONTENTS, ""), 400, NULL);
        expect(f, "PUT", SHOP, LIST(1, "\"contents\":[{}],", RELEASE(1, "failed")), 400, NULL);
        ck_assert_ptr_null(get(f, "/fleet/releases/shop"));
        fixture_free(f);
}
END_TEST

START_TEST(test_a_silent_update_counts_as_interrupted) {
        Fixture *f = fixture_new(100);

        put(f, "/fleet/unit/web@.service",
            "{\"desired\":\"inactive\",\"file\":\"" EMPTY "\",\"generation\":1}");
        expect(f, "PUT", SHOP, FIRST, 204, "");
        fixture_advance(f, NULL, UINT64_C(12) * US_PER_S);
        expect_part(f, SHOP, "\"number\":1,\"outcome\":\"in progress\"");
        fixture_advance(f, NULL, US_PER_S);
        expect_part(f, SHOP, "\"number\":1,\"outcome\":\"interrupted\"");
        expect_part(f, "/fleet/v1/services",
                    "\"release\":1,\"running\":0,\"update\":\"interrupted\"");
        expect_part(f, "/fleet/v1/doctor",
                    "release 1 of the set shop was interrupted; to finish it: fleetctl apply x\"");
        fixture_free(f);
}
END_TEST

START_TEST(test_old_releases_go_except_the_way_back) {
        _cleanup_(releases_record_done) ReleasesRecord record = { 0 };

        for (int i = 1; i <= 20; i++) {
                releases_trim(&record, 0);
                ck_assert_int_eq(
                        releases_add(&record,
                                     &(Release){ .outcome = i <= 2 || i == 20 ? RELEASE_COMPLETE
                                                                              : RELEASE_FAILED }),
                        0);
                ck_assert_uint_le(record.n_releases, RELEASES_MAX);
                releases_trim(&record, 1);
        }
        ck_assert_uint_eq(record.n_releases, RELEASES_KEPT + 1);
        ck_assert_uint_eq(record.releases[RELEASES_KEPT - 1].number, 11);
        ck_assert_uint_eq(releases_complete(&record, 1)->number, 2);
}
END_TEST

START_TEST(test_services_are_added_up) {
        Fixture *f = fixture_new(100);

        expect(f, "GET", "/fleet/v1/services", NULL, 200, "{\"services\":[]}");
        expect(f, "PUT", UNITS "web@.service", "{\"set\":\"shop\"," OPTION("A", "B", "1") "}", 201,
               "");
        expect(f, "PUT", UNITS "web@1.service", LAUNCHED("A", "B", "1"), 201, "");
        expect(f, "PUT", UNITS "web@2.service", LAUNCHED("A", "B", "1"), 201, "");
        expect(f, "PUT", UNITS "web@3.service", LAUNCHED("A", "B", "1"), 201, "");
        expect(f, "PUT", UNITS "web@4.service", LAUNCHED("A", "B", "1"), 201, "");
        expect(f, "PUT", UNITS "all.service", LAUNCHED("X-Fleet", "Global", "true"), 201, "");
        expect(f, "PUT", UNITS "job.service", LAUNCHED("Service", "Type", "oneshot"), 201, "");
        put(f, "/fleet/unit/damaged.service", "{");
        put(f, "/fleet/state/m1/web@1.service", STATE("active", EMPTY, ""));
        put(f, "/fleet/state/m1/web@2.service",
            STATE("active", OTHER, ",\"why\":\"its check fails\""));
        put(f, "/fleet/state/m2/web@3.service", STATE("inactive", EMPTY, ""));
        put(f, "/fleet/state/m1/all.service", STATE("active", EMPTY, ""));
        put(f, "/fleet/state/m2/all.service", STATE("failed", EMPTY, ""));
        put(f, "/fleet/state/m2/job.service", STATE("inactive", EMPTY, ""));
        put(f, "/fleet/state/m2/destroyed.service", STATE("active", EMPTY, ""));
        expect(f, "GET", "/fleet/v1/services", NULL, 200,
               "{\"services\":[{\"healthy\":1,\"name\":\"all.service\",\"running\":1,"
               "\"versions\":[{\"copies\":2,\"hash\":\"" EMPTY "\"}],\"wanted\":2},"
               "{\"healthy\":1,\"name\":\"job.service\",\"running\":0,"
               "\"versions\":[{\"copies\":1,\"hash\":\"" EMPTY "\"}],\"wanted\":1},"
               "{\"healthy\":1,\"name\":\"web@.service\",\"running\":2,\"set\":\"shop\","
               "\"versions\":[{\"copies\":2,\"hash\":\"" EMPTY "\"},{\"copies\":1,\"hash\":\"" OTHER
               "\"}],"
               "\"wanted\":4}]}");
        fixture_free(f);
}
END_TEST

static void put_instance(Fixture *f, const char *service, int number, bool has_state) {
        char key[64];

        (void)snprintf(key, sizeof(key), "/fleet/unit/%s@%d.service", service, number);
        put(f, key, "{\"desired\":\"launched\",\"file\":\"" EMPTY "\",\"generation\":1}");
        (void)snprintf(key, sizeof(key), "/fleet/state/m1/%s@%d.service", service, number);
        put(f, key, has_state ? STATE("active", EMPTY, "") : NULL);
}

/* b and d are counted, and c has an instance that runs nowhere. */
START_TEST(test_large_services_are_counted) {
        static const char *const names[] = { "a", "b", "b0", "c", "d", "e" };
        static const unsigned sizes[] = { 1, 500, 2, 501, 502, 3 };
        _cleanup_(service_list_done) ServiceList list = { 0 };
        Fixture *f = fixture_new(100);
        Reply reply;

        for (size_t i = 0; i < ELEMENTSOF(names); i++)
                for (unsigned k = 0; k < sizes[i]; k++)
                        put_instance(f, names[i], (int)k, k < 500 || i != 3);
        expect(f, "PUT", UNITS "d@.service", "{\"set\":\"shop\"," OPTION("A", "B", "1") "}", 201,
               "");
        put(f, "/fleet/unit/d@7.service",
            "{\"desired\":\"loaded\",\"file\":\"" EMPTY "\",\"generation\":2}");

        reply = request(f, "GET", "/fleet/v1/services", NULL, NULL);
        ck_assert_int_eq(service_list_decode(reply.body, strlen(reply.body), &list, NULL), 0);
        ck_assert_uint_eq(list.n_items, ELEMENTSOF(names));
        for (size_t i = 0; i < list.n_items; i++)
                ck_assert_uint_eq(list.items[i].n_wanted,
                                  sizes[i == 1 || i == 2 ? 3 - i : i]); /* b0@ < b@ */
        ck_assert_pstr_eq(list.items[4].set, "shop");
        reply_free(&reply);
        fixture_free(f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_releases_are_stored_with_their_contents,
                                       test_a_release_has_more_contents_than_a_transaction,
                                       test_releases_are_refused,
                                       test_a_silent_update_counts_as_interrupted,
                                       test_old_releases_go_except_the_way_back,
                                       test_services_are_added_up,
                                       test_large_services_are_counted };

        return tests_run("api releases", tests, ELEMENTSOF(tests));
}
