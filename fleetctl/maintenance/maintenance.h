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

/* What messages call the machine. */
MachineName maintenance_name(const Maintenance *maintenance, const char *id);

/* As deadline_pause(), for every wait on the cluster. Reports on stderr when the store has become
 * full. */
bool maintenance_pause(Maintenance *maintenance, const Deadline *deadline);

/* Write the message for an unanswered request: a full store, or else `guess`. Returns -ENOMSG. */
int maintenance_unanswered(Maintenance *maintenance, const char *guess);

/* Print "Error <doing> <machine>: <cause>"; `id` may be NULL. Returns EXIT_FAILED. */
int maintenance_fail(const Maintenance *maintenance, const char *doing, const char *id, int error);
