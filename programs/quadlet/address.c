/* SPDX-License-Identifier: Apache-2.0 */

/* Records where a container or pod is after its start, and starts fleet-forward for one that other
 * machines could not reach otherwise. All of that is decided here, and not when the service is
 * generated, so it also holds for the services that an older version has left. */

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/address.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "lib/host/files/generated.h"
#include "lib/unit/options/forward.h"
#include "machine/podman.h"
#include "programs/quadlet/task.h"

enum {
        N_PORTS = FORWARD_PORT_LAST - FORWARD_PORT_FIRST + 1,
        START_TRIES = 3, /* another start may take a port that was just found free */
};

/* A running container or pod. The strings are borrowed. */
typedef struct Started {
        const char *path;    /* <runtime>/addresses/<service> */
        const char *service; /* the end of `path` */
        const char *kind, *pid, *network, *address;
        bool spans; /* the address is in a network that spans machines */
} Started;

static const char *choose_address(char *lines, const char *network, const char **ret_network) {
        const char *chosen = NULL;
        char *line;

        while ((line = strsep(&lines, "\n"))) {
                const char *name = strsep(&line, " "), *address;

                if (!line)
                        continue;
                line += strspn(line, " ");
                address = strsep(&line, " ");
                if (*address && (!chosen || streq(name, network))) {
                        chosen = address;
                        *ret_network = name;
                }
        }
        return chosen;
}

const char *container_address_choose(char *lines, const char *network) {
        return choose_address(lines, network, &network);
}

static int inspect(const char *kind, const char *name, const char *format, Buf *out) {
        const char *const argv[] = { "podman", kind, "inspect", "--format", format, name, NULL };
        const int r = podman_ask(argv, out);

        return r > 0 ? -ESRCH : r;
}

/* May other machines have the same addresses? That holds for podman's own network and ranges, and for a
 * bridge from a .network file. A network that an admin has given another range counts as routed.
 * Each machine then leaves out the address if it has that range on a bridge of its own. */
static bool is_on_bridge(const Started *started) {
        _cleanup_(buf_done) Buf facts = buf_make(PODMAN_OUTPUT_MAX_BYTES);

        if (started->spans || streq(started->network, "fleet"))
                return false;
        if (streq(started->network, "podman") || forward_is_default_address(started->address))
                return true;
        return inspect("network", started->network, "{{.Driver}} {{.Labels}}", &facts) < 0 ||
               (begins_with(facts.data, "bridge ") && strstr(facts.data, task_label));
}

/* Reads the Quadlet file from the service that was generated from it. */
static int list_wanted(const Started *started, Forwards *ret_forwards) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(freep) char *text = NULL;
        const char *service = started->service;
        char path[PATH_MAX], name[PATH_MAX];
        int r;

        (void)path_format(path, "%.*s../units/%s", (int)(service - started->path), started->path,
                          service);
        r = file_read(path, UNIT_FILE_MAX_BYTES, &text, NULL);
        if (r == 0)
                r = generated_unseal(text) ? unit_file_parse(text, strlen(text), &file, NULL)
                                           : -EBADMSG;
        if (r < 0)
                return r;
        (void)path_format(name, "%.*s.%s", (int)(strlen(service) - strlen(".service")), service,
                          started->kind);
        return forwards_list_wanted(file, name, ret_forwards);
}

static bool is_free(uint16_t port, const Forwards *taken) {
        const AddressList any = address_list_parse("::", port);
        _cleanup_(fd_closep) const int fd = address_listen(any.items, false);

        FOREACH_IN_ARRAY (const Forward, forward, taken->items, taken->n_items)
                if (forward->outer == port)
                        return false;
        return fd >= 0;
}

/* The search begins at a hash of the name. So a unit has the same port after each start, as a rule, and
 * a client with an outdated answer, as after a boot without the store, finds no other unit there. */
static int choose_ports(const char *service, Forwards *forwards) {
        FOREACH_IN_ARRAY (Forward, forward, forwards->items, forwards->n_items) {
                const uint64_t first = text_digest(forward->inner, service, strlen(service)) %
                                       N_PORTS;

                forward->outer = 0;
                for (unsigned i = 0; i < N_PORTS && forward->outer == 0; i++) {
                        const uint16_t port = (uint16_t)(FORWARD_PORT_FIRST +
                                                         (first + i) % N_PORTS);

                        if (is_free(port, forwards))
                                forward->outer = port;
                }
                if (forward->outer == 0)
                        return -EADDRINUSE;
        }
        return 0;
}

