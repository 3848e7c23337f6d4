/* SPDX-License-Identifier: Apache-2.0 */

/* ports, expose and --domain. */

#include "fleetctl/compose/project.h"
#include "lib/unit/options/endpoint.h"

/* An entry of ports or expose. Absent parts are empty, and a port may be a range. */
typedef struct Mapping {
        const char *address, *published, *target, *protocol;
} Mapping;

/* A --domain. `port` and `host` are NULL if they are absent. */
typedef struct DomainFlag {
        const char *service, *port, *host;
} DomainFlag;

static bool is_port_range(const char *text) {
        unsigned long first, last;
        char *end;

        if (!text_consists_of(text, DIGITS "-"))
                return false;
        first = strtoul(text, &end, 10);
        last = *end == '-' ? strtoul(end + 1, &end, 10) : first;
        return !*end && first > 0 && first <= last && last <= UINT16_MAX;
}

/* Cuts off and returns what follows the last colon, or else the whole text. */
static const char *cut_last(char **text) {
        char *colon = *text ? strrchr(*text, ':') : NULL;

        if (!colon)
                return TAKE(*text) ?: "";
        *colon = '\0';
        return colon + 1;
}

static bool read_mapping(Document *document, Node *node, Mapping *ret_mapping) {
        Mapping port;

        if (node->kind == NODE_MAP) {
                port.address = node_text(document, node_get(node, "host_ip")) ?: "";
                port.published = node_text(document, node_get(node, "published")) ?: "";
                port.target = node_text(document, node_get(node, "target")) ?: "";
                port.protocol = node_text(document, node_get(node, "protocol")) ?: "";
                node_ignore(document, node_get(node, "mode"), NULL);
                node_ignore(document, node_get(node, "name"), NULL);
                node_ignore(document, node_get(node, "app_protocol"), NULL);
        } else {
                char *protocol = document_format(document, "%s", node->text ?: ""),
                     *rest = strsep(&protocol, "/");

                port.protocol = protocol ?: "";
                port.target = cut_last(&rest);
                port.published = cut_last(&rest);
                port.address = rest ?: "";
        }
        if (strcasecmp(port.protocol, "tcp") == 0)
                port.protocol = "";
        if (streq(port.protocol, "UDP"))
                port.protocol = "udp";
        if (streq(port.published, "0"))
                port.published = "";
        if (strchr(port.address, ':') && *port.address != '[')
                port.address = document_format(document, "[%s]", port.address);

        *ret_mapping = port;
        if (!is_port_range(port.target) || (*port.published && !is_port_range(port.published)) ||
            !STREQ_ANY(port.protocol, "", "udp", "sctp") ||
            (*port.address && !text_consists_of(port.address, DIGITS "abcdefABCDEF.:[]")))
                node_refuse(
                        document, node,
                        "write a port as [[ADDRESS:]PUBLISHED:]TARGET[/udp], with numbers from 1 to 65535");
        else if (*port.published && !strchr(port.published, '-') != !strchr(port.target, '-'))
                node_refuse(document, node,
                            "podman maps a range only to one of the same length: choose one port");
        return !node->is_skipped;
}

static void publish(Container *container, const Mapping *port) {
        container_add(container, IN_CONTAINER, "PublishPort=%s%s%s%s%s%s%s", port->address,
                      *port->address ? ":" : "", port->published,
                      *port->address || *port->published ? ":" : "", port->target,
                      *port->protocol ? "/" : "", port->protocol);
}

static DomainFlag read_flag(Document *document, const char *text) {
        char *host = document_format(document, "%s", text), *port = strsep(&host, "=");
        const char *service = strsep(&port, ":");

        return (DomainFlag){ service, port, host };
}

void ports_check_domains(Project *project) {
        const StrList *flags = &project->options->domains;

        FOREACH_IN_ARRAY (char *, text, flags->items, flags->n_items) {
                const DomainFlag flag = read_flag(project->document, *text);

                if (!flag.host || !text_consists_of(flag.host, ALPHANUMERIC "-._~/*") ||
                    (flag.port && !text_consists_of(flag.port, DIGITS)))
                        node_fault(
                                project->document, NULL,
                                "--domain=%s: write SERVICE=HOST or SERVICE:PORT=HOST, such as web=shop.example.com",
                                *text);
                else if (!project_find(project, flag.service))
                        node_fault(project->document, NULL,
                                   "--domain: %s is not among the imported services", flag.service);
        }
}

bool ports_are_named(const Container *container) {
        const StrList *flags = &container->project->options->domains;
        const Node *ports = node_find(container->node, "ports"),
                   *expose = node_find(container->node, "expose");

        FOREACH_IN_ARRAY (char *, text, flags->items, flags->n_items)
                if (streq(read_flag(container->document, *text).service, container->node->key))
                        return true;
        return (ports && ports->first) || (expose && expose->first);
}

/* Writes Domain=, and appends the ports that the flags name. Returns whether there is a domain. */
static bool add_domains(Container *container, StrList *ret_ports) {
        const StrList *flags = &container->project->options->domains;
        bool has_domain = false;

        FOREACH_IN_ARRAY (char *, text, flags->items, flags->n_items) {
                const DomainFlag flag = read_flag(container->document, *text);

                if (!flag.host || !streq(flag.service, container->node->key))
                        continue;
                has_domain = true;
                container_add(container, IN_FLEET, "Domain=%s", flag.host);
                if (flag.port)
                        xstrlist_add_once(ret_ports, flag.port);
        }
        return has_domain;
}

