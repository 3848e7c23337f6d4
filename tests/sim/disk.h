/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The disk of a simulated machine, with the copy of its schedule. It outlives daemons and power cuts. */

#include "agent/boot/disk.h"
#include "lib/loop/loop.h"

/* A zeroed one is not in use. */
typedef struct SimDisk {
        AgentDisk agent; /* what the agent gets */
        Loop *loop;      /* borrowed; of the machine's daemon */
        LoopTimer timer;
        AgentDiskTask *task; /* in progress, or NULL */
        Buf file;
        bool has_file;
        uint64_t delay_us;       /* of each task */
        uint64_t hangs_until_us; /* no task ends before then */
        uint64_t full_until_us;  /* writes fail until then */
        bool is_off; /* the daemon has been killed: what the simulator closes writes nothing */
} SimDisk;

/* Make an empty disk. */
void sim_disk_init(SimDisk *disk, Loop *loop);

/* Free the file; no task may be in progress. */
void sim_disk_done(SimDisk *disk);
