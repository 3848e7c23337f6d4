/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/maintenance/tunnels.h"

#include <arpa/inet.h>
#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/level.h"

enum { NAMED_MAX = 5 };

MachineName tunnel_machine_name(const NetworkView *view, const NetworkMachine *machine) {
        bool is_shared = false;

        FOREACH_IN_ARRAY (const NetworkMachine, other, view->machines, view->n_machines)
                is_shared |= other != machine &&
                             machine_hostnames_equal(other->hostname, machine->hostname);
        return machine_name(machine->id, machine->hostname, is_shared);
}

/* ---- the state of a machine */

static bool is_current(const NetworkView *view, const NetworkMachine *machine) {
        return machine->report.since_s == view->network.since_s &&
               machine->report.stage == view->network.stage;
}

static bool has_fault(const NetworkView *view, const NetworkMachine *machine) {
        return is_current(view, machine) && machine->report.fault;
}

/* Appends `before`, the machines of `ids` that count and are not among `except`, and `after`. */
static void append_peers(const NetworkView *view, const StrList *ids, const StrList *except,
                         const char *before, const char *after, Buf *why) {
        size_t n = 0;

        for (size_t i = 0; i < ids->n_items; i++) {
                const NetworkMachine *peer = network_view_find(view, ids->items[i]);

                if (!peer || peer->is_away || has_fault(view, peer) ||
                    strlist_has(except, peer->id))
                        continue;
                if (n == 0)
                        xbuf_printf(why, "%s%s", why->n_bytes > 0 ? "; " : "", before);
                if (n++ < NAMED_MAX)
                        xbuf_printf(why, "%s%s", n > 1 ? ", " : "",
                                    tunnel_machine_name(view, peer).text);
        }
        if (n > NAMED_MAX)
                xbuf_printf(why, " and %zu more", n - NAMED_MAX);
        if (n > 0)
                xbuf_append_string(why, after);
}

static TunnelState say(TunnelState state, const char *text, Buf *why) {
        xbuf_append_string(why, text);
        return state;
}

static bool has_free_number(const NetworkView *view) {
        size_t n = 0;

        FOREACH_IN_ARRAY (const NetworkMachine, machine, view->machines, view->n_machines)
                n += machine->number > 0;
        return n < NETWORK_MACHINES_MAX;
}

TunnelState tunnel_judge(const NetworkView *view, const NetworkMachine *machine, uint64_t asked,
                         Buf *why) {
        const TunnelRecord *report = &machine->report;
        const StrList none = { 0 };

        if (machine->is_away)
                return say(TUNNEL_AWAY, "away", why);
        if (machine->level < feature_level(FEATURE_NETWORK))
                return say(TUNNEL_FAULTY, "its fleetd is too old, so its traffic is not encrypted",
                           why);
        if (has_fault(view, machine))
                return say(TUNNEL_FAULTY, report->fault, why);
        if (machine->number == 0 && !has_free_number(view))
                return say(TUNNEL_FAULTY, "all 127 numbers are taken; remove a machine", why);
        if (view->network.stage == NETWORK_OFF || !is_current(view, machine) || !machine->key ||
            report->asked < asked)
                return say(TUNNEL_PENDING, "no answer; see there: journalctl -u fleet-net", why);
        if (asked == 0)
                return TUNNEL_WORKING;

        append_peers(view, &report->unshaken, &none, "no handshake with ",
                     " (is UDP port 4446 open on both?)", why);
        append_peers(view, &report->silent, &report->unshaken, "no answer to pings from ",
                     " (does a firewall drop them on " NETWORK_LINK "?)", why);
        append_peers(view, &report->narrow, &none, "large packets are lost on the way to ",
                     " (lower the MTU of a machine's interface to that of the path)", why);
        return why->n_bytes > 0 ? TUNNEL_BROKEN : TUNNEL_WORKING;
}

/* ---- the range */

/* `prefix` is "ADDRESS/BITS", and no longer than a range. */
static bool prefix_covers(const char *prefix, uint32_t range) {
        _cleanup_(freep) char *text = xstrndup(prefix, strcspn(prefix, "/"));
        const char *slash = strchr(prefix, '/');
        const uint64_t n_bits = slash ? number_parse(slash + 1) : 0;
        struct in_addr first;

        return n_bits > 0 && n_bits <= NETWORK_RANGE_BITS &&
               inet_pton(AF_INET, text, &first) == 1 &&
               (ntohl(first.s_addr) ^ range) >> (32 - n_bits) == 0;
}

static bool is_unused(const NetworkView *view, uint32_t range) {
        FOREACH_IN_ARRAY (const NetworkMachine, machine, view->machines, view->n_machines) {
                if (network_range_has(range, machine->address))
                        return false;
                for (size_t i = 0; i < machine->report.routes.n_items; i++)
                        if (prefix_covers(machine->report.routes.items[i], range))
                                return false;
        }
        return true;
}

RangeText tunnel_choose_range(const NetworkView *view) {
        /* podman makes its own networks in 10.80.0.0/12, and providers like 10.0.0.0/12. */
        static const uint8_t candidates[][2] = {
                { 10, 32 },  { 10, 48 },  { 10, 64 },  { 10, 96 },  { 10, 112 },  { 10, 128 },
                { 10, 144 }, { 10, 160 }, { 10, 176 }, { 10, 192 }, { 10, 208 },  { 10, 224 },
                { 10, 240 }, { 10, 16 },  { 172, 16 }, { 100, 80 }, { 100, 112 },
        };
        RangeText range = { 0 };

        for (size_t i = 0; !*range.text && i < ELEMENTSOF(candidates); i++)
                if (is_unused(view, (uint32_t)candidates[i][0] << 24 | candidates[i][1] << 16))
                        (void)snprintf(range.text, sizeof(range.text), "%u.%u.0.0/12",
                                       candidates[i][0], candidates[i][1]);
        return range;
}

const NetworkMachine *tunnel_find_range_user(const NetworkView *view, const char *range) {
        FOREACH_IN_ARRAY (const NetworkMachine, machine, view->machines, view->n_machines)
                if (strlist_has(&machine->report.routes, range))
                        return machine;
        return NULL;
}
