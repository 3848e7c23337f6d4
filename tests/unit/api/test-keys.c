/* SPDX-License-Identifier: Apache-2.0 */

/* The routes for tokens and keys, and the table of roles and revocations. */

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/model/entity/access.h"
#include "tests/unit/api/fixture.h"
#include "tests/unit/fault.h"

#define X8(digit)  digit digit digit digit digit digit digit digit
#define HEX(digit) X8(X8(digit))
#define HASH       HEX("f")
#define KEY_A      HEX("a")
#define KEY_B      HEX("b")
#define KEY_C      HEX("c")
#define JOIN       "{\"hash\":\"" HASH "\",\"kind\":\"machine\"}"
#define INVITE(name, role) \
        "{\"hash\":\"" HASH "\",\"kind\":\"person\",\"name\":\"" name "\",\"role\":\"" role "\"}"
#define PERSON(token, key)                              \
        "{\"fingerprint\":\"" key "\",\"hash\":\"" HASH \
        "\",\"kind\":\"person\",\"token\":\"" token "\"}"
#define MACHINE(token, key, id)                                                                  \
        "{\"fingerprint\":\"" key "\",\"hash\":\"" HASH "\",\"kind\":\"machine\",\"name\":\"" id \
        "\",\"token\":\"" token "\"}"
#define NEW_MACHINE(key, id, hostname)                                                \
        "{\"fingerprint\":\"" key "\",\"hash\":\"" HASH "\",\"hostname\":\"" hostname \
        "\",\"kind\":\"machine\",\"name\":\"" id "\",\"new\":true,\"token\":\"t1\"}"
#define RENEWAL(kind, name, key) \
        "{\"fingerprint\":\"" key "\",\"kind\":\"" kind "\",\"name\":\"" name "\"}"

/* Sends "METHOD route". The reply must have this status and contain `part`, but never the hash. */
static void ask(Fixture *f, const char *line, const char *body, int status, const char *part) {
        char method[8], path[128];
        const char *blank = strchr(line, ' ');
        Reply reply;

        ck_assert_ptr_nonnull(blank);
        (void)snprintf(method, sizeof(method), "%.*s", (int)(blank - line), line);
        (void)snprintf(path, sizeof(path), "/fleet/v1/%s", blank + 1);
        reply = request(f, method, path, "Content-Type: application/json\r\n", body);
        ck_assert_msg(reply.status == status && strstr(reply.body, part), "%s: %d %s", line,
                      reply.status, reply.body);
        ck_assert_ptr_null(strstr(reply.body, HASH));
        reply_free(&reply);
}

static bool has_record(Fixture *f, const char *key) {
        _cleanup_(freep) char *value = get(f, key);

        return value;
}

static void put_many(Fixture *f, const char *prefix, int n_digits, unsigned n, const char *value) {
        char key[128];

        for (unsigned i = 0; i < n; i++) {
                (void)snprintf(key, sizeof(key), "/fleet/%s/%0*u", prefix, n_digits, i);
                put(f, key, value);
        }
}

START_TEST(test_an_invitation_admits_one_key) {
        Fixture *f = fixture_new(100);

        ask(f, "PUT tokens/t1", INVITE("anna", "view"), 200, "\"id\":\"t1\"");
        ask(f, "PUT tokens/t1", INVITE("anna", "view"), 200, "\"name\":\"anna\"");
        ask(f, "PUT tokens/t1", JOIN, 409, "another token has the ID t1");
        ask(f, "POST redemptions", MACHINE("t1", KEY_A, "m1"), 403, "use it with 'fleetctl login'");
        ask(f, "POST redemptions", PERSON("t1", KEY_A), 200, "\"name\":\"anna\",\"role\":\"view\"");
        ask(f, "POST redemptions", PERSON("t1", KEY_B), 403, "has already been used");
        ask(f, "GET tokens", NULL, 200, "\"usedBy\":\"" KEY_A);

        /* Repeating the login does not bring back a former role. */
        ask(f, "PUT users/anna", "{\"role\":\"operate\"}", 200, "\"role\":\"operate\"");
        ask(f, "POST redemptions", PERSON("t1", KEY_A), 200, "\"role\":\"operate\"");
        ask(f, "PUT tokens/t2", INVITE("ben", "admin"), 200, "");
        ask(f, "POST redemptions", PERSON("t2", KEY_A), 403, "belongs to another person");
        ask(f, "POST redemptions", PERSON("t2", KEY_B), 200, "\"name\":\"ben\"");
        fixture_free(f);
}
END_TEST

