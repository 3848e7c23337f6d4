/* SPDX-License-Identifier: Apache-2.0 */

/* Walks through a folder. Links to folders are followed, unless they lead to a folder that is being
 * read, which would never end. A dangling link is a fault whatever its name is, because it may
 * have been a folder full of units, which would then seem to be gone. */

#include "fleetctl/folder/tree.h"

#include <ctype.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/folder/folder.h"
#include "fleetctl/folder/source.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/macro.h"
#include "lib/base/slip.h"
#include "lib/base/system/file.h"
#include "lib/model/entity/service.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/unit-name.h"

enum { SET_FILE_MAX_BYTES = 64 * 1024 };

/* A folder that is being read, linked to the folders that contain it. */
typedef struct Level {
        const struct Level *outer; /* NULL for the outermost */
        const char *path;
        dev_t device;
        ino_t inode;
        int depth;
} Level;

typedef struct Walk {
        Tree *tree;      /* borrowed, like the next two */
        StrList *faults; /* gets what is wrong */
        Folder *folder;
        StrList attachments; /* owned; from attachments_find() */
        size_t n_entries;
        size_t n_bytes; /* total size of the unit files read so far */
} Walk;

static void tree_file_done(TreeFile *file) {
        free(file->path);
        unit_file_free(file->file);
}

void tree_done(Tree *tree) {
        for (size_t i = 0; i < tree->n_files; i++)
                tree_file_done(&tree->files[i]);
        free(tree->files);
        drop_ins_done(&tree->drop_ins);
        free(tree->states);
        strlist_done(&tree->mistyped);
        *tree = (Tree){ 0 };
}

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
        if (STREQ_ANY(dot, ".wants", ".requires", ".upholds"))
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

static int read_unit(Walk *walk, const char *path, const char *name) {
        Diag diag = { 0 };
        TreeFile *file;
        int r;

        if (unit_name_check(name, &diag) < 0) {
                faults_add(walk->faults, path, "%s", diag.message);
                return 0;
        }

        file = XARRAY_APPEND(walk->tree->files, walk->tree->n_files);
        file->path = xstrdup(path);
        file->name = file->path + strlen(path) - strlen(name);

        r = source_read_unit(path, &walk->folder->variables, &file->file, &diag);
        if (r != 0) {
                faults_add(walk->faults, path, "%s", r < 0 ? diag.message : "it leads to no file");
                return 0;
        }

        walk->n_bytes += unit_file_bytes(file->file);
        if (walk->n_bytes >> 20 < SOURCE_MAX_MIB)
                return 0;
        return source_reach_limit(path, SOURCE_MAX_MIB, "MiB of unit files", walk->faults);
}

/* Returns false after adding a fault. */
static bool read_text(Walk *walk, const char *path, const struct stat *status, size_t max_bytes,
                      char **ret_text, size_t *ret_n_bytes) {
        const int r = S_ISREG(status->st_mode) ? file_read(path, max_bytes, ret_text, ret_n_bytes)
                                               : -EINVAL;

        check_oom(r);
        if (r < 0)
                faults_add(walk->faults, path, "%s", strerror(-r));
        return r == 0;
}

static void read_set(Walk *walk, const char *path, const struct stat *status, const Level *level) {
        _cleanup_(freep) char *text = NULL;
        Diag diag = { 0 };

        if (level->outer)
                faults_add(walk->faults, path,
                           "all units here are one set: its name belongs in the outermost folder");
        else if (read_text(walk, path, status, SET_FILE_MAX_BYTES, &text, NULL) &&
                 set_name_read(text, &walk->folder->set, &diag) < 0)
                faults_add(walk->faults, path, "%s", diag.message);
}

static void read_states(Walk *walk, const char *path, const struct stat *status,
                        const Level *level) {
        char **text = &walk->tree->states;
        size_t n_bytes = 0;

        if (level->outer)
                faults_add(walk->faults, path, "this file belongs in the outermost folder");
        else if (read_text(walk, path, status, STATES_MAX_BYTES, text, &n_bytes) &&
                 strlen(*text) < n_bytes)
                faults_add(walk->faults, path, "it has a NUL byte: save it as UTF-8");
}

