/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A store as a restore leaves it: older records, perhaps a higher epoch, and machines that follow one by
 * one. The unit that the helpers take for granted is a.service. */

#include "tests/sim/cluster.h"

enum { MACHINES = 3 };

/* The agents' notes are files, so the real clock says whether a unit was started before the restore. */
static const uint64_t future = UINT64_C(40000000000), past = 1000;

static const char plain[] = "[Service]\nExecStart=/a\n";
static const JobState LAUNCHED = JOB_STATE_LAUNCHED;

/* A cluster and its backup. */
typedef struct Scene {
        Sim sim;
        int64_t backup; /* its revision */
        uint64_t epoch;
} Scene;

/* Only machine 0 runs at first, so that it gets the first units. */
Sim *scene_init(Scene *scene);

/* Stop and free everything. */
void scene_done(Scene *scene);

/* Make the present revision the one that restore() goes back to. */
void back_up(Scene *scene);

/* Write the record `cluster`. */
void set_epoch(Sim *sim, uint64_t epoch);

/* Write or delete the machine's record awaited/. */
void await_machine(Sim *sim, size_t i, bool is_awaited);

/* As `fleetd restore` does for a unit with local data. */
void mark_unconfirmed(Sim *sim, size_t i);

/* No daemon runs afterwards, and the store has no lease and no lock. */
void restore(Scene *scene, uint64_t epoch);

/* Start the machine's daemon. */
void follow(Sim *sim, size_t i);

/* A request in the restored store. */
void request(Scene *scene, const char *unit, JobState desired);

/* How often the machine has started the unit. */
unsigned starts(const Sim *sim, size_t i, const char *unit);

/* Does the unit run on this machine, and on no other? */
bool runs_only_on(const Sim *sim, size_t i, const char *unit);

/* Does the unit's state on this machine have this text? */
bool says(Sim *sim, size_t i, const char *unit, const char *text);

/* The content of a unit for one machine, with more lines in [X-Fleet]. Valid until the next call. */
const char *text_for(const Sim *sim, size_t i, const char *more);

/* Submit the content of text_for(), and let it take effect. */
void submit_for(Sim *sim, size_t i, const char *more, JobState desired);

/* The backup has it on machine 0, and it has moved to machine 1. Unless `more` is empty, it has data. */
Sim *move_data_after_backup(Scene *scene, const char *more);

/* A request in the restored store, with content for machine 0. */
void request_again(Scene *scene, const char *more, JobState desired);

/* Start all daemons, one after the other, and let things settle. */
void follow_all(Sim *sim, size_t first);

/* As `data restore --to` does: the unit gets another copy of its data, without a request. Returns the
 * copy's ID. */
uint32_t switch_data(Sim *sim, size_t from, size_t to);

/* Replace the record of the unit's data by one that has only this copy. */
void set_data(Sim *sim, size_t i, uint32_t id);
