/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* One machine's agent and membership with an in-memory service manager. The test writes the
 * schedule. */

#include "tests/sim/cluster.h"

enum { STEP_MS = 1000 }; /* enough for a few steps and a report */

/* Set up a machine that is a member of the cluster. */
void set_up(Sim *sim);

/* The same, with a folder for the notes that one fleetd leaves to the next. */
void set_up_lasting(Sim *sim);

/* Write a row of its schedule, and give it time to act. */
void set_row(Sim *sim, const char *unit, const char *text, JobState desired, uint64_t generation);

/* Write a row with further members (JSON, each followed by a comma), and let no time pass. */
void put_row(Sim *sim, const char *unit, const char *text, JobState desired, uint64_t generation,
             const char *members);

/* The same, and give it time to act. */
void set_row_with(Sim *sim, const char *unit, const char *text, JobState desired,
                  uint64_t generation, const char *members);

/* Is the unit active, according to its service manager? */
bool is_active(const Sim *sim, const char *unit);
unsigned n_starts(const Sim *sim, const char *unit);

/* Check that the unit's state record contains this text; that it does not. */
void expect_state(Sim *sim, const char *unit, const char *text);
void expect_no_state(Sim *sim, const char *unit, const char *text);
