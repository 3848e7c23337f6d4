/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Which of its addresses others use to reach a machine. */

#include "lib/base/address.h"

/* How an address was found, the most reliable last. */
typedef enum AddressOrigin {
        ADDRESS_NONE,
        ADDRESS_DEFAULT_ROUTE, /* a guess: behind NAT, all machines may have the same address */
        ADDRESS_STORE,         /* used towards the store, which every machine reaches */
        ADDRESS_CONFIGURED,
} AddressOrigin;

/* An address of this machine. */
typedef struct OwnAddress {
        char text[ADDRESS_BYTES]; /* "" = none */
        AddressOrigin origin;
} OwnAddress;

/* The input of the choice. Texts are borrowed; "" = none. */
typedef struct AddressFacts {
        const char *configured;    /* public_ip */
        OwnAddress known;          /* the address in use so far */
        bool has_known;            /* the machine still has the address `known` */
        const char *to_store;      /* this machine's source address on the route to the store */
        const char *default_route; /* see address_of_default_route() */
} AddressFacts;

/* Choose an address. The known one is kept while no other is better: a store may have members on
 * several networks, and interfaces come and go. */
OwnAddress address_choose(const AddressFacts *facts);

/* Does this machine have this address, so that others can reach it there? */
bool address_is_here(const char *text);

/* Is this an address that other machines could reach, but that this machine does not have? */
bool address_is_elsewhere(const char *text);

/* The address from which this machine reaches `peer`, as the kernel chooses it; nothing is sent.
 * Returns false, and writes "", if there is no route or only the loopback. */
bool address_towards(const char *peer, char ret_address[static ADDRESS_BYTES]);

/* Open a non-blocking socket that is readable when this machine's addresses change (rtnetlink(7)).
 * Returns it, or a negative errno. */
[[nodiscard]] int address_watch(void);

/* Find the interface of the default route with the lowest metric in the text of /proc/net/route
 * (AF_INET) or /proc/net/ipv6_route (AF_INET6, proc(5)), which is modified. Returns its name, which the
 * caller frees, or NULL if there is none or on out of memory. */
char *default_route_interface(char *routes, int family);

/* Find an address, reachable from other machines, of the interface with the IPv4 default route, or
 * else with the IPv6 one. Returns false, and writes "", if there is none at the moment. */
bool address_of_default_route(char ret_address[static ADDRESS_BYTES]);

/* Listen at a configured address, even if the machine does not have it yet. Returns the socket, or a
 * negative errno. */
[[nodiscard]] int address_listen_at(const char *listen);

enum { API_URL_BYTES = 80 }; /* enough for the longest address, and NUL */

/* Write the URL at which others reach the API, given api_listen and this machine's address (or NULL).
 * Returns false if they cannot. */
bool address_api_url(const char *listen, const char *own, char ret_url[static API_URL_BYTES]);
