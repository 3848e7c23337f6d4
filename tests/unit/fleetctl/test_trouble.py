# SPDX-License-Identifier: Apache-2.0
"""test_trouble.py FLEETCTL: what an operator sees and does when something is wrong with the cluster: doctor, missing machines, evict."""

import os
import sys
import unittest

import test_commands
from test_commands import PLAIN, CommandTest, short_timeout

DOCTOR, EVICTIONS = ("GET", "/fleet/v1/doctor"), ("GET", "/fleet/v1/evictions")
LOST, ALSO_LOST = "9a8b7c6d" + "0" * 24, "9a8b0000" + "0" * 24
WELL = {"name": "store", "problems": 0, "summary": "etcd 3.5.9"}


class StoreFull(CommandTest):
    @short_timeout(0.25)
    def test_commands_that_wait_for_an_order_say_so(self, timeout_s):
        machine = self.cluster.machines[0]["id"]
        orders = {"drains": {}, "reboots": {}, f"drains/{machine}": {"left": 1}, f"reboots/{machine}": {"bootID": "b1", "stage": "asked"}}
        for path, body in orders.items():
            self.cluster.replies.update({("GET", "/fleet/v1/" + path): body, ("PUT", "/fleet/v1/" + path): None})
        self.cluster.replies["GET", "/fleet/v1/events"] = b'{"event":"mark","revision":7,"storeFull":true}\n'
        for line, end in ((f"drain --wait --timeout={9 * timeout_s}", "the drain continues; the store is full\n"),
                          (f"--request-timeout={timeout_s} reboot", "the request cannot be answered, because the store is full; see: fleetctl doctor\n")):
            done = self.run_raw(*line.split(), machine)
            self.assertEqual(done.returncode, 1)
            self.assertEqual(done.stderr.count("Waiting: the store is full"), 1, done.stderr)
            self.assertIn(end, done.stderr)


class Doctor(CommandTest):
    def test_nothing_is_wrong(self):
        self.cluster.replies[DOCTOR] = {"checks": [WELL], "findings": [], "machine": "m"}
        self.check("doctor", out="store     ok           etcd 3.5.9\n")
        self.check("doctor -o json", out='{"checks":[{"name":"store","problems":0,"summary":"etcd 3.5.9"}],"findings":[],"machine":"m"}\n')

    def test_problems_and_notes(self):
        """Findings follow their check, with the remedy. Notes are no problem for the exit code, problems are. Text stays text."""
        note = {"check": "store", "note": True, "what": "it is\u001b[2J old"}
        findings = [note, {"check": "units", "subject": "a.service", "what": "it failed", "remedy": "start it"}]
        units = {"name": "units", "problems": 1, "summary": "1 unit"}
        self.cluster.replies[DOCTOR] = {"checks": [WELL], "findings": [note]}
        self.check("doctor", out="store     ok           etcd 3.5.9\n  - it is [2J old\n")
        self.cluster.replies[DOCTOR] = {"checks": [WELL, units, {"name": "clocks", "problems": 2}], "findings": findings}
        self.check("doctor", code=1, out="store     ok           etcd 3.5.9\n  - it is [2J old\n"
                                         "units     1 problem    1 unit\n  ! a.service: it failed\n    What to do: start it\n"
                                         "clocks    2 problems   \n")
        self.assertEqual(self.run_raw("doctor", "-o", "json").returncode, 1)

    def test_a_machine_goes_by_its_name(self):
        self.cluster.replies[DOCTOR] = {"checks": [WELL], "findings": [{"check": "store", "note": True, "subject": "0c1f", "name": "web1", "what": "old"}]}
        self.check("doctor", out="store     ok           etcd 3.5.9\n  - web1: old\n")

    def test_it_fails(self):
        self.cluster.refuse[DOCTOR] = (500, "no memory")
        self.check("doctor", code=1, err="Error checking the cluster: googleapi: Error 500: no memory\n")


