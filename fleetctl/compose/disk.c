/* SPDX-License-Identifier: Apache-2.0 */

/* All that an import does on the disk: it reads the project, and writes the folder. */

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/compose/compose.h"
#include "fleetctl/export/disk.h"
#include "fleetctl/folder/project-id.h"
#include "fleetctl/folder/source.h"
#include "fleetctl/units/check.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/system/file.h"
#include "lib/unit/quadlet.h"

static PathKind real_kind(const char *path) {
        struct stat status;

        if (stat(path, &status) < 0)
                return errno == ENOENT && lstat(path, &status) < 0 ? PATH_ABSENT : PATH_UNREADABLE;
        if (S_ISDIR(status.st_mode))
                return PATH_FOLDER;
        return S_ISREG(status.st_mode) ? PATH_FILE : PATH_UNREADABLE;
}

static int real_read(const char *path, char **ret_text, size_t *ret_n_bytes) {
        struct stat status;

        /* A pipe or a device may never end. */
        if (stat(path, &status) == 0 && !S_ISREG(status.st_mode))
                return S_ISDIR(status.st_mode) ? -EISDIR : -EMEDIUMTYPE;
        return file_read(path, COMPOSE_FILE_MAX_BYTES, ret_text, ret_n_bytes);
}

static int real_list(const char *path, StrList *ret_names) {
        _cleanup_(directory_closep) DIR *folder = opendir(path);

        if (!folder)
                return -errno;
        for (const struct dirent *entry; (entry = readdir(folder));)
                if (!STREQ_ANY(entry->d_name, ".", ".."))
                        xstrlist_add(ret_names, entry->d_name);
        strlist_sort(ret_names);
        return 0;
}

const ComposeSystem compose_real_system = { real_kind, real_read, real_list, getenv };

/* --- what an import replaces --- */

static bool is_imported(const char *folder, const char *name) {
        _cleanup_(freep) char *path = source_join(folder, name), *text = NULL;

        return real_read(path, &text, NULL) == 0 && begins_with(text, COMPOSE_HEADER);
}

static void read_id_and_secrets(const char *text, ComposeFormer *former) {
        static const char id_start[] = "\n" PROJECT_ID_OPTION "=", secret_start[] = "\nSecret=";
        const char *id = strstr(text, id_start);

        if (id && strspn(id + strlen(id_start), "0123456789abcdef") == COMPOSE_ID_DIGITS)
                memcpy(former->id, id + strlen(id_start), COMPOSE_ID_DIGITS);
        for (const char *at = text; (at = strstr(at, secret_start));) {
                at += strlen(secret_start);
                xstrlist_addf(&former->secrets, "%.*s", (int)strcspn(at, ",\r\n"), at);
        }
}

static void read_set(const char *folder, ComposeFormer *former) {
        _cleanup_(freep) char *path = source_join(folder, "fleet.set"), *text = NULL;

        if (real_read(path, &text, NULL) < 0)
                return;
        former->is_spread = strstr(text, "\n" COMPOSE_SPREAD);
        for (char *rest = text, *line; (line = strsep(&rest, "\r\n"));)
                if (begins_with(line, "Deploy="))
                        xstrlist_add(&former->deployable, line);
}

static void read_placement(const char *name, char *text, ComposeFormer *former) {
        static const char start[] = "\nMachineOf=";
        const char *line = strstr(text, start), *end = line ? strstr(line, ".container") : NULL;

        if (end) {
                line += strlen(start);
                xstrlist_addf(&former->ties, "%s %.*s", name, (int)(end - line), line);
                return;
        }
        xstrlist_add(&former->leaders, name);
        while ((line = strsep(&text, "\r\n")))
                if (begins_with(line, "Volume=") && !strstr(line, ":ro"))
                        xstrlist_add(&former->mounts, line);
}

