/* SPDX-License-Identifier: Apache-2.0 */

/* GET events: what is told, from where, and how a reply ends. */

#include <stdio.h>
#include <unistd.h>

#include "api/api-private.h"
#include "api/events/query.h"
#include "tests/unit/api/waiting.h"
#include "tests/unit/fault.h"

enum { HEARTBEAT_US = EVENTS_HEARTBEAT_S * US_PER_S };

/* HTTP/1.0, so that no chunk cuts a line. */
static Client events_open(Fixture *f, const char *query) {
        Client client = client_open(f);
        char text[256];

        (void)snprintf(text, sizeof(text), "GET /fleet/v1/events?%s HTTP/1.0\r\n\r\n", query);
        client_send(f, &client, text, strlen(text));
        for (int i = 0; i < 5; i++)
                fixture_settle(f, &client);
        return client;
}

static void expect_events(Fixture *f, const char *query, const char *lines) {
        _cleanup_(client_close) Client client = events_open(f, query);

        ck_assert(client.is_closed);
        for (char *c = client.text; (c = strchr(c, '"'));)
                *c = '\'';
        ck_assert_str_eq(strstr(client.text, "\r\n\r\n") + 4, lines);
}

START_TEST(test_events_of_each_record) {
        Fixture *f = start();

        put_unit(f, "a.service", "launched", 5);
        put(f, "/fleet/placement/a.service", "{\"why\":\"no ssd\"}");
        put(f, "/fleet/placement/a.service", "{\"machine\":\"m1\"}");
        put_state(f, "a.service", "launched", "failed", 5, "oh");
        put(f, "/fleet/unit/bad.service", "{");
        put(f, "/fleet/foreign", "x");
        put(f, "/fleet/engine/leader", "{\"epoch\":1,\"machine\":\"m1\"}");
        put(f, "/fleet/machine/m1", "{\"leaving\":true}");
        put(f, "/fleet/machine/m1", NULL);
        put(f, "/fleet/state/m1/a.service", NULL);
        put(f, "/fleet/engine/brake", "{\"machines\":[{\"id\":\"m1\"}],\"more\":2}");
        put(f, "/fleet/evict/m1", "{}");
        put(f, "/fleet/unit/a.service", NULL);
        put(f, "/fleet/job/a.service", "{\"generation\":5,\"machine\":\"m1\"}");
        put(f, "/fleet/job/a.service", "{\"ended\":true,\"generation\":5,\"machine\":\"m1\"}");
        expect_events(
                f, "back=1000",
                "{'event':'mark','revision':1}\n"
                "{'event':'member','machineID':'m1','primaryIP':'10.0.0.1','revision':2}\n"
                "{'desiredState':'launched','event':'requested','generation':5,'hash':'" FILE_HASH
                "','name':'a.service','revision':4}\n"
                "{'event':'unplaced','name':'a.service','revision':5,'why':'no ssd'}\n"
                "{'event':'placed','machineID':'m1','name':'a.service','revision':6}\n"
                "{'event':'state','generation':5,'machineID':'m1','name':'a.service','revision':7,'"
                "systemdActiveState':'failed','systemdSubState':'x','why':'oh'}\n"
                "{'event':'leader','machineID':'m1','revision':10}\n"
                "{'event':'leaving','machineID':'m1','revision':11}\n"
                "{'event':'gone','machineID':'m1','revision':12}\n"
                "{'event':'removed','machineID':'m1','name':'a.service','revision':13}\n"
                "{'event':'retained','machines':3,'revision':14}\n"
                "{'event':'evicted','machineID':'m1','revision':15}\n"
                "{'event':'destroyed','name':'a.service','revision':16}\n"
                "{'event':'finished','generation':5,'machineID':'m1','name':'a.service','revision':"
                "18}\n"
                "{'event':'present','revision':18}\n");
        fixture_free(f);
}
END_TEST

