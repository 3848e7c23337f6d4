/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The host's backend for systemd: asynchronous, over sd-bus (org.freedesktop.systemd1(5)). */

#include "lib/host/host.h"

/* How to reach systemd. Everything is copied. */
typedef struct HostSystemdOptions {
        const char *units_directory; /* "/run/fleet/units/" (tests/compatibility.md 7.2) */
        bool use_user_manager;       /* the user's service manager (systemd_user) */
        bool has_names;              /* the whole machine gets fleet's names (host_names) */
        /* The file that the guard reads (lib/host/files/guard.h); NULL = no Exclusive unit can run. */
        const char *guard_path;
        /* For File= (lib/host/files/attached-files.h); NULL = units that have it cannot be loaded. */
        const char *files_directory;
        /* For Quadlet units (lib/host/files/generated.h); NULL = there can be none. */
        const char *quadlet_directory;
        /* For HealthCheck= (lib/host/files/check.h); NULL = units that have it cannot be loaded. */
        const char *checks_directory;
        /* For local data (lib/host/files/data.h); NULL = it is not checked. */
        const char *data_directory;
        int bus_fd; /* for tests: a socket to a service manager, which the host then owns; or -1 */
} HostSystemdOptions;

/* Create the host. Returns 0, -ENOMEM or -EINVAL. */
[[nodiscard]] int host_systemd_new(Host **ret_host, Loop *loop, const HostSystemdOptions *options);

/* Have systemd start a unit that fleet installs, and ignore the outcome. Returns 0 or a negative
 * errno. */
[[nodiscard]] int host_systemd_start_own(Host *base, const char *name);

/* Set the address of this machine at which health checks look for its units; "" changes nothing. */
void host_systemd_set_address(Host *base, const char *address);