#define LIMITED(role, more) \
        "{\"hash\":\"" HASH "\",\"kind\":\"person\",\"name\":\"kim\",\"role\":\"" role "\"" more "}"

/* 2.4.0 ignores the sets of a key with the role operate, so no such key may be stored. */
START_TEST(test_a_limited_role_has_its_own_word_and_stays_limited) {
        Fixture *f = fixture_new(100);

        ask(f, "PUT tokens/t1", LIMITED("operate", ",\"sets\":[\"a\"]"), 400, "no other has any");
        ask(f, "PUT tokens/t1", LIMITED("set-operate", ""), 400, "need");
        ask(f, "PUT tokens/t1", LIMITED("operate", ",\"exec\":true"), 400, "can have");
        ask(f, "PUT tokens/t1", LIMITED("set-operate", ",\"exec\":true,\"sets\":[\"a\"]"), 200, "");
        ask(f, "PUT users/kim", "{\"role\":\"view\"}", 409, "kim is limited to sets");
        ask(f, "POST redemptions", PERSON("t1", KEY_A), 200, "\"exec\":true");
        ask(f, "GET keys", NULL, 200, "\"role\":\"set-operate\",\"sets\":[\"a\"]");
        ask(f, "PUT users/kim", "{\"role\":\"admin\"}", 409, "kim is limited to sets");
        ask(f, "PUT users/kim", "{\"role\":\"set-view\",\"sets\":[\"b\"]}", 200, "[\"b\"]");
        ask(f, "PUT users/kim", "{\"force\":true,\"role\":\"view\"}", 200, "\"role\":\"view\"}");

        put(f, "/fleet/machine/m1", "{\"level\":5}");
        ask(f, "PUT tokens/t2", LIMITED("set-view", ",\"sets\":[\"a\"]"), 409, "is too old");
        ask(f, "PUT users/kim", "{\"role\":\"set-view\",\"sets\":[\"b\"]}", 409, "is too old");
        fixture_free(f);
}
END_TEST

START_TEST(test_simultaneous_logins_have_one_winner) {
        static const char *const bodies[] = { PERSON("t1", KEY_A), PERSON("t1", KEY_B) };
        Fixture *f = fixture_new(100);
        Client clients[2] = { client_open(f), client_open(f) };
        char text[512];

        ask(f, "PUT tokens/t1", INVITE("anna", "view"), 200, "");
        for (size_t i = 0; i < 2; i++) {
                int n = snprintf(text, sizeof(text),
                                 "POST /fleet/v1/redemptions HTTP/1.1\r\nHost: x\r\nContent-Type: "
                                 "application/json\r\nContent-Length: %zu\r\n\r\n%s",
                                 strlen(bodies[i]), bodies[i]);

                ck_assert_int_eq(write(clients[i].fd, text, (size_t)n), n);
        }
        for (size_t i = 0; i < 2; i++)
                fixture_advance(f, &clients[i], US_PER_S);
        ck_assert(has_record(f, "/fleet/key/" KEY_A) != has_record(f, "/fleet/key/" KEY_B));
        for (size_t i = 0; i < 2; i++)
                client_close(&clients[i]);
        fixture_free(f);
}
END_TEST

START_TEST(test_wrong_revoked_and_expired_tokens) {
        Fixture *f = fixture_new(100);

        ask(f, "PUT tokens/t1", JOIN, 200, "");
        ask(f, "PUT tokens/t2", JOIN, 200, "");
        ask(f, "PUT tokens/t3", "{\"hash\":\"" HEX("e") "\",\"kind\":\"machine\",\"ttl\":5}", 200,
            "");
        ask(f, "POST redemptions", MACHINE("t0", KEY_A, "m1"), 404, "does not know this token");
        ask(f, "POST redemptions", MACHINE("t3", KEY_A, "m1"), 404, "does not know this token");
        ask(f, "DELETE tokens/t0", NULL, 404, "there is no token with the ID t0");
        ask(f, "DELETE tokens/t2", NULL, 204, "");
        ask(f, "POST redemptions", MACHINE("t2", KEY_A, "m1"), 403, "token has been revoked");

        fixture_advance(f, NULL, (uint64_t)(TOKEN_TTL_DEFAULT_S - 10) * US_PER_S);
        ask(f, "POST redemptions", MACHINE("t1", KEY_A, "m1"), 200, "");
        fixture_advance(f, NULL, (uint64_t)10 * US_PER_S);
        ask(f, "POST redemptions", MACHINE("t1", KEY_B, "m2"), 403, "token has expired");
        expect(f, "GET", "/fleet/v1/tokens", NULL, 200, "{}");

        fixture_advance(f, NULL, (uint64_t)10 * US_PER_S);
        ask(f, "PUT tokens/t4", JOIN, 200, "");
        ck_assert(has_record(f, "/fleet/token/t1") && !has_record(f, "/fleet/token/t3"));
        fixture_free(f);
}
END_TEST

