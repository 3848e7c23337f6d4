/* SPDX-License-Identifier: Apache-2.0 */

/* A word is a name or a path. Its last part, completed with a unit suffix, is the unit's name; with
 * the word's directory in front, it is the path of the unit's file. Both are computed only here, so
 * that a word means the same unit in every command. A unit named twice counts once, because the
 * server would refuse a request that lists it twice. Patterns are resolved against the cluster in
 * found.h. */

#include "fleetctl/units/args.h"

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/units/expand.h"
#include "lib/base/collections/hash-map.h"
#include "lib/base/macro.h"
#include "lib/unit/unit-name.h"

char *unit_args_path(const char *word, const char *name) {
        return xformat("%.*s%s", (int)(basename(word) - word), word, name);
}

int unit_args_read(const StrList *words, StrList *ret_names, StrList *ret_paths, Diag *diag) {
        _cleanup_(strlist_done) StrList expanded = { 0 };
        _cleanup_(hash_map_free_all) HashMap seen = { 0 };
        int r = 0;

        for (size_t i = 0; r == 0 && i < words->n_items; i++)
                r = expand_braces(words->items[i], &expanded, diag);
        if (r < 0)
                return r;

        for (size_t i = 0; i < expanded.n_items; i++) {
                const char *word = expanded.items[i];
                _cleanup_(freep) char *name = NULL; /* stays NULL for a pattern */
                _cleanup_(freep) char *path = NULL;

                if (!unit_pattern_is_one(word))
                        must(unit_name_mangle(word, &name));
                if (hash_map_get(&seen, name ?: word))
                        continue;

                xstrlist_add(ret_names, name ?: word);
                (void)must_have(hash_map_put_new(&seen, name ?: word, sizeof(HashNode)));
                path = name ? unit_args_path(word, name) : NULL;
                if (ret_paths)
                        xstrlist_add(ret_paths, path ?: word);
        }
        return 0;
}
