/* SPDX-License-Identifier: Apache-2.0 */

/* Updates over the API: what a request notes about how it is carried out, and the verdict on it. */

#include <stdio.h>

#include "lib/model/record/record.h"
#include "tests/unit/api/fixture.h"
#include "tests/unit/fault.h"

#define UNIT     "/fleet/v1/units/a.service"
#define VERSIONS "/fleet/v1/versions/a.service"
#define LAUNCHED "\"desiredState\":\"launched\","
#define LOADED   "\"desiredState\":\"loaded\","
#define WATCHED  "\"healthyMs\":500,"
#define KEEPS    "\"keepRunning\":true,"
#define ONCE     "\"startOnce\":true,"

/* The unit's record without its author, so that nothing needs to be freed. */
static UnitRecord stored(Fixture *f) {
        _cleanup_(freep) char *json = get(f, "/fleet/unit/a.service");
        UnitRecord record;

        ck_assert_int_eq(unit_record_decode(json, strlen(json), &record, NULL), 0);
        free_text(TAKE(record.by));
        return record;
}

/* Sends a content with these members, each followed by a comma. */
static UnitRecord bring(Fixture *f, int content, const char *members, int status) {
        char body[512];

        (void)snprintf(body, sizeof(body),
                       "{%s\"options\":[{\"name\":\"ExecStart\",\"section\":\"Service\",\"value\":"
                       "\"/bin/%d\"}]}",
                       members, content);
        expect(f, "PUT", UNIT, body, status, "");
        return stored(f);
}

/* Gives a verdict, and checks how many transactions have changed the store. */
static void judge(Fixture *f, const char *hash, bool has_failed, int n_writes) {
        int64_t revision = memory_store_revision(f->memory);
        char body[128];

        (void)snprintf(body, sizeof(body), "{\"failed\":%s,\"hash\":\"%s\"}",
                       has_failed ? "true" : "false", hash);
        expect(f, "PUT", VERSIONS, body, 204, "");
        ck_assert_int_eq(memory_store_revision(f->memory), revision + n_writes);
}

static int count(Fixture *f, const char *path, const char *part) {
        Reply reply = request(f, "GET", path, NULL, NULL);
        int n = 0;

        ck_assert_int_eq(reply.status, 200);
        for (const char *at = reply.body; (at = strstr(at, part)); at++)
                n++;
        reply_free(&reply);
        return n;
}

static bool is_marked(Fixture *f, const char *hash) {
        char part[128];

        (void)snprintf(part, sizeof(part), "\"failed\":true,\"hash\":\"%s\"", hash);
        return count(f, VERSIONS, part) > 0;
}

/* A request that creates the unit, one that brings new content, and what the second notes. */
static const struct {
        const char *first, *second;
        uint32_t healthy_ms;
        bool keeps, starts_once;
} manners[] = {
        { LAUNCHED, WATCHED, 500 },
        { LAUNCHED WATCHED, "", 0 },
        { LAUNCHED, "\"desiredState\":\"inactive\"," WATCHED, 500 },
        { LAUNCHED, KEEPS, .keeps = true },
        { LOADED, KEEPS WATCHED, 500, .keeps = true },
        { LAUNCHED, LOADED KEEPS, .keeps = true },
        { LOADED, LAUNCHED KEEPS },
        { LAUNCHED, KEEPS "\"restart\":true," },
        { LOADED, ONCE, .starts_once = true },
        { LOADED, ONCE KEEPS, .starts_once = true },
        { LOADED ONCE, "" },
        { LAUNCHED, ONCE },
};

START_TEST(test_manner_of_a_request) {
        for (size_t i = 0; i < ELEMENTSOF(manners); i++) {
                Fixture *f = fixture_new(100);
                UnitRecord first = bring(f, 1, manners[i].first, 201);
                UnitRecord second = bring(f, 2, manners[i].second, 201);

                ck_assert_msg(second.healthy_ms == manners[i].healthy_ms &&
                                      second.starts_once == manners[i].starts_once &&
                                      second.keeps == (manners[i].keeps ? first.generation : 0),
                              "row %zu", i);
                fixture_free(f);
        }
}
END_TEST

START_TEST(test_keeps_names_the_last_full_request) {
        Fixture *f = fixture_new(100);
        UnitRecord first = bring(f, 1, LAUNCHED KEEPS WATCHED, 201);

        ck_assert_uint_eq(first.keeps, 0);
        ck_assert_uint_eq(first.healthy_ms, 500);
        ck_assert_uint_eq(bring(f, 2, KEEPS, 201).keeps, first.generation);
        ck_assert_uint_eq(bring(f, 3, KEEPS WATCHED, 201).keeps, first.generation);
        /* A change of the set is no request. */
        ck_assert_uint_eq(bring(f, 3, "\"set\":\"infra\",", 204).healthy_ms, 500);
        ck_assert_uint_eq(bring(f, 3, LAUNCHED, 204).keeps, 0);
        fixture_free(f);
}
END_TEST

