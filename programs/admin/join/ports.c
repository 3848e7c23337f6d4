/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/admin/join/ports.h"

#include <inttypes.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "lib/pki/client.h"
#include "machine/address.h"
#include "programs/admin/commands.h"
#include "programs/admin/join/etcd.h"

enum {
        PORTS_MAX = 3,
        POLL_MS = 20,
};
constexpr uint64_t WAIT_US = 2 * US_PER_S;

static const char remedy[] =
        "if that machine is up and runs fleet, let the other one through its firewall; firewalld and ufw know the ports as fleet-store";

/* A machine, and the ports that it must have open. */
typedef struct Target {
        const char *name; /* its host name, or NULL */
        char host[CLUSTER_HOST_BYTES];
        size_t n_ports;
        uint16_t ports[PORTS_MAX];
        int errors[PORTS_MAX]; /* a positive errno for each port; 0 = it is open */
} Target;

/* Connects in parallel to all ports of the target that have not been found open yet. */
static void try_address(Target *target, const struct addrinfo *found) {
        const Retry retry = retry_for(WAIT_US, POLL_MS);
        int fds[PORTS_MAX];
        Address to = { 0 };
        size_t n_pending;

        memcpy(&to, found->ai_addr, found->ai_addrlen);
        for (size_t i = 0; i < target->n_ports; i++)
                fds[i] = target->errors[i] == 0 ? -1
                                                : address_socket(found->ai_family, SOCK_STREAM);
        do {
                n_pending = 0;
                for (size_t i = 0; i < target->n_ports; i++) {
                        int error;

                        if (fds[i] < 0)
                                continue;
                        /* A second connect(2) returns the outcome of the first. The port has the
                         * same offset in IPv4 and IPv6 addresses. */
                        to.v4.sin_port = htons(target->ports[i]);
                        error = connect(fds[i], &to.any, found->ai_addrlen) < 0 ? errno : 0;
                        if (error == EINPROGRESS || error == EALREADY) {
                                target->errors[i] = ETIMEDOUT;
                                n_pending++;
                                continue;
                        }
                        target->errors[i] = error;
                        (void)close(fds[i]);
                        fds[i] = -1;
                }
        } while (n_pending > 0 && retry_pause(&retry));
        for (size_t i = 0; i < target->n_ports; i++)
                fd_closep(&fds[i]);
}

/* "m1 (10.0.0.1)", or whichever of the two is known. */
static HostAndPort label(const char *name, const char *host) {
        HostAndPort label;

        (void)snprintf(label.text, sizeof(label.text), name && *host ? "%.64s (%.190s)" : "%s%s",
                       name ?: "", host);
        return label;
}

static int check_target(const Setup *setup, Target *target, Diag *diag) {
        const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
        char closed[8 * PORTS_MAX] = "", source[ADDRESS_BYTES];
        struct addrinfo *found = NULL;
        size_t n = 0;
        int error = getaddrinfo(target->host, NULL, &hints, &found);

        if (error != 0)
                return diag_set(diag, -EAGAIN, "%s cannot resolve %s: %s", setup->identity.hostname,
                                target->host, gai_strerror(error));
        for (size_t i = 0; i < target->n_ports; i++)
                target->errors[i] = ENETUNREACH;
        for (const struct addrinfo *one = found; one; one = one->ai_next)
                try_address(target, one);
        freeaddrinfo(found);

        for (size_t i = 0; i < target->n_ports; i++)
                if (target->errors[i] != 0) {
                        n += (size_t)snprintf(closed + n, sizeof(closed) - n, "%s%u",
                                              n > 0 ? ", " : "", target->ports[i]);
                        error = target->errors[i];
                }
        if (error == 0)
                return 0;
        (void)address_towards(target->host, source);
        return diag_set(diag, -EAGAIN, "%s cannot reach TCP port%s %s of %s: %s",
                        label(setup->identity.hostname, source).text,
                        strchr(closed, ',') ? "s" : "", closed,
                        label(target->name, target->host).text, strerror(error));
}

int ports_check(const Setup *setup, const char *url, Diag *diag) {
        Target target = { .n_ports = 1 };

        return cluster_url_parse(url, target.host, &target.ports[0])
                       ? check_target(setup, &target, diag)
                       : 0;
}

/* Does the kernel's table of connections at `path` (proc(5)) have an established connection between
 * members that `matches` accepts? `matches` gets the local address as the table spells it. */
static bool has_connection(const char *path, bool (*matches)(const char *local, bool is_inbound)) {
        FILE *table = fopen(path, "re");
        unsigned port, remote_port, state;
        bool has = false;

        for (char line[256], local[33]; table && !has && fgets(line, sizeof(line), table);)
                has = sscanf(line, "%*u: %32[^:]:%x %*[^:]:%x %x", local, &port, &remote_port,
                             &state) == 4 &&
                      state == TCP_ESTABLISHED &&
                      (port == ETCD_PEER_PORT || remote_port == ETCD_PEER_PORT) &&
                      matches(local, port == ETCD_PEER_PORT);
        if (table)
                (void)fclose(table);
        return has;
}

