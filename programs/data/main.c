/* SPDX-License-Identifier: Apache-2.0 */

/* fleet-data: keeps a unit from starting without its local data. systemd runs it in services of their
 * own (lib/host/systemd/data.c), and it meets fleetd only in the files of lib/host/files/data.h.
 *
 *   check     before a start: wait until no data is missing
 *   prepared  after ExecStartPre=: check what that has mounted (mounts.h)
 *   started   note the folders as the unit creates and fills them, for the first minutes
 *   stopped   note them once more, and forget those that have never had data
 *
 * Each round reads everything again, since a wait can end by a mount, an update or `data forget`. */

#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/file.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "lib/host/files/data.h"
#include "lib/host/host.h"
#include "programs/data/listener.h"
#include "programs/data/manager.h"
#include "programs/data/mounts.h"
#include "programs/data/source.h"

enum {
        CHECK_PAUSE_MIN_MS = 500,
        CHECK_PAUSE_MAX_MS = 5000,
        NOTE_PAUSE_MIN_MS = 250,
        NOTE_PAUSE_MAX_MS = 64000, /* the last pause; each is twice the one before */
        COPY_QUIET_S = 10,         /* a copy counts as complete after this time without a change */
        ATTEMPT_PAUSE_MS = 50,
        ATTEMPT_MAX_MS = 120000,   /* for a running unit to mount its disk */
        ATTEMPT_AGAIN_MS = 60000,  /* until ExecStartPre= gets another try */
        START_SCRIPT_US = 5000000, /* for ExecStart= to create its folders again */
        STOP_WAIT_MS = 5000,       /* for systemd to act on a queued restart */
};

typedef enum Command { COMMAND_CHECK, COMMAND_PREPARED, COMMAND_STARTED, COMMAND_STOPPED } Command;

typedef struct Run {
        DataArguments arguments;
        DataExpectation expected;
        DataUnit unit;
        Notes notes;
        bool has_notes; /* their file could be read */
        char notes_path[PATH_MAX];
        Command command;
        uint64_t waited_ms;
        bool was_held;
        bool is_refused;   /* this start, or for a check the last one, has not mounted the data */
        bool awaits_mount; /* the unit runs, and has yet to do so */
} Run;

/* Returns 1 if another round is needed, 0 if not, or a negative errno. */
typedef int (*Round)(Run *run);

static char missing_path[PATH_MAX]; /* for the signal handler */

/* Writes a message for fleetd, and for the journal if it is new. */
__attribute__((format(printf, 3, 4))) static void tell(const Run *run, const char *suffix,
                                                       const char *format, ...) {
        const DataArguments *arguments = &run->arguments;
        char text[HOST_WHY_MAX_BYTES], path[PATH_MAX];
        va_list args;

        va_start(args, format);
        (void)vsnprintf(text, sizeof(text), format, args);
        va_end(args);
        text_mask(text);
        if (file_has_text(
                    data_file_path(arguments->data_directory, arguments->service, suffix, path),
                    text))
                return;
        (void)fprintf(stderr, "%s: %s\n", arguments->service, text);
        (void)data_file_set(arguments->data_directory, arguments->service, suffix, text);
}

static bool is_held_in(Run *run, const char *directory) {
        _cleanup_(freep) char *why = NULL;
        char path[PATH_MAX];

        if (access(data_hold_path(directory, run->expected.id, path), F_OK) < 0)
                return false;
        (void)file_read(path, HOST_WHY_MAX_BYTES, &why, NULL);
        tell(run, data_file_missing, "%s", why ?: "waits for its data");
        run->was_held = true;
        return true;
}

/* Reads the unit and its notes, runs the round, and writes the notes. Returns as a Round. */
static int run_round(Run *run, Round round) {
        const DataArguments *arguments = &run->arguments;
        char path[PATH_MAX];
        /* "stopped" runs while "started" may still do so. */
        _cleanup_(fd_closep)
                const int lock = open(data_file_path(arguments->data_directory, arguments->service,
                                                     data_file_expected, path),
                                      O_RDONLY | O_CLOEXEC);
        int r, error;

        if (lock >= 0)
                (void)flock(lock, LOCK_EX);
        r = data_expectation_read(arguments->data_directory, arguments->service, &run->expected);
        if (r < 0 || run->expected.id == 0)
                return r;
        /* Before the notes are read, since the holder writes them. */
        if (run->command == COMMAND_CHECK && (is_held_in(run, arguments->data_directory) ||
                                              is_held_in(run, arguments->notes_directory)))
                return 1;
        r = data_unit_read(arguments, &run->unit);
        if (r < 0)
                return r;
        (void)path_format(run->notes_path, "%s/%" PRIu32, arguments->notes_directory,
                          run->expected.id);
        run->has_notes = notes_read(run->notes_path, &run->notes) == 0;

        r = round(run);
        /* A full disk is no reason to keep a unit from data that is there. */
        error = notes_write(run->notes_path, &run->notes);
        if (error < 0)
                (void)fprintf(stderr, "Cannot write %s: %s\n", run->notes_path, strerror(-error));
        return r;
}

