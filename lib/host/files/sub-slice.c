/* SPDX-License-Identifier: Apache-2.0 */

/* The files, in the link directory:
 *
 *   system-web-fleet1.slice.d/fleet.conf      has systemd stop the sub-slice when nothing runs in it
 *   system-web-fleet1.slice.d/instance        Slice=system-web-fleet1.slice; systemd ignores it here
 *   web@201.service.d/+fleet-slice.conf       a hard link to that
 *
 * So an instance takes no page of memory, and the file system counts the instances in a sub-slice. The
 * unit file stays as it is, because every version of the daemon recognises a unit by its hash. */

#include "lib/host/files/sub-slice.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "lib/host/files/drop-in.h"

enum {
        DEFAULT_CPU_WEIGHT = 100,
        TEXT_MAX_BYTES = 2 * UNIT_NAME_MAX_BYTES,
};

/* '+' sorts before digits and letters, so Slice= in any other drop-in overrides this one. */
static const char drop_in_name[] = "+fleet-slice.conf";
static const char settings_name[] = "fleet.conf";
static const char shared_name[] = "instance";
static const char shared_start[] =
        "# Written by fleet: systemd is slow with many units in a slice.\n"
        "[Service]\nSlice=";

/* Deciding which instances get a sub-slice */

bool sub_slice_applies(const char *name) {
        return unit_name_is_instance(name) && streq(strrchr(name, '.'), ".service");
}

/* A weight is relative to the other units in the slice, so a sub-slice would change its meaning. */
static bool has_weight(const UnitFile *file) {
        return unit_file_has_any(file, "Service", "CPUWeight", "CPUShares", "IOWeight",
                                 "IODeviceWeight", "BlockIOWeight", "BlockIODeviceWeight", NULL);
}

bool sub_slice_is_wanted(const SubSliceSituation *situation) {
        /* A drop-in would override the unit's own Slice=. */
        if (!situation->file || !sub_slice_applies(situation->name) ||
            unit_file_get_last(situation->file, "Service", "Slice"))
                return false;
        if (situation->is_fixed)
                return situation->has_sub_slice;
        return situation->n_outside >= SUB_SLICE_THRESHOLD && !has_weight(situation->file);
}

/* No template's own slice can have this name, because systemd escapes each '-' in a template's name. */
int sub_slice_name(const char *instance, bool is_user, unsigned number,
                   char ret_name[UNIT_NAME_MAX_BYTES]) {
        const int room = NAME_MAX + 1 - (int)strlen(".d");
        int n = snprintf(ret_name, (size_t)room, "%s-", is_user ? "app" : "system");

        for (const char *c = instance; *c != '@' && *c != '\0' && n < room; c++)
                n += snprintf(ret_name + n, (size_t)(room - n),
                              *c == '-' || *c == '\\' ? "\\x%02x" : "%c", *c);
        if (n < room)
                n += snprintf(ret_name + n, (size_t)(room - n), "-fleet%u.slice", number);
        return n < room ? 0 : -ENAMETOOLONG;
}

/* Writing and removing the files of sub-slices */

/* Returns the number of instances that have the sub-slice, or -1 if it does not exist. */
static long count_instances(const char *link_directory, const char *slice) {
        char path[PATH_MAX];
        struct stat st;

        (void)drop_in_locate(link_directory, slice, shared_name, path);
        return lstat(path, &st) < 0 ? -1 : (long)st.st_nlink - 1;
}

static void remove_if_unused(const char *link_directory, const char *slice) {
        if (count_instances(link_directory, slice) != 0)
                return;
        (void)drop_in_remove(link_directory, slice, settings_name);
        (void)drop_in_remove(link_directory, slice, shared_name);
}

/* If the unit turns on the CPU controller, a full sub-slice needs the summed CPUWeight= of its
 * instances. Otherwise it gets no weight, which would turn the controller on for all services. */
static bool uses_cpu_controller(const UnitFile *file) {
        return unit_file_get_last(file, "Service", "CPUQuota") ||
               unit_file_is_true(file, "Service", "Delegate");
}

