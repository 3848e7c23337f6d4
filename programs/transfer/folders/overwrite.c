/* SPDX-License-Identifier: Apache-2.0 */

/* The last resort of a way back to a full disk: the stale copy is updated in place.
 *
 * The failed start may have damaged the data, so the stale copy may be its only good state. The target
 * therefore first sends the files that differ to the source, which has them on its disk before it
 * reports STOPPED. Only then does the stale copy become the staged one. So a half-updated copy is never
 * where a unit would find it, and is removed after a failure like any other.
 *
 * If the source has no room for those files either, as with one large database on two equal disks, it
 * gets only the blocks that differ, as a batch file of rsync's. */

#include <fcntl.h>
#include <inttypes.h>
#include <sys/mount.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "lib/model/machine-name.h"
#include "programs/transfer/job.h"
#include "programs/transfer/wire.h"

#define BATCH_NAME "former.batch"

enum { MB = 1000 * 1000, BLOCK_BYTES = 4096 };

/* The source */

static Path inbox_of(const Place *place) {
        return path_of(INBOX_DIRECTORY "/%zu", place->number);
}

/* Without the mounts below it, which would not get the flags. */
static int mount_restricted(const char *from, const char *to, unsigned long flags, Diag *diag) {
        flags |= MS_REMOUNT | MS_BIND | MS_NOSUID | MS_NODEV | MS_NOEXEC;
        (void)mkdir(to, 0700);
        if (mount(from, to, NULL, MS_BIND, NULL) < 0 || mount(NULL, to, NULL, flags, NULL) < 0)
                return fail_errno(diag, "mount", to);
        return 0;
}

static int open_inbox(Job *job, Place *place, Diag *diag) {
        const Path stage = place_stage_path(place), inbox = inbox_of(place);
        const Path data = path_of("%s.data", inbox.text);
        int r = place_stage(job, place, 0, &(Diag){ 0 });

        /* Most ways back do not need it. */
        if (r < 0 ||
            (folder_examine(stage.text).is_in_memory && !place->item.folder.is_in_memory)) {
                place->is_staged = false;
                return 0;
        }
        if (place->is_file)
                need(file_write(data.text, "", 0, 0600));
        r = mount_restricted(place_source(place).text, data.text, MS_RDONLY, diag);
        return r ?: mount_restricted(stage.text, inbox.text, 0, diag);
}

int overwrite_open_inboxes(Job *job, Diag *diag) {
        int r = mount_restricted(INBOX_DIRECTORY, INBOX_DIRECTORY, 0, diag);

        FOREACH_IN_ARRAY (Place, place, job->places, job->n_places)
                if (r == 0 && place->is_copied)
                        r = open_inbox(job, place, diag);
        if (r == 0 &&
            mount(NULL, INBOX_DIRECTORY, NULL, MS_REMOUNT | MS_BIND | MS_RDONLY, NULL) < 0)
                return fail_errno(diag, "mount", INBOX_DIRECTORY);
        return r;
}

uint64_t overwrite_inbox_bytes(const Job *job, const Place *place) {
        size_t n_sharers = 1;

        FOREACH_IN_ARRAY (const Place, other, job->places, job->n_places)
                n_sharers += other != place && other->is_staged && other->device == place->device;
        return place->is_staged ? disk_spare_bytes(place_stage_path(place).text) / n_sharers : 0;
}

