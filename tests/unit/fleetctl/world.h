/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A folder and a cluster in memory, made from tables, for the tests of fleetctl/plan and
 * fleetctl/rollout. */

#include "fleetctl/plan/changes.h"

/* A unit of the folder. A content that does not begin with '[' is the version of a program. */
typedef struct Wanted {
        const char *name; /* NULL ends the table */
        const char *content;
        JobState desired;
} Wanted;

/* A unit of the cluster; with `active`, a machine reports that of systemd. */
typedef struct Present {
        const char *name; /* NULL ends the table */
        const char *content;
        JobState desired;
        JobState current;
        const char *set;
        const char *active;
        bool differs; /* that machine runs other content, since the store was restored */
} Present;

/* Both, and what differs. A zeroed one is empty. */
typedef struct World {
        Folder folder;
        Snapshot cluster;
        Changes changes;
        StrList faults;
} World;

/* Fill both. The tables are in byte order of the names. */
void world_make(World *world, const Wanted *wanted, const Present *present);

/* Compare them; fails the test without memory. Returns as changes_find(). */
int world_compare(World *world, const ChangesOptions *options);

/* The change of this unit; fails the test if there is none. */
const Change *world_find(const World *world, const char *name);

/* Free everything and zero the struct. */
void world_done(World *world);
