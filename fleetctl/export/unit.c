/* SPDX-License-Identifier: Apache-2.0 */

/* Reading a file changes it in many small ways, and the API accepts contents that no file gives. So
 * whatever is written is read again by the code that reads folders, and compared. */

#include "fleetctl/export/unit.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/client.h"
#include "fleetctl/export/disk.h"
#include "fleetctl/export/paths.h"
#include "fleetctl/folder/instances.h"
#include "fleetctl/folder/source.h"
#include "fleetctl/folder/tree.h"
#include "lib/unit/options/attached.h"
#include "lib/unit/options/secret.h"
#include "lib/unit/unit-name.h"

static const char subfolder_suffix[] = ".files";

void export_done(Export *export) {
        strlist_done(&export->notes);
        strlist_done(&export->losses);
}

static int compare_with_file(const char *path, const Unit *unit, const UnitFile *wanted,
                             Diag *diag) {
        _cleanup_(unit_file_freep) UnitFile *found = NULL;
        struct stat status;

        if (stat(path, &status) == 0 && tree_is_namesake(path, &status))
                return diag_set(diag, EXPORT_E_NO_FORM,
                                "its file would be taken for that of another program");
        if (source_read_unit(path, &found, diag) != 0)
                return EXPORT_E_NO_FORM;
        (void)instances_strip(found, unit->name);
        if (!unit_file_equals(found, wanted))
                return diag_set(diag, EXPORT_E_NO_FORM,
                                "its text, read from a file, would be another content");
        return 0;
}

/* Writes `file`, and takes it away again unless it is read as `wanted`. */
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
        _cleanup_(freep) char *path = paths_place(file);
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

                if (attached_is_option(&wanted->options[i]) &&
                    attached_read(&wanted->options[i], &attached, NULL) == 0)
                        r = write_attached(export, &attached, subfolder, diag);
        }
        if (r == 0)
                r = write_checked(subfolder, unit, file, n_instances, wanted, diag);
        if (r == EXPORT_E_NO_FORM)
                disk_remove(subfolder);
        export->has_files = export->has_files || r == 0;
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

/* A name that has no room for the suffix is replaced by its hash. */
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
        if (r == 0 && subfolder)
                xstrlist_addf(
                        &export->notes,
                        "%s has the hashes of its attached files instead of the files, so only this cluster can run it: %s",
                        unit->name, why_hashes.message);
        if (r != 0)
                return r;
        *ret_subfolder = xstrdup(folder);
        return 0;
}
