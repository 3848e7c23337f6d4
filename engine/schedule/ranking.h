/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Orders machines by how well they suit the next instance of a template. The first machine is the one
 * with, in this order:
 *
 *   a lease that is not known to be overdue (engine/failure/lease-probe.h),
 *   the fewest instances in its domain of the first key of Spread (its zone, say),
 *   the fewest in its domain of the next key within that (its rack), and so on,
 *   the fewest instances itself,
 *   the fewest units,
 *   the lowest ID.
 *
 * Machines that lack a key form one domain. For a unit that is not an instance, all counts are 0. A
 * ranking is valid as long as no record is applied, and no present machine loses an assignment. */

#include "engine/view/cluster.h"
#include "lib/base/uint128.h"

typedef struct Ranking Ranking;

/* Rank `n_machines` > 0 machines, given as indexes into Cluster.by_id, which must be sorted. At
 * most REQUIREMENTS_SPREAD_MAX keys of `spread` are used. Returns NULL if out of memory; free the
 * result with free(). */
Ranking *ranking_new(const Cluster *cluster, const uint32_t *ranks, size_t n_machines,
                     const StrList *spread);

/* How much memory a ranking of so many machines takes. */
size_t ranking_bytes(const Cluster *cluster, size_t n_machines);

/* Make the ranking count the instances of `family`, or none if it is NULL. If the family is the same as
 * last time, only its new instances are visited. */
void ranking_count(Ranking *ranking, const ClusterFamily *family);

/* The first machine that was not skipped, or NULL. */
ClusterMachine *ranking_first(Ranking *ranking);

/* Skip the machine that ranking_first() has just returned, until ranking_unskip_all(). */
void ranking_skip(Ranking *ranking, const ClusterMachine *machine);
void ranking_unskip_all(Ranking *ranking);

/* As ranking_skip(), but ranking_unskip_all() does not restore the machine. It may still reappear. */
void ranking_drop(Ranking *ranking, const ClusterMachine *machine);

/* Add `n_more`, which may be negative, to a present machine's instances. Undo that before
 * ranking_count() is called again. */
void ranking_adjust(Ranking *ranking, const ClusterMachine *machine, int n_more);

/* The instances in a present machine's domains and on itself, as one number that orders machines as
 * above. */
typedef Uint128 RankingDensity;
RankingDensity ranking_density(const Ranking *ranking, const ClusterMachine *machine);
