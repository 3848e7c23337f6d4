/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/base/env.h"
#include "lib/pki/client.h"
#include "lib/pki/sign.h"
#include "programs/admin/pki/signer.h"
#include "tests/unit/fault.h"

#define STORE_ID  "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define MEMBER_ID "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
#define PIN       STORE_ID MEMBER_ID
#define TOKEN     "fleet1-0123456789ab-" MEMBER_ID "-" PIN

enum { NOW_S = 1800000000, LIFETIME_S = 120 };

/* Two authorities, and a certificate from each for one key. */
typedef struct World {
        char *authorities[_PKI_KIND_MAX], *certificates[_PKI_KIND_MAX], *key;
        StrList hosts;
} World;

static void world_init(World *world) {
        ck_assert_int_eq(pki_key_new(&world->key), 0);
        ck_assert_int_eq(strlist_add(&world->hosts, "192.0.2.1"), 0);
        ck_assert_int_eq(strlist_add(&world->hosts, "2001:db8::1"), 0);
        for (PkiKind kind = 0; kind < _PKI_KIND_MAX; kind++) {
                const PkiSubject subject = { kind, MEMBER_ID, world->key, NULL, LIFETIME_S };
                const char *holders = kind == PKI_MACHINE ? "machines" : "people";

                ck_assert_int_eq(pki_authority_new(holders, NOW_S, &world->authorities[kind]), 0);
                ck_assert_int_eq(pki_sign(world->authorities[kind], &subject, NOW_S,
                                          &world->certificates[kind]),
                                 0);
        }
}

static void world_done(World *world) {
        for (PkiKind kind = 0; kind < _PKI_KIND_MAX; kind++) {
                free(world->authorities[kind]);
                free(world->certificates[kind]);
        }
        free(world->key);
        strlist_done(&world->hosts);
}

/* `fields` is names and values in turn, up to NULL. */
static int apply(const World *world, PkiKind peer, uint64_t now_s, const char *const *fields,
                 Applicant *ret_applicant, Diag *diag) {
        _cleanup_(pki_message_done) PkiMessage request = { 0 };
        const Issuer issuer = { { world->authorities[PKI_MACHINE], world->authorities[PKI_PERSON] },
                                STORE_ID,
                                &world->hosts,
                                now_s };

        for (; *fields; fields += 2)
                pki_message_add(&request, fields[0], fields[1]);
        return applicant_read(ret_applicant, &request, world->certificates[peer], &issuer, diag);
}

START_TEST(test_pki_token_round_trip) {
        static const char *const bad[] = {
                "",        "fleet1-",  "fleet2" TOKEN,
                TOKEN "0", TOKEN " x", "fleet1-0123456789ab-" MEMBER_ID "-" STORE_ID
        };
        char text[PKI_TOKEN_BYTES], hash[PKI_DIGEST_BYTES], other[PKI_DIGEST_BYTES];
        PkiToken token, read;

        ck_assert_int_eq(pki_token_parse(" " TOKEN "\r\n", &read, NULL), 0);
        pki_token_format(&read, text);
        ck_assert_str_eq(text, TOKEN);
        ck_assert_int_eq(pki_token_hash(&read, other), 0);
        ck_assert_pstr_eq(pki_token_find("fleet1-x," TOKEN), TOKEN);

        ck_assert_int_eq(pki_token_new(PIN, &token), 0);
        pki_token_format(&token, text);
        ck_assert_int_eq(pki_token_parse(text, &read, NULL), 0);
        ck_assert_mem_eq(&read, &token, sizeof(token));
        ck_assert_int_eq(pki_token_hash(&token, hash), 0);
        ck_assert_str_ne(hash, other);
        for (size_t i = 0; i < ELEMENTSOF(bad); i++)
                ck_assert_int_eq(pki_token_parse(bad[i], &read, NULL), -EINVAL);
}
END_TEST

