/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/backup/file.h"
#include "lib/base/text.h"

enum { ATTEMPTS_MAX = 3, PAGE_MAX_BYTES = 64 * 1024 * 1024, TOKEN_MAX_BYTES = 4096 };

/* One attempt to fetch all pages and write them to the file. */
typedef struct Pages {
        BackupWriter *writer;
        BackupHead head;
        bool has_head; /* `head` has been written to the file */
        char *query;   /* query string for the next page; NULL after the last page */
        Buf page;
} Pages;

static void pages_done(Pages *pages) {
        backup_writer_free(pages->writer);
        free(pages->query);
        buf_done(&pages->page);
}

static int not_understood(Diag *diag) {
        return diag_set(diag, -EBADMSG, "the answer of fleetd is not a page of a backup");
}

static int take_token(Pages *pages, const BackupEntry *entry, Diag *diag) {
        if (pages->query || entry->n_value_bytes == 0 || entry->n_value_bytes > TOKEN_MAX_BYTES ||
            strspn(entry->value, "0123456789abcdef-") != entry->n_value_bytes)
                return not_understood(diag);
        pages->query = text_format("?nextPageToken=%.*s", (int)entry->n_value_bytes, entry->value);
        return pages->query ? 0 : diag_set(diag, -ENOMEM, "out of memory");
}

static int write_head(Pages *pages, Diag *diag) {
        if (pages->has_head)
                return 0;
        pages->has_head = true;
        return pages->head.revision > 0 && *pages->head.prefix
                       ? backup_write_head(pages->writer, &pages->head, diag)
                       : not_understood(diag);
}

static int take_entry(Pages *pages, const BackupEntry *entry, Diag *diag) {
        if (backup_entry_is(entry, BACKUP_HEAD, "nextPageToken"))
                return take_token(pages, entry, diag);
        if (entry->type == BACKUP_HEAD)
                return backup_head_take(&pages->head, entry) ? 0 : not_understood(diag);
        if (entry->type != BACKUP_RECORD && entry->type != BACKUP_MEMBER)
                return not_understood(diag);
        return write_head(pages, diag) ?: backup_write_entry(pages->writer, entry, diag);
}

static int take_page(Pages *pages, const BackupSource *source, Diag *diag) {
        _cleanup_(freep) char *query = TAKE(pages->query);
        const Buf *page = &pages->page;
        int r = source->get(query ?: "", &pages->page, source->userdata, diag);

        for (size_t at = 0, n_bytes = 0; r == 0 && at < page->n_bytes; at += n_bytes) {
                BackupEntry entry;

                r = backup_entry_decode(page->data + at, page->n_bytes - at, &entry, &n_bytes) < 0
                            ? not_understood(diag)
                            : take_entry(pages, &entry, diag);
        }
        if (r == 0 && query && streq_optional(query, pages->query))
                return not_understood(diag);
        return r ?: write_head(pages, diag);
}

static int attempt(const BackupSource *source, const char *path, bool replaces,
                   BackupHead *ret_head, Diag *diag) {
        _cleanup_(pages_done) Pages pages = { .head.is_interim = source->is_interim,
                                              .page = buf_make(PAGE_MAX_BYTES) };
        int r = backup_writer_new(&pages.writer, path, diag);

        for (bool more = true; r == 0 && more; more = pages.query)
                r = take_page(&pages, source, diag);
        if (r == 0 && source->add)
                r = source->add(pages.writer, source->userdata, diag);
        r = r ?: backup_write_end(pages.writer, diag);
        return r ?: backup_commit(pages.writer, replaces, ret_head, diag);
}

int backup_from_pages(const BackupSource *source, const char *path, bool replaces,
                      BackupHead *ret_head, Diag *diag) {
        for (unsigned i = 0; i < ATTEMPTS_MAX; i++) {
                int r = attempt(source, path, replaces, ret_head, diag);

                if (r != -ESTALE)
                        return r;
        }
        return diag_set(
                diag, -ESTALE,
                "the store compacts its history before all records are read: try again when less is changing");
}
