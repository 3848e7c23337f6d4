/* SPDX-License-Identifier: Apache-2.0 */

/* A word is a name or a path. Its last part, completed with a unit suffix, is the unit's name; with
 * the word's directory in front, it is the path of the unit's file. Both are computed only here, so
 * that a word means the same unit in every command. A unit named twice counts once, because the
 * server would refuse a request that lists it twice. Patterns are resolved against the cluster in
 * resolve.h. */

#include "fleetctl/units/args.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/units/expand.h"
#include "lib/base/collections/hash-map.h"
#include "lib/base/macro.h"
#include "lib/unit/unit-name.h"

char *unit_args_path(const char *word, const char *name) {
        const char *slash = strrchr(word, '/');
        int n_directory = slash ? (int)(slash - word + 1) : 0;

        return xformat("%.*s%s", n_directory, word, name);
}

static void add_word(const char *word, HashMap *seen, HashNode *node, StrList *names,
                     StrList *paths) {
        bool is_pattern = unit_pattern_is_one(word);
        _cleanup_(freep) char *name = NULL, *path = NULL;

        if (!is_pattern)
                must(unit_name_mangle(word, &name));
        if (hash_map_get(seen, is_pattern ? word : name))
                return;

        xstrlist_add(names, is_pattern ? word : name);
        must(hash_map_put(seen, node, names->items[names->n_items - 1]));
        if (!paths)
                return;
        path = is_pattern ? xstrdup(word) : unit_args_path(word, name);
        xstrlist_add(paths, path);
}

static void add_words(const StrList *words, StrList *names, StrList *paths) {
        _cleanup_(hash_map_done) HashMap seen = { 0 };
        _cleanup_(freep) HashNode *nodes = xcalloc(words->n_items, sizeof(*nodes));

        for (size_t i = 0; i < words->n_items; i++)
                add_word(words->items[i], &seen, &nodes[i], names, paths);
}

int unit_args_read(const StrList *words, StrList *ret_names, StrList *ret_paths, Diag *diag) {
        _cleanup_(strlist_done) StrList expanded = { 0 };
        int r = 0;

        for (size_t i = 0; r == 0 && i < words->n_items; i++)
                r = expand_braces(words->items[i], &expanded, diag);
        if (r < 0)
                return r;
        add_words(&expanded, ret_names, ret_paths);
        return 0;
}

int unit_args_template_path(const char *path, char **ret_path) {
        const char *slash = strrchr(path, '/');
        _cleanup_(freep) char *name = NULL;
        int r;

        r = unit_name_template(slash ? slash + 1 : path, &name);
        if (r == 0)
                *ret_path = unit_args_path(path, name);
        return r;
}
