/* SPDX-License-Identifier: Apache-2.0 */

/* submit: adds units to the cluster without placing them on machines. */

#include "fleetctl/commands/bring-up.h"

static int run(Cli *cli) {
        static const BringUp how = {
                .verb = "submit",
                .error = "Error creating units",
                .target = NULL,
        };

        return bring_up(cli, &how);
}

const Command cmd_submit = {
        .name = "submit",
        .usage = "[--replace] UNIT...",
        .summary = "Add units to the cluster, without running them",
        .description = "UNIT is the path of a unit file; if it has no suffix, .service is\n"
                       "added. An instance such as web@1.service is created from its own\n"
                       "file, from the template web@.service in the cluster, or from the\n"
                       "template's file in the same directory. Drop-ins beside the file\n"
                       "(web.service.d/*.conf) become part of the unit.\n"
                       "\n"
                       "Either all units are submitted, or none.\n",
        .flags = &submit_flags,
        .args = COMMAND_ARGS_FILES,
        .min_args = 1,
        .max_args = COMMAND_ARGS_ANY,
        .args_message = "No units given",
        .args_exit = EXIT_OK,
        .run = run,
};
