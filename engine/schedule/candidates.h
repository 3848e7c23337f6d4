/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Finds the machine that suits a unit best, without looking at every machine for every
 * unit: during one round of planning, the machines that satisfy a MachineMetadata are collected
 * once, in a pool.
 */

#include "engine/schedule/ranking.h"
#include "engine/view/cluster.h"

enum {
        CANDIDATES_LISTED = 8, /* machines that a reason names individually */
        CANDIDATES_KEYS = 8,   /* keys of MachineMetadata that a reason counts separately */
        /* Memory of all pools together. Beyond this they are dropped and made again. */
        CANDIDATES_MAX_BYTES = 16 << 20,
};

/* How many machines do not satisfy a key. */
typedef struct CandidatesMissing {
        const char *key; /* borrowed from the unit that the pool was made for */
        size_t n_machines;
} CandidatesMissing;

/* Which machines a unit that asks for memory tries, in this order. */
typedef enum CandidatesTier {
        TIER_ROOMY, /* no other unit has asked for that memory */
        TIER_LARGE, /* it has that much in all, or no machine of the pool has more */
        TIER_ANY,
        _TIER_MAX,
} CandidatesTier;

/* The present machines that satisfy one MachineMetadata. */
typedef struct CandidatesPool {
        HashNode node;   /* Candidates.pools */
        uint32_t *ranks; /* owned: of its machines, ascending */
        size_t n_machines;
        uint64_t largest_mib; /* the most memory that one of them has */
        size_t n_drained;     /* of them */
        size_t n_full; /* of the others, those without room for Memory when the pool was made */
        Ranking *rankings[_TIER_MAX];               /* owned; NULL until a machine is chosen */
        CandidatesMissing missing[CANDIDATES_KEYS]; /* why the other machines do not satisfy it,
                                                       by their first missing key */
        size_t n_missing;
        HashMap excluded; /* the Conflicts and ports that exclude every machine */
        HashMap openings; /* the results of candidates_open(), by Conflicts and ports */
        char key[];
} CandidatesPool;

/* The pools of a round; embed it. */
typedef struct Candidates {
        Cluster *cluster; /* borrowed; no record may be applied to it during the round */
        HashMap pools;
        const ClusterUnit *last_unit; /* the last one that a pool was looked up for, or NULL */
        CandidatesPool *last_pool;    /* its pool */
        size_t n_bytes;               /* of all pools */
        uint64_t n_released;          /* Cluster.n_released when the first pool was made */
} Candidates;

/* Begin a round; end it and free the pools. */
void candidates_init(Candidates *candidates, Cluster *cluster);
void candidates_done(Candidates *candidates);

/* Get the pool for a unit; the first call makes it. Valid until the next call. Returns 0 or
 * -ENOMEM. */
int candidates_pool(Candidates *candidates, const ClusterUnit *unit, CandidatesPool **ret_pool);

/* Get the machines of the unit's pool on which moving other units might make room for it, as
 * ascending ranks. A machine is left out if units that cannot move conflict with the unit, or have
 * its ports or the memory that it needs. The pool is searched once for all units with the same
 * Conflicts and ports. Valid until the next call. Returns 0 or -ENOMEM. */
int candidates_open(Candidates *candidates, const ClusterUnit *unit, const uint32_t **ret_ranks,
                    size_t *ret_n_ranks);

/* Get the ranking of the unit's pool, with its family counted; NULL if the pool offers no choice.
 * Valid until the next call. Returns 0 or -ENOMEM. */
int candidates_ranking(Candidates *candidates, const ClusterUnit *unit, Ranking **ret_ranking);

/* Choose the first machine that the unit fits on, by tier and in the order of
 * engine/schedule/ranking.h; NULL if there is none. Returns 0 or -ENOMEM. */
int candidates_choose(Candidates *candidates, const ClusterUnit *unit,
                      ClusterMachine **ret_machine);

/* Find the present machines that a MachineID matches, as a range of Cluster.by_id, which this
 * sorts. */
void candidates_named(Candidates *candidates, const char *machine_id, size_t *ret_first,
                      size_t *ret_n);
