/* SPDX-License-Identifier: Apache-2.0 */

/* The screen of top: a summary, three tables or a page of text, a line about the selected row, and
 * the keys. It shows no running clock, so that an idle cluster causes no output once nothing is
 * measured. */

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/param.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/print/text.h"
#include "fleetctl/top/view.h"
#include "lib/base/collections/foreach.h"

enum {
        FIGURE_BYTES = 32,
        GAP_COLUMNS = 2,
        STATE_COLUMNS = 12,
        NARROW_STATE_COLUMNS = 10,
        TIME_COLUMNS = 15,
        MEMORY_COLUMNS = 4,
        CPU_COLUMNS = 5,
        PROGRESS_COLUMNS = 6,
        WIDE_COLUMNS = 110, /* from this width on, there is room for IDs and times */
        TALL_LINES = 30,    /* from this height on, there is always room for empty lines */
        FOOT_LINES = 2,
        SLOW_METER_MS = 30000, /* if measured this rarely, show the time of the measurement */
        MIB_PER_GIB = 1024,
};

/* Parameters of SGR (ECMA-48 section 8.3.117). */
static const char plain[] = "", bold[] = "1", faint[] = "2", heading[] = "7", selected[] = "30;46",
                  asking[] = "30;43", alarming[] = "1;97;41";
static const char *const colours[_GROUP_MAX] = { "1;31", "33", "32", faint };

typedef struct Frame {
        const Live *live;
        const Overview *overview;
        View *view;
        StrList *lines;
        Buf line;
        size_t column;     /* the next screen column in `line` */
        const char *style; /* overrides the style for all of `line`; or NULL */
        Rows machines, units;
        bool is_wide;
        size_t n_name_columns;             /* width of each table's first column */
        size_t n_place_columns[_PANE_MAX]; /* width of column 2: address, machine or time */
        size_t n_state_columns;
        size_t n_most_units; /* the highest number of units on one machine */
} Frame;

/* Draws text in `n_columns` columns, or in those that are left. */
static void put(Frame *frame, const char *style, const char *text, size_t n_columns) {
        bool is_styled;

        style = frame->style ?: style;
        is_styled = frame->view->has_colours && *style;
        n_columns = MIN(n_columns, frame->view->n_columns - frame->column);
        frame->column += n_columns;
        if (is_styled)
                xbuf_printf(&frame->line, "\033[%sm", style);
        text_append_cell(&frame->line, text, n_columns);
        if (is_styled)
                xbuf_append_string(&frame->line, "\033[m");
}

static void put_cell(Frame *frame, const char *style, const char *text, size_t n_columns) {
        put(frame, style, text ?: "-", n_columns);
        put(frame, style == heading ? heading : plain, "", GAP_COLUMNS);
}

/* Draws text right-aligned, with a space before the next column. */
static void put_figure(Frame *frame, const char *style, const char *text, size_t n_columns) {
        put(frame, style, "", n_columns - MIN(n_columns, strlen(text)));
        put(frame, style, text, MIN(n_columns, strlen(text)));
        put(frame, style == heading ? heading : plain, "", 1);
}

__attribute__((format(printf, 3, 4))) static void put_words(Frame *frame, const char *style,
                                                            const char *format, ...) {
        va_list arguments;
        char text[128];

        va_start(arguments, format);
        (void)vsnprintf(text, sizeof(text), format, arguments);
        va_end(arguments);
        put(frame, style, text, strlen(text));
}

/* Draws text in the rest of the line, and ends the line. */
static void put_last(Frame *frame, const char *style, const char *text) {
        Buf *line = &frame->line;

        put(frame, style, text, SIZE_MAX);
        while (line->n_bytes > 0 && line->data[line->n_bytes - 1] == ' ')
                line->n_bytes--;
        if (frame->view->n_lines == 0 || frame->lines->n_items < frame->view->n_lines)
                xstrlist_add_bytes(frame->lines, line->data ?: "", line->n_bytes);
        buf_clear(line);
        frame->column = 0;
        frame->style = NULL;
}

