/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/ui/timeline.h"

#include "fleetctl/alloc/alloc.h"

/* The part of units' names that matches, as they spell it. NULL if there is none; "" if they differ. */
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

void timeline_narrow(const Picture *picture, const char *match, StrList *units, StrList *machines) {
        _cleanup_(freep) char *glob = NULL;
        const char *part;

        /* The name of a group, such as "active", means its state. */
        for (HealthGroup health = 0; health < _GROUP_MAX; health++)
                if (streq(health_group_to_string(health), match))
                        return;
        if (!*match || strpbrk(match, "*?[\\"))
                return;

        part = find_in_units(picture, match);
        find_machines(picture, match, machines);
        if (machines->n_items > 0) {
                if (part || machines->n_items > HISTORY_QUERY_VALUES_MAX)
                        strlist_done(machines);
                return;
        }
        if (!part || !*part)
                return;
        glob = xformat("*%.*s*", (int)strlen(match), part);
        xstrlist_add(units, glob);
}

const char *timeline_row(const Event *event, const News *news) {
        switch (event->kind) {
        case EVENT_GAP:
                return "gap";
        case EVENT_REQUESTED:
        case EVENT_DESTROYED:
        case EVENT_DRAINED:
        case EVENT_UNDRAINED:
        case EVENT_REBOOTING:
                return "requests";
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
