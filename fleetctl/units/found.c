/* SPDX-License-Identifier: Apache-2.0 */

/* Resolving names costs nothing. For patterns, the units that begin like them are listed once, and
 * the matching units are taken from it, so a pattern that matches ten thousand units needs no
 * request per unit. The same is done for a thousand names or more.
 *
 * A word that cannot be a unit name is not an error: no cluster has such a unit, so it is left out
 * like any other unknown one (section 3 of tests/compatibility.md, stop). A pattern that matches
 * nothing is reported. */

#include "fleetctl/units/found.h"

#include <assert.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/units/args.h"
#include "fleetctl/units/expand.h"
#include "lib/base/collections/hash-map.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/unit-name.h"

enum { LIST_FROM_NAMES = 1000 }; /* from this many names on, listing beats a request per unit */

void resolved_done(Resolved *resolved) {
        for (size_t i = 0; resolved->units && i < resolved->names.n_items; i++)
                unit_done(&resolved->units[i]);
        free(resolved->units);
        strlist_done(&resolved->names);
        strlist_done(&resolved->paths);
        strlist_done(&resolved->unmatched);
        free(resolved->is_match);
        page_done(&resolved->listed);
        *resolved = (Resolved){ 0 };
}

/* A name that has been selected. */
typedef struct Selected {
        HashNode node;
        size_t index; /* in Resolved.names */
} Selected;

static void add_unit(Resolved *resolved, HashMap *seen, const char *name, const char *path,
                     bool is_match) {
        Selected *selected = container_of_optional(hash_map_get(seen, name), Selected, node);

        /* A unit that is both named and matched by a pattern counts as named, in either order. */
        if (selected) {
                resolved->is_match[selected->index] &= is_match;
                return;
        }

        selected = must_have(hash_map_put_new(seen, name, sizeof(*selected)));
        selected->index = resolved->names.n_items;
        resolved->is_match[selected->index] = is_match;
        xstrlist_add(&resolved->names, name);
        xstrlist_add(&resolved->paths, path);
}

static int add_matches(Resolved *resolved, HashMap *seen, const char *word, Diag *diag) {
        _cleanup_(unit_pattern_done) UnitPattern pattern = { 0 };
        const Page *listed = &resolved->listed;
        bool any = false;
        int r = unit_pattern_init(&pattern, word, diag);

        for (size_t i = 0; r == 0 && i < listed->n_units; i++) {
                const char *name = listed->units[i].name;
                _cleanup_(freep) char *path = NULL;

                if (!name || !unit_pattern_matches(&pattern, name))
                        continue;
                any = true;
                path = unit_args_path(word, name);
                add_unit(resolved, seen, name, path, true);
        }
        if (r == 0 && !any)
                xstrlist_add(&resolved->unmatched, word);
        return r;
}

static bool any_pattern(const StrList *names) {
        for (size_t i = 0; i < names->n_items; i++)
                if (unit_pattern_is_one(names->items[i]))
                        return true;
        return false;
}

static int list_units(Client *client, const StrList *words, Resolved *resolved, Diag *diag) {
        _cleanup_(strlist_done) StrList prefixes = { 0 };
        int r;

        for (size_t i = 0; i < words->n_items; i++)
                unit_pattern_add_prefix(words->items[i], &prefixes);
        r = client_list(client, LIST_UNITS, (ListScope){ .units = &prefixes }, &resolved->listed,
                        diag);
        resolved->is_listed = r == 0;
        return r;
}

int resolve_words(Client *client, const StrList *words, Resolved *ret_resolved, Diag *diag) {
        _cleanup_(strlist_done) StrList names = { 0 }, paths = { 0 };
        _cleanup_(hash_map_free_all) HashMap seen = { 0 };
        int r = unit_args_read(words, &names, &paths, diag);

        if (r == 0 && any_pattern(&names))
                r = list_units(client, &names, ret_resolved, diag);

        /* The most units possible: one for each word, and every unit in the cluster. */
        ret_resolved->is_match = xcalloc(names.n_items + ret_resolved->listed.n_units,
                                         sizeof(bool));

        for (size_t i = 0; r == 0 && i < names.n_items; i++)
                if (unit_pattern_is_one(names.items[i]))
                        r = add_matches(ret_resolved, &seen, names.items[i], diag);
                else
                        add_unit(ret_resolved, &seen, names.items[i], paths.items[i], false);
        return r;
}

void resolved_drop_matches(Resolved *resolved, bool (*is_unwanted)(const char *name)) {
        size_t n_kept = 0;

        assert(!resolved->units);

        for (size_t i = 0; i < resolved->names.n_items; i++) {
                char *name = resolved->names.items[i], *path = resolved->paths.items[i];

                if (resolved->is_match[i] && is_unwanted(name)) {
                        free(name);
                        free(path);
                        continue;
                }
                resolved->names.items[n_kept] = name;
                resolved->paths.items[n_kept] = path;
                resolved->is_match[n_kept++] = resolved->is_match[i];
        }
        resolved->names.n_items = resolved->paths.n_items = n_kept;
}

