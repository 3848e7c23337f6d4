/* SPDX-License-Identifier: Apache-2.0 */

/* The search for a layout, i.e. moves that make room for a unit. Units are placed one by one, in order
 * of their names, so a unit may take the only machine that a later one can use. Units that MachineOf
 * keeps together form a block, which goes to one machine. The search puts the block of the unit that
 * found no room on a machine, lifts the blocks that are in its way off that machine, and then finds
 * machines for those, starting with the block that has the fewest to choose from. A placed block stays
 * where it is until the search backtracks. So the search touches only what is near the problem; and
 * because it can try every choice, it finds a layout if there is one.
 *
 * Trying every choice takes long. Usually the units in question may not share a machine at all, and
 * then no machine needs to be tried twice. So a first, quick search tries each machine once; the second
 * is thorough. Both stop when their steps are used up.
 *
 * Thousands of units may wait for room that running units have taken. Each of them searches again
 * whenever a machine changes, so the machines on which no move can help are ruled out once for all
 * similar units (candidates_open()).
 *
 * Running units are not moved. A unit whose assignment is in the store stays, and so do the units that
 * it follows, and units that their missing machine keeps (engine/failure/eviction-pause.h). A running
 * unit that is pushed off by Replaces never displaces the unit that replaces it.
 *
 * A unit that does not run yet is pushed off only if it gets another machine. So units that follow each
 * other and have Replaces may find no layout now, and find one at their next attempt, once the units
 * that they replace are stored. Both plans obey the rules.
 *
 * The search changes nothing in the view but `ClusterUnit.block`, which it clears again. */

#include <sys/param.h>

#include "engine/schedule/fit.h"
#include "engine/schedule/placement.h"
#include "engine/view/cluster-wanted.h"
#include "engine/view/memory.h"
#include "lib/base/collections/array.h"

enum {
        BLOCKS_MAX = 128,      /* most blocks that one search holds at a time */
        BLOCK_UNITS_MAX = 256, /* units of one block */
};

#define NOT_COUNTED SIZE_MAX

typedef struct LayoutBlock LayoutBlock;

/* Units that must be on one machine. */
struct LayoutBlock {
        size_t n_units;
        uint64_t memory_mib;          /* the sum of its units' Memory= */
        const ClusterUnit *narrowest; /* see block_narrowest() */
        size_t n_allowed;             /* how many machines suit all its units, or NOT_COUNTED */
        uint32_t *domain; /* owned: ranks of the suitable machines on which room can be made */
        size_t n_domain;
        ClusterMachine *machine; /* where the search has put it; NULL while it has no machine */
        ClusterUnit *units[];    /* by name; has room for BLOCK_UNITS_MAX */
};

/* A machine for a block, and how many units must be lifted from it. */
typedef struct Option {
        ClusterMachine *machine;
        size_t n_blockers;
} Option;

typedef struct Layout {
        Candidates *candidates; /* borrowed */
        Cluster *cluster;       /* borrowed */
        LayoutBlock *blocks[BLOCKS_MAX];
        size_t n_blocks;
        size_t n_steps;      /* steps that the search has left */
        uint8_t *is_visited; /* owned: by rank, was it tried? NULL in the thorough search */
} Layout;

static bool runs(const ClusterUnit *unit) {
        FOREACH_IN_LIST (ClusterAssignment, assignment, &unit->assignments, unit_node)
                if (assignment->is_stored)
                        return true;
        return false;
}

/* Is the unit planned for a machine, but its assignment not yet written to the store? */
static bool is_movable(const ClusterUnit *unit) {
        const ClusterAssignment *assignment;

        if (!fit_is_placeable(unit) || unit->requirements->global)
                return false;
        assignment = cluster_present_assignment(unit);
        return assignment && !assignment->is_stored;
}

/* Does a missing machine keep the unit? */
static bool is_retained(const ClusterUnit *unit) {
        FOREACH_IN_LIST (const ClusterAssignment, assignment, &unit->assignments, unit_node)
                if (assignment->is_wanted && !assignment->machine->is_present &&
                    (assignment->machine->is_retained || cluster_awaits_update(assignment)))
                        return true;
        return false;
}

/* Blocks */

