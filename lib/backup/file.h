/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The file of a backup (docs/backups.md): a line with the version of the format, entries, and a
 * checksum. Only one entry is in memory at a time. Functions block, and return 0 or a negative
 * errno with a message. */

#include <stdio.h>

#include "lib/backup/entry.h"
#include "lib/base/diag.h"

/* What a backup says of itself. */
typedef struct BackupHead {
        uint64_t at_s;     /* when it was made, in seconds since 1970 */
        uint64_t revision; /* of the store plus its `origin`; no record has a higher generation */
        char prefix[257];  /* of the keys, with its slash */
        size_t n_records;  /* these three are counted */
        size_t n_units;
        size_t n_encrypted;
} BackupHead;

/* Take an entry into the head: count it, or note its fact. Unknown facts are ignored. Returns false if
 * the fact is malformed. */
bool backup_head_take(BackupHead *head, const BackupEntry *entry);

/* ---- reading */

/* Gets an entry, borrowed. Returns 0, or a negative errno that ends the reading. */
typedef int (*BackupVisitFn)(const BackupEntry *entry, void *userdata, Diag *diag);

/* Check the whole file, and fill `ret_head` unless it is NULL. If the file is sound and `visit` is
 * not NULL, then call `visit` for each record, member and encrypted file, in the file's order.
 * Returns -ENOEXEC if the file is not in this format (it may be a copy of a built-in store);
 * -EPROTONOSUPPORT for a later format; -EBADMSG if it is damaged or truncated. */
int backup_read(const char *path, BackupHead *ret_head, BackupVisitFn visit, void *userdata,
                Diag *diag);

/* The same for an open file, which must be able to seek. `name` is for messages. */
int backup_read_stream(FILE *file, const char *name, BackupHead *ret_head, BackupVisitFn visit,
                       void *userdata, Diag *diag);

/* ---- writing */

typedef struct BackupWriter BackupWriter;

/* Begin a file for its owner only, beside `path` and under a name with ".partial-" in it. */
int backup_writer_new(BackupWriter **ret_writer, const char *path, Diag *diag);

/* Free it, and remove the file unless it was committed. Takes NULL; returns NULL. */
BackupWriter *backup_writer_free(BackupWriter *writer);
DEFINE_CLEANUP(BackupWriter, backup_writer_free)

/* Write the first line and the facts of the head. */
int backup_write_head(BackupWriter *writer, const BackupHead *head, Diag *diag);

/* Write an entry. */
int backup_write_entry(BackupWriter *writer, const BackupEntry *entry, Diag *diag);

/* Write the checksum. */
int backup_write_end(BackupWriter *writer, Diag *diag);

/* Instead of these three: write the next bytes of another backup's file. */
int backup_write_bytes(BackupWriter *writer, const void *bytes, size_t n_bytes, Diag *diag);

/* Sync the file, verify it as backup_read() does, and rename it atomically. Returns -EEXIST if the
 * name is taken, unless `replaces` is set. */
int backup_commit(BackupWriter *writer, bool replaces, BackupHead *ret_head, Diag *diag);

/* pages.c: makes a backup from the pages of GET backup (docs/api.md), for fleetctl and fleet-admin. It
 * blocks. */

/* Where the pages come from. Functions return 0, or a negative errno with a message. */
typedef struct BackupSource {
        /* Replace the content of `page` by the answer to GET backup<query>. -ESTALE for the status
         * 410. */
        int (*get)(const char *query, Buf *page, void *userdata, Diag *diag);
        /* Write further entries, after the records; or NULL. */
        int (*add)(BackupWriter *writer, void *userdata, Diag *diag);
        void *userdata;
} BackupSource;

/* Fetch all pages, and write the file as backup_commit() does. If the store compacts the revision
 * meanwhile, start again, up to a few times. Returns 0, or a negative errno with a message. */
int backup_from_pages(const BackupSource *source, const char *path, bool replaces,
                      BackupHead *ret_head, Diag *diag);
