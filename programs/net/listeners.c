/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/net/listeners.h"

#include <stdio.h>

#include "lib/base/address.h"
#include "lib/base/collections/array.h"
#include "lib/base/collections/foreach.h"

enum { SSH_PORT = 22 };

const uint16_t listeners_common[3][2] = {
        { 2379, 2380 }, /* etcd, and the built-in store */
        { 4379, 4380 }, /* fleet-etcd.service */
        { 4443, 4445 }, /* the API, the authority, and moves of data */
};

typedef struct Listener {
        uint16_t port;
        bool is_loopback;
        char program[16];
        char pid[16];
} Listener;

typedef struct Listeners {
        Listener *items;
        size_t n_items;
} Listeners;

static void listeners_done(Listeners *listeners) {
        free(listeners->items);
}

static bool plan_has(const NetworkPlan *plan, const char *name, uint32_t number) {
        FOREACH_IN_ARRAY (const PortRecord, port, plan->ports.items, plan->ports.n_items)
                if (port->number == number && streq(port->name, name))
                        return true;
        return false;
}

bool listeners_is_common(const NetworkPlan *plan, uint32_t port) {
        for (size_t i = 0; i < ELEMENTSOF(listeners_common); i++)
                if (port >= listeners_common[i][0] && port <= listeners_common[i][1])
                        return true;
        return plan_has(plan, "store", port);
}

/* LISTEN 0 128 0.0.0.0:22 0.0.0.0:* users:(("sshd",pid=712,fd=3)) */
static int parse(const char *text, Listeners *listeners) {
        _cleanup_(freep) char *copy = strdup(text);

        for (char *rest = copy, *line; (line = strsep(&rest, "\n"));) {
                Listener found = { 0 };
                AddressParts parts;
                char local[96];
                const char *colon;

                if (sscanf(line, "LISTEN %*s %*s %95s %*s users:((\"%15[^\"]\",pid=%15[0-9]", local,
                           found.program, found.pid) < 1)
                        continue;
                colon = strrchr(local, ':');
                if (!colon || !address_split(colon, strlen(colon), &parts))
                        continue;
                found.port = parts.port;
                found.is_loopback = begins_with(local, "127.") || begins_with(local, "[::1]");
                if (!ARRAY_APPEND(listeners->items, listeners->n_items))
                        return -ENOMEM;
                listeners->items[listeners->n_items - 1] = found;
        }
        return copy ? 0 : -ENOMEM;
}

static bool is_ssh(const Listener *listener, const char *activated) {
        char end[32];

        (void)snprintf(end, sizeof(end), ":%u (Stream)", listener->port);
        return STREQ_ANY(listener->program, "sshd", "dropbear") ||
               (streq(listener->program, "systemd") && strstr(activated, end));
}

/* Another etcd may be a service like any other. The store's has a port of the store. */
static bool is_store(const NetworkPlan *plan, const Listeners *all, const Listener *listener) {
        if (!streq(listener->program, "etcd"))
                return false;
        FOREACH_IN_ARRAY (const Listener, other, all->items, all->n_items)
                if (streq(other->pid, listener->pid) && plan_has(plan, "store", other->port))
                        return true;
        return false;
}

static bool is_taken(const Listeners *all, uint32_t port) {
        FOREACH_IN_ARRAY (const Listener, listener, all->items, all->n_items)
                if (listener->port == port && !listener->is_loopback)
                        return true;
        return false;
}

static bool has_name(const ClearPorts *ports, const char *name) {
        FOREACH_IN_ARRAY (const PortRecord, port, ports->items, ports->n_items)
                if (streq(port->name, name))
                        return true;
        return false;
}

/* At a boot, fleet-net comes before the servers. */
static int keep_former(const NetworkPlan *plan, const Listeners *all, const char *name,
                       ClearPorts *ports) {
        const PeerRecord *self = network_plan_self(plan);
        int r = 0;

        if (!self || has_name(ports, name))
                return 0;
        FOREACH_IN_ARRAY (const PortRecord, port, self->ports.items, self->ports.n_items)
                if (r == 0 && streq(port->name, name) && !is_taken(all, port->number))
                        r = clear_ports_add(ports, name, port->number);
        return r;
}

static int compare_ports(const void *a, const void *b) {
        return (int)((const PortRecord *)a)->number - (int)((const PortRecord *)b)->number;
}

int listeners_choose(const NetworkPlan *plan, const char *sockets, const char *activated,
                     ClearPorts *ports) {
        _cleanup_(listeners_done) Listeners all = { 0 };
        int r = parse(sockets, &all);

        FOREACH_IN_ARRAY (const PortRecord, port, plan->ports.items, plan->ports.n_items)
                if (r == 0 && !listeners_is_common(plan, port->number))
                        r = clear_ports_add(ports, port->name, port->number);
        FOREACH_IN_ARRAY (const Listener, listener, all.items, all.n_items) {
                if (r < 0 || listener->is_loopback || listener->port == 0)
                        continue;
                if (is_ssh(listener, activated))
                        r = clear_ports_add(ports, "ssh", listener->port);
                else if (is_store(plan, &all, listener))
                        r = clear_ports_add(ports, "store", listener->port);
        }
        r = r ?: keep_former(plan, &all, "ssh", ports) ?: keep_former(plan, &all, "store", ports);
        if (r == 0 && !has_name(ports, "ssh") && !is_taken(&all, SSH_PORT))
                r = clear_ports_add(ports, "ssh", SSH_PORT);
        ARRAY_SORT(ports->items, ports->n_items, compare_ports);
        return r;
}
