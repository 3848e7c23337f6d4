/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/record/record.h"
#include "lib/model/record/updates/versions.h"

#include <errno.h>
#include <stdlib.h>

#include "tests/unit/fault.h"

/* Decodes a record and encodes a copy of it: returns 0 and a text that the caller frees, or an
 * error. */
static int recode(RecordKind kind, const char *json, size_t n_bytes, char **ret_json, Diag *diag) {
        const Schema *schema = record_format(kind)->schema;
        Record record = { 0 }, copy = { 0 };
        int r = schema_decode(schema, json, n_bytes, record.value, diag);

        if (r < 0)
                return r;
        r = schema_copy(schema, record.value, copy.value);
        fault_assert(r < 0 || schema_equals(schema, record.value, copy.value));
        schema_done(schema, record.value);
        if (r < 0)
                return r;
        r = schema_encode(schema, copy.value, ret_json);
        schema_done(schema, copy.value);
        return r;
}

/* A value, and the result of decoding and encoding it. */
typedef struct Row {
        RecordKind kind;
        const char *json;
        const char *recoded; /* NULL: the same */
        const char *message; /* if not NULL, the value is refused with this message */
} Row;

static const Row rows[] = {
        /* Updates and feature levels. */
        { RECORD_UNIT,
          "{\"desired\":\"loaded\",\"file\":\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\","
          "\"generation\":3,\"healthyMs\":2000,\"judged\":true,\"keeps\":2,\"startOnce\":true}",
          NULL, NULL },
        { RECORD_SCHEDULE,
          "{\"desired\":\"loaded\",\"file\":\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\","
          "\"generation\":3,\"healthyMs\":2000,\"keeps\":2,\"outgoing\":true,\"startOnce\":true}",
          NULL, NULL },
        { RECORD_STATE,
          "{\"active\":\"active\",\"generation\":3,\"load\":\"loaded\",\"provisional\":true,"
          "\"state\":\"launched\",\"sub\":\"running\"}",
          NULL, NULL },
        { RECORD_VERSIONS,
          "{\"set\":\"a\",\"versions\":[{\"at\":1,\"failed\":true,\"file\":"
          "\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\"}]}",
          NULL, NULL },
        { RECORD_SET,
          "{\"at\":1,\"by\":\"anna\",\"changed\":[{\"former\":"
          "\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\",\"unit\":\"a.service\"}],\"created\":[\"b."
          "service\"],\"folder\":\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\",\"pruned\":[\"c."
          "timer\"]}",
          NULL, NULL },
        { RECORD_MACHINE, "{\"level\":5,\"quadlet\":true}", "{\"level\":5}", NULL },
        { RECORD_UNIT,
          "{\"desired\":\"loaded\",\"file\":\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\","
          "\"generation\":3,\"healthyMs\":4294967296}",
          "{\"desired\":\"loaded\",\"file\":\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\","
          "\"generation\":3,\"healthyMs\":86400000}",
          NULL },
        { RECORD_MACHINE, "{\"level\":4294967296}", "{\"level\":4294967295}", NULL },
        { RECORD_SET, "{\"changed\":[],\"created\":null}", "{}", NULL },
        { RECORD_SET, "{\"changed\":[1]}", NULL, "changed[0]: a change must be an object" },
        { RECORD_SET,
          "{\"changed\":[{\"former\":\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\",\"unit\":\"a\"}]"
          "}",
          NULL, "\"changed\" has an invalid unit name" },
        { RECORD_SET, "{\"pruned\":[\"a/b.service\"]}", NULL,
          "\"pruned\" has an invalid unit name" },
        { RECORD_SET,
          "{\"by\":"
          "\"xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx"
          "xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx\"}",
          NULL, "\"by\" is longer than 128 bytes" },

        /* The examples of docs/internals/records.md. */
        { RECORD_UNIT,
          "{\"desired\":\"launched\",\"file\":\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\","
          "\"generation\":3}",
          NULL, NULL },
        { RECORD_METADATA, "{\"disk\":\"ssd\",\"rack\":\"\"}", NULL, NULL },
        { RECORD_MACHINE,
          "{\"address\":\"10.0.0.1\",\"bootID\":\"b\",\"hostname\":\"h\",\"metadata\":{\"a\":\"1\"}"
          ",\"version\":\"2\"}",
          NULL, NULL },
        { RECORD_SCHEDULE,
          "{\"desired\":\"loaded\",\"file\":\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\","
          "\"generation\":3}",
          NULL, NULL },
        { RECORD_UNIT,
          "{\"desired\":\"launched\",\"file\":\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\","
          "\"generation\":3,\"restart\":2,\"restarts\":{\"0c1f\":5,\"1d2e\":4}}",
          NULL, NULL },
        { RECORD_UNIT,
          "{\"desired\":\"launched\",\"file\":\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\","
          "\"former\":\"e32a2bc91e4d08e955db775b4cc032f45ba7685b\",\"formerGeneration\":2,"
          "\"generation\":3,\"global\":true,\"upto\":\"0c1f\"}",
          NULL, NULL },
        { RECORD_UNIT,
          "{\"desired\":\"launched\",\"file\":\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\","
          "\"formerGeneration\":2,\"generation\":3,\"global\":false,\"upto\":\"0c1f\"}",
          "{\"desired\":\"launched\",\"file\":\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\","
          "\"generation\":3,\"global\":false}",
          NULL },
        { RECORD_UNIT,
          "{\"desired\":\"launched\",\"file\":\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\","
          "\"former\":\"x\"}",
          NULL, "\"former\" must be 40 lower-case hex digits" },
        { RECORD_SCHEDULE,
          "{\"after\":[\"1d2e\",\"0c1f\"],\"desired\":\"launched\","
          "\"file\":\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\",\"generation\":5,"
          "\"restart\":5}",
          NULL, NULL },
        { RECORD_STATE,
          "{\"generation\":0,\"state\":\"inactive\",\"waits\":\"for the end of the copy\"}", NULL,
          NULL },
        { RECORD_SCHEDULE,
          "{\"desired\":\"launched\",\"file\":\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\","
          "\"generation\":3,\"leaving\":true}",
          NULL, NULL },
        { RECORD_MACHINE, "{\"address\":\"10.0.0.1\",\"leaving\":true}", NULL, NULL },
        { RECORD_MACHINE, "{\"leaving\":false}", "{}", NULL },
        { RECORD_MACHINE,
          "{\"refused\":[{\"generation\":3,\"unit\":\"a.service\",\"why\":\"has its own\"}]}", NULL,
          NULL },
        { RECORD_MACHINE, "{\"refused\":[1]}", NULL, "refused[0]: a refusal must be an object" },
        { RECORD_MACHINE, "{\"refused\":[{}]}", NULL, "refused[0]: \"unit\" is missing or empty" },
        { RECORD_MACHINE, "{\"leaving\":\"yes\"}", NULL, "\"leaving\" must be true or false" },
        { RECORD_PLACEMENT, "{\"generation\":3,\"machine\":\"0c1f\"}", NULL, NULL },
        { RECORD_PLACEMENT, "{\"generation\":3,\"why\":\"no machine\"}", NULL, NULL },
        { RECORD_PLACEMENT, "{\"generation\":3,\"left\":[\"0c1f\",\"1d2e\"]}", NULL, NULL },
        { RECORD_STATE,
          "{\"active\":\"active\",\"generation\":3,\"hash\":"
          "\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\",\"load\":\"loaded\","
          "\"state\":\"launched\",\"sub\":\"running\",\"why\":\"x\"}",
          NULL, NULL },
        { RECORD_STATE, "{\"fell\":\"x\",\"generation\":3,\"state\":\"launched\"}", NULL, NULL },
        { RECORD_LEADER, "{\"epoch\":17,\"machine\":\"0c1f\"}", NULL, NULL },
        { RECORD_LEADER, "{\"epoch\":17,\"machine\":\"0c1f\",\"ttl\":60}", NULL, NULL },
        { RECORD_DOCTOR, "{\"machine\":\"0c1f\"}", NULL, NULL },
        { RECORD_REPORT,
          "{\"address\":\"10.0.0.1\",\"asked\":7,\"hostLost\":true,\"hostname\":\"h\",\"late\":1,"
          "\"store\":\"http://e:2379\",\"storeVersion\":\"3.4\",\"units\":2,"
          "\"version\":\"2\",\"wallMs\":9,\"why\":\"w\"}",
          NULL, NULL },
        { RECORD_REPORT, "{\"wallMs\":\"x\"}", NULL,
          "\"wallMs\" must be an integer that is not negative" },
        { RECORD_LOCK, "{\"machine\":\"0c1f\",\"stop\":20}", NULL, NULL },
        { RECORD_JOB, "{\"bootID\":\"b\",\"ended\":true,\"generation\":3,\"machine\":\"0c1f\"}",
          NULL, NULL },
        { RECORD_JOB, "{\"generation\":3,\"machine\":\"0c1f\"}", NULL, NULL },
        { RECORD_JOB, "{\"generation\":3,\"last\":9,\"machine\":\"0c1f\",\"timedOut\":true}", NULL,
          NULL },
        { RECORD_SCHEDULE,
          "{\"desired\":\"launched\",\"exclusive\":20,"
          "\"file\":\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\",\"generation\":3}",
          NULL, NULL },

        /* Any order, unknown members, null, white space. */
        { RECORD_UNIT,
          " {\"x\":[1,{}], \"generation\":1 , "
          "\"file\":\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\",\"desired\":\"inactive\"}\n",
          "{\"desired\":\"inactive\",\"file\":\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\","
          "\"generation\":1}",
          NULL },
        { RECORD_METADATA, "{\"b\":\"2\",\"a\":\"1\"}", "{\"a\":\"1\",\"b\":\"2\"}", NULL },
        { RECORD_METADATA, "{}", NULL, NULL },
        { RECORD_CLOSED, "{\"why\":\"moved\"}", NULL, NULL },
        { RECORD_CLOSED, "{}", NULL, "\"why\" is missing or empty" },
        { RECORD_CLUSTER, "{\"epoch\":0}", NULL, NULL },
        { RECORD_CLUSTER,
          "{\"backup\":{\"at\":7,\"copies\":[\"b\"],\"machine\":\"a\"},\"busy\":\"a\",\"epoch\":2,"
          "\"members\":[{\"hostname\":\"m1\",\"machine\":\"a\",\"url\":\"https://"
          "[fd00::1]:4379\"}],"
          "\"removed\":[\"c\"],\"later\":{\"x\":[1,\"y\"]},\"z\":true}",
          NULL, NULL },
        { RECORD_CLUSTER, "{\"backup\":[]}", NULL, "\"backup\" must be an object" },
        { RECORD_CLUSTER, "{\"members\":[{\"machine\":\"a\",\"url\":\"http://a:1\"}]}", NULL,
          "members[0]: \"url\" must be https://HOST:PORT" },
        { RECORD_ORIGIN, "{\"revision\":4711}", NULL, NULL },
        { RECORD_ORIGIN, "{\"revision\":9223372036854775807}", NULL,
          "\"revision\" is larger than any store's" },
        { RECORD_ORIGIN, "{\"revision\":-1}", NULL,
          "\"revision\" must be an integer that is not negative" },
        { RECORD_MACHINE, "{\"address\":null,\"metadata\":{}}", "{}", NULL },
        { RECORD_PLACEMENT, "{}", "{\"generation\":0}", NULL },
        { RECORD_STATE, "{\"state\":\"inactive\"}", "{\"generation\":0,\"state\":\"inactive\"}",
          NULL },

        { RECORD_UNIT,
          "{\"desired\":\"inactive\",\"file\":\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\","
          "\"generation\":1,\"restart\":0,\"restarts\":{\"b\":2,\"a\":1}}",
          "{\"desired\":\"inactive\",\"file\":\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\","
          "\"generation\":1,\"restarts\":{\"a\":1,\"b\":2}}",
          NULL },
        { RECORD_SCHEDULE,
          "{\"desired\":\"loaded\",\"file\":\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\","
          "\"generation\":1,\"restart\":null,\"after\":[]}",
          "{\"desired\":\"loaded\",\"file\":\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\","
          "\"generation\":1}",
          NULL },

        /* Invalid values. */
        { RECORD_JOB, "{\"ended\":true}", NULL, "\"machine\" is missing or empty" },
        { RECORD_LOCK, "{\"stop\":20}", NULL, "\"machine\" is missing or empty" },
        { RECORD_LOCK, "{\"machine\":\"0c1f\",\"stop\":-1}", NULL,
          "\"stop\" must be an integer that is not negative" },
        { RECORD_UNIT,
          "{\"desired\":\"loaded\",\"file\":\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\","
          "\"restart\":\"now\"}",
          NULL, "\"restart\" must be an integer that is not negative" },
        { RECORD_UNIT,
          "{\"desired\":\"loaded\",\"file\":\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\","
          "\"restarts\":[]}",
          NULL, "\"restarts\" must be an object of integers" },
        { RECORD_UNIT,
          "{\"desired\":\"loaded\",\"file\":\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\","
          "\"restarts\":{\"a\":-1}}",
          NULL, "\"restarts\" must be an object of integers that are not negative" },
        { RECORD_SCHEDULE,
          "{\"desired\":\"loaded\",\"file\":\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\","
          "\"after\":[1]}",
          NULL, "\"after\" must be an array of strings" },
        { RECORD_SCHEDULE,
          "{\"desired\":\"loaded\",\"file\":\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\","
          "\"after\":[\"a/b\"]}",
          NULL, "\"after\" must hold at most 8 machine IDs" },
        { RECORD_SCHEDULE,
          "{\"desired\":\"loaded\",\"file\":\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\","
          "\"after\":[\"1\",\"2\",\"3\",\"4\",\"5\",\"6\",\"7\",\"8\",\"9\"]}",
          NULL, "\"after\" must hold at most 8 machine IDs" },
        { RECORD_UNIT, "{\"file\":\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\"}", NULL,
          "\"desired\" must be inactive, loaded or launched" },
        { RECORD_UNIT, "{\"desired\":\"up\",\"file\":\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\"}",
          NULL, "\"desired\" must be inactive, loaded or launched" },
        { RECORD_UNIT, "{\"desired\":\"loaded\"}", NULL, "\"file\" is missing or empty" },
        { RECORD_UNIT, "{\"desired\":\"loaded\",\"file\":\"x/y\"}", NULL,
          "\"file\" must be 40 lower-case hex digits" },
        { RECORD_UNIT,
          "{\"desired\":\"loaded\",\"file\":\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\","
          "\"generation\":-1}",
          NULL, "\"generation\" must be an integer that is not negative" },
        { RECORD_SCHEDULE,
          "{\"desired\":\"inactive\",\"file\":\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\"}", NULL,
          "\"desired\" must be loaded or launched" },
        { RECORD_MACHINE, "{\"metadata\":[]}", NULL, "\"metadata\" must be an object of strings" },
        { RECORD_MACHINE, "{\"hostname\":1}", NULL, "\"hostname\" must be a string" },
        { RECORD_METADATA, "{\"a\":null}", NULL, "metadata \"a\" must be a string" },
        { RECORD_PLACEMENT, "{\"machine\":{}}", NULL, "\"machine\" must be a string" },
        { RECORD_PLACEMENT, "{\"machine\":\"a/b\"}", NULL, "\"machine\" must be a machine ID" },
        { RECORD_PLACEMENT, "{\"left\":[\"a/b\"]}", NULL,
          "\"left\" must hold at most 8 machine IDs" },
        { RECORD_STATE, "{}", NULL, "\"state\" must be inactive, loaded or launched" },
        { RECORD_STATE, "{\"state\":\"loaded\",\"hash\":\"zz\"}", NULL,
          "\"hash\" must be 40 lower-case hex digits" },
        { RECORD_LEADER, "{\"epoch\":1}", NULL, "\"machine\" is missing or empty" },
        { RECORD_LEADER, "[]", NULL, "the outermost JSON value must be an object" },
        { RECORD_LEADER, "", NULL, "EOF" },
};

