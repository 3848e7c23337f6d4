/* SPDX-License-Identifier: Apache-2.0 */

/* Parts of lists, large pages, and what they cost (docs/reference/api.md). */

#include <stdio.h>

#include "api/list.h"
#include "tests/unit/api/waiting.h"
#include "tests/unit/fault.h"

static void put_on(Fixture *f, const char *machine, const char *unit) {
        char key[128], placement[128];

        put_unit(f, unit, "launched", 1);
        (void)snprintf(placement, sizeof(placement), "{\"generation\":1,\"machine\":\"%s\"}",
                       machine);
        (void)snprintf(key, sizeof(key), "/fleet/placement/%s", unit);
        put(f, key, placement);
        (void)snprintf(key, sizeof(key), "/fleet/schedule/%s/%s", machine, unit);
        put(f, key, "{\"desired\":\"launched\",\"file\":\"" FILE_HASH "\"}");
        (void)snprintf(key, sizeof(key), "/fleet/state/%s/%s", machine, unit);
        put(f, key, "{\"active\":\"active\",\"generation\":1,\"state\":\"launched\"}");
        (void)snprintf(key, sizeof(key), "/fleet/machine/%s", machine);
        put(f, key, "{}");
}

static void append_entries(const Page *page, Buf *text) {
        int r = 0;

        for (size_t i = 0; i < page->n_units; i++)
                r |= buf_printf(text, "%s/%s:%s ", page->units[i].machine_id ?: "-",
                                page->units[i].name, page->units[i].current_state ?: "-");
        for (size_t i = 0; i < page->n_states; i++)
                r |= buf_printf(text, "%s/%s ", page->states[i].machine_id, page->states[i].name);
        for (size_t i = 0; i < page->n_machines; i++)
                r |= buf_printf(text, "%s ", page->machines[i].id);
        ck_assert_int_eq(r, 0);
}

/* Reads all pages, and checks their entries. Returns how many pages there were. */
static unsigned expect_list(Fixture *f, const char *query, const char *entries) {
        _cleanup_(buf_done) Buf text = buf_make(1 << 20);
        _cleanup_(page_done) Page page = { 0 };
        unsigned n_pages = 0;

        do {
                char path[512];
                Reply reply;

                (void)snprintf(path, sizeof(path), "/fleet/v1/%s&nextPageToken=%s", query,
                               n_pages++ ? page.next_page_token : "");
                reply = request(f, "GET", path, NULL, NULL);
                ck_assert_int_eq(reply.status, 200);
                ck_assert_uint_lt(strlen(reply.body), LIST_LARGE_BYTES * 3 / 2);
                page_done(&page);
                ck_assert_int_eq(page_decode(reply.body, strlen(reply.body), &page, NULL), 0);
                reply_free(&reply);
                append_entries(&page, &text);
        } while (page.next_page_token);
        ck_assert_msg(streq(text.data ? text.data : "", entries), "%s: %.500s", query, text.data);
        return n_pages;
}

static Fixture *start_three(uint16_t token_limit) {
        Fixture *f = fixture_new(token_limit);

        put(f, "/fleet/file/" FILE_HASH, "[Service]\nExecStart=/bin/true\n");
        put_on(f, "b2", "v.path");
        put_on(f, "b2", "w@1.path");
        put_on(f, "a", "w@2.path");
        put_on(f, "b1", "x.path");
        return f;
}

static Fixture *start_indexed(void) {
        Fixture *f = start_three(100);

        put(f, "/fleet/versions/x.path", "{\"set\":\"s\",\"versions\":[]}");
        put(f, "/fleet/in-set/s/x.path", "");
        put(f, "/fleet/in-set/s/gone.path", "");
        put(f, "/fleet/engine/leader", "{\"machine\":\"a\"}");
        expect(f, "GET", "/fleet/v1/selection?set=s", NULL, 204, NULL);
        put(f, "/fleet/engine/sets", SET_INDEX_COMPLETE);
        return f;
}

