/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The agent's disk (agent/boot/disk.h): a file, and a child process for each task. */

#include "agent/boot/disk.h"
#include "lib/loop/loop.h"

/* Make one for STATE_SCHEDULE. Touches nothing. Returns NULL if out of memory. */
AgentDisk *schedule_disk_new(Loop *loop);

/* Free it, and end its task. Takes NULL; returns NULL. */
AgentDisk *schedule_disk_free(AgentDisk *disk);
