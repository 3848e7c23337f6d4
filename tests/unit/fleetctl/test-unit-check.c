/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/units/check.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/macro.h"
#include "tests/unit/fault.h"

#define HASH "8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7"

static UnitFile *parse(const char *text) {
        UnitFile *file = NULL;

        ck_assert_int_eq(unit_file_parse(text, strlen(text), &file, NULL), 0);
        return file;
}

/* Each file yields exactly these findings. */
START_TEST(test_unit_check_findings) {
        static const struct {
                const char *text;
                const char *findings[3];
        } cases[] = {
                { "[Service]\nExecStart=/bin/true\n[Install]\nWantedBy=x.target \\\n  %i.service\n"
                  "Alias=\"b.service\" b@%i.service\nAlso=x\n[Other]\nWantedBy=x\n",
                  { 0 } },
                { "[Install]\nWantedBy=a.target x\n",
                  { "the unit can be started, but systemd cannot enable it: WantedBy=: a word is "
                    "not the full name of a unit" } },
                { "[Install]\nAlias=b.socket\nAlias=b@.service\n",
                  { "the unit can be started, but systemd cannot enable it: Alias=: "
                    "a.service is a unit of another kind" } },
                { "[Service]\nA=b\n\nnonsense\nmore\n",
                  { "line 4 has no effect: it is not NAME=VALUE in a section (see the drop-ins, too)" } },
                { "[X-Fleet]\nMachineMetadata=a=b\nGlobal=true\n[X-Other]\nx=y\n[Foo]\nx=y\n",
                  { 0 } },
                { "[X-Fleet]\nX-ConditionMachineID=0c1f1a2b\nX-Conflicts=a*\n",
                  { "MachineID cannot be used with Conflicts" } },
                { "[X-Fleet]\nExclusive=true\nExclusive=\n",
                  { "an empty Exclusive= turns the option off: write true or false" } },
                { "[X-Fleet]\nExclusive=\"\"\n",
                  { "an empty Exclusive= turns the option off: write true or false" } },
                { "[X-Fleet]\nMachineMeta=a=b\n",
                  { "unrecognized requirement in [X-Fleet] section: \"MachineMeta\"; did you "
                    "mean MachineMetadata?" } },
                { "[X-Fleet]\nglobal=true\nglobal=false\n",
                  { "unrecognized requirement in [X-Fleet] section: \"global\"; did you mean "
                    "Global?" } },
                { "[X-Fleet]\nInstance=3\n",
                  { "unrecognized requirement in [X-Fleet] section: \"Instance\"" } },
                { "[X-Fleet]\nBogus=1\n",
                  { "unrecognized requirement in [X-Fleet] section: \"Bogus\"" } },
                { "[X-Flet]\nGlobal=true\nMachineID=x\n[Servce]\na=b\n",
                  { "unknown section [X-Flet]; did you mean [X-Fleet]?",
                    "unknown section [Servce]; did you mean [Service]?" } },
                { "[X-Fleet]\nGlobal=maybe\n", { "line 2: Global= is neither true nor false" } },
                { "[X-Fleet]\nExclusive=Y\nMachineID=0c1f1a2b\n", { 0 } },
                { "[X-Fleet]\nMachineMetadata=ssd\n",
                  { "MachineMetadata=: it is not KEY=VALUE; the other comparisons "
                    "are !=, >= and <=" } },
                { "[X-Fleet]\nMachineID=m1\n",
                  { "MachineID=: it is not a machine ID: 32 digits of 0-9a-f, or the first 8 of "
                    "them" } },
                { "[X-Fleet]\nMachineID=0c1f1a2b\n", { 0 } },
                { "[X-Fleet]\nMachineID=0c1f1a2b3c4d5e6f708192a3b4c5d6e7\n", { 0 } },
                { "[X-Fleet]\nMachineOf=web\n",
                  { "MachineOf=: it is not the full name of a unit" } },
                { "[X-Fleet]\nMachineOf=web@%i.service\n", { 0 } },
                { "[X-Fleet]\nConflicts=web@[1\n", { "Conflicts=: it is not a pattern" } },
                { "[X-Fleet]\nMachineOf=a.service\nConflicts=a.*\n",
                  { "unresolvable requirements: peer \"a.service\" matches conflict \"a.*\"" } },
        };

        for (size_t i = 0; i < ELEMENTSOF(cases); i++) {
                _cleanup_(unit_file_freep) UnitFile *file = parse(cases[i].text);
                _cleanup_(strlist_done) StrList findings = { 0 };
                size_t n = 0;

                while (cases[i].findings[n])
                        n++;
                unit_check("a.service", file, &findings);
                for (size_t j = 0; j < n && j < findings.n_items; j++)
                        ck_assert_str_eq(findings.items[j], cases[i].findings[j]);
                ck_assert_msg(findings.n_items == n, "case %zu: %zu findings", i, findings.n_items);
        }
}
END_TEST

