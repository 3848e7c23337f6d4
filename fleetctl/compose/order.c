/* SPDX-License-Identifier: Apache-2.0 */

/* The order in which containers start, and the machine that they share. */

#include "fleetctl/compose/project.h"

/* Lets the container start after the service `name`, and returns that; NULL if it is not imported. */
static Container *follow(Container *container, const Node *place, const char *name,
                         bool is_required) {
        Project *project = container->project;
        Container *other = project_find(project, name);

        if (other)
                container->follows[other - project->containers] = true;
        else if (!is_required)
                node_note(container->document, place, "left out, since %s is not imported", name);
        else if (!node_find(container->document->root, "include"))
                node_fault(
                        container->document, place,
                        "it needs %.100s, which is not among the imported services: correct the name, or enable its profile",
                        name);
        return other;
}

static void read_dependency(Container *container, Node *entry) {
        Document *document = container->document;
        const Node *settings = node_expect(document, entry, NODE_MAP);
        const char *condition = node_text(document, node_get(settings, "condition"))
                                        ?: "service_started";
        const bool is_required = node_boolean(document, node_get(settings, "required"), true) &&
                                 !strlist_has(&container->project->options->without, entry->key);
        Container *other = follow(container, entry, entry->key, is_required);

        if (node_boolean(document, node_get(settings, "restart"), false))
                node_ignore(document, node_get(settings, "restart"),
                            "fleetctl restarts only the units that you name or change");
        if (!other || streq(condition, "service_started"))
                return;
        if (streq(condition, "service_completed_successfully")) {
                other->is_job = true;
        } else if (streq(condition, "service_healthy")) {
                other->is_awaited = true;
                /* After= also ends when the other one fails. Requires= would stop this one with it. */
                if (is_required)
                        container_add(container, IN_SERVICE,
                                      "ExecStartPre=systemctl is-active --quiet %s.service",
                                      other->name);
        } else {
                node_fault(
                        document, entry,
                        "the conditions are service_started, service_healthy and service_completed_successfully");
        }
}

static void read_link(Container *container, Node *link) {
        char *alias = document_format(container->document, "%s",
                                      node_text(container->document, link) ?: "");
        const char *name = strsep(&alias, ":");
        Container *other = follow(container, link, name,
                                  !strlist_has(&container->project->options->without, name));

        if (other && alias)
                xstrlist_add_once(&other->aliases, alias);
}

static void read_relations(Container *container) {
        Document *document = container->document;
        Node *mode = node_get(container->node, "network_mode");
        Container *joined = NULL;

        FOREACH_CHILD (entry, node_entries(document, node_get(container->node, "depends_on")))
                read_dependency(container, entry);
        FOREACH_CHILD (link, node_expect(document, node_get(container->node, "links"), NODE_LIST))
                read_link(container, link);
        if (begins_with(node_text(document, mode) ?: "", "service:"))
                joined = follow(container, mode, mode->text + strlen("service:"), true);
        /* After a crash, podman does not replace a container that another one has joined. */
        if (joined)
                container_add(joined, IN_SERVICE,
                              "ExecStartPre=-podman rm --force --ignore --depend systemd-%%N");
        container->joined = joined;
}

void order_translate(Project *project) {
        Container *const all = project->containers;
        const size_t n = project->n_containers;

        for (size_t i = 0; i < n; i++)
                read_relations(&all[i]);

        /* The order is made transitive, since a job in the middle does not run again at a boot. */
        for (size_t middle = 0; middle < n; middle++)
                for (size_t i = 0; i < n; i++)
                        for (size_t k = 0; all[i].follows[middle] && k < n; k++)
                                all[i].follows[k] |= all[middle].follows[k];

        for (size_t i = 0; i < n; i++) {
                if (all[i].follows[i])
                        node_fault(
                                project->document, all[i].node,
                                "it depends on itself, through depends_on, links or network_mode: break the circle");
                for (size_t k = 0; k < n; k++)
                        if (all[i].follows[k])
                                container_add(&all[i], IN_UNIT, "After=%s.service", all[k].name);
                strlist_sort(&all[i].lines[IN_UNIT]);
        }
}

/* Does it have data that the earlier choice had, as after a change of its name? */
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

        if (container->joined)
                return fitness;
        if (streq_optional(container->name, former->placed_with))
                return 24;
        if (strlist_has(&former->names, container->name))
                return 8 * container->has_data + fitness;
        return 16 * takes_over_data(container, former) + fitness;
}

void order_tie(Project *project) {
        Container *best = project->containers;

        FOREACH_IN_ARRAY (Container, container, project->containers, project->n_containers)
                if ((rank(container) - rank(best) ?: strcmp(best->name, container->name)) > 0)
                        best = container;
        FOREACH_IN_ARRAY (Container, container, project->containers, project->n_containers) {
                if (container != best)
                        container_add(container, IN_FLEET, "MachineOf=%s.container", best->name);
                /* It chooses the machine for all, so it must return to their data, too. */
                if (container->has_data && !best->has_data)
                        container_add(best, IN_FLEET, "Data=local");
        }
}
