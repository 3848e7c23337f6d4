/* SPDX-License-Identifier: Apache-2.0 */

#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/folder/instances.h"
#include "fleetctl/folder/source.h"
#include "lib/base/macro.h"
#include "lib/unit/quadlet.h"

/* Reads each OWNER.d/ in the directory of `path`. The first fault ends up in `diag`. */
static int read_drop_ins(const char *path, const StrList *owners, DropIns *ret_drop_ins,
                         Diag *diag) {
        _cleanup_(strlist_done) StrList faults = { 0 };
        const int n_folder = (int)(basename(path) - path);

        for (size_t i = 0; i < owners->n_items; i++) {
                _cleanup_(freep) char *folder = xformat("%.*s%s.d", n_folder, path,
                                                        owners->items[i]);

                (void)source_read_drop_ins(folder, owners->items[i], NULL, ret_drop_ins, &faults);
                if (faults.n_items > 0)
                        return diag_set(diag, -EBADMSG, "%s", faults.items[0]);
        }
        drop_ins_sort(ret_drop_ins);
        return 0;
}

int beside_read_unit(const char *path, const char *name, UnitFile **ret_file, Diag *diag) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(drop_ins_done) DropIns drop_ins = { 0 };
        _cleanup_(strlist_done) StrList owners = { 0 };
        int r = source_read_unit(path, NULL, &file, diag);

        if (r == 0)
                r = drop_in_owners(name, &owners);
        if (r == 0)
                r = read_drop_ins(path, &owners, &drop_ins, diag);
        if (r != 0)
                return r;

        drop_ins_apply(&drop_ins, &owners, file);
        (void)instances_strip(file, name);
        *ret_file = TAKE(file);
        return 0;
}

static bool has_option(const UnitFile *file, const UnitOption *option) {
        FOREACH_OPTION (other, file, option->section, option->name)
                if (streq(other->value, option->value))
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
        const StrList owner = { &(char *){ (char *)name }, 1 };
        _cleanup_(drop_ins_done) DropIns drop_ins = { 0 };
        const int r = read_drop_ins(path, &owner, &drop_ins, diag);

        *ret_file = NULL;
        if (r == 0 && !has_all(file, &drop_ins)) {
                must(unit_file_copy(file, ret_file));
                drop_ins_apply(&drop_ins, &owner, *ret_file);
        }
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