/* Says why memory and CPU are missing, or when they were measured if that happens rarely. */
static void draw_meter(Frame *frame) {
        const HashMap *parts = frame->live->picture.parts;
        const Meter *meter = &frame->live->meter;
        char when[NEWS_TIME_BYTES];

        if (*meter->trouble.message) {
                put_words(frame, faint, "Memory and CPU cannot be measured: ");
                put_last(frame, faint, meter->trouble.message);
        } else if (meter->measured_ms == 0 && meter->tried_ms > 0) {
                put_last(frame, faint, "Memory and CPU are not measured until you press a key.");
        } else if (meter->measured_ms > 0 &&
                   meter_interval_ms(parts[PICTURE_MACHINES].n_nodes,
                                     parts[PICTURE_STATES].n_nodes) >= SLOW_METER_MS) {
                put_words(frame, faint, "Memory and CPU as of ");
                put_last(frame, faint, news_time(meter->measured_ms, when));
        }
}

static void draw_summary(Frame *frame) {
        const Overview *overview = frame->overview;

        frame->style = overview->is_stale ? faint : NULL;
        put_words(frame, bold, "%zu machine%s", overview->n_present,
                  overview->n_present == 1 ? "" : "s");
        if (overview->n_lost > 0)
                put_words(frame, colours[GROUP_FAILING], "  %zu lost", overview->n_lost);
        put_words(frame, bold, "    units:");
        for (HealthGroup health = 0; health < _GROUP_MAX; health++)
                put_words(frame, overview->totals[health] > 0 ? colours[health] : faint, "  %zu %s",
                          overview->totals[health], health_group_to_string(health));
        put_last(frame, plain, "");
        if (*overview->alarm.message)
                put_last(frame, alarming, overview->alarm.message);
        else if (frame->view->n_lines > 0)
                draw_meter(frame);
}

/* Draws a mark per unit, scaled down if the fullest machine's bar would not fit. */
static void put_bar(Frame *frame, const OverviewMachine *machine) {
        static const char marks[_GROUP_MAX] = { 'X', '?', '|', '.' };
        char bar[64];
        size_t room = MIN(frame->view->n_columns - frame->column, sizeof(bar) - 1);
        size_t scale = room > _GROUP_MAX ? frame->n_most_units / (room - _GROUP_MAX) + 1 : 0;

        for (HealthGroup health = 0; scale > 0 && health < _GROUP_MAX; health++) {
                size_t n = (machine->n_units[health] + scale - 1) / scale;

                memset(bar, marks[health], n);
                bar[n] = '\0';
                if (n > 0)
                        put(frame, colours[health], bar, n);
        }
}

/* Formats a size such as "1.5G" in at most MEMORY_COLUMNS characters, for sizes below a petabyte. */
static const char *memory_text(uint64_t mib, char text[static FIGURE_BYTES]) {
        const char *unit = "MGT";
        double amount = (double)mib;

        for (; amount >= 999.5 && unit[1]; unit++)
                amount /= MIB_PER_GIB;
        (void)snprintf(text, FIGURE_BYTES, "%.*f%c", *unit != 'M' && amount < 9.95, amount, *unit);
        return mib > 0 ? text : "-";
}

static void put_use(Frame *frame, const Use *use, bool has_total) {
        char used[FIGURE_BYTES], total[FIGURE_BYTES], text[2 * FIGURE_BYTES];

        (void)snprintf(text, sizeof(text), "%s%s%s", memory_text(use->memory_mib, used),
                       use->total_mib > 0 ? "/" : "",
                       use->total_mib > 0 ? memory_text(use->total_mib, total) : "");
        put_figure(frame, plain, text, has_total ? 2 * MEMORY_COLUMNS + 1 : MEMORY_COLUMNS);
        (void)snprintf(text, sizeof(text), "%" PRIu64 "%%", (use->cpu_permille + 5) / 10);
        put_figure(frame, plain, use->has_cpu ? text : "-", CPU_COLUMNS);
}

static const char *restarts_heading(const Frame *frame) {
        return frame->is_wide ? "RESTARTS" : " RST";
}

