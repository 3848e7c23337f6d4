/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/unit/options/endpoint.h"

#include "lib/base/text.h"
#include "lib/unit/options/ports.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/unit-name.h"

static const char blanks[] = " \t";

static bool is_alphanumeric(char c) {
        return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

bool endpoint_label(const char *text, size_t n_bytes, char ret_label[ENDPOINT_LABEL_BYTES]) {
        size_t i = 0, n = 0;

        for (; i < n_bytes && n < ENDPOINT_LABEL_BYTES - 1; i++) {
                ret_label[n++] = (char)(is_alphanumeric(text[i]) ? text[i] | 0x20 : '-');
                if (text[i] == '\\' && i + 3 < n_bytes && text[i + 1] == 'x')
                        i += 3;
        }
        if (n == 0 || i < n_bytes || ret_label[0] == '-' || ret_label[n - 1] == '-')
                n = 0;
        ret_label[n] = '\0';
        return n > 0;
}

bool endpoint_labels(const char *unit, EndpointLabels *ret_labels) {
        UnitNameParts parts;

        *ret_labels = (EndpointLabels){ 0 };
        if (unit_name_split(unit, &parts) < 0)
                return false;
        (void)endpoint_label(parts.instance, parts.instance_bytes, ret_labels->instance);
        return endpoint_label(parts.prefix, parts.prefix_bytes, ret_labels->name) &&
               !streq(ret_labels->name, ENDPOINT_MACHINES);
}

bool endpoint_has_ports(const UnitFile *file) {
        return unit_file_get_last(file, "X-Fleet", "Port");
}

static int port_check_value(const UnitFile *file) {
        return boolean_parse(unit_file_get_last(file, "X-Fleet", "PortCheck") ?: "true");
}

bool endpoint_checks_ports(const UnitFile *file) {
        return port_check_value(file) != 0;
}

int endpoint_check_option(const UnitFile *file, Diag *diag) {
        return port_check_value(file) < 0
                       ? diag_set(diag, -EINVAL, "PortCheck= must be true or false")
                       : 0;
}

bool endpoint_ports_are_same(const EndpointPorts *a, const EndpointPorts *b) {
        for (size_t i = 0; i < a->n_items && i < b->n_items; i++)
                if (a->items[i].inner != b->items[i].inner)
                        return false;
        return a->n_items == b->n_items;
}

static bool parse_name(const char *text, size_t n_bytes, EndpointPort *port) {
        char label[ENDPOINT_LABEL_BYTES];

        if (n_bytes >= sizeof(port->name) || !endpoint_label(text, n_bytes, label) ||
            strncasecmp(label, text, n_bytes) != 0)
                return false;
        memcpy(port->name, label, n_bytes + 1);
        return true;
}

/* "[NAME:]NUMBER[/tcp|/udp]" */
static int parse_port(const char *word, EndpointPort *port, Diag *diag) {
        const char *colon = strchr(word, ':'), *digits = colon ? colon + 1 : word;
        const char *rest = digits + strspn(digits, "0123456789");
        unsigned long number = rest > digits ? strtoul(digits, NULL, 10) : 0;

        *port = (EndpointPort){ .number = (uint16_t)number,
                                .inner = (uint16_t)number,
                                .is_udp = streq(rest, "/udp") };
        if (number == 0 || number > UINT16_MAX || (*rest && !port->is_udp && !streq(rest, "/tcp")))
                return diag_set(
                        diag, -EINVAL,
                        "Port=%.60s: expected a number from 1 to 65535, as in 8080, http:8080 or dns:53/udp",
                        word);
        if (colon && strspn(word, "0123456789.") == (size_t)(colon - word))
                return diag_set(
                        diag, -EINVAL,
                        "Port=%.60s: only a name can stand before the colon, as in http:8080; to map a container's port, use PublishPort=",
                        word);
        if (colon && !parse_name(word, (size_t)(colon - word), port))
                return diag_set(
                        diag, -EINVAL,
                        "Port=%.60s: a port's name has at most %d letters, digits and inner hyphens",
                        word, ENDPOINT_PORT_NAME_BYTES - 1);
        return 0;
}

static int add_port(EndpointPorts *ports, const char *word, Diag *diag) {
        EndpointPort port;
        int r = parse_port(word, &port, diag);

        if (r < 0)
                return r;
        for (const EndpointPort *other = ports->items; other < ports->items + ports->n_items;
             other++) {
                if (other->is_udp != port.is_udp || !streq(other->name, port.name))
                        continue;
                if (other->number == port.number)
                        return 0;
                if (*port.name)
                        return diag_set(diag, -EINVAL, "Port=%.60s: port %u has this name already",
                                        word, other->number);
        }
        if (ports->n_items == ENDPOINT_PORTS_MAX)
                return diag_set(diag, -EINVAL, "Port= has more than the maximum of %d ports",
                                ENDPOINT_PORTS_MAX);
        ports->items[ports->n_items++] = port;
        return 0;
}

/* Does the word have specifiers, and only those that fleet expands? */
static bool has_specifiers(const char *word) {
        const char *c = strchr(word, '%');

        if (!c)
                return false;
        while (c && c[1] && strchr("nNpi", c[1]))
                c = strchr(c + 1, '%');
        return !c;
}

static int add_ports(EndpointPorts *ports, const char *value, const char *name, Diag *diag) {
        _cleanup_(freep) char *expanded = NULL;
        char *rest = NULL;
        int r = specifier_expand(value, name, &expanded);

        if (r < 0)
                return r;
        if (*value && !expanded[strspn(expanded, blanks)])
                return diag_set(diag, -EINVAL, "Port=%.60s is empty for this unit", value);
        for (const char *word = strtok_r(expanded, blanks, &rest); r == 0 && word;
             word = strtok_r(NULL, blanks, &rest))
                if (name || !has_specifiers(word))
                        r = add_port(ports, word, diag);
        return r;
}

/* Sets `place` and `address`. A unit has one address, so a container must publish all of its ports at
 * the same address, or none. */
static int place_ports(EndpointPorts *ports, const UnitFile *file, const char *name, Diag *diag) {
        for (size_t i = 0; i < ports->n_items; i++) {
                char address[INET6_ADDRSTRLEN] = "";
                int r = ports_find_published(file, name, &ports->items[i], address);
                EndpointPlace place = r > 0 ? ENDPOINT_PUBLISHED : ENDPOINT_IN_CONTAINER;

                if (r < 0)
                        return r;
                if (i > 0 && (place != ports->place || !streq(address, ports->address)))
                        return diag_set(
                                diag, -EINVAL,
                                "Port=%u and Port=%u are at different addresses: publish both in the same way with PublishPort=, or neither",
                                ports->items[0].inner, ports->items[i].inner);
                ports->place = place;
                memcpy(ports->address, address, sizeof(address));
        }
        return 0;
}

static int read_ports(const UnitFile *file, const char *name, EndpointPorts *ports, Diag *diag) {
        const char *section = unit_file_has_section(file, "Pod") ? "Pod" : "Container";
        const bool is_podmans = name ? quadlet_kind(name) != QUADLET_NONE
                                     : unit_file_has_section(file, section);
        int r = 0;

        if (name && unit_name_is_template(name))
                name = NULL;
        FOREACH_OPTION_IN_FORCE (option, file, "X-Fleet", "Port")
                if (r == 0)
                        r = add_ports(ports, option->value, name, diag);
        if (r < 0 || !is_podmans || quadlet_says(file, section, "Network", "host"))
                return r;
        /* Without a name, PublishPort= cannot be evaluated, since it may have specifiers too. */
        ports->place = ENDPOINT_IN_CONTAINER;
        return name ? place_ports(ports, file, name, diag) : 0;
}

int endpoint_ports_read(const UnitFile *file, const char *name, EndpointPorts *ret_ports,
                        Diag *diag) {
        int r;

        *ret_ports = (EndpointPorts){ 0 };
        r = endpoint_has_ports(file) ? read_ports(file, name, ret_ports, diag) : 0;
        if (r < 0)
                ret_ports->n_items = 0;
        return r;
}

static int check_name(const char *name, Diag *diag) {
        const QuadletKind kind = quadlet_kind(name);
        EndpointLabels labels;
        UnitNameParts parts;

        if (unit_name_split(name, &parts) < 0)
                return 0;
        if (kind != QUADLET_CONTAINER && kind != QUADLET_POD &&
            !STREQ_ANY(parts.suffix, "service", "socket"))
                return diag_set(diag, -EINVAL,
                                "Port= is only for services, sockets, containers and pods");
        if (endpoint_labels(name, &labels))
                return 0;
        if (*labels.name)
                return diag_set(diag, -EINVAL,
                                "Port=: the name " ENDPOINT_MACHINES "." ENDPOINT_DOMAIN
                                " is reserved for machines; rename the unit");
        return diag_set(
                diag, -EINVAL,
                "Port=: \"%.*s\" makes no name in DNS, which has at most %d characters and a letter or digit at each end; rename the unit",
                (int)parts.prefix_bytes, parts.prefix, ENDPOINT_LABEL_BYTES - 1);
}

int endpoint_check(const UnitFile *file, const char *name, Diag *diag) {
        EndpointPorts ports;
        int r = name && endpoint_has_ports(file) ? check_name(name, diag) : 0;

        return r < 0 ? r : endpoint_ports_read(file, name, &ports, diag);
}
