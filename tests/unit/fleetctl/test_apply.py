# SPDX-License-Identifier: Apache-2.0
"""test_apply.py FLEETCTL: plan, apply, history, diff and rollback of the real program, against an API in memory (stub_api.py)."""

import hashlib
import json
import os
import stat
import sys
import time
import unittest

import stub_api
import test_commands
from test_commands import M1, CommandTest

PROGRAM = "[Service]\nExecStart=/bin/app\nEnvironment=VERSION=%d\n"
THREE = PROGRAM + "[X-Fleet]\nInstances=3\n"
BAD = "[Stub]\nOutcome=failed\n"
FAILED = "Unit web@1.service failed on " + M1 + ": the start job failed: main process exited with status 1\n"


def version(number):
    """The short hash of PROGRAM with this number."""
    return stub_api.digest(stub_api.parse(PROGRAM % number))[:7]


class ApplyTest(CommandTest):
    def apply_first(self):
        """A cluster as the folder says: a template with three instances, and a service."""
        self.file("infra/web@.service", THREE % 1)
        self.file("infra/db.service", PROGRAM % 1)
        self.assertEqual(self.run_raw("apply", "infra").returncode, 0)

    def writes(self):
        return [request for request in self.cluster.requests if request[0] != "GET"]

    def versions(self):
        """The version that each unit has."""
        return {name: int(unit["options"][1]["value"].split("=")[1]) for name, unit in self.cluster.units.items()}


class Plan(ApplyTest):
    def test_apply_plan(self):
        """It changes nothing, and shows values only when asked."""
        self.apply_first()
        n_writes = len(self.writes())
        self.file("infra/web@.service", THREE % 2)
        self.file("infra/new.service", PROGRAM % 1)
        lines = ["+ new.service                     new, started\n",
                 "~ web@1.service .. web@3.service  changed, restarted one after the other\n"]
        self.check("plan infra", out=lines[0] + lines[1] + "      [Service] Environment=VERSION=...\n1 unit is as it should be.\n")
        self.check("plan --show-values --exit-code infra", code=3,
                   out=lines[0] + lines[1] + "      - [Service] Environment=VERSION=1\n      + [Service] Environment=VERSION=2\n"
                                             "1 unit is as it should be.\n")
        rows = json.loads(self.run_raw("plan", "-o", "json", "infra").stdout)
        self.assertEqual([(row["unit"]["name"], row["change"], row["effect"]) for row in rows][:2],
                         [("new.service", "create", "none"), ("web@.service", "content", "none")])
        self.assertEqual(len(self.writes()), n_writes)

    def test_nothing_to_do(self):
        self.apply_first()
        self.check("plan --exit-code infra", out="Nothing to do: 5 units are as infra says.\n")

    def test_kept_plan(self):
        """apply does what a kept plan says, whatever the folder says by then, and nothing if a unit has changed since."""
        self.apply_first()
        self.file("infra/web@.service", THREE % 2)
        self.assertEqual(self.run_raw("plan", "--out=kept", "infra").returncode, 0)
        self.assertEqual(stat.S_IMODE(os.stat(os.path.join(self.directory, "kept")).st_mode), 0o600)
        self.file("infra/web@.service", THREE % 3)
        self.assertEqual(self.run_raw("apply", "kept").returncode, 0)
        self.assertEqual(self.versions(), {"db.service": 1, **{"web@%s.service" % i: 2 for i in ("", 1, 2, 3)}})
        self.check("apply kept", out="Nothing to do: 4 units are as kept says.\n")

        self.cluster.add("web@2.service", PROGRAM % 7, "launched")
        n_writes = len(self.writes())
        self.check("apply kept", code=1, err="web@2.service has changed since the plan was made\n"
                                             "Nothing was changed. Plan again, and look at the new plan.\n")
        self.assertEqual(len(self.writes()), n_writes)

    def test_kept_plan_with_a_file(self):
        """A file that a unit brings along is sent when the plan is applied, unless it has changed since."""
        self.apply_first()
        for content in ("1", "2"):
            path = "/fleet/v1/files/" + hashlib.sha1(content.encode()).hexdigest()
            self.cluster.replies[("PUT", path)] = {}
            self.file("infra/db.env", content)
            self.file("infra/db.service", PROGRAM % 1 + "[X-Fleet]\nFile=db.env\n")
            self.assertEqual(self.run_raw("plan", "--out=kept", "infra").returncode, 0)
            if content == "1":
                self.assertEqual(self.run_raw("apply", "kept").returncode, 0)
                self.assertIn(("PUT", path), [request[:2] for request in self.writes()])
        self.file("infra/db.env", "3")
        n_writes = len(self.writes())
        done = self.run_raw("apply", "kept")
        self.assertEqual(done.returncode, 1)
        self.assertIn("db.env has changed since the plan was made", str(done.stderr))
        self.assertEqual(len(self.writes()), n_writes)


