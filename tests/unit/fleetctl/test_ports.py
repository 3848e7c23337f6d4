# SPDX-License-Identifier: Apache-2.0
"""test_ports.py FLEETCTL: Port= in verify and plan, and list-endpoints; against an API in memory (stub_api.py)."""

import json
import os
import sys
import unittest

import test_commands
from request_test import IDS, RequestTest
from test_commands import PLAIN

AT_80 = PLAIN + "[X-Fleet]\nPort=80\n"
DB = {"address": "10.0.0.2", "hostname": "two", "machineID": IDS[1], "name": "db", "ports": [{"port": 5432}], "unit": "db.container"}
WEB = {"address": "10.0.0.1", "machineID": IDS[0], "name": "web", "ports": [{"name": "http", "port": 80}, {"port": 53, "udp": True}], "unit": "web@1.service"}


class Ports(RequestTest):
    def verify(self, words, code=0):
        return [line for line in self.do("verify " + words, code, PATH="/nowhere").stderr.splitlines() if "is not installed here" not in line]

    def test_endpoints_are_listed_and_selected(self):
        self.cluster.endpoints = [WEB, DB]
        self.assertEqual([line.split() for line in self.do("list-endpoints").stdout.splitlines()],
                         [["NAME", "UNIT", "ADDRESS", "PORTS"], ["db.fleet.internal", "db.container", "10.0.0.2", "5432"],
                          ["web.fleet.internal", "web@1.service", "10.0.0.1", "http:80,53/udp"]])
        self.assertEqual(self.do("list-endpoints -l --no-legend --fields=hostname,machine db").stdout.split(), ["two", IDS[1]])
        for words, found in [("web", [WEB]), ("web@1", [WEB]), ("w*", [WEB]), ("db.fleet.internal", [DB]), ("*.container web", [DB, WEB]),
                             ("web@2", []), ("--machine=" + IDS[1], [DB])]:
            self.assertEqual(json.loads(self.do("list-endpoints -o json " + words).stdout), found, words)

    def test_verify_explains_names_in_dns(self):
        for name in ("f/web.service", "f/web@.service", "f/my_db.service", "machine.service"):
            self.file(name, AT_80 + ("Instances=3\n" if "@" in name else ""))
        self.file("a.service", PLAIN + "[X-Fleet]\nPort=http\n")
        self.assertRegex("\n".join(self.verify("f")), r"\A[^\n]*its name in DNS is my-db.fleet.internal\n[^\n]*share the name web.fleet.internal[^\n]*\Z")
        self.assertEqual(self.verify("machine", 1), ["machine.service: Port=: the name machine.fleet.internal is reserved for machines; rename the unit"])
        self.assertEqual(self.verify("a", 1), ["a.service: Port=http: expected a number from 1 to 65535, as in 8080, http:8080 or dns:53/udp"])

    def test_plan_counts_declared_ports(self):
        self.file("f/web@.service", AT_80 + f"Instances={len(self.cluster.machines) + 1}\n")
        done = self.run_raw("plan", "f")
        self.assertIn("port 80/tcp", done.stdout + done.stderr)


if __name__ == "__main__":
    test_commands.FLEETCTL = os.path.abspath(sys.argv.pop(1))
    unittest.main()
