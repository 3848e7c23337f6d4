/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A store that a command opens by itself, past fleetd. */

#include "lib/builtin/builtin.h"
#include "lib/registry/blocking.h"
#include "machine/config.h"

/* Which store to open, and how. All is borrowed. */
typedef struct StorePlaceOptions {
        const char *where;    /* "builtin", a path, or URLs of etcd */
        const char *prefix;   /* of the keys */
        const Config *config; /* for URLs: its settings for etcd apply */
        /* For a store that fleet runs, instead of `config`: a directory with STATE_MACHINES_CA,
         * STATE_MACHINE_CERTIFICATE and STATE_MACHINE_KEY. If both are NULL, the state directory is
         * used. */
        const char *directory;
        Loop *loop;    /* that of another place, which is closed later; NULL = one of its own */
        bool creates;  /* a missing file */
        bool is_probe; /* see BlockingStore */
} StorePlaceOptions;

/* Zeroed is closed. */
typedef struct StorePlace {
        BlockingStore blocking; /* its store and name (a path, or URLs) are owned by the place */
        Loop *own_loop;         /* owned, or NULL */
        Builtin *sqlite;        /* owned; NULL for URLs */
        bool is_builtin;        /* also if a machine serves it */
        StoreListener listener;
        StoreRequest probe;
        char trouble[512]; /* the latest error of the connection */
        bool is_known;     /* the result is known; stop waiting */
        int status;        /* of the probe */
} StorePlace;

/* Open a store, and run the loop until it is usable. Returns 0, or a negative errno with a message, and
 * then the place is closed. */
int store_place_open(StorePlace *place, const StorePlaceOptions *options, Diag *diag);

/* Close the connection or the file properly, if it is open. */
void store_place_close(StorePlace *place);
