/* SPDX-License-Identifier: Apache-2.0 */

/* The packaged folder of the entry has an empty local.cfg. Applying it over an admin's edited copy of
 * the folder would remove their rules, and with them perhaps a site's password. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/plan/intent.h"
#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "lib/unit/options/attached.h"

static const UnitOption *find_local(const UnitFile *file, AttachedFile *ret_attached) {
        const char *name = "local.cfg";
        const UnitOption *option = file ? attached_find(file, &name) : NULL;

        return option && attached_read(option, ret_attached, NULL) == 0 ? option : NULL;
}

/* Is there a line that is neither blank nor a comment? */
static bool has_rules(const char *text) {
        static const char blanks[] = " \t\r\n\xef\xbb\xbf"; /* and a byte order mark */

        for (text += strspn(text, blanks); *text == '#'; text += strspn(text, blanks))
                text += strcspn(text, "\n");
        return *text != '\0';
}

static bool is_local_forgotten(const Intent *intent) {
        return variables_find(&intent->folder.variables.values, "LOCAL") &&
               !variables_find(&intent->folder.given, "LOCAL") &&
               !variables_find(&intent->resets, "LOCAL");
}

void entry_rules_check(Client *client, const Intent *intent, StrList *ret_faults) {
        const Change *change = changes_get(&intent->changes, "entry.service");
        _cleanup_(buf_done) Buf former = { 0 };
        _cleanup_(freep) char *text = NULL;
        AttachedFile before, after;
        const UnitOption *option;
        Diag diag = { 0 };

        if (!change || !change->current || intent->saved.n_units > 0 ||
            !is_local_forgotten(intent) || !find_local(change->current->options, &before))
                return;
        option = find_local(change->file, &after);
        if (!option || !option->source || streq(before.hash, after.hash) ||
            file_read(option->source, ATTACHED_MAX_BYTES, &text, NULL) < 0 || has_rules(text))
                return;

        /* Not every role may read attached files. */
        if (attached_fetch(client, before.hash, &former, &diag) < 0 || has_rules(former.data ?: ""))
                faults_add(
                        ret_faults, option->source,
                        "it has no rules, and would replace yours, such as passwords. Add --var LOCAL=/FOLDER, with the folder that has your local.cfg, or --reset-var=LOCAL to drop them");
}
