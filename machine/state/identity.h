/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* This machine's identity in the cluster. */

#include "lib/model/metadata.h"

enum { IDENTITY_MACHINE_BYTES = 33 /* 32 hexadecimal digits, NUL (machine-id(5)) */ };

/* This machine's ID, and details about it. Strings are owned. */
typedef struct Identity {
        char machine[IDENTITY_MACHINE_BYTES]; /* /etc/machine-id */
        char *boot_id;  /* ID of the current boot or soft-reboot, or NULL if unknown */
        char *hostname; /* NULL if unknown */
        Metadata facts; /* detected metadata, such as `arch`: see facts_read() */
} Identity;

/* Read the identity from the files below `root` ("" for this machine). Returns 0, -ENOMEM, or a
 * negative errno with a message if there is no usable machine ID. */
[[nodiscard]] int identity_read(Identity *ret_identity, const char *root, Diag *diag);

/* Read the host name again. Returns 1 if it has changed, 0, or -ENOMEM. */
[[nodiscard]] int identity_renew_hostname(Identity *identity);

/* Free the members (zeroed afterwards). */
void identity_done(Identity *identity);

/* systemd's name (ConditionArchitecture= in systemd.unit(5)) for what uname(2) calls `machine`.
 * Static, or `machine` itself. */
const char *facts_architecture(const char *machine);

/* Add this machine's `arch`, `cores` (processors that are online), `memory` (MiB) and, if podman is
 * installed, `podman` (its version; this blocks while podman's generator runs). What the kernel does
 * not report is left out. Returns 0 or -ENOMEM. */
[[nodiscard]] int facts_read(Metadata *facts);
