/* SPDX-License-Identifier: Apache-2.0 */

/* A copy must lie where the unit will look, also after its next start and after a reboot. So the mounts
 * above and in a place have to be settled before anything is copied. */

#include <fcntl.h>
#include <inttypes.h>
#include <mntent.h>
#include <sys/stat.h>

#include "lib/base/system/state.h"
#include "programs/transfer/job.h"

static bool is_mounted(const char *path) {
        struct statx st;

        return statx(AT_FDCWD, path, 0, 0, &st) == 0 && (st.stx_attributes & STATX_ATTR_MOUNT_ROOT);
}

/* systemd knows a new line only after a reload. */
static bool is_in_fstab(const char *path) {
        FILE *stream = setmntent("/etc/fstab", "re");
        const struct mntent *entry;
        bool is_found = false;

        if (!stream)
                return false;
        while (!is_found && (entry = getmntent(stream)))
                is_found = streq(entry->mnt_dir, path);
        (void)endmntent(stream);
        return is_found;
}

/* Does the machine itself mount this path, by fstab or by a unit that is not fleet's? */
static bool is_configured(const char *path) {
        _cleanup_(freep) char *file = NULL;

        if (is_in_fstab(path))
                return true;
        if (run_show(path, "FragmentPath", &file, NULL) != 0 || !*file)
                return false;
        return !begins_with(file, "/run/") || begins_with(file, "/run/systemd/generator");
}

/* Leaves the path empty instead of "/". */
static void go_up(Path *path) {
        *(strrchr(path->text, '/') ?: path->text) = '\0';
}

static int check_configured_mounted(const char *folder, Diag *diag) {
        for (Path path = path_of("%s", folder); *path.text; go_up(&path))
                if (!is_mounted(path.text) && is_configured(path.text))
                        return diag_set(
                                diag, -ENODEV,
                                "the disk of %s is not mounted; mount it, or remove its line in /etc/fstab or its mount unit",
                                path.text);
        return 0;
}

/* Fails if the unit mounts the place, and has not done so now. Takes `mounter` from the notes, if this
 * machine has any. */
static int check_own_mount(const Job *job, Place *place, Diag *diag) {
        const TransferPart *part = &job->record.parts[place->i_part];
        _cleanup_(freep) Notes *notes = need_pointer(calloc(1, sizeof(*notes)));
        const DataItem *item = &place->item;

        (void)notes_read(path_of("%s/%" PRIu32, state_path(STATE_DATA).text, part->id).text, notes);
        if (!notes_get(notes, item->name))
                return 0;
        place->mounter = notes_get(notes, item->name)->mounter;
        if (notes_lack_own_mount(notes, item->name, &item->folder))
                return diag_set(
                        diag, -ENODEV,
                        "the disk of %s is not mounted; mount it, or start %s if that does so",
                        item->name, part->unit);
        return 0;
}

int mounts_check_source(const Job *job, Place *place, Diag *diag) {
        const char *unit = job->record.parts[place->i_part].unit;
        Path *mount = &place->foreign_mount;
        int r = check_own_mount(job, place, diag);
        const bool is_own = place->mounter >= MOUNTER_START_PRE;

        if (r == 0 && place->item.folder.content != FOLDER_FILLED)
                r = check_configured_mounted(place->item.path, diag);
        if (r < 0)
                return r;
        if (is_own && job_is_source(job))
                return diag_set(
                        diag, -ENODEV,
                        "%s mounts %s itself, which would hide the copy; mount the disk in /etc/fstab instead, then unload and start the unit",
                        unit, place->item.name);
        /* podman decides where a volume is. */
        *mount = path_of("%s", *place->item.name == '/' ? place->item.path : "");
        while (*mount->text && !is_mounted(mount->text))
                go_up(mount);
        if (*mount->text) {
                char real[PATH_MAX];

                if (!realpath(mount->text, real) || (!is_own && is_configured(real)))
                        *mount->text = '\0';
        }
        return 0;
}

/* Such a disk would be set aside with the folder, and cover the new files when it is mounted again. */
static int check_none_inside(const char *table, const char *folder, Diag *diag) {
        FILE *stream = setmntent(table, "re");
        const struct mntent *entry;
        int r = 0;

        if (!stream)
                return 0;
        while (r == 0 && (entry = getmntent(stream))) {
                const Path prefix = path_of("%s/", folder);

                if (begins_with(entry->mnt_dir, prefix.text) && !streq(entry->mnt_dir, prefix.text))
                        r = diag_set(
                                diag, -EXDEV,
                                "%s cannot be replaced, since it contains the mount point %s; unmount that, and remove it from /etc/fstab",
                                folder, entry->mnt_dir);
        }
        (void)endmntent(stream);
        return r;
}

int mounts_check_target(const Job *job, Place *place, const char *foreign_mount, Diag *diag) {
        _cleanup_(location_close) Location location = { 0 };
        int r = 0;

        FOREACH_IN_ARRAY (Place, other, job->places, job->n_places)
                if (r == 0 && (other == place || place_find_outer(job, other)))
                        r = check_own_mount(job, other, diag);
        if (r == 0 && foreign_mount && !is_mounted(foreign_mount) &&
            place->mounter >= MOUNTER_START_PRE)
                return diag_set(
                        diag, -ENODEV,
                        "the unit mounts a disk at %s, which would hide the copy; mount that disk here first",
                        foreign_mount);
        if (r == 0 && foreign_mount && !is_mounted(foreign_mount))
                return diag_set(
                        diag, -ENODEV,
                        "the data comes from a disk at %s, and a later mount there would hide the copy; mount it here first, or if there is none: mount --bind %s %s",
                        foreign_mount, foreign_mount, foreign_mount);
        r = r ?: location_open(&location, place->item.path, true, diag);
        r = r ?: check_configured_mounted(location.path, diag);
        r = r ?: check_none_inside("/proc/self/mounts", location.path, diag);
        return r ?: check_none_inside("/etc/fstab", location.path, diag);
}
