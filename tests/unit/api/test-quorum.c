/* SPDX-License-Identifier: Apache-2.0 */

/* GET members, and what the API refuses and doctor finds because of it. */

#include <stdio.h>

#include "lib/store/backend.h"
#include "tests/unit/api/fixture.h"
#include "tests/unit/fault.h"

#define MEMBERS                                                                        \
        "\"members\":[{\"hostname\":\"one\",\"machine\":\"m1\",\"url\":\"https://"     \
        "10.0.0.1:4379\"},"                                                            \
        "{\"hostname\":\"two\",\"machine\":\"m2\",\"url\":\"https://10.0.0.2:4379\"}," \
        "{\"hostname\":\"three\",\"machine\":\"m3\",\"url\":\"https://10.0.0.3:4379\"}]"

static const char due[] = "{\"bootID\":\"b1\",\"stage\":\"due\"}";
static const char ready[] = "{\"bootID\":\"b1\",\"stage\":\"ready\"}";

/* The store in memory, with members. */
static struct {
        StoreVtable vtable;
        void (*cancel)(StoreRequest *request); /* of the store in memory */
        Fixture *fixture;
        StoreMember members[4];
        size_t n_members;
        const char *key, *value; /* written once, while the members are being asked */
} etcd;

static void on_members_due(LoopDeferred *deferred) {
        if (etcd.key)
                ck_assert_int_eq(memory_store_write(etcd.fixture->memory, TAKE(etcd.key),
                                                    store_bytes(etcd.value)),
                                 0);
        store_request_finish(container_of(deferred, StoreRequest, completion), 0,
                             &(StoreReply){ .members = etcd.members, .n_members = etcd.n_members });
}

static int ask_members(Store *store, StoreRequest *request, uint64_t) {
        request->completion.fn = on_members_due;
        loop_defer(store->loop, &request->completion);
        return 0;
}

static void cancel(StoreRequest *request) {
        if (request->completion.fn != on_members_due)
                etcd.cancel(request);
}

/* Three healthy members, each of them ready to reboot; and m4, which is none. */
static Fixture *with_three(void) {
        Fixture *f = fixture_new_with(&(ApiOptions){ .token_limit = 100, .machine = "m1" });
        static const char *const names[] = { "m1", "m2", "m3", "m4" };

        memset(&etcd, 0, sizeof(etcd));
        etcd.fixture = f;
        etcd.vtable = *f->store->vtable;
        etcd.cancel = etcd.vtable.cancel;
        etcd.vtable.members = ask_members;
        etcd.vtable.cancel = cancel;
        f->store->vtable = &etcd.vtable;
        etcd.n_members = 3;
        for (size_t i = 0; i < ELEMENTSOF(names); i++) {
                char key[32];

                etcd.members[i] = (StoreMember){ names[i], "u", "3.5.16", .is_current = true };
                (void)snprintf(key, sizeof(key), "/fleet/machine/%s", names[i]);
                put(f, key, "{\"bootID\":\"b1\"}");
                (void)snprintf(key, sizeof(key), "/fleet/reboot/%s", names[i]);
                put(f, key, ready);
        }
        put(f, "/fleet/cluster", "{" MEMBERS "}");
        return f;
}

static void expect_part(Fixture *f, const char *method, const char *path, const char *body,
                        int status, const char *part) {
        Reply reply = request(f, method, path, "Content-Type: application/json\r\n", body);

        ck_assert_msg(reply.status == status && strstr(reply.body, part), "%s: %d %s", part,
                      reply.status, reply.body);
        reply_free(&reply);
}

static void expect_refusal(Fixture *f, const char *part) {
        expect_part(f, "PUT", "/fleet/v1/reboots/m1", due, 409, part);
        expect(f, "GET", "/fleet/v1/reboots/m1", NULL, 200, ready);
}

