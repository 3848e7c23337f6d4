/* SPDX-License-Identifier: Apache-2.0 */

/* fleet-admin: all work on a machine that blocks or needs keys. That is the administrative commands of
 * fleetd, the authority (docs/guides/authority.md), and the jobs that fleetd runs (fleetd/jobs/). */

#include <signal.h>
#include <stdio.h>

#include "lib/base/macro.h"
#include "programs/admin/commands.h"
#include "programs/admin/join/setup.h"

static const struct {
        const char *name;
        int (*run)(int argc, char **argv, Diag *diag);
        int (*set_up)(Setup *setup, Diag *diag); /* in place of `run` */
} commands[] = {
        { "init", .set_up = command_init },
        { "join", .set_up = command_join },
        { "follow", .set_up = command_follow },
        { "restore", .set_up = command_restore },
        { "backup", command_backup },
        { "backups", command_backups },
        { "locate", command_locate },
        { "succession", command_succession },
        { "secure", command_secure },
        { "members", command_members },
        { "renew", command_renew },
        { "replace-authorities", command_replace },
        { "serve", command_serve },
        { "check", command_check },
        { "check-member", command_check_member },
        { "ports", command_ports },
};

int main(int argc, char **argv) {
        (void)signal(SIGPIPE, SIG_IGN);
        for (size_t i = 0; argc > 1 && i < ELEMENTSOF(commands); i++) {
                Diag diag = { 0 };
                int r;

                if (!streq(argv[1], commands[i].name))
                        continue;
                if (commands[i].set_up)
                        return setup_main(argc - 1, argv + 1, commands[i].set_up);
                r = commands[i].run(argc - 1, argv + 1, &diag);
                if (r < 0)
                        (void)fprintf(stderr, "%s\n", diag_cause(&diag, r));
                return r < 0 ? EXIT_FAILURE : r;
        }
        (void)fputs("fleet-admin is run by fleetd and systemd; see fleetd(8)\n", stderr);
        return 2;
}
