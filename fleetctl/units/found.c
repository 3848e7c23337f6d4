/* SPDX-License-Identifier: Apache-2.0 */

/* Looks up the units that the user named. A word that cannot be a unit name is not an error: no
 * cluster has such a unit, so it is left out silently like any other unknown one (section 3 of
 * tests/compatibility.md, stop). A pattern that matches nothing is reported. */

#include "fleetctl/units/found.h"

#include <errno.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/units/resolve.h"
#include "fleetctl/units/service-name.h"
#include "lib/unit/options/requirements.h"

void found_done(Found *found) {
        for (size_t i = 0; i < found->n_units; i++)
                unit_done(&found->units[i]);
        free(found->units);
        free(found->is_match);
        *found = (Found){ 0 };
}

static void print_unmatched(const StrList *patterns) {
        for (size_t i = 0; i < patterns->n_items; i++)
                (void)cli_fail("No unit matches %s", patterns->items[i]);
}

/* Closes the gaps that unknown units leave in the arrays. */
static void drop_unknown(Found *found) {
        size_t n_known = 0;

        for (size_t i = 0; i < found->n_units; i++)
                if (found->units[i].name) {
                        found->units[n_known] = found->units[i];
                        found->is_match[n_known++] = found->is_match[i];
                }
        found->n_units = n_known;
}

static int check_known(const Resolved *resolved, const Found *found, Diag *diag) {
        bool are_known = resolved->unmatched.n_items == 0;

        for (size_t i = 0; i < found->n_units; i++)
                if (!found->units[i].name) {
                        are_known = false;
                        (void)cli_fail("Unit %s does not exist.", resolved->names.items[i]);
                }
        return are_known ? 0
                         : diag_set(diag, -ENOENT,
                                    "not all were found, so nothing was changed (--strict)");
}

static int look_up(Client *client, const Cli *cli, bool takes_damaged, Found *ret_found,
                   Diag *diag) {
        _cleanup_(resolved_done) Resolved resolved = { 0 };
        int r;

        r = resolve_words(client, &cli->args, &resolved, diag);
        if (r < 0)
                return r;

        print_unmatched(&resolved.unmatched);
        r = resolved_read_units(&resolved, client, diag);
        if (!resolved.units)
                return r;
        *ret_found = (Found){ TAKE(resolved.units), TAKE(resolved.is_match),
                              resolved.names.n_items };
        if (r == -ENODATA && takes_damaged) {
                *diag = (Diag){ 0 };
                r = 0;
        }
        for (size_t i = 0; r == 0 && i < ret_found->n_units; i++)
                if (!ret_found->units[i].name)
                        service_name_note_miss(client, resolved.names.items[i]);
        if (r == 0 && cli->options.strict)
                r = check_known(&resolved, ret_found, diag);
        if (r == 0)
                drop_unknown(ret_found);
        return r;
}

static int connect_and_look_up(Cli *cli, bool takes_damaged, Found *ret_found) {
        Diag diag = { 0 };
        int r;

        r = cli_connect(cli);
        if (r < 0)
                return r;

        r = look_up(cli->client, cli, takes_damaged, ret_found, &diag);
        if (r < 0) {
                found_done(ret_found);
                (void)cli_fail_because("Error retrieving units", r, &diag);
        }
        return r;
}

int found_look_up(Cli *cli, Found *ret_found) {
        return connect_and_look_up(cli, false, ret_found);
}

int found_look_up_even_damaged(Cli *cli, Found *ret_found) {
        return connect_and_look_up(cli, true, ret_found);
}

int found_fail_empty(void) {
        (void)cli_fail("Units not found in registry");
        return EXIT_OK;
}

bool found_is_global(const Unit *unit) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;

        if (!unit->options)
                return false;

        must(requirements_new(&requirements, unit->options, unit->name));
        return requirements->global;
}
