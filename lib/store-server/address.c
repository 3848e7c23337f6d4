/* SPDX-License-Identifier: Apache-2.0 */

/* Parses the addresses to listen on. */

#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdio.h>

#include "lib/base/address.h"
#include "lib/base/number.h"
#include "lib/store-server/serve.h"

/* Without a host, the address is the loopback. */
static bool split(const char *text, AddressParts *ret_parts) {
        uint64_t port;

        if (number_parse_within(text, 1, UINT16_MAX, &port) == 0)
                *ret_parts = (AddressParts){ .port = (uint16_t)port };
        else if (!address_split(text, strlen(text), ret_parts))
                return false;
        if (!*ret_parts->host)
                (void)snprintf(ret_parts->host, sizeof(ret_parts->host), "127.0.0.1");
        return ret_parts->port != 0;
}

int serve_address_parse(const char *text, ServeAddress *ret_address, Diag *diag) {
        AddressParts parts;
        struct in6_addr six;
        struct in_addr four;

        if (!split(text, &parts) ||
            (parts.is_bracketed ? inet_pton(AF_INET6, parts.host, &six)
                                : inet_pton(AF_INET, parts.host, &four)) != 1)
                return diag_set(
                        diag, -EINVAL,
                        "\"%s\" is not an address to listen on; write ADDRESS:PORT with a numeric address, or a port alone for the loopback",
                        text);

        *ret_address = (ServeAddress){
                .port = parts.port,
                .is_loopback = parts.is_bracketed ? IN6_IS_ADDR_LOOPBACK(&six)
                                                  : ntohl(four.s_addr) >> 24 == IN_LOOPBACKNET,
        };
        (void)snprintf(ret_address->host, sizeof(ret_address->host), "%.*s", ADDRESS_BYTES - 1,
                       parts.host);
        return 0;
}
