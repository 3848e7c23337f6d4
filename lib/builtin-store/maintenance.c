/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/builtin-store/maintenance.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "lib/builtin-store/private.h"

int builtin_file_check(const char *module, const char *path, SqliteFindingFn fn, void *userdata,
                       SqliteSummary *ret_summary, Diag *diag) {
        const SqliteEngine *engine;
        int r = builtin_load(&engine, module, diag);

        return r == 0 ? engine->check(path, fn, userdata, ret_summary, diag) : r;
}

/* ---- a copy */

/* Refuses a copy whose path is the store's own file, or one of the files that belong to it. */
static int refuse_same(const char *path, const char *to, Diag *diag) {
        static const char *const names[] = { "", "-wal", "-shm", ".lock" };
        struct stat there, ours;

        if (stat(to, &there) < 0)
                return 0;
        for (size_t i = 0; i < ELEMENTSOF(names); i++) {
                _cleanup_(freep) char *name = NULL;

                if (asprintf(&name, "%s%s", path, names[i]) < 0)
                        return -ENOMEM;
                if (stat(name, &ours) == 0 && ours.st_dev == there.st_dev &&
                    ours.st_ino == there.st_ino)
                        return diag_set(diag, -EINVAL, "%s is a part of the store itself", to);
        }
        return 0;
}

static int copy_and_check(const SqliteEngine *engine, const char *path, const char *fresh,
                          SqliteSummary *ret_summary, Diag *diag) {
        Diag first = { 0 };
        int r = engine->copy(path, fresh, diag);

        if (r == 0)
                r = engine->check(fresh, sqlite_keep_first, &first, ret_summary, diag);
        if (r < 0)
                return r;
        return r == 1 ? 0
                      : diag_set(diag, -EUCLEAN, "what was copied of %s is not sound: %s", path,
                                 first.message);
}

int builtin_file_backup(const char *module, const char *path, const BuiltinJudge *judge,
                        const char *to, bool replaces, SqliteSummary *ret_summary, Diag *diag) {
        _cleanup_(freep) char *fresh = NULL;
        const SqliteEngine *engine;
        int fd, r;

        r = builtin_load(&engine, module, diag);
        if (r == 0)
                r = refuse_same(path, to, diag);
        if (r < 0)
                return r;
        if (!replaces && access(to, F_OK) == 0)
                return diag_set(diag, -EEXIST, "%s is there already", to);
        if (asprintf(&fresh, "%s.XXXXXX", to) < 0)
                return -ENOMEM;

        fd = mkostemp(fresh, O_CLOEXEC);
        if (fd < 0)
                return diag_set(diag, -errno, "cannot write %s: %s", to, strerror(errno));
        (void)close(fd);
        r = copy_and_check(engine, path, fresh, ret_summary, diag);
        if (r == 0 && judge)
                r = judge->check((BuiltinPosition){ ret_summary->identity, ret_summary->revision },
                                 judge->userdata, diag);
        if (r == 0 && (r = durable_rename(fresh, to, replaces)) < 0)
                r = diag_set(diag, r, "cannot write %s: %s", to, strerror(-r));
        if (r < 0)
                (void)unlink(fresh);
        return r;
}

/* ---- restoring */

int builtin_file_restore(const char *module, const char *path, const char *from,
                         const SqliteKept *kept, void (*on_wait)(const char *path),
                         SqliteRestored *ret_restored, Diag *diag) {
        SqliteSummary summary;
        Diag first = { 0 };
        const SqliteEngine *engine;
        int r;

        r = builtin_load(&engine, module, diag);
        if (r == 0)
                r = refuse_same(path, from, diag);
        if (r == 0)
                r = engine->check(from, sqlite_keep_first, &first, &summary, diag);
        if (r < 0)
                return r;
        if (r == 0)
                return diag_set(
                        diag, -EUCLEAN,
                        "%s is not sound, nothing was changed: %s. For an automatic backup, or one of 'fleetctl backup', use 'fleetd restore'",
                        from, first.message);

        r = engine->restore(path, from, kept, false, ret_restored, diag);
        if (r != -EBUSY || !on_wait)
                return r;
        on_wait(path);
        return engine->restore(path, from, kept, true, ret_restored, diag);
}

void sqlite_restored_done(SqliteRestored *restored) {
        free(restored->aside);
        *restored = (SqliteRestored){ 0 };
}
