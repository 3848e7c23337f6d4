/* SPDX-License-Identifier: Apache-2.0 */

/* Reading a unit file normalises it, and the API accepts contents that no file can produce. So each
 * file that is written is read back by the code that reads folders, and compared with the unit. */

#include "fleetctl/export/set.h"

#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/export/disk.h"
#include "fleetctl/folder/instances.h"
#include "fleetctl/folder/source.h"
#include "fleetctl/folder/tree.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/unit/options/attached.h"
#include "lib/unit/options/secret.h"
#include "lib/unit/unit-name.h"

static const char subfolder_suffix[] = ".files";

void export_done(Export *export) {
        strlist_done(&export->notes);
        strlist_done(&export->losses);
}

/* --- turning the stored names and hashes in File= back into paths ---
 *
 * File=conf/a is stored under the name "a", but File=conf/ stores it as "conf/a". So names with a slash
 * are written as the largest directories that produce the same names in the same order. */

/* Where an attached file goes, relative to its unit's file. The caller frees it. */
static char *place_of(const char *name) {
        return xformat("%s%s", attachment_has_meaning(name) ? ".attached/" : "", name);
}

/* Is path `a` read before `b`? Directories are read in the byte order of the names at each level. */
static bool is_read_before(const char *a, const char *b) {
        for (; *a && *a == *b; a++)
                b++;
        return *a != *b && (*a == '/' || (*b != '/' && *a < *b));
}

/* The first `n_bytes` of the name at index `first` are a directory. Returns how many names, starting at
 * `first`, a File= for that directory would cover, or 0 if it would also attach other files. */
static size_t count_directory(const StrList *names, size_t first, size_t n_bytes) {
        StrList run = { .items = names->items + first, .n_items = 1 }; /* borrowed */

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

/* Adds a File= for the name at index `first`. Returns how many names that option covers. */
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

                if (attached_read(&stored->options[i], &attached, NULL) < 0)
                        continue;
                xstrlist_add_bytes(ret_names, attached.name, attached.n_name_bytes);
                name = ret_names->items[ret_names->n_items - 1];
                if (strchr(name, '/') && attachment_has_meaning(name))
                        r = diag_set(diag, -EINVAL, "in a folder, %s would be read as a unit",
                                     name);
        }
        return r;
}

/* Copies `stored`, with paths in File= in place of names and hashes. The paths attach the same files in
 * the same order, if each is written to place_of(). Returns 0, or -EINVAL with the reason. */
static int paths_restore(const UnitFile *stored, UnitFile **ret_file, Diag *diag) {
        _cleanup_(strlist_done) StrList names = { 0 };
        size_t n_seen = 0, n_covered = 0;
        int r = read_names(stored, &names, diag);

        if (r < 0)
                return r;
        must(unit_file_new(ret_file));
        for (size_t i = 0; i < stored->n_options; i++)
                if (!attached_is_option(&stored->options[i]))
                        must(unit_file_add_option(*ret_file, &stored->options[i]));
                else if (n_seen++ == n_covered && n_covered < names.n_items)
                        n_covered += add_path(*ret_file, &names, n_covered);
        return 0;
}

/* --- writing --- */

static int compare_with_file(const char *path, const Unit *unit, const UnitFile *wanted,
                             Diag *diag) {
        _cleanup_(unit_file_freep) UnitFile *found = NULL;
        struct stat status;

        if (stat(path, &status) == 0 && tree_is_namesake(path, &status))
                return diag_set(diag, EXPORT_E_NO_FORM,
                                "its file would be taken for that of another program");
        if (source_read_unit(path, NULL, &found, diag) != 0)
                return EXPORT_E_NO_FORM;
        (void)instances_strip(found, unit->name);
        if (!unit_file_equals(found, wanted))
                return diag_set(diag, EXPORT_E_NO_FORM,
                                "its text, read from a file, would be another content");
        return 0;
}

/* Writes `file`, and deletes it again if reading it back does not give `wanted`. */
static int write_checked(const char *folder, const Unit *unit, const UnitFile *file,
                         size_t n_instances, const UnitFile *wanted, Diag *diag) {
        _cleanup_(buf_done) Buf text = xbuf_make();
        _cleanup_(unit_file_freep) UnitFile *copy = NULL;
        _cleanup_(freep) char *path = xformat("%s/%s", folder, unit->name);
        char number[24];
        int r;

        must(unit_file_copy(file, &copy));
        (void)snprintf(number, sizeof(number), "%zu", n_instances);
        if (n_instances > 0)
                must(unit_file_add(copy, "X-Fleet", instances_option, number));
        must(unit_file_print(copy, &text));
        r = disk_create(folder, unit->name, &text, DISK_PUBLIC, diag);
        if (r == 0)
                r = compare_with_file(path, unit, wanted, diag);
        if (r == EXPORT_E_NO_FORM)
                (void)unlink(path);
        return r;
}

