/* SPDX-License-Identifier: Apache-2.0 */

/* From events to what people see: the feed, news, and the overview. */

#include <errno.h>
#include <stdio.h>

#include "fleetctl/live/live.h"
#include "fleetctl/ui/data.h"
#include "tests/unit/fault.h"

/* A copy that owns its strings, by way of its JSON. */
static Event received(Event event) {
        _cleanup_(buf_done) Buf json = buf_make(4096);

        event.revision = event.revision ?: 1;
        ck_assert_int_eq(event_encode(&event, &json), 0);
        ck_assert_int_eq(event_decode(json.data, json.n_bytes, &event, NULL), 0);
        return event;
}

static void happen(Live *live, Event event) {
        _cleanup_(event_done) Event copy = received(event);

        ck_assert_int_eq(live->feed.on_event(&live->feed, &copy), 0);
}

/* Two machines, of which the first leads. */
static Live cluster(void) {
        Live live;

        live_init(&live, NULL);
        live.feed.state = FEED_CURRENT;
        happen(&live,
               (Event){ EVENT_MEMBER, .is_listed = true, .machine = "1", .hostname = "ash" });
        happen(&live,
               (Event){ EVENT_MEMBER, .is_listed = true, .machine = "2", .hostname = "elm" });
        happen(&live, (Event){ EVENT_LEADER, .is_listed = true, .machine = "1" });
        return live;
}

static Event state(const char *machine, const char *active, const char *sub) {
        return (Event){ EVENT_STATE,        .generation = 2,  .unit = "a",
                        .machine = machine, .active = active, .sub = sub };
}

static const struct {
        Event event;
        const char *news, *word; /* the word of the first unit afterwards */
} life[] = {
        { { EVENT_REQUESTED, .unit = "a", .desired = "inactive", .hash = "g" },
          "submitted",
          "inactive" },
        { { EVENT_REQUESTED, .generation = 2, .unit = "a", .desired = "launched", .by = "anna",
            .hash = "g" },
          "asked to start by anna",
          "pending" },
        { { EVENT_UNPLACED, .unit = "a", .why = "full" }, "no machine fits: full", "unplaced" },
        { { EVENT_PLACED, .unit = "a", .machine = "2" },
          "placed on elm, which fits now",
          "pending" },
        { { EVENT_PLACED, .unit = "a", .machine = "2" }, NULL, "pending" },
        { { EVENT_STATE, .generation = 2, .unit = "a", .machine = "2", .active = "active",
            .sub = "running" },
          "running on elm",
          "running" },
        { { EVENT_STATE, .generation = 2, .unit = "a", .machine = "2", .active = "active",
            .sub = "running" },
          NULL,
          "running" },
        { { EVENT_GONE, .machine = "2" }, "is lost", "running" },
        { { EVENT_REMOVED, .unit = "a", .machine = "2" }, NULL, "stranded" },
        { { EVENT_PLACED, .unit = "a", .machine = "1" }, "moved to ash: elm is gone", "pending" },
        { { EVENT_STATE, .generation = 2, .unit = "a", .machine = "1", .active = "activating",
            .sub = "auto-restart" },
          "restarting on ash: it has ended, and systemd will start it again",
          "restarting" },
        { { EVENT_STATE, .generation = 2, .unit = "a", .machine = "1", .active = "inactive",
            .sub = "dead" },
          "ended on ash: it ended by itself, or somebody stopped it there",
          "ended" },
        { { EVENT_FINISHED, .generation = 2, .unit = "a", .machine = "1" }, NULL, "finished" },
        { { EVENT_REQUESTED, .generation = 3, .keeps = 2, .unit = "a", .desired = "launched",
            .hash = "h" },
          "given new content",
          "pending" },
        { { EVENT_PLACED, .is_ordered = true, .unit = "a", .machine = "2" },
          "moved to elm: ash has the old version",
          "stranded" },
        { { EVENT_PLACED, .unit = "a", .machine = "1" }, "moved to ash: elm is gone", "pending" },
        { { EVENT_STATE, .generation = 3, .unit = "a", .machine = "1", .active = "inactive",
            .sub = "dead" },
          "finished on ash",
          "finished" },
        { { EVENT_REQUESTED, .unit = "a", .desired = "loaded", .hash = "h" },
          "asked to stop",
          "stopped" },
        { { EVENT_MEMBER, .machine = "2", .hostname = "oak" }, "is back", "stopped" },
        { { EVENT_LEAVING, .machine = "1", .hostname = "ash" },
          "is leaving, and hands over its units",
          "stopped" },
        { { EVENT_PLACED, .unit = "a", .machine = "2" },
          "moved to oak: ash is leaving",
          "pending" },
        { { EVENT_DESTROYED, .unit = "a" }, "destroyed", "stopped" },
        { { EVENT_REMOVED, .unit = "a", .machine = "1" }, "removed from ash", NULL },
        { { EVENT_GONE, .machine = "1" }, "has left", NULL },
};

