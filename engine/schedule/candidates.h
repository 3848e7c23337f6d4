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

/* The groups of machines that are tried, in this order, for a unit that asks for memory. */
typedef enum CandidatesTier {
        TIER_ROOMY, /* enough memory that no other unit has asked for */
        TIER_LARGE, /* enough memory in total, or as much as any machine of the pool */
        TIER_ANY,
        _TIER_MAX,
} CandidatesTier;

/* The present machines that satisfy one MachineMetadata. */
typedef struct CandidatesPool {
        HashNode node;   /* Candidates.pools */
        uint32_t *ranks; /* owned: indexes of its machines in Cluster.by_id, ascending */
        size_t n_machines;
        uint64_t largest_mib; /* the memory of its largest machine that is not drained */
        size_t n_drained;     /* how many of its machines are drained */
        size_t n_full;        /* how many others had no room for Memory= when the pool was made */
        Ranking *rankings[_TIER_MAX]; /* owned; NULL until a machine is chosen */
        /* Machines outside the pool, counted by their first missing key. */
        CandidatesMissing missing[CANDIDATES_KEYS];
        size_t n_missing;
        HashMap excluded; /* Excluded.node: Conflicts and ports that rule out every machine */
        HashMap openings; /* the results of candidates_open(), by Conflicts and ports */
        char key[];
} CandidatesPool;

/* The pools of a round; embed it. */
typedef struct Candidates {
        Cluster *cluster; /* borrowed; no record may be applied to it during the round */
        HashMap pools;
        const ClusterUnit *last_unit; /* the unit of the last candidates_pool(), or NULL */
        CandidatesPool *last_pool;    /* the pool of `last_unit` */
        size_t n_bytes;               /* of all pools */
        uint64_t n_released;          /* Cluster.n_released when the first pool was made */
} Candidates;

/* Begin a round of planning. candidates_done() ends it and frees the pools. */
void candidates_init(Candidates *candidates, Cluster *cluster);
void candidates_done(Candidates *candidates);

/* Get the pool for a unit; the first call makes it. Valid until the next call. Returns 0 or
 * -ENOMEM. */
[[nodiscard]] int candidates_pool(Candidates *candidates, const ClusterUnit *unit,
                                  CandidatesPool **ret_pool);

/* Get the machines of the unit's pool on which moving other units might make room for it, as
 * ascending ranks. A machine is left out if units that cannot move conflict with the unit, or have
 * its ports or the memory that it needs. The pool is searched once for all units with the same
 * Conflicts and ports. Valid until the next call. Returns 0 or -ENOMEM. */
[[nodiscard]] int candidates_open(Candidates *candidates, const ClusterUnit *unit,
                                  const uint32_t **ret_ranks, size_t *ret_n_ranks);

/* Get the ranking of the unit's pool, counting the instances of the unit's template; NULL if the pool
 * has fewer than two machines. Valid until the next call. Returns 0 or -ENOMEM. */
[[nodiscard]] int candidates_ranking(Candidates *candidates, const ClusterUnit *unit,
                                     Ranking **ret_ranking);

/* Choose the first machine that the unit fits on, by tier and in the order of
 * engine/schedule/ranking.h; NULL if there is none. Returns 0 or -ENOMEM. */
[[nodiscard]] int candidates_choose(Candidates *candidates, const ClusterUnit *unit,
                                    ClusterMachine **ret_machine);

/* Find the present machines that a MachineID matches, as a range of Cluster.by_id. Sorts by_id. */
void candidates_named(Candidates *candidates, const char *machine_id, size_t *ret_first,
                      size_t *ret_n);
