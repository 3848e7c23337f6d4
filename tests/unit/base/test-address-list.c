/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/base/address.h"

#include <arpa/inet.h>

#include "lib/base/macro.h"
#include "tests/unit/fault.h"

/* Text that is no address, or comes without a port, gives an empty list. */
START_TEST(test_address_list_parse) {
        static const struct {
                const char *host;
                uint16_t port;
                int family;
        } rows[] = {
                { "10.0.0.1", 2379, AF_INET }, { "::1", 2379, AF_INET6 }, { "10.0.0.1", 0, 0 },
                { "localhost", 2379, 0 },      { "10.0.0.1.", 2379, 0 },  { "", 2379, 0 },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                const AddressList list = address_list_parse(rows[i].host, rows[i].port);

                ck_assert_uint_eq(list.n_items, rows[i].family ? 1 : 0);
                ck_assert_int_eq(list.items[0].any.sa_family, rows[i].family);
        }
}
END_TEST

static void assert_order(const AddressList *list, const char *ports) {
        ck_assert_uint_eq(list->n_items, strlen(ports));
        for (size_t i = 0; i < list->n_items; i++)
                ck_assert_int_eq(ntohs(list->items[i].v4.sin_port), ports[i]);
}

/* Preferring an address puts it first, or changes nothing if the list does not have it; a rotation
 * loses none. */
START_TEST(test_address_list_order) {
        const Address none = { 0 }, other = address_list_parse("::1", 'c').items[0];
        AddressList list = { 0 };

        address_list_rotate(&list, 3);
        ck_assert_uint_eq(list.n_items, 0);
        for (int port = 'a'; port <= 'd'; port++)
                list.items[list.n_items++] =
                        address_list_parse("10.0.0.1", (uint16_t)port).items[0];
        address_list_prefer(&list, &none);
        address_list_prefer(&list, &other);
        assert_order(&list, "abcd");
        address_list_prefer(&list, &list.items[2]);
        assert_order(&list, "cabd");
        address_list_rotate(&list, 5);
        assert_order(&list, "abdc");
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_address_list_parse, test_address_list_order };

        return tests_run("address-list", tests, ELEMENTSOF(tests));
}
