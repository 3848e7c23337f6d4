/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

#include "lib/model/record/domains.h"

/* One port of an endpoint. */
typedef struct PortRecord {
        const char *name; /* in lower case, or NULL */
        uint32_t number;  /* from 1 to 65535 */
        bool is_udp;
        uint32_t local_number; /* the port at `local_address`, if `number` is forwarded; else 0 */
} PortRecord;

/* endpoint/<name>/<machine>/<unit>: a healthy copy of a unit with Port=, or in a network that spans
 * machines. The name is that of endpoint_labels(). On the machine's lease; written by its agent. */
typedef struct EndpointRecord {
        const char *address;  /* IPv4 or IPv6, as text; never NULL */
        const char *hostname; /* of the machine, or NULL */
        PortRecord *ports;    /* owned array; at most ENDPOINT_PORTS_MAX */
        size_t n_ports;
        bool is_container; /* the address is not the machine's own: a container's, as a rule */
        /* The address of a container on a bridge, which is valid only on its machine; or NULL. Other
         * machines reach only the ports that have a `local_number`. */
        const char *local_address;
        DomainClaims routes; /* the Domain= of the content that this copy runs */
        StrList networks;    /* those with Span=true, as lines of SpanMember (lib/unit/span.h) */
        bool is_silent;      /* it has no Port=, has just started, and listens on no TCP port yet */
} EndpointRecord;
DECLARE_RECORD(EndpointRecord, endpoint_record)

/* span/<unit>: the number of a network with Span=true. The API writes and deletes it with the unit. */
typedef struct SpanRecord {
        uint32_t number; /* below SPAN_NETWORKS_MAX */
} SpanRecord;
DECLARE_RECORD(SpanRecord, span_record)

/* A hash of the record. It is never 0, and has 52 bits, so that any JSON reader keeps it exact. */
uint64_t endpoint_record_digest(const EndpointRecord *record);

/* Is the endpoint of no use to other machines, since it has only its `local_address`? */
bool endpoint_record_is_local(const EndpointRecord *record);
