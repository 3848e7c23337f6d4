/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The parts of a restore. Functions block, and return 0 or a negative errno with a message. */

#include "api/keys/table.h"
#include "engine/failure/eviction-rule.h"
#include "lib/backup/file.h"
#include "lib/base/system/keyring.h"
#include "lib/model/record/record.h"
#include "programs/admin/join/setup.h"
#include "programs/store/place.h"

/* ---- contents.c: what a backup says about the cluster, and the store that a restore makes of it */

/* A machine that the backup names. Strings are owned, and but for the ID may be NULL. */
typedef struct FormerMachine {
        char *id, *hostname, *address;
        bool was_member; /* when the backup was made */
        bool has_store;  /* the built-in one */
        bool has_key, has_revoked_key;
} FormerMachine;

/* The files of the authorities that a restore installs, in this order. */
typedef enum AuthorityFile {
        FILE_SETTINGS,
        FILE_JOIN_CONF,
        FILE_PEOPLE,
        FILE_MACHINES,
        _AUTHORITY_FILE_MAX,
} AuthorityFile;

/* Their names in the state directory. */
extern const StateFile authority_files[_AUTHORITY_FILE_MAX];

/* Zeroed is empty. All is owned. */
typedef struct Contents {
        /* Set by the caller: what this machine knows of keys, and since when. */
        KeyTable known;
        uint64_t known_s;
        const char *secrets_key; /* borrowed: a file to try if it lacks the key, or NULL */
        const char *own_key;     /* borrowed: the fingerprint of this machine's, or NULL */

        BackupHead head;                  /* from here on: read from the backup */
        ClusterRecord cluster;            /* its record */
        FormerMachine *machines;          /* members, and those with a key or a lock */
        size_t n_machines;                /* how many */
        char *files[_AUTHORITY_FILE_MAX]; /* NULL if the backup lacks one */
        char key[KEYRING_ID_BYTES];       /* ID of the secrets key that has encrypted them */
        bool has_own_key, is_own_key_revoked, has_secrets;
} Contents;

/* Free the members. */
void contents_done(Contents *contents);

/* Read the head and the records of a backup. */
int contents_read(Contents *contents, const char *path, Diag *diag);

/* Read the authorities, of that backup or of another. */
int contents_read_files(Contents *contents, const char *path, Diag *diag);

/* Note a record machine/. Returns 0 or -ENOMEM. */
int contents_add_member(Contents *contents, const char *id, const MachineRecord *record);

/* Note a machine that is known to have belonged to the cluster after the backup. Returns 0 or
 * -ENOMEM. */
int contents_add_later(Contents *contents, const char *id, const char *hostname);

/* Must the machine follow a restore on `self`, or be removed? */
bool contents_awaits(const FormerMachine *machine, const char *self);

/* What a restore adds to the records. */
typedef struct Staging {
        const char *backup, *store; /* paths; the store must not exist */
        const char *machine;        /* this one */
        uint64_t epoch, now_s;
        EvictRule eviction_limit;
} Staging;

/* Make the file of a built-in store from the backup that was read. */
int contents_stage(Contents *contents, const Staging *staging, Diag *diag);

/* ---- former.c: looks for a store of the cluster that still answers, before a restore */

/* What was found. Zeroed is nothing. */
typedef struct Former {
        StorePlace place;   /* open if the store of another machine answers */
        char directory[32]; /* with a certificate for that, if this machine has none; or "" */
        uint64_t epoch;     /* the highest that anybody knows of */
} Former;

/* Look, and refuse unless forced. The members of a store that answers are added to `contents`. `pin` is
 * that of the cluster's authority, or ""; `own_pin` of the one that this machine trusts. */
int former_find(Former *former, const Setup *setup, Contents *contents, const char *pin,
                const char *own_pin, Diag *diag);

/* Does this machine's fleetd use a store that has records? */
bool former_answers_here(const Setup *setup);

/* Close the store of another machine that has answered, in favour of this machine. */
int former_close(Former *former, Setup *setup, Diag *diag);

/* Free the members. */
void former_done(Former *former);

/* Read the epoch of a store, and whether it is closed. `*ret_epoch` is 0 if it has none. */
int former_read(BlockingStore *store, uint64_t *ret_epoch, Diag *diag);

/* Close a store that was read, for good, because the one at `host` has taken its place. */
int former_replace(BlockingStore *store, const char *host, Diag *diag);
