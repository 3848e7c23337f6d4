/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Changes to files that outlive a power cut. Each happens in one step, and is on the disk when the function
 * returns. So they block: the daemon calls them only from a child, or before its loop runs. They return 0
 * or a negative errno. */

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

/* Create or replace a file. Missing directories are made, with mode 0700. The temporary file is
 * PATH.partial-PID; those that killed processes have left are removed. */
int durable_write(const char *path, const void *bytes, size_t n_bytes, mode_t mode);

/* Give a file or directory another name; a file's content is synced first. Without `replaces`, -EEXIST if
 * the name is taken. */
int durable_rename(const char *from, const char *to, bool replaces);

/* Remove a file, if it exists. */
int durable_remove(const char *path);

/* Sync the directory that has this file. */
int durable_sync_parent(const char *path);
