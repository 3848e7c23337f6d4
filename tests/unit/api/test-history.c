/* SPDX-License-Identifier: Apache-2.0 */

/* GET history: filters, order and pages. */

#include <stdio.h>

#include "lib/model/entity/history.h"
#include "tests/unit/api/fixture.h"
#include "tests/unit/fault.h"

#define HISTORY "/fleet/v1/history"
#define ID_1    "11111111aaaaaaaaaaaaaaaaaaaaaaaa"
#define ID_2    "db122222aaaaaaaaaaaaaaaaaaaaaaaa"

/* Write a batch with its index, as a leader does. */
static void put_batch(Fixture *f, unsigned number, const Event *events, size_t n_events) {
        _cleanup_(buf_done) Buf text = buf_make(1 << 20);
        char key[64], names[2 * HISTORY_FILTER_BYTES + 1];
        HistoryIndexRecord index = { .first_ms = UINT64_MAX, .names = names };
        _cleanup_(freep) char *json = NULL;
        HistoryFilter filter = { 0 };

        for (const Event *event = events; event < events + n_events; event++) {
                ck_assert_int_eq(event_encode(event, &text), 0);
                ck_assert_int_eq(buf_append_string(&text, "\n"), 0);
                history_filter_add(&filter, event);
                index.has_gap |= event->kind == EVENT_GAP;
                if (event->at_ms < index.first_ms)
                        index.first_ms = event->at_ms;
                if ((event->last_ms ?: event->at_ms) > index.last_ms)
                        index.last_ms = event->last_ms ?: event->at_ms;
        }
        history_filter_print(&filter, names);
        index.n_bytes = text.n_bytes;
        ck_assert_int_eq(history_index_record_encode(&index, &json), 0);
        (void)snprintf(key, sizeof(key), "/fleet/history/index/%09u", number);
        put(f, key, json);
        (void)snprintf(key, sizeof(key), "/fleet/history/batch/%09u", number);
        put(f, key, text.data);
}

static HistoryPage read_page(Fixture *f, const char *query, const char *token) {
        HistoryPage page = { 0 };
        char path[512];
        Reply reply;

        (void)snprintf(path, sizeof(path), HISTORY "?%s%s%s", query, token ? "&nextPageToken=" : "",
                       token ?: "");
        reply = request(f, "GET", path, NULL, NULL);
        ck_assert_msg(reply.status == 200, "%s: %s", path, reply.body);
        ck_assert_int_eq(history_page_decode(reply.body, strlen(reply.body), &page, NULL), 0);
        reply_free(&reply);
        return page;
}

static Fixture *fixture_with_night(void) {
        static const Event first[] = {
                { EVENT_REQUESTED, 1, 100, .unit = "web@1.service", .desired = "launched",
                  .by = "anna@laptop" },
                { EVENT_PLACED, 2, 200, .unit = "web@1.service", .machine = ID_1,
                  .hostname = "One.example.org" },
                { EVENT_DESTROYED, 3, 300, .unit = "a\\x2db.service", .by = "cert:annabel" },
        };
        static const Event second[] = {
                { EVENT_GONE, 5, 500, .machine = ID_1, .hostname = "One.example.org" },
                { EVENT_PLACED, 6, 600, .unit = "web@1.service", .machine = ID_2, .hostname = "two",
                  .from = ID_1, .from_hostname = "One.example.org" },
        };
        static const Event open[] = {
                { EVENT_STATE, 4, 400, .unit = "loop.service", .machine = ID_2, .hostname = "two",
                  .active = "failed", .sub = "failed", .count = 9, .last_ms = 700 },
                { EVENT_GAP, 8, 800 },
        };
        Fixture *f = fixture_new(100);

        put_batch(f, 1, first, ELEMENTSOF(first));
        put_batch(f, 2, second, ELEMENTSOF(second));
        put_batch(f, HISTORY_OPEN_BATCH, open, ELEMENTSOF(open));
        return f;
}

static const struct {
        const char *query, *revisions;
} filters[] = {
        { "", "8465321" },
        { "limit=2", "84" },
        { "sinceMs=600", "846" },
        { "sinceMs=9000", "8" },
        { "untilMs=300", "321" },
        { "sinceMs=450&untilMs=550", "45" },
        { "unit=web@1.service", "8621" },
        { "unit=web@*&untilMs=700", "621" },
        { "unit=*.service&untilMs=700", "46321" },
        { "unit=web&unit=loop.service&untilMs=700", "4" },
        { "unit=a%5Cx2db.service", "83" },
        { "unit=a%5C%5Cx2d*", "83" },
        { "machine=" ID_1, "8652" },
        { "machine=11111111", "8652" },
        { "machine=one", "8652" },
        { "machine=one.example.org&unit=web@*", "862" },
        { "machine=on&machine=db1", "8" },
        { "author=anna", "81" },
        { "author=anna@laptop&author=annabel", "831" },
        { "event=placed&event=gone", "8652" },
        { "event=later", "8" },
};