/* The files stay in a folder of root's, since their owners are numbers of the other machine. */
static int keep_inbox(Job *job, const Place *place, Diag *diag) {
        _cleanup_(location_close) Location location = { 0 };
        _cleanup_(fd_closep) int stage = -1;
        const Path tag = place_tag(job, place->number);
        const MachineName name = machine_name(job->identity.machine, job->identity.hostname, false);
        char aside[PATH_MAX];
        bool is_batch;
        const int r = location_open(&location, place->item.path, false, diag);

        location.is_mount_point = false;
        stage = r ?: location_open_stage(&location, tag.text, false, diag);
        if (stage < 0)
                return stage;
        is_batch = faccessat(stage, BATCH_NAME, F_OK, 0) == 0;
        if (!is_batch && renameat(stage, STAGED_NAME, stage, location.name) < 0)
                return errno == ENOENT
                               ? 0
                               : fail_errno(diag, "keep the former files of", location.path);
        if (renameat(location.parent, path_of(TREE_OWN_PREFIX "%s", tag.text).text, location.parent,
                     location_aside(&location, tag.text, aside)) < 0 ||
            syncfs(stage) < 0)
                return fail_errno(diag, "keep the former files of", location.path);
        if (is_batch)
                job_note(
                        job,
                        "For lack of space, the stale copy of %s is not kept. To get it back, apply %s/" BATCH_NAME
                        " on machine %s to a copy of %s there, with: rsync -a --numeric-ids --delete --read-batch=FILE COPY",
                        place->item.name, aside, name.text, location.path);
        else
                job_note(
                        job,
                        "For lack of space, the stale copy of %s is not kept. Its files that differ from the data are on machine %s in %s",
                        place->item.name, name.text, aside);
        return 0;
}

int overwrite_keep_inboxes(Job *job, Diag *diag) {
        int r = 0;

        (void)umount2(INBOX_DIRECTORY, MNT_DETACH);
        (void)rename(INBOX_DIRECTORY, INBOX_DIRECTORY ".closed");
        FOREACH_IN_ARRAY (Place, place, job->places, job->n_places) {
                if (r == 0 && place->is_staged)
                        r = keep_inbox(job, place, diag);
                place->is_staged = false;
        }
        return r;
}

/* The target */

static bool has_stale_copy(const Place *place) {
        return place->stale_use == STALE_OVERWRITTEN && place->item.folder.content == FOLDER_FILLED;
}

/* A full disk has no reserve to respect. */
static uint64_t free_bytes(const Place *place) {
        struct statvfs fs;

        return statvfs(place_stage_path(place).text, &fs) < 0 ? 0
                                                              : (uint64_t)fs.f_bfree * fs.f_frsize;
}

static int check_growth(const Job *job, const Place *place, Diag *diag) {
        const uint64_t needed = places_needed_bytes(job, place->device),
                       available = free_bytes(place);

        if (needed <= available)
                return 0;
        return diag_set(
                diag, -ENOSPC,
                "%s no longer fits on its disk, even in place of the stale copy; free %" PRIu64
                " MB there",
                place->item.name, (needed - available) / MB + 1);
}

/* Runs rsync from the stale copy to the place's number and this suffix in the source's inbox. */
static int send_stale(const Place *place, const char *suffix, Run *run, Diag *diag) {
        const char *slash = place->is_file ? "" : "/";

        words_add(&run->words, "--timeout=0", path_of("%s%s", place_source(place).text, slash).text,
                  path_of("source::" WIRE_INBOX "/%zu%s%s", place->number, suffix, slash).text,
                  NULL);
        return run_program(run, diag);
}

#define RSYNC_CONTENT_FLAGS "--recursive", "--links", "--checksum", RSYNC_EXCLUDE_FLAGS

/* What send_files() takes on the source, where it also makes each folder. */
static int measure_files(Job *job, const Place *place, uint64_t *ret_bytes, Diag *diag) {
        _cleanup_(run_done) Run run = move_rsync(job);
        int r;

        words_add(&run.words, RSYNC_CONTENT_FLAGS, "--dry-run", "--out-format=%i/%l",
                  "--info=name2", NULL);
        r = send_stale(place, ".data", &run, diag);
        *ret_bytes = 0;
        for (char *rest = run.output; r == 0 && rest;) {
                char *length = strsep(&rest, "\n");
                const char *change = strsep(&length, "/");

                if (length && (*change == '<' || place->is_file))
                        *ret_bytes += strtoull(length, NULL, 10) + BLOCK_BYTES;
                else if (length && !begins_with(change, ".f"))
                        *ret_bytes += BLOCK_BYTES;
        }
        return r;
}

/* With the attributes, --compare-dest would also take each file whose time or owner alone differs. So
 * a second run adds them. */
