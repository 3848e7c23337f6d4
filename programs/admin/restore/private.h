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

/* A machine that the backup names. The strings are owned, and all except `id` may be NULL. */
typedef struct FormerMachine {
        char *id, *hostname, *address;
        bool was_member; /* it was in the cluster when the backup was made */
        bool has_store;  /* it ran the built-in store */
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

/* The file in the state directory for each AuthorityFile. */
extern const StateFile authority_files[_AUTHORITY_FILE_MAX];

/* What a backup says about the cluster. Zeroed is empty. Members are owned unless noted. */
typedef struct Contents {
        /* Set by the caller: this machine's key table, and when it was saved (0 = ignore its roles). */
        KeyTable known;
        uint64_t known_s;
        const char *secrets_key; /* borrowed: path of a keyring to try after our own, or NULL */
        const char *own_key;     /* borrowed: the fingerprint of this machine's key, or NULL */

        BackupHead head;         /* from here on: read from the backup */
        ClusterRecord cluster;   /* the backup's record `cluster` */
        FormerMachine *machines; /* the members, and machines that have a key or a lock */
        size_t n_machines;
        char *files[_AUTHORITY_FILE_MAX]; /* NULL if the backup lacks one */
        char key[KEYRING_ID_BYTES]; /* ID of the secrets key with which `files` were encrypted */
        bool has_own_key, is_own_key_revoked, has_secrets;
} Contents;

/* Free the members. */
void contents_done(Contents *contents);

/* Read the head and the records of a backup. */
[[nodiscard]] int contents_read(Contents *contents, const char *path, Diag *diag);

/* Decrypt the authorities' files in the backup at `path`, which need not be the one being restored. */
[[nodiscard]] int contents_read_files(Contents *contents, const char *path, Diag *diag);

/* Add a machine to contents->machines, from its record machine/ID. Returns 0 or -ENOMEM. */
[[nodiscard]] int contents_add_member(Contents *contents, const char *id,
                                      const MachineRecord *record);

/* Note a machine that is known to have belonged to the cluster after the backup. Returns 0 or
 * -ENOMEM. */
[[nodiscard]] int contents_add_later(Contents *contents, const char *id, const char *hostname);

/* After a restore on the machine `self`, must `machine` run `fleetd follow`, or else be removed? */
bool contents_awaits(const FormerMachine *machine, const char *self);

/* The parameters of contents_stage(). */
typedef struct Staging {
        const char *backup, *store; /* paths; the store must not exist */
        const char *machine;        /* the ID of this machine */
        uint64_t epoch, now_s;
        EvictRule eviction_limit;
} Staging;

/* Make the file of a built-in store from the backup that was read. */
[[nodiscard]] int contents_stage(Contents *contents, const Staging *staging, Diag *diag);

/* ---- former.c: looks for a store of the cluster that still answers, before a restore */

/* What former_find() has found of the old store. Zeroed is nothing. */
typedef struct Former {
        StorePlace place;   /* open if the store of another machine answers */
        char directory[32]; /* temporary folder with a client certificate for that store; or "" */
        uint64_t epoch;     /* the highest epoch that any machine has reported */
} Former;

/* Look for the old store, and refuse unless forced if it answers or was restored elsewhere. Its members
 * are added to `contents`. `pin` is the fingerprint of the cluster's authority, or ""; `own_pin` is
 * that of the authority that this machine trusts. */
[[nodiscard]] int former_find(Former *former, const Setup *setup, Contents *contents,
                              const char *pin, const char *own_pin, Diag *diag);

/* Does this machine's fleetd use a store that has records? */
bool former_answers_here(const Setup *setup);

/* Does an API listen at the address that the backup has for this machine's ID, although this machine
 * lacks that address? Returns the address, which is borrowed from `contents`; or NULL. */
const char *former_find_original(const Setup *setup, const Contents *contents);

/* If former_find() has reached a store on another machine, close it, naming this machine instead. */
[[nodiscard]] int former_close(Former *former, Setup *setup, Diag *diag);

/* Free the members. */
void former_done(Former *former);

/* Read the epoch of a store, and whether it is closed. `*ret_epoch` is 0 if it has none. */
[[nodiscard]] int former_read(BlockingStore *store, uint64_t *ret_epoch, Diag *diag);

/* After former_read(), close the store permanently, because the store at `host` has replaced it. */
[[nodiscard]] int former_replace(BlockingStore *store, const char *host, Diag *diag);
