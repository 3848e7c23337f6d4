# SPDX-License-Identifier: Apache-2.0
"""A base for tests that look at the requests of fleetctl as well as at its output."""

import stub_api
from test_commands import CommandTest

UNITS, WAIT = ("POST", "/fleet/v1/units"), ("POST", "/fleet/v1/wait")
IDS = [machine["id"] for machine in stub_api.MACHINES]


def hash_of(text):
    return stub_api.digest(stub_api.parse(text))


class RequestTest(CommandTest):
    def do(self, command, code=0, **env):
        """Forgets earlier requests, runs the command, and checks its exit code."""
        self.cluster.requests.clear()
        done = self.run_raw(*command.split(), **env)
        self.assertEqual(done.returncode, code, command + "\n" + done.stdout + done.stderr)
        return done

    def refused(self, command, why, code=1):
        """The command fails, says why, and changes nothing."""
        self.assertIn(why, self.do(command, code).stderr)
        self.assertEqual([request for request in self.cluster.requests if request[0] != "GET"], [], command)

    def asked(self, member):
        """Returns this member of every unit that the last command sent."""
        return [unit.get(member) for body in self.sent(*UNITS) for unit in body["units"]]

    def waits(self, member):
        """Returns this member of every wait of the last command."""
        return [body.get(member) for body in self.sent(*WAIT)]

    def awaited(self, member):
        """Returns this member of every unit that the last command waited for."""
        return [unit.get(member) for body in self.sent(*WAIT) if "machines" not in body for unit in body["units"]]
