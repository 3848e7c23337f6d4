/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Reads single files and folders. Together with tree.h, this is all that touches the disk here. */

#include "fleetctl/folder/drop-ins.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"
#include "lib/unit/unit-file.h"

enum {
        _SOURCE_E_OK,
        SOURCE_E_NO_FILE, /* the file or folder does not exist */

        SOURCE_MAX_ENTRIES = 100000, /* of one folder */
        SOURCE_MAX_MIB = 32,         /* of unit files, and of drop-ins, that are read together */
};

/* Read and parse the unit file at `path`. Returns 0, SOURCE_E_NO_FILE if there is nothing at `path`
 * or only a directory, or another negative errno with the cause; for a parse error this
 * includes the line number. */
int source_read_unit(const char *path, UnitFile **ret_file, Diag *diag);

/* Append the names in the folder at `path` to `ret_names`, sorted, without hidden ones. Returns 0,
 * SOURCE_E_NO_FILE, or another negative errno with the cause. */
int source_list(const char *path, StrList *ret_names, Diag *diag);

/* Add the drop-ins in the folder at `path`. What is wrong with them is appended to `ret_faults`.
 * Returns 0, also if there is no such folder, or -E2BIG if a limit ended the reading, which
 * is one of the faults. */
int source_read_drop_ins(const char *path, const char *owner, DropIns *ret_drop_ins,
                         StrList *ret_faults);

/* Append the fault that there is more than a limit allows. Returns -E2BIG. */
int source_reach_limit(const char *path, int limit, const char *what, StrList *ret_faults);

/* `ret_path` = "FOLDER/NAME", or just the name in the current folder ("."). The caller frees it. */
char *source_join(const char *folder, const char *name);
