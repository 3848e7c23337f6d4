# SPDX-License-Identifier: Apache-2.0
"""test_why.py FLEETCTL: why, and the journals of former machines, against an API in memory (stub_api.py)."""

import json
import os
import pathlib
import re
import sys
import unittest
import urllib.parse

import stub_api
import test_commands
from test_remote import GLOBAL, M1, M2, M3, PLAIN, RemoteTest

NIGHT = 1772334720  # Mar 01 03:12:00 UTC
CRASHES = {"result": "exit-code", "exitStatus": 3, "restarts": 14, "restartsSince": NIGHT, "ended": NIGHT + 120, "since": NIGHT + 120}
# Two entries of the time that it is asked for, in the order that it is asked for.
JOURNALCTL = r'''#!/usr/bin/python3
import json, sys
flags = dict(word.partition("=")[::2] for word in sys.argv[1:])
begin = int(float(flags["--since"][1:]))
for i in (2, 1) if "--reverse" in flags else (1, 2):
    print(json.dumps({"__CURSOR": "c", "__REALTIME_TIMESTAMP": f"{begin + i}000000", "UNIT": flags["--unit"],
                      "MESSAGE": f"{i} of {flags['--since']} {flags['--until']}"}))
'''


class WhyTest(RemoteTest):
    def setUp(self):
        super().setUp()
        self.events = []
        self.cluster.states, self.cluster.page_size = [], 100
        for i, machine in enumerate(self.cluster.machines):
            machine["facts"] = {"hostname": f"m{i + 1}"}
        self.cluster.history = self.history

    def history(self, query):
        kinds, units, machines = (query.get(name, [""]) for name in ("event", "unit", "machine"))
        return [e for e in self.events if e["event"] in kinds and (units == [""] or any(re.fullmatch(u.replace("*", ".*"), e.get("name", "")) for u in units))
                and (machines == [""] or {e.get("machineID"), e.get("hostname"), e.get("from")} & set(machines))]

    def event(self, after_s, kind, unit=None, machine=None, **members):
        event = {"event": kind, "atMs": (NIGHT + after_s) * 1000, "revision": len(self.events) + 1, **members}
        if unit:
            event["name"] = unit
        if machine:
            event.update(machineID=machine, hostname=f"m{(M1, M2, M3).index(machine) + 1}")
        self.events.append(event)

    def state(self, unit, machine, active, sub, **members):
        self.cluster.states.append({"name": unit, "machineID": machine, "systemdActiveState": active, "systemdSubState": sub, **members})

    def why(self, *words, **env):
        done = self.run_raw("why", *words, TZ="UTC", **env)
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        return re.sub(r" \(\d+ \w+ ago\)", "", done.stdout)

    def says(self, words, *lines):
        text = self.why("-n", "0", *words.split())
        for line in lines:
            self.assertIn(line + "\n", text)


