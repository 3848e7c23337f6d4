/* SPDX-License-Identifier: Apache-2.0 */

/* evict: removes missing machines that keep their units because too many vanished at once. Then
 * waits until the units have moved. */

#include <ctype.h>
#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/cli.h"
#include "fleetctl/client/machines.h"
#include "fleetctl/print/text.h"
#include "fleetctl/units/wait.h"
#include "lib/base/collections/foreach.h"

enum { ID_BYTES = 32 };

static MachineName name_of(const Page *machines, const char *id) {
        return machine_name_among(machines->machines, machines->n_machines, id);
}

/* Appends the ID of the machine that `word` names; an unknown whole ID is left for the server to check.
 * An eviction cannot be undone, so an ID prefix that begins with a letter must be long. */
static int choose_machine(const Page *machines, const char *word, StrList *ids, Diag *diag) {
        const size_t min_digits = isdigit((unsigned char)*word) ? 1 : LABEL_ID_SHORT;
        const Machine *machine;
        const int r = machines_find_one(machines, word, min_digits, &machine, diag);

        if (r == -ENXIO && machine_word_id_bytes(word) == ID_BYTES) {
                xstrlist_add_bytes(ids, word, ID_BYTES);
                return 0;
        }
        if (r < 0)
                return r;
        if (machine->missing_since_s == 0)
                return diag_set(diag, -EBUSY,
                                "%s is in the cluster: stop fleet there, and its units move",
                                name_of(machines, machine->id).text);
        xstrlist_add_once(ids, machine->id);
        return 0;
}

static int wait_for(const Cli *cli, const Page *units, const StrList *ids, const char *state,
                    Diag *diag) {
        const WaitSpec spec = { .state = state,
                                .done = state,
                                .block_attempts = cli->options.block_attempts };
        _cleanup_(freep) Unit *moving = xcalloc(units->n_units + 1, sizeof(Unit));
        size_t n = 0;

        FOREACH_IN_ARRAY (const Unit, unit, units->units, units->n_units)
                if (unit->machine_id && strlist_has(ids, unit->machine_id) &&
                    streq_optional(unit->desired_state, state))
                        moving[n++] = (Unit){ .name = unit->name };
        return wait_for_units(cli->client, &spec, moving, n, diag);
}

static int evict_all(const Cli *cli, const Page *machines, const StrList *chosen,
                     StrList *ret_ids) {
        int code = EXIT_OK;

        for (size_t i = 0; i < chosen->n_items; i++) {
                const char *id = chosen->items[i];
                Diag diag = { 0 };
                const int r = client_evict(cli->client, id, &diag);

                if (r == 0) {
                        xstrlist_add(ret_ids, id);
                        (void)printf("Machine %s given up\n", name_of(machines, id).text);
                } else {
                        code = cli_fail_because("Error giving up a machine", r, &diag);
                }
        }
        (void)fflush(stdout);
        return code;
}

static int run(Cli *cli) {
        _cleanup_(page_done) Page machines = { 0 }, units = { 0 };
        _cleanup_(strlist_done) StrList chosen = { 0 }, ids = { 0 };
        Diag diag = { 0 };
        int r, code = EXIT_OK;

        if (cli_connect(cli) < 0)
                return EXIT_FAILED;
        r = machines_read_all(cli->client, &machines, &diag);
        for (size_t i = 0; r == 0 && i < cli->args.n_items; i++) {
                Diag refusal = { 0 };
                const char *word = cli->args.items[i];
                const int error = choose_machine(&machines, word, &chosen, &refusal);

                if (machines_note_former(cli->client, word, error, &refusal) < 0)
                        code = cli_fail_because("Error giving up a machine", error, &refusal);
        }
        if (r == 0 && chosen.n_items > 0)
                r = client_list(cli->client, LIST_UNITS, (ListScope){ .machines = &chosen }, &units,
                                &diag);
        if (r < 0)
                return cli_fail_because("Error looking for the machines", r, &diag);

        code = evict_all(cli, &machines, &chosen, &ids) ?: code;
        if (cli->options.no_block || ids.n_items == 0)
                return code;

        r = wait_for(cli, &units, &ids, "launched", &diag)
                    ?: wait_for(cli, &units, &ids, "loaded", &diag);
        if (r == WAIT_E_UNITS)
                return cli_fail("Error waiting for the units: %s", diag.message);
        return r == 0 ? code : cli_fail_because("Error waiting for the units", r, &diag);
}

const Command cmd_evict = {
        .name = "evict",
        .usage = "[--no-block] [--block-attempts=N] MACHINE...",
        .summary = "Evict missing machines, so that their units move",
        .description = "If more machines vanish at once than eviction_limit allows, they\n"
                       "keep their units until they are back; list-machines shows them.\n"
                       "This command evicts those that will not come back. Their units\n"
                       "are started elsewhere, although they may still be running there,\n"
                       "and the command waits for them. A machine that is in the cluster\n"
                       "is not evicted. MACHINE is a host name, an address or an ID.\n"
                       "Of an ID that begins with a letter, give at least 8 digits.\n",
        .examples = { { "During an eviction pause, start the units of m3 elsewhere", "m3" } },
        .flags = &wait_flags,
        TAKES_ONE_OR_MORE(COMMAND_ARGS_MACHINES, "One or more machines must be named", EXIT_FAILED),
        .run = run,
};
