/* SPDX-License-Identifier: Apache-2.0 */

/* One journalctl per machine prints the entries of all its units as JSON.
 *
 * `journalctl --follow` does not mark where old entries end, so there are two rounds. The first reads
 * all old entries, and merges them exactly. The second follows from each machine's last entry. A
 * machine may then stay silent, so a line waits only briefly for earlier lines of other machines. */

#include "fleetctl/remote/journals.h"

#include <stdio.h>
#include <sys/param.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/remote/fan.h"
#include "fleetctl/remote/remote.h"
#include "lib/base/env.h"
#include "lib/base/macro.h"
#include "lib/unit/quadlet.h"

enum {
        QUEUE_MAX_BYTES = 1024 * 1024, /* stop reading a source whose queue is larger */
        TEXT_MAX_BYTES = 8 * FAN_LINE_MAX_BYTES,
        HEADING_MAX_BYTES = 1024,
        /* journalctl cannot leave podman's events out, so more lines are read. A container's start and
 * end make under ten events, and at least three lines of systemd. */
        EVENTS_FACTOR = 4,
        EVENTS_EXTRA = 20,
};
/* Journald announces new entries up to 250 ms late. */
constexpr uint64_t TIMEOUT_US = 400 * US_PER_MS;

/* --- merging */

static size_t line_bytes(const char *text) {
        return sizeof(MergeLine) + strlen(text) + 1;
}

static MergeLine *queue_first(const MergeQueue *queue) {
        return container_of_optional(list_first(&queue->lines), MergeLine, node);
}

static void merge_queue_done(MergeQueue *queue) {
        for (ListNode *node; (node = list_pop(&queue->lines));)
                free(container_of(node, MergeLine, node));
        queue->n_bytes = 0;
}

void merge_queue_add(MergeQueue *queue, const char *text, uint64_t written_us, uint64_t due_us) {
        MergeLine *line = xmalloc(line_bytes(text));

        *line = (MergeLine){ .written_us = written_us, .due_us = due_us };
        memcpy(line->text, text, strlen(text) + 1);
        list_append(&queue->lines, &line->node);
        queue->n_bytes += line_bytes(text);
}

static void merge_queue_drop_first(MergeQueue *queue) {
        MergeLine *line = container_of(list_pop(&queue->lines), MergeLine, node);

        queue->n_bytes -= line_bytes(line->text);
        free(line);
}

/* Moves all lines of `from` to the end of `to`. */
static void merge_queue_move(MergeQueue *to, MergeQueue *from, bool reverses) {
        while (!list_is_empty(&from->lines)) {
                ListNode *node = reverses ? from->lines.head.prev : list_first(&from->lines);

                list_remove(node);
                list_append(&to->lines, node);
        }
        to->n_bytes += from->n_bytes;
        from->n_bytes = 0;
}

/* Once any line is due, the earlier ones go first without waiting. Otherwise a busy machine whose
 * clock is behind would hold back all others. */
MergeLine *merge_take(MergeQueue *queues, size_t n_queues, uint64_t now_us) {
        bool is_certain = true, is_due = false;
        MergeLine *earliest = NULL;
        MergeQueue *from = NULL;

        for (size_t i = 0; i < n_queues; i++) {
                MergeLine *line = queue_first(&queues[i]);

                is_certain &= line || !queues[i].is_open;
                is_due |= line && line->due_us <= now_us;
                if (line && (!earliest || line->written_us < earliest->written_us)) {
                        earliest = line;
                        from = &queues[i];
                }
        }
        if (!earliest || !(is_certain || is_due))
                return NULL;

        list_remove(&earliest->node);
        from->n_bytes -= line_bytes(earliest->text);
        return earliest;
}

/* --- the journals */

/* One journalctl. */
typedef struct Source {
        char *machine; /* owned: the machine's ID */
        MachineName label;
        StrList units;
        const char *cursor;   /* owned: journal cursor of the last entry read, or NULL */
        const Former *former; /* borrowed: read only this past stay of the unit; or NULL */
        MergeQueue held;      /* its last lines, while it is not known which those are */
        size_t n_kept;        /* lines of this round that were not left out */
        bool has_complained;  /* it has written to stderr */
        int code;
} Source;

typedef struct Journals {
        Fan fan; /* a job for each source */
        Cli *cli;
        const Places *places;
        const EntryFormat *format;
        LogsRequest logs; /* the request for the current round */
        Source sources[FAN_PARALLEL_MAX];
        MergeQueue queues[FAN_PARALLEL_MAX];
        bool has_copies; /* a unit is on several machines, so headings name the machine */
        bool is_single;  /* one unit on one machine: no headings */
        bool has_lines;  /* any entry was found */
        int unit_width, label_width;
} Journals;

