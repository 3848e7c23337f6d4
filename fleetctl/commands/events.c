/* SPDX-License-Identifier: Apache-2.0 */

/* events: prints past and current events of the cluster. Past events come from the history that the
 * leader writes. The store's latest revisions add those that the leader has not recorded yet, and
 * replace the history where there is none. */

#include <inttypes.h>
#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/cli.h"
#include "fleetctl/client/client.h"
#include "fleetctl/client/machines.h"
#include "fleetctl/live/feed.h"
#include "fleetctl/live/news.h"
#include "fleetctl/options/flags.h"
#include "fleetctl/print/text.h"
#include "fleetctl/units/filter.h"
#include "fleetctl/units/found.h"

enum {
        LOOK_BACK_EVENTS = 100,
        REVISIONS_PER_EVENT =
                20,        /* a guess: many revisions have no event, or none that is wanted */
        OUTPUT_FAILED = 1, /* ends the feed; main() reports it */
};

typedef struct Printer {
        Feed feed;
        Filter filter;
        Picture picture;
        HistoryQuery query; /* borrows `globs`, `machines` and `authors` */
        StrList globs, machines, authors;
        StrList held;     /* lines of past events, held back until the last ones are known */
        size_t n_last;    /* how many of them to print; 0 = none are held */
        bool has_history; /* select events by `query` instead of `filter` */
        bool is_json;
        bool has_reported_lost;
} Printer;

static void printer_done(Printer *printer) {
        filter_done(&printer->filter);
        picture_done(&printer->picture);
        strlist_done(&printer->globs);
        strlist_done(&printer->machines);
        strlist_done(&printer->authors);
        strlist_done(&printer->held);
}

/* `picture` is NULL for an event of the history. */
static void append_words(Buf *line, const Picture *picture, const Event *event) {
        _cleanup_(buf_done) Buf raw = xbuf_make();
        _cleanup_(news_done) News news = { 0 };
        char when[NEWS_TIME_BYTES];

        if (picture)
                news_make(picture, event, &news);
        else
                news_of_history(event, &news);
        if (news.text)
                xbuf_printf(&raw, "%-7" PRIu64 " %-15s  %-24s %s", news.revision,
                            news_time(news.at_ms, when), news.subject, news.text);
        text_append(line, raw.data, raw.n_bytes, "");
}

static void print_event(Printer *printer, const Picture *picture, const Event *event) {
        _cleanup_(buf_done) Buf line = xbuf_make();

        if (printer->is_json)
                must(event_encode(event, &line));
        else
                append_words(&line, picture, event);
        if (line.n_bytes == 0)
                return;
        if (printer->n_last > 0)
                xstrlist_add(&printer->held, line.data);
        else
                (void)puts(line.data);
}

static void print_held(Printer *printer) {
        for (size_t i = 0; i < printer->held.n_items; i++)
                if (printer->held.n_items - i <= printer->n_last)
                        (void)puts(printer->held.items[i]);
        strlist_done(&printer->held);
        printer->n_last = 0;
        (void)fflush(stdout);
}

static const char *hostname_of(const Picture *picture, const char *machine) {
        const Event *known = machine ? picture_find(picture, PICTURE_MACHINES, NULL, machine)
                                     : NULL;

        return known ? known->hostname : NULL;
}

static bool is_wanted(const Printer *printer, const Event *event) {
        HistoryQuery query = printer->query;
        Event named = *event; /* borrows */

        if (!printer->has_history)
                return event->unit
                               ? filter_keeps_unit(&printer->filter, &(Unit){ .name = event->unit })
                               : printer->filter.n_names == 0;

        query.since_ms = 0;
        named.hostname = event->hostname ?: hostname_of(&printer->picture, event->machine);
        named.from_hostname = hostname_of(&printer->picture, event->from);
        return !event->is_listed && history_query_matches(&query, &named);
}

static int on_event(Feed *feed, Event *event) {
        Printer *printer = container_of(feed, Printer, feed);

        if (feed->state != FEED_STARTING && printer->n_last > 0)
                print_held(printer);
        if (is_wanted(printer, event))
                print_event(printer, &printer->picture, event);
        if (feed->query.lists)
                picture_apply(&printer->picture, event);
        return 0;
}

