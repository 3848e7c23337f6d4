/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A file of the built-in store in a directory of its own, and the faults of the module that wraps
 * its engine.
 */

#include <stddef.h>

#include "lib/builtin-store/builtin.h"
#include "tests/unit/builtin/sqlite-fault.h"

/* The file. Zeroed is none. */
typedef struct SqliteTestFile {
        char directory[64];
        char path[96];
} SqliteTestFile;

/* Create the directory. Returns 0, or -1 after printing a message. */
int sqlite_test_file_make(SqliteTestFile *file);

/* Remove the directory and its contents. */
void sqlite_test_file_done(SqliteTestFile *file);

/* Open a store with this file on this loop. */
int sqlite_test_file_open(const SqliteTestFile *file, Builtin **ret_builtin, Loop *loop);

/* Set the faults of the wrapping module. */
void sqlite_test_file_set_fault(SqliteFault fault);