START_TEST(test_keys_of_a_machine) {
        Fixture *f = fixture_new(100);

        ask(f, "PUT tokens/t1", JOIN, 200, "");
        ask(f, "POST redemptions", MACHINE("t1", KEY_A, "m1"), 200, "");
        ask(f, "POST redemptions", MACHINE("t1", KEY_B, "m1"), 200, "");
        ask(f, "POST renewals", RENEWAL("machine", "m2", KEY_C), 200, "");
        ask(f, "GET keys", NULL, 200, KEY_C);
        ask(f, "POST revocations", "{\"person\":\"m1\"}", 404, "no key to the person m1");
        ask(f, "POST revocations", "{\"machine\":\"m1\"}", 200, KEY_A);
        ask(f, "POST revocations", "{\"machine\":\"m1\"}", 200, KEY_B);
        ask(f, "POST renewals", RENEWAL("machine", "m1", KEY_A), 410, "has been revoked");
        ask(f, "POST redemptions", MACHINE("t1", KEY_B, "m1"), 410, "has been revoked");
        ask(f, "POST renewals", RENEWAL("machine", "m2", KEY_C), 200, "");
        ask(f, "POST redemptions", MACHINE("t1", HEX("d"), "m1"), 200, "");
        fixture_free(f);
}
END_TEST

START_TEST(test_a_new_machine_does_not_get_the_id_of_another) {
        Fixture *f = fixture_new(100);

        ask(f, "PUT tokens/t1", JOIN, 200, "");
        ask(f, "POST redemptions", NEW_MACHINE(KEY_A, "m1", "db"), 200, "");
        ask(f, "POST redemptions", NEW_MACHINE(KEY_B, "m1", "web"), 412,
            "db, has this machine's ID");
        ck_assert(!has_record(f, "/fleet/key/" KEY_B));
        ask(f, "POST redemptions", NEW_MACHINE(KEY_C, "m1", "db"), 200, "");
        ask(f, "POST redemptions", NEW_MACHINE(HEX("d"), "m2", "web"), 200, "");
        ask(f, "POST revocations", "{\"machine\":\"m1\"}", 200, "");
        ask(f, "POST redemptions", NEW_MACHINE(KEY_B, "m1", "web"), 200, "");
        fixture_free(f);
}
END_TEST

START_TEST(test_revoking_a_person_voids_invitations) {
        Fixture *f = fixture_new(100);

        ask(f, "PUT tokens/t1", INVITE("anna", "admin"), 200, "");
        ask(f, "PUT tokens/t2", INVITE("anna", "admin"), 200, "");
        ask(f, "POST redemptions", PERSON("t1", KEY_A), 200, "");
        ask(f, "POST renewals", RENEWAL("person", "anna", KEY_A), 200, "");
        ask(f, "POST renewals", RENEWAL("person", "anna", KEY_B), 403, "no record of this key");
        put_many(f, "key", 64, 70, "{\"kind\":\"person\",\"name\":\"anna\",\"role\":\"view\"}");

        ask(f, "POST revocations", "{\"person\":\"anna\"}", 200, "{\"invitations\":1,");
        ask(f, "POST renewals", RENEWAL("person", "anna", KEY_A), 410, "has been revoked");
        ask(f, "POST redemptions", PERSON("t1", KEY_A), 410, "has been revoked");
        ask(f, "POST redemptions", PERSON("t2", KEY_B), 403, "has been revoked");
        ask(f, "PUT users/anna", "{\"role\":\"view\"}", 404, "anna has no valid key or invitation");

        ask(f, "PUT tokens/t3", INVITE("anna", "admin"), 200, "");
        ask(f, "PUT users/anna", "{\"role\":\"view\"}", 200, "{\"invitations\":1}");
        ask(f, "POST redemptions", PERSON("t3", KEY_B), 200, "\"role\":\"view\"");
        fixture_free(f);
}
END_TEST