/* Is the first line that is no comment the header of a unit's section? */
static bool begins_like_unit(const char *path) {
        _cleanup_(freep) char *text = NULL;
        struct stat status;
        char *line;

        if (stat(path, &status) < 0 || !S_ISREG(status.st_mode) ||
            file_read(path, UNIT_FILE_MAX_BYTES, &text, NULL) < 0)
                return false;
        line = text + strspn(text, " \t\r\n\xef\xbb\xbf");
        while (*line == '#' || *line == ';') {
                line += strcspn(line, "\n");
                line += strspn(line, " \t\r\n");
        }
        if (*line++ != '[')
                return false;
        line[strcspn(line, "]")] = '\0';
        if (STREQ_ANY(line, "Unit", "Install", "X-Fleet"))
                return true;
        *line = (char)tolower((unsigned char)*line);
        return unit_suffix_is_valid(line);
}

/* Notes a file that was meant to end in `wanted`. A mark as in "a.conf~" or "a.conf_" is no slip. */
static void note_mistyped(Walk *walk, const char *path, const char *wanted) {
        const char *dot = strrchr(basename(path), '.');

        if (dot && !streq(dot + 1, wanted) && isalpha((unsigned char)dot[strlen(dot) - 1]) &&
            is_slip_of(dot + 1, wanted) && begins_like_unit(path)) {
                xstrlist_add(&walk->tree->mistyped, path);
                xstrlist_add(&walk->tree->mistyped, wanted);
        }
}

static int read_drop_ins(Walk *walk, const char *path, const char *name, const Level *level) {
        _cleanup_(freep) char *owner = xstrndup(name, strlen(name) - strlen(".d"));
        _cleanup_(strlist_done) StrList names = { 0 };

        (void)source_list(path, &names, NULL); /* source_read_drop_ins() reports a failure */
        for (size_t i = 0; i < names.n_items; i++) {
                _cleanup_(freep) char *inner = source_join(path, names.items[i]);

                note_mistyped(walk, inner, "conf");
        }
        xstrlist_add_once(&walk->folder->drop_in_places, level->path);
        return source_read_drop_ins(path, owner, &walk->folder->variables, &walk->tree->drop_ins,
                                    walk->faults);
}

static int read_folder(Walk *walk, const char *path, const struct stat *status, const Level *outer);

bool tree_is_namesake(const char *path, const struct stat *status) {
        QuadletKind kind = quadlet_kind(path);
        _cleanup_(freep) char *text = NULL;
        char header[16];
        size_t n_bytes;
        int r;

        if (kind == QUADLET_NONE || kind == QUADLET_CONTAINER || status->st_size == 0)
                return false;
        r = file_read(path, UNIT_FILE_MAX_BYTES, &text, &n_bytes);
        if (r < 0)
                return r == -EFBIG;
        if (checkout_stands_for_unit(path, text, n_bytes))
                return false;

        (void)snprintf(header, sizeof(header), "[%s]", quadlet_section(kind));
        return strstr(text, "[Match]") || (!strstr(text, header) && !strstr(text, "[Unit]"));
}

/* Warns of an unsupported Quadlet file. The section header tells it apart from, say, meson.build. */
static void warn_unsupported(Walk *walk, const char *path) {
        const char *header = quadlet_unsupported_header(path);
        _cleanup_(freep) char *text = NULL;
        Diag diag = { 0 };
        int r = header ? file_read(path, UNIT_FILE_MAX_BYTES, &text, NULL) : -ENOENT;

        check_oom(r);
        if (r < 0 || !strstr(text, header))
                return;
        (void)quadlet_check_supported(path, &diag);
        faults_add(&walk->folder->warnings, path, "it is left out, because %s", diag.message);
}

static void check_other(Walk *walk, const char *path, const char *name) {
        static const char types[][10] = { "automount", "container", "image",   "mount", "network",
                                          "path",      "pod",       "service", "slice", "socket",
                                          "swap",      "target",    "timer",   "volume" };
        Diag diag = { 0 };

        for (size_t i = 0; i < ELEMENTSOF(types); i++)
                note_mistyped(walk, path, types[i]);
        if (checkout_check_other(path, entry_kind(name, true) == ENTRY_DROP_INS, &diag) < 0)
                faults_add(walk->faults, path, "%s", diag.message);
        else
                warn_unsupported(walk, path);
}

