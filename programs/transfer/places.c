/* SPDX-License-Identifier: Apache-2.0 */

#include <fcntl.h>
#include <inttypes.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "lib/base/collections/array.h"
#include "lib/base/system/state.h"
#include "lib/host/files/data.h"
#include "programs/data/mounts.h"
#include "programs/transfer/job.h"
#include "programs/transfer/wire.h"

enum {
        MB = 1000 * 1000,
        /* A copy leaves a twentieth of the disk free, or this much if that is less. */
        RESERVE_MAX_BYTES = 1000 * MB,
        RESERVE_DIVISOR = 20,
};

static const DataArguments arguments = { .state_root = "/var/lib" };

Path place_source(const Place *place) {
        return path_of(SOURCE_DIRECTORY "/%zu", place->number);
}

Path place_remote(const Place *place) {
        return path_of("source::" WIRE_MODULE "/%zu", place->number);
}

Path place_stage_path(const Place *place) {
        return path_of(WORK_DIRECTORY "/stage/%zu", place->number);
}

Path place_copy(const Place *place) {
        return path_of("%s/" STAGED_NAME, place_stage_path(place).text);
}

Path place_tag(const Job *job, size_t number) {
        return path_of("%s-%zu", job->id, number);
}

int place_mount(const char *from, const char *to, Diag *diag) {
        Path parent = path_of("%s", to);
        struct stat st;

        for (char *slash = parent.text; (slash = strchr(slash + 1, '/')); *slash = '/') {
                *slash = '\0';
                (void)mkdir(parent.text, 0755);
        }
        if (stat(from, &st) < 0)
                return fail_errno(diag, "open", from);
        if (!S_ISDIR(st.st_mode) && !S_ISREG(st.st_mode))
                return diag_set(diag, -EINVAL, "it is neither a folder nor a file");
        (void)umount2(to, MNT_DETACH);
        (void)(S_ISDIR(st.st_mode) ? mkdir(to, 0700) : mknod(to, S_IFREG | 0600, 0));
        return mount(from, to, NULL, MS_BIND | MS_REC, NULL) < 0 ? fail_errno(diag, "mount", to)
                                                                 : 0;
}

/* Listing */

/* For a .volume file, `ret_volume` gets podman's name, which the caller frees. */
static int add_items(DataUnit *items, const UnitFile *file, const char *name, char **ret_volume,
                     Diag *diag) {
        _cleanup_(unit_done) Unit volume = { 0 };
        const char *rest;
        int r;

        if (unit_data_kind(name, &rest) == DATA_VOLUME && quadlet_kind(rest) == QUADLET_VOLUME) {
                r = unit_fetch(rest, &volume, diag)
                            ?: unit_data_resolve_volume(volume.options, rest, ret_volume);
                return r ?: data_unit_add_volume(items, volume.options, rest);
        }
        r = data_unit_add(&arguments, items, file, name);
        if (r == 0 && items->n_items == 0)
                return diag_set(
                        diag, -EINVAL,
                        "cannot tell where %s is; write it in the unit without variables, patterns and specifiers other than those of the unit's name",
                        name);
        return r;
}

static Place *find_or_add(Job *job, size_t i_part, const DataItem *item) {
        FOREACH_IN_ARRAY (Place, place, job->places, job->n_places)
                if (streq(place->item.name, item->name))
                        return place;
        need(ARRAY_RESERVE(job->places, job->n_places + 1));
        job->places[job->n_places] = (Place){ *item, job->n_places, i_part };
        data_item_examine(&arguments, &job->places[job->n_places].item);
        return &job->places[job->n_places++];
}

static int add_place(Job *job, size_t i_part, const char *name, Diag *diag) {
        _cleanup_(freep) DataUnit *items = need_pointer(calloc(1, sizeof(*items)));
        _cleanup_(freep) char *volume = NULL;
        const int r = add_items(items, job->units[i_part].options, name, &volume, diag);
        const char *own;
        Place *place;

        if (r < 0 || items->n_items == 0)
                return r;
        place = find_or_add(job, i_part, &items->items[0]);
        if (unit_data_kind(place->item.name, &own) == DATA_VOLUME)
                need(strlist_add_once(&place->volume_names, own));
        else if (volume)
                need(strlist_add_once(&place->volume_names, volume));
        return 0;
}

