/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The names that were asked for on this machine, with fleetd's answers (machine/dns-answer.h).
 *
 * Anyone can make up names, but none with endpoints. So names without endpoints have a limit of their
 * own, expire soon, and make room for each other. A name with endpoints does not expire: a program
 * that holds its connections for weeks must still find it while the store is away, or after a boot. */

#include "lib/base/collections/hash-map.h"
#include "lib/base/log.h"
#include "lib/host/files/directory-watch.h"
#include "programs/dns/zone.h"

enum {
        TABLE_EMPTY_MAX = 128, /* names without endpoints */
        /* Times since the last query. A name without endpoints makes room for another after the first,
         * which limits the reads that a flood of queries causes in the store. */
        TABLE_EMPTY_YIELDS_MS = 250,
        TABLE_EMPTY_EXPIRES_MS = 60 * 1000,
        TABLE_USED_YIELDS_MS = 10 * 60 * 1000,
};

/* One name. */
typedef struct TableName {
        HashNode node;
        Answer answer; /* without `text` until fleetd has answered */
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
        void (*on_answer)(Table *table, TableName *name); /* a name has its first answer */
        HashMap names;
        DirectoryWatch watch;
        LoopTimer expiry;
        LoopTimer rewatch;  /* set while the answers cannot be watched */
        RateLimit warnings; /* that the table is full */
};

/* Take over the names of the previous run, and follow the answers. */
void table_start(Table *table);

/* Free everything. The files stay, for the next run. */
void table_done(Table *table);

/* Find a name by its valid key, or ask fleetd for it. Returns NULL if there is no room. The name is
 * borrowed until the next call or turn of the loop. */
TableName *table_use(Table *table, const char *key);
