# SPDX-License-Identifier: Apache-2.0
"""test_events.py FLEETCTL: `events` with the flags that read the history, against an API in memory (stub_api.py)."""

import json
import os
import subprocess
import sys
import unittest
import urllib.parse

import test_commands
from test_commands import CommandTest

HISTORY, EVENTS = ("GET", "/fleet/v1/history"), ("GET", "/fleet/v1/events")
AT_MS = 1772334720000  # 2026-03-01 03:12 UTC
OLD, NEW = "a" * 32, "b" * 32
ON_OLD = {"machineID": OLD, "hostname": "m4"}


def event(second, kind, **members):
    return {"event": kind, "revision": second, "atMs": AT_MS + 1000 * second, **members}


class History(CommandTest):
    def serve(self, *events, **members):
        self.cluster.replies[HISTORY] = {"events": events[::-1], "revision": 99, "recorded": 98, **members}

    def queries(self, path=HISTORY[1]):
        urls = [urllib.parse.urlsplit(url) for _, url, _ in self.cluster.requests]
        return [urllib.parse.parse_qs(url.query) for url in urls if url.path == path]

    def test_each_line_explains_itself(self):
        web = {"name": "web.service"}
        state = {**web, **ON_OLD, "systemdActiveState": "activating", "systemdSubState": "auto-restart"}
        self.serve(event(1, "requested", **web, desiredState="loaded", change="stopped", by="cert:ben\x1b"),
                   event(2, "requested", **web, desiredState="launched", change="reverted", hash="c" * 40, by="anna"),
                   event(3, "state", **state, count=14, lastMs=AT_MS + 120000, result="exit-code", exitStatus=3, restarts=14),
                   event(4, "gone", **ON_OLD, estimated=True),
                   event(5, "placed", **web, machineID=NEW, fromHostname="m4", reason="m4 is lost", **{"from": OLD}),
                   event(6, "gap", lastMs=AT_MS + 60000, why="the store was full"),
                   event(7, "of a later version"),
                   event(8, "gap"), firstMs=AT_MS)
        self.check("events --since=2026-03-01", TZ="UTC", err="-- The history begins at Mar 01 03:12:00 --\n", out="""\
1       Mar 01 03:12:01  web.service              asked to stop by cert:ben\\x1b
2       Mar 01 03:12:02  web.service              reverted to content ccccccc by anna
3       Mar 01 03:12:03  web.service              failed 14 times on m4, last at Mar 01 03:14:00: exited with status 3
4       Mar 01 03:12:04  m4                       is lost: it has stopped renewing its lease (time estimated)
5       Mar 01 03:12:05  web.service              moved from m4 to bbbbbbbb: m4 is lost
6       Mar 01 03:12:06  cluster                  -- GAP: events are missing from here until Mar 01 03:13:00: the store was full
8       Mar 01 03:12:08  cluster                  -- GAP: events are missing from here until now
""")

    def test_the_steps_of_a_start_are_one_line(self):
        steps = ("activating", "start-pre"), ("activating", "start"), ("activating", "auto-restart"), ("activating", "start"), ("active", "running")
        self.serve(*(event(i + 1, "state", name="a.timer", systemdActiveState=active, systemdSubState=sub, **ON_OLD)
                     for i, (active, sub) in enumerate(steps)))
        lines = self.run_raw("events", "--since=@1").stdout.splitlines()
        self.assertEqual([line.split()[5] for line in lines], ["activating", "restarting", "activating", "fired"])

    def test_ends_and_changes_of_a_member(self):
        down = {"name": "a.service", "systemdActiveState": "inactive", "systemdSubState": "dead", "result": "success", "ended": 9, "runMs": 8000, **ON_OLD}
        for members, text in ((event(1, "state", **down, since=9), "finished on m4 after 8 s"), (event(1, "state", **down, since=11), "stopped on m4"),
                              (event(1, "state", **down, since=9, signal=15), "ended on m4 after 8 s: was killed by signal 15/TERM"),
                              (event(1, "member", **ON_OLD, change="renamed", fromHostname="db"), "was renamed from db"),
                              (event(1, "member", **ON_OLD, change="changed", primaryIP="10.0.0.2"), "is a member, now at 10.0.0.2"),
                              (event(1, "member", **ON_OLD, change="rebooted"), "has rebooted")):
            self.serve(members)
            self.assertEqual(self.run_raw("events", "--since=@1").stdout.split(None, 5)[5], text + "\n")

    def test_a_reused_host_name_gets_the_id(self):
        events = event(1, "gone", **ON_OLD), event(2, "member", machineID=NEW, hostname="m4")
        self.serve(*events)
        self.assertRegex(self.run_raw("events", "--machine=m4").stdout, r"m4 \(aaaaaaaa\) +is lost.*\n.*m4 \(bbbbbbbb\) +has joined")
        self.assertEqual(tuple(map(json.loads, self.run_raw("events", "--machine=m4", "-o", "json").stdout.splitlines())), events)

    def test_filters_reach_the_server(self):
        self.serve()
        self.check("events --since=2026-03-01T03:12Z --until=@1772334780 --machine=gone,10.77.0.11 --by=anna,ben -n 5 web@*.service",
                   err="-- No events --\n")
        self.assertEqual(self.queries(), [{"sinceMs": [str(AT_MS)], "untilMs": [str(AT_MS + 60999)], "unit": ["web@*.service"], "limit": ["5"],
                                           "machine": ["gone", "10.77.0.11", self.cluster.machines[0]["id"]], "author": ["anna", "ben"]}])

    def test_pages_are_read_until_there_are_enough(self):
        """So many names do not fit into a request."""
        self.serve(event(1, "destroyed", name="web@7.service"), event(2, "destroyed", name="other.service"), nextPageToken="more")
        done = self.run_raw("events", "--since=@1", "-n", "3", "web@{1..100}")
        self.assertEqual([line.split()[4] for line in done.stdout.splitlines()], ["web@7.service"] * 3)
        self.assertEqual([query.get("nextPageToken") for query in self.queries()], [None, ["more"], ["more"]])
        self.assertNotIn("unit", self.queries()[0])

    def test_following_continues_where_the_history_ends(self):
        self.serve(event(1, "destroyed", name="a.service", by="ben"), recorded=7)
        live = [event(7, "mark"), event(8, "destroyed", name="b.service"), event(9, "destroyed", name="c.service", by="ben"), event(9, "present")]
        self.cluster.replies[EVENTS] = "".join(json.dumps(line) + "\n" for line in live).encode()
        with subprocess.Popen([test_commands.FLEETCTL, "events", "--by=ben", "-f"], env=self.environment(), text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as follower:
            lines = [follower.stdout.readline() for _ in range(2)]
            follower.kill()
        self.assertEqual([line.split()[4] for line in lines], ["a.service", "c.service"])
        self.assertEqual(self.queries(EVENTS[1])[0]["after"], ["7"])

    def serve_revisions(self, *events):
        self.cluster.replies[EVENTS] = "".join(json.dumps({**line, "atMs": 0}) + "\n" for line in events).encode()

    def test_n_counts_events(self):
        """The steps of a start are one line, and the last event is not in the history yet."""
        past = [event(1, "destroyed", name="a.service"), event(2, "destroyed", name="b.service"),
                *(event(i, "state", name="c.service", systemdActiveState="activating", systemdSubState="start", **ON_OLD) for i in range(3, 8))]
        self.serve_revisions(event(7, "mark"), event(9, "destroyed", name="d.service"), event(9, "present"))
        self.serve(*past, recorded=7)
        lines = [line.split() for line in self.run_raw("events", "-n", "3", TZ="UTC").stdout.splitlines()]
        self.assertEqual([line[:4] for line in lines], [["2", "Mar", "01", "03:12:02"], ["3", "Mar", "01", "03:12:03"], ["9", "-", "d.service", "destroyed"]])
        self.assertEqual(self.queries(EVENTS[1])[0]["after"], ["7"])

    def test_n_counts_events_without_a_history(self):
        self.serve_revisions(event(1, "mark"), *(event(i, "destroyed", name="a.service") for i in (2, 5, 8)), event(9, "present"))
        self.assertEqual([line[0] for line in self.run_raw("events", "-n", "2").stdout.splitlines()], ["5", "8"])

    def test_the_server_s_warning_is_shown(self):
        self.serve(warning="the cluster has no leader")
        self.check("events --since=-2h", err="-- No events --\nWARNING: the cluster has no leader\n")

    def test_flags_that_cannot_select_anything(self):
        for line, text in (("--since=soon", "expected a time"), ("--since=tomorrow", "in the future"), ("--since=-1h --until=-2h", "after --until"),
                           ("--until=now -f", "--follow"), ("--by=a --after=3", "--after cannot"), ("--by=a,", "commas")):
            done = self.run_raw("events", *line.split())
            self.assertEqual(done.returncode, 2, line)
            self.assertIn(text, done.stderr)
        self.assertEqual(self.cluster.requests, [])


if __name__ == "__main__":
    test_commands.FLEETCTL = os.path.abspath(sys.argv.pop(1))
    unittest.main()
