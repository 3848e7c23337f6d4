/* SPDX-License-Identifier: Apache-2.0 */

/* New content for a global unit, machine by machine (docs/reference/api.md): what requests write, and which are
 * refused. */

#include <stdio.h>

#include "api/units/write.h"
#include "tests/unit/api/fixture.h"
#include "tests/unit/fault.h"

/* The contents: former, new, and another one. */
#define OLD  "8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7"
#define NEW  "055adf891769abb1eaf06ee02db4ab568a3b561f"
#define ELSE "6c1a57c6ec0ee8bfbc9bee3787b2151cb33320b7"

#define OPTIONS(more)                                                                            \
        "\"options\":[{\"name\":\"ExecStart\",\"section\":\"Service\",\"value\":\"/bin/true\"}," \
        "{\"name\":\"Global\",\"section\":\"X-Fleet\",\"value\":\"" more "\"}]"

#define RECORD(file, rest) "{\"desired\":\"launched\",\"file\":\"" file "\"," rest "}"
#define ONE(file, generation, rest) \
        RECORD(file, "\"generation\":" generation ",\"global\":true" rest)
#define TWO(former_generation, generation, rest)                                     \
        RECORD(NEW, "\"former\":\"" OLD "\",\"formerGeneration\":" former_generation \
                    ",\"generation\":" generation ",\"global\":true" rest)
#define FORMER(file)   "\"former\":\"" file "\""

#define DOWN(machines) "\"leftDown\":[" machines "]"
#define FOUR           "\"a\",\"b\",\"c\",\"d\","

/* A request, with the unit's record before and after it. */
typedef struct Row {
        const char *before; /* the unit's record, or NULL */
        const char *body;
        int status;
        const char *after;   /* the record; NULL = unchanged */
        const char *message; /* of a refusal, or NULL */
} Row;

