/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/folder/attached.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fleetctl/folder/checkout.h"
#include "lib/base/file.h"
#include "lib/base/macro.h"
#include "lib/unit/attached.h"

/* The path of a file that is named relative to the folder of `path`. */
static int join(const char *path, const char *value, char **ret_source) {
        const char *slash = *value == '/' ? NULL : strrchr(path, '/');

        return asprintf(ret_source, "%.*s%s", slash ? (int)(slash - path + 1) : 0, path, value) < 0
                       ? -ENOMEM
                       : 0;
}

static int name_one(UnitOption *option, const char *path, size_t *io_n_bytes, Diag *diag) {
        _cleanup_(freep) char *source = NULL, *text = NULL;
        const char *slash = strrchr(option->value, '/');
        const char *name = slash ? slash + 1 : option->value;
        char hash[UNIT_HASH_BYTES], *value;
        size_t n_bytes;
        int r;

        if (!attached_name_is_valid(name, strlen(name)))
                return diag_set(diag, -EINVAL,
                                "it must name one file, of letters, digits and \"-_.+@\"");
        r = join(path, option->value, &source);
        if (r == 0)
                r = file_read(source, ATTACHED_MAX_BYTES - *io_n_bytes, &text, &n_bytes);
        if (r == -ENOMEM)
                return r;
        if (r == -EFBIG)
                return diag_set(diag, r, "the files of a unit can have %d bytes together",
                                ATTACHED_MAX_BYTES);
        if (r < 0)
                return diag_set(diag, r, "cannot read %.300s: %s", source, strerror(-r));
        r = checkout_check_file(source, text, n_bytes, diag);
        if (r < 0)
                return r;

        unit_text_hash(text, n_bytes, hash);
        if (asprintf(&value, "%s %s", name, hash) < 0)
                return -ENOMEM;
        free(option->value);
        free(option->source);
        option->value = value;
        option->source = TAKE(source);
        *io_n_bytes += n_bytes;
        return 0;
}

int attached_name(UnitFile *file, const char *path, Diag *diag) {
        size_t n_bytes = 0;

        for (size_t i = 0; i < file->n_options; i++) {
                UnitOption *option = &file->options[i];
                AttachedFile attached;
                int r;

                /* An empty value resets the list, in a drop-in. */
                if (!attached_is_option(option) || !*option->value ||
                    attached_read(option, &attached, NULL) == 0)
                        continue;
                r = name_one(option, path, &n_bytes, diag);
                if (r < 0 && r != -ENOMEM)
                        return diag_wrap(diag, r, "line %u: File=%.200s", option->line,
                                         option->value);
                if (r < 0)
                        return r;
        }
        return 0;
}