/* Moves the units out of the list. All are looked up before any is moved, because moving a unit
 * clears the name that the search compares. */
static void take_listed(Resolved *resolved, Unit *ret_units) {
        _cleanup_(freep) Unit **found = xcalloc(resolved->names.n_items, sizeof(*found));

        for (size_t i = 0; i < resolved->names.n_items; i++)
                found[i] = page_find_unit(&resolved->listed, resolved->names.items[i]);
        for (size_t i = 0; i < resolved->names.n_items; i++)
                if (found[i]) {
                        ret_units[i] = *found[i];
                        *found[i] = (Unit){ 0 };
                }
}

/* Requests the units whose names are valid; no cluster has the others. */
static int ask(const StrList *names, Client *client, Unit *ret_units, Diag *diag) {
        _cleanup_(strlist_done) StrList valid = { 0 };
        _cleanup_(freep) Unit *units = xcalloc(names->n_items, sizeof(*units));
        size_t n_asked = 0;
        int r;

        for (size_t i = 0; i < names->n_items; i++)
                if (unit_name_check(names->items[i], NULL) == 0)
                        xstrlist_add(&valid, names->items[i]);

        r = client_get_units(client, &valid, units, diag);
        for (size_t i = 0; i < names->n_items; i++)
                if (unit_name_check(names->items[i], NULL) == 0)
                        ret_units[i] = units[n_asked++];
        return r;
}

int resolved_read_units(Resolved *resolved, Client *client, Diag *diag) {
        int r = 0;

        assert(!resolved->units);

        resolved->units = xcalloc(resolved->names.n_items + 1, sizeof(Unit));
        if (!resolved->is_listed && resolved->names.n_items >= LIST_FROM_NAMES)
                r = list_units(client, &resolved->names, resolved, diag);
        if (r < 0)
                return r;
        if (!resolved->is_listed)
                return ask(&resolved->names, client, resolved->units, diag);
        take_listed(resolved, resolved->units);
        return 0;
}

void found_done(Found *found) {
        for (size_t i = 0; i < found->n_units; i++)
                unit_done(&found->units[i]);
        free(found->units);
        free(found->is_match);
        strlist_done(&found->missing);
        strlist_done(&found->unmatched);
        *found = (Found){ 0 };
}

/* Takes the units that the cluster has out of `resolved`. */
static int take_known(const Cli *cli, Resolved *resolved, Found *ret_found, Diag *diag) {
        const bool is_strict = cli->options.strict;

        *ret_found = (Found){ TAKE(resolved->units), TAKE(resolved->is_match) };
        must(strlist_copy(&resolved->unmatched, &ret_found->unmatched));
        for (size_t i = 0; i < resolved->names.n_items; i++) {
                if (ret_found->units[i].name) {
                        ret_found->units[ret_found->n_units] = ret_found->units[i];
                        ret_found->is_match[ret_found->n_units++] = ret_found->is_match[i];
                        continue;
                }
                xstrlist_add(&ret_found->missing, resolved->names.items[i]);
                service_name_note_miss(cli->client, resolved->names.items[i]);
                if (is_strict)
                        (void)cli_fail("Unit %s does not exist.", resolved->names.items[i]);
        }
        if (is_strict &&
            (resolved->unmatched.n_items > 0 || ret_found->n_units < resolved->names.n_items))
                return diag_set(diag, -ENOENT,
                                "not all were found, so nothing was changed (--strict)");
        return 0;
}

static int look_up(Cli *cli, bool takes_damaged, Found *ret_found) {
        _cleanup_(resolved_done) Resolved resolved = { 0 };
        Diag diag = { 0 };
        int r = cli_connect(cli);

        if (r < 0)
                return r;

        r = resolve_words(cli->client, &cli->args, &resolved, &diag);
        for (size_t i = 0; r == 0 && i < resolved.unmatched.n_items; i++)
                (void)cli_fail("No unit matches %s", resolved.unmatched.items[i]);
        if (r == 0)
                r = resolved_read_units(&resolved, cli->client, &diag);
        if (r == 0 || (r == -ENODATA && takes_damaged && resolved.units))
                r = take_known(cli, &resolved, ret_found, &diag);
        if (r < 0) {
                found_done(ret_found);
                (void)cli_fail_because("Error retrieving units", r, &diag);
        }
        return r;
}

int found_look_up(Cli *cli, Found *ret_found) {
        return look_up(cli, false, ret_found);
}

int found_look_up_even_damaged(Cli *cli, Found *ret_found) {
        return look_up(cli, true, ret_found);
}

int found_fail_empty(void) {
        (void)cli_fail("Units not found in registry\n" FOUND_ADVICE);
        return EXIT_OK;
}

bool found_is_global(const Unit *unit) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;

        if (!unit->options)
                return false;

        must(requirements_new(&requirements, unit->options, unit->name));
        return requirements->global;
}
