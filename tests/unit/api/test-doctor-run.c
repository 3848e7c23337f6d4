/* SPDX-License-Identifier: Apache-2.0 */

/* GET doctor: how a run reads the records, asks the daemons, waits for them, and ends. */

#include <stdio.h>

#include "tests/unit/api/checkup.h"
#include "tests/unit/fault.h"

static uint64_t count_requests(Fixture *f, const char *expected) {
        const uint64_t n_before = store_stats(f->store).n_requests;
        char *body = doctor(f);

        ck_assert_msg(strstr(body, expected), "%s", body);
        free(body);
        return store_stats(f->store).n_requests - n_before;
}

START_TEST(test_small_records_get_large_pages) {
        Fixture *f = healthy();
        const uint64_t n_least = count_requests(f, "1 content (");

        for (unsigned i = 0; i < 999; i++) {
                char text[64], key[64], hash[UNIT_HASH_BYTES];

                (void)snprintf(text, sizeof(text), "[Unit]\nDescription=%u\n", i);
                unit_text_hash(text, strlen(text), hash);
                (void)snprintf(key, sizeof(key), "/fleet/file/%s", hash);
                put(f, key, text);
        }
        ck_assert_uint_eq(count_requests(f, "1000 contents ("), n_least + 1);
        fixture_free(f);
}
END_TEST

/* An answer to an earlier doctor run does not count. A silent daemon is waited for, but not for
 * ever. */
START_TEST(test_checkup_patience) {
        Fixture *f = healthy();
        uint64_t begin_us = f->env.now_us;
        char *body;

        put(f, "/fleet/report/m1/1", "{\"asked\":1}");
        body = doctor(f);
        ck_assert_msg(strstr(body, "web1 (10.0.0.1) did not answer"), "%s", body);
        ck_assert_uint_ge(f->env.now_us - begin_us, 2 * US_PER_S);
        ck_assert_uint_le(f->env.now_us - begin_us, 3 * US_PER_S);
        free(body);
        fixture_free(f);
}
END_TEST

/* With a full store the daemons cannot be asked. The doctor run says so, and still checks everything
 * else. */
START_TEST(test_checkup_of_a_full_store) {
        Fixture *f = healthy();
        char *body;

        put(f, "/fleet/unit/b.service", UNIT);
        memory_store_set_full(f->memory, true);
        body = doctor(f);
        ck_assert_msg(strstr(body, "the store accepts no more writes: full"), "%s", body);
        ck_assert_msg(strstr(body, "the machines cannot be asked for reports"), "%s", body);
        ck_assert_msg(strstr(body, "it is scheduled nowhere"), "%s", body);
        free(body);
        fixture_free(f);
}
END_TEST

/* A status that only root may see is no finding. The refused write still shows a full store. */
START_TEST(test_status_only_for_root) {
        for (int is_full = 0; is_full < 2; is_full++) {
                Fixture *f = healthy();
                char *body;

                memory_store_hide_status(f->memory);
                memory_store_set_full(f->memory, is_full);
                body = doctor(f);
                ck_assert_msg(strstr(body, "only to root"), "%s", body);
                ck_assert_msg(strstr(body, is_full ? "cannot be asked" : "\"findings\":[]"), "%s",
                              body);
                free(body);
                fixture_free(f);
        }
}
END_TEST

/* Without a store the machine reports what it knows by itself; every other request is refused. */
START_TEST(test_checkup_alone) {
        Fixture *f = healthy();
        char *body;

        api_set_available(f->api, false);
        expect(f, "GET", "/fleet/v1/machines", NULL, 503, NULL);
        expect(f, "PUT", "/fleet/v1/doctor", "{}", 405, NULL);
        body = doctor(f);
        ck_assert_msg(
                strstr(body, "this machine gets no answer from the store: it cannot reach etcd"),
                "%s", body);
        ck_assert_msg(strstr(body, "look at etcd, or at the machine that serves"), "%s", body);
        free(body);

        api_set_closed(f->api, "its records are in http://b now");
        body = doctor(f);
        ck_assert_msg(strstr(body, "have this machine use the store that has the records now"),
                      "%s", body);
        ck_assert_ptr_null(strstr(body, "look at etcd"));
        free(body);
        fixture_free(f);
}
END_TEST

