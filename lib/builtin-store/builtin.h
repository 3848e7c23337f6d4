/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The built-in store: etcd's semantics over a SQLite file on the local disk. Whatever it has
 * acknowledged is on the disk. All requests of one turn of the loop are carried out in one
 * transaction of the file, with one fsync, which blocks the loop (docs/internals/design-notes.md).
 *
 * Several clients can share one Builtin, as several daemons share one etcd. SQLite itself is loaded
 * when a file is first opened.
 */

#include "lib/base/diag.h"
#include "lib/store/store.h"

typedef struct Builtin Builtin;

/* The identity and the current revision of a store's file. Zeroed if the file is missing or empty. */
typedef struct BuiltinPosition {
        int64_t identity; /* a random number, which copies of the file share */
        int64_t revision;
} BuiltinPosition;

/* Which file to use, and how much history to keep. Everything is copied. */
typedef struct BuiltinOptions {
        const char *path;   /* the SQLite file; created, with its directory, if missing */
        const char *module; /* NULL = the installed module */

        /* History is kept for ten to twenty minutes, but for no more than this many revisions (plus
         * some slack); 0 = the default. */
        int64_t history_revisions;

        /* Called before the file is used or created; may be NULL. Returns 0, or a negative errno with a
         * message to refuse: the file is then left unchanged, and opening it is retried later. */
        int (*check)(BuiltinPosition position, void *userdata, Diag *diag);

        /* Called when a new revision is on the disk, before any client hears of it; may be NULL. */
        void (*committed)(BuiltinPosition position, void *userdata);
        void *userdata;
} BuiltinOptions;

/* Create a store. The file is opened from the loop; until that succeeds, the store keeps trying and
 * reports the reason to its clients. Returns 0 or -ENOMEM. */
[[nodiscard]] int builtin_new(Builtin **ret_builtin, Loop *loop, const BuiltinOptions *options);

/* Close the file cleanly and free the store. All its clients must have been freed. Accepts NULL
 * and returns NULL. */
Builtin *builtin_free(Builtin *builtin);
DEFINE_CLEANUP(Builtin, builtin_free)

/* Create a client of the store. Returns 0 or -ENOMEM. */
[[nodiscard]] int builtin_client_new(Store **ret_store, Builtin *builtin);

/* Check a file that no process uses: does it contain keys without a lease, that is, more than the
 * membership of machines? Keys that contain the string `ignored` are skipped. Returns 0, or a negative
 * errno with a message if the file cannot be opened or read. */
[[nodiscard]] int builtin_has_lasting(const BuiltinOptions *options, const char *ignored,
                                      bool *ret_has, Diag *diag);

/* The identity and revision of the store's file; zeroed while the file is not open. */
BuiltinPosition builtin_position(const Builtin *builtin);

/* Was the store's file removed, emptied, or replaced while it is open? The store can still read a file
 * that it has open, but accepts no writes. */
bool builtin_is_gone(const Builtin *builtin);

/* Drop the history below `revision`, or below the current revision if that is lower. This is done
 * in steps of a few milliseconds alongside other requests. */
void builtin_compact(Builtin *builtin, int64_t revision);