START_TEST(test_warnings) {
        static const char *const rows[][3] = {
                { "a.container", "[Container]\nVolume=%h/a:/a\nVolume=%h/b:/b\n", "%h is /root" },
                { "a.container", "[Container]\nUser=%U\n", "mean root" },
                { "a.container", "[Container]\nVolume=/run/user/1000/a:/a\n", "use %t" },
                { "a.pod", "[Pod]\nUserNS=keep-id:uid=1\n", "keep-id" },
                { "a.container", "[Container]\nPodmanArgs=--userns keep-id\n", "keep-id" },
                { "a.pod", "[Unit]\nAfter=podman-user-wait-network-online.service\n",
                  "user units" },
                { "a.container", "[Container]\nImage=\"a.build\"\n", ".build files" },
                { "a.container",
                  "[Container]\nImage=a:1.build\nExec=date +%%h %\nVolume=%t/a:/a\n" },
                { "a.service", "[Service]\nExecStart=%h/a\n" },
                { "a.service", "[Service]\nStateDirectory=a\n" },
                { "a.service", "[X-Fleet]\nData=local\n", "add DataPath=" },
                { "a.service", "[Service]\nStateDirectory=a\n[X-Fleet]\nData=shared\n" },
                { "a.service", "[Service]\nStateDirectory=a\n[X-Fleet]\nDataPath=/srv/a\n" },
                { "a.service", "[Service]\nStateDirectory=a\n[X-Fleet]\nGlobal=true\n" },
                { "a@.container", "[Container]\nVolume=/var/db\n" },
                { "a.container", "[Container]\nVolume=/srv/%H:/db\n[X-Fleet]\nData=local\n",
                  "even if /srv/%H is missing" },
                { "a.container",
                  "[Container]\nVolume=db:/db\n[Service]\nUser=db\n[X-Fleet]\nData=local\n",
                  "even if volume:db is missing" },
                { "a@.container", "[Container]\nVolume=/srv/db-%i:/db\n", NULL },
                { "a.volume", "[Volume]\nDriver=cloud\n", "cannot check" },
                { "a.socket", "[Socket]\nListenStream=[::1]:80\n[X-Fleet]\nPort=80\n",
                  "ListenStream=" },
                { "a.socket", "[Socket]\nListenStream=[::1]:80\nListenStream=10.0.0.1:80\n[X-Fleet]"
                              "\nPort=80\n" },
                { "a.container", "[Container]\nPublishPort=127.0.0.1:88:80\n[X-Fleet]\nPort=80\n",
                  "PublishPort=" },
                { "a.service", "[Service]\nIPAddressDeny=any\n[X-Fleet]\nPort=80\n",
                  "IPAddressAllow=" },
                { "a.service", "[Service]\nPrivateNetwork=yes\n[X-Fleet]\nHealthCheck=tcp 80\n",
                  "PrivateNetwork=" },
                { "a.service",
                  "[Service]\nNoExecPaths=/\nExecPaths=/usr/lib "
                  "/bin/b\n[X-Fleet]\nHealthCheck=exec bb\n",
                  "NoExecPaths=" },
                { "a.service", "[Service]\nNoExecPaths=/\nExecPaths=/usr/lib "
                               "/bin/b\n[X-Fleet]\nHealthCheck=exec b c\n" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(unit_file_freep) UnitFile *file = parse(rows[i][1]);
                _cleanup_(strlist_done) StrList warnings = { 0 };

                unit_check_warnings(rows[i][0], file, &warnings);
                ck_assert_uint_eq(warnings.n_items, rows[i][2] != NULL);
                ck_assert(!rows[i][2] || strstr(warnings.items[0], rows[i][2]));
        }
}
END_TEST

/* Settings that an Exclusive unit loses, and booleans that an empty value turns off. */
START_TEST(test_attached_files_are_not_mounted_writable) {
        static const struct {
                const char *lines, *advice;
                bool may_be_disposable;
        } rows[] = {
                { "Volume=./up:/up:z", "add :ro", true },
                { "Mount=type=bind,src=./up,dst=/up", "add ,ro", true },
                { "Volume=./up:/up\nVolume=db:/db", "add :ro" },
                { "Volume=./up:/up\nVolume=/db", "add :ro" },
                { "Volume=./up:/up:z,ro" },
                { "Volume=./up:/up\n[X-Fleet]\nData=disposable" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(unit_file_freep) UnitFile *file = NULL;
                _cleanup_(strlist_done) StrList findings = { 0 };
                char text[256];

                (void)snprintf(text, sizeof(text),
                               "[Container]\nImage=a\n%s\n[X-Fleet]\nFile=up/a " HASH "\n",
                               rows[i].lines);
                file = parse(text);
                unit_check("a.container", file, &findings);
                ck_assert_msg(findings.n_items == (rows[i].advice != NULL), "%s", text);
                if (!rows[i].advice)
                        continue;
                ck_assert_ptr_nonnull(strstr(findings.items[0], rows[i].advice));
                ck_assert((strstr(findings.items[0], "disposable") != NULL) ==
                          rows[i].may_be_disposable);
        }
}
END_TEST

START_TEST(test_exclusive_warnings) {
#define EXCLUSIVE "[X-Fleet]\nExclusive=true\n"
        static const char *const rows[][2] = {
                { EXCLUSIVE "[Service]\nPAMName=login\n", "PAMName= has no effect" },
                { EXCLUSIVE "[Socket]\nPAMName=login\n", "PAMName= has no effect" },
                { EXCLUSIVE "[Service]\nPAMName=login\nPAMName=\n" },
                { EXCLUSIVE "[Unit]\nRefuseManualStop=yes\n", "RefuseManualStop= has no effect" },
                { EXCLUSIVE "[Unit]\nRefuseManualStop=no\n" },
                { EXCLUSIVE "[Unit]\nJobTimeoutSec=5\n", "JobTimeoutSec= has no effect" },
                { EXCLUSIVE "[Unit]\nJobRunningTimeoutSec=5\n", "JobRunningTimeoutSec= has no" },
                { "[Unit]\nRefuseManualStop=yes\nJobTimeoutSec=5\n[Service]\nPAMName=login\n" },
                { EXCLUSIVE "Exclusive=\nExclusive=true\n" },
                { "[X-Fleet]\nGlobal=\n", "an empty Global=" },
                { "[X-Fleet]\nTryElsewhere=yes\nTryElsewhere=\n", "an empty TryElsewhere=" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(unit_file_freep) UnitFile *file = parse(rows[i][0]);
                _cleanup_(strlist_done) StrList warnings = { 0 };

                unit_check_warnings("a.service", file, &warnings);
                ck_assert_uint_eq(warnings.n_items, rows[i][1] != NULL);
                ck_assert(!rows[i][1] || strstr(warnings.items[0], rows[i][1]));
        }
}
END_TEST

/* A name that the server would refuse is also a finding. */
START_TEST(test_name) {
        _cleanup_(unit_file_freep) UnitFile *file = parse("[Unit]\nA=b\n");
        _cleanup_(strlist_done) StrList findings = { 0 };

        unit_check("@x.service", file, &findings);
        ck_assert_uint_eq(findings.n_items, 1);
        ck_assert_str_eq(findings.items[0], "unit name cannot start in \"@\"");
}
END_TEST

/* The number of findings is limited, however bad the file is. */
START_TEST(test_findings_are_limited) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(strlist_done) StrList findings = { 0 };

        ck_assert_int_eq(unit_file_new(&file), 0);
        for (size_t i = 0; i < 3 * UNIT_CHECK_MAX_FINDINGS; i++) {
                char key[16];

                (void)snprintf(key, sizeof(key), "Key%zu", i);
                ck_assert_int_eq(unit_file_add(file, "X-Fleet", key, "1"), 0);
        }
        unit_check("a.service", file, &findings);
        ck_assert_uint_eq(findings.n_items, UNIT_CHECK_MAX_FINDINGS);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_unit_check_findings,
                                       test_warnings,
                                       test_attached_files_are_not_mounted_writable,
                                       test_exclusive_warnings,
                                       test_name,
                                       test_findings_are_limited };

        return tests_run("unit-check", tests, ELEMENTSOF(tests));
}
