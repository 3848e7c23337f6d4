# SPDX-License-Identifier: Apache-2.0
"""Who gets into a cluster that `fleetd init` and `fleetd join` have set up, and who is refused. `desk` is a workstation."""

import re
import time

from harness import TTL_S, Machine, service, wait_for
from joined import PKI, JoinedTest

STORE, API, AUTHORITY = 2379, 4443, 4444
NEEDS_FORCE, REFUSED = 3, 4  # exit codes of fleetd join

# Signs the request on standard input as the people's authority would have, 300 days ago.
SIGN_LONG_AGO = f"""cd "$(mktemp -d)" && cat >request && touch index && echo 01 >serial &&
printf '[ca]\\ndefault_ca=a\\n[a]\\ndatabase=index\\nserial=serial\\npolicy=p\\n[p]\\nCN=supplied\\n[e]\\nextendedKeyUsage=clientAuth\\n' >config &&
openssl ca -batch -notext -config config -extensions e -md sha256 -outdir . -in request -cert {PKI}/people-ca.pem \\
    -keyfile /var/lib/fleet/authority/people.key -startdate "$(date -ud '300 days ago' +%y%m%d%H%M%SZ)" -days 65"""


def token_in(output):
    return re.search(r"fleet1-\S+", output)[0]


def changed(token, part):
    """Return the token with another digit in its ID (1), its secret (2) or its pin (3)."""
    parts = token.split("-")
    parts[part] = ("1" if parts[part][0] == "0" else "0") + parts[part][1:]
    return "-".join(parts)