static void put_restarts(Frame *frame, uint64_t n) {
        char text[FIGURE_BYTES];

        (void)snprintf(text, sizeof(text), "%" PRIu64 "%s", n < 10000 ? n : n / 1000,
                       n < 10000 ? "" : "k");
        put_figure(frame, n > 0 ? colours[GROUP_UNSETTLED] : faint, text,
                   strlen(restarts_heading(frame)));
        put(frame, plain, "", 1);
}

static void draw_machine(Frame *frame, size_t i) {
        const OverviewMachine *machine = frame->machines.items[i].machine;

        put_cell(frame, plain, machine->name, frame->n_name_columns);
        put_cell(frame, plain, machine->address, frame->n_place_columns[PANE_MACHINES]);
        put_cell(frame, colours[machine->verdict.health], machine->verdict.word,
                 frame->n_state_columns);
        if (frame->view->n_lines > 0) {
                put_use(frame, &machine->use, true);
                put(frame, plain, "", 1);
        }
        if (frame->is_wide)
                put_words(frame, faint, "%-*.*s", TIME_COLUMNS + GAP_COLUMNS, LABEL_ID_SHORT,
                          machine->id);
        put_words(frame, plain, "%5zu ", machine->n_all_units);
        put_bar(frame, machine);
        put_last(frame, plain, "");
}

static void put_progress(Frame *frame, const OverviewGroup *group) {
        const size_t n_updated = group->n_updated;
        const int n_marks = (int)(n_updated * PROGRESS_COLUMNS / group->n_all);

        put_words(frame, colours[GROUP_UNSETTLED], "%zu/%zu updated [%.*s%.*s] ", n_updated,
                  group->n_all, n_marks, "######", PROGRESS_COLUMNS - n_marks, "......");
}

static bool is_troubled(const OverviewUnit *unit) {
        return unit->verdict.health < GROUP_ACTIVE;
}

static void put_data(Frame *frame, DataNote note) {
        put(frame, colours[note.health], note.text, strlen(note.text));
}

/* Draws a unit's version, its data and its reason. The reason comes last, since it may be long. */
static void put_remarks(Frame *frame, const OverviewUnit *unit) {
        const char *version = copy_version_to_string(unit->version), *why = unit->verdict.why;

        if (version)
                put_words(frame, unit->version == COPY_NEW ? bold : faint, "%s%s", version,
                          unit->data || why ? "; " : "");
        if (unit->data) {
                put_data(frame, overview_unit_data(frame->live, unit));
                put_words(frame, plain, why ? "; " : "");
        }
        if (why)
                put(frame, plain, why, strlen(why));
}

/* A group's row shows the state of its worst unit, and names that unit if it is in trouble. */
static void draw_group(Frame *frame, const OverviewGroup *group) {
        const OverviewUnit *worst = group->units[0];
        const bool is_updating = group->n_outdated > 0 && worst->verdict.health != GROUP_FAILING;
        const bool is_open = view_is_open(frame->view, group->name);
        const bool names_worst = is_troubled(worst) && !is_updating && !is_open;

        put_words(frame, bold, is_open ? "- " : "+ ");
        put_cell(frame, bold, group->label,
                 frame->n_name_columns - MIN(frame->n_name_columns, GAP_COLUMNS));
        put_cell(frame, plain, names_worst ? worst->machine_name : "",
                 frame->n_place_columns[PANE_UNITS]);
        put_cell(frame, colours[is_updating ? GROUP_UNSETTLED : worst->verdict.health],
                 is_updating ? overview_rollout_word(group) : worst->verdict.word,
                 frame->n_state_columns);
        put_use(frame, &group->use, false);
        put_restarts(frame, group->n_restarts);
        if (frame->is_wide)
                put_cell(frame, plain, "", TIME_COLUMNS);
        if (group->n_outdated > 0)
                put_progress(frame, group);
        if (group->data && !names_worst && !is_open)
                put_data(frame, overview_group_data(frame->live, group));
        if (names_worst && !worst->is_global)
                put_words(frame, plain, "%.*s%s", (int)strcspn(strchrnul(worst->name, '@'), "."),
                          strchrnul(worst->name, '@'), worst->verdict.why ? ": " : "");
        put_last(frame, plain, names_worst && worst->verdict.why ? worst->verdict.why : "");
}

