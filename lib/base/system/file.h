/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Small files, read and written whole. */

#include <dirent.h>
#include <limits.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>
#include <time.h>

/* Read a file of at most `max_bytes` bytes into a NUL-terminated string that the caller frees;
 * `ret_n_bytes` may be NULL. Returns 0, -ENOMEM, -EFBIG if the file is longer, or an error of
 * open(2) or read(2). */
[[nodiscard]] int file_read(const char *path, size_t max_bytes, char **ret_text,
                            size_t *ret_n_bytes);

/* As file_read(), from the current offset of an open file. */
[[nodiscard]] int file_read_fd(int fd, size_t max_bytes, char **ret_text, size_t *ret_n_bytes);

/* Create or replace a file atomically, with this mode: readers see either the old content or all of the
 * new. The temporary file is PATH.new. Nothing is synced, so use this only for files that need not
 * survive a power cut. Returns 0, -ENAMETOOLONG, -ENOSPC, or an error of open(2), write(2) or
 * rename(2), after which the old content is still there. */
[[nodiscard]] int file_write(const char *path, const char *text, size_t n_bytes, mode_t mode);

/* Does the file have exactly this text? */
bool file_has_text(const char *path, const char *text);

/* Write all bytes to a blocking descriptor. Returns 0 or a negative errno. */
[[nodiscard]] int file_write_all(int fd, const void *bytes, size_t n_bytes);

/* Format a path. Returns 0, or -ENAMETOOLONG and sets the path to "", which names no file. */
[[nodiscard]] int path_format(char ret_path[PATH_MAX], const char *format, ...)
        __attribute__((format(printf, 2, 3)));

/* Read a symbolic link, as readlinkat(2) does. On failure, returns false and sets errno. */
bool file_read_link(int folder, const char *path, char ret_target[PATH_MAX]);

/* Remove a folder and its contents, if it exists; follows no link. Returns 0 or a negative errno. */
[[nodiscard]] int file_remove_tree(const char *path);

/* For _cleanup_(), on a descriptor that may be negative, and on a stream that may be NULL. */
void fd_closep(const int *fd);
void directory_closep(DIR **stream);

/* Trim white space at both ends, in place, and return the start of the text. */
char *text_trim(char *text);

/* durable.c: changes to files that survive a power cut. Each change is atomic, and is on the disk when
 * the function returns. These functions therefore block: the daemon calls them only in a child process,
 * or before its loop runs. They return 0 or a negative errno. */

/* Create or replace a file. Missing directories are made, with mode 0700. The temporary file is
 * PATH.partial-PID; those that killed processes have left are removed. */
[[nodiscard]] int durable_write(const char *path, const void *bytes, size_t n_bytes, mode_t mode);

/* Rename a file or directory; a file's content is synced first. Returns -EEXIST if the name is
 * taken, unless `replaces` is set. */
[[nodiscard]] int durable_rename(const char *from, const char *to, bool replaces);

/* Remove a file, if it exists. */
[[nodiscard]] int durable_remove(const char *path);

/* Sync the directory that contains this file. */
[[nodiscard]] int durable_sync_parent(const char *path);

/* Convert a file's time to microseconds since the epoch, or to 0 if it is earlier; and back. */
uint64_t file_time_to_us(struct timespec at);
struct timespec file_time_from_us(uint64_t wall_us);