class Why(WhyTest):
    def test_a_copy_that_is_only_loaded_has_not_ended(self):
        self.place("web.service", M2)
        self.state("web.service", M2, "inactive", "dead")
        for current, word in ("loaded", "starting"), ("launched", "ended"):
            self.cluster.units["web.service"]["currentState"] = current
            text = self.why("-n", "0", "web")
            self.assertIn(f"web.service: {word} on m2", text)
            self.assertEqual("somebody stopped it" in text, word == "ended")

    def test_why_tells_of_a_crash_loop(self):
        self.place("web@3.service", M2)
        self.event(-60, "requested", "web@3.service", desiredState="launched", hash="1" * 40, by="anna@laptop", change="created")
        self.event(-60, "placed", "web@3.service", M2, reason="it has the fewest units")
        self.event(-30, "state", "web@3.service", M1, systemdActiveState="failed", systemdSubState="failed", result="watchdog", ended=NIGHT - 31)
        self.event(-29, "state", "web@3.service", M1, systemdActiveState="active", systemdSubState="running", result="watchdog", ended=NIGHT - 31)
        self.event(0, "state", "web@3.service", M2, systemdActiveState="activating", systemdSubState="auto-restart",
                   count=15, lastMs=(NIGHT + 120) * 1000, **CRASHES)
        self.state("web@3.service", M2, "activating", "auto-restart", **CRASHES)
        self.assertEqual(self.why("web@3").partition(" [--output-fields")[0], """\
web@3.service: restarting on m2 since Mar 01 03:14:00
    Cause: it exited with status 3, restarted 14 times in 2 min
 Requests: Mar 01 03:11:00 asked to start by anna@laptop
  Content: %.7s of Dec 22 18:00:00
  Machine: m2 (1d2e3f4a)
           Mar 01 03:11:00 placed on m2: it has the fewest units
 Failures: Mar 01 03:11:29 on m1: was killed by its watchdog
           Mar 01 03:12:00 on m2: exited with status 3 (15 times until Mar 01 03:14:00)
      Try: fleetctl journal -n 100 web@3.service
  Journal: journalctl [--unit=web@3.service] [--namespace=*] [--no-pager] [--lines=205] [--output=json]""" % stub_api.digest(stub_api.parse(PLAIN)))

    def test_why_dates_failures_that_were_first_reported_together(self):
        self.place("a.service", M2)
        self.event(0, "state", "a.service", M2, systemdActiveState="activating", systemdSubState="auto-restart", count=3, **CRASHES)
        self.state("a.service", M2, "activating", "auto-restart", **CRASHES)
        self.assertIn("(3 times until Mar 01 03:12:00)", self.why("-n", "0", "a"))

    def test_why_reads_no_whole_list(self):
        self.place("a.service", M2)
        self.state("a.service", M2, "active", "running")
        self.says("a", "a.service: running on m2")
        for _, path, _ in self.cluster.requests:
            self.assertRegex(urllib.parse.unquote(path), "a.service|/updates$|" + M2)

    def test_why_outlasts_a_silent_machine_and_an_old_server(self):
        self.cluster.history = None
        self.place("a.service", M2)
        self.state("a.service", M2, "failed", "failed", why="the start job failed: \x1b[2J")
        self.tool("ssh", '#!/bin/sh\ncase "$1" in -G) echo user core ;; *) exec sleep 600 ;; esac\n')
        self.assertRegex(self.why("a", FLEETCTL_REQUEST_TIMEOUT="4"),
                         r"(?s)^a.service: failed on m2\n    Cause: the start job failed: \\x1b\[2J\n.*History: none: .*Journal: unable to read .* timed out")

    def test_why_a_unit_is_nowhere(self):
        self.cluster.add("a.service", test_commands.outcome("unplaced"), "launched")
        self.event(0, "unplaced", "a.service", why="no")
        self.says("a", "a.service: on no machine since Mar 01 03:12:00", "Cause: " + stub_api.WHY_UNPLACED)
        self.cluster.add("b.service", PLAIN)
        self.says("b", "b.service: inactive", "Try: fleetctl start b.service")
        self.event(5, "destroyed", "c.service", by="ben")
        self.says("c", "c.service: destroyed since Mar 01 03:12:05", "Mar 01 03:12:05 destroyed by ben", "fleetctl journal --previous c.service")
        self.place("d.service", "f" * 32)
        self.says("d", "d.service: stranded on ffffffff, which is missing")
        self.cluster.add("web@1.container", "[Container]\nImage=a\n")
        self.says("web@1", "web@1.container: inactive")
        self.assertIn("To name web@1.container, write it with its suffix.\n", self.run_raw("events", "--since=-1h", "web@1").stderr)
        self.check("why e", err="Error: neither the cluster nor its history has a unit or a machine e\n", code=1)
        self.assertIn("template", self.run_raw("why", "web*").stderr)

    def test_a_lost_machine_keeps_its_name(self):
        self.place("db.service", M3)
        self.place("web.service", M1)
        self.cluster.machines = [machine for machine in self.cluster.machines if machine["id"] != M3]
        self.assertIn("no machine is called m3; see", self.run_raw("evict", "m3").stderr)
        self.event(0, "gone", machine=M3)
        self.check("list-unit-files --machine=m3 --no-legend --fields=unit", out="db.service\n")
        self.assertRegex(self.run_raw("evict", "m3").stderr, "no machine is called m3; it was lost.* fleetctl why m3")

    def test_why_a_unit_waits(self):
        self.place("a.service", M1, PLAIN + "[X-Fleet]\nExclusive=true\nWaitFor=cache.service db.service\n")
        self.state("a.service", M1, "inactive", "dead", why="waits for db.service, which has failed", waitCause="other")
        self.says("a", "a.service: waiting on m1", "Waits: for db.service, which has failed", "Try: fleetctl why db.service", "can still run it")

    def test_why_a_unit_is_due(self):
        self.place("a.service", M1, PLAIN)
        self.state("a.service", M1, "inactive", "dead", due="need", dueFor="db.service", hadPassed=True)
        self.says("a", "Due: for db.service: it waits for a unit that it needs, which has failed or left the machine", "Try: fleetctl why db.service",
                  "fleetctl stop a.service, to keep it down")
        self.assertIn("it is due for db.service: it waits", self.run_raw("list-units", "--fields=why", "a.service").stdout)

    def test_why_of_a_timer_and_its_job(self):
        self.place("b.timer", M1, "[Timer]\nOnCalendar=daily\n")
        self.cluster.add("b.service", "[Service]\nType=oneshot\nExecStart=/bin/false\n", "loaded")
        self.state("b.timer", M1, "active", "waiting", lastRun=NIGHT, nextRun=4102444800)
        self.state("b.service", M1, "failed", "failed", result="oom-kill", ended=NIGHT + 3, runMs=3000)
        self.says("b.timer", "Starts: b.service, which is failed", "Last run: Mar 01 03:12:03 was killed by the OOM killer after 3 s",
                  "Try: fleetctl why b.service")
        self.assertRegex(self.why("b.timer"), r"(?s)Next run: Jan 01 00:00:00 \(in .*--unit=b.service")
        self.says("b", "Memory= in [X-Fleet]")
        self.cluster.states[1].update(systemdActiveState="inactive", systemdSubState="dead", result="success")
        self.says("b", "b.service: idle on m1", "Waits: for b.timer to start it", "Last run: Mar 01 03:12:03 succeeded after 3 s")

    def test_why_a_timer_does_not_fire_again(self):
        self.place("b.timer", M1, "[Timer]\nOnCalendar=daily\n")
        self.state("b.timer", M1, "active", "running", lastRun=NIGHT)
        self.state("b.service", M1, "active", "exited", since=NIGHT + 3)
        self.says("b.timer", "b.timer: active on m1", "Last run: Mar 01 03:12:03 succeeded", "Next run: none, while b.service stays active")
        self.cluster.states[0].update(systemdSubState="elapsed")
        self.says("b.timer", "Next run: none, it has elapsed")

    def test_why_after_a_reboot_and_a_new_name(self):
        self.place("a.service", M2)
        self.state("a.service", M2, "active", "running")
        self.event(0, "placed", "a.service", M2)
        self.event(5, "member", machine=M2, change="rebooted")
        self.event(9, "member", machine=M2, change="renamed", fromHostname="db")
        self.says("a", "Mar 01 03:12:05 has rebooted")
        self.says("m2", "member since Mar 01 03:12:05", "Mar 01 03:12:09 was renamed from db")

    def test_why_of_many_copies(self):
        self.cluster.add("g.service", GLOBAL, "launched")
        self.cluster.add("w@.service", PLAIN)
        self.cluster.add("w@3.service", test_commands.outcome("unplaced"), "launched")
        for name, machine, active in ("g", M1, "active"), ("g", M2, "failed"), ("w@1", M1, "active"), ("w@2", M2, "failed"):
            if "@" in name:
                self.place(name + ".service", machine)
            self.state(name + ".service", machine, active, active.replace("active", "running"), **({"result": "timeout"} if active == "failed" else {}))
        self.says("g", "g.service: global, on 2 machines: 1 running, 1 failed", "Trouble: failed on m2: it timed out", "why --machine=1d2e3f4a g.service")
        self.says("--machine=m1 g", "g.service: running on m1")
        self.says("w@", "w@.service: template with 3 instances: 1 running, 1 failed", "Trouble: w@2.service: failed on m2: it timed out",
                  "Unplaced: w@3.service: " + stub_api.WHY_UNPLACED, "Try: fleetctl why w@2.service")
        self.says("m2", "m2 (1d2e3f4a) at 10.77.0.12: member", "Units: 2 failed", "Try: fleetctl why g.service")
        self.cluster.page_size = 1
        self.says("g", "g.service: global, on more than 1 machine; of the first ones, 1 running")

    def test_why_of_a_missing_machine(self):
        del self.cluster.machines[2]
        self.event(0, "gone", machine=M3, change="lost")
        self.event(1, "placed", "a.service", M1, **{"from": M3})
        self.says("m3", "m3 (2e3f4a5b): missing since Mar 01 03:12:00", "Moved: Mar 01 03:12:01 a.service to m1", "journalctl -u fleet")
        self.cluster.machines[1]["facts"] = {"hostname": "m1"}
        self.assertIn("several machines", self.run_raw("why", "m1").stderr)


