/* SPDX-License-Identifier: Apache-2.0 */

/* What the page of ui gets of the history, and of `why`. */

#include <jansson.h>

#include "fleetctl/ui/data.h"
#include "tests/unit/fault.h"

static void happen(Picture *picture, const char *json) {
        _cleanup_(event_done) Event event = { 0 };

        ck_assert_int_eq(event_decode(json, strlen(json), &event, NULL), 0);
        picture_apply(picture, &event);
}

/* The set hash-d has the unit b. */
static const Applications applications = {
        .items = &(Application){ .set = (char *)"hash-d" },
        .n_items = 1,
        .services = { &(ServiceEntry){ .name = "b", .set = "hash-d" }, 1 },
};

#define MACHINE(id, name) \
        "{\"event\":\"member\",\"revision\":1,\"machineID\":\"" id "\",\"hostname\":\"" name "\"}"
#define UNIT(name) \
        "{\"event\":\"requested\",\"revision\":1,\"desiredState\":\"loaded\",\"name\":\"" name "\"}"

START_TEST(test_the_filter_narrows_the_query_if_it_names_units_or_machines) {
        static const struct {
                const char *match, *unit, *machine;
        } rows[] = {
                { "", "", "" },       { "WEB", "*web*", "" },
                { "elm", "", "2" },   { "ash", "", "" },
                { "anna", "", "" },   { "db", "", "" },
                { "active", "", "" }, { "\\x2d", "", "" },
                { "hash", "", "" },   { "hash-db", "*hash-db*", "" },
        };
        _cleanup_(picture_done) Picture picture = { 0 };

        happen(&picture, MACHINE("1", "ash"));
        happen(&picture, MACHINE("2", "elm"));
        happen(&picture, UNIT("web@1.service"));
        happen(&picture, UNIT("hash-db.service"));
        happen(&picture, UNIT("active\\\\x2dDB.service"));
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(strlist_done) StrList units = { 0 }, machines = { 0 };

                timeline_narrow(&picture, &applications, rows[i].match, &units, &machines);
                ck_assert_str_eq(units.n_items > 0 ? units.items[0] : "", rows[i].unit);
                ck_assert_str_eq(machines.n_items > 0 ? machines.items[0] : "", rows[i].machine);
        }
}
END_TEST

static Event night[] = {
        { EVENT_REQUESTED, 1, 100, .unit = "a", .desired = "launched", .by = "anna\033" },
        { EVENT_STATE, 2, 20, .unit = "a", .machine = "1", .active = "failed", .sub = "failed",
          .count = 3, .last_ms = 900, .last_revision = 9 },
        { EVENT_GONE, 3, 300, .machine = "1", .hostname = "ash" },
        { EVENT_PLACED, 4, 400, .unit = "b", .machine = "2", .from = "1", .from_hostname = "ash" },
        { EVENT_GAP, 5, 500, .last_ms = 600 },
        { EVENT_PLACED, 6, 700, .unit = "c", .machine = "2" },
};

/* The member of each object in an array of the reply, each with a space after it. */
static void check_members(const Buf *reply, const char *array, const char *key, const char *want) {
        _cleanup_(buf_done) Buf got = buf_make(4096);
        json_t *json = json_loads(reply->data, 0, NULL);
        const json_t *items = json_object_get(json, array);

        for (size_t i = 0; i < json_array_size(items); i++) {
                const json_t *value = json_object_get(json_array_get(items, i), key);

                ck_assert_int_eq(buf_printf(&got, "%s ", json_string_value(value) ?: "-"), 0);
        }
        json_decref(json);
        ck_assert_str_eq(got.data ?: "", want);
}

START_TEST(test_the_timeline_has_what_matches_and_all_gaps) {
        static const char *const rows[][2] = {
                { "", "states gap moves machines failures requests " },
                { "anna", "gap requests " },
                { "ash", "gap moves machines " },
                { "failing", "gap machines failures " },
                { "hash", "gap moves " },
        };
        const HistoryPage page = { night, ELEMENTSOF(night) };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(buf_done) Buf reply = buf_make(4096);

                ck_assert_int_eq(
                        data_append_timeline(&reply, &page, 100, &applications, rows[i][0]), 0);
                check_members(&reply, "events", "row", rows[i][1]);
                ck_assert(strstr(reply.data, "\"readBackToMs\":0,\"recorded\":9"));
                ck_assert(!strstr(reply.data, "u001"));
        }
}
END_TEST

/* A crash loop that began earlier says nothing about the events since. */
START_TEST(test_a_timeline_at_its_limit_says_how_far_back_it_is_complete) {
        const HistoryPage page = { night, ELEMENTSOF(night) };
        _cleanup_(buf_done) Buf reply = buf_make(4096);

        ck_assert_int_eq(data_append_timeline(&reply, &page, page.n_events, &applications, ""), 0);
        ck_assert(strstr(reply.data, "\"readBackToMs\":100,"));
}
END_TEST

START_TEST(test_the_lines_of_why_are_split_at_their_labels) {
        char *lines[] = { (char *)"a-long-name.service", (char *)"    State: failed",
                          (char *)"           twice" };
        const Why why = { .lines = { .items = lines, .n_items = ELEMENTSOF(lines) } };
        _cleanup_(buf_done) Buf reply = buf_make(4096);

        ck_assert_int_eq(data_append_why(&reply, &why), 0);
        check_members(&reply, "lines", "label", "- State: - ");
        check_members(&reply, "lines", "text", "a-long-name.service failed twice ");
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_the_filter_narrows_the_query_if_it_names_units_or_machines,
                test_the_timeline_has_what_matches_and_all_gaps,
                test_a_timeline_at_its_limit_says_how_far_back_it_is_complete,
                test_the_lines_of_why_are_split_at_their_labels,
        };

        return tests_run("fleetctl timeline", tests, ELEMENTSOF(tests));
}