class Apply(ApplyTest):
    def test_again(self):
        """New units are created in one request; the same command again writes nothing."""
        self.apply_first()
        (body,) = self.sent("POST", "/fleet/v1/units")
        self.assertEqual([(u["name"], u["desiredState"], u["replaces"]) for u in body["units"]],
                         [("db.service", "launched", "none"), ("web@.service", "inactive", "none")] +
                         [("web@%d.service" % i, "launched", "none") for i in (1, 2, 3)])
        n_writes = len(self.writes())
        self.check("apply infra", out="Nothing to do: 5 units are as infra says.\n")
        self.assertEqual(len(self.writes()), n_writes)

    def test_states_are_not_trusted_if_the_store_has_come_back_during_the_command(self):
        self.apply_first()
        self.cluster.refuse[("GET", "/fleet/v1/cluster")] = (500, "the record cluster cannot be read")
        self.check("apply infra", out="Nothing to do: 5 units are as infra says.\n")
        self.cluster.refuse[("GET", "/fleet/v1/cluster")] = (504, "the store does not answer")
        result = self.run_raw("apply", "infra")
        self.assertEqual(result.returncode, 1)
        self.assertIn("the states of units may be out of date", result.stderr)

    def test_a_unit_that_its_machine_holds_back_is_not_as_the_folder_says(self):
        self.apply_first()
        self.cluster.states = self.cluster.unit_states()
        [held] = [state for state in self.cluster.states if state["name"] == "db.service"]
        held.update(differs=True, systemdActiveState="inactive", systemdSubState="dead")
        del held["hash"]
        result = self.run_raw("apply", "infra")
        self.assertEqual(result.returncode, 1)
        self.assertIn("newer data may be on another machine", result.stderr)

    def test_only_a_request_by_name_ends_the_wait_for_newer_data(self):
        """The backup has the unit as stopped, so that apply would start it."""
        text = PROGRAM % 1 + "[X-Fleet]\nDataPath=/srv/pg\n"
        self.file("data/pg.service", text)
        machine = self.cluster.machines[0]["id"]
        record = {"unit": "pg.service", "machine": machine, "id": 1}
        diverged = {**record, "left": [{"machine": "f" * 32, "id": 2, "diverged": True}]}
        for command, data, words in (("apply data", record, "run: fleetctl start pg.service"), ("start pg", diverged, "a diverged copy"),
                                     ("restart pg", diverged, "a diverged copy"), ("start --no-block pg", record, "This command ends that wait")):
            with self.subTest(command):
                self.cluster.add("pg.service", text, "loaded")
                self.cluster.units["pg.service"]["currentState"] = "inactive"
                self.cluster.states = [{"name": "pg.service", "machineID": machine, "differs": True, "systemdActiveState": "inactive"}]
                self.cluster.replies["GET", "/fleet/v1/data"] = {"data": [data]}
                result = self.run_raw(*command.split())
                self.assertIn(words, result.stderr)
                self.assertEqual((result.returncode, len(self.sent("POST", "/fleet/v1/units"))), (0, 1) if "ends" in words else (1, 0))

    def test_a_diverged_copy_is_not_called_older(self):
        text = PROGRAM % 1 + "[X-Fleet]\nDataPath=/srv/pg\n"
        here, there = (machine["id"] for machine in self.cluster.machines[:2])
        self.cluster.add("pg.service", text, "launched")
        self.file("data/pg.service", text + f"MachineID={there}\n")
        for is_diverged, words in (True, "starts on the diverged copy"), (False, "starts on older data"):
            left = [{"machine": there, "id": 2, "diverged": is_diverged}]
            self.cluster.replies["GET", "/fleet/v1/data"] = {"data": [{"unit": "pg.service", "machine": here, "id": 1, "left": left}]}
            self.assertIn(words, self.run_raw("plan", "data").stdout)

    def test_the_data_is_read_again_once_the_machines_have_followed(self):
        self.file("pg.service", PROGRAM % 1 + "[X-Fleet]\nDataPath=/srv/pg\n")
        self.cluster.replies.update({("GET", "/fleet/v1/cluster"): {"epoch": int(time.time())}, ("GET", "/fleet/v1/data"): {}})
        self.assertEqual(self.run_raw("start", "--no-block", "pg.service").returncode, 0)
        paths = [path for _, path, _ in self.cluster.requests]
        self.assertEqual(paths[paths.index("/fleet/v1/cluster?awaited=true") + 1], "/fleet/v1/data")

    def test_no_data_is_placed_unless_it_is_known_whether_the_store_was_restored(self):
        self.file("pg.service", PROGRAM % 1 + "[X-Fleet]\nDataPath=/srv/pg\n")
        self.cluster.refuse[("GET", "/fleet/v1/cluster")] = (504, "the store does not answer")
        result = self.run_raw("start", "pg.service")
        self.assertEqual((result.returncode, self.writes()), (1, []))
        self.assertIn("cannot find out whether the store was restored", result.stderr)

    def test_no_data_is_placed_unless_it_is_known_which_machines_are_back(self):
        self.file("pg.service", PROGRAM % 1 + "[X-Fleet]\nDataPath=/srv/pg\n")
        self.cluster.replies.update({("GET", "/fleet/v1/cluster"): {"restored": int(time.time())}, ("GET", "/fleet/v1/data"): {}})
        self.cluster.history = lambda query: [{"event": "gone", "machineID": "f" * 32, "hostname": "m9", "atMs": 5000, "revision": 1}]
        for path, words in ((None, "not back since the restore: m9"), ("history", "cannot find out"), ("machines", "cannot find out")):
            with self.subTest(path):
                self.cluster.refuse = {("GET", f"/fleet/v1/{path}"): (504, "the store does not answer")}
                result = self.run_raw("start", "pg.service")
                self.assertEqual((result.returncode, self.writes()), (1, []))
                self.assertIn(words, result.stderr)

    def test_instances_take_turns(self):
        """Each instance has a request of its own, and the template comes last."""
        self.apply_first()
        self.file("infra/web@.service", THREE % 2)
        self.assertEqual(self.run_raw("apply", "infra").returncode, 0)
        self.assertEqual([[u["name"] for u in body["units"]] for body in self.sent("POST", "/fleet/v1/units")[1:]],
                         [["web@1.service"], ["web@2.service"], ["web@3.service"], ["web@.service"]])

    def test_failure(self):
        """The first one that fails gets its former content back; its siblings are left alone, and the rest goes on."""
        self.apply_first()
        self.file("infra/web@.service", THREE % 2 + BAD)
        self.file("infra/db.service", PROGRAM % 2)
        bad = stub_api.digest(stub_api.parse(PROGRAM % 2 + BAD))[:7]
        done = self.run_raw("apply", "infra")
        self.assertEqual((done.returncode, done.stderr), (1, FAILED + (
            "Not everything could be changed:\n"
            "  web@1.service failed with the new version %s, and runs in the former version %s again\n"
            "  web@2.service, web@3.service were left alone, with the former version %s\n"
            "1 of 5 units are as infra says.\n" % (bad, version(1), version(1)))))
        self.assertEqual(self.versions(), {"db.service": 2, **{"web@%s.service" % i: 1 for i in ("", 1, 2, 3)}})

    def test_apply_global(self):
        """A running global unit is replaced machine by machine, and an interrupted replacement goes on."""
        text = "[X-Fleet]\nGlobal=true\n"
        self.file("infra/dns.service", PROGRAM % 1 + text)
        self.assertEqual(self.run_raw("apply", "infra").returncode, 0)
        self.file("infra/dns.service", PROGRAM % 2 + text)
        self.check("plan infra", out="~ dns.service  changed, restarted machine by machine\n      [Service] Environment=VERSION=...\n")
        done = self.run_raw("apply", "--healthy-for=0", "infra")
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        steps = [u.get("upto") for body in self.sent("POST", "/fleet/v1/units") for u in body["units"] if "former" in u]
        self.assertEqual(steps, [machine["id"] for machine in self.cluster.machines] + [None])

        self.cluster.units["dns.service"].update(former="0" * 40, upto=self.cluster.machines[0]["id"])
        self.check("plan infra", out="~ dns.service  changed on some machines: continues machine by machine\n")
        self.assertEqual(self.run_raw("apply", "--healthy-for=0", "infra").returncode, 0)
        self.assertNotIn("former", self.cluster.units["dns.service"])

    def test_no_revert(self):
        self.apply_first()
        self.file("infra/web@.service", THREE % 2 + BAD)
        self.assertEqual(self.run_raw("apply", "--no-revert", "infra").returncode, 1)
        self.assertEqual(self.versions(), {"db.service": 1, "web@1.service": 2, **{"web@%s.service" % i: 1 for i in ("", 2, 3)}})

    def test_somebody_else(self):
        """A unit that has changed since it was read is not overwritten, and nothing else is begun."""
        self.apply_first()
        self.file("infra/web@.service", THREE % 2)
        self.cluster.refuse[("POST", "/fleet/v1/units")] = (409, "web@1.service: its content has changed meanwhile")
        done = self.run_raw("apply", "infra")
        self.assertEqual(done.returncode, 1)
        self.assertIn("Stopped: googleapi: Error 409: web@1.service: its content has changed meanwhile\n", done.stderr)
        self.assertEqual(len(self.sent("POST", "/fleet/v1/units")), 2)

    def test_goes_on_after_an_interruption(self):
        """An instance that has the new content already goes first. If it fails, the cluster knows its former content."""
        self.apply_first()
        self.cluster.units["web@2.service"]["options"] = stub_api.parse(PROGRAM % 2 + BAD)
        self.cluster.remember(self.cluster.units["web@2.service"])
        self.file("infra/web@.service", THREE % 2 + BAD)
        done = self.run_raw("apply", "infra")
        self.assertEqual(done.returncode, 1)
        self.assertIn("Unit web@2.service gets its former content back\n", done.stdout)
        self.assertIn("web@1.service, web@3.service were left alone, with the former version %s\n" % version(1), done.stderr)
        self.assertEqual(set(self.versions().values()), {1})

    def test_somebody_else_goes_on(self):
        """Whoever began last goes on with a service: the other one notices before its next instance."""
        self.apply_first()
        self.file("infra/web@.service", THREE % 2)
        self.cluster.on_change["web@2.service"] = lambda: self.cluster.add("web@1.service", PROGRAM % 3, "launched")
        done = self.run_raw("apply", "infra")
        self.assertEqual(done.returncode, 1)
        self.assertIn("Stopped: another command has changed web@1.service and is rolling it out\n", done.stderr)
        self.assertEqual(self.versions()["web@3.service"], 1)

    def test_apply_sets(self):
        """Only units of the folder's set are destroyed, at the end, and not too many."""
        self.file("infra/fleet.set", "infra\n")
        self.check("plan --set=a/b infra", code=1, err='--set: "a/b" cannot be the name of a set: it takes 1 to 128 letters, digits, "-", "_" and ".", and does not begin with a dot\n')
        self.apply_first()
        self.cluster.add("other.service", PROGRAM % 1, "launched")
        os.unlink(os.path.join(self.directory, "infra/db.service"))
        self.check("plan infra", out="Nothing to do: 4 units are as infra says.\n"
                                     "1 unit of the set infra is not in infra: --prune destroys it.\n")
        done = self.run_raw("apply", "--prune", "infra")
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        self.assertEqual(sorted(self.cluster.units), ["other.service"] + ["web@%s.service" % i for i in ("", 1, 2, 3)])
        os.unlink(os.path.join(self.directory, "infra/web@.service"))
        self.check("apply --prune infra", code=1, err="There are no unit files in infra\nNothing was changed.\n")
        self.file("infra/db.service", PROGRAM % 1)
        self.check("apply --prune infra", code=1,
                   err="--prune would destroy 4 of the 4 units of the set infra, more than half: is the folder complete? "
                       "--prune=all destroys them\nNothing was changed.\n")