static LayoutBlock *block_free(LayoutBlock *block) {
        if (!block)
                return NULL;
        for (size_t i = 0; i < block->n_units; i++)
                block->units[i]->block = NULL;
        free(block->domain);
        free(block);
        return NULL;
}
DEFINE_CLEANUP(LayoutBlock, block_free)

/* Returns false if the block is full. */
static bool block_add(LayoutBlock *block, ClusterUnit *unit) {
        if (block->n_units == BLOCK_UNITS_MAX)
                return false;
        unit->block = block;
        block->memory_mib += unit->requirements->memory_mib;
        block->units[block->n_units++] = unit;
        return true;
}

/* Adds the units that this one's MachineOf names. Returns false if they cannot be in one block. */
static bool block_add_peers(LayoutBlock *block, const ClusterUnit *unit) {
        FOREACH_IN_LIST (ClusterLink, link, &unit->extra->follows, companion_node) {
                ClusterUnit *peer = link->peer;
                bool is_placed = cluster_present_assignment(peer);

                if (peer->block == block)
                        continue;
                if (peer->block || !fit_is_placeable(peer))
                        return false;
                /* Global, running and retained peers cannot move: the block goes to their machine. */
                if (peer->requirements->global ||
                    (is_placed ? !is_movable(peer) : is_retained(peer)))
                        continue;
                if (!block_add(block, peer))
                        return false;
        }
        return true;
}

/* Adds the placed units whose MachineOf names this one. Returns false if one of them cannot
 * move. */
static bool block_add_companions(LayoutBlock *block, const ClusterUnit *unit) {
        if (!cluster_present_assignment(unit))
                return true;

        FOREACH_IN_LIST (ClusterLink, link, &unit->extra->companions, peer_node) {
                ClusterUnit *companion = link->companion;

                if (companion->block == block || !cluster_present_assignment(companion))
                        continue;
                if (companion->block || !is_movable(companion) || !block_add(block, companion))
                        return false;
        }
        return true;
}

static bool exclude_each_other(Layout *layout, const ClusterUnit *a, const ClusterUnit *b) {
        layout->cluster->n_work++;
        return fit_keeps_off(layout->cluster, a, b) != MISFIT_NONE ||
               fit_keeps_off(layout->cluster, b, a) != MISFIT_NONE;
}

/* Fills the block. Returns whether its units can share a machine at all. */
static bool block_gather(Layout *layout, LayoutBlock *block, ClusterUnit *unit) {
        (void)block_add(block, unit);
        for (size_t i = 0; i < block->n_units; i++)
                if (!block_add_peers(block, block->units[i]) ||
                    !block_add_companions(block, block->units[i]))
                        return false;

        ARRAY_SORT(block->units, block->n_units, cluster_compare_units);
        for (size_t i = 0; i < block->n_units; i++)
                for (size_t k = 0; k < i; k++)
                        if (exclude_each_other(layout, block->units[i], block->units[k]))
                                return false;
        return true;
}

static bool block_is_allowed(const LayoutBlock *block, const ClusterMachine *machine) {
        for (size_t i = 0; i < block->n_units; i++) {
                const ClusterUnit *unit = block->units[i];

                if (!fit_allows(unit, machine))
                        return false;
                FOREACH_IN_LIST (ClusterLink, link, &unit->extra->follows, companion_node)
                        if (link->peer->block != block && !fit_is_on(link->peer, machine))
                                return false;
        }
        return true;
}

/* The unit of the block that allows the fewest machines: one with MachineID, or the one with the
 * smallest pool. NULL if out of memory. */
static const ClusterUnit *block_narrowest(Layout *layout, const LayoutBlock *block) {
        const ClusterUnit *narrowest = NULL;
        size_t n_least = SIZE_MAX;

        for (size_t i = 0; i < block->n_units; i++) {
                const ClusterUnit *unit = block->units[i];
                CandidatesPool *pool;

                if (unit->requirements->machine_id)
                        return unit;
                if (candidates_pool(layout->candidates, unit, &pool) < 0)
                        return NULL;
                if (pool->n_machines < n_least) {
                        narrowest = unit;
                        n_least = pool->n_machines;
                }
        }
        return narrowest;
}