class Admission(JoinedTest):
    n_machines = 3
    ttl_s = TTL_S

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        try:
            cls.cluster.lab.call("add", "desk", "10.77.9.9").ok()
            cls.cluster.lab.call("install", cls.install_root, "desk").ok()
            cls.desk = Machine(cls.cluster.lab, "desk")
        except BaseException:
            cls.cluster.down()
            raise

    def admin(self, *words):
        return self.machines[0].fleetctl("--request-timeout=30", *words, timeout_s=180)

    def invite(self, name, role, *flags):
        return token_in(self.admin("invite", name, f"--role={role}", *flags).ok())

    def run_as(self, person, *words, stdin=None):
        return self.desk.exec("env", f"HOME=/home/{person}", "FLEETCTL_REQUEST_TIMEOUT=30", "fleetctl", *words, stdin=stdin, timeout_s=180)

    def log_in(self, person, token):
        return self.run_as(person, "login", self.cluster.address, token)

    def folder(self, person):
        return f"/home/{person}/.config/fleet/clusters/{self.cluster.address}"

    def assert_fails(self, done, pattern, rc=1):
        self.assertEqual(done.rc, rc, str(done))
        self.assertRegex(done.err, pattern)

    def curl(self, on, url, *flags):
        return on.exec("curl", "--silent", "--include", "--insecure", "--noproxy", "*", "--max-time", "30", *flags, url)

    def test_no_port_gives_anything_without_a_certificate(self):
        self.log_in("root", self.invite("boss", "admin")).ok()
        for machine in self.machines[:2]:
            listening = machine.exec("ss", "-Hlntup").ok().splitlines()
            ports = {int(line.split()[4].rpartition(":")[2]) for line in listening if '"fleet' in line or '"systemd"' in line}
            self.assertEqual(ports - {22}, {STORE, API, AUTHORITY} if machine.name == "m1" else {API})
            for port in ports - {22}:
                for scheme, flags in (("http", ()), ("http", ("--http2-prior-knowledge",)), ("https", ()), ("https", ("--http2",))):
                    done = self.curl(self.desk, f"{scheme}://{machine.address}:{port}/fleet/v1/machines", *flags)
                    self.assertEqual((done.rc != 0, done.out), (True, ""), str(done))

        # Not even an admin's certificate opens the store. The same request with a machine's gets an answer.
        url = f"https://{self.cluster.address}:{STORE}/etcdserverpb.KV/Range"
        flags = "--http2", "--header", "content-type: application/grpc", "--data-binary", ""
        self.assertIn("HTTP/2 200", self.curl(self.machines[1], url, *flags, "--cert", f"{PKI}/machine.pem", "--key", f"{PKI}/machine.key").out)
        done = self.curl(self.desk, url, *flags, "--cert", self.folder("root") + "/user.pem", "--key", self.folder("root") + "/user.key")
        self.assertEqual((done.rc != 0, done.out), (True, ""), str(done))

    def test_bad_tokens_and_a_false_server_are_refused(self):
        brief, made = self.invite("eve", "view", "--expires=1s"), time.time()
        good, revoked = self.invite("vera", "view"), self.invite("eve", "view")
        self.admin("revoke-token", revoked.split("-")[1]).ok()
        self.assert_fails(self.log_in("eve", revoked), "token has been revoked")
        self.assert_fails(self.log_in("eve", changed(good, 2)), "does not know this token")
        self.assert_fails(self.log_in("eve", changed(good, 3)), "not the authority that the token names")
        self.assert_fails(self.run_as("eve", "login", f"{self.machines[1].address}:{API}", good), "not the authority that the token names")
        self.assert_fails(self.log_in("eve", self.cluster.token), "token is for machines")
        wait_for(lambda: time.time() > made + 2)
        # Making the other tokens may have deleted it.
        self.assert_fails(self.log_in("eve", brief), "token has expired|no longer valid")
        self.assert_fails(self.desk.exec("fleetd", "join", self.cluster.address, good), "invitation", REFUSED)

        self.run_as("vera", "login", self.cluster.address, stdin=good + "\n").ok()
        self.assertIn("as vera, with the role view", self.log_in("vera", good).ok())
        self.assertEqual((self.desk.root / self.folder("vera")[1:] / "user.key").stat().st_mode & 0o777, 0o600)
        self.assert_fails(self.log_in("eve", good), "already been used")
        self.assertRegex(self.admin("list-tokens").ok(), r"invitation\s+vera\s+view\s+used")

    def test_a_person_from_login_to_revocation(self):
        first, second, _ = self.machines
        self.log_in("anna", self.invite("anna", "view")).ok()
        self.cluster.start({"web.service": service(fleet_lines=[f"MachineID={second.id}"])})
        wait_for(lambda: "running" in self.run_as("anna", "status", "web").ok(), 30)
        wait_for(lambda: "web.service" in self.run_as("anna", "journal", "web").ok(), 30)
        self.assert_fails(self.run_as("anna", "stop", "web"), "needs the role operate")
        self.admin("set-role", "anna", "operate").ok()
        wait_for(lambda: re.search(r"Role: +operate", self.run_as("anna", "whoami").ok()), 30)

        there = f"--endpoint=https://{second.address}:{API}"
        self.desk.exec("systemd-run", "--unit=stream", "--setenv=HOME=/home/anna", "-p", "StandardOutput=file:/run/stream",
                       "fleetctl", there, "--request-timeout=30", "events", "--follow").ok()
        wait_for(lambda: "web.service" in (self.desk.root / "run/stream").read_text(), 30)
        self.assertIn("of anna is revoked", self.admin("revoke", "anna").ok())
        wait_for(lambda: self.desk.show("stream.service", "ActiveState") == "failed", 60)
        self.assertIn("has been revoked", (self.desk.root / "run/stream").read_text())
        wait_for(lambda: "has been revoked" in self.run_as("anna", "list-units").err, 30)
        self.assertRegex(self.admin("list-users").ok(), r"anna\s.*revoked")

        # Without the store, the second machine remembers it across a restart. The other person finds that machine.
        self.log_in("ben", self.invite("ben", "view")).ok()
        wait_for(lambda: self.run_as("ben", there, "whoami").ok().count("view"), 30)
        key = self.admin("list-users", "--full", "--fields=name,key").ok().partition("ben")[2].split()[0]
        wait_for(lambda: all(key in (machine.root / "var/lib/fleet/keys").read_text() for machine in self.machines), 30)
        first.end_daemon()
        try:
            second.end_daemon()
            second.begin_daemon()
            wait_for(lambda: "cert:ben" in self.run_as("ben", there, "whoami").ok(), 30)
            self.assert_fails(self.run_as("anna", there, "whoami"), "has been revoked")
            self.assertIn("cert:ben", self.run_as("ben", "whoami").ok())
        finally:
            first.begin_daemon()
        self.cluster.wait_for_machines(self.machines)

        self.log_in("anna", self.invite("anna", "view")).ok()
        wait_for(lambda: self.run_as("anna", "list-units").ok(), 30)

    def test_a_certificate_is_renewed_on_use(self):
        self.log_in("otto", self.invite("otto", "view")).ok()
        folder = self.desk.root / self.folder("otto")[1:]
        request = self.desk.exec("openssl", "req", "-new", "-key", self.folder("otto") + "/user.key", "-subj", "/CN=otto").ok()
        old, key = self.machines[0].exec("sh", "-c", SIGN_LONG_AGO, stdin=request).ok(), (folder / "user.key").read_text()
        (folder / "user.pem").write_text(old)

        def is_renewed():
            done = self.desk.exec("sh", "-c", "for i in 1 2 3; do HOME=/home/otto fleetctl --request-timeout=30 whoami & done; wait")
            return (done.out.count("cert:otto"), done.err) == (3, "") and (folder / "user.pem").read_text() != old

        wait_for(is_renewed, 60)
        self.assertEqual((folder / "user.key").read_text(), key)

    def test_a_removed_machine_is_refused_until_it_joins_again(self):
        first, second, third = self.machines
        self.assert_fails(self.admin("remove", "--force", "m1"), "last machine with the store")
        self.assert_fails(third.fleetctl("remove", "m3"), "machine that fleetctl talks to")
        self.assertEqual(first.api("PATCH", "/fleet/v1/machines", [{"op": "add", "path": f"/{third.id}/metadata/rack", "value": "7"}]).status, 204)
        self.cluster.start({"db.service": service(fleet_lines=["MachineMetadata=rack=7", "Data=local"])})
        self.assert_fails(self.admin("remove", "m3"), "local data of 1 unit.*db.service")

        self.assertIn("may keep running units", self.admin("remove", "--force", "m3").ok())
        self.assertIn("Machine m3 is removed", self.admin("remove", "m3").ok())
        self.assertEqual(set(self.cluster.machine_ids(first)), {first.id, second.id})
        self.assertEqual([key for key in self.cluster.records() if third.id in key and not key.startswith(("schedule/", "evict/"))], [])
        wait_for(lambda: re.search("revoked|removed", third.journal()), 30)

        join = "fleetd", "join", self.cluster.address, token_in(self.admin("create-token").ok())
        self.assert_fails(third.exec(*join, timeout_s=180), "key has been revoked", NEEDS_FORCE)
        third.exec(*join, "--force", timeout_s=180).ok()
        self.cluster.wait_for_machines(self.machines)
        self.assertNotRegex(self.admin("list-machines", "--fields=state,metadata").ok(), "drain|rack")
