/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What drain, undrain, rebalance and reboot share: the machines that the arguments mean, and how to
 * speak of them. */

#include <stdio.h>

#include "fleetctl/cli.h"
#include "fleetctl/client/orders.h"
#include "fleetctl/client/patience.h"

/* The row of --parallel. */
#define CARE_PARALLEL_FLAG                                                    \
        {                                                                     \
                .name = "parallel", .metavar = "N",                           \
                .help = "Move N units at a time, from 1 to 64, instead of 2", \
                .offset = offsetof(Options, parallel), .kind = FLAG_COUNT     \
        }

/* One invocation; start from a zeroed one. */
typedef struct Care {
        const Options *options; /* borrowed */
        Orders orders;
        uint64_t answer_ms;  /* how long the leader or another daemon may take to answer an order */
        Page machines;       /* all that can be named */
        StrList chosen;      /* IDs of those that the arguments mean */
        StrList named;       /* of these, the ones that were not just matched by a pattern */
        Patience next_probe; /* until the server is asked again whether the store is full */
        bool is_store_full;  /* as it last said */
        Diag diag;           /* the message of the last error */
} Care;

/* Free the members. */
void care_done(Care *care);

/* Check the flags, connect, and look up the arguments among the members and the machines of this route
 * (orders_list()). Returns an exit code, after printing any error. */
int care_begin(Care *care, Cli *cli, const char *route);

/* The machine's host name, or else `id` itself. Borrowed. */
const char *care_name(const Care *care, const char *id);

/* Print a line at once; what it quotes cannot steer a terminal. */
void care_say(FILE *stream, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* As patience_pause(), for every wait on the cluster. Says on stderr when the store has become full. */
bool care_pause(Care *care, const Patience *patience);

/* Write the message for an order that has no answer: a full store, or else `guess`. Returns -ENOMSG. */
int care_unanswered(Care *care, const char *guess);

/* Print "Error <doing> <machine>: <cause>"; `id` may be NULL. Returns EXIT_FAILED. */
int care_fail(const Care *care, const char *doing, const char *id, int error);
