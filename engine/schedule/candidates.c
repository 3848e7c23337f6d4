/* SPDX-License-Identifier: Apache-2.0 */

/* Pools of machines. During a round the machines' loads mostly grow. A pool's ranking would not notice
 * a load that shrank, so all pools are dropped when one does. That is rare, because assignments are
 * given up before units are placed.
 *
 * Membership and metadata do not change during a round. After the round everything is freed: an idle
 * leader keeps no pools. */

#include "engine/schedule/candidates.h"

#include <inttypes.h>
#include <sys/param.h>

#include "engine/keyed.h"
#include "engine/schedule/fit.h"
#include "engine/view/data-affinity.h"
#include "engine/view/data-rename.h"
#include "engine/view/memory.h"
#include "lib/base/collections/array.h"
#include "lib/unit/quadlet.h"

enum {
        MACHINE_ID_SHORT = 8, /* length of a short MachineID (tests/compatibility.md 6) */
        COUNTS_PER_STEP = 8,  /* counting this many assignments adds 1 to Cluster.n_work */
};

/* Conflicts and ports that keep any unit with them off every machine of a pool. */
typedef struct Excluded {
        HashNode node;
        char key[]; /* the globs, and a hash of the ports */
} Excluded;

/* A cached result of candidates_open(), for all units with the same Conflicts and ports. */
typedef struct Opening {
        HashNode node;
        uint32_t *ranks; /* owned */
        size_t n_ranks;
        char key[]; /* as in Excluded */
} Opening;

void candidates_init(Candidates *candidates, Cluster *cluster) {
        *candidates = (Candidates){ .cluster = cluster,
                                    .pools = hash_map_make(cluster->units.seed),
                                    .n_released = cluster->n_released };
}

void candidates_done(Candidates *candidates) {
        FOREACH_IN_MAP (CandidatesPool, pool, &candidates->pools, node) {
                hash_map_free_all(&pool->excluded);
                FOREACH_IN_MAP (Opening, opening, &pool->openings, node)
                        free(opening->ranks);
                hash_map_free_all(&pool->openings);
                free(pool->ranks);
                for (CandidatesTier tier = 0; tier < _TIER_MAX; tier++)
                        free(pool->rankings[tier]);
        }
        hash_map_free_all(&candidates->pools);
        candidates_init(candidates, candidates->cluster);
}

/* Pools */

static void count_missing(CandidatesPool *pool, const char *key) {
        size_t i = 0;

        while (i < pool->n_missing && !streq(pool->missing[i].key, key))
                i++;
        if (i == CANDIDATES_KEYS)
                return;
        if (i == pool->n_missing)
                pool->missing[pool->n_missing++] = (CandidatesMissing){ .key = key };
        pool->missing[i].n_machines++;
}

static void pool_add(CandidatesPool *pool, const ClusterMachine *machine,
                     const Requirements *requirements) {
        pool->ranks[pool->n_machines++] = machine->rank;
        if (machine->is_drained) {
                pool->n_drained++;
                return;
        }
        pool->n_full += requirements->memory_mib > memory_left_mib(machine, 0);
        pool->largest_mib = MAX(pool->largest_mib, machine->memory_mib);
}

/* Appends each string and a newline, which no value of [X-Fleet] has, and then an empty line:
 * different lists of strings give different keys. */
static int key_append_list(Buf *key, const StrList *strings) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < strings->n_items; i++)
                r = buf_append_string(key, strings->items[i]) ?: buf_append_string(key, "\n");
        return r ?: buf_append_string(key, "\n");
}

/* The key includes an instance's suffix. Units are placed in name order, so web@N.service and
 * web@N.timer alternate, and a shared ranking would have to recount its instances each time. */
