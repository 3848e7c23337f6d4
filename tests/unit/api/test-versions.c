/* SPDX-License-Identifier: Apache-2.0 */

/* The versions of units over the API: what a change of content leaves behind, sets, and requests
 * that name the content that they replace. */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/unit/options/attached.h"
#include "tests/unit/api/fixture.h"
#include "tests/unit/fault.h"

#define OPTIONS(value) \
        "\"options\":[{\"name\":\"ExecStart\",\"section\":\"Service\",\"value\":\"" value "\"}]"
#define ERROR(code, message) "{\"error\":{\"code\":" #code ",\"message\":\"" message "\"}}"

#define UNIT                 "/fleet/v1/units/a.service"
#define VERSIONS             "/fleet/v1/versions/a.service"

static void bring(Fixture *f, const char *value, const char *by, int status) {
        char body[512];

        (void)snprintf(
                body, sizeof(body),
                "{\"by\":\"%s\",\"options\":[{\"name\":\"ExecStart\",\"section\":\"Service\","
                "\"value\":\"/bin/%s\"}]}",
                by, value);
        expect(f, "PUT", UNIT, body, status, "");
}

/* Check the contents that the API has of a.service: "2 1" for /bin/2, before it /bin/1. */
static void expect_versions(Fixture *f, const char *expected) {
        static const char mark[] = "\"value\":\"/bin/";
        Reply reply = request(f, "GET", VERSIONS, NULL, NULL);
        char found[64] = "";

        ck_assert_int_eq(reply.status, 200);
        for (const char *at = reply.body; (at = strstr(at, mark)); at++)
                (void)snprintf(found + strlen(found), sizeof(found) - strlen(found), "%s%c",
                               *found ? " " : "", at[sizeof(mark) - 1]);
        ck_assert_msg(streq(found, expected), "%s, not %s, in %s", found, expected, reply.body);
        reply_free(&reply);
}

/* The text that the unit's record has for its content. */
static void get_hash(Fixture *f, char ret_hash[UNIT_HASH_BYTES]) {
        char *record = get(f, "/fleet/unit/a.service");

        (void)snprintf(ret_hash, UNIT_HASH_BYTES, "%s", strstr(record, "\"file\":\"") + 8);
        free(record);
}

/* The latest six contents stay, each once, with who brought them and when. */
START_TEST(test_former_contents) {
        Fixture *f = fixture_new(100);
        Reply reply;

        bring(f, "1", "anna@laptop", 201);
        expect_versions(f, "1");
        bring(f, "2", "ci@runner", 201);
        expect_versions(f, "2 1");
        reply = request(f, "GET", VERSIONS, NULL, NULL);
        ck_assert_msg(strstr(reply.body, "\"by\":\"ci@runner\"") &&
                              strstr(reply.body, "\"by\":\"anna@laptop\"") &&
                              strstr(reply.body, "\"at\":"),
                      "%s", reply.body);
        reply_free(&reply);

        bring(f, "3", "a", 201);
        bring(f, "1", "a", 201);
        expect_versions(f, "1 3 2");
        for (char name[] = "4"; *name <= '8'; (*name)++)
                bring(f, name, "a", 201);
        expect_versions(f, "8 7 6 5 4 1");
        /* The same content again, and a change of the state, are no versions. */
        expect(f, "PUT", UNIT, "{\"desiredState\":\"launched\"}", 204, "");
        expect(f, "PUT", UNIT, "{\"desiredState\":\"loaded\"," OPTIONS("/bin/8") "}", 204, "");
        expect_versions(f, "8 7 6 5 4 1");
        fixture_free(f);
}
END_TEST

