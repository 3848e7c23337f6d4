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

/* Takes the units that the cluster has out of `resolved`. */
static int take_known(const Cli *cli, Resolved *resolved, Found *ret_found, Diag *diag) {
        const bool is_strict = cli->options.strict;

        *ret_found = (Found){ TAKE(resolved->units), TAKE(resolved->is_match) };
        for (size_t i = 0; i < resolved->names.n_items; i++) {
                if (ret_found->units[i].name) {
                        ret_found->units[ret_found->n_units] = ret_found->units[i];
                        ret_found->is_match[ret_found->n_units++] = ret_found->is_match[i];
                        continue;
                }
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
