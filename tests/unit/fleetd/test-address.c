/* SPDX-License-Identifier: Apache-2.0 */

#include "machine/address.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/macro.h"
#include "tests/unit/fault.h"

/* The machine's addresses, and the one that others are given. */
static const struct {
        const char *what, *configured;
        OwnAddress known;
        bool has_known;
        const char *to_store, *default_route;
        OwnAddress address;
} rows[] = {
        { "public_ip wins",
          "192.0.2.1",
          { "10.0.0.1", ADDRESS_STORE },
          true,
          "10.0.0.1",
          "10.0.0.1",
          { "192.0.2.1", ADDRESS_CONFIGURED } },
        { "one interface",
          "",
          { "", ADDRESS_NONE },
          false,
          "10.0.0.1",
          "10.0.0.1",
          { "10.0.0.1", ADDRESS_STORE } },
        { "the default route is a NAT's",
          "",
          { "", ADDRESS_NONE },
          false,
          "192.168.56.11",
          "10.0.2.15",
          { "192.168.56.11", ADDRESS_STORE } },
        { "there is no default route",
          "",
          { "", ADDRESS_NONE },
          false,
          "10.77.1.11",
          "",
          { "10.77.1.11", ADDRESS_STORE } },
        { "IPv6 alone",
          "",
          { "", ADDRESS_NONE },
          false,
          "fd00::11",
          "",
          { "fd00::11", ADDRESS_STORE } },
        { "the store is on this machine alone",
          "",
          { "", ADDRESS_NONE },
          false,
          "",
          "10.0.2.15",
          { "10.0.2.15", ADDRESS_DEFAULT_ROUTE } },
        { "there is none", "", { "", ADDRESS_NONE }, false, "", "", { "", ADDRESS_NONE } },
        { "others come to the store of this machine",
          "",
          { "10.0.2.15", ADDRESS_DEFAULT_ROUTE },
          true,
          "192.168.56.11",
          "10.0.2.15",
          { "192.168.56.11", ADDRESS_STORE } },
        { "the next member is on another network",
          "",
          { "10.1.0.1", ADDRESS_STORE },
          true,
          "10.2.0.1",
          "",
          { "10.1.0.1", ADDRESS_STORE } },
        { "the next member is not behind the default route",
          "",
          { "10.0.2.15", ADDRESS_STORE },
          true,
          "10.2.0.1",
          "10.0.2.15",
          { "10.2.0.1", ADDRESS_STORE } },
        { "...and the one after that is",
          "",
          { "10.2.0.1", ADDRESS_STORE },
          true,
          "10.0.2.15",
          "10.0.2.15",
          { "10.2.0.1", ADDRESS_STORE } },
        { "the machine has another address",
          "",
          { "10.0.0.1", ADDRESS_STORE },
          false,
          "10.0.0.2",
          "10.0.0.2",
          { "10.0.0.2", ADDRESS_STORE } },
        { "...and no way to the store yet",
          "",
          { "10.0.0.1", ADDRESS_STORE },
          false,
          "",
          "10.0.2.15",
          { "10.0.0.1", ADDRESS_STORE } },
        { "the default route moves",
          "",
          { "10.0.0.1", ADDRESS_DEFAULT_ROUTE },
          true,
          "",
          "10.3.0.1",
          { "10.3.0.1", ADDRESS_DEFAULT_ROUTE } },
        { "the default route goes",
          "",
          { "10.0.0.1", ADDRESS_DEFAULT_ROUTE },
          false,
          "",
          "",
          { "10.0.0.1", ADDRESS_DEFAULT_ROUTE } },
        { "public_ip is configured no more",
          "",
          { "192.0.2.1", ADDRESS_CONFIGURED },
          false,
          "10.0.0.1",
          "10.0.0.1",
          { "10.0.0.1", ADDRESS_STORE } },
};

START_TEST(test_choice_of_address) {
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                const OwnAddress address = address_choose(&(AddressFacts){
                        .configured = rows[i].configured,
                        .known = rows[i].known,
                        .has_known = rows[i].has_known,
                        .to_store = rows[i].to_store,
                        .default_route = rows[i].default_route,
                });

                ck_assert_msg(streq(address.text, rows[i].address.text), "%s: %s", rows[i].what,
                              address.text);
                ck_assert_msg(address.origin == rows[i].address.origin, "%s: %d", rows[i].what,
                              (int)address.origin);
        }
}
END_TEST

/* Selects the interface of the default route with the lowest metric that is up and not a reject
 * route.
 */
