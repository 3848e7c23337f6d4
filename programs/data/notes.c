/* SPDX-License-Identifier: Apache-2.0 */

/* A line is "MOUNTER MOUNT-BYTES ATTEMPT FAILED-FROM FAILED-UNTIL SEEN TMPFS INODE BIRTH
 * filled|empty disk|memory NAME"; a line "has SAMPLE" may follow it. The last one
 * is "end", since a file that was cut off must not pass for one with fewer folders. */

#include "programs/data/notes.h"

#include <inttypes.h>
#include <stdio.h>

#include "lib/base/buf.h"
#include "lib/base/macro.h"
#include "lib/base/system/file.h"

enum { FILE_MAX_BYTES = NOTES_MAX * (NOTE_NAME_BYTES + 256) };

static const char last_line[] = "end\n", sample_prefix[] = "has ";

static int parse_line(const char *line, Notes *notes) {
        char content[8], place[8];
        Note note = { 0 };
        Folder *folder = &note.folder;
        unsigned mounter;
        int folder_at = 0, name_at = 0;

        if (begins_with(line, sample_prefix) && notes->n_items > 0) {
                notes->items[notes->n_items - 1].sample = strtoull(line + strlen(sample_prefix),
                                                                   NULL, 10);
                return 0;
        }
        if (sscanf(line, "%u %zu %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64 " %n", &mounter,
                   &folder->n_mount_bytes, &note.attempt_us, &note.failed.from_us,
                   &note.failed.until_us, &folder->seen_us, &folder_at) != 6 ||
            mounter > MOUNTER_START || notes->n_items == NOTES_MAX)
                return -EBADMSG;
        line += folder_at;
        if (sscanf(line, "%" SCNu64 " %" SCNu64 " %" SCNu64 " %7s %7s %n", &folder->tmpfs_id,
                   &folder->identity.inode, &folder->identity.born_ns, content, place,
                   &name_at) != 5)
                return -EBADMSG;
        folder->content = streq(content, "empty") ? FOLDER_EMPTY : FOLDER_FILLED;
        folder->is_in_memory = streq(place, "memory");
        note.mounter = (Mounter)mounter;
        (void)snprintf(note.name, sizeof(note.name), "%s", line + name_at);
        notes->items[notes->n_items++] = note;
        return 0;
}

int notes_read(const char *path, Notes *ret_notes) {
        _cleanup_(freep) char *text = NULL;
        int r = file_read(path, FILE_MAX_BYTES, &text, NULL);

        ret_notes->n_items = 0;
        for (char *rest = text; r == 0 && !streq_optional(rest, last_line);)
                r = rest ? parse_line(strsep(&rest, "\n"), ret_notes) : -EBADMSG;
        if (r < 0)
                ret_notes->n_items = 0;
        return r;
}

int notes_write(const char *path, const Notes *notes) {
        _cleanup_(buf_done) Buf text = buf_make(FILE_MAX_BYTES);
        int r = 0;

        for (size_t i = 0; r == 0 && i < notes->n_items; i++) {
                const Note *note = &notes->items[i];
                const Folder *folder = &note->folder;

                r = buf_printf(&text, "%u %zu %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64 " ",
                               (unsigned)note->mounter, folder->n_mount_bytes, note->attempt_us,
                               note->failed.from_us, note->failed.until_us, folder->seen_us);
                if (r < 0)
                        return r;
                r = buf_printf(&text, "%" PRIu64 " %" PRIu64 " %" PRIu64 " %s %s %s\n",
                               folder->tmpfs_id, folder->identity.inode, folder->identity.born_ns,
                               folder->content == FOLDER_EMPTY ? "empty" : "filled",
                               folder->is_in_memory ? "memory" : "disk", notes->items[i].name);
                if (r == 0 && note->sample != 0)
                        r = buf_printf(&text, "%s%" PRIu64 "\n", sample_prefix, note->sample);
        }
        r = r ?: buf_append_string(&text, last_line);
        if (r < 0 || file_has_text(path, text.data))
                return r;
        return durable_write(path, text.data, text.n_bytes, 0600);
}

/* Returns `n_items` if there is no such note. */
static size_t index_of(const Notes *notes, const char *name) {
        size_t i = 0;

        while (i < notes->n_items && !streq(notes->items[i].name, name))
                i++;
        return i;
}

const Folder *notes_find(const Notes *notes, const char *name) {
        const size_t i = index_of(notes, name);

        return i < notes->n_items ? &notes->items[i].folder : NULL;
}

Note *notes_get(Notes *notes, const char *name) {
        const size_t i = index_of(notes, name);

        return i < notes->n_items ? &notes->items[i] : NULL;
}

bool notes_lack_own_mount(const Notes *notes, const char *name, const Folder *now) {
        const size_t i = index_of(notes, name);

        return i < notes->n_items && notes->items[i].mounter != MOUNTER_OTHER &&
               notes->items[i].folder.n_mount_bytes != now->n_mount_bytes;
}

bool notes_recognize(const Notes *notes, const char *name, const Folder *now) {
        const Folder *noted = notes_find(notes, name);

        return noted && now->content != FOLDER_MISSING &&
               noted->identity.inode == now->identity.inode &&
               noted->identity.born_ns == now->identity.born_ns;
}

bool notes_miss(const Notes *notes, const char *name, const Folder *now) {
        const Folder *noted = notes_find(notes, name);

        if (!noted || now->content == FOLDER_FILLED || now->content == FOLDER_UNCHECKED)
                return false;
        /* Like /run, a tmpfs is meant to be empty when it is mounted again. */
        if (noted->is_in_memory && now->is_in_memory &&
            (now->tmpfs_id == 0 || now->tmpfs_id != noted->tmpfs_id))
                return false;
        return !notes_recognize(notes, name, now);
}

void notes_add(Notes *notes, const char *name, const Folder *now) {
        size_t i = index_of(notes, name);
        const bool is_same = notes_recognize(notes, name, now);
        const uint64_t seen_us = is_same ? notes->items[i].folder.seen_us : now->seen_us;

        if (now->content != FOLDER_FILLED && (now->content != FOLDER_EMPTY || i < notes->n_items))
                return;
        if (i == NOTES_MAX) {
                notes_remove(notes, notes->items[0].name);
                i--;
        }
        if (i == notes->n_items)
                notes->items[notes->n_items++] = (Note){ 0 };
        if (notes->items[i].folder.n_mount_bytes != now->n_mount_bytes)
                notes->items[i].mounter = MOUNTER_OTHER;
        (void)snprintf(notes->items[i].name, sizeof(notes->items[i].name), "%s", name);
        notes->items[i].folder = *now;
        notes->items[i].folder.seen_us = seen_us;
}

void notes_remove(Notes *notes, const char *name) {
        const size_t i = index_of(notes, name);

        if (i == notes->n_items)
                return;
        notes->n_items--;
        memmove(&notes->items[i], &notes->items[i + 1], (notes->n_items - i) * sizeof(Note));
}
