/* SPDX-License-Identifier: Apache-2.0 */

/* Finds circles in the start order of units. A template has an edge to each of its instances, since any
 * of them may be the only one that runs. The search is breadth first, so it finds the shortest circle.
 * It may visit a unit twice: by a path without WaitFor=, and by one with it. */

#include "lib/base/buf.h"
#include "lib/base/collections/array.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/needs.h"
#include "lib/unit/options/wait-for.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/unit-name.h"

enum { STEPS_SHOWN_MAX = 8 };

typedef enum Link {
        LINK_WAIT_FOR,
        LINK_NEEDS,
        LINK_AFTER,
        LINK_BEFORE, /* reversed: the edge begins at the unit that Before= names */
        LINK_INSTANCE,
} Link;

typedef struct Node Node;

typedef struct Edge {
        Node *to;
        Link link;
} Edge;

/* How the search has reached a unit. */
typedef struct Visit {
        Node *node;
        const Node *origin; /* the unit at which that search began */
        struct Visit *before, *next_queued;
        Link link;
} Visit;

struct Node {
        HashNode node; /* must be first; in StartOrder.nodes, keyed by service name */
        char *name;    /* owned; NULL until the unit is added */
        Edge *edges;   /* owned array */
        size_t n_edges;
        Visit visits[2];      /* by a path without WaitFor=, and by a path with it */
        const Node *named_by; /* the last unit whose file has named this one, or NULL */
        Link named_as;        /* the kind of option in which `named_by` has named it */
        bool is_new;
        bool has_file;
};

/* For link_name(): the unit whose option is being read, and the kind of edge to add. */
typedef struct Linker {
        StartOrder *order;
        Node *from;
        Link link;
} Linker;

void start_order_done(StartOrder *order) {
        FOREACH_IN_MAP (Node, node, &order->nodes, node) {
                free(node->name);
                free(node->edges);
        }
        hash_map_free_all(&order->nodes);
        strlist_done(&order->named);
        *order = (StartOrder){ 0 };
}

static Node *node_find(const StartOrder *order, const char *name) {
        QuadletName room;

        return container_of_optional(hash_map_get(&order->nodes, quadlet_service(name, &room)),
                                     Node, node);
}

static Node *node_get(StartOrder *order, const char *name) {
        QuadletName room;

        return node_find(order, name)
                       ?: hash_map_put_new(&order->nodes, quadlet_service(name, &room),
                                           sizeof(Node));
}

static int add_edge(Node *from, Node *to, Link link) {
        if (!from || !to || ARRAY_RESERVE(from->edges, from->n_edges + 1) < 0)
                return -ENOMEM;
        from->edges[from->n_edges++] = (Edge){ to, link };
        return 0;
}

/* Does the name get an edge? Only WaitFor= links to templates and targets. Other orderings on targets
 * are left to systemd: nearly every unit is After= one of the machine's own targets. */
static bool counts(const char *name, Link link) {
        return unit_name_check(name, NULL) == 0 &&
               (link == LINK_WAIT_FOR ||
                (!streq(strrchr(name, '.'), ".target") && !unit_name_is_template(name)));
}

static int link_name(const char *name, void *userdata) {
        const Linker *linker = userdata;
        StartOrder *order = linker->order;
        const bool is_full = order->max_named_bytes > 0 &&
                             order->n_named_bytes > order->max_named_bytes;
        Node *to;

        if (!counts(name, linker->link))
                return 0;
        to = is_full ? node_find(order, name) : node_get(order, name);
        if (!to)
                return is_full ? 0 : -ENOMEM;
        if (to->named_by == linker->from && to->named_as == linker->link)
                return 0;
        if (!to->named_by && (!to->name || unit_name_is_template(name))) {
                if (strlist_add(&order->named, name) < 0)
                        return -ENOMEM;
                order->n_named_bytes += sizeof(Node) + 2 * strlen(name);
        }
        to->named_by = linker->from;
        to->named_as = linker->link;
        order->has_wait_for |= linker->link == LINK_WAIT_FOR;
        if (linker->link == LINK_BEFORE)
                return add_edge(to, linker->from, LINK_BEFORE);
        return add_edge(linker->from, to, linker->link);
}

