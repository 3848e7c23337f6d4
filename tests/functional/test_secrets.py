# SPDX-License-Identifier: Apache-2.0
"""Secrets on their way to services, their key, and all the places where a value must not be. m1 has the store."""

import hashlib
import secrets
import tempfile
from unittest import mock

import harness
import secret_search
import tiers
from harness import service, wait_for
from locked import PEOPLE, LockedTest
from test_remote import ENVIRONMENT, new_key, put, start_sshd
from test_roles import ROUTES, V1

KEY = "/var/lib/fleet/secrets.key"
AWKWARD = " 'a' \"b\" \\\n\\n $HOME `id` %n #;\r\t\x01\u00e4\U0001f511 \n"

# Reports hashes, so that the test itself puts the value nowhere.
SHOW = """hash() { sha256sum | cut -d' ' -f1; }
echo "got $(hash <"$CREDENTIALS_DIRECTORY/pw") $(printf %s "$PW" | hash)"
"""
USES = ["Secret=pw", "Secret=pw,type=env,target=PW"]


def report(value):
    digest = hashlib.sha256(value.encode()).hexdigest()
    return f"got {digest} {digest}"


@tiers.twice
class Secrets(LockedTest):
    ttl_s = 15

    @classmethod
    def setUpClass(cls):
        with mock.patch.object(harness, "STORE", "served"):
            super().setUpClass()
        cls.addClassCleanup(cls.cluster.down)
        with tempfile.TemporaryDirectory() as folder:
            user, host = new_key(folder, "admin"), new_key(folder, "host")
            put(cls.desk, "/root/.ssh/id_ed25519", user.read_text())
            put(cls.desk, "/root/.fleetctl/known_hosts", "* " + host.with_suffix(".pub").read_text())
            for machine in cls.cluster.machines:
                put(machine, "/root/sshd/host_key", host.read_text())
                put(machine, "/usr/local/bin/show", SHOW, 0o644)
                start_sshd(machine, user.with_suffix(".pub").read_text())

    def admin(self, *words, stdin=None):
        return self.desk.exec("env", *ENVIRONMENT, "fleetctl", *self.flags("anna"), "--request-timeout=30", *words, stdin=stdin, timeout_s=120)

    def set_secret(self, value):
        """From a file in memory, which is taken as it is."""
        self.desk.exec("sh", "-c", "cat >/run/value", stdin=value).ok()
        return self.admin("secret", "set", "pw", "/run/value")

    def await_reports(self, machine, unit, value, n=1):
        wait_for(lambda: machine.journal(unit).count(report(value)) >= n, 60, f"{unit} reports the value")

    def assert_is_nowhere(self, value, control):
        """`control` is in a unit file, so each search must find that."""
        store = self.machines[0]
        store.exec("fleetd", "store", "backup", "--force", "/root/backup.db").ok()
        store.fleetctl("backup", "--force", "/root/records.backup").ok()
        self.assertEqual(secret_search.on_disks(self.cluster, value), [])
        for name in ("/store.db", "/backup.db", "/records.backup"):
            self.assertIn(name, " ".join(secret_search.on_disks(self.cluster, control)))

        paths = [V1 + path for _, method, path, *_ in ROUTES if method == "GET"]
        paths += [f"{V1}/secrets/pw", "/metrics"]
        paths += [f"{V1}/{route}app.service" for route in ("units/", "versions/", "state/", "journal?units=", "status?units=")]
        others = [f"https://{store.address}:4443{path}" for path in paths]
        texts = {"journals": "".join(secret_search.journal(machine) for machine in self.machines)}
        texts["systemctl"] = self.machines[1].exec("sh", "-c", "systemctl show app; systemctl cat app").ok()
        texts["replies"] = "".join(self.curl_as(person, V1 + "/secrets", *others).ok() for person in PEOPLE)
        for place, text in texts.items():
            self.assertFalse(secret_search.is_in(value, text), place)
            self.assertTrue(secret_search.is_in(control, text), place)

    def test_a_value_reaches_its_units_and_nothing_else(self):
        store, home = self.machines
        core, control = secrets.token_urlsafe(24), secrets.token_hex(12)
        value = core + AWKWARD
        self.assertIn("fleetctl secrets-key install", self.set_secret(value).err)
        self.assertNotEqual(self.admin("--strict-host-key-checking=false", "secrets-key", "install").rc, 0)
        self.assertIn("on 2 machines", self.admin("secrets-key", "install").ok())
        self.set_secret(value).ok()

        here = f"MachineID={home.id}"
        stays = "/bin/sh -c '. /usr/local/bin/show; exec sleep infinity'"
        check = "HealthCheck=exec /bin/sh -c 'test -s $$CREDENTIALS_DIRECTORY/pw -a -n \"$$PW\"'"
        units = {
            "app.service": service(stays, control, ["DynamicUser=yes", "Restart=always"], [*USES, here, check]),
            "all.service": service(stays, None, ["User=nobody"], [*USES, "Global=true"]),
            "one@a\\x2db.service": service(stays, None, [], [*USES, here, "Exclusive=true"]),
            "job.service": service("/bin/sh /usr/local/bin/show", None, ["Type=oneshot"], [*USES, here]),
        }
        self.cluster.start(units).ok()
        for unit in ("app.service", "all.service", "one@*", "job.service"):
            self.await_reports(home, unit, value)
        self.await_reports(store, "all.service", value)
        self.assertEqual(home.exec("stat", "-c", "%a %U", "/run/fleet/secrets").ok(), "700 root\n")
        self.assertNotIn("fleet-cipher", home.daemon_file("maps"))
        self.assert_is_nowhere(core, control)

        home.fleetctl("destroy", *list(units)[1:]).ok()
        wait_for(lambda: not secret_search.in_folder(store, "/run/fleet", core), 60, "the clear text has gone with its unit")
        self.replace_the_key(home, value)
        self.lose_the_key(store, home, core)

    def replace_the_key(self, home, value):
        old, pid = (home.root / KEY[1:]).read_text(), home.main_pid("app.service")
        self.admin("secrets-key", "replace").ok()
        self.assertIn("fleetctl secret reencrypt", self.admin("secrets-key", "prune").err)
        self.admin("secret", "reencrypt").ok()
        self.admin("secrets-key", "prune").ok()
        (new,) = {(machine.root / KEY[1:]).read_text() for machine in self.machines}
        self.assertNotIn(old, new)
        self.assertEqual(home.main_pid("app.service"), pid)
        for text in (old, new):
            files = secret_search.on_disks(self.cluster, text.split()[1])
            self.assertEqual([file.rpartition("/")[2] for file in files], ["secrets.key"] * 2 if text == new else [])

        home.end_daemon()
        try:
            home.exec("systemctl", "kill", "--signal=KILL", "app.service").ok()
            self.await_reports(home, "app.service", value, 2)
        finally:
            home.begin_daemon()

    def lose_the_key(self, store, home, core):
        """A new value leaves the old one running, until the key is back."""
        wait_for(lambda: home.is_active("app.service"), 60, "app.service is up")
        pid = home.main_pid("app.service")
        (home.root / KEY[1:]).unlink()
        self.assertEqual(store.api("PUT", f"{V1}/secrets/pw", b"second").status // 100, 2)
        store.fleetctl("start", "--replace", "--no-block", "app.service").ok()
        wait_for(lambda: b"this machine has no secrets key" in store.api("GET", f"{V1}/state/app.service").data, 60, "the reason is reported")
        self.assertEqual(home.main_pid("app.service"), pid)

        home.exec("fleetd", "secrets-key", "import", stdin=store.exec("fleetd", "secrets-key", "export").ok()).ok()
        self.await_reports(home, "app.service", "second")
        wait_for(lambda: not secret_search.in_folder(home, "/run/fleet", core), 60, "the former value has gone")

        store.fleetctl("destroy", "app.service").ok()
        wait_for(lambda: store.fleetctl("secret", "remove", "pw").rc == 0, 60, "the secret is removed")
