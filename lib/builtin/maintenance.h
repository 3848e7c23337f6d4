/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Maintenance of a built-in store's file, by hand and beside the daemon: check it, back it up,
 * restore it. These functions block until they are done. `module` is as in BuiltinOptions.
 *
 * Unless stated otherwise, a function returns 0, or a negative errno with a message for a person
 * (-ENOMEM without one).
 */

#include "lib/base/diag.h"
#include "lib/builtin/sqlite-engine.h"

/* Check whether the file is sound and report every fault found. This changes nothing and does not
 * block writers. Returns 1 if the file is sound, 0 if not. */
int builtin_file_check(const char *module, const char *path, SqliteFindingFn fn, void *userdata,
                       SqliteSummary *ret_summary, Diag *diag);

/* Copy the file, as it is at one moment and with its history, to `to`. The copy is complete in
 * itself: it has no log beside it. The daemon may keep using the file meanwhile. The copy is
 * checked and then put in place in one step. With `replaces`, it replaces an existing file;
 * without, an existing file causes -EEXIST. */
int builtin_file_backup(const char *module, const char *path, const char *to, bool replaces,
                        SqliteSummary *ret_summary, Diag *diag);

/* Restore the copy `from`, which is left unchanged. -EBUSY: a daemon uses the file; with `waits`,
 * wait until it closes it. The replaced file is kept. Revisions never go back: new ones are higher
 * than those of both files, and higher than `seen`, a revision that the store is known to have
 * reached (or 0). History starts there, so every watcher of the store has to list again. */
int builtin_file_restore(const char *module, const char *path, const char *from, int64_t seen,
                         bool waits, SqliteRestored *ret_restored, Diag *diag);

/* Free the contents. */
void sqlite_restored_done(SqliteRestored *restored);