/* What a daemon that keeps no versions does to a unit is noticed. */
START_TEST(test_among_older_daemons) {
        Fixture *f = fixture_new(100);
        char *record, *versions;

        /* It brought the content that is replaced. */
        bring(f, "1", "a", 201);
        put(f, "/fleet/versions/a.service", NULL);
        bring(f, "2", "a", 201);
        expect_versions(f, "2 1");

        /* It put the former content back. */
        record = get(f, "/fleet/unit/a.service");
        bring(f, "3", "a", 201);
        put(f, "/fleet/unit/a.service", record);
        expect_versions(f, "2 3 1");

        /* It destroyed the unit, and another of that name came. */
        expect(f, "PUT", UNIT, "{\"set\":\"infra\"}", 204, "");
        versions = get(f, "/fleet/versions/a.service");
        ck_assert_ptr_nonnull(strstr(versions, "infra"));
        put(f, "/fleet/unit/a.service", NULL);
        put(f, "/fleet/unit/a.service", record);
        expect_versions(f, "2");
        expect(f, "GET", "/fleet/v1/units/a.service?sets=true", NULL, 200,
               "{\"currentState\":\"inactive\",\"desiredState\":\"inactive\",\"name\":\"a."
               "service\"," OPTIONS("/bin/2") "}");
        free(versions);
        free(record);
        fixture_free(f);
}
END_TEST

/* A set is given with the content, or by itself, which touches nothing else. */
START_TEST(test_versions_sets) {
        Fixture *f = fixture_new(100);
        char *before, *after;

        expect(f, "POST", "/fleet/v1/units",
               "{\"units\":[{\"name\":\"a.service\",\"set\":\"infra\"," OPTIONS(
                       "/bin/1") "},{\"name\":\"b.service\"," OPTIONS("/bin/1") "}]}",
               204, "");
        expect(f, "GET", "/fleet/v1/units?sets=true", NULL, 200,
               "{\"units\":[{\"currentState\":\"inactive\",\"desiredState\":\"inactive\",\"name\":"
               "\"a.service\"," OPTIONS("/bin/1") ",\"set\":\"infra\"},{\"currentState\":"
                                                  "\"inactive\",\"desiredState\":\"inactive\","
                                                  "\"name\":\"b.service\"," OPTIONS(
                                                          "/bin/1") "}]}");
        bring(f, "2", "a", 201);
        before = get(f, "/fleet/unit/a.service");
        expect(f, "PUT", UNIT, "{\"set\":\"web\"}", 204, "");
        expect(f, "PUT", UNIT, "{\"set\":\"web\"}", 204, "");
        after = get(f, "/fleet/unit/a.service");
        ck_assert_str_eq(after, before);
        expect(f, "GET", UNIT "?sets=true", NULL, 200,
               "{\"currentState\":\"inactive\",\"desiredState\":\"inactive\",\"name\":\"a."
               "service\"," OPTIONS("/bin/2") ",\"set\":\"web\"}");
        expect(f, "PUT", UNIT, "{\"set\":\"\"}", 204, "");
        expect(f, "GET", UNIT "?sets=true", NULL, 200,
               "{\"currentState\":\"inactive\",\"desiredState\":\"inactive\",\"name\":\"a."
               "service\"," OPTIONS("/bin/2") "}");
        expect_versions(f, "2 1");
        expect(f, "PUT", UNIT, "{\"set\":\"a b\"}", 400, NULL);
        expect(f, "PUT", "/fleet/v1/units/c.service", "{\"set\":\"web\"}", 409,
               ERROR(409, "unit does not exist and options field empty"));
        free(before);
        free(after);
        fixture_free(f);
}
END_TEST

/* A request that names the content it replaces is refused if the unit has another by then, unless
 * that is what the request brings. */
START_TEST(test_replaced_content) {
        Fixture *f = fixture_new(100);
        char hash[UNIT_HASH_BYTES], body[512], path[128];

        expect(f, "PUT", UNIT, "{\"replaces\":\"none\"," OPTIONS("/bin/1") "}", 201, "");
        expect(f, "PUT", UNIT, "{\"replaces\":\"none\"," OPTIONS("/bin/2") "}", 409,
               ERROR(409, "somebody else has created it meanwhile"));
        get_hash(f, hash);
        (void)snprintf(body, sizeof(body), "{\"replaces\":\"%s\",%s}", hash, OPTIONS("/bin/2"));
        expect(f, "PUT", UNIT, body, 201, "");
        (void)snprintf(body, sizeof(body), "{\"desiredState\":\"loaded\",\"replaces\":\"%s\",%s}",
                       hash, OPTIONS("/bin/2"));
        expect(f, "PUT", UNIT, body, 204, "");
        (void)snprintf(body, sizeof(body), "{\"replaces\":\"%s\",%s}", hash, OPTIONS("/bin/3"));
        expect(f, "PUT", UNIT, body, 409, ERROR(409, "its content has changed meanwhile"));
        (void)snprintf(path, sizeof(path), UNIT "?replaces=%s", hash);
        expect(f, "DELETE", path, NULL, 409, ERROR(409, "its content has changed meanwhile"));
        get_hash(f, hash);
        (void)snprintf(path, sizeof(path), UNIT "?replaces=%s", hash);
        expect(f, "DELETE", path, NULL, 204, "");
        (void)snprintf(body, sizeof(body), "{\"replaces\":\"%s\",%s}", hash, OPTIONS("/bin/3"));
        expect(f, "PUT", UNIT, body, 409, ERROR(409, "it has been destroyed meanwhile"));
        expect(f, "PUT", UNIT, "{\"replaces\":\"x\"," OPTIONS("/bin/3") "}", 400, NULL);
        expect(f, "GET", VERSIONS, NULL, 404, ERROR(404, "unit does not exist"));
        fixture_free(f);
}
END_TEST

