# SPDX-License-Identifier: Apache-2.0
"""test_scopes.py FLEETCTL: commands ask only for the part of a list that they need, and get along with servers that send all of it."""

import os
import re
import sys
import unittest
import urllib.parse

import test_commands
from test_commands import PLAIN, CommandTest

NAMES = "--no-legend --fields=unit"


class Scopes(CommandTest):
    def setUp(self):
        super().setUp()
        self.cluster.page_size = 500
        self.ids = [machine["id"] for machine in self.cluster.machines]
        for name in ("web@2.service", "db.service", "web@1.service", "mail.timer"):
            self.cluster.add(name, PLAIN, "launched")

    def queries(self):
        """Return the lists that were asked for since the last call."""
        paths = [urllib.parse.unquote(path).removeprefix("/fleet/v1/") for _, path, _ in self.cluster.requests if "?" in path]
        self.cluster.requests.clear()
        return [re.sub(r"sinceMs=\d+", "sinceMs=TIME", path) for path in paths]

    def test_what_each_command_asks_for(self):
        for command, queries in (
            ("list-units db", ["state?unitPrefix=db.service", f"machines?pages=large&machinePrefix={self.ids[0]}"]),
            (f"list-units {NAMES} web@1 web@* mail.timer", ["state?unitPrefix=mail.timer", "state?unitPrefix=web@"]),
            (f"list-units {NAMES} web@1 web@2 web@*", ["state?unitPrefix=web@"]),
            (f"list-units {NAMES} web@{{1..100}}", ["state?unitPrefix=web@"]),
            (f"list-units {NAMES} db *.timer", ["state?order=machine&terse=true"]),
            (f"list-units {NAMES} --machine=0c1f1a2b", ["state?order=machine&terse=true&machinePrefix=0c1f1a2b"]),
            (f"list-unit-files {NAMES} w[e]b*", ["units?pages=large&unitPrefix=w"]),
            ("list-machines 1d", ["machines?pages=large&facts=true", "machines?pages=large&machinePrefix=1d"]),
            ("status -o json db", ["state?unitPrefix=db.service"]),
        ):
            with self.subTest(command):
                self.assertEqual(self.run_raw(*command.split()).returncode, 0)
                self.assertEqual(self.queries(), queries)

    def report(self, active, machines):
        self.cluster.states = [{"name": "db.service", "machineID": machine, "systemdActiveState": active} for machine in machines]

    def test_what_stop_asks_for(self):
        self.report("inactive", self.ids[:1])
        self.assertEqual(self.run_raw("stop", "web@?", "db").returncode, 0)
        self.assertEqual(self.queries(), [
            "units?pages=large&unitPrefix=db.service", "units?pages=large&unitPrefix=web@",
            "history?sinceMs=TIME&unit=web@1.service&unit=web@2.service&unit=db.service&event=state&event=removed",
            "state?unitPrefix=db.service", "state?unitPrefix=web@1.service", "state?unitPrefix=web@2.service",
            f"units?pages=large&machinePrefix={self.ids[0]}",
            f"machines?pages=large&machinePrefix={self.ids[0]}", "history?sinceMs=TIME&event=member&event=gone&event=evicted"])

    def test_stop_on_many_machines_examines_only_running_copies(self):
        self.cluster.add("db.service", PLAIN + "[X-Fleet]\nGlobal=true\n", "launched")
        self.cluster.machines = [{**self.cluster.machines[0], "id": f"{i:032x}"} for i in range(17)]
        for n_machines, active, reads_units in ((16, "inactive", True), (17, "inactive", False), (17, "active", True)):
            self.report(active, [f"{i:032x}" for i in range(n_machines)])
            self.assertEqual(self.run_raw("stop", "db").returncode, 0)
            self.assertEqual(any(query.startswith("units?") for query in self.queries()), reads_units)

    def test_stop_is_repeated_once_for_a_unit_that_is_pulled_in(self):
        self.cluster.add("link.service", PLAIN + "[Unit]\nWants=db.service app.service\n", "loaded")
        for user, used, pulls in (("Requires=db.service", "", True), ("BindsTo=link.service", "", True),
                                  ("Wants=sql.service", "Alias=sql.service", True), ("", "WantedBy=app.service", True),
                                  ("After=db.service", "", False), ("Upholds=db.service", "", False)):
            for active in ("active", "inactive"):
                with self.subTest(user=user, used=used, active=active):
                    self.cluster.add("app.service", f"{PLAIN}[Unit]\n{user}\n", "launched")
                    self.cluster.add("db.service", f"{PLAIN}[Install]\n{used}\n", "launched")
                    self.report(active, self.ids[:1])
                    self.cluster.requests.clear()
                    result = self.run_raw("stop", "db")
                    self.assertEqual((result.returncode, "app.service stays launched" in result.stderr), (0, pulls))
                    self.assertEqual(len(self.sent("POST", "/fleet/v1/units")), 2 if pulls and active == "active" else 1)

    def test_stop_is_not_repeated_against_a_later_start(self):
        self.cluster.add("app.service", f"{PLAIN}[Unit]\nWants=db.service\n", "launched")
        self.report("active", self.ids[:1])
        started = {"name": "db.service", "desiredState": "launched"}
        self.cluster.on_change["db.service"] = lambda: self.cluster.replies.update({("GET", "/fleet/v1/units/db.service"): started})
        result = self.run_raw("stop", "db")
        self.assertEqual((result.returncode, "another request has changed" in result.stderr), (1, True), result.stderr)
        self.assertEqual(len(self.sent("POST", "/fleet/v1/units")), 1)

    def test_stop_fails_if_it_cannot_read_the_dependents(self):
        self.cluster.refuse["GET", "/fleet/v1/state"] = (503, "the store is down")
        result = self.run_raw("--request-timeout=0.5", "stop", "db")
        self.assertEqual((result.returncode, "cannot check whether other units" in result.stderr), (1, True), result.stderr)

    def test_a_stop_is_unconfirmed_if_it_is_unknown_whether_the_machine_was_lost(self):
        self.cluster.refuse["GET", "/fleet/v1/machines"] = (504, "the store does not answer")
        for command in "stop db", "unload web@1", "destroy web@2":
            result = self.run_raw(*command.split())
            self.assertEqual((result.returncode, "whether a machine was lost" in result.stderr), (1, True), result.stderr)

    def test_an_update_names_an_old_copy_but_not_the_one_that_it_has_moved(self):
        state = {"name": "db.service", "machineID": self.ids[1], "systemdActiveState": "active", "systemdSubState": "running"}
        self.cluster.history = lambda query: [{**state, "event": "state", "atMs": 5000, "revision": 1}]
        for active, home, warns in (("active", 0, True), ("inactive", 0, False), ("active", 1, False)):
            self.cluster.states = [{**state, "machineID": self.ids[0]}, {**state, "systemdActiveState": active}]
            after = {("GET", "/fleet/v1/units/db.service"): {"name": "db.service", "machineID": self.ids[home]}}
            self.cluster.replies.clear()
            self.cluster.on_change["db.service"] = lambda: self.cluster.replies.update(after)
            result = self.run_raw("restart", "db")
            self.assertEqual((result.returncode, "an old copy of db.service" in result.stderr), (0, warns), result.stderr)

    def test_stop_of_many_units_after_many_losses(self):
        events = []
        for i in range(1, 301):
            self.cluster.add(f"app@{i}.service", PLAIN, "launched")
            machine = {"machineID": f"{i:032x}", "atMs": 5000}
            copy = {**machine, "name": f"app@{i}.service"}
            events += [{**copy, "event": "state", "systemdActiveState": "active", "systemdSubState": "running", "revision": 1},
                       {**copy, "event": "removed", "revision": 2}, {**machine, "event": "gone", "revision": 2}]
        self.cluster.history = lambda query: events
        result = self.run_raw("stop", "app@*")
        self.assertEqual((result.returncode, result.stderr.count("may still run on the lost machine")), (1, 300))
        self.assertEqual([query for query in self.queries() if "event=state" in query],
                         ["history?sinceMs=TIME&unit=app@*&event=state&event=removed"] * 3)  # the last one before it fails

    def test_stop_fails_if_an_old_copy_still_runs_after_the_wait(self):
        state = {"name": "db.service", "machineID": self.ids[1], "systemdActiveState": "active", "systemdSubState": "running"}
        self.cluster.history = lambda query: [{**state, "event": "state", "atMs": 5000, "revision": 1}]
        for active, fails in (("deactivating", True), ("inactive", False)):
            self.cluster.states = [{**state, "systemdActiveState": active}]
            result = self.run_raw("stop", "db")
            self.assertEqual((result.returncode, "may still run on machine" in result.stderr), (int(fails), fails))
            self.assertIn(f"state?machineID={self.ids[1]}&unitName=db.service", self.queries())

    def test_many_states_are_read_by_machine(self):
        names = sorted(f"web@{i}.service" for i in range(1200))
        self.cluster.states = [{"name": name, "machineID": self.ids[0]} for name in names]
        self.check(f"list-units {NAMES} web@*", out="".join(f"{name}\n" for name in names))
        self.assertEqual(["order=machine" in query for query in self.queries()], [False, False, True, True, True])

    def add_many(self):
        """Add units that come before all others in the stub's list, and fill two of its pages."""
        others, self.cluster.units = self.cluster.units, {}
        for i in range(1000):
            self.cluster.add(f"a@{i}.service", PLAIN, "inactive")
        self.cluster.units.update(others)

    def test_many_units_get_their_states_by_machine(self):
        self.add_many()
        self.cluster.units["web@2.service"]["why"] = "the leader's"
        self.cluster.states = [
            {"name": "db.service", "machineID": self.ids[1], "currentState": "launched", "why": "a surplus copy's"},
            {"name": "gone.service", "machineID": self.ids[0], "currentState": "launched"},
            {"name": "web@1.service", "machineID": self.ids[0], "currentState": "loaded", "why": "systemd's"},
            {"name": "web@2.service", "machineID": self.ids[0], "currentState": "launched", "why": "systemd's"},
        ]
        self.check(f"list-unit-files {NAMES},state,why --dstate=launched",
                   out="db.service\tinactive\t-\nmail.timer\tinactive\t-\nweb@1.service\tloaded\t\tsystemd's\n"
                   "web@2.service\tlaunched\tthe leader's\n")
        self.assertEqual(self.queries()[2:], ["units?pages=large&states=false&nextPageToken=1000", "state?order=machine&terse=true&current=true"])

        del self.cluster.states[2]["currentState"]
        self.assertIn("servers of different versions", self.run_raw("list-unit-files").stderr)

    def test_a_unit_that_has_moved_is_shown_once(self):
        self.cluster.add("all.service", PLAIN + "[X-Fleet]\nGlobal=true\n", "launched")
        copies = (("db.service", 1), ("all.service", 1), ("db.service", 0), ("all.service", 0), ("b.service", 2))
        self.cluster.states = [{"name": name, "machineID": self.ids[i], "systemdSubState": str(i)} for name, i in copies]
        self.check(f"list-units {NAMES},sub", out="all.service\t0\nall.service\t1\nb.service\t2\ndb.service\t0\n")

    def test_facts_of_machines(self):
        self.cluster.machines[0].update(facts={"cores": "8"}, metadata={"cores": "2"})
        self.cluster.machines[1].update(facts={"arch": "arm64", "cores": "8"})
        self.check("list-machines --no-legend --fields=machine,facts --metadata=cores=8", out="1d2e3f4a...\tarch=arm64,cores=8\n")
        self.assertEqual(self.queries(), ["machines?pages=large&facts=true"])


if __name__ == "__main__":
    test_commands.FLEETCTL = os.path.abspath(sys.argv.pop(1))
    unittest.main()