static void put_after_gap(Frame *frame, const char *style, const char *text) {
        if (!text)
                return;
        put(frame, plain, "", GAP_COLUMNS);
        put(frame, style, text, strlen(text));
}

static void put_application(Frame *frame, const Application *application) {
        const Verdict verdict = application_verdict(application);

        put_words(frame, bold, "%s%s", *application->set ? "set " : "no set", application->set);
        if (verdict.health == GROUP_FAILING)
                put_words(frame, colours[GROUP_FAILING], "%*supdate %s", GAP_COLUMNS, "",
                          verdict.word);
        put_after_gap(frame, plain, application->release);
        put_after_gap(frame, colours[verdict.health], application->update);
        for (size_t i = 0; i < application->domains.n_items; i++)
                put_after_gap(frame, faint, application->domains.items[i]);
}

static size_t indent_of(const Row *row) {
        return row->group ? 2 * GAP_COLUMNS : 0;
}

static void draw_unit(Frame *frame, size_t i) {
        const Row *row = &frame->units.items[i];
        const size_t n_indent = MIN(indent_of(row), frame->n_name_columns);
        const OverviewUnit *unit = row->unit;
        char since[NEWS_TIME_BYTES];

        if (row->application) {
                put_application(frame, row->application);
                put_last(frame, plain, "");
                return;
        }
        if (row->is_group) {
                draw_group(frame, row->group);
                return;
        }
        put(frame, plain, "", n_indent);
        put_cell(frame, plain, unit->name, frame->n_name_columns - n_indent);
        put_cell(frame, plain, unit->machine_name, frame->n_place_columns[PANE_UNITS]);
        put_cell(frame, colours[unit->verdict.health], unit->verdict.word, frame->n_state_columns);
        if (frame->view->n_lines > 0) {
                put_use(frame, &unit->use, false);
                put_restarts(frame, unit->n_restarts);
        }
        if (frame->is_wide)
                put_cell(frame, faint, news_time(unit->since_ms, since), TIME_COLUMNS);
        put_remarks(frame, unit);
        put_last(frame, plain, "");
}

static void draw_news(Frame *frame, size_t i) {
        const News *news = frame->overview->news[i];
        char when[NEWS_TIME_BYTES];

        put_cell(frame, news->health == GROUP_INACTIVE ? plain : colours[news->health],
                 news->subject, frame->n_name_columns);
        put_cell(frame, faint, news->at_ms > 0 ? news_time(news->at_ms, when) : "earlier",
                 frame->n_place_columns[PANE_NEWS]);
        put_last(frame, plain, news->text);
}

static const struct {
        const char *name, *second, *last; /* headings */
        void (*draw)(Frame *frame, size_t i);
} panes[_PANE_MAX] = {
        [PANE_MACHINES] = { "MACHINE", "ADDRESS", "UNITS", draw_machine },
        [PANE_UNITS] = { "UNIT", "MACHINE", "WHY", draw_unit },
        [PANE_NEWS] = { "EVENT OF", "WHEN", "WHAT", draw_news },
};

/* Without colours, a mark before the row shows the selection. */
static void put_margin(Frame *frame, bool is_selected) {
        if (!frame->view->has_colours && frame->view->n_lines > 0)
                put(frame, plain, is_selected ? ">" : "", 1);
}

static bool has_empty_lines(const Frame *frame) {
        const size_t n_lines = frame->view->n_lines;

        return n_lines == 0 || n_lines >= TALL_LINES ||
               frame->machines.n_items + frame->units.n_items <= n_lines / 3;
}

/* Ends a heading line with `text`, and with "1-20 of 50" unless all rows are shown. */
static void put_position(Frame *frame, const char *text, size_t first, size_t n, size_t n_all) {
        const size_t n_left = frame->view->n_columns - frame->column;
        char position[80] = "";

        if (n < n_all)
                (void)snprintf(position, sizeof(position), " %zu-%zu of %zu", first + 1, first + n,
                               n_all);
        put(frame, heading, text, n_left - MIN(n_left, strlen(position)));
        put_last(frame, heading, position);
}