/* A folder that the unit has yet to create. The power may fail before that is noted, so the folder
 * above it is noted in its place. That shows whether the disk is the same. */

typedef struct NewFolder {
        char note[PATH_MAX]; /* the name under which the folder above it is noted */
        char path[PATH_MAX];
} NewFolder;

static NewFolder new_folder(const Run *run, const DataItem *item) {
        NewFolder folder;
        const char *rest;

        (void)path_format(folder.note, "%s/..", item->name);
        if (unit_data_kind(item->name, &rest) == DATA_VOLUME)
                (void)path_format(folder.path, "%s/containers/storage/volumes/%s",
                                  run->arguments.state_root, rest);
        else
                (void)path_format(folder.path, "%s", rest);
        return folder;
}

static bool lacks_disk(const Run *run, const DataItem *item) {
        const NewFolder folder = new_folder(run, item);
        const Folder *above = notes_find(&run->notes, folder.note);

        return above && !above->is_in_memory && !notes_find(&run->notes, item->name) &&
               (item->folder.content == FOLDER_MISSING || item->folder.content == FOLDER_EMPTY) &&
               !folder_is_below(folder.path, above);
}

static void note_item(Run *run, const DataItem *item) {
        const NewFolder folder = new_folder(run, item);

        notes_remove(&run->notes, folder.note);
        notes_add(&run->notes, item->name, &item->folder);
        if (item->folder.content == FOLDER_FILLED && item->folder.n_mount_bytes > 0)
                notes_get(&run->notes, item->name)->sample = folder_sample(item->path);
        if (item->folder.content == FOLDER_MISSING && !notes_find(&run->notes, item->name)) {
                const Folder above = folder_above(folder.path);

                notes_add(&run->notes, folder.note, &above);
        }
}

static void examine(Run *run, DataItem *item) {
        data_item_examine(&run->arguments, item);
        mounts_discount(&run->notes, item);
}

static void fail_attempts(Run *run) {
        for (size_t i = 0; i < run->notes.n_items; i++)
                attempt_fail(&run->notes.items[i]);
}

static const char *fault_of(const DataItem *item) {
        if (item->is_outdated)
                return "not mounted";
        return item->folder.content == FOLDER_MISSING ? "missing" : "empty";
}

/* After `destroy`, a unit may start without its data. Returns whether it does. */
static bool starts_without(Run *run, const DataItem *item) {
        if (run->expected.use != DATA_OPTIONAL)
                return false;
        tell(run, data_file_empty,
             "it was started without the data that it had before it was destroyed: %.500s was %s",
             item->name, fault_of(item));
        notes_remove(&run->notes, item->name);
        return true;
}

/* check */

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
                tell(run, data_file_missing,
                     "waits for its data: %.500s is being filled by process %d; if it is complete, stop and start the unit",
                     item->name, writer);
        else if (folder_has_changed(item->path, COPY_QUIET_S))
                tell(run, data_file_missing,
                     "waits for its data: %.500s is being filled, and has to stay unchanged for %d s",
                     item->name, COPY_QUIET_S);
        else
                return false;
        return true;
}

/* Does the start proceed without this item, for the unit to mount it? Only ExecStartPre= is tried again
 * unasked, since that serves no clients. */
static bool is_left_to_unit(Run *run, const DataItem *item) {
        if (!notes_miss(&run->notes, item->name, &item->folder) ||
            !notes_lack_own_mount(&run->notes, item->name, &item->folder))
                return false;
        if (notes_get(&run->notes, item->name)->mounter == MOUNTER_START)
                return !run->is_refused &&
                       !mounts_lack_source(&run->notes, notes_get(&run->notes, item->name));
        return run->unit.has_second_check &&
               (!run->is_refused || run->waited_ms >= ATTEMPT_AGAIN_MS);
}

static void tell_missing(Run *run, const DataItem *item) {
        const Note *note = notes_get(&run->notes, item->name);
        char detail[NOTE_SOURCE_BYTES + 64] = "";

        if (item->is_outdated) {
                tell(run, data_file_missing,
                     "waits for its data: %.300s is not mounted, and has only older or unrelated files; mount the disk; or give it up, and start on those files, with: fleetctl data forget %s",
                     item->name, run->unit.name.text);
                return;
        }
        if (run->is_refused)
                (void)snprintf(detail, sizeof(detail), " even after the unit's own commands");
        else if (note && mounts_lack_source(&run->notes, note))
                (void)snprintf(detail, sizeof(detail), ", and the unit cannot mount it from %s",
                               note->source);
        else if (note && note->folder.n_mount_bytes > item->folder.n_mount_bytes)
                (void)snprintf(
                        detail, sizeof(detail),
                        ", and no longer mounted (the unit's own commands do not run until it is)");
        tell(run, data_file_missing,
             "waits for its data: %.500s is %s%s; mount its disk; or stop the unit, restore the data, and start it; or begin empty with: fleetctl data forget %s",
             item->name, fault_of(item), detail, run->unit.name.text);
}

