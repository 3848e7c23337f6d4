/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Containers and pods on a bridge of their machine. Their address means something else on each other
 * machine, so only their own machine uses it. If they have a Domain=, fleet-forward serves their TCP
 * ports at the machine's address (docs/reference/names.md). */

#include "lib/unit/options/endpoint.h"

/* Appended to the file of a container's address: exists if it is on a bridge, and has its Forwards. */
#define FORWARDS_SUFFIX ".bridge"

enum {
        /* Above the ports that Linux gives to outgoing connections. Also in packaging/firewall. */
        FORWARD_PORT_FIRST = 61000,
        FORWARD_PORT_LAST = 64999,
        FORWARDS_TEXT_BYTES = ENDPOINT_PORTS_MAX * sizeof("65535:65535") + 1,
};

/* A port of the machine that leads to a port of a container. */
typedef struct Forward {
        uint16_t outer;
        uint16_t inner;
} Forward;

/* The forwarded ports of one unit. Zeroed means none. */
typedef struct Forwards {
        Forward items[ENDPOINT_PORTS_MAX];
        size_t n_items;
} Forwards;

/* Write "OUTER:INNER,OUTER:INNER"; an empty text if there are none. */
void forwards_format(const Forwards *forwards, char ret_text[FORWARDS_TEXT_BYTES]);

/* The reverse of forwards_format(). Returns 0 or -EBADMSG. */
[[nodiscard]] int forwards_parse(const char *text, Forwards *ret_forwards);

/* The machine's port that leads to the container's TCP port `inner`; 0 if there is none. */
uint16_t forwards_find(const Forwards *forwards, uint16_t inner);

/* List the ports that are forwarded if the unit turns out to be on a bridge, with `outer` still 0.
 * Returns 0 or -ENOMEM. */
[[nodiscard]] int forwards_list_wanted(const UnitFile *file, const char *name,
                                       Forwards *ret_forwards);

/* May the new content need a forwarded port that the old one lacks? Only a start sets that up. */
bool forwards_need_restart(const UnitFile *old_file, const UnitFile *new_file);

/* Is this address from the ranges that podman hands out by default, and so on every machine? */
bool forward_is_default_address(const char *address);

/* Is the container or pod in the network "fleet", which an example of fleet 2.4.0 routes? */
bool forward_is_on_fleet_network(const UnitFile *file);
