/* SPDX-License-Identifier: Apache-2.0 */

/* fleet-forward: serves the TCP ports of one container on a bridge at ports of the machine, to the
 * machines of the cluster only (lib/unit/options/forward.h). It ends with the container.
 *
 * podman's own published ports bypass the machine's firewall, and cannot be limited to some clients.
 * Rules in nftables could do that, but a reload of the firewall would drop them, and open the port. */

#include <stdio.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/log.h"
#include "lib/base/system/datagram.h"
#include "lib/base/system/file.h"
#include "lib/unit/options/forward.h"
#include "machine/dns-answer.h"
#include "programs/forward/peers.h"
#include "programs/forward/relay.h"

constexpr uint64_t POLL_US = 100 * US_PER_MS;
constexpr uint64_t START_US = 5 * US_PER_S; /* the longest wait for the list of machines */
constexpr uint64_t REFRESH_US = 20 * US_PER_S;
/* For clients to take what the container has sent last. */
constexpr uint64_t END_US = 60 * US_PER_S;

typedef enum Phase { PHASE_STARTING, PHASE_SERVING, PHASE_ENDING } Phase;

typedef struct Listener {
        struct Forwarder *forwarder;
        LoopIo io;
        LoopTimer pause;
        int fd;
        Address target;
} Listener;

typedef struct Forwarder {
        Loop *loop;
        Phase phase;
        uint64_t deadline_us; /* of PHASE_STARTING and PHASE_ENDING */
        LoopTimer timer;
        LoopIo container; /* a pidfd */
        Listener listeners[ENDPOINT_PORTS_MAX];
        size_t n_listeners;
        Peers peers;
        Relays relays;
} Forwarder;

static void listener_resume(LoopTimer *timer) {
        Listener *listener = container_of(timer, Listener, pause);

        if (loop_io_watch(listener->forwarder->loop, &listener->io, listener->fd, LOOP_READ) < 0)
                timer_set_in(listener->forwarder->loop, timer, POLL_US);
}

static void on_client(LoopIo *io) {
        Listener *listener = container_of(io, Listener, io);
        Forwarder *forwarder = listener->forwarder;
        Address peer = { 0 };
        const int fd = accept4(listener->fd, &peer.any, &(socklen_t){ sizeof(peer) },
                               SOCK_NONBLOCK | SOCK_CLOEXEC);

        if (fd >= 0 && peers_admit(&forwarder->peers, &peer))
                relays_add(&forwarder->relays, fd, &listener->target);
        else if (fd >= 0)
                relay_reset(fd);
        else if (errno != EAGAIN && errno != ECONNABORTED) {
                /* Out of descriptors or memory: clients wait in the backlog. */
                loop_io_stop(io);
                timer_set_in(forwarder->loop, &listener->pause, POLL_US);
        }
}

static int listeners_open(Forwarder *forwarder, const char *address, const Forwards *forwards) {
        FOREACH_IN_ARRAY (const Forward, forward, forwards->items, forwards->n_items) {
                const AddressList any = address_list_parse("::", forward->outer);
                const AddressList target = address_list_parse(address, forward->inner);
                const int fd = address_listen(any.items, false);
                Listener *listener = &forwarder->listeners[forwarder->n_listeners];

                if (fd < 0)
                        return fd;
                *listener = (Listener){ forwarder, .io.fn = on_client, .pause.fn = listener_resume,
                                        .fd = fd, .target = target.items[0] };
                forwarder->n_listeners++;
                listener_resume(&listener->pause);
        }
        return 0;
}

static void listeners_close(Forwarder *forwarder) {
        FOREACH_IN_ARRAY (Listener, listener, forwarder->listeners, forwarder->n_listeners) {
                loop_io_stop(&listener->io);
                timer_clear(&listener->pause);
                (void)close(listener->fd);
        }
        forwarder->n_listeners = 0;
}

static void on_timer(LoopTimer *timer) {
        Forwarder *forwarder = container_of(timer, Forwarder, timer);
        const bool is_late = loop_now_us(forwarder->loop) >= forwarder->deadline_us;
        uint64_t pause_us = POLL_US;

        if (forwarder->phase == PHASE_ENDING) {
                if (is_late || list_is_empty(&forwarder->relays.all))
                        loop_exit(forwarder->loop, 0);
        } else if (peers_refresh(&forwarder->peers))
                pause_us = REFRESH_US;
        else if (is_late)
                pause_us = US_PER_S;

        if (forwarder->phase == PHASE_STARTING && pause_us > POLL_US) {
                forwarder->phase = PHASE_SERVING;
                datagram_notify("READY=1");
        }
        timer_set_in(forwarder->loop, timer, pause_us);
}

/* From now on, another container may get the address. */
static void on_container_ended(LoopIo *io) {
        Forwarder *forwarder = container_of(io, Forwarder, container);

        loop_io_stop(io);
        listeners_close(forwarder);
        forwarder->phase = PHASE_ENDING;
        forwarder->deadline_us = loop_now_us(forwarder->loop) + END_US;
        on_timer(&forwarder->timer);
}

static int serve(const char *answers, long pid, const char *address, const Forwards *forwards) {
        _cleanup_(fd_closep) const int pid_fd = (int)syscall(SYS_pidfd_open, pid, 0);
        _cleanup_(loop_freep) Loop *loop = NULL;
        Forwarder forwarder;
        int r = pid_fd < 0 ? -errno : loop_new(&loop, env_system());

        if (r < 0)
                return r;
        forwarder = (Forwarder){ loop,
                                 .deadline_us = loop_now_us(loop) + START_US,
                                 .timer.fn = on_timer,
                                 .container.fn = on_container_ended,
                                 .peers.loop = loop,
                                 .relays.loop = loop };
        (void)path_format(forwarder.peers.path, "%s/" ANSWER_ALL_MACHINES, answers);
        timer_set_in(loop, &forwarder.timer, 0);
        r = listeners_open(&forwarder, address, forwards) ?: loop_io_watch(loop, &forwarder.container, pid_fd, LOOP_READ) ?: loop_run(loop);

        timer_clear(&forwarder.timer);
        loop_io_stop(&forwarder.container);
        listeners_close(&forwarder);
        relays_done(&forwarder.relays);
        free(forwarder.peers.items);
        return r;
}

int main(int argc, char *argv[]) {
        Forwards forwards;
        int r;

        if (argc != 5 || !address_is_numeric(argv[3]) || forwards_parse(argv[4], &forwards) < 0) {
                (void)fputs(
                        "Usage, by fleet-quadlet: fleet-forward ANSWERS PID ADDRESS OUTER:INNER,...\n",
                        stderr);
                return 2;
        }
        r = serve(argv[1], strtol(argv[2], NULL, 10), argv[3], &forwards);
        if (r < 0)
                log_line(LOG_ERR, "Cannot forward the ports %s to %s: %s", argv[4], argv[3],
                         strerror(-r));
        return r < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}
