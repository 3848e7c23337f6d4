/* SPDX-License-Identifier: Apache-2.0 */

/* The record has a line "MOUNT-ID NAME" for each path. */

#include "programs/data/mounts.h"

#include <inttypes.h>
#include <sys/stat.h>

#include "lib/base/buf.h"
#include "lib/base/env.h"
#include "lib/base/system/file.h"
#include "lib/host/files/data.h"

enum { FILE_MAX_BYTES = DATA_NAMES_MAX * (NOTE_NAME_BYTES + 32) };
/* The times of files are those of the kernel's last tick. */
constexpr uint64_t FILE_CLOCK_LAG_US = 20000;

void mounts_record(const DataArguments *arguments, const DataUnit *unit) {
        _cleanup_(buf_done) Buf text = buf_make(FILE_MAX_BYTES);
        int r = buf_append_string(&text, "\n");

        for (size_t i = 0; r == 0 && i < unit->n_items; i++)
                if (*unit->items[i].name == '/')
                        r = buf_printf(&text, "%" PRIu64 " %s\n", unit->items[i].folder.mount_id,
                                       unit->items[i].name);
        /* The file's time is that of the start, even if its text stays. */
        (void)data_file_set(arguments->data_directory, arguments->service, data_file_mounts, NULL);
        (void)data_file_set(arguments->data_directory, arguments->service, data_file_mounts,
                            r == 0 ? text.data : NULL);
}

static const char *record_path(const DataArguments *arguments, char room[PATH_MAX]) {
        return data_file_path(arguments->data_directory, arguments->service, data_file_mounts,
                              room);
}

/* Since the epoch; 0 if there is no record. */
static uint64_t recorded_us(const DataArguments *arguments) {
        char path[PATH_MAX];
        struct stat st;

        if (stat(record_path(arguments, path), &st) < 0)
                return 0;
        return (uint64_t)st.st_mtim.tv_sec * US_PER_S + (uint64_t)st.st_mtim.tv_nsec / 1000;
}

bool mounts_are_recorded(const DataArguments *arguments) {
        return recorded_us(arguments) > 0;
}

bool mounts_have_changed(const DataArguments *arguments, const DataItem *item) {
        _cleanup_(freep) char *text = NULL;
        char path[PATH_MAX], *rest, *line;

        if (file_read(record_path(arguments, path), FILE_MAX_BYTES, &text, NULL) < 0)
                return false;
        for (rest = text; (line = strsep(&rest, "\n"));) {
                const char *id = strsep(&line, " ");

                if (streq_optional(line, item->name))
                        return strtoull(id, NULL, 10) != item->folder.mount_id;
        }
        return false;
}

bool mounts_is_created(const DataArguments *arguments, const DataItem *item, uint64_t span_us) {
        const uint64_t start_us = recorded_us(arguments);
        const uint64_t born_us = item->folder.identity.born_ns / 1000;

        return start_us > 0 && born_us >= start_us && born_us - start_us <= span_us &&
               !mounts_have_changed(arguments, item);
}

void attempt_begin(Note *note) {
        note->attempt_us = env_wall_us(env_system()) - FILE_CLOCK_LAG_US;
}

void attempt_fail(Note *note) {
        if (note->attempt_us == 0)
                return;
        note->failed = (Period){ note->failed.from_us ?: note->attempt_us,
                                 env_wall_us(env_system()) };
        note->attempt_us = 0;
}

/* The files of a disk that was mounted since the item was examined are not that folder's. */
static bool is_covered(const DataItem *item) {
        return folder_find_mount(item->path).id != item->folder.mount_id;
}

static bool has_file_outside(const DataItem *item, const Period *periods, size_t n_periods) {
        return folder_has_file_outside(item->path, periods, n_periods) && !is_covered(item);
}

static Period attempt_period(const Note *note) {
        return (Period){ note->attempt_us ?: UINT64_MAX, UINT64_MAX };
}

/* False if the clock was set back, since the times of files then tell nothing. */
static bool lacks_mount(const Note *note, const DataItem *item) {
        return item->folder.n_mount_bytes < note->folder.n_mount_bytes &&
               !note->folder.is_in_memory && item->folder.seen_us >= note->folder.seen_us;
}

/* People copy data to a new disk, and mount that over the original. If the mount is missing, what is
 * older than the disk's first use is not a restore. Returns that period, or an empty one. */
static Period hidden_period(const Note *note, const DataItem *item) {
        return (Period){ 0, lacks_mount(note, item) ? note->folder.seen_us : 0 };
}

static void discount(const Note *note, DataItem *item) {
        const Period hidden = hidden_period(note, item);
        const Period periods[] = { hidden, note->failed, attempt_period(note) };

        if (!(hidden.until_us || note->attempt_us || note->failed.from_us) ||
            has_file_outside(item, periods, ELEMENTSOF(periods)))
                return;
        item->folder.content = FOLDER_EMPTY;
        item->is_outdated = has_file_outside(item, periods + 1, ELEMENTSOF(periods) - 1);
}

/* Another program may write to the bare mount point, or to the hidden copy. A restore brings back names
 * that the disk had, and none of their files was created before the disk's first use. */
static bool is_no_restore(const Note *note, const DataItem *item) {
        const Period hidden = hidden_period(note, item), later = { hidden.until_us, UINT64_MAX };
        const Period periods[] = { hidden, note->failed, attempt_period(note) };

        if (note->sample == 0 || !lacks_mount(note, item))
                return false;
        return !folder_has_sampled_file_outside(item->path, note->sample, periods,
                                                ELEMENTSOF(periods)) ||
               folder_has_sampled_file_outside(item->path, note->sample, &later, 1) ||
               is_covered(item);
}

void mounts_discount(Notes *notes, DataItem *item) {
        const Note *note = notes_get(notes, item->name);

        item->is_outdated = false;
        if (!note || item->folder.content != FOLDER_FILLED ||
            notes_recognize(notes, item->name, &item->folder))
                return;
        discount(note, item);
        if (item->folder.content == FOLDER_FILLED && is_no_restore(note, item)) {
                item->folder.content = FOLDER_EMPTY;
                item->is_outdated = true;
        }
}
