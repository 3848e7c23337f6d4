/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What is wrong with a folder: everything at once, so that it can be fixed in one go. */

#include "lib/base/collections/strlist.h"

/* Append "PATH: what is wrong". Control characters become '?': file names are untrusted. */
void faults_add(StrList *faults, const char *path, const char *format, ...)
        __attribute__((format(printf, 3, 4)));

/* Sort the faults, and drop repeated ones. */
void faults_sort(StrList *faults);