static int pool_key(const ClusterUnit *unit, Buf *key) {
        const Requirements *requirements = unit->requirements;
        const char *suffix = unit->family ? strrchr(unit->name, '.') : "";
        int r = buf_append_string(key, suffix) ?: buf_append_string(key, "\n");

        if (r == 0 && requirements->memory_hint_mib > 0)
                r = buf_printf(key, "%" PRIu32 " %" PRIu32 "\n", requirements->memory_mib,
                               requirements->memory_hint_mib);
        if (r == 0)
                r = key_append_list(key, &requirements->spread);
        FOREACH_IN_ARRAY (const MetadataComparison, wanted, requirements->metadata,
                          requirements->n_metadata)
                if (r == 0)
                        r = buf_printf(key, "%s\n%s\n%s\n", wanted->key, comparison_sign(wanted),
                                       wanted->value);
        return r;
}

/* Returns NULL if out of memory. */
static CandidatesPool *pool_new(Candidates *candidates, const Requirements *requirements,
                                const char *key) {
        Cluster *cluster = candidates->cluster;
        _cleanup_(freep) uint32_t *ranks = malloc((cluster->n_present + 1) * sizeof(uint32_t));
        CandidatesPool *pool;

        if (candidates->n_bytes > CANDIDATES_MAX_BYTES)
                candidates_done(candidates);
        pool = ranks ? KEYED_ADD(&candidates->pools, CandidatesPool, key, key) : NULL;
        if (!pool)
                return NULL;

        pool->ranks = TAKE(ranks);
        candidates->n_bytes += cluster->n_present * sizeof(uint32_t);
        cluster_sort_machines(cluster);
        for (size_t i = 0; i < cluster->n_present; i++) {
                const ClusterMachine *machine = cluster->by_id[i];
                const char *unmet = metadata_unmet_key(&machine->merged, requirements);

                if (unmet)
                        count_missing(pool, unmet);
                else
                        pool_add(pool, machine, requirements);
        }
        return pool;
}

int candidates_pool(Candidates *candidates, const ClusterUnit *unit, CandidatesPool **ret_pool) {
        const ClusterUnit *last;

        if (candidates->n_released != candidates->cluster->n_released)
                candidates_done(candidates);
        last = candidates->last_unit;
        if (!last || last->requirements != unit->requirements || last->family != unit->family) {
                _cleanup_(buf_done) Buf key = buf_make(SIZE_MAX / 4);
                CandidatesPool *pool = NULL;

                if (pool_key(unit, &key) == 0)
                        pool = keyed_find(&candidates->pools, key.data)
                                       ?: pool_new(candidates, unit->requirements, key.data);
                if (!pool)
                        return -ENOMEM;
                candidates->last_pool = pool;
        }

        candidates->last_unit = unit;
        *ret_pool = candidates->last_pool;
        return 0;
}

/* Choosing */

static bool machine_is_better(const ClusterMachine *a, const ClusterMachine *b) {
        if (!b)
                return true;
        return a->n_wanted != b->n_wanted ? a->n_wanted < b->n_wanted : strcmp(a->id, b->id) < 0;
}

/* Creates the pool's ranking for the tier if needed, and counts the unit's fellow instances in it. */
static int pool_rank(Candidates *candidates, CandidatesPool *pool, CandidatesTier tier,
                     const ClusterUnit *unit) {
        if (!pool->rankings[tier]) {
                pool->rankings[tier] = ranking_new(candidates->cluster, pool->ranks,
                                                   pool->n_machines, &unit->requirements->spread);
                if (!pool->rankings[tier])
                        return -ENOMEM;
                candidates->n_bytes += ranking_bytes(candidates->cluster, pool->n_machines);
        }
        /* With MachineMetadata=hostname=%i, each instance has a pool of its own, and no choice. */
        ranking_count(pool->rankings[tier], pool->n_machines > 1 ? unit->family : NULL);
        return 0;
}

