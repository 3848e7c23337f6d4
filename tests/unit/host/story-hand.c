/* SPDX-License-Identifier: Apache-2.0 */

/* The requests of a story. They follow one another as host.h allows: any number may wait, and a
 * unit is unloaded only after it was stopped. */

#include <check.h>

#include "tests/unit/host/story.h"

static const StoryText texts[] = {
        { "sleep 1", "[Service]\nExecStart=/bin/sleep 1\n" },
        { "sleep 2", "[Service]\nExecStart=/bin/sleep 2\n" },
        { "installed", "[Service]\nExecStart=/bin/sleep 3\n\n[Install]\nWantedBy=a.target\n",
          .has_install = true },
        { "oneshot", "[Service]\nExecStart=/bin/true\n\n[X-Fake]\nOneshot=yes\n" },
        { "failing", "[Service]\nExecStart=/bin/false\n\n[X-Fake]\nFail=yes\n",
          .is_failing = true },
        { "hanging", "[Service]\nExecStart=/bin/cat\n\n[X-Fake]\nHang=yes\n", .is_failing = true },
        { "bad", "[X-Fake]\nBad=yes\n", .is_unloadable = true },
        { "not linked", "[Service]\n\n[X-Fake]\nRefuseLink=yes\n", .is_unloadable = true },
        { "not enabled", "[Service]\n\n[Install]\nAlias=x.socket\n\n[X-Fake]\nRefuseEnable=yes\n" },
};

enum { GOOD_TEXTS = 3 };

const char *story_verb_to_string(StoryVerb verb) {
        static const char *const names[_STORY_VERB_MAX] = {
                [STORY_LOAD] = "load", [STORY_START] = "start",   [STORY_RESTART] = "restart",
                [STORY_STOP] = "stop", [STORY_UNLOAD] = "unload",
        };

        return names[verb];
}

const StoryText *story_good_text(const StoryUnit *unit) {
        const StoryText *text = &texts[story_draw(unit->story, GOOD_TEXTS)];

        return text == unit->text ? &texts[(text - texts + 1) % GOOD_TEXTS] : text;
}

/* The request after this one begins only now. One that was cancelled may have waited behind it. */
static void mark_next(StoryUnit *unit, const StoryAsk *ended) {
        StoryAsk *next = NULL;

        for (size_t i = 0; i < STORY_ASKS_MAX; i++)
                if (unit->asks[i].unit && (!next || unit->asks[i].number < next->number))
                        next = &unit->asks[i];
        if (next && ended->number < next->number)
                next->before.unit = story_mark(unit).unit;
}

static void on_done(HostRequest *request, int status, const char *why) {
        StoryAsk *ask = container_of(request, StoryAsk, request);
        StoryUnit *unit = ask->unit;

        story_tell(unit->story, "    %s %s: %d %s", story_verb_to_string(ask->verb), unit->name,
                   status, why ? why : "");
        if (unit->story->is_inside_call || request->host)
                story_break(unit->story, "%s: the callback runs too early", unit->name);
        unit->is_stopped = ask->verb == STORY_STOP && status == 0 && unit->n_asks == 1;
        story_check_end(ask, status, why);
        ask->unit = NULL;
        unit->n_asks--;
        mark_next(unit, ask);
}

static StoryAsk *free_ask(StoryUnit *unit) {
        for (size_t i = 0; i < STORY_ASKS_MAX; i++)
                if (!unit->asks[i].unit)
                        return &unit->asks[i];
        return NULL;
}

static int submit(StoryAsk *ask) {
        Host *host = ask->unit->story->host;
        const char *name = ask->unit->name;

        switch (ask->verb) {
        case STORY_LOAD:
                return host_load(host, &ask->request, name, ask->text->text,
                                 strlen(ask->text->text), on_done);
        case STORY_START:
                return host_unit_start(host, &ask->request, name, on_done);
        case STORY_RESTART:
                return host_unit_restart(host, &ask->request, name, on_done);
        case STORY_STOP:
                return host_unit_stop(host, &ask->request, name, on_done);
        default:
                return host_unload(host, &ask->request, name, on_done);
        }
}

void story_ask(StoryUnit *unit, StoryVerb verb, const StoryText *text) {
        Story *story = unit->story;
        StoryAsk *ask = free_ask(unit);

        if (!ask)
                return;
        *ask = (StoryAsk){ .unit = unit,
                           .verb = verb,
                           .text = text,
                           .number = ++story->n_requests,
                           .before = story_mark(unit) };
        if (text)
                unit->text = text;
        unit->is_stopped = false;
        unit->n_asks++;
        story_tell(story, "%s %s%s%s", story_verb_to_string(verb), unit->name, text ? ": " : "",
                   text ? text->name : "");
        story->is_inside_call = true;
        ck_assert_int_eq(submit(ask), 0);
        story->is_inside_call = false;
}

static void cancel_one(StoryUnit *unit) {
        StoryAsk *ask = &unit->asks[story_draw(unit->story, STORY_ASKS_MAX)];

        if (!ask->unit)
                return;
        story_tell(unit->story, "cancel the %s of %s", story_verb_to_string(ask->verb), unit->name);
        ask->is_cancelled = true;
        unit->story->is_inside_call = true;
        host_cancel(&ask->request);
        unit->story->is_inside_call = false;
}

void story_hand_act(Story *story) {
        StoryUnit *unit = &story->units[story_draw(story, STORY_UNITS)];
        unsigned kind = story_draw(story, 20);

        /* A caller waits until the host is ready, but may learn too late that it is not. */
        if (!host_is_ready(story->host) && story_draw(story, 20) > 0)
                return;
        if (unit->is_stopped && unit->n_asks == 0 && kind < 10)
                story_ask(unit, STORY_UNLOAD, NULL);
        else if (kind < 7)
                story_ask(unit, STORY_LOAD, &texts[story_draw(story, ELEMENTSOF(texts))]);
        else if (kind < 11)
                story_ask(unit, STORY_START, NULL);
        else if (kind < 14)
                story_ask(unit, STORY_RESTART, NULL);
        else if (kind < 18)
                story_ask(unit, STORY_STOP, NULL);
        else
                cancel_one(unit);
}