START_TEST(test_news_and_verdicts_of_a_life) {
        _cleanup_(live_done) Live live = cluster();

        for (size_t i = 0; i < ELEMENTSOF(life); i++) {
                _cleanup_(overview_done) Overview overview = { 0 };
                size_t n_before = live.n_news;

                happen(&live, life[i].event);
                ck_assert_pstr_eq(live.n_news > n_before ? live_news(&live, 0)->text : NULL,
                                  life[i].news);
                overview_make(&live, "", &overview);
                ck_assert_pstr_eq(overview.units[0].verdict.word, life[i].word);
        }
}
END_TEST

START_TEST(test_an_unhealthy_machine_raises_the_alarm) {
        static const struct {
                Event event;
                const char *news, *word, *alarm;
        } steps[] = {
                { { EVENT_MEMBER, .machine = "2", .hostname = "elm", .why = "it is full" },
                  "is unhealthy: it is full",
                  "unhealthy",
                  "elm is unhealthy: it is full. See: fleetctl doctor" },
                { { EVENT_MEMBER, .machine = "1", .hostname = "ash", .why = "it hangs" },
                  "is unhealthy: it hangs",
                  "unhealthy",
                  "2 machines are unhealthy. See: fleetctl doctor" },
                { { EVENT_MEMBER, .machine = "1", .hostname = "ash" },
                  "is healthy again",
                  "unhealthy",
                  "elm is unhealthy: it is full. See: fleetctl doctor" },
                { { EVENT_GONE, .machine = "2" }, "is lost", "lost", "" },
        };
        _cleanup_(live_done) Live live = cluster();

        for (size_t i = 0; i < ELEMENTSOF(steps); i++) {
                _cleanup_(overview_done) Overview overview = { 0 };

                happen(&live, steps[i].event);
                ck_assert_str_eq(live_news(&live, 0)->text, steps[i].news);
                overview_make(&live, "", &overview);
                ck_assert_str_eq(overview.machines[0].verdict.word, steps[i].word);
                ck_assert_str_eq(overview.alarm.message, steps[i].alarm);
        }
}
END_TEST

/* Units u1 and so on, of which the last has failed on the second machine. */
static Live crowded(unsigned n_units) {
        Live live = cluster();

        for (unsigned i = 1; i <= n_units; i++) {
                Event event = i < n_units ? state("1", "active", "running")
                                          : state("2", "failed", "failed");
                char name[16];

                (void)snprintf(name, sizeof(name), "u%u", i);
                event.unit = name;
                happen(&live, event);
        }
        return live;
}

START_TEST(test_a_crowded_page_keeps_its_failures) {
        _cleanup_(live_done) Live live = crowded(DATA_UNITS_MAX + 1000);
        _cleanup_(buf_done) Buf json = buf_make(SIZE_MAX / 2);

        ck_assert_int_eq(data_append_overview(&json, &live, ""), 0);
        ck_assert(strstr(json.data, "\"name\":\"u4000\"") &&
                  strstr(json.data, "\"name\":\"u2999\""));
        ck_assert(!strstr(json.data, "\"name\":\"u3000\""));
        ck_assert_str_eq(live_news(&live, LIVE_NEWS_MAX - 1)->subject, "u3701");
        ck_assert_ptr_null(live_news(&live, LIVE_NEWS_MAX));
}
END_TEST

/* The replies of a daemon: one breaks off within revision 6, and later the history is gone. */
typedef struct Reply {
        int64_t after;
        Event events[4];
        int result;
} Reply;

static const Reply resumed[] = {
        { 0, { { EVENT_PRESENT, 4 }, { EVENT_DESTROYED, 6, .unit = "a" } }, -EHOSTUNREACH },
        { 5,
          { { EVENT_MARK, 5 },
            { EVENT_DESTROYED, 6, .unit = "a" },
            { EVENT_DESTROYED, 6, .unit = "b" },
            { EVENT_PRESENT, 7 } } },
        { 5, .result = -ESTALE },
        { 0, { { EVENT_MARK, 1 }, { EVENT_DESTROYED, 2, .unit = "c" } }, -EREMOTEIO },
};
static const Reply *replies;
static size_t n_replies;