START_TEST(test_verdict_ends_the_watch) {
        Fixture *f = fixture_new(100);
        UnitRecord former = bring(f, 1, LOADED, 201), asked = bring(f, 2, WATCHED ONCE, 201);
        char *json = NULL;

        asked.by = "cert:anna";
        ck_assert_int_eq(unit_record_encode(&asked, &json), 0);
        put(f, "/fleet/unit/a.service", json);
        free(json);
        judge(f, former.file, true, 1);
        judge(f, "0123456789012345678901234567890123456789", true, 0);
        ck_assert_int_eq(count(f, UNIT "?sets=true", "\"healthyMs\":500"), 1);
        ck_assert_int_eq(count(f, "/fleet/v1/units?sets=true", "\"healthyMs\":500"), 1);
        ck_assert_int_eq(count(f, UNIT, "healthyMs"), 0);

        judge(f, asked.file, false, 1);
        judge(f, asked.file, false, 0);
        json = get(f, "/fleet/unit/a.service");
        ck_assert_msg(strstr(json, "cert:anna") && !strstr(json, "healthyMs") &&
                              !strstr(json, "startOnce"),
                      "%s", json);
        ck_assert_uint_eq(strtoull(strstr(json, "\"generation\":") + 13, NULL, 10),
                          asked.generation);
        free(json);
        fixture_free(f);
}
END_TEST

START_TEST(test_verdict_is_no_event) {
        Fixture *f = fixture_new(100);
        UnitRecord asked = bring(f, 1, LAUNCHED WATCHED, 201);

        judge(f, asked.file, true, 1);
        ck_assert_int_eq(count(f, "/fleet/v1/events?back=100", "requested"), 1);
        put(f, "/fleet/machine/m1", "{}");
        ck_assert_int_eq(count(f, "/fleet/v1/events?back=1&list=true", "requested"), 1);
        expect(f, "PUT", UNIT, "{\"desiredState\":\"loaded\"}", 204, "");
        ck_assert_int_eq(count(f, "/fleet/v1/events?back=100", "requested"), 2);
        fixture_free(f);
}
END_TEST

START_TEST(test_list_of_copies_left_down) {
        Fixture *f = fixture_new(100);

        (void)bring(f, 1, LAUNCHED WATCHED, 201);
        expect(f, "PUT", VERSIONS, "{\"leftDown\":[\"m/1\"],\"started\":true}", 400, NULL);
        expect(f, "PUT", VERSIONS, "{\"leftDown\":[\"m1\"]}", 400, NULL);
        expect(f, "PUT", VERSIONS, "{\"leftDown\":[\"m1\"],\"started\":true}", 204, "");
        ck_assert_int_eq(count(f, UNIT "?sets=true", "\"leftDown\":[\"m1\"]"), 1);
        ck_assert_int_eq(count(f, UNIT "?sets=true", "\"healthyMs\":500"), 1);
        ck_assert_int_eq(count(f, "/fleet/v1/events?back=100", "requested"), 1);

        /* Otherwise a rollout would start what an admin has stopped. */
        expect(f, "PUT", UNIT, "{\"desiredState\":\"loaded\"}", 204, "");
        ck_assert_int_eq(count(f, UNIT "?sets=true", "leftDown"), 0);
        fixture_free(f);
}
END_TEST

START_TEST(test_marks) {
        Fixture *f = fixture_new(100);
        UnitRecord bad = bring(f, 1, LAUNCHED, 201);

        judge(f, bad.file, true, 1);
        judge(f, bad.file, true, 0);
        ck_assert_int_eq(count(f, UNIT "?sets=true", "\"failed\":true"), 1);
        ck_assert_int_eq(count(f, "/fleet/v1/units?sets=true", "\"failed\":true"), 1);
        ck_assert_int_eq(count(f, UNIT, "failed"), 0);

        /* The mark outlasts the same content, another set, and other contents. */
        (void)bring(f, 1, LAUNCHED "\"set\":\"infra\",", 204);
        (void)bring(f, 2, "", 201);
        judge(f, bring(f, 3, WATCHED, 201).file, false, 1);
        ck_assert(is_marked(f, bad.file));
        ck_assert_int_eq(count(f, UNIT "?sets=true", "failed"), 0);

        /* It ends with a good verdict, or when the content is brought again. */
        judge(f, bad.file, false, 1);
        ck_assert(!is_marked(f, bad.file));
        judge(f, bad.file, true, 1);
        ck_assert_int_eq(count(f, VERSIONS, "infra"), 1);
        (void)bring(f, 1, "", 201);
        ck_assert(!is_marked(f, bad.file));
        fixture_free(f);
}
END_TEST

