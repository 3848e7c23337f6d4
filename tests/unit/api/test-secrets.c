/* SPDX-License-Identifier: Apache-2.0 */

/* The routes for secrets, and the pins in units, with a cipher that only writes hexadecimal digits. */

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "lib/loop/cipher.h"
#include "lib/model/entity/secret.h"
#include "tests/unit/api/fixture.h"
#include "tests/unit/fault.h"

#define SECRETS "/fleet/v1/secrets"
#define PW      SECRETS "/pw"
#define UNIT    "/fleet/v1/units/a.service"
#define NOTICE  "/fleet/kept/" SECRET_NOTICE_HASH

static const char *first_key; /* NULL = the machine has none */

static int run_cipher(const CipherJob *job, const char *, CipherResult *result) {
        uint8_t value[64];

        if (!first_key)
                return diag_set(&result->why, -ENOKEY, "no key");
        (void)snprintf(result->key, sizeof(result->key), "%s", first_key);
        if (job->verb == CIPHER_ENCRYPT) {
                keyring_hex_encode(job->input, job->n_input_bytes, result->data);
                return 0;
        }
        if (job->verb == CIPHER_REENCRYPT) {
                memcpy(result->data, job->input, job->n_input_bytes);
                return 0;
        }
        ck_assert(job->n_input_bytes / 2 <= sizeof(value));
        ck_assert(keyring_hex_decode(job->input, job->n_input_bytes / 2, value));
        return job->use(value, job->n_input_bytes / 2, job->userdata, &result->why);
}

static Fixture *set_up(void) {
        static const CipherEngine engine = { .run = run_cipher };

        first_key = "k1";
        return fixture_new_with(&(ApiOptions){ .token_limit = 100, .cipher = &engine });
}

static CurrentRecord set(Fixture *f, const char *value, bool is_unchanged) {
        _cleanup_(secret_entry_done) SecretEntry entry = { 0 };
        Reply reply = request(f, "PUT", PW "?by=anna", NULL, value);

        ck_assert_msg(reply.status == 200, "%s", reply.body);
        ck_assert_int_eq(secret_entry_decode(reply.body, strlen(reply.body), &entry, NULL), 0);
        ck_assert_int_eq(entry.is_unchanged, is_unchanged);
        reply_free(&reply);
        return entry.current;
}

static void expect_part(Fixture *f, const char *path, const char *part, bool is_there) {
        Reply reply = request(f, "GET", path, NULL, NULL);

        ck_assert_msg(!!strstr(reply.body, part) == is_there, "%s in %s", part, reply.body);
        reply_free(&reply);
}

static void submit(Fixture *f, uint64_t version, int status) {
        char body[512], pin[128] = "";

        if (version > 0)
                (void)snprintf(pin, sizeof(pin),
                               ",{\"section\":\"X-Fleet\",\"name\":\"SecretVersion\","
                               "\"value\":\"pw %" PRIu64 "\"}",
                               version);
        (void)snprintf(body, sizeof(body),
                       "{\"desiredState\":\"inactive\",\"options\":[{\"section\":\"X-Fleet\","
                       "\"name\":\"Secret\",\"value\":\"pw\"}%s]}",
                       pin);
        expect(f, "PUT", UNIT, body, status, NULL);
}

static void revert(Fixture *f, uint64_t version, uint64_t replaces, int status) {
        char body[128];

        (void)snprintf(body, sizeof(body), "{\"version\":%" PRIu64 ",\"replaces\":%" PRIu64 "}",
                       version, replaces);
        expect(f, "PATCH", PW, body, status, NULL);
}

START_TEST(test_versions_of_a_secret) {
        Fixture *f = set_up();
        const CurrentRecord first = set(f, "hunter2", false);
        CurrentRecord second;
        char *notice;

        ck_assert_uint_eq(set(f, "hunter2", true).version, first.version);
        ck_assert_ptr_null(get(f, NOTICE));
        second = set(f, "hunter", false);
        ck_assert(second.version != first.version && second.former == first.version);
        ck_assert_uint_eq(set(f, "hunter", true).former, first.version);
        notice = get(f, NOTICE);
        ck_assert_pstr_eq(notice, SECRET_NOTICE_TEXT);
        free(notice);

        expect_part(f, SECRETS, "\"by\":\"anna\"", true);
        expect_part(f, SECRETS, "hunter", false);
        expect_part(f, SECRETS, "68756e746572", false);
        expect(f, "GET", PW, NULL, 400, NULL);
        expect(f, "GET", PW "?version=100000000001", NULL, 404, NULL);

        revert(f, 0, second.version, 400);
        revert(f, 7, second.version, 409);
        revert(f, first.version, 7, 409);
        revert(f, first.version, second.version, 204);
        revert(f, first.version, second.version, 204);
        ck_assert_uint_eq(set(f, "hunter2", true).version, first.version);
        (void)set(f, "hunter3", false);
        fixture_free(f);
}
END_TEST

