/* SPDX-License-Identifier: Apache-2.0 */

/* The order in which containers start. */

#include "fleetctl/compose/project.h"
#include "lib/unit/options/wait-for.h"

/* Lets the container start after the service `name`, and returns that; NULL if it is not imported. */
static Container *follow(Container *container, const Node *place, const char *name,
                         bool is_required) {
        Project *project = container->project;
        Container *other = project_find(project, name);

        if (other) {
                container->follows[other - project->containers] = true;
                container->needs[other - project->containers] |= is_required;
        } else if (!is_required)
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
                if (is_required && !container->project->is_spread)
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
        if (joined && joined->n_replicas > 1)
                node_fault(document, mode,
                           "%s has replicas, and a container can join only one: remove them",
                           joined->node->key);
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
                /* For replicas the line names no unit. It stays, since its change would restart
                 * this one whenever the other goes from one copy to several, or back. */
                for (size_t k = 0; k < n; k++)
                        if (all[i].follows[k])
                                container_add(&all[i], IN_UNIT, "After=%s.service", all[k].name);
                strlist_sort(&all[i].lines[IN_UNIT]);
        }
}

/* A job does not run again at a boot, so what it needs is awaited in its place. */
static void list_awaited(const Container *container, bool *is_awaited) {
        const Project *project = container->project;

        for (size_t i = 0; i < project->n_containers; i++) {
                if (!container->needs[i] || is_awaited[i])
                        continue;
                is_awaited[i] = true;
                if (project->containers[i].is_job)
                        list_awaited(&project->containers[i], is_awaited);
        }
}

void order_add_waits(Container *container) {
        const Project *project = container->project;
        _cleanup_(strlist_done) StrList files = { 0 };
        bool is_awaited[PROJECT_MAX_SERVICES] = { 0 };

        if (!project->is_spread)
                return;
        list_awaited(container, is_awaited);
        for (size_t i = 0; i < project->n_containers; i++)
                if (is_awaited[i])
                        xstrlist_add(&files, container_file(&project->containers[i]));
        if (files.n_items > WAIT_FOR_MAX)
                node_fault(
                        container->document, container->node,
                        "across machines, a service can wait for %d others: remove from depends_on those that it needs only through others",
                        WAIT_FOR_MAX);
        strlist_sort(&files);
        FOREACH_IN_ARRAY (char *, file, files.items, files.n_items)
                container_add(container, IN_FLEET, "WaitFor=%s", *file);
}
