/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Questions and requests to the system's service manager. Each runs systemctl, and blocks. */

#include "programs/data/unit.h"

/* Does systemd mount the file system of this path by itself, from /etc/fstab or a mount unit? */
bool manager_mounts(const char *path);

/* Is it known that systemd does not, and that it was mounted after the boot? The initrd and ZFS, for
 * example, mount file systems early and without units. */
bool manager_loses_mount(const char *path);

/* Who has mounted the file system of this path, for a service whose start was not observed? */
Mounter manager_find_mounter(const char *service, const DataUnit *unit, const char *path);

/* Queue a restart, unless the service is down or about to stop. Returns whether systemd accepted. */
bool manager_restart(const char *service);