static int read_entry(Walk *walk, const char *name, const Level *level) {
        _cleanup_(freep) char *path = source_join(level->path, name);
        struct stat status;

        if (stat(path, &status) < 0) {
                faults_add(walk->faults, path, "%s",
                           errno == ENOENT ? "it is a link to nowhere" : strerror(errno));
                return 0;
        }

        if (attachments_have(&walk->attachments, path))
                return 0;

        switch (entry_kind(name, S_ISDIR(status.st_mode))) {
        case ENTRY_FOLDER:
                return read_folder(walk, path, &status, level);
        case ENTRY_UNIT:
                return tree_is_namesake(path, &status) ? 0 : read_unit(walk, path, name);
        case ENTRY_DROP_INS:
                return read_drop_ins(walk, path, name, level);
        case ENTRY_LINKS:
                faults_add(
                        walk->faults, path,
                        "such folders have no effect in a cluster: use Wants=, Requires= or, in [Install], WantedBy=");
                return 0;
        case ENTRY_SET:
                read_set(walk, path, &status, level);
                return 0;
        case ENTRY_STATES:
                read_states(walk, path, &status, level);
                return 0;
        case ENTRY_OTHER:
                if (S_ISREG(status.st_mode))
                        check_other(walk, path, name);
                return 0;
        }
        return 0;
}

static bool is_being_read(const Level *level) {
        for (const Level *outer = level->outer; outer; outer = outer->outer)
                if (outer->device == level->device && outer->inode == level->inode)
                        return true;
        return false;
}

static int read_folder(Walk *walk, const char *path, const struct stat *status,
                       const Level *outer) {
        const Level level = { outer, path, status->st_dev, status->st_ino,
                              outer ? outer->depth + 1 : 0 };
        _cleanup_(strlist_done) StrList names = { 0 };
        Diag diag = { 0 };
        int r;

        if (is_being_read(&level))
                return 0;
        if (level.depth > TREE_MAX_DEPTH)
                return source_reach_limit(path, TREE_MAX_DEPTH, "folders within folders",
                                          walk->faults);

        r = source_list(path, &names, &diag);
        if (r != 0) {
                faults_add(walk->faults, path, "%s",
                           r < 0 ? diag.message : "there is no such folder");
                return 0;
        }

        walk->n_entries += names.n_items;
        if (walk->n_entries > TREE_MAX_ENTRIES)
                return source_reach_limit(path, TREE_MAX_ENTRIES, "files and folders",
                                          walk->faults);
        for (size_t i = 0; r == 0 && i < names.n_items; i++)
                r = read_entry(walk, names.items[i], &level);
        return r;
}

static void shorten(StrList *list, size_t n_items) {
        while (list->n_items > n_items)
                free(list->items[--list->n_items]);
}

int tree_read(const char *path, Folder *folder, Tree *ret_tree, StrList *ret_faults) {
        Walk walk = { .tree = ret_tree, .faults = ret_faults, .folder = folder };
        const size_t n_faults = ret_faults->n_items, n_warnings = folder->warnings.n_items;
        struct stat status;
        int r;

        if (stat(path, &status) < 0) {
                faults_add(ret_faults, path, "%s", strerror(errno));
                return 0;
        }
        r = read_folder(&walk, path, &status, NULL);
        attachments_find(ret_tree, &walk.attachments);
        if (walk.attachments.n_items == 0)
                return r;

        /* Only now is it known that some of the files were no units, so start over without them. */
        tree_done(ret_tree);
        shorten(ret_faults, n_faults);
        shorten(&folder->warnings, n_warnings);
        strlist_done(&folder->drop_in_places);
        free(TAKE(folder->set));
        walk.n_entries = walk.n_bytes = 0;
        r = read_folder(&walk, path, &status, NULL);
        strlist_done(&walk.attachments);
        return r;
}

/* --- the files taken together --- */

enum { LINKS_MAX = 40 /* in a chain, as in path_resolution(7) */ };

static int compare_paths(const void *a, const void *b) {
        const TreeFile *x = a, *y = b;

        return strcmp(x->name, y->name) ?: strcmp(x->path, y->path);
}