/* While a doctor run runs, a second one is refused. A client that disconnects ends its own. */
START_TEST(test_one_at_a_time) {
        static const char get[] = "GET /fleet/v1/doctor HTTP/1.1\r\nHost: x\r\n\r\n";
        Fixture *f = healthy();
        Client client = client_open(f);
        char *body;

        put(f, "/fleet/report/m1/1", NULL);
        client_send(f, &client, get, sizeof(get) - 1);
        fixture_settle(f, &client);
        expect(f, "GET", "/fleet/v1/doctor", NULL, 503, NULL);
        client_close(&client);
        fixture_settle(f, NULL);
        answer(f, "/fleet/report/m1/1", 0, "");
        body = doctor(f);
        ck_assert_msg(strstr(body, "\"findings\":[]"), "%s", body);
        free(body);
        fixture_free(f);
}
END_TEST

/* Every record counts once, however many pages they fill. */
START_TEST(test_several_pages) {
        static const char *const records[][2] = { { "unit", UNIT },
                                                  { "schedule/m1", ROW },
                                                  { "state/m1", UP } };
        Fixture *f = healthy();
        _cleanup_(freep) char *body = NULL;
        char text[128];

        for (size_t k = 0; k < ELEMENTSOF(records); k++)
                for (int i = 0; i < STORE_PAGE_KEYS; i++) {
                        (void)snprintf(text, sizeof(text), "/fleet/%s/u%d.service", records[k][0],
                                       i);
                        put(f, text, records[k][1]);
                }
        body = doctor(f);
        (void)snprintf(text, sizeof(text), "%d units, %d assignments, 1 content (0 of them unused)",
                       STORE_PAGE_KEYS + 1, STORE_PAGE_KEYS + 1);
        ck_assert_msg(strstr(body, text) && strstr(body, "\"findings\":[]"), "%.900s", body);
        fixture_free(f);
}
END_TEST

/* The store is lost, and the daemon has not noticed yet. */
START_TEST(test_store_falls_silent) {
        Fixture *f = healthy();
        _cleanup_(freep) char *body = NULL;

        store_memory_set_faults(f->store, &(StoreFaults){ .is_cut = true });
        body = doctor(f);
        ck_assert_msg(strstr(body, "this machine gets no answer from the store"), "%s", body);
        fixture_free(f);
}
END_TEST

static void on_granted(StoreRequest *, int status, const StoreReply *) {
        ck_assert_int_eq(status, 0);
}

/* The answers of thousands of daemons hold up the store. A long lease is the sign of such a cluster. */
START_TEST(test_large_cluster_outlasts_a_pause) {
        static const char text[] = "GET /fleet/v1/doctor HTTP/1.1\r\nHost: x\r\n\r\n";

        for (uint64_t at_ms = 5; at_ms < 100; at_ms += 20) {
                Fixture *f = healthy();
                Client client = client_open(f);
                StoreRequest grant = { 0 };

                ck_assert_int_eq(store_lease_grant(f->store, &grant, 60, US_PER_S, on_granted), 0);
                fixture_settle(f, &client);
                memory_store_set_costs(f->memory, (MemoryCosts){ .request_us = 1 });
                store_memory_set_faults(f->store, &(StoreFaults){ .latency_us = 10 * US_PER_MS });
                client_send(f, &client, text, strlen(text));
                fixture_advance(f, &client, at_ms * US_PER_MS);
                memory_store_freeze(f->memory, 8 * US_PER_S);
                fixture_advance(f, &client, 12 * US_PER_S);
                ck_assert_msg(strstr(client.text, "1 machine, 1 answer"), "%s", client.text);
                client_close(&client);
                fixture_free(f);
        }
}
END_TEST

static Fixture *with_many_machines(void) {
        Fixture *f = healthy();
        char key[64], value[64];

        for (unsigned i = 2; i <= 1200; i++) {
                (void)snprintf(key, sizeof(key), "/fleet/machine/m%u", i);
                (void)snprintf(value, sizeof(value), "{\"address\":\"2001:db8::%u\",\"level\":6}",
                               i);
                put(f, key, value);
        }
        return f;
}