START_TEST(test_pki_addresses_of_authorities) {
        static const struct {
                const char *text, *spelled; /* NULL = invalid */
        } rows[] = {
                { "m1.example", "m1.example:4444" },
                { "192.0.2.1:5", "192.0.2.1:5" },
                { "2001:db8::1", "[2001:db8::1]:4444" },
                { "[2001:db8::1]:65535", "[2001:db8::1]:65535" },
                { "" },
                { "m1:" },
                { "m1:65536" },
                { "m1:5x" },
                { "[::1" },
                { "[::1]5" },
                { "https://m1" },
                { "a,IP:192.0.2.1" },
                { "192.0.2" },
                { TOKEN },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(strlist_done) StrList list = { 0 };
                _cleanup_(freep) char *host = NULL;
                uint16_t port;

                ck_assert_int_eq(pki_address_parse(rows[i].text, &host, &port, NULL),
                                 rows[i].spelled ? 0 : -EINVAL);
                if (!rows[i].spelled)
                        continue;
                ck_assert_int_eq(pki_address_add(&list, host, port), 0);
                ck_assert_str_eq(list.items[0], rows[i].spelled);
        }
}
END_TEST

START_TEST(test_pki_message_ends_in_any_piece) {
        static const char bytes[] = "ab=1\0a=2\0a=\0";
        _cleanup_(pki_message_done) PkiMessage message = { 0 };

        for (size_t i = 0; i < sizeof(bytes); i++)
                ck_assert_int_eq(pki_message_feed(&message, bytes + i, 1, sizeof(bytes)),
                                 i + 1 == sizeof(bytes));
        ck_assert_str_eq(pki_message_get(&message, "a"), "2");
        ck_assert_ptr_null(pki_message_get(&message, "b"));
        ck_assert_int_eq(pki_message_feed(&message, "x", 1, sizeof(bytes)), -EMSGSIZE);
}
END_TEST

START_TEST(test_pki_certificate_times) {
        _cleanup_(world_done) World world = { 0 };
        const char *certificate, *authority;
        PkiCertificate read;

        world_init(&world);
        certificate = world.certificates[PKI_MACHINE];
        authority = world.authorities[PKI_MACHINE];
        ck_assert_int_eq(pki_certificate_read(certificate, &read), 0);
        ck_assert_uint_eq(pki_certificate_due_s(&read), NOW_S + LIFETIME_S / 3);
        ck_assert_int_eq(pki_certificate_verify(certificate, authority, NOW_S - 3000), 0);
        ck_assert_int_eq(pki_certificate_verify(certificate, authority, NOW_S - 4000), -ETIME);
        ck_assert_int_eq(pki_certificate_verify(certificate, authority, NOW_S + LIFETIME_S + 1),
                         -EKEYEXPIRED);
}
END_TEST

START_TEST(test_pki_member_gets_no_host_of_the_store) {
        static const char *const fields[] = {
                "kind",    "machine",       "token",         TOKEN,           "machine",
                MEMBER_ID, "address",       "192.0.2.1",     "address",       "::ffff:192.0.2.1",
                "address", "2001:DB8:0::1", "address",       "127.0.0.1",     "address",
                "::1",     "address",       "store.example", "address",       "192.0.2.2",
                "address", "192.0.2.2",     "address",       "2001:db8:0::2", NULL
        };
        _cleanup_(applicant_done) Applicant applicant = { 0 };
        _cleanup_(world_done) World world = { 0 };

        world_init(&world);
        ck_assert_int_eq(apply(&world, PKI_MACHINE, NOW_S, fields, &applicant, NULL), 0);
        ck_assert_uint_eq(applicant.addresses.n_items, 2);
        ck_assert_str_eq(applicant.addresses.items[0], "192.0.2.2");
        ck_assert_str_eq(applicant.addresses.items[1], "2001:db8::2");
}
END_TEST

