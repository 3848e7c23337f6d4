/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/folder/source.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/folder/folder.h"
#include "lib/base/buf.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/unit/options/attached.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/quadlet.h"

char *source_join(const char *folder, const char *name) {
        return streq(folder, ".") ? xstrdup(name) : xformat("%s/%s", folder, name);
}

static bool means_no_file(int error) {
        return error == ENOENT || error == ENOTDIR || error == ENAMETOOLONG;
}

static int fail(int error, Diag *diag) {
        check_oom(error);
        return diag_set(diag, error, "%s", strerror(-error));
}

/* --- File=: from the path of a file to its name and the hash of its content, as the cluster has it
 * (lib/unit/options/attached.h) --- */

/* A copy of a unit file under construction, in which File= has names and hashes instead of paths. */
typedef struct Naming {
        UnitFile *file;
        size_t n_files, n_bytes;
        Diag *diag;
} Naming;

/* Resolves `value`, unless it is absolute, relative to the directory of `path`. */
static int join_beside(const char *path, const char *value, char ret_source[PATH_MAX]) {
        int n_folder = *value == '/' ? 0 : (int)(basename(path) - path);

        return path_format(ret_source, "%.*s%s", n_folder, path, value);
}

/* If the unit file is a link, looks beside the link first, as podman does, then beside its target. */
static int find_source(const char *path, const char *value, char ret_source[PATH_MAX]) {
        char target[PATH_MAX], other[PATH_MAX];
        struct stat status;
        int r = join_beside(path, value, ret_source);

        if (r == 0 && lstat(ret_source, &status) < 0 && realpath(path, target) &&
            join_beside(target, value, other) == 0 && access(other, F_OK) == 0)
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
                return diag_set(
                        naming->diag, -EINVAL,
                        "a name must have at most %d letters, digits and \"-_.+@\", its folders included: rename it",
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
        return !STREQ_ANY(entry->d_name, ".", "..", ".git");
}

/* Compares bytes and ignores the locale, because the order of the files affects the unit's hash. */
static int compare_entries(const struct dirent **a, const struct dirent **b) {
        return strcmp((*a)->d_name, (*b)->d_name);
}

static int add_directory(Naming *naming, const char *source, const char *name);

/* Links are followed; a loop of links ends with ELOOP. */
static int add_entry(Naming *naming, const char *folder, const char *prefix, const char *entry) {
        _cleanup_(freep) char *source = source_join(folder, entry);
        _cleanup_(freep) char *name = source_join(*prefix ? prefix : ".", entry);
        struct stat status;
        int r;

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
        int n = scandir(source, &entries, is_content, compare_entries), r = 0;

        if (n < 0)
                return cannot_read(naming, source, -errno);
        if (n == 0 && (r = checkout_check_empty(source, naming->diag)) < 0)
                diag_wrap(naming->diag, r, "%.200s", name);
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
                        (found || streq(basename(other->value), basename(option->value)));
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
                own = basename(name);

        if (stat(source, &status) < 0 || !S_ISDIR(status.st_mode))
                return add_file(naming, source, has_namesake(file, option) ? own : basename(name));
        r = add_directory(naming, source, own);
        if (r == 0 && naming->n_files == n_before)
                return diag_set(naming->diag, -ENOENT,
                                "it has no files; for data, use a .volume or an absolute path");
        return r;
}

/* Replaces each path in File= by the names and hashes of its files, with their paths in the options'
 * `source`. Paths are relative to the unit file at `path`. An option that has a hash already, as from
 * `fleetctl cat`, is kept. Returns 0, or a negative errno with a message that names the file. */
static int attached_name(UnitFile *file, const char *path, Diag *diag) {
        _cleanup_(unit_file_freep) UnitFile *named = NULL;
        Naming naming = { .diag = diag };
        UnitFile original = *file;

        must(unit_file_new(&named));
        naming.file = named;
        FOREACH_IN_ARRAY (const UnitOption, option, file->options, file->n_options) {
                size_t n_before = named->n_options;
                AttachedFile attached;
                int r;

                /* Keep an empty value, with which a drop-in resets the list. */
                if (!attached_is_option(option) || !*option->value ||
                    attached_read(option, &attached, NULL) == 0)
                        must(unit_file_add_option(named, option));
                else if ((r = add_option(&naming, file, option, path)) < 0)
                        return diag_wrap(diag, r, "line %u: File=%.200s", option->line,
                                         option->value);
                while (n_before < named->n_options)
                        named->options[n_before++].line = option->line;
        }
        named->ignored_line = file->ignored_line;
        *file = *named;
        *named = original;
        return 0;
}

/* --- unit files and drop-ins --- */

/* The caller closes the descriptor, even after an error. A link to /dev/null, the usual way to mask a
 * file, is accepted as an empty file. */
static int open_file(const char *path, int *ret_fd, Diag *diag) {
        const dev_t null_device = makedev(1, 3);
        struct stat status;

        /* O_NONBLOCK: opening a FIFO could otherwise wait forever for a writer. */
        *ret_fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
        if (*ret_fd < 0 && means_no_file(errno))
                return SOURCE_E_NO_FILE;
        if (*ret_fd < 0 || fstat(*ret_fd, &status) < 0)
                return fail(-errno, diag);
        if (S_ISDIR(status.st_mode))
                return SOURCE_E_NO_FILE;
        if (!S_ISREG(status.st_mode) && !(S_ISCHR(status.st_mode) && status.st_rdev == null_device))
                return diag_set(diag, -EINVAL, "it is not a regular file");
        return 0;
}

static bool has_section(const char *text) {
        for (; *text; text += strcspn(text, "\r\n")) {
                text += strspn(text, " \t\r\n\xef\xbb\xbf");
                if (*text == '[')
                        return true;
        }
        return false;
}

/* Refuses a file with text but no section: systemd would ignore it, and run the unit without it. */
static int refuse_stray_text(const char *path, const Buf *text, unsigned line, Diag *diag) {
        int r = checkout_check_file(path, text->data, text->n_bytes, diag);

        return r < 0 ? r
                     : diag_set(
                               diag, -EBADMSG,
                               "line %u: the file has text but no section: add one, or if it is a link, check it out with git's core.symlinks=true",
                               line);
}

/* Removes line breaks before the values that daemons take literally. Other values keep theirs, which
 * are part of the hashes of existing units. */
static void join_literal_values(UnitFile *file) {
        FOREACH_IN_ARRAY (UnitOption, option, file->options, file->n_options) {
                const char *rest = option->value;

                if (!streq(option->section, "X-Fleet") ||
                    !STREQ_ANY(option->name, "File", "Data", "DataPath"))
                        continue;
                while (begins_with(rest, "\\\n"))
                        rest += 2 + strspn(rest + 2, " \t");
                memmove(option->value, rest, strlen(rest) + 1);
        }
}

static int read_file(const char *path, QuadletKind kind, const Variables *variables,
                     UnitFile **ret_file, Diag *diag) {
        _cleanup_(buf_done) Buf text = buf_make(UNIT_FILE_MAX_BYTES);
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(fd_closep) int fd = -1;
        int r = open_file(path, &fd, diag);

        if (r != 0)
                return r;

        r = buf_append_fd(&text, fd);
        if (r == -ENOBUFS)
                return diag_set(diag, -EFBIG, "the file is larger than %d bytes",
                                UNIT_FILE_MAX_BYTES);
        if (r < 0)
                return fail(r, diag);

        r = (kind == QUADLET_NONE ? unit_file_parse : quadlet_parse)(text.data ? text.data : "",
                                                                     text.n_bytes, &file, diag);
        check_oom(r);
        if (r == 0 && file->n_options == 0 && file->ignored_line > 0 && !has_section(text.data))
                r = refuse_stray_text(path, &text, file->ignored_line, diag);
        if (r == 0 && variables)
                r = variables_substitute(variables, file, diag);
        if (r == 0) {
                join_literal_values(file);
                must(requirements_spell_out(file));
                r = attached_name(file, path, diag);
        }
        if (r == 0)
                *ret_file = TAKE(file);
        return r;
}

int source_read_unit(const char *path, const Variables *variables, UnitFile **ret_file,
                     Diag *diag) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        const QuadletKind kind = quadlet_kind(path);
        int r = read_file(path, kind, variables, &file, diag);

        if (r != 0)
                return r;

        /* podman accepts a bare "[Volume]", but the cluster stores only options, so add one. */
        if (kind != QUADLET_NONE && !unit_file_has_section(file, quadlet_section(kind))) {
                const size_t last = file->n_options - 1;

                must(unit_file_add(file, quadlet_section(kind), "PodmanArgs", ""));
                quadlet_end_line(file, last);
        }
        if (file->n_options == 0)
                return diag_set(diag, -EBADMSG, "the file sets no options");
        *ret_file = TAKE(file);
        return 0;
}

