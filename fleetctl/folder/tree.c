/* SPDX-License-Identifier: Apache-2.0 */

/* Walks through a folder. Links to folders are followed, unless they lead to a folder that is being
 * read, which would never end. A dangling link is a fault whatever its name is, because it may
 * have been a folder full of units, which would then seem to be gone. */

#include "fleetctl/folder/tree.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/folder/checkout.h"
#include "fleetctl/folder/faults.h"
#include "fleetctl/folder/names.h"
#include "fleetctl/folder/set.h"
#include "fleetctl/folder/source.h"
#include "fleetctl/folder/states.h"
#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/unit-name.h"

enum { SET_FILE_MAX_BYTES = 4096 };

/* A folder that is being read, and those around it. */
typedef struct Level {
        const struct Level *outer; /* NULL for the outermost */
        const char *path;
        dev_t device;
        ino_t inode;
        int depth;
} Level;

/* The walk. */
typedef struct Walk {
        Tree *tree;      /* borrowed, like the faults */
        StrList *faults; /* result, too */
        size_t n_entries;
        size_t n_bytes; /* of unit files */
} Walk;

void tree_file_done(TreeFile *file) {
        free(file->path);
        unit_file_free(file->file);
}

void tree_done(Tree *tree) {
        for (size_t i = 0; i < tree->n_files; i++)
                tree_file_done(&tree->files[i]);
        free(tree->files);
        drop_ins_done(&tree->drop_ins);
        strlist_done(&tree->drop_in_places);
        strlist_done(&tree->warnings);
        free(tree->set);
        free(tree->states);
        *tree = (Tree){ 0 };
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

        r = source_read_unit(path, &file->file, &diag);
        if (r != 0) {
                faults_add(walk->faults, path, "%s", r < 0 ? diag.message : "it leads to no file");
                return 0;
        }

        walk->n_bytes += unit_file_bytes(file->file);
        return walk->n_bytes >> 20 < SOURCE_MAX_MIB
                       ? 0
                       : source_reach_limit(path, SOURCE_MAX_MIB, "MiB of unit files",
                                            walk->faults);
}

static void read_set(Walk *walk, const char *path, const struct stat *status, const Level *level) {
        _cleanup_(freep) char *text = NULL;
        Diag diag = { 0 };
        int r;

        if (level->outer) {
                faults_add(walk->faults, path,
                           "all units here are one set: its name belongs in the outermost folder");
                return;
        }

        r = S_ISREG(status->st_mode) ? file_read(path, SET_FILE_MAX_BYTES, &text, NULL) : -EINVAL;
        if (r < 0)
                (void)diag_set(&diag, r, "%s", strerror(-r));
        else
                r = set_name_read(text, &walk->tree->set, &diag);
        check_oom(r);
        if (r < 0)
                faults_add(walk->faults, path, "%s", diag.message);
}

static void read_states(Walk *walk, const char *path, const struct stat *status,
                        const Level *level) {
        Diag diag = { 0 };
        size_t n_bytes = 0;
        int r;

        if (level->outer) {
                faults_add(walk->faults, path, "this file belongs in the outermost folder");
                return;
        }

        r = S_ISREG(status->st_mode)
                    ? file_read(path, STATES_MAX_BYTES, &walk->tree->states, &n_bytes)
                    : -EINVAL;
        if (r < 0)
                (void)diag_set(&diag, r, "%s", strerror(-r));
        else if (strlen(walk->tree->states) < n_bytes)
                r = diag_set(&diag, -EBADMSG, "it has a NUL byte: save it as UTF-8");
        check_oom(r);
        if (r < 0)
                faults_add(walk->faults, path, "%s", diag.message);
}

static int read_drop_ins(Walk *walk, const char *path, const char *name, const Level *level) {
        StrList *places = &walk->tree->drop_in_places;
        _cleanup_(freep) char *owner = xstrndup(name, strlen(name) - strlen(".d"));

        xstrlist_add_once(places, level->path);
        return source_read_drop_ins(path, owner, &walk->tree->drop_ins, walk->faults);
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

/* The header distinguishes it from an unrelated file, such as meson.build. */
static void warn_unsupported(Walk *walk, const char *path) {
        const char *header = quadlet_unsupported_header(path);
        _cleanup_(freep) char *text = NULL;
        Diag diag = { 0 };
        int r = header ? file_read(path, UNIT_FILE_MAX_BYTES, &text, NULL) : -ENOENT;

        check_oom(r);
        if (r < 0 || !strstr(text, header))
                return;
        (void)quadlet_check_supported(path, &diag);
        faults_add(&walk->tree->warnings, path, "it is left out, because %s", diag.message);
}

static int check_other(Walk *walk, const char *path, const char *name, const struct stat *status) {
        Diag diag = { 0 };
        int r;

        if (!S_ISREG(status->st_mode))
                return 0;
        r = checkout_check_other(path, entry_kind(name, true) == ENTRY_DROP_INS, &diag);
        if (r == 0) {
                warn_unsupported(walk, path);
                return 0;
        }
        if (r != -EBADMSG)
                return r;
        faults_add(walk->faults, path, "%s", diag.message);
        return 0;
}

static int read_entry(Walk *walk, const char *name, const Level *level) {
        _cleanup_(freep) char *path = NULL;
        struct stat status;

        path = source_join(level->path, name);
        if (stat(path, &status) < 0) {
                faults_add(walk->faults, path, "%s",
                           errno == ENOENT ? "it is a link to nowhere" : strerror(errno));
                return 0;
        }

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
                return check_other(walk, path, name, &status);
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
        if (r == 0 && walk->n_entries > TREE_MAX_ENTRIES)
                return source_reach_limit(path, TREE_MAX_ENTRIES, "files and folders",
                                          walk->faults);
        for (size_t i = 0; r == 0 && i < names.n_items; i++)
                r = read_entry(walk, names.items[i], &level);
        return r;
}

int tree_read(const char *path, Tree *ret_tree, StrList *ret_faults) {
        Walk walk = { .tree = ret_tree, .faults = ret_faults };
        struct stat status;

        if (stat(path, &status) < 0) {
                faults_add(ret_faults, path, "%s", strerror(errno));
                return 0;
        }
        return read_folder(&walk, path, &status, NULL);
}
