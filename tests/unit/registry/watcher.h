/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A watcher whose reports are recorded as a line of text: "reset", "+name" (exists), "!name" (bad),
 * "-name" (deleted), "synced". */

#include "lib/registry/follow.h"
#include "tests/sim/rig.h"

/* A store, a registry and the watcher. Only one may exist at a time. */
typedef struct Fixture {
        Rig rig;
        Registry *registry;
        RegistryFollow *follow; /* allocated separately, so that it can be freed */
        char told[4096];
        size_t n_reported;
        size_t n_records;
        size_t n_resets;
        size_t n_syncs;
        int64_t revision;
        const char *stop_at; /* the report at which the watcher is stopped and freed, or NULL */
        const char *restart_at;
} Fixture;

/* A valid record of a unit. */
extern const char unit_json[];

/* The callbacks that record the reports. */
extern const RegistryFollowFns fns;

/* Create the fixture, with an empty store. */
void set_up(Fixture *f);

/* Start the watcher: for these keys, or for all units. */
void start(Fixture *f, const RegistryFollowKey *keys, size_t n_keys);
void start_units(Fixture *f);

/* Stop the watcher, and free the fixture's members. */
void stop(Fixture *f);

/* Fail the test unless exactly this was reported since the last call. */
void expect(Fixture *f, const char *told);

/* Write the record of a unit. */
void set_unit(Fixture *f, const char *name);
