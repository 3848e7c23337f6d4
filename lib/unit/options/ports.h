/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The ports of its machine that a unit publishes, listens on, or names in Port=. */

#include <stdint.h>

#include "lib/unit/options/endpoint.h"
#include "lib/unit/unit-file.h"

enum { PORTS_TEXT_BYTES = 11 /* for "65535/sctp" */ };

/* Consecutive ports. */
typedef struct PortRange {
        uint8_t address[16]; /* zeros = all of its families */
        uint8_t families;    /* a bit each for IPv4 and IPv6 */
        uint8_t protocols;   /* a bit for each */
        uint16_t first;
        uint16_t last;
} PortRange;

typedef struct Ports {
        PortRange *ranges; /* owned */
        uint32_t n_ranges;
        bool is_declared; /* Port= has added some */
} Ports;

/* Add the ports of the unit `name`, with specifiers expanded unless that is NULL. Leaves out what
 * cannot clash or cannot be known, such as random ports and variables. Returns 0 or -ENOMEM. */
int ports_read(Ports *ports, const UnitFile *file, const char *name);

/* Does the container or pod `name` publish this port for other machines? Its number may be that of
 * either side. If so, sets both numbers, and `ret_address` if PublishPort= names one. Returns 1, 0 or
 * -ENOMEM. */
int ports_find_published(const UnitFile *file, const char *name, EndpointPort *port,
                         char ret_address[INET6_ADDRSTRLEN]);

/* Does the file show that other machines cannot reach a Port=? Then `ret_hint` names the line to
 * change. */
bool ports_find_unreachable(const UnitFile *file, const char *name, Diag *ret_hint);

/* Free and zero. */
void ports_done(Ports *ports);

/* Does ports_read() need this option, unless it can name a Quadlet file? */
bool ports_need_option(const UnitOption *option);

/* Does the unit `name` get its ports from a socket that activates `activated` (may be NULL)? Then the
 * two do not clash: Port= in a service names the ports of its socket. */
bool ports_come_from_socket(const Ports *ports, const char *name, const char *activated);

/* Do the two have a port in common? If so, `ret_text` (may be NULL) names one: "80/tcp". */
bool ports_clash(const Ports *a, const Ports *b, char *ret_text);
