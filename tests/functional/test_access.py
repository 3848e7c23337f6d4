# SPDX-License-Identifier: Apache-2.0
"""Who gets in, on the socket and from a workstation; what the journal and doctor say of it."""

import json
import os

from doctor import OPEN_STORE
from harness import options_of, service, wait_for
from locked import CERTS, RULES, LockedTest, url


class Access(LockedTest):
    ttl_s = 15

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.first = first = cls.cluster.machines[0]
        for name, lines in (("passwd", "ben:x:4001:4001::/:/bin/sh\nanna:x:4002:4002::/:/bin/sh\ncarl:x:4003:4003::/:/bin/sh\n"), ("group", "crew:x:4010:carl\n")):
            with open(first.root / "etc" / name, "a", encoding="utf-8") as file:
                file.write(lines)
        folder = first.root / "etc/systemd/system/fleet.socket.d"
        folder.mkdir(parents=True, exist_ok=True)
        (folder / "open.conf").write_text("[Socket]\nSocketMode=0666\nListenStream=127.0.0.1:49153\n")
        first.exec("sh", "-c", "systemctl daemon-reload && systemctl stop fleet.socket && systemctl restart fleet").ok()
        cls.cluster.wait_for_machines(cls.cluster.machines)

    def role_of(self, uid, *flags):
        """Ask the first machine, as this user, for something that needs an admin."""
        script = f"import os, sys; os.setuid({uid}); os.execvp('fleetctl', sys.argv)"
        err = self.first.exec("python3", "-c", script, "--request-timeout=30", *flags, "evict", "0" * 32).err
        return "admin" if "no unit is scheduled" in err else err.strip().rpartition(", but ")[2]

    def roles(self):
        return [self.role_of(uid) for uid in (0, 4001, 4002, 4003, 4004)] + [self.role_of(0, "--endpoint=http://127.0.0.1:49153")]

    def findings(self, person="vera"):
        return [row["what"] for row in json.loads(self.curl_as(person, "/fleet/v1/doctor").ok()).get("findings", []) if row["check"] == "access" and OPEN_STORE not in row["what"]]

    def test_users_and_groups_of_the_machine(self):
        self.assertEqual(self.roles(), ["admin", *(f"user:{name} has none" for name in ("ben", "anna", "carl", 4004)), "anonymous has none"])
        rules = RULES + "user:root none\nuser:ben view\nuser:@crew admin\nanonymous operate\n"
        self.set_rules(rules)
        self.assertEqual(self.roles(), ["admin", "user:ben has view", "user:anna has none", "admin", "user:4004 has none", "anonymous has operate"])
        self.set_rules(rules + "broken\n")
        self.assertEqual([role.split()[-1] for role in self.roles()], ["admin"] + ["none"] * 5)
        self.set_rules(None)
        self.assertEqual(self.roles(), ["admin"] * 6)

    def test_a_user_database_that_hangs(self):
        self.set_rules("user:ben admin\n")
        groups = self.first.root / "etc/group"
        kept = groups.rename(groups.with_name("group.kept"))
        try:
            os.mkfifo(groups)
            self.assertEqual(self.role_of(4001), "the machine could not look up the name and the groups of user:4001")
            self.assertEqual(self.role_of(0), "admin")
        finally:
            kept.rename(groups)
        self.assertEqual(self.role_of(4001), "admin")

    def test_the_journal_and_history_say_who_did_it(self):
        def entries(*matches):
            rows = map(json.loads, self.first.exec("journalctl", "-o", "json", *matches).ok().splitlines())
            return [f"{row['FLEET_USER']} {row['FLEET_ACTION']}" for row in rows if "FLEET_USER" in row]

        units = [{"name": name, "options": options_of(service()), "by": "somebody else"} for name in ("a.service", "b.service")]
        self.assertEqual(self.api_as("anna", "POST", "/fleet/v1/units", {"units": units})[0], 204)
        for command in ("load", "start", "cat", "restart", "stop", "unload"):
            self.fleetctl_as("otto", command, "b").ok()
        self.assertEqual(self.fleetctl_as("otto", "destroy", "b").rc, 1)
        self.assertRegex(self.fleetctl_as("vera", "history", "b", machine=self.machines[1]).ok(), r"\tcert:anna\t.*\n\nLast request: inactive, by cert:otto\n\Z")
        self.first.fleetctl("destroy", "b").ok()
        self.api_as("anna", "PATCH", "/fleet/v1/machines", [{"op": "add", "path": "/0123/metadata/a", "value": "b"}])
        wait_for(lambda: entries("FLEET_MACHINE=0123") == ["cert:anna metadata"], what="the last request is in the journal")
        self.assertEqual(entries("FLEET_UNIT=b.service"),
                         ["cert:anna submit", *(f"cert:otto {action}" for action in ("load", "start", "restart", "stop", "unload", "refused")), "user:root destroy"])

    def test_doctor_compares_the_rules(self):
        self.set_rules("# the same\n" + "".join(reversed(RULES.splitlines(True))), self.machines[1])
        self.assertEqual(self.findings(), [])
        self.set_rules(RULES + "cert:anna none\n", self.machines[1])
        self.assertRegex(wait_for(self.findings)[0], r"access.conf has different rules on m\d \(.*\) than on m\d")

    def test_doctor_warns_before_certificates_expire(self):
        self.addCleanup(self.certify, self.machines[1])
        self.certify(self.machines[1], "--days=15")
        self.assertEqual(self.findings(), [])
        self.certify(self.machines[1], "--days=14")
        self.certs("user", "guest", "ops", "--days=1").ok()
        expected = [f"the certificate /etc/fleet/host.pem on {self.machines[1]} expires within 14 days", "your own certificate expires within a day"]
        wait_for(lambda: self.findings("guest") == expected, what="doctor names both")

    def test_the_workstation_remembers_its_way(self):
        self.addCleanup(self.desk.exec, "rm", "-r", "/root/.config/fleet", "/root/.config/fleetctl.conf")
        self.desk.exec("sh", "-c", f"mkdir -p ~/.config && cp -r {CERTS}/users/vera ~/.config/fleet").ok()
        (self.desk.root / "root/.config/fleetctl.conf").write_text(
            f"endpoint={url(self.machines[1])},{url(self.first)}\nca-file=fleet/machines-ca.pem\ncert-file=fleet/user.pem\nkey-file=~/.config/fleet/user.key\n")
        self.assertEqual(self.desk.fleetctl("list-machines").err, "")
        self.desk.part(self.machines[1])
        self.addCleanup(self.desk.join, self.machines[1])
        done = self.desk.fleetctl("list-machines")
        self.assertIn(self.first.address, done.ok())
        self.assertIn(f"; trying {url(self.first)}", done.err)
