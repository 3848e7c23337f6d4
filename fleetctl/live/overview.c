/* SPDX-License-Identifier: Apache-2.0 */

/* Makes the rows of an overview from the picture. */

#include "fleetctl/live/live.h"

#include <fnmatch.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/data.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/machine-name.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/unit-name.h"

void overview_done(Overview *overview) {
        for (size_t i = 0; i < overview->n_groups; i++) {
                free(overview->groups[i].name);
                free(overview->groups[i].label);
        }
        overview->n_groups = 0;
        free(TAKE(overview->groups));
        free(TAKE(overview->members));
        free(TAKE(overview->units));
        free(TAKE(overview->machines));
}

/* Compares two OverviewUnit or two OverviewMachine by their first member, `name` or `id`. */
static int compare_keys(const void *a, const void *b) {
        return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static int compare_units(const void *first, const void *second) {
        const OverviewUnit *a = first, *b = second;

        if (a->verdict.health != b->verdict.health)
                return a->verdict.health < b->verdict.health ? -1 : 1;
        return strverscmp(a->name, b->name)
                       ?: strverscmp(a->machine_name ?: "", b->machine_name ?: "");
}

/* Only failures change the order, so that machines stay in place while units come and go. */
static int machine_rank(const OverviewMachine *machine) {
        if (machine->verdict.health == GROUP_FAILING)
                return 0;
        return machine->n_units[GROUP_FAILING] > 0 ? 1 : 2;
}

static int compare_machines(const void *first, const void *second) {
        const OverviewMachine *a = first, *b = second;

        if (machine_rank(a) != machine_rank(b))
                return machine_rank(a) - machine_rank(b);
        return strverscmp(a->name, b->name) ?: strcmp(a->id, b->id);
}

/* --- data --- */

static const DataRecord *data_of(const Live *live, const char *unit) {
        const DataRecord *data = data_list_find(&live->data, unit);

        return data && data->has_unit && !data->is_dropped && !data->is_forgotten ? data : NULL;
}

static HealthGroup backup_health(const Live *live, const DataRecord *data) {
        if (data_backup_state(data, live->data_as_of_s) != BACKUP_IN_ORDER)
                return GROUP_FAILING;
        return data->backup.made_s == 0 ? GROUP_UNSETTLED : GROUP_INACTIVE;
}

static bool has_worse_backup(const Live *live, const DataRecord *a, const DataRecord *b) {
        if (backup_health(live, a) != backup_health(live, b))
                return backup_health(live, a) < backup_health(live, b);
        if (a->backup.made_s != b->backup.made_s)
                return a->backup.made_s < b->backup.made_s;
        return strverscmp(a->unit, b->unit) < 0;
}

static DataNote describe_data(const Live *live, const DataRecord *data, bool names_unit) {
        DataNote note = { GROUP_INACTIVE };
        BackupAge age;

        if (!data)
                return note;
        age = data_backup_age(data, live->data_as_of_s);
        note.health = backup_health(live, data);
        (void)snprintf(note.text, sizeof(note.text), "data%s%s %s %s, %s%s",
                       names_unit ? " of " : "", names_unit ? data->unit : "",
                       data_record_is_certain(data) ? "on" : "perhaps on",
                       machine_name(data->machine, data->hostname, false).text,
                       *age.text ? "backup: " : "no backup", age.text);
        return note;
}

DataNote overview_unit_data(const Live *live, const OverviewUnit *unit) {
        return describe_data(live, unit->data, false);
}

DataNote overview_group_data(const Live *live, const OverviewGroup *group) {
        return describe_data(live, group->data, true);
}

static void find_backup_alarm(const Live *live, Diag *alarm) {
        FOREACH_IN_ARRAY (const DataRecord, data, live->data.items, live->data.n_items) {
                const BackupState state = data_backup_state(data, live->data_as_of_s);

                if (data->has_unit && state != BACKUP_IN_ORDER)
                        diag_set(alarm, 0, "The backup of %s %s. See: fleetctl doctor", data->unit,
                                 state == BACKUP_FAILED ? "has failed" : "is overdue");
        }
}

/* --- units, machines and news --- */

static void add_unit(Overview *overview, const Live *live, const Event *event, Verdict verdict) {
        const Picture *picture = &live->picture;

        overview->totals[verdict.health]++;
        overview->units[overview->n_units++] = (OverviewUnit){
                .name = event->unit,
                .machine = event->machine,
                .machine_name = event->machine ? picture_machine_name(picture, event->machine)
                                               : NULL,
                .verdict = verdict,
                .since_ms = event->facts.since_s > 0 ? (uint64_t)event->facts.since_s * 1000
                                                     : event->at_ms,
                .n_restarts = event->facts.n_restarts,
                .use = event->machine ? meter_read(&live->meter, event->unit, event->machine)
                                      : (Use){ 0 },
                .data = data_of(live, event->unit),
                .is_global = event->kind == EVENT_STATE &&
                             !picture_find(picture, PICTURE_PLACEMENTS, event->unit, NULL),
                .state = event->kind == EVENT_STATE ? event : NULL,
        };
}

/* A volume, network or image is never started: fleet sets it up where a unit names it. */
static Verdict verdict_without_state(const Live *live, const Event *request) {
        if (!quadlet_is_resource(quadlet_kind(request->unit)) ||
            !streq(request->desired, "inactive"))
                return verdict_of_request(&live->picture, request);
        if (strlist_has_sorted(&live->applications.resources, request->unit))
                return (Verdict){ GROUP_ACTIVE, "in use" };
        return (Verdict){ GROUP_INACTIVE, "on demand" };
}

/* Adds a row for each reported state, and for each unit that has no state on its assigned machine. */
static void add_units(Overview *overview, const Live *live) {
        const Picture *picture = &live->picture;
        const Event *event = NULL;
        size_t n_states;

        while ((event = picture_next(picture, PICTURE_STATES, event))) {
                const HealthVerdict health = verdict_health(picture, event);
                Verdict verdict = verdict_of_state(picture, event);

                /* Events do not say whether a global unit is a job, but the list of services does. */
                if (health.health == HEALTH_ENDED && verdict.health == GROUP_INACTIVE &&
                    applications_expect_running(&live->applications, event->unit))
                        verdict = verdict_of_health(health, NULL);
                add_unit(overview, live, event, verdict);
        }
        n_states = overview->n_units;
        ARRAY_SORT(overview->units, n_states, compare_keys);

        while ((event = picture_next(picture, PICTURE_UNITS, event))) {
                const Event *place = picture_find(picture, PICTURE_PLACEMENTS, event->unit, NULL);
                bool has_state;

                if (place)
                        has_state = place->machine && picture_find(picture, PICTURE_STATES,
                                                                   place->unit, place->machine);
                else
                        has_state = ARRAY_SEARCH(&event->unit, overview->units, n_states,
                                                 compare_keys);
                if (!has_state && !unit_name_is_template(event->unit))
                        add_unit(overview, live, place ?: event,
                                 verdict_without_state(live, event));
        }
}

static void add_machines(Overview *overview, const Picture *picture, const Meter *meter) {
        const Event *event = NULL;

        while ((event = picture_next(picture, PICTURE_MACHINES, event))) {
                if (event->kind == EVENT_EVICTED)
                        continue;
                overview->n_lost += event->kind == EVENT_GONE;
                overview->machines[overview->n_machines++] = (OverviewMachine){
                        .id = event->machine,
                        .name = picture_machine_name(picture, event->machine),
                        .address = event->address,
                        .verdict = verdict_of_machine(picture, event),
                        .use = meter_read(meter, NULL, event->machine),
                };
        }
        overview->n_present = overview->n_machines - overview->n_lost;
        ARRAY_SORT(overview->machines, overview->n_machines, compare_keys);
}

/* The screens name instances as "web@*" and as "web@.service", so both must find them. */
static bool matches_name(const char *name, const char *match) {
        _cleanup_(freep) char *pattern = strchr(match, '*') ? xformat("*%s*", match) : NULL;

        if (pattern)
                return fnmatch(pattern, name, FNM_CASEFOLD | FNM_NOESCAPE) == 0;
        return strcasestr(name, match) ||
               (strstr(match, "@.") && strcasestr(service_name(name).text, match));
}

/* If `match` names a health group, compare groups: as a substring, "active" would match "inactive". */
static bool matches(const char *name, const Verdict *verdict, const char *match) {
        for (HealthGroup health = 0; health < _GROUP_MAX; health++)
                if (streq(health_group_to_string(health), match))
                        return verdict->health == health;
        return matches_name(name, match) || strcasestr(verdict->word, match);
}

static void count_on_machine(Overview *overview, const OverviewUnit *unit) {
        OverviewMachine *machine = ARRAY_SEARCH(&unit->machine, overview->machines,
                                                overview->n_machines, compare_keys);

        if (!machine)
                return;
        machine->n_units[unit->verdict.health]++;
        machine->n_all_units++;
}

static const char *set_of(const OverviewGroup *group) {
        return group->application ? group->application->set : "";
}

static void select_units(Overview *overview, const char *match) {
        size_t n = 0;

        FOREACH_IN_ARRAY (const OverviewUnit, unit, overview->units, overview->n_units) {
                if (!matches(unit->name, &unit->verdict, match) &&
                    !strcasestr(unit->machine_name ?: "", match) &&
                    !application_matches(overview->groups[unit->group].application, match))
                        continue;
                if (unit->machine)
                        count_on_machine(overview, unit);
                overview->units[n++] = *unit;
        }
        overview->n_units = n;
        ARRAY_SORT(overview->units, n, compare_units);
}

static void select_machines(Overview *overview, const char *match) {
        size_t n = 0;

        FOREACH_IN_ARRAY (const OverviewMachine, machine, overview->machines, overview->n_machines)
                if (machine->n_all_units > 0 || matches(machine->name, &machine->verdict, match))
                        overview->machines[n++] = *machine;
        overview->n_machines = n;
        ARRAY_SORT(overview->machines, n, compare_machines);
}

bool overview_matches_news(const Applications *applications, const News *news, const char *match) {
        return matches(news->subject, &(Verdict){ news->health, news->text }, match) ||
               (news->is_of_unit &&
                application_matches(applications_find(applications, news->subject), match));
}

static void select_news(Overview *overview, const Live *live, const char *match) {
        const News *news;

        for (size_t i = 0; (news = live_news(live, i)); i++)
                if (overview_matches_news(&live->applications, news, match))
                        overview->news[overview->n_news++] = news;
}

/* Call this before the filter drops machines. */
static void find_alarm(Overview *overview, const Live *live) {
        const Event *retained = picture_next(&live->picture, PICTURE_RETAINED, NULL);
        const OverviewMachine *unhealthy = NULL;
        Diag *alarm = &overview->alarm;
        char since[NEWS_TIME_BYTES];
        size_t n_unhealthy = 0;

        FOREACH_IN_ARRAY (const OverviewMachine, machine, overview->machines, overview->n_machines)
                if (machine->verdict.why) {
                        unhealthy = machine;
                        n_unhealthy++;
                }

        if (live_is_stale(live))
                diag_set(alarm, 0, "Out of date since %s, trying again: %s",
                         news_time(live->feed.heard_ms, since),
                         live->is_silent ? "fleetd is silent" : live->feed.trouble.message);
        else if (live->feed.is_store_full)
                diag_set(
                        alarm, 0,
                        "The store is full, so nothing is placed or reported. See: fleetctl doctor");
        else if (retained)
                diag_set(alarm, 0,
                         "Too many machines vanished at once, so the units of %" PRIu64
                         " stay there. See: fleetctl evict --help",
                         retained->n_machines);
        else if (!live->feed.is_limited && !picture_next(&live->picture, PICTURE_LEADER, NULL))
                diag_set(alarm, 0, "No machine leads, so no unit is placed. See: fleetctl doctor");
        else if (n_unhealthy > 1)
                diag_set(alarm, 0, "%zu machines are unhealthy. See: fleetctl doctor", n_unhealthy);
        else if (unhealthy)
                diag_set(alarm, 0, "%s is unhealthy: %s. See: fleetctl doctor", unhealthy->name,
                         unhealthy->verdict.why);
        else
                find_backup_alarm(live, alarm);
}

/* --- groups --- */

/* Splits a unit's name. A name that cannot be split is treated as a prefix without a suffix. */
static UnitNameParts parts_of(const char *name) {
        UnitNameParts parts;

        if (unit_name_split(name, &parts) < 0)
                parts = (UnitNameParts){ .prefix = name,
                                         .suffix = "",
                                         .prefix_bytes = strlen(name) };
        return parts;
}

/* Rows compare equal if they belong to the same group, such as the instances of one template. */
static int compare_templates(const void *first, const void *second) {
        const UnitNameParts a = parts_of(((const OverviewUnit *)first)->name);
        const UnitNameParts b = parts_of(((const OverviewUnit *)second)->name);

        if (a.prefix_bytes != b.prefix_bytes)
                return a.prefix_bytes < b.prefix_bytes ? -1 : 1;
        return memcmp(a.prefix, b.prefix, a.prefix_bytes)
                       ?: strcmp(a.suffix, b.suffix) ?: !a.instance - !b.instance;
}

/* Returns the latest change of content that was seen among these units; a zeroed one if none was. */
static const PictureUpdate *latest_update(const Picture *picture, const OverviewUnit *units,
                                          size_t n) {
        static const PictureUpdate none;
        const PictureUpdate *latest = &none;

        for (size_t i = 0; i < n; i++) {
                const Event *request = picture_find(picture, PICTURE_UNITS, units[i].name, NULL);

                if (request && picture_update(request)->revision > latest->revision)
                        latest = picture_update(request);
        }
        return latest;
}

/* Has a rollout yet to reach this copy? Only contents decide, since a restart or a move, too, makes a
 * state lag behind its request. */
static bool is_outdated(const Picture *picture, const OverviewUnit *unit,
                        const PictureUpdate *latest, const StrList *awaited) {
        const Event *request = picture_find(picture, PICTURE_UNITS, unit->name, NULL);
        const Event *state = unit->state;

        if (!request || !request->hash || (state && state->is_differing))
                return false;
        if (state && state->content && !streq(state->content, request->hash))
                return true;
        return awaited ? !strlist_has_sorted(awaited, request->hash)
                       : streq(request->hash, latest->former);
}

/* The release at which an update has stopped says more than the changes that happened to be seen. */
static void group_count_versions(OverviewGroup *group, const Picture *picture, OverviewUnit *units,
                                 size_t n) {
        const PictureUpdate *latest = latest_update(picture, units, n);
        const Application *application = group->application;
        const StrList *awaited = application && application->awaited.n_items > 0
                                         ? &application->awaited
                                         : NULL;

        group->is_reverting = latest->is_revert && !awaited;
        for (size_t i = 0; i < n; i++) {
                const bool lags = is_outdated(picture, &units[i], latest, awaited);

                units[i].version = lags == group->is_reverting ? COPY_NEW : COPY_OLD;
                group->n_outdated += lags;
                group->n_updated += units[i].version == COPY_NEW;
        }
        for (size_t i = 0; i < n && (group->n_outdated == 0 || n == 1); i++)
                units[i].version = COPY_ALIKE;
}

const char *copy_version_to_string(CopyVersion version) {
        static const char *const words[] = {
                [COPY_OLD] = "old version", [COPY_NEW] = "new version"
        };

        return words[version];
}

/* Copies can have different versions for good, as after a rollback of one instance. */
const char *overview_rollout_word(const OverviewGroup *group) {
        const Application *application = group->application;

        if (application && !application_is_under_way(application) &&
            group->units[0]->verdict.health >= GROUP_ACTIVE)
                return "mixed";
        return group->is_reverting ? "reverting" : "updating";
}

static void group_count(OverviewGroup *group, const Picture *picture, const OverviewUnit *unit) {
        group->n_all++;
        if (unit->state)
                service_count(&group->count, unit->state->active,
                              verdict_health(picture, unit->state).health);
        group->counts[unit->verdict.health]++;
        group->n_restarts += unit->n_restarts;
        group->use.memory_mib += unit->use.memory_mib;
        group->use.cpu_permille += unit->use.cpu_permille;
        group->use.has_cpu |= unit->use.has_cpu;
}

static void group_add(Overview *overview, const Live *live, OverviewUnit *units, size_t n) {
        const Picture *picture = &live->picture;
        const UnitNameParts parts = parts_of(units->name);
        const bool shows_suffix = *parts.suffix && !streq(parts.suffix, "service");
        OverviewGroup *group = &overview->groups[overview->n_groups++];

        for (size_t i = 0; i < n; i++) {
                units[i].group = overview->n_groups - 1;
                group_count(group, picture, &units[i]);
                if (units[i].data &&
                    (!group->data || has_worse_backup(live, units[i].data, group->data)))
                        group->data = units[i].data;
        }
        group->units = overview->members + (units - overview->units);
        group->name = xstrdup(service_name(units->name).text);
        group->label = xformat("%.*s%s%s%s %zu/%zu", (int)parts.prefix_bytes, parts.prefix,
                               parts.instance ? "@*" : "", shows_suffix ? "." : "",
                               shows_suffix ? parts.suffix : "", (size_t)group->count.n_healthy,
                               group->n_all);
        group->application = applications_find(&live->applications, units->name);
        group_count_versions(group, picture, units, n);
}

/* Make a group for each template and each other unit, from all rows. This reorders the rows. */
static void groups_make(Overview *overview, const Live *live) {
        OverviewUnit *units = overview->units;

        overview->groups = xcalloc(overview->n_units, sizeof(OverviewGroup));
        overview->members = xcalloc(overview->n_units, sizeof(const OverviewUnit *));
        ARRAY_SORT(units, overview->n_units, compare_templates);
        for (size_t begin = 0, end = 0; begin < overview->n_units; begin = end) {
                while (end < overview->n_units &&
                       compare_templates(&units[begin], &units[end]) == 0)
                        end++;
                group_add(overview, live, &units[begin], end - begin);
        }
}

/* A group ranks as unsettled, or worse, during a whole rollout, even between two of its steps. */
static HealthGroup group_rank(const OverviewGroup *group) {
        const HealthGroup worst = group->units[0]->verdict.health;

        return group->n_outdated > 0 && worst > GROUP_UNSETTLED ? GROUP_UNSETTLED : worst;
}

static int compare_groups(const void *first, const void *second) {
        const OverviewGroup *a = first, *b = second;

        if (a->application_rank != b->application_rank)
                return a->application_rank < b->application_rank ? -1 : 1;
        if (!streq(set_of(a), set_of(b)))
                return !*set_of(a) - !*set_of(b) ?: strverscmp(set_of(a), set_of(b));
        if (group_rank(a) != group_rank(b))
                return group_rank(a) < group_rank(b) ? -1 : 1;
        return strverscmp(a->name, b->name);
}

/* Sorts twice. After the first sort, each application begins with its worst group, whose rank all of
 * its groups then get. */
static void groups_sort(OverviewGroup *groups, size_t n_groups) {
        HealthGroup rank = GROUP_ACTIVE;

        ARRAY_SORT(groups, n_groups, compare_groups);
        for (size_t i = 0; i < n_groups; i++) {
                const Application *application = groups[i].application;

                if (i == 0 || !streq(set_of(&groups[i]), set_of(&groups[i - 1])))
                        rank = MIN(group_rank(&groups[i]),
                                   application ? application_verdict(application).health
                                               : GROUP_ACTIVE);
                groups[i].application_rank = rank;
        }
        ARRAY_SORT(groups, n_groups, compare_groups);
}

/* Gives each group its rows (already selected and sorted), drops empty groups, and sorts the rest. */
static void groups_select(Overview *overview) {
        OverviewGroup *groups = overview->groups;
        size_t n_kept = 0;

        for (size_t i = 0; i < overview->n_units; i++) {
                OverviewGroup *group = &groups[overview->units[i].group];

                group->units[group->n_units++] = &overview->units[i];
        }

        for (size_t i = 0; i < overview->n_groups; i++)
                if (groups[i].n_units > 0) {
                        groups[n_kept++] = groups[i];
                } else {
                        free(groups[i].name);
                        free(groups[i].label);
                }
        overview->n_groups = n_kept;
        groups_sort(groups, n_kept);
}

/* --- the overview --- */

void overview_make(const Live *live, const char *match, Overview *ret_overview) {
        const HashMap *parts = live->picture.parts;
        const size_t n_rows = parts[PICTURE_STATES].n_nodes + parts[PICTURE_UNITS].n_nodes;

        *ret_overview = (Overview){ 0 };
        if (live->feed.state == FEED_STARTING)
                return;
        ret_overview->units = xcalloc(n_rows, sizeof(OverviewUnit));
        ret_overview->machines = xcalloc(parts[PICTURE_MACHINES].n_nodes, sizeof(OverviewMachine));

        add_units(ret_overview, live);
        add_machines(ret_overview, &live->picture, &live->meter);
        find_alarm(ret_overview, live);
        groups_make(ret_overview, live);
        select_units(ret_overview, match);
        select_machines(ret_overview, match);
        select_news(ret_overview, live, match);
        ret_overview->is_stale = live_is_stale(live);
        groups_select(ret_overview);
}
