/* SPDX-License-Identifier: Apache-2.0 */

/* What a later import means for a project that runs. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/folder/project-id.h"
#include "fleetctl/plan/intent.h"
#include "lib/base/collections/foreach.h"

/* web.container, web@.container and web@1.container are one service of a Compose file. */
static bool has_service_of(const Folder *folder, const char *name) {
        const size_t n_bytes = strchr(name, '@') ? strcspn(name, "@")
                                                 : strlen(name) - strlen(".container");

        FOREACH_IN_ARRAY (const FolderUnit, unit, folder->units, folder->n_units)
                if (strncmp(unit->name, name, n_bytes) == 0 &&
                    STREQ_ANY(unit->name + n_bytes, ".container", "@.container"))
                        return true;
        return false;
}

static bool names(const UnitFile *file, const char *unit, const char *network) {
        _cleanup_(strlist_done) StrList named = { 0 };

        if (file)
                check_oom(quadlet_named(file, unit, &named));
        return strlist_has(&named, network);
}

static bool is_stray(const Intent *intent, const Unit *unit, QuadletKind kind) {
        return quadlet_kind(unit->name) == kind && streq_optional(unit->set, intent->set) &&
               !folder_find(&intent->folder, unit->name);
}

/* Have the project's containers used it, whereas no unit will? */
static bool is_left(const Intent *intent, const char *network) {
        const Page *units = &intent->cluster.units;
        bool was_used = false;

        FOREACH_IN_ARRAY (const FolderUnit, unit, intent->folder.units, intent->folder.n_units)
                if (names(unit->file, unit->name, network))
                        return false;
        FOREACH_IN_ARRAY (const Unit, unit, units->units, units->n_units) {
                if (!names(unit->options, unit->name, network))
                        continue;
                if (!folder_find(&intent->folder, unit->name) &&
                    !strlist_has(&intent->gone, unit->name))
                        return false;
                was_used = true;
        }
        return was_used;
}

void imported_find_replaced(Intent *intent) {
        const Page *units = &intent->cluster.units;

        FOREACH_IN_ARRAY (const Unit, unit, units->units, units->n_units)
                if (is_stray(intent, unit, QUADLET_CONTAINER) &&
                    has_service_of(&intent->folder, unit->name))
                        xstrlist_add_once(&intent->gone, unit->name);
        /* A part of the cluster may lack other users of the network. */
        FOREACH_IN_ARRAY (const Unit, unit, units->units, units->n_units)
                if (!intent->cluster.is_part && is_stray(intent, unit, QUADLET_NETWORK) &&
                    is_left(intent, unit->name))
                        xstrlist_add_once(&intent->gone, unit->name);
}

/* Does a running container exchange all of its networks for others? */
static bool changes_networks(const Change *change) {
        _cleanup_(strlist_done) StrList named = { 0 };
        bool has_network = false;

        if (!change->current || !change->current->options || !change->runs)
                return false;
        check_oom(quadlet_named(change->current->options, change->name, &named));
        FOREACH_IN_ARRAY (char *, name, named.items, named.n_items) {
                if (quadlet_kind(*name) != QUADLET_NETWORK)
                        continue;
                if (names(change->file, change->name, *name))
                        return false;
                has_network = true;
        }
        return has_network;
}

void imported_print_interruption(const Intent *intent, Buf *out) {
        if (!project_id_of_folder(&intent->folder))
                return;
        FOREACH_IN_ARRAY (const Change, change, intent->changes.items, intent->changes.n_items)
                if (change->kind == CHANGE_CONTENT && changes_networks(change)) {
                        xbuf_printf(
                                out,
                                "This interrupts the project: %s changes its network, and the containers in the former one cannot reach it until they have been replaced, too.\n",
                                change->name);
                        return;
                }
}
