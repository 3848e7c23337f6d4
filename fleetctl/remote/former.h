/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Finds the machines that units were on before, and when, for their journals. */

#include "fleetctl/client/client.h"
#include "lib/model/entity/logs.h"

/* A unit's stay on a machine (lib/model/stays.h) that has ended. Strings are owned. */
typedef struct Former {
        char *unit;
        char *machine; /* an ID */
        uint64_t from_ms, to_ms;
        char *hostname; /* the last that the history gives the machine, or NULL */
} Former;

/* A list of them, by unit, and oldest first. Zeroed, it is empty. */
typedef struct Formers {
        Former *items;
        size_t n_items;
} Formers;

/* Free everything and zero the struct. */
void formers_done(Formers *formers);

/* Read the former stays of these units, given as whole names or globs, on the machines with these
 * prefixes of IDs; an empty list means all. What is before `since_ms` is cut off. Errors as
 * client_history(), and -E2BIG if there are more than can be read at once. */
int formers_read(Client *client, const StrList *units, const StrList *machines, uint64_t since_ms,
                 Formers *ret_formers, Diag *diag);

/* Remove the stays of these units. */
void formers_drop(Formers *formers, const StrList *units);

/* Make a request for a journal read that stay instead. */
void former_limit(const Former *former, LogsRequest *logs);
