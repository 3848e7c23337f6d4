/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The SQLite engine of the built-in store. The engine (sqlite-*.c) is a separate module, loaded only
 * where the built-in store is used, so that a daemon on etcd does not carry libsqlite3. It reads and
 * writes the file by the rules of rules.h; it knows nothing of the loop, time, requests or watches.
 *
 * Unless stated otherwise, a function returns 0; a STORE_E_* that concerns only this call; or a
 * negative errno that concerns the file, with a message for a person that names the file:
 *
 *   -EAGAIN   another process is using the file: retry soon
 *   -ENOSPC   the disk is full: nothing was written; reading still works
 *   -ESTALE   the file was removed or replaced: nothing was written; reading still works
 *   -EROFS    the file cannot be written (read-only, no permission)
 *   -EUCLEAN  the file is corrupt
 *   -EIO      the disk failed, or any other error
 *   -ENOMEM   without a message
 *
 * After a negative errno the caller has to roll back the transaction. */

#include "lib/base/diag.h"
#include "lib/base/system/module.h"
#include "lib/builtin-store/command.h"
#include "lib/store/store.h"

/* The name of the module's SqliteEngine symbol. */
#define SQLITE_ENGINE_SYMBOL "fleet_sqlite_engine"

/* An open file. */
typedef struct SqliteFile SqliteFile;

/* A lease in the file. */
typedef struct SqliteFileLease {
        int64_t id;
        int64_t ttl_s;
        int64_t left_us; /* time remaining when the file was closed; -1 = unknown */
} SqliteFileLease;

/* The contents of a file, in numbers. */
typedef struct SqliteSummary {
        int64_t identity; /* see `identify`; 0 if the file has none yet */
        int64_t revision;
        int64_t compacted; /* history below it has been dropped */
        int64_t n_keys;
        int64_t n_leased; /* keys with a lease */
        int64_t n_leases;
        int64_t n_changes; /* in the history, including each key's last change */
        int64_t n_bytes;   /* in use */
} SqliteSummary;

/* Called for each fault found in a file, with a description for a person. */
typedef void (*SqliteFindingFn)(const char *what, void *userdata);

/* A SqliteFindingFn that keeps the first fault in `userdata`, a zeroed Diag. */
static inline void sqlite_keep_first(const char *what, void *userdata) {
        Diag *first = userdata;

        if (!first->message[0])
                diag_set(first, 0, "%s", what);
}

/* What a restore takes over from the store that it replaces. Keys are taken only from a readable file
 * with a later revision than the copy, and only if no prefix is NULL. The prefixes are borrowed. */
typedef struct SqliteKept {
        int64_t seen;             /* a revision that the store is known to have reached, or 0 */
        const char *replacing[2]; /* prefixes of keys that replace all those of the copy */
        /* Prefix of keys that are added, with their leases, if the copy lacks them. */
        const char *adding;
} SqliteKept;

/* The result of restoring a file. */
typedef struct SqliteRestored {
        char *aside;           /* owned: where the replaced file was kept; NULL = there was none */
        int64_t revision;      /* the revision from which the restored store continues */
        int64_t from_revision; /* the copy's own revision */
        bool is_guess;         /* the replaced file's revision could not be read, or is too low */
        bool has_failed_to_keep; /* the keys of SqliteKept could not be taken from a later file */
} SqliteRestored;

/* Which changes to read. */
typedef struct SqliteWindow {
        StoreBytes key; /* the range */
        StoreBytes end;
        int64_t from;           /* first revision */
        unsigned max_revisions; /* stop after this many revisions, or after `max_bytes` */
        size_t max_bytes;
        bool keys_only; /* omit the values */
} SqliteWindow;

