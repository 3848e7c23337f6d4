/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Small files, read and written whole. */

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

/* Read a file of at most `max_bytes` bytes into a NUL-terminated string that the caller frees;
 * `ret_n_bytes` may be NULL. Returns 0, -ENOMEM, -EFBIG if the file is longer, or an error of
 * open(2) or read(2). */
int file_read(const char *path, size_t max_bytes, char **ret_text, size_t *ret_n_bytes);

/* Replace a file, or create it with this mode, so that readers find either the old content or all of
 * the new. The temporary file has ".new" appended to the name. For files that need not
 * outlive a power cut: nothing waits for a disk. Returns 0, -ENAMETOOLONG, -ENOSPC, or an error of
 * open(2), write(2) or rename(2), after which the old content is still there. */
int file_write(const char *path, const char *text, size_t n_bytes, mode_t mode);

/* Does the file have exactly this text? */
bool file_has_text(const char *path, const char *text);

/* Write all bytes to a descriptor that blocks. Returns 0 or a negative errno. */
int file_write_all(int fd, const void *bytes, size_t n_bytes);

/* Trim white space at both ends, in place, and return the start of the text. */
char *text_trim(char *text);
