/* SPDX-License-Identifier: Apache-2.0 */

/* evict: removes missing machines that keep their units because too many vanished at once. Then
 * waits until the units have moved. */

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "fleetctl/cli.h"
#include "fleetctl/client/machines.h"
#include "fleetctl/units/wait.h"
#include "lib/base/buf.h"

enum { ID_BYTES = 32 };

/* One invocation of the command. */
typedef struct Evict {
        Client *client;       /* borrowed */
        PauseRecord retained; /* the missing machines that keep their units */
        Page machines;        /* the named machines that are present */
        Page units;           /* the units of all named machines */
        MachineNames names;
} Evict;

static void evict_done(Evict *evict) {
        pause_record_done(&evict->retained);
        page_done(&evict->machines);
        page_done(&evict->units);
        machine_names_done(&evict->names);
}

/* Finds the machine whose ID begins with `prefix`. Returns NULL if there is none. Sets *ret_is_one
 * to false if there are several. */
static const char *find_machine(const Machine *machines, size_t n, const char *prefix,
                                bool *ret_is_one) {
        const char *found = NULL;

        *ret_is_one = true;
        for (size_t i = 0; *prefix && i < n; i++)
                if (machines[i].id && strncmp(machines[i].id, prefix, strlen(prefix)) == 0) {
                        *ret_is_one = !found;
                        found = machines[i].id;
                }
        return found;
}

/* Finds the ID that a word means. Returns NULL after printing why there is none. A complete ID is left
 * for the server to check. */
static const char *choose_machine(Evict *evict, const char *word) {
        bool is_one;
        const char *id = find_machine(evict->retained.machines, evict->retained.n_machines, word,
                                      &is_one);

        if (id && !is_one)
                (void)cli_fail(
                        "Several machines that are missing begin with %s: give more of the ID",
                        word);
        if (id)
                return is_one ? id : NULL;

        id = find_machine(evict->machines.machines, evict->machines.n_machines, word, &is_one);
        if (id) {
                (void)cli_fail("Machine %s is in the cluster, and not given up: stop fleet there, "
                               "and its units move",
                               machine_names_get(&evict->names, id).text);
                return NULL;
        }
        if (strlen(word) == ID_BYTES)
                return word;
        (void)cli_fail("No machine %s is missing and keeps its units (fleetctl list-machines)",
                       word);
        return NULL;
}

static int wait_for(const Evict *evict, const Cli *cli, const StrList *ids, const char *state,
                    Diag *diag) {
        const WaitSpec spec = { .state = state,
                                .done = state,
                                .block_attempts = cli->options.block_attempts };
        _cleanup_(freep) Unit *moving = calloc(evict->units.n_units + 1, sizeof(Unit));
        size_t n = 0;

        if (!moving)
                return -ENOMEM;
        for (size_t i = 0; i < evict->units.n_units; i++) {
                const Unit *unit = &evict->units.units[i];

                if (unit->machine_id && strlist_has(ids, unit->machine_id) && unit->desired_state &&
                    streq(unit->desired_state, state))
                        moving[n++] = (Unit){ .name = unit->name };
        }
        return n > 0 ? wait_for_units(evict->client, &spec, moving, n, diag) : 0;
}

static int evict_all(Evict *evict, const StrList *words, StrList *ret_ids) {
        int code = EXIT_OK;

        for (size_t i = 0; i < words->n_items; i++) {
                const char *id = choose_machine(evict, words->items[i]);
                /* Afterwards it is no longer among the missing ones. */
                const MachineName name = id ? machine_names_get(&evict->names, id)
                                            : (MachineName){ 0 };
                Diag diag = { 0 };
                int r;

                r = id ? client_evict(evict->client, id, &diag) : -EINVAL;
                if (r == 0)
                        r = strlist_add(ret_ids, id);
                if (r == 0) {
                        (void)printf("Machine %s given up\n", name.text);
                        continue;
                }
                code = EXIT_FAILED;
                if (id)
                        (void)cli_fail_because("Error giving up a machine", r, &diag);
        }
        (void)fflush(stdout);
        return code;
}

/* Replaces a name or an address by the ID; an unknown one stays, to be reported later. An eviction
 * cannot be undone, so the name must match exactly one machine. */
static int look_up_name(Client *client, char **word, Diag *diag) {
        _cleanup_(strlist_done) StrList ids = { 0 };
        int r = strlist_add(&ids, *word);

        if (r == 0)
                r = machines_look_up(client, &ids, diag);
        if (r != 0)
                return r == -ENXIO ? 0 : r;
        if (ids.n_items > 1)
                return diag_set(diag, -ENOTUNIQ, "several machines are called %s: give the ID",
                                *word);
        free(*word);
        *word = TAKE(ids.items[0]);
        return 0;
}

static int run(Cli *cli) {
        _cleanup_(evict_done) Evict evict = { 0 };
        _cleanup_(strlist_done) StrList ids = { 0 };
        Diag diag = { 0 };
        const ListScope scope = { .machines = &cli->args };
        int r, code;

        if (cli_connect(cli) < 0)
                return EXIT_FAILED;
        evict.client = evict.names.client = cli->client;
        r = client_retained(evict.client, &evict.retained, &diag);
        for (size_t i = 0; r == 0 && i < cli->args.n_items; i++)
                r = look_up_name(evict.client, &cli->args.items[i], &diag);
        if (r == 0)
                r = client_list(evict.client, LIST_MACHINES, scope, &evict.machines, &diag);
        if (r == 0)
                r = client_list(evict.client, LIST_UNITS, scope, &evict.units, &diag);
        if (r < 0)
                return cli_fail_because("Error looking for the machines", r, &diag);

        code = evict_all(&evict, &cli->args, &ids);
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
                       "is not evicted. MACHINE is a host name, an address or an ID.\n",
        .flags = &wait_flags,
        .args = COMMAND_ARGS_MACHINES,
        .min_args = 1,
        .max_args = COMMAND_ARGS_ANY,
        .args_message = "One or more machines must be named",
        .args_exit = EXIT_FAILED,
        .run = run,
};
