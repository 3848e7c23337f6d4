/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What drain, undrain, rebalance and reboot share: the machines that the arguments mean, and how
 * messages name them. */

#include <stdio.h>

#include "fleetctl/cli.h"
#include "fleetctl/client/deadline.h"
#include "fleetctl/client/operations.h"
#include "fleetctl/print/text.h"
#include "lib/model/machine-name.h"

/* The row of --parallel. */
#define MAINTENANCE_PARALLEL_FLAG \
        PARALLEL_FLAG(NULL, "Move N units at a time, from 1 to 64, instead of 2")

/* One invocation; start from a zeroed one. */
typedef struct Maintenance {
        const Options *options; /* borrowed */
        OperationsClient operations;
        uint64_t answer_ms; /* how long the leader or another daemon may take to answer a request */
        Page machines;      /* all that can be named */
        StrList chosen;     /* IDs of those that the arguments mean */
        StrList named;      /* of these, the ones that were not just matched by a pattern */
        Deadline next_probe; /* the next check for a full store */
        bool is_store_full;  /* result of the last check */
        Diag diag;           /* the message of the last error */
} Maintenance;

/* Free the members. */
void maintenance_done(Maintenance *maintenance);

/* Check the flags, connect, and look up the arguments among the members and the machines of this route
 * (operations_list()). Returns an exit code, after printing any error. */
int maintenance_begin(Maintenance *maintenance, Cli *cli, const char *route);

/* As client_list(), with retries. `page` may have an earlier list. */
int maintenance_list(Maintenance *maintenance, ListKind kind, ListScope scope, Page *page);

/* What messages call the machine. */
MachineName maintenance_name(const Maintenance *maintenance, const char *id);

/* As deadline_pause(), for every wait on the cluster. Reports on stderr when the store has become
 * full. */
bool maintenance_pause(Maintenance *maintenance, const Deadline *deadline);

/* Write the message for an unanswered request: a full store, or else `guess`. Returns -ENOMSG. */
int maintenance_unanswered(Maintenance *maintenance, const char *guess);

/* Print "Error <doing> <machine>: <cause>"; `id` may be NULL. Returns EXIT_FAILED. */
int maintenance_fail(const Maintenance *maintenance, const char *doing, const char *id, int error);

/* --- healthy.c: checks a machine by the states that it reports. After a reboot it is healthy when the units
 * that were active before are active again, so one that was broken anyway does not block the reboot. The
 * functions return 0, or a negative errno with a message. */

/* Append the names of the units that are active on the machine. */
int healthy_list_active(Maintenance *maintenance, const char *machine, StrList *names);

/* Wait until these units have been active there for --healthy-for, except those that are no longer
 * meant to run there. One that systemd had to restart since the boot does not count, even while it is
 * up. -ETIMEDOUT if one is not healthy after --timeout. */
int healthy_await(Maintenance *maintenance, const char *machine, const StrList *names);

/* Units that still run on a machine although they have been taken from it. A zeroed one is empty. */
typedef struct Remnants {
        StrList stopping; /* systemd is stopping them */
        StrList surplus;  /* they are placed elsewhere */
        StrList unwanted; /* they were unloaded or destroyed, or have no machine */
} Remnants;

/* Free the members and zero them. */
void remnants_done(Remnants *remnants);

/* Wait until the machine has no such units: as long as one is stopping, otherwise briefly, and never
 * beyond `end`. `remnants` is set to those that are left. */
int healthy_await_remnants(Maintenance *maintenance, const char *machine, Deadline end,
                           Remnants *remnants);
