/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Questions and requests to the system's service manager. Each runs systemctl, and blocks. */

#include "programs/data/unit.h"

/* Does systemd mount the file system of this path by itself, from /etc/fstab or a mount unit? */
bool manager_mounts(const char *path);

/* Is it known that systemd does not, and that it was mounted after the boot? The initrd and ZFS, for
 * example, mount file systems early and without units. */
bool manager_loses_mount(const char *path);

/* Who has mounted the file system of this path, for a service whose start was not observed? In doubt it
 * is not ExecStart=, which would be let run without the disk. */
Mounter manager_find_mounter(const char *service, const DataUnit *unit, const char *path);

/* Does another unit, such as a socket, activate the service? */
bool manager_is_triggered(const char *service);

/* Is the service still starting? */
bool manager_is_activating(const char *service);

/* Queue a restart, unless the service is down or about to stop. Returns whether systemd accepted. */
bool manager_restart(const char *service);
