/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Questions to the kernel's main routing table. They read /proc and /sys, since rtnetlink would wait
 * while the network's configuration is being changed. */

#include <stdint.h>

/* Does this address lead to a bridge of this machine that has only containers? Then it cannot mean a
 * container of another machine. True after any error. */
bool ip_route_ends_here(const char *address);

/* A number that changes when the routes do. Never 0. */
uint64_t ip_route_digest(void);
