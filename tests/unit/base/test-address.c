/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/base/address.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <sys/un.h>

#include "lib/base/macro.h"
#include "tests/unit/fault.h"

/* Addresses are printed as people write them, and an IPv4 address of an IPv6 socket as IPv4. */
START_TEST(test_format) {
        struct sockaddr_in6 v6 = { .sin6_family = AF_INET6 };
        struct sockaddr_in v4 = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(0x0a4d010b) };
        struct sockaddr_un local = { .sun_family = AF_UNIX };
        char text[ADDRESS_BYTES] = "x";

        ck_assert(address_format((const struct sockaddr *)&v4, text));
        ck_assert_str_eq(text, "10.77.1.11");
        ck_assert_int_eq(inet_pton(AF_INET6, "fd00::0:1", &v6.sin6_addr), 1);
        ck_assert(address_format((const struct sockaddr *)&v6, text));
        ck_assert_str_eq(text, "fd00::1");
        ck_assert_int_eq(inet_pton(AF_INET6, "::ffff:10.77.1.12", &v6.sin6_addr), 1);
        ck_assert(address_format((const struct sockaddr *)&v6, text));
        ck_assert_str_eq(text, "10.77.1.12");
        ck_assert(!address_format((const struct sockaddr *)&local, text));
        ck_assert_str_eq(text, "");
}
END_TEST

START_TEST(test_is_reachable) {
        static const char *const good[] = { "10.0.2.15", "192.168.1.2", "8.8.8.8", "fd00::1",
                                            "2001:db8::7" };
        static const char *const bad[] = { "",        "host",        "127.0.0.1", "127.9.9.9",
                                           "0.0.0.0", "169.254.1.2", "224.0.0.1", "255.255.255.255",
                                           "::",      "::1",         "fe80::1",   "ff02::1",
                                           "10.0.0.", "10.0.0.1:22" };

        for (size_t i = 0; i < ELEMENTSOF(good); i++)
                ck_assert_msg(address_is_reachable(good[i]), "%s", good[i]);
        for (size_t i = 0; i < ELEMENTSOF(bad); i++)
                ck_assert_msg(!address_is_reachable(bad[i]), "%s", bad[i]);
}
END_TEST

START_TEST(test_host_and_port) {
        static const struct {
                const char *text, *host; /* NULL if the text is refused */
                uint16_t port;
        } rows[] = {
                { "a", "a" },
                { "a:1", "a", 1 },
                { ":65535", "", 65535 },
                { "[::1]", "::1" },
                { "[::1]:80", "::1", 80 },
                { "::1:80", "::1:80" },
                { "a:" },
                { "a:0" },
                { "a:65536" },
                { "a:+1" },
                { "[]:1" },
                { "[::1" },
                { "[::1]1" },
        };
        AddressParts parts;
        char long_host[256];

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                const bool is_valid = address_split(rows[i].text, strlen(rows[i].text), &parts);

                ck_assert_msg(rows[i].host ? is_valid && streq(parts.host, rows[i].host) &&
                                                     parts.port == rows[i].port
                                           : !is_valid,
                              "%s", rows[i].text);
        }
        memset(long_host, 'a', sizeof(long_host));
        ck_assert(address_split(long_host, sizeof(long_host) - 1, &parts));
        ck_assert(!address_split(long_host, sizeof(long_host), &parts));
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_format, test_is_reachable, test_host_and_port };

        return tests_run("address", tests, ELEMENTSOF(tests));
}
