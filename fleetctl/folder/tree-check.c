/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/folder/tree-check.h"

#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/folder/faults.h"
#include "lib/base/macro.h"
#include "lib/unit/unit-name.h"

enum { LINKS_MAX = 40 /* in a chain, as in path_resolution(7) */ };

/* --- files --- */

static int compare_paths(const void *a, const void *b) {
        const TreeFile *x = a, *y = b;
        int c = strcmp(x->name, y->name);

        return c != 0 ? c : strcmp(x->path, y->path);
}

static int compare_names(const void *a, const void *b) {
        return strcmp(((const TreeFile *)a)->name, ((const TreeFile *)b)->name);
}

TreeFile *tree_find(const Tree *tree, const char *name) {
        const TreeFile key = { .name = name };

        if (tree->n_files == 0)
                return NULL;
        return bsearch(&key, tree->files, tree->n_files, sizeof(key), compare_names);
}

TreeFile *tree_find_template(const Tree *tree, const char *name) {
        char template[UNIT_NAME_MAX_BYTES + 1];
        UnitNameParts parts;

        if (unit_name_split(name, &parts) < 0 || parts.instance_bytes == 0)
                return NULL;
        (void)snprintf(template, sizeof(template), "%.*s@.%s", (int)parts.prefix_bytes,
                       parts.prefix, parts.suffix);
        return tree_find(tree, template);
}

static void drop_namesakes(Tree *tree, StrList *faults) {
        size_t n_kept = 0;

        if (tree->n_files == 0)
                return;

        qsort(tree->files, tree->n_files, sizeof(*tree->files), compare_paths);
        for (size_t i = 0; i < tree->n_files; i++) {
                TreeFile *file = &tree->files[i], *last = n_kept ? &tree->files[n_kept - 1] : NULL;

                if (!last || !streq(last->name, file->name)) {
                        tree->files[n_kept++] = *file;
                        continue;
                }
                faults_add(faults, file->path, "%s has the same name, and there can be only one",
                           last->path);
                tree_file_done(file);
        }
        tree->n_files = n_kept;
}

/* Replaces the path of a link by that of its target. Returns false if it is no link. */
static bool follow_link(char path[PATH_MAX]) {
        const char *slash = strrchr(path, '/');
        char target[PATH_MAX];
        const ssize_t n_target = readlink(path, target, sizeof(target));
        size_t n_folder;

        if (n_target <= 0)
                return false;
        n_folder = slash && *target != '/' ? (size_t)(slash + 1 - path) : 0;
        return snprintf(path + n_folder, PATH_MAX - n_folder, "%.*s", (int)n_target, target) <
               (int)(PATH_MAX - n_folder);
}

static bool is_same_entry(const char *a, const char *b) {
        struct stat x, y;

        return lstat(a, &x) == 0 && lstat(b, &y) == 0 && x.st_dev == y.st_dev &&
               x.st_ino == y.st_ino;
}

/* The last unit of the tree on the chain of links that begins at `file`, or NULL. A file that only has
 * the name of one, in a hidden folder or outside, is not that unit. */
static const TreeFile *find_target(const Tree *tree, const TreeFile *file) {
        const TreeFile *target = NULL;
        char path[PATH_MAX];

        (void)snprintf(path, sizeof(path), "%s", file->path);
        for (size_t i = 0; i < LINKS_MAX && follow_link(path); i++) {
                const char *slash = strrchr(path, '/');
                const TreeFile *other = tree_find(tree, slash ? slash + 1 : path);

                if (other && is_same_entry(other->path, path))
                        target = other;
        }
        return target;
}

/* To systemd, a link from one unit to another is a second name of that unit. Here it would be a
 * second unit. */
static void check_links(Tree *tree, StrList *faults) {
        for (size_t i = 0; i < tree->n_files; i++) {
                TreeFile *file = &tree->files[i];
                const TreeFile *target = find_target(tree, file);

                if (!target || target == tree_find_template(tree, file->name))
                        continue;
                faults_add(
                        faults, file->path,
                        "this link gives %s a second name: write Alias=%s in its [Install] section instead",
                        target->name, file->name);
                file->file = unit_file_free(file->file);
        }
}

void tree_check_files(Tree *tree, StrList *ret_faults) {
        drop_namesakes(tree, ret_faults);
        check_links(tree, ret_faults);
}

/* --- drop-ins --- */

static void check_namesakes(const Tree *tree, StrList *faults) {
        const DropIns *drop_ins = &tree->drop_ins;

        for (size_t i = 1; i < drop_ins->n_items; i++) {
                const DropIn *drop_in = &drop_ins->items[i], *last = drop_in - 1;

                if (streq(drop_in->owner, last->owner) && streq(drop_in->name, last->name))
                        faults_add(faults, drop_in->path,
                                   "%s is for the same units, and has the same name", last->path);
        }
}

/* Reports drop-ins for units that the folder does not have, once for each folder of them. */
static void check_claims(const Tree *tree, StrList *faults) {
        const DropIns *drop_ins = &tree->drop_ins;

        for (size_t i = 0; i < drop_ins->n_items; i++) {
                const DropIn *drop_in = &drop_ins->items[i];
                const char *dot = strrchr(drop_in->owner, '.');
                int n_stem = dot ? (int)(dot - drop_in->owner) : 0;
                bool is_pattern = n_stem == 0 || dot[-1] == '-';
                const TreeFile *template = tree_find_template(tree, drop_in->owner);
                _cleanup_(freep) char *path = NULL;

                /* Without its file, nobody knows which instances a template has. */
                if (drop_in->is_claimed || (template && !template->file))
                        continue;
                path = xstrndup(drop_in->path, (size_t)(drop_in->name - drop_in->path) - 1);
                faults_add(faults, path, "these drop-ins have no effect: there is no %.*s%s.%s",
                           n_stem, drop_in->owner, is_pattern ? "*" : "",
                           dot ? dot + 1 : drop_in->owner);
        }
}

void tree_check_drop_ins(const Tree *tree, StrList *ret_faults) {
        check_namesakes(tree, ret_faults);
        check_claims(tree, ret_faults);
}