static bool is_from_lost_address(const char *local, bool is_inbound) {
        Address address = { .v6.sin6_family = AF_INET6 };
        uint32_t *words = address.v6.sin6_addr.s6_addr32;
        char text[ADDRESS_BYTES];

        return !is_inbound &&
               sscanf(local, "%8" SCNx32 "%8" SCNx32 "%8" SCNx32 "%8" SCNx32, &words[0], &words[1],
                      &words[2], &words[3]) == 4 &&
               address_format(&address.any, text) && address_is_elsewhere(text);
}

bool ports_has_dead_connection(void) {
        return has_connection("/proc/net/tcp6", is_from_lost_address);
}

/* Accepts any inbound connection. The source address proves nothing, since NAT may have changed it. */
static bool is_from_other(const char *, bool is_inbound) {
        return is_inbound;
}

/* A short wait is enough: each etcd member connects to all others, and retries ten times a second. */
int ports_check_inbound(const Setup *setup, const char *other, Diag *diag) {
        const Retry retry = retry_for(WAIT_US, 10 * POLL_MS);
        char own[CLUSTER_HOST_BYTES] = "";

        do
                if (has_connection("/proc/net/tcp6", is_from_other) ||
                    has_connection("/proc/net/tcp", is_from_other))
                        return 0;
        while (retry_pause(&retry));
        (void)peer_own_host(own);
        return diag_set(diag, -EAGAIN, "%s does not reach TCP port %d of %s", other, ETCD_PEER_PORT,
                        label(setup->identity.hostname, own).text);
}

static int list_members(const Setup *setup, const ClusterRecord *cluster, StrList *messages) {
        const bool is_member = cluster_record_member(cluster, setup->identity.machine);
        HostAndPort running = { "" };
        Diag diag;
        int r = 0;

        for (size_t i = 0; r == 0 && i < cluster->n_members; i++) {
                const ClusterMember *member = &cluster->members[i];
                Target target = { member->hostname, .n_ports = is_member ? 3 : 2,
                                  .ports = { ETCD_CLIENT_PORT, PKI_PORT, ETCD_PEER_PORT } };

                if (streq(member->machine, setup->identity.machine) ||
                    strlist_has(&cluster->removed, member->machine) ||
                    !cluster_url_parse(member->url, target.host, &target.ports[0]))
                        continue;
                if (check_target(setup, &target, &diag) < 0)
                        r = strlist_add(messages, diag.message);
                else
                        running = label(target.name, target.host);
        }
        if (r == 0 && is_member && *running.text && service_is_active(ETCD_UNIT) &&
            ports_check_inbound(setup, running.text, &diag) < 0)
                r = strlist_add(messages, diag.message);
        return r;
}

/* The first authority is the one that was given to `fleetd join`. */
static uint16_t authority_port(void) {
        _cleanup_(strlist_done) StrList authorities = { 0 };
        _cleanup_(freep) char *host = NULL;
        uint16_t port = PKI_PORT;

        if (state_read_lines(STATE_AUTHORITIES, &authorities, NULL) == 0 && authorities.n_items > 0)
                (void)pki_address_parse(authorities.items[0], &host, &port, NULL);
        return port;
}

static int list_closed(const Setup *setup, StrList *messages) {
        _cleanup_(cluster_record_done) ClusterRecord cluster = { 0 };
        const Config *config = &setup->config;
        Target target = { .n_ports = 2, .ports = { 0, authority_port() } };
        Diag diag;

        if (config->etcd_servers.n_items == 0 || !config_names_fleet_store(config))
                return 0;
        if (cluster_record_load(&cluster, NULL) == 0 && cluster.n_members > 0)
                return list_members(setup, &cluster, messages);
        if (authority_is_here() ||
            !cluster_url_parse(config->etcd_servers.items[0], target.host, &target.ports[0]) ||
            check_target(setup, &target, &diag) == 0)
                return 0;
        return strlist_add(messages, diag.message);
}

void ports_print_closed(const Setup *setup, const char *prefix) {
        _cleanup_(strlist_done) StrList messages = { 0 };
        const Retry retry = retry_for(2 * WAIT_US, 25 * POLL_MS);

        /* A member restarts after a revocation, and refuses connections for a moment. */
        do {
                strlist_done(&messages);
                (void)list_closed(setup, &messages);
        } while (messages.n_items > 0 && retry_pause(&retry));
        for (size_t i = 0; i < messages.n_items; i++)
                (void)fprintf(stderr, "%s: %s; %s\n", prefix, messages.items[i], remedy);
}

int command_ports(int argc, char **argv, Diag *diag) {
        _cleanup_(strlist_done) StrList messages = { 0 };
        _cleanup_(setup_close) Setup setup = { .lock_fd = -1 };
        int r = identity_read(&setup.identity, "", diag);

        if (r == 0 && (argc != 2 || !streq(argv[1], setup.identity.machine)))
                return 0;
        r = r ?: config_load(&setup.config, NULL, (char *[]){ NULL }, NULL, diag);
        r = r ?: list_closed(&setup, &messages);
        for (size_t i = 0; i < messages.n_items; i++)
                (void)printf("%s\t%s\n", messages.items[i], remedy);
        return r;
}
