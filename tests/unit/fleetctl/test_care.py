# SPDX-License-Identifier: Apache-2.0
"""test_care.py FLEETCTL: drain, rebalance and reboot, where a cluster does not play along."""

import os
import sys
import unittest

import test_commands
from test_commands import GLOBAL, PLAIN, CommandTest, short_timeout

V1 = "/fleet/v1/"


class Care(CommandTest):
    def setUp(self):
        super().setUp()
        self.ids = [machine["id"] for machine in self.cluster.machines]
        for machine, name in zip(self.cluster.machines, ("web1", "twin", "twin")):
            machine["facts"] = {"hostname": name}
        for path in ["rebalance/run", *(f"{route}/{id}" for route in ("drains", "reboots") for id in self.ids)]:
            self.cluster.replies.update({(method, V1 + path): None for method in ("GET", "PUT", "DELETE")})
        self.serve("drains", {})
        self.serve("reboots", {})
        self.serve("members", {"members": []})

    def serve(self, path, body):
        self.cluster.replies["GET", V1 + path] = body

    def sent(self, method):
        return [request[1].removeprefix(V1) for request in self.cluster.requests if request[0] == method]

    def fails(self, line, part, code=1):
        done = self.run_raw(*line.split())
        self.assertEqual(done.returncode, code, done.stderr)
        self.assertIn(part, done.stderr)

    def test_mistakes_give_no_order(self):
        self.fails("reboot web1 twin", "several machines are called twin")
        self.fails("reboot web1 db*", "no host name matches db*")
        self.fails("reboot 1", "at least 8 digits")
        self.fails("reboot", "must be named", 2)
        self.fails("drain --parallel=0 web1", "from 1 to 64", 2)
        self.fails("rebalance --auto=yes", "on or off", 2)
        self.fails("rebalance --auto=on --dry-run", "exclude", 2)
        self.assertEqual(self.sent("PUT"), [])

    def test_a_former_name_leads_to_the_present_one(self):
        self.cluster.history = lambda _query: [{"event": "member", "atMs": 1000, "hostname": "old", "machineID": self.ids[0], "revision": 3}]
        self.fails("drain old", "the one that had this name is now web1")
        del self.cluster.machines[0]
        self.fails("drain old", "it was lost or has left")

    def test_remove_looks_for_its_machine_until_the_store_is_back(self):
        self.serve("keys", {})
        self.cluster.trouble.update({("GET", V1 + path): ["503"] * 8 for path in ("machines", "keys")})
        self.fails("--request-timeout=0.1 remove nobody", "no machine is called nobody")

    def test_exec_takes_no_unit_whose_name_only_begins_alike(self):
        self.cluster.states = [{"name": "web2.service", "machineID": self.ids[2], "systemdSubState": "running"}]
        for word in "web", "web.service", "web@1":
            self.fails(f"exec {word} true", f"No service or container {word} is running")

    def test_drained_machines_are_named_beside_the_table(self):
        table = self.run_raw("list-machines").stdout
        self.cluster.machines[1]["drained"] = True
        self.check("list-machines", out=table, err="\nDrained, until fleetctl undrain: twin (1d2e3f4a)\n")

    def test_unhealthy_machines_are_named_beside_the_table(self):
        table = self.run_raw("list-machines").stdout
        self.cluster.machines[1]["unhealthy"] = "it is full"
        self.check("list-machines", out=table, err="\ntwin (1d2e3f4a) is unhealthy: it is full\n")
        self.check("list-machines --fields=state --no-legend 1d2e3f4a", out="unhealthy\n")

    def test_a_stuck_unit_fails_the_rebalance(self):
        self.fails("rebalance", "cancelled")
        self.serve("rebalance/run", {"done": True, "units": [{"unit": "a.service", "from": self.ids[0], "state": "stuck", "why": "it\x1b[2Jfailed"}]})
        self.check("rebalance", code=1, out="Unit a.service could not move from web1: it [2Jfailed\n",
                   err="Error rebalancing: not all units run where they were to go\n")

    def test_a_unit_that_has_moved_and_is_down_fails_the_drain(self):
        moved = {"unit": "a.service", "from": self.ids[0], "to": self.ids[1], "state": "moved", "why": "it has failed"}
        self.serve(f"drains/{self.ids[0]}", {"done": True, "units": [moved]})
        self.fails("drain --wait web1", "not all of its units run elsewhere")

    def test_a_drain_that_takes_too_long_is_left_in_force(self):
        self.serve(f"drains/{self.ids[0]}", {"left": 2})
        self.serve(f"reboots/{self.ids[0]}", {"bootID": "b1", "stage": "ready"})
        for command in ("drain --wait", "reboot"):
            self.fails(f"{command} --timeout=0.1 web1", "web1: its units have not all moved within 0.1 s (--timeout), 2 to go")
        self.assertEqual(self.sent("DELETE"), [])

    @short_timeout(1)
    def test_a_surplus_copy_fails_the_drain(self, timeout_s):
        self.serve(f"drains/{self.ids[0]}", {"done": True})
        self.cluster.add("a.service", PLAIN, "launched")
        self.cluster.units["a.service"]["machineID"] = self.ids[1]
        self.cluster.states = [{"name": "a.service", "machineID": self.ids[0], "systemdActiveState": "active"}]
        self.fails(f"--request-timeout={timeout_s} drain --wait web1", "not all of its units run elsewhere")

    def test_a_unit_that_was_taken_away_and_still_runs_holds_up_the_drain(self):
        self.serve(f"drains/{self.ids[0]}", {"done": True})
        self.serve(f"reboots/{self.ids[0]}", {"bootID": "b1", "stage": "ready"})
        self.cluster.add("unloaded.service", PLAIN, "inactive")
        self.cluster.add("global.service", GLOBAL, "launched")
        state = {"machineID": self.ids[0]}
        self.cluster.states = [state]
        for command, state["name"] in (("drain --wait", "unloaded.service"), ("reboot", "destroyed.service")):
            state["systemdActiveState"] = "deactivating"
            self.fails(f"{command} --timeout=0.1 web1", f"web1: {state['name']} has not stopped there within 0.1 s")
            state["systemdActiveState"] = "active"
            self.fails(f"{command} --timeout=0.1 web1", "not all of its units run elsewhere")
        for state["name"], state["systemdActiveState"] in (("unloaded.service", "failed"), ("global.service", "active")):
            self.assertIn("Machine web1 is drained\n", self.run_raw("drain", "--wait", "web1").stdout)

    @short_timeout(1)
    def test_a_silent_daemon_is_named_before_any_reboot(self, timeout_s):
        for id, stage in zip(self.ids, ("asked", "ready", "ready")):
            self.serve(f"reboots/{id}", {"bootID": "b1", "stage": stage})
        self.fails(f"--request-timeout={timeout_s} reboot *", "web1: its fleetd does not answer: it is too old")
        self.assertEqual(set(self.sent("PUT")), {f"reboots/{id}" for id in self.ids})
        self.assertLessEqual(set(self.sent("PUT")), set(self.sent("DELETE")))

    def test_a_machine_that_is_not_well_stays_drained(self):
        self.serve(f"reboots/{self.ids[0]}", {"bootID": "b1", "stage": "back", "units": ["a.service", "destroyed.service"]})
        self.cluster.add("a.service", GLOBAL, "launched")
        self.cluster.states = [{"name": "a.service", "machineID": id, "systemdActiveState": word} for id, word in zip(self.ids, ("failed", "active"))]
        self.fails("reboot --timeout=0.1 web1", "it is back, but a.service does not run there")
        self.assertEqual(self.sent("DELETE"), [])
        for self.cluster.states[0]["systemdActiveState"] in ("active", "reloading", "refreshing"):
            self.assertIn("Machine web1 is back\n", self.run_raw("reboot", "--healthy-for=0", "--timeout=0.1", "web1").stdout)

    def test_a_unit_in_a_crash_loop_after_the_boot_is_not_healthy(self):
        self.serve(f"reboots/{self.ids[0]}", {"bootID": "b1", "stage": "back", "units": ["a.service"]})
        self.cluster.add("a.service", GLOBAL, "launched")
        self.cluster.states = [{"name": "a.service", "machineID": self.ids[0], "systemdActiveState": "active", "fell": "it did not keep running"}]
        self.fails("reboot --healthy-for=0 --timeout=0.1 web1", "it is back, but a.service does not run there")
        self.assertEqual(self.sent("DELETE"), [])

    def members(self, *others, first="healthy"):
        """The first machine is a member of the store, with these others."""
        return {"members": [{"machine": self.ids[0], "health": first}, *({"hostname": "db", "health": "healthy", **other} for other in others)]}

    def test_no_member_is_drained_for_a_reboot_that_the_quorum_forbids(self):
        self.serve(f"reboots/{self.ids[0]}", {"bootID": "b1", "stage": "ready"})
        for others, part in (([], "it is the only member"), ([{}], "it is one of two members"), ([{}, {"learner": True}], "it is one of two members"),
                             ([{}, {"health": "down"}], "because member db is down"), ([{}, {"away": "reboot"}], "while member db is rebooting")):
            self.serve("members", self.members(*others))
            self.fails("reboot --force --parallel=4 --timeout=0.1 web1", part)
        self.serve("members", self.members({}))
        self.assertIn("Machine web1 is left out: it is one of two members", self.run_raw("reboot", "web*").stdout)
        self.assertEqual(set(self.sent("PUT")), {f"reboots/{self.ids[0]}"})

    def test_a_refused_reboot_leaves_no_request(self):
        self.serve(f"reboots/{self.ids[0]}", {"bootID": "b1", "stage": "ready"})
        self.serve("members", self.members({}))
        self.fails("reboot web1", "No machine was rebooted")
        self.assertIn(f"reboots/{self.ids[0]}", self.sent("DELETE"))

    def test_a_member_stays_drained_until_it_has_caught_up(self):
        self.serve(f"reboots/{self.ids[0]}", {"bootID": "b1", "stage": "back"})
        self.serve("members", self.members({}, {}, first="behind"))
        self.fails("reboot --timeout=0.1 web1", "its member of the store has not caught up")
        self.assertEqual(self.sent("DELETE"), [])
        self.serve("members", self.members({}, {}))
        self.assertIn("Machine web1 is back\n", self.run_raw("reboot", "--healthy-for=0", "web1").stdout)

    def test_list_machines_marks_the_members(self):
        self.serve("members", self.members({"machine": self.ids[1], "leader": True}))
        self.assertEqual(self.run_raw("list-machines", "--fields=store", "--no-legend").stdout.split(), ["follower", "leader", "-"])


if __name__ == "__main__":
    test_commands.FLEETCTL = os.path.abspath(sys.argv.pop(1))
    unittest.main()
