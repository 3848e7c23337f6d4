/* SPDX-License-Identifier: Apache-2.0 */

/* An event describes the current state. Compared with the picture before it, it says what has changed,
 * and often why. */

#include "fleetctl/live/news.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <time.h>

#include "fleetctl/alloc/alloc.h"

void news_done(News *news) {
        free(news->subject);
        free(news->text);
        *news = (News){ 0 };
}

__attribute__((format(printf, 3, 4))) static void set_text(News *news, HealthGroup health,
                                                           const char *format, ...) {
        va_list arguments;

        va_start(arguments, format);
        news->text = xvformat(format, arguments);
        va_end(arguments);
        news->health = health;
}

static const char *request_words(const Picture *picture, const Event *event) {
        const Event *before = picture_find(picture, PICTURE_UNITS, event->unit, NULL);

        if (before && !streq_optional(before->hash, event->hash))
                return "given new content";
        if (streq(event->desired, "launched"))
                return event->is_restart ? "asked to restart" : "asked to start";
        if (streq(event->desired, "loaded"))
                return before && streq(before->desired, "launched") ? "asked to stop"
                                                                    : "asked to load";
        return before && !streq(before->desired, "inactive") ? "asked to unload" : "submitted";
}

static const char *why_moved_from(const Picture *picture, const char *machine, const Event *event) {
        const Event *state = picture_find(picture, PICTURE_STATES, event->unit, machine);
        const Event *known = picture_find(picture, PICTURE_MACHINES, NULL, machine);
        const Event *request = picture_find(picture, PICTURE_UNITS, event->unit, NULL);

        if (!picture_has_machine(picture, machine))
                return "is gone";
        if (picture_find(picture, PICTURE_DRAINS, NULL, machine))
                return "is drained";
        if (known->kind == EVENT_LEAVING)
                return "is leaving";
        if (event->is_ordered && state && request &&
            state->generation < picture_update(request)->generation)
                return "has the old version";
        if (event->is_ordered)
                return state && verdict_of_state(picture, state).health == GROUP_FAILING
                               ? "could not run it"
                               : "had more than its share";
        return known->why ? "is unhealthy" : "no longer fits";
}

static void describe_placement(const Picture *picture, const Event *event, News *news) {
        static const Event none;
        const Event *before = picture_find(picture, PICTURE_PLACEMENTS, event->unit, NULL) ?: &none;
        const char *name = event->machine ? picture_machine_name(picture, event->machine) : NULL;

        if (streq_optional(before->machine, event->machine) &&
            streq_optional(before->why, event->why))
                return;
        if (!name && event->why)
                set_text(news, GROUP_FAILING, "no machine fits: %s", event->why);
        else if (event->why)
                set_text(news, GROUP_FAILING, "stranded on %s: %s", name, event->why);
        else if (name && before->machine && !streq(before->machine, event->machine))
                set_text(news, GROUP_UNSETTLED, "moved to %s: %s %s", name,
                         picture_machine_name(picture, before->machine),
                         why_moved_from(picture, before->machine, event));
        else if (name)
                set_text(news, GROUP_INACTIVE, "placed on %s%s", name,
                         before->why ? ", which fits now" : "");
}

static void describe_state(const Picture *picture, const Event *event, News *news) {
        const Event *before = picture_find(picture, PICTURE_STATES, event->unit, event->machine);
        Verdict now = verdict_of_state(picture, event);

        if (before && before->generation == event->generation) {
                Verdict was = verdict_of_state(picture, before);

                if (streq(was.word, now.word) && streq_optional(was.why, now.why))
                        return;
        }
        set_text(news, now.health, "%s on %s%s%s", now.word,
                 picture_machine_name(picture, event->machine), now.why ? ": " : "",
                 now.why ? now.why : "");
}