/* Lists the machines to try in `domain`. MachineID gives one, or a few that share a short ID. */
static int block_find_domain(Layout *layout, LayoutBlock *block) {
        const uint32_t *ranks = NULL;
        const char *machine_id;
        size_t first = 0, n;

        block->narrowest = block_narrowest(layout, block);
        if (!block->narrowest)
                return -ENOMEM;

        machine_id = block->narrowest->requirements->machine_id;
        if (machine_id)
                candidates_named(layout->candidates, machine_id, &first, &n);
        else if (candidates_open(layout->candidates, block->narrowest, &ranks, &n) < 0)
                return -ENOMEM;

        block->domain = malloc((n + 1) * sizeof(uint32_t));
        if (!block->domain)
                return -ENOMEM;
        for (size_t i = 0; i < n; i++) {
                const uint32_t rank = machine_id ? (uint32_t)(first + i) : ranks[i];

                if (block_is_allowed(block, layout->cluster->by_id[rank]))
                        block->domain[block->n_domain++] = rank;
        }
        if (machine_id)
                block->n_allowed = block->n_domain;
        return 0;
}

/* Sets `n_allowed`. That takes a walk over the whole pool, so it is done only when needed. */
static int block_count_allowed(Layout *layout, LayoutBlock *block) {
        CandidatesPool *pool;

        if (block->n_allowed != NOT_COUNTED)
                return 0;
        if (candidates_pool(layout->candidates, block->narrowest, &pool) < 0)
                return -ENOMEM;

        block->n_allowed = 0;
        for (size_t i = 0; i < pool->n_machines; i++)
                block->n_allowed += block_is_allowed(block, layout->cluster->by_id[pool->ranks[i]]);
        return 0;
}

/* Adds the unit's block to the search, without a machine. Returns 1, 0 if impossible, or -ENOMEM. */
static int layout_lift(Layout *layout, ClusterUnit *unit) {
        _cleanup_(block_freep) LayoutBlock *block = NULL;

        if (layout->n_blocks == BLOCKS_MAX)
                return 0;

        block = malloc(sizeof(*block) + BLOCK_UNITS_MAX * sizeof(ClusterUnit *));
        if (!block)
                return -ENOMEM;
        *block = (LayoutBlock){ .n_allowed = NOT_COUNTED };
        if (!block_gather(layout, block, unit))
                return 0;
        if (block_find_domain(layout, block) < 0)
                return -ENOMEM;

        layout->blocks[layout->n_blocks++] = TAKE(block);
        return 1;
}

static void layout_put_back(Layout *layout, size_t n_blocks) {
        while (layout->n_blocks > n_blocks)
                block_free(layout->blocks[--layout->n_blocks]);
}

/* Obstacles */

/* Is there a block on the machine, put there by this search, that conflicts with this one? */
static bool is_taken(Layout *layout, const LayoutBlock *block, const ClusterMachine *machine) {
        for (size_t i = 0; i < layout->n_blocks; i++) {
                const LayoutBlock *other = layout->blocks[i];

                if (other == block || other->machine != machine)
                        continue;
                for (size_t a = 0; a < block->n_units; a++)
                        for (size_t b = 0; b < other->n_units; b++)
                                if (exclude_each_other(layout, block->units[a], other->units[b]))
                                        return true;
        }
        return false;
}

typedef enum Obstacle {
        OBSTACLE_NONE,
        OBSTACLE_LIFT, /* in the way, but can be lifted */
        OBSTACLE_STAY, /* in the way, and cannot be lifted */
} Obstacle;

static Obstacle obstacle_between(Layout *layout, const ClusterUnit *unit,
                                 const ClusterUnit *other) {
        MisfitKind kind = fit_keeps_off(layout->cluster, other, unit);

        layout->cluster->n_work++;
        if (kind == MISFIT_NONE) {
                /* If `unit` would push `other` off, lift `other` to find its new machine now, unless it
                 * runs. */
                return is_movable(other) && fit_keeps_off(layout->cluster, unit, other)
                               ? OBSTACLE_LIFT
                               : OBSTACLE_NONE;
        }
        if (!is_movable(other) || (kind == MISFIT_REPLACED && runs(unit)))
                return OBSTACLE_STAY;
        return OBSTACLE_LIFT;
}

/* The worst obstacle that the other unit is to any unit of the block. */
static Obstacle block_obstacle(Layout *layout, const LayoutBlock *block, const ClusterUnit *other) {
        Obstacle worst = OBSTACLE_NONE;

        if (other->block || !other->requirements)
                return OBSTACLE_NONE;
        for (size_t i = 0; i < block->n_units && worst != OBSTACLE_STAY; i++) {
                Obstacle obstacle = obstacle_between(layout, block->units[i], other);

                worst = MAX(worst, obstacle);
        }
        return worst;
}

