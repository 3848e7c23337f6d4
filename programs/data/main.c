/* SPDX-License-Identifier: Apache-2.0 */

/* fleet-data: keeps a unit from starting without its local data. systemd runs it in services of their
 * own (lib/host/systemd/data.c), and it meets fleetd only in the files of lib/host/files/data.h.
 *
 *   check     before a start: wait until no data is missing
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
#include "programs/data/unit.h"

enum {
        CHECK_PAUSE_MIN_MS = 500,
        CHECK_PAUSE_MAX_MS = 5000,
        NOTE_PAUSE_MIN_MS = 250,
        NOTE_PAUSE_MAX_MS = 64000, /* the last pause; each is twice the one before */
        COPY_QUIET_S = 10,         /* a copy counts as complete after this time without a change */
};

typedef struct Run {
        DataArguments arguments;
        DataExpectation expected;
        DataUnit unit;
        Notes notes;
        bool has_notes; /* their file could be read */
        char notes_path[PATH_MAX];
        bool is_check;
        bool has_waited;
        bool was_held;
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
        if (run->is_check && (is_held_in(run, arguments->data_directory) ||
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
        if (item->folder.content == FOLDER_MISSING && !notes_find(&run->notes, item->name)) {
                const Folder above = folder_above(folder.path);

                notes_add(&run->notes, folder.note, &above);
        }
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

        if (!run->has_waited || item->folder.content != FOLDER_FILLED ||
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

/* Returns whether the start has to wait for this item, after saying why. */
static bool awaits_item(Run *run, const DataItem *item) {
        const char *fault = item->folder.content == FOLDER_MISSING ? "missing" : "empty";

        if (notes_miss(&run->notes, item->name, &item->folder) || lacks_disk(run, item)) {
                if (run->expected.use != DATA_OPTIONAL) {
                        tell(run, data_file_missing,
                             "waits for its data: %.500s is %s; mount or restore it, or begin empty with: fleetctl data forget %s",
                             item->name, fault, run->unit.name.text);
                        return true;
                }
                tell(run, data_file_empty,
                     "it was started without the data that it had before it was destroyed: %.500s was %s",
                     item->name, fault);
                notes_remove(&run->notes, item->name);
        }
        return awaits_copy(run, item);
}

static int check_round(Run *run) {
        DataUnit *unit = &run->unit;

        /* After a reinstallation only the cluster knows of the data. Any folder may have had it. */
        if (!run->has_notes && run->expected.use != DATA_UNUSED)
                for (size_t i = 0; i < unit->n_items; i++)
                        notes_add(&run->notes, unit->items[i].name, &(Folder){ FOLDER_FILLED });

        for (size_t i = 0; i < unit->n_items; i++) {
                data_item_examine(&run->arguments, &unit->items[i]);
                if (awaits_item(run, &unit->items[i]))
                        return 1;
        }
        for (size_t i = 0; i < unit->n_items; i++)
                note_item(run, &unit->items[i]);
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

        (void)data_file_path(arguments->data_directory, arguments->service, data_file_missing,
                             missing_path);
        run->is_check = true;
        (void)signal(SIGTERM, on_terminate);
        (void)data_file_set(arguments->data_directory, arguments->service, data_file_empty, NULL);
        while ((r = run_round(run, check_round)) != 0) {
                if (r < 0)
                        tell(run, data_file_missing,
                             "waits for the check of its data, which cannot read the unit's files: %s; see on its machine: journalctl -u fleet",
                             strerror(-r));
                run->has_waited = true;
                (void)poll(NULL, 0, pause_ms);
                if (pause_ms < CHECK_PAUSE_MAX_MS && !run->was_held)
                        pause_ms += CHECK_PAUSE_MIN_MS;
        }
        (void)unlink(missing_path);
}

/* started, stopped */

static bool has_had_data(const Run *run, const DataItem *item) {
        const Folder *noted = notes_find(&run->notes, item->name);

        return noted && noted->content == FOLDER_FILLED;
}

static int started_round(Run *run) {
        bool is_open = false;

        for (size_t i = 0; i < run->unit.n_items; i++) {
                DataItem *item = &run->unit.items[i];

                if (has_had_data(run, item))
                        continue;
                data_item_examine(&run->arguments, item);
                /* This also runs after a start that was cancelled while it waited. */
                if (item->folder.content != FOLDER_MISSING || !lacks_disk(run, item))
                        note_item(run, item);
                is_open |= item->folder.content == FOLDER_MISSING ||
                           item->folder.content == FOLDER_EMPTY;
        }
        return is_open;
}

static int stopped_round(Run *run) {
        (void)started_round(run);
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

static int started(Run *run) {
        int r = 1;

        for (int pause_ms = NOTE_PAUSE_MIN_MS; r > 0 && pause_ms <= NOTE_PAUSE_MAX_MS;
             pause_ms *= 2) {
                (void)poll(NULL, 0, pause_ms);
                r = run_round(run, started_round);
        }
        return r;
}

int main(int argc, char **argv) {
        static Run run; /* too large for the stack */
        int r = 0;

        if (argc != 8 || !STREQ_ANY(argv[1], "check", "started", "stopped") ||
            unit_name_check(argv[2], NULL) < 0) {
                (void)fputs(
                        "Usage, by systemd: fleet-data check|started|stopped SERVICE UNITS-DIR QUADLET-DIR DATA-DIR NOTES-DIR STATE-ROOT\n",
                        stderr);
                return 2;
        }

        run.arguments = (DataArguments){ argv[2], argv[3], argv[4], argv[5], argv[6], argv[7] };
        if (streq(argv[1], "check"))
                check(&run);
        else
                r = streq(argv[1], "started") ? started(&run) : run_round(&run, stopped_round);
        /* The unit was unloaded while it waited: its data has moved, and this start must not happen. */
        if (run.was_held && run.expected.id == 0)
                return 1;
        /* The unit's file is gone if it was unloaded right after its stop. */
        if (r >= 0 || r == -ENOENT)
                return 0;
        (void)fprintf(stderr, "Cannot note the data of %s: %s\n", argv[2], strerror(-r));
        return 1;
}
