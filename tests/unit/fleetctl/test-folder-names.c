/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/folder/folder.h"
#include "fleetctl/folder/instances.h"
#include "fleetctl/folder/tree.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/buf.h"
#include "lib/base/macro.h"
#include "tests/unit/fault.h"

static void check_list(const StrList *list, const char *expected) {
        _cleanup_(buf_done) Buf joined = buf_make(100000);

        ck_assert_int_eq(buf_append_string(&joined, ""), 0);
        for (size_t i = 0; i < list->n_items; i++)
                ck_assert_int_eq(buf_printf(&joined, "%s%s", i ? " " : "", list->items[i]), 0);
        ck_assert_str_eq(joined.data, expected);
}

START_TEST(test_folder_names_kinds) {
        static const struct {
                const char *name;
                EntryKind file, folder;
        } rows[] = {
                { "web.service", ENTRY_UNIT, ENTRY_FOLDER },
                { "my web.service", ENTRY_UNIT, ENTRY_FOLDER },
                { "srv-my\\x20data.mount", ENTRY_UNIT, ENTRY_FOLDER },
                { "web.service~", ENTRY_OTHER, ENTRY_FOLDER },
                { "web.service.bak", ENTRY_OTHER, ENTRY_FOLDER },
                { "web.Service", ENTRY_OTHER, ENTRY_FOLDER },
                { "service", ENTRY_OTHER, ENTRY_FOLDER },
                { "web.service.d", ENTRY_OTHER, ENTRY_DROP_INS },
                { "web@.service.d", ENTRY_OTHER, ENTRY_DROP_INS },
                { "service.d", ENTRY_OTHER, ENTRY_DROP_INS },
                { "nginx.conf.d", ENTRY_OTHER, ENTRY_FOLDER },
                { "web.d", ENTRY_OTHER, ENTRY_FOLDER },
                { "a.target.wants", ENTRY_OTHER, ENTRY_LINKS },
                { "fleet.set", ENTRY_SET, ENTRY_FOLDER },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                ck_assert_msg(entry_kind(rows[i].name, false) == rows[i].file, "%s", rows[i].name);
                ck_assert_msg(entry_kind(rows[i].name, true) == rows[i].folder, "%s", rows[i].name);
        }
}
END_TEST

/* As systemd-analyze 252 shows for drop-ins with an unknown option. */
START_TEST(test_owners) {
        static const char *const rows[][2] = {
                { "web.service", "web.service service" },
                { "a-b@1.timer", "a-b@1.timer a-b@.timer a-.timer timer" },
                { "a-b@.service", "a-b@.service a-.service service" },
                { "a--b.service", "a--b.service a--.service a-.service service" },
                { "-x-y.service", "-x-y.service -x-.service service" },
                { "a-b-@1.service", "a-b-@1.service a-b-@.service a-.service service" },
                { "a-.service", "a-.service service" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(strlist_done) StrList owners = { 0 };

                ck_assert_int_eq(drop_in_owners(rows[i][0], &owners), 0);
                check_list(&owners, rows[i][1]);
        }
}
END_TEST

/* Instances= in a template: its lines, and the instances or the error. */
START_TEST(test_instances_option) {
        static const struct {
                const char *lines, *names, *error;
        } rows[] = {
                { "A=b\n", "", "" },
                { "Instances=3\n", "a@1.service a@2.service a@3.service", "" },
                { "Instances=0\n", "", "" },
                { "Instances=3\nInstances=\n", "", "" },
                { "Instances=3\nInstances=x\n", "a@x.service", "" },
                { "Instances=blue  green\tblue\n", "a@blue.service a@green.service", "" },
                { "Instances=\"blue green\" \\\n  \"red\"\n",
                  "a@blue.service a@green.service a@red.service", "" },
                { "Instances=1 8080\n", "a@1.service a@8080.service", "" },
                { "Instances=8080\n", "",
                  "Instances=: the maximum is 4096. For one instance of that name, add a link "
                  "to the template" },
                { "Instances=99999999999999999999999\n", "",
                  "Instances=: the maximum is 4096. For one instance of "
                  "that name, add a link to the template" },
                { "Instances=a/b\n", "", "Instances=: invalid character '/' in unit name" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(unit_file_freep) UnitFile *file = NULL;
                _cleanup_(strlist_done) StrList names = { 0 };
                char text[200];
                Diag diag = { 0 };

                (void)snprintf(text, sizeof(text), "[X-Fleet]\n%s", rows[i].lines);
                ck_assert_int_eq(unit_file_parse(text, strlen(text), &file, NULL), 0);
                ck_assert_int_eq(instances_read(file, "a@.service", &names, &diag),
                                 rows[i].error[0] ? -EINVAL : 0);
                ck_assert_str_eq(diag.message, rows[i].error);
                check_list(&names, rows[i].names);
        }
}
END_TEST

START_TEST(test_folder_names_set) {
        static const char *const rows[][2] = {
                { "shop", "shop" }, { "\xef\xbb\xbf# ours\r\n\r\n shop-1.eu \r\n", "shop-1.eu" },
                { "", NULL },       { "a\nb\n", NULL },
                { "a/b", NULL },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(freep) char *name = NULL;

                ck_assert_int_eq(set_name_read(rows[i][0], &name, NULL), rows[i][1] ? 0 : -EINVAL);
                ck_assert_pstr_eq(name, rows[i][1]);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_folder_names_kinds, test_owners, test_instances_option,
                                       test_folder_names_set };

        return tests_run("folder names", tests, ELEMENTSOF(tests));
}
