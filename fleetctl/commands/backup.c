/* SPDX-License-Identifier: Apache-2.0 */

/* backup: writes the cluster's records to a file. */

#include <sys/stat.h>

#include "fleetctl/cli.h"

static int run(Cli *cli) {
        const char *path = cli->args.items[0];
        const bool replaces = cli->options.force;
        Diag diag = { 0 };
        BackupHead head;
        struct stat st;
        int r;

        if (!*path || streq(path, "-"))
                return cli_fail("A backup is written to a file: give its name");
        if (lstat(path, &st) == 0 && !S_ISREG(st.st_mode))
                return cli_fail("%s is not a regular file: give another name", path);
        if (lstat(path, &st) == 0 && !replaces)
                return cli_fail("%s already exists; --force replaces it", path);
        if (cli_connect(cli) < 0)
                return EXIT_FAILED;
        r = client_backup(cli->client, path, replaces, &head, &diag);
        if (r < 0)
                return cli_fail_because("Error making the backup", r, &diag);
        (void)printf("Wrote %s: %zu unit%s, %zu record%s\n", path, head.n_units,
                     head.n_units == 1 ? "" : "s", head.n_records, head.n_records == 1 ? "" : "s");
        return EXIT_OK;
}

static const Flag rows[] = {
        FORCE_FLAG("Replace FILE if it exists"),
};

const Command cmd_backup = {
        .name = "backup",
        .usage = "[--force] FILE",
        .summary = "Write the cluster's records to a file",
        .description = "Fetches all records as of one moment, from any kind of store, for\n"
                       "'fleetd restore'. Secrets stay encrypted; the file has neither\n"
                       "their key nor the keys of the authorities. It gets its name only\n"
                       "when it is complete. Needs the role admin.\n",
        .examples = { { "Write a backup to the file cluster.backup", "cluster.backup" } },
        .flags = FLAG_TABLE(rows),
        TAKES_ONE(COMMAND_ARGS_NONE, "One file must be named", EXIT_USAGE),
        .run = run,
};
