/* SPDX-License-Identifier: Apache-2.0 */

/* Who reaches a container in a network that spans machines: its own network, any machine, and anybody
 * at a published port. The sender's machine checks that, and the receiver's checks it again.
 *
 * Even a machine without such a network must reject, or podman would masquerade its other containers,
 * and they would pass for the machine. */

#include "lib/base/collections/foreach.h"
#include "programs/net/span.h"

#define ANY_BRIDGE      "\"" SPAN_BRIDGE "*\""
#define INTERNAL_BRIDGE "\"" SPAN_INTERNAL_BRIDGE "*\""
#define NETWORK_MASK    "255.255.224.0"
#define MACHINE_MASK    "0.0.31.192"
#define HOST_MASK       "0.0.0.63"

/* Pairs each bridge with its network. Only one of a network's two bridges exists. */
static int print_own(const Spans *spans, Buf *out) {
        int r = buf_append_string(out, "set span_own { type ifname . ipv4_addr; elements = {");

        FOREACH_IN_ARRAY (const Span, span, spans->items, spans->n_items) {
                const SpanAddress first = span_spell(
                        span_network_address(spans->place, span->number));

                r = r
                            ?: buf_printf(out,
                                          " \"" SPAN_BRIDGE "%u\" . %s, \"" SPAN_INTERNAL_BRIDGE
                                          "%u\" . %s,",
                                          span->number, first.text, span->number, first.text);
        }
        return r ?: buf_append_string(out, " }; }\n");
}

/* Parts two networks that have the same number. One machine's rules suffice, so it is enough that
 * either knows of the other's containers. */
static int print_foreign(const Spans *spans, Buf *out) {
        int r = 0;

        FOREACH_IN_ARRAY (const Span, span, spans->items, spans->n_items)
                for (unsigned i = 1; r == 0 && i <= SPAN_MACHINES_MAX; i++) {
                        const SpanPlace there = { spans->place.range, i };

                        if (span->is_foreign[i])
                                r = buf_printf(
                                        out,
                                        "  ip saddr %1$s/26 ip daddr %2$s/26 reject\n"
                                        "  ip saddr %2$s/26 ip daddr %1$s/26 reject\n",
                                        span_spell(span_address(spans->place, span->number, 0))
                                                .text,
                                        span_spell(span_address(there, span->number, 0)).text);
                }
        return r;
}

/* A connection whose address was translated is for a published port, or for a name in the sender's own
 * network. The mark is that of a port that programs/quadlet/firewall.c has opened. */
static int print_filter(const Spans *spans, const char *range, Buf *out) {
        const int r = buf_append_string(
                              out,
                              "chain span_forward { type filter hook forward priority filter\n")
                              ?: print_foreign(spans, out);

        if (r < 0)
                return r;
        return buf_printf(
                out,
                "  ct direction reply accept\n"
                "  iifname " INTERNAL_BRIDGE " ip daddr & " HOST_MASK " == 0.0.0.%d reject\n"
                "  iifname . ip daddr & " NETWORK_MASK " @span_own accept\n"
                "  iifname \"fleet0\" oifname . ip saddr & " NETWORK_MASK " @span_own accept\n"
                "  ct state related accept\n"
                "  iifname " INTERNAL_BRIDGE " reject\n"
                "  ct status dnat accept\n"
                "  iifname \"fleet0\" oifname " ANY_BRIDGE " ip saddr != %s/12 accept\n"
                "  oifname \"fleet*\" ip daddr %s/12 reject\n"
                "  iifname " ANY_BRIDGE " oifname \"podman*\" ct mark & 0x1000 == 0 reject\n"
                "}\n",
                SPAN_GATEWAY, range, range);
}

/* The first translation counts, so these come before netavark's, which masquerades all that leaves a
 * bridge. A reply must not go straight back over the sender's bridge, where nothing would translate it.
 * An internal network has no route to a machine's address. */
static int print_sources(SpanPlace place, const char *range, Buf *out) {
        return buf_printf(
                out,
                "chain span_sources { type nat hook postrouting priority srcnat - 1\n"
                "  oifname \"fleet0\" ip saddr %s/12 ip daddr %s/12 snat ip to ip saddr\n"
                "  oifname " ANY_BRIDGE " ct status dnat ip saddr %s/12 ip saddr & " MACHINE_MASK
                " == %s masquerade\n"
                "  oifname " INTERNAL_BRIDGE " ip saddr != %s/12 masquerade\n"
                "}\n",
                range, range, range, span_spell(place.machine << SPAN_HOST_BITS).text, range);
}

/* Without a container the packet is dropped, so its sender tries again until there is one. */
static int print_name(const ShortName *name, Buf *out) {
        int r = buf_printf(out, "  ip daddr %s ", span_spell(name->address).text);

        if (name->n_targets == 0)
                return r ?: buf_append_string(out, "drop\n");
        if (name->n_targets == 1)
                return r ?: buf_printf(out, "dnat ip to %s\n", span_spell(*name->targets).text);
        r = r ?: buf_printf(out, "dnat ip to numgen inc mod %zu map {", name->n_targets);
        for (size_t i = 0; r == 0 && i < name->n_targets; i++)
                r = buf_printf(out, " %zu : %s,", i, span_spell(name->targets[i]).text);
        return r ?: buf_append_string(out, " }\n");
}

static int print_names(const Spans *spans, Buf *out) {
        int r = 0;

        FOREACH_IN_ARRAY (const Span, span, spans->items, spans->n_items) {
                r = r ?: buf_printf(out, "chain span_%u {\n", span->number);
                FOREACH_IN_ARRAY (const ShortName, name, span->names, span->n_names)
                        if (r == 0 && name->address != 0)
                                r = print_name(name, out);
                r = r ?: buf_append_string(out, "}\n");
        }
        r = r
                    ?: buf_append_string(
                               out,
                               "chain span_names { type nat hook prerouting priority dstnat - 1\n"
                               "  iifname vmap {");
        FOREACH_IN_ARRAY (const Span, span, spans->items, spans->n_items)
                r = r
                            ?: buf_printf(out,
                                          " \"" SPAN_BRIDGE
                                          "%u\" : jump span_%u, \"" SPAN_INTERNAL_BRIDGE
                                          "%u\" : jump span_%u,",
                                          span->number, span->number, span->number, span->number);
        return r ?: buf_append_string(out, " }\n}\n");
}

int spans_print_rules(const Spans *spans, Buf *out) {
        const SpanAddress range = span_spell(spans->place.range);

        if (spans->n_items == 0)
                return buf_printf(out,
                                  "chain span_forward { type filter hook forward priority filter\n"
                                  "  iifname " INTERNAL_BRIDGE " reject\n"
                                  "  oifname \"fleet*\" ip daddr %s/12 reject\n"
                                  "}\n",
                                  range.text);
        return print_own(spans, out) ?: print_filter(spans, range.text, out)
                       ?: print_sources(spans->place, range.text, out) ?: print_names(spans, out);
}
