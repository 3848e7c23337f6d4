/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/folder/folder.h"
#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "lib/model/record/updates/versions.h"

int set_name_check(const char *name, Diag *diag) {
        if (unit_set_is_valid(name))
                return 0;
        return diag_set(
                diag, -EINVAL,
                "\"%.100s\" cannot be the name of a set: it takes 1 to %d letters, digits, \"-\", \"_\" and \".\", and does not begin with a dot",
                name, UNIT_SET_MAX_BYTES);
}

int set_name_read(const char *text, char **ret_name, Diag *diag) {
        _cleanup_(freep) char *copy = xstrdup(text);
        char *rest = copy, *line, *name = NULL;
        int r;

        rest += utf8_mark_bytes(rest);
        while ((line = strsep(&rest, "\r\n"))) {
                line = text_trim(line);
                if (!*line || *line == '#' || strchr(line, '='))
                        continue;
                if (name)
                        return diag_set(diag, -EINVAL, "it names more than one set");
                name = line;
        }

        r = set_name_check(name ? name : "", diag);
        if (r == 0)
                *ret_name = xstrdup(name);
        return r;
}
