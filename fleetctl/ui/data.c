/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/ui/data.h"

#include <sys/param.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/print/text.h"
#include "lib/model/json/out.h"

static void put_text(JsonOut *json, const char *key, const char *text) {
        _cleanup_(buf_done) Buf safe = xbuf_make();

        if (text)
                text_append(&safe, text, strlen(text), "\t\n");
        json_out_string(json, key, safe.data);
}

static void put_counts(JsonOut *json, const size_t counts[static _GROUP_MAX]) {
        json_out_open_member(json, "counts", '{');
        for (HealthGroup health = 0; health < _GROUP_MAX; health++)
                json_out_number(json, health_group_to_string(health), counts[health]);
        json_out_close(json, '}');
}

static void put_verdict(JsonOut *json, const Verdict *verdict) {
        json_out_string(json, "health", health_group_to_string(verdict->health));
        put_text(json, "why", verdict->why);
        put_text(json, "word", verdict->word);
}

/* Values that were not measured are left out. */
static void put_use(JsonOut *json, const Use *use) {
        json_out_open_member(json, "use", '{');
        if (use->has_cpu)
                json_out_number(json, "cpuPermille", use->cpu_permille);
        if (use->memory_mib > 0)
                json_out_number(json, "memoryMiB", use->memory_mib);
        if (use->total_mib > 0)
                json_out_number(json, "totalMiB", use->total_mib);
        json_out_close(json, '}');
}

static void put_data(JsonOut *json, DataNote note) {
        if (!*note.text)
                return;
        json_out_open_member(json, "data", '{');
        json_out_string(json, "health", health_group_to_string(note.health));
        put_text(json, "text", note.text);
        json_out_close(json, '}');
}

/* An overview with what it was made of. */
typedef struct Scene {
        const Live *live;
        const Overview *overview;
} Scene;

static void put_unit(JsonOut *json, const void *items, size_t i) {
        const Scene *scene = items;
        const OverviewUnit *unit = &scene->overview->units[i];

        put_data(json, overview_unit_data(scene->live, unit));
        put_text(json, "machine", unit->machine);
        put_text(json, "machineName", unit->machine_name);
        put_text(json, "name", unit->name);
        json_out_number(json, "restarts", unit->n_restarts);
        json_out_number(json, "sinceMs", unit->since_ms);
        put_use(json, &unit->use);
        json_out_string(json, "version", copy_version_to_string(unit->version));
        put_verdict(json, &unit->verdict);
}

static void put_machine(JsonOut *json, const void *machines, size_t i) {
        const OverviewMachine *machine = (const OverviewMachine *)machines + i;

        put_text(json, "address", machine->address);
        put_counts(json, machine->n_units);
        put_text(json, "id", machine->id);
        put_text(json, "name", machine->name);
        put_use(json, &machine->use);
        put_verdict(json, &machine->verdict);
}

/* The member "units" holds indexes into the overview's units, of which DATA_UNITS_MAX are sent. */
static void put_group(JsonOut *json, const void *items, size_t i) {
        const Scene *scene = items;
        const Overview *all = scene->overview;
        const OverviewGroup *group = &all->groups[i];

        json_out_number(json, "all", group->n_all);
        put_counts(json, group->counts);
        put_data(json, overview_group_data(scene->live, group));
        json_out_string(json, "health", health_group_to_string(group->units[0]->verdict.health));
        put_text(json, "label", group->label);
        json_out_number(json, "matching", group->n_units);
        put_text(json, "name", group->name);
        json_out_number(json, "restarts", group->n_restarts);
        json_out_string(json, "rollout",
                        group->n_outdated > 0 ? overview_rollout_word(group) : NULL);
        put_text(json, "set", group->application ? group->application->set : "");
        json_out_open_member(json, "units", '[');
        for (size_t k = 0; k < group->n_units; k++) {
                const size_t position = (size_t)(group->units[k] - all->units);

                if (position >= DATA_UNITS_MAX)
                        break;
                json_out_open(json, '{');
                json_out_number(json, "at", position);
                json_out_close(json, '}');
        }
        json_out_close(json, ']');
        json_out_number(json, "updated", group->n_updated);
        put_use(json, &group->use);
}

static void put_application(JsonOut *json, const void *applications, size_t i) {
        const Application *application = (const Application *)applications + i;
        _cleanup_(freep) char *domains = must_have(strlist_join(&application->domains, " "));
        const Verdict verdict = application_verdict(application);

        put_text(json, "domains", domains);
        json_out_string(json, "health", health_group_to_string(verdict.health));
        put_text(json, "release", application->release);
        put_text(json, "set", application->set);
        put_text(json, "update", application->update);
        put_text(json, "word", verdict.word);
}

