# SPDX-License-Identifier: Apache-2.0
"""`fleetd init` and `fleetd join`. test_examples.py runs them on etcd, too, by the demo."""

import hashlib
import os
import subprocess
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import tiers
from harness import TOP, Cluster, ClusterTest, keep_journals_if_failed, service, wait_for
from joined import PKI, join_arguments, write_config

REFUSED_HERE, REFUSED_THERE, TIMED_OUT, SAME_ID = 3, 4, 5, 6
LONG_TTL_S = 60  # no restart of a store, on any host, takes this long


def fleetd(machine, *arguments, stdin=None):
    return machine.exec("fleetd", *arguments, stdin=stdin, timeout_s=180)


def config(machine):
    return (machine.root / "etc/fleet/fleet.conf").read_text()


@tiers.twice
class InitAndJoin(unittest.TestCase):
    def boot(self, n_machines, **how):
        self.cluster = Cluster(ClusterTest.install_root, n_machines, **how)
        self.addCleanup(self.cluster.down)
        self.addCleanup(keep_journals_if_failed, self, self.cluster)
        self.addCleanup(lambda: self.assertEqual(self.cluster.new_sanitizer_reports(), []))
        return self.cluster.machines

    def assert_fails(self, result, status, pattern):
        self.assertEqual(result.rc, status, str(result))
        self.assertRegex(result.err, pattern)

    def assert_unchanged(self, machine, *arguments):
        before = machine.daemon_pid(), config(machine)
        out = fleetd(machine, *arguments).ok()
        self.assertIn("Unchanged:", out)
        self.assertNotIn("Changed:", out)
        self.assertEqual((machine.daemon_pid(), config(machine)), before)

    def token_ids(self, machine):
        return {token["id"] for token in machine.api("GET", "/fleet/v1/tokens").body.get("tokens", [])}

    def speaks_plain(self, machine):
        return machine.exec("etcdctl", f"--endpoints=http://{machine.address}:2379", "--dial-timeout=1s", "--command-timeout=1s", "get", "x").rc == 0

    def test_an_open_cluster_is_secured_while_its_units_run(self):
        m1, m2, m3 = machines = self.boot(3, store="served", ttl_s=LONG_TTL_S, options={"m2": ["# the rack by the door", "metadata=rack=7"]})
        units = {f"on-{m.name}.service": service(fleet_lines=[f"MachineID={m.id}", "Exclusive=true"]) for m in (m1, m2)}
        self.cluster.start(units).ok()
        pids = [m.active_services(units) for m in machines]
        self.assert_fails(fleetd(m2, "init"), REFUSED_HERE, "uses the store of another one")

        out = fleetd(m1, "init").ok()
        address, token = join_arguments(out)
        self.assertRegex(out, rf"STILL OPEN.*m2 \({m2.address}\)")
        self.assertRegex(out, rf"STILL OPEN.*m3 \({m3.address}\)")
        wait_for(lambda: self.speaks_plain(m1))

        # As anybody could write it to the store.
        other_id, secret = "0" * 12, "1" * 32
        body = {"hash": hashlib.sha256(secret.encode()).hexdigest(), "kind": "machine"}
        wait_for(lambda: m3.api("PUT", f"/fleet/v1/tokens/{other_id}", body).status == 200)
        self.assert_fails(fleetd(m2, "join", address, f"fleet1-{other_id}-{secret}-{token[-64:]}"), REFUSED_THERE, "still open")

        fleetd(m2, "join", address, token).ok()
        self.assertIn("# the rack by the door\nmetadata=rack=7\n", config(m2))
        self.assertIn(f"#etcd_servers=http://{address}:2379\netcd_servers=https://{address}:2379\n", config(m2))
        self.assert_fails(fleetd(m1, "init", "--no-token", "--wait", "--timeout=2s"), TIMED_OUT, rf"join' on .*m3 \({m3.address}\).*, or give up")

        self.assertEqual(m1.api("PUT", f"/fleet/v1/tokens/{'2' * 12}", body).status, 200)
        fleetd(m3, "join", address, token).ok()
        wait_for(lambda: "closed the store" in m1.journal("fleet-secure.service"), 30)
        self.assertFalse(self.speaks_plain(m1))
        self.assertEqual(self.token_ids(m1), {token.split("-")[1]})
        self.cluster.wait_for_machines(machines)
        self.assertEqual([m.active_services(units) for m in machines], pids)

        self.assert_unchanged(m1, "init")
        self.assertNotIn("store_admit_plain", config(m1))

    def test_a_member_that_is_given_up_joins_later(self):
        m1, m2 = machines = self.boot(2, store="served", ttl_s=LONG_TTL_S)
        self.cluster.start({"a.service": service(fleet_lines=[f"MachineID={m2.id}"])}).ok()
        pid = m2.main_pid("a.service")
        out = fleetd(m1, "init", "--close").ok()
        self.assertIn(f"Giving up on m2 ({m2.address})", out)
        self.assertNotIn("store_admit_plain", config(m1))
        fleetd(m2, "join", *join_arguments(out)).ok()
        self.cluster.wait_for_machines(machines)
        self.assertEqual(m2.main_pid("a.service"), pid)

    def expire_certificate(self, machine, authority):
        folder = machine.root / PKI.lstrip("/")
        request = ["openssl", "req", "-new", "-key", folder / "machine.key", "-subj", f"/CN={machine.id}"]
        sign = ["openssl", "x509", "-req", "-CA", authority.root / "var/lib/fleet/authority/machines.key", "-set_serial", "1", "-days", "-1"]
        subprocess.run([*sign, "-out", folder / "machine.pem"], input=subprocess.check_output(request), capture_output=True, check=True)

    def test_fresh_machines(self):
        m1, m2, m3 = self.boot(3, n_etcd=0, configured=False)
        write_config(m1, f"agent_ttl={LONG_TTL_S}s")
        fleetd(m1, "init", "--token-file=/root/token", "--metadata", "role=first").ok()
        token = (m1.root / "root/token").read_text()
        self.assert_unchanged(m1, "init", "--token-file=/root/token", "--metadata", "role=first")
        self.assertEqual((m1.root / "root/token").read_text(), token)

        # A server that is not up yet.
        m1.exec("systemctl", "stop", "fleet-authority.socket").ok()
        self.assert_fails(fleetd(m2, "join", "--timeout=1s", m1.address, token), TIMED_OUT, "check that 'fleetd init' has run there")
        self.assertFalse((m2.root / "etc/fleet/fleet.conf").exists())
        with ThreadPoolExecutor(1) as pool:
            joining = pool.submit(fleetd, m2, "join", m1.address, "--token-file", "-", "--metadata=rack=7", stdin=token)
            self.assertIn("Changed: started fleet-authority.socket", fleetd(m1, "init", "--no-token").ok())
            joining.result().ok()
        listed = {entry["id"]: entry["metadata"] for entry in m2.api("GET", "/fleet/v1/machines").body["machines"]}
        self.assertEqual(listed, {m1.id: {"role": "first"}, m2.id: {"rack": "7"}})
        self.assertIn(f"agent_ttl={LONG_TTL_S}s\n", config(m2))
        self.assertEqual(*[(m.root / "var/lib/fleet/secrets.key").read_text() for m in (m1, m2)])
        self.assert_unchanged(m2, "join", m1.address, f"fleet1-{'0' * 12}-{'0' * 32}-{token.strip()[-64:]}")
        self.assert_fails(fleetd(m2, "init"), REFUSED_HERE, "uses the store of another one")

        # An expired machine keeps its units.
        self.cluster.start({"a.service": service(fleet_lines=[f"MachineID={m2.id}"])}).ok()
        pid = m2.main_pid("a.service")
        self.expire_certificate(m2, m1)
        m2.exec("systemctl", "restart", "fleet").ok()
        self.assertIn("Changed: installed a certificate", fleetd(m2, "join", m1.address, token).ok())
        self.assertEqual(m2.main_pid("a.service"), pid)

        # A machine with units of its own, then with a cluster of its own.
        m3.exec("systemctl", "start", "fleet").ok()
        wait_for(lambda: self.cluster.machine_ids(m3))
        m3.fleetctl("submit", "a.service").ok()
        self.assert_fails(fleetd(m3, "join", m1.address, token), REFUSED_HERE, "has units in a store of its own")
        address, other_token = join_arguments(fleetd(m3, "init").ok())
        self.assert_fails(fleetd(m2, "join", address, other_token), REFUSED_HERE, "belongs to another cluster")

        # A clone, then a machine of its own again.
        own_id = m3.id
        self.set_id(m3, m2.id)
        # On a busy host, the member may object late.
        wait_for(lambda: not self.assert_fails(fleetd(m3, "join", "--force", m1.address, token), SAME_ID, "has this machine's ID"), 30)
        self.set_id(m3, own_id)
        fleetd(m3, "join", m1.address, token).ok()
        self.cluster.wait_for_machines([m1, m2, m3])
        self.assertFalse(m3.is_active("fleet-authority.socket"))

    def set_id(self, machine, machine_id):
        machine.exec("sh", "-c", f"echo {machine_id} >/etc/machine-id").ok()

    def test_a_purge_keeps_the_authorities(self):
        kept = {"var/lib/fleet/authority/machines.key", "var/lib/fleet/secrets.key"}
        others = {"var/lib/fleet/pki/machine.key", "var/lib/fleet/store.db", "etc/fleet/fleet.conf"}
        for before, after in ((kept | others, kept), (others | {"var/lib/fleet/secrets.key"}, set())):
            with tempfile.TemporaryDirectory() as root:
                for path in (Path(root, name) for name in before):
                    path.parent.mkdir(parents=True, exist_ok=True)
                    path.touch()
                command = ["/bin/sh", TOP / "packaging/debian/fleet.postrm", "purge"]
                subprocess.run(command, env={**os.environ, "DPKG_ROOT": root}, capture_output=True, check=True)
                self.assertEqual({str(path.relative_to(root)) for path in Path(root).rglob("*") if path.is_file()}, after)
