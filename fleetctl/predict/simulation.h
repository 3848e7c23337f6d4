/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The leader's view of the cluster, made from the API's lists, on which requests can be tried and
 * undone. */

#include "engine/view/cluster.h"

/* The view. What it calls stored is what the lists say, and what simulation_commit() has added. */
typedef struct Simulation {
        Cluster cluster;
        bool has_facts; /* the server lists them */
} Simulation;

/* Fill a zeroed simulation, which borrows nothing; free it. */
void simulation_load(Simulation *simulation, const Page *units, const Page *states,
                     const Page *machines);
void simulation_done(Simulation *simulation);

/* The unit's present record, which owns nothing; its `file` is empty if there is no readable one. */
UnitRecord simulation_record(const Simulation *simulation, const char *name);

/* Store the content, and make the record that a request for it would write. */
UnitRecord simulation_request(Simulation *simulation, const char *name, const UnitFile *file,
                              JobState desired);

/* Give the unit this record; one without a file destroys it. */
void simulation_put(Simulation *simulation, const char *name, const UnitRecord *record);

/* Until the next simulation_put(), the unit neither gets nor loses a machine. */
void simulation_freeze(Simulation *simulation, const char *name);

/* Plan until nothing is left to do. */
void simulation_plan(Simulation *simulation);

/* After planning: why the unit fits on no machine, borrowed until the next change; or NULL if it
 * fits, or if that cannot be known. */
const char *simulation_why(const Simulation *simulation, const char *name);

/* Until the next commit or revert, units that have got a machine are not moved to make room. */
void simulation_pin(Simulation *simulation);

/* Treat what was planned as stored, except that destroyed units get their machines back; or give all
 * units their stored machines back. The records of units stay as they were put. */
void simulation_commit(Simulation *simulation);
void simulation_revert(Simulation *simulation);
