/* SPDX-License-Identifier: Apache-2.0 */

/* Tells which files of a folder lie in a directory that a unit attaches. Such a file is content, even
 * if it is named like a unit, as the .service files of Avahi and D-Bus are. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/folder/source.h"
#include "fleetctl/folder/tree.h"
#include "lib/base/collections/foreach.h"

/* Resolves all but the last part: an attached link to a unit leaves that unit what it is. */
static char *locate(const char *path) {
        _cleanup_(freep) char *folder = xformat("%.*s.", (int)(basename(path) - path), path);
        _cleanup_(freep) char *real = realpath(folder, NULL);

        return source_join(real ?: folder, basename(path));
}

bool attachment_has_meaning(const char *name) {
        _cleanup_(freep) char *copy = xstrdup(name);

        for (char *rest = copy, *part; (part = strsep(&rest, "/")) && *part != '.';)
                if (entry_kind(part, rest != NULL) != (rest ? ENTRY_FOLDER : ENTRY_OTHER))
                        return true;
        return false;
}

static void add_from(const char *path, const UnitFile *file, StrList *ret_places) {
        _cleanup_(strlist_done) StrList places = { 0 };

        FOREACH_OPTION (option, file, "X-Fleet", "File") {
                _cleanup_(freep) char *name = xstrndup(option->value, strcspn(option->value, " "));
                _cleanup_(freep) char *place = NULL, *own = NULL;

                if (!option->source || !attachment_has_meaning(name))
                        continue;
                place = locate(option->source);
                own = locate(path);
                /* With File=. a unit attaches itself and the units beside it, which stay units. */
                if (streq(place, own))
                        return;
                if (strchr(name, '/'))
                        xstrlist_add(&places, place);
        }
        for (size_t i = 0; i < places.n_items; i++)
                xstrlist_add(ret_places, places.items[i]);
}

void attachments_find(const Tree *tree, StrList *ret_places) {
        FOREACH_IN_ARRAY (const TreeFile, file, tree->files, tree->n_files)
                if (file->file)
                        add_from(file->path, file->file, ret_places);
        FOREACH_IN_ARRAY (const DropIn, drop_in, tree->drop_ins.items, tree->drop_ins.n_items)
                add_from(drop_in->path, drop_in->file, ret_places);
        strlist_sort(ret_places);
}

static bool has_file(const StrList *places, const char *path) {
        _cleanup_(freep) char *place = locate(path);

        return strlist_has_sorted(places, place);
}

bool attachments_have(const StrList *places, const char *path) {
        _cleanup_(strlist_done) StrList names = { 0 };

        if (places->n_items == 0)
                return false;
        if (source_list(path, &names, NULL) != 0)
                return has_file(places, path);
        for (size_t i = 0; i < names.n_items; i++) {
                _cleanup_(freep) char *inner = source_join(path, names.items[i]);

                if (!has_file(places, inner))
                        return false;
        }
        return true;
}

static bool attaches(const UnitFile *file, const char *place) {
        FOREACH_OPTION (option, file, "X-Fleet", "File") {
                _cleanup_(freep) char *source = option->source ? locate(option->source) : NULL;

                if (streq_optional(source, place))
                        return true;
        }
        return false;
}

bool tree_attaches(const Tree *tree, const char *path) {
        _cleanup_(freep) char *place = locate(path);

        FOREACH_IN_ARRAY (const TreeFile, file, tree->files, tree->n_files)
                if (file->file && attaches(file->file, place))
                        return true;
        FOREACH_IN_ARRAY (const DropIn, drop_in, tree->drop_ins.items, tree->drop_ins.n_items)
                if (attaches(drop_in->file, place))
                        return true;
        return false;
}
