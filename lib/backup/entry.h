/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The entries of which a backup consists, in its file and in the pages of the API
 * (docs/guides/backups.md):
 *
 *     TYPE NAME_BYTES VALUE_BYTES \n NAME \n VALUE \n
 *
 * Pure, and without OpenSSL, so that fleetd can link it. */

#include "lib/base/buf.h"

/* The limits of an entry. */
enum {
        BACKUP_NAME_MAX_BYTES = 1024,
        BACKUP_VALUE_MAX_BYTES = 16 * 1024 * 1024, /* ten times etcd's default request limit */
        BACKUP_LINE_MAX_BYTES = 32, /* an entry's first line, with the type and the sizes */
        BACKUP_ENTRY_MAX_BYTES = BACKUP_LINE_MAX_BYTES + BACKUP_NAME_MAX_BYTES +
                                 BACKUP_VALUE_MAX_BYTES + 2,
};

/* What an entry is. */
typedef enum BackupType {
        BACKUP_HEAD,      /* a fact about the backup */
        BACKUP_RECORD,    /* a record without a lease; the name is its key, without the prefix */
        BACKUP_MEMBER,    /* the record machine/ID of a machine in the cluster; never restored */
        BACKUP_ENCRYPTED, /* a file of the state directory (programs/admin/backup/authority.c) */
        BACKUP_END,       /* the checksum */
        _BACKUP_TYPE_MAX,
} BackupType;

/* An entry. Its name and value are borrowed, and are not NUL-terminated. */
typedef struct BackupEntry {
        BackupType type;
        const char *name;
        size_t n_name_bytes;
        const char *value;
        size_t n_value_bytes;
} BackupEntry;

/* Make an entry whose name and value are NUL-terminated strings. */
static inline BackupEntry backup_entry(BackupType type, const char *name, const char *value) {
        return (BackupEntry){ type, name, strlen(name), value, strlen(value) };
}

/* Does the entry have this type and name? */
bool backup_entry_is(const BackupEntry *entry, BackupType type, const char *name);

/* Append the entry to `out`. Returns 0, -EFBIG if its name or value is too long, or an error of
 * buf_append(). */
[[nodiscard]] int backup_entry_encode(const BackupEntry *entry, Buf *out);

/* Decode the entry at the start of `bytes`, and set `*ret_n_bytes` to its size. Returns 0; -EBADMSG; or
 * -EAGAIN if the entry is incomplete, in which case `*ret_n_bytes` is a lower bound of its size. */
[[nodiscard]] int backup_entry_decode(const char *bytes, size_t n_bytes, BackupEntry *ret_entry,
                                      size_t *ret_n_bytes);
