/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* This machine's part in the network between machines. It follows the records, keeps the plan for
 * fleet-net up to date, and publishes the machine's own entry and fleet-net's report. It exists only
 * until the network is off and fleet-net has taken it down. */

#include "lib/registry/registry.h"

typedef struct Network Network;

/* Options of network_new(). The callbacks run from the loop. */
typedef struct NetworkOptions {
        Registry *registry; /* borrowed */
        /* Give the plan to fleet-net. Called after each change, and again from time to time until a
         * report answers it. Returns 0 or a negative errno. */
        int (*on_plan)(const NetworkPlan *plan, void *userdata);
        void (*on_fault)(void *userdata); /* network_fault() has changed */
        void (*on_end)(void *userdata);   /* nothing is left: stop and free the object */
        void *userdata;
} NetworkOptions;

/* Begin with what the machine knew last; at least `known->machine` is set. Both arguments are copied.
 * Returns 0 or -ENOMEM. */
[[nodiscard]] int network_new(Network **ret_network, const NetworkOptions *options,
                              const NetworkPlan *known);

/* What the daemon knows of this machine. Everything is borrowed; the strings may be NULL. */
typedef struct NetworkMember {
        int64_t lease; /* 0 = it is no member, and writes nothing but the end of its report */
        const char *address, *hostname;
        ClearPorts ports; /* as in NetworkPlan */
        bool lacks_store; /* likewise */
} NetworkMember;

/* Take a copy of these facts. Returns 0 or -ENOMEM. */
[[nodiscard]] int network_set_member(Network *network, const NetworkMember *member);

/* Take a copy of fleet-net's report. Returns 0 or -ENOMEM. */
[[nodiscard]] int network_set_report(Network *network, const TunnelRecord *report);

/* Have fleet-net test the tunnels, for this revision of checkup/ask. */
void network_survey(Network *network, int64_t revision);

/* The current plan. Borrowed until control returns to the loop. */
const NetworkPlan *network_plan(const Network *network);

/* While the network is on: why the other machines cannot reach this one, or NULL. Borrowed likewise. */
const char *network_fault(const Network *network);

/* Stop working. No callback runs afterwards. */
void network_stop(Network *network);

/* Free it once it is stopped: in on_end(), or after the store has closed. Takes NULL; returns NULL. */
Network *network_free(Network *network);
DEFINE_CLEANUP(Network, network_free)
