/* SPDX-License-Identifier: Apache-2.0 */

/* After the check: notes the folders that the unit mounts, creates and fills, and stops a unit that
 * has failed to mount its disk. */

#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/text.h"
#include "programs/data/listener.h"
#include "programs/data/manager.h"
#include "programs/data/mounts.h"
#include "programs/data/run.h"
#include "programs/data/source.h"

enum {
        NOTE_PAUSE_MIN_MS = 250,
        NOTE_PAUSE_MAX_MS = 64000, /* the last pause; each is twice the one before */
        ATTEMPT_PAUSE_MS = 50,
        ATTEMPT_MAX_MS = 120000,   /* for a running unit to mount its disk */
        START_SCRIPT_US = 5000000, /* for ExecStart= to create its folders again */
        STOP_WAIT_MS = 5000,       /* for systemd to act on a queued restart */
};

static bool has_had_data(const Run *run, const DataItem *item) {
        const Folder *noted = notes_find(&run->notes, item->name);

        return noted && noted->content == FOLDER_FILLED;
}

static bool is_attempted(Run *run, const DataItem *item) {
        const Note *note = notes_get(&run->notes, item->name);

        return note && note->attempt_us != 0;
}

/* A socket from systemd listens before the unit has done anything. The mount is looked at last, since
 * the unit may have made it, and begun to listen, since the item was examined. */
static bool serves_without(const Run *run, const DataItem *item) {
        return service_listens(run->arguments.service) &&
               !manager_is_triggered(run->arguments.service) &&
               folder_find_mount(item->path).id == item->folder.mount_id;
}

/* The data is not there. Is it too late for the unit to mount it? */
static bool has_had_its_turn(Run *run, const Note *note, const DataItem *item) {
        if (run->command == COMMAND_STOPPED)
                return false;
        if (note->mounter != MOUNTER_START)
                return run->command == COMMAND_PREPARED;
        if (!notes_lack_own_mount(&run->notes, item->name, &item->folder) ||
            attempt_has_written(note, item) || serves_without(run, item))
                return true;
        return run->waited_ms > 0 && run->waited_ms % ATTEMPT_MAX_MS == 0 &&
               !manager_is_activating(run->arguments.service);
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
        if (!has_had_its_turn(run, note, item))
                run->awaits_mount |= note->mounter == MOUNTER_START;
        else if (run_starts_without(run, item))
                return true;
        else
                run->is_refused = true;
        return false;
}

static void note_mounter(Run *run, const DataItem *item) {
        const bool is_prepared = run->command == COMMAND_PREPARED;
        Note *note = notes_get(&run->notes, item->name);
        const bool was_seen_mounting = note && note->mounter == MOUNTER_START &&
                                       note->folder.seen_us < mounts_recorded_us(&run->arguments);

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
        /* At a later start, a device that the unit has unlocked would seem to exist without it. */
        if (note->mounter == MOUNTER_START && !*note->source && !was_seen_mounting)
                source_find(item, mounts_recorded_us(&run->arguments), note->source);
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
                const Folder *noted = notes_find(&run->notes, item->name);
                const NewFolder folder = run_new_folder(run, item);

                if (!noted || noted->is_in_memory || notes_unit_mounts(&run->notes, item->name) ||
                    !manager_loses_mount(folder.path))
                        continue;
                run_tell(
                        run, data_file_boot,
                        "its data is on %.300s, which systemd will not mount at the next boot, so it may then wait: add that to /etc/fstab, and run systemctl daemon-reload; this warning then ends at the unit's next start",
                        folder_find_mount(folder.path).point);
                return;
        }
        (void)data_file_set(arguments->data_directory, arguments->service, data_file_boot, NULL);
}

static int started_round(Run *run) {
        bool is_open = false;

        run->awaits_mount = false;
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
        if (run->command == COMMAND_STARTED && !run->is_refused && !run->awaits_mount)
                warn_of_boot(run);
        return !run->is_refused && (is_open || run->awaits_mount);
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

/* Only looks for an attempt, which has to be followed from its first moment. */
static int first_round(Run *run) {
        for (size_t i = 0; i < run->unit.n_items; i++)
                run->awaits_mount |= is_attempted(run, &run->unit.items[i]);
        return run->has_notes ? 1 : started_round(run);
}

static int started(Run *run) {
        int r = run_round(run, first_round), pause_ms = NOTE_PAUSE_MIN_MS;

        while (r > 0 && pause_ms <= NOTE_PAUSE_MAX_MS) {
                (void)poll(NULL, 0, run->awaits_mount ? ATTEMPT_PAUSE_MS : pause_ms);
                if (run->awaits_mount)
                        run->waited_ms += ATTEMPT_PAUSE_MS;
                else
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
