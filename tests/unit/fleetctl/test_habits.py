# SPDX-License-Identifier: Apache-2.0
"""test_habits.py FLEETCTL: what users of systemctl, journalctl, docker and kubectl type works, or gets a hint."""

import os
import sys
import unittest

import test_commands
from request_test import RequestTest
from test_commands import PLAIN


class Habits(RequestTest):
    def test_words_of_other_programs(self):
        for line, hint in (("ps", "list-services"), ("get pods", "list-units"), ("describe a", "why"), ("show a", "cat"), ("rm a", "destroy"),
                           ("rollout undo", "rollback"), ("cordon m1", "drain"), ("reload a", "systemctl reload"), ("edit a", "apply"),
                           ("apply --dry-run=client f", "fleetctl plan"), ("apply -f f", "without a flag"), ("journal -p err a", "journalctl -u"),
                           ("journal --until=now a", "journalctl -u"), ("status -p a", "-p\nRun")):
            self.refused(line, hint, 2)

    def test_a_unit_file_in_place_of_a_folder(self):
        for command, name, verb in (("apply", "web.service", "start"), ("plan", "web@.container", "submit")):
            self.file(name, PLAIN)
            self.refused(f"{command} {name}", f"name the folder that it is in. For this file alone: fleetctl {verb} --replace {name}\n")

    def test_a_folder_that_does_not_exist(self):
        for command in ("apply", "plan"):
            self.refused(f"{command} none", "\nNothing was changed.\nGive the path of a folder with unit files.")

    def test_a_container_without_its_suffix(self):
        self.cluster.add("blog.container", "[Container]\nImage=a\n")
        self.check("journal blog", err="Unit blog.service does not exist.\nTo name blog.container, write it with its suffix.\n", code=1)
        self.cluster.add("web@1.container", "[Container]\nImage=a\n")
        self.assertIn("To name web@1.container, write it with its suffix.\n", self.run_raw("journal", "web@1").stderr)

    def test_the_present_folder_is_named_in_words(self):
        self.file("a.service", PLAIN + "[X-Fleet]\nZebra=b\n")
        done = self.do("apply .")
        self.assertIn("1 of 1 units are as the folder says.", done.stdout)
        self.assertRegex(done.stderr, "^warning: ")

    def test_failed_is_a_state(self):
        self.cluster.states = [{"name": active + ".service", "systemdActiveState": active} for active in ("active", "failed")]
        self.check("list-units --failed --no-pager --no-legend --fields=unit", out="failed.service\n")


class ServiceNames(RequestTest):
    HINT = "To name all instances of app@.service, write 'app@*'.\n"

    def setUp(self):
        super().setUp()
        self.cluster.add("app@.service", PLAIN)
        for name in ("app@1.service", "app@2.service", "box@1.container", "one.service", "one@1.service"):
            self.cluster.add(name, PLAIN, "launched")

    def test_other_commands_suggest_the_pattern(self):
        for line, code in (("restart app", 1), ("restart app@", 1), ("start app", 1), ("stop app", 1), ("stop app@", 1), ("destroy app", 1),
                           ("status app", 1), ("status app@", 1), ("cat app", 1), ("list-units app", 0)):
            self.refused(line, self.HINT, code)
        self.refused("history app", "name one instance, or the template app@.service")
        self.refused("stop box", "box@.container, write 'box@*'", 1)
        for line in ("cat app@", "stop other", "destroy one"):
            self.assertNotIn("@*", self.do(line).stderr)

    def test_a_name_that_means_running_units_takes_nothing_down(self):
        self.cluster.add("blog.container", "[Container]\nImage=a\n", "launched")
        self.cluster.add("db.volume", "[Volume]\n", "launched")
        for verb in "stop", "unload", "destroy":
            for word, meant in (("app", "'app@*.service'"), ("box@", "'box@*.container'"), ("box@1", "box@1.container"),
                                ("blog", "blog.container"), ("one.container", "one.service")):
                self.refused(f"{verb} {word}", f"run: fleetctl {verb} {meant}\n", 1)
            for word in "ap", "app@3", "db":
                self.refused(f"{verb} {word}", f"Unit {word}.service does not exist.\n", 0)
        done = self.run_raw("unload", "app@")
        self.assertEqual((done.returncode, "run: fleetctl unload 'app@*.service'\n" in done.stderr), (1, True), done.stderr)
        self.assertEqual(self.run_raw("stop", "app", "app@*").returncode, 0)

    def test_why_takes_the_name_for_the_instances(self):
        for word, unit in (("app", "app@.service"), ("box", "box@.container"), ("box@", "box@.container"), ("one", "one.service")):
            self.assertEqual(self.do("why -n 0 " + word).stdout.partition(":")[0], unit)

    def test_events_take_the_name_for_the_instances(self):
        self.cluster.history = lambda query: [{"event": "destroyed", "revision": 1, "atMs": 5000, "name": name} for name in self.cluster.units]
        for word, units in (("app", ["app@.service", "app@1.service", "app@2.service"]), ("box@", ["box@1.container"]), ("one", ["one.service"])):
            self.assertEqual(sorted(line.split()[4] for line in self.do("events --since=@1 " + word).stdout.splitlines()), units)


if __name__ == "__main__":
    test_commands.FLEETCTL = os.path.abspath(sys.argv.pop(1))
    unittest.main()