int candidates_ranking(Candidates *candidates, const ClusterUnit *unit, Ranking **ret_ranking) {
        const ClusterUnit *last = candidates->last_unit;
        Cluster *cluster = candidates->cluster;
        CandidatesPool *pool;
        int r;

        /* Account for the work of building the ranking, or of counting another template's instances. */
        if (!last || last->family != unit->family || candidates->n_released != cluster->n_released)
                cluster->n_work += (cluster->n_present +
                                    (unit->family ? unit->family->n_units : 0)) /
                                   COUNTS_PER_STEP;
        r = candidates_pool(candidates, unit, &pool);
        if (r == 0 && pool->n_machines > 1)
                r = pool_rank(candidates, pool, TIER_ANY, unit);
        if (r == 0)
                *ret_ranking = pool->rankings[TIER_ANY];
        return r;
}

/* The result is the same for all units of a pool, and a machine that has left a tier never returns. */
static bool is_in_tier(const CandidatesPool *pool, CandidatesTier tier,
                       const Requirements *requirements, const ClusterMachine *machine) {
        const uint64_t hint_mib = requirements->memory_hint_mib;

        if (machine->is_drained || requirements->memory_mib > memory_left_mib(machine, 0))
                return false;
        if (tier == TIER_ROOMY)
                return memory_excess_mib(machine, machine->asked_mib + hint_mib) == 0;
        return tier == TIER_ANY || machine->memory_mib >= hint_mib ||
               machine->memory_mib == pool->largest_mib;
}

static ClusterMachine *choose_ranked(Cluster *cluster, const CandidatesPool *pool,
                                     CandidatesTier tier, const ClusterUnit *unit,
                                     bool avoids_same_data) {
        Ranking *ranking = pool->rankings[tier];
        ClusterMachine *machine;

        while ((machine = ranking_first(ranking))) {
                if (!is_in_tier(pool, tier, unit->requirements, machine)) {
                        cluster->n_work++;
                        ranking_drop(ranking, machine);
                } else if (fit_holds_in_pool(cluster, unit, machine) &&
                           !(avoids_same_data && rename_has_same_data(unit, machine)))
                        break;
                else
                        ranking_skip(ranking, machine);
        }
        ranking_unskip_all(ranking);
        return machine;
}

static bool is_blocked(const Cluster *cluster, const ClusterUnit *unit,
                       const ClusterMachine *machine) {
        FOREACH_IN_LIST (const ClusterAssignment, assignment, &machine->assignments, machine_node)
                if (fit_blocks_all_alike(cluster, assignment, unit))
                        return true;
        return false;
}

/* Called when a unit fits nowhere. If its Conflicts and ports exclude every machine that is neither
 * drained nor full, remembers them: no other unit with the same ones needs to search, since during
 * the pool's life machines only get fuller. */
static int remember_excluded(const Candidates *candidates, CandidatesPool *pool,
                             const ClusterUnit *unit, const char *key) {
        for (size_t i = 0; i < pool->n_machines; i++) {
                const ClusterMachine *machine = candidates->cluster->by_id[pool->ranks[i]];

                if (is_in_tier(pool, TIER_ANY, unit->requirements, machine) &&
                    !is_blocked(candidates->cluster, unit, machine))
                        return 0;
        }

        return KEYED_ADD(&pool->excluded, Excluded, key, key) ? 0 : -ENOMEM;
}

static bool is_in_pair(const Cluster *cluster, const ClusterUnit *unit) {
        QuadletName room;
        const ClusterUnit *service = cluster_find_unit(cluster, quadlet_service(unit->name, &room));

        return unit->extra->activated || (service && !list_is_empty(&service->extra->activators));
}

/* Leaves the key empty if the unit has neither Conflicts nor ports. */
static int excluded_key(const Cluster *cluster, const ClusterUnit *unit, Buf *key) {
        const Requirements *requirements = unit->requirements;
        const Ports *ports = &requirements->ports;
        char hash[UNIT_HASH_BYTES];
        int r = 0;

        if (requirements->conflicts.n_items > 0)
                r = key_append_list(key, &requirements->conflicts);
        if (r < 0 || !fit_needs_ports(cluster, unit) || requirements->replaces.n_items > 0)
                return r;
        unit_text_hash(ports->ranges, ports->n_ranges * sizeof(PortRange), hash);
        /* A socket and its service do not exclude each other, so their result is valid for no other
         * unit: add the unit's name to the key. */
        return buf_printf(key, "%s %d %s", hash, cluster->avoids_idle_ports,
                          is_in_pair(cluster, unit) ? unit->name : "");
}