static int send_files(Job *job, const Place *place, Diag *diag) {
        _cleanup_(run_done) Run contents = move_rsync(job), attributes = move_rsync(job);

        words_add(&contents.words, RSYNC_CONTENT_FLAGS, "--sparse", NULL);
        if (!place->is_file)
                need(strlist_addf(&contents.words, "--compare-dest=/%zu.data", place->number));
        words_add(&attributes.words, RSYNC_EXACT_FLAGS, "--no-hard-links", "--existing",
                  "--size-only", NULL);
        return send_stale(place, "/" STAGED_NAME, &contents, diag)
                       ?: send_stale(place, "/" STAGED_NAME, &attributes, diag);
}

/* Its size is not known beforehand, so a limit keeps it from filling either disk. */
static int send_batch(Job *job, const Place *place, uint64_t inbox_bytes, Diag *diag) {
        _cleanup_(run_done) Run write = move_rsync(job), send = move_rsync(job);
        const Path batch = path_of("%s/" BATCH_NAME, place_stage_path(place).text);
        const uint64_t own_bytes = free_bytes(place) / 2;
        int r;

        write.file_max_bytes = MAX(MIN(inbox_bytes, own_bytes), BLOCK_BYTES);
        words_add(&write.words, "--archive", "--numeric-ids", "--checksum", RSYNC_EXCLUDE_FLAGS,
                  path_of("--only-write-batch=%s", batch.text).text, NULL);
        words_add(&send.words, batch.text,
                  path_of("source::" WIRE_INBOX "/%zu/", place->number).text, NULL);
        r = send_stale(place, ".data", &write, diag) ?: run_program(&send, diag);
        (void)unlink(batch.text);
        (void)unlink(path_of("%s.sh", batch.text).text);
        return r;
}

static int send_differing(Job *job, const Place *place, uint64_t inbox_bytes, Diag *diag) {
        uint64_t bytes;
        int r = measure_files(job, place, &bytes, diag);

        if (r == 0)
                r = bytes < inbox_bytes ? send_files(job, place, diag)
                                        : send_batch(job, place, inbox_bytes, diag);
        if (r == -ECHILD)
                return diag_wrap(
                        diag, r,
                        "%s has no room for the changed files, and the other machine cannot take their former versions; make room on either",
                        place->item.name);
        return r;
}

int overwrite_prepare(Job *job, Place *place, const json_t *entry, Diag *diag) {
        const uint64_t bytes = manifest_number(entry, "bytes");
        _cleanup_(tree_done) Tree stale = { 0 };
        int r;

        place->stale_use = STALE_OVERWRITTEN;
        r = place->is_staged ? run_words(NULL, diag, "rm", "-rf", place_copy(place).text, NULL)
                             : place_stage(job, place, 0, diag);
        if (r == 0 && has_stale_copy(place))
                r = place_expose(place, diag)
                            ?: tree_scan(place_source(place).text, NULL, &stale, diag);
        place->needed_bytes = bytes > stale.bytes ? bytes - stale.bytes : 0;
        r = r ?: check_growth(job, place, diag);
        if (r == 0 && has_stale_copy(place))
                r = send_differing(job, place, manifest_number(entry, "wayBack"), diag);
        (void)umount2(place_source(place).text, MNT_DETACH);
        return r;
}

int overwrite_begin(Job *job, Diag *diag) {
        json_t *stage;
        size_t i;
        int r = 0;

        json_array_foreach (job->stages, i, stage) {
                _cleanup_(location_close) Location location = { 0 };
                const Place *place = &job->places[manifest_number(stage, "number")];

                if (r < 0 || !has_stale_copy(place))
                        continue;
                r = places_check_vacant(job, diag) ?: job_check_installable(job, diag);
                r = r ?: location_open(&location, place->item.path, false, diag);
                if (r < 0)
                        return r;
                need(json_object_set_new(stage, "withdrawing", json_true()));
                r = job_save(job, diag)
                            ?: location_withdraw(&location, place_tag(job, place->number).text,
                                                 diag);
                if (r < 0)
                        return r;
                need(json_object_del(stage, "withdrawing"));
                /* A write in place would also change a file's other names. */
                r = job_save(job, diag)
                            ?: run_words(NULL, diag, "find", place_copy(place).text, "-type", "f",
                                         "-links", "+1", "-delete", NULL);
        }
        return r;
}