static void journals_done(Journals *journals) {
        for (size_t i = 0; i < journals->fan.n_jobs; i++) {
                free(journals->sources[i].machine);
                strlist_done(&journals->sources[i].units);
                free_text(journals->sources[i].cursor);
                merge_queue_done(&journals->sources[i].held);
                merge_queue_done(&journals->queues[i]);
        }
}

/* --- sources */

bool journals_skip_events(const Cli *cli, const char *unit) {
        return !cli->options.podman_events && quadlet_kind(unit) != QUADLET_NONE;
}

static int add_unit(Journals *journals, const char *unit, const Place *place, const Former *former,
                    Diag *diag) {
        Source *source = journals->sources;

        journals->unit_width = MAX(journals->unit_width, (int)strlen(unit));
        for (; source < journals->sources + journals->fan.n_jobs; source++)
                if (!former && streq(source->machine, place->id) &&
                    source->units.n_items < LOGS_UNITS_MAX) {
                        xstrlist_add(&source->units, unit);
                        return 0;
                }
        if (journals->fan.n_jobs == FAN_PARALLEL_MAX)
                return diag_set(
                        diag, -E2BIG,
                        "there are more than %d; name fewer units, or a machine with --machine",
                        FAN_PARALLEL_MAX);

        journals->fan.n_jobs++;
        *source = (Source){ xstrdup(place->id), place_heading(place), .former = former };
        journals->label_width = MAX(journals->label_width, (int)strlen(source->label.text));
        xstrlist_add(&source->units, unit);
        return 0;
}

static int add_units(Journals *journals, const Unit *units, size_t n_units, Places *places,
                     Diag *diag) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < n_units; i++) {
                if (!units[i].name)
                        continue;
                r = places_of_unit(journals->cli, &units[i], places);
                journals->has_copies |= places->n_items > 1;
                for (size_t k = 0; r == 0 && k < places->n_items; k++)
                        r = add_unit(journals, units[i].name, &places->items[k], NULL, diag);
        }
        journals->is_single = journals->fan.n_jobs == 0 ||
                              (n_units == 1 && places->formers.n_items == 0);
        for (size_t i = 0; r == 0 && i < places->formers.n_items; i++) {
                const Former *former = &places->formers.items[i];
                const Place place = places_get(places, former->machine);

                journals->is_single &= streq(former->unit, places->formers.items->unit);
                journals->has_copies |= !streq(former->machine, places->formers.items->machine);
                r = add_unit(journals, former->unit, &place, former, diag);
        }
        journals->is_single &= !journals->has_copies;
        if (r == 0 && journals->fan.n_jobs == 0)
                return diag_set(diag, -ENOENT, "none of the units is on %s",
                                journals->cli->options.machine ? "that machine" : "a machine");
        return r;
}

/* --- a round */

static LogsRequest request_of(const Journals *journals, const Source *source) {
        LogsRequest logs = journals->logs;

        logs.units = &source->units;
        if (source->former) {
                former_limit(source->former, &logs);
        } else if (source->cursor && logs.follows) {
                logs.after = source->cursor;
                logs.since = NULL;
                logs.lines = "all";
        }
        return logs;
}

/* How many lines to keep of a source that is asked for more; SIZE_MAX if it is not. */
static size_t lines_to_keep(const Journals *journals, const Source *source) {
        const LogsRequest logs = request_of(journals, source);
        const uint64_t n = logs.lines && !streq(logs.lines, "all") ? strtoull(logs.lines, NULL, 10)
                                                                   : 0;

        for (size_t i = 0; n > 0 && n < UINT16_MAX && !logs.follows && i < source->units.n_items;
             i++)
                if (journals_skip_events(journals->cli, source->units.items[i]))
                        return (size_t)n;
        return SIZE_MAX;
}

static int run_source(Fan *fan, size_t job) {
        Journals *journals = container_of(fan, Journals, fan);
        const Source *source = &journals->sources[job];
        const Place place = places_get(journals->places, source->machine);
        const size_t n_lines = lines_to_keep(journals, source);
        LogsRequest logs = request_of(journals, source);
        char lines[32];

        if (n_lines != SIZE_MAX) {
                (void)snprintf(lines, sizeof(lines), "%zu", EVENTS_FACTOR * n_lines + EVENTS_EXTRA);
                logs.lines = lines;
        }
        if (source->code != 0 || (source->former && journals->logs.follows))
                return source->code;
        return way_read(journals->cli, &place, &logs);
}

static int append_entry(const Journals *journals, const Source *source, const JournalEntry *entry,
                        Buf *out) {
        char heading[HEADING_MAX_BYTES];

        if (journals->is_single)
                return entry_format_append_alone(journals->format, entry, out);
        (void)snprintf(heading, sizeof(heading), "%-*s %-*s| ", journals->unit_width,
                       entry->unit ? entry->unit : "-",
                       journals->has_copies ? journals->label_width + 1 : 0,
                       journals->has_copies ? source->label.text : "");
        return entry_format_append(journals->format, entry, heading, out);
}