/* Every record survives decoding and encoding, and invalid ones are refused with a reason. */
START_TEST(test_record_recode) {
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                const Row *row = &rows[i];
                _cleanup_(freep) char *json = NULL;
                Diag diag = { 0 };

                ck_assert_int_eq(recode(row->kind, row->json, strlen(row->json), &json, &diag),
                                 row->message ? -EBADMSG : 0);
                ck_assert_str_eq(diag.message, row->message ? row->message : "");
                if (!row->message)
                        ck_assert_str_eq(json, row->recoded ? row->recoded : row->json);
        }
}
END_TEST

/* All fields of a state are decoded correctly, and absent ones become an empty string, not NULL. */
START_TEST(test_state_fields) {
        static const char json[] = "{\"load\":\"loaded\",\"state\":\"loaded\",\"generation\":9}";
        _cleanup_(state_record_done) StateRecord record = { 0 };

        ck_assert_int_eq(state_record_decode(json, strlen(json), &record, NULL), 0);
        ck_assert_str_eq(record.load, "loaded");
        ck_assert_str_eq(record.active, "");
        ck_assert_str_eq(record.sub, "");
        ck_assert_str_eq(record.hash, "");
        ck_assert_int_eq(record.state, JOB_STATE_LOADED);
        ck_assert_uint_eq(record.generation, 9);
        ck_assert_ptr_null(record.why);
}
END_TEST

