/* SPDX-License-Identifier: Apache-2.0 */

/* list-clusters, use-cluster, logout: the logins of this workstation. They ask no cluster. */

#include <stdio.h>
#include <unistd.h>

#include "fleetctl/client/login.h"
#include "fleetctl/commands/access/access.h"
#include "fleetctl/print/date.h"

/* A row of list-clusters; borrowed. */
typedef struct Row {
        const char *name, *is_default, *user, *endpoint, *expires;
} Row;

static const Column columns[] = {
        { "cluster", COLUMN_TEXT(Row, name) },      { "default", COLUMN_TEXT(Row, is_default) },
        { "endpoint", COLUMN_TEXT(Row, endpoint) }, { "expires", COLUMN_TEXT(Row, expires) },
        { "user", COLUMN_TEXT(Row, user) },
};

static void add_row(Table *table, const char *name, const char *chosen) {
        Row row = { name, streq_optional(chosen, name) ? "yes" : "no" };
        _cleanup_(login_freep) Login *login = NULL;
        char date[DATE_BYTES];
        Diag diag = { 0 };
        int r = login_load(name, &login, &diag);

        if (r < 0) {
                (void)access_fail("Warning", r, &diag);
        } else {
                row.user = login->certificate.name;
                row.endpoint = login->last;
                row.expires = login_check_expiry(login, NULL) < 0
                                      ? "expired"
                                      : date_format(login->certificate.expires_s, date);
        }
        table_add_row(table, &row, NULL);
}

static int run_list(Cli *cli) {
        _cleanup_(freep) char *chosen = login_default();
        _cleanup_(strlist_done) StrList names = { 0 };
        _cleanup_(table_done) Table table = { 0 };
        Diag diag = { 0 };
        int r = table_init(&table, columns, ELEMENTSOF(columns), cli->options.fields, &diag);

        if (r < 0)
                return cli_fail_usage(cli, r, &diag);
        r = login_list(&names, &diag);
        for (size_t i = 0; r == 0 && i < names.n_items; i++)
                add_row(&table, names.items[i], chosen);
        if (r < 0)
                return access_fail("Cannot list the clusters", r, &diag);
        table_print(&table, !cli->options.no_legend, stdout);
        return EXIT_OK;
}

static const Flag list_rows[] = {
        LISTING_FIELDS_FLAG("cluster,default,user,endpoint,expires",
                            "cluster, default, endpoint, expires, user"),
        LISTING_NO_LEGEND_FLAG,
};
static const FlagTable list_flags = { list_rows, ELEMENTSOF(list_rows) };

const Command cmd_list_clusters = {
        .name = "list-clusters",
        .usage = "[--fields=LIST] [--no-legend]",
        .summary = "List the clusters that you have logged in to",
        .description = "Shows for each the name that --cluster takes, the endpoint that\n"
                       "answered last, and when your certificate expires.\n",
        .flags = &list_flags,
        .args_message = "No arguments are expected",
        .args_exit = EXIT_USAGE,
        .run = run_list,
};

static int run_use(Cli *cli) {
        const char *name = *cli->args.items[0] ? cli->args.items[0] : NULL;
        _cleanup_(login_freep) Login *login = NULL;
        Diag diag = { 0 };
        int r = name ? login_load(name, &login, &diag) : 0;

        if (r == 0)
                r = login_set_default(name, &diag);
        if (r < 0)
                return access_fail("Cannot choose the cluster", r, &diag);
        (void)printf("The default is %s\n", name ?: "the socket of this machine");
        if (cli_has_own_target(cli) || cli->options.cluster)
                (void)puts(
                        "But your fleetctl.conf or environment sets a cluster, an endpoint, a tunnel or TLS files, which take precedence");
        return EXIT_OK;
}

const Command cmd_use_cluster = {
        .name = "use-cluster",
        .usage = "NAME",
        .summary = "Choose the cluster that commands go to by default",
        .description = "It counts unless an option, a variable or fleetctl.conf sets a\n"
                       "cluster, an endpoint, a tunnel or TLS files. With an empty NAME,\n"
                       "the default is the socket of this machine again.\n",
        .min_args = 1,
        .max_args = 1,
        .args_message = "One cluster must be named",
        .args_exit = EXIT_USAGE,
        .run = run_use,
};

static int run_logout(Cli *cli) {
        _cleanup_(freep) char *chosen = login_default();
        const char *name = cli->args.n_items > 0 ? cli->args.items[0] : cli->options.cluster ?: chosen;
        _cleanup_(login_freep) Login *login = NULL;
        Diag diag = { 0 };
        int lock_fd = -1, r;

        if (!name)
                return cli_fail(
                        "There is no default cluster: name one; see: fleetctl list-clusters");
        if (login_load(name, &login, NULL) == 0)
                lock_fd = login_lock(login->directory);
        r = login_forget(name, &diag);
        if (lock_fd >= 0)
                (void)close(lock_fd);
        if (r < 0)
                return access_fail("Cannot log out", r, &diag);
        (void)printf("The login for %s is deleted\n", name);
        return EXIT_OK;
}

const Command cmd_logout = {
        .name = "logout",
        .usage = "[NAME]",
        .summary = "Forget a cluster, and delete your key for it",
        .description = "Without NAME, this is the cluster that commands go to. To return,\n"
                       "you need a new invitation. The cluster is not told: if a copy of\n"
                       "the key may exist, have it revoked.\n",
        .max_args = 1,
        .args_message = "Only one cluster can be named",
        .args_exit = EXIT_USAGE,
        .run = run_logout,
};