/* The service ends by itself with the container. A shutdown must not stop it sooner. */
static int start_forwarder(const Started *started, const char *ports) {
        _cleanup_(buf_done) Buf output = buf_make(PODMAN_OUTPUT_MAX_BYTES);
        char unit[64], description[PATH_MAX];
        const char *const argv[] = {
                "systemd-run",
                "--quiet",
                "--collect",
                unit,
                description,
                "-pType=notify",
                "-pDefaultDependencies=no",
                "-pIgnoreOnIsolate=yes",
                "-pWants=fleet-dns.service",
                "-pRestart=on-abnormal",
                "-pStartLimitIntervalSec=0",
                "-pLimitNOFILE=65536",
                "-pDynamicUser=yes",
                "-pCapabilityBoundingSet=",
                "-pRestrictAddressFamilies=AF_UNIX AF_INET AF_INET6",
                FLEET_FORWARD,
                "/run/fleet/names",
                started->pid,
                started->address,
                ports,
                NULL,
        };

        (void)snprintf(unit, sizeof(unit), "--unit=fleet-forward-%s", started->pid);
        (void)path_format(description, "--description=fleet: ports of %s", started->service);
        return podman_run(argv, STDOUT_FILENO, &output) == 0 ? 0 : -EIO;
}

static int forward_ports(const Started *started, char ret_ports[FORWARDS_TEXT_BYTES]) {
        Forwards forwards = { 0 };
        int r = geteuid() == 0 ? list_wanted(started, &forwards) : 0;

        for (int i = 0; forwards.n_items > 0 && i < START_TRIES; i++) {
                r = choose_ports(started->service, &forwards);
                forwards_format(&forwards, ret_ports);
                r = r ?: start_forwarder(started, ret_ports);
                if (r == 0)
                        break;
        }
        return r;
}

/* Through this link, fleetd sees which ports listen in the container. */
static int link_network(const Started *started) {
        char path[PATH_MAX], target[PATH_MAX];

        (void)path_format(path, "%.*s", (int)(started->service - started->path), started->path);
        (void)mkdir(path, 0755);
        (void)chmod(path, 0755); /* whatever the unit's UMask= */

        (void)path_format(path, "%s" ENDPOINT_NETWORK_SUFFIX, started->path);
        (void)path_format(target, "/proc/%s/net", started->pid);
        (void)unlink(path);
        return symlink(target, path) < 0 ? -errno : 0;
}

/* Readers take the address as the sign that all is recorded, so it comes last. */
static int write_files(const Started *started) {
        char text[PATH_MAX], ports[FORWARDS_TEXT_BYTES] = "";
        int r = 0;

        (void)umask(022);
        (void)path_format(text, "%s" FORWARDS_SUFFIX, started->path);
        (void)unlink(text);
        if (is_on_bridge(started))
                r = forward_ports(started, ports) ?: file_write(text, ports, strlen(ports), 0644);
        (void)snprintf(text, sizeof(text), "%s\n", started->address);
        return r < 0 ? r : file_write(started->path, text, strlen(text), 0644);
}

/* An address in a network that spans machines is preferred, since all machines reach it. */
static void prefer_spanning(Started *started, SpanMember *room) {
        _cleanup_(freep) char *text = NULL;
        char path[PATH_MAX];

        (void)path_format(path, "%s" SPAN_MEMBERS_SUFFIX, started->path);
        started->spans = file_read(path, UNIT_FILE_MAX_BYTES, &text, NULL) == 0 &&
                         span_member_parse(text, room);
        if (started->spans)
                started->address = room->address;
}

int address_record(const char *path, const char *kind, const char *name, const char *network) {
        static const char format[] =
                "{{println .State.Pid}}{{range $name, $n := .NetworkSettings.Networks}}{{$name}} {{$n.IPAddress}} {{$n.GlobalIPv6Address}}{{println}}{{end}}";
        _cleanup_(buf_done) Buf infra = buf_make(PODMAN_OUTPUT_MAX_BYTES),
                                lines = buf_make(PODMAN_OUTPUT_MAX_BYTES);
        Started started = { path, basename(path), kind };
        SpanMember member;
        char *rest;
        int r = 0;

        (void)unlink(path);
        if (streq(kind, "pod"))
                r = inspect(kind, name, "{{.InfraContainerID}}", &infra);
        if (r == 0)
                r = inspect("container", infra.data ? text_trim(infra.data) : name, format, &lines);
        if (r < 0)
                return r;
        rest = lines.data;
        started.pid = strsep(&rest, "\n");
        started.address = choose_address(rest, network, &started.network);
        prefer_spanning(&started, &member);
        r = link_network(&started);
        return r == 0 && started.address ? write_files(&started) : r;
}