START_TEST(test_pki_applicants) {
        static const struct {
                PkiKind peer;
                unsigned later_s;
                const char *fields[7];
                const char *name, *refusal;
        } rows[] = {
                { PKI_MACHINE, 0, { "kind", "machine", "machine", STORE_ID }, MEMBER_ID },
                { PKI_PERSON, 0, { "kind", "person", "address", "192.0.2.2" }, MEMBER_ID },
                { PKI_PERSON, 0, { "kind", "person", "token", TOKEN, "machine", MEMBER_ID }, "" },
                { PKI_MACHINE,
                  200,
                  { "kind", "machine", "token", TOKEN, "machine", MEMBER_ID },
                  MEMBER_ID },
                { PKI_MACHINE, 200, { "kind", "machine" }, NULL, "has expired: run 'fleetd join'" },
                { PKI_PERSON, 0, { "kind", "machine" }, NULL, "not one of a machine" },
                { PKI_MACHINE, 0, { "kind", "person" }, NULL, "not one of a person" },
                { PKI_MACHINE, 0, { "kind", "root" }, NULL, "neither" },
                { PKI_MACHINE, 0, { "kind", "machine", "token", "" }, NULL, "not a token" },
                { PKI_MACHINE,
                  0,
                  { "kind", "machine", "token", TOKEN, "machine", "anna" },
                  NULL,
                  "no valid machine ID" },
                { PKI_MACHINE,
                  0,
                  { "kind", "machine", "token", TOKEN, "machine", STORE_ID },
                  NULL,
                  "own machine has this machine ID" },
        };
        _cleanup_(world_done) World world = { 0 };

        world_init(&world);
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(applicant_done) Applicant applicant = { 0 };
                Diag diag = { 0 };
                int r = apply(&world, rows[i].peer, NOW_S + rows[i].later_s, rows[i].fields,
                              &applicant, &diag);

                ck_assert_msg(rows[i].name
                                      ? r == 0 && streq(applicant.name, rows[i].name)
                                      : r == -EKEYREJECTED && strstr(diag.message, rows[i].refusal),
                              "row %zu: %s", i, diag.message);
                ck_assert_uint_eq(applicant.addresses.n_items, 0);
        }
}
END_TEST

START_TEST(test_pki_versions_of_etcd) {
        static const char *const bad[] = { "", "3", "3.", ".4", "v3.4", "3.4444444" };
        char version[PEER_VERSION_BYTES];

        for (size_t i = 0; i < ELEMENTSOF(bad); i++)
                ck_assert_msg(!peer_version_parse(bad[i], version), "%s", bad[i]);
        ck_assert(peer_version_parse("3.10.2-rc.1\n", version));
        ck_assert_str_eq(version, "3.10");
}
END_TEST

START_TEST(test_a_member_joins_halfway_through_an_upgrade) {
        QuorumMember members[] = { { 0 }, { .version = "3.10.2" }, { .version = "3.9.0" } };
        const Quorum quorum = { .members = members, .n_members = ELEMENTSOF(members) };

        ck_assert_int_eq(peer_version_check("3.10", &quorum, NULL), 0);
        ck_assert_int_eq(peer_version_check("3.9", &quorum, NULL), 0);
        ck_assert_int_eq(peer_version_check("3.1", &quorum, NULL), -EKEYREJECTED);
        ck_assert_int_eq(
                peer_version_check("3.9", &(Quorum){ .members = members, .n_members = 1 }, NULL),
                -EAGAIN);
}
END_TEST

static Source source(const char *text) {
        const AddressList list = address_list_parse(text, 1);

        return source_of(&list.items[0]);
}

START_TEST(test_pki_guesses_are_limited_for_a_minute) {
        static Guesses guesses;
        const Source guesser = source("2001:db8::1"), neighbour = source("2001:db8::2"),
                     other = source("2001:db8:0:1::1");
        const uint64_t end_us = 1 + (uint64_t)GUESSES_PERIOD_S * US_PER_S;

        for (unsigned i = 0; i < GUESSES_MAX; i++) {
                ck_assert(guesses_allow(&guesses, &guesser, 1));
                guesses_count(&guesses, &guesser, 1);
        }
        guesses_count(&guesses, &other, 2);
        ck_assert(!guesses_allow(&guesses, &neighbour, end_us - 1));
        ck_assert(guesses_allow(&guesses, &other, 2));
        guesses_count(&guesses, &guesser, end_us);
        ck_assert(guesses_allow(&guesses, &guesser, end_us));
}
END_TEST

START_TEST(test_pki_busiest_source_makes_room) {
        const Source sources[] = { source("::ffff:192.0.2.1"), source("192.0.2.2"),
                                   source("::ffff:192.0.2.3"), source("::ffff:192.0.2.2") };

        ck_assert_uint_eq(source_choose_victim(sources, 3), 0);
        ck_assert_uint_eq(source_choose_victim(sources, 4), 1);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_pki_token_round_trip,
                test_pki_addresses_of_authorities,
                test_pki_message_ends_in_any_piece,
                test_pki_certificate_times,
                test_pki_member_gets_no_host_of_the_store,
                test_pki_applicants,
                test_pki_versions_of_etcd,
                test_a_member_joins_halfway_through_an_upgrade,
                test_pki_guesses_are_limited_for_a_minute,
                test_pki_busiest_source_makes_room,
        };

        return tests_run("pki", tests, ELEMENTSOF(tests));
}
