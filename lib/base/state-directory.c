/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/base/state-directory.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/macro.h"

const char *state_directory(const char *list, char room[static PATH_MAX]) {
        list = list ?: getenv("STATE_DIRECTORY");
        if (!list || !*list)
                list = "/var/lib/fleet";
        (void)snprintf(room, PATH_MAX, "%.*s", (int)strcspn(list, ":"), list);
        return room;
}

bool state_directory_is_pki_file(const char *path) {
        char room[PATH_MAX];
        const char *directory = state_directory(NULL, room);

        return path && begins_with(path, directory) &&
               begins_with(path + strlen(directory), "/pki/");
}
