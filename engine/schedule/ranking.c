/* SPDX-License-Identifier: Apache-2.0 */

/* A ranking is a tournament: a binary tree whose leaves are the machines, in which each domain is a
 * subtree. All criteria are fields of one number, the score, and the lowest score wins:
 *
 *   skipped | overdue | instances by key 1 | by key 2 | by key 3 | on the machine | load | rank
 *
 * A node has the better score of its two children. If it is the root of a domain, it adds the instances
 * below it in that domain's field. So a new instance changes a single path of the tree, although it
 * makes all machines of its rack less attractive.
 *
 * Loads also grow when units are placed without this ranking. A machine's score is corrected when the
 * machine comes first: a score may be too low, but never too high. */

#include "engine/schedule/ranking.h"

#include <assert.h>
#include <sys/param.h>

typedef Uint128 Score;

enum {
        /* A field holds two million instances of a template; beyond that the spread is uneven. */
        FIELD_BITS = 21,
        FIELD_LOAD = 1,
        FIELD_MACHINE = 2,
        FIELD_FIRST_KEY = FIELD_MACHINE + REQUIREMENTS_SPREAD_MAX,
        OVERDUE_BIT = 126,
        SKIPPED_BIT = 127,
        REPLAY_NODES = 16, /* roughly the nodes visited to count and uncount one instance */
        NO_NODE = 0,       /* nodes are numbered from 1 */
};

static_assert((FIELD_FIRST_KEY + 1) * FIELD_BITS <= OVERDUE_BIT, "a score has room for all keys");

typedef struct Node {
        Score best;
        Score weight; /* what each instance below it adds */
        uint32_t n_instances;
        uint32_t parent;
        uint32_t sibling;
        uint32_t skipped_before; /* of a leaf that was skipped: the previous such leaf */
} Node;

struct Ranking {
        const Cluster *cluster; /* borrowed */
        uint32_t *leaves; /* each machine's leaf by rank, or NO_NODE; allocated after `nodes` */
        const ClusterFamily *family; /* whose instances are counted, or NULL */
        const ListNode *counted;     /* the family's last assignment that was counted, or NULL */
        uint32_t last_skipped;
        uint32_t root; /* the last node */
        Node nodes[];
};

/* A machine with its values for the keys of Spread=. Used only while the tree is built. */
typedef struct Entrant {
        const char *values[REQUIREMENTS_SPREAD_MAX];
        uint32_t rank;
        uint32_t node; /* root of the subtree whose first leaf is this machine */
} Entrant;

static Score in_field(size_t number, size_t field) {
        return uint128_shift_left(number, (unsigned)field * FIELD_BITS);
}

static Score machine_score(const ClusterMachine *machine) {
        Score score = uint128_shift_left(machine->is_overdue, OVERDUE_BIT);

        score.low = in_field(machine->n_wanted, FIELD_LOAD).low | machine->rank;
        return score;
}

/* Adds the instances below a node. */
static Score with_instances(Score score, const Node *node) {
        return uint128_add(score, uint128_scale(node->weight, node->n_instances));
}

static ClusterMachine *score_machine(const Ranking *ranking, Score score) {
        return ranking->cluster->by_id[(size_t)(score.low % in_field(1, FIELD_LOAD).low)];
}

/* Building */

static int compare_values(const Entrant *a, const Entrant *b, size_t n_keys) {
        int c = 0;

        for (size_t i = 0; c == 0 && i < n_keys; i++)
                c = strcmp(a->values[i], b->values[i]);
        return c;
}

static int compare_entrants(const void *a, const void *b, void *n_keys) {
        return compare_values(a, b, *(size_t *)n_keys);
}

static uint32_t add_node(Ranking *ranking, Score best) {
        ranking->nodes[++ranking->root] = (Node){ .best = best };
        return ranking->root;
}

/* Joins the entrants' subtrees in pairs, until entrants[0].node is the root of them all. */
static void join(Ranking *ranking, Entrant *entrants, size_t n) {
        Node *nodes = ranking->nodes;

        for (size_t step = 1; step < n; step *= 2)
                for (size_t i = 0; i + step < n; i += 2 * step) {
                        uint32_t a = entrants[i].node, b = entrants[i + step].node;

                        entrants[i].node = add_node(ranking,
                                                    uint128_min(nodes[a].best, nodes[b].best));
                        nodes[a].parent = nodes[b].parent = entrants[i].node;
                        nodes[a].sibling = b;
                        nodes[b].sibling = a;
                }
}