static int read_events(Client *, const EventsQuery *query, ClientListener *listener, Diag *) {
        ck_assert_int_eq(query->after, replies[n_replies].after);
        ck_assert(query->lists == (query->after == 0));
        for (size_t i = 0; i < ELEMENTSOF(replies->events) && replies[n_replies].events[i].kind;
             i++) {
                _cleanup_(event_done) Event event = received(replies[n_replies].events[i]);
                int r = listener->on_event(listener, &event);

                if (r != 0) {
                        n_replies++;
                        return r;
                }
        }
        return replies[n_replies++].result;
}

static int on_tick(Feed *feed) {
        ck_assert_int_eq(feed->state, FEED_LOST);
        ck_assert_uint_eq(container_of(feed, Live, feed)->n_news, n_replies == 1 ? 1 : 2);
        return 0;
}

START_TEST(test_a_feed_resumes_or_starts_over) {
        static const ClientVtable vtable = { .read_events = read_events };
        _cleanup_(live_done) Live live = { 0 };

        replies = resumed;
        n_replies = 0;
        live_init(&live, on_tick);
        ck_assert_int_eq(feed_run(&live.feed, &(Client){ &vtable }), -EREMOTEIO);
        ck_assert_uint_eq(live.n_news, 1);
        ck_assert_str_eq(live_news(&live, 0)->subject, "c");
}
END_TEST

static unsigned n_shown;

static int show(Feed *, Event *event) {
        n_shown += !event->is_listed;
        return 0;
}

static int go_on(Feed *) {
        return 0;
}

/* What a follower is told when it asks again. Its store had an event at revision 6, and reached 8. */
static const struct {
        Reply replies[2];
        int result;
        unsigned n_shown;
} sequels[] = {
        /* Restored: another event, none, the same one later, one more. */
        { { { 5, { { EVENT_MARK, 5 }, { EVENT_DESTROYED, 6, .unit = "b" } } } }, -ESTALE, 0 },
        { { { 5, { { EVENT_MARK, 5 }, { EVENT_PRESENT, 5 } } } }, -ESTALE, 0 },
        { { { 5, { { EVENT_DESTROYED, 9, .unit = "a" } } } }, -ESTALE, 0 },
        { { { 5, { { EVENT_DESTROYED, 6, .unit = "a" }, { EVENT_DESTROYED, 8, .unit = "b" } } } },
          -ESTALE,
          0 },
        /* The same store, also after a compaction. */
        { { { 5,
              { { EVENT_DESTROYED, 6, .unit = "a" }, { EVENT_DESTROYED, 9, .unit = "b" } },
              -EREMOTEIO } },
          -EREMOTEIO,
          1 },
        { { { 5, .result = -ESTALE },
            { 8, { { EVENT_MARK, 8 }, { EVENT_DESTROYED, 9, .unit = "b" } }, -EREMOTEIO } },
          -EREMOTEIO,
          1 },
};

START_TEST(test_a_feed_does_not_resume_across_a_restore) {
        static const ClientVtable vtable = { .read_events = read_events };

        for (size_t i = 0; i < ELEMENTSOF(sequels); i++) {
                const Reply all[] = { { 0,
                                        { { EVENT_MARK, 4 },
                                          { EVENT_DESTROYED, 6, .unit = "a" },
                                          { EVENT_PRESENT, 8 } } },
                                      sequels[i].replies[0],
                                      sequels[i].replies[1] };
                Feed feed = { .query = { .lists = true, .follows = true },
                              .on_event = show,
                              .on_tick = go_on };

                replies = all;
                n_replies = n_shown = 0;
                ck_assert_int_eq(feed_run(&feed, &(Client){ &vtable }), sequels[i].result);
                ck_assert_uint_eq(n_shown, sequels[i].n_shown);
                ck_assert(sequels[i].result != -ESTALE || strstr(feed.trouble.message, "restored"));
        }
        replies = NULL;
}
END_TEST

/* doctor has a problem with it, also while it is a run in progress. */
START_TEST(test_a_differing_run_is_failing) {
        Live live = cluster();
        Event run = state("1", "activating", "start");

        run.is_differing = true;
        run = received(run);
        ck_assert_str_eq(verdict_of_state(&live.picture, &run).word, "differs");
        event_done(&run);
        live_done(&live);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_a_differing_run_is_failing,
                                       test_news_and_verdicts_of_a_life,
                                       test_an_unhealthy_machine_raises_the_alarm,
                                       test_a_crowded_page_keeps_its_failures,
                                       test_a_feed_resumes_or_starts_over,
                                       test_a_feed_does_not_resume_across_a_restore };

        return tests_run("fleetctl live", tests, ELEMENTSOF(tests));
}