static void put_news(JsonOut *json, const void *all, size_t i) {
        const News *news = ((const News *const *)all)[i];

        json_out_number(json, "atMs", news->at_ms);
        json_out_string(json, "health", health_group_to_string(news->health));
        json_out_true(json, "isOfUnit", news->is_of_unit);
        json_out_number(json, "revision", news->revision);
        put_text(json, "subject", news->subject);
        put_text(json, "text", news->text);
}

/* Names the row of the timeline in which the event is drawn. A gap covers all rows. */
static const char *timeline_row(const Event *event, const News *news) {
        switch (event->kind) {
        case EVENT_GAP:
                return "gap";
        case EVENT_REQUESTED:
        case EVENT_DESTROYED:
        case EVENT_DRAINED:
        case EVENT_UNDRAINED:
        case EVENT_REBOOTING:
                return "requests";
        case EVENT_TRANSFER:
                return event->why ? "failures" : "requests";
        case EVENT_BACKUP:
                return "failures";
        default:
                break;
        }
        if (!event->unit)
                return "machines";
        if (news->health == GROUP_FAILING)
                return "failures";
        return event->kind == EVENT_PLACED && event->from ? "moves" : "states";
}

static void put_event(JsonOut *json, const Event *event, const Applications *applications,
                      const char *match) {
        _cleanup_(news_done) News news = { 0 };

        news_of_history(event, &news);
        if (!news.text ||
            (event->kind != EVENT_GAP && !overview_matches_news(applications, &news, match)))
                return;
        json_out_open(json, '{');
        put_news(json, &(const News *){ &news }, 0);
        json_out_number(json, "lastMs", event->last_ms);
        json_out_string(json, "row", timeline_row(event, &news));
        json_out_close(json, '}');
}

static void put_why_line(JsonOut *json, const void *lines, size_t i) {
        const char *line = ((char *const *)lines)[i];
        char label[WHY_LABEL_WIDTH + 1] = "";

        if (i > 0 && strlen(line) > WHY_LABEL_WIDTH) {
                memcpy(label, line, WHY_LABEL_WIDTH);
                line += WHY_LABEL_WIDTH + 1;
        }
        put_text(json, "label", label + strspn(label, " "));
        put_text(json, "text", line);
}

static void put_version(JsonOut *json, const void *versions, size_t i) {
        const UnitVersion *version = (const UnitVersion *)versions + i;
        _cleanup_(buf_done) Buf text = xbuf_make();

        json_out_number(json, "at", version->at_s);
        put_text(json, "by", version->by);
        json_out_string(json, "hash", version->hash);
        if (!version->options)
                return;
        must(unit_file_print(version->options, &text));
        put_text(json, "description", unit_file_get_last(version->options, "Unit", "Description"));
        put_text(json, "text", text.data);
}

static void put_objects(JsonOut *json, const char *key, const void *items, size_t n_items,
                        void (*put)(JsonOut *json, const void *items, size_t i)) {
        json_out_open_member(json, key, '[');
        for (size_t i = 0; i < n_items; i++) {
                json_out_open(json, '{');
                put(json, items, i);
                json_out_close(json, '}');
        }
        json_out_close(json, ']');
}

uint64_t data_edition(const Live *live) {
        uint64_t n = 2 * (live->n_changes + live->feed.n_replies) + live->feed.is_store_full;

        return n * (FEED_LOST + 1) + live->feed.state;
}

