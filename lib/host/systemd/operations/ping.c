/* SPDX-License-Identifier: Apache-2.0 */

/* Asks systemd for a sign of life: one that hangs keeps its connection open. The call has no timeout,
 * so only an answer or the end of the connection ends it. */

#include "lib/host/systemd/private.h"

static int on_answer(sd_bus_message *reply, void *userdata, sd_bus_error *ret_error) {
        (void)reply;
        (void)ret_error;
        systemd_ping_drop(userdata);
        return 0;
}

void systemd_ping(Host *base) {
        HostSystemd *host = container_of(base, HostSystemd, base);
        _cleanup_(sd_bus_message_unrefp) sd_bus_message *call = NULL;

        if (sd_bus_message_new_method_call(host->bus, &call, systemd_service, "/",
                                           "org.freedesktop.DBus.Peer", "Ping") >= 0 &&
            sd_bus_call_async(host->bus, &host->ping_slot, call, on_answer, host, UINT64_MAX) >= 0)
                base->pinged_us = loop_now_us(base->loop);
}

void systemd_ping_drop(HostSystemd *host) {
        host->ping_slot = sd_bus_slot_unref(host->ping_slot);
        host->base.pinged_us = 0;
}
