/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The leader's view of the cluster, made from the API's lists, on which requests can be tried and
 * undone. */

#include "engine/view/cluster.h"

/* The simulated cluster. In it, "stored" means listed by the API or added by simulation_commit(). */
typedef struct Simulation {
        Cluster cluster;
        bool has_facts; /* the server lists the facts of machines */
} Simulation;

/* Fill a zeroed simulation from the lists, borrowing nothing. simulation_done() frees it. */
void simulation_load(Simulation *simulation, const Page *units, const Page *states,
                     const Page *machines, const DataList *data);
void simulation_done(Simulation *simulation);

/* The unit's current record, which needs no freeing. Its `file` is empty if missing or unreadable. */
UnitRecord simulation_record(const Simulation *simulation, const char *name);

/* Store the content, and return the unit record that a request for this content would write. */
UnitRecord simulation_request(Simulation *simulation, const char *name, const UnitFile *file,
                              JobState desired);

/* Set the unit's record. A record with an empty `file` destroys the unit. */
void simulation_put(Simulation *simulation, const char *name, const UnitRecord *record);

/* Until the next simulation_put(), the unit neither gets nor loses a machine. */
void simulation_freeze(Simulation *simulation, const char *name);

/* Plan until nothing is left to do. */
void simulation_plan(Simulation *simulation);

/* After planning: why the unit fits on no machine, borrowed until the next change; or NULL if it
 * fits, or if that cannot be known. */
const char *simulation_why(const Simulation *simulation, const char *name);

/* Until the next commit or revert, keep placed units from being moved to make room for others. */
void simulation_pin(Simulation *simulation);

/* Commit treats the planned placement as stored, except that destroyed units get their machines back.
 * Revert gives all units their stored machines back. Neither undoes simulation_put(). */
void simulation_commit(Simulation *simulation);
void simulation_revert(Simulation *simulation);
