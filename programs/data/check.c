/* SPDX-License-Identifier: Apache-2.0 */

/* Before a start: waits until none of the unit's data is missing. */

#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "programs/data/manager.h"
#include "programs/data/mounts.h"
#include "programs/data/run.h"

enum {
        CHECK_PAUSE_MIN_MS = 500,
        CHECK_PAUSE_MAX_MS = 5000,
        COPY_QUIET_S = 10,        /* a copy counts as complete after this time without a change */
        ATTEMPT_AGAIN_MS = 60000, /* until ExecStartPre= gets another try */
};

static char missing_path[PATH_MAX]; /* for the signal handler */

/* Has a unit that shares the folder started on it? Then what changes there is no copy in progress. */
static bool is_accepted_by_another(const Run *run, const DataItem *item) {
        _cleanup_(directory_closep) DIR *files = opendir(run->arguments.notes_directory);
        _cleanup_(freep) Notes *notes = malloc(sizeof(*notes));
        const struct dirent *file;
        char path[PATH_MAX];

        while (files && notes && (file = readdir(files)))
                if (path_format(path, "%s/%s", run->arguments.notes_directory, file->d_name) == 0 &&
                    notes_read(path, notes) == 0 &&
                    notes_recognize(notes, item->name, &item->folder))
                        return true;
        return false;
}

/* Somebody may be restoring the data. The unit must not start on the first file that arrives. */
static bool awaits_copy(const Run *run, const DataItem *item) {
        int writer;

        if (run->waited_ms == 0 || item->folder.content != FOLDER_FILLED ||
            !notes_find(&run->notes, item->name) ||
            notes_recognize(&run->notes, item->name, &item->folder) ||
            is_accepted_by_another(run, item))
                return false;
        writer = folder_find_writer(item->path);
        if (writer > 0)
                run_tell(
                        run, data_file_missing,
                        "waits for its data: %.500s is being filled by process %d; if it is complete, stop and start the unit",
                        item->name, writer);
        else if (folder_has_changed(item->path, COPY_QUIET_S))
                run_tell(
                        run, data_file_missing,
                        "waits for its data: %.500s is being filled, and has to stay unchanged for %d s",
                        item->name, COPY_QUIET_S);
        else
                return false;
        return true;
}

/* Does the start proceed without this item, for ExecStartPre= to mount it? */
static bool is_left_to_unit(const Run *run, const DataItem *item) {
        return run->unit.has_second_check && notes_miss(&run->notes, item->name, &item->folder) &&
               notes_lack_own_mount(&run->notes, item->name, &item->folder) &&
               (!run->is_refused || run->waited_ms >= ATTEMPT_AGAIN_MS);
}

static void tell_missing(Run *run, const DataItem *item) {
        const Note *note = notes_get(&run->notes, item->name);
        const char *detail = "";

        if (item->is_outdated) {
                run_tell(
                        run, data_file_missing,
                        "waits for its data: %.300s is not mounted, and has only older or unrelated files; mount the disk; or give it up, and start on those files, with: fleetctl data forget %s",
                        item->name, run->unit.name.text);
                return;
        }
        if (note && note->mounter == MOUNTER_START)
                detail =
                        ", and ExecStart= does not run without it (mount the disk in ExecStartPre= instead)";
        else if (run->is_refused)
                detail = " even after the unit's own commands";
        else if (note && note->folder.n_mount_bytes > item->folder.n_mount_bytes)
                detail = ", and no longer mounted (the unit's own commands do not run until it is)";
        run_tell(
                run, data_file_missing,
                "waits for its data: %.500s is %s%s; mount its disk; or stop the unit, restore the data, and start it; or begin empty with: fleetctl data forget %s",
                item->name, item_fault(item), detail, run->unit.name.text);
}

/* Returns whether the start has to wait for this item, after saying why. */
static bool awaits_item(Run *run, const DataItem *item) {
        if (is_left_to_unit(run, item))
                return false;
        if (!notes_miss(&run->notes, item->name, &item->folder) && !run_lacks_disk(run, item))
                return awaits_copy(run, item);
        tell_missing(run, item);
        return true;
}

static void admit_item(Run *run, const DataItem *item) {
        Note *note = notes_get(&run->notes, item->name);

        if (is_left_to_unit(run, item)) {
                attempt_begin(note);
                return;
        }
        /* The disk has been moved to /etc/fstab: it is there before the unit's first start. */
        if (note && note->mounter != MOUNTER_OTHER && !mounts_are_recorded(&run->arguments) &&
            manager_mounts(item->path))
                note->mounter = MOUNTER_OTHER;
        run_note_item(run, item);
}

static int check_round(Run *run) {
        DataUnit *unit = &run->unit;

        /* After a reinstallation only the cluster knows of the data. Any folder may have had it. */
        if (!run->has_notes && run->expected.use != DATA_UNUSED)
                for (size_t i = 0; i < unit->n_items; i++)
                        notes_add(&run->notes, unit->items[i].name, &(Folder){ FOLDER_FILLED });

        run_fail_attempts(run); /* those that a power cut has ended */
        for (size_t i = 0; i < unit->n_items; i++) {
                run_examine(run, &unit->items[i]);
                if (awaits_item(run, &unit->items[i]))
                        return 1;
        }
        for (size_t i = 0; i < unit->n_items; i++)
                admit_item(run, &unit->items[i]);
        mounts_record(&run->arguments, unit);
        return 0;
}

/* The unit's start was cancelled. */
static void on_terminate(int) {
        (void)unlink(missing_path);
        _exit(EXIT_FAILURE);
}

void check_run(Run *run) {
        const DataArguments *arguments = &run->arguments;
        int r, pause_ms = CHECK_PAUSE_MIN_MS;
        char path[PATH_MAX];

        (void)data_file_path(arguments->data_directory, arguments->service, data_file_missing,
                             missing_path);
        run->is_refused = unlink(data_file_path(arguments->data_directory, arguments->service,
                                                data_file_refused, path)) == 0;
        (void)signal(SIGTERM, on_terminate);
        while ((r = run_round(run, check_round)) != 0) {
                if (r < 0)
                        run_tell(
                                run, data_file_missing,
                                "waits for the check of its data, which cannot read the unit's files: %s; see on its machine: journalctl -u fleet",
                                strerror(-r));
                run->waited_ms += (uint64_t)pause_ms;
                (void)poll(NULL, 0, pause_ms);
                if (pause_ms < CHECK_PAUSE_MAX_MS && !run->was_held)
                        pause_ms += CHECK_PAUSE_MIN_MS;
        }
        (void)unlink(missing_path);
}