START_TEST(test_selections) {
        static const char *const rows[][2] = {
                { "selection?set=s", "b1/x.path:launched b1/x.path " },
                { "selection?set=s&unitPrefix=x&unitPrefix=x.&unitPrefix=v",
                  "b2/v.path:launched b1/x.path:launched b2/v.path b1/x.path " },
                { "selection?machineID=b2&machineID=a&machineID=b",
                  "b2/v.path:- b2/w@1.path:- a/w@2.path:- " },
                /* Only the former machine of the first has a state, and both of the second. */
                { "selection?unitPrefix=w",
                  "b1/w@1.path:inactive a/w@2.path:launched b2/w@1.path a/w@2.path " },
        };
        Fixture *f = start_indexed();

        put(f, "/fleet/placement/w@1.path", "{\"from\":\"b2\",\"machine\":\"b1\"}");
        put(f, "/fleet/placement/w@2.path", "{\"left\":[\"b2\"],\"machine\":\"a\"}");
        put(f, "/fleet/state/b2/w@2.path", "{\"active\":\"active\",\"state\":\"launched\"}");
        for (size_t i = 0; i < ELEMENTSOF(rows); i++)
                ck_assert_uint_eq(expect_list(f, rows[i][0], rows[i][1]), 1);
        fixture_free(f);
}
END_TEST

START_TEST(test_selection_limits) {
        _cleanup_(buf_done) Buf text = buf_make(1 << 20);
        Fixture *f = start_indexed();
        char key[64], hash[UNIT_HASH_BYTES];

        expect(f, "GET", "/fleet/v1/selection?unitPrefix=", NULL, 400, NULL);
        expect(f, "GET", "/fleet/v1/selection?set=a/b", NULL, 400, NULL);
        expect(f, "GET", "/fleet/v1/selection?set=s&machineID=a", NULL, 400, NULL);
        ck_assert_int_eq(buf_append_string(&text, "/fleet/v1/selection?"), 0);
        for (unsigned i = 0; i < 256; i++)
                ck_assert_int_eq(buf_printf(&text, "unitPrefix=p%u.&", i), 0);
        expect(f, "GET", text.data, NULL, 200, NULL);
        ck_assert_int_eq(buf_append_string(&text, "unitPrefix=q"), 0);
        expect(f, "GET", text.data, NULL, 400, NULL);

        buf_clear(&text);
        ck_assert_int_eq(buf_append_string(&text, "[Path]\n"), 0);
        for (unsigned i = 0; i < 500; i++)
                ck_assert_int_eq(buf_printf(&text, "PathExists=/%01000u\n", i), 0);
        unit_text_hash(text.data, text.n_bytes, hash);
        (void)snprintf(key, sizeof(key), "/fleet/file/%s", hash);
        put(f, key, text.data);
        for (unsigned i = 0; i < 40; i++) {
                char record[128];

                (void)snprintf(key, sizeof(key), "/fleet/unit/large@%u.path", i);
                (void)snprintf(record, sizeof(record),
                               "{\"desired\":\"inactive\",\"file\":\"%s\",\"generation\":1}", hash);
                put(f, key, record);
        }
        expect(f, "GET", "/fleet/v1/selection?unitPrefix=large@", NULL, 413, NULL);
        fixture_free(f);
}
END_TEST

START_TEST(test_prefixes_select) {
        static const char *const rows[][2] = {
                { "units?unitPrefix=w%40", "b2/w@1.path:launched a/w@2.path:launched " },
                { "units?unitPrefix=w@2.path&pages=large", "a/w@2.path:launched " },
                { "units?machinePrefix=b&sets=true",
                  "b1/x.path:launched b2/v.path:launched b2/w@1.path:launched " },
                { "units?machinePrefix=b&unitPrefix=w", "b2/w@1.path:launched " },
                { "units?unitPrefix=w%FF", "" },
                { "state?unitPrefix=w", "b2/w@1.path a/w@2.path " },
                { "state?unitPrefix=w&machinePrefix=a", "a/w@2.path " },
                { "state?unitPrefix=w&machineID=b2", "b2/w@1.path " },
                { "state?order=machine", "a/w@2.path b1/x.path b2/v.path b2/w@1.path " },
                { "state?order=machine&machinePrefix=b&unitPrefix=w", "b2/w@1.path " },
                { "state?order=machine&terse=true", "a/w@2.path b1/x.path b2/v.path b2/w@1.path " },
                { "state?order=machine&machinePrefix=b2/v", "" },
                { "machines?machinePrefix=b", "b1 b2 " },
                { "machines?machinePrefix=c", "" },
        };

        for (uint16_t token_limit = 1; token_limit <= 3; token_limit++) {
                Fixture *f = start_three(token_limit);

                for (size_t i = 0; i < ELEMENTSOF(rows); i++)
                        (void)expect_list(f, rows[i][0], rows[i][1]);
                expect(f, "GET", "/fleet/v1/state?order=machine&unitName=x.path", NULL, 400, NULL);
                fixture_free(f);
        }
}
END_TEST

