/* SPDX-License-Identifier: Apache-2.0 */

/* The syntax of access.conf, and the roles that it gives. */

#include <errno.h>

#include "api/access.h"
#include "tests/unit/fault.h"

static int parse(Access *ret_access, const char *text, Diag *diag) {
        _cleanup_(freep) char *copy = strdup(text);

        return access_parse(ret_access, "a.conf", copy, strlen(copy), diag);
}

START_TEST(test_rules_give_roles) {
        static const struct {
                const char *text;
                HttpPeerKind kind;
                Role role;
        } rows[] = {
                { "", HTTP_PEER_CERT, ROLE_NONE },
                { "", HTTP_PEER_ANONYMOUS, ROLE_NONE },
                { "anonymous view", HTTP_PEER_ANONYMOUS, ROLE_VIEW },
                { "anonymous admin", HTTP_PEER_CERT, ROLE_NONE },
                { "anonymous admin", HTTP_PEER_UNKNOWN, ROLE_NONE },
                { "cert:anna admin", HTTP_PEER_CERT, ROLE_ADMIN },
                { "cert:anna admin\ncert:@ops admin", HTTP_PEER_USER, ROLE_NONE },
                { "user:anna admin\nuser:@ops admin", HTTP_PEER_CERT, ROLE_NONE },
                { "user:anna admin\nuser:@ops admin", HTTP_PEER_UID, ROLE_NONE },
                { "cert:@anna admin\ncert:ops admin", HTTP_PEER_CERT, ROLE_NONE },
                { "cert:ann admin\ncert:Anna admin", HTTP_PEER_CERT, ROLE_NONE },
                { "cert:\"@ops\" admin", HTTP_PEER_CERT, ROLE_NONE },
                { "cert:@\"A, #1\" view", HTTP_PEER_CERT, ROLE_VIEW },
                { "user:anna operate\nuser:@ops view", HTTP_PEER_USER, ROLE_OPERATE },
                { "user:anna view\nuser:@ops operate", HTTP_PEER_USER, ROLE_OPERATE },
                { "cert:@ops admin\ncert:anna none # was admin", HTTP_PEER_CERT, ROLE_NONE },
                { "cert:@ops none\ncert:anna admin", HTTP_PEER_CERT, ROLE_NONE },
                { "user:root none\nuser:anna none", HTTP_PEER_OWNER, ROLE_ADMIN },
                { "\xef\xbb\xbf# \xff\r\n\r\n cert:anna\t view \r\n", HTTP_PEER_CERT, ROLE_VIEW },
        };
        char name[] = "anna", ops[] = "ops", firm[] = "A, #1", *groups[] = { ops, firm };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                const HttpPeer peer = { .kind = rows[i].kind,
                                        .name = name,
                                        .groups = { groups, 2 } };
                _cleanup_(access_done) Access access = { 0 };

                ck_assert_int_eq(parse(&access, rows[i].text, NULL), 0);
                ck_assert_msg(access_role_with_keys(&access, &(KeyTable){ 0 }, &peer) ==
                                      rows[i].role,
                              "%s", rows[i].text);
        }
}
END_TEST

START_TEST(test_doubtful_rules_are_errors) {
        static const char *const lines[] = {
                "anna admin",     "cert:anna",        "cert: anna admin",     "cert:@ admin",
                "cert:anna root", "cert:anna viewer", "cert:anna none admin", "cert:a,b none",
                "cert:* none",    "cert:'anna' none", "cert:\"anna none",     "cert:\"a\"none",
                "cert:\"\" none", "anonymous",        "anonymousadmin",       "cert:anna=admin",
        };

        for (size_t i = 0; i < ELEMENTSOF(lines); i++) {
                Access access = { 0 };
                Diag diag = { 0 };

                ck_assert_msg(parse(&access, lines[i], &diag) == -EINVAL, "%s", lines[i]);
                ck_assert(begins_with(diag.message, "a.conf:1: "));
        }
}
END_TEST

static bool hash_alike(const char *left, const char *right) {
        _cleanup_(access_done) Access a = { 0 }, b = { 0 };
        char hashes[2][UNIT_HASH_BYTES];

        ck_assert(parse(&a, left, NULL) == 0 && access_hash(&a, hashes[0]) == 0);
        ck_assert(parse(&b, right, NULL) == 0 && access_hash(&b, hashes[1]) == 0);
        return streq(hashes[0], hashes[1]);
}

START_TEST(test_only_the_rules_are_hashed) {
        ck_assert(hash_alike("cert:a view\ncert:b view", "# x\ncert:\"b\"  view\ncert:a view\n"));
        ck_assert(!hash_alike("cert:a view", "cert:b view"));
        ck_assert(!hash_alike("cert:a view", "cert:a none"));
        ck_assert(!hash_alike("cert:a view", "cert:@a view"));
        ck_assert(!hash_alike("cert:a view", "user:a view"));
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_rules_give_roles,
                test_doubtful_rules_are_errors,
                test_only_the_rules_are_hashed,
        };

        return tests_run("api access", tests, ELEMENTSOF(tests));
}
