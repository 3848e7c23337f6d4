/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Keeps a disk that was copied or moved out of the cluster, until an admin has said which it was. */

#include "fleetd/daemon.h"
#include "lib/loop/child.h"
#include "machine/state/judge.h"

/* What the daemon knows of its hardware (machine/state/hardware.h). */
typedef struct DaemonHardware {
        bool has_changed; /* if so, this run neither joins, nor opens a store, nor starts a unit */
        LoopTimer recheck;
        Child *writer; /* owned; or NULL */
        int error;     /* the writer's answer, if it fails */
} DaemonHardware;

/* Set `has_changed`, and the facts that it follows from. Call it before the store is made. */
void daemon_check_hardware(Daemon *daemon, bool has_builtin, StateFacts *facts);

/* This machine has become a member: note its hardware on disk, in a child process. */
void daemon_note_hardware(Daemon *daemon);

/* End the checks and the child. May be called repeatedly. */
void daemon_stop_hardware(Daemon *daemon);