static int on_tick(Feed *feed) {
        Printer *printer = container_of(feed, Printer, feed);
        bool is_lost = feed->state == FEED_LOST;

        if (feed->state != FEED_STARTING)
                print_held(printer);
        if (fflush(stdout) != 0 || ferror(stdout))
                return OUTPUT_FAILED;
        if (is_lost && !printer->has_reported_lost)
                (void)fprintf(stderr, "Interrupted, trying again: %s\n", feed->trouble.message);
        else if (!is_lost && printer->has_reported_lost)
                (void)fputs("Resumed; no event is missing.\n", stderr);
        printer->has_reported_lost = is_lost;
        return 0;
}

static int read_time(const char *flag, const char *text, uint64_t *ret_ms, Diag *diag) {
        if (!text || time_parse(text, date_now_ms(), ret_ms) == 0)
                return 0;
        return diag_set(diag, -EINVAL,
                        "invalid value \"%.100s\" for flag --%s: expected a time such as -2h, "
                        "\"2 hours ago\", 03:12, yesterday or \"2026-03-01 03:12\"",
                        text, flag);
}

static int read_times(HistoryQuery *query, const Options *options, Diag *diag) {
        char when[NEWS_TIME_BYTES];

        if (read_time("since", options->since, &query->since_ms, diag) < 0 ||
            read_time("until", options->until, &query->until_ms, diag) < 0)
                return -EINVAL;
        /* Lines show whole seconds, so --until includes all of its last second. */
        if (options->until && query->until_ms % 1000 == 0)
                query->until_ms += 999;
        if (query->since_ms <= (options->until ? query->until_ms : date_now_ms()))
                return 0;
        return diag_set(
                diag, -EINVAL,
                "--since is %s, which is %s. A time alone means today; last night is \"yesterday 22:00\"",
                news_time(query->since_ms, when),
                options->until ? "after --until" : "in the future");
}

static int query_init(Printer *printer, const Options *options, Diag *diag) {
        const Filter *filter = &printer->filter;
        int r;

        if (options->after)
                return diag_set(
                        diag, -EINVAL,
                        "--after cannot be combined with --since, --until, --machine or --by");
        if (options->until && options->follow)
                return diag_set(diag, -EINVAL, "--until cannot be combined with --follow");

        printer->query = (HistoryQuery){
                .units = &printer->globs,
                .machines = &printer->machines,
                .authors = &printer->authors,
                .limit = printer->n_last,
        };
        r = read_times(&printer->query, options, diag);
        r = r ?: filter_read_list("by", options->by, &printer->authors, diag);
        for (size_t i = 0; r == 0 && i < filter->n_names; i++) {
                xstrlist_add(&printer->globs, filter->names[i].glob);
                if (filter->names[i].service)
                        xstrlist_add(&printer->globs, filter->names[i].service);
        }
        return r;
}

static int printer_init(Printer *printer, const Cli *cli, Diag *diag) {
        const Options *options = &cli->options;
        EventsQuery query = { .back = (int64_t)options->back.value, .follows = options->follow };
        int r;

        printer->is_json = options->is_json;
        if (options->after && events_number_parse(options->after, &query.after) < 0)
                return diag_set(
                        diag, -EINVAL,
                        "invalid value \"%.100s\" for flag --after: expected a revision, as in the first column",
                        options->after);

        printer->has_history = options->since || options->until || options->machine || options->by;
        /* With -o json or a query of the history, limit the number of lines only if -n is given. */
        if (!options->after &&
            (options->back.is_given || !(printer->has_history || printer->is_json)))
                printer->n_last = options->back.value;
        if (options->back.is_given)
                query.back *= REVISIONS_PER_EVENT;
        query.lists = !printer->is_json || options->machine;
        printer->feed = (Feed){ .query = query, .on_event = on_event, .on_tick = on_tick };
        r = filter_init_units(&printer->filter, options, &cli->args, diag);
        return r < 0 || (!printer->has_history && printer->n_last == 0)
                       ? r
                       : query_init(printer, options, diag);
}

/* Adds `word`, and the IDs of the machines that it matches in `known`. The history matches IDs and host
 * names even of machines that are gone, but cannot resolve an address or a few digits. */
static void add_machine(const Page *known, const char *word, StrList *words) {
        _cleanup_(strlist_done) StrList prefixes = { 0 };
        const size_t n_digits = machine_word_id_bytes(word);

        (void)machines_resolve(known, word, &prefixes, &(Diag){ 0 });
        xstrlist_add_bytes(words, word, n_digits ?: strlen(word));
        for (size_t i = 0; prefixes.n_items > 0 && i < known->n_machines; i++)
                if (machines_include(&prefixes, known->machines[i].id))
                        xstrlist_add_once(words, known->machines[i].id);
}