START_TEST(test_discard_keeps_only_what_it_is_told) {
        Fixture *f = fixture_new(100);

        ask(f, "PUT tokens/t1", JOIN, 200, "");
        ask(f, "PUT tokens/t2", JOIN, 200, "");
        ask(f, "PUT tokens/t3", INVITE("eve", "admin"), 200, "");
        ask(f, "POST redemptions", PERSON("t3", KEY_A), 200, "");
        ask(f, "POST redemptions", MACHINE("t1", KEY_B, "m1"), 200, "");
        ask(f, "POST revocations", "{\"fingerprint\":\"" KEY_C "\"}", 200, KEY_C);
        put_many(f, "token", 4, 70, "damaged");

        ask(f, "POST discard",
            "{\"keep\":[\"t1:" HASH "\",\"t2:" KEY_A "\",\"t3:" HASH "\",\"t\"]}", 204, "");
        ck_assert(has_record(f, "/fleet/token/t1") && !has_record(f, "/fleet/token/t2"));
        ck_assert(!has_record(f, "/fleet/token/t3") && !has_record(f, "/fleet/token/0069"));
        ck_assert(!has_record(f, "/fleet/key/" KEY_A));
        ck_assert(has_record(f, "/fleet/key/" KEY_B) && has_record(f, "/fleet/key/" KEY_C));
        fixture_free(f);
}
END_TEST

START_TEST(test_tokens_are_limited) {
        Fixture *f = fixture_new(100);

        put_many(f, "token", 4, TOKENS_MAX,
                 "{\"expires\":99999999999,\"hash\":\"" HASH "\",\"kind\":\"machine\"}");
        ask(f, "PUT tokens/t1", JOIN, 409, "which is the limit: revoke some");
        ask(f, "DELETE tokens/0007", NULL, 204, "");
        ask(f, "PUT tokens/t1", JOIN, 200, "");
        fixture_free(f);
}
END_TEST

START_TEST(test_bad_requests_for_tokens_and_keys) {
        Fixture *f = fixture_new(100);

        ask(f, "PUT tokens/T-1", JOIN, 400, "the ID of a token");
        ask(f, "PUT tokens/t1", "{\"hash\":\"f\",\"kind\":\"machine\"}", 400, "hexadecimal");
        ask(f, "PUT tokens/t1", INVITE("@ops", "view"), 400, "begin with a letter");
        ask(f, "PUT tokens/t1", INVITE("anna", "none"), 400, "view, operate or admin");
        ask(f, "PUT users/anna", "{\"role\":\"root\"}", 400, "view, operate or admin");
        ask(f, "POST revocations", "{}", 400, "give one of");
        ask(f, "POST redemptions", RENEWAL("machine", "m1", KEY_A), 400, "a redemption needs");
        ask(f, "POST renewals", PERSON("t1", KEY_A), 400, "a renewal needs");
        fixture_free(f);
}
END_TEST

/* The table */

static const KeyRecord operating = { HOLDER_PERSON, ROLE_OPERATE }, revoked = { .revoked_s = 1 };

static Role role_by(const char *rules, const KeyTable *table, const char *fingerprint) {
        _cleanup_(access_done) Access access = { 0 };
        char text[64], name[] = "anna";
        HttpPeer peer = { .kind = HTTP_PEER_CERT, .name = name };

        (void)snprintf(text, sizeof(text), "%s", rules);
        (void)snprintf(peer.fingerprint, sizeof(peer.fingerprint), "%s", fingerprint);
        access.is_broken = access_parse(&access, "a.conf", text, strlen(text), NULL) < 0;
        return access_role_with_keys(&access, table, &peer);
}

