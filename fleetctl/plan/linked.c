/* SPDX-License-Identifier: Apache-2.0 */

#include <ctype.h>
#include <limits.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/plan/intent.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/options/endpoint.h"
#include "lib/unit/options/secret.h"
#include "lib/unit/quadlet.h"

static bool is_renamed_link(const char *path) {
        char target[PATH_MAX] = "";

        return readlink(path, target, sizeof(target) - 1) > 0 &&
               !streq(basename(target), basename(path));
}

/* Does an option in force, other than Description=, contain `name`, not as the end of a longer name? */
static bool mentions(const UnitFile *file, const char *name) {
        FOREACH_OPTION (option, file, NULL, NULL)
                for (const char *c = option->value; (c = strstr(c, name)); c++)
                        if ((c == option->value ||
                             !(isalnum((unsigned char)c[-1]) || strchr("-_", c[-1]))) &&
                            unit_option_is_in_force(file, option) &&
                            !streq(option->name, "Description"))
                                return true;
        return false;
}

static void compare(const FolderUnit *unit, const Unit *other, StrList *ret_faults) {
        _cleanup_(strlist_done) StrList shared = { 0 }, secrets = { 0 };
        _cleanup_(freep) char *host = NULL;
        EndpointLabels labels;
        QuadletName room;

        must(secret_names(unit->file, &secrets));
        for (size_t i = 0; i < secrets.n_items; i++)
                if (secret_pinned(other->options, secrets.items[i]) > 0)
                        xstrlist_addf(&shared, "the secret %s", secrets.items[i]);
        if (mentions(unit->file, other->name) ||
            mentions(unit->file, quadlet_service(other->name, &room)))
                xstrlist_addf(&shared, "the unit %s", other->name);
        if (endpoint_labels(other->name, &labels))
                host = xformat("%s." ENDPOINT_DOMAIN, labels.name);
        if (host && mentions(unit->file, host))
                xstrlist_addf(&shared, "the name %s", host);
        for (size_t i = 0; i < shared.n_items; i++)
                faults_add(
                        ret_faults, unit->path,
                        "it is a link under another name, but still uses %s of the set %s: make that a variable, or copy the file if they are to share it",
                        shared.items[i], other->set);
}

void linked_find_shared(const Intent *intent, StrList *ret_faults) {
        const Page *units = &intent->cluster.units;

        FOREACH_IN_ARRAY (const FolderUnit, unit, intent->folder.units, intent->folder.n_units) {
                const Change *change = changes_get(&intent->changes, unit->name);

                /* Skip instances that were made from a template: their path is the template's. */
                if (!change || !change_brings_content(change) ||
                    !streq(basename(unit->path), unit->name) || !is_renamed_link(unit->path))
                        continue;
                FOREACH_IN_ARRAY (const Unit, other, units->units, units->n_units)
                        if (other->options && other->set && *other->set &&
                            !streq_optional(other->set, intent->set))
                                compare(unit, other, ret_faults);
        }
}
