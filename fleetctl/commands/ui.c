/* SPDX-License-Identifier: Apache-2.0 */

/* ui: the cluster on a page for the workstation's browser, kept current by its events. */

#include <stdio.h>

#include "fleetctl/ui/site.h"

typedef struct Ui {
        Live live;
        Client *client; /* borrowed */
        Site *site;
        bool has_printed_url;
} Ui;

static int on_tick(Feed *feed) {
        Ui *ui = container_of(feed, Ui, live.feed);
        int r = live_tick(&ui->live, ui->client);

        if (r != 0 || feed->state == FEED_STARTING)
                return r;
        if (!ui->has_printed_url) {
                ui->has_printed_url = true;
                (void)fputs(
                        "Open this address in a browser on this computer. Ctrl-C ends the page.\n",
                        stderr);
                if (puts(site_url(ui->site)) < 0 || fflush(stdout) != 0)
                        return -errno;
        }
        return site_serve(ui->site);
}

static int run(Cli *cli) {
        Diag diag = { 0 };
        Ui ui = { 0 };
        int r;

        if (cli_connect(cli) < 0)
                return EXIT_FAILED;
        r = site_new(&ui.site, cli, &ui.live, (uint16_t)cli->options.port.value, &diag);
        if (r < 0)
                return cli_fail_because("Error serving the page", r, &diag);

        client_want_facts(cli->client);
        ui.client = cli->client;
        live_init(&ui.live, on_tick);
        r = feed_run(&ui.live.feed, cli->client);
        site_free(ui.site);
        live_done(&ui.live);
        return cli_fail_because("Error watching the cluster", r, &ui.live.feed.trouble);
}

static const Flag rows[] = {
        { .name = "port",
          .metavar = "PORT",
          .help = "Port of the page on 127.0.0.1; by default any free one",
          .offset = offsetof(Options, port),
          .kind = FLAG_PORT },
};

const Command cmd_ui = {
        .name = "ui",
        .usage = "[--port=PORT]",
        .summary = "Watch machines, units and events in a browser",
        .description = "Serves one page on this computer, and prints its address. The page shows\n"
                       "failures first, then a timeline, the units with their memory and CPU use,\n"
                       "and the machines. A click on a unit shows what 'fleetctl why' says, its\n"
                       "journal and its events. The page uses fleetctl's own connection to the\n"
                       "cluster, and changes nothing.\n"
                       "\n"
                       "The address contains a secret: on this computer, whoever has it can\n"
                       "read unit files and journals as you can, until fleetctl ends.\n",
        .examples = { { "Serve the page on port 8080 of this computer", "--port=8080" } },
        .flags = FLAG_TABLE(rows),
        TAKES_NONE("fleetctl ui takes no arguments"),
        .run = run,
};
