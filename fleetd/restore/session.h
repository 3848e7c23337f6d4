/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A store that a command uses by itself, past fleetd. Functions block, and return 0 or a negative errno
 * with a message. */

#include "fleetd/store-tool/place.h"
#include "lib/registry/write.h"

/* Zeroed is closed. */
typedef struct Session {
        Loop *loop;
        StorePlace place;
        Registry *registry;
        RegistryRead read;
        RegistryWrite write;
        StoreRequest request;
        int (*take)(const Record *record, void *userdata);
        void *userdata;
        int status;
} Session;

/* Open `where` as store_place_open() does; a missing file is created. */
int session_open(Session *session, const Config *config, const char *where, const char *prefix,
                 Diag *diag);

/* The same for URLs of a store that fleet runs. `directory` has STATE_MACHINES_CA, STATE_MACHINE_CERTIFICATE and
 * STATE_MACHINE_KEY. */
int session_open_own(Session *session, const char *directory, const char *urls, const char *prefix,
                     Diag *diag);

/* Close it, if it is open. */
void session_done(Session *session);

/* Call `take`, which returns 0 or a negative errno, for each readable record of a kind. */
int session_read(Session *session, RecordKind kind,
                 int (*take)(const Record *record, void *userdata), void *userdata, Diag *diag);

/* Write keys and values as they are. */
int session_put(Session *session, const StoreOp *ops, size_t n_ops, Diag *diag);

/* Write a record, whatever was there. */
int session_write(Session *session, const Record *record, Diag *diag);

/* Close the store for good, because the one at `host` has taken its place. */
int session_close_store(Session *session, const char *host, Diag *diag);
