/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The state directory: all that a machine keeps over a boot. It is the first entry of
 * $STATE_DIRECTORY, or /var/lib/fleet. No other code knows the names of its files; docs/recovery.md
 * says what they hold.
 *
 * Changes are durable (durable.c). Functions that take a Diag return 0, or a negative errno with a
 * message. */

#include <limits.h>
#include <stdbool.h>

#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"

/* Its files and folders. A folder comes before its files. */
typedef enum StateFile {
        STATE_STORE,          /* the built-in store */
        STATE_STORE_BUILDING, /* the one that `fleetd restore` is writing */
        STATE_STORE_STAGED,   /* the finished one, which the next fleetd puts in place */
        STATE_STORE_CHOICE,   /* what store=auto has chosen */
        STATE_WITNESS,        /* the last change that this machine has seen in the store */
        STATE_SCHEDULE,
        STATE_KEY_TABLE,    /* roles and revoked keys */
        STATE_CLUSTER,      /* the record `cluster` */
        STATE_PEERS,        /* addresses of machines that may have restored the store */
        STATE_RESTORE_PLAN, /* of the last `fleetd restore` */
        STATE_BACKUP_DUE,   /* exists from a replacement of the records to the next backup */
        STATE_CLONE,        /* fingerprint of the key that another machine was found to have, too */
        STATE_SECRETS_KEY,
        STATE_BACKUPS,

        /* What `fleetd init` and `fleetd join` install. */
        STATE_PKI,
        STATE_MACHINE_KEY,
        STATE_MACHINE_CERTIFICATE,
        STATE_MACHINES_CA,
        STATE_PEOPLE_CA,
        STATE_PIN,               /* of the machines' authority */
        STATE_AUTHORITIES,       /* HOST:PORT on each line; a join writes it last */
        STATE_JOIN_SETTINGS,     /* what the authority has sent, with its `host` and `pin` */
        STATE_JOIN_NEW_SETTINGS, /* the same, until fleet.conf has them */
        STATE_ETCD_ENVIRONMENT,  /* name and URLs of the member of the store on this machine */
        STATE_ETCD_UNUSED,       /* exists until fleet.conf names the store that it has begun */
        STATE_PEER_CERTIFICATE,  /* for the machine's key, on etcd's peer port */
        STATE_PEERS_CA,

        /* On a machine that holds the authorities. */
        STATE_AUTHORITY,
        STATE_AUTHORITY_MACHINES, /* a key with its certificate, so that both change at once */
        STATE_AUTHORITY_PEOPLE,
        STATE_AUTHORITY_PEERS,
        STATE_AUTHORITY_SETTINGS,
        STATE_AUTHORITY_JOIN_CONF,    /* PkiGrant.settings */
        STATE_AUTHORITY_ONLY_TOKENS,  /* if it exists, the only valid ones: ID:HASH */
        STATE_AUTHORITY_AWAITED,      /* members of an open store that have yet to join */
        STATE_AUTHORITY_REPLACED_PIN, /* while the authorities are replaced: the former pin */
        STATE_AUTHORITY_REPLACED_KEY, /* ID of the secrets key before the last replacement */
        STATE_AUTHORITY_FORMER,       /* meanwhile: the former authority of machines */
        STATE_AUTHORITY_CROSS,        /* meanwhile: the present one, signed by the former */
        _STATE_FILE_MAX,
} StateFile;

/* A path, by value. */
typedef struct StatePath {
        char text[PATH_MAX];
} StatePath;

/* The directory, in `room`. `list` is like $STATE_DIRECTORY; NULL = that variable. */
const char *state_directory(const char *list, char room[static PATH_MAX]);

/* The name of a file below the directory. Static. */
const char *state_name(StateFile file);

/* Its path. */
StatePath state_path(StateFile file);

/* Is this its path? Takes NULL. */
bool state_is_path(StateFile file, const char *path);

/* Does it exist? If that cannot be found out, assume so. */
bool state_has(StateFile file);

/* Read it; the caller frees the text. -ENOENT if it is missing. */
int state_read(StateFile file, char **ret_text, Diag *diag);

/* Append its lines that are not empty, without surrounding blanks. A missing file has none. */
int state_read_lines(StateFile file, StrList *lines, Diag *diag);

/* Create or replace it, unless it has this text already; or these lines. */
int state_write(StateFile file, const char *text, Diag *diag);
int state_write_lines(StateFile file, const StrList *lines, Diag *diag);

/* Remove it, if it exists; a folder with its files. */
int state_remove(StateFile file, Diag *diag);

/* Can its content be made again, from the store or by a command? A store, backups and keys cannot. */
bool state_is_replaceable(StateFile file);

/* Rename it to NAME.TIME, by its last change; a store together with its log, also if only that is left.
 * `ret_path` is "" if it does not exist. */
int state_set_aside(StateFile file, StatePath *ret_path, Diag *diag);