/* Sends /bin/2 in place of `hash`. Returns whether the unit's record has changed. */
static bool replace_writes(Fixture *f, const char *hash, const char *members) {
        _cleanup_(freep) char *before = get(f, "/fleet/unit/a.service");
        _cleanup_(freep) char *after = NULL;
        char body[512];

        (void)snprintf(body, sizeof(body),
                       "{\"units\":[{\"name\":\"a.service\",%s,\"replaces\":\"%s\",%s}]}", members,
                       hash, OPTIONS("/bin/2"));
        expect(f, "POST", "/fleet/v1/units", body, 204, "");
        after = get(f, "/fleet/unit/a.service");
        return !streq(before, after);
}

START_TEST(test_same_change_twice) {
        static const char launched[] = "\"desiredState\":\"launched\"";
        static const char kept[] = "\"desiredState\":\"launched\",\"keepRunning\":true";
        Fixture *f = fixture_new(100);
        char hash[UNIT_HASH_BYTES];

        expect(f, "PUT", UNIT, "{\"desiredState\":\"launched\"," OPTIONS("/bin/1") "}", 201, "");
        get_hash(f, hash);
        ck_assert(replace_writes(f, hash, kept));
        ck_assert(!replace_writes(f, hash, kept));
        ck_assert(replace_writes(f, hash, launched));
        ck_assert(!replace_writes(f, hash, launched));
        ck_assert(replace_writes(f, hash, "\"desiredState\":\"loaded\""));
        ck_assert(replace_writes(f, hash, launched));
        get_hash(f, hash);
        ck_assert(replace_writes(f, hash, launched));
        fixture_free(f);
}
END_TEST

START_TEST(test_replaced_generation) {
        static const char again[] = "{\"desiredState\":\"launched\",\"replacesGeneration\":2}";
        Fixture *f = fixture_new(100);

        expect(f, "PUT", UNIT, "{\"desiredState\":\"launched\"," OPTIONS("/bin/1") "}", 201, "");
        expect(f, "GET", UNIT "?generations=true", NULL, 200,
               "{\"currentState\":\"inactive\",\"desiredState\":\"launched\",\"generation\":2,"
               "\"name\":\"a.service\"," OPTIONS("/bin/1") "}");
        expect(f, "PUT", UNIT, again, 204, "");
        expect(f, "PUT", UNIT, again, 409,
               ERROR(409, "somebody else has started or stopped it meanwhile"));
        fixture_free(f);
}
END_TEST

/* A file of one byte too many is refused before anything else is looked at. */
static void expect_too_large(Fixture *f, const char *path) {
        char *text = malloc(ATTACHED_MAX_BYTES + 2);

        ck_assert_ptr_nonnull(text);
        memset(text, 'x', ATTACHED_MAX_BYTES + 1);
        text[ATTACHED_MAX_BYTES + 1] = '\0';
        expect(f, "PUT", path, text, 413, ERROR(413, "the file is larger than 1048576 bytes"));
        free(text);
}