void compose_read_former(const char *folder, ComposeFormer *ret_former) {
        _cleanup_(strlist_done) StrList entries = { 0 };

        read_set(folder, ret_former);
        (void)real_list(folder, &entries);
        FOREACH_IN_ARRAY (char *, name, entries.items, entries.n_items) {
                _cleanup_(freep) char *path = source_join(folder, *name), *text = NULL;

                if (quadlet_kind(*name) != QUADLET_CONTAINER || real_read(path, &text, NULL) < 0 ||
                    !begins_with(text, COMPOSE_HEADER))
                        continue;
                (*name)[strlen(*name) - strlen(".container")] = '\0';
                xstrlist_add(&ret_former->names, *name);
                read_id_and_secrets(text, ret_former);
                read_placement(*name, text, ret_former);
        }
}

void compose_former_done(ComposeFormer *former) {
        strlist_done(&former->names);
        strlist_done(&former->leaders);
        strlist_done(&former->ties);
        strlist_done(&former->mounts);
        strlist_done(&former->secrets);
        strlist_done(&former->deployable);
        *former = (ComposeFormer){ 0 };
}

/* Appends `name`, or the files below it, unless the result has them. Follows no link. */
static void find_stale_below(const char *folder, const char *name, const ComposeResult *result,
                             StrList *ret_paths) {
        _cleanup_(freep) char *path = source_join(folder, name);
        _cleanup_(strlist_done) StrList entries = { 0 };
        struct stat status;

        if (lstat(path, &status) < 0)
                return;
        if (S_ISDIR(status.st_mode))
                (void)real_list(path, &entries);
        else if (!compose_item_find(result->files, result->n_files, name))
                xstrlist_add(ret_paths, name);
        for (size_t i = 0; i < entries.n_items; i++) {
                _cleanup_(freep) char *inner = source_join(name, entries.items[i]);

                find_stale_below(folder, inner, result, ret_paths);
        }
}

/* The files of an earlier import that this one lacks. */
static void find_stale(const char *folder, const ComposeResult *result, StrList *ret_paths) {
        _cleanup_(strlist_done) StrList entries = { 0 };

        (void)real_list(folder, &entries);
        FOREACH_IN_ARRAY (char *, name, entries.items, entries.n_items)
                if (streq(*name, COMPOSE_ATTACHED) ||
                    (quadlet_kind(*name) != QUADLET_NONE && is_imported(folder, *name)))
                        find_stale_below(folder, *name, result, ret_paths);
}

void compose_find_overwritten(const char *folder, const ComposeResult *result, StrList *ret_paths) {
        FOREACH_IN_ARRAY (const ComposeItem, file, result->files, result->n_files) {
                _cleanup_(freep) char *path = source_join(folder, file->name), *text = NULL;
                size_t n_bytes = 0;

                if (real_kind(path) != PATH_ABSENT &&
                    (real_read(path, &text, &n_bytes) < 0 || n_bytes != file->content.n_bytes ||
                     memcmp(text, file->content.data ?: "", n_bytes) != 0))
                        xstrlist_add(ret_paths, file->name);
        }
        find_stale(folder, result, ret_paths);
        strlist_sort(ret_paths);
}

/* --- what a running project would lose --- */

/* An option that gives a container something that is stored: "SOURCE", a separator, and the target. */
typedef struct StoredOption {
        const char *start;     /* of its line */
        const char *separator; /* one character */
        const char *ends;      /* the characters that end the target */
        const char *content;   /* for messages */
} StoredOption;

static const StoredOption stored_options[] = {
        { "\nVolume=", ":", ":\r\n", "data" },
        { "\nSecret=", ",", "\r\n", "value" },
};

/* Appends the option's values in the texts of imported units, each up to the end of its target. */
static void list_uses(const StoredOption *option, const StrList *units, StrList *ret_uses) {
        FOREACH_IN_ARRAY (char *, unit, units->items, units->n_items)
                for (const char *at = *unit; (at = strstr(at, option->start));) {
                        size_t n_bytes;

                        at += strlen(option->start);
                        n_bytes = strcspn(at, option->separator);
                        if (n_bytes >= strcspn(at, "\n") && *at == '/')
                                xstrlist_addf(ret_uses, "(%1$.*2$s of each replica):%1$.*2$s", at,
                                              (int)strcspn(at, "\r\n"));
                        if (n_bytes >= strcspn(at, "\n"))
                                continue;
                        n_bytes += 1 + strcspn(at + n_bytes + 1, option->ends);
                        xstrlist_addf(ret_uses, "%.*s", (int)n_bytes, at);
                }
}