START_TEST(test_events_begin_where_history_does) {
        static const char lines[] =
                "{'event':'member','listed':true,'machineID':'m1','revision':22}\n"
                "{'event':'mark','revision':22}\n"
                "{'event':'gone','machineID':'m1','revision':23}\n"
                "{'event':'present','revision':23}\n";
        Fixture *f = start();

        while (memory_store_revision(f->memory) < 22)
                put(f, "/fleet/machine/m1", "{}");
        put(f, "/fleet/machine/m1", NULL);
        expect_events(f, "back=1&list=true", lines);
        memory_store_compact(f->memory, 22);
        expect_events(f, "back=100&list=true", lines);
        expect_events(f, "after=22&list=true", lines);
        expect(f, "GET", "/fleet/v1/events?after=21", NULL, 410,
               "{\"error\":{\"code\":410,\"message\":\"revision 21 is not in the store's history, "
               "which reaches from 22 to 23\"}}");
        expect(f, "GET", "/fleet/v1/events?after=24", NULL, 410, NULL);
        expect(f, "GET", "/fleet/v1/events?after=-1", NULL, 400, NULL);
        expect(f, "GET", "/fleet/v1/events?after=22&back=1", NULL, 400, NULL);
        expect(f, "GET", "/fleet/v1/events?follow=maybe", NULL, 400, NULL);
        fixture_free(f);
}
END_TEST

START_TEST(test_events_follow_until_the_store_is_lost) {
        Fixture *f = start();
        _cleanup_(client_close) Client client = events_open(f, "follow=true");

        put(f, "/fleet/machine/m1", NULL);
        fixture_settle(f, &client);
        expect_line(&client, "{\"event\":\"present\",\"revision\":3}\n{\"atMs\":");
        fixture_advance(f, &client, HEARTBEAT_US);
        expect_line(&client, "{\"event\":\"mark\",\"revision\":4}\n");
        ck_assert(!client.is_closed);

        api_set_available(f->api, false);
        fixture_advance(f, &client, HEARTBEAT_US);
        ck_assert(client.is_closed);
        ck_assert_uint_eq(store_stats(f->store).n_watches, 0);
        fixture_free(f);
}
END_TEST

/* The store behind a new connection may be a restored one, and steady events put off the heartbeat. */
START_TEST(test_events_do_not_cross_a_reconnection) {
        Fixture *f = start();
        _cleanup_(client_close) Client client = events_open(f, "follow=true");

        store_memory_set_faults(f->store, &(StoreFaults){ .is_cut = true });
        fixture_settle(f, &client);
        store_memory_set_faults(f->store, &(StoreFaults){ 0 });
        put(f, "/fleet/machine/m1", NULL);
        fixture_advance(f, &client, US_PER_S);
        ck_assert_ptr_null(strstr(client.text, "gone"));
        ck_assert(client.is_closed);
        fixture_free(f);
}
END_TEST

START_TEST(test_events_end_in_a_store_that_others_use) {
        Fixture *f = start();
        Client client;

        put(f, "/other/key", "x");
        client = events_open(f, "back=2");
        fixture_advance(f, &client, HEARTBEAT_US);
        expect_line(&client, "{\"event\":\"present\",\"revision\":3}\n");
        ck_assert(client.is_closed);
        client_close(&client);
        fixture_free(f);
}
END_TEST

/* A client continues after its last mark, which a compaction must not have passed. */
START_TEST(test_marks_keep_up_with_the_store) {
        Fixture *f = start();
        _cleanup_(client_close) Client client = events_open(f, "follow=true");

        put(f, "/fleet/machine/m1", NULL);
        fixture_settle(f, &client);
        fixture_advance(f, &client, US_PER_S / 5);
        expect_line(&client, "{\"event\":\"mark\",\"revision\":4}\n");

        put(f, "/other/key", "x");
        fixture_advance(f, &client, HEARTBEAT_US);
        ck_assert(!strstr(client.text, "\"revision\":5"));
        fixture_advance(f, &client, HEARTBEAT_US);
        expect_line(&client, "{\"event\":\"mark\",\"revision\":5}\n");

        memory_store_compact(f->memory, 5);
        expect_events(f, "after=5",
                      "{'event':'mark','revision':5}\n{'event':'present','revision':5}\n");
        fixture_free(f);
}
END_TEST

