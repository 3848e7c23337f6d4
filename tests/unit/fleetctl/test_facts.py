# SPDX-License-Identifier: Apache-2.0
"""test_facts.py FLEETCTL: the facts of states in the lists, and list-timers; against an API in memory (stub_api.py)."""

import json
import os
import sys
import unittest

import test_commands
from request_test import IDS, RequestTest
from test_commands import GLOBAL, PLAIN

NOON = 1771070400  # 2026-02-14 12:00 UTC


def state(name, machine=0, sub="running", **more):
    return {"name": name, "machineID": IDS[machine], "systemdActiveState": "active", "systemdSubState": sub, **more}


class Facts(RequestTest):
    def rows(self, command):
        return [[cell for cell in line.split("\t") if cell] for line in self.do(command + " --no-legend", TZ="UTC").stdout.splitlines()]

    def test_columns_of_copies_and_of_a_global_unit(self):
        self.cluster.add("a.service", GLOBAL, "launched")
        self.cluster.add("old.service", PLAIN, "launched")
        self.cluster.states = [state("a.service", 0, since=NOON, restarts=2, result="oom-kill", signal=9, ended=NOON - 9, fell="it was killed"),
                               state("a.service", 1, since=NOON + 1, restarts=1, result="success", ended=NOON), state("old.service")]
        fields = " --fields=since,restarts,result,exit,why"
        self.assertEqual(self.rows("list-units" + fields), [["2026-02-14 12:00:00", "2", "oom-kill", "SIGKILL", "it was killed"],
                                                            ["2026-02-14 12:00:01", "1", "success", "0", "-"], ["-"] * 5])
        self.assertEqual(self.rows("list-unit-files" + fields),
                         [["2026-02-14 12:00:01", "3", "oom-kill", "SIGKILL", "on 1 of 2 machines, it was killed"], ["-"] * 5])

    def test_facts_are_read_only_for_a_field(self):
        self.cluster.add("a.service", PLAIN, "launched")
        self.cluster.states = [state("a.service", since=NOON)]
        for command in ("list-units -o json", "list-unit-files -o json", "list-units", "list-unit-files"):
            for fields in ("", " --fields=since"):
                self.do(command + fields)
                self.assertEqual("facts=true" in str(self.cluster.requests), bool(fields), command + fields)
        (unit,) = json.loads(self.do("list-unit-files -o json --fields=since").stdout)
        self.assertEqual((unit["name"], unit["states"]), ("a.service", self.cluster.states))

    def test_timers_have_the_runs_of_their_services(self):
        self.assertEqual(self.do("list-timers").stdout.split(), ["UNIT", "HOSTNAME", "NEXT", "LAST", "RESULT", "DURATION"])
        self.cluster.add("backup.timer", "[Timer]\nOnCalendar=daily\nUnit=dump.service\n", "launched")
        self.cluster.add("tidy.timer", "[Timer]\nOnCalendar=daily\n[X-Fleet]\nGlobal=true\n", "launched")
        self.cluster.states = [state("backup.timer", 0, "waiting", nextRun=NOON + 86400, lastRun=NOON),
                               state("dump.service", 0, "failed", result="exit-code", exitStatus=2, runMs=150000),
                               state("gone.timer", 0, "waiting"),
                               state("tidy.service", 0, result="timeout", runMs=1), state("tidy.service", 1, "dead", result="success", runMs=30),
                               state("tidy.timer", 0, "running"), state("tidy.timer", 1, "elapsed")]
        self.assertEqual(self.rows("list-timers --fields=unit,result,duration"),
                         [["backup.timer", "exit-code", "2 min"], ["gone.timer", "-", "-"], ["tidy.timer", "running", "-"], ["tidy.timer", "success", "30 ms"]])
        for name in ("backup", "backup.timer", "b*"):
            self.assertEqual(self.rows("list-timers --fields=next,last,why " + name),
                             [["2026-02-15 12:00:00", "2026-02-14 12:00:00", "dump.service exited with status 2"]])

    def test_the_run_of_a_service_that_remains_active_has_ended(self):
        self.cluster.add("a.timer", "[Timer]\nOnCalendar=daily\n", "launched")
        self.cluster.states = [state("a.service", 0, "exited", since=NOON), state("a.timer", 0, "running", lastRun=NOON)]
        self.assertEqual(self.rows("list-timers --fields=result,why"), [["success", "it does not fire while a.service stays active"]])


if __name__ == "__main__":
    test_commands.FLEETCTL = os.path.abspath(sys.argv.pop(1))
    unittest.main()
