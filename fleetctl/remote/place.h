/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Finds machines for status, journal and ssh: by name, or by the units that they run. */

#include "fleetctl/cli.h"
#include "fleetctl/client/client.h"
#include "lib/model/entity/entity.h"
#include "lib/model/entity/logs.h"
#include "lib/model/machine-name.h"

/* --- former.c: the machines that units were on before, and when, for their journals. */

/* A past time span during which a unit was on a machine (stays.h). Strings are owned. */
typedef struct Former {
        char *unit;
        char *machine; /* an ID */
        uint64_t from_ms, to_ms;
        char *hostname; /* the machine's latest host name in the history, or NULL */
} Former;

/* A list of past stays, sorted by unit, then oldest first. Zeroed, it is empty. */
typedef struct Formers {
        Former *items;
        size_t n_items;
} Formers;

/* Free everything and zero the struct. */
void formers_done(Formers *formers);

/* Read the past stays of `units` (whole names or globs) on `machines` (ID prefixes; empty = all). Time
 * before `since_ms` is cut off. Errors as client_history(), and -E2BIG if there are more stays than can
 * be read at once. */
[[nodiscard]] int formers_read(Client *client, const StrList *units, const StrList *machines,
                               uint64_t since_ms, Formers *ret_formers, Diag *diag);

/* Remove the stays of these units. */
void formers_drop(Formers *formers, const StrList *units);

/* Limit a journal request to the time span of this stay. */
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
        FeatureLevel level;  /* of its fleetd, or 0 */
} Place;

/* The machines of the cluster, and those selected from them. A zeroed one is empty. */
typedef struct Places {
        Page machines;  /* the machines read so far; may be only part of the cluster */
        Page states;    /* of the unit looked up last */
        StrList wanted; /* the machines that --machine selects */
        Place *items;   /* owned array; for a global unit sorted by ID */
        size_t n_items;
        Formers formers; /* where units were before; empty unless formers_read() ran */
} Places;

/* Free everything and zero the struct. */
void places_done(Places *places);

/* Does the address lead to this machine and to no other? Returns 0, or -EHOSTUNREACH with a
 * message. */
[[nodiscard]] int place_check(const Place *place, Diag *diag);

/* Read the machines of the cluster, unless already done. Returns 0, or a negative errno after
 * printing the error. */
[[nodiscard]] int places_read(Cli *cli, Places *places);

/* Like places_read(), but may read only the machines that places_get() needs for this ID. */
[[nodiscard]] int places_read_one(Cli *cli, const char *id, Places *places);

/* Look up a machine; the result borrows `id`. For a machine that has left the cluster, only the ID and
 * any host name in `formers` are known. */
Place places_get(const Places *places, const char *id);

/* The heading for a machine's output: its name, or the shortened ID if it has no host name. */
MachineName place_heading(const Place *place);

/* Find the places of a unit; call places_read() first. There are none if the unit is on no machine,
 * and there may be several for a global unit. --machine restricts them. With --local, a unit still
 * has a place if its machine has unloaded it or holds it back, so that its journal can be read.
 * Returns 0, or a negative errno after printing the error. */
[[nodiscard]] int places_of_unit(Cli *cli, const Unit *unit, Places *places);
