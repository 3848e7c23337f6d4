/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* How the units of each machine depend on each other, as their states report it from systemd. Pure. */

#include "lib/base/collections/hash-map.h"
#include "lib/base/collections/strlist.h"
#include "lib/model/entity/entity.h"

/* The dependencies between the units of each machine. A zeroed graph is empty. */
typedef struct Graph {
        HashMap nodes;
        size_t n_searches;
} Graph;

/* Which dependencies a search follows. */
typedef enum GraphEdges {
        GRAPH_NEEDS, /* only dependencies along which systemd propagates a restart */
        GRAPH_ALL,   /* also dependencies that only order */
} GraphEdges;

/* Make the graph of these states. It borrows nothing from them. */
void graph_make(const Page *states, Graph *ret_graph);

/* Add a dependency that systemd does not know: the copy needs this unit of its machine. */
void graph_add_need(Graph *graph, const UnitState *copy, const char *needed);

/* Free everything. */
void graph_done(Graph *graph);

/* Append the units that this one depends on, directly or through others; each once. */
void graph_list_earlier(Graph *graph, const char *machine, const char *name, GraphEdges edges,
                        StrList *ret_names);
