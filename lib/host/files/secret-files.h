/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The clear text of secrets on this machine: a file for each use, in a folder for each service, below a
 * folder that only root can enter. That folder lies beside the folder of attached files, so all
 * functions take `files_directory`, which may be NULL.
 *
 *   <runtime>/secrets/<hash of the service's name>/NAME~VERSION~<hash of the use>
 *
 * The name is hashed because some of its characters are special in paths for systemd and podman. Each
 * version has its own file, so a new one can be written while the unit still runs with the old one. A
 * drop-in hands the files to systemd, which reads them at each start, without fleetd. */

#include <limits.h>

#include "lib/unit/options/secret.h"

/* The path of a use's file, in `room`; empty if there is no such folder, or the path is too long. */
const char *secret_files_path(const char *files_directory, const char *service,
                              const SecretUse *use, char room[PATH_MAX]);

/* Write a secret's file, and create its folders. Returns 0, or with a message: -EMEDIUMTYPE if the
 * folders are not in memory, -EILSEQ if a variable cannot hold the value, or another negative errno. */
[[nodiscard]] int secret_files_put(const char *files_directory, const char *service,
                                   const SecretUse *use, const void *value, size_t n_bytes,
                                   Diag *diag);

/* Write or remove the drop-in that passes the secrets in `file` to the service. A NULL file means that
 * the unit is gone: remove its secrets, too. Returns 0 or a negative errno. */
[[nodiscard]] int secret_files_bind(const char *files_directory, const char *link_directory,
                                    const char *service, const UnitFile *file);

/* Mask the service's secrets in a text from its output, in place: each line of a value, and each part
 * of such a line that has at least 8 bytes, becomes up to three asterisks. `is_cut` says that the text
 * was truncated. If the secrets cannot be read, everything is masked. Returns the new number of bytes,
 * which is never larger; adds no NUL. Too slow for the daemon. */
size_t secret_files_mask(const char *files_directory, const char *service, char *text,
                         size_t n_bytes, bool is_cut);

/* Remove the secrets' versions that the unit file `text` does not pin; all if `text` is NULL. */
void secret_files_tidy(const char *files_directory, const char *service, const char *text);

/* Remove the secrets of the services that have no file in the folder of units. */
void secret_files_sweep(const char *files_directory, const char *units_directory);
