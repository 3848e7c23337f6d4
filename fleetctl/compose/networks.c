/* SPDX-License-Identifier: Apache-2.0 */

/* A project's networks, and the names that its containers have in them. */

#include "fleetctl/compose/project.h"

static const char fixed_address_advice[] =
        "in a network that spans machines, fleet chooses the addresses, and has only IPv4: remove this, and use the services' names";

static void add_option(Project *project, Node *node, const char *option, StrList *lines) {
        const char *value = secrets_bare_text(project, node);

        if (value)
                xstrlist_addf(lines, "%s=%s", option, value);
}

static void add_addresses(Project *project, const Node *network, StrList *lines) {
        Document *document = project->document;
        const Node *ipam = node_expect(document, node_get(network, "ipam"), NODE_MAP);
        Node *driver = node_get(ipam, "driver");

        if (!streq(node_text(document, driver) ?: "default", "default"))
                node_refuse(document, driver,
                            "podman has none of Docker's plugins: remove the driver");
        FOREACH_CHILD (entry, node_expect(document, node_get(ipam, "config"), NODE_LIST)) {
                const Node *range = node_expect(document, entry, NODE_MAP);

                add_option(project, node_get(range, "subnet"), "Subnet", lines);
                add_option(project, node_get(range, "gateway"), "Gateway", lines);
                add_option(project, node_get(range, "ip_range"), "IPRange", lines);
        }
        if (node_boolean(document, node_get(network, "enable_ipv6"), false))
                xstrlist_add(lines, "IPv6=true");
}

static void refuse_addresses(Document *document, const Node *network) {
        Node *ipv6 = node_get(network, "enable_ipv6");

        node_refuse(document, node_get(network, "ipam"), fixed_address_advice);
        if (node_boolean(document, ipv6, false))
                node_refuse(document, ipv6, fixed_address_advice);
}

/* Does the network of this key span machines? */
static bool spans(const Project *project, const char *key) {
        const Node *network = node_find(node_find(project->document->root, "networks"), key);
        Node *driver = node_find(network, "driver"), *external = node_find(network, "external");

        return project->is_spread && !(driver && STREQ_ANY(driver->text, "macvlan", "ipvlan")) &&
               !(external &&
                 (external->kind == NODE_MAP || node_boolean(project->document, external, false)));
}

static bool is_default(Document *document, Node *option) {
        return STREQ_ANY(option->key, "com.docker.network.bridge.enable_icc",
                         "com.docker.network.bridge.enable_ip_masquerade") &&
               node_boolean(document, option, true);
}

static void add_driver(Project *project, const Node *network, bool is_spanning, StrList *lines) {
        Document *document = project->document;
        const char *driver = node_text(document, node_get(network, "driver")) ?: "bridge";

        if (STREQ_ANY(driver, "macvlan", "ipvlan"))
                xstrlist_addf(lines, "Driver=%s", driver);
        else if (!STREQ_ANY(driver, "bridge", "default", "") &&
                 !(is_spanning && streq(driver, "overlay")))
                node_refuse(
                        document, node_get(network, "driver"),
                        "fleet has bridge, macvlan and ipvlan, and with --spread overlay: remove the driver");
        else if (!is_spanning) /* unlike Docker, podman lets bridges reach each other by default */
                xstrlist_add(lines, "Options=isolate=true");

        FOREACH_CHILD (option, node_entries(document, node_get(network, "driver_opts"))) {
                if (is_spanning &&
                    STREQ_ANY(option->key, "com.docker.network.driver.mtu", "encrypted"))
                        node_ignore(document, option, "the network between machines sets this");
                else if (streq(option->key, "parent"))
                        add_option(project, option, "Options=parent", lines);
                else if (STREQ_ANY(option->key, "macvlan_mode", "ipvlan_mode"))
                        add_option(project, option, "Options=mode", lines);
                else if (streq(option->key, "com.docker.network.driver.mtu"))
                        add_option(project, option, "Options=mtu", lines);
                else if (is_default(document, option))
                        node_ignore(document, option, NULL);
                else
                        node_refuse(
                                document, option,
                                "podman lacks this option of Docker's, which may keep others out: remove it; \"internal\" and an address in \"ports\" work");
        }
}

