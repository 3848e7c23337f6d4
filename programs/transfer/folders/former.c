/* SPDX-License-Identifier: Apache-2.0 */

/* Takes the former contents of a mount point out of it, since the unit would stumble over them: by a
 * `chown -R`, or by taking each folder for a database. They go beside the mount point, like any folder
 * that is replaced. That is another disk, so they have to be copied. */

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "programs/transfer/job.h"

/* A path by which a child reaches our descriptor. */
static Path path_of_fd(int fd, const char *rest) {
        return path_of("/proc/%d/fd/%d/%s", (int)getpid(), fd, rest);
}

static int check_space(void *folder, Diag *diag) {
        return disk_spare_bytes(folder) > 0 ? 0 : diag_set(diag, -ENOSPC, "its disk is too full");
}

static int check_room(const char *from, const char *stage, Diag *diag) {
        _cleanup_(tree_done) Tree all = { 0 }, copied = { 0 };
        const int r = tree_scan(from, NULL, &all, diag) ?: tree_scan(stage, NULL, &copied, diag);

        if (r == 0 && all.bytes >= copied.bytes + disk_spare_bytes(stage))
                return diag_set(diag, -ENOSPC, "its disk is too full");
        if (r == 0 && folder_examine(stage).is_in_memory && !folder_examine(from).is_in_memory)
                return diag_set(diag, -ENOSPC, "it is not on a disk");
        return r;
}

/* Brings the copy in the staging folder beside the mount point up to date. Returns that folder. */
static int copy_beside(const Location *location, const char *tag, int from, Diag *diag) {
        const Location beside = location_beside(location);
        const int stage = location_open_stage(&beside, tag, true, diag);
        Path folder = path_of_fd(stage, ".");
        _cleanup_(run_done) Run run = { .tick = check_space, .userdata = folder.text };
        int r;

        if (stage < 0)
                return stage;
        words_add(&run.words, "rsync", RSYNC_EXACT_FLAGS, "--sparse", path_of_fd(from, "").text,
                  path_of_fd(stage, STAGED_NAME "/").text, NULL);
        r = check_room(path_of_fd(from, ".").text, folder.text, diag) ?: run_program(&run, diag);
        if (r == 0 && syncfs(stage) < 0)
                r = fail_errno(diag, "write the copy of", location->path);
        if (r == 0)
                return stage;
        (void)close(stage);
        (void)location_remove_stage(&beside, tag, &(Diag){ 0 });
        return r;
}

void former_copy_early(const Location *location, const char *tag) {
        _cleanup_(fd_closep) const int top = location_open_holder(location);
        const int stage = top < 0 ? -1 : copy_beside(location, tag, top, &(Diag){ 0 });

        fd_closep(&stage);
}

static int put_beside(const Location *location, const char *tag, int from, const char *name,
                      Diag *diag) {
        _cleanup_(fd_closep) int stage = -1;
        struct stat st;

        /* An interrupted attempt has got this far. */
        if (fstatat(location->parent, name, &st, AT_SYMLINK_NOFOLLOW) == 0 && st.st_uid == 0)
                return 0;
        stage = copy_beside(location, tag, from, diag);
        if (stage < 0)
                return stage;
        if (renameat(stage, STAGED_NAME, location->parent, name) < 0 || fsync(location->parent) < 0)
                return fail_errno(diag, "create", name);
        return 0;
}

int former_take_out(const Location *location, const char *tag, char aside[static PATH_MAX],
                    Diag *diag) {
        const Location beside = location_beside(location);
        const char *name = strrchr(aside, '/') + 1;
        _cleanup_(fd_closep) const int top = location_open_holder(location);
        _cleanup_(fd_closep) const int stage = location_open_stage(location, tag, false, diag);
        _cleanup_(fd_closep) const int former = openat(
                top, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        char outside[PATH_MAX];
        struct stat st;
        int r;

        if (former < 0)
                return fail_errno(diag, "open", aside);
        r = put_beside(location, tag, former, location_aside(&beside, tag, outside), diag);
        /* The staging folder is removed before the unit starts. */
        if (r == 0 && renameat(top, name, stage, "former") < 0)
                r = fail_errno(diag, "remove", aside);
        if (r == 0)
                return path_format(aside, "%s", outside);
        if (fstat(top, &st) == 0 && fchown(former, st.st_uid, st.st_gid) == 0)
                (void)fchmod(former, st.st_mode & (S_IRWXU | S_IRWXG));
        return r;
}
