/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Decides whose turn it is among the units of one service, for start --replace (rollout.h) and for
 * apply (apply/order.h). Pure.
 *
 * Instances of one template are replicas: while some are replaced, the others do their work. Units
 * of different services need not wait for each other.
 *
 * An instance that does not run, or has the new content already, is not a loss if it fails. It goes
 * first, and shows whether the new content is any good. So a rollout that has failed once breaks no
 * further replica when it is repeated: it fails at the one that is already broken. */

#include <stdbool.h>
#include <stddef.h>

#include "lib/base/hash-map.h"

/* A unit waits until those of earlier ranks in its service have ended. */
typedef enum Rank {
        RANK_FIRST,    /* nothing that runs is at stake: all at once */
        RANK_AT_STAKE, /* it runs with other content: `n_parallel` at a time */
        RANK_TEMPLATE,
        _RANK_MAX,
} Rank;

/* A template and its instances, or a unit by itself. The caller keeps counts and flags current. */
typedef struct Service {
        HashNode node;            /* by `name` */
        char *name;               /* owned; the template's or the unit's */
        size_t n_open[_RANK_MAX]; /* units that wait or are under way */
        size_t n_under_way;
        bool has_failed;
        bool is_replaced; /* do running instances get other content? */
} Service;

/* The services of one command. A zeroed one is empty. */
typedef struct Turns {
        Service *services; /* owned array */
        size_t n_services;
        HashMap by_name;
        size_t n_parallel;
} Turns;

/* Free everything and zero the struct. */
void turns_done(Turns *turns);

/* Make room for the services of `n_units`; `n_parallel` is at least 1. Returns 0 or -ENOMEM. */
int turns_make(size_t n_units, size_t n_parallel, Turns *ret_turns);

/* Find the service of a unit, or add it. Returns 0 or -ENOMEM. */
int turns_find_service(Turns *turns, const char *unit, Service **ret_service);

/* May a waiting unit of this rank begin now? */
bool turns_is_due(const Turns *turns, const Service *service, Rank rank);

/* The name of the service that a unit is an instance or the template of, or else its own name. The
 * caller frees it. Returns 0 or -ENOMEM. */
int turns_service_name(const char *unit, char **ret_name);