/* A file that a unit brings along is sent before the unit. */
START_TEST(test_versions_attached_file) {
        Fixture *f = fixture_new(100);
        char hash[UNIT_HASH_BYTES], path[128], body[512], *versions;

        unit_text_hash("A=1\n", 4, hash);
        (void)snprintf(path, sizeof(path), "/fleet/v1/files/%s", hash);
        (void)snprintf(body, sizeof(body),
                       "{\"options\":[{\"section\":\"X-Fleet\",\"name\":\"File\",\"value\":"
                       "\"shop.env %s\"}]}",
                       hash);
        expect(f, "PUT", UNIT, body, 409,
               ERROR(409, "File=shop.env: the store does not have its content; submit the unit "
                          "with fleetctl"));
        expect(f, "PUT", "/fleet/v1/files/x", "A=1\n", 400, NULL);
        expect_too_large(f, path);
        expect(f, "GET", path, "", 404, NULL);
        expect(f, "GET", "/fleet/v1/files/x", "", 400, NULL);
        expect(f, "PUT", path, "A=1\n", 204, "");
        expect(f, "GET", path, "", 200, "A=1\n");
        expect(f, "PUT", UNIT, body, 201, "");
        versions = get(f, "/fleet/versions/a.service");
        ck_assert_msg(strstr(versions, "\"files\":[") && strstr(versions, hash), "%s", versions);
        free(versions);
        fixture_free(f);
}
END_TEST

/* The versions of more units do not fit into the transaction that creates them. */
START_TEST(test_too_many_in_a_set) {
        Fixture *f = fixture_new(100);
        Buf body = buf_make(1024 * 1024);

        for (int i = 0; i < 1025; i++)
                ck_assert_int_eq(
                        buf_printf(&body,
                                   "%s{\"name\":\"u%d.service\",\"set\":\"s\"," OPTIONS("/a") "}",
                                   i ? "," : "{\"units\":[", i),
                        0);
        ck_assert_int_eq(buf_append_string(&body, "]}"), 0);
        expect(f, "POST", "/fleet/v1/units", body.data, 413,
               ERROR(413, "more than 1024 units with a set in one request"));
        buf_done(&body);
        fixture_free(f);
}
END_TEST

/* Without versions nothing would refer to the file, and the leader would remove it. */
START_TEST(test_too_many_with_a_file) {
        for (int n = 1024; n <= 1025; n++) {
                _cleanup_(buf_done) Buf body = buf_make(1024 * 1024);
                _cleanup_(freep) char *versions = NULL;
                _cleanup_(freep) char *unit = NULL;
                Fixture *f = fixture_new(100);
                char hash[UNIT_HASH_BYTES], key[128];

                unit_text_hash("A=1\n", 4, hash);
                (void)snprintf(key, sizeof(key), "/fleet/kept/%s", hash);
                put(f, key, "A=1\n");
                for (int i = 0; i < n; i++)
                        ck_assert_int_eq(
                                buf_printf(
                                        &body,
                                        "%s{\"name\":\"u%d.service\",\"options\":[{\"section\":\"X-"
                                        "Fleet\",\"name\":\"File\",\"value\":\"shop.env %s\"}]}",
                                        i ? "," : "{\"units\":[", i, hash),
                                0);
                ck_assert_int_eq(buf_append_string(&body, "]}"), 0);
                expect(f, "POST", "/fleet/v1/units", body.data, n == 1024 ? 204 : 413, NULL);
                unit = get(f, "/fleet/unit/u0.service");
                versions = get(f, "/fleet/versions/u0.service");
                ck_assert(n == 1024 ? versions && strstr(versions, hash) : !unit);
                fixture_free(f);
        }
}
END_TEST

/* A former content that the store has lost is listed without its options. */
START_TEST(test_lost_content) {
        Fixture *f = fixture_new(100);
        char hash[UNIT_HASH_BYTES], key[128];

        bring(f, "1", "a", 201);
        get_hash(f, hash);
        bring(f, "2", "a", 201);
        for (const char *const *place = (const char *const[]){ "kept", "file", NULL }; *place;
             place++) {
                (void)snprintf(key, sizeof(key), "/fleet/%s/%s", *place, hash);
                put(f, key, NULL);
        }
        expect_versions(f, "2");
        bring(f, "3", "a", 201);
        expect_versions(f, "3 2");
        fixture_free(f);
}
END_TEST

