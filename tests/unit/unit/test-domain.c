/* SPDX-License-Identifier: Apache-2.0 */

#include <errno.h>

#include "lib/base/collections/foreach.h"
#include "lib/unit/options/domain.h"
#include "lib/unit/options/health-check.h"
#include "tests/unit/fault.h"

#define DOMAIN          "[X-Fleet]\nPort=80\nDomain="
#define TEN             "abcdefghij"
#define TEN_TIMES(text) text text text text text text text text text text
#define SIXTY           TEN TEN TEN TEN TEN TEN

static int read_claims(const char *name, const char *text, DomainClaims *claims, Diag *diag) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        ck_assert_int_eq(unit_file_parse(text, strlen(text), &file, NULL), 0);
        return domain_claims_read(file, name, claims, diag);
}

START_TEST(test_claims_and_their_targets) {
        /* The unit, its file, and DOMAIN>TARGET for each claim. */
        static const char *const rows[][3] = {
                { "a.service", DOMAIN "Shop.Test/API/ \\\n \"b.test\"\nDomain=c.test/\n",
                  " shop.test/API>_http._tcp.a b.test>_http._tcp.a c.test>_http._tcp.a" },
                { "a.service", DOMAIN "a.test\nDomain=\n", "" },
                { "a.service", "[X-Fleet]\nPort=dns:53/udp web:81 82\nDomain=a.test\n",
                  " a.test>_web._tcp.a" },
                { "a.service", "[X-Fleet]\nPort=admin:81 http:80\nDomain=a.test\n",
                  " a.test>_http._tcp.a" },
                { "a.service", DOMAIN "*.A.test/x b.test/y:Admin\nPort=admin:81\n",
                  " *.a.test/x>_http._tcp.a b.test/y>_admin._tcp.a" },
                { "a@blue.service", DOMAIN "%i.test %p.test\n",
                  " blue.test>_http._tcp.blue.a a.test>_http._tcp.a" },
                { "a@.service", "[X-Fleet]\nPort=http:808%i admin:9000\nDomain=%i.test a.test\n",
                  "" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(domain_claims_done) DomainClaims claims = { 0 };
                _cleanup_(buf_done) Buf text = buf_make(1024);

                ck_assert_int_eq(read_claims(rows[i][0], rows[i][1], &claims, NULL), 0);
                FOREACH_IN_ARRAY (const DomainClaim, claim, claims.items, claims.n_items)
                        (void)buf_printf(&text, " %s>%s", claim->domain, claim->target);
                ck_assert_str_eq(text.n_bytes > 0 ? text.data : "", rows[i][2]);
        }
}
END_TEST

START_TEST(test_invalid_domains_are_explained) {
        static const char *const rows[][2] = {
                { DOMAIN "https://a.test\n", "expected a host name" },
                { DOMAIN "a.test:8443\n", "only the name of a TCP port" },
                { DOMAIN "a.test:\n", "only the name of a TCP port" },
                { DOMAIN "a.test a.test:b\nPort=b:81\n", "leads to two ports" },
                { DOMAIN "a.*.test\n", "expected a host name" },
                { DOMAIN "*a.test\n", "expected a host name" },
                { DOMAIN "*.\n", "expected a host name" },
                { DOMAIN "a..test\n", "expected a host name" },
                { DOMAIN "-a.test\n", "expected a host name" },
                { DOMAIN "a_b.test\n", "expected a host name" },
                { DOMAIN "192.0.2.1\n", "expected a host name" },
                { DOMAIN "b\303\274cher.test\n", "Punycode" },
                { DOMAIN "/api\n", "expected a host name" },
                { DOMAIN SIXTY "abcd.test\n", "expected a host name" },
                { DOMAIN SIXTY "." SIXTY "." SIXTY "." SIXTY "." SIXTY "\n",
                  "expected a host name" },
                { DOMAIN "a.test/a#b\n", "a path has at most" },
                { DOMAIN "a.test//a\n", "a path has at most" },
                { DOMAIN "a.test/" SIXTY SIXTY SIXTY SIXTY "\n", "a path has at most" },
                { DOMAIN TEN_TIMES(TEN_TIMES("a ")) "b\n", "more than the maximum of 100" },
                { "[X-Fleet]\nDomain=a.test\n", "needs the TCP port" },
                { "[X-Fleet]\nPort=53/udp\nDomain=a.test\n", "needs the TCP port" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(domain_claims_done) DomainClaims claims = { 0 };
                Diag diag = { 0 };

                ck_assert_msg(read_claims("a.service", rows[i][0], &claims, &diag) == -EINVAL, "%s",
                              rows[i][0]);
                ck_assert_msg(strstr(diag.message, rows[i][1]), "%s", diag.message);
        }
}
END_TEST

START_TEST(test_a_domain_of_one_instance_needs_its_name_in_dns) {
        _cleanup_(domain_claims_done) DomainClaims claims = { 0 };
        Diag diag = { 0 };

        ck_assert_int_eq(read_claims("a@_.service", DOMAIN "a.test/%i\n", &claims, &diag), -EINVAL);
        ck_assert_msg(strstr(diag.message, "needs a name in DNS"), "%s", diag.message);
}
END_TEST

START_TEST(test_only_another_service_is_a_rival) {
        _cleanup_(domain_claims_done) DomainClaims claims = { 0 };

        ck_assert_int_eq(read_claims("a@1.service", DOMAIN "a.test\n", &claims, NULL), 0);
        ck_assert(domain_find_rival(&claims, &(DomainClaim){ "a.test", .unit = "b.service" }));
        ck_assert(!domain_find_rival(&claims, &(DomainClaim){ "a.test/b", .unit = "b.service" }));
        ck_assert(!domain_find_rival(&claims, &(DomainClaim){ "a.test", .unit = "a@2.service" }));
}
END_TEST

START_TEST(test_a_check_asks_for_a_domain_of_its_port) {
        /* The file, the Host of its check, and a part of the warning. */
        static const char *const rows[][3] = {
                { DOMAIN "*.a.test b.test/x\nHealthCheck=http /\n", "b.test" },
                { DOMAIN "*.a.test\nHealthCheck=http /\n", "www.a.test" },
                { DOMAIN "a.test b.test:b\nPort=b:81\nHealthCheck=http b /\n", "b.test" },
                { DOMAIN "a.test\nPort=http:81\nHealthCheck=http /\n", "", "tests port 80," },
                { DOMAIN "a.test:https\nPort=https:81\nHealthCheck=http 81 /\n", "a.test",
                  "speaks plain HTTP" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(health_check_done) HealthCheck check = { 0 };
                _cleanup_(unit_file_freep) UnitFile *file = NULL;
                Diag hint = { 0 };

                ck_assert_int_eq(unit_file_parse(rows[i][0], strlen(rows[i][0]), &file, NULL), 0);
                ck_assert_int_eq(health_check_read(file, "a.service", &check, NULL), 0);
                ck_assert_str_eq(check.host, rows[i][1]);
                ck_assert(health_check_misses_domain(file, "a@.service", &hint) ==
                          (rows[i][2] != NULL));
                ck_assert(strstr(hint.message, rows[i][2] ?: ""));
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_a_check_asks_for_a_domain_of_its_port,
                                       test_claims_and_their_targets,
                                       test_a_domain_of_one_instance_needs_its_name_in_dns,
                                       test_invalid_domains_are_explained,
                                       test_only_another_service_is_a_rival };

        return tests_run("unit domain", tests, ELEMENTSOF(tests));
}