static int add_file(StartOrder *order, Node *node, const UnitFile *file) {
        _cleanup_(strlist_done) StrList awaited = { 0 };
        const char *name = node->name;
        int r;

        if (!file || node->has_file)
                return 0;
        node->has_file = true;
        r = unit_visit_words(file, "Unit", "Before", name, link_name,
                             &(Linker){ order, node, LINK_BEFORE });
        if (r == 0)
                r = wait_for_read(file, name, &awaited);
        for (size_t i = 0; r == 0 && i < awaited.n_items; i++)
                r = link_name(awaited.items[i], &(Linker){ order, node, LINK_WAIT_FOR });
        if (r == 0)
                r = unit_visit_needed(file, name, link_name, &(Linker){ order, node, LINK_NEEDS });
        if (r == 0)
                r = unit_visit_words(file, "Unit", "After", name, link_name,
                                     &(Linker){ order, node, LINK_AFTER });
        return r;
}

int start_order_add(StartOrder *order, const char *name, const UnitFile *file, bool is_new) {
        _cleanup_(freep) char *template = NULL;
        Node *node = node_get(order, name);

        if (node && node->name)
                return add_file(order, node, file);
        if (!node || !(node->name = strdup(name)))
                return -ENOMEM;
        node->is_new = is_new;
        if (unit_name_is_instance(name) &&
            (unit_name_template(name, &template) < 0 ||
             add_edge(node_get(order, template), node, LINK_INSTANCE) < 0))
                return -ENOMEM;
        return add_file(order, node, file);
}

bool start_order_has(const StartOrder *order, const char *name) {
        const Node *node = node_find(order, name);

        return node && node->name;
}

/* Returns the last visit of a circle through `origin` that includes a WaitFor=, or NULL. */
static Visit *search(Node *origin) {
        Visit *last = &origin->visits[0];

        *last = (Visit){ .node = origin, .origin = origin };
        for (Visit *visit = last; visit; visit = visit->next_queued) {
                const Node *node = visit->node;

                FOREACH_IN_ARRAY (const Edge, edge, node->edges, node->n_edges) {
                        Visit *next = &edge->to->visits[visit == &node->visits[1] ||
                                                        edge->link == LINK_WAIT_FOR];

                        if (next->origin == origin)
                                continue;
                        *next = (Visit){ edge->to, origin, visit, .link = edge->link };
                        if (edge->to == origin)
                                return next;
                        last = last->next_queued = next;
                }
        }
        return NULL;
}

static int explain(Visit *end, Diag *diag) {
        static const char words[][18] = { [LINK_WAIT_FOR] = "waits for",
                                          [LINK_NEEDS] = "needs",
                                          [LINK_AFTER] = "is After=",
                                          [LINK_BEFORE] = "is in Before= of",
                                          [LINK_INSTANCE] = "has the instance" };
        _cleanup_(buf_done) Buf text = buf_make((STEPS_SHOWN_MAX + 2) * 2 * UNIT_NAME_MAX_BYTES);
        Visit *visit = end;
        int r;

        for (end->next_queued = NULL; visit->before; visit = visit->before)
                visit->before->next_queued = visit;
        r = buf_append_string(&text, end->node->name);
        for (size_t n = 0; r == 0 && (visit = visit->next_queued); n++)
                if (n < STEPS_SHOWN_MAX)
                        r = buf_printf(&text, "%s %s %s", n > 0 ? ", which" : "",
                                       words[visit->link],
                                       visit->node->name ?: visit->node->node.key);
                else if (n == STEPS_SHOWN_MAX)
                        r = buf_append_string(&text, ", and so on");
        return r < 0 ? -ENOMEM
                     : diag_set(diag, -ELOOP,
                                "WaitFor= makes a circle; remove one of its steps: %s", text.data);
}

int start_order_check(const StartOrder *order, const char **ret_name, Diag *diag) {
        _cleanup_(freep) HashNode **sorted = NULL;

        if (!order->has_wait_for)
                return 0;
        if (hash_map_sorted(&order->nodes, &sorted) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < order->nodes.n_nodes; i++) {
                Node *node = container_of(sorted[i], Node, node);
                Visit *end = node->is_new ? search(node) : NULL;

                if (end) {
                        *ret_name = node->name;
                        return explain(end, diag);
                }
        }
        return 0;
}