static void describe_machine(const Picture *picture, const Event *event, News *news) {
        const Event *before = picture_find(picture, PICTURE_MACHINES, NULL, event->machine);
        const bool is_same_kind = before && before->kind == event->kind;

        if (is_same_kind && (!picture_has_machine(picture, event->machine) ||
                             streq_optional(before->why, event->why)))
                return;
        if (event->why && (is_same_kind || event->kind == EVENT_MEMBER))
                set_text(news, GROUP_FAILING, "is unhealthy: %s", event->why);
        else if (is_same_kind)
                set_text(news, GROUP_ACTIVE, "is healthy again");
        else if (event->kind == EVENT_MEMBER)
                set_text(news, GROUP_ACTIVE, before ? "is back" : "has joined");
        else if (event->kind == EVENT_LEAVING)
                set_text(news, GROUP_UNSETTLED, "is leaving, and hands over its units");
        else if (event->kind == EVENT_EVICTED)
                set_text(news, GROUP_UNSETTLED, "was evicted, so its units move");
        else if (before && before->kind == EVENT_LEAVING)
                set_text(news, GROUP_INACTIVE, "has left");
        else
                set_text(news, GROUP_FAILING, "is lost");
}

static void describe_operation(const Picture *picture, const Event *event, News *news) {
        if (event->kind == EVENT_UNDRAINED)
                set_text(news, GROUP_ACTIVE, "takes units again");
        else if (event->kind != EVENT_DRAINED ||
                 !picture_find(picture, PICTURE_DRAINS, NULL, event->machine))
                set_text(news, GROUP_UNSETTLED, "%s%s%s",
                         event->kind == EVENT_DRAINED ? "is drained" : "is asked to reboot",
                         event->by ? " by " : "", event->by ?: "");
}

static void describe(const Picture *picture, const Event *event, News *news) {
        switch (event->kind) {
        case EVENT_REQUESTED:
                set_text(news, GROUP_INACTIVE, "%s%s%s", request_words(picture, event),
                         event->by ? " by " : "", event->by ?: "");
                return;
        case EVENT_DESTROYED:
                set_text(news, GROUP_INACTIVE, "destroyed");
                return;
        case EVENT_PLACED:
        case EVENT_UNPLACED:
                describe_placement(picture, event, news);
                return;
        case EVENT_STATE:
                describe_state(picture, event, news);
                return;
        case EVENT_REMOVED:
                /* Say nothing if the machine is lost: its units may still be running. */
                if (picture_has_machine(picture, event->machine))
                        set_text(news, GROUP_INACTIVE, "removed from %s",
                                 picture_machine_name(picture, event->machine));
                return;
        case EVENT_MEMBER:
        case EVENT_LEAVING:
        case EVENT_GONE:
        case EVENT_EVICTED:
                describe_machine(picture, event, news);
                return;
        case EVENT_DRAINED:
        case EVENT_UNDRAINED:
        case EVENT_REBOOTING:
                describe_operation(picture, event, news);
                return;
        case EVENT_LEADER:
                if (event->machine)
                        set_text(news, GROUP_INACTIVE, "leads the cluster");
                else
                        set_text(news, GROUP_UNSETTLED, "has no leader");
                return;
        case EVENT_RETAINED:
                if (event->n_machines == 0)
                        set_text(news, GROUP_ACTIVE, "moves the units of lost machines again");
                else
                        set_text(news, GROUP_FAILING,
                                 "has lost too many machines at once: the units of %" PRIu64
                                 " stay where they are",
                                 event->n_machines);
                return;
        default:
                return;
        }
}

static const char *subject_of(const Picture *picture, const Event *event) {
        if (event->unit)
                return event->unit;
        if (event->hostname)
                return event->hostname;
        return event->machine ? picture_machine_name(picture, event->machine) : "cluster";
}

void news_make(const Picture *picture, const Event *event, News *ret_news) {
        *ret_news = (News){ 0 };
        if (!event->is_listed)
                describe(picture, event, ret_news);
        if (!ret_news->text)
                return;

        ret_news->revision = event->revision;
        ret_news->at_ms = event->at_ms;
        ret_news->is_of_unit = event->unit;
        ret_news->subject = xstrdup(subject_of(picture, event));
}

const char *news_time(uint64_t at_ms, char ret_text[static NEWS_TIME_BYTES]) {
        time_t at = (time_t)(at_ms / 1000);
        struct tm local;

        if (at == 0 || !localtime_r(&at, &local) ||
            strftime(ret_text, NEWS_TIME_BYTES, "%b %d %T", &local) == 0)
                memcpy(ret_text, "-", sizeof("-"));
        return ret_text;
}