START_TEST(test_members_are_shown) {
        Fixture *f = with_three();

        etcd.members[0].is_leader = true;
        etcd.members[1] = (StoreMember){ "m2", "u" };
        etcd.members[2] = (StoreMember){ "", "p", .is_learner = true };
        put(f, "/fleet/reboot/m2", due);
        expect(f, "GET", "/fleet/v1/members", NULL, 200,
               "{\"members\":[{\"health\":\"healthy\",\"hostname\":\"one\",\"leader\":true,"
               "\"machine\":\"m1\",\"url\":\"u\",\"version\":\"3.5.16\"},"
               "{\"away\":\"reboot\",\"health\":\"down\",\"hostname\":\"two\",\"machine\":\"m2\","
               "\"url\":\"u\"},{\"health\":\"down\",\"learner\":true,\"url\":\"p\"}]}");
        put(f, "/fleet/cluster", NULL);
        expect(f, "GET", "/fleet/v1/members", NULL, 200, "{\"members\":[]}");
        fixture_free(f);
}
END_TEST

START_TEST(test_one_member_reboots_at_a_time) {
        Fixture *f = with_three();

        expect(f, "PUT", "/fleet/v1/reboots/m2", due, 204, "");
        expect_refusal(f, "member two is rebooting");
        expect(f, "PUT", "/fleet/v1/reboots/m4", due, 204, "");
        put(f, "/fleet/machine/m2", NULL);
        expect_refusal(f, "member two is rebooting");
        put(f, "/fleet/machine/m2", "{\"bootID\":\"b2\"}");
        etcd.members[1].is_current = false;
        expect_refusal(f, "member two has not caught up");
        etcd.members[1].is_current = true;
        expect(f, "PUT", "/fleet/v1/reboots/m1", due, 204, "");
        expect(f, "GET", "/fleet/v1/reboots/m1", NULL, 200, due);
        fixture_free(f);
}
END_TEST