/* Would lifting this assignment's unit give memory back? */
static bool frees_memory(const ClusterAssignment *assignment) {
        return assignment->is_wanted && assignment->wanted.memory_mib > 0 &&
               !assignment->unit->block && is_movable(assignment->unit);
}

/* Does the machine lack memory for the block? With OBSTACLE_LIFT, all movable units that have memory
 * there are lifted. The thorough search may put some of them on this machine again. */
static Obstacle memory_obstacle(const Layout *layout, const LayoutBlock *block,
                                const ClusterMachine *machine) {
        uint64_t wanted_mib = block->memory_mib, lifted_mib = 0, liftable_mib = 0;

        if (wanted_mib == 0)
                return OBSTACLE_NONE;

        for (size_t i = 0; i < layout->n_blocks; i++)
                if (layout->blocks[i] != block && layout->blocks[i]->machine == machine)
                        wanted_mib += layout->blocks[i]->memory_mib;
        FOREACH_IN_LIST (const ClusterAssignment, assignment, &machine->assignments, machine_node) {
                if (assignment->is_wanted && assignment->unit->block)
                        lifted_mib += assignment->wanted.memory_mib;
                else if (frees_memory(assignment))
                        liftable_mib += assignment->wanted.memory_mib;
        }
        if (wanted_mib <= memory_left_mib(machine, lifted_mib))
                return OBSTACLE_NONE;
        return wanted_mib <= memory_left_mib(machine, lifted_mib + liftable_mib) ? OBSTACLE_LIFT
                                                                                 : OBSTACLE_STAY;
}

/* Can the block go on the machine once some units are lifted off it? Counts those obstacles. */
static bool block_fits(Layout *layout, const LayoutBlock *block, const ClusterMachine *machine,
                       size_t *ret_n_blockers) {
        const Obstacle memory = memory_obstacle(layout, block, machine);
        size_t n_blockers = memory == OBSTACLE_LIFT;

        if (memory == OBSTACLE_STAY || is_taken(layout, block, machine))
                return false;

        FOREACH_IN_LIST (const ClusterAssignment, assignment, &machine->assignments, machine_node) {
                Obstacle obstacle = assignment->is_wanted
                                            ? block_obstacle(layout, block, assignment->unit)
                                            : OBSTACLE_NONE;

                if (obstacle == OBSTACLE_STAY)
                        return false;
                n_blockers += obstacle == OBSTACLE_LIFT;
        }
        *ret_n_blockers = n_blockers;
        return true;
}

/* Lifts the units in the way of the block on its machine. Returns 1, 0 or -ENOMEM, as layout_lift()
 * does. */
static int layout_lift_blockers(Layout *layout, const LayoutBlock *block) {
        const bool needs_memory = memory_obstacle(layout, block, block->machine) == OBSTACLE_LIFT;
        int r = 1;

        FOREACH_IN_LIST (ClusterAssignment, assignment, &block->machine->assignments,
                         machine_node) {
                if ((needs_memory && frees_memory(assignment)) ||
                    (assignment->is_wanted &&
                     block_obstacle(layout, block, assignment->unit) == OBSTACLE_LIFT))
                        r = layout_lift(layout, assignment->unit);
                if (r <= 0)
                        break;
        }
        return r;
}

/* The search */

static int compare_options(const void *a, const void *b) {
        const Option *x = a, *y = b;

        if (x->n_blockers != y->n_blockers)
                return x->n_blockers < y->n_blockers ? -1 : 1;
        if (x->machine->n_wanted != y->machine->n_wanted)
                return x->machine->n_wanted < y->machine->n_wanted ? -1 : 1;
        return x->machine->rank < y->machine->rank ? -1 : x->machine->rank > y->machine->rank;
}

/* Fills in the machines that the block can go on, best first. Returns their number. */
static size_t block_options(Layout *layout, const LayoutBlock *block, Option *options) {
        size_t n = 0;

        for (size_t i = 0; i < block->n_domain && layout->n_steps > 0; i++) {
                ClusterMachine *machine = layout->cluster->by_id[block->domain[i]];

                if (layout->is_visited && layout->is_visited[machine->rank])
                        continue;
                layout->n_steps--;
                if (block_fits(layout, block, machine, &options[n].n_blockers))
                        options[n++].machine = machine;
        }
        ARRAY_SORT(options, n, compare_options);
        return n;
}

