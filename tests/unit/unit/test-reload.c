/* SPDX-License-Identifier: Apache-2.0 */

/* ReloadOn=: where it is refused, and what it makes of a change. */

#include <errno.h>

#include "lib/unit/change.h"
#include "lib/unit/options/attached.h"
#include "lib/unit/options/requirements.h"
#include "tests/unit/fault.h"

#define ONE       " 1111111111111111111111111111111111111111\n"
#define TWO       " 2222222222222222222222222222222222222222\n"
#define SERVICE   "[Service]\nExecReload=/bin/r\n"
#define CONTAINER "[Container]\nReloadSignal=HUP\n"
#define FOLDER    "/run/fleet/files/%n"
#define FILES     "[X-Fleet]\nFile=a.conf" ONE "File=key" ONE "File=conf/b.conf" ONE
#define ON_A      FILES "ReloadOn=a.conf\n"
#define ON_CONF   FILES "ReloadOn=conf/\n"

static UnitFile *parse(const char *text) {
        UnitFile *file = NULL;

        ck_assert_int_eq(unit_file_parse(text, strlen(text), &file, NULL), 0);
        return file;
}

static int check(const UnitFile *file, Diag *diag) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;

        ck_assert_int_eq(requirements_new(&requirements, file, NULL), 0);
        return requirements_check(requirements, file, diag);
}

START_TEST(test_files_that_a_reload_delivers) {
        static const char *const texts[] = {
                SERVICE "ExecStart=/bin/a " FOLDER "/a.conf\n" ON_A,
                "[Service]\nType=notify-reload\n" ON_A,
                SERVICE "Type=oneshot\nRemainAfterExit=yes\n" ON_A,
                SERVICE FILES "ReloadOn=../etc/a.conf /srv/conf \\\n ./conf/b.conf\n",
                SERVICE "LoadCredential=key:" FOLDER "/key\nEnvironmentFile=/etc/a.conf\n" ON_A,
                SERVICE "BindReadOnlyPaths=" FOLDER "/conf:/etc/a " FOLDER "/key:/key\n" ON_CONF,
                "[Service]\nEnvironmentFile=" FOLDER "/a.conf\n" ON_A "ReloadOn=\n",
                CONTAINER "Volume=./conf:/etc/a:ro,Z\nVolume=./key:/key:U\n" ON_CONF,
                CONTAINER "Mount=type=bind,src=.,dst=/etc/a\nEnvironmentFile=key\n" ON_A,
                "[Container]\nReloadCmd=r\n" ON_A,
        };

        for (size_t i = 0; i < ELEMENTSOF(texts); i++) {
                _cleanup_(unit_file_freep) UnitFile *file = parse(texts[i]);
                Diag diag = { 0 };

                ck_assert_msg(check(file, &diag) == 0, "%s: %s", texts[i], diag.message);
        }
}
END_TEST