/* A record that would not fit into one request to the store, or that no decoder would accept, is
 * not encoded. */
START_TEST(test_encode_refuses) {
        UnitRecord unit = { .desired = JOB_STATE_LOADED, .generation = UINT64_MAX };
        _cleanup_(freep) char *why = calloc(1, RECORD_MAX_BYTES + 1);
        PlacementRecord placement = { .why = why };
        char *json = NULL;

        memcpy(unit.file, "8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7", UNIT_HASH_BYTES);
        ck_assert_int_eq(unit_record_encode(&unit, &json), -ERANGE);

        memset(why, 'x', RECORD_MAX_BYTES);
        ck_assert_int_eq(placement_record_encode(&placement, &json), -ENOBUFS);
        ck_assert_ptr_null(json);
}
END_TEST

/* A restart on one machine concerns only that machine, but the next request gets a generation above
 * all of them. */
START_TEST(test_generations) {
        static const char json[] =
                "{\"desired\":\"launched\",\"file\":\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\","
                "\"generation\":7,\"restart\":6,\"restarts\":{\"a\":5,\"b\":9}}";
        _cleanup_(unit_record_done) UnitRecord record = { 0 }, copy = { 0 };

        ck_assert_int_eq(unit_record_decode(json, strlen(json), &record, NULL), 0);
        ck_assert_uint_eq(unit_record_generation_on(&record, "a"), 7);
        ck_assert_uint_eq(unit_record_restart_on(&record, "a"), 6);
        ck_assert_uint_eq(unit_record_generation_on(&record, "b"), 9);
        ck_assert_uint_eq(unit_record_restart_on(&record, "b"), 9);
        ck_assert_uint_eq(unit_record_generation_on(&record, "c"), 7);
        ck_assert_uint_eq(unit_record_last_generation(&record), 9);

        ck_assert_int_eq(unit_record_copy_request(&record, &copy), 0);
        ck_assert(unit_record_same_request(&record, &copy));
        copy.restarts.entries[1].generation++;
        ck_assert(!unit_record_same_request(&record, &copy));
}
END_TEST