static int enter_work_directory(Diag *diag) {
        (void)mkdir(WORK_DIRECTORY, 0700);
        if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) < 0 ||
            mount("tmpfs", WORK_DIRECTORY, "tmpfs", 0, "mode=0700") < 0 ||
            mkdir(SOURCE_DIRECTORY, 0700) < 0)
                return fail_errno(diag, "mount", WORK_DIRECTORY);
        return 0;
}

static int read_data(Job *job, Diag *diag) {
        data_list_done(&job->data);
        return daemon_get("data", &data_list_schema, &job->data, API_RETRY_US, diag);
}

int places_list(Job *job, Diag *diag) {
        int r = read_data(job, diag);

        if (transfer_only_reads(&job->record))
                return r;
        for (size_t i = 0; r == 0 && i < job->record.n_parts; i++) {
                const TransferPart *part = &job->record.parts[i];

                r = unit_fetch(part->unit, &job->units[i], diag);
                if (r == 0 && (part->names.n_items == 0 || part->names.n_items >= DATA_NAMES_MAX))
                        r = diag_set(
                                diag, -EINVAL,
                                "%s must name 1 to %d folders or volumes, by StateDirectory=, Volume= or DataPath=",
                                part->unit, DATA_NAMES_MAX - 1);
                for (size_t k = 0; r == 0 && k < part->names.n_items; k++)
                        r = add_place(job, i, part->names.items[k], diag);
        }
        return r ?: enter_work_directory(diag);
}

/* At the source */

static int check_present(const Job *job, const Place *place, Diag *diag) {
        const TransferPart *part = &job->record.parts[place->i_part];
        const DataRecord *record = data_list_find(&job->data, part->unit);
        _cleanup_(freep) Notes *notes = need_pointer(calloc(1, sizeof(*notes)));
        const StatePath directory = state_path(STATE_DATA);
        DataItem copy = place->item, *item = &copy;
        char path[PATH_MAX];

        if (access(data_hold_path(directory.text, part->id, path), F_OK) == 0)
                return diag_set(diag, -ENODATA, "its copy of the data of %s is stale", part->unit);
        if (notes_read(path_of("%s/%" PRIu32, directory.text, part->id).text, notes) < 0 &&
            record && record->use != DATA_UNUSED)
                notes_add(notes, item->name, &(Folder){ FOLDER_FILLED });
        mounts_discount(notes, item);
        if (notes_miss(notes, item->name, &item->folder))
                return diag_set(
                        diag, -ENODATA,
                        "the data in %s is missing; mount it, or run: fleetctl data restore %s",
                        item->name, part->unit);
        if (item->folder.content == FOLDER_UNCHECKED)
                return diag_set(
                        diag, -ENODATA,
                        "%s is no folder or file that root can read, so it cannot be copied",
                        item->name);
        return 0;
}

const Place *place_find_outer(const Job *job, const Place *place) {
        FOREACH_IN_ARRAY (const Place, other, job->places, job->n_places)
                if (begins_with(place->item.name, path_of("%s/", other->item.name).text))
                        return other;
        return NULL;
}

/* The copy of the outer place would have only a link, and not the data behind it. */
static int check_inner(const Place *place, const Place *outer, Diag *diag) {
        char inner_path[PATH_MAX], outer_path[PATH_MAX];

        if (!realpath(place->item.path, inner_path) || !realpath(outer->item.path, outer_path) ||
            begins_with(inner_path, path_of("%s/", outer_path).text))
                return 0;
        return diag_set(diag, -ELOOP,
                        "%s is a link that leads out of %s; name the real folder in the unit",
                        place->item.name, outer->item.name);
}

