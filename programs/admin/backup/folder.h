/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The automatic backups on this machine, called generations: the folder "backups" in the state
 * directory. They have names like 20260131T030000Z.backup, so the newest sorts last. Other files there
 * are left alone. Functions block, and return 0 or a negative errno with a message. */

#include <limits.h>
#include <stdint.h>

#include "lib/backup/file.h"
#include "lib/base/collections/strlist.h"

enum {
        BACKUP_FILE_NAME_BYTES = 24, /* with its NUL */
        BACKUP_INTERIMS_KEPT = 3,
};

/* The path of a file in the folder, or with "" that of the folder, in `room`. */
const char *backup_folder_path(const char *name, char room[static PATH_MAX]);

/* Is it the name of a generation? */
bool backup_name_is_valid(const char *name);

/* The name for a backup made now. It sorts after all of `names`, also if the clock was set back. */
void backup_name_next(const StrList *names, uint64_t now_s,
                      char ret_name[static BACKUP_FILE_NAME_BYTES]);

/* Fill an empty list with the names of the generations, the oldest first. A missing folder has none. */
[[nodiscard]] int backup_folder_list(StrList *names, Diag *diag);

/* Find the newest generation that is not damaged. -ENOENT if there is none. `ret_head` may be NULL. */
[[nodiscard]] int backup_folder_newest(char ret_path[static PATH_MAX], BackupHead *ret_head,
                                       Diag *diag);

/* The time of the newest undamaged generation that is not interim; 0 if there is none. */
uint64_t backup_folder_daily_s(void);

/* Create the folder, wait for its lock, and remove what an interrupted process has left there.
 * Closing the descriptor releases the lock. */
[[nodiscard]] int backup_folder_lock(int *ret_fd, Diag *diag);

/* Returns -ENOSPC unless 8 MiB stay free after `n_bytes` more: the store may be on the same disk. */
[[nodiscard]] int backup_folder_check_room(size_t n_bytes, Diag *diag);

/* Keep the newest `n_kept` undamaged generations that are not interim, and the newest
 * BACKUP_INTERIMS_KEPT interim ones among or after them. Remove the rest; with 0, all. */
[[nodiscard]] int backup_folder_prune(size_t n_kept, Diag *diag);

/* The files of the folder "authority" in a generation (authority.c): the authorities' keys, and the
 * cluster's settings. Each is encrypted like a secret, with this machine's secrets key. */

/* Write an entry for each file. -ENOKEY without a usable secrets key; then nothing was written. */
[[nodiscard]] int backup_authority_write(BackupWriter *writer, Diag *diag);

/* Decrypt an entry of the type BACKUP_ENCRYPTED, with the keys in the file `keyring`, or with this
 * machine's if that is NULL. The name is checked to be "authority/FILE". The caller frees both
 * strings, the text with pki_secret_freep(). -ENOKEY if the secrets key is missing; -EKEYREJECTED
 * if it is wrong or the entry was changed. */
[[nodiscard]] int backup_authority_decrypt(const BackupEntry *entry, const char *keyring,
                                           char **ret_name, char **ret_text, Diag *diag);
