/* SPDX-License-Identifier: Apache-2.0 */

/* Each record that a release has written is read whole (tests/upgrade/stored/README.md). */

#include <glob.h>
#include <jansson.h>
#include <stdio.h>

#include "lib/registry/private.h"
#include "tests/sim/rig.h"
#include "tests/unit/fault.h"

/* Is it a value that an encoder leaves out? */
static bool is_default(const json_t *value) {
        return json_is_false(value) || (json_is_integer(value) && json_integer_value(value) == 0) ||
               (json_is_array(value) && json_array_size(value) == 0) ||
               (json_is_object(value) && json_object_size(value) == 0);
}

static void assert_has_members(const char *line, json_t *was, const json_t *now) {
        const char *name;
        json_t *value;

        json_object_foreach (was, name, value) {
                const json_t *found = json_object_get(now, name);

                ck_assert_msg(found ? json_equal(value, found) : is_default(value),
                              "\"%s\" is lost or changed in %s", name, line);
        }
}

/* `line` is a key, a blank and a value. Writing the decoded value again shows what has been read. */
static void assert_whole(Registry *registry, const char *line) {
        const char *value = strchr(line, ' ') + 1;
        const StoreKv kv = { .key = { line, (size_t)(value - 1 - line) },
                             .value = store_bytes(value) };
        _cleanup_(freep) char *again = NULL;
        const Schema *schema;
        json_t *was, *now;
        Record record;

        ck_assert_msg(record_decode(registry, &kv, false, false, &record) == 0, "%s", line);
        ck_assert_msg(!record.is_bad, "%s: %s", record.why_bad, line);
        schema = record_format(record.key.kind)->schema;
        if (schema) {
                ck_assert_int_eq(schema_encode(schema, record.value, &again), 0);
                was = json_loads(value, 0, NULL);
                now = json_loads(again, 0, NULL);
                ck_assert_msg(json_is_object(was) && json_is_object(now), "%s", line);
                /* It described the daemon that wrote it, and has ended with that daemon's lease. */
                if (record.key.kind == RECORD_MACHINE)
                        (void)json_object_del(was, "quadlet");
                assert_has_members(line, was, now);
                json_decref(was);
                json_decref(now);
        }
        record_done(&record);
}

static void assert_file_whole(Registry *registry, const char *path) {
        _cleanup_(freep) char *line = NULL;
        FILE *file = fopen(path, "re");
        size_t n_room_bytes = 0, n_lines = 0;

        ck_assert_ptr_nonnull(file);
        for (; getline(&line, &n_room_bytes, file) > 0; n_lines++) {
                line[strcspn(line, "\n")] = '\0';
                assert_whole(registry, line);
        }
        ck_assert_uint_gt(n_lines, 0);
        ck_assert_int_eq(fclose(file), 0);
}

START_TEST(test_records_of_each_release) {
        Registry *registry;
        glob_t files;
        Rig rig;

        rig_init(&rig, 1);
        ck_assert_int_eq(
                registry_new(&registry, rig.stores[rig_connect(&rig)], rig.loop, "/fleet/"), 0);
        ck_assert_int_eq(glob("*/records.txt", 0, NULL, &files), 0);
        for (size_t i = 0; i < files.gl_pathc; i++)
                assert_file_whole(registry, files.gl_pathv[i]);
        globfree(&files);
        (void)registry_free(registry);
        rig_done(&rig);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_records_of_each_release };

        return tests_run("registry stored", tests, ELEMENTSOF(tests));
}