static bool has_source_of(const StoredOption *option, const StrList *uses, const char *use) {
        const size_t n_bytes = strcspn(use, option->separator) + 1;

        FOREACH_IN_ARRAY (char *, other, uses->items, uses->n_items)
                if (strncmp(*other, use, n_bytes) == 0)
                        return true;
        return false;
}

static void check_exchanges(const char *folder, const StoredOption *option,
                            const StrList *old_units, const StrList *new_units,
                            StrList *ret_faults) {
        _cleanup_(strlist_done) StrList before = { 0 }, after = { 0 };

        list_uses(option, old_units, &before);
        list_uses(option, new_units, &after);
        FOREACH_IN_ARRAY (char *, old, before.items, before.n_items) {
                if (begins_with(*old, "./") || has_source_of(option, &after, *old))
                        continue;
                FOREACH_IN_ARRAY (char *, next, after.items, after.n_items) {
                        if (!streq(strchrnul(*old, *option->separator),
                                   strchrnul(*next, *option->separator)) ||
                            has_source_of(option, &before, *next))
                                continue;
                        faults_add(
                                ret_faults, folder,
                                "%s%s would become %s, which lacks its %s: keep the former names and flags; or copy the %s, and delete that line from the folder",
                                option->start + 1, *old, *next, option->content, option->content);
                        break;
                }
        }
}

/* --spread and replicas change the name of a file, and its drop-ins would no longer count. */
static void check_drop_ins(const char *folder, const char *entry, const ComposeResult *result,
                           StrList *ret_faults) {
        static const char *const suffixes[][2] = { { "@.container", ".container" },
                                                   { ".container", "@.container" },
                                                   { ".span.network", ".network" },
                                                   { ".network", ".span.network" } };

        for (size_t i = 0; i < ELEMENTSOF(suffixes); i++) {
                const char *at = strstr(entry, suffixes[i][0]);
                _cleanup_(freep) char *next = NULL, *path = NULL;

                if (!at || !streq(at + strlen(suffixes[i][0]), ".d"))
                        continue;
                next = xformat("%.*s%s", (int)(at - entry), entry, suffixes[i][1]);
                path = source_join(folder, entry);
                if (compose_item_find(result->files, result->n_files, next))
                        faults_add(ret_faults, path, "its unit becomes %1$s: rename it to %1$s.d",
                                   next);
        }
}

void compose_check_losses(const char *folder, const ComposeResult *result, StrList *ret_faults) {
        _cleanup_(strlist_done) StrList entries = { 0 }, old_units = { 0 }, new_units = { 0 };
        bool has_domain = false;

        FOREACH_IN_ARRAY (const ComposeItem, file, result->files, result->n_files) {
                if (strchr(file->name, '/'))
                        continue;
                xstrlist_add(&new_units, file->content.data);
                has_domain |= strstr(file->content.data, "\nDomain=") != NULL;
        }
        (void)real_list(folder, &entries);
        FOREACH_IN_ARRAY (char *, name, entries.items, entries.n_items) {
                _cleanup_(freep) char *path = source_join(folder, *name), *text = NULL;

                check_drop_ins(folder, *name, result, ret_faults);
                if (quadlet_kind(*name) != QUADLET_CONTAINER || real_read(path, &text, NULL) < 0 ||
                    !begins_with(text, COMPOSE_HEADER))
                        continue;
                xstrlist_add(&old_units, text);
                if (!has_domain && strstr(text, "\nDomain="))
                        faults_add(
                                ret_faults, path,
                                "it would lose its domain: repeat --domain, or delete Domain= from this file");
        }
        for (size_t i = 0; i < ELEMENTSOF(stored_options); i++)
                check_exchanges(folder, &stored_options[i], &old_units, &new_units, ret_faults);
}