START_TEST(test_events_await_a_slow_history) {
        static const char text[] = "GET /fleet/v1/events?back=2 HTTP/1.0\r\n\r\n";
        Fixture *f = start();
        _cleanup_(client_close) Client client = client_open(f);

        /* Only the report of the watch is late. */
        ck_assert_int_gt(write(client.fd, text, strlen(text)), 0);
        while (f->api->n_replies[API_CLASS_EVENTS][0] == 0)
                ck_assert_int_eq(loop_turn(f->loop, 0), 0);
        store_memory_set_faults(f->store, &(StoreFaults){ .latency_us = 12 * US_PER_S });
        fixture_settle(f, &client);
        store_memory_set_faults(f->store, &(StoreFaults){ 0 });

        fixture_advance(f, &client, 11 * US_PER_S);
        ck_assert(!client.is_closed);
        fixture_advance(f, &client, 30 * US_PER_S);
        expect_line(&client, "\"revision\":2}\n{\"event\":\"present\",\"revision\":3}\n");
        fixture_free(f);
}
END_TEST

enum { N_MANY = 12000 };

/* Reads on, and checks that each of the many states comes once, in order. */
static void expect_many(Fixture *f, Client *client) {
        unsigned n = 0;

        for (int i = 0; i < 20; i++)
                fixture_advance(f, client, US_PER_S);
        for (char *rest, *line = strtok_r(client->text, "\n", &rest); line;
             line = strtok_r(NULL, "\n", &rest)) {
                const char *name = strstr(line, "\"name\":\"u");

                fault_assert(!name || strtoul(name + 9, NULL, 10) == n++);
        }
        ck_assert_uint_eq(n, N_MANY);
        client_close(client);
}

START_TEST(test_events_wait_in_the_store_for_a_slow_client) {
        Fixture *f = start();
        Client client = events_open(f, "follow=true");
        char name[64];

        for (unsigned i = 0; i < N_MANY; i++) {
                (void)snprintf(name, sizeof(name), "u%05u.service", i);
                put_state(f, name, "launched", "active", 1, NULL);
                if (i % 500 == 0)
                        fixture_settle(f, NULL);
        }
        fixture_advance(f, NULL, US_PER_S);
        ck_assert_uint_eq(store_stats(f->store).n_watches, 0);
        expect_many(f, &client);

        client = events_open(f, "list=true");
        expect_many(f, &client);
        fixture_free(f);
}
END_TEST

START_TEST(test_too_many_read_events) {
        Client clients[API_EVENT_STREAMS_MAX];
        Fixture *f = start();

        for (size_t i = 0; i < ELEMENTSOF(clients); i++)
                clients[i] = events_open(f, "follow=true");
        expect(f, "GET", "/fleet/v1/events", NULL, 503, NULL);
        client_close(&clients[0]);
        fixture_settle(f, NULL);
        expect_events(f, "", "{'event':'mark','revision':3}\n{'event':'present','revision':3}\n");

        fixture_free(f);
        for (size_t i = 1; i < ELEMENTSOF(clients); i++)
                client_close(&clients[i]);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_events_of_each_record,
                test_events_begin_where_history_does,
                test_events_follow_until_the_store_is_lost,
                test_events_do_not_cross_a_reconnection,
                test_events_end_in_a_store_that_others_use,
                test_events_wait_in_the_store_for_a_slow_client,
                test_marks_keep_up_with_the_store,
                test_events_await_a_slow_history,
                test_too_many_read_events,
        };

        return tests_run("api events", tests, ELEMENTSOF(tests));
}
