/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The basis for tests of the registry and of the parts that use it: a virtual clock, a loop, a
 * store in memory, and clients of it, each with its own registry, like several daemons. Keys are
 * given without the prefix.
 */

#include <stddef.h>
#include <stdint.h>

#include "lib/model/job-state.h"
#include "lib/registry/registry.h"
#include "tests/fakes/store-memory.h"
#include "tests/sim/virtual-env.h"

enum { RIG_CLIENTS_MAX = 48 };

/* The rig; made by rig_init(). */
typedef struct Rig {
        VirtualEnv env;
        Loop *loop;
        MemoryStore *memory;
        Store *stores[RIG_CLIENTS_MAX];        /* owned; NULL if the client was closed */
        Registry *registries[RIG_CLIENTS_MAX]; /* owned; the same */
        size_t n_clients;                      /* one more than the highest number used so far */
        char **texts;                          /* owned; the texts that rig_get() has returned */
        size_t n_texts;
} Rig;

/* Make an empty store with this seed, and no clients. */
void rig_init(Rig *rig, uint64_t seed);

/* Close and free everything. Nothing may use the clients afterwards. */
void rig_done(Rig *rig);

/* Add a client, on the rig's loop or on a loop of its own. Returns its number, reusing that of a
 * closed client if there is one. */
size_t rig_connect(Rig *rig);
size_t rig_connect_on(Rig *rig, Loop *loop);

/* Close a client, wait until that is done, and free it. */
void rig_close(Rig *rig, size_t client);

/* Disconnect a client from the store, or reconnect it. */
void rig_cut(Rig *rig, size_t client, bool is_cut);

/* Let this much time pass. */
void rig_run_ms(Rig *rig, uint64_t ms);

/* Run until `is_done`. Fails the test if that takes longer than the limit. */
void rig_wait(Rig *rig, uint64_t limit_ms, VirtualEnvPredicate is_done, void *userdata);

/* Write, remove and read a key directly in the store. Reading returns NULL if there is no such key;
 * the text lives as long as the rig. */
void rig_set(Rig *rig, const char *key, const char *value);
void rig_remove(Rig *rig, const char *key);
const char *rig_get(Rig *rig, const char *key);

/* Does the key exist? */
bool rig_has(Rig *rig, const char *key);

/* Write a file record; `ret_hash` receives its key. */
void rig_set_file(Rig *rig, const char *text, char ret_hash[UNIT_HASH_BYTES]);

/* Write a unit record, and the file record with its content. */
void rig_set_unit(Rig *rig, const char *name, const char *text, JobState desired,
                  uint64_t generation);

/* The store's revision. */
int64_t rig_revision(const Rig *rig);