int place_expose(Place *place, Diag *diag) {
        _cleanup_(location_close) Location location = { 0 };
        _cleanup_(fd_closep) int fd = -1;
        struct stat st;
        int r = location_open(&location, place->item.path, false, diag);

        if (r < 0)
                return r;
        fd = openat(location.parent, location.name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
        if (fd < 0 || fstat(fd, &st) < 0)
                return fail_errno(diag, "open", place->item.path);
        place->is_file = S_ISREG(st.st_mode);
        place->is_copied = true;
        r = place_mount(path_of("/proc/self/fd/%d", fd).text, place_source(place).text, diag);
        if (r < 0)
                return diag_wrap(diag, r, "%s", place->item.name);
        return 0;
}

int places_expose(Job *job, Diag *diag) {
        FOREACH_IN_ARRAY (Place, place, job->places, job->n_places) {
                const Place *outer = place_find_outer(job, place);
                int r = mounts_check_source(job, place, diag) ?: check_present(job, place, diag);

                if (r == 0 && place->item.folder.content != FOLDER_MISSING)
                        r = outer ? check_inner(place, outer, diag) : place_expose(place, diag);
                if (r < 0)
                        return r;
                if (place->is_copied)
                        place->volumes = place_describe_volumes(job, place);
        }
        return 0;
}

int places_scan_first(Job *job, Diag *diag) {
        int r = 0;

        FOREACH_IN_ARRAY (Place, place, job->places, job->n_places)
                if (r == 0 && place->is_copied)
                        r = tree_scan_first(place_source(place).text, &place->first, diag);
        return r;
}

/* The unit may have replaced the folder or file itself, which the earlier mount would not show. */
static int scan_last(const Job *job, Place *place, Diag *diag) {
        const bool was_filled = place->item.folder.content == FOLDER_FILLED;

        if (place_find_outer(job, place))
                return 0;
        if (!place->is_copied) {
                data_item_examine(&arguments, &place->item);
                if (place->item.folder.content != FOLDER_MISSING)
                        return diag_set(diag, -EAGAIN, "%s was created meanwhile; try again",
                                        place->item.name);
                return 0;
        }
        if (was_filled && folder_examine(place->item.path).content != FOLDER_FILLED &&
            folder_examine(place_source(place).text).content == FOLDER_FILLED)
                return diag_set(diag, -ENODATA, "%s was unmounted or removed meanwhile",
                                place->item.name);
        return place_expose(place, diag)
                       ?: tree_scan(place_source(place).text, &place->first, &place->last, diag);
}

int places_scan_last(Job *job, Diag *diag) {
        int r = 0;

        FOREACH_IN_ARRAY (Place, place, job->places, job->n_places)
                r = r ?: scan_last(job, place, diag);
        return r;
}

int places_check_unchanged(const Job *job, Diag *diag) {
        FOREACH_IN_ARRAY (const Place, place, job->places, job->n_places) {
                _cleanup_(tree_done) Tree now = { 0 };
                const int r = place->is_copied
                                      ? tree_scan(place_source(place).text, NULL, &now, diag)
                                      : 0;

                if (r < 0)
                        return r;
                if (now.digest != place->last.digest)
                        return diag_set(
                                diag, -EBUSY,
                                "%s has changed while the unit did not run, so the copy may be inconsistent; give each unit that writes there the same DataPath=%s",
                                place->item.name,
                                job->record.verb == TRANSFER_BACKUP ? ", or use BackupCommand="
                                                                    : "");
        }
        return 0;
}

/* In a container, the numbers of owners mean what its image says. */
int places_describe(const Job *job, const char *path, Diag *diag) {
        json_auto_t *manifest = json_object();

        FOREACH_IN_ARRAY (const Place, place, job->places, job->n_places) {
                const Tree *tree = place->last.digest != 0 ? &place->last : &place->first;
                const bool is_service = quadlet_kind(job->record.parts[place->i_part].unit) ==
                                        QUADLET_NONE;

                if (place->is_copied)
                        need(json_object_set_new(
                                manifest, place->item.name,
                                json_pack("{s:I,s:b,s:I,s:I,s:b,s:o*,s:s*,s:O*,s:i,s:o,s:o*}",
                                          "number", (json_int_t)place->number, "file",
                                          place->is_file, "bytes", (json_int_t)tree->bytes,
                                          "holeBytes", (json_int_t)tree->hole_bytes, "changedHoles",
                                          tree->has_changed_holes, "owners",
                                          is_service ? tree_name_owners(tree) : NULL, "mount",
                                          *place->foreign_mount.text ? place->foreign_mount.text
                                                                     : NULL,
                                          "volumes", place->volumes, "mounter", (int)place->mounter,
                                          "parents", parents_describe(place), "wayBack",
                                          job->is_way_back
                                                  ? json_integer((json_int_t)overwrite_inbox_bytes(
                                                            job, place))
                                                  : NULL)));
        }
        return json_dump_file(manifest, path, JSON_INDENT(2)) < 0 ? fail_errno(diag, "write", path)
                                                                  : 0;
}

uint64_t manifest_number(const json_t *entry, const char *key) {
        return (uint64_t)json_integer_value(json_object_get(entry, key));
}

/* Staging */

/* Negative if the disk has less than its reserve. */
static int64_t bytes_above_reserve(const char *folder) {
        uint64_t reserve, available;
        struct statvfs fs;

        if (statvfs(folder, &fs) < 0)
                return 0;
        if (fs.f_files > 0 && fs.f_favail < fs.f_files / 100)
                return 0;
        reserve = MIN((uint64_t)fs.f_blocks * fs.f_frsize / RESERVE_DIVISOR, RESERVE_MAX_BYTES);
        available = (uint64_t)fs.f_bavail * fs.f_frsize;
        return (int64_t)available - (int64_t)reserve;
}

uint64_t disk_spare_bytes(const char *folder) {
        const int64_t bytes = bytes_above_reserve(folder);

        return bytes > 0 ? (uint64_t)bytes : 0;
}

static uint64_t spare_bytes(const Place *place) {
        return disk_spare_bytes(place_stage_path(place).text);
}

static bool keeps_reserve(const Job *job, dev_t device) {
        FOREACH_IN_ARRAY (const Place, place, job->places, job->n_places)
                if (place->stale_use == STALE_OVERWRITTEN && place->device == device)
                        return false;
        return true;
}

int places_check_space(void *userdata, Diag *diag) {
        const Job *job = userdata;

        FOREACH_IN_ARRAY (const Place, place, job->places, job->n_places)
                if (place->is_staged && spare_bytes(place) == 0 &&
                    keeps_reserve(job, place->device))
                        return diag_set(diag, -ENOSPC,
                                        "the disk of %s is nearly full; make room there",
                                        place->item.name);
        return 0;
}

static int check_fit(const Job *job, const Place *place, const char *folder, uint64_t needed,
                     Diag *diag) {
        const int64_t spare = bytes_above_reserve(folder);

        if ((int64_t)needed < spare || place->stale_use == STALE_OVERWRITTEN)
                return 0;
        return diag_set(diag, -ENOSPC,
                        "the disk of %s has %" PRId64 " MB to spare, and the copy needs %" PRIu64
                        " MB; free %" PRIu64 " MB there%s",
                        place->item.name, MAX(spare, 0) / MB, needed / MB + 1,
                        (needed - (uint64_t)spare) / MB + 1,
                        job->record.verb == TRANSFER_BACKUP ? ", or use BackupCommand=" : "");
}

uint64_t places_needed_bytes(const Job *job, dev_t device) {
        uint64_t needed = 0;

        FOREACH_IN_ARRAY (const Place, place, job->places, job->n_places)
                if (place->is_staged && place->device == device)
                        needed += place->needed_bytes;
        return needed;
}

int place_check_room(const Job *job, const Place *place, Diag *diag) {
        return check_fit(job, place, place_stage_path(place).text,
                         places_needed_bytes(job, place->device), diag);
}

/* No unit may run while fleet has a folder inside its own. A restore discards what it would write
 * meanwhile anyway. */
static int vacate_mount_point(Job *job, const Place *place, uint64_t bytes, Diag *diag) {
        _cleanup_(location_close) Location now = { 0 };
        int r = check_fit(job, place, place->item.path, bytes, diag);

        if (r < 0)
                return r;
        if (access(place->item.path, W_OK) < 0 && errno == EROFS)
                return diag_set(diag, -EROFS, "%s is mounted read-only; mount it for writing",
                                place->item.path);
        r = services_stop_durably(job, diag) ?: location_open(&now, place->item.path, false, diag);
        if (r == 0 && !now.is_mount_point)
                return diag_set(
                        diag, -ENODEV,
                        "%s was unmounted; its disk must stay mounted while the unit is stopped",
                        now.path);
        return r;
}

int place_stage(Job *job, Place *place, uint64_t bytes, Diag *diag) {
        _cleanup_(location_close) Location location = { 0 };
        _cleanup_(fd_closep) int fd = -1;
        struct stat st;
        int r = location_open(&location, place->item.path, true, diag);

        if (r < 0)
                return r;
        /* A copy at the source is never installed, so it can stay out of the unit's sight. */
        location.is_mount_point &= transfer_switches(&job->record) && !job_is_source(job);
        r = location.is_mount_point ? vacate_mount_point(job, place, bytes, diag) : 0;
        if (r < 0)
                return r;
        need(json_array_append_new(
                job->stages, json_pack("{s:I,s:s,s:b}", "number", (json_int_t)place->number, "path",
                                       location.path, "inside", location.is_mount_point)));
        fd = job_save(job, diag)
                     ?: location_open_stage(&location, place_tag(job, place->number).text, true,
                                            diag);
        if (fd < 0)
                return fd;
        r = place_mount(path_of("/proc/self/fd/%d", fd).text, place_stage_path(place).text, diag);
        if (r < 0)
                return r;
        place->is_staged = true;
        place->needed_bytes = bytes;
        place->device = fstat(fd, &st) == 0 ? st.st_dev : 0;
        job->news.total_bytes += bytes;
        r = place_check_room(job, place, diag);
        if (r == 0 && location.is_mount_point && job->record.verb == TRANSFER_MOVE &&
            place->stale_use == STALE_SET_ASIDE)
                former_copy_early(&location, place_tag(job, place->number).text);
        return r;
}

static int admit(Job *job, Place *place, const json_t *entry, Diag *diag) {
        DataItem *item = &place->item;
        int r = tree_map_owners(NULL, json_object_get(entry, "owners"), diag)
                        ?: place_create_volumes(job, place, entry, diag);

        if (r == 0 && !*item->path)
                data_item_examine(&arguments, item);
        r = r ?: place_check_volumes(job, place, entry, PASS_EARLY, diag);
        if (r < 0)
                return r;
        if (!*item->path || item->folder.content == FOLDER_UNCHECKED)
                return diag_set(diag, -EINVAL, "%s is no folder or file that root can replace",
                                item->name);
        place->mounter = (Mounter)MIN(manifest_number(entry, "mounter"), MOUNTER_START);
        r = parents_create(place, json_object_get(entry, "parents"), diag);
        r = r
                    ?: mounts_check_target(job, place,
                                           json_string_value(json_object_get(entry, "mount")),
                                           diag);
        if (r < 0)
                return r;
        place->is_file = json_is_true(json_object_get(entry, "file"));
        FOREACH_IN_ARRAY (const Place, other, job->places, job->n_places)
                need(json_object_set_new(
                        job->names, other->item.name,
                        json_pack("{s:s,s:i}", "path", other->item.path, "mounter",
                                  (int)(place_find_outer(job, other) ?: other)->mounter)));
        return 0;
}

int place_prepare(Job *job, Place *place, const json_t *entry, uint64_t bytes, Diag *diag) {
        return admit(job, place, entry, diag) ?: place_stage(job, place, bytes, diag);
}

/* Times and owners do not count, since even a start that fails changes them. */
int place_reuse(Job *job, Place *place, const json_t *entry, const char *from, Run *run,
                Diag *diag) {
        const char *slash = json_is_true(json_object_get(entry, "file")) ? "" : "/";
        int r = admit(job, place, entry, diag);

        if (r < 0 || place->item.folder.content != FOLDER_FILLED)
                return r;
        words_add(&run->words, RSYNC_EXACT_FLAGS, "--dry-run", "--checksum", "--itemize-changes",
                  "--timeout=0", "--no-times", "--no-owner", "--no-group",
                  "--filter=-x trusted.fleet.*", "--filter=-x security.selinux",
                  "--filter=-x system.*", path_of("%s%s", from, slash).text,
                  path_of("%s%s", place_source(place).text, slash).text, NULL);
        r = place_expose(place, diag) ?: run_program(run, diag);
        if (r == 0 && !*run->output)
                place->stale_use = STALE_REUSED;
        (void)umount2(place_source(place).text, MNT_DETACH);
        return r == -ECHILD ? 0 : r;
}

int places_check_vacant(Job *job, Diag *diag) {
        const int r = read_data(job, diag);
        const DataRecord *other = transfer_find_obstacle(&job->record, &job->data);

        return other ? diag_set(diag, -EEXIST, "%s has its data in the same place there",
                                other->unit)
                     : r;
}

int places_sync(const Job *job, Diag *diag) {
        FOREACH_IN_ARRAY (const Place, place, job->places, job->n_places) {
                _cleanup_(fd_closep) const int fd = open(place_copy(place).text,
                                                         O_RDONLY | O_NOFOLLOW | O_CLOEXEC);

                if (place->is_staged && (fd < 0 || syncfs(fd) < 0))
                        return fail_errno(diag, "write the copy of", place->item.name);
        }
        return 0;
}

/* The source reads the list. A receiver would compare each file with all of its lines. */
static int name_paths(const Place *place, StrList *words, Diag *diag) {
        const Path path = path_of("%s.paths", place_source(place).text);
        FILE *file = fopen(path.text, "we");
        bool is_written = true;

        if (!file)
                return fail_errno(diag, "write", path.text);
        FOREACH_IN_ARRAY (char *, name, place->last.paths.items, place->last.paths.n_items)
                is_written &= fwrite(*name, strlen(*name) + 1, 1, file) == 1;
        if (fclose(file) != 0 || !is_written)
                return fail_errno(diag, "write", path.text);
        strlist_remove(words, "--delete");
        words_add(words, "--force", "--from0",
                  path_of("--files-from=:/%zu.paths", place->number).text, NULL);
        return 0;
}

int place_rsync(const Place *place, const char *from, Pass pass, Run *run, Diag *diag) {
        const char *slash = place->is_file ? "" : "/";
        int r;

        words_add(&run->words, RSYNC_EXACT_FLAGS, NULL);
        if (place->last.paths.n_items > 0) {
                r = name_paths(place, &run->words, diag);
                if (r < 0)
                        return r;
        }
        /* With --sparse, rsync writes in small pieces, which would lengthen the pause. */
        if (pass == PASS_EARLY || place->last.has_changed_holes ||
            place->stale_use != STALE_SET_ASIDE)
                words_add(&run->words, "--sparse", NULL);
        if (place->stale_use != STALE_SET_ASIDE)
                words_add(&run->words, "--checksum", "--timeout=0", NULL);
        if (place->stale_use == STALE_OVERWRITTEN)
                words_add(&run->words, "--delete-before", NULL);
        if (pass == PASS_LAST && place->stale_use != STALE_LINKED)
                words_add(&run->words, "--inplace", NULL);
        words_add(&run->words, path_of("%s%s", from, slash).text,
                  path_of("%s%s", place_copy(place).text, slash).text, NULL);
        r = run_program(run, diag);
        if (r == -ECHILD && pass == PASS_EARLY &&
            (run->status == RSYNC_PARTIAL || run->status == RSYNC_VANISHED))
                return 0;
        return r == -ECHILD ? diag_wrap(diag, r, "cannot copy %s", place->item.name) : r;
}
