/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/rollout/graph.h"

#include "fleetctl/alloc/alloc.h"
#include "lib/base/collections/foreach.h"

typedef struct Node Node;

typedef struct Edge {
        Node *earlier;
        bool is_needed;
} Edge;

/* A unit on a machine. */
struct Node {
        HashNode node; /* first; by "MACHINE/UNIT" */
        Edge *edges;   /* owned array */
        size_t n_edges;
        size_t last_search; /* Graph.n_searches when it was last visited */
};

/* Finds the node, or adds it. */
static Node *node_get(Graph *graph, const char *machine, const char *name, size_t n_bytes) {
        _cleanup_(freep) char *key = xformat("%s/%.*s", machine, (int)n_bytes, name);
        HashNode *node = hash_map_get(&graph->nodes, key);

        return node ? container_of(node, Node, node)
                    : must_have(hash_map_put_new(&graph->nodes, key, sizeof(Node)));
}

/* Returns the node for the next space-separated name at `*cursor`, or NULL at the end. */
static Node *next_node(Graph *graph, const char *machine, const char **cursor) {
        const char *name = *cursor ? *cursor + strspn(*cursor, " ") : "";
        const size_t n_bytes = strcspn(name, " ");

        *cursor = name + n_bytes;
        return n_bytes > 0 ? node_get(graph, machine, name, n_bytes) : NULL;
}

static void add_state(Graph *graph, const UnitState *state) {
        const char *machine = state->machine_id;
        UnitRelations rest = state->relations;
        Node *own = node_get(graph, machine, state->name, strlen(state->name)), *other;

        while ((other = next_node(graph, machine, &rest.needs)))
                *XARRAY_APPEND(own->edges, own->n_edges) = (Edge){ other, .is_needed = true };
        while ((other = next_node(graph, machine, &rest.after)))
                *XARRAY_APPEND(own->edges, own->n_edges) = (Edge){ other };
        while ((other = next_node(graph, machine, &rest.before)))
                *XARRAY_APPEND(other->edges, other->n_edges) = (Edge){ own };
}

void graph_make(const Page *states, Graph *ret_graph) {
        FOREACH_IN_ARRAY (const UnitState, state, states->states, states->n_states)
                if (state->name && state->machine_id && unit_relations_any(&state->relations))
                        add_state(ret_graph, state);
}

void graph_add_need(Graph *graph, const UnitState *copy, const char *needed) {
        Node *own = node_get(graph, copy->machine_id, copy->name, strlen(copy->name));
        Node *other = node_get(graph, copy->machine_id, needed, strlen(needed));

        *XARRAY_APPEND(own->edges, own->n_edges) = (Edge){ other, .is_needed = true };
}

void graph_done(Graph *graph) {
        FOREACH_IN_MAP (Node, node, &graph->nodes, node)
                free(node->edges);
        hash_map_free_all(&graph->nodes);
}

static void visit(const Graph *graph, Node *node, GraphEdges edges, StrList *ret_names) {
        node->last_search = graph->n_searches;
        FOREACH_IN_ARRAY (const Edge, edge, node->edges, node->n_edges) {
                if (edge->earlier->last_search == graph->n_searches ||
                    (edges == GRAPH_NEEDS && !edge->is_needed))
                        continue;
                xstrlist_add(ret_names, strrchr(edge->earlier->node.key, '/') + 1);
                visit(graph, edge->earlier, edges, ret_names);
        }
}

void graph_list_earlier(Graph *graph, const char *machine, const char *name, GraphEdges edges,
                        StrList *ret_names) {
        graph->n_searches++;
        visit(graph, node_get(graph, machine, name, strlen(name)), edges, ret_names);
}