START_TEST(test_default_route) {
        static const char heading[] = "Iface\tDestination\tGateway "
                                      "\tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT\n";
        static const struct {
                const char *rows, *interface;
        } cases[] = {
                { "", NULL },
                { "eth0\t00004D0A\t00000000\t0001\t0\t0\t0\t0000FFFF\t0\t0\t0\n", NULL },
                { "eth0\t00000000\t01004D0A\t0003\t0\t0\t0\t00000000\t0\t0\t0\n", "eth0" },
                { "wlan0\t00000000\t0100A8C0\t0003\t0\t0\t600\t00000000\t0\t0\t0\n"
                  "eth0\t00000000\t01004D0A\t0003\t0\t0\t100\t00000000\t0\t0\t0\n"
                  "tun0\t00000000\t01004D0A\t0003\t0\t0\t200\t00000000\t0\t0\t0\n",
                  "eth0" },
                { "tun0\t00000000\t00000000\t0001\t0\t0\t0\t00000080\t0\t0\t0\n",
                  NULL }, /* 0.0.0.0/1 of a VPN */
                { "eth0\t00000000\t01004D0A\t0002\t0\t0\t0\t00000000\t0\t0\t0\n", NULL }, /* down */
                { "*\t00000000\t00000000\t0200\t0\t0\t4294967295\t00000000\t0\t0\t0\n"
                  "eth1\t00000000\t01004D0A\t0003\t0\t0\t1024\t00000000\t0\t0\t0\n",
                  "eth1" }, /* the first is a reject route */
        };

        for (size_t i = 0; i < ELEMENTSOF(cases); i++) {
                _cleanup_(freep) char *interface = NULL;
                char text[1024];

                (void)snprintf(text, sizeof(text), "%s%s", heading, cases[i].rows);
                interface = default_route_interface(text, AF_INET);
                if (cases[i].interface)
                        ck_assert_str_eq(interface, cases[i].interface);
                else
                        ck_assert_ptr_null(interface);
        }
}
END_TEST

/* IPv6's table has other columns, and a reject route if there is no default route. */
START_TEST(test_default_route_v6) {
#define NOTHING "00000000000000000000000000000000"
        static const struct {
                const char *rows, *interface;
        } cases[] = {
                { "", NULL },
                { "fd000000000000000000000000000000 40 " NOTHING " 00 " NOTHING
                  " 00000100 00000001 00000000 00000001     eth0\n",
                  NULL },
                { NOTHING " 00 " NOTHING " 00 fd000000000000000000000000000001"
                          " 00000400 00000002 00000000 00000003     eth0\n" NOTHING " 00 " NOTHING
                          " 00 fd010000000000000000000000000001"
                          " 00000100 00000002 00000000 00000003     eth1\n",
                  "eth1" },
                { NOTHING " 00 " NOTHING " 00 " NOTHING
                          " ffffffff 00000001 00000000 00200200       lo\n",
                  NULL },
        };
#undef NOTHING

        for (size_t i = 0; i < ELEMENTSOF(cases); i++) {
                _cleanup_(freep) char *text = strdup(cases[i].rows), *interface = NULL;

                interface = default_route_interface(text, AF_INET6);
                ck_assert_msg(streq_optional(interface, cases[i].interface), "%zu: %s", i,
                              interface ? interface : "none");
        }
}
END_TEST

/* An address that leads back to this machine is no way to another. */
START_TEST(test_towards) {
        static const char *const nowhere[] = { "127.0.0.1", "::1", "", "host" };
        char address[ADDRESS_BYTES];

        for (size_t i = 0; i < ELEMENTSOF(nowhere); i++) {
                address[0] = 'x';
                ck_assert_msg(!address_towards(nowhere[i], address), "%s", nowhere[i]);
                ck_assert_str_eq(address, "");
        }
        ck_assert(!address_is_here("192.0.2.7"));
        ck_assert(!address_is_here(""));
        /* A host without a network has no address. */
        ck_assert(!address_towards("192.0.2.7", address) || address_is_here(address));
}
END_TEST

START_TEST(test_url_of_the_api) {
        static const char *const urls[][3] = {
                { "0.0.0.0:4443", "10.0.0.1", "https://10.0.0.1:4443" },
                { "10.0.0.2:4443", "10.0.0.1", "https://10.0.0.2:4443" },
                { "[::]:4443", "fd00::1", "https://[fd00::1]:4443" },
                { "[::]:4443", NULL, NULL },
                { "127.0.0.1:4443", "10.0.0.1", NULL },
                { "", "10.0.0.1", NULL },
        };
        char url[API_URL_BYTES];

        for (size_t i = 0; i < ELEMENTSOF(urls); i++)
                ck_assert_pstr_eq(address_api_url(urls[i][0], urls[i][1], url) ? url : NULL,
                                  urls[i][2]);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_choice_of_address, test_default_route,
                                       test_default_route_v6, test_towards, test_url_of_the_api };

        return tests_run("address", tests, ELEMENTSOF(tests));
}