/* While a global unit has two contents, it depends on the machine what the record says. */
START_TEST(test_two_contents) {
        static const char json[] =
                "{\"desired\":\"launched\",\"file\":\"8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7\","
                "\"former\":\"e32a2bc91e4d08e955db775b4cc032f45ba7685b\",\"formerGeneration\":3,"
                "\"generation\":7,\"restarts\":{\"d\":9},\"upto\":\"b\"}";
        static const struct {
                const char *machine, *file;
                uint64_t generation;
        } expected[] = {
                { "a", "8bde", 7 }, { "b", "8bde", 7 }, { "b1", "e32a", 3 }, { "d", "e32a", 9 }
        };
        _cleanup_(unit_record_done) UnitRecord record = { 0 }, copy = { 0 };

        ck_assert_int_eq(unit_record_decode(json, strlen(json), &record, NULL), 0);
        for (size_t i = 0; i < ELEMENTSOF(expected); i++) {
                const char *machine = expected[i].machine;

                ck_assert_int_eq(
                        strncmp(unit_record_file_on(&record, machine), expected[i].file, 4), 0);
                ck_assert_uint_eq(unit_record_generation_on(&record, machine),
                                  expected[i].generation);
        }

        ck_assert_int_eq(unit_record_copy_request(&record, &copy), 0);
        ck_assert(unit_record_same_request(&record, &copy));
        copy.rollout->upto[0] = 'c';
        ck_assert(!unit_record_same_request(&record, &copy));
        free(TAKE(copy.rollout));
        ck_assert(!unit_record_same_request(&record, &copy));
}
END_TEST

