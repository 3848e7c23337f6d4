/* SPDX-License-Identifier: Apache-2.0 */

#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/units/expand.h"
#include "fleetctl/units/found.h"
#include "lib/unit/quadlet.h"

/* Returns 1 if the cluster has the unit, 0 if not, or a negative errno. */
static int cluster_has(Client *client, const char *word) {
        _cleanup_(unit_done) Unit unit = { 0 };
        int r = client_get_unit(client, basename(word), &unit, &(Diag){ 0 });

        return r < 0 ? r : !!unit.name;
}

static int complete(Cli *cli, char **word) {
        _cleanup_(freep) char *service = NULL;

        if (quadlet_kind(*word) == QUADLET_NONE || unit_pattern_is_one(*word) ||
            access(*word, F_OK) == 0)
                return EXIT_OK;
        service = xformat("%s.service", *word);

        if (access(service, F_OK) < 0) {
                if (cli->command->args == COMMAND_ARGS_PATHS)
                        return EXIT_OK;
                if (cli_connect(cli) < 0)
                        return EXIT_FAILED;
                /* If in doubt, take the word literally: the unit may be about to be destroyed. */
                if (cluster_has(cli->client, service) != 1 || cluster_has(cli->client, *word) != 0)
                        return EXIT_OK;
        }
        free(*word);
        *word = TAKE(service);
        return EXIT_OK;
}

int former_complete_args(Cli *cli) {
        const CommandArgs args = cli->command->args;
        const bool are_units = args == COMMAND_ARGS_UNITS || args == COMMAND_ARGS_FILES ||
                               args == COMMAND_ARGS_PATHS;
        int code = EXIT_OK;

        /* With COMMAND_ARGS_PLACES only the first argument can be a unit; the rest is a command. */
        for (size_t i = 0; code == EXIT_OK && i < cli->args.n_items; i++)
                if (are_units || (args == COMMAND_ARGS_PLACES && i == 0))
                        code = complete(cli, &cli->args.items[i]);
        return code;
}
