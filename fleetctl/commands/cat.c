/* SPDX-License-Identifier: Apache-2.0 */

/* cat: prints a unit's file as stored in the cluster, in the canonical form whose SHA-1 is the
 * unit's hash (rule 5.4 of tests/compatibility.md). */

#include <stdio.h>
#include <string.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/units/expand.h"
#include "fleetctl/units/found.h"
#include "lib/unit/unit-name.h"

static int print_unit(const Unit *unit) {
        _cleanup_(buf_done) Buf text = xbuf_make();

        if (!unit->options)
                return EXIT_OK;
        must(unit_file_print(unit->options, &text));

        (void)fwrite(text.data, 1, text.n_bytes, stdout);
        return EXIT_OK;
}

static int fail_not_found(const Cli *cli) {
        _cleanup_(freep) char *name = NULL;

        if (unit_pattern_is_one(cli->args.items[0]))
                return EXIT_FAILED; /* already reported */
        must(unit_name_mangle(cli->args.items[0], &name));
        return cli_fail("Unit %s not found", name);
}

/* A single unit's file is printed byte for byte; several are separated by comments. */
static int run(Cli *cli) {
        _cleanup_(found_done) Found found = { 0 };
        int code = EXIT_OK;

        if (found_look_up(cli, &found) < 0)
                return EXIT_FAILED;
        if (found.n_units == 0)
                return fail_not_found(cli);

        for (size_t i = 0; code == EXIT_OK && i < found.n_units; i++) {
                if (found.n_units > 1)
                        (void)printf("%s# %s\n", i > 0 ? "\n" : "", found.units[i].name);
                code = print_unit(&found.units[i]);
        }
        return code;
}

const Command cmd_cat = {
        .name = "cat",
        .usage = "UNIT",
        .summary = "Print the unit file of a unit",
        .description = "Prints the unit file that the cluster has, in canonical form:\n"
                       "without comments, one line per option. The SHA-1 of the output is\n"
                       "the hash that list-unit-files shows. If a pattern or braces select\n"
                       "several units, each is printed after a comment with its name.\n",
        .args = COMMAND_ARGS_UNITS,
        .min_args = 1,
        .max_args = 1,
        .args_message = "One unit file must be provided",
        .args_exit = EXIT_FAILED,
        .run = run,
};