class LastLines(WhyTest):
    LINES = "Mar 01 03:12:00 m1 web[7]: cannot open the settings\\xc2\\x9b\n"

    def setUp(self):
        super().setUp()
        entries = [(-3600, "web", "sh", "an earlier run"), (0, "web", "sh", "cannot open the settings\x9b"), (0, "web", "fleet-await", "It has ended")]
        self.file("journal", "".join(json.dumps({"__CURSOR": "c", "__REALTIME_TIMESTAMP": f"{NIGHT + after_s}000000", "_HOSTNAME": "m1", "_PID": "7",
                                                 "SYSLOG_IDENTIFIER": name, "_COMM": process, "MESSAGE": text}) + "\n"
                                     for after_s, name, process, text in entries + [(0, "systemd", "systemd", "Failed")] * 20))
        self.tool("journalctl", f"#!/bin/sh\ncat {self.directory}/journal\n")
        self.file("web@.service", test_commands.outcome("failed"))

    def test_why_shows_only_the_program(self):
        self.place("a.service", M1)
        self.state("a.service", M1, "failed", "failed")
        self.assertEqual(self.why("-n", "1", "a").partition("Journal: ")[2], self.LINES)

    def test_why_shows_none_for_a_failed_pull(self):
        self.place("a.service", M1)
        self.state("a.service", M1, "active", "running", since=NIGHT - 3600, why="cannot pull a:2", unprepared=True)
        self.event(0, "state", "a.service", M1, state="launched", systemdActiveState="active", systemdSubState="running",
                   why="cannot pull a:2", unprepared=True)
        state = self.cluster.states[0]
        for step, has_lines in (({}, False), ({"why": None, "unprepared": None}, False), ({"since": NIGHT + 60}, True)):  # reverted, restarted
            state.update(step)
            text = self.why("a")
            self.assertIn("cannot pull a:2", text)
            self.assertEqual("cannot open the settings" in text, has_lines, text)

    def test_a_failed_command_shows_none_for_a_failed_pull(self):
        self.state("web@1.service", M1, "active", "running", why="cannot pull a:2", unprepared=True)
        done = self.run_raw("start", "web@1")
        self.assertEqual((done.returncode, "Last lines" in done.stderr), (1, False), done.stderr)

    def test_a_failed_command_shows_them_once_and_asks_nothing(self):
        done = self.run_raw("start", "web@1", "web@2", TZ="UTC")
        self.assertIn("\nLast lines of web@1.service on m1:\n    " + self.LINES + "Error waiting", done.stderr)
        self.assertEqual((done.returncode, self.call()["options"]["BatchMode"]), (1, "yes"))

    def test_a_silent_machine_holds_up_neither_the_revert_nor_the_command(self):
        self.file("in/a.service", PLAIN)
        self.assertEqual(self.run_raw("apply", "--healthy-for=0", "in").returncode, 0)
        self.file("in/a.service", test_commands.outcome("failed"))
        self.tool("ssh", f'#!/bin/sh\ncase "$1" in -G) echo user core ;; *) echo $$ >{self.directory}/pid; exec sleep 600 ;; esac\n')
        pid, was_reading = pathlib.Path(self.directory, "pid"), []
        self.cluster.on_change["a.service"] = lambda: self.cluster.on_change.update(
            {"a.service": lambda: was_reading.append(not pid.exists() or os.path.exists("/proc/" + pid.read_text().strip()))})
        done = self.run_raw("apply", "in")
        self.assertEqual((done.returncode, was_reading, "Last lines" in done.stderr), (1, [True], False), done.stderr)


