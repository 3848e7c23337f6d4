/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Networks that span machines (lib/unit/span.h): their addresses, and the files through which
 * the programs of a machine work together. An address is
 *
 *   | range: 12 bits | network: 7 | machine: 7 | host: 6 |
 *
 * For the network with the number 5:
 *
 *   in /run/fleet/             written by      read by     content
 *   spans/n5.net               fleet-quadlet   fleetd,     the name of the network's unit. It exists
 *                                              fleet-net   while a unit of this machine names that
 *   names/n5.net               fleetd          fleet-net   all its containers (machine/dns-answer.h)
 *   spans/n5.hosts             fleet-net       fleet-dns   lines "NAME ADDRESS STATE", written once the
 *                                                          kernel has the rules for these addresses
 *   spans/n5.62                fleet-quadlet   fleet-dns   of the container that is host 62: a line
 *                                                          with its networks' numbers and SPAN_WAY_OUT;
 *                                                          then its own names, as in n5.hosts
 *
 * Since files hold all state, each of the programs may be away. */

#include <stdint.h>
#include <stdio.h>

#include "lib/unit/span.h"

/* The parts of the names and contents above, and of the bridges' names. */
#define SPAN_DIRECTORY       "/run/fleet/spans"
#define SPAN_ANSWERS         "/run/fleet/names"
#define SPAN_KEY_SUFFIX      ".net"
#define SPAN_HOSTS_SUFFIX    ".hosts"
#define SPAN_WAY_OUT         "out"      /* not all of the container's networks are internal */
#define SPAN_SILENT          ",silent"  /* in an answer: it listens on no port yet */
#define SPAN_BRIDGE          "fleet-n"  /* the network's number follows */
#define SPAN_INTERNAL_BRIDGE "fleet-ni" /* the same with Internal=true */

/* The parts of an address, and a limit. */
enum {
        SPAN_HOST_BITS = 6,
        SPAN_NETWORK_SHIFT = 13,
        SPAN_HOST_MASK = (1 << SPAN_HOST_BITS) - 1,
        SPAN_MACHINES_MAX = 127, /* their numbers begin with 1 */
        SPAN_GATEWAY = 1,        /* the host that is the bridge */
        SPAN_HOSTS_MAX_BYTES = 16 * 1024 * 1024,
};

/* The STATE of a line of nN.hosts. */
enum {
        SPAN_NAME_STABLE = '+',   /* the address leads to the containers with that name */
        SPAN_NAME_RESERVED = '-', /* no container has the name now; it keeps its address */
        SPAN_NAME_DIRECT = '=',   /* the address is that of a container */
};

/* A machine's place in the network between machines. Addresses are in the machine's byte order. */
typedef struct SpanPlace {
        uint32_t range;
        unsigned machine;
} SpanPlace;

/* An address as text. */
typedef struct SpanAddress {
        char text[sizeof("255.255.255.255")];
} SpanAddress;

/* The address of a host of this machine. */
static inline uint32_t span_address(SpanPlace place, unsigned network, unsigned host) {
        return place.range | network << SPAN_NETWORK_SHIFT | place.machine << SPAN_HOST_BITS | host;
}

/* The first address of a network, on all machines. */
static inline uint32_t span_network_address(SpanPlace place, unsigned network) {
        return place.range | network << SPAN_NETWORK_SHIFT;
}

/* Format an address. */
static inline SpanAddress span_spell(uint32_t address) {
        SpanAddress result;

        (void)snprintf(result.text, sizeof(result.text), "%u.%u.%u.%u", address >> 24,
                       address >> 16 & 0xff, address >> 8 & 0xff, address & 0xff);
        return result;
}

/* Is the text `prefix`, the number of a network, and `suffix`? */
static inline bool span_parse_number(const char *text, const char *prefix, const char *suffix,
                                     unsigned *ret_number) {
        const char *digits = begins_with(text, prefix) ? text + strlen(prefix) : "";
        const size_t n = strspn(digits, "0123456789");

        *ret_number = (unsigned)strtoul(digits, NULL, 10);
        return n > 0 && n <= 3 && (n == 1 || *digits != '0') && streq(digits + n, suffix) &&
               *ret_number < SPAN_NETWORKS_MAX;
}

/* Is it the key "nN.net" of a network? */
static inline bool span_parse_key(const char *key, unsigned *ret_number) {
        return span_parse_number(key, "n", SPAN_KEY_SUFFIX, ret_number);
}
