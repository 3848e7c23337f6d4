/* SPDX-License-Identifier: Apache-2.0 */

/* The caller has read each unit's machine first, because after the removal only that shows where to
 * wait for the unit's end. */

#include <assert.h>
#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/units/wait.h"

/* The units that were removed. The array is owned, the units are borrowed. */
typedef struct Removed {
        Unit *units; /* names and machines */
        size_t n_units;
        size_t n_failed;
} Removed;

static void list(const Unit *units, size_t n_units, StrList *ret_names, StrList *ret_replaces) {
        for (size_t i = 0; i < n_units; i++) {
                xstrlist_add(ret_names, units[i].name);
                if (units[i].replaces)
                        xstrlist_add(ret_replaces, units[i].replaces);
        }
}

static int request(Client *client, const Unit *units, size_t n_units, Removed *ret_removed,
                   Diag *diag) {
        _cleanup_(strlist_done) StrList names = { 0 }, replaces = { 0 };
        _cleanup_(freep) Diag *faults = xcalloc(n_units, sizeof(*faults));
        int r;

        ret_removed->units = xcalloc(n_units, sizeof(Unit));

        list(units, n_units, &names, &replaces);
        r = client_delete_units(client, &names, replaces.n_items > 0 ? &replaces : NULL, faults,
                                diag);
        if (r < 0)
                return r;

        for (size_t i = 0; i < n_units; i++)
                if (faults[i].message[0]) {
                        ret_removed->n_failed++;
                        (void)cli_fail("Error destroying units: %s", faults[i].message);
                } else {
                        ret_removed->units[ret_removed->n_units++] = (Unit){
                                .name = units[i].name,
                                .machine_id = units[i].machine_id,
                        };
                }
        return 0;
}

static int finish(const Cli *cli, const Removed *removed, uint64_t timeout_ms, Diag *diag) {
        const WaitSpec spec = {
                .state = "gone",
                .done = "destroyed",
                .timeout_ms = cli->options.block_attempts.is_given ? 0 : timeout_ms,
                .block_attempts = { cli->options.block_attempts.value, true },
        };

        if (!cli->options.no_block)
                return wait_for_units(cli->client, &spec, removed->units, removed->n_units, diag);

        for (size_t i = 0; i < removed->n_units; i++)
                (void)printf("Destroyed %s\n", removed->units[i].name);
        return 0;
}

int remove_units(const Cli *cli, const Unit *units, size_t n_units, uint64_t timeout_ms) {
        Removed removed = { 0 };
        Diag diag = { 0 };
        int r;

        assert(n_units > 0);

        r = request(cli->client, units, n_units, &removed, &diag);
        if (r == 0)
                r = finish(cli, &removed, timeout_ms, &diag);
        free(removed.units);

        if (r != 0)
                return cli_fail("Error destroying units: %s",
                                diag.message[0] ? diag.message : "out of memory");
        return removed.n_failed > 0 ? EXIT_FAILED : EXIT_OK;
}
