/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Checks a folder of unit files, for verify. */

#include <stdbool.h>

#include "lib/base/strlist.h"

/* Append everything that is wrong in the folder at `path` to `ret_findings`, a line each, and
 * to `ret_warnings` what is no reason to fail. `ret_lacks_systemd` is set to true if systemd-analyze
 * is missing. What the machines of the cluster may have is not missed here. Returns 0 or -ENOMEM. */
int verify_folder(const char *path, StrList *ret_findings, StrList *ret_warnings,
                  bool *ret_lacks_systemd);
