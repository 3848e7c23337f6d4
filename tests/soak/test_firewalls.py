# SPDX-License-Identifier: Apache-2.0
"""Debian 13's firewalld and ufw with the files that fleet installs, and what `join`, `doctor` and `network on` say about closed ports.
Run: tests/functional/run --tests tests/soak test_firewalls"""

import os
import re
import subprocess
import unittest
from unittest import mock

import soaking  # noqa: F401  sets the path
from harness import LAB, Cluster, ClusterTest, keep_journals_if_failed, wait_for
from joined import join_arguments, store_arguments

TIMED_OUT = 5


def sh(machine, script):
    return machine.exec("sh", "-ec", script, timeout_s=180).ok()


def fleetd(machine, *arguments):
    return machine.exec("fleetd", *arguments, timeout_s=240)


class Firewalls(unittest.TestCase):
    def setUp(self):
        subprocess.run([LAB.parent / "make-root", "vm-amd64"], check=True)
        with mock.patch.dict(os.environ, LAB_RELEASE="vm-amd64"):
            self.cluster = Cluster(ClusterTest.install_root, 3, n_etcd=0, configured=False)
        self.addCleanup(self.cluster.down)
        self.addCleanup(keep_journals_if_failed, self, self.cluster)
        for machine in self.cluster.machines:
            sh(machine, "systemctl daemon-reload")

    def close(self, machine, ports):
        sh(machine, f"""nft flush ruleset; [ -z "{ports}" ] ||
            nft 'add table inet lab; add chain inet lab in {{ type filter hook input priority 0; }}
                add rule inet lab in iif eth0 tcp dport {{ {ports} }} drop'""")

    def assert_says(self, result, status, pattern):
        self.assertEqual(result.rc, status, str(result))
        self.assertRegex(result.out + result.err, pattern)

    def test_the_shipped_files_open_all_that_a_cluster_needs(self):
        m1, m2, m3 = self.cluster.machines
        sh(m1, "sed -i 's/^IPv6_rpfilter=.*/IPv6_rpfilter=no/' /etc/firewalld/firewalld.conf; systemctl start firewalld")
        sh(m2, "ufw logging off; ufw --force enable")
        address, token = join_arguments(fleetd(m1, "init").ok())
        self.assert_says(fleetd(m2, "join", address, token, "--timeout=2s"), TIMED_OUT, rf"blocks the port for m2: .* {address} \(port 4444\)")
        sh(m1, "firewall-cmd --add-service=fleet --add-service=fleet-store")
        fleetd(m2, "join", address, token).ok()

        address, token = store_arguments(fleetd(m1, "init", "--replicated").ok())
        self.assert_says(fleetd(m2, "join", "--store", address, token, "--timeout=20s"), 5, r"does not reach TCP port 4380 of m2")
        sh(m2, "ufw allow fleet; ufw allow fleet-store")
        for machine in m2, m3:
            self.assertNotIn("Warning", fleetd(machine, "join", "--store", address, token).err)
        for machine in m1, m2, m3:
            wait_for(lambda machine=machine: machine.fleetctl("doctor").ok(), 30)
            sh(m3, f"bash -c ': </dev/tcp/{machine.address}/4443'")

    def test_the_network_cuts_no_traffic_that_a_firewall_has_admitted(self):
        m1, m2, m3 = machines = self.cluster.machines
        self.cluster.lab.call("wireguard").ok()
        address, token = join_arguments(fleetd(m3, "init").ok())
        for machine in m1, m2:
            fleetd(machine, "join", address, token).ok()
        for machine in machines:
            sh(machine, "echo here >/srv/index.html; busybox httpd -p 8080 -h /srv")
        # As if firewalld had read its files before fleet was installed. Both open the port for eth0 only.
        sh(m1, """sed -i 's/^IPv6_rpfilter=.*/IPv6_rpfilter=no/' /etc/firewalld/firewalld.conf
            mkdir /root/new; cd /usr/lib/firewalld; mv zones/fleet.xml policies/fleet-network.xml /root/new
            firewall-offline-cmd --zone=work --add-interface=eth0; firewall-offline-cmd --zone=work --add-port=8080/tcp
            systemctl start firewalld; firewall-cmd --state
            mv /root/new/fleet.xml zones; mv /root/new/fleet-network.xml policies""")
        sh(m2, "ufw logging off; ufw allow in on eth0 to any port 8080; ufw --force enable")

        def assert_flows():
            for machine in machines:
                self.assertEqual(sh(machine, "curl -sSm 10 " + " ".join(f"{other.address}:8080" for other in machines)), "here\n" * 3)

        assert_flows()
        refused = m3.fleetctl("network", "on")
        self.assertEqual(refused.rc, 1, refused)
        assert_flows()
        for machine, firewall in (m1, "firewalld"), (m2, "ufw"):
            sh(machine, re.search(rf"{machine.name}: its firewall blocks input and forwarding.* With {firewall}, run '(.*?)'", refused.err)[1])
        m3.fleetctl("network", "on").ok()
        assert_flows()

        sh(m1, "firewall-cmd --reload; firewall-cmd --complete-reload; systemctl restart firewalld; firewall-cmd --state")
        sh(m2, "ufw reload")
        assert_flows()
        wait_for(lambda: m3.fleetctl("doctor").ok(), 30)
        self.assertNotIn("flushed", m3.fleetctl("doctor").out)

    def test_a_closed_port_is_named(self):
        m1, m2, m3 = self.cluster.machines
        between = rf"m2 \({m2.address}\) cannot reach TCP port %d of {m1.address}: Connection timed out"
        address, token = join_arguments(fleetd(m1, "init").ok())
        self.close(m1, 2379)
        self.assert_says(fleetd(m2, "join", address, token, "--timeout=3s"), TIMED_OUT, between % 2379)
        self.assert_says(m2.fleetctl("doctor"), 1, between % 2379)
        self.close(m1, 4444)
        wait_for(lambda: m2.api("GET", "/fleet/v1/machines").status == 200, 30)
        self.assert_says(m2.fleetctl("doctor", "-o", "json"), 1, between % 4444)
        self.close(m1, "")
        m2.fleetctl("doctor").ok()

        address, token = store_arguments(fleetd(m1, "init", "--replicated").ok())
        self.close(m1, 4380)
        self.assert_says(fleetd(m2, "join", "--store", address, token, "--timeout=15s"), TIMED_OUT, between % 4380)
        self.close(m1, "")
        for machine in m2, m3:
            fleetd(machine, "join", "--store", address, token).ok()
        self.close(m3, "4379, 4380")
        self.assert_says(m1.fleetctl("doctor"), 1, rf"m1 \({m1.address}\) cannot reach TCP ports 4379, 4380 of m3 \({m3.address}\)")
        sh(m3, "systemctl restart fleet-etcd")  # a firewall may let connections live that are open
        wait_for(lambda: "does not reach TCP port 4380 of m3" in m3.fleetctl("doctor").out, 30)
