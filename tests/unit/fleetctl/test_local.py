# SPDX-License-Identifier: Apache-2.0
"""test_local.py FLEETCTL: list-units, status and journal on a machine without the store, against an API in memory (stub_api.py)."""

import json
import os
import sys
import unittest

import test_commands

ID = "ab" * 16
LOCAL = "GET", "/fleet/v1/local/units"
ROWS = [("db.service", "inactive", "dead", "inactive", "waits for the store"), ("web@1.service", "active", "running", "launched", None)]
NOTE = ("Looking only at the machine node7, since the cluster cannot be read: "
        "googleapi: Error 503: fleet server unable to communicate with etcd; see: fleetctl doctor\n")


class Local(test_commands.CommandTest):
    def setUp(self):
        super().setUp()
        for path in "state", "units", "machines", "evictions", "memory", "units/db.service", "units/none.service":
            self.cluster.refuse["GET", "/fleet/v1/" + path] = (503, "fleet server unable to communicate with etcd")
        self.cluster.replies[LOCAL] = {
            "machines": [{"id": ID, "primaryIP": "10.0.0.7", "facts": {"hostname": "node7"}}],
            "states": [{"name": name, "machineID": ID, "systemdActiveState": active, "systemdSubState": sub} for name, active, sub, _, _ in ROWS],
            "units": [{"name": name, "machineID": ID, "currentState": current, "why": why} for name, _, _, current, why in ROWS]}

    def test_local_list(self):
        self.check("list-units --local --no-legend --fields=unit,machine --machine=node7 web@*", out="web@1.service\tabababab.../10.0.0.7\n")
        self.check("list-units --local --no-legend --fields=unit --state=dead", out="db.service\n")
        self.assertEqual([state["name"] for state in json.loads(self.run_raw("list-units", "--local", "-o", "json").stdout)], [row[0] for row in ROWS])

    @test_commands.short_timeout(1)
    def test_local_status_needs_no_flag(self, timeout_s):
        soon = {"FLEETCTL_REQUEST_TIMEOUT": str(timeout_s)}
        self.check("status db", code=1, err=NOTE + "Unit db.service does not appear to be loaded.\nwaits for the store\n", **soon)
        self.check("journal --local none", code=1, err="Unit none.service is not on that machine.\n")
        done = self.run_raw("status", "-o", "json", "web@*", **soon)
        self.assertEqual((done.returncode, done.stderr), (0, NOTE))
        self.assertEqual([(entry["unit"]["name"], len(entry["states"])) for entry in json.loads(done.stdout)], [("web@1.service", 1)])

    def test_local_reply_without_a_machine(self):
        self.cluster.replies[LOCAL]["machines"] = []
        self.assertIn("it must name one machine", self.run_raw("list-units", "--local").stderr)


if __name__ == "__main__":
    test_commands.FLEETCTL = os.path.abspath(sys.argv.pop(1))
    unittest.main()