/* Gives 40 units three contents, which begin with this letter. */
static void bring_many(Fixture *f, char letter) {
        _cleanup_(buf_done) Buf body = buf_make(64 * 1024);

        for (int i = 0; i < 40; i++)
                ck_assert_int_eq(buf_printf(&body,
                                            "%s{\"name\":\"u%d.service\"," OPTIONS("/%c%d") "}",
                                            i ? "," : "{\"units\":[", i, letter, i % 3),
                                 0);
        ck_assert_int_eq(buf_append_string(&body, "]}"), 0);
        expect(f, "POST", "/fleet/v1/units", body.data, 204, "");
}

/* One request keeps every content that it replaces, however many units share it. */
START_TEST(test_many_former_contents) {
        Fixture *f = fixture_new(100);

        bring_many(f, 'a');
        bring_many(f, 'b');
        for (int i = 0; i < 3; i++) {
                _cleanup_(freep) char *kept = NULL;
                char text[64], hash[UNIT_HASH_BYTES], key[64];

                (void)snprintf(text, sizeof(text), "[Service]\nExecStart=/a%d\n", i);
                unit_text_hash(text, strlen(text), hash);
                (void)snprintf(key, sizeof(key), "/fleet/kept/%s", hash);
                kept = get(f, key);
                ck_assert_pstr_eq(kept, text);
        }
        fixture_free(f);
}
END_TEST

/* A unit does not inherit the versions of one that an older daemon destroyed. */
START_TEST(test_versions_of_a_namesake) {
        Fixture *f = fixture_new(100);
        _cleanup_(freep) char *record = NULL;

        bring(f, "1", "a", 201);
        bring(f, "2", "a", 201);
        record = get(f, "/fleet/unit/a.service");
        put(f, "/fleet/unit/a.service", NULL);
        put(f, "/fleet/unit/a.service", record);
        bring(f, "3", "a", 201);
        expect_versions(f, "3 2");
        fixture_free(f);
}
END_TEST

/* A request that names a set does the rest of what it asks, too. */
START_TEST(test_set_and_state) {
        Fixture *f = fixture_new(100);
        _cleanup_(freep) char *started = NULL, *restarted = NULL;

        bring(f, "1", "a", 201);
        expect(f, "PUT", UNIT, "{\"desiredState\":\"launched\",\"set\":\"s\"}", 204, "");
        started = get(f, "/fleet/unit/a.service");
        ck_assert_ptr_nonnull(strstr(started, "launched"));
        expect(f, "PUT", UNIT, "{\"restart\":true,\"set\":\"s\"}", 204, "");
        restarted = get(f, "/fleet/unit/a.service");
        ck_assert_str_ne(restarted, started);
        fixture_free(f);
}
END_TEST

START_TEST(test_new_content_overtakes_a_removal) {
        char hash[UNIT_HASH_BYTES], text[256];
        Fixture *f = fixture_new(100);
        Client client = client_open(f);

        expect(f, "PUT", UNIT, "{" OPTIONS("/bin/1") "}", 201, "");
        get_hash(f, hash);
        (void)snprintf(text, sizeof(text), "DELETE " UNIT "?replaces=%s HTTP/1.1\r\n\r\n", hash);
        store_memory_set_faults(f->store, &(StoreFaults){ .latency_us = 1000 });
        client_send(f, &client, text, strlen(text));
        /* The read has been answered, and the removal is on its way. */
        fixture_advance(f, &client, 2500);
        put(f, "/fleet/unit/a.service",
            "{\"desired\":\"inactive\",\"file\":\"da39a3ee5e6b4b0d3255bfef95601890afd80709\","
            "\"generation\":9}");
        fixture_advance(f, &client, US_PER_S);
        ck_assert_msg(strstr(client.text, "its content has changed meanwhile"), "%s", client.text);
        client_close(&client);
        fixture_free(f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_former_contents,
                test_among_older_daemons,
                test_versions_sets,
                test_replaced_content,
                test_same_change_twice,
                test_lost_content,
                test_too_many_in_a_set,
                test_too_many_with_a_file,
                test_versions_attached_file,
                test_many_former_contents,
                test_versions_of_a_namesake,
                test_set_and_state,
                test_new_content_overtakes_a_removal,
                test_replaced_generation,
        };

        return tests_run("api versions", tests, ELEMENTSOF(tests));
}
