/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/unit/options/forward.h"

#include <stdio.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/text.h"
#include "lib/unit/options/domain.h"
#include "lib/unit/options/names.h"

void forwards_format(const Forwards *forwards, char ret_text[FORWARDS_TEXT_BYTES]) {
        size_t n = 0;

        *ret_text = '\0';
        FOREACH_IN_ARRAY (const Forward, forward, forwards->items, forwards->n_items)
                n += (size_t)snprintf(ret_text + n, FORWARDS_TEXT_BYTES - n, "%s%u:%u",
                                      n > 0 ? "," : "", forward->outer, forward->inner);
}

/* Reads a port that `separator` or the end follows, and skips both. Returns 0 if there is none. */
static uint16_t take_port(const char **text, char separator) {
        char *end;
        const unsigned long number = strtoul(*text, &end, 10);

        if (number > UINT16_MAX || (*end && *end != separator))
                return 0;
        *text = *end ? end + 1 : end;
        return (uint16_t)number;
}

int forwards_parse(const char *text, Forwards *ret_forwards) {
        *ret_forwards = (Forwards){ 0 };
        while (*text) {
                const uint16_t outer = take_port(&text, ':');
                const uint16_t inner = take_port(&text, ',');

                if (outer == 0 || inner == 0 || ret_forwards->n_items == ENDPOINT_PORTS_MAX)
                        return -EBADMSG;
                ret_forwards->items[ret_forwards->n_items++] = (Forward){ outer, inner };
        }
        return 0;
}

static const Forward *find_inner(const Forwards *forwards, uint16_t inner) {
        FOREACH_IN_ARRAY (const Forward, forward, forwards->items, forwards->n_items)
                if (forward->inner == inner)
                        return forward;
        return NULL;
}

uint16_t forwards_find(const Forwards *forwards, uint16_t inner) {
        const Forward *forward = find_inner(forwards, inner);

        return forward ? forward->outer : 0;
}

int forwards_list_wanted(const UnitFile *file, const char *name, Forwards *ret_forwards) {
        EndpointPorts ports;

        *ret_forwards = (Forwards){ 0 };
        if (!domain_is_used(file) || !names_need_address(file) || forward_is_on_fleet_network(file))
                return 0;
        if (endpoint_ports_read(file, name, &ports, NULL) == -ENOMEM)
                return -ENOMEM;
        FOREACH_IN_ARRAY (const EndpointPort, port, ports.items, ports.n_items)
                if (ports.place == ENDPOINT_IN_CONTAINER && !port->is_udp &&
                    !find_inner(ret_forwards, port->inner))
                        ret_forwards->items[ret_forwards->n_items++].inner = port->inner;
        return 0;
}

bool forwards_need_restart(const UnitFile *old_file, const UnitFile *new_file) {
        static const char name[] = "any@1.container"; /* for the specifiers in the ports */
        Forwards before, after;

        if (forwards_list_wanted(old_file, name, &before) < 0 ||
            forwards_list_wanted(new_file, name, &after) < 0)
                return true;
        FOREACH_IN_ARRAY (const Forward, forward, after.items, after.n_items)
                if (!find_inner(&before, forward->inner))
                        return true;
        return false;
}

bool forward_is_default_address(const char *address) {
        return begins_with(address, "10.88.") || begins_with(address, "10.89.");
}

/* A container is announced at its address in the first of its networks. */
bool forward_is_on_fleet_network(const UnitFile *file) {
        const char *section = unit_file_has_section(file, "Pod") ? "Pod" : "Container";

        FOREACH_OPTION_IN_FORCE (option, file, section, "Network")
                return streq(option->value, "fleet") || begins_with(option->value, "fleet:");
        return false;
}
