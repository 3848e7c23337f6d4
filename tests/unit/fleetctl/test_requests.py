# SPDX-License-Identifier: Apache-2.0
"""test_requests.py FLEETCTL: what the commands ask of the API (stub_api.py) with each of their flags, and what they make of its
rarer answers."""

import json
import os
import sys
import unittest

import stub_api
import test_commands
from request_test import IDS, UNITS, WAIT, RequestTest, hash_of
from test_commands import GLOBAL, PLAIN, outcome

NEW = "[Service]\nExecStart=/bin/new\n"
LOST = "9a8b7c6d" + "0" * 24


class Restart(RequestTest):
    def setUp(self):
        super().setUp()
        self.cluster.add("a.service", PLAIN, "launched")
        self.cluster.add("g.service", GLOBAL, "launched")
        self.cluster.states = [{"name": "a.service", "machineID": IDS[0]}] + [{"name": "g.service", "machineID": i} for i in IDS[1:]]

    def test_no_block_on_some_machines(self):
        self.assertEqual(self.do("restart --no-block --machine=1d,2e g").stdout, "Triggered global unit g.service restart\n")
        self.assertEqual((self.asked("machineID"), self.sent(*WAIT)), (IDS[1:], []))

    def test_only_where_it_is(self):
        self.do("restart a g")
        self.assertEqual(self.asked("machineID"), [None, *IDS[1:]])
        self.do("restart --machine=0c *")
        self.assertEqual(self.asked("name"), ["a.service"])
        self.refused("restart --machine=0c g", "Unable to restart unit g.service on that machine: it is not there\n")

    def test_copies_that_nobody_reports(self):
        self.cluster.states = []
        self.do("restart g")
        self.assertEqual((self.asked("machineID"), self.awaited("machineID")[:3]), ([None], IDS))

    def test_a_long_rest_is_counted(self):
        for i in range(18):
            self.cluster.add("u%d.service" % i, outcome("failed"), "launched")
        self.assertRegex(self.do("restart u{0..16}", 1).stderr, r"that: u1.service, .*, u16.service\n\Z")
        self.assertRegex(self.do("restart u{0..17}", 1).stderr, r"that: u1.service, .*, u16.service and 1 more\n\Z")


class Waits(RequestTest):
    def test_block_attempts_limit_every_wait(self):
        self.file("g.service", GLOBAL + NEW)
        self.cluster.add("g.service", GLOBAL, "launched")
        self.cluster.add("a.service", PLAIN)
        for command in ("load a", "restart a", "stop a", "unload a", "destroy a", "start --replace g"):
            self.do(command + " --block-attempts=3")
            self.assertEqual({0 < ms <= 6000 for ms in self.waits("timeoutMs")}, {True}, command)

    def test_a_unit_that_does_not_get_there_fails_every_command(self):
        for command, state, end in (("load", "loaded", "timeout"), ("stop", "loaded", "timeout"), ("unload", "inactive", "failed"),
                                    ("destroy", "inactive", "failed"), ("stop", "loaded", "unknown-unit")):
            self.cluster.add("a.service", PLAIN, "launched")
            self.cluster.replies[WAIT] = {"name": "a.service", "outcome": end}
            done = self.do(command + " a", 1)
            self.assertIn("unit a.service did not reach state %s\n" % state, done.stderr)
            self.assertEqual(done.stdout, "")

    def test_a_unit_that_is_kept_for_a_missing_machine(self):
        """It has a machine, but is not placed: start gives up as for any unit that no machine takes."""
        self.cluster.add("a.service", outcome("unplaced"))
        self.cluster.on_change["a.service"] = lambda: self.cluster.units["a.service"].update(machineID=LOST)
        self.assertIn("The request stands", self.do("start a", 1).stderr)

    def test_errors_that_are_not_tried_again(self):
        self.cluster.add("a.service", PLAIN)
        for line in ({"name": "a.service"}, []):
            self.cluster.replies[WAIT] = line
            self.assertIn("is not what the fleet API sends", self.do("start a", 1).stderr)
            self.assertEqual(len(self.sent(*WAIT)), 1)

    def test_a_final_outcome_is_not_asked_for_again(self):
        self.cluster.add("a.service", outcome("failed"))
        self.cluster.add("b.service", PLAIN)
        self.cluster.trouble[WAIT] = ["cut"]
        self.do("start --healthy-for=1 a b", 1)
        self.assertEqual(self.awaited("name"), ["a.service", "b.service", "b.service"])
        self.assertEqual((self.waits("healthyMs"), self.waits("timeoutMs")), ([1000, 1000], [0, 0]))


