/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What a backup says about the cluster, and the store that a restore makes of it. Functions block, and
 * return 0 or a negative errno with a message. */

#include "api/keys/table.h"
#include "engine/failure/eviction-rule.h"
#include "lib/backup/file.h"
#include "lib/base/system/keyring.h"
#include "lib/base/system/state.h"
#include "lib/model/record/record.h"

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

/* Read a backup; the authorities only if `wants_files`. */
int contents_read(Contents *contents, const char *path, bool wants_files, Diag *diag);

/* Read only the authorities, of another backup. */
int contents_read_files(Contents *contents, const char *path, Diag *diag);

/* Note a record machine/. Returns 0 or -ENOMEM. */
int contents_add_member(Contents *contents, const char *id, const MachineRecord *record);

/* Note a machine that is known to have belonged to the cluster after the backup. Returns 0 or -ENOMEM. */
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
