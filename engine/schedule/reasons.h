/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Explains to people why a unit is on no machine. */

#include "engine/schedule/candidates.h"
#include "engine/schedule/group.h"
#include "lib/base/buf.h"

enum { REASON_BYTES_MAX = 2048 }; /* longest reason */

/* Append the reason: up to eight machines by name, closest match first, then how many more there
 * are and what they lack. The text depends only on what is present and wanted, so the same situation
 * gives the same text. `lost` is the absent machine that keeps the unit's assignment, or NULL. `out`
 * must be empty and have room for REASON_BYTES_MAX. Returns 0 or -ENOMEM. */
int reason_write(Candidates *candidates, const ClusterUnit *unit, const ClusterMachine *lost,
                 Buf *out);

/* The same for a group on a present machine that fits on no other. */
int reason_write_staying(Candidates *candidates, const Group *group, Buf *out);