static void check_filter(Fixture *f, size_t row) {
        _cleanup_(history_page_done) HistoryPage page = read_page(f, filters[row].query, NULL);
        char revisions[16] = "";

        for (size_t i = 0; i < page.n_events; i++)
                revisions[i] = (char)('0' + page.events[i].revision);
        ck_assert_msg(streq(revisions, filters[row].revisions), "%s: %s", filters[row].query,
                      revisions);
}

START_TEST(test_filters_select_events) {
        Fixture *f = fixture_with_night();

        for (size_t i = 0; i < ELEMENTSOF(filters); i++)
                check_filter(f, i);
        fixture_free(f);
}
END_TEST

/* Many events share a time and a revision, batches overlap, and some events are large. */
static void check_pages(const char *query) {
        enum { N_BATCHES = 520, N_EACH = 3, N_ALL = N_BATCHES * N_EACH };
        _cleanup_(history_page_done) HistoryPage page = { 0 };
        uint64_t previous_ms = UINT64_MAX;
        Fixture *f = fixture_new(100);
        bool is_seen[N_ALL] = { 0 };
        char why[1500] = "";
        size_t n_seen = 0;

        memset(why, 'x', sizeof(why) - 1);
        for (unsigned b = 0; b < N_BATCHES; b++) {
                Event events[N_EACH];

                for (unsigned i = 0; i < N_EACH; i++)
                        events[i] = (Event){ EVENT_UNPLACED,      7,
                                             1 + b / 100 + i,     .generation = b * N_EACH + i,
                                             .unit = "a.service", .why = i == 1 ? why : NULL };
                put_batch(f, b + 1, events, N_EACH);
        }
        do {
                HistoryPage next = read_page(f, query, page.next_token);

                history_page_done(&page);
                page = next;
                ck_assert_uint_lt(page.n_events, HISTORY_PAGE_EVENTS_MAX);
                for (size_t i = 0; i < page.n_events; i++, n_seen++) {
                        ck_assert(!is_seen[page.events[i].generation]);
                        is_seen[page.events[i].generation] = true;
                        ck_assert_uint_le(page.events[i].at_ms, previous_ms);
                        previous_ms = page.events[i].at_ms;
                }
                put(f, "/fleet/history/batch/000000001", NULL);
        } while (page.next_token);
        ck_assert_uint_eq(n_seen, N_ALL);
        fixture_free(f);
}

START_TEST(test_pages_have_each_event_once) {
        check_pages("limit=400");
        check_pages("limit=5000");
}
END_TEST

START_TEST(test_damage_hides_no_other_event) {
        Fixture *f = fixture_with_night();
        _cleanup_(history_page_done) HistoryPage page = { 0 };

        put(f, "/fleet/history/head", "damaged");
        put(f, "/fleet/history/index/000000001", "damaged");
        put(f, "/fleet/history/batch/000000002", "damaged\n{\"event\":\"gone\"");
        put(f, "/fleet/history/index/000000003", "{}");
        page = read_page(f, "unit=web@*&untilMs=700", NULL);
        ck_assert_uint_eq(page.n_events, 2);
        fixture_free(f);
}
END_TEST

START_TEST(test_reply_says_why_nothing_is_recorded) {
        Fixture *f = fixture_new(100);
        HistoryPage page = read_page(f, "", NULL);

        ck_assert_ptr_nonnull(strstr(page.warning, "no leader"));
        history_page_done(&page);

        put(f, "/fleet/engine/leader", "{\"machine\":\"" ID_1 "\",\"epoch\":1}");
        put(f, "/fleet/history/head", "{\"revision\":3,\"sinceMs\":5}");
        page = read_page(f, "", NULL);
        ck_assert_ptr_null(page.warning);
        ck_assert_uint_eq(page.recorded, 3);
        ck_assert_uint_eq(page.first_ms, 5);
        history_page_done(&page);
        fixture_free(f);
}
END_TEST

static const char *const bad_queries[] = {
        HISTORY "?sinceMs=-2h",     HISTORY "?sinceMs=2&untilMs=1",
        HISTORY "?limit=0",         HISTORY "?unit=",
        HISTORY "?unit=a%5B",       HISTORY "?nextPageToken=1-2-3-4",
        HISTORY "?nextPageToken=x", HISTORY "?nextPageToken=0-2-3-4-5",
};

START_TEST(test_bad_history_query_is_refused) {
        Fixture *f = fixture_new(100);

        for (size_t i = 0; i < ELEMENTSOF(bad_queries); i++)
                expect(f, "GET", bad_queries[i], NULL, 400, NULL);
        fixture_free(f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_filters_select_events, test_pages_have_each_event_once,
                                       test_damage_hides_no_other_event,
                                       test_reply_says_why_nothing_is_recorded,
                                       test_bad_history_query_is_refused };

        return tests_run("api history", tests, ELEMENTSOF(tests));
}
