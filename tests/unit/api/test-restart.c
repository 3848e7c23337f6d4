/* SPDX-License-Identifier: Apache-2.0 */

/* Restarts over the API (docs/reference/api.md): what they write, and which are refused. */

#include <stdio.h>

#include "tests/unit/api/fixture.h"
#include "tests/unit/fault.h"

#define HASH "8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7"
#define STORED(desired, rest) \
        "{\"desired\":\"" desired "\",\"file\":\"" HASH "\",\"generation\":" rest "}"
#define OPTIONS \
        "\"options\":[{\"name\":\"ExecStart\",\"section\":\"Service\",\"value\":\"/bin/true\"}]"

/* A request, with the unit's record before and after it. */
typedef struct Row {
        const char *before; /* the unit's record, or NULL */
        const char *body;
        int status;
        const char *after;   /* the record; NULL = unchanged */
        const char *message; /* of a refusal, or NULL */
} Row;

static const Row rows[] = {
        /* A restart is a request of its own, and launches a loaded unit. */
        { STORED("launched", "3"), "{\"restart\":true}", 204, STORED("launched", "4,\"restart\":4"),
          NULL },
        { STORED("loaded", "3,\"restart\":2"), "{\"restart\":true}", 204,
          STORED("launched", "4,\"restart\":4"), NULL },
        { STORED("launched", "3"), "{\"desiredState\":\"launched\",\"restart\":true}", 204,
          STORED("launched", "4,\"restart\":4"), NULL },
        /* A restart on one machine leaves the unit's generation alone. */
        { STORED("launched", "3"), "{\"machineID\":\"m1\",\"restart\":true}", 204,
          STORED("launched", "3,\"restarts\":{\"m1\":4}"), NULL },
        { STORED("launched", "3,\"restart\":2,\"restarts\":{\"m1\":7}"),
          "{\"machineID\":\"m0\",\"restart\":true}", 204,
          STORED("launched", "3,\"restart\":2,\"restarts\":{\"m0\":8,\"m1\":7}"), NULL },
        /* With `startOnce` it launches nothing. */
        { STORED("loaded", "3"), "{\"machineID\":\"m1\",\"restart\":true,\"startOnce\":true}", 204,
          STORED("loaded", "3,\"restarts\":{\"m1\":4},\"startOnce\":true"), NULL },
        /* Later requests get a higher generation than any restart; a restart of the whole unit
         * replaces those on single machines. */
        { STORED("launched", "3,\"restarts\":{\"m1\":7}"), "{\"desiredState\":\"loaded\"}", 204,
          STORED("loaded", "8,\"restarts\":{\"m1\":7}"), NULL },
        { STORED("launched", "3,\"restarts\":{\"m1\":7}"), "{\"restart\":true}", 204,
          STORED("launched", "8,\"restart\":8"), NULL },
        /* `restart` set to false is an ordinary request. */
        { STORED("launched", "3,\"restart\":2"),
          "{\"desiredState\":\"launched\",\"restart\":false}", 204,
          STORED("launched", "4,\"restart\":2"), NULL },

        { STORED("inactive", "3"), "{\"restart\":true}", 409, NULL,
          "unable to restart a unit in state inactive" },
        { NULL, "{\"restart\":true}", 409, NULL, "unable to restart a unit in state inactive" },
        { NULL, "{\"restart\":true," OPTIONS "}", 409, NULL,
          "unable to restart a unit in state inactive" },
        { STORED("launched", "3"), "{\"desiredState\":\"loaded\",\"restart\":true}", 400, NULL,
          "a unit is launched by a restart, so desiredState cannot be loaded" },
        { STORED("loaded", "3"), "{\"machineID\":\"m1\",\"restart\":true}", 409, NULL,
          "a unit that is not launched can be restarted only as a whole" },
        { STORED("launched", "3"), "{\"machineID\":\"m/1\",\"restart\":true}", 400, NULL,
          "invalid machineID" },
        { STORED("launched", "3"), "{\"machineID\":\"m1\",\"restart\":true," OPTIONS "}", 400, NULL,
          "a restart on one machine takes no options" },
        { STORED("launched", "3"), "{\"restart\":1}", 400, NULL,
          "unable to decode body: \\\"restart\\\" must be true or false" },
};

