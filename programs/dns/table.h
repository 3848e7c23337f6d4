/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The names that were asked for on this machine, with fleetd's answers (machine/dns-answer.h).
 *
 * Any program can ask for made-up names, but those have no endpoints. So names without endpoints have
 * their own limit, expire soon, and evict each other. A name with endpoints does not expire: a program
 * that holds its connections for weeks must still find it while the store is away, or after a boot. */

#include "lib/base/collections/hash-map.h"
#include "lib/base/log.h"
#include "lib/host/files/directory-watch.h"
#include "programs/dns/zone.h"

enum {
        TABLE_EMPTY_MAX = 128, /* names without endpoints */
        /* Idle times after which a name may be evicted (YIELDS), or is dropped (EXPIRES). USED names
         * have endpoints. The first time limits the store reads that a flood of queries causes. */
        TABLE_EMPTY_YIELDS_MS = 250,
        TABLE_EMPTY_EXPIRES_MS = 60 * 1000,
        TABLE_USED_YIELDS_MS = 10 * 60 * 1000,
};

/* One name. */
typedef struct TableName {
        HashNode node;
        Answer answer; /* its `text` is NULL until fleetd has answered */
        ZoneRotation rotation;
        uint64_t used_us; /* when it was last asked for */
        char key[];
} TableName;

typedef struct Table Table;

/* The table; embed it, set the first four members, and zero the rest. */
struct Table {
        Loop *loop;                                       /* borrowed */
        const char *asked_directory;                      /* borrowed */
        const char *answers_directory;                    /* borrowed */
        void (*on_answer)(Table *table, TableName *name); /* called for a name's first answer */
        HashMap names;
        DirectoryWatch watch;
        LoopTimer expiry;
        LoopTimer rewatch;  /* retries while the directory of answers cannot be watched */
        RateLimit warnings; /* limits the warnings that the table is full */
};

/* Load the names that the previous run has left, and start watching the directory of answers. */
void table_start(Table *table);

/* Free everything. The files stay, for the next run. */
void table_done(Table *table);

/* Find a name by its valid key, or ask fleetd for it. Returns NULL if there is no room. The name is
 * borrowed until the next call or turn of the loop. */
TableName *table_use(Table *table, const char *key);
