/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/folder/attached.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/folder/checkout.h"
#include "fleetctl/folder/source.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/unit/options/attached.h"

/* The unit file with its options rewritten, under construction. */
typedef struct Naming {
        UnitFile *file;
        size_t n_files, n_bytes;
        Diag *diag;
} Naming;

static const char *last_part(const char *path) {
        return strrchr(path, '/') ? strrchr(path, '/') + 1 : path;
}

/* The path of a file that is named relative to the folder of `path`. */
static int join(const char *path, const char *value, char ret_source[PATH_MAX]) {
        int n_folder = *value == '/' ? 0 : (int)(last_part(path) - path);

        return snprintf(ret_source, PATH_MAX, "%.*s%s", n_folder, path, value) < PATH_MAX
                       ? 0
                       : -ENAMETOOLONG;
}

/* For podman, "beside a linked file" means beside the link. Beside its target comes second. */
static int find_source(const char *path, const char *value, char ret_source[PATH_MAX]) {
        char target[PATH_MAX], other[PATH_MAX];
        struct stat status;
        int r = join(path, value, ret_source);

        if (r == 0 && lstat(ret_source, &status) < 0 && realpath(path, target) &&
            join(target, value, other) == 0 && access(other, F_OK) == 0)
                memcpy(ret_source, other, strlen(other) + 1);
        return r;
}

static int cannot_read(const Naming *naming, const char *source, int error) {
        return diag_set(naming->diag, error, "cannot read %.300s: %s", source, strerror(-error));
}

static int add_file(Naming *naming, const char *source, const char *name) {
        char hash[UNIT_HASH_BYTES], value[ATTACHED_NAME_MAX_BYTES + 1 + UNIT_HASH_BYTES];
        _cleanup_(freep) char *text = NULL;
        size_t n_bytes;
        int r;

        if (!attached_name_is_valid(name, strlen(name)))
                return diag_set(naming->diag, -EINVAL,
                                "a name must have at most %d letters, digits and \"-_.+@\", its "
                                "folders included: rename it",
                                ATTACHED_NAME_MAX_BYTES);
        r = file_read(source, ATTACHED_MAX_BYTES - naming->n_bytes, &text, &n_bytes);
        if (r == -EFBIG)
                return diag_set(naming->diag, r, "the files of a unit can have %d bytes together",
                                ATTACHED_MAX_BYTES);
        if (r < 0)
                return cannot_read(naming, source, r);
        r = checkout_check_file(source, text, n_bytes, naming->diag);
        if (r < 0)
                return r;

        unit_text_hash(text, n_bytes, hash);
        (void)snprintf(value, sizeof(value), "%s %s", name, hash);
        naming->n_files++;
        naming->n_bytes += n_bytes;
        must(unit_file_add_option(naming->file, &(UnitOption){ (char *)"X-Fleet", (char *)"File",
                                                               value, (char *)source }));
        return 0;
}

static int is_content(const struct dirent *entry) {
        return !streq(entry->d_name, ".") && !streq(entry->d_name, "..") &&
               !streq(entry->d_name, ".git");
}

/* Not by the locale: the order is part of the unit's hash. */
static int compare(const struct dirent **a, const struct dirent **b) {
        return strcmp((*a)->d_name, (*b)->d_name);
}

static int add_directory(Naming *naming, const char *source, const char *name);

/* Links are followed; a loop of links ends with ELOOP. */
static int add_entry(Naming *naming, const char *folder, const char *prefix, const char *entry) {
        _cleanup_(freep) char *source = NULL, *name = NULL;
        struct stat status;
        int r;

        source = source_join(folder, entry);
        name = source_join(*prefix ? prefix : ".", entry);
        if (stat(source, &status) < 0)
                return cannot_read(naming, source, -errno);
        if (S_ISDIR(status.st_mode))
                return add_directory(naming, source, name);
        if (naming->n_files >= ATTACHED_MAX)
                return diag_set(naming->diag, -E2BIG,
                                "a unit can have %d files: put them into an image or an archive",
                                ATTACHED_MAX);
        r = S_ISREG(status.st_mode) ? add_file(naming, source, name)
                                    : diag_set(naming->diag, -EINVAL, "it is not a regular file");
        return r < 0 ? diag_wrap(naming->diag, r, "%.200s", name) : 0;
}

static int add_directory(Naming *naming, const char *source, const char *name) {
        struct dirent **entries;
        int n = scandir(source, &entries, is_content, compare), r = 0;

        if (n < 0)
                return cannot_read(naming, source, -errno);
        if (n == 0 && (r = checkout_check_empty(source, naming->diag)) < 0)
                (void)diag_wrap(naming->diag, r, "%.200s", name);
        for (int i = 0; i < n; i++) {
                if (r == 0)
                        r = add_entry(naming, source, name, entries[i]->d_name);
                free(entries[i]);
        }
        free(entries);
        return r;
}

/* Does another File= end in the same name, with no reset of the list between them? */
static bool has_namesake(const UnitFile *file, const UnitOption *option) {
        bool found = false;

        FOREACH_IN_ARRAY (const UnitOption, other, file->options, file->n_options) {
                if (!attached_is_option(other) || other == option)
                        continue;
                if (!*other->value && other > option)
                        break;
                found = *other->value &&
                        (found || streq(last_part(other->value), last_part(option->value)));
        }
        return found;
}

static int add_option(Naming *naming, const UnitFile *file, const UnitOption *option,
                      const char *path) {
        const size_t n_before = naming->n_files;
        char source[PATH_MAX], name[PATH_MAX];
        const char *own = name;
        struct stat status;
        int r = find_source(path, option->value, source);

        if (r < 0)
                return cannot_read(naming, option->value, r);
        (void)snprintf(name, sizeof(name), "%s", option->value);
        attached_path_to_name(name);
        if (*option->value == '/')
                own = last_part(name);

        if (stat(source, &status) < 0 || !S_ISDIR(status.st_mode))
                return add_file(naming, source, has_namesake(file, option) ? own : last_part(name));
        r = add_directory(naming, source, own);
        if (r == 0 && naming->n_files == n_before)
                return diag_set(naming->diag, -ENOENT,
                                "it has no files; for data, use a .volume or an absolute path");
        return r;
}

int attached_name(UnitFile *file, const char *path, Diag *diag) {
        _cleanup_(unit_file_freep) UnitFile *named = NULL;
        int r = 0;
        Naming naming = { .diag = diag };
        UnitFile former = *file;

        must(unit_file_new(&named));
        naming.file = named;
        for (size_t i = 0; r == 0 && i < file->n_options; i++) {
                const UnitOption *option = &file->options[i];
                size_t n_before = named->n_options;
                AttachedFile attached;

                /* An empty value resets the list, in a drop-in. */
                if (!attached_is_option(option) || !*option->value ||
                    attached_read(option, &attached, NULL) == 0)
                        must(unit_file_add_option(named, option));
                else if ((r = add_option(&naming, file, option, path)) < 0)
                        return diag_wrap(diag, r, "line %u: File=%.200s", option->line,
                                         option->value);
                while (n_before < named->n_options)
                        named->options[n_before++].line = option->line;
        }
        if (r < 0)
                return r;

        named->ignored_line = file->ignored_line;
        *file = *named;
        *named = former;
        return 0;
}
