/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Drives a D-Bus connection (sd-bus(3)) from the loop. */

#include <stdint.h>

#include "lib/loop/loop.h"

typedef struct sd_bus sd_bus;
typedef struct BusGlue BusGlue;

/* The glue; embed it and zero it. */
struct BusGlue {
        Loop *loop;      /* borrowed; NULL while detached */
        sd_bus *bus;     /* borrowed while attached */
        LoopHook hook;   /* before each wait, updates `io` and `timer` from sd-bus */
        LoopIo io;       /* its descriptor */
        LoopTimer timer; /* its next timeout */
        /* Once all messages are read, stop reading for this long, so that further ones arrive as a
         * batch. 0 = each message wakes the loop. The owner may set this at any time. */
        uint64_t gather_us;
        uint64_t read_us; /* loop_now_us() when the last message was read; 0 if there may be more */
        /* The connection has ended; `error` is a negative errno that says how. The glue is already
         * detached. */
        void (*lost)(BusGlue *glue, int error);
};

/* Let the loop drive a connection that was started (sd_bus_start(3)). `lost` runs at most once,
 * from the loop and not from within a callback of sd-bus, so it may free the connection. The caller
 * keeps the connection, which must outlive the attachment. Returns 0, or a negative errno if
 * nothing was attached. */
[[nodiscard]] int bus_glue_attach(BusGlue *glue, Loop *loop, sd_bus *bus,
                                  void (*lost)(BusGlue *glue, int error));

/* Stop driving the connection; no callback runs afterwards. Does nothing if detached. May be called
 * from the callbacks of the connection. */
void bus_glue_detach(BusGlue *glue);