/* Makes a domain of the entrants that agree in the first `n_keys` values, and leaves one entrant for
 * each domain. Returns their number. */
static size_t join_domains(Ranking *ranking, Entrant *entrants, size_t n, size_t n_keys) {
        size_t n_domains = 0;

        for (size_t first = 0, end = 0; first < n; first = end) {
                Node *root;

                while (end < n && compare_values(&entrants[first], &entrants[end], n_keys) == 0)
                        end++;
                join(ranking, entrants + first, end - first);
                root = &ranking->nodes[entrants[first].node];
                root->weight = uint128_add(root->weight, in_field(1, FIELD_FIRST_KEY + 1 - n_keys));
                entrants[n_domains++] = entrants[first];
        }
        return n_domains;
}

static void build(Ranking *ranking, Entrant *entrants, size_t n, size_t n_keys) {
        if (n_keys > 0)
                qsort_r(entrants, n, sizeof(*entrants), compare_entrants, &n_keys);
        for (size_t i = 0; i < n; i++) {
                uint32_t leaf = add_node(ranking,
                                         machine_score(ranking->cluster->by_id[entrants[i].rank]));

                ranking->nodes[leaf].weight = in_field(1, FIELD_MACHINE);
                ranking->leaves[entrants[i].rank] = entrants[i].node = leaf;
        }
        for (; n_keys > 0; n_keys--)
                n = join_domains(ranking, entrants, n, n_keys);
        join(ranking, entrants, n);
}

static Entrant entrant_of(const ClusterMachine *machine, char *const *keys, size_t n_keys) {
        Entrant entrant = { .rank = machine->rank };

        for (size_t i = 0; i < n_keys; i++)
                entrant.values[i] = metadata_get(&machine->merged, keys[i]) ?: "";
        return entrant;
}

size_t ranking_bytes(const Cluster *cluster, size_t n_machines) {
        return sizeof(Ranking) + 2 * n_machines * sizeof(Node) +
               cluster->n_present * sizeof(uint32_t);
}

Ranking *ranking_new(const Cluster *cluster, const uint32_t *ranks, size_t n_machines,
                     const StrList *spread) {
        _cleanup_(freep) Ranking *ranking = calloc(1, ranking_bytes(cluster, n_machines));
        _cleanup_(freep) Entrant *entrants = calloc(n_machines, sizeof(*entrants));
        size_t n_keys = MIN(spread->n_items, REQUIREMENTS_SPREAD_MAX);

        assert(n_machines > 0 && cluster->is_sorted);

        if (!ranking || !entrants)
                return NULL;
        ranking->cluster = cluster;
        ranking->leaves = (uint32_t *)(ranking->nodes + 2 * n_machines);

        for (size_t i = 0; i < n_machines; i++)
                entrants[i] = entrant_of(cluster->by_id[ranks[i]], spread->items, n_keys);
        build(ranking, entrants, n_machines, n_keys);
        return TAKE(ranking);
}

/* Updating scores */

/* Gives a leaf a new score and `n_more` more instances, and updates the nodes up to the root. */
static void replay(Ranking *ranking, uint32_t leaf, Score score, int n_more) {
        for (uint32_t i = leaf; i != NO_NODE; i = ranking->nodes[i].parent) {
                Node *node = &ranking->nodes[i];

                node->n_instances += (uint32_t)n_more;
                node->best = with_instances(score, node);
                score = uint128_min(node->best, ranking->nodes[node->sibling].best);
        }
}

/* Counts an assignment only on a present machine, where it is sure to stay. Returns whether it did. */
static bool count_assignment(Ranking *ranking, const ListNode *node, int n_more) {
        const ClusterMachine *machine = container_of(node, ClusterAssignment, family_node)->machine;

        if (machine->is_present)
                ranking_adjust(ranking, machine, n_more);
        return machine->is_present;
}