class Stop(RequestTest):
    def test_a_named_unit_is_refused_whatever_else_is_named(self):
        self.cluster.add("i.service", PLAIN)
        for words in ("* i", "i *", "--no-block i"):
            self.refused("stop " + words, "Unable to stop unit i.service in state inactive\n")
        self.do("stop unknown *")

    def test_a_word_that_is_no_name_is_skipped(self):
        self.cluster.add("a.service", PLAIN, "launched")
        self.do("stop x%y a")
        self.assertEqual(self.asked("name"), ["a.service"])

    def test_unload_of_a_unit_that_is_still_there(self):
        self.cluster.add("a.service", PLAIN)
        self.cluster.units["a.service"]["currentState"] = "launched"
        self.do("unload a")
        self.assertEqual(self.waits("state"), ["inactive"])


class ReplaceGlobal(RequestTest):
    def setUp(self):
        super().setUp()
        self.cluster.add("g.service", GLOBAL, "launched")
        self.file("g.service", GLOBAL + NEW)

    def interrupt(self, text, upto):
        self.cluster.former["g.service"] = stub_api.parse(GLOBAL)
        self.cluster.units["g.service"].update(options=stub_api.parse(text), former=hash_of(GLOBAL), upto=upto)

    def steps(self):
        """Returns how far each request moved the new content, and a "?" with each machine that was waited for."""
        units = [(path, body["units"][0]) for _, path, body in self.cluster.requests if body and "units" in body and "machines" not in body]
        return " ".join(unit.get("upto", "-")[0] if path == UNITS[1] else unit["machineID"][0] + "?" for path, unit in units)

    def test_several_machines_at_a_time(self):
        """Every request names the content that it expects."""
        self.cluster.machines += [{"id": digit * 32} for digit in "34"]
        self.do("start --replace --parallel=2 --healthy-for=0 g")
        self.assertEqual(self.steps(), "0 1 0? 1? 2 3 2? 3? 4 4? -")
        self.assertEqual(self.asked("replaces"), [hash_of(GLOBAL)] + [hash_of(GLOBAL + NEW)] * 5)

    def test_all_of_a_turn_go_back(self):
        self.file("g.service", GLOBAL + "[Stub]\nOutcome=failed-once\n")
        self.assertIn("failed on 0c1f1a2b..., 1d2e3f4a..., where the former", self.do("start --replace --parallel=2 g", 1).stderr)
        self.assertEqual(self.steps(), "0 1 0? 1? 0 - 0? 1?")

    def test_other_content_is_taken_back_in_turns(self):
        for upto, back in ((IDS[2], "1 0 1? 2? - 0?"), ("0" * 32, "-")):
            self.interrupt(GLOBAL + PLAIN, upto)
            self.do("start --replace --parallel=2 --healthy-for=0 g")
            self.assertEqual(self.steps(), back + " 0 1 0? 1? 2 2? -")

    def test_a_failure_of_the_new_content_is_no_earlier_failure(self):
        bad = GLOBAL + "[Stub]\nOutcome=failed-once\n"
        self.file("g.service", bad)
        self.interrupt(bad, IDS[1])
        self.cluster.states = [{"name": "g.service", "machineID": IDS[1], "systemdActiveState": "failed"}]
        self.do("start --replace g", 1)
        self.assertEqual(self.steps(), "1? 0 1?")

    def test_a_copy_that_could_not_start_is_looked_at_last(self):
        self.cluster.states = [{"name": "g.service", "machineID": IDS[0], "why": "no"}, {"name": "x.service", "machineID": IDS[1], "why": "no"}]
        self.do("start --replace g")
        self.assertEqual(self.steps(), "0 1 1? 2 2? - 0?")

    def test_neither_version_runs(self):
        """The next global unit is left alone."""
        for name in ("g.service", "h.service"):
            self.cluster.add(name, GLOBAL + outcome("failed"), "launched")
            self.file(name, GLOBAL + outcome("failed") + NEW)
        self.assertIn("the former one does not run there either; no other machine was touched\nNot replaced, because of that: h.service\n",
                      self.do("start --replace g h", 1).stderr)

    def test_at_once_if_no_copy_runs(self):
        for text, desired in ((GLOBAL, "loaded"), (PLAIN, "launched"), (GLOBAL + outcome("unplaced"), "launched")):
            self.cluster.add("g.service", text, desired)
            self.do("start --replace g")
            self.assertEqual((self.asked("former"), self.asked("options")), ([None], [stub_api.parse(GLOBAL + NEW)]))