/* Each of these happens after the records were read, as by another admin. */
START_TEST(test_a_member_goes_meanwhile) {
        static const struct {
                const char *key, *value, *part;
        } rows[] = {
                { "/fleet/reboot/m3", due, "member three is rebooting" },
                { "/fleet/cluster", "{\"busy\":\"m3\"," MEMBERS "}", "three is being restarted" },
                { "/fleet/cluster", "{\"removed\":[\"m3\"]," MEMBERS "}",
                  "three is being removed" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Fixture *f = with_three();

                etcd.key = rows[i].key;
                etcd.value = rows[i].value;
                expect_refusal(f, rows[i].part);
                fixture_free(f);
        }
}
END_TEST

START_TEST(test_no_reboot_without_a_majority) {
        Fixture *f = with_three();

        put(f, "/fleet/machine/m3", "{\"bootID\":\"b1\",\"leaving\":true}");
        expect_refusal(f, "three may be shutting down");
        put(f, "/fleet/machine/m3", NULL);
        etcd.members[2].version = NULL;
        expect_refusal(f, "member three is down");
        etcd.n_members = 2;
        expect_refusal(f, "one of two members");
        fixture_free(f);
}
END_TEST

static void expect_finding(Fixture *f, const char *part) {
        expect_part(f, "GET", "/fleet/v1/doctor", NULL, 200, part);
}

START_TEST(test_doctor_checks_members) {
        Fixture *f = with_three();

        expect_finding(f, "3 of 3 members healthy; the quorum is 2");
        etcd.members[1].version = "3.5.1";
        etcd.members[2].version = "3.4.23";
        expect_finding(f, "one has 3.5.16, three has 3.4.23");
        expect_finding(f, "upgrade the older ones");
        etcd.members[2].version = NULL;
        expect_finding(f, "this member of the store is missing");
        etcd.members[2].is_learner = true;
        expect_finding(f, "a learner that was never promoted");
        expect_finding(f, "the store has two members");
        fixture_free(f);
}
END_TEST

START_TEST(test_one_member_is_taken_out_at_a_time) {
        Fixture *f = with_three();

        expect(f, "DELETE", "/fleet/v1/members/m4", NULL, 204, "");
        etcd.members[2].version = NULL;
        expect_part(f, "DELETE", "/fleet/v1/members/m2", NULL, 409, "member three is down");
        expect(f, "DELETE", "/fleet/v1/members/m3", NULL, 204, "");
        expect(f, "DELETE", "/fleet/v1/members/m3", NULL, 204, "");
        expect_part(f, "DELETE", "/fleet/v1/members/m2", NULL, 409, "three is being removed");
        expect_part(f, "GET", "/fleet/v1/cluster", NULL, 200, "\"removed\":[\"m3\"]");
        expect_part(f, "GET", "/fleet/v1/removals/m3", NULL, 200, "\"replicated\":true");
        fixture_free(f);
}
END_TEST

START_TEST(test_a_member_that_only_etcd_knows_is_taken_out) {
        Fixture *f = with_three();

        etcd.members[etcd.n_members++].url = "https://10.0.0.4:4379";
        expect(f, "DELETE", "/fleet/v1/members/m4", NULL, 204, "");
        expect_part(f, "GET", "/fleet/v1/cluster", NULL, 200, "0.4:4379\"}],\"removed\":[\"m4\"]");
        fixture_free(f);
}
END_TEST

START_TEST(test_the_cluster_record_is_compared) {
        Fixture *f = fixture_new(100);

        expect(f, "GET", "/fleet/v1/cluster", NULL, 200, "{\"epoch\":0}");
        expect(f, "PUT", "/fleet/v1/cluster/0", "{\"epoch\":1,\"later\":[]}", 204, "");
        expect_part(f, "PUT", "/fleet/v1/cluster/0", "{}", 409, "has changed");
        expect_part(f, "PUT", "/fleet/v1/cluster/-1", "{}", 400, "not a revision");
        expect_part(f, "GET", "/fleet/v1/cluster", NULL, 200, "\"later\":[]");
        fixture_free(f);
}
END_TEST

/* `fleetd follow` returns as soon as the machine is a member, before that has told of its data. */
START_TEST(test_a_machine_that_is_still_following_is_not_away) {
        static const char path[] = "/fleet/v1/cluster?awaited=true";
        Fixture *f = fixture_new(100);

        put(f, "/fleet/awaited/a", "{\"hostname\":\"one\"}");
        put(f, "/fleet/awaited/b", "{\"hostname\":\"two\"}");
        expect_part(f, "GET", path, NULL, 200, "\"awaited\":[\"one\",\"two\"]");
        put(f, "/fleet/machine/a", "{}");
        expect_part(f, "GET", path, NULL, 200, "\"awaited\":[\"two\"]");
        put(f, "/fleet/machine/b", "{}");
        expect_part(f, "GET", path, NULL, 409, "is back, but has not finished following");
        fixture_free(f);
}
END_TEST

START_TEST(test_a_write_that_fills_the_store_may_have_been_made) {
        Fixture *f = fixture_new(100);

        memory_store_fill_after(f->memory, 1);
        expect_part(f, "PUT", "/fleet/v1/cluster/0", "{\"epoch\":1}", 500,
                    "it is full; see: fleetctl doctor. The change may have been made");
        expect_part(f, "GET", "/fleet/v1/cluster", NULL, 200, "\"epoch\":1");
        fixture_free(f);
}
END_TEST

static void on_stored(StoreRequest *, int status, const StoreReply *) {
        ck_assert_int_eq(status, 0);
}

static void put_on_lease(Fixture *f, const char *key, int64_t lease) {
        const StoreOp op = { .key = store_bytes(key),
                             .value = store_bytes("{\"ttl\":300}"),
                             .lease = lease };
        StoreRequest request = { 0 };

        ck_assert_int_eq(store_lease_grant_as(f->store, &request, lease, 300, US_PER_S, on_stored),
                         0);
        fixture_settle(f, NULL);
        ck_assert_int_eq(store_txn(f->store, &request, &(StoreTxn){ .ops = &op, .n_ops = 1 },
                                   US_PER_S, on_stored),
                         0);
        fixture_settle(f, NULL);
}

static void expect_record(Fixture *f, const char *key, const char *value) {
        _cleanup_(freep) char *stored = get(f, key);

        ck_assert_pstr_eq(stored, value);
}

/* m1 has survived a lost quorum. m3 has more locks than one transaction takes. */
START_TEST(test_a_removal_ends_the_leases_of_dropped_members) {
        enum { N_LOCKS = 70 };
        static const char *const words[] = { "hold", "held/m3" };
        Fixture *f = with_three();
        char key[64];

        put_on_lease(f, "/fleet/machine/m1", 1);
        put_on_lease(f, "/fleet/machine/m2", 2);
        put_on_lease(f, "/fleet/machine/m3", 3);
        for (int i = 0; i < 2 * N_LOCKS; i++) {
                (void)snprintf(key, sizeof(key), "/fleet/%s/u%d.service", words[i % 2], i / 2);
                put(f, key, "{\"machine\":\"m3\",\"stop\":4}");
        }
        etcd.n_members = 1;
        expect_finding(f, "etcd no longer has this member");
        expect(f, "DELETE", "/fleet/v1/members/m4", NULL, 204, "");
        expect_record(f, "/fleet/machine/m2", "{\"ttl\":300}");

        expect(f, "DELETE", "/fleet/v1/members/m2", NULL, 204, "");
        expect_record(f, "/fleet/machine/m1", "{\"ttl\":300}");
        expect_record(f, "/fleet/machine/m2", NULL);
        expect_record(f, "/fleet/machine/m3", NULL);
        for (int i = 0; i < 2 * N_LOCKS; i++) {
                (void)snprintf(key, sizeof(key), "/fleet/%s/u%d.service", words[i % 2], i / 2);
                expect_record(f, key, "{\"machine\":\"m3\",\"stop\":304}");
        }

        /* One that was taken out in good order is still being drained. */
        put_on_lease(f, "/fleet/machine/m2", 4);
        expect(f, "DELETE", "/fleet/v1/members/m2", NULL, 204, "");
        expect_record(f, "/fleet/machine/m2", "{\"ttl\":300}");
        fixture_free(f);
}
END_TEST

START_TEST(test_doctor_names_the_way_to_etcd_3_6) {
        static const struct {
                const char *version;
                bool is_noted;
        } rows[] = { { "3.4.23" },       { "3.5.0" },  { "3.5.1", true }, { "3.5.9", true },
                     { "3.5.25", true }, { "3.5.26" }, { "3.6.1" } };
        Fixture *f = with_three();

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Reply reply;

                for (size_t k = 0; k < etcd.n_members; k++)
                        etcd.members[k].version = rows[i].version;
                reply = request(f, "GET", "/fleet/v1/doctor", NULL, NULL);
                ck_assert_msg(!!strstr(reply.body, "run 3.5.26 or later") == rows[i].is_noted, "%s",
                              rows[i].version);
                ck_assert_ptr_nonnull(strstr(reply.body, "\"name\":\"members\",\"problems\":0"));
                reply_free(&reply);
        }
        fixture_free(f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_members_are_shown,
                test_one_member_reboots_at_a_time,
                test_a_member_goes_meanwhile,
                test_no_reboot_without_a_majority,
                test_doctor_checks_members,
                test_one_member_is_taken_out_at_a_time,
                test_a_member_that_only_etcd_knows_is_taken_out,
                test_a_write_that_fills_the_store_may_have_been_made,
                test_a_removal_ends_the_leases_of_dropped_members,
                test_doctor_names_the_way_to_etcd_3_6,
                test_the_cluster_record_is_compared,
                test_a_machine_that_is_still_following_is_not_away,
        };

        return tests_run("api quorum", tests, ELEMENTSOF(tests));
}