static int create(const char *link_directory, const char *slice, const UnitFile *file) {
        char text[TEXT_MAX_BYTES];
        int r;

        (void)snprintf(text, sizeof(text), "%s%s\n", shared_start, slice);
        r = drop_in_write(link_directory, slice, shared_name, text);
        if (r < 0)
                return r;
        r = snprintf(text, sizeof(text), "# Written by fleet.\n[Unit]\nStopWhenUnneeded=yes\n");
        if (uses_cpu_controller(file))
                (void)snprintf(text + r, sizeof(text) - (size_t)r, "[Slice]\nCPUWeight=%d\n",
                               SUB_SLICE_SIZE * DEFAULT_CPU_WEIGHT);
        return drop_in_write(link_directory, slice, settings_name, text);
}

static int link_drop_in(const char *link_directory, const char *slice, const char *name) {
        char shared[PATH_MAX], path[PATH_MAX];

        (void)drop_in_locate(link_directory, name, "", path);
        if (mkdir(path, 0755) < 0 && errno != EEXIST)
                return -errno;
        (void)drop_in_locate(link_directory, slice, shared_name, shared);
        (void)drop_in_locate(link_directory, name, drop_in_name, path);
        return link(shared, path) < 0 ? -errno : 0;
}

/* Removes a folder of drop-ins that a failure has left empty. */
static void remove_folder(const char *link_directory, const char *name) {
        char path[PATH_MAX];

        (void)drop_in_locate(link_directory, name, "", path);
        (void)rmdir(path);
}

bool sub_slice_is_joined(const char *link_directory, const char *name) {
        return drop_in_exists(link_directory, name, drop_in_name);
}

int sub_slice_join(const char *link_directory, bool is_user, const char *name,
                   const UnitFile *file) {
        char slice[UNIT_NAME_MAX_BYTES];
        long n_instances = SUB_SLICE_SIZE;
        int r;

        if (sub_slice_is_joined(link_directory, name))
                return 0;
        for (unsigned number = 1; n_instances >= SUB_SLICE_SIZE; number++) {
                r = sub_slice_name(name, is_user, number, slice);
                if (r < 0)
                        return r;
                n_instances = count_instances(link_directory, slice);
        }

        r = n_instances > 0 ? 0 : create(link_directory, slice, file);
        if (r >= 0)
                r = link_drop_in(link_directory, slice, name);
        if (r >= 0)
                return 0;
        remove_if_unused(link_directory, slice);
        remove_folder(link_directory, slice);
        remove_folder(link_directory, name);
        return r;
}

int sub_slice_leave(const char *link_directory, const char *name) {
        _cleanup_(freep) char *text = NULL;
        char path[PATH_MAX];
        int r;

        (void)drop_in_locate(link_directory, name, drop_in_name, path);
        (void)file_read(path, TEXT_MAX_BYTES, &text, NULL);
        r = drop_in_remove(link_directory, name, drop_in_name);
        if (r < 0)
                return r;
        if (text && begins_with(text, shared_start))
                remove_if_unused(link_directory, text_trim(text + strlen(shared_start)));
        return 0;
}

void sub_slice_scan(const char *link_directory, bool (*found)(const char *name, void *userdata),
                    void *userdata) {
        _cleanup_(directory_closep) DIR *stream = opendir(link_directory);

        for (const struct dirent *item; stream && (item = readdir(stream));) {
                const char *suffix = strrchr(item->d_name, '.');
                char name[UNIT_NAME_MAX_BYTES];
                struct stat st;

                if (!streq_optional(suffix, ".d"))
                        continue;
                (void)snprintf(name, sizeof(name), "%.*s", (int)(suffix - item->d_name),
                               item->d_name);
                if (streq_optional(strrchr(name, '.'), ".slice") && strstr(name, "-fleet"))
                        remove_if_unused(link_directory, name);
                if (!sub_slice_applies(name) || !sub_slice_is_joined(link_directory, name))
                        continue;
                if (!found(name, userdata) &&
                    fstatat(dirfd(stream), name, &st, AT_SYMLINK_NOFOLLOW) < 0)
                        (void)sub_slice_leave(link_directory, name);
        }
}
