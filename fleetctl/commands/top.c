/* SPDX-License-Identifier: Apache-2.0 */

/* top: the cluster on one screen of a terminal, kept current by its events. */

#include <locale.h>
#include <stdio.h>

#include "fleetctl/cli.h"
#include "fleetctl/top/act.h"
#include "fleetctl/top/terminal.h"
#include "fleetctl/top/view.h"
#include "lib/base/env.h"

enum {
        PRINTED_COLUMNS = 512,    /* width of the output if there is no terminal */
        LOOK_MS = 10 * 60 * 1000, /* how long after a key press memory and CPU are measured */
        CLOSED = 1,               /* result of on_tick() that ends the feed when the user quits */
};
constexpr uint64_t LOST_PACE_US = US_PER_S;

typedef struct Top {
        Cli *cli;
        Live live;
        View view;
        Terminal terminal;
        uint64_t drawn_us;
        uint64_t n_drawn_changes;
        bool was_current; /* the feed was current when the screen was last drawn */
        bool was_store_full;
} Top;

static void top_draw(Top *top) {
        _cleanup_(strlist_done) StrList lines = { 0 };

        frame_draw(&top->live, &top->view, &lines);

        /* While disconnected, a tunnel's ssh may print errors on the screen, so redraw every line. */
        if (!top->was_current)
                terminal_forget(&top->terminal);
        terminal_show(&top->terminal, &lines);
        top->drawn_us = env_system_us();
        top->n_drawn_changes = top->live.n_changes;
        top->was_store_full = top->live.feed.is_store_full;
        top->was_current = top->live.feed.state == FEED_CURRENT;
}

static bool top_is_due(const Top *top) {
        uint64_t age_us = env_system_us() - top->drawn_us;
        bool is_current = top->live.feed.state == FEED_CURRENT;

        if (is_current != top->was_current || top->live.feed.is_store_full != top->was_store_full)
                return true;
        if (age_us < live_pace_us(&top->live))
                return false;
        return is_current ? top->live.n_changes != top->n_drawn_changes : age_us >= LOST_PACE_US;
}

static int top_act(Top *top) {
        View *view = &top->view;
        const Action action = view->action;

        /* Redraw only if keys have moved the selection. Otherwise the action must apply to the row that
         * the user saw, even if the cluster has changed since. */
        if (view->must_seek)
                top_draw(top);
        if (action == ACTION_JOURNAL) {
                terminal_say(view, "Reading the journal... ");
                terminal_lend(&top->terminal);
        }
        act(top->cli, &top->live, view);
        return action == ACTION_JOURNAL ? terminal_take(&top->terminal) : 0;
}

static int top_press(Top *top, const char *keys) {
        int r = 0;

        live_look(&top->live, LOOK_MS);
        while (r == 0 && *keys && top->view.mode != VIEW_CLOSED) {
                keys = view_press(&top->view, keys);
                if (top->view.action != ACTION_NONE)
                        r = top_act(top);
                /* Drop the remaining keys: what was typed before a question must not answer it. */
                if (top->view.mode == VIEW_CONFIRMING)
                        break;
        }
        return r;
}

static int on_tick(Feed *feed) {
        Top *top = container_of(feed, Top, live.feed);
        char keys[TERMINAL_KEYS_BYTES];
        bool must_draw;
        int r;

        if (!feed->query.follows)
                return 0;
        must_draw = terminal_poll(&top->terminal, &top->view, keys);
        r = *keys ? top_press(top, keys) : 0;
        if (top->view.mode == VIEW_CLOSED)
                return CLOSED;
        if (r == 0 && (must_draw || top_is_due(top)))
                top_draw(top);
        return r < 0 ? r : live_tick(&top->live, top->cli->client);
}

static int top_follow(Top *top, Client *client) {
        int r = terminal_open(&top->terminal);

        if (r < 0)
                return r;
        top->view.has_colours = streq(getenv("NO_COLOR") ?: "", "");
        live_look(&top->live, LOOK_MS);
        r = feed_run(&top->live.feed, client);
        terminal_close(&top->terminal);
        return r;
}

static int top_print_once(Top *top, Client *client) {
        _cleanup_(strlist_done) StrList lines = { 0 };
        int r;

        top->live.feed.query = (EventsQuery){ .lists = true };
        top->view.n_columns = PRINTED_COLUMNS;
        r = feed_run(&top->live.feed, client);
        if (r < 0)
                return r;
        live_read_details(&top->live, client);
        frame_draw(&top->live, &top->view, &lines);
        for (size_t i = 0; i < lines.n_items; i++)
                (void)puts(lines.items[i]);
        return 0;
}

static int run(Cli *cli) {
        Top top = { cli };
        int r;

        if (cli_connect(cli) < 0)
                return EXIT_FAILED;

        (void)setlocale(LC_CTYPE, "");
        live_init(&top.live, on_tick);
        r = terminal_is_there() ? top_follow(&top, cli->client) : top_print_once(&top, cli->client);
        live_done(&top.live);
        view_done(&top.view);
        return r < 0 ? cli_fail_because("Error watching the cluster", r, &top.live.feed.trouble)
                     : EXIT_OK;
}

const Command cmd_top = {
        .name = "top",
        .usage = "",
        .summary = "Watch machines, units and events in the terminal",
        .description = "Shows what is wrong first, and what changed last. It reads the cluster\n"
                       "once and then only its changes, so a slow --tunnel will do.\n"
                       "\n"
                       "The arrow and page keys select a row. Enter says why it is as it is,\n"
                       "or opens a group of instances. 'l' shows the unit's journal, 'r'\n"
                       "restarts it, and 'd' drains its machine; these two ask first, and need\n"
                       "the role operate. '/' filters by unit, set, domain, machine or state,\n"
                       "Tab shows each table in turn, '?' lists all keys, and 'q' quits.\n"
                       "\n"
                       "Memory and CPU are measured until 10 minutes after the last key.\n"
                       "NO_COLOR in the environment turns colours off. Without a terminal,\n"
                       "machines and units are printed once.\n",
        .examples = { { "Watch the cluster until you press q", "" } },
        TAKES_NONE("fleetctl top takes no arguments"),
        .run = run,
};
