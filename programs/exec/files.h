/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* How to find the commands of a unit, also for fleet-transfer. The file of a command's service exists
 * from before its start until its last process has ended. */

#include <glob.h>

#include "lib/base/collections/strlist.h"
#include "lib/base/macro.h"
#include "lib/base/system/file.h"

/* A command's service is in this folder, and is named PREFIX ID-SERVICE. */
#define COMMAND_FOLDER "/run/systemd/system/"
#define COMMAND_PREFIX "fleet-command-"

/* Fixed, so that the commands of a-b.service do not pass for those of b.service. */
enum { COMMAND_ID_DIGITS = 12 };

/* Append the services of the commands in this service, or in copies of it. Returns 0 or -ENOMEM. */
[[nodiscard]] static inline int commands_list(const char *service, StrList *commands) {
        _cleanup_(globfree) glob_t found = { 0 };
        char pattern[PATH_MAX];
        int r = 0;

        (void)path_format(pattern, COMMAND_FOLDER COMMAND_PREFIX "%.*s-%s", COMMAND_ID_DIGITS,
                          "????????????????????????????????", service);
        if (glob(pattern, GLOB_NOESCAPE, NULL, &found) == GLOB_NOSPACE)
                return -ENOMEM;
        for (size_t i = 0; r == 0 && i < found.gl_pathc; i++)
                r = strlist_add(commands, found.gl_pathv[i] + strlen(COMMAND_FOLDER));
        return r;
}
