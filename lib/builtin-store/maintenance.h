/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Manual maintenance of a built-in store's file, from outside the daemon: check it, back it up, restore
 * it. These functions block until they are done. `module` is as in BuiltinOptions.
 *
 * Unless stated otherwise, a function returns 0, or a negative errno with a message for a person
 * (-ENOMEM without one). */

#include "lib/base/diag.h"
#include "lib/builtin-store/builtin.h"
#include "lib/builtin-store/sqlite-engine.h"

/* Check whether the file is sound and report every fault found. This changes nothing and does not
 * block writers. Returns 1 if the file is sound, 0 if not. */
[[nodiscard]] int builtin_file_check(const char *module, const char *path, SqliteFindingFn fn,
                                     void *userdata, SqliteSummary *ret_summary, Diag *diag);

/* Decides whether a file is complete, as the same members of BuiltinOptions do. */
typedef struct BuiltinJudge {
        int (*check)(BuiltinPosition position, void *userdata, Diag *diag);
        void *userdata;
} BuiltinJudge;

/* Copy a consistent snapshot of the file, with its history, to `to`. The copy is a single file, without
 * a write-ahead log. The daemon may keep using the file meanwhile. The copy is checked, also by
 * `judge` unless that is NULL, and then renamed into place. If `to` exists, returns -EEXIST, unless
 * `replaces` is set. */
[[nodiscard]] int builtin_file_backup(const char *module, const char *path,
                                      const BuiltinJudge *judge, const char *to, bool replaces,
                                      SqliteSummary *ret_summary, Diag *diag);

/* Replace the file with the copy `from`, which is left unchanged; the old file is kept aside. If a
 * daemon uses the file, returns -EBUSY, unless `on_wait` is set: that is called once the copy has been
 * checked, and then this blocks until the file is closed. Revisions never go back: new ones are higher
 * than those of both files, and than `kept->seen`.
 * Earlier history is dropped, so every watcher has to list again. */
[[nodiscard]] int builtin_file_restore(const char *module, const char *path, const char *from,
                                       const SqliteKept *kept, void (*on_wait)(const char *path),
                                       SqliteRestored *ret_restored, Diag *diag);

/* Free the contents. */
void sqlite_restored_done(SqliteRestored *restored);
