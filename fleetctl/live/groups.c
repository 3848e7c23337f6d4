/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/live/groups.h"

#include "fleetctl/alloc/alloc.h"
#include "lib/unit/unit-name.h"

/* A name without a dot is all prefix. */
static UnitNameParts parts_of(const char *name) {
        UnitNameParts parts;

        if (unit_name_split(name, &parts) < 0)
                parts = (UnitNameParts){ .prefix = name,
                                         .suffix = "",
                                         .prefix_bytes = strlen(name) };
        return parts;
}

/* The rows of a group are equal. */
static int compare_templates(const void *first, const void *second) {
        const UnitNameParts a = parts_of(((const OverviewUnit *)first)->name);
        const UnitNameParts b = parts_of(((const OverviewUnit *)second)->name);

        if (a.prefix_bytes != b.prefix_bytes)
                return a.prefix_bytes < b.prefix_bytes ? -1 : 1;
        return memcmp(a.prefix, b.prefix, a.prefix_bytes)
                       ?: strcmp(a.suffix, b.suffix) ?: !a.instance - !b.instance;
}

/* The content that the latest update of one of these units has replaced, or "". */
static const char *former_content(const Picture *picture, const OverviewUnit *units, size_t n) {
        static const PictureUpdate none;
        const PictureUpdate *latest = &none;

        for (size_t i = 0; i < n; i++) {
                const Event *request = picture_find(picture, PICTURE_UNITS, units[i].name, NULL);

                if (request && picture_update(request)->revision > latest->revision)
                        latest = picture_update(request);
        }
        return latest->former;
}

/* The machines that the rollout of a global unit has not reached answer an earlier request. */
static bool is_outdated(const Picture *picture, const OverviewUnit *unit, const char *former) {
        const Event *request = picture_find(picture, PICTURE_UNITS, unit->name, NULL);
        const Event *state = unit->machine ? picture_find(picture, PICTURE_STATES, unit->name,
                                                          unit->machine)
                                           : NULL;

        if (!request)
                return false;
        if (*former && streq_optional(request->hash, former))
                return true;
        if (!state || !streq(request->desired, "launched"))
                return false;
        return state->generation <
               (unit->is_global ? request->generation : picture_update(request)->generation);
}

static void group_count(OverviewGroup *group, const Picture *picture, const OverviewUnit *unit) {
        const Verdict *verdict = &unit->verdict;
        const Event *state;

        group->n_all++;
        if (unit->machine &&
            (state = picture_find(picture, PICTURE_STATES, unit->name, unit->machine)))
                service_count(&group->count, state->active, verdict_health(picture, state).health);
        group->counts[verdict->health]++;
        group->n_restarts += unit->n_restarts;
        group->use.memory_mib += unit->use.memory_mib;
        group->use.cpu_permille += unit->use.cpu_permille;
        group->use.has_cpu |= unit->use.has_cpu;
}

static void group_add(Overview *overview, const Picture *picture, OverviewUnit *units, size_t n) {
        const char *former = former_content(picture, units, n);
        const UnitNameParts parts = parts_of(units->name);
        const bool shows_suffix = *parts.suffix && !streq(parts.suffix, "service");
        OverviewGroup *group = &overview->groups[overview->n_groups++];

        for (size_t i = 0; i < n; i++) {
                units[i].group = overview->n_groups - 1;
                group_count(group, picture, &units[i]);
                group->n_outdated += is_outdated(picture, &units[i], former);
        }
        group->name = xstrdup(service_name(units->name).text);
        group->label = xformat("%.*s%s%s %zu/%zu", (int)parts.prefix_bytes, parts.prefix,
                               shows_suffix ? "." : "", shows_suffix ? parts.suffix : "",
                               (size_t)group->count.n_healthy, group->n_all);
}

void groups_make(Overview *overview, const Picture *picture) {
        OverviewUnit *units = overview->units;

        overview->groups = xcalloc(overview->n_units + 1, sizeof(OverviewGroup));
        qsort(units, overview->n_units, sizeof(*units), compare_templates);
        for (size_t begin = 0, end = 0; begin < overview->n_units; begin = end) {
                while (end < overview->n_units &&
                       compare_templates(&units[begin], &units[end]) == 0)
                        end++;
                group_add(overview, picture, &units[begin], end - begin);
        }
}

/* A group stays among the unsettled ones for the whole of a rollout, also between two steps. */
static HealthGroup group_rank(const OverviewGroup *group) {
        const HealthGroup worst = group->units[0]->verdict.health;

        return group->n_outdated > 0 && worst > GROUP_UNSETTLED ? GROUP_UNSETTLED : worst;
}

static int compare_groups(const void *first, const void *second) {
        const OverviewGroup *a = first, *b = second;

        if (group_rank(a) != group_rank(b))
                return group_rank(a) < group_rank(b) ? -1 : 1;
        return strverscmp(a->name, b->name);
}

void groups_select(Overview *overview) {
        OverviewGroup *groups = overview->groups;
        size_t n_kept = 0, n_given = 0;

        overview->members = xcalloc(overview->n_units + 1, sizeof(const OverviewUnit *));
        for (size_t i = 0; i < overview->n_units; i++)
                groups[overview->units[i].group].n_units++;
        for (size_t i = 0; i < overview->n_groups; i++) {
                groups[i].units = overview->members + n_given;
                n_given += groups[i].n_units;
                groups[i].n_units = 0;
        }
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
        qsort(groups, n_kept, sizeof(*groups), compare_groups);
}