static int choose_in_pool(Candidates *candidates, const ClusterUnit *unit, bool avoids_same_data,
                          ClusterMachine **ret_machine) {
        _cleanup_(buf_done) Buf key = buf_make(SIZE_MAX / 4);
        CandidatesTier tier = unit->requirements->memory_hint_mib > 0 ? TIER_ROOMY : TIER_ANY;
        CandidatesPool *pool;
        int r = candidates_pool(candidates, unit, &pool);

        if (r < 0 || pool->n_machines == 0)
                return r;
        r = excluded_key(candidates->cluster, unit, &key);
        if (r < 0 || (key.data && hash_map_get(&pool->excluded, key.data)))
                return r;

        for (; tier < _TIER_MAX; tier++) {
                r = pool_rank(candidates, pool, tier, unit);
                if (r < 0)
                        return r;
                *ret_machine = choose_ranked(candidates->cluster, pool, tier, unit,
                                             avoids_same_data);
                if (*ret_machine)
                        return 0;
        }
        return key.data ? remember_excluded(candidates, pool, unit, key.data) : 0;
}

/* Two servers on one folder destroy it. A unit that is meant to share data names the machine or its
 * peer, so any other unit gets such a machine last. */
static int choose_freely(Candidates *candidates, const ClusterUnit *unit,
                         ClusterMachine **ret_machine) {
        if (unit->file->has_local_data) {
                const int r = choose_in_pool(candidates, unit, true, ret_machine);

                if (r < 0 || *ret_machine)
                        return r;
        }
        return choose_in_pool(candidates, unit, false, ret_machine);
}

/* Chooses among the machines of `peer`, which the unit follows. Only a global peer has several. */
static ClusterMachine *choose_among_peers(Cluster *cluster, const ClusterUnit *unit,
                                          const ClusterUnit *peer) {
        ClusterMachine *best = NULL;

        FOREACH_IN_LIST (ClusterAssignment, assignment, &peer->assignments, unit_node) {
                ClusterMachine *machine = assignment->machine;

                if (machine_is_better(machine, best) && fit_holds(cluster, unit, machine))
                        best = machine;
        }
        return best;
}

static bool id_is_before(const void *machine, const void *id) {
        return strcmp((*(ClusterMachine *const *)machine)->id, id) < 0;
}

void candidates_named(Candidates *candidates, const char *machine_id, size_t *ret_first,
                      size_t *ret_n) {
        Cluster *cluster = candidates->cluster;
        bool is_short = strlen(machine_id) == MACHINE_ID_SHORT;
        size_t first, end;

        cluster_sort_machines(cluster);
        first = end = sorted_position(machine_id, cluster->by_id, cluster->n_present,
                                      sizeof(ClusterMachine *), id_is_before);
        while (end < cluster->n_present &&
               (is_short ? strncmp(cluster->by_id[end]->id, machine_id, MACHINE_ID_SHORT) == 0
                         : streq(cluster->by_id[end]->id, machine_id)))
                end++;
        *ret_first = first;
        *ret_n = end - first;
}

static ClusterMachine *choose_named(Candidates *candidates, const ClusterUnit *unit,
                                    const char *id) {
        Cluster *cluster = candidates->cluster;
        ClusterMachine *best = NULL;
        size_t first, n;

        candidates_named(candidates, id, &first, &n);
        for (size_t i = first; i < first + n; i++)
                if (machine_is_better(cluster->by_id[i], best) &&
                    fit_holds(cluster, unit, cluster->by_id[i]))
                        best = cluster->by_id[i];
        return best;
}

