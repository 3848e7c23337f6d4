/* SPDX-License-Identifier: Apache-2.0 */

/* The table of all commands. To add one, write commands/NAME.c and add two lines here. */

#include "fleetctl/command.h"

#include "lib/base/macro.h"

const Command *const commands[] = {
        &cmd_submit,
        &cmd_load,
        &cmd_start,
        &cmd_stop,
        &cmd_unload,
        &cmd_restart,
        &cmd_scale,
        &cmd_destroy,
        &cmd_cat,
        &cmd_plan,
        &cmd_apply,
        &cmd_export,
        &cmd_history,
        &cmd_diff,
        &cmd_rollback,
        &cmd_secret,
        &cmd_secrets_key,
        &cmd_verify,
        &cmd_why,
        &cmd_status,
        &cmd_journal,
        &cmd_ssh,
        &cmd_list_services,
        &cmd_list_units,
        &cmd_list_unit_files,
        &cmd_list_machines,
        &cmd_list_timers,
        &cmd_list_endpoints,
        &cmd_events,
        &cmd_top,
        &cmd_ui,
        &cmd_doctor,
        &cmd_backup,
        &cmd_drain,
        &cmd_undrain,
        &cmd_rebalance,
        &cmd_reboot,
        &cmd_evict,
        &cmd_remove,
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
        &cmd_fd_forward,
        &cmd_version,
        &cmd_help,
};
const size_t n_commands = ELEMENTSOF(commands);

bool command_does_harm(const Command *command) {
        static const Command *const harmful[] = {
                &cmd_load,   &cmd_stop,      &cmd_unload,       &cmd_restart,
                &cmd_scale,  &cmd_destroy,   &cmd_apply,        &cmd_rollback,
                &cmd_drain,  &cmd_rebalance, &cmd_reboot,       &cmd_evict,
                &cmd_remove, &cmd_revoke,    &cmd_revoke_token, &cmd_logout,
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