static const Row rows[] = {
        /* The first machine gets the new content. Requests for the others stay as they are. */
        { ONE(OLD, "3", ""), "{" FORMER(OLD) "," OPTIONS("true") ",\"upto\":\"m1\"}", 201,
          TWO("3", "4", ",\"upto\":\"m1\""), NULL },
        { ONE(OLD, "3", ",\"restart\":2,\"restarts\":{\"m2\":5}"),
          "{\"desiredState\":\"launched\"," FORMER(OLD) "," OPTIONS("true") ",\"upto\":\"m1\"}",
          201, TWO("3", "6", ",\"restart\":2,\"restarts\":{\"m2\":5},\"upto\":\"m1\""), NULL },
        /* An earlier version wrote the record. */
        { RECORD(OLD, "\"generation\":3"), "{" FORMER(OLD) "," OPTIONS("true") ",\"upto\":\"m1\"}",
          201, TWO("3", "4", ",\"upto\":\"m1\""), NULL },

        /* The next one has its turn; a request that is repeated changes nothing. */
        { TWO("3", "4", ",\"upto\":\"m1\""), "{" FORMER(OLD) ",\"upto\":\"m2\"}", 204,
          TWO("3", "4", ",\"upto\":\"m2\""), NULL },
        { TWO("3", "4", ",\"upto\":\"m1\""),
          "{" FORMER(OLD) "," OPTIONS("true") ",\"upto\":\"m1\"}", 204,
          TWO("3", "4", ",\"upto\":\"m1\""), NULL },
        /* Only content: the last request that the next machine has had is the former one. */
        { TWO("3", "4", ",\"upto\":\"m1\""),
          "{" FORMER(OLD) ",\"keepRunning\":true,\"upto\":\"m2\"}", 204,
          TWO("3", "4", ",\"keeps\":3,\"upto\":\"m2\""), NULL },
        /* One that has been restarted meanwhile gets a number above that. */
        { TWO("3", "4", ",\"restarts\":{\"m1\":5,\"m2\":6,\"m3\":7},\"upto\":\"m1\""),
          "{" FORMER(OLD) ",\"upto\":\"m2\"}", 204,
          TWO("3", "4", ",\"restarts\":{\"m1\":5,\"m2\":8,\"m3\":7},\"upto\":\"m2\""), NULL },
        /* All machines have it. */
        { TWO("3", "4", ",\"restarts\":{\"m1\":5,\"m3\":7},\"upto\":\"m2\""), "{" FORMER(NEW) "}",
          204, ONE(NEW, "4", ",\"restarts\":{\"m1\":5,\"m3\":8}"), NULL },
        { ONE(NEW, "4", ""), "{" FORMER(NEW) "}", 204, ONE(NEW, "4", ""), NULL },

        /* A machine gets its former content back, by a request of its own. */
        { TWO("3", "4", ",\"upto\":\"m2\""), "{" FORMER(OLD) ",\"upto\":\"m1\"}", 204,
          TWO("3", "4", ",\"restarts\":{\"m2\":5},\"upto\":\"m1\""), NULL },
        /* If no machine has the new content, the record is as before. */
        { TWO("3", "4", ",\"upto\":\"m1\""), "{" FORMER(OLD) "}", 204,
          ONE(OLD, "3", ",\"restarts\":{\"m1\":5}"), NULL },
        { ONE(OLD, "3", ",\"restarts\":{\"m1\":5}"),
          "{" FORMER(OLD) "," OPTIONS("true") ",\"upto\":\"m1\"}", 201,
          TWO("3", "6", ",\"restarts\":{\"m1\":5},\"upto\":\"m1\""), NULL },

        /* Content without these members is for all machines; other requests change no content. */
        { TWO("3", "4", ",\"upto\":\"m1\""), "{\"desiredState\":\"launched\"," OPTIONS("true") "}",
          204, ONE(NEW, "5", ""), NULL },
        { TWO("3", "4", ",\"upto\":\"m1\""), "{\"desiredState\":\"launched\"}", 204,
          TWO("5", "6", ",\"upto\":\"m1\""), NULL },
        { TWO("3", "4", ",\"upto\":\"m1\""), "{\"restart\":true}", 204,
          TWO("5", "6", ",\"restart\":5,\"upto\":\"m1\""), NULL },
        { TWO("3", "4", ",\"upto\":\"m1\""), "{\"machineID\":\"m3\",\"restart\":true}", 204,
          TWO("3", "4", ",\"restarts\":{\"m3\":5},\"upto\":\"m1\""), NULL },

        /* A restart leaves the unit to the update that has changed it, if it says so. */
        { ONE(OLD, "3", ",\"update\":7"),
          "{\"keepUpdate\":true,\"machineID\":\"m3\",\"restart\":true}", 204,
          ONE(OLD, "3", ",\"restarts\":{\"m3\":4},\"update\":7"), NULL },

        /* Requests for single machines replace the list of copies that are down. A start keeps it. */
        { TWO("3", "4", "," DOWN("\"m1\"") ",\"upto\":\"m1\""),
          "{" FORMER(OLD) "," DOWN("\"m2\"") ",\"upto\":\"m2\"}", 204,
          TWO("3", "4", "," DOWN("\"m2\"") ",\"upto\":\"m2\""), NULL },
        { ONE(OLD, "3", "," DOWN("\"m1\"")), "{\"machineID\":\"m3\",\"restart\":true}", 204,
          ONE(OLD, "3", ",\"restarts\":{\"m3\":4}"), NULL },
        { ONE(OLD, "3", "," DOWN("\"m1\"")), "{\"desiredState\":\"launched\"}", 204,
          ONE(OLD, "4", "," DOWN("\"m1\"")), NULL },
        { ONE(OLD, "3", ""), "{" FORMER(OLD) "," DOWN(FOUR FOUR FOUR FOUR "\"e\"") "}", 400, NULL,
          "\\\"leftDown\\\" must be at most 16 IDs of machines" },
        { ONE(OLD, "3", ""), "{" FORMER(OLD) "," DOWN("\"m/1\"") "}", 400, NULL,
          "\\\"leftDown\\\" must be at most 16 IDs of machines" },

        { NULL, "{" FORMER(OLD) "," OPTIONS("true") ",\"upto\":\"m1\"}", 409, NULL,
          "the unit has no former content" },
        { ONE(OLD, "3", ""), "{" FORMER(ELSE) "," OPTIONS("true") ",\"upto\":\"m1\"}", 409, NULL,
          "its former content has changed meanwhile" },
        { TWO("3", "4", ",\"upto\":\"m1\""), "{" FORMER(ELSE) ",\"upto\":\"m2\"}", 409, NULL,
          "its former content has changed meanwhile" },
        { TWO("3", "4", ",\"upto\":\"m1\""), "{" FORMER(NEW) ",\"replacesUpto\":\"m3\"}", 409, NULL,
          "somebody else has continued its update meanwhile" },
        { TWO("3", "4", ",\"upto\":\"m1\""),
          "{" FORMER(OLD) ",\"replacesUpto\":\"m2\",\"upto\":\"m3\"}", 409, NULL,
          "somebody else has continued its update meanwhile" },
        { TWO("3", "4", ",\"upto\":\"m1\""),
          "{" FORMER(OLD) ",\"replacesUpto\":\"m1\",\"upto\":\"m2\"}", 204,
          TWO("3", "4", ",\"upto\":\"m2\""), NULL },
        { TWO("3", "4", ",\"upto\":\"m2\""),
          "{" FORMER(OLD) ",\"replacesUpto\":\"m1\",\"upto\":\"m2\"}", 204,
          TWO("3", "4", ",\"upto\":\"m2\""), NULL },
        { ONE(OLD, "3", ""), "{" FORMER(OLD) "," OPTIONS("false") ",\"upto\":\"m1\"}", 400, NULL,
          "only a global unit has new content machine by machine" },
        { RECORD(OLD, "\"generation\":3,\"global\":false"),
          "{" FORMER(OLD) "," OPTIONS("true") ",\"upto\":\"m1\"}", 400, NULL,
          "only a global unit has new content machine by machine" },
        { ONE(OLD, "3", ""), "{" FORMER(OLD) "," OPTIONS("true") "}", 400, NULL,
          "a unit has new content \\\"upto\\\" a machine, and \\\"former\\\" on the others" },
        { TWO("3", "4", ",\"upto\":\"m1\""), "{\"upto\":\"m2\"}", 400, NULL,
          "a unit has new content \\\"upto\\\" a machine, and \\\"former\\\" on the others" },
        { TWO("3", "4", ",\"upto\":\"m1\""), "{" FORMER(OLD) ",\"upto\":\"m/2\"}", 400, NULL,
          "\\\"upto\\\" must be a machine ID" },
        { TWO("3", "4", ",\"upto\":\"m1\""),
          "{\"desiredState\":\"loaded\"," FORMER(OLD) ",\"upto\":\"m2\"}", 400, NULL,
          "new content machine by machine leaves the desired state as it is" },
        { TWO("3", "4", ",\"upto\":\"m1\""), "{" FORMER(OLD) ",\"restart\":true,\"upto\":\"m2\"}",
          400, NULL, "new content machine by machine leaves the desired state as it is" },
};

