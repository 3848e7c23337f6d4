/* SPDX-License-Identifier: Apache-2.0 */

/* The stages of the network between machines, and what keeps it from beginning. */

#include <stdio.h>

#include "lib/model/record/network.h"
#include "tests/unit/api/fixture.h"
#include "tests/unit/fault.h"

#define NETWORK "/fleet/v1/network"
#define TRIAL   "{\"since\":9000000000,\"stage\":\"trial\"}"
#define ON      "{\"range\":\"10.32.0.0/12\",\"since\":9000000000,\"stage\":\"on\"}"
#define PEER(machine, number)                                                                     \
        "{\"machine\":\"" machine "\",\"mtu\":1450,\"number\":" #number ",\"serial\":9000000000," \
        "\"since\":9000000000}"

static void expect_refusal(Fixture *f, const char *body, int status, const char *words) {
        Reply reply = request(f, "PUT", NETWORK, "Content-Type: application/json\r\n", body);

        ck_assert_int_eq(reply.status, status);
        ck_assert_msg(strstr(reply.body, words), "%s in %s", words, reply.body);
        reply_free(&reply);
}

static void expect_record(Fixture *f, const char *key, const char *expected) {
        _cleanup_(freep) char *value = get(f, key);

        ck_assert_pstr_eq(value, expected);
}

START_TEST(test_what_keeps_a_trial_from_beginning) {
        static const char *const rows[][2] = {
                { "{\"address\":\"192.0.2.2\",\"hostname\":\"web\",\"level\":5}", "too old" },
                { "{\"hostname\":\"web\",\"level\":6}", "machine web has no address" },
                { "{\"address\":\"2001:db8::2\",\"hostname\":\"web\",\"level\":6}",
                  "machine web an IPv6 address" },
        };
        Fixture *f = fixture_new(100);

        put(f, "/fleet/machine/m0", "{\"address\":\"192.0.2.1\",\"level\":6}");
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                put(f, "/fleet/machine/m1", rows[i][0]);
                expect_refusal(f, "{\"stage\":\"trial\"}", 409, rows[i][1]);
        }
        for (int i = 1; i <= NETWORK_MACHINES_MAX; i++) {
                char key[32];

                (void)snprintf(key, sizeof(key), "/fleet/machine/m%d", i);
                put(f, key, "{\"address\":\"192.0.2.2\",\"level\":6}");
        }
        expect_refusal(f, "{\"stage\":\"trial\"}", 409, "128 machines, and the network takes 127");
        expect(f, "GET", NETWORK, NULL, 200, "{\"machines\":[],\"stage\":\"off\"}");
        expect(f, "POST", NETWORK, "", 409, NULL);

        put(f, "/fleet/machine/m0", NULL);
        expect(f, "PUT", NETWORK, "{\"stage\":\"trial\"}", 204, "");
        expect_record(f, "/fleet/checkup/ask", "{\"rings\":\"network\"}");
        fixture_free(f);
}
END_TEST

START_TEST(test_only_its_own_trial_is_ended) {
        Fixture *f = fixture_new(100);

        put(f, "/fleet/machine/m1", "{\"address\":\"10.48.0.1\",\"level\":6}");
        expect_refusal(f, ON, 409, "turned the network off");
        put(f, "/fleet/network", TRIAL);
        expect_refusal(f, "{\"range\":\"10.32.0.0/16\",\"stage\":\"on\"}", 400, "must be a /12");
        expect_refusal(f, "{\"range\":\"10.48.0.0/12\",\"since\":9000000000,\"stage\":\"on\"}", 409,
                       "the range has the address 10.48.0.1");
        expect(f, "PUT", NETWORK, ON, 204, "");
        expect(f, "PUT", NETWORK, ON, 204, "");
        expect(f, "PUT", NETWORK, "{\"stage\":\"trial\"}", 204, "");
        expect(f, "PUT", NETWORK, "{\"since\":9000000000,\"stage\":\"off\"}", 204, "");
        expect_record(f, "/fleet/network", ON);
        fixture_free(f);
}
END_TEST

START_TEST(test_removal_and_off_leave_a_later_record) {
        Fixture *f = fixture_new(100);

        put(f, "/fleet/network", ON);
        put(f, "/fleet/peer/7", PEER("m7", 7));
        put(f, "/fleet/peer/9", PEER("m9", 9));
        expect(f, "DELETE", "/fleet/v1/removals/m9", NULL, 204, "");
        expect_record(
                f, "/fleet/peer/9",
                "{\"machine\":\"m9\",\"number\":9,\"removed\":true,\"serial\":9000000001,\"since\":9000000000}");
        expect(f, "GET", NETWORK, NULL, 200,
               "{\"machines\":[{\"away\":true,\"machineID\":\"m7\",\"number\":7,\"stage\":\"off\"}],"
               "\"mtu\":1370,\"range\":\"10.32.0.0/12\",\"since\":9000000000,\"stage\":\"on\"}");

        for (int i = 10; i <= NETWORK_MACHINES_MAX; i++) {
                char key[32];

                (void)snprintf(key, sizeof(key), "/fleet/peer/%d", i);
                put(f, key, "damaged");
        }
        expect(f, "PUT", NETWORK, "{\"stage\":\"off\"}", 204, "");
        expect_record(f, "/fleet/network", "{\"since\":9000000001,\"stage\":\"off\"}");
        expect_record(f, "/fleet/peer/7", NULL);
        expect_record(f, "/fleet/peer/127", NULL);
        fixture_free(f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_what_keeps_a_trial_from_beginning,
                test_only_its_own_trial_is_ended,
                test_removal_and_off_leave_a_later_record,
        };

        return tests_run("api network", tests, ELEMENTSOF(tests));
}
