/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The metadata that a machine has without configuration. */

#include "lib/model/metadata.h"

/* systemd's name (ConditionArchitecture= in systemd.unit(5)) for what uname(2) calls `machine`.
 * Static, or `machine` itself. */
const char *facts_architecture(const char *machine);

/* Add this machine's `arch`, `cores` (processors that are online), `memory` (MiB) and, if it has it,
 * `podman` (its version, for which this waits). What the kernel does not report is left out. Returns 0
 * or -ENOMEM. */
int facts_read(Metadata *facts);