class Missing(CommandTest):
    def setUp(self):
        super().setUp()
        os.environ["TZ"] = "UTC"
        self.cluster.replies[EVICTIONS] = {"limit": 2, "since": 1771000000, "machines": [
            {"id": LOST, "missingSince": 1771000000, "primaryIP": "10.0.0.9"}, {"id": ALSO_LOST, "missingSince": 1771000001}]}

    def test_list_machines_shows_missing_ones(self):
        done = self.run_raw("list-machines")
        self.assertEqual((done.stdout.count("\n"), done.returncode), (4, 0))
        self.assertEqual(done.stderr, "\nMissing, 2, and keep their units, since more than 2 vanished at once (eviction_limit):\n"
                                      "9a8b7c6d.../10.0.0.9\tmissing since 2026-02-13 16:26:40\n"
                                      "9a8b0000...\tmissing since 2026-02-13 16:26:41\n"
                                      "Their units resume when they are back. To move the units of one that will not come back: "
                                      "fleetctl evict MACHINE\n")

    def test_list_machines_with_their_state(self):
        """Whoever asks for the state sees the missing ones as rows."""
        self.cluster.machines[1]["leaving"] = True
        self.check("list-machines --no-legend --fields=machine,state",
                   out="0c1f1a2b...\t-\n1d2e3f4a...\tleaving\n2e3f4a5b...\t-\n9a8b0000...\tmissing since 2026-02-13 16:26:41\n"
                       "9a8b7c6d...\tmissing since 2026-02-13 16:26:40\n")

    def test_evict_a_missing_machine(self):
        """The machine is named by the beginning of its ID; the command waits for the units that it had, by their state."""
        self.cluster.replies[("PUT", "/fleet/v1/evictions/" + LOST)] = None
        self.cluster.add("a.service", PLAIN, "launched")
        self.cluster.add("b.service", PLAIN, "loaded")
        self.cluster.add("c.service", PLAIN, "launched")
        for name in ("a.service", "b.service"):
            self.cluster.units[name]["machineID"] = LOST
        self.check("evict --no-block 9a8b7", out="Machine %s given up\n" % LOST[:8])
        self.assertEqual(len(self.sent("POST", "/fleet/v1/wait")), 0)
        done = self.run_raw("evict", "9a8b7")
        self.assertEqual((done.stderr, done.returncode), ("", 0))
        self.assertTrue(done.stdout.startswith("Machine %s given up\nUnit a.service launched on " % LOST[:8]), done.stdout)
        waits = self.sent("POST", "/fleet/v1/wait")
        self.assertEqual([(w["state"], [u["name"] for u in w["units"]]) for w in waits],
                         [("launched", ["a.service"]), ("loaded", ["b.service"])])

    def test_evict_refuses(self):
        """What is ambiguous, present or unknown is not given up; the others are."""
        self.cluster.replies[("PUT", "/fleet/v1/evictions/" + LOST)] = None
        self.cluster.refuse[("PUT", "/fleet/v1/evictions/" + ALSO_LOST)] = (404, "no unit is scheduled there")
        present = self.cluster.machines[0]["id"]
        head, unknown = "Error giving up a machine: ", "no machine is called 1234; see: fleetctl list-machines\n"
        for word, err in (("9a8b", f"several machines are called 9a8b, such as {ALSO_LOST} and {LOST}: give the ID\n"),
                          (present[:6], f"{present[:8]} is in the cluster: stop fleet there, and its units move\n"),
                          ("1234", unknown),
                          (ALSO_LOST, "googleapi: Error 404: no unit is scheduled there\n")):
            self.check("evict " + word, code=1, err=head + err)
        self.check("evict 1234 9a8b7", code=1, out="Machine %s given up\n" % LOST[:8], err=head + unknown)

    def test_evict_takes_no_mistyped_name_for_an_id(self):
        db, named = "db" + LOST[2:], self.cluster.replies[EVICTIONS]["machines"][0]
        self.cluster.replies[EVICTIONS]["machines"].append({"id": db, "missingSince": 1771000002})
        self.cluster.replies.update({("PUT", "/fleet/v1/evictions/" + machine): None for machine in (db, LOST)})
        self.check("evict db", code=1, err="Error giving up a machine: no machine is called db; for an ID, give at least 8 digits\n")
        self.check("evict " + db[:8], out=f"Machine {db[:8]} given up\n")
        named["facts"] = {"hostname": "db"}
        self.check("evict db", out="Machine db given up\n")


if __name__ == "__main__":
    test_commands.FLEETCTL = os.path.abspath(sys.argv.pop(1))
    unittest.main()