/* Adds the file of a network. Returns its name for Network=. */
static const char *use_network(Project *project, const char *key, const Node *place,
                               bool is_implied) {
        Document *document = project->document;
        const bool is_spanning = spans(project, key);
        /* podman never changes a network, so one that spans machines has other names. */
        const char *suffix = is_spanning ? ".span" : "", *external;
        const char *file = document_format(document, "%s-%s%s.network", project->name, key, suffix);
        const char *name = document_format(document, "%s_%s", project->name, key);
        _cleanup_(strlist_done) StrList lines = { 0 };
        char span_line[] = "Span=true";
        Node *network = NULL;

        if (compose_item_find(document->result->files, document->result->n_files, file))
                return file;
        if (!is_implied || node_find(node_find(document->root, "networks"), key)) {
                network = project_use(project, "networks", key, place);
                if (!network)
                        return file;
                external = project_external_name(project, network);
                if (external) {
                        node_note(
                                document, network,
                                "the machine must have this network: run 'podman network create %s' there",
                                external);
                        return external;
                }
        }
        xstrlist_addf(&lines, "NetworkName=%s%s", name, suffix);
        if (!streq_optional(node_text(document, node_get(network, "name")), name))
                node_ignore(document, node_get(network, "name"),
                            "a network is named after its set; make it external to share it");
        node_ignore(document, node_get(network, "attachable"), NULL);
        add_driver(project, network, is_spanning, &lines);
        if (node_boolean(document, node_get(network, "internal"), false))
                xstrlist_add(&lines, "Internal=true");
        if (is_spanning)
                refuse_addresses(document, network);
        else
                add_addresses(project, network, &lines);
        settings_add_labels(project, node_get(network, "labels"), &lines);
        project_add_unit(project, file, (const char *const[]){ "Network", "X-Fleet" },
                         (StrList[]){ lines, { &(char *){ span_line }, 1 } }, 1 + is_spanning);
        return file;
}

/* `value` may be NULL. */
static void add_setting(Document *document, const Node *place, const char *key, const char *value,
                        StrList *settings) {
        if (!value || !*value)
                return;
        if (!text_consists_of(value, ALPHANUMERIC "-_.:"))
                node_fault(
                        document, place,
                        "\"%.100s\" is no name or address in a network: use letters, digits and \"-_.\"",
                        value);
        else if (document_grow(document, place, sizeof(Node) + strlen(value)))
                xstrlist_add_once(settings, document_format(document, "%s=%s", key, value));
}

/* `own` is as `entry` below. */
static void check_spanning(const Container *container, const Node *own) {
        static const char *const keys[] = { "ipv4_address", "ipv6_address", "mac_address" };
        Document *document = container->document;

        for (size_t i = 0; i < ELEMENTSOF(keys); i++)
                node_refuse(document, node_get(own, keys[i]), fixed_address_advice);
        node_refuse(document, node_get(container->node, "mac_address"), fixed_address_advice);
        node_refuse(
                document, node_get(container->node, "dns"),
                "across machines, fleet's resolver has the services' names, and asks the machine's servers for others: remove this");
}

/* `entry` has the container's settings for this network, or is NULL. */
static void join_network(Container *container, const char *key, Node *entry) {
        Document *document = container->document;
        const Node *place = entry ?: container->node, *own = node_expect(document, entry, NODE_MAP);
        const char *network = use_network(container->project, key, place,
                                          !entry || streq(key, "default"));
        _cleanup_(strlist_done) StrList settings = { 0 };
        _cleanup_(freep) char *joined = NULL;

        if (spans(container->project, key))
                check_spanning(container, own);
        else
                placement_need_home(container, document_format(document, "the network %s", key));
        add_setting(document, place, "alias", container->node->key, &settings);
        for (size_t i = 0; i < container->aliases.n_items; i++)
                add_setting(document, place, "alias", container->aliases.items[i], &settings);
        FOREACH_CHILD (alias, node_expect(document, node_get(own, "aliases"), NODE_LIST))
                add_setting(document, alias, "alias", node_text(document, alias), &settings);
        for (size_t i = 0; i < settings.n_items; i++)
                xstrlist_add(&container->dns_names, settings.items[i] + strlen("alias="));
        add_setting(document, place, "ip", node_text(document, node_get(own, "ipv4_address")),
                    &settings);
        add_setting(document, place, "ip6", node_text(document, node_get(own, "ipv6_address")),
                    &settings);
        add_setting(document, place, "mac", node_text(document, node_get(own, "mac_address")),
                    &settings);
        node_ignore(document, node_get(own, "priority"),
                    "podman does not order a container's networks");

        joined = must_have(strlist_join(&settings, ","));
        container_add(container, IN_CONTAINER, "Network=%s:%s", network, joined);
}