START_TEST(test_creating_replaces_nothing) {
        static const char path[] = "/fleet/v1/new-secrets/pw";
        Fixture *f = set_up();

        expect(f, "PUT", path, "one", 200, NULL);
        expect(f, "PUT", path, "one", 200, NULL);
        expect(f, "PUT", path, "two", 412, NULL);
        first_key = NULL;
        expect(f, "PUT", path, "one", 412, NULL);
        first_key = "k1";
        ck_assert_uint_eq(set(f, "one", true).former, 0);
        fixture_free(f);
}
END_TEST

START_TEST(test_refused_values) {
        _cleanup_(freep) char *large = calloc(1, CIPHER_VALUE_MAX_BYTES + 2);
        Fixture *f = set_up();

        ck_assert_ptr_nonnull(large);
        memset(large, 'x', CIPHER_VALUE_MAX_BYTES + 1);
        expect(f, "PUT", PW, large, 413, NULL);
        expect(f, "PUT", PW, "", 400, NULL);
        expect(f, "PUT", SECRETS "/-a", "x", 400, NULL);
        first_key = NULL;
        expect(f, "PUT", PW, "x", 409,
               "{\"error\":{\"code\":409,\"message\":\"cannot encrypt the secret pw: no key\"}}");
        expect(f, "GET", SECRETS, NULL, 200, "{\"secrets\":[]}");

        first_key = "k1";
        expect(f, "PUT", PW, large + 1, 200, NULL);
        fixture_free(f);
}
END_TEST

START_TEST(test_units_need_stored_versions) {
        Fixture *f = set_up();
        const uint64_t version = set(f, "a", false).version;
        char key[128];

        submit(f, 0, 400);
        submit(f, version + 1, 409);
        submit(f, version, 201);
        expect(f, "DELETE", PW, NULL, 409,
               "{\"error\":{\"code\":409,\"message\":\"a.service uses the secret pw: change or "
               "destroy the unit first\"}}");

        expect_part(f, "/fleet/v1/doctor", "secret pw", false);
        (void)snprintf(key, sizeof(key), "/fleet/secret/pw/%" PRIu64, version);
        put(f, key, "damaged");
        expect_part(f, "/fleet/v1/doctor", "its version of the secret pw is missing", true);
        (void)set(f, "a", false);

        expect(f, "DELETE", UNIT, NULL, 204, "");
        expect(f, "DELETE", PW, NULL, 204, "");
        expect(f, "GET", SECRETS, NULL, 200, "{\"secrets\":[]}");
        submit(f, version, 409);
        fixture_free(f);
}
END_TEST

/* More of them than a page, and than one transaction removes. */
START_TEST(test_all_versions_are_reached) {
        Fixture *f = set_up();
        char value[16];

        for (int i = 0; i < 70; i++) {
                (void)snprintf(value, sizeof(value), "%d", i);
                (void)set(f, value, false);
        }
        first_key = "k2";
        expect(f, "PUT", PW "-2", "x", 200, NULL);
        expect_part(f, SECRETS, "\"k1\"", true);
        expect(f, "POST", PW, "", 204, "");
        expect_part(f, SECRETS, "\"keys\":[\"k2\"]", true);
        (void)set(f, value, true);

        expect(f, "DELETE", PW, NULL, 204, "");
        expect_part(f, SECRETS, "\"pw\"", false);
        expect_part(f, SECRETS, "\"pw-2\"", true);
        fixture_free(f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_versions_of_a_secret, test_refused_values,
                                       test_creating_replaces_nothing,
                                       test_units_need_stored_versions,
                                       test_all_versions_are_reached };

        return tests_run("api secrets", tests, ELEMENTSOF(tests));
}