/* 1,200 machines get 3 s to spread their answers over, and the usual 2 s. */
START_TEST(test_many_machines_answer_in_turn) {
        Fixture *f = with_many_machines();
        Reply reply = request(f, "GET", "/fleet/v1/doctor?progress=true", NULL, NULL);
        _cleanup_(freep) char *ask = get(f, "/fleet/checkup/ask");
        const char *progress = strstr(reply.body,
                                      "\"progress\":\"1199 machines have yet to answer\"}\n");

        ck_assert_msg(strstr(ask, "\"spreadMs\":3000"), "%s", ask);
        ck_assert_msg(progress && strstr(progress, "did not answer within 5 s"), "%.900s",
                      reply.body);
        reply_free(&reply);
        reply = request(f, "GET", "/fleet/v1/doctor", NULL, NULL);
        ck_assert_ptr_null(strstr(reply.body, "progress"));
        reply_free(&reply);
        fixture_free(f);
}
END_TEST

/* The status has been sent by then, so the failure is a finding. */
START_TEST(test_store_is_lost_after_some_progress) {
        static const char text[] = "GET /fleet/v1/doctor?progress=true HTTP/1.1\r\nHost: x\r\n\r\n";
        Fixture *f = with_many_machines();
        Client client = client_open(f);

        client_send(f, &client, text, strlen(text));
        fixture_advance(f, &client, 2 * US_PER_S);
        store_memory_set_faults(f->store, &(StoreFaults){ .is_cut = true });
        fixture_advance(f, &client, 10 * US_PER_S);
        ck_assert_msg(strstr(client.text, "\"name\":\"store\",\"problems\":1") &&
                              strstr(client.text, "could not be read to the end"),
                      "%s", client.text);
        client_close(&client);
        fixture_free(f);
}
END_TEST

/* The slowness is named, and a quick run is possible meanwhile. */
START_TEST(test_distant_store) {
        static const char full[] = "GET /fleet/v1/doctor HTTP/1.1\r\nHost: x\r\n\r\n";
        static const char quick[] = "GET /fleet/v1/doctor?quick=true HTTP/1.1\r\nHost: x\r\n\r\n";
        Fixture *f = with_many_machines();
        Client first = client_open(f), second = client_open(f);

        store_memory_set_faults(f->store, &(StoreFaults){ .latency_us = 1100 * US_PER_MS });
        client_send(f, &first, full, strlen(full));
        client_send(f, &second, quick, strlen(quick));
        fixture_advance(f, &second, 60 * US_PER_S);
        ck_assert_msg(strstr(second.text, "the store is slow: it took 2200 ms") &&
                              strstr(second.text, "left-out"),
                      "%.900s", second.text);
        client_close(&first);
        client_close(&second);
        fixture_free(f);
}
END_TEST

START_TEST(test_quick) {
        static const char *const cases[][2] = {
                { ",\"view\":true,\"known\":9",
                  "\"problems\":0,\"summary\":\"9 units, as the leader" },
                { ",\"view\":true,\"unplaced\":3,\"unplacedUnits\":[\"b.service no tape\"]",
                  "\"subject\":\"b.service\",\"what\":\"no machine fits: no tape" },
                { ",\"view\":true,\"unplaced\":3", "\"name\":\"units\",\"problems\":3" },
                { "", "the leader is still reading" },
                { NULL, "the leader did not answer" },
        };

        for (size_t i = 0; i < ELEMENTSOF(cases); i++) {
                Fixture *f = with_many_machines();
                _cleanup_(freep) char *ask = NULL;
                Reply reply;

                put(f, "/fleet/unit/unread.service", "{nonsense");
                put(f, "/fleet/report/m1/1", "{\"asked\":1}");
                if (cases[i][0])
                        answer(f, "/fleet/report/m1/1", 0, cases[i][0]);
                reply = request(f, "GET", "/fleet/v1/doctor?quick=true", NULL, NULL);
                ask = get(f, "/fleet/checkup/ask");
                ck_assert_msg(strstr(ask, "\"quick\":true,\"rings\":\"m1\""), "%s", ask);
                ck_assert_msg(strstr(reply.body, cases[i][1]) && strstr(reply.body, "left-out") &&
                                      !strstr(reply.body, "unread") &&
                                      !strstr(reply.body, "a machine (2001"),
                              "%.2000s", reply.body);
                reply_free(&reply);
                fixture_free(f);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_small_records_get_large_pages,
                test_checkup_patience,
                test_checkup_of_a_full_store,
                test_status_only_for_root,
                test_checkup_alone,
                test_one_at_a_time,
                test_several_pages,
                test_store_falls_silent,
                test_large_cluster_outlasts_a_pause,
                test_many_machines_answer_in_turn,
                test_store_is_lost_after_some_progress,
                test_distant_store,
                test_quick,
        };

        return tests_run("api doctor run", tests, ELEMENTSOF(tests));
}
