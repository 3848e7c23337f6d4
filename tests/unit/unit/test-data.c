/* SPDX-License-Identifier: Apache-2.0 */

#include <errno.h>

#include "lib/unit/data/data.h"
#include "lib/unit/options/requirements.h"
#include "tests/unit/fault.h"

static UnitFile *parse(const char *text) {
        UnitFile *file = NULL;

        ck_assert_int_eq(unit_file_parse(text, strlen(text), &file, NULL), 0);
        return file;
}

static void expect(const char *const *texts, size_t n_texts, bool is_local) {
        for (size_t i = 0; i < n_texts; i++) {
                _cleanup_(unit_file_freep) UnitFile *file = parse(texts[i]);

                ck_assert_msg(unit_data_is_local(file) == is_local, "%s", texts[i]);
                ck_assert_int_eq(unit_data_check(file, NULL), 0);
        }
}

START_TEST(test_data_that_is_local) {
        static const char *const texts[] = {
                "[Container]\nVolume=data.volume:/data",
                "[Container]\nVolume=db-%i:/data:ro",
                "[Container]\nVolume=/srv/db:/data:Z,rw",
                "[Container]\nVolume=/runs:/ro",
                "[Container]\nVolume=%S/db:/data\nVolume=/run/a:/a",
                "[Container]\nVolume=db:/data\nMount=",
                "[Container]\nMount=type=volume,source=db,target=/data",
                "[Container]\nMount=src=/srv,type=bind,dst=/data,ro=false",
                "[Container]\nVolume=db:/data\n[X-Fleet]\nData=shared\nData=",
                "[Container]\nRootfs=/srv/db",
                "[Container]\nPodmanArgs=-t \\\n  -v db:/data",
                "[Container]\nPodmanArgs=\"--mount=type=volume,source=db,target=/data\"",
                "[Container]\nPodmanArgs=--volumes-from db",
                "[Pod]\nVolume=db:/data",
                "[Service]\nStateDirectory=db",
                "[Service]\nBindPaths=/run/a -/srv/db:/mnt",
                "[X-Fleet]\nData=local",
                "[X-Fleet]\nDataPath=/srv/db",
        };

        expect(texts, ELEMENTSOF(texts), true);
}
END_TEST

START_TEST(test_data_that_is_not_local) {
        static const char *const texts[] = {
                "[Container]\nVolume=/cache",
                "[Container]\nVolume=/etc/ssl:/ssl:z,ro",
                "[Container]\nVolume=/srv:/srv:O",
                "[Container]\nVolume=/dev:/dev\nVolume=%t/a.sock:/a.sock",
                "[Container]\nVolume=./web.conf:/etc/web.conf",
                "[Container]\nVolume=db:/data\nVolume=",
                "[Container]\nMount=type=tmpfs,target=/data",
                "[Container]\nMount=type=image,source=tools,target=/tools",
                "[Container]\nMount=type=bind,src=/srv,readonly,dst=/srv",
                "[Container]\nMount=type=bind,src",
                "[Container]\nRootfs=/srv/tree:O",
                "[Container]\nPodmanArgs=--variant v8 --name a-v ",
                "[Container]\nVolume=db:/data\n[X-Fleet]\nData=shared",
                "[Container]\nVolume=db:/data\n[X-Fleet]\nData=disposable",
                "[Service]\nVolume=db:/data\nStateDirectory=db\nStateDirectory=",
                "[Service]\nStateDirectory=db\n[X-Fleet]\nData=disposable",
                "[Service]\nBindPaths=/run -/dev/kvm \"/tmp/a b:/srv\"\nBindReadOnlyPaths=/srv",
        };

        expect(texts, ELEMENTSOF(texts), false);
}
END_TEST

START_TEST(test_a_misspelt_kind_of_data_is_refused) {
        _cleanup_(unit_file_freep) UnitFile *file = parse("[X-Fleet]\nData=locale");
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        Diag diag = { 0 };

        ck_assert_int_eq(requirements_new(&requirements, file, NULL), 0);
        ck_assert_int_eq(requirements_check(requirements, file, &diag), -EINVAL);
        ck_assert_str_eq(diag.message, "Data= must be local, shared or disposable");
}
END_TEST

START_TEST(test_data_has_names) {
        static const char *const rows[][2] = {
                { "[Container]\nVolume=db-%i:/a\nVolume=/srv//db/:/b:Z\nVolume=/run/a:/c\nVolume=/d",
                  "/srv/db|volume:db-1" },
                { "[Container]\nVolume=a:/a\nVolume=\nVolume=b.volume:/b\nVolume=/etc:/e:ro",
                  "volume:b.volume" },
                { "[Container]\nMount=type=bind,src=/srv,dst=/a\nRootfs=/tree", "/srv|/tree" },
                { "[Pod]\nPodmanArgs=-v a:/a \\\n --volume=b:/b \"--mount\" source=c,dst=/c -v",
                  "volume:a|volume:b|volume:c" },
                { "[Service]\nStateDirectory=%p \"a b\" c:link\nBindPaths=-/srv:/a /run/b",
                  "/srv|state:a b|state:c|state:db" },
                { "[Service]\nStateDirectory=a\n[X-Fleet]\nDataPath=/var/lib/a\nDataPath=%S/b",
                  "state:a|state:b" },
                { "[X-Fleet]\nData=local", "" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(unit_file_freep) UnitFile *file = parse(rows[i][0]);
                _cleanup_(strlist_done) StrList names = { 0 };
                _cleanup_(freep) char *text = NULL;

                ck_assert_int_eq(unit_data_list(file, "db@1.service", &names), 0);
                text = strlist_join(&names, "|");
                ck_assert_str_eq(text, rows[i][1]);
        }
}
END_TEST

START_TEST(test_a_data_path_is_one_lasting_absolute_path) {
        static const char *const texts[] = { "[X-Fleet]\nDataPath=db", "[X-Fleet]\nDataPath=/a /b",
                                             "[X-Fleet]\nDataPath=/run/db" };

        for (size_t i = 0; i < ELEMENTSOF(texts); i++) {
                _cleanup_(unit_file_freep) UnitFile *file = parse(texts[i]);

                ck_assert_int_eq(unit_data_check_paths(file, NULL), -EINVAL);
        }
}
END_TEST

START_TEST(test_data_has_limits) {
        _cleanup_(unit_file_freep) UnitFile *file = parse("[X-Fleet]\nData=local");
        _cleanup_(strlist_done) StrList names = { 0 };

        for (int i = 0; i <= DATA_NAMES_MAX; i++) {
                const char path[] = { '/', (char)('a' + i / 10), (char)('0' + i % 10), '\0' };

                ck_assert_int_eq(unit_data_check_paths(file, NULL), 0);
                ck_assert_int_eq(unit_file_add(file, "X-Fleet", "DataPath", path), 0);
        }
        ck_assert_int_eq(unit_data_check_paths(file, NULL), -EINVAL);
        ck_assert_int_eq(unit_data_list(file, NULL, &names), 0);
        ck_assert_uint_eq(names.n_items, DATA_NAMES_MAX);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_data_that_is_local,
                test_data_that_is_not_local,
                test_data_has_names,
                test_data_has_limits,
                test_a_data_path_is_one_lasting_absolute_path,
                test_a_misspelt_kind_of_data_is_refused,
        };

        return tests_run("unit data", tests, ELEMENTSOF(tests));
}