class Previous(WhyTest):
    def setUp(self):
        super().setUp()
        self.tool("journalctl", JOURNALCTL)
        self.place("a.service", M3)
        for after_s, machine, former in (0, M2, None), (100, M1, M2), (200, M3, M1):
            self.event(after_s, "placed", "a.service", machine, **({"from": former} if former else {}))
            if former:
                self.event(after_s + 10, "removed", "a.service", former)

    def lines(self, head, from_s, to_s):
        return "".join(f"{head}{i} of @{NIGHT + from_s}.000 @{NIGHT + to_s}.000\n" for i in (1, 2))

    def test_only_the_time_of_each_stay_is_read(self):
        self.check("journal -o cat --previous a", out=self.lines("a.service m2 | ", -2, 112) + self.lines("a.service m1 | ", 98, 212))
        self.check("journal -o cat --machine=m1 a", out=self.lines("", 98, 212))
        self.check(f"journal -o cat --previous --since=@{NIGHT + 150} a*", out=self.lines("", 150, 212))
        self.assertEqual(json.loads(self.run_raw("journal", "-o", "verbose", "--machine=m2", "a").stdout.splitlines()[0])["MESSAGE"][0], "1")

    def test_a_destroyed_unit_keeps_its_journal(self):
        del self.cluster.units["a.service"], self.events[1:]
        self.event(50, "removed", "a.service", M2)
        self.check("journal -o cat --machine=m2 a", out=self.lines("", -2, 52))
        self.assertRegex(self.why("a"), r"Journal: .*1 of .*\n {11}.*2 of .*\n\Z")

    def test_a_missing_machine_is_named(self):
        del self.cluster.machines[1]
        self.assertIn("the machine m2 (1d2e3f4a) is not in the cluster now", self.run_raw("journal", "--previous", "a").stderr)

    def test_previous_refuses(self):
        self.check("journal --previous b", err="The history does not show that b has left a machine.\n", code=1)
        self.check("journal --previous --machine=m3 a", err="The history does not show that a has left m3.\n", code=1)
        self.check("journal --previous -f a", err="--previous cannot be combined with --follow or --local.\n", code=2)
        self.cluster.history = lambda query: []
        self.check("journal --machine=m1 a", err="Unit a.service is not on the machine m1.\n", code=1)


if __name__ == "__main__":
    test_commands.FLEETCTL = os.path.abspath(sys.argv.pop(1))
    unittest.main()
