/* SPDX-License-Identifier: Apache-2.0 */

/* The records of backups, restores and moves, as the API keeps them. */

#include <stdio.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/text.h"
#include "lib/model/level.h"
#include "tests/unit/api/fixture.h"
#include "tests/unit/fault.h"

#define FIRST  "/fleet/v1/transfers/00000000000a"
#define SECOND "/fleet/v1/transfers/00000000000b"
#define PART   "{\"unit\":\"db.service\",\"id\":7,\"names\":[\"/srv\"]}"
#define FOUR   PART "," PART "," PART "," PART ","
#define MOVE   "{\"verb\":\"move\",\"source\":\"m1\",\"machine\":\"m2\",\"parts\":[" PART "]}"
#define BACKUP "{\"verb\":\"backup\",\"machine\":\"m1\",\"parts\":[" PART "]}"

static void add_machine(Fixture *f, const char *key, unsigned level) {
        _cleanup_(freep) char *value = text_format("{\"level\":%u}", level);

        put(f, key, value);
}

static Fixture *cluster_new(void) {
        Fixture *f = fixture_new(100);

        add_machine(f, "/fleet/machine/m1", LEVEL_2_4);
        add_machine(f, "/fleet/machine/m2", LEVEL_2_4);
        put(f, "/fleet/data/db.service", "{\"id\":7,\"machine\":\"m1\",\"names\":[\"/srv\"]}");
        return f;
}

START_TEST(test_a_bad_request_for_a_transfer_is_refused) {
        Fixture *f = cluster_new();

        expect(f, "PUT", "/fleet/v1/transfers/1", MOVE, 400, NULL);
        expect(f, "PUT", FIRST, "{\"verb\":\"backup\",\"machine\":\"m1\"}", 400, NULL);
        expect(f, "PUT", FIRST, "{\"verb\":\"move\",\"machine\":\"m2\",\"parts\":[" PART "]}", 400,
               NULL);
        expect(f, "PUT", FIRST, "{\"verb\":\"restore\",\"machine\":\"m2\",\"parts\":[" PART "]}",
               400, NULL);
        expect(f, "PUT", FIRST,
               "{\"verb\":\"snapshots\",\"machine\":\"m2\",\"parts\":[" FOUR FOUR FOUR FOUR PART
               "]}",
               400, NULL);
        expect(f, "PUT", FIRST,
               "{\"verb\":\"move\",\"source\":\"m1\",\"machine\":\"m2\",\"parts\":[" PART "],"
               "\"fallbacks\":[\"m1\",\"m3\",\"m4\",\"m5\",\"m6\"]}",
               400, NULL);
        expect(f, "PUT", FIRST, "{\"verb\":\"backup\",\"machine\":\"m2\",\"parts\":[" PART "]}",
               409, NULL);
        expect(f, "GET", FIRST, NULL, 410, NULL);
        expect(f, "PUT", FIRST, BACKUP, 204, "");
        fixture_free(f);
}
END_TEST

START_TEST(test_a_unit_has_one_transfer_at_a_time) {
        Fixture *f = cluster_new();

        expect(f, "PUT", FIRST, MOVE, 204, "");
        expect(f, "PUT", FIRST, MOVE, 204, "");
        expect(f, "PUT", SECOND, BACKUP, 409, NULL);
        expect(f, "DELETE", FIRST, NULL, 204, "");
        expect(f, "GET", "/fleet/v1/transfers", NULL, 200, "{\"transfers\":[]}");
        expect(f, "PUT", SECOND, BACKUP, 204, "");

        /* A request that no machine has taken blocks nothing for long. */
        fixture_advance(f, NULL, (uint64_t)(TRANSFER_TAKE_S + 1) * US_PER_S);
        expect(f, "PUT", "/fleet/v1/transfers/00000000000c", MOVE, 204, "");
        fixture_free(f);
}
END_TEST

START_TEST(test_the_snapshots_of_other_units_need_new_machines) {
        static const char all[] = "{\"verb\":\"snapshots\",\"machine\":\"m1\"}";
        static const char other[] =
                "{\"verb\":\"snapshots\",\"machine\":\"m1\",\"parts\":[{\"unit\":\"a.service\",\"from\":\"db.service\"}]}";
        Fixture *f = cluster_new();

        add_machine(f, "/fleet/machine/m1", LEVEL_3_0);
        add_machine(f, "/fleet/machine/m2", LEVEL_2_4);
        expect(f, "PUT", FIRST, all, 409, NULL);
        expect(f, "PUT", FIRST, other, 409, NULL);
        add_machine(f, "/fleet/machine/m2", LEVEL_3_0);
        expect(f, "PUT", FIRST, all, 204, "");
        expect(f, "PUT", SECOND, other, 204, "");
        fixture_free(f);
}
END_TEST

