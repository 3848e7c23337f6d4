/* SPDX-License-Identifier: Apache-2.0 */

/* After the check: notes the folders that the unit mounts, creates and fills, and cancels a start
 * whose ExecStartPre= has failed to mount the disk. */

#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/text.h"
#include "programs/data/manager.h"
#include "programs/data/mounts.h"
#include "programs/data/run.h"

enum {
        NOTE_PAUSE_MIN_MS = 250,
        NOTE_PAUSE_MAX_MS = 64000, /* the last pause; each is twice the one before */
        STOP_WAIT_MS = 5000,       /* for systemd to act on a queued restart */
};
constexpr uint64_t START_SCRIPT_US = 5000000; /* for ExecStart= to create its folders again */

static bool has_had_data(const Run *run, const DataItem *item) {
        const Folder *noted = notes_find(&run->notes, item->name);

        return noted && noted->content == FOLDER_FILLED;
}

static bool is_attempted(Run *run, const DataItem *item) {
        const Note *note = notes_get(&run->notes, item->name);

        return note && note->attempt_us != 0;
}

/* A unit may empty a folder by removing and creating it. Once ExecStart= runs, a person may have done
 * that instead; so it then counts only early on, and for a folder that was never seen with data. */
static bool is_recreated_by_unit(const Run *run, const Note *note, const DataItem *item) {
        if (item->folder.content != FOLDER_EMPTY || *item->name != '/' ||
            item->folder.n_mount_bytes != note->folder.n_mount_bytes ||
            notes_recognize(&run->notes, item->name, &item->folder))
                return false;
        if (run->command == COMMAND_PREPARED)
                return mounts_is_created(&run->arguments, item, UINT64_MAX);
        return note->folder.content == FOLDER_EMPTY &&
               mounts_is_created(&run->arguments, item, START_SCRIPT_US);
}

/* Returns whether the item may be noted as it is now. */
static bool check_mounted(Run *run, const DataItem *item) {
        Note *note = notes_get(&run->notes, item->name);

        if (!note)
                return true;
        if (note->attempt_us == 0) {
                if (is_recreated_by_unit(run, note, item))
                        note->folder = item->folder;
                if (run->command == COMMAND_STOPPED || !mounts_have_changed(&run->arguments, item))
                        return true;
                /* The check has noted the bare mount point. */
                if (note->folder.content == FOLDER_EMPTY &&
                    note->folder.n_mount_bytes < item->folder.n_mount_bytes) {
                        notes_remove(&run->notes, item->name);
                        return true;
                }
        }
        if (!notes_miss(&run->notes, item->name, &item->folder)) {
                note->attempt_us = 0;
                return true;
        }
        if (run->command != COMMAND_PREPARED)
                return false;
        run->is_refused = true;
        return false;
}

static void note_mounter(Run *run, const DataItem *item) {
        const bool is_prepared = run->command == COMMAND_PREPARED;
        Note *note = notes_get(&run->notes, item->name);

        /* A user's service manager cannot mount anything. */
        if (!note || *item->name != '/' || item->folder.n_mount_bytes == 0 || getuid() != 0 ||
            !notes_recognize(&run->notes, item->name, &item->folder))
                return;
        if (!mounts_are_recorded(&run->arguments)) {
                if (!run->has_notes)
                        note->mounter = manager_find_mounter(run->arguments.service, &run->unit,
                                                             item->path);
        } else if (mounts_have_changed(&run->arguments, item)) {
                if (is_prepared || note->mounter == MOUNTER_OTHER)
                        note->mounter = is_prepared ? MOUNTER_START_PRE : MOUNTER_START;
        } else if (is_prepared && note->mounter == MOUNTER_OTHER && !manager_mounts(item->path))
                note->mounter = MOUNTER_UNKNOWN; /* a script may have found the disk mounted */
}

/* Is there nothing more to note? The files that were noted may be those of a bare mount point. */
static bool is_settled(Run *run, const DataItem *item) {
        return has_had_data(run, item) && !is_attempted(run, item) &&
               (*item->name != '/' || strlen(folder_find_mount(item->name).point) <=
                                              notes_find(&run->notes, item->name)->n_mount_bytes);
}

