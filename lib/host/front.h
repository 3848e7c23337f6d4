/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Shared by the files of the front-end: host.c, entries.c and requests.c. */

#include "lib/host/backend.h"

/* Tell the listener of the units that have changed. */
void host_report_changes(Host *host);

/* The callback of Host.report. */
void host_on_report(LoopDeferred *deferred);

/* Free what the unit knows of its relations. */
void host_unit_forget_relations(HostUnit *unit);

/* The callback of Host.begin. */
void host_on_begin(LoopDeferred *deferred);
