/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The ports of its machine that a unit publishes, listens on, or names in Port=.
 *
 * ContainerName= and PodName= count like a port: podman removes whatever else has the name. */

#include <stdint.h>

#include "lib/unit/options/endpoint.h"
#include "lib/unit/unit-file.h"

enum { PORTS_TEXT_BYTES = 96 /* for ports_clash(), which cuts a longer name */ };

/* Consecutive ports; or a name, as a protocol of its own with the name's hash as the address. */
typedef struct PortRange {
        uint8_t address[16]; /* all zeros = any address of `families` */
        uint8_t families;    /* a bit each for IPv4 and IPv6 */
        uint8_t protocols;   /* a bit each for TCP, UDP, SCTP, and the two kinds of names */
        uint16_t first;
        uint16_t last;
} PortRange;

typedef struct Ports {
        PortRange *ranges; /* owned */
        char *name;        /* owned: ContainerName= or PodName=, or NULL */
        uint32_t n_ranges;
        bool is_declared; /* some of the ranges come from Port= */
} Ports;

/* Add the ports of the unit `name`, with specifiers expanded unless `name` is NULL. Leaves out ports
 * that cannot clash or cannot be known, such as random ports and variables. Returns 0 or -ENOMEM. */
[[nodiscard]] int ports_read(Ports *ports, const UnitFile *file, const char *name);

/* Does the container or pod `name` publish this port for other machines? `port->number` may be the
 * container's or the host's side. If so, sets `number` and `inner`, and `ret_address` if PublishPort=
 * names an address. Returns 1, 0 or -ENOMEM. */
[[nodiscard]] int ports_find_published(const UnitFile *file, const char *name, EndpointPort *port,
                                       char ret_address[INET6_ADDRSTRLEN]);

/* Does the file show that other machines cannot reach a Port=? Then `ret_hint` names the line to
 * change. */
bool ports_find_unreachable(const UnitFile *file, const char *name, Diag *ret_hint);

/* Free and zero. */
void ports_done(Ports *ports);

/* Does ports_read() need this option? It also needs those of quadlet_option_can_name(). */
bool ports_need_option(const UnitOption *option);

/* Is `name`, whose ports are `ports`, the service `activated` (may be NULL) of a socket unit, and does
 * it have Port=? Then the two units do not clash, since that Port= names the socket's ports. */
bool ports_come_from_socket(const Ports *ports, const char *name, const char *activated);

/* Do the two have a port in common? If so, `ret_text` (may be NULL) names one: "port 80/tcp",
 * or "ContainerName=db". */
bool ports_clash(const Ports *a, const Ports *b, char *ret_text);