static void put_headings(Frame *frame, Pane pane) {
        put_margin(frame, false);
        put_cell(frame, heading, panes[pane].name, frame->n_name_columns);
        put_cell(frame, heading, panes[pane].second, frame->n_place_columns[pane]);
        if (pane == PANE_NEWS)
                return;
        put_cell(frame, heading, "STATE", frame->n_state_columns);
        if (frame->view->n_lines > 0) {
                put_figure(frame, heading, "MEM",
                           pane == PANE_UNITS ? MEMORY_COLUMNS : 2 * MEMORY_COLUMNS + 1);
                put_figure(frame, heading, "CPU", CPU_COLUMNS);
                put_words(frame, heading, "%s%s", pane == PANE_UNITS ? restarts_heading(frame) : "",
                          pane == PANE_UNITS ? "  " : " ");
        }
        if (frame->is_wide)
                put_cell(frame, heading, pane == PANE_UNITS ? "SINCE" : "ID", TIME_COLUMNS);
}

/* Draws a table that has `n_all` rows in room for `n_room`. */
static void draw_pane(Frame *frame, Pane pane, size_t n_all, size_t n_room) {
        size_t first = 0, n = MIN(n_all, n_room), mark = SIZE_MAX;
        View *view = frame->view;

        if (view->pane != PANE_ALL || pane == PANE_UNITS) {
                const Cursor *cursor = view_cursor(view);

                first = view->first_row;
                if (cursor && cursor->is_listed)
                        mark = cursor->row;
                if (mark != SIZE_MAX && cursor->has_moved)
                        first = MAX(MIN(first, mark), mark + 1 - MIN(mark + 1, n));
                first = view->first_row = MIN(first, n_all - n);
                view->n_page_rows = n;
        }
        if (has_empty_lines(frame))
                put_last(frame, plain, "");
        put_headings(frame, pane);
        put_position(frame, panes[pane].last, first, n, n_all);
        for (size_t i = first; i < first + n; i++) {
                if (i == mark)
                        frame->style = frame->overview->is_stale ? "2;7" : selected;
                else if (frame->overview->is_stale)
                        frame->style = faint;
                put_margin(frame, i == mark);
                panes[pane].draw(frame, i);
        }
}

/* The lines that are left for rows, after `n_heads` more lines of headings. */
static size_t room_for_rows(const Frame *frame, size_t n_heads) {
        const size_t n_lines = frame->view->n_lines;

        if (n_lines == 0)
                return SIZE_MAX;
        return n_lines - MIN(n_lines, frame->lines->n_items + n_heads + FOOT_LINES);
}

/* Machines get about 30 % of the rows and news 20 %, plus any rows that the units do not need. */
static void draw_panes(Frame *frame) {
        const View *view = frame->view;
        const size_t n_all[_PANE_MAX] = { 0, frame->machines.n_items, frame->units.n_items,
                                          frame->overview->n_news };
        const size_t room = room_for_rows(frame, (size_t)(has_empty_lines(frame) ? 2 : 1) *
                                                         (view->pane == PANE_ALL ? 3 : 1));
        const size_t n_news = MIN(n_all[PANE_NEWS], room / 5);
        const size_t n_units = MIN(n_all[PANE_UNITS],
                                   room - n_news - MIN(n_all[PANE_MACHINES], room / 4 + room / 16));
        const size_t n_machines = MIN(n_all[PANE_MACHINES], room - n_news - n_units);

        if (view->pane != PANE_ALL) {
                draw_pane(frame, view->pane, n_all[view->pane], room);
                return;
        }
        draw_pane(frame, PANE_MACHINES, n_all[PANE_MACHINES], n_machines);
        draw_pane(frame, PANE_UNITS, n_all[PANE_UNITS], n_units);
        if (view->n_lines > 0)
                draw_pane(frame, PANE_NEWS, n_all[PANE_NEWS], room - n_machines - n_units);
}

/* How many bytes fit on a line. Breaks at a space in its second half, or else between characters. */
static size_t bytes_that_fit(const char *text, size_t n_columns) {
        size_t n = strnlen(text, n_columns);

        if (!text[n])
                return n;
        for (size_t i = n; i > n_columns / 2; i--)
                if (text[i] == ' ')
                        return i;
        while (n > 1 && ((unsigned char)text[n] & 0xc0) == 0x80)
                n--;
        return n;
}

