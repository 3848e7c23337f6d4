/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Finds the program that keeps fleet-dns.socket from port 53. fleetd cannot: its sandbox hides other
 * processes. */

/* Write "dnsmasq (PID 512)" to the file, or remove that if no such program is found. Needs root.
 * Returns 0 or a negative errno. */
int port_record_owner(const char *path);
