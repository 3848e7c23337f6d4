/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The files of the folder "authority" in an automatic backup: the authorities' keys, and the cluster's
 * settings. Each is encrypted like a secret, with this machine's secrets key. Functions block, and return
 * 0 or a negative errno with a message. */

#include "lib/backup/file.h"

/* Write an entry for each file. -ENOKEY without a usable secrets key; then nothing was written. */
int backup_authority_write(BackupWriter *writer, Diag *diag);

/* Decrypt an entry of the type BACKUP_ENCRYPTED, with the keys in that file; NULL = this machine's. The name is "authority/FILE", checked to be no more than
 * that. The caller frees both strings, the text with pki_secret_freep(). -ENOKEY if the secrets key is
 * missing; -EKEYREJECTED if it is wrong or the entry was changed. */
int backup_authority_decrypt(const BackupEntry *entry, const char *keyring, char **ret_name,
                             char **ret_text, Diag *diag);