/* Returns whether the start has to wait for this item, after saying why. */
static bool awaits_item(Run *run, const DataItem *item) {
        if (is_left_to_unit(run, item))
                return false;
        if (!notes_miss(&run->notes, item->name, &item->folder) && !lacks_disk(run, item))
                return awaits_copy(run, item);
        if (starts_without(run, item))
                return false;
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
        note_item(run, item);
}

static int check_round(Run *run) {
        DataUnit *unit = &run->unit;

        /* After a reinstallation only the cluster knows of the data. Any folder may have had it. */
        if (!run->has_notes && run->expected.use != DATA_UNUSED)
                for (size_t i = 0; i < unit->n_items; i++)
                        notes_add(&run->notes, unit->items[i].name, &(Folder){ FOLDER_FILLED });

        fail_attempts(run); /* those that a power cut has ended */
        for (size_t i = 0; i < unit->n_items; i++) {
                examine(run, &unit->items[i]);
                if (awaits_item(run, &unit->items[i]))
                        return 1;
        }
        for (size_t i = 0; i < unit->n_items; i++)
                admit_item(run, &unit->items[i]);
        mounts_record(&run->arguments, unit);
        return 0;
}

/* The unit's start was cancelled. */
static void on_terminate(int number) {
        (void)number;
        (void)unlink(missing_path);
        _exit(EXIT_FAILURE);
}

static void check(Run *run) {
        const DataArguments *arguments = &run->arguments;
        int r, pause_ms = CHECK_PAUSE_MIN_MS;
        char path[PATH_MAX];

        (void)data_file_path(arguments->data_directory, arguments->service, data_file_missing,
                             missing_path);
        run->is_refused = unlink(data_file_path(arguments->data_directory, arguments->service,
                                                data_file_refused, path)) == 0;
        (void)signal(SIGTERM, on_terminate);
        (void)data_file_set(arguments->data_directory, arguments->service, data_file_empty, NULL);
        while ((r = run_round(run, check_round)) != 0) {
                if (r < 0)
                        tell(run, data_file_missing,
                             "waits for the check of its data, which cannot read the unit's files: %s; see on its machine: journalctl -u fleet",
                             strerror(-r));
                run->waited_ms += (uint64_t)pause_ms;
                (void)poll(NULL, 0, pause_ms);
                if (pause_ms < CHECK_PAUSE_MAX_MS && !run->was_held)
                        pause_ms += CHECK_PAUSE_MIN_MS;
        }
        (void)unlink(missing_path);
}

/* prepared, started, stopped */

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
        else if (starts_without(run, item))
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
                const NewFolder folder = new_folder(run, item);

                if (!noted || noted->is_in_memory || notes_unit_mounts(&run->notes, item->name) ||
                    !manager_loses_mount(folder.path))
                        continue;
                tell(run, data_file_boot,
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
                examine(run, item);
                if (!check_mounted(run, item))
                        continue;
                /* This also runs after a start that was cancelled while it waited. */
                if (item->folder.content != FOLDER_MISSING || !lacks_disk(run, item))
                        note_item(run, item);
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
        fail_attempts(run);
        for (size_t i = 0; i < run->unit.n_items; i++) {
                const DataItem *item = &run->unit.items[i];

                if (!lacks_disk(run, item))
                        notes_remove(&run->notes, new_folder(run, item).note);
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

static int run_command(Run *run, const char *word) {
        int r;

        if (streq(word, "check")) {
                run->command = COMMAND_CHECK;
                check(run);
                return 0;
        }
        if (streq(word, "stopped")) {
                run->command = COMMAND_STOPPED;
                return run_round(run, stopped_round);
        }
        run->command = streq(word, "started") ? COMMAND_STARTED : COMMAND_PREPARED;
        r = run->command == COMMAND_STARTED ? started(run) : run_round(run, started_round);
        if (run->is_refused)
                refuse(&run->arguments);
        return r;
}

int main(int argc, char **argv) {
        static Run run; /* too large for the stack */
        int r;

        if (argc != 8 || !STREQ_ANY(argv[1], "check", "prepared", "started", "stopped") ||
            unit_name_check(argv[2], NULL) < 0) {
                (void)fputs(
                        "Usage, by systemd: fleet-data check|prepared|started|stopped SERVICE UNITS-DIR QUADLET-DIR DATA-DIR NOTES-DIR STATE-ROOT\n",
                        stderr);
                return 2;
        }

        run.arguments = (DataArguments){ argv[2], argv[3], argv[4], argv[5], argv[6], argv[7] };
        r = run_command(&run, argv[1]);
        /* The unit was unloaded while it waited: its data has moved, and this start must not happen. */
        if (run.was_held && run.expected.id == 0)
                return 1;
        /* The unit's file is gone if it was unloaded right after its stop. */
        if (r >= 0 || r == -ENOENT)
                return 0;
        (void)fprintf(stderr, "Cannot note the data of %s: %s\n", argv[2], strerror(-r));
        return 1;
}