static bool may_be_http(const Mapping *port) {
        return !*port->protocol && !strchr(port->target, '-') &&
               !STREQ_ANY("443", port->published, port->target) && !streq(port->target, "22");
}

/* The entry would serve without them what Traefik serves only with a password, or to some addresses. */
static void refuse_middlewares(const Container *container) {
        const Node *const places[] = { container->node, node_find(container->node, "deploy") };

        for (size_t i = 0; i < ELEMENTSOF(places); i++)
                FOREACH_CHILD (label, node_find(places[i], "labels")) {
                        const char *text = label->key ?: label->text;

                        if (!text || !begins_with(text, "traefik.") ||
                            !strstr(text, ".middlewares"))
                                continue;
                        node_fault(
                                container->document, label,
                                "the entry has none of Traefik's middlewares, which may guard this service: give the entry such rules (\"Your own settings\" in docs/guides/entry.md), then remove these labels");
                        return;
                }
}

/* An update then waits for the port to listen. Of several ports, some may be meant to stay closed, such
 * as a debugger's; and Port= would offer one that is not published to all to the other projects. */
static void declare_only_port(Container *container, const Mapping *port) {
        if (*port->published && !strchr(port->target, '-') &&
            STREQ_ANY(port->address, "", "0.0.0.0") && !container->is_job &&
            endpoint_labels(container_file(container), &(EndpointLabels){ 0 }))
                container_add(container, IN_FLEET, "Port=%s", port->target);
}

/* Returns the port of the domains, or NULL. `chosen` has those that the flags name. */
static const char *find_http_port(Container *container, StrList *chosen) {
        Document *document = container->document;
        _cleanup_(strlist_done) StrList possible = { 0 };
        const StrList *http;
        Mapping port;

        FOREACH_CHILD (node, node_expect(document, node_get(container->node, "ports"), NODE_LIST))
                if (read_mapping(document, node, &port) && may_be_http(&port))
                        xstrlist_add_once(
                                chosen->n_items == 0 && STREQ_ANY("80", port.published, port.target)
                                        ? chosen
                                        : &possible,
                                port.target);
        FOREACH_CHILD (node, node_expect(document, node_get(container->node, "expose"), NODE_LIST))
                if (read_mapping(document, node, &port) && may_be_http(&port))
                        xstrlist_add_once(&possible, port.target);

        http = chosen->n_items > 0 ? chosen : &possible;
        if (http->n_items == 1)
                return document_format(document, "%s", http->items[0]);
        if (chosen->n_items > 1)
                node_fault(
                        document, container->node,
                        "--domain names the ports %s and %s, but the import gives all domains of a service one port: choose one",
                        chosen->items[0], chosen->items[1]);
        else
                node_fault(
                        document, container->node,
                        "say which one of the container's ports serves HTTP: --domain=%s:PORT=HOST",
                        container->node->key);
        return NULL;
}

/* Returns whether the port is published. `http` is the port of the domains, or NULL. */
static bool translate_port(Container *container, Node *node, const Mapping *port,
                           const char *http) {
        Document *document = container->document;
        const char *mode = node_text(document, node_get(container->node, "network_mode"));
        const bool has_replicas = container->n_replicas > 1;

        if (streq(port->published, "53") && STREQ_ANY(port->address, "", "0.0.0.0"))
                node_fault(
                        document, node,
                        "podman's own DNS server needs port 53 of its bridges: publish it on one address of the machine, as in 192.0.2.1:53:53");
        if (http && (STREQ_ANY(port->published, "80", "443") ||
                     (has_replicas && streq(port->target, http) && !*port->protocol))) {
                node_ignore(document, node, "the entry serves this port, because of --domain");
        } else if (container->joined || STREQ_ANY(mode, "host", "none")) {
                node_ignore(document, node,
                            "with this network_mode, a container publishes no ports");
        } else if (has_replicas && *port->published) {
                node_fault(
                        document, node,
                        "replicas have no common address at which to publish this port: remove it, or serve it with --domain=%s:%s=HOST",
                        container->node->key, port->target);
        } else {
                publish(container, port);
                if (*port->published)
                        placement_need_home(container, "its ports");
                return true;
        }
        return false;
}

void ports_translate(Container *container) {
        Document *document = container->document;
        _cleanup_(strlist_done) StrList chosen = { 0 };
        const bool has_domain = add_domains(container, &chosen);
        const char *http = has_domain ? find_http_port(container, &chosen) : NULL;
        Mapping port, last_tcp = { 0 };
        unsigned n_tcp = 0;

        FOREACH_CHILD (node, node_expect(document, node_get(container->node, "ports"), NODE_LIST))
                if (!node->is_skipped && read_mapping(document, node, &port) &&
                    translate_port(container, node, &port, http) && !*port.protocol) {
                        last_tcp = port;
                        n_tcp++;
                }
        /* Containers in one network reach all of each other's ports, so expose only documents them. */
        FOREACH_CHILD (node, node_expect(document, node_get(container->node, "expose"), NODE_LIST))
                if (!node->is_skipped)
                        (void)read_mapping(document, node, &port);
        if (has_domain)
                refuse_middlewares(container);
        if (http)
                container_add(container, IN_FLEET, "Port=http:%s", http);
        else if (!has_domain && n_tcp == 1)
                declare_only_port(container, &last_tcp);
}
