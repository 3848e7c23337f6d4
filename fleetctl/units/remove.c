/* SPDX-License-Identifier: Apache-2.0 */

/* The caller has looked up each unit's machine beforehand: once the unit is removed, nothing else shows
 * on which machine to wait for it to stop. */

#include <assert.h>
#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/data.h"
#include "fleetctl/print/text.h"
#include "fleetctl/units/wait.h"
#include "lib/model/machine-name.h"
#include "lib/unit/data/data.h"
#include "lib/unit/options/update.h"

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

static WaitSpec spec_of(const Cli *cli, uint64_t timeout_ms) {
        return (WaitSpec){
                .state = "gone",
                .done = "destroyed",
                .timeout_ms = cli->options.block_attempts.is_given ? 0 : timeout_ms,
                .block_attempts = { cli->options.block_attempts.value, true },
        };
}

int remove_units(const Cli *cli, const Unit *units, size_t n_units, uint64_t timeout_ms) {
        const WaitSpec spec = spec_of(cli, timeout_ms);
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

int remove_await_earlier(const Cli *cli, const Page *states, const StrList *names) {
        const WaitSpec spec = spec_of(cli, UPDATE_TIMEOUT_DEFAULT_MS);
        _cleanup_(freep) Unit *copies = NULL;
        size_t n_copies = 0;
        Diag diag = { 0 };
        int r = 0;

        for (size_t i = 0; r == 0 && i < names->n_items; i++) {
                _cleanup_(unit_done) Unit unit = { 0 };
                size_t n_states;
                const UnitState *own = states_of_unit(states, names->items[i], &n_states);

                r = client_get_unit(cli->client, names->items[i], &unit, &diag);
                /* A copy that differs is one that a restored store lacks: it is not being stopped. */
                for (size_t k = 0; r == 0 && !unit.name && k < n_states; k++)
                        if (!own[k].is_differing)
                                *XARRAY_APPEND(copies, n_copies) = (Unit){
                                        .name = own[k].name, .machine_id = own[k].machine_id
                                };
        }
        if (r == 0 && n_copies > 0) {
                (void)fflush(stdout);
                text_print_line(
                        stderr,
                        "Waiting for units that were destroyed earlier and have not stopped yet, such as %s",
                        copies[0].name);
                r = wait_for_units(cli->client, &spec, copies, n_copies, &diag);
        }
        return r == 0 ? EXIT_OK : cli_fail("Error destroying units: %s", diag_cause(&diag, r));
}
