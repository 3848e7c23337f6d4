# SPDX-License-Identifier: Apache-2.0
"""test_remembered.py FLEETCTL: fleetctl.conf, and how its endpoints take turns."""

import os
import socket
import sys
import threading
import unittest

import test_commands
from test_commands import PLAIN, CommandTest


class Remembered(CommandTest):
    def run_with(self, text, *words, **env):
        self.file("fleetctl.conf", text)
        return self.run_raw(*words, **{"FLEETCTL_ENDPOINT": "", **env})

    def test_flags_and_variables_beat_the_file(self):
        text = f"\ufeff# mine\r\nendpoint = unix://{self.directory}/none\r\n"
        self.assertIn("/none: there is no such socket", self.run_with(text, "list-units").stderr)
        self.assertEqual(self.run_with(text, "list-units", "--endpoint", self.stub.endpoint).returncode, 0)
        self.assertEqual(self.run_with(text, "list-units", FLEETCTL_ENDPOINT=self.stub.endpoint).returncode, 0)

    def test_only_remembered_endpoints_take_turns(self):
        endpoints = f"unix://{self.directory}/a,unix://{self.directory}/b,{self.stub.endpoint}"
        for name in "xyz":
            self.file(name + ".service", PLAIN)
        done = self.run_with(f"endpoint={endpoints}\n", "start", *"xyz")
        self.assertEqual((done.returncode, done.stderr.count("; trying "), len(self.cluster.units)), (0, 2, 3), done.stderr)
        self.assertEqual(self.run_with(f"endpoint={endpoints}\n", "list-units", "--endpoint", endpoints).returncode, 1)

    def test_no_remembered_endpoint_answers(self):
        done = self.run_with(f"endpoint=unix://{self.directory}/a unix://{self.directory}/b\n", "list-units")
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, r"\A.*/a: .*; trying .*\n.*unable to talk to fleet at .*/b: .*\n\Z")

    def test_a_request_that_was_sent_goes_nowhere_else(self):
        def hang_up():
            with server.accept()[0] as connection:
                connection.recv(4096)

        server = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        threading.Thread(target=hang_up, daemon=True).start()
        done = self.run_with(f"endpoint=http://127.0.0.1:{server.getsockname()[1]},{self.stub.endpoint}\n", "list-units", "--request-timeout=2")
        self.assertEqual((done.returncode, self.cluster.requests), (1, []))

    def test_a_comment_after_a_value_gets_a_warning(self):
        done = self.run_with(f"endpoint={self.stub.endpoint}\nssh-username=zz # mine\n", "list-units")
        self.assertEqual(done.returncode, 0)
        self.assertRegex(done.stderr, r"WARN .*fleetctl.conf:2: ssh-username: what looks like a comment")
        self.assertNotIn("zz #", done.stderr)

    def test_default_fields(self):
        text = f"endpoint={self.stub.endpoint}\nlist-units.fields=unit,hostname\n"
        self.assertEqual(self.run_with(text, "list-units").stdout.split(), ["UNIT", "HOSTNAME"])
        self.assertEqual(self.run_with(text, "list-units", "--fields=sub").stdout.split(), ["SUB"])
        self.assertEqual(self.run_with(text, "list-machines").stdout.split()[:3], ["MACHINE", "IP", "METADATA"])
        self.assertIn("list-unit.fields: there is no such command", self.run_with("list-unit.fields=unit", "list-units").stderr)
        self.assertIn("as in list-units.fields", self.run_with("fields=unit", "list-units").stderr)

    def test_mistakes_in_the_file_are_named(self):
        for text, why in (("\nca_file=x", r'fleetctl.conf:2: "ca_file" is not a global flag.*\nDid you mean this\?\n\tca-file'),
                          ("debug=maybe", "fleetctl.conf:1: .*expected true or false"), ("endpoint", "is not KEY=VALUE"),
                          (f"endpoint={self.stub.endpoint},there", 'URL scheme undefined in "there"')):
            done = self.run_with(text, "list-units")
            self.assertEqual(done.returncode, 1)
            self.assertRegex(done.stderr, why)


if __name__ == "__main__":
    test_commands.FLEETCTL = os.path.abspath(sys.argv.pop(1))
    unittest.main()