START_TEST(test_machines_by_host) {
        for (uint16_t token_limit = 1; token_limit <= 3; token_limit++) {
                Fixture *f = start_three(token_limit);

                put(f, "/fleet/machine/a", "{\"address\":\"10.0.0.1\",\"hostname\":\"web1.a\"}");
                put(f, "/fleet/machine/b1", "{\"address\":\"10.0.0.2\",\"hostname\":\"web10\"}");
                put(f, "/fleet/machine/b2", "{\"address\":\"10.0.0.2\",\"hostname\":\"WEB1\"}");
                (void)expect_list(f, "machines?host=web1", "a b2 ");
                (void)expect_list(f, "machines?host=web10.b", "b1 ");
                (void)expect_list(f, "machines?host=10.0.0.2", "b1 b2 ");
                (void)expect_list(f, "machines?host=10.0.0.1&host=web10", "a b1 ");
                (void)expect_list(f, "machines?host=web1&machinePrefix=b", "b2 ");
                (void)expect_list(f, "machines?host=web", "");
                expect(f, "GET",
                       "/fleet/v1/"
                       "machines?host=a&host=b&host=c&host=d&host=e&host=f&host=g&host=h&host=i",
                       NULL, 400, NULL);
                fixture_free(f);
        }
}
END_TEST

START_TEST(test_lists_by_machine_and_leftovers) {
        Fixture *f = start_three(100);

        put_on(f, "a", "x.path");
        put(f, "/fleet/unit/v.path", NULL);
        put(f, "/fleet/state/b2/v.path", "damaged");
        (void)expect_list(f, "units?machinePrefix=b", "b2/w@1.path:launched ");
        (void)expect_list(f, "state?order=machine&machinePrefix=b", "b1/x.path b2/w@1.path ");
        fixture_free(f);
}
END_TEST

static void give_all(Fixture *f, const char *file) {
        static const char *const units[] = { "v", "w@1", "w@2", "x" };
        char hash[UNIT_HASH_BYTES], key[128], record[128];

        unit_text_hash(file, strlen(file), hash);
        (void)snprintf(key, sizeof(key), "/fleet/file/%s", hash);
        put(f, key, file);
        (void)snprintf(record, sizeof(record), "{\"desired\":\"launched\",\"file\":\"%s\"}", hash);
        for (size_t i = 0; i < ELEMENTSOF(units); i++) {
                (void)snprintf(key, sizeof(key), "/fleet/unit/%s.path", units[i]);
                put(f, key, record);
        }
}

START_TEST(test_large_pages_end_by_bytes) {
        _cleanup_(freep) char *file = NULL, *state = NULL;
        Fixture *f = start_three(2);

        ck_assert_uint_eq(expect_list(f, "machines?pages=large", "a b1 b2 "), 1);
        ck_assert_int_gt(asprintf(&file, "[Unit]\nDescription=%0400000d\n", 0), 0);
        give_all(f, file);
        ck_assert_uint_eq(expect_list(f, "units?pages=large",
                                      "b2/v.path:launched b2/w@1.path:launched a/w@2.path:launched "
                                      "b1/x.path:launched "),
                          2);

        ck_assert_int_gt(asprintf(&state, "{\"state\":\"loaded\",\"why\":\"%0600000d\"}", 0), 0);
        put(f, "/fleet/state/a/w@2.path", state);
        put(f, "/fleet/state/b2/v.path", state);
        put_on(f, "c", "z.path");
        put_on(f, "z", "y.path");
        ck_assert_uint_eq(
                expect_list(f, "state?order=machine",
                            "a/w@2.path b1/x.path b2/v.path b2/w@1.path c/z.path z/y.path "),
                6); /* a full page, then those of b, c, d, e and the rest */
        fixture_free(f);
}
END_TEST

/* A client can join the two lists, and the store is spared a read for each unit. */
START_TEST(test_units_and_their_states_apart) {
        Fixture *f = start_three(100);
        uint64_t n_reads;

        put_unit(f, "y.path", "inactive", 1);
        n_reads = store_stats(f->store).n_requests;
        (void)expect_list(f, "units?pages=large&states=false",
                          "b2/v.path:- b2/w@1.path:- a/w@2.path:- b1/x.path:- -/y.path:inactive ");
        ck_assert_uint_eq(store_stats(f->store).n_requests - n_reads,
                          3); /* units, file, placements */

        expect(f, "GET", "/fleet/v1/state?order=machine&machinePrefix=a&current=true", NULL, 200,
               "{\"states\":[{\"currentState\":\"launched\",\"machineID\":\"a\",\"name\":\"w@2."
               "path\","
               "\"systemdActiveState\":\"active\"}]}");
        expect(f, "GET", "/fleet/v1/state?order=machine&machinePrefix=a", NULL, 200,
               "{\"states\":[{\"machineID\":\"a\",\"name\":\"w@2.path\","
               "\"systemdActiveState\":\"active\"}]}");
        fixture_free(f);
}
END_TEST

