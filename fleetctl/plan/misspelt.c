/* SPDX-License-Identifier: Apache-2.0 */

/* A dependency on a unit that does not exist orders nothing: the service would be updated although its
 * migration fails. But it may name a unit of the machine, so only a slip of the pen counts. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/folder/folder.h"
#include "fleetctl/options/suggest.h"
#include "fleetctl/plan/changes.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"
#include "lib/unit/needs.h"
#include "lib/unit/quadlet.h"

enum { STEM_MIN_BYTES = 4 }; /* shorter names, such as app and api, are all alike */

/* Adds the names by which systemd knows the unit. An instance counts as its template. */
static void add_names(const char *name, const UnitFile *file, StrList *ret_names) {
        QuadletName room;

        xstrlist_add(ret_names, service_name(name).text);
        xstrlist_add(ret_names, service_name(quadlet_service(name, &room)).text);
        if (!file)
                return;
        if (quadlet_alias(file, name, &room))
                xstrlist_add(ret_names, room.text);
        must(unit_read_words(file, "Install", "Alias", name, ret_names));
}

/* As mysqld.service and mysql.service, web1.service and web2.service, or a template and the unit that
 * groups its instances. */
static bool are_siblings(const char *a, const char *b) {
        for (; *a && *a == *b; a++)
                b++;
        return *a == '@' || *b == '@' || (*a >= '0' && *a <= '9') || (*b >= '0' && *b <= '9') ||
               (begins_with(a, "d.") && *b == '.') || (begins_with(b, "d.") && *a == '.');
}

static bool is_misspelling(const char *typed, const char *name) {
        const char *type = strrchr(name, '.');

        if (type && !strchr(typed, '.')) {
                _cleanup_(freep) char *whole = xformat("%s%s", typed, type);

                return streq(whole, name) || is_misspelling(whole, name);
        }
        return is_slip_of(typed, name) && !are_siblings(typed, name) &&
               (strcspn(name, "@.") >= STEM_MIN_BYTES ||
                strncasecmp(typed, name, strcspn(name, ".") + 1) == 0);
}

/* `own` has the names of the folder's units, and the sorted `known` also those of the cluster's. */
static void check_unit(const FolderUnit *unit, const StrList *own, const StrList *known,
                       DirectiveEffect effects, StrList *ret_faults) {
        _cleanup_(strlist_done) StrList itself = { 0 };

        add_names(unit->name, unit->file, &itself);
        FOREACH_DIRECTIVE (directive, effects) {
                _cleanup_(strlist_done) StrList words = { 0 };

                must(unit_read_words(unit->file, "Unit", directive->name, unit->name, &words));
                FOREACH_IN_ARRAY (char *, word, words.items, words.n_items) {
                        const ServiceName typed = service_name(*word);
                        const char *meant = NULL;

                        if (strlist_has_sorted(known, typed.text) ||
                            strlist_has_sorted(known, *word))
                                continue;
                        FOREACH_IN_ARRAY (char *, name, own->items, own->n_items)
                                if (!meant && quadlet_kind(*name) == QUADLET_NONE &&
                                    !strlist_has(&itself, *name) &&
                                    is_misspelling(typed.text, *name))
                                        meant = *name;
                        if (meant)
                                faults_add(
                                        ret_faults, unit->path,
                                        "%s=%s names no unit of the folder or the cluster; did you mean %s? If it is a unit of the machine, give the folder's a name less like it",
                                        directive->name, *word, meant);
                }
        }
}

void misspelt_find(const Folder *folder, const Snapshot *cluster, const Changes *changes,
                   StrList *ret_faults) {
        _cleanup_(strlist_done) StrList own = { 0 }, known = { 0 };
        /* Of a large cluster, scope_read() has only the units that these name. */
        const DirectiveEffect effects = cluster->is_part ? DIRECTIVE_NEEDS | DIRECTIVE_AFTER |
                                                                   DIRECTIVE_ON_END
                                                         : DIRECTIVE_ANY;
        const char *path = "";

        FOREACH_IN_ARRAY (const FolderUnit, unit, folder->units, folder->n_units)
                add_names(unit->name, unit->file, &own);
        must(strlist_copy(&own, &known));
        FOREACH_IN_ARRAY (const Unit, unit, cluster->units.units, cluster->units.n_units)
                if (!changes_get(changes, unit->name))
                        add_names(unit->name, unit->options, &known);
        strlist_sort(&known);

        FOREACH_IN_ARRAY (const FolderUnit, unit, folder->units, folder->n_units) {
                const Change *change = changes_get(changes, unit->name);

                if (streq(unit->path, path) || (change && !change_brings_content(change)))
                        continue;
                path = unit->path;
                check_unit(unit, &own, &known, effects, ret_faults);
        }
}
