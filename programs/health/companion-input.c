/* SPDX-License-Identifier: Apache-2.0 */

#include <sys/stat.h>

#include "lib/base/system/file.h"
#include "programs/health/companion.h"

enum { UID_NOBODY = 65534 };

int companion_add_settings(UnitFile *settings, const char *path, Diag *diag) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(freep) char *text = NULL;
        size_t n_bytes;
        int r = file_read(path, UNIT_FILE_MAX_BYTES, &text, &n_bytes);

        if (r == 0)
                r = unit_file_parse(text, n_bytes, &file, NULL);
        for (size_t i = 0; r == 0 && i < file->n_options; i++)
                r = unit_file_add_option(settings, &file->options[i]);
        return r < 0 ? diag_set(diag, r, "cannot read %s: %s", path, strerror(-r)) : 0;
}

/* With DynamicUser=, systemd 257 lets the user "nobody" own a directory, and ID-maps it to the user. */
int companion_mapped_mode(const char *path) {
        struct stat status;

        return stat(path, &status) == 0 && status.st_uid == UID_NOBODY
                       ? (int)(status.st_mode & ALLPERMS)
                       : -1;
}