/* A failed decode leaves the result unchanged. */
START_TEST(test_failed_decode_changes_nothing) {
        static const char json[] = "{\"address\":\"a\",\"version\":1}";
        char address[] = "untouched";
        MachineRecord record = { .address = address };

        ck_assert_int_eq(machine_record_decode(json, strlen(json), &record, NULL), -EBADMSG);
        ck_assert_ptr_eq(record.address, address);
        ck_assert_str_eq(address, "untouched");
}
END_TEST

static int run_recode(void *context) {
        const Row *row = context;
        _cleanup_(freep) char *json = NULL;
        int r;

        r = recode(row->kind, row->json, strlen(row->json), &json, NULL);
        fault_assert((r == 0) == (json != NULL));
        return r;
}

/* Without memory, neither decoding nor encoding leaves anything behind. */
START_TEST(test_record_survives_oom) {
        for (size_t i = 0; i < ELEMENTSOF(rows); i++)
                if (!rows[i].message)
                        ck_assert_uint_gt(fault_sweep(run_recode, (void *)&rows[i]), 1);
}
END_TEST

/* Otherwise a unit whose check fails during the upgrade would count as failed for good. */
START_TEST(test_a_failing_check_that_a_release_has_stored_is_observed) {
        static const char json[] =
                "{\"generation\":1,\"state\":\"launched\",\"why\":\"its health check fails: 503\"}";
        _cleanup_(state_record_done) StateRecord record = { 0 };

        ck_assert_int_eq(state_record_decode(json, strlen(json), &record, NULL), 0);
        ck_assert(record.is_observed);
}
END_TEST

START_TEST(test_custom_fields_are_compared) {
        MetadataEntry entry = { "a", "1" };
        Machine with_level = { .id = "m", .has_level = true }, without = { .id = "m" };

        ck_assert(!metadata_record_equals(&(Metadata){ &entry, 1 }, &(Metadata){ 0 }));
        ck_assert(!reboot_record_equals(&(RebootRecord){ REBOOT_DUE },
                                        &(RebootRecord){ REBOOT_READY }));
        ck_assert(
                reboot_record_equals(&(RebootRecord){ REBOOT_DUE }, &(RebootRecord){ REBOOT_DUE }));
        ck_assert(!pause_record_equals(&(PauseRecord){ .machines = &with_level, .n_machines = 1 },
                                       &(PauseRecord){ .machines = &without, .n_machines = 1 }));
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_record_recode,
                                       test_state_fields,
                                       test_encode_refuses,
                                       test_generations,
                                       test_two_contents,
                                       test_failed_decode_changes_nothing,
                                       test_record_survives_oom,
                                       test_custom_fields_are_compared,
                                       test_a_failing_check_that_a_release_has_stored_is_observed };

        return tests_run("record", tests, ELEMENTSOF(tests));
}
