/* SPDX-License-Identifier: Apache-2.0 */

/* sd-bus on the loop.
 *
 * sd_bus_get_fd(3) asks a foreign loop to read the descriptor, the events and the timeout again
 * before every sleep: they change without any descriptor becoming ready, for instance when a call
 * is queued, when a reply is already in the queue, or when a call's deadline changes. A hook of the
 * loop does exactly that. A loop that watches only the descriptor never sees a call time out.
 *
 * sd-bus measures timeouts on CLOCK_MONOTONIC, the loop on the clock of its environment, so a
 * timeout is converted to a delay from now.
 *
 * Callbacks of the connection run from sd_bus_process(). They may detach the glue but must not free
 * the connection; its end is reported after sd_bus_process() has returned. The replies that sd-bus
 * generates for the calls of a dead connection are left to whoever frees it.
 */

#include "lib/host/bus/bus-glue.h"

#include <assert.h>
#include <poll.h>
#include <systemd/sd-bus.h>

/* So that a flood of signals cannot block the loop; the rest follows in the next turn. */
enum { BUS_GLUE_MESSAGES_PER_TURN = 256 };

static void bus_glue_end(BusGlue *glue, int error) {
        bus_glue_detach(glue);
        glue->lost(glue, error);
}

static void bus_glue_process(BusGlue *glue) {
        glue->read_us = 0;
        for (unsigned i = 0; i < BUS_GLUE_MESSAGES_PER_TURN; i++) {
                sd_bus *bus = glue->bus;
                int r = sd_bus_process(bus, NULL);

                if (glue->bus != bus)
                        return;
                if (r < 0 || sd_bus_is_open(bus) <= 0) {
                        bus_glue_end(glue, r < 0 ? r : -ECONNRESET);
                        return;
                }
                if (r == 0) {
                        glue->read_us = i > 0 ? loop_now_us(glue->loop) : 0;
                        return;
                }
        }
}

/* Returns the end of the pause in reading (BusGlue.gather_us), or 0 if there is no such pause now. */
static uint64_t bus_glue_gathers_until_us(const BusGlue *glue) {
        const uint64_t until_us = glue->read_us + glue->gather_us;

        return glue->read_us > 0 && until_us > loop_now_us(glue->loop) ? until_us : 0;
}

static void bus_glue_on_io(LoopIo *io) {
        bus_glue_process(container_of(io, BusGlue, io));
}

static void bus_glue_on_timer(LoopTimer *timer) {
        bus_glue_process(container_of(timer, BusGlue, timer));
}

static int bus_glue_rearm_io(BusGlue *glue) {
        int fd = sd_bus_get_fd(glue->bus), poll_events = sd_bus_get_events(glue->bus);
        unsigned events;

        if (fd < 0)
                return fd;
        if (poll_events < 0)
                return poll_events;

        if (bus_glue_gathers_until_us(glue) > 0)
                poll_events &= ~POLLIN;
        events = (poll_events & POLLIN ? LOOP_READ : 0) | (poll_events & POLLOUT ? LOOP_WRITE : 0);
        return loop_io_watch(glue->loop, &glue->io, fd, events);
}

static int bus_glue_rearm_timer(BusGlue *glue) {
        uint64_t deadline_us = UINT64_MAX, monotonic_us;
        int r = sd_bus_get_timeout(glue->bus, &deadline_us);

        if (r < 0)
                return r;
        /* A deadline of 0 means that messages are queued. Any other is the timeout of a call, which is
         * many seconds, so it can wait until the pause in reading ends. */
        if (deadline_us > 0 && bus_glue_gathers_until_us(glue) > 0) {
                timer_set_at(glue->loop, &glue->timer, bus_glue_gathers_until_us(glue));
                return 0;
        }
        if (r == 0 || deadline_us == UINT64_MAX) {
                timer_clear(&glue->timer);
                return 0;
        }

        monotonic_us = env_monotonic_us();
        timer_set_at(glue->loop, &glue->timer,
                     env_now_us(loop_env(glue->loop)) +
                             (deadline_us > monotonic_us ? deadline_us - monotonic_us : 0));
        return 0;
}

static void bus_glue_prepare(LoopHook *hook) {
        BusGlue *glue = container_of(hook, BusGlue, hook);
        int r = bus_glue_rearm_io(glue);

        if (r >= 0)
                r = bus_glue_rearm_timer(glue);
        if (r < 0)
                bus_glue_end(glue, r);
}

int bus_glue_attach(BusGlue *glue, Loop *loop, sd_bus *bus,
                    void (*lost)(BusGlue *glue, int error)) {
        int r;

        assert(!glue->loop);
        assert(bus && lost);

        *glue = (BusGlue){
                .loop = loop,
                .bus = bus,
                .hook.prepare = bus_glue_prepare,
                .io = { .fn = bus_glue_on_io, .fd = -1 },
                .timer.fn = bus_glue_on_timer,
                .lost = lost,
        };

        r = bus_glue_rearm_io(glue);
        if (r < 0) {
                glue->loop = NULL;
                return r;
        }
        loop_hook_add_last(loop, &glue->hook);
        return 0;
}

void bus_glue_detach(BusGlue *glue) {
        if (!glue->loop)
                return;

        loop_hook_remove(&glue->hook);
        loop_io_stop(&glue->io);
        timer_clear(&glue->timer);
        glue->loop = NULL;
        glue->bus = NULL;
}
