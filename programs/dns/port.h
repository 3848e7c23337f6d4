/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Finds the program that has taken port 53, so that fleet-dns.socket cannot bind it. fleetd cannot do
 * this itself, because its sandbox hides other processes. */

/* Write the program's name and PID to `path`, as in "dnsmasq (PID 512)", or remove the file if no
 * program is found. Needs root. Returns 0 or a negative errno. */
[[nodiscard]] int port_record_owner(const char *path);
