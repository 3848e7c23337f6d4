/* SPDX-License-Identifier: Apache-2.0 */

/* A reboot is the start of reboot.target, which stops all units in order; the manager's method Reboot
 * would kill them. The job is irreversible, or a client of fleet.socket could cancel it. */

#include <errno.h>

#include "lib/host/systemd/private.h"

static int on_answer(sd_bus_message *reply, void *userdata, sd_bus_error *ret_error) {
        const sd_bus_error *error = sd_bus_message_get_error(reply);
        HostSystemd *host = userdata;

        (void)ret_error;
        if (systemd_reply_is_void(host))
                return 0;

        systemd_reboot_drop(host);
        if (error)
                host->base.reboot_refused(error->message ?: error->name,
                                          host->base.reboot_userdata);
        return 0;
}

int systemd_reboot(Host *base) {
        HostSystemd *host = container_of(base, HostSystemd, base);
        _cleanup_(sd_bus_message_unrefp) sd_bus_message *call = NULL;
        int r;

        systemd_reboot_drop(host);
        r = systemd_manager_call(host, "StartUnit", &call);
        if (r >= 0)
                r = sd_bus_message_append(call, "ss", "reboot.target", "replace-irreversibly");
        if (r >= 0)
                r = sd_bus_call_async(host->bus, &host->reboot_slot, call, on_answer, host,
                                      UINT64_MAX);
        if (r < 0)
                return r == -ENOMEM ? r : -ENOTCONN;
        return 0;
}

void systemd_reboot_drop(HostSystemd *host) {
        host->reboot_slot = sd_bus_slot_unref(host->reboot_slot);
}