START_TEST(test_facts_are_shown_on_request) {
        Fixture *f = fixture_new(100);

        put(f, "/fleet/machine/a", "{\"facts\":{\"cores\":\"8\"},\"hostname\":\"one\"}");
        expect(f, "GET", "/fleet/v1/machines", NULL, 200, "{\"machines\":[{\"id\":\"a\"}]}");
        expect(f, "GET", "/fleet/v1/machines?facts=true", NULL, 200,
               "{\"machines\":[{\"facts\":{\"cores\":\"8\",\"hostname\":\"one\"},\"id\":\"a\","
               "\"level\":0}]}");
        fixture_free(f);
}
END_TEST

/* Opens a wait for so many units to stop, each of which runs on a machine of its own. Returns how many
 * watches that takes. */
static uint64_t open_wait_for(Fixture *f, unsigned n_units, Client *ret_client) {
        _cleanup_(buf_done) Buf body = buf_make(1 << 20);
        uint64_t n_before = store_stats(f->store).n_watches;
        int r = buf_append_string(&body, "{\"state\":\"gone\",\"units\":[");

        for (unsigned i = 0; i < n_units; i++) {
                char name[32];

                (void)snprintf(name, sizeof(name), "%u.path", i);
                put_on(f, name, name);
                r |= buf_printf(&body, "{\"name\":\"%s\"}%s", name, i + 1 < n_units ? "," : "]}");
        }
        ck_assert_int_eq(r, 0);
        *ret_client = wait_open(f, body.data);
        return store_stats(f->store).n_watches - n_before;
}

/* In a large cluster a wait follows only its own units, as far as the daemon's limit allows. */
START_TEST(test_waits_in_a_large_cluster) {
        enum { UNITS = API_WAIT_SPARE_MAX / 2 + 1, WATCHES = 3 };
        Fixture *f = start();
        Client first, second;

        ck_assert_uint_eq(open_wait_for(f, UNITS, &first), UNITS * WATCHES);
        ck_assert_uint_eq(open_wait_for(f, UNITS, &second), WATCHES);
        put(f, "/fleet/unit/7.path", NULL);
        put(f, "/fleet/placement/7.path", NULL);
        put(f, "/fleet/state/7.path/7.path", NULL);
        fixture_settle(f, &first);
        expect_line(&first, "\"name\":\"7.path\",\"outcome\":\"reached\"");
        client_close(&first);
        client_close(&second);
        fixture_settle(f, NULL);

        ck_assert_uint_eq(open_wait_for(f, UNITS, &first), UNITS * WATCHES);
        client_close(&first);
        fixture_free(f);
}
END_TEST

/* Its own record and its placement, and no states. */
START_TEST(test_a_template_goes_without_reading_all_units) {
        Fixture *f = start();
        Client client;

        put_unit(f, "t@.path", "inactive", 1);
        client = wait_open(f, "{\"state\":\"gone\",\"units\":[{\"name\":\"t@.path\"}]}");
        fixture_settle(f, &client);
        ck_assert_uint_eq(store_stats(f->store).n_watches, 2);
        put(f, "/fleet/unit/t@.path", NULL);
        fixture_settle(f, &client);
        expect_line(&client, "\"name\":\"t@.path\",\"outcome\":\"reached\"");
        client_close(&client);
        fixture_free(f);
}
END_TEST

/* The store gives all units at once, but a page has room for only one file. */
START_TEST(test_large_pages_end_by_files) {
        Fixture *f = start_three(1);

        ck_assert_uint_gt(expect_list(f, "units?pages=large",
                                      "b2/v.path:launched b2/w@1.path:launched a/w@2.path:launched "
                                      "b1/x.path:launched "),
                          1);
        fixture_free(f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_selections,
                test_selection_limits,
                test_prefixes_select,
                test_machines_by_host,
                test_lists_by_machine_and_leftovers,
                test_large_pages_end_by_bytes,
                test_facts_are_shown_on_request,
                test_waits_in_a_large_cluster,
                test_a_template_goes_without_reading_all_units,
                test_large_pages_end_by_files,
                test_units_and_their_states_apart,
        };

        return tests_run("api list parts", tests, ELEMENTSOF(tests));
}