/* Does event `i` only continue the start or stop in the unit's previous event? A start or stop takes
 * several steps, whose lines would look alike. */
static bool is_further_step(const Event *events, size_t i) {
        const Event *event = &events[i];

        if (event->kind != EVENT_STATE || !strstr(event->active, "activating") ||
            event->count > 1 || begins_with(event->sub, "auto-restart"))
                return false;
        for (size_t back = 1; back <= i && back <= LOOK_BACK_EVENTS; back++) {
                const Event *before = event - back;

                if (streq_optional(before->unit, event->unit) &&
                    streq_optional(before->machine, event->machine))
                        return before->kind == EVENT_STATE &&
                               streq(before->active, event->active) &&
                               !begins_with(before->sub, "auto-restart") &&
                               streq_optional(before->why, event->why) &&
                               streq_optional(before->waits, event->waits);
        }
        return false;
}

/* Some events make no line, so more are read until there are enough lines. */
static int read_history(Printer *printer, Client *client, const Page *known, HistoryPage *page) {
        for (HistoryQuery query = printer->query;; query.limit *= 2) {
                int r = client_history(client, &query, page, &printer->feed.trouble);
                char when[NEWS_TIME_BYTES];

                if (r == 0 && !printer->is_json)
                        history_name_machines(page, known);
                if (r == 0 && printer->has_history && !printer->is_json &&
                    page->first_ms > query.since_ms && query.limit == printer->query.limit)
                        (void)fprintf(stderr, "-- The history begins at %s --\n",
                                      news_time(page->first_ms, when));
                for (size_t i = 0; r == 0 && i < page->n_events; i++)
                        if (printer->is_json || !is_further_step(page->events, i))
                                print_event(printer, NULL, &page->events[i]);
                if (r < 0 || printer->held.n_items >= printer->n_last ||
                    page->n_events < query.limit)
                        return r;
                strlist_done(&printer->held);
                history_page_done(page);
        }
}

static void print_warning(const char *warning) {
        _cleanup_(buf_done) Buf line = xbuf_make();

        text_append(&line, warning, strlen(warning), "");
        (void)fprintf(stderr, "WARNING: %s\n", line.data);
}

/* Continues with the store's events after `recorded`, the revision at which the history ends. If that
 * revision is compacted (the cluster has been quiet, or the history lags), runs the query `instead`. */
static int continue_history(Printer *printer, Client *client, uint64_t recorded,
                            EventsQuery instead) {
        Feed *feed = &printer->feed;
        int r;

        if (recorded > 0) {
                feed->query.back = 0;
                feed->query.after = (int64_t)recorded;
                r = feed_run(feed, client);
                if (r != -ESTALE || feed->state != FEED_STARTING)
                        return r;
        }
        picture_done(&printer->picture);
        *feed = (Feed){ .query = instead, .on_event = on_event, .on_tick = on_tick };
        return feed_run(feed, client);
}

/* Prints the latest events: from the store alone if the leader has history disabled. */
static int run_latest(Printer *printer, Client *client) {
        _cleanup_(history_page_done) HistoryPage page = { 0 };
        _cleanup_(page_done) Page known = { 0 };
        int r = 0;

        if (printer->n_last > 0) {
                r = machines_read_all(client, &known, &printer->feed.trouble);
                r = r ?: read_history(printer, client, &known, &page);
        }
        if (r < 0)
                return r;
        if (page.warning)
                page.recorded = 0;
        if (page.recorded == 0)
                strlist_done(&printer->held);
        r = continue_history(printer, client, page.recorded, printer->feed.query);
        if (r == 0 && printer->n_last > 0 && printer->held.n_items == 0 && !printer->is_json)
                (void)fputs("-- No events --\n", stderr);
        print_held(printer);
        return r;
}

