/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The networks that span machines (machine/span.h): keeps them apart, and gives each short name an
 * address that leads to its containers. Functions return 0 or a negative errno. */

#include "lib/base/buf.h"
#include "machine/span.h"

/* Stable addresses are those of machine 0, and then the last one of each other machine's block. */
enum {
        SPAN_STABLE_FIRST = SPAN_HOST_MASK - 1,
        SPAN_STABLE_MAX = SPAN_STABLE_FIRST + SPAN_MACHINES_MAX - 1,
};

/* A name in a network. Addresses are in the machine's byte order. */
typedef struct ShortName {
        char name[SPAN_NAME_BYTES];
        uint32_t address;  /* the stable one; 0 = none */
        uint32_t *targets; /* owned, sorted: the containers that get new connections */
        size_t n_targets;
        bool has_listener; /* the targets are not silent */
        bool is_direct;    /* it needs no stable address */
} ShortName;

/* A network with a unit on this machine. */
typedef struct Span {
        unsigned number;
        bool is_known;    /* fleetd has listed its containers */
        ShortName *names; /* owned; those that lost their containers first come first */
        size_t n_names;
        /* By their numbers: the other machines on which another network has this one's addresses. */
        bool is_foreign[SPAN_MACHINES_MAX + 1];
} Span;

/* All of them. Zero it, and set the first two members. */
typedef struct Spans {
        SpanPlace place;
        /* By their numbers: machines whose containers get connections only if no others are left. */
        bool is_absent[SPAN_MACHINES_MAX + 1];
        Span *items; /* owned */
        size_t n_items;
} Spans;

/* What the files say of a network. The last two are NULL without their files, and are modified. */
typedef struct SpanFiles {
        unsigned number;
        const char *unit;
        char *answer, *hosts;
} SpanFiles;

/* span-names.c: pure */

/* Add a network. Its names keep the addresses that they have in `hosts`. */
[[nodiscard]] int spans_add(Spans *spans, SpanFiles files);

/* Free the members. */
void spans_done(Spans *spans);

/* Append the text of nN.hosts, which also changes whenever the targets do. */
[[nodiscard]] int span_print_hosts(const Span *span, Buf *out);

/* Is `address` that of a name, and `target` none of its containers? */
bool spans_is_astray(const Spans *spans, uint32_t address, uint32_t target);

/* span-rules.c: pure */

/* Append sets and chains for the body of an nftables table of the family inet. */
[[nodiscard]] int spans_print_rules(const Spans *spans, Buf *out);

/* span-files.c */

/* Add the networks of this machine. */
[[nodiscard]] int spans_read(Spans *spans);

/* Once the kernel has the rules: end the flows that are astray, and give the resolver the names. */
[[nodiscard]] int spans_publish(const Spans *spans);

/* span-flows.c */

/* Have the kernel forget each flow that is astray, except the connections that TCP has established. */
[[nodiscard]] int spans_end_flows(const Spans *spans);
