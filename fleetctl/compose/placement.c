/* SPDX-License-Identifier: Apache-2.0 */

/* Which containers share a machine. Without --spread, all do. With it, they form groups: those that
 * share data or a network namespace, and those that need the project's own machine. In each group, the
 * others name one in MachineOf=. */

#include "fleetctl/compose/project.h"

/* Does it have data that an earlier choice had, as after a change of its name? */
static bool takes_over_data(const Container *container, const ComposeFormer *former) {
        FOREACH_IN_ARRAY (char *, line, former->mounts.items, former->mounts.n_items)
                if (strlist_has(&container->lines[IN_CONTAINER], *line))
                        return container->has_data;
        return false;
}

/* The others are placed with a container that starts first, and if possible is no job and has data. A
 * new unit would not know on which machine the data is. So an earlier choice stays, also under a new
 * name; and if it is gone, a container that already has data takes its place. */
static int rank(const Container *container) {
        const ComposeFormer *former = &container->document->request->former;
        const bool is_first = !memchr(container->follows, true, sizeof(container->follows));
        const int fitness = 4 * is_first + 2 * !container->is_job + container->has_data;

        if (container->n_replicas > 1) /* a unit with a fixed name is better */
                return container->has_data - 2;
        if (container->joined)
                return fitness;
        if (strlist_has(&former->leaders, container->name))
                return 24 + container->has_data;
        if (strlist_has(&former->names, container->name))
                return 8 * container->has_data + fitness;
        return 16 * takes_over_data(container, former) + fitness;
}

/* `other` may be NULL. */
static bool outranks(const Container *container, const Container *other) {
        return !other ||
               (rank(container) - rank(other) ?: strcmp(other->name, container->name)) > 0;
}

static Container *leader_of(Container *container) {
        while (container->leader)
                container = container->leader;
        return container;
}

static void merge(Container *a, Container *b) {
        a = leader_of(a);
        b = leader_of(b);
        if (a != b && outranks(a, b))
                b->leader = a;
        else if (a != b)
                a->leader = b;
}

/* Does `a` use something that is in a place of `b`, or is that place? */
static bool uses_place_of(const Container *a, const Container *b) {
        if (!document_grow(a->document, NULL, a->places.n_items * b->places.n_items / 16))
                return false;
        FOREACH_IN_ARRAY (char *, own, a->places.items, a->places.n_items)
                FOREACH_IN_ARRAY (char *, other, b->places.items, b->places.n_items)
                        if (paths_is_within(*own, *other))
                                return true;
        return false;
}

static bool was_placed_with(const Container *container, const Container *other) {
        _cleanup_(freep) char *tie = xformat("%s %s", container->name, other->name);

        return strlist_has(&container->document->request->former.ties, tie);
}

/* Clients must find a published port at the same address tomorrow, and only data holds a unit there. */
static void hold_home(Project *project, Container *home) {
        Container *best = NULL, *former = NULL;

        FOREACH_IN_ARRAY (Container, other, project->containers, project->n_containers) {
                /* Replicas with only their own volumes are on several machines. */
                if (!other->has_data || (other->n_replicas > 1 && !other->why_tied))
                        continue;
                if (leader_of(other) == home)
                        return;
                if (outranks(other, best))
                        best = other;
                FOREACH_IN_ARRAY (Container, member, project->containers, project->n_containers)
                        if (member->needs_home && was_placed_with(member, other))
                                former = other;
        }
        if (best)
                merge(home, former ?: best);
}

static void form_groups(Project *project) {
        Container *home = NULL;

        FOREACH_IN_ARRAY (Container, container, project->containers, project->n_containers) {
                if (container->needs_home || !project->is_spread) {
                        home = home ?: container;
                        merge(home, container);
                }
                FOREACH_IN_ARRAY (Container, other, project->containers, project->n_containers)
                        if (project->is_spread &&
                            (container->joined == other || uses_place_of(container, other)))
                                merge(container, other);
        }
        if (home)
                hold_home(project, leader_of(home));
}

static void tie(Container *container) {
        Container *leader = leader_of(container);
        const bool has_replicas = container->n_replicas > 1;

        if (container == leader && !(has_replicas && container->why_tied))
                return;
        container_add(container, IN_FLEET, "MachineOf=%s%s.container", leader->name,
                      leader->n_replicas > 1 ? "@1" : "");
        /* It chooses the machine for all, so it must return to their data, too. */
        if (container->has_data && !leader->has_data)
                container_add(leader, IN_FLEET, "Data=local");
        if (has_replicas)
                node_note(
                        container->document, container->node,
                        "its replicas all run on one machine, because of %s: do without that to spread them",
                        container->why_tied ?: "network_mode");
}

void placement_translate(Project *project) {
        form_groups(project);
        FOREACH_IN_ARRAY (Container, container, project->containers, project->n_containers) {
                tie(container);
                if (container->n_replicas > 1)
                        container_add(container, IN_FLEET, "Instances=%u", container->n_replicas);
        }
}

void placement_share(Container *container, const char *place) {
        xstrlist_add_once(&container->places, place);
        container->why_tied = container->why_tied ?: place;
}

void placement_need_home(Container *container, const char *why) {
        container->needs_home = true;
        container->why_tied = container->why_tied ?: why;
}