class Evict(RequestTest):
    def setUp(self):
        super().setUp()
        self.cluster.replies[("PUT", "/fleet/v1/evictions/" + LOST)] = None

    def test_an_empty_word_names_no_machine(self):
        """A script whose variable is not set gives up nothing."""
        self.cluster.replies[("GET", "/fleet/v1/evictions")] = {"limit": 0, "since": 1, "machines": [{"id": LOST, "missingSince": 1}]}
        done = self.run_raw("evict", "")
        self.assertEqual((done.stdout, done.returncode), ("", 1))
        self.assertIn("no machine", done.stderr)

    def test_units_that_do_not_come_up(self):
        """The server judges a whole ID, even if it lists no such machine."""
        for name, text, desired in (("a.service", outcome("failed"), "launched"), ("b.service", PLAIN, "loaded")):
            self.cluster.add(name, text, desired)
            self.cluster.units[name]["machineID"] = LOST
        self.assertIn("Error waiting for the units: unit a.service", self.do("evict --block-attempts=3 " + LOST, 1).stderr)
        self.assertGreater(self.waits("timeoutMs")[0], 0)
        self.do("evict --no-block ffff " + LOST, 1)


class Trouble(RequestTest):
    def test_a_read_that_fails_is_no_empty_answer(self):
        self.cluster.add("g.service", GLOBAL, "launched")
        for route, commands in (("units/g.service", ("cat", "destroy", "rollback", "status -o json")), ("state", ("restart",)),
                                ("evictions", ("evict",))):
            self.cluster.refuse = {("GET", "/fleet/v1/" + route): (500, "disk full")}
            for command in commands:
                self.refused(command + " g", "disk full")

    def test_pages_without_an_end(self):
        self.cluster.replies[("GET", "/fleet/v1/units")] = {"nextPageToken": "1"}
        self.refused("stop *", "the server repeats the page token 1")


class Status(RequestTest):
    def test_json_of_copies(self):
        """One active copy is enough; a unit that does not exist weighs more than one that is not active."""
        self.cluster.add("g.service", GLOBAL, "launched")
        self.cluster.states = [{"name": "g.service", "machineID": i, "systemdActiveState": active} for i, active in zip(IDS, ("active", "failed"))]
        for words, code, machines in (("g", 0, IDS[:2]), ("--machine=1d g", 3, IDS[1:2]), ("--machine=1d none g", 1, IDS[1:2]), ("g x*", 1, IDS[:2])):
            (row,) = json.loads(self.do("status -o json " + words, code).stdout)
            self.assertEqual([state["machineID"] for state in row["states"]], machines)


class Quadlet(RequestTest):
    def test_blank_after_a_backslash(self):
        """It continues the line in a Quadlet file and in its drop-ins, and not for systemd."""
        for name in ("a.container", "a.container.d/1.conf", "container.d/2.conf", "b.service"):
            self.file(name, "[Container]\nExec=sleep \\ \n  1000\nImage=a\n")
        self.do("submit a.container")
        self.assertEqual([[option["value"] for option in options] for options in self.asked("options")], [["sleep 1000", "a"] * 3])
        self.assertIn("b.service: line 3 has no effect", self.do("submit b.service", 1).stderr)

    def test_backslash_at_the_end_of_a_file(self):
        """It does not swallow a drop-in. Where nothing follows it stays, and so does the hash."""
        self.file("a.container", "[Container]\nImage=a\nExec=b\\ \n")
        self.file("a.container.d/1.conf", "[Container]\nUser=c\\ \n")
        self.file("b.volume", "[Volume]\n[Unit]\nDescription=d\\ \n")
        self.do("submit a.container b.volume")
        self.assertEqual([[option.get("value", "") for option in options] for options in self.asked("options")], [["a", "b", "c\\ "], ["d", ""]])

    def test_unsupported_files_of_a_folder_are_named(self):
        self.file("d/a.container", "[Container]\nImage=a.build\n")
        self.file("d/a.build", "[Build]\nImageTag=a\n")
        self.file("d/b.kube", "[Kube]\nYaml=b.yaml\n")
        self.file("d/meson.build", "project('a')\n")
        for command in ("verify d", "plan d"):
            err = self.do(command).stderr
            for warning in ("d/a.build: it is left out", "d/b.kube: it is left out", "d/a.container: it will not start"):
                self.assertIn(warning, err)
            self.assertNotIn("meson", err)

    def test_unsupported_file_is_refused_by_its_name(self):
        self.file("d/a.kube", "[Kube]\nYaml=a.yaml\n")
        for command in ("verify", "submit", "start"):
            self.refused(command + " d/a.kube", "d/a.kube: fleet does not support .kube files: write a .pod")
        self.file("d/a.kube.service", PLAIN)
        self.do("submit d/a.kube")

    def test_rootless_file_gets_a_warning(self):
        self.file("d/a.container", "[Container]\nImage=localhost/a\nVolume=%h/secret:/a\n")
        for command, code in (("verify d", 0), ("verify d/a.container", 0), ("plan d", 0), ("submit d/a.container", 0)):
            err = self.do(command, code).stderr
            self.assertIn("a.container: Volume= looks written for rootless podman", err)
            self.assertNotIn("secret", err)


if __name__ == "__main__":
    test_commands.FLEETCTL = os.path.abspath(sys.argv.pop(1))
    unittest.main()