class Back(ApplyTest):
    def test_rollback(self):
        """Units return to their former contents one after the other, and history says who brought what."""
        self.apply_first()
        self.file("infra/web@.service", THREE % 2)
        self.assertEqual(self.run_raw("apply", "--by=ci", "infra").returncode, 0)
        self.check("diff web@1", out="- [Service] Environment=VERSION=1\n+ [Service] Environment=VERSION=2\n")
        self.file("other.service", PROGRAM % 3)
        self.check("diff web@1 other.service", out="- [Service] Environment=VERSION=2\n+ [Service] Environment=VERSION=3\n")
        history = self.run_raw("history", "web@1", TZ="UTC").stdout.splitlines()
        self.assertEqual([cell for cell in history[1].split("\t") if cell], ["0", "2026-12-22 18:00:00", "ci", version(2), "Environment"])
        n_writes = len(self.sent("POST", "/fleet/v1/units"))
        self.assertEqual(self.run_raw("rollback", "web@*").returncode, 0)
        self.assertEqual(set(self.versions().values()), {1})
        self.assertEqual(len(self.sent("POST", "/fleet/v1/units")) - n_writes, 4)

    def test_no_such_version(self):
        self.apply_first()
        self.check("rollback --to=4 db", code=1, err="Nothing was changed: the cluster keeps no version 4 of db.service; see: fleetctl "
                                                     "history db.service\n")


if __name__ == "__main__":
    test_commands.FLEETCTL = os.path.abspath(sys.argv.pop(1))
    unittest.main()
