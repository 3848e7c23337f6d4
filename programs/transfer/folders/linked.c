/* SPDX-License-Identifier: Apache-2.0 */

/* Lets a copy begin as hard links to the stale copy's files, if the disk has no room for both. rsync
 * then replaces the files that differ, and never writes into one. So the stale copy keeps its contents
 * until the switch. (--link-dest would copy each file whose time or owner alone has changed.)
 *
 * A unit's user may own these folders, so this follows no link. A file that cannot be linked is merely
 * copied. */

#include <fcntl.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "programs/transfer/job.h"

enum {
        DEPTH_MAX = 64, /* each level takes three descriptors */
        BLOCK_BYTES = 4096,
};

typedef enum Action { LINK_INTO_COPY, UNLINK_FROM_STALE } Action;

static int open_folder(int parent, const char *name) {
        return openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

static void visit_file(Action action, int stale, int copy, const char *name,
                       const struct stat *st) {
        struct stat other;

        /* rsync would not separate two names that are different files by now. */
        if (action == LINK_INTO_COPY && st->st_nlink == 1)
                (void)linkat(stale, name, copy, name, 0);
        if (action == UNLINK_FROM_STALE && fstatat(copy, name, &other, AT_SYMLINK_NOFOLLOW) == 0 &&
            other.st_dev == st->st_dev && other.st_ino == st->st_ino && st->st_nlink > 1)
                (void)unlinkat(stale, name, 0);
}

static void visit_folder(Action action, int stale_parent, const char *stale_name, int copy_parent,
                         const char *copy_name, unsigned depth) {
        _cleanup_(fd_closep) int stale = open_folder(stale_parent, stale_name), copy = -1;
        _cleanup_(directory_closep) DIR *stream = NULL;
        const struct dirent *item;

        if (action == LINK_INTO_COPY)
                (void)mkdirat(copy_parent, copy_name, 0700);
        copy = open_folder(copy_parent, copy_name);
        if (stale < 0 || copy < 0 || depth > DEPTH_MAX)
                return;
        stream = fdopendir(open_folder(stale, "."));
        while (stream && (item = readdir(stream))) {
                const char *name = item->d_name;
                struct stat st;

                if (STREQ_ANY(name, ".", "..") || (depth == 0 && tree_is_foreign(name)) ||
                    fstatat(stale, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
                        continue;
                /* Folders and names take room, too. */
                if (action == LINK_INTO_COPY &&
                    disk_spare_bytes(path_of("/proc/self/fd/%d", copy).text) == 0)
                        return;
                if (S_ISDIR(st.st_mode))
                        visit_folder(action, stale, name, copy, name, depth + 1);
                else if (S_ISREG(st.st_mode))
                        visit_file(action, stale, copy, name, &st);
        }
}

int linked_begin(Job *job, const Place *place, Diag *diag) {
        _cleanup_(location_close) Location location = { 0 };
        /* A link cannot cross mounts, so place_stage_path() is of no use. */
        _cleanup_(fd_closep)
                const int stage = location_open(&location, place->item.path, false, diag)
                                          ?: location_open_stage(&location,
                                                                 place_tag(job, place->number).text,
                                                                 false, diag);
        json_t *noted = json_array_get(job->stages, json_array_size(job->stages) - 1);

        if (stage < 0)
                return stage;
        visit_folder(LINK_INTO_COPY, location.parent, location.name, stage, STAGED_NAME, 0);
        need(json_object_set_new(noted, "linked", json_true()));
        return job_save(job, diag);
}

/* What the disk gets back when rsync replaces this file: nothing, if the stale copy has it, too. */
static uint64_t own_bytes(const Place *place, const char *name) {
        struct stat st;

        if (lstat(path_of("%s/%s", place_copy(place).text, name).text, &st) < 0 || st.st_nlink > 1)
                return 0;
        return (uint64_t)st.st_blocks * S_BLKSIZE;
}

int linked_measure(Place *place, Pass pass, Run *run, Diag *diag) {
        uint64_t growth = 0, overlap = 0;
        int r;

        words_add(&run->words, "--dry-run", "--out-format=%i/%l/%n", NULL);
        r = place_rsync(place, place_remote(place).text, pass, run, diag);
        for (char *rest = run->output; r == 0 && rest;) {
                char *name = strsep(&rest, "\n");
                const char *change = strsep(&name, "/"), *length = strsep(&name, "/");

                if (name && *change == '>') {
                        const uint64_t size = strtoull(length, NULL, 10);
                        const uint64_t bytes = roundup(size, BLOCK_BYTES);
                        const uint64_t own = own_bytes(place, name), freed = MIN(own, bytes);

                        growth += bytes - freed;
                        overlap = MAX(overlap, freed);
                } else if (name && *change == 'c')
                        growth += BLOCK_BYTES;
        }
        place->needed_bytes = growth + overlap;
        return r;
}

static void add_map(StrList *words, const char *flag, json_t *names) {
        _cleanup_(strlist_done) StrList pairs = { 0 };
        _cleanup_(freep) char *map = NULL;
        const char *number;
        json_t *name;

        json_object_foreach (names, number, name)
                need(strlist_addf(&pairs, "%s:%s", number, json_string_value(name) ?: number));
        if (pairs.n_items == 0)
                return;
        map = need_pointer(strlist_join(&pairs, ","));
        need(strlist_addf(words, "%s=%s", flag, map));
}

void linked_map_owners(StrList *words, const json_t *owners) {
        add_map(words, "--usermap", json_object_get(owners, "users"));
        add_map(words, "--groupmap", json_object_get(owners, "groups"));
}

void linked_separate(const Location *location, const char *aside) {
        _cleanup_(fd_closep) const int holder = location_open_holder(location);

        visit_folder(UNLINK_FROM_STALE, holder, strrchr(aside, '/') + 1, location->parent,
                     location->name, 0);
}