/* In a container's own network namespace, Docker lets any user listen on a port below 1024. */
static void allow_low_ports(Container *container) {
        static const char name[] = "net.ipv4.ip_unprivileged_port_start";

        if (!node_find(node_find(container->node, "sysctls"), name))
                container_add(container, IN_CONTAINER, "Sysctl=%s=0", name);
}

void networks_translate(Container *container) {
        Document *document = container->document;
        Node *networks = node_entries(document, node_get(container->node, "networks"));
        Node *mode_node = node_get(container->node, "network_mode");
        const char *mode = node_text(document, mode_node) ?: "";

        /* container_name is only an alias: as a name, it would collide with that of another project. */
        xstrlist_add(&container->aliases,
                     node_text(document, node_get(container->node, "container_name")) ?: "");
        xstrlist_add(&container->aliases,
                     node_text(document, node_get(container->node, "hostname")) ?: "");

        if (*mode && node_first(networks))
                node_refuse(document, networks,
                            "a service has either networks or a network_mode: remove one");
        else if (container->joined)
                container_add(container, IN_CONTAINER, "Network=%s.container",
                              container->joined->name);
        else if (STREQ_ANY(mode, "host", "none"))
                container_add(container, IN_CONTAINER, "Network=%s", mode);
        else if (streq(mode, "bridge")) /* podman's own would reach all ports of all projects */
                join_network(container, mode, NULL);
        else if (*mode && !begins_with(mode, "service:"))
                node_refuse(document, mode_node, "write host, none, bridge or service:NAME");
        else if (!node_first(networks))
                join_network(container, "default", NULL);
        FOREACH_CHILD (entry, networks)
                join_network(container, entry->key, entry);
        if (streq(mode, "host")) /* it reaches the others at their published ports */
                placement_need_home(container, "network_mode");
        else if (!container->joined)
                allow_low_ports(container);
}

void networks_add_names(Container *container) {
        const Project *project = container->project;
        const Node *mode = node_find(container->node, "network_mode");

        if (container->joined || node_find(container->node, "dns") ||
            (mode && streq_optional(mode->text, "none")))
                return;
        /* One that joins this one's network has its name servers, too. */
        FOREACH_IN_ARRAY (const Container, user, project->containers, project->n_containers)
                if (user->uses_names && (user == container || user->joined == container))
                        container_add(container, IN_FLEET, "Names=true");
}

/* Docker shows a link's alias only to the service with the link. podman shows it to the whole network,
 * so it must mean one service. */
static void check_link_alias(const Container *target, const Node *link, const char *alias) {
        const Project *project = target->project;

        FOREACH_IN_ARRAY (const Container, other, project->containers, project->n_containers) {
                const StrList *names = &other->dns_names;

                /* Each comparison counts, so that many links cannot take minutes. */
                if (!document_grow(project->document, link, names->n_items))
                        return;
                for (size_t i = 0; other != target && i < names->n_items; i++)
                        if (strcasecmp(names->items[i], alias) == 0) {
                                node_fault(
                                        project->document, link,
                                        "%.100s would name both %s and %s, since podman shows a link's alias to all services: choose another alias, or use \"aliases\" in separate networks",
                                        alias, target->node->key, other->node->key);
                                return;
                        }
        }
}

void networks_check_links(const Container *container) {
        Document *document = container->document;

        FOREACH_CHILD (link, node_find(container->node, "links")) {
                char *alias = document_format(document, "%s", link->text ?: "");
                const Container *target = project_find(container->project, strsep(&alias, ":"));

                if (target && alias && !streq(alias, target->node->key))
                        check_link_alias(target, link, alias);
        }
}