int source_list(const char *path, StrList *ret_names, Diag *diag) {
        _cleanup_(directory_closep) DIR *folder = opendir(path);
        struct dirent *entry;
        bool is_empty = true;

        if (!folder && means_no_file(errno))
                return SOURCE_E_NO_FILE;
        if (!folder)
                return fail(-errno, diag);

        for (errno = 0; (entry = readdir(folder)); errno = 0) {
                if (ret_names->n_items >= SOURCE_MAX_ENTRIES)
                        return diag_set(diag, -E2BIG, "it has more than %d entries",
                                        SOURCE_MAX_ENTRIES);
                is_empty &= !is_content(entry);
                if (entry->d_name[0] != '.')
                        xstrlist_add(ret_names, entry->d_name);
        }
        if (errno != 0)
                return fail(-errno, diag);
        if (is_empty)
                return checkout_check_empty(path, diag);
        strlist_sort(ret_names);
        return 0;
}

int source_reach_limit(const char *path, int limit, const char *what, StrList *ret_faults) {
        faults_add(ret_faults, path, "more than %d %s, the most that a folder can have", limit,
                   what);
        return -E2BIG;
}

static int read_drop_in(const char *path, const char *owner, const Variables *variables,
                        DropIns *ret_drop_ins, StrList *ret_faults) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        Diag diag = { 0 };
        int r;

        /* The owner is a unit's name, or just a type such as "container". */
        r = read_file(path, quadlet_kind(owner) ?: quadlet_kind_of_suffix(owner), variables, &file,
                      &diag);
        if (r != 0) {
                faults_add(ret_faults, path, "%s", r < 0 ? diag.message : "it leads to no file");
                return 0;
        }

        drop_ins_add(ret_drop_ins, owner, path, &file);
        if (ret_drop_ins->n_bytes >> 20 >= SOURCE_MAX_MIB)
                return source_reach_limit(path, SOURCE_MAX_MIB, "MiB of drop-ins", ret_faults);
        return 0;
}

int source_read_drop_ins(const char *path, const char *owner, const Variables *variables,
                         DropIns *ret_drop_ins, StrList *ret_faults) {
        _cleanup_(strlist_done) StrList names = { 0 };
        Diag diag = { 0 };
        int r = source_list(path, &names, &diag);

        if (r < 0)
                faults_add(ret_faults, path, "%s", diag.message);
        if (r != 0)
                return 0;

        for (size_t i = 0; r == 0 && i < names.n_items; i++) {
                _cleanup_(freep) char *file = source_join(path, names.items[i]);

                if (streq_optional(strrchr(names.items[i], '.'), ".conf"))
                        r = read_drop_in(file, owner, variables, ret_drop_ins, ret_faults);
        }
        return r;
}