/* Says now what the unit would wait for after the next boot. */
static void warn_of_boot(Run *run) {
        const DataArguments *arguments = &run->arguments;

        for (size_t i = 0; i < run->unit.n_items; i++) {
                const DataItem *item = &run->unit.items[i];
                const Note *note = notes_get(&run->notes, item->name);
                const NewFolder folder = run_new_folder(run, item);

                if (!note || note->folder.is_in_memory || note->mounter == MOUNTER_START_PRE ||
                    !manager_loses_mount(folder.path))
                        continue;
                run_tell(
                        run, data_file_boot,
                        "its data is on %.300s, which systemd will not mount at the next boot, so it may then wait: add that to /etc/fstab, and run systemctl daemon-reload%s; this warning then ends at the unit's next start",
                        folder_find_mount(folder.path).point,
                        note->mounter == MOUNTER_START
                                ? "; or mount it in ExecStartPre=, since ExecStart= does not run without the data"
                                : "");
                return;
        }
        (void)data_file_set(arguments->data_directory, arguments->service, data_file_boot, NULL);
}

static int started_round(Run *run) {
        bool is_open = false;

        for (size_t i = 0; i < run->unit.n_items; i++) {
                DataItem *item = &run->unit.items[i];

                if (run->command == COMMAND_PREPARED ? *item->name != '/' : is_settled(run, item))
                        continue;
                run_examine(run, item);
                if (!check_mounted(run, item))
                        continue;
                /* This also runs after a start that was cancelled while it waited. */
                if (item->folder.content != FOLDER_MISSING || !run_lacks_disk(run, item))
                        run_note_item(run, item);
                note_mounter(run, item);
                is_open |= item->folder.content == FOLDER_MISSING ||
                           item->folder.content == FOLDER_EMPTY;
        }
        if (run->command != COMMAND_STOPPED && !run->is_refused)
                warn_of_boot(run);
        return !run->is_refused && is_open;
}

static int stopped_round(Run *run) {
        (void)started_round(run);
        run_fail_attempts(run);
        for (size_t i = 0; i < run->unit.n_items; i++) {
                const DataItem *item = &run->unit.items[i];

                if (!run_lacks_disk(run, item))
                        notes_remove(&run->notes, run_new_folder(run, item).note);
                if (!has_had_data(run, item) &&
                    notes_recognize(&run->notes, item->name, &item->folder))
                        notes_remove(&run->notes, item->name);
        }
        return 0;
}

/* Without notes, the unit has started unchecked, and its folders are noted at once. */
static int first_round(Run *run) {
        return run->has_notes ? 1 : started_round(run);
}

static int started(Run *run) {
        int r = run_round(run, first_round), pause_ms = NOTE_PAUSE_MIN_MS;

        while (r > 0 && pause_ms <= NOTE_PAUSE_MAX_MS) {
                (void)poll(NULL, 0, pause_ms);
                pause_ms *= 2;
                r = run_round(run, started_round);
        }
        return r;
}

/* Sends the unit back to the check. Its ExecStart= would follow as soon as "prepared" ends. */
static void refuse(const DataArguments *arguments) {
        (void)fprintf(stderr, "%s has not mounted its data; stopping it\n", arguments->service);
        (void)data_file_set(arguments->data_directory, arguments->service, data_file_refused, "");
        if (!manager_restart(arguments->service))
                (void)data_file_set(arguments->data_directory, arguments->service,
                                    data_file_refused, NULL);
        (void)poll(NULL, 0, STOP_WAIT_MS);
}

int observe_run(Run *run) {
        int r;

        if (run->command == COMMAND_STOPPED)
                return run_round(run, stopped_round);
        r = run->command == COMMAND_STARTED ? started(run) : run_round(run, started_round);
        if (run->is_refused)
                refuse(&run->arguments);
        return r;
}