START_TEST(test_put) {
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                const Row *row = &rows[i];
                Fixture *f = fixture_new(100);
                char expected[512], *value;

                if (row->before)
                        put(f, "/fleet/unit/a.service", row->before);
                (void)snprintf(expected, sizeof(expected),
                               "{\"error\":{\"code\":%d,\"message\":\"%s\"}}", row->status,
                               row->message ? row->message : "");
                expect(f, "PUT", "/fleet/v1/units/a.service", row->body, row->status,
                       row->message ? expected : "");
                value = get_request(f, "/fleet/unit/a.service");
                if (row->after || row->before)
                        ck_assert_str_eq(value, row->after ? row->after : row->before);
                else
                        ck_assert_ptr_null(value);
                free(value);
                fixture_free(f);
        }
}
END_TEST

/* A restart with other content replaces the content and launches the unit. */
START_TEST(test_restart_with_other_content) {
        Fixture *f = fixture_new(100);
        char *value;

        put(f, "/fleet/unit/a.service", STORED("loaded", "3"));
        expect(f, "PUT", "/fleet/v1/units/a.service", "{\"restart\":true," OPTIONS "}", 201, "");
        value = get_request(f, "/fleet/unit/a.service");
        ck_assert_ptr_nonnull(strstr(value, "\"desired\":\"launched\""));
        ck_assert_ptr_nonnull(strstr(value, "\"generation\":4,\"global\":false,\"restart\":4}"));
        ck_assert_ptr_null(strstr(value, HASH));
        free(value);
        fixture_free(f);
}
END_TEST

/* One request restarts several units: all or none. */
START_TEST(test_restart_batch) {
        Fixture *f = fixture_new(100);
        char *value;

        put(f, "/fleet/unit/a.service", STORED("launched", "3"));
        put(f, "/fleet/unit/b.service", STORED("inactive", "3"));
        expect(f, "POST", "/fleet/v1/units",
               "{\"units\":[{\"name\":\"a.service\",\"restart\":true},"
               "{\"name\":\"b.service\",\"restart\":true}]}",
               409,
               "{\"error\":{\"code\":409,\"message\":\"b.service: unable to restart a unit in "
               "state inactive\"}}");
        value = get_request(f, "/fleet/unit/a.service");
        ck_assert_str_eq(value, STORED("launched", "3"));
        free(value);
        expect(f, "POST", "/fleet/v1/units",
               "{\"units\":[{\"name\":\"a.service\",\"restart\":true}]}", 204, "");
        value = get_request(f, "/fleet/unit/a.service");
        ck_assert_str_eq(value, STORED("launched", "4,\"restart\":4"));
        free(value);
        fixture_free(f);
}
END_TEST

/* A restart whose answer is lost is carried out once. */
START_TEST(test_restart_lost_reply) {
        static const char text[] = "PUT /fleet/v1/units/a.service HTTP/1.1\r\nContent-Type: "
                                   "application/json\r\nContent-Length: 35\r\n\r\n"
                                   "{\"machineID\":\"m1\",\"restart\":true}\r\n";
        Fixture *f = fixture_new(100);
        Client client = client_open(f);
        char *value;

        put(f, "/fleet/unit/a.service", STORED("launched", "3"));
        client_send_unseen(f, &client, text);
        ck_assert_msg(strncmp(client.text, "HTTP/1.1 204 ", 13) == 0, "%s", client.text);
        client_close(&client);
        value = get_request(f, "/fleet/unit/a.service");
        ck_assert_str_eq(value, STORED("launched", "3,\"restarts\":{\"m1\":4}"));
        free(value);
        fixture_free(f);
}
END_TEST

/* Without access.conf, the record has what the client claims. */
START_TEST(test_author_and_time) {
        _cleanup_(freep) char *value = NULL;
        Fixture *f = fixture_new(100);
        Reply reply;

        put(f, "/fleet/unit/a.service", STORED("launched", "3"));
        reply = request(f, "PUT", "/fleet/v1/units/a.service",
                        "Content-Type: application/json\r\nFleet-Author: anna@laptop\r\n",
                        "{\"restart\":true}");
        ck_assert_int_eq(reply.status, 204);
        reply_free(&reply);
        value = get(f, "/fleet/unit/a.service");
        ck_assert_msg(begins_with(value, "{\"at\":1767225600,\"byClaim\":\"anna@laptop\","), "%s",
                      value);
        fixture_free(f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_put,
                test_restart_with_other_content,
                test_restart_batch,
                test_restart_lost_reply,
                test_author_and_time,
        };

        return tests_run("api restart", tests, ELEMENTSOF(tests));
}
