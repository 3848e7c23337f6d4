/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Judges the machines' reports on the network. Pure functions. */

#include "lib/model/machine-name.h"
#include "lib/model/record/network.h"

/* How far a machine is. The earlier ones are worse. */
typedef enum TunnelState {
        TUNNEL_FAULTY,  /* it lacks something, and says what */
        TUNNEL_PENDING, /* it has yet to apply the network's stage, or to answer the survey */
        TUNNEL_BROKEN,  /* it does not reach all machines that it should */
        TUNNEL_WORKING,
        TUNNEL_AWAY,
} TunnelState;

/* The machine's name, for messages. */
MachineName tunnel_machine_name(const NetworkView *view, const NetworkMachine *machine);

/* Judge a machine by the survey `asked`; with 0, its pings do not count. `why` gets a text for people
 * unless the tunnels work. Machines that are away or faulty do not count against the others. */
TunnelState tunnel_judge(const NetworkView *view, const NetworkMachine *machine, uint64_t asked,
                         Buf *why);

/* A range as text. */
typedef struct RangeText {
        char text[sizeof("255.255.255.255/12")];
} RangeText;

/* The first private range that no machine routes or has its address in; empty if there is none. */
RangeText tunnel_choose_range(const NetworkView *view);

/* A machine that routes a part of the range, or NULL. A route for more than the range does not count:
 * the user may know that this part of it is unused. */
const NetworkMachine *tunnel_find_range_user(const NetworkView *view, const char *range);