static int run_history(Printer *printer, const Cli *cli) {
        const bool wants_past = !cli->options.back.is_given || cli->options.back.value > 0;
        _cleanup_(history_page_done) HistoryPage page = { 0 };
        const StrList *words = &printer->filter.machines;
        _cleanup_(page_done) Page known = { 0 };
        Diag *diag = &printer->feed.trouble;
        int r = machines_read_all(cli->client, &known, diag);

        for (size_t i = 0; r == 0 && i < words->n_items; i++)
                add_machine(&known, words->items[i], &printer->machines);
        if (r == 0 && wants_past)
                r = read_history(printer, cli->client, &known, &page);
        print_held(printer);
        if (r == 0 && wants_past && page.n_events == 0 && !printer->is_json && !cli->options.follow)
                (void)fputs(page.recorded > 0 || page.warning
                                    ? "-- No events --\n"
                                    : "-- No history: does the leader have disable_history? --\n",
                            stderr);
        if (r == 0 && wants_past && page.n_events == 0 && cli->args.n_items > 0)
                (void)service_name_suggest_suffix(cli->client, cli->args.items[0]);
        if (r == 0 && page.warning)
                print_warning(page.warning);
        if (r < 0 || !cli->options.follow)
                return r;
        return continue_history(printer, cli->client, page.recorded,
                                (EventsQuery){ .after = (int64_t)page.revision,
                                               .lists = printer->feed.query.lists,
                                               .follows = true });
}

static int run(Cli *cli) {
        _cleanup_(printer_done) Printer printer = { 0 };
        Diag diag = { 0 };
        int r;

        r = printer_init(&printer, cli, &diag);
        if (r < 0)
                return cli_fail_usage(cli, r, &diag);
        if (cli_connect(cli) < 0)
                return EXIT_FAILED;

        r = service_name_expand(cli->client, SERVICE_NAME_PAST, &cli->args);
        if (r > 0) {
                printer_done(&printer);
                printer = (Printer){ 0 };
                r = printer_init(&printer, cli, &diag);
        }
        if (r < 0)
                return cli_fail_because("Error reading events", r, &diag);

        r = printer.has_history ? run_history(&printer, cli) : run_latest(&printer, cli->client);
        return r < 0 ? cli_fail_because("Error reading events", r, &printer.feed.trouble) : EXIT_OK;
}

static const Flag rows[] = {
        { .name = "since",
          .metavar = "TIME",
          .help = "Read the history from this time on: -2h, 03:12, yesterday, 2026-03-01",
          FLAG_SETS(since) },
        { .name = "until",
          .metavar = "TIME",
          .help = "Read the history up to this time",
          FLAG_SETS(until) },
        MACHINE_FLAG("LIST", "Read the history of these machines, even if they are gone"),
        { .name = "by",
          .metavar = "LIST",
          .help = "Read the history of what these people asked for",
          FLAG_SETS(by) },
        FOLLOW_FLAG("Keep showing events as they happen"),
        { .name = "back",
          .metavar = "N",
          .fallback = "100",
          .help = "Show the last N events of the past",
          FLAG_SETS(back),
          .letter = 'n' },
        { .name = "after",
          .metavar = "REVISION",
          .help = "Begin after this revision; fail if the store no longer has it",
          FLAG_SETS(after) },
        OUTPUT_FLAG("table, or json for one object of the API per line"),
};

const Command cmd_events = {
        .name = "events",
        .usage =
                "[--since=TIME] [--until=TIME] [--machine=LIST] [--by=LIST] [-f] [-n N | --after=REVISION] [-o json] [UNIT...]",
        .summary = "Show what happens in the cluster",
        .description = "Prints requests, placements and their reasons, starts and failures,\n"
                       "and machines that come and go; with names or patterns, only the\n"
                       "events of these units. A line has the store's revision, the time,\n"
                       "the unit or machine, and what happened.\n"
                       "\n"
                       "Past events come from the history that the leader keeps for seven\n"
                       "days. With --since, --until, --machine or --by, all that match are\n"
                       "shown. Times are as in journalctl. A crash loop is one line. Unless\n"
                       "there is a web.service, 'web' stands for the instances of web@.service.\n"
                       "\n"
                       "With --after, with -o json alone, and where the history lacks them,\n"
                       "they come from the store's latest revisions, and have no time. The\n"
                       "built-in store keeps those for 10 to 20 minutes, etcd until it is\n"
                       "compacted.\n"
                       "\n"
                       "With -f, a broken connection loses and repeats nothing. If the store\n"
                       "was restored meanwhile, the command fails.\n",
        .examples = { { "See what has happened in the last two hours", "--since=-2h" } },
        .flags = FLAG_TABLE(rows),
        TAKES_ANY(COMMAND_ARGS_UNITS),
        .run = run,
};