static int compare_names(const void *a, const void *b) {
        return strcmp(((const TreeFile *)a)->name, ((const TreeFile *)b)->name);
}

TreeFile *tree_find(const Tree *tree, const char *name) {
        const TreeFile key = { .name = name };

        return ARRAY_SEARCH(&key, tree->files, tree->n_files, compare_names);
}

TreeFile *tree_find_template(const Tree *tree, const char *name) {
        return unit_name_is_instance(name) ? tree_find(tree, service_name(name).text) : NULL;
}

static void drop_namesakes(Tree *tree, StrList *faults) {
        size_t n_kept = 0;

        ARRAY_SORT(tree->files, tree->n_files, compare_paths);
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
        char target[PATH_MAX];
        size_t n_folder;

        if (!file_read_link(AT_FDCWD, path, target))
                return false;
        n_folder = *target == '/' ? 0 : (size_t)(basename(path) - path);
        return snprintf(path + n_folder, PATH_MAX - n_folder, "%s", target) <
               (int)(PATH_MAX - n_folder);
}

static bool is_same_entry(const char *a, const char *b) {
        struct stat x, y;

        return lstat(a, &x) == 0 && lstat(b, &y) == 0 && x.st_dev == y.st_dev &&
               x.st_ino == y.st_ino;
}

/* Follows the chain of links from `file`, and returns the last unit of the tree on it, or NULL. A file
 * in a hidden folder or outside the tree does not count, even if it has a unit's name. */
static const TreeFile *find_target(const Tree *tree, const TreeFile *file) {
        const TreeFile *target = NULL;
        char path[PATH_MAX];

        (void)snprintf(path, sizeof(path), "%s", file->path);
        for (size_t i = 0; i < LINKS_MAX && follow_link(path); i++) {
                const TreeFile *other = tree_find(tree, basename(path));

                if (other && is_same_entry(other->path, path))
                        target = other;
        }
        return target;
}

void tree_check_files(Tree *tree, StrList *faults) {
        drop_namesakes(tree, faults);

        /* To systemd, a link from one unit to another is a second name of that unit. Here it would be a
         * second unit. */
        FOREACH_IN_ARRAY (TreeFile, file, tree->files, tree->n_files) {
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

void tree_check_suffixes(const Tree *tree, StrList *faults) {
        const StrList *mistyped = &tree->mistyped;

        for (size_t i = 0; i < mistyped->n_items; i += 2)
                if (!tree_attaches(tree, mistyped->items[i]))
                        faults_add(
                                faults, mistyped->items[i],
                                "its suffix looks mistyped: end its name in .%s, or in .disabled to leave it out",
                                mistyped->items[i + 1]);
}

void tree_check_drop_ins(const Tree *tree, StrList *faults) {
        const DropIns *drop_ins = &tree->drop_ins;

        for (size_t i = 0; i < drop_ins->n_items; i++) {
                const DropIn *drop_in = &drop_ins->items[i];
                const char *dot = strrchr(drop_in->owner, '.');
                int n_stem = dot ? (int)(dot - drop_in->owner) : 0;
                bool is_pattern = n_stem == 0 || dot[-1] == '-';
                const TreeFile *template = tree_find_template(tree, drop_in->owner);
                _cleanup_(freep) char *path = NULL;

                if (i > 0 && streq(drop_in->owner, drop_in[-1].owner) &&
                    streq(drop_in->name, drop_in[-1].name))
                        faults_add(faults, drop_in->path,
                                   "%s is for the same units, and has the same name",
                                   drop_in[-1].path);

                /* If the template's file has a fault, its instances are unknown, so do not complain. */
                if (drop_in->is_claimed || (template && !template->file))
                        continue;
                /* Name the .d folder, not the file, so that faults_sort() merges the repetitions. */
                path = xstrndup(drop_in->path, (size_t)(drop_in->name - drop_in->path) - 1);
                faults_add(faults, path, "these drop-ins have no effect: there is no %.*s%s.%s",
                           n_stem, drop_in->owner, is_pattern ? "*" : "",
                           dot ? dot + 1 : drop_in->owner);
        }
}
