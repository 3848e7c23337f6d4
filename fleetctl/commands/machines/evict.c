/* SPDX-License-Identifier: Apache-2.0 */

/* evict: removes missing machines that keep their units because too many vanished at once. Then
 * waits until the units have moved. */

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/cli.h"
#include "fleetctl/client/machines.h"
#include "fleetctl/print/label.h"
#include "fleetctl/units/wait.h"
#include "lib/base/buf.h"

enum { ID_BYTES = 32 };

/* One invocation of the command. */
typedef struct Evict {
        Client *client; /* borrowed */
        Page machines;  /* that the arguments may mean, present or missing */
        Page units;     /* the units of all named machines */
} Evict;

static void evict_done(Evict *evict) {
        page_done(&evict->machines);
        page_done(&evict->units);
}

static MachineName name_of(const Evict *evict, const char *id) {
        return machine_name_among(evict->machines.machines, evict->machines.n_machines, id);
}

/* Appends the ID that a word means. A whole ID is left for the server to check. An eviction cannot be
 * undone, so a word that begins like a host name is a prefix of an ID only if it is long. */
static int choose_machine(const Evict *evict, const char *word, StrList *ids, Diag *diag) {
        const size_t min_digits = isdigit((unsigned char)*word) ? 1 : LABEL_ID_SHORT;
        const Machine *machine;
        const int r = machines_find_one(&evict->machines, word, min_digits, &machine, diag);

        if (r == -ENXIO && machine_word_id_bytes(word) == ID_BYTES) {
                xstrlist_add_bytes(ids, word, ID_BYTES);
                return 0;
        }
        if (r < 0)
                return r;
        if (machine->missing_since_s == 0)
                return diag_set(diag, -EBUSY,
                                "%s is in the cluster: stop fleet there, and its units move",
                                name_of(evict, machine->id).text);
        xstrlist_add_once(ids, machine->id);
        return 0;
}

static int wait_for(const Evict *evict, const Cli *cli, const StrList *ids, const char *state,
                    Diag *diag) {
        const WaitSpec spec = { .state = state,
                                .done = state,
                                .block_attempts = cli->options.block_attempts };
        _cleanup_(freep) Unit *moving = xcalloc(evict->units.n_units + 1, sizeof(Unit));
        size_t n = 0;

        for (size_t i = 0; i < evict->units.n_units; i++) {
                const Unit *unit = &evict->units.units[i];

                if (unit->machine_id && strlist_has(ids, unit->machine_id) && unit->desired_state &&
                    streq(unit->desired_state, state))
                        moving[n++] = (Unit){ .name = unit->name };
        }
        return n > 0 ? wait_for_units(evict->client, &spec, moving, n, diag) : 0;
}

static int evict_all(Evict *evict, const StrList *chosen, StrList *ret_ids) {
        int code = EXIT_OK;

        for (size_t i = 0; i < chosen->n_items; i++) {
                const char *id = chosen->items[i];
                Diag diag = { 0 };
                const int r = client_evict(evict->client, id, &diag);

                if (r == 0) {
                        xstrlist_add(ret_ids, id);
                        (void)printf("Machine %s given up\n", name_of(evict, id).text);
                } else {
                        code = cli_fail_because("Error giving up a machine", r, &diag);
                }
        }
        (void)fflush(stdout);
        return code;
}

static int run(Cli *cli) {
        _cleanup_(evict_done) Evict evict = { 0 };
        _cleanup_(strlist_done) StrList chosen = { 0 }, ids = { 0 };
        Diag diag = { 0 };
        int r, code = EXIT_OK;

        if (cli_connect(cli) < 0)
                return EXIT_FAILED;
        evict.client = cli->client;
        r = machines_read_all(evict.client, &evict.machines, &diag);
        for (size_t i = 0; r == 0 && i < cli->args.n_items; i++) {
                Diag refusal = { 0 };
                const int error = choose_machine(&evict, cli->args.items[i], &chosen, &refusal);

                if (error < 0)
                        code = cli_fail_because("Error giving up a machine", error, &refusal);
        }
        if (r == 0 && chosen.n_items > 0)
                r = client_list(evict.client, LIST_UNITS, (ListScope){ .machines = &chosen },
                                &evict.units, &diag);
        if (r < 0)
                return cli_fail_because("Error looking for the machines", r, &diag);

        code = evict_all(&evict, &chosen, &ids) ?: code;
        if (cli->options.no_block || ids.n_items == 0)
                return code;

        r = wait_for(&evict, cli, &ids, "launched", &diag);
        if (r == 0)
                r = wait_for(&evict, cli, &ids, "loaded", &diag);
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
        .flags = &wait_flags,
        .args = COMMAND_ARGS_MACHINES,
        .min_args = 1,
        .max_args = COMMAND_ARGS_ANY,
        .args_message = "One or more machines must be named",
        .args_exit = EXIT_FAILED,
        .run = run,
};