START_TEST(test_cluster_roles_meet_local_rules) {
        _cleanup_(key_table_done) KeyTable table = { 0 };

        ck_assert_int_eq(key_table_apply(&table, KEY_B, &revoked, 1), 1);
        ck_assert_int_eq(key_table_apply(&table, KEY_A, &operating, 1), 1);
        ck_assert_int_eq(
                key_table_apply(&table, KEY_C, &(KeyRecord){ HOLDER_MACHINE, ROLE_ADMIN }, 1), 0);
        ck_assert_int_eq(role_by("", &table, KEY_A), ROLE_OPERATE);
        ck_assert_int_eq(role_by("cert:anna view", &table, KEY_A), ROLE_OPERATE);
        ck_assert_int_eq(role_by("cert:anna admin", &table, KEY_A), ROLE_ADMIN);
        ck_assert_int_eq(role_by("cert:anna none", &table, KEY_A), ROLE_NONE);
        ck_assert_int_eq(role_by("cert:anna nnoe", &table, KEY_A), ROLE_NONE);
        ck_assert_int_eq(role_by("cert:anna admin", &table, KEY_B), ROLE_NONE);
        ck_assert_int_eq(role_by("", &table, KEY_C), ROLE_NONE);

        /* An older store takes the role away, but does not undo the revocation. */
        key_table_begin_list(&table);
        ck_assert_int_eq(key_table_apply(&table, KEY_B, &operating, 2), 0);
        ck_assert(key_table_end_list(&table, 2));
        key_table_settle(&table);
        ck_assert_uint_eq(table.n_items, 1);
        ck_assert_int_eq(role_by("cert:anna admin", &table, KEY_B), ROLE_NONE);
        ck_assert_ptr_eq(key_table_unstored(&table), table.items);
}
END_TEST

START_TEST(test_any_damage_to_the_copy_is_noticed) {
        _cleanup_(key_table_done) KeyTable table = { 0 }, copy = { 0 };
        _cleanup_(buf_done) Buf text = buf_make(KEY_TABLE_TEXT_MAX_BYTES);

        ck_assert_int_eq(key_table_apply(&table, KEY_A, &operating, 1), 1);
        ck_assert_int_eq(key_table_apply(&table, KEY_B, &revoked, 1), 1);
        ck_assert_int_eq(key_table_format(&table, &text), 0);
        for (size_t i = 0; i < text.n_bytes; i++) {
                key_table_parse(&copy, text.data, i);
                ck_assert(copy.is_incomplete);
                key_table_done(&copy);
                text.data[i] ^= 1;
                key_table_parse(&copy, text.data, text.n_bytes);
                text.data[i] ^= 1;
                ck_assert_int_eq(role_by("cert:anna admin", &copy, KEY_C), ROLE_NONE);
                key_table_done(&copy);
        }
        key_table_parse(&copy, text.data, text.n_bytes);
        ck_assert_int_eq(role_by("", &copy, KEY_A), ROLE_OPERATE);
        ck_assert_str_eq(key_table_refusal(&copy, KEY_B), "the key has been revoked");
}
END_TEST

START_TEST(test_the_table_of_keys_is_limited) {
        _cleanup_(key_table_done) KeyTable table = { 0 };
        _cleanup_(buf_done) Buf text = buf_make(KEY_TABLE_TEXT_MAX_BYTES);
        char fingerprint[FINGERPRINT_BYTES];

        for (unsigned i = 0; i < KEY_TABLE_MAX; i++) {
                (void)snprintf(fingerprint, sizeof(fingerprint), "%064u", i);
                (void)key_table_apply(&table, fingerprint, &revoked, 1);
        }
        ck_assert_int_eq(key_table_apply(&table, KEY_A, &revoked, 1), -ENOBUFS);
        ck_assert_int_eq(key_table_format(&table, &text), 0);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_an_invitation_admits_one_key,
                test_a_limited_role_has_its_own_word_and_stays_limited,
                test_simultaneous_logins_have_one_winner,
                test_wrong_revoked_and_expired_tokens,
                test_keys_of_a_machine,
                test_a_new_machine_does_not_get_the_id_of_another,
                test_revoking_a_person_voids_invitations,
                test_discard_keeps_only_what_it_is_told,
                test_tokens_are_limited,
                test_bad_requests_for_tokens_and_keys,
                test_cluster_roles_meet_local_rules,
                test_any_damage_to_the_copy_is_noticed,
                test_the_table_of_keys_is_limited,
        };

        return tests_run("api keys", tests, ELEMENTSOF(tests));
}
