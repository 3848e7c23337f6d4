# SPDX-License-Identifier: Apache-2.0
"""test_secret.py FLEETCTL: fleetctl secret, and the pins that other commands write, against an API in memory (stub_api.py)."""

import json
import os
import pty
import subprocess
import sys
import unittest

import test_commands
from test_apply import PROGRAM, ApplyTest

USER = PROGRAM + "[X-Fleet]\nSecret=pw\n"
WEB = ["web@.service", "web@1.service", "web@2.service"]


class SecretTest(ApplyTest):
    def set(self, value, *words, code=0):
        done = subprocess.run([test_commands.FLEETCTL, "secret", "set", "pw", *words], input=value, cwd=self.directory,
                              env=self.environment(), capture_output=True, timeout=60, check=False)
        self.assertEqual(done.returncode, code, done)
        return (done.stdout + done.stderr).decode()

    def say(self, line, code=0):
        done = self.run_raw(*line.split())
        self.assertEqual(done.returncode, code, done)
        return done.stdout + done.stderr

    def pins(self):
        return {name: self.cluster.option(unit, "X-Fleet", "SecretVersion") for name, unit in self.cluster.units.items()}

    def assert_pins(self, version):
        self.assertEqual(set(self.pins().values()), {f"pw {version}"}, self.pins())

    def apply_users(self):
        self.set(b"one")
        self.file("infra/web@.service", USER % 1 + "Instances=2\n")
        self.file("infra/db.service", USER % 1)
        self.file("infra/all.service", USER % 1 + "Global=true\n")
        self.say("apply infra")
        self.assert_pins(1)


class Values(SecretTest):
    def test_a_value_is_taken_byte_for_byte(self):
        self.assertEqual(self.set(bytes(range(256)) + b"\n"), "Secret pw created\n")
        self.assertIn("newline at the end is part of the value", self.set(b"line\n"))
        self.file("value", "from a file")
        self.set(b"unread", "value")
        self.assertEqual(self.cluster.secrets["pw"]["values"], {1: bytes(range(256)) + b"\n", 2: b"line\n", 3: b"from a file"})

    def test_bad_values_are_not_sent(self):
        self.assertIn("empty", self.set(b"", code=1))
        self.assertIn("more than 65536 bytes", self.set(b"x" * 65537, code=1))
        self.assertNotIn("hunter2", self.set(b"x", "hunter2", code=1))
        for words in "set", "set a/b", "get pw", "list pw", "set a b c":
            self.say("secret " + words, code=2)
        self.assertEqual(self.cluster.requests, [])

    def test_a_typed_value_is_not_echoed(self):
        for typed, code in (b"hunter2\nmore\n", 1), (b"hunter2\n", 0):
            pid, terminal = pty.fork()
            if pid == 0:
                os.execve(test_commands.FLEETCTL, ["fleetctl", "secret", "set", "pw"], self.environment())
            seen = b""
            while not seen.endswith(b"Value of pw: "):
                seen += os.read(terminal, 100)
            os.write(terminal, typed)
            self.assertNotIn(b"hunter2", test_commands.read_terminal(terminal))
            self.assertEqual(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]), code)
            os.close(terminal)
        self.assertEqual(self.cluster.secrets["pw"]["values"], {1: b"hunter2"})

    def test_secrets_are_listed_with_their_units(self):
        self.apply_users()
        self.assertEqual(json.loads(self.say("secret list -o json"))["secrets"][0]["units"], ["all.service", "db.service", *WEB])
        self.assertRegex(self.say("secret list"), r"^NAME.*UNITS\npw\s+1\s.*all.service,db.service,")
        self.assertIn("no secret other", self.say("secret remove other", code=1))


class PlainTcp(SecretTest):
    tcp = True

    def test_no_value_is_sent_in_the_clear(self):
        self.assertIn("plain HTTP", self.set(b"x", code=1))
        self.assertEqual(self.cluster.requests, [])


class Pins(SecretTest):
    def test_a_missing_secret_is_named(self):
        self.file("infra/db.service", USER % 1 + "Secret=other\n")
        for line in "plan infra", "apply infra", "start infra/db.service":
            self.assertIn("the cluster has no secret pw, nor other", self.say(line, code=1))
        self.assertEqual(self.writes(), [])

    def test_all_commands_agree_on_the_pin(self):
        self.apply_users()
        self.file("infra/new.service", USER % 1)
        self.say("plan --out=saved infra")
        self.assertIn("changed", self.set(b"two"))
        self.assertIn("plan again", self.say("apply saved", code=1))
        self.say("start infra/new.service")
        self.say("apply infra")
        self.assertNotIn("changed", self.say("plan infra"))
        self.assertEqual(self.say("diff db.service infra/db.service"), "")
        self.assertIn("nothing to do", self.say("submit --replace infra/web@.service"))
        self.say("scale web@=3")
        self.assertNotIn("WARNING", self.say("start infra/web@4.service"))
        self.assert_pins(2)

    def test_a_container_keeps_the_secrets_of_podman(self):
        self.file("infra/a.container", "[Container]\nImage=a/b\nSecret=pw\n")
        self.assertIn("Secret=pw must exist", self.say("apply infra"))
        self.assertFalse(self.pins()["a.container"])
        self.set(b"one")
        self.assert_pins(1)
        self.assertNotIn("changed", self.say("plan infra"))

    def test_rollback_to_a_version_that_is_gone(self):
        self.apply_users()
        self.file("infra/db.service", USER % 2)
        self.say("apply infra")
        self.set(b"two")
        self.assertIn("another value of a secret", self.say("rollback --to=1 web@*"))
        self.assertEqual(self.pins()["web@1.service"], "pw 1")
        del self.cluster.secrets["pw"]["values"][1]
        self.assertIn("the current one is used", self.say("rollback --to=2 db.service"))
        self.assertEqual((self.pins()["db.service"], self.versions()["db.service"]), ("pw 2", 1))


class Updates(SecretTest):
    def test_an_interrupted_update_is_finished(self):
        self.apply_users()
        self.say("stop db.service")
        self.cluster.trouble["POST", "/fleet/v1/units"] = [None, "500"]
        self.assertIn("The same command again continues", self.set(b"two", code=1))
        self.assertIn("has another version of pw", self.say("secret list"))
        self.assertIn("has this value already", self.set(b"two"))
        self.assert_pins(2)
        self.assertEqual(self.cluster.units["db.service"]["desiredState"], "loaded")
        n_writes = len(self.writes())
        self.assertEqual(self.set(b"two"), "Secret pw has this value already\n")
        # The first is the description of the update, which is stored before the value.
        self.assertEqual([request[1].split("/")[3] for request in self.writes()[n_writes:]], ["files", "secrets"])

    def test_a_failed_value_is_taken_back_everywhere(self):
        self.apply_users()
        outcome = self.cluster.outcome
        self.cluster.outcome = lambda unit: "failed" if unit["name"] == "web@2.service" and \
            self.cluster.option(unit, "X-Fleet", "SecretVersion") != "pw 1" else outcome(unit)
        self.assertIn("has its former value again.\n", self.set(b"bad", code=1))
        self.assert_pins(1)
        self.assertNotIn("changed", self.say("plan infra"))
        self.set(b"bad", "--no-revert", code=1)
        self.assertEqual((self.cluster.secrets["pw"]["version"], self.pins()["web@2.service"]), (3, "pw 3"))


if __name__ == "__main__":
    test_commands.FLEETCTL = os.path.abspath(sys.argv.pop(1))
    unittest.main()
