/* SPDX-License-Identifier: Apache-2.0 */

/* Drop-ins are merged by appending their options to the unit file, which is the order in which systemd
 * would read them. So this code need not know which of systemd's options are lists.
 *
 * [X-Fleet] is different: fleet reads it, and daemons of all versions add up the values of a list. So
 * the values that a drop-in overrides there are removed from the file. */

#include "fleetctl/folder/drop-ins.h"

#include <assert.h>

#include "fleetctl/alloc/alloc.h"
#include "lib/base/collections/array.h"
#include "lib/base/macro.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/unit-name.h"

int drop_in_owners(const char *name, StrList *ret_owners) {
        UnitNameParts parts;
        int r = unit_name_split(name, &parts);

        if (r < 0)
                return r;

        xstrlist_add(ret_owners, name);
        if (parts.instance_bytes > 0)
                xstrlist_addf(ret_owners, "%.*s@.%s", (int)parts.prefix_bytes, name, parts.suffix);
        /* A dash at either end of the prefix separates nothing. */
        for (size_t n = parts.prefix_bytes; n > 2; n--)
                if (name[n - 2] == '-')
                        xstrlist_addf(ret_owners, "%.*s.%s", (int)(n - 1), name, parts.suffix);
        xstrlist_add(ret_owners, parts.suffix);
        return 0;
}

void drop_ins_done(DropIns *drop_ins) {
        for (size_t i = 0; i < drop_ins->n_items; i++) {
                free(drop_ins->items[i].owner);
                free(drop_ins->items[i].path);
                unit_file_free(drop_ins->items[i].file);
        }
        free(drop_ins->items);
        *drop_ins = (DropIns){ 0 };
}

void drop_ins_add(DropIns *drop_ins, const char *owner, const char *path, UnitFile **file) {
        DropIn *drop_in = XARRAY_APPEND(drop_ins->items, drop_ins->n_items);

        *drop_in = (DropIn){ .owner = xstrdup(owner), .path = xstrdup(path), .file = TAKE(*file) };
        drop_in->name = basename(drop_in->path);
        drop_ins->n_bytes += unit_file_bytes(drop_in->file);
}

static int compare(const void *a, const void *b) {
        const DropIn *x = a, *y = b;

        return strcmp(x->owner, y->owner) ?: strcmp(x->name, y->name) ?: strcmp(x->path, y->path);
}

void drop_ins_sort(DropIns *drop_ins) {
        ARRAY_SORT(drop_ins->items, drop_ins->n_items, compare);
}

static bool is_before(const void *item, const void *owner) {
        return strcmp(((const DropIn *)item)->owner, owner) < 0;
}

static void add_option(UnitFile *file, const UnitOption *option) {
        bool is_fleets = streq(option->section, "X-Fleet");
        bool is_reset = is_fleets && option->value[0] == '\0';

        if (is_reset || (is_fleets && requirements_key_is_single(option->name)))
                unit_file_remove(file, option->section, option->name);
        if (!is_reset)
                must(unit_file_add_option(file, option));
}

/* A drop-in that applies to a unit. `rank` is the index of its owner; 0 is the most specific. */
typedef struct Candidate {
        DropIn *drop_in;
        size_t rank;
} Candidate;

static int compare_candidates(const void *a, const void *b) {
        const Candidate *x = a, *y = b;
        int c = strcmp(x->drop_in->name, y->drop_in->name);

        return c != 0 ? c : (x->rank > y->rank) - (x->rank < y->rank);
}

/* Gathers the drop-ins of all owners, in the order in which they apply. The caller frees the array,
 * which is NULL if there are none. */
static Candidate *gather(const DropIns *drop_ins, const StrList *owners, size_t *ret_n) {
        Candidate *all = NULL;

        *ret_n = 0;
        for (size_t rank = 0; rank < owners->n_items; rank++) {
                const char *owner = owners->items[rank];
                size_t i = sorted_position(owner, drop_ins->items, drop_ins->n_items,
                                           sizeof(DropIn), is_before);

                for (; i < drop_ins->n_items && streq(drop_ins->items[i].owner, owner); i++)
                        *XARRAY_APPEND(all, *ret_n) = (Candidate){ &drop_ins->items[i], rank };
        }
        ARRAY_SORT(all, *ret_n, compare_candidates);
        return all;
}

void drop_ins_claim(DropIns *drop_ins, const StrList *owners) {
        size_t n;
        _cleanup_(freep) Candidate *all = gather(drop_ins, owners, &n);

        for (size_t i = 0; i < n; i++)
                all[i].drop_in->is_claimed = true;
}

void drop_ins_apply(const DropIns *drop_ins, const StrList *owners, UnitFile *file) {
        size_t n_candidates;
        _cleanup_(freep) Candidate *candidates = gather(drop_ins, owners, &n_candidates);
        const char *previous = "";

        for (size_t i = 0; i < n_candidates; i++) {
                const DropIn *drop_in = candidates[i].drop_in;
                size_t last = file->n_options - 1;

                for (size_t j = 0; j < drop_in->file->n_options; j++)
                        if (!streq(drop_in->name, previous))
                                add_option(file, &drop_in->file->options[j]);
                if (file->ignored_line == 0 && !streq(drop_in->name, previous))
                        file->ignored_line = drop_in->file->ignored_line;
                previous = drop_in->name;
                if (quadlet_kind(owners->items[0]) != QUADLET_NONE) {
                        quadlet_end_line(file, last);
                        quadlet_end_line(file, file->n_options - 1);
                }
        }
}

void drop_ins_missed(const DropIns *drop_ins, const StrList *owners, size_t n_own,
                     StrList *ret_paths) {
        size_t n;
        _cleanup_(freep) Candidate *all = gather(drop_ins, owners, &n);

        assert(n_own <= owners->n_items);

        for (size_t i = 0; i < n; i++)
                if (all[i].rank >= n_own && all[i].drop_in->file->n_options > 0 &&
                    (i == 0 || !streq(all[i].drop_in->name, all[i - 1].drop_in->name)))
                        xstrlist_add(ret_paths, all[i].drop_in->path);
}