static void keep_line(Journals *journals, size_t job, const char *text, uint64_t wall_us) {
        const uint64_t due_us = journals->logs.follows ? env_system_us() + TIMEOUT_US : UINT64_MAX;
        Source *source = &journals->sources[job];
        const LogsRequest logs = request_of(journals, source);
        const size_t n_max = lines_to_keep(journals, source);
        const bool is_reversed = logs_is_reversed(&logs), is_extra = source->n_kept++ >= n_max;

        journals->has_lines = true;
        if (is_extra && is_reversed)
                return;
        merge_queue_add(is_reversed || n_max != SIZE_MAX ? &source->held : &journals->queues[job],
                        text, wall_us, due_us);
        if (is_extra)
                merge_queue_drop_first(&source->held);
}

static int on_out(Fan *fan, size_t job, const Buf *line) {
        Journals *journals = container_of(fan, Journals, fan);
        _cleanup_(journal_entry_done) JournalEntry entry = { 0 };
        _cleanup_(buf_done) Buf text = buf_make(TEXT_MAX_BYTES);
        Source *source = &journals->sources[job];
        const LogsRequest logs = request_of(journals, source);
        int r = journal_entry_decode(line->data, line->n_bytes, &source->units, &entry, NULL);

        if (r == 0)
                r = journals->format->is_json ? buf_append(&text, line->data, line->n_bytes)
                                              : append_entry(journals, source, &entry, &text);
        if (r == -EBADMSG || r == -ENOBUFS) {
                (void)cli_fail("%s: skipped %zu bytes that are not a valid entry, or too long",
                               source->label.text, line->n_bytes);
                return 0;
        }
        if (r < 0)
                return r;

        if (!source->cursor || !logs_is_reversed(&logs)) {
                free_text(source->cursor);
                source->cursor = TAKE(entry.cursor);
        }
        if (!entry.is_podman_event || journals->cli->options.podman_events)
                keep_line(journals, job, text.data, entry.wall_us);
        return 0;
}

static int on_err(Fan *fan, size_t job, const Buf *line) {
        Source *source = &container_of(fan, Journals, fan)->sources[job];

        source->has_complained = true;
        fan_print(stderr, source->label.text, line);
        return 0;
}

static void on_end(Fan *fan, size_t job, int code) {
        Journals *journals = container_of(fan, Journals, fan);
        Source *source = &journals->sources[job];
        const LogsRequest logs = request_of(journals, source);

        /* journalctl exits with 1, silently, if nothing matches. Another machine may have a match. */
        source->code = logs.grep && code == 1 && !source->has_complained ? 0 : code;
        merge_queue_move(&journals->queues[job], &source->held, logs_is_reversed(&logs));
        journals->queues[job].is_open = false;
}

static bool is_held(Fan *fan, size_t job) {
        return container_of(fan, Journals, fan)->queues[job].n_bytes > QUEUE_MAX_BYTES;
}

static int on_tick(Fan *fan) {
        Journals *journals = container_of(fan, Journals, fan);
        uint64_t now_us = env_system_us();

        for (MergeLine *line; (line = merge_take(journals->queues, fan->n_jobs, now_us));
             free(line))
                (void)puts(line->text);
        return fflush(stdout) == 0 ? 0 : -errno;
}

static int run_round(Journals *journals, bool follows, Diag *diag) {
        journals->logs.follows = follows;
        journals->logs.output = "json";
        journals->logs.fields = journals->format->is_json ? NULL : journal_entry_fields;
        for (size_t i = 0; i < journals->fan.n_jobs; i++)
                journals->queues[i].is_open = true;
        return fan_run(&journals->fan, journals->cli, diag);
}

int journals_print(Cli *cli, const LogsRequest *logs, const Unit *units, size_t n_units,
                   Places *places) {
        _cleanup_(journals_done) Journals journals = {
                .fan = { .n_parallel = FAN_PARALLEL_MAX,
                         run_source,
                         on_out,
                         on_err,
                         on_end,
                         is_held,
                         on_tick },
                .cli = cli,
                .places = places,
                .format = entry_format_find(logs->output),
                .logs = *logs,
        };
        Diag diag = { 0 };
        int r;

        if (!journals.format && logs->grep)
                return cli_fail("--grep works only with the formats %s.", entry_format_names);
        if (!journals.format)
                return cli_fail(
                        "Several journals can be followed only as %s; name one unit and one machine for other formats.",
                        entry_format_names);

        r = add_units(&journals, units, n_units, places, &diag);
        if (r == 0)
                r = run_round(&journals, false, &diag);
        if (r == 0 && logs->follows)
                r = run_round(&journals, true, &diag);
        if (r < 0)
                return cli_fail_because("Error merging journals", r, &diag);

        for (size_t i = 0; r == 0 && i < journals.fan.n_jobs; i++)
                r = journals.sources[i].code;
        return r == 0 && logs->grep && !journals.has_lines ? EXIT_FAILED : r;
}