/* --- writing --- */

/* Finds what is wrong only with a unit as a whole, such as too many files or an invalid domain. */
static void check_units(const char *path, StrList *ret_faults) {
        _cleanup_(strlist_done) StrList faults = { 0 };
        _cleanup_(folder_done) Folder folder = { 0 };

        (void)folder_read(path, &folder, &faults);
        FOREACH_IN_ARRAY (char *, fault, faults.items, faults.n_items)
                xstrlist_add(ret_faults,
                             *fault + (begins_with(*fault, path) ? strlen(path) + 1 : 0));
        FOREACH_IN_ARRAY (const FolderUnit, unit, folder.units, folder.n_units) {
                _cleanup_(strlist_done) StrList findings = { 0 };

                unit_check(unit->name, unit->file, &findings);
                for (size_t i = 0; i < findings.n_items; i++)
                        faults_add(ret_faults, unit->name, "%s", findings.items[i]);
        }
}

static void write_aside(const char *aside, const char *folder, const ComposeResult *result,
                        StrList *ret_faults) {
        Diag diag = { 0 };

        FOREACH_IN_ARRAY (const ComposeItem, file, result->files, result->n_files)
                if (disk_create(aside, file->name, &file->content, DISK_PUBLIC, &diag) < 0) {
                        faults_add(ret_faults, folder, "%s", diag.message);
                        return;
                }
        check_units(aside, ret_faults);
}

/* Moves the entry `name` from `aside` into `folder`. If `aside` lacks it, it is only removed. */
static int replace(const char *aside, const char *folder, const char *name) {
        _cleanup_(freep) char *from = source_join(aside, name), *to = source_join(folder, name);
        _cleanup_(freep) char *former = xformat("%s.former", from);

        if (real_kind(from) != PATH_FILE && rename(to, former) < 0 && errno != ENOENT)
                return -errno;
        return rename(from, to) < 0 && errno != ENOENT ? -errno : 0;
}

static void move_into_place(const char *aside, const char *folder, const ComposeResult *result,
                            StrList *ret_faults) {
        _cleanup_(strlist_done) StrList names = { 0 }, paths = { 0 };

        /* fleet.set first: by it, the next import knows the folder even if this one is interrupted. */
        xstrlist_add(&paths, "fleet.set");
        FOREACH_IN_ARRAY (const ComposeItem, file, result->files, result->n_files)
                xstrlist_add(&paths, file->name);
        find_stale(folder, result, &paths);
        FOREACH_IN_ARRAY (char *, path, paths.items, paths.n_items) {
                *strchrnul(*path, '/') = '\0';
                xstrlist_add_once(&names, *path);
        }
        FOREACH_IN_ARRAY (char *, name, names.items, names.n_items) {
                const int r = replace(aside, folder, *name);

                if (r < 0)
                        faults_add(ret_faults, folder,
                                   "cannot replace %s, so the folder is incomplete: %s", *name,
                                   strerror(-r));
        }
}

void compose_write(const char *folder, const ComposeResult *result, StrList *ret_faults) {
        _cleanup_(freep) char *aside = xformat("%s/.import-XXXXXX", folder);
        _cleanup_(freep) char *attached = source_join(folder, COMPOSE_ATTACHED);
        const size_t n_before = ret_faults->n_items;
        const bool is_new = real_kind(folder) == PATH_ABSENT;

        if (real_kind(attached) == PATH_FOLDER && !is_imported(folder, "fleet.set")) {
                faults_add(ret_faults, attached,
                           "no import has written this: rename it, or name a new folder");
                return;
        }
        if ((is_new && mkdir(folder, 0777) < 0) || !mkdtemp(aside)) {
                faults_add(ret_faults, folder, "cannot write there: %s", strerror(errno));
                return;
        }
        write_aside(aside, folder, result, ret_faults);
        if (ret_faults->n_items == n_before)
                move_into_place(aside, folder, result, ret_faults);
        (void)file_remove_tree(aside);
        if (is_new && ret_faults->n_items > n_before)
                (void)rmdir(folder);
}
