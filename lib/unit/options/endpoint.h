/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Port= in [X-Fleet]: the ports at which a unit is announced, and its names in DNS. */

#include <netinet/in.h>
#include <stdint.h>

#include "lib/unit/unit-file.h"

/* The domain of all names. */
#define ENDPOINT_DOMAIN   "fleet.internal"
#define ENDPOINT_MACHINES "machine" /* HOST.machine.fleet.internal; no unit has this name */

/* Prefix of the reason that is reported for a unit whose ports cannot be reached. */
#define ENDPOINT_REASON "it is not announced"

/* The same for a unit that has not opened a port in time; the port's number follows. */
#define ENDPOINT_PORT_REASON "it did not listen on port "

/* Ends the name of the link to a container's /proc/PID/net, beside the file with its address. */
#define ENDPOINT_NETWORK_SUFFIX ".net"

enum {
        ENDPOINT_LABEL_BYTES = 64,     /* a DNS label, with its NUL */
        ENDPOINT_PORT_NAME_BYTES = 16, /* a service name of RFC 6335, with its NUL */
        ENDPOINT_PORTS_MAX = 16,       /* of a unit */
};

/* Make a DNS label of a text: letters in lower case, digits, and a hyphen for any other character or
 * escape of systemd's (\x2d). Returns false and an empty label if the result is empty, is too long, or
 * has a hyphen at an end. */
bool endpoint_label(const char *text, size_t n_bytes, char ret_label[ENDPOINT_LABEL_BYTES]);

/* The DNS labels of a unit. web.service, web.container and web@1.service all have the name "web". */
typedef struct EndpointLabels {
        char name[ENDPOINT_LABEL_BYTES];     /* "web" for web@1.service */
        char instance[ENDPOINT_LABEL_BYTES]; /* "1"; empty if absent, or not valid as a label */
} EndpointLabels;

/* Returns false if the unit cannot have a name in DNS. Takes any string. */
bool endpoint_labels(const char *unit, EndpointLabels *ret_labels);

/* One Port=. */
typedef struct EndpointPort {
        char name[ENDPOINT_PORT_NAME_BYTES]; /* in lower case; may be empty */
        uint16_t number;                     /* the port at the announced address */
        uint16_t inner; /* the port that the program listens on; differs if PublishPort= maps it */
        bool is_udp;
} EndpointPort;

/* Where a unit's ports are. */
typedef enum EndpointPlace {
        ENDPOINT_ON_MACHINE,   /* a service, a socket, or a container with Network=host */
        ENDPOINT_PUBLISHED,    /* on the machine, by PublishPort= */
        ENDPOINT_IN_CONTAINER, /* at the address of the container or pod */
} EndpointPlace;

/* All Port= of a unit, in the order of its file. Owns no memory. */
typedef struct EndpointPorts {
        EndpointPort items[ENDPOINT_PORTS_MAX];
        size_t n_items;
        EndpointPlace place;
        char address[INET6_ADDRSTRLEN]; /* the address that PublishPort= names, or empty */
} EndpointPorts;

/* Read and check Port= of the unit `name`. For a template, or if `name` is NULL, values with
 * specifiers are left out. Returns 0, -ENOMEM, or -EINVAL with the reason in `diag` (may be NULL);
 * after an error there are no ports. */
[[nodiscard]] int endpoint_ports_read(const UnitFile *file, const char *name,
                                      EndpointPorts *ret_ports, Diag *diag);

/* Check Port=, and that a unit of this name can have it. Returns as endpoint_ports_read(). */
[[nodiscard]] int endpoint_check(const UnitFile *file, const char *name, Diag *diag);

/* Do the two have the same port numbers, in the same order? */
bool endpoint_ports_are_same(const EndpointPorts *a, const EndpointPorts *b);

/* Must the unit's TCP ports listen before it is announced and passes? Only PortCheck=false says no. */
bool endpoint_checks_ports(const UnitFile *file);

/* Check PortCheck=. Returns 0, or -EINVAL with the reason. */
[[nodiscard]] int endpoint_check_option(const UnitFile *file, Diag *diag);

/* Does the file have Port=, valid or not? */
bool endpoint_has_ports(const UnitFile *file);
