/* SPDX-License-Identifier: Apache-2.0 */

/* The caller has looked up each unit's machine beforehand: once the unit is removed, nothing else shows
 * on which machine to wait for it to stop. */

#include <assert.h>
#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/data.h"
#include "fleetctl/units/wait.h"
#include "lib/model/machine-name.h"
#include "lib/unit/data/data.h"

/* Of a pruned unit, which has `replaces`, the plan has said so. */
static void report_data(Client *client, const Unit *units, size_t n_units) {
        _cleanup_(data_list_done) DataList list = { 0 };
        bool is_needed = false;

        for (size_t i = 0; i < n_units; i++)
                is_needed |= !units[i].replaces && units[i].options &&
                             unit_data_is_local(units[i].options);
        if (!is_needed || client_list_data(client, &list, &(Diag){ 0 }) < 0)
                return;
        (void)fflush(stdout);
        for (size_t i = 0; i < n_units; i++) {
                const DataRecord *record = data_list_find(&list, units[i].name);

                if (record && !record->is_forgotten)
                        cli_warn(
                                "the data of %s stays on machine %s, and no unit on another machine has it; see fleetctl data list",
                                units[i].name,
                                machine_name(record->machine, record->hostname, false).text);
        }
}

int remove_units(const Cli *cli, const Unit *units, size_t n_units, uint64_t timeout_ms) {
        const WaitSpec spec = {
                .state = "gone",
                .done = "destroyed",
                .timeout_ms = cli->options.block_attempts.is_given ? 0 : timeout_ms,
                .block_attempts = { cli->options.block_attempts.value, true },
        };
        _cleanup_(strlist_done) StrList names = { 0 }, replaces = { 0 };
        _cleanup_(freep) Diag *faults = xcalloc(n_units, sizeof(*faults));
        _cleanup_(freep) Unit *removed = xcalloc(n_units, sizeof(*removed)); /* shallow copies */
        size_t n_removed = 0;
        Diag diag = { 0 };
        int r;

        assert(n_units > 0);

        for (size_t i = 0; i < n_units; i++) {
                xstrlist_add(&names, units[i].name);
                if (units[i].replaces)
                        xstrlist_add(&replaces, units[i].replaces);
        }
        r = client_delete_units(cli->client, &names, replaces.n_items > 0 ? &replaces : NULL,
                                faults, &diag);
        for (size_t i = 0; r == 0 && i < n_units; i++)
                if (faults[i].message[0])
                        (void)cli_fail("Error destroying units: %s", faults[i].message);
                else
                        removed[n_removed++] = units[i];

        for (size_t i = 0; cli->options.no_block && i < n_removed; i++)
                (void)printf("Destroyed %s\n", removed[i].name);
        if (r == 0 && !cli->options.no_block)
                r = wait_for_units(cli->client, &spec, removed, n_removed, &diag);
        if (r != 0)
                return cli_fail("Error destroying units: %s", diag_cause(&diag, r));
        report_data(cli->client, removed, n_removed);
        return n_removed < n_units ? EXIT_FAILED : EXIT_OK;
}
