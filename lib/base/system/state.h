/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The state directory: everything that a machine keeps across reboots. It is the first entry of
 * $STATE_DIRECTORY, or /var/lib/fleet. No other code knows the names of its files;
 * docs/guides/recovery.md says what they hold.
 *
 * Changes are durable (durable.c). Functions that take a Diag return 0, or a negative errno with a
 * message. */

#include <limits.h>

#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"

/* The files and folders in the state directory. A folder comes before its files. */
typedef enum StateFile {
        STATE_STORE,          /* the built-in store */
        STATE_STORE_BUILDING, /* a new store, while `fleetd restore` is writing it */
        STATE_STORE_STAGED,   /* that store when finished; the next fleetd puts it in place */
        STATE_STORE_CHOICE,   /* what store=auto has chosen */
        STATE_WITNESS,        /* the last change that this machine has seen in the store */
        STATE_SCHEDULE,
        STATE_DATA,         /* a folder: what programs/data has noted of the units' data */
        STATE_DATA_RECORDS, /* the records of data that name this machine */
        STATE_TRANSFERS,    /* a folder: the journals of programs/transfer */
        STATE_NETWORK,      /* a folder: what programs/net keeps while the network is on */
        STATE_NETWORK_PLAN,
        STATE_NETWORK_KEY,     /* the machine's ID, and WireGuard's private key */
        STATE_NETWORK_REACHED, /* exists once a peer has answered through the tunnel */
        STATE_KEY_TABLE,       /* roles and revoked keys */
        STATE_CLUSTER,         /* the record `cluster` */
        STATE_PEERS,           /* addresses of machines that may have restored the store */
        STATE_RESTORE_PLAN,    /* the plan of the last `fleetd restore` */
        STATE_BACKUP_DUE,      /* exists from a restore or similar change until the next backup */
        STATE_CLONE,    /* fingerprint of our key, if another machine was found with our ID */
        STATE_HARDWARE, /* the hardware on which this machine was last a member */
        STATE_SECRETS_KEY,
        STATE_BACKUPS,

        /* What `fleetd init` and `fleetd join` install. */
        STATE_PKI,
        STATE_MACHINE_KEY,
        STATE_MACHINE_CERTIFICATE,
        STATE_MACHINES_CA,
        STATE_PEOPLE_CA,
        STATE_PIN,           /* fingerprint of the machines' certificate authority */
        STATE_AUTHORITIES,   /* the authorities' HOST:PORT, one per line; a join writes it last */
        STATE_JOIN_SETTINGS, /* settings that the authority sent, with its `host` and `pin` */
        STATE_JOIN_NEW_SETTINGS, /* such settings that are not yet in fleet.conf */
        STATE_ETCD_ENVIRONMENT,  /* name and URLs of the member of the store on this machine */
        STATE_ETCD_UNUSED,       /* exists while a new etcd is set up, until fleet.conf names it */
        STATE_PEER_CERTIFICATE,  /* certificate of the machine's key, for etcd's peer port */
        STATE_PEERS_CA,

        /* These exist only on a machine that holds the certificate authorities. */
        STATE_AUTHORITY,
        STATE_AUTHORITY_MACHINES, /* key and certificate in one file, so both change at once */
        STATE_AUTHORITY_PEOPLE,
        STATE_AUTHORITY_PEERS,
        STATE_AUTHORITY_SETTINGS,
        STATE_AUTHORITY_JOIN_CONF,    /* settings for machines that join (PkiGrant.settings) */
        STATE_AUTHORITY_ONLY_TOKENS,  /* if it exists, only the tokens in it (ID:HASH) are valid */
        STATE_AUTHORITY_AWAITED,      /* machines of an unsecured cluster that have yet to join */
        STATE_AUTHORITY_REPLACED_PIN, /* while the authorities are replaced: the old fingerprint */
        STATE_AUTHORITY_REPLACED_KEY, /* ID of the secrets key before the last replacement */
        STATE_AUTHORITY_FORMER,       /* during a replacement: the machines' old authority */
        STATE_AUTHORITY_CROSS, /* during a replacement: the new authority, signed by the old */
        _STATE_FILE_MAX,
} StateFile;

/* A path, by value. */
typedef struct StatePath {
        char text[PATH_MAX];
} StatePath;

/* Write the state directory's path to `room`, and return it. NULL for `list` = $STATE_DIRECTORY. */
const char *state_directory(const char *list, char room[static PATH_MAX]);

/* The file's name, relative to the state directory. The string is static. */
const char *state_name(StateFile file);

/* The file's full path. */
StatePath state_path(StateFile file);

/* Is `path` the full path of this file? `path` may be NULL. */
bool state_is_path(StateFile file, const char *path);

/* Does the file exist? Also returns true if that cannot be determined. */
bool state_has(StateFile file);

/* Read the file; the caller frees the text. Returns -ENOENT if the file is missing. */
[[nodiscard]] int state_read(StateFile file, char **ret_text, Diag *diag);

/* Append the file's non-empty lines, trimmed, to `lines`. A missing file counts as empty. */
[[nodiscard]] int state_read_lines(StateFile file, StrList *lines, Diag *diag);

/* Create or replace the file with this text or these lines, unless it has that content already. */
[[nodiscard]] int state_write(StateFile file, const char *text, Diag *diag);
[[nodiscard]] int state_write_lines(StateFile file, const StrList *lines, Diag *diag);

/* Remove the file, if it exists. A folder is removed together with its files. */
[[nodiscard]] int state_remove(StateFile file, Diag *diag);

/* Can the file be recreated from the store or by a command? False for a store, backups and keys. */
bool state_is_replaceable(StateFile file);

/* Rename the file to NAME.TIME, where TIME is its mtime, and set `ret_path` to the new path, or to ""
 * if the file does not exist. A store's write-ahead log is renamed too, even if only the log is left.
 */
[[nodiscard]] int state_set_aside(StateFile file, StatePath *ret_path, Diag *diag);