/* The operations. */
typedef struct SqliteEngine {
        ModuleHead head; /* must be the first member: see module_load() */

        /* Open the file, and create it and its directory if missing. The file stays locked while it
         * is open: another process that tries to open it gets -EBUSY. A corrupt file is moved aside
         * and not replaced (-EUCLEAN): a person has to decide what takes its place, and until then
         * every attempt fails in the same way. -EPROTO: the file has a newer version or belongs to
         * another program, and was left unchanged. */
        int (*open)(SqliteFile **ret_file, const char *path, Diag *diag);

        /* Close the file. A transaction in progress is rolled back. */
        void (*close)(SqliteFile *file);

        /* The revision of the last commit, including commits of the transaction in progress; and
         * the revision below which history has been dropped. */
        int64_t (*revision)(const SqliteFile *file);
        int64_t (*compacted)(const SqliteFile *file);

        /* Does the file's disk have space for further changes? True if that is not known. */
        bool (*has_room)(const SqliteFile *file);

        /* Return the number that identifies the file. If the file has none yet, store `drawn` as it. */
        int (*identify)(SqliteFile *file, int64_t drawn, int64_t *ret_identity, Diag *diag);

        /* Deal with what other programs have done to the files; call this before a transaction. A file
         * that they have written is checked as by `open`. The commits of a removed log are saved.
         * After -ESTALE, -ENOSPC, -EAGAIN or -ENOMEM, the file may still be read but not written. */
        int (*verify)(SqliteFile *file, Diag *diag);

        /* Does the path lead to another file by now, or to none? */
        bool (*is_moved)(const SqliteFile *file);

        /* Return the size of the file and how much of it is in use, in bytes. Cannot fail. */
        void (*size)(SqliteFile *file, int64_t *ret_bytes, int64_t *ret_used_bytes);

        /* Begin a transaction of the file, for reading only or also for writing, and end it. Once
         * commit returns 0, everything is on the disk. Outside a transaction, each reading call is
         * a transaction of its own. */
        int (*begin)(SqliteFile *file, bool is_writing, Diag *diag);
        int (*commit)(SqliteFile *file, Diag *diag);
        void (*rollback)(SqliteFile *file);

        /* Carry out a command that store_command_check() has accepted. If it changes anything, it
         * gets a revision of its own; with a STORE_E_* it changes nothing. The answer must be
         * zeroed before the call, and the caller frees it whatever this returns. */
        int (*command)(SqliteFile *file, const StoreCommand *command, StoreAnswer *ret_answer,
                       Diag *diag);

        /* Add a lease, whose id must be unused. End a lease, and delete its keys (if any) in one
         * revision. */
        int (*lease_add)(SqliteFile *file, int64_t id, int64_t ttl_s, Diag *diag);
        int (*lease_end)(SqliteFile *file, int64_t id, Diag *diag);

        /* Read the keys of a lease, without values. The caller frees the rows. */
        int (*lease_keys)(SqliteFile *file, int64_t id, SqliteRows *ret_rows, Diag *diag);

        /* Save the remaining time of a lease; -1 = unknown. */
        int (*lease_keep)(SqliteFile *file, int64_t id, int64_t left_us, Diag *diag);

        /* Call `fn` for each lease. A nonzero result of `fn` stops the loop, and is returned. */
        int (*leases)(SqliteFile *file, int (*fn)(const SqliteFileLease *lease, void *userdata),
                      void *userdata, Diag *diag);

        /* Read changes in order, never splitting a revision. A deletion is a row without a create
         * revision. `*ret_next` is the first revision not read. The caller frees the rows, even on
         * error. */
        int (*changes)(SqliteFile *file, const SqliteWindow *window, SqliteRows *ret_rows,
                       int64_t *ret_next, Diag *diag);

        /* Append a key's contents before the change `kv`: no row if it did not exist or that revision
         * has been compacted. The caller frees the rows. */
        int (*previous)(SqliteFile *file, const StoreKv *kv, SqliteRows *rows, Diag *diag);

        /* Drop the history below `revision`, which is at most the current one, or as much of it as
         * takes a few milliseconds. Call `compacted` afterwards to see how far it got. */
        int (*compact)(SqliteFile *file, int64_t revision, Diag *diag);

        /* For a file that another process may have open (see maintenance.h). `check` returns 1 if the
         * file is sound, 0 if not. `copy` copies it, as it is at one moment, into `to`, an empty file.
         * `restore` replaces a file with a sound copy. */
        int (*check)(const char *path, SqliteFindingFn fn, void *userdata,
                     SqliteSummary *ret_summary, Diag *diag);
        int (*copy)(const char *path, const char *to, Diag *diag);
        int (*restore)(const char *path, const char *from, const SqliteKept *kept, bool waits,
                       SqliteRestored *ret_restored, Diag *diag);
} SqliteEngine;
