/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/data/run.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/file.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "lib/host/host.h"
#include "programs/data/mounts.h"

void run_tell(const Run *run, const char *suffix, const char *format, ...) {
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
        (void)fprintf(stderr, "%s: %s\n", arguments->service, *text ? text : data_why_held);
        (void)data_file_set(arguments->data_directory, arguments->service, suffix, text);
}

static bool is_held_in(Run *run, const char *directory) {
        _cleanup_(freep) char *why = NULL;
        char path[PATH_MAX];

        if (access(data_hold_path(directory, run->expected.id, path), F_OK) < 0)
                return false;
        (void)file_read(path, HOST_WHY_MAX_BYTES, &why, NULL);
        run_tell(run, data_file_missing, "%s", why ?: "waits for its data");
        run->was_held = true;
        return true;
}

int run_round(Run *run, Round round) {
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

NewFolder run_new_folder(const Run *run, const DataItem *item) {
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

bool run_lacks_disk(const Run *run, const DataItem *item) {
        const NewFolder folder = run_new_folder(run, item);
        const Folder *above = notes_find(&run->notes, folder.note);

        return above && !above->is_in_memory && !notes_find(&run->notes, item->name) &&
               (item->folder.content == FOLDER_MISSING || item->folder.content == FOLDER_EMPTY) &&
               !folder_is_below(folder.path, above);
}

void run_note_item(Run *run, const DataItem *item) {
        const NewFolder folder = run_new_folder(run, item);

        notes_remove(&run->notes, folder.note);
        notes_add(&run->notes, item->name, &item->folder);
        if (item->folder.content == FOLDER_FILLED && item->folder.n_mount_bytes > 0)
                notes_get(&run->notes, item->name)->sample = folder_sample(item->path);
        if (item->folder.content == FOLDER_MISSING && !notes_find(&run->notes, item->name)) {
                const Folder above = folder_above(folder.path);

                notes_add(&run->notes, folder.note, &above);
        }
}

void run_examine(Run *run, DataItem *item) {
        data_item_examine(&run->arguments, item);
        mounts_discount(&run->notes, item);
}

void run_fail_attempts(Run *run) {
        for (size_t i = 0; i < run->notes.n_items; i++)
                attempt_fail(&run->notes.items[i]);
}

const char *item_fault(const DataItem *item) {
        if (item->is_outdated)
                return "not mounted";
        return item->folder.content == FOLDER_MISSING ? "missing" : "empty";
}
