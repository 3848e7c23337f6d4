/* SPDX-License-Identifier: Apache-2.0 */

/* Parses the addresses to listen on. */

#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdio.h>

#include "lib/store-server/serve.h"

/* Parses `text` as a port. Returns 0 if it is not one. */
static uint16_t read_port(const char *text) {
        unsigned long port;

        if (!*text || strlen(text) > 5 || text[strspn(text, "0123456789")])
                return 0;
        port = strtoul(text, NULL, 10);
        return port <= UINT16_MAX ? (uint16_t)port : 0;
}

int serve_address_parse(const char *text, ServeAddress *ret_address, Diag *diag) {
        const char *colon = strrchr(text, ':');
        const char *port = colon ? colon + 1 : text;
        const char *host = text;
        size_t n_host = colon ? (size_t)(colon - text) : 0;
        bool is_bracketed = n_host > 2 && host[0] == '[' && host[n_host - 1] == ']';
        ServeAddress address = { .port = read_port(port) };
        struct in6_addr six;
        struct in_addr four;

        if (is_bracketed) {
                host++;
                n_host -= 2;
        }
        if (n_host == 0) {
                host = "127.0.0.1";
                n_host = strlen(host);
        }
        if (n_host < sizeof(address.host))
                (void)snprintf(address.host, sizeof(address.host), "%.*s", (int)n_host, host);
        if (address.port == 0 || (is_bracketed ? inet_pton(AF_INET6, address.host, &six)
                                               : inet_pton(AF_INET, address.host, &four)) != 1)
                return diag_set(
                        diag, -EINVAL,
                        "\"%s\" is not an address to listen on; write ADDRESS:PORT with a numeric address, or a port alone for the loopback",
                        text);

        address.is_loopback = is_bracketed ? IN6_IS_ADDR_LOOPBACK(&six)
                                           : ntohl(four.s_addr) >> 24 == IN_LOOPBACKNET;
        *ret_address = address;
        return 0;
}
