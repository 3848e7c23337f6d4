# SPDX-License-Identifier: Apache-2.0
"""test_versions.py FLEETCTL: history, diff and rollback of a unit with several versions, against an API in memory (stub_api.py)."""

import json
import os
import pwd
import re
import sys
import unittest

import stub_api
import test_commands
from request_test import RequestTest, hash_of

TEXTS = ["[Service]\nExecStart=/bin/b\nNice=2\nUser=u\n", "[Service]\nExecStart=/bin/b\nNice=1\n", "[Service]\nExecStart=/bin/a\nNice=1\n"]


class Versions(RequestTest):
    def setUp(self):
        super().setUp()
        for text in reversed(TEXTS):
            self.cluster.add("a.service", text, "launched")
            self.cluster.add("b.service", text, "loaded")
            self.cluster.add("c.service", text)

    def test_history(self):
        """Each version is compared with the one before it."""
        del self.cluster.versions["a.service"][2]["at"]
        self.assertEqual([re.split("\t+", line) for line in self.do("history a", TZ="EAST-2").stdout.splitlines()],
                         [["VERSION", "WHEN", "BY", "HASH", "CHANGED"],
                          ["0", "2026-12-22 20:00:00", "-", hash_of(TEXTS[0])[:7], "Nice, User"],
                          ["1", "2026-12-22 20:00:00", "-", hash_of(TEXTS[1])[:7], "ExecStart"],
                          ["2", "-", "-", hash_of(TEXTS[2])[:7], "-"]])
        versions = json.loads(self.do("history -o json a").stdout)["versions"]
        self.assertEqual([version["hash"] for version in versions], [hash_of(text) for text in TEXTS])

    def test_diff(self):
        self.check("diff --to=2 a", out="- [Service] ExecStart=/bin/a\n+ [Service] ExecStart=/bin/b\n- [Service] Nice=1\n"
                                        "+ [Service] Nice=2\n+ [Service] User=u\n")
        self.check("diff --to=0 a")
        self.file("a.service", "[Service]\nUser=u\nExecStart=/bin/b\nNice=2\n")
        self.check("diff a a.service", out="The same lines in another order\n")
        self.file("a.service", TEXTS[0] + "[Unit]\nDescription=a\x1bb\\\nc\n")
        self.check("diff a a.service", out="+ [Unit] Description=a b  c\n")

    def test_rollback_keeps_states_and_sets(self):
        self.cluster.units["a.service"]["set"] = "infra"
        self.cluster.units["b.service"]["currentState"] = "inactive"  # what counts is the desired state
        self.assertIn("3 of 3 units are as they should be.\n", self.do("rollback --to=2 --by=me c b a").stdout)
        self.assertEqual(self.asked("desiredState"), ["launched", "loaded", "inactive"])
        for member, value in (("options", stub_api.parse(TEXTS[2])), ("replaces", hash_of(TEXTS[0])), ("by", "me"), ("set", None)):
            self.assertEqual(self.asked(member), [value] * 3)
        self.assertRegex(self.run_raw("rollback", "--to=0", "a").stdout, r"^Back to version 204f33c, .*, by me: a.service\nThe units are there already.\nNothing to do.\n$")

    def test_rollback_leaves_a_unit_with_its_data(self):
        here, other = (machine["id"] for machine in self.cluster.machines[:2])
        self.cluster.machines[0]["metadata"] = {"disk": "ssd"}
        for data, desired, earlier, fits in (("Data=local", "launched", f"MachineID={other}", False),
                                             ("Data=local", "inactive", f"MachineID={other}", False),
                                             ("Data=local", "launched", "MachineMetadata=disk=hdd", False),
                                             ("Data=local", "launched", f"MachineID={here[:8]}", True),
                                             ("Data=local", "inactive", f"MachineID={here[:8]}", True),
                                             ("Data=local", "launched", "MachineMetadata=disk=ssd", True),
                                             ("", "launched", f"MachineID={other}", True)):
            with self.subTest(data=data, desired=desired, earlier=earlier):
                for line in earlier, f"MachineID={here}":
                    self.cluster.add("db.service", f"{TEXTS[0]}[X-Fleet]\n{line}\n{data}".strip(), desired)
                if fits:
                    self.do("rollback db")
                else:
                    self.refused("rollback db", "db.service does not fit the machine that has its local data")

    def test_what_is_not_there(self):
        del self.cluster.versions["b.service"][1]["options"]
        self.do("history b")
        self.refused("rollback a b c", "keeps no version 1 of b.service")
        self.refused("rollback x", "The cluster has no such unit")
        self.refused("rollback --parallel=0 a", "--parallel must be at least 1", 2)
        self.refused("diff --to=3 a", "keeps no version 3 of a.service")
        self.refused("diff a none.service", "there is no file none.service")
        self.refused("history x", "there is no unit x.service")

    def test_content_names_its_author(self):
        for name, sudo_user, user in (("x", "ada", "ada"), ("y", "", pwd.getpwuid(os.geteuid()).pw_name)):
            self.file(name + ".service", TEXTS[0])
            self.do("start a " + name, SUDO_USER=sudo_user)
            self.assertEqual([by and by.split("@")[0] for by in self.asked("by")], [None, user])


if __name__ == "__main__":
    test_commands.FLEETCTL = os.path.abspath(sys.argv.pop(1))
    unittest.main()