START_TEST(test_a_switch_cannot_be_cancelled) {
        Fixture *f = cluster_new();

        put(f, "/fleet/transfer/00000000000a",
            "{\"verb\":\"move\",\"stage\":\"switched\",\"source\":\"m1\",\"machine\":\"m2\",\"parts\":[" PART
            "]}");
        expect(f, "DELETE", FIRST, NULL, 409, NULL);
        fixture_free(f);
}
END_TEST

START_TEST(test_a_start_that_hangs_does_not_bar_the_way_back) {
        Fixture *f = cluster_new();

        put(f, "/fleet/transfer/00000000000a",
            "{\"verb\":\"move\",\"stage\":\"switched\",\"source\":\"m2\",\"machine\":\"m1\",\"parts\":[" PART
            "]}");
        expect(f, "PUT", SECOND, BACKUP, 409, NULL);
        expect(f, "PUT", SECOND, MOVE, 204, "");
        fixture_free(f);
}
END_TEST

START_TEST(test_old_transfers_make_room) {
        Fixture *f = cluster_new();
        _cleanup_(freep) char *ended = NULL;

        expect(f, "PUT", FIRST, BACKUP, 204, "");
        expect(f, "DELETE", FIRST, NULL, 204, "");
        ended = get(f, "/fleet/transfer/00000000000a");
        for (unsigned i = 1; i < TRANSFERS_MAX; i++) {
                _cleanup_(freep) char *key = text_format("/fleet/transfer/1%011x", i);

                put(f, key, ended);
        }
        expect(f, "PUT", SECOND, BACKUP, 409, NULL);
        fixture_advance(f, NULL, (uint64_t)601 * US_PER_S);
        expect(f, "PUT", SECOND, BACKUP, 204, "");
        expect(f, "GET", FIRST, NULL, 410, NULL);

        /* A failed move stays for the doctor. */
        expect(f, "DELETE", SECOND, NULL, 204, "");
        expect(f, "PUT", FIRST, MOVE, 204, "");
        expect(f, "DELETE", FIRST, NULL, 204, "");
        fixture_advance(f, NULL, (uint64_t)601 * US_PER_S);
        expect(f, "PUT", "/fleet/v1/transfers/00000000000c", BACKUP, 204, "");
        expect(f, "GET", FIRST, NULL, 200, NULL);
        expect(f, "GET", SECOND, NULL, 410, NULL);
        fixture_free(f);
}
END_TEST

START_TEST(test_a_backup_of_data_is_overdue_after_an_hour) {
        DataRecord record = { .backup = { "daily", .due_s = 1000, .made_s = 10 } };

        ck_assert_int_eq(data_backup_state(&record, 4600), BACKUP_IN_ORDER);
        ck_assert_int_eq(data_backup_state(&record, 4601), BACKUP_OVERDUE);
        record.backup.calendar = NULL;
        ck_assert_int_eq(data_backup_state(&record, 4601), BACKUP_IN_ORDER);
}
END_TEST

START_TEST(test_a_new_copy_of_data_gets_another_id_that_is_related) {
        static const uint32_t formers[] = { 1, 65535, 65536, INT32_MAX };
        static const uint64_t randoms[] = { 0, UINT64_C(65533) << 32, UINT64_MAX };

        FOREACH_IN_ARRAY (const uint64_t, random, randoms, ELEMENTSOF(randoms)) {
                ck_assert(data_id_next(0, *random) > 0 && data_id_next(0, *random) <= INT32_MAX);
                FOREACH_IN_ARRAY (const uint32_t, former, formers, ELEMENTSOF(formers)) {
                        const uint32_t id = data_id_next(*former, *random);

                        ck_assert(id != *former && data_ids_are_related(id, *former));
                }
        }
        ck_assert(!data_ids_are_related(65535, 65536) && !data_ids_are_related(0, 1));
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_a_bad_request_for_a_transfer_is_refused,
                test_a_unit_has_one_transfer_at_a_time,
                test_the_snapshots_of_other_units_need_new_machines,
                test_a_switch_cannot_be_cancelled,
                test_a_start_that_hangs_does_not_bar_the_way_back,
                test_old_transfers_make_room,
                test_a_backup_of_data_is_overdue_after_an_hour,
                test_a_new_copy_of_data_gets_another_id_that_is_related,
        };

        return tests_run("api transfers", tests, ELEMENTSOF(tests));
}
