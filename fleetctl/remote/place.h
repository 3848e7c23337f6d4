/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Finds machines for status, journal and ssh: by name, and as the places of a unit. */

#include "fleetctl/cli.h"
#include "fleetctl/client/client.h"
#include "lib/model/entity/entity.h"
#include "lib/model/entity/logs.h"
#include "lib/model/machine-name.h"

/* --- former.c: the machines that units were on before, and when, for their journals. */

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

/* --- place.c */

/* A machine. Strings borrowed. */
typedef struct Place {
        const char *id;
        const char *address; /* NULL if it has left the cluster or reports no address */
        const char *name;    /* host name, or NULL */
        const char *api;     /* URL of its API, or NULL */
        MachineName label;   /* for messages */
        size_t n_others;     /* other machines that report the same address */
} Place;

/* The machines of the cluster, and those selected from them. A zeroed one is empty. */
typedef struct Places {
        Page machines;  /* as far as they were read */
        Page states;    /* of the unit looked up last */
        StrList wanted; /* what --machine means */
        Place *items;   /* owned array; for a global unit sorted by ID */
        size_t n_items;
        Formers formers; /* where units were before, if the command has looked */
} Places;

/* Free everything and zero the struct. */
void places_done(Places *places);

/* Does the address lead to this machine and to no other? Returns 0, or -EHOSTUNREACH with a
 * message. */
int place_check(const Place *place, Diag *diag);

/* Read the machines of the cluster, unless already done. Returns 0, or a negative errno after
 * printing the error. */
int places_read(Cli *cli, Places *places);

/* The same, but maybe only what places_get() needs for this machine. */
int places_read_one(Cli *cli, const char *id, Places *places);

/* The place of a machine, which borrows `id`. One that has left the cluster has nothing but that,
 * and the host name in `formers`. */
Place places_get(const Places *places, const char *id);

/* What heads its lines of output: its name, or without a host name the shortened ID. */
MachineName place_heading(const Place *place);

/* Find the places of a unit; call places_read() first. There are none if the unit is on no machine,
 * and there may be several for a global unit. --machine restricts them. With --local, a unit still
 * has a place if its machine has unloaded it or holds it back, so that its journal can be read.
 * Returns 0, or a negative errno after printing the error. */
int places_of_unit(Cli *cli, const Unit *unit, Places *places);
