/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Reports to the service manager that started the daemon (sd_notify(3)); does nothing if there is
 * none. Never blocks: while the service manager's queue is full, the latest message of each kind is
 * kept, and sent when there is room. */

#include "lib/loop/loop.h"

/* The kinds of messages, in the order in which waiting ones are sent. */
typedef enum NotifyKind {
        NOTIFY_RELOADING,
        NOTIFY_READY,
        NOTIFY_EXTEND,
        NOTIFY_WATCHDOG,
        NOTIFY_STATUS,
        NOTIFY_STOPPING,
        _NOTIFY_KIND_MAX,
} NotifyKind;

/* The connection to the service manager; embed it, and zero it before the first use. The members are
 * private. */
typedef struct Notify {
        Loop *loop;                      /* borrowed; NULL while off */
        char *waiting[_NOTIFY_KIND_MAX]; /* owned; NULL = none of this kind */
        LoopIo room;                     /* watches for room in the queue while messages wait */
        LoopHook hook;                   /* feeds the watchdog when something else wakes the loop */
        LoopTimer timer;                 /* feeds the watchdog if nothing else wakes the loop */
        uint64_t interval_us;            /* WatchdogSec= */
        uint64_t fed_us;                 /* when the watchdog was last fed */
} Notify;

/* Start, and feed the watchdog if the service manager asks for it (sd_watchdog_enabled(3)). */
void notify_start(Notify *notify, Loop *loop);

/* Stop feeding the watchdog, and drop waiting messages. */
void notify_stop(Notify *notify);

/* Report that the daemon is reloading its configuration (until notify_ready()); that it is ready; that
 * it is stopping, and whether its units have left; or a status text, with a positive errno or 0. */
void notify_reloading(Notify *notify);
void notify_ready(Notify *notify);
void notify_stopping(Notify *notify, bool has_left);
void notify_status(Notify *notify, const char *text, int error);

/* Ask for this much more time to stop, counted from now. */
void notify_extend(Notify *notify, uint64_t us);