START_TEST(test_verdict_among_older_daemons) {
        Fixture *f = fixture_new(100);
        UnitRecord first = bring(f, 1, "\"set\":\"infra\",", 201);
        char *unit = get(f, "/fleet/unit/a.service"), *versions, text[256];

        /* One has destroyed the unit and created it again: the versions are not its own. */
        judge(f, first.file, true, 1);
        put(f, "/fleet/unit/a.service", NULL);
        put(f, "/fleet/unit/a.service", unit);
        ck_assert_int_eq(count(f, UNIT "?sets=true", "failed"), 0);
        judge(f, first.file, false, 0);
        judge(f, first.file, true, 1);
        ck_assert(is_marked(f, first.file));
        ck_assert_int_eq(count(f, VERSIONS, "infra"), 0);

        /* One has put a former content back, whose attached files must stay. */
        (void)snprintf(text, sizeof(text),
                       "{\"versions\":[{\"failed\":true,\"file\":\"%040d\"},{\"file\":\"%s\","
                       "\"files\":[\"f\"]}]}",
                       0, first.file);
        put(f, "/fleet/versions/a.service", text);
        ck_assert_int_eq(count(f, UNIT "?sets=true", "failed"), 0);
        judge(f, first.file, true, 1);
        versions = get(f, "/fleet/versions/a.service");
        ck_assert_msg(strstr(versions, "\"files\":[\"f\"]"), "%s", versions);
        ck_assert_int_eq(count(f, UNIT "?sets=true", "failed"), 1);
        free(versions);
        free(unit);
        fixture_free(f);
}
END_TEST

/* Another request is written after each of the verdict's first steps, and is never lost. */
START_TEST(test_verdict_overwrites_nothing) {
        static const struct {
                const char *key, *value, *part;
        } others[] = {
                { "/fleet/unit/a.service",
                  "{\"desired\":\"loaded\",\"file\":\"0123456789012345678901234567890123456789\","
                  "\"healthyMs\":7}",
                  "\"healthyMs\":7" },
                { "/fleet/versions/a.service", "{\"set\":\"other\"}", "other" },
        };

        for (size_t i = 0; i < ELEMENTSOF(others); i++)
                for (uint64_t us = 500; us < 6000; us += 1000) {
                        Fixture *f = fixture_new(100);
                        UnitRecord asked = bring(f, 1, LAUNCHED WATCHED, 201);
                        Client client = client_open(f);
                        char text[256], *value;

                        (void)snprintf(
                                text, sizeof(text),
                                "PUT " VERSIONS
                                " HTTP/1.1\r\nContent-Type: application/json\r\nContent-Length: "
                                "65\r\n\r\n{\"failed\":true,\"hash\":\"%s\"}",
                                asked.file);
                        store_memory_set_faults(f->store, &(StoreFaults){ .latency_us = 1000 });
                        client_send(f, &client, text, strlen(text));
                        fixture_advance(f, &client, us);
                        store_memory_set_faults(f->store, &(StoreFaults){ 0 });
                        put(f, others[i].key, others[i].value);
                        fixture_advance(f, &client, US_PER_S);
                        ck_assert_msg(begins_with(client.text, "HTTP/1.1 204"), "%s", client.text);
                        value = get(f, others[i].key);
                        ck_assert_msg(strstr(value, others[i].part), "%s", value);
                        free(value);
                        client_close(&client);
                        fixture_free(f);
                }
}
END_TEST

START_TEST(test_verdict_refusals) {
        static const char body[] = "{\"hash\":\"0123456789012345678901234567890123456789\"}";
        Fixture *f = fixture_new(100);

        expect(f, "PUT", VERSIONS, body, 404,
               "{\"error\":{\"code\":404,\"message\":\"unit does not exist\"}}");
        expect(f, "PUT", "/fleet/v1/versions/a", body, 404, NULL);
        (void)bring(f, 1, "", 201);
        expect(f, "PUT", VERSIONS, "{\"failed\":true}", 400, NULL);
        expect(f, "PUT", VERSIONS, "", 400, NULL);
        put(f, "/fleet/unit/a.service", "{");
        expect(f, "PUT", VERSIONS, body, 500, NULL);
        fixture_free(f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_manner_of_a_request,
                                       test_keeps_names_the_last_full_request,
                                       test_verdict_ends_the_watch,
                                       test_verdict_is_no_event,
                                       test_list_of_copies_left_down,
                                       test_marks,
                                       test_verdict_among_older_daemons,
                                       test_verdict_overwrites_nothing,
                                       test_verdict_refusals };

        return tests_run("api verdict", tests, ELEMENTSOF(tests));
}