START_TEST(test_files_that_a_reload_cannot_deliver) {
        static const struct {
                const char *text, *message;
        } rows[] = {
                { SERVICE FILES "ReloadOn=a.conf c.conf\n", "ReloadOn=c.conf: no such file" },
                { SERVICE "[X-Fleet]\nReloadOn=.\n", "ReloadOn=.: no such file" },
                { ON_A, "add ExecReload= or Type=notify-reload" },
                { SERVICE "ExecReload=\nReloadSignal=HUP\n" ON_A, "no way to reload" },
                { "[Container]\nImage=a\n" ON_A, "ReloadCmd=" },
                { SERVICE "Type=oneshot\n" ON_A, "a job cannot be reloaded" },
                { SERVICE "LoadCredential=a:" FOLDER "/a.conf\n" ON_A, "a.conf: LoadCredential=" },
                { SERVICE "LoadCredential=a:" FOLDER "\n" ON_A, "a.conf: LoadCredential=" },
                { SERVICE "LoadCredentialEncrypted=a:%t/fleet/files/%n/conf/\n" ON_CONF,
                  "conf/b.conf: LoadCredentialEncrypted= copies" },
                { SERVICE "EnvironmentFile=-" FOLDER "/a.conf\n" ON_A, "EnvironmentFile= reads" },
                { SERVICE "EnvironmentFile=" FOLDER "/conf/*\n" ON_CONF, "EnvironmentFile= reads" },
                { SERVICE "StandardInput=file:" FOLDER "/a.conf\n" ON_A, "StandardInput= opens" },
                { SERVICE "BindPaths=/a " FOLDER "/conf/b.conf:/b\n" ON_CONF, "the single file" },
                { SERVICE "ExecStart=docker run -v " FOLDER "/a.conf:/a a\n" ON_A, "single file" },
                { CONTAINER "Volume=./etc/a.conf:/a\n" ON_A, "a.conf: Volume= mounts the single" },
                { CONTAINER "Volume=" FOLDER "/a.conf:/a\n" ON_A, "the single file" },
                { CONTAINER "Mount=type=bind,source=./conf/b.conf,dst=/b\n" ON_CONF, "single" },
                { CONTAINER "EnvironmentFile=key a.conf\n" ON_A, "EnvironmentFile= reads" },
                { CONTAINER "Volume=./conf:/a:O\n" ON_CONF, "overlay" },
                { CONTAINER "Volume=./conf:/a:ro,U\n" ON_CONF, "another owner" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(unit_file_freep) UnitFile *file = parse(rows[i].text);
                Diag diag = { 0 };

                ck_assert_msg(check(file, &diag) == -EINVAL, "%s", rows[i].text);
                ck_assert_msg(strstr(diag.message, rows[i].message), "%s: %s", rows[i].text,
                              diag.message);
        }
}
END_TEST

START_TEST(test_reload_on_has_a_limit) {
        _cleanup_(unit_file_freep) UnitFile *file = parse(SERVICE FILES);

        for (size_t i = 0; i <= ATTACHED_MAX; i++) {
                ck_assert_int_eq(check(file, NULL), 0);
                ck_assert_int_eq(unit_file_add(file, "X-Fleet", "ReloadOn", "key"), 0);
        }
        ck_assert_int_eq(check(file, NULL), -EINVAL);
}
END_TEST

#define NEW_A "[X-Fleet]\nFile=a.conf" TWO "File=key" ONE "File=conf/b.conf" ONE

START_TEST(test_what_a_changed_file_costs) {
        static const struct {
                const char *old_text, *new_text;
                UnitChange change;
        } rows[] = {
                { ON_A, NEW_A "ReloadOn=a.conf\n", UNIT_CHANGE_RELOAD_UNIT },
                { ON_A, NEW_A "ReloadOn=a.conf\n[Service]\nTasksMax=9\n", UNIT_CHANGE_RELOAD_UNIT },
                { ON_A, NEW_A "ReloadOn=a.conf\n[Service]\nNice=9\n", UNIT_CHANGE_RESTART },
                { ON_A, ON_A "[Service]\nTasksMax=9\n", UNIT_CHANGE_RELOAD },
                { ON_A, ON_A "File=c" ONE, UNIT_CHANGE_RESTART },
                { ON_CONF, NEW_A "ReloadOn=conf\n", UNIT_CHANGE_RESTART },
                { ON_CONF, ON_CONF "File=conf/c" ONE, UNIT_CHANGE_RELOAD_UNIT },
                { ON_CONF "File=conf/c" ONE, ON_CONF, UNIT_CHANGE_RELOAD_UNIT },
                { ON_CONF, ON_CONF "File=conf2/c" ONE, UNIT_CHANGE_RESTART },
                { FILES, ON_A, UNIT_CHANGE_NOTHING },
                { FILES, NEW_A "ReloadOn=a.conf\n", UNIT_CHANGE_RELOAD_UNIT },
                { ON_A, NEW_A, UNIT_CHANGE_RESTART },
                { ON_A, NEW_A "ReloadOn=a.conf missing\n", UNIT_CHANGE_RESTART },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(unit_file_freep) UnitFile *old_file = parse(rows[i].old_text),
                                                    *new_file = parse(rows[i].new_text);

                ck_assert_msg(unit_file_change(old_file, new_file) == rows[i].change, "row %zu", i);
                ck_assert(!unit_file_may_move(old_file, new_file));
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_files_that_a_reload_delivers,
                test_files_that_a_reload_cannot_deliver,
                test_reload_on_has_a_limit,
                test_what_a_changed_file_costs,
        };

        return tests_run("unit reload", tests, ELEMENTSOF(tests));
}
