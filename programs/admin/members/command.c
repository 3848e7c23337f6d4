/* SPDX-License-Identifier: Apache-2.0 */

#include <poll.h>
#include <stdio.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "lib/base/env.h"
#include "lib/base/system/file.h"
#include "machine/address.h"
#include "programs/admin/commands.h"
#include "programs/admin/join/etcd.h"
#include "programs/admin/join/ports.h"
#include "programs/admin/members/private.h"

enum { RETRY_MIN_MS = 500, RETRY_MAX_MS = 16000, IDLE_MS = 300000, ALARM_MS = 10000 };

static int round_run(Keeper *keeper, Diag *diag) {
        Diag ignored;
        int installed = revoked_install(false, diag), r;
        bool has_store;

        if (installed < 0)
                diag = &ignored;
        cluster_record_done(&keeper->cluster);
        has_store = service_get("cluster", &cluster_record_schema, &keeper->cluster, diag) == 0;
        if (!has_store)
                (void)cluster_record_load(&keeper->cluster, NULL);

        r = retire_if_removed(keeper, has_store, diag);
        if (r == 0 && has_store) {
                r = tasks_run(keeper, diag);
        } else if (r == 0) {
                tasks_make_room(keeper);
                r = diag_set(diag, -EAGAIN, "Waiting for fleetd and the store");
        }
        return installed ?: r;
}

static bool has_news(int fd) {
        alignas(struct inotify_event) char bytes[4096];
        bool has = false;

        for (ssize_t n; (n = read(fd, bytes, sizeof(bytes))) > 0;)
                for (size_t i = 0; i < (size_t)n;) {
                        const struct inotify_event *event = (const void *)(bytes + i);

                        has |= event->len == 0 || streq(event->name, state_name(STATE_KEY_TABLE)) ||
                               streq(event->name, state_name(STATE_CLUSTER));
                        i += sizeof(*event) + event->len;
                }
        return has;
}

/* Restarts etcd if it is connected from a temporary IPv6 address that has expired, which etcd itself
 * takes minutes to notice. The member has already lost its peers, so the restart needs no lock. */
static void check_addresses(int netlink) {
        char news[256];
        Diag diag;

        while (recv(netlink, news, sizeof(news), MSG_DONTWAIT) > 0)
                ;
        if (!ports_has_dead_connection())
                return;
        (void)fputs("Restarting " ETCD_UNIT ", which is connected from an address that is gone\n",
                    stderr);
        if (service_do("try-restart", ETCD_UNIT, &diag) < 0)
                (void)fprintf(stderr, "%s\n", diag.message);
}

/* Waits until fleetd saves STATE_KEY_TABLE or STATE_CLUSTER. Returns false after the timeout. */
static bool await_news(int fd, int netlink, unsigned timeout_ms) {
        const uint64_t deadline_us = env_system_us() + (uint64_t)timeout_ms * US_PER_MS;

        for (uint64_t now_us; (now_us = env_system_us()) < deadline_us;) {
                struct pollfd items[] = { { fd, POLLIN }, { netlink, POLLIN } };

                (void)poll(items, ELEMENTSOF(items), (int)((deadline_us - now_us) / US_PER_MS) + 1);
                if (items[1].revents)
                        check_addresses(netlink);
                if (has_news(fd))
                        return true;
        }
        return false;
}

/* Polls for the alarm NOSPACE, because it changes no record and etcd has no watch for it. */
static void await_work(const Keeper *keeper, int fd, int netlink) {
        AdminStatus status;

        for (unsigned idle_ms = 0; idle_ms < IDLE_MS; idle_ms += ALARM_MS)
                if (await_news(fd, netlink, ALARM_MS) || tasks_has_alarm(keeper, &status))
                        return;
}

static void keep(Keeper *keeper, int fd) {
        _cleanup_(fd_closep) const int netlink = address_watch();
        unsigned retry_ms = RETRY_MIN_MS;
        Diag last = { 0 };

        while (peer_is_here()) {
                Diag diag = { 0 };
                int r = round_run(keeper, &diag);
                bool is_idle = r == 0 && !keeper->cluster.busy;

                if (r < 0 && !streq(diag.message, last.message))
                        (void)fprintf(stderr, "%s\n", diag_cause(&diag, r));
                last = r < 0 ? diag : (Diag){ 0 };
                if (!peer_is_here())
                        return;
                if (is_idle)
                        await_work(keeper, fd, netlink);
                if (is_idle || await_news(fd, netlink, retry_ms))
                        retry_ms = RETRY_MIN_MS;
                else if (retry_ms < RETRY_MAX_MS)
                        retry_ms *= 2;
        }
}

int command_members(int argc, char **argv, Diag *diag) {
        _cleanup_(identity_done) Identity identity = { 0 };
        _cleanup_(fd_closep) int fd = -1;
        Keeper keeper = { .machine = identity.machine };
        char directory[PATH_MAX];
        int r;

        if (argc == 2 && streq(argv[1], "--crl"))
                return revoked_install(true, diag);
        if (argc > 1)
                return diag_set(diag, -EINVAL, "Usage: fleet-admin members [--crl]");
        r = identity_read(&identity, "", diag);
        if (r < 0)
                return r;
        (void)state_directory(NULL, directory);
        fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
        if (fd < 0 || inotify_add_watch(fd, directory, IN_MOVED_TO) < 0)
                return diag_set(diag, -errno, "cannot watch %s: %s", directory, strerror(errno));

        keep(&keeper, fd);
        cluster_record_done(&keeper.cluster);
        return 0;
}
