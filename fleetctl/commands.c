/* SPDX-License-Identifier: Apache-2.0 */

/* The table of all commands, grouped by task. To add one, write commands/NAME.c, declare its row in
 * command.h, and list it here after the first command of its group. */

#include "fleetctl/command.h"

#include "lib/base/macro.h"

const Command *const commands[] = {
        &cmd_apply,
        &cmd_plan,
        &cmd_deploy,
        &cmd_list_services,
        &cmd_why,
        &cmd_journal,
        &cmd_restart,
        &cmd_rollback,

        &cmd_top,
        &cmd_ui,
        &cmd_events,
        &cmd_doctor,
        &cmd_status,
        &cmd_list_units,
        &cmd_list_unit_files,
        &cmd_list_timers,
        &cmd_list_endpoints,

        &cmd_verify,
        &cmd_cat,
        &cmd_diff,
        &cmd_history,
        &cmd_export,
        &cmd_import,
        &cmd_lock,

        &cmd_start,
        &cmd_stop,
        &cmd_scale,
        &cmd_destroy,
        &cmd_submit,
        &cmd_load,
        &cmd_unload,

        &cmd_list_machines,
        &cmd_ssh,
        &cmd_exec,
        &cmd_run,
        &cmd_drain,
        &cmd_undrain,
        &cmd_reboot,
        &cmd_rebalance,
        &cmd_evict,
        &cmd_remove,

        &cmd_secret,
        &cmd_secrets_key,
        &cmd_data,
        &cmd_backup,
        &cmd_network,

        &cmd_invite,
        &cmd_list_users,
        &cmd_set_role,
        &cmd_revoke,
        &cmd_create_token,
        &cmd_list_tokens,
        &cmd_revoke_token,

        &cmd_login,
        &cmd_whoami,
        &cmd_list_clusters,
        &cmd_use_cluster,
        &cmd_logout,

        &cmd_help,
        &cmd_version,
        &cmd_fd_forward,
        &cmd_resume_update,
};
const size_t n_commands = ELEMENTSOF(commands);

bool command_is_listed(const Command *command) {
        return command != &cmd_fd_forward && command != &cmd_resume_update;
}

const char *command_heading(const Command *command) {
        static const struct {
                const Command *first;
                const char *heading;
        } groups[] = {
                { &cmd_apply, "Every day: deploy, and see that it works" },
                { &cmd_top, "Watch the cluster" },
                { &cmd_verify, "Check and compare unit files" },
                { &cmd_start, "Control single units" },
                { &cmd_list_machines, "Maintain machines" },
                { &cmd_secret, "Manage secrets, backups and the network" },
                { &cmd_invite, "Give access to people and machines" },
                { &cmd_login, "Log in from a workstation" },
                { &cmd_help, "Other commands" },
        };

        for (size_t i = 0; i < ELEMENTSOF(groups); i++)
                if (groups[i].first == command)
                        return groups[i].heading;
        return NULL;
}

void command_print_example(FILE *out, const Command *command, const CommandExample *example) {
        (void)fprintf(out, "fleetctl %s", command->name);
        if (*example->arguments)
                (void)fprintf(out, " %s", example->arguments);
}

bool command_does_harm(const Command *command) {
        static const Command *const harmful[] = {
                &cmd_load,    &cmd_stop,          &cmd_unload,   &cmd_restart, &cmd_scale,
                &cmd_destroy, &cmd_apply,         &cmd_rollback, &cmd_drain,   &cmd_rebalance,
                &cmd_reboot,  &cmd_evict,         &cmd_remove,   &cmd_revoke,  &cmd_revoke_token,
                &cmd_logout,  &cmd_resume_update, &cmd_deploy,
        };

        for (size_t i = 0; i < ELEMENTSOF(harmful); i++)
                if (harmful[i] == command)
                        return true;
        return false;
}

const Command *command_find(const char *name) {
        for (size_t i = 0; i < n_commands; i++)
                if (streq(commands[i]->name, name))
                        return commands[i];
        return NULL;
}
