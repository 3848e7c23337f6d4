/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A store that a command opens directly, without going through fleetd. */

#include "lib/builtin-store/builtin.h"
#include "lib/registry/blocking.h"
#include "machine/config/config.h"

/* Which store to open, and how. All is borrowed. */
typedef struct StorePlaceOptions {
        const char *where;    /* "builtin", a path, or URLs of etcd */
        const char *prefix;   /* the prefix of all keys */
        const Config *config; /* for URLs: the configuration whose settings for etcd apply */
        /* For a store that fleet runs, instead of `config`: a directory with STATE_MACHINES_CA,
         * STATE_MACHINE_CERTIFICATE and STATE_MACHINE_KEY. If both are NULL, the state directory is
         * used. */
        const char *directory;
        Loop *loop;    /* the loop of another place, which must be closed later; NULL = make one */
        bool creates;  /* create the store's file if it is missing */
        bool is_probe; /* see BlockingStore */
} StorePlaceOptions;

/* An open store. Zeroed is closed. */
typedef struct StorePlace {
        BlockingStore blocking; /* its store and name (a path, or URLs) are owned by the place */
        Loop *own_loop;         /* owned, or NULL */
        Builtin *sqlite;        /* owned; NULL for URLs */
        bool is_builtin;        /* it is a built-in store, whether a file or served by a machine */
        StoreListener listener;
        StoreRequest probe;
        char trouble[512]; /* the latest error of the connection */
        bool is_known;     /* the probe has ended or was given up */
        int status;        /* the result of the probe */
} StorePlace;

/* Open a store, and run the loop until it is usable. Returns 0, or a negative errno with a message, and
 * then the place is closed. */
[[nodiscard]] int store_place_open(StorePlace *place, const StorePlaceOptions *options, Diag *diag);

/* Close the connection or the file properly, if it is open. */
void store_place_close(StorePlace *place);
