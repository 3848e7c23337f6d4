/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The files by which fleetd and fleet-net talk. Each has JSON, and is replaced atomically. fleet-net
 * copies the plan into the state directory, for the next boot. */

#include "lib/model/record/network.h"

/* Their folder, which exists only while the network does. */
#define NETWORK_DIRECTORY   "/run/fleet/net"
#define NETWORK_PLAN_NAME   "plan"   /* a NetworkPlan, by fleetd */
#define NETWORK_REPORT_NAME "report" /* a TunnelRecord, by fleet-net */
#define NETWORK_PLAN_PATH   NETWORK_DIRECTORY "/" NETWORK_PLAN_NAME
#define NETWORK_REPORT_PATH NETWORK_DIRECTORY "/" NETWORK_REPORT_NAME

/* Read such a file. Returns 0, -ENOENT, or another negative errno; with a message. */
[[nodiscard]] int network_file_read(const char *path, const Schema *schema, void *ret_value,
                                    Diag *diag);

/* Write it, unless it has that value already. Returns 0 or a negative errno. */
[[nodiscard]] int network_file_write(const char *path, const Schema *schema, const void *value);

/* Read the plan that fleetd has written since the boot, or else the saved one. Returns as
 * network_file_read(). */
[[nodiscard]] int network_plan_load(NetworkPlan *ret_plan, Diag *diag);

/* This machine's place in the network. */
typedef struct NetworkPlace {
        uint32_t range; /* its first address, in host byte order */
        uint32_t number;
        uint32_t mtu;
} NetworkPlace;

/* Find it in a plan. Returns 0, or -ENOENT unless the network is on and the machine has a number. */
[[nodiscard]] int network_place_of(const NetworkPlan *plan, NetworkPlace *ret_place);

/* The same for the current plan. Also returns the errors of network_plan_load(). */
[[nodiscard]] int network_place_load(NetworkPlace *ret_place);
