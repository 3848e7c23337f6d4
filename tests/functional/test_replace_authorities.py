# SPDX-License-Identifier: Apache-2.0
"""Renewal by fleetd, and `fleetd replace-authorities`. The authority itself is tested in tests/unit/pki."""

import re
import time

from harness import service, wait_for
from joined import PKI, JoinedTest


class Authorities(JoinedTest):
    n_machines = 2
    ttl_s = 60  # no restart of the store takes this long

    def opens_store(self, machine, folder):
        files = f"--cacert={folder}/machines-ca.pem", f"--cert={folder}/machine.pem", f"--key={folder}/machine.key"
        return machine.exec("etcdctl", f"--endpoints=https://{self.cluster.address}:2379", "--command-timeout=2s", *files, "get", "none").rc == 0

    def test_a_new_address_is_certified(self):
        m2 = self.machines[1]
        m2.exec("sh", "-c", "echo public_ip=10.77.9.9 >>/etc/fleet/fleet.conf && systemctl reload fleet").ok()
        wait_for(lambda: "Renewed the certificate of this machine" in m2.journal(), 60)
        self.assertIn("IP Address:10.77.9.9", m2.exec("openssl", "x509", "-noout", "-text", "-in", f"{PKI}/machine.pem").ok())
        m2.exec("sh", "-c", "sed -i /^public_ip=10.77.9.9/d /etc/fleet/fleet.conf && systemctl reload fleet").ok()

    def test_replacing_them_touches_no_unit(self):
        m1, m2 = self.machines
        joined_s = int(time.time())
        units = {f"on-{m.name}.service": service(fleet_lines=[f"MachineID={m.id}", "Exclusive=true"]) for m in self.machines}
        self.cluster.start(units).ok()
        pids = [m.active_services(units) for m in self.machines]
        keyring = m1.exec("cat", "/var/lib/fleet/secrets.key").ok()
        m2.exec("cp", "-a", PKI, "/root/former").ok()
        self.assertIn("does not hold the authorities", m2.exec("fleetd", "replace-authorities").err)
        self.assertIn("nothing to finish", m1.exec("fleetd", "replace-authorities", "--finish").err)

        wait_for(lambda: int(time.time()) > joined_s, what="the second of the first join is over")  # keys have no finer times
        command = re.search(r"fleetd join .*", m1.exec("fleetd", "replace-authorities", timeout_s=180).ok()).group().split()
        wait_for(lambda: self.opens_store(m2, "/root/former"), 60, "a machine that has not joined again can still connect")
        self.assertIn(f"Has not joined again: {m2.name}", m1.exec("fleetd", "replace-authorities", "--finish").err)
        m2.exec(*command, timeout_s=180).ok()
        m1.exec("fleetd", "replace-authorities", "--finish", timeout_s=180).ok()

        m2.exec("cp", f"{PKI}/machines-ca.pem", "/root/former").ok()
        wait_for(lambda: self.opens_store(m2, PKI), 60)
        self.assertFalse(self.opens_store(m2, "/root/former"))
        self.assertEqual(m1.api("GET", "/fleet/v1/tokens").body.get("tokens", []), [])
        self.assertRegex(m2.exec("cat", "/var/lib/fleet/secrets.key").ok(), rf"\A\S+ \S+\n{keyring}\Z")
        wait_for(lambda: m2.api("GET", "/fleet/v1/machines").status == 200, 60)
        self.assertEqual([m.active_services(units) for m in self.machines], pids)
