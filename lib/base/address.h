/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* IP addresses with ports: parse, print and compare them, and choose which to try first. */

#include <netinet/in.h>
#include <stddef.h>
#include <stdint.h>

/* An IPv4 or IPv6 address with a port, as connect(2) takes it; zeroed means none. */
typedef union Address {
        struct sockaddr any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
} Address;

enum { ADDRESSES_MAX = 16 }; /* per name; any others are not tried */

/* Addresses, in the order in which to try them. */
typedef struct AddressList {
        size_t n_items;
        Address items[ADDRESSES_MAX];
} AddressList;

/* The size of the address in bytes, for connect(2). */
socklen_t address_size(const Address *address);

/* Are both the same host and port? */
bool address_is_same(const Address *a, const Address *b);

/* Parse `host` into a list of one address; the list is empty if `host` is a name or `port` is 0. */
AddressList address_list_parse(const char *host, uint16_t port);

/* Move `address` to the front if the list has it; the others keep their order. */
void address_list_prefer(AddressList *list, const Address *address);

/* Rotate the list: the first `n` addresses move to the end. */
void address_list_rotate(AddressList *list, size_t n);

enum { ADDRESS_BYTES = 46 /* size of the longest numeric address, with its NUL */ };

/* Write the IP address of a socket address as text, without the port. An IPv4-mapped IPv6 address
 * (::ffff:a.b.c.d) is written as IPv4. Returns false, and writes "", if it is not an IP address. */
bool address_format(const struct sockaddr *address, char ret_text[static ADDRESS_BYTES]);

/* "HOST:PORT", with brackets around an IPv6 address. The buffer is large enough for any DNS name. */
typedef struct HostAndPort {
        char text[264];
} HostAndPort;
HostAndPort address_join_port(const char *host, uint16_t port);

/* The parts of "HOST:PORT". */
typedef struct AddressParts {
        char host[256]; /* without brackets; may be empty */
        uint16_t port;  /* 0 if it is absent */
        bool is_bracketed;
} AddressParts;

/* Split `n_bytes` of HOST, HOST:PORT, [HOST] or [HOST]:PORT. Several colons without brackets are an
 * IPv6 address without a port. Returns false if the brackets or the port are bad, or if the host is
 * too long; which characters a host may have is up to the caller. */
bool address_split(const char *text, size_t n_bytes, AddressParts *ret_parts);

/* Is this an IPv4 or IPv6 address, as opposed to a name? */
bool address_is_numeric(const char *text);

/* Can another machine reach this address? True also for private networks, since clusters use them.
 * False for loopback, link-local, multicast and "any", and for text that is not a numeric address. */
bool address_is_reachable(const char *text);

/* Open a non-blocking socket of this family and type, for outgoing connections. It avoids temporary
 * IPv6 addresses, because other machines need the permanent address, and a connection hangs when
 * its address expires. Returns as socket(2). */
[[nodiscard]] int address_socket(int family, int type);

/* Open a non-blocking TCP socket that listens on `address`; "::" accepts IPv4 as well, also on a
 * kernel without IPv6. With `is_early`, the machine need not have the address yet (IP_FREEBIND).
 * Returns the socket, or a negative errno. */
[[nodiscard]] int address_listen(const Address *address, bool is_early);
