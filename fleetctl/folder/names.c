/* SPDX-License-Identifier: Apache-2.0 */

/* Editors' backups need no rule: what they append to a name makes it one that is ignored. */

#include "fleetctl/folder/names.h"

#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "lib/base/macro.h"
#include "lib/unit/unit-name.h"

/* Is it the name of a unit, or only a type, which stands for all units of the type? */
static bool is_owner(const char *name, size_t n_bytes) {
        char owner[UNIT_NAME_MAX_BYTES + 1]; /* longer than a file's name can be */
        const char *dot;

        (void)snprintf(owner, sizeof(owner), "%.*s", (int)n_bytes, name);
        dot = strrchr(owner, '.');
        return unit_suffix_is_valid(dot ? dot + 1 : owner);
}

static EntryKind folder_kind(const char *name) {
        const char *dot = strrchr(name, '.');

        if (!dot || !is_owner(name, (size_t)(dot - name)))
                return ENTRY_FOLDER;
        if (streq(dot, ".wants") || streq(dot, ".requires") || streq(dot, ".upholds"))
                return ENTRY_LINKS;
        return streq(dot, ".d") ? ENTRY_DROP_INS : ENTRY_FOLDER;
}

EntryKind entry_kind(const char *name, bool is_folder) {
        const char *dot = strrchr(name, '.');

        if (is_folder)
                return folder_kind(name);
        if (streq(name, "fleet.set"))
                return ENTRY_SET;
        if (streq(name, "fleet.states"))
                return ENTRY_STATES;
        return dot && unit_suffix_is_valid(dot + 1) ? ENTRY_UNIT : ENTRY_OTHER;
}

int drop_in_owners(const char *name, StrList *ret_owners) {
        UnitNameParts parts;
        int r = unit_name_split(name, &parts);

        if (r < 0)
                return r;
        xstrlist_add(ret_owners, name);
        if (parts.instance_bytes > 0)
                xstrlist_addf(ret_owners, "%.*s@.%s", (int)parts.prefix_bytes, name, parts.suffix);
        /* A dash at either end of the prefix separates nothing. */
        for (size_t n = parts.prefix_bytes; n > 2; n--)
                if (name[n - 2] == '-')
                        xstrlist_addf(ret_owners, "%.*s.%s", (int)(n - 1), name, parts.suffix);
        xstrlist_add(ret_owners, parts.suffix);
        return 0;
}
