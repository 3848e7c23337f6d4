/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The file of a backup (docs/guides/backups.md): a line with the version of the format, entries, and a
 * checksum. Only one entry is in memory at a time. Functions block, and return 0 or a negative
 * errno with a message. */

#include <stdio.h>

#include "lib/backup/entry.h"
#include "lib/base/diag.h"

/* The metadata of a backup. */
typedef struct BackupHead {
        uint64_t at_s; /* when it was made, in seconds since 1970 */
        /* The store's revision plus `origin` (docs/internals/records.md); no record has a higher
         * generation. */
        uint64_t revision;
        char prefix[257]; /* the prefix of the keys, including its slash */
        bool is_interim;  /* made for a release or a secret, between two daily backups */
        size_t n_records; /* these three are not stored, but counted from the entries */
        size_t n_units;
        size_t n_encrypted;
} BackupHead;

/* Update the head with an entry: count a record or file, or store the value of a BACKUP_HEAD entry.
 * Unknown names are ignored. Returns false if the value is malformed. */
bool backup_head_take(BackupHead *head, const BackupEntry *entry);

/* ---- reading */

/* Called for each entry, which is borrowed. Returns 0, or a negative errno to stop reading. */
typedef int (*BackupVisitFn)(const BackupEntry *entry, void *userdata, Diag *diag);

/* Check the whole file, and fill `ret_head` unless it is NULL. If the file is sound and `visit` is
 * not NULL, then call `visit` for each record, member and encrypted file, in the file's order.
 * Returns -ENOEXEC if the file is not in this format (it may be a copy of a built-in store);
 * -EPROTONOSUPPORT for a later format; -EBADMSG if it is damaged or truncated. */
[[nodiscard]] int backup_read(const char *path, BackupHead *ret_head, BackupVisitFn visit,
                              void *userdata, Diag *diag);

/* As backup_read(), for an open file, which must be seekable. `name` is used in messages. */
[[nodiscard]] int backup_read_stream(FILE *file, const char *name, BackupHead *ret_head,
                                     BackupVisitFn visit, void *userdata, Diag *diag);

/* ---- writing */

typedef struct BackupWriter BackupWriter;

/* Create the temporary file PATH.partial-XXXXXX, which only its owner can read. */
[[nodiscard]] int backup_writer_new(BackupWriter **ret_writer, const char *path, Diag *diag);

/* Free the writer, and remove its file unless that was committed. Accepts NULL; returns NULL. */
BackupWriter *backup_writer_free(BackupWriter *writer);
DEFINE_CLEANUP(BackupWriter, backup_writer_free)

/* Write the line with the format's version, and the BACKUP_HEAD entries. */
[[nodiscard]] int backup_write_head(BackupWriter *writer, const BackupHead *head, Diag *diag);

/* Write an entry. */
[[nodiscard]] int backup_write_entry(BackupWriter *writer, const BackupEntry *entry, Diag *diag);

/* Write the checksum. */
[[nodiscard]] int backup_write_end(BackupWriter *writer, Diag *diag);

/* Write raw bytes. To copy an existing backup, use this instead of the three functions above. */
[[nodiscard]] int backup_write_bytes(BackupWriter *writer, const void *bytes, size_t n_bytes,
                                     Diag *diag);

/* Sync the file, verify it as backup_read() does, and rename it atomically. Returns -EEXIST if the
 * name is taken, unless `replaces` is set. */
[[nodiscard]] int backup_commit(BackupWriter *writer, bool replaces, BackupHead *ret_head,
                                Diag *diag);

/* pages.c: makes a backup from the pages of GET backup (docs/reference/api.md), for fleetctl and
 * fleet-admin. It blocks. */

/* Where the pages come from. The callbacks return 0, or a negative errno with a message. */
typedef struct BackupSource {
        /* Replace the content of `page` with the reply to GET backup<query>. Returns -ESTALE for HTTP
         * status 410. */
        int (*get)(const char *query, Buf *page, void *userdata, Diag *diag);
        /* Optional: write further entries after the records. */
        int (*add)(BackupWriter *writer, void *userdata, Diag *diag);
        void *userdata;
        bool is_interim; /* for the head */
} BackupSource;

/* Fetch all pages, and write the file as backup_commit() does. If the store compacts the revision
 * meanwhile, start again, up to a few times. Returns 0, or a negative errno with a message. */
[[nodiscard]] int backup_from_pages(const BackupSource *source, const char *path, bool replaces,
                                    BackupHead *ret_head, Diag *diag);
