/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/folder/beside.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/folder/drop-ins.h"
#include "fleetctl/folder/instances.h"
#include "fleetctl/folder/names.h"
#include "fleetctl/folder/source.h"
#include "lib/base/macro.h"
#include "lib/unit/quadlet.h"

/* Reads the drop-ins of one owner from the folder of `path`. */
static int read_owner(const char *path, const char *owner, DropIns *ret_drop_ins,
                      StrList *ret_faults) {
        const char *slash = strrchr(path, '/');
        int n_folder = slash ? (int)(slash - path + 1) : 0;
        _cleanup_(freep) char *folder = xformat("%.*s%s.d", n_folder, path, owner);

        return source_read_drop_ins(folder, owner, ret_drop_ins, ret_faults);
}

/* Reads the drop-ins of these owners. The first fault ends up in `diag`. */
static int read_drop_ins(const char *path, const StrList *owners, DropIns *ret_drop_ins,
                         Diag *diag) {
        _cleanup_(strlist_done) StrList faults = { 0 };
        int r = 0;

        for (size_t i = 0; r == 0 && i < owners->n_items; i++)
                r = read_owner(path, owners->items[i], ret_drop_ins, &faults);
        if (faults.n_items > 0)
                return diag_set(diag, -EBADMSG, "%s", faults.items[0]);

        drop_ins_sort(ret_drop_ins);
        return 0;
}

int beside_read_unit(const char *path, const char *name, UnitFile **ret_file, Diag *diag) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(drop_ins_done) DropIns drop_ins = { 0 };
        _cleanup_(strlist_done) StrList owners = { 0 };
        int r;

        r = source_read_unit(path, &file, diag);
        if (r != 0)
                return r;

        r = drop_in_owners(name, &owners);
        if (r == 0)
                r = read_drop_ins(path, &owners, &drop_ins, diag);
        if (r == 0)
                drop_ins_apply(&drop_ins, &owners, file);
        if (r < 0)
                return r;

        (void)instances_strip(file, name);
        *ret_file = TAKE(file);
        return 0;
}

static bool has_option(const UnitFile *file, const UnitOption *option) {
        for (size_t i = 0; i < file->n_options; i++)
                if (streq(file->options[i].section, option->section) &&
                    streq(file->options[i].name, option->name) &&
                    streq(file->options[i].value, option->value))
                        return true;
        return false;
}

static bool has_all(const UnitFile *file, const DropIns *drop_ins) {
        for (size_t i = 0; i < drop_ins->n_items; i++)
                for (size_t j = 0; j < drop_ins->items[i].file->n_options; j++)
                        if (!has_option(file, &drop_ins->items[i].file->options[j]))
                                return false;
        return true;
}

int beside_add_own(const char *path, const char *name, const UnitFile *file, UnitFile **ret_file,
                   Diag *diag) {
        _cleanup_(strlist_done) StrList owner = { 0 };
        _cleanup_(drop_ins_done) DropIns drop_ins = { 0 };
        _cleanup_(unit_file_freep) UnitFile *own = NULL;
        int r;

        xstrlist_add(&owner, name);
        r = read_drop_ins(path, &owner, &drop_ins, diag);
        if (r == 0 && !has_all(file, &drop_ins)) {
                must(unit_file_copy(file, &own));
                drop_ins_apply(&drop_ins, &owner, own);
        }
        if (r == 0)
                *ret_file = TAKE(own);
        return r;
}

int beside_check_supported(const char *path, Diag *diag) {
        const char *dot = strrchr(path, '.');
        char typed[PATH_MAX];

        if (!streq_optional(dot, ".service"))
                return 0;
        (void)snprintf(typed, sizeof(typed), "%.*s", (int)(dot - path), path);
        if (access(typed, F_OK) < 0 || quadlet_check_supported(typed, diag) == 0)
                return 0;
        return diag_wrap(diag, -EOPNOTSUPP, "%s", typed);
}
