/* SPDX-License-Identifier: Apache-2.0 */

/* Readiness, status and watchdog.
 *
 * The watchdog proves that the loop turns, and feeding it must not wake an idle daemon more often
 * than necessary. So it is fed whenever the loop is about to wait and three eighths of the interval
 * have passed. With the usual settings (60 s, heartbeats every 5 s) that always falls on a wake-up
 * that happens anyway. The timer at one half only matters if nothing else wakes the loop.
 *
 * sd_notify(3) blocks while systemd hangs and its socket's queue is full; other services' watchdog
 * messages fill it. Late messages are still worth sending: without READY=1 a start or reload counts
 * as failed, and a systemd that recovers reads its messages before it kills a service for a missed
 * watchdog.
 */

#include "machine/notify.h"

#include <stdarg.h>
#include <stdio.h>
#include <sys/socket.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

#include "lib/base/system/datagram.h"
#include "lib/base/system/file.h"
#include "lib/base/text.h"

/* Sends the waiting messages. Returns 0, -EAGAIN if the queue is full, or another negative
 * errno. */
static int flush_to(Notify *notify, int fd) {
        for (size_t i = 0; i < _NOTIFY_KIND_MAX; i++) {
                char *text = notify->waiting[i];

                if (text && send(fd, text, strlen(text), MSG_NOSIGNAL) < 0)
                        return -errno;
                free(TAKE(notify->waiting[i]));
        }
        return 0;
}

static void drop(Notify *notify) {
        if (notify->room.event) {
                loop_io_stop(&notify->room);
                (void)close(notify->room.fd);
        }
        for (size_t i = 0; i < _NOTIFY_KIND_MAX; i++)
                free(TAKE(notify->waiting[i]));
}

static void on_room(LoopIo *io) {
        Notify *notify = container_of(io, Notify, room);

        if (flush_to(notify, io->fd) != -EAGAIN)
                drop(notify);
}

static void flush(Notify *notify) {
        const char *path = getenv("NOTIFY_SOCKET");
        int fd = path ? datagram_open(path) : -ENOENT, r = fd;

        if (fd >= 0)
                r = flush_to(notify, fd);
        if (r == -EAGAIN && loop_io_watch(notify->loop, &notify->room, fd, LOOP_WRITE) == 0)
                return;
        fd_closep(&fd);
        drop(notify);
}

__attribute__((format(printf, 3, 4))) static void send_message(Notify *notify, NotifyKind kind,
                                                               const char *format, ...) {
        char *text;
        va_list args;

        if (!notify->loop)
                return;

        va_start(args, format);
        text = text_vformat(format, args);
        va_end(args);
        if (!text)
                return;

        free(notify->waiting[kind]);
        notify->waiting[kind] = text;
        if (!notify->room.event)
                flush(notify);
}

static void feed(Notify *notify) {
        send_message(notify, NOTIFY_WATCHDOG, "WATCHDOG=1");
        notify->fed_us = loop_now_us(notify->loop);
        timer_set_at(notify->loop, &notify->timer, notify->fed_us + notify->interval_us / 2);
}

static void on_prepare(LoopHook *hook) {
        Notify *notify = container_of(hook, Notify, hook);

        if (loop_now_us(notify->loop) - notify->fed_us >= notify->interval_us / 8 * 3)
                feed(notify);
}

static void on_timer(LoopTimer *timer) {
        feed(container_of(timer, Notify, timer));
}

void notify_start(Notify *notify, Loop *loop) {
        uint64_t interval_us;

        *notify = (Notify){
                .loop = loop, .room.fn = on_room, .hook.prepare = on_prepare, .timer.fn = on_timer
        };
        if (sd_watchdog_enabled(false, &interval_us) <= 0)
                return;

        notify->interval_us = interval_us;
        loop_hook_add(loop, &notify->hook);
        feed(notify);
}

void notify_stop(Notify *notify) {
        if (!notify->loop)
                return;

        loop_hook_remove(&notify->hook);
        timer_clear(&notify->timer);
        drop(notify);
        notify->loop = NULL;
}

void notify_reloading(Notify *notify) {
        send_message(notify, NOTIFY_RELOADING, "RELOADING=1\nMONOTONIC_USEC=%llu",
                     (unsigned long long)env_monotonic_us());
}

void notify_ready(Notify *notify) {
        send_message(notify, NOTIFY_READY, "READY=1");
}

void notify_stopping(Notify *notify, bool has_left) {
        send_message(notify, NOTIFY_STOPPING, "STOPPING=1\nSTATUS=%s",
                     has_left ? "Left the cluster; no unit is left here"
                              : "Ending; units keep running");
}

void notify_extend(Notify *notify, uint64_t us) {
        send_message(notify, NOTIFY_EXTEND, "EXTEND_TIMEOUT_USEC=%llu", (unsigned long long)us);
}

void notify_status(Notify *notify, const char *text, int error) {
        send_message(notify, NOTIFY_STATUS, "STATUS=%s\nERRNO=%d", text, error);
}
