# SPDX-License-Identifier: Apache-2.0
"""Machines boot this version with the disks that each release has left in stored/. No former program is needed:

    tests/functional/run --tests tests/upgrade test_stored
"""

import json
import re
import unittest

from harness import ClusterTest, keep_journals_if_failed, wait_for
from kept import READ_AT_S, STORE_FILE, STORED, make_cluster, put_back, set_clocks

REWRITTEN = {"machines": {"version", "level", "facts"}, "units": {"why"}}  # by route: the members that today's daemons write in their own way


def differences(was, now, where):
    """Yield what `now` has lost or changed. It may have further members."""
    if isinstance(was, dict) and isinstance(now, dict):
        for name in was.keys() - REWRITTEN.get(where.partition(".")[0], set()):
            yield from differences(was[name], now.get(name), f"{where}.{name}")
    elif isinstance(was, list) and isinstance(now, list) and len(was) == len(now):
        for index, pair in enumerate(zip(was, now)):
            yield from differences(*pair, f"{where}[{index}]")
    elif was != now:
        yield f"{where} was {was!r}, and is {now!r}"


class Stored:
    """The story, for any release. Each step checks what the release has left, so a later one has more to check."""

    folder = STORED

    def setUp(self):
        self.answers, self.noted = (json.loads((self.folder / name).read_text()) for name in ("answers.json", "machines.json"))
        self.cluster = make_cluster(None)
        self.addCleanup(self.cluster.down)
        self.addCleanup(keep_journals_if_failed, self, self.cluster)
        self.m1, self.m2 = self.cluster.machines
        for machine in self.cluster.machines:
            put_back(self.folder, machine)
            self.cluster.lab.call("hardware", machine.name, self.noted[machine.name]["hardware"]).ok()
            machine.power_off()
            machine.power_on()
        self.cluster.lab.call("install", ClusterTest.install_root).ok()
        set_clocks(self.cluster, READ_AT_S)

    def has(self, path):
        return (self.folder / path).exists()

    def do(self, command):
        return self.m1.shell(f"fleetctl {command}")

    def test_all_that_it_has_stored_is_whole(self):
        self.boot()
        self.check_answers(self.answers)
        self.check_doctor()
        self.check_history()
        self.check_folders()
        self.check_secrets()
        self.check_logins()
        self.check_data()
        self.check_rollback()
        self.check_restore()

    def boot(self):
        """If it has a schedule on disk, m2 starts its units before there is a store, and keeps them."""
        start = "systemctl daemon-reload; systemctl start --no-block fleet.socket fleet.service"
        self.m2.shell(f"echo agent_ttl=2s >>/etc/fleet/fleet.conf; {start}" if self.has("m2/var/lib/fleet/schedule") else start)
        pid = None
        if self.has("m2/var/lib/fleet/schedule"):
            pid = wait_for(lambda: self.m2.main_pid("worker.service"), 20, "m2 starts its units from its disk")
            self.m2.shell("sed -i '$d' /etc/fleet/fleet.conf; systemctl reload fleet")
        self.m1.shell(start)
        self.cluster.wait_for_machines(self.cluster.machines, 30)
        for machine in self.cluster.machines:
            units = set(self.noted[machine.name]["units"]) - {"db.service"}  # see check_data()
            wait_for(lambda: set(machine.active_services(units)) == units, 30, f"{machine} runs {units}")
            wait_for(lambda: machine.pages() == self.noted[machine.name]["pages"], what="the units have their files, variables and secrets")
        self.assertIn(pid, (None, self.m2.main_pid("worker.service")))

    def check_answers(self, routes):
        def agree():
            found = [line for route in routes for line in differences(self.answers[route], self.m1.get(route), route)]
            assert not found, "\n".join(found)
            return True

        wait_for(agree, what="the API answers as the release did")

    def check_doctor(self):
        """One unit fits nowhere, db lacks its data, the backup may lack its copies, and the first releases had an open store."""
        findings = [one for one in self.m1.get("doctor").get("findings", []) if one["check"] == "records" or not one.get("note")]
        findings = [one for one in findings if one["check"] not in ("backups", "access")]
        self.assertEqual([one for one in findings if one.get("subject") not in ("unplaced.service", "db.service")], [])

    def check_history(self):
        if "/fleet/history/" in (self.folder / "records.txt").read_text():
            self.assertRegex(self.do("events --since=-2h gone.service"), r"(?s)asked to start.*running on.*destroyed")

    def check_folders(self):
        """Their units have the same hashes as then, with the digests of fleet.lock."""
        if self.has("m1/root/shop"):
            self.do("plan --exit-code --prune " + ("--var TAG=2 shop" if "updates" in self.answers else "shop"))
        if self.has("m1/root/box/fleet.lock"):
            self.do("plan --exit-code box")
            self.assertIn("Image=registry.test/app:1@sha256:5a5a", self.do("cat app.container"))

    def check_secrets(self):
        versions = set(re.findall(r"/fleet/secret/word/(\d+)", (self.folder / "m1/var/lib/fleet/store.sql").read_text()))
        for machine in self.cluster.machines if self.has("m1/var/lib/fleet/secrets.key") else ():
            values = [machine.shell("fleetd secrets-key decrypt", "word {0} {key} {data}".format(one, **self.m1.get(f"secrets/word?version={one}")))
                      for one in versions]
            self.assertEqual(sorted(values), ["former\n", "present\n"])

    def check_logins(self):
        if self.has("m1/root/logins"):
            self.assertRegex(self.m1.shell("XDG_CONFIG_HOME=/root/logins/anna fleetctl --cluster=anna whoami"), r"(?s)anna.*view")
            self.assertIn("revoked", self.m1.shell("! XDG_CONFIG_HOME=/root/logins/bob fleetctl --cluster=bob list-units 2>&1"))
        if self.has("m1/root/logins/line"):
            self.assertRegex(self.m1.shell('FLEETCTL_LOGIN="$(cat logins/line)" fleetctl whoami'), r"(?s)ci.*deploy")

    def check_data(self):
        """The folder of db has not been put back. Its machine must miss it, and its snapshot must bring it back."""
        if self.has("m1/var/lib/fleet/data"):
            wait_for(lambda: "/var/lib/db is missing" in self.m1.fleetctl("why", "db.service").out, 30, "db waits for its data")
            self.do("data restore db")
            wait_for(lambda: self.m1.shell("cat /var/lib/db/rows") == "row\n" * 2, 30, "db has started on its snapshot")
        elif self.has("m1/var/lib/fleet/secrets.key"):
            wait_for(lambda: self.m1.is_active("db.service"), 30, "db runs on its machine")

    def check_rollback(self):
        def assert_pages(word):
            self.assertEqual([page[0] for page in self.m2.pages().values()], [word] * 2)

        if not self.has("m1/root/shop"):
            return
        if "sets/shop" not in self.answers:
            self.do("rollback --healthy-for=0 'web@*'")
        else:
            self.assertIn("web@", self.do("rollback --dry-run --set=shop"))
            # An apply must not cost the way back: it turns the record of the last one into releases.
            self.m1.put("shop/web.conf", "third\n")
            self.do("apply --healthy-for=0 " + ("--var TAG=2 shop" if "updates" in self.answers else "shop"))
            self.assertEqual(self.m1.api("GET", "/fleet/v1/sets/shop").status, 404)
            self.do("rollback --healthy-for=0 --set=shop")
            assert_pages("second")
            self.do("rollback --healthy-for=0 --set=shop --release=1")
        assert_pages("first")

    def check_restore(self):
        """The release's backup replaces a store that is lost."""
        if not self.has("m1/var/lib/fleet/backups"):
            return
        backup = max((self.folder / "m1/var/lib/fleet/backups").iterdir())
        self.m1.end_daemon()
        self.m1.shell(f"rm /{STORE_FILE}*")
        (self.m1.root / "root/old.backup").write_bytes(backup.read_bytes())
        self.m1.shell("rm -r /run/systemd/system/fleet.service.d; systemctl daemon-reload; fleetd restore old.backup")
        self.check_answers([route for route in self.answers if route.startswith(("versions/", "files/", "secrets", "sets/", "releases/", "keys", "domains"))])
        self.assertEqual(*([(unit["name"], unit["desiredState"], unit["options"]) for unit in units["units"]]
                           for units in (self.answers["units"], self.m1.get("units"))))
        self.check_secrets()
        self.check_logins()


for one in sorted(path for path in STORED.iterdir() if path.is_dir()):
    name = "Of_" + one.name.replace(".", "_").replace("-", "_")
    globals()[name] = type(name, (Stored, unittest.TestCase), {"folder": one})
