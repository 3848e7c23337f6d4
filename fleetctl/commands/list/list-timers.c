/* SPDX-License-Identifier: Apache-2.0 */

/* list-timers: lists the timers of all machines. Each row combines the state of a timer, which says
 * when it fires, with the result of the last run of its service on the same machine. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/commands/list/listing.h"
#include "fleetctl/rollout/snapshot.h"
#include "lib/unit/activation.h"

/* Is a run in progress? take_remaining() marks a finished run with a success and a `why`. */
static bool is_running(const UnitState *timer) {
        return streq_optional(timer->sub, "running") &&
               !(timer->facts.result == UNIT_RESULT_SUCCESS && timer->why);
}

static void append_duration(Cell *cell, const void *row) {
        const UnitState *timer = row;
        char text[SPAN_TEXT_BYTES];

        if (!is_running(timer) && timer->facts.run_ms != 0)
                cell_append(cell, span_format(timer->facts.run_ms, text));
}

static void append_last(Cell *cell, const void *row) {
        cell_append_time(cell, ((const UnitState *)row)->facts.last_run_s);
}

static void append_next(Cell *cell, const void *row) {
        cell_append_time(cell, ((const UnitState *)row)->facts.next_run_s);
}

static void append_result(Cell *cell, const void *row) {
        if (is_running(row))
                cell_append(cell, "running");
        else
                listing_append_result(cell, row);
}

static const Column columns[] = {
        { "active", COLUMN_TEXT(UnitState, active) },
        { "duration", append_duration },
        { "ended", listing_append_ended, .needs = NEEDS_FACTS },
        { "exit", listing_append_exit, .needs = NEEDS_FACTS },
        { "hostname", listing_append_hostname, .needs = NEEDS_MACHINES | NEEDS_MACHINE_FACTS },
        { "last", append_last },
        { "machine", listing_append_place, .needs = NEEDS_MACHINES },
        { "next", append_next },
        { "result", append_result, .needs = NEEDS_FACTS },
        { "sub", COLUMN_TEXT(UnitState, sub) },
        { "unit", COLUMN_TEXT(UnitState, name) },
        { "why", COLUMN_TEXT(UnitState, why) },
};

/* --- joining timers and services --- */

static void keep_timers(Page *page) {
        size_t n_kept = 0;

        for (size_t i = 0; i < page->n_states; i++)
                if (streq_optional(strrchr(page->states[i].name ?: "", '.'), ".timer"))
                        page->states[n_kept++] = page->states[i];
                else
                        unit_state_done(&page->states[i]);
        page->n_states = n_kept;
}

/* Appends to `services` the unit that each timer activates, or "" if its content is unknown. */
static int read_services(Client *client, const StrList *timers, StrList *services, Diag *diag) {
        _cleanup_(freep) Unit *units = xcalloc(timers->n_items, sizeof(*units));
        int r = client_get_units(client, timers, units, diag);

        for (size_t i = 0; i < timers->n_items; i++) {
                _cleanup_(freep) char *service = NULL;

                if (units[i].options)
                        must(unit_activates(units[i].options, timers->items[i], &service));
                xstrlist_add(services, service ?: "");
                unit_done(&units[i]);
        }
        return r == -ENODATA ? 0 : r;
}

/* Marks the run as finished although systemd calls the timer "running", which it does for as long as a
 * service with RemainAfterExit= stays active. */
static void take_remaining(UnitState *timer, const UnitState *service) {
        timer->facts.result = UNIT_RESULT_SUCCESS;
        timer->facts.ended_s = service->facts.since_s;
        if (!timer->why)
                timer->why = xformat("it does not fire while %s stays active", service->name);
}

static void take_run(UnitState *timer, const UnitState *service) {
        const UnitFacts own = timer->facts;
        char words[UNIT_FACTS_TEXT_BYTES];

        if (service && streq_optional(service->sub, "exited") && is_running(timer)) {
                take_remaining(timer, service);
                return;
        }
        if (!service || service->facts.result == UNIT_RESULT_NONE)
                return;

        timer->facts = service->facts;
        timer->facts.since_s = own.since_s;
        timer->facts.next_run_s = own.next_run_s;
        timer->facts.last_run_s = own.last_run_s;
        if (!timer->why && unit_result_is_failure(timer->facts.result))
                timer->why = xformat("%s %s", service->name,
                                     unit_facts_describe(&service->facts, words));
}

/* The page is sorted, so the copies of a global timer follow each other. */
static bool is_first_copy(const Page *page, size_t i) {
        return i == 0 || !streq(page->states[i].name, page->states[i - 1].name);
}

static int join_services(Client *client, Page *page, Diag *diag) {
        _cleanup_(strlist_done) StrList timers = { 0 }, services = { 0 };
        _cleanup_(page_done) Page states = { 0 };
        size_t n_timers = 0;
        int r;

        keep_timers(page);
        for (size_t i = 0; i < page->n_states; i++)
                if (is_first_copy(page, i))
                        xstrlist_add(&timers, page->states[i].name);
        if (timers.n_items == 0)
                return 0;

        r = read_services(client, &timers, &services, diag);
        if (r == 0)
                r = client_list(client, LIST_STATES, (ListScope){ .units = &services }, &states,
                                diag);
        for (size_t i = 0; r == 0 && i < page->n_states; i++) {
                UnitState *timer = &page->states[i];

                n_timers += is_first_copy(page, i);
                take_run(timer, states_find(&states, services.items[n_timers - 1],
                                            timer->machine_id ?: ""));
        }
        return r;
}

/* --- the command --- */

/* A name without a suffix means a timer here. */
static int init_filter(Filter *filter, const Options *options, const StrList *words, Diag *diag) {
        _cleanup_(strlist_done) StrList names = { 0 };

        for (size_t i = 0; i < words->n_items; i++) {
                const char *word = words->items[i];
                const bool is_whole = streq_optional(strrchr(word, '.'), ".timer") ||
                                      (*word && word[strlen(word) - 1] == '*');

                xstrlist_addf(&names, "%s%s", word, is_whole ? "" : ".timer");
        }
        return filter_init_units(filter, options, &names, diag);
}

static int run(Cli *cli) {
        static const Listing listing = {
                .kind = LIST_STATES,
                .columns = columns,
                .n_columns = ELEMENTSOF(columns),
                .init_filter = init_filter,
                .join = join_services,
        };

        return listing_run(cli, &listing);
}

static const Flag rows[] = {
        LISTING_FIELDS_FLAG(
                "unit,hostname,next,last,result,duration",
                "active, duration, ended, exit, hostname, last, machine, next, result, sub, unit, why"),
        LISTING_FULL_FLAG("Do not shorten machine IDs"),
        LISTING_NO_LEGEND_FLAG,
        LISTING_MACHINE_FLAG,
        OUTPUT_FLAG(OUTPUT_HELP),
};

const Command cmd_list_timers = {
        .name = "list-timers",
        .usage = "[--fields=LIST] [-l] [--no-legend] [-o json] [--machine=LIST] [TIMER...]",
        .summary = "List the timers, with their next and last runs",
        .description = "Shows a row for each timer on each machine: when it fires next, when\n"
                       "it fired last, and the result and duration of the last run of its\n"
                       "service there. Times are local. TIMER restricts the list to timers of\n"
                       "that name, or that match a pattern like 'backup@*'. The timers of a\n"
                       "missing machine are not listed; 'fleetctl why TIMER' says why.\n",
        .examples = { { "See when the backup ran last, and when it runs next", "backup.timer" } },
        .flags = FLAG_TABLE(rows),
        TAKES_ANY(COMMAND_ARGS_UNITS),
        .run = run,
};