static void wrap(const char *text, size_t n_columns, size_t n_indent, StrList *lines) {
        size_t n_spaces = 0;

        do {
                const size_t n = bytes_that_fit(text, n_columns - n_spaces);

                xstrlist_addf(lines, "%*s%.*s", (int)n_spaces, "", (int)n, text);
                text += n + strspn(text + n, " ");
                n_spaces = MIN(n_indent, n_columns / 2);
        } while (*text);
}

static void draw_page(Frame *frame) {
        _cleanup_(strlist_done) StrList lines = { 0 };
        View *view = frame->view;
        size_t n;

        for (size_t i = 1; i < view->page.n_items; i++)
                wrap(view->page.items[i], view->n_columns, view->n_indent, &lines);
        n = view->n_page_rows = MIN(lines.n_items, room_for_rows(frame, 1));
        view->first_line = MIN(view->first_line, lines.n_items - n);
        put_position(frame, view->page.items[0], view->first_line, n, lines.n_items);
        for (size_t i = 0; i < n; i++)
                put_last(frame, plain, lines.items[view->first_line + i]);
}

/* Shows the selected row in full, since a narrow table cuts names and reasons. */
static void put_selection(Frame *frame) {
        const Cursor *cursor = view_cursor(frame->view);
        const Verdict *verdict;
        const char *name;
        const Row *row;

        if (!cursor || cursor->target.kind == TARGET_NONE)
                return;
        if (!cursor->is_listed) {
                put_words(frame, faint, "The selected row is no longer listed.");
                return;
        }
        row = &(frame->view->pane == PANE_MACHINES ? &frame->machines : &frame->units)
                       ->items[cursor->row];
        if (row->application) {
                put(frame, colours[application_verdict(row->application).health],
                    row->application->update ?: "", SIZE_MAX);
                return;
        }
        if (row->is_group && !is_troubled(row->unit)) {
                put_words(frame, bold, "%s", row->group->name);
                put_words(frame, plain, ": %zu of %zu are up", (size_t)row->group->count.n_healthy,
                          row->group->n_all);
                put_words(frame, plain, row->group->data ? "; " : "");
                put_data(frame, overview_group_data(frame->live, row->group));
                return;
        }
        name = row->machine ? row->machine->name : row->unit->name;
        verdict = row->machine ? &row->machine->verdict : &row->unit->verdict;
        put(frame, bold, name, strlen(name));
        put_words(frame, colours[verdict->health], " %s", verdict->word);
        if (row->machine && verdict->why) {
                put_words(frame, plain, ": ");
                put(frame, plain, verdict->why, SIZE_MAX);
        } else if (!row->machine && (verdict->why || row->unit->data || row->unit->version)) {
                put_words(frame, plain, ": ");
                put_remarks(frame, row->unit);
        } else if (!row->machine && row->unit->machine_name) {
                put_words(frame, plain, " on %s", row->unit->machine_name);
        }
}

static const char *keys_of(const View *view) {
        if (view->mode == VIEW_TYPING)
                return "Esc show all  Enter keep";
        if (view->mode == VIEW_READING)
                return "q back  arrows scroll  Enter why  l journal  r restart  d drain";
        if (*view->match)
                return "Esc show all  ? help  Enter why  l journal  r restart  d drain";
        if (view->pane == PANE_MACHINES)
                return "q quit  ? help  / filter  Tab table  Enter why  d drain  u undrain";
        if (view->pane == PANE_NEWS)
                return "q quit  ? help  / filter  Tab table  arrows scroll";
        if (view->units.target.kind == TARGET_APPLICATION)
                return "q quit  ? help  / filter  Tab table  Enter details";
        if (view->units.target.kind == TARGET_GROUP)
                return "q quit  ? help  / filter  Tab table  Enter open or close  l journal";
        return "q quit  ? help  / filter  Tab table  Enter why  l journal  r restart  d drain";
}

