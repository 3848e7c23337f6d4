/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* One request for a transfer, from its making to its end. Errors are as in transfer.h. */

#include "fleetctl/rollout/snapshot.h"
#include "lib/model/machine-name.h"
#include "lib/model/record/data/transfer.h"

/* The request, and what it was made from. */
typedef struct Request {
        Client *client; /* borrowed */
        Snapshot cluster;
        Page machines;
        DataList data;
        char *unit;             /* the one that the user has named */
        const DataRecord *home; /* in `data`: that unit's, or NULL */
        StrList group;          /* that unit, and those that go with it to another machine */
        TransferRecord asked;   /* it owns only its parts and lists */
        TransferRecord outcome; /* set by request_run() */
} Request;

/* request.c */

/* Read the cluster, and make the unit the only part. Call request_done() in any case. */
[[nodiscard]] int request_begin(Request *request, Client *client, const char *word, Diag *diag);
void request_done(Request *request);

/* Like request_begin(), for a request without parts. */
[[nodiscard]] int request_begin_without_unit(Request *request, Client *client, Diag *diag);

/* The name of the unit that a word of the command line means, which need not exist. The caller frees
 * it. */
[[nodiscard]] int request_name_unit(const Request *request, const char *word, char **ret_name,
                                    Diag *diag);

/* Is the machine in the cluster? */
bool request_has_machine(const Request *request, const char *id);

/* What messages call a machine. */
MachineName request_machine_name(const Request *request, const char *id);

/* Set the machine to that which `to` names. */
[[nodiscard]] int request_name_machine(Request *request, const char *to, Diag *diag);

/* The data is to change its machine. Add the group's parts. Then check the request's machine, or if it
 * has none, choose the one with the fewest units on which the group fits. */
[[nodiscard]] int request_relocate(Request *request, Diag *diag);

/* Then, for a move: fill in `fallbacks` with the source, and other machines on which the group fits. */
void request_choose_fallbacks(Request *request);

/* follow.c */

/* Send the request with this verb, show its progress, and wait for its end. */
[[nodiscard]] int request_run(Request *request, TransferVerb verb, Diag *diag);

/* After a move that is DONE with a `why`: follow the moves that its target asks for, until one of
 * them switches. The request's machine then has the data. `diag` has that `why` at first. */
[[nodiscard]] int request_follow_back(Request *request, Diag *diag);

/* Fill in `starts` and `is_down` of a move, from the states on its source. */
void request_note_states(Request *request);

/* Wait until the group's launched units have run for a moment on the request's machine. */
[[nodiscard]] int request_await_units(Request *request, Diag *diag);