START_TEST(test_changes_of_content) {
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                const Row *row = &rows[i];
                Fixture *f = fixture_new(100);
                char expected[512], *value;

                if (row->before)
                        put(f, "/fleet/unit/g.service", row->before);
                (void)snprintf(expected, sizeof(expected),
                               "{\"error\":{\"code\":%d,\"message\":\"%s\"}}", row->status,
                               row->message ? row->message : "");
                expect(f, "PUT", "/fleet/v1/units/g.service", row->body, row->status,
                       row->message ? expected : "");
                value = get_request(f, "/fleet/unit/g.service");
                if (row->after || row->before)
                        ck_assert_str_eq(value, row->after ? row->after : row->before);
                else
                        ck_assert_ptr_null(value);
                free(value);
                fixture_free(f);
        }
}
END_TEST

/* Whoever reads the unit sees the new content, and that some machines have another one. */
START_TEST(test_unit_with_two_contents) {
        Fixture *f = fixture_new(100);

        put(f, "/fleet/unit/g.service", TWO("3", "4", ",\"upto\":\"m1\""));
        put(f, "/fleet/file/" NEW, "[Service]\nExecStart=/bin/true\n\n[X-Fleet]\nGlobal=true\n");
        expect(f, "GET", "/fleet/v1/units/g.service", NULL, 200,
               "{\"desiredState\":\"launched\"," FORMER(OLD) ",\"name\":\"g.service\"," OPTIONS(
                       "true") ",\"upto\":\"m1\"}");
        fixture_free(f);
}
END_TEST

/* A long list of restarts may have dropped the number of the machine whose turn it is. */
START_TEST(test_full_list_of_restarts) {
        Fixture *f = fixture_new(100);
        char record[4096], *value;
        int n = snprintf(record, sizeof(record),
                         "{\"desired\":\"launched\",\"file\":\"" NEW "\",\"former\":\"" OLD
                         "\",\"formerGeneration\":3,\"generation\":4,\"restarts\":{\"m00\":100");

        for (int i = 1; i < RESTARTS_MAX; i++)
                n += snprintf(record + n, sizeof(record) - (size_t)n, ",\"m%02d\":%d", i, 100 + i);
        (void)snprintf(record + n, sizeof(record) - (size_t)n, "},\"upto\":\"m70\"}");
        put(f, "/fleet/unit/g.service", record);
        expect(f, "PUT", "/fleet/v1/units/g.service", "{" FORMER(OLD) ",\"upto\":\"m71\"}", 204,
               "");
        value = get_request(f, "/fleet/unit/g.service");
        ck_assert_ptr_nonnull(strstr(value, "\"m63\":163,\"m71\":164},\"upto\":\"m71\"}"));
        free(value);
        fixture_free(f);
}
END_TEST

/* Sending a unit's own content again changes nothing, unless some machines still have the former. */
START_TEST(test_operate_cannot_end_a_rollout) {
        _cleanup_(freep) UnitRollout *rollout = unit_rollout_new(OLD, "m1", 3);
        const UnitWrite change = { .text.n_bytes = 1, .hash = NEW, .mod_revision = 7 };
        Record stored = { .unit.file = NEW };

        ck_assert_ptr_null(unit_write_beyond_operate(&change, &stored));
        stored.unit.rollout = rollout;
        ck_assert_pstr_eq(unit_write_beyond_operate(&change, &stored), "changing the content of");
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_changes_of_content,
                test_unit_with_two_contents,
                test_full_list_of_restarts,
                test_operate_cannot_end_a_rollout,
        };

        return tests_run("api rollout", tests, ELEMENTSOF(tests));
}
