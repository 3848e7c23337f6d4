/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What an incomplete checkout of git has in place of files and folders: pointers of Git LFS, links
 * as text (core.symlinks=false), and the empty folders of submodules. Taken as they are, they would
 * replace the content of units, or have them pruned.
 *
 * `text` is the content of the file at `path`, with a NUL after its `n_bytes`. The checks return 0,
 * or -EBADMSG with what it is and how to get the real thing. */

#include <stdbool.h>
#include <stddef.h>

#include "lib/base/diag.h"

/* Check a file whose content is needed. */
int checkout_check_file(const char *path, const char *text, size_t n_bytes, Diag *diag);

/* Does the text stand for a file that could be a unit file of the same type? */
bool checkout_stands_for_unit(const char *path, const char *text, size_t n_bytes);

/* Check a regular file that is ignored by its name: it must not stand for a folder that would be
 * read. */
int checkout_check_other(const char *path, bool is_named_like_drop_ins, Diag *diag);

/* Check a folder that is empty. */
int checkout_check_empty(const char *path, Diag *diag);

/* Ask git for the commit of the checkout that has this folder; "-dirty" follows if the folder differs from it.
 * The caller frees it. NULL if there is no checkout, or git does not say. */
char *checkout_commit(const char *folder);
