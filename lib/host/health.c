/* SPDX-License-Identifier: Apache-2.0 */

/* A disconnected service manager cannot be pinged, so its silence counts from the unanswered ping, or
 * else from the first check that finds it disconnected. */

#include "lib/host/backend.h"
#include "lib/host/host.h"

static HostHealth check(Host *host, uint64_t limit_us) {
        const uint64_t now_us = loop_now_us(host->loop);

        if (host_is_ready(host))
                host->unready_us = 0;
        else if (host->unready_us == 0)
                host->unready_us = host->pinged_us > 0 ? host->pinged_us : now_us;
        if (host_silence_us(host) >= limit_us ||
            (host->unready_us > 0 && now_us - host->unready_us >= limit_us))
                return HOST_SILENT;
        host_ping(host);

        switch (host->vtable->check_writable ? host->vtable->check_writable(host) : 0) {
        case 0:
                return HOST_HEALTHY;
        case -ENOSPC:
                return HOST_FULL;
        case -EDQUOT:
                return HOST_OVER_QUOTA;
        case -EROFS:
                return HOST_READ_ONLY;
        default:
                return HOST_IO_ERROR;
        }
}

bool host_check_health(Host *host, uint64_t limit_us) {
        const HostHealth before = host->health;

        host->was_ready |= host_is_ready(host);
        host->health = check(host, limit_us);
        return host->health != before;
}

HostHealth host_health(const Host *host) {
        return host->health;
}

bool host_ping_is_pending(const Host *host) {
        return host->pinged_us > 0;
}

bool host_was_ready(const Host *host) {
        return host->was_ready;
}

const char *host_health_to_string(HostHealth health) {
        static const char *const texts[] = {
                [HOST_SILENT] = "its systemd does not answer",
                [HOST_FULL] = "it cannot write unit files, because units_directory is full",
                [HOST_OVER_QUOTA] =
                        "it cannot write unit files, because units_directory is over its quota",
                [HOST_IO_ERROR] =
                        "it cannot write unit files, because of I/O errors in units_directory",
                [HOST_READ_ONLY] =
                        "it cannot write unit files, because units_directory is read-only",
        };

        return texts[health];
}
