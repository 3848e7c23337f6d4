/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Questions to the kernel's main routing table. They read /proc and /sys, since rtnetlink would wait
 * while the network's configuration is being changed. */

#include <stdbool.h>
#include <stdint.h>

/* Has this machine been given a way to this address of another machine's bridge? So it is if the best
 * route is for a network of at most /16 (IPv6: /48), and leaves the machine. A wider route, such as the
 * default one, says nothing about that bridge. False after any error. */
bool ip_route_reaches_bridge(const char *address);

/* A number that changes when the routes do. Never 0. */
uint64_t ip_route_digest(void);
