/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* File= in a local unit file: from the path of a file to its name and the hash of its content, as the
 * cluster has it (lib/unit/options/attached.h). */

#include "lib/base/diag.h"
#include "lib/unit/unit-file.h"

/* Read the files and directories that `file`, from `path`, names relative to its folder, and rewrite
 * the options. Those that have a hash already, from `fleetctl cat` for instance, stay. The options'
 * `source` says where the contents are. Returns 0, or another negative errno with what is
 * wrong with which file. */
int attached_name(UnitFile *file, const char *path, Diag *diag);