int data_append_overview(Buf *out, const Live *live, const char *match) {
        _cleanup_(overview_done) Overview all = { 0 };
        const Scene scene = { live, &all };
        JsonOut json = json_out_begin(out);

        overview_make(live, match, &all);
        json_out_open(&json, '{');
        put_text(&json, "alarm", all.alarm.message);
        put_objects(&json, "applications", live->applications.items, live->applications.n_items,
                    put_application);
        put_counts(&json, all.totals);
        json_out_number(&json, "edition", data_edition(live));
        put_objects(&json, "groups", &scene, MIN(all.n_groups, DATA_UNITS_MAX), put_group);
        json_out_number(&json, "heardMs", live->feed.heard_ms);
        json_out_bool(&json, "isCurrent", live->feed.state == FEED_CURRENT && !all.is_stale);
        json_out_number(&json, "lostMachines", all.n_lost);
        put_objects(&json, "machines", all.machines, MIN(all.n_machines, DATA_MACHINES_MAX),
                    put_machine);
        json_out_number(&json, "matchingMachines", all.n_machines);
        json_out_number(&json, "matchingUnits", all.n_units);
        json_out_number(&json, "measuredMs", live->meter.measured_ms);
        put_text(&json, "meterTrouble", live->meter.trouble.message);
        put_objects(&json, "news", all.news, all.n_news, put_news);
        json_out_number(&json, "newsEver", live->n_news);
        json_out_number(&json, "paceUs", live_pace_us(live));
        put_objects(&json, "units", &scene, MIN(all.n_units, DATA_UNITS_MAX), put_unit);
        json_out_close(&json, '}');
        return json_out_end(&json);
}

int data_append_timeline(Buf *out, const HistoryPage *page, size_t limit,
                         const Applications *applications, const char *match) {
        uint64_t recorded = page->recorded, cut_ms = INT64_MAX;
        JsonOut json = json_out_begin(out);

        json_out_open(&json, '{');
        json_out_open_member(&json, "events", '[');
        for (size_t i = page->n_events; i-- > 0;) {
                const Event *event = &page->events[i];

                put_event(&json, event, applications, match);
                cut_ms = MIN(cut_ms, history_event_end_ms(event));
                recorded = MAX(recorded, event->last_revision ?: event->revision);
        }
        json_out_close(&json, ']');
        json_out_number(&json, "firstMs", page->first_ms);
        json_out_number(&json, "read", page->n_events);
        json_out_number(&json, "readBackToMs", page->n_events < limit ? 0 : cut_ms);
        json_out_number(&json, "recorded", recorded);
        put_text(&json, "warning", page->warning);
        json_out_close(&json, '}');
        return json_out_end(&json);
}

int data_append_why(Buf *out, const Why *why) {
        JsonOut json = json_out_begin(out);

        json_out_open(&json, '{');
        put_text(&json, "journalMachine", why->journal_machine);
        put_text(&json, "journalUnit", why->journal_unit);
        put_objects(&json, "lines", why->lines.items, why->lines.n_items, put_why_line);
        json_out_close(&json, '}');
        return json_out_end(&json);
}

int data_append_unit(Buf *out, const UnitVersions *versions) {
        JsonOut json = json_out_begin(out);

        json_out_open(&json, '{');
        put_objects(&json, "versions", versions->versions, versions->n_versions, put_version);
        json_out_close(&json, '}');
        return json_out_end(&json);
}

/* --- the timeline */

/* Finds `match` in unit names, ignoring case. Returns it as the names spell it, "" if they spell it in
 * different ways, or NULL if no name contains it. */
static const char *find_in_units(const Picture *picture, const char *match) {
        const Event *event = NULL;
        const char *first = NULL;

        while ((event = picture_next(picture, PICTURE_UNITS, event))) {
                const char *part = strcasestr(event->unit, match);

                if (part && first && strncmp(part, first, strlen(match)) != 0)
                        return "";
                first = first ?: part;
        }
        return first;
}

static void find_machines(const Picture *picture, const char *match, StrList *machines) {
        const Event *event = NULL;

        while ((event = picture_next(picture, PICTURE_MACHINES, event)))
                if (strcasestr(picture_machine_name(picture, event->machine), match))
                        xstrlist_add(machines, event->machine);
}

void timeline_narrow(const Picture *picture, const Applications *applications, const char *match,
                     StrList *units, StrList *machines) {
        const char *part;

        /* A word such as "active" selects by state, so it must not filter by name. */
        for (HealthGroup health = 0; health < _GROUP_MAX; health++)
                if (streq(health_group_to_string(health), match))
                        return;
        if (!*match || strpbrk(match, "*?[\\"))
                return;
        /* The units of a set have any names. */
        for (size_t i = 0; i < applications->n_items; i++)
                if (application_matches(&applications->items[i], match))
                        return;

        /* "web@.service" is in the template's name, but also means its instances. */
        part = strstr(match, "@.") ? NULL : find_in_units(picture, match);
        find_machines(picture, match, machines);
        if (machines->n_items > HISTORY_QUERY_VALUES_MAX || (part && machines->n_items > 0))
                strlist_done(machines);
        else if (part && *part)
                xstrlist_addf(units, "*%.*s*", (int)strlen(match), part);
}