static int write_attached(Export *export, const AttachedFile *file, const char *folder,
                          Diag *diag) {
        _cleanup_(buf_done) Buf content = { 0 };
        _cleanup_(freep) char *name = xstrndup(file->name, file->n_name_bytes);
        _cleanup_(freep) char *path = place_of(name);
        Diag why = { 0 };
        int r = attached_fetch(export->client, file->hash, &content, &why);

        if (r == -EPERM)
                export->why_no_files = why;
        if (r < 0)
                return diag_set(diag, r == -EPERM || r == -ENOENT ? EXPORT_E_NO_FORM : r, "%s",
                                why.message);
        r = disk_create(folder, path, &content, DISK_PRIVATE, diag);
        return r == -EEXIST ? 0 : r; /* two directories of File= may share a file */
}

static int write_with_files(Export *export, const Unit *unit, const UnitFile *wanted,
                            size_t n_instances, const char *subfolder, Diag *diag) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        int r;

        if (export->why_no_files.message[0])
                return diag_set(diag, EXPORT_E_NO_FORM, "%s", export->why_no_files.message);
        r = paths_restore(wanted, &file, diag);
        if (r == -EINVAL)
                return EXPORT_E_NO_FORM;

        for (size_t i = 0; r == 0 && i < wanted->n_options; i++) {
                AttachedFile attached;

                if (attached_read(&wanted->options[i], &attached, NULL) == 0)
                        r = write_attached(export, &attached, subfolder, diag);
        }
        if (r == 0)
                r = write_checked(subfolder, unit, file, n_instances, wanted, diag);
        if (r == EXPORT_E_NO_FORM)
                (void)file_remove_tree(subfolder);
        export->has_files |= r == 0;
        return r;
}

static int check_unit(const Unit *unit, Diag *diag) {
        if (unit_name_check(unit->name, diag) < 0)
                return EXPORT_E_NO_FORM;
        if (!unit->options || unit->options->n_options == 0)
                return diag_set(diag, EXPORT_E_NO_FORM, "the store does not have its content");
        if (unit->name[0] == '.')
                return diag_set(diag, EXPORT_E_NO_FORM,
                                "names that begin with a dot are ignored in a folder");
        if (strlen(unit->name) > NAME_MAX)
                return diag_set(diag, EXPORT_E_NO_FORM, "its name is too long for a file");
        if (unit_file_get(unit->options, "X-Fleet", instances_option))
                return diag_set(diag, EXPORT_E_NO_FORM,
                                "its content has Instances=, which a folder does not store");
        return 0;
}

/* Returns "FOLDER/NAME.files", with the hash of the name instead if that would be too long. */
static char *subfolder_of(const char *folder, const char *name) {
        char hash[UNIT_HASH_BYTES];

        unit_text_hash(name, strlen(name), hash);
        return xformat("%s/%s%s", folder,
                       strlen(name) + strlen(subfolder_suffix) <= NAME_MAX ? name : hash,
                       subfolder_suffix);
}

int export_unit(Export *export, const Unit *unit, size_t n_instances, const char *folder,
                char **ret_subfolder, Diag *diag) {
        _cleanup_(unit_file_freep) UnitFile *wanted = NULL;
        _cleanup_(freep) char *subfolder = NULL;
        Diag why_hashes = { 0 };
        int r = check_unit(unit, diag);

        if (r != 0)
                return r;
        must(unit_file_copy(unit->options, &wanted));
        secret_unpin(wanted);

        if (unit_file_get(wanted, "X-Fleet", "File")) {
                subfolder = subfolder_of(folder, unit->name);
                r = write_with_files(export, unit, wanted, n_instances, subfolder, diag);
                if (r == 0)
                        *ret_subfolder = TAKE(subfolder);
                if (r != EXPORT_E_NO_FORM)
                        return r;
                why_hashes = *diag;
        }

        r = write_checked(folder, unit, wanted, n_instances, wanted, diag);
        if (r != 0)
                return r;
        if (subfolder)
                xstrlist_addf(
                        &export->notes,
                        "%s has the hashes of its attached files instead of the files, so only this cluster can run it: %s",
                        unit->name, why_hashes.message);
        *ret_subfolder = xstrdup(folder);
        return 0;
}
