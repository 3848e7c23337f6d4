# SPDX-License-Identifier: Apache-2.0
"""test_scale.py FLEETCTL: scale, and what plan and apply make of it, against an API in memory (stub_api.py)."""

import os
import sys
import unittest

import test_commands
from test_apply import BAD, PROGRAM, ApplyTest


class Scale(ApplyTest):
    def ok(self, line):
        result = self.run_raw(*line.split())
        self.assertEqual(result.returncode, 0, result.stderr)
        return result.stdout

    def instances(self):
        return {name[4:-8]: version for name, version in self.versions().items() if name.startswith("web@") and name[4:-8]}

    def submit(self, instance, text):
        self.file(f"web@{instance}.service", text)
        self.ok(f"submit web@{instance}.service")

    def test_scale_up_and_down(self):
        self.submit("", PROGRAM % 1)
        others = {"2": 7, "blue": 7, "03": 7, "8080": 7, "4x": 7}
        for instance in others:
            self.submit(instance, PROGRAM % 7)
        self.ok("scale web@=11")
        self.assertEqual(self.instances(), {str(i): 1 for i in range(1, 12)} | others)
        n_writes = len(self.writes())
        self.check("scale web@.service=11", out="web@.service is scaled to 11.\n")
        self.assertEqual(len(self.writes()), n_writes)
        self.check("scale web@=8", out="".join(f"Destroyed web@{i}.service\n" for i in (11, 10, 9)) + "web@.service is scaled to 8.\n")
        self.ok("scale --parallel=3 web@=0")
        self.assertEqual(set(self.instances()), set(others) - {"2"})

    def test_scale_destroys_nothing_if_an_instance_fails(self):
        self.submit("", PROGRAM % 1 + BAD)
        self.submit("2", PROGRAM % 1)
        self.assertEqual(self.run_raw("scale", "web@=1").returncode, 1)
        self.assertIn("2", self.instances())

    def test_scale_refuses_bad_words(self):
        self.submit("", PROGRAM % 1)
        for word, code, text in [("a@", 2, "expected"), ("a@=", 2, "expected"), ("a@=-1", 2, "expected"), ("a@=4097", 2, "maximum"),
                                 ("a@=" + "9" * 30, 2, "maximum"), ("=1", 2, "only a template"), ("a@1=2", 2, "only a template"),
                                 ("web@.service=1", 2, "twice"), ("a@=1", 1, "submit it first")]:
            result = self.run_raw("scale", "web@=2", word)
            self.assertEqual((result.returncode, self.instances()), (code, {}), word)
            self.assertIn(text, result.stderr)

    def test_plan_tells_of_another_number(self):
        self.apply_first()
        for number in 5, 2, 0:
            self.ok(f"scale web@={number}")
            self.assertIn(f"web@.service is scaled to {number}, and infra says 3.\n", self.ok("plan infra"))
        self.ok("apply infra")
        self.assertNotIn("scaled", self.ok("plan infra"))

    def test_a_folder_without_a_number_leaves_it_to_scale(self):
        self.file("infra/fleet.set", "infra")
        self.apply_first()
        self.file("infra/web@.service", PROGRAM % 1)
        self.ok("scale web@=4")
        self.submit("5", PROGRAM % 7)
        self.assertNotIn("scaled", self.ok("plan --prune --exit-code infra"))
        self.file("infra/web@.service", PROGRAM % 2)
        self.ok("plan --prune --out=kept infra")
        self.ok("apply kept")
        self.assertEqual(self.instances(), {"1": 2, "2": 2, "3": 2, "4": 2, "5": 7})
        self.file("infra/web@.service", PROGRAM % 2 + "[X-Fleet]\nInstances=0\n")
        self.ok("apply --prune=all infra")
        self.assertEqual(self.instances(), {"5": 7})


if __name__ == "__main__":
    test_commands.FLEETCTL = os.path.abspath(sys.argv.pop(1))
    unittest.main()