static const ClusterUnit *first_peer(const ClusterUnit *unit) {
        FOREACH_IN_LIST (ClusterLink, link, &unit->extra->follows, companion_node)
                if (link->peer != unit)
                        return link->peer;
        return NULL;
}

int candidates_choose(Candidates *candidates, const ClusterUnit *unit,
                      ClusterMachine **ret_machine) {
        Cluster *cluster = candidates->cluster;
        const ClusterUnit *peer = first_peer(unit);
        const char *only = affinity_of(unit).machine ?: unit->requirements->machine_id;

        *ret_machine = NULL;
        if (cluster->n_present == 0)
                return 0;
        /* Instances that follow a global unit use the pool, so that they are spread. */
        if (peer && !(unit->family && cluster_unit_is_global(peer)))
                *ret_machine = choose_among_peers(cluster, unit, peer);
        else if (only)
                *ret_machine = choose_named(candidates, unit, only);
        else
                return choose_freely(candidates, unit, ret_machine);
        return 0;
}

/* Machines on which room can be made */

/* Will the assignment stay for as long as the pools exist? layout_find() never moves such a unit. */
static bool is_fixed(const ClusterAssignment *assignment) {
        const ClusterUnit *unit = assignment->unit;

        if (!unit->requirements)
                return false;
        return unit->requirements->global || (assignment->is_stored && unit->n_assignments == 1);
}

/* Would the machine have room for the unit if all assignments that are not fixed were gone? */
static bool is_open(Cluster *cluster, const ClusterUnit *unit, const ClusterMachine *machine) {
        uint64_t movable_mib = 0;

        FOREACH_IN_LIST (const ClusterAssignment, assignment, &machine->assignments, machine_node) {
                cluster->n_work++;
                if (!assignment->is_wanted)
                        continue;
                if (!is_fixed(assignment))
                        movable_mib += assignment->wanted.memory_mib;
                else if (fit_blocks_all_alike(cluster, assignment, unit))
                        return false;
        }
        return unit->requirements->memory_mib <= memory_left_mib(machine, movable_mib);
}

/* Returns NULL if out of memory. */
static Opening *opening_new(Candidates *candidates, CandidatesPool *pool, const ClusterUnit *unit,
                            const char *key) {
        _cleanup_(freep) uint32_t *ranks = malloc((pool->n_machines + 1) * sizeof(uint32_t));
        Opening *opening = ranks ? KEYED_ADD(&pool->openings, Opening, key, key) : NULL;
        Cluster *cluster = candidates->cluster;

        if (!opening)
                return NULL;

        opening->ranks = TAKE(ranks);
        candidates->n_bytes += pool->n_machines * sizeof(uint32_t);
        for (size_t i = 0; i < pool->n_machines; i++)
                if (is_open(cluster, unit, cluster->by_id[pool->ranks[i]]))
                        opening->ranks[opening->n_ranks++] = pool->ranks[i];
        return opening;
}

int candidates_open(Candidates *candidates, const ClusterUnit *unit, const uint32_t **ret_ranks,
                    size_t *ret_n_ranks) {
        _cleanup_(buf_done) Buf buf = buf_make(SIZE_MAX / 4);
        const Opening *opening;
        CandidatesPool *pool;
        const char *key;

        if (candidates->n_bytes > CANDIDATES_MAX_BYTES)
                candidates_done(candidates);
        if (candidates_pool(candidates, unit, &pool) < 0 ||
            excluded_key(candidates->cluster, unit, &buf) < 0)
                return -ENOMEM;

        key = buf.data ?: "";
        opening = keyed_find(&pool->openings, key) ?: opening_new(candidates, pool, unit, key);
        if (!opening)
                return -ENOMEM;
        *ret_ranks = opening->ranks;
        *ret_n_ranks = opening->n_ranks;
        return 0;
}
