/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/folder/states.h"

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/folder/faults.h"
#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/unit/unit-name.h"

/* Returns what is wrong with the line, or NULL. */
static const char *apply_line(char *line, Folder *folder) {
        const char *name = strsep(&line, " \t");
        const JobState state = line ? job_state_from_string(text_trim(line)) : _JOB_STATE_INVALID;
        const FolderUnit *unit = folder_find(folder, name);
        size_t i;

        if (state < 0)
                return "write a unit's name, and then inactive, loaded or launched";
        if (!unit)
                return "the folder has no such unit: correct or remove the line";
        if (state != JOB_STATE_INACTIVE && unit_name_is_template(name))
                return "a template is only stored: name its instances";
        i = (size_t)(unit - folder->units);
        if (unit->is_state_given)
                return "an earlier line names the same unit: remove one of them";

        folder->units[i].is_state_given = true;
        folder->units[i].desired = state;
        return NULL;
}

void states_apply(const char *text, const char *path, Folder *folder, StrList *ret_faults) {
        static const char byte_order_mark[] = "\xef\xbb\xbf";
        _cleanup_(freep) char *copy = xstrdup(text);
        char *rest = copy, *line;

        if (begins_with(rest, byte_order_mark))
                rest += strlen(byte_order_mark);

        for (unsigned number = 1; (line = strsep(&rest, "\n")); number++) {
                const char *fault;

                line = text_trim(line);
                fault = *line && *line != '#' ? apply_line(line, folder) : NULL;
                if (fault)
                        faults_add(ret_faults, path, "line %u: %s", number, fault);
        }
}
