/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/entity/stays.h"

#include <inttypes.h>

#include "lib/base/buf.h"
#include "tests/unit/fault.h"

enum { FIRST_S = 10, EVENTS_MAX = 6 };

#define AT(s) .at_ms = UINT64_C(1000) * (s)
#define PLACED(s, to, left) \
        { EVENT_PLACED, AT(s), .machine = (to), .from = (left) }
#define STATE(s, on, word) \
        { EVENT_STATE, AT(s), .machine = (on), .active = (word) }
#define REMOVED(s, on) \
        { EVENT_REMOVED, AT(s), .machine = (on) }

/* The stays on "a", in seconds; ">" marks an open one. */
static const struct {
        const char *what, *stays;
        Event events[EVENTS_MAX];
} rows[] = {
        { "never here",
          "",
          { PLACED(100, "b", NULL), STATE(101, "b", "active"), REMOVED(200, "b") } },
        { "still here", "98-103> ", { PLACED(100, "a", NULL), STATE(101, "a", "active") } },
        { "it runs until its successor does",
          "98-232 ",
          { PLACED(100, "a", NULL), PLACED(200, "b", "a"), REMOVED(230, "a") } },
        { "in any order",
          "98-232 ",
          { REMOVED(230, "a"), PLACED(200, "b", "a"), PLACED(100, "a", NULL) } },
        { "never reported",
          "98-202 ",
          { PLACED(100, "a", NULL), PLACED(200, "b", "a"), PLACED(300, "c", "b") } },
        { "the time between two stays is not fleet's",
          "98-202 298-302> ",
          { PLACED(100, "a", NULL), REMOVED(200, "a"), PLACED(200, "b", "a"),
            PLACED(300, "a", "b") } },
        { "margins do not overlap",
          "98-202 202-203> ",
          { PLACED(100, "a", NULL), REMOVED(200, "a"), PLACED(201, "a", NULL) } },
        { "destroyed",
          "98-207 ",
          { PLACED(100, "a", NULL), { EVENT_DESTROYED, AT(200) }, REMOVED(205, "a") } },
        { "global",
          "98-202 ",
          { STATE(100, "a", "active"), STATE(150, "b", "active"), REMOVED(200, "a") } },
        { "a global job is reported after its run",
          "68-102> ",
          { { EVENT_STATE, AT(100), .machine = "a",
              .facts = { .ended_s = 100, .run_ms = 30000 } } } },
        { "older than the history", "10-232 ", { PLACED(200, "b", "a"), REMOVED(230, "a") } },
        { "older, and it crashed first",
          "10-202 ",
          { STATE(100, "a", "failed"), PLACED(200, "b", "a") } },
        { "older, and global", "10-103 ", { STATE(100, "a", "deactivating"), REMOVED(101, "a") } },
        { "it may have come during a gap",
          "60-202 ",
          { { EVENT_GAP, AT(50), .last_ms = 60000 }, REMOVED(200, "a") } },
        { "it ran on while cut off",
          "98-202 202-502 ",
          { PLACED(100, "a", NULL),
            REMOVED(200, "a"),
            PLACED(200, "b", "a"),
            { EVENT_STATE, AT(499), .machine = "a", .facts.since_s = 101 },
            REMOVED(500, "a") } },
};

START_TEST(test_stays_on_a_machine) {
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(buf_done) Buf text = buf_make(1024);
                _cleanup_(stays_done) Stays stays = { 0 };

                for (size_t k = 0; k < EVENTS_MAX; k++) {
                        Event event = rows[i].events[k];

                        event.revision = k;
                        ck_assert_int_eq(stays_note(&stays, &event, "a"), 0);
                }
                ck_assert_int_eq(stays_find(&stays, UINT64_C(1000) * FIRST_S), 0);
                for (size_t k = 0; k < stays.n_items; k++)
                        ck_assert_int_eq(buf_printf(&text, "%" PRIu64 "-%" PRIu64 "%s ",
                                                    stays.items[k].from_ms / 1000,
                                                    stays.items[k].to_ms / 1000,
                                                    stays.items[k].is_open ? ">" : ""),
                                         0);
                ck_assert_msg(streq(text.data ?: "", rows[i].stays), "%s: %s", rows[i].what,
                              text.data ?: "");
        }
}
END_TEST

#define REFUSED(s) \
        { EVENT_STATE, AT(s), .machine = "a", .active = "inactive", .why = "taken" }

START_TEST(test_from_when_a_unit_was_loaded) {
        static const struct {
                int64_t loaded_s; /* of the last stay; -1 = never */
                Event events[EVENTS_MAX];
        } loads[] = {
                { 98, { PLACED(100, "a", NULL), STATE(110, "a", "active") } },
                { -1, { PLACED(100, "a", NULL) } },
                { -1, { PLACED(100, "a", NULL), STATE(101, "a", "inactive"), REMOVED(200, "a") } },
                { -1, { PLACED(100, "a", NULL), REFUSED(101), STATE(102, "b", "active") } },
                { 198, { PLACED(100, "a", NULL), REFUSED(101), STATE(200, "a", "active") } },
                { -1, { PLACED(100, "a", NULL), STATE(101, "a", "active"), REFUSED(200) } },
                { -1, { STATE(100, "a", "active"), REMOVED(200, "a"), PLACED(300, "a", NULL) } },
                { 98,
                  { { EVENT_STATE, AT(100), .machine = "a", .active = "inactive",
                      .facts.ended_s = 100 } } },
                /* Older than the history. */
                { -1, { PLACED(200, "b", "a"), REMOVED(230, "a") } },
                { FIRST_S, { PLACED(200, "b", "a"), STATE(220, "a", "deactivating") } },
                { 98, { STATE(100, "a", "active"), PLACED(200, "b", "a") } },
        };

        for (size_t i = 0; i < ELEMENTSOF(loads); i++) {
                _cleanup_(stays_done) Stays stays = { 0 };
                uint64_t loaded_ms;

                for (size_t k = 0; k < EVENTS_MAX; k++)
                        ck_assert_int_eq(stays_note(&stays, &loads[i].events[k], "a"), 0);
                ck_assert_int_eq(stays_find(&stays, UINT64_C(1000) * FIRST_S), 0);
                loaded_ms = stays.items[stays.n_items - 1].loaded_ms;
                ck_assert_msg(loaded_ms == (loads[i].loaded_s < 0
                                                    ? UINT64_MAX
                                                    : (uint64_t)loads[i].loaded_s * 1000),
                              "row %zu: %" PRIu64, i, loaded_ms);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_stays_on_a_machine, test_from_when_a_unit_was_loaded };

        return tests_run("stays", tests, ELEMENTSOF(tests));
}
