/* SPDX-License-Identifier: Apache-2.0 */

/* A single file loses its folder on the way into the cluster, and a directory keeps it. So names with a
 * slash are written as the largest directories that give them in this order. */

#include "fleetctl/export/paths.h"

#include <errno.h>
#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/folder/names.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/macro.h"

enum { NAME_BYTES = ATTACHED_NAME_MAX_BYTES + 1 };

/* Would the reader of a folder take this file, or a directory above it, for something of its own? */
static bool has_meaning(const char *name) {
        char copy[NAME_BYTES], *rest = copy;
        const char *part;

        (void)snprintf(copy, sizeof(copy), "%s", name);
        while ((part = strsep(&rest, "/")) && *part != '.')
                if (entry_kind(part, rest != NULL) != (rest ? ENTRY_FOLDER : ENTRY_OTHER))
                        return true;
        return false;
}

static char *place_of(const char *name) {
        return xformat("%s%s", has_meaning(name) ? ".attached/" : "", name);
}

char *paths_place(const AttachedFile *file) {
        char name[NAME_BYTES];

        (void)snprintf(name, sizeof(name), "%.*s", (int)file->n_name_bytes, file->name);
        return place_of(name);
}

/* The order in which a directory is read: by the names at each level. */
static bool is_read_before(const char *a, const char *b) {
        for (; *a && *a == *b; a++)
                b++;
        return *a != *b && (*a == '/' || (*b != '/' && *a < *b));
}

/* How many names, from `first` on, does the directory of its first `n_bytes` give? 0 if it has other
 * files, too. */
static size_t count_directory(const StrList *names, size_t first, size_t n_bytes) {
        StrList run = { .items = names->items + first, .n_items = 1 }; /* borrows */

        while (first + run.n_items < names->n_items &&
               strncmp(run.items[run.n_items], run.items[0], n_bytes) == 0 &&
               is_read_before(run.items[run.n_items - 1], run.items[run.n_items]))
                run.n_items++;
        for (size_t i = 0; i < names->n_items; i++)
                if (strncmp(names->items[i], run.items[0], n_bytes) == 0 &&
                    !strlist_has(&run, names->items[i]))
                        return 0;
        return run.n_items;
}

/* Adds the File= for the name `first`. Returns the number of names that it stands for. */
static size_t add_path(UnitFile *file, const StrList *names, size_t first) {
        const char *name = names->items[first], *slash = name;
        _cleanup_(freep) char *path = NULL;
        size_t n_names = 0;

        while (n_names == 0 && (slash = strchr(slash + 1, '/')))
                n_names = count_directory(names, first, (size_t)(slash - name) + 1);
        path = slash ? xstrndup(name, (size_t)(slash - name) + 1) : place_of(name);
        must(unit_file_add(file, "X-Fleet", "File", path));
        return slash ? n_names : 1;
}

static int read_names(const UnitFile *stored, StrList *ret_names, Diag *diag) {
        int r = attached_check(stored, diag);

        for (size_t i = 0; r == 0 && i < stored->n_options; i++) {
                AttachedFile attached;
                const char *name;

                if (!attached_is_option(&stored->options[i]) ||
                    attached_read(&stored->options[i], &attached, NULL) < 0)
                        continue;
                xstrlist_add_bytes(ret_names, attached.name, attached.n_name_bytes);
                name = ret_names->items[ret_names->n_items - 1];
                if (strchr(name, '/') && has_meaning(name))
                        r = diag_set(diag, -EINVAL, "in a folder, %s would be read as a unit",
                                     name);
        }
        return r;
}

int paths_restore(const UnitFile *stored, UnitFile **ret_file, Diag *diag) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(strlist_done) StrList names = { 0 };
        size_t n_seen = 0, n_covered = 0;
        int r = read_names(stored, &names, diag);

        if (r < 0)
                return r;
        must(unit_file_new(&file));
        for (size_t i = 0; i < stored->n_options; i++)
                if (!attached_is_option(&stored->options[i]))
                        must(unit_file_add_option(file, &stored->options[i]));
                else if (n_seen++ == n_covered && n_covered < names.n_items)
                        n_covered += add_path(file, &names, n_covered);
        *ret_file = TAKE(file);
        return 0;
}
