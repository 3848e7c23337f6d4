/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the kernel has, by netlink(7). Asking takes no process, so it is cheap enough for each event.
 * Errors are negative errno values. */

#include <netinet/in.h> /* before the kernel's header, which defines the same */

#include <linux/netfilter.h>
#include <stdint.h>

#include "lib/base/collections/strlist.h"

/* Count fleet's rules and routes, of both families. Returns the number, or an error. */
[[nodiscard]] int kernel_count(void);

/* Delete them. Returns 0 or an error. */
[[nodiscard]] int kernel_flush(void);

/* Add the IPv4 prefixes that others route, each once, and shortened to the length of a range. Those
 * that are as good as a default route are left out. Returns 0 or an error. */
[[nodiscard]] int kernel_list_routes(StrList *prefixes);

/* Does nftables have this table? `family` is one of NFPROTO_*. */
bool kernel_has_table(uint8_t family, const char *name);

/* A number that changes with each change of nftables, also by iptables-nft; 0 if it is not known. */
uint32_t kernel_tables_generation(void);

/* Open a non-blocking socket that is readable after a change of links, addresses, routes or rules; or
 * of nftables. Returns it, or an error. */
[[nodiscard]] int kernel_watch_routes(void);
[[nodiscard]] int kernel_watch_tables(void);

/* Read all events of the second socket. Returns whether something may have been deleted from a table
 * whose name begins with "fleet". */
bool kernel_read_deletions(int fd);