/* A question or notice ends just above the last line, and covers as many lines as it needs. */
static void draw_notice(Frame *frame) {
        _cleanup_(strlist_done) StrList lines = { 0 };
        const View *view = frame->view;
        StrList *screen = frame->lines;

        wrap(view->notice.message, view->n_columns, 0, &lines);
        while (screen->n_items > 0 && screen->n_items + lines.n_items >= view->n_lines)
                free(screen->items[--screen->n_items]);
        for (size_t i = 0; i < lines.n_items; i++)
                put_last(frame, view->mode == VIEW_CONFIRMING ? asking : bold, lines.items[i]);
}

static void draw_foot(Frame *frame) {
        const View *view = frame->view;

        while (frame->lines->n_items + FOOT_LINES < view->n_lines)
                put_last(frame, plain, "");
        if (*view->notice.message) {
                draw_notice(frame);
        } else {
                frame->style = frame->overview->is_stale ? faint : NULL;
                if (view->mode != VIEW_READING)
                        put_selection(frame);
                put_last(frame, plain, "");
        }

        if (view->mode == VIEW_CONFIRMING) {
                put_last(frame, bold, "y yes  any other key no");
                return;
        }
        if (view->mode == VIEW_TYPING || (*view->match && view->mode == VIEW_BROWSING))
                put_words(frame, bold, "/%s%s   ", view->match,
                          view->mode == VIEW_TYPING ? "_" : "");
        put_last(frame, faint, keys_of(view));
}

static void frame_measure(Frame *frame) {
        const Overview *overview = frame->overview;
        const size_t n_columns = frame->view->n_columns;
        size_t n_name = strlen(panes[PANE_NEWS].name);
        size_t n_host = strlen(panes[PANE_UNITS].second), n_address = n_host;

        FOREACH_IN_ARRAY (const Row, row, frame->units.items, frame->units.n_items) {
                n_name = MAX(n_name, row->is_group ? GAP_COLUMNS + strlen(row->group->label)
                                                   : indent_of(row) + strlen(row->unit->name));
                n_host = MAX(n_host, strlen(row->unit->machine_name ?: ""));
        }
        for (size_t i = 0; i < overview->n_news; i++)
                n_name = MAX(n_name, strlen(overview->news[i]->subject));
        FOREACH_IN_ARRAY (const OverviewMachine, machine, overview->machines,
                          overview->n_machines) {
                n_name = MAX(n_name, strlen(machine->name));
                n_host = MAX(n_host, strlen(machine->name));
                n_address = MAX(n_address, strlen(machine->address ?: ""));
                frame->n_most_units = MAX(frame->n_most_units, machine->n_all_units);
        }
        frame->is_wide = n_columns >= WIDE_COLUMNS;
        if (frame->view->n_lines == 0)
                n_host = n_address = MAX(TIME_COLUMNS, MAX(n_host, n_address));
        frame->n_name_columns = MIN(n_name, n_columns / 3);
        frame->n_place_columns[PANE_MACHINES] = MIN(n_address, n_columns / 4);
        frame->n_place_columns[PANE_UNITS] = MIN(n_host, n_columns / (frame->is_wide ? 4 : 6));
        frame->n_place_columns[PANE_NEWS] = TIME_COLUMNS;
        frame->n_state_columns = frame->is_wide ? STATE_COLUMNS : NARROW_STATE_COLUMNS;
}

void frame_draw(const Live *live, View *view, StrList *lines) {
        _cleanup_(overview_done) Overview overview = { 0 };
        Frame frame = { live, &overview, view, lines, xbuf_make() };

        overview_make(live, view->match, &overview);
        rows_of_machines(&overview, &frame.machines);
        rows_of_units(&overview, view, &frame.units);
        /* A table's first row is selected when the table first gets the keyboard focus. */
        if (view->n_lines > 0 && view_cursor(view))
                rows_seek(view->pane == PANE_MACHINES ? &frame.machines : &frame.units,
                          view_cursor(view));
        view->must_seek = false;

        if (live->feed.state == FEED_STARTING) {
                put_last(&frame, plain, "Reading the cluster...");
        } else {
                frame_measure(&frame);
                draw_summary(&frame);
                (view->mode == VIEW_READING ? draw_page : draw_panes)(&frame);
        }
        if (view->n_lines > 0)
                draw_foot(&frame);
        free(frame.machines.items);
        free(frame.units.items);
        buf_done(&frame.line);
}
