/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The address and the host name by which the cluster knows this machine. */

#include "fleetd/daemon.h"
#include "lib/loop/loop.h"
#include "machine/address.h"

/* The address, and what is needed to notice a change. */
typedef struct DaemonAddress {
        OwnAddress own;
        LoopIo netlink;          /* reports changes of the machine's addresses */
        LoopTimer settle;        /* set from such a report until the next look-up */
        uint64_t looked_us;      /* when the address was last looked up */
        unsigned n_seen_clients; /* of the store that we serve, at that time */
        uint64_t named_us;       /* when the host name was last read */
        int64_t clock_s;         /* the wall clock minus the monotonic one, after its last step */
} DaemonAddress;

/* The address by which others know this machine, or NULL; borrowed. */
const char *daemon_address(const Daemon *daemon);

/* Look up the address. Returns whether it has changed. */
bool daemon_find_address(Daemon *daemon);

/* Look up the address, and update the machine's record if it has changed. */
void daemon_renew_address(Daemon *daemon);

/* The same, but only if there may be a change; and likewise for the host name. Cheap enough for every
 * turn of the loop. */
void daemon_check_address(Daemon *daemon);

/* Start, and stop, watching the machine's addresses, and renewing the certificate that names them. */
void daemon_start_address(Daemon *daemon);
void daemon_stop_address(Daemon *daemon);