static const ListNode *assignment_after(const ClusterFamily *family, const ListNode *node) {
        return node ? list_next(&family->assignments, node) : list_first(&family->assignments);
}

static void forget_family(Ranking *ranking) {
        for (const ListNode *node = NULL; node != ranking->counted;) {
                node = assignment_after(ranking->family, node);
                (void)count_assignment(ranking, node, -1);
        }
        ranking->counted = NULL;
}

/* Recomputes all scores in one pass: the leaves come first, and each node before its parent. */
static void play_all(Ranking *ranking) {
        const uint32_t n_leaves = (ranking->root + 1) / 2;
        Node *nodes = ranking->nodes;

        for (uint32_t i = 1; i <= ranking->root; i++) {
                Node *node = &nodes[i];

                if (i <= n_leaves)
                        node->best = machine_score(score_machine(ranking, node->best));
                node->best = with_instances(node->best, node);
                if (node->parent != NO_NODE && node->sibling < i) {
                        nodes[node->parent].best = uint128_min(node->best,
                                                               nodes[node->sibling].best);
                        nodes[node->parent].n_instances = node->n_instances +
                                                          nodes[node->sibling].n_instances;
                }
        }
}

static void recount(Ranking *ranking, const ClusterFamily *family) {
        ranking->counted = NULL;
        for (uint32_t i = NO_NODE; i <= ranking->root; i++)
                ranking->nodes[i].n_instances = 0;
        FOREACH_IN_LIST (const ClusterAssignment, assignment, &family->assignments, family_node)
                if (assignment->machine->is_present) {
                        ranking->nodes[ranking->leaves[assignment->machine->rank]].n_instances++;
                        ranking->counted = &assignment->family_node;
                }
        play_all(ranking);
}

void ranking_count(Ranking *ranking, const ClusterFamily *family) {
        if (family != ranking->family && family && family->n_units * REPLAY_NODES > ranking->root)
                recount(ranking, family);
        else if (family != ranking->family)
                forget_family(ranking);
        ranking->family = family;
        if (!family)
                return;

        for (const ListNode *node = assignment_after(family, ranking->counted); node;
             node = assignment_after(family, node))
                if (count_assignment(ranking, node, 1))
                        ranking->counted = node;
}

ClusterMachine *ranking_first(Ranking *ranking) {
        for (;;) {
                Score best = ranking->nodes[ranking->root].best;
                ClusterMachine *machine = score_machine(ranking, best);
                uint32_t leaf = ranking->leaves[machine->rank];
                const Node *node = &ranking->nodes[leaf];

                if (!uint128_is_less(best, uint128_shift_left(1, SKIPPED_BIT)))
                        return NULL;
                if (uint128_equals(node->best, with_instances(machine_score(machine), node)))
                        return machine;
                replay(ranking, leaf, machine_score(machine), 0);
        }
}

void ranking_adjust(Ranking *ranking, const ClusterMachine *machine, int n_more) {
        replay(ranking, ranking->leaves[machine->rank], machine_score(machine), n_more);
}

RankingDensity ranking_density(const Ranking *ranking, const ClusterMachine *machine) {
        RankingDensity density = { 0 };

        for (uint32_t i = ranking->leaves[machine->rank]; i != NO_NODE;
             i = ranking->nodes[i].parent)
                density = with_instances(density, &ranking->nodes[i]);
        return density;
}

void ranking_drop(Ranking *ranking, const ClusterMachine *machine) {
        replay(ranking, ranking->leaves[machine->rank],
               uint128_add(uint128_shift_left(1, SKIPPED_BIT), machine_score(machine)), 0);
}

void ranking_skip(Ranking *ranking, const ClusterMachine *machine) {
        uint32_t leaf = ranking->leaves[machine->rank];

        ranking_drop(ranking, machine);
        ranking->nodes[leaf].skipped_before = ranking->last_skipped;
        ranking->last_skipped = leaf;
}

void ranking_unskip_all(Ranking *ranking) {
        for (uint32_t leaf = ranking->last_skipped; leaf != NO_NODE;
             leaf = ranking->nodes[leaf].skipped_before)
                replay(ranking, leaf,
                       machine_score(score_machine(ranking, ranking->nodes[leaf].best)), 0);
        ranking->last_skipped = NO_NODE;
}