static bool block_is_before(const LayoutBlock *a, const LayoutBlock *b) {
        if (a->n_allowed != b->n_allowed)
                return a->n_allowed < b->n_allowed;
        return strcmp(a->units[0]->name, b->units[0]->name) < 0;
}

/* Picks the lifted block that is allowed on the fewest machines, the first by name among equals;
 * NULL if none is lifted. Returns 0 or -ENOMEM. */
static int layout_pick(Layout *layout, LayoutBlock **ret_block) {
        LayoutBlock *picked = NULL;

        for (size_t i = 0; i < layout->n_blocks; i++) {
                LayoutBlock *block = layout->blocks[i];

                if (block->machine)
                        continue;
                if (picked && (block_count_allowed(layout, picked) < 0 ||
                               block_count_allowed(layout, block) < 0))
                        return -ENOMEM;
                if (!picked || block_is_before(block, picked))
                        picked = block;
        }
        *ret_block = picked;
        return 0;
}

/* Finds a machine for every lifted block. Returns 1, 0 if there is no way, or -ENOMEM. At most
 * BLOCKS_MAX calls deep, since each places one more block. */
static int layout_solve(Layout *layout) {
        _cleanup_(freep) Option *options = NULL;
        size_t n, n_blocks = layout->n_blocks;
        LayoutBlock *block;

        if (layout_pick(layout, &block) < 0)
                return -ENOMEM;
        if (!block)
                return 1;
        options = malloc((block->n_domain + 1) * sizeof(*options));
        if (!options)
                return -ENOMEM;

        n = block_options(layout, block, options);
        for (size_t i = 0; i < n && layout->n_steps > 0; i++) {
                int r;

                if (layout->is_visited && layout->is_visited[options[i].machine->rank])
                        continue;
                if (layout->is_visited && options[i].n_blockers > 0)
                        layout->is_visited[options[i].machine->rank] = 1;
                block->machine = options[i].machine;
                r = layout_lift_blockers(layout, block);
                if (r > 0)
                        r = layout_solve(layout);
                if (r != 0)
                        return r;
                layout_put_back(layout, n_blocks);
                block->machine = NULL;
        }
        return 0;
}

/* One search. Returns 1 with the moves appended, 0 if it found none, or -ENOMEM. */
static int layout_search(Layout *layout, ClusterUnit *unit, LayoutMove **moves, size_t *n_moves) {
        int r = layout_lift(layout, unit);

        if (r > 0)
                r = layout_solve(layout);
        for (size_t i = 0; r > 0 && i < layout->n_blocks; i++) {
                const LayoutBlock *block = layout->blocks[i];

                if (ARRAY_RESERVE(*moves, *n_moves + block->n_units) < 0)
                        r = -ENOMEM;
                for (size_t k = 0; r > 0 && k < block->n_units; k++)
                        (*moves)[(*n_moves)++] = (LayoutMove){ block->units[k], block->machine };
        }
        layout_put_back(layout, 0);
        return r;
}

int layout_find(Candidates *candidates, ClusterUnit *unit, size_t *io_steps, LayoutMove **ret_moves,
                size_t *ret_n_moves) {
        Cluster *cluster = candidates->cluster;
        size_t n_steps = MIN(*io_steps, LAYOUT_STEPS_MAX);
        Layout layout = { .candidates = candidates, .cluster = cluster, .n_steps = n_steps / 2 };
        _cleanup_(freep) uint8_t *is_visited = NULL;
        int r;

        *ret_moves = NULL;
        *ret_n_moves = 0;
        if (n_steps == 0)
                return 0;

        is_visited = calloc(cluster->n_present + 1, 1);
        if (!is_visited)
                return -ENOMEM;

        cluster_sort_machines(cluster);
        layout.is_visited = is_visited;
        r = layout_search(&layout, unit, ret_moves, ret_n_moves);

        layout.is_visited = NULL;
        layout.n_steps += n_steps - n_steps / 2;
        if (r == 0)
                r = layout_search(&layout, unit, ret_moves, ret_n_moves);
        *io_steps -= n_steps - layout.n_steps;
        return r < 0 ? r : 0;
}
